/* take_out.c - members that hold up the others: one whose server is dead, and one that applies nothing. */
#include <stdio.h>
#include <string.h>

#include "agent/galera/galera.h"

/* Writes are to go on within 10 s. An eviction takes up to 2 s, and Galera's own 6.5 s: where that has to do, the
 * node goes as soon as it is known to hold the others up. */
#define HOLDING_IF_EVICTED_MS 5000u
/* A stall of several nodes, as on shared storage, ends on each at about the same time, but their probes do not
 * see that in the same moment. */
#define SHARED_STALL_US 2000000u
/* A node that has been back for so long has its record cleared. */
#define CALM_US 600000000u

static const unsigned pauses_s[] = {10, 60, 600, 3600};

/* NULL: garbd, or a server without an agent. */
static const struct policy_node *node_of(const struct policy_input *input, const Mha__GaleraMember *member)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (galera_member_is(member, &input->nodes[i]))
            return &input->nodes[i];
    return NULL;
}

/* ---- evicting ---- */

/* An eviction slows every later change of view until each member has forgotten it, which garbd cannot be made to. */
static bool takes_part_in_eviction(const struct policy_input *input, const struct policy_node *node,
                                   const Mha__GaleraView *view)
{
    const Mha__GaleraState *state = galera_state(input, node);

    return galera_in_component(input, node) && state->can_evict && state->view &&
           state->view->seqno == view->seqno;
}

/* As bits, by their places in the view. 0: there are none, or they are left to Galera. */
static unsigned members_to_evict(const struct policy_input *input, const Mha__GaleraView *view)
{
    unsigned dead = 0, left = 0;

    for (size_t i = 0; i < view->n_members && i < GALERA_NODES_MAX; i++) {
        const struct policy_node *node = node_of(input, view->members[i]);
        const Mha__GaleraState *state = galera_state(input, node);
        if (state && state->ended && strcmp(state->id, view->members[i]->id) == 0)
            dead |= 1u << i;
        else if (takes_part_in_eviction(input, node, view))
            left++;
        else
            return 0;
    }
    /* Galera does not wait for evicted members when it restores a Primary component. */
    return 2 * left > view->n_members ? dead : 0;
}

void galera_evict_dead(struct policy_galera *since, const struct policy_input *input,
                       struct policy_output *output)
{
    const Mha__GaleraView *view = galera_is_synced(input, input->self) ? input->db->galera->view : NULL;
    unsigned due = view ? members_to_evict(input, view) : 0, place;

    if (!due || output->order.op != DB_OP_NONE || input->db_busy)
        return;
    if (since->evicted_seqno != view->seqno)
        since->evicted = 0;
    since->evicted_seqno = view->seqno;
    due &= ~since->evicted;
    if (!due)
        return;
    place = (unsigned)__builtin_ctz(due);
    since->evicted |= 1u << place;
    output->db_watch = true;
    output->order = (struct db_order){
        .op = DB_OP_GALERA, .galera = {.action = MHA__GALERA_ACTION__GALERA_EVICT, .seqno = view->conf_id}};
    snprintf(output->order.galera.uuid, sizeof output->order.galera.uuid, "%s", view->members[place]->id);
}

/* ---- a node that applies nothing ---- */

/* It has applied what this node has not, and all else that it has received. Of two nodes, only one can be so to the
 * other: so those that go never count on each other. */
static bool is_through(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);

    return galera_is_synced(input, node) && state->seqno > input->db->galera->seqno && !state->receive_queue;
}

/* As a node with all the data sees it: the own server has not applied the views since it stalled. NULL: there is
 * no such node. */
static const Mha__GaleraView *present_view(const struct policy_input *input)
{
    const Mha__GaleraView *newest = NULL;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__GaleraView *view = galera_recent_view(input, node);
        if (view && is_through(input, node) && galera_can_donate(input, node) &&
            (!newest || view->seqno > newest->seqno))
            newest = view;
    }
    return newest;
}

static bool goes_on_voting(const struct policy_input *input, const Mha__GaleraMember *member)
{
    const struct policy_node *node = node_of(input, member);

    for (unsigned i = 0; i < input->node_count && member->garbd; i++)
        if (input->nodes[i].arbiter && !policy_node_reachable(input, &input->nodes[i]))
            return false;
    /* A donor may be far behind, but holds nobody up. */
    return !node || is_through(input, node) ||
           (!node->self && galera_is_synced(input, node) &&
            galera_state(input, node)->local_state == WSREP_DONOR);
}

/* *evicted: the others would evict this node once it is gone. */
static bool holds_up_a_majority(const struct policy_input *input, bool *evicted)
{
    const Mha__GaleraView *view = galera_holds_up(input, input->self) ? present_view(input) : NULL;
    unsigned left = 0;

    *evicted = true;
    if (!view)
        return false;
    for (size_t i = 0; i < view->n_members; i++) {
        const struct policy_node *node = node_of(input, view->members[i]);
        left += goes_on_voting(input, view->members[i]);
        *evicted = *evicted && (node == input->self || takes_part_in_eviction(input, node, view));
    }
    return 2 * left > view->n_members;
}

bool galera_is_in_the_way(const struct policy_input *input)
{
    bool evicted;

    return holds_up_a_majority(input, &evicted) &&
           (!evicted || input->db->galera->holding_ms >= HOLDING_IF_EVICTED_MS);
}

void galera_track_shared_stall(struct policy_galera *since, const struct policy_input *input)
{
    bool evicted;

    if (!galera_holds_up(input, input->self) || holds_up_a_majority(input, &evicted))
        return;
    for (unsigned i = 0; i < input->node_count; i++)
        if (!input->nodes[i].self && galera_holds_up(input, &input->nodes[i]))
            since->shared_stall_us = input->now_us;
}

bool galera_must_make_way(const struct policy_galera *since, const struct policy_input *input)
{
    return galera_is_in_the_way(input) &&
           (!since->shared_stall_us || input->now_us - since->shared_stall_us >= SHARED_STALL_US);
}

/* ---- coming back ---- */

void galera_note_taken_out(struct policy_galera *since, const struct policy_input *input, const char *reason)
{
    since->taken_out += !since->taken_out || since->back_us;
    since->taken_out_us = input->now_us;
    since->taken_out_for = policy_disk_trouble(input->db) ?: reason;
    since->back_us = 0;
}

void galera_track_return(struct policy_galera *since, const struct policy_input *input)
{
    const Mha__GaleraState *own = galera_state(input, input->self);

    if (since->taken_out && !since->back_us && own && own->phase == MHA__GALERA_PHASE__GALERA_STARTING)
        since->back_us = input->now_us;
    if ((since->back_us && input->now_us - since->back_us >= CALM_US) ||
        cluster_exclusion_find(input->state, input->self->id))
        since->taken_out = since->back_us = 0;
}

bool galera_stays_out(const struct policy_galera *since, const struct policy_input *input,
                      struct policy_output *output)
{
    const unsigned steps = sizeof pauses_s / sizeof pauses_s[0];
    const char *name = input->self->name;
    unsigned pause_s;

    if (!since->taken_out)
        return false;
    pause_s = pauses_s[since->taken_out < steps ? since->taken_out - 1 : steps - 1];
    if (input->now_us - since->taken_out_us >= pause_s * UINT64_C(1000000))
        return false;
    policy_set_reason(
        output,
        "it held up the other nodes' writes (%s), and stays out for %u s. To end that once it is "
        "repaired, run: mhactl maintenance %s on && mhactl maintenance %s off",
        since->taken_out_for, pause_s, name, name);
    output->stays_out = true;
    return true;
}
