/* server.c - the own server, while it has no lease: when it is started, joins and is stopped. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agent/galera/galera.h"
#include "common/base/text.h"

/* Nothing commits until Galera has evicted a silent node, after 5 s, so an earlier kill would only turn a short
 * pause into that wait. Where no other node is well, a kill helps even less. */
#define HUNG_US 3000000u
#define HUNG_ALONE_US 30000000u
/* How long Galera gets to heal a partition by itself, once the agents hear each other. */
#define OUTSIDE_US 30000000u
/* ... and once its servers do: then only garbd is missing, which returns under a new identity. */
#define GATHERED_US 2000000u
/* A joiner's applier can die, and its flow control then stops all commits. */
#define STUCK_US 30000000u
/* How long a join waits for each node that is ahead of it. */
#define TURN_US 30000000u
/* ... and for garbd, which tries to connect every second. */
#define GARBD_TURN_US 3000000u
/* How long a launcher may take to listen. */
#define LAUNCH_US 5000000u
/* How long a bootstrap waits for servers to stop that would otherwise connect to it. */
#define OTHERS_STOP_US 20000000u
/* Before a start that no agent's component vouches for: the others' reports may be about to arrive. */
#define UNMANAGED_US 3000000u
/* After a start that failed; it doubles with each. */
#define AGAIN_US 1000000u
#define AGAIN_DOUBLINGS 6u

static void track_condition(uint64_t *since_us, bool holds, uint64_t now_us)
{
    if (!holds || !*since_us)
        *since_us = holds ? now_us : 0;
}

/* Since when `value` has been the same, and not 0. */
static void track_value(uint64_t *since_us, uint64_t *last, uint64_t value, uint64_t now_us)
{
    if (value != *last)
        *since_us = value ? now_us : 0;
    *last = value;
}

static bool has_lasted(const struct policy_input *input, uint64_t since_us, uint64_t length_us)
{
    return since_us && input->now_us - since_us >= length_us;
}

/* Galera restores a Primary component by itself only if all of its members still run. */
static bool needs_bootstrap(const struct policy_input *input)
{
    if (galera_has_component(input) || !galera_state(input, galera_leader(input)))
        return false;
    if (input->state->force.id)
        return true;
    for (unsigned i = 0; i < input->node_count && !galera_unmanaged(input); i++) {
        const Mha__GaleraState *state = galera_state(input, &input->nodes[i]);
        if (state && state->phase != MHA__GALERA_PHASE__GALERA_RUNNING &&
            galera_must_be_heard(input, &input->nodes[i]))
            return true;
    }
    return false;
}

static bool could_have_rejoined(const struct policy_input *input)
{
    if (galera_has_component(input))
        return true;
    for (unsigned i = 0; i < input->node_count; i++)
        if (galera_must_be_heard(input, &input->nodes[i]) && !galera_state(input, &input->nodes[i]))
            return false;
    return !galera_unmanaged(input);
}

static bool all_have_gathered(const struct policy_input *input)
{
    unsigned servers = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        servers += galera_must_be_heard(input, &input->nodes[i]);
    return !galera_has_component(input) && input->db->galera->cluster_size >= servers;
}

/* Unasked, only data is rebuilt with which a server cannot join the component. An old state may list a rebuild
 * that has ended, and calling that done would drop the note of a later doubt. */
static bool has_had_its_copy(const struct policy_input *input, const struct cluster_exclusion *rebuild)
{
    return input->raft->current && !rebuild->by_operator && !input->state->init.discard_others &&
           galera_is_synced(input, input->self) &&
           galera_data_of(input, input->self) != GALERA_DATA_ABANDONED;
}

/* A joiner that loses its connection during its IST can go on saying that it is in the component (seen on 26.4). */
static bool is_dropped_joiner(const struct policy_input *input)
{
    const struct policy_node *leader = galera_leader(input);

    return galera_in_component(input, input->self) && !galera_is_synced(input, input->self) &&
           galera_is_synced(input, leader) && galera_state(input, leader)->view &&
           !galera_view_has(galera_state(input, leader)->view, input->self);
}

void galera_track_server(struct policy_galera *since, const struct policy_input *input)
{
    const struct galera_record *record = &input->state->galera;
    const Mha__GaleraState *own = galera_state(input, input->self);
    const Mha__DbObservation *db = input->db;
    bool managed = own && record->version && galera_leader(input);
    bool outside = managed && db->state == MHA__DB_STATE__DB_UP &&
                   (own->primary ? is_dropped_joiner(input) : !galera_is_replaying(input, input->self));
    bool joining = managed && own->phase == MHA__GALERA_PHASE__GALERA_STARTING &&
                   !(record->bootstrap_term && record->keeper == input->self->id);
    bool behind = managed && db->state == MHA__DB_STATE__DB_UP && own->primary && !own->ready &&
                  own->local_state == WSREP_JOINED && own->receive_queue;
    const struct cluster_exclusion *rebuild = galera_rebuild_of(input, input->self);

    galera_track_return(since, input);
    galera_track_shared_stall(since, input);
    track_condition(&since->waiting_us, galera_waiting(input, input->self) != NULL, input->now_us);
    track_condition(&since->hung_us,
                    own && db->state == MHA__DB_STATE__DB_HUNG && !policy_is_held_up(db) &&
                        !db->answers_again,
                    input->now_us);
    track_condition(&since->outside_us, outside && could_have_rejoined(input), input->now_us);
    track_condition(&since->stranded_us, (outside || joining) && needs_bootstrap(input), input->now_us);
    track_condition(&since->bootstrap_us, galera_bootstraps_here(input), input->now_us);
    track_condition(&since->gathered_us, since->outside_us && all_have_gathered(input), input->now_us);
    track_value(&since->stuck_us, &since->stuck_seqno, behind ? db->galera->seqno + 1 : 0, input->now_us);
    if (!since->waiting_us || !galera_is_synced(input, galera_leader(input)))
        since->queued_behind = 0;
    if (own && own->phase != MHA__GALERA_PHASE__GALERA_STOPPED)
        since->launched_us = 0;
    /* An earlier agent may have ordered this copy. A second one would erase what was written here alone since. */
    if (rebuild && ((joining && own->full_transfer) || has_had_its_copy(input, rebuild)))
        since->rebuild_id = rebuild->id;
}

static bool is_copying(const Mha__GaleraState *state)
{
    return state->phase == MHA__GALERA_PHASE__GALERA_STARTING && state->full_transfer && state->donor[0];
}

/* A joiner gives up once Galera has lost its donor, so this does not hold for a server that is frozen. */
static bool is_being_copied(const struct policy_input *input)
{
    const Mha__GaleraState *own = galera_state(input, input->self);

    for (unsigned i = 0; i < input->node_count && own; i++) {
        const Mha__GaleraState *state = galera_state(input, &input->nodes[i]);
        if (state && is_copying(state) && strcmp(state->donor, own->name) == 0)
            return true;
    }
    return false;
}

bool galera_hang_is_due(const struct policy_galera *since, const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (galera_is_synced(input, &input->nodes[i]))
            return has_lasted(input, since->hung_us, HUNG_US);
    return has_lasted(input, since->hung_us, HUNG_ALONE_US) && !policy_disk_trouble(input->db) &&
           !is_being_copied(input);
}

/* ---- starting ---- */

/* true: the order is given in this turn. */
static bool order_start(const struct policy_galera *since, const struct policy_input *input,
                        struct policy_output *output, Mha__GaleraAction action, bool afresh)
{
    const Mha__GaleraState *own = input->db->galera;
    unsigned doublings = own->failed_starts < AGAIN_DOUBLINGS ? own->failed_starts : AGAIN_DOUBLINGS;
    struct galera_order *order = &output->order.galera;

    /* Joins that failed do not delay the first try at a bootstrap. */
    if (own->failed_starts && since->waiting_us > since->bootstrap_us &&
        !has_lasted(input, since->waiting_us, (uint64_t)AGAIN_US << doublings)) {
        policy_set_reason(output, "its last start failed; the pause before the next is %u s",
                          1u << doublings);
        return false;
    }
    policy_db_op(input, output, DB_OP_GALERA);
    *order = (struct galera_order){
        .action = action, .seqno = own->seqno, .afresh = afresh, .segment = galera_segment(input)};
    snprintf(order->uuid, sizeof order->uuid, "%s", own->uuid);
    return output->order.op == DB_OP_GALERA;
}

static void bootstrap_server(const struct policy_galera *since, const struct policy_input *input,
                             struct policy_output *output)
{
    const struct galera_record *record = &input->state->galera;

    if (input->raft->lease_until_us <= input->now_us || output->end_lease || output->propose ||
        input->proposal_pending || galera_data_of(input, input->self) != GALERA_DATA_OURS ||
        input->db->galera->seqno < record->seqno)
        return;
    for (unsigned i = 0; i < input->node_count && !has_lasted(input, since->bootstrap_us, OTHERS_STOP_US);
         i++)
        if (galera_runs(galera_state(input, &input->nodes[i]))) {
            policy_set_reason(output, "bootstrap: waiting until the server of %s has stopped",
                              input->nodes[i].name);
            return;
        }
    order_start(since, input, output, MHA__GALERA_ACTION__GALERA_BOOTSTRAP, !record->uuid[0]);
}

static bool needs_copy(const struct policy_input *input, const struct policy_node *node)
{
    return galera_join_of(input, node) == GALERA_JOIN_AFRESH;
}

/* Of waiting nodes, one that keeps failing goes last, and whole copies go after the others. */
static uint64_t place_in_queue(const struct policy_input *input, const struct policy_node *node)
{
    return 2 * (uint64_t)galera_state(input, node)->failed_starts + needs_copy(input, node);
}

static bool joins_first(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);
    uint64_t place = place_in_queue(input, input->self);

    if (!state || node->self)
        return false;
    if (is_copying(state))
        return needs_copy(input, input->self);
    if (state->phase != MHA__GALERA_PHASE__GALERA_WAITING)
        return state->phase == MHA__GALERA_PHASE__GALERA_STARTING || (state->primary && !state->ready) ||
               galera_is_replaying(input, node);
    if (policy_is_too_old(node) || node->report->stays_out || galera_join_of(input, node) == GALERA_JOIN_NONE)
        return false;
    return place_in_queue(input, node) < place ||
           (place_in_queue(input, node) == place && node->id < input->self->id);
}

/* Nodes join one at a time: a view between a joiner's own and its state request can kill its applier. Only a whole
 * copy waits without a limit, for another. */
static bool has_turn(struct policy_galera *since, const struct policy_input *input,
                     struct policy_output *output)
{
    unsigned ahead = 0;
    bool copy = false;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!joins_first(input, node))
            continue;
        ahead++;
        copy = copy || is_copying(galera_state(input, node));
        policy_set_reason(output, "%s until %s has joined",
                          needs_copy(input, input->self) ? "it needs a whole copy, and waits" : "it waits",
                          node->name);
    }
    track_value(&since->queued_us, &since->queued_behind, copy ? 0 : ahead, input->now_us);
    return !ahead || has_lasted(input, since->queued_us, (uint64_t)ahead * TURN_US);
}

/* After a bootstrap garbd arrives at once, unasked. If a server arrives with it, Galera can fail to agree on the
 * next view, and then no Primary component is left (tried on 26.4, with TLS). */
static bool waits_for_garbd(struct policy_galera *since, const struct policy_input *input,
                            struct policy_output *output)
{
    const Mha__GaleraView *view = galera_state(input, galera_leader(input))->view;
    bool expected = false;

    for (unsigned i = 0; i < input->node_count && view->n_members == 1; i++)
        expected |= input->nodes[i].arbiter && policy_node_reachable(input, &input->nodes[i]);
    track_value(&since->alone_us, &since->alone_seqno, expected ? view->seqno + 1 : 0, input->now_us);
    if (!expected || has_lasted(input, since->alone_us, GARBD_TURN_US))
        return false;
    policy_set_reason(output, "it waits until garbd has joined");
    return true;
}

/* Its server has found the component by itself, and its data may differ. */
static bool has_forked_member(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (galera_fork_of(input, &input->nodes[i]) &&
            galera_view_has(galera_state(input, galera_leader(input))->view, &input->nodes[i]))
            return true;
    return false;
}

static bool will_do_as_donor(const struct policy_input *input, const struct galera_order *order,
                             const struct policy_node *node)
{
    return order->keep_data ? galera_can_catch_up(input, input->self, node) : galera_can_donate(input, node);
}

/* Those in the own site come first, and donors take turns after a failure. The writer is asked when there is no
 * other, or each has failed three times. After a final comma Galera may choose any node. */
static void name_peers(const struct policy_input *input, const struct cluster_exclusion *rebuild,
                       struct galera_order *order)
{
    const Mha__GaleraState *asked =
        rebuild ? galera_state(input, policy_find_node(input, rebuild->donor)) : NULL;
    unsigned failed = input->db->galera->failed_starts, count = 0, nearby = 0;
    const char *donors[POLICY_NODES_MAX];
    bool any = !has_forked_member(input);

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!galera_is_synced(input, node))
            continue;
        text_append(order->peers, sizeof order->peers, "%s%s", order->peers[0] ? "," : "",
                    node->report->database_host);
        if (!will_do_as_donor(input, order, node)) {
            any = false;
        } else if (node->id != input->raft->leader && !galera_rebuild_of(input, node)) {
            unsigned place = galera_is_nearby(input, node) ? nearby++ : count;

            memmove(&donors[place + 1], &donors[place], (count++ - place) * sizeof donors[0]);
            donors[place] = galera_state(input, node)->name;
        }
    }
    if (!count || (failed >= 3 * count && will_do_as_donor(input, order, galera_leader(input))))
        donors[count++] = galera_state(input, galera_leader(input))->name;
    if (asked)
        snprintf(order->donors, sizeof order->donors, "%s", asked->name);
    for (unsigned i = 0; i < count && !asked; i++)
        text_append(order->donors, sizeof order->donors, "%s%s", donors[(i + failed) % count],
                    i + 1 == count && !any ? "" : ",");
}

/* Only the leader's component is joined, as that is the one whose views are recorded. */
static bool may_join(const struct policy_input *input, const struct policy_node *leader, char *why,
                     size_t size)
{
    const struct galera_record *record = &input->state->galera;
    const Mha__GaleraState *theirs = galera_state(input, leader);
    const struct policy_node *self = input->self;
    enum galera_data data = galera_data_of(input, self);
    char ignored[POLICY_WHY_BYTES];

    /* A copy of the record that lacks that view may also lack this node's fork. */
    if (!record->version || record->bootstrap_term || leader->report->term != input->raft->term ||
        !theirs->view || theirs->view->seqno != record->seqno || theirs->view->conf_id != record->conf_id ||
        !galera_is_current(input, leader, ignored, sizeof ignored))
        return text_refuse(why, size, "waiting until %s has recorded its Primary view", leader->name);
    /* Until then the others may turn out to have no majority without it. */
    if (galera_view_has(theirs->view, self))
        return text_refuse(why, size, "waiting until Galera has evicted its previous start");
    /* A state transfer may begin by deleting its files. */
    if (self->id == record->keeper && leader->report->promotable && !input->state->pause.id)
        return text_refuse(why, size, "waiting until %s has taken over", leader->name);
    if (needs_copy(input, self) && !galera_has_donor(input))
        return text_refuse(why, size, "it needs a whole copy, and the data of every donor is in doubt");
    if (galera_rebuild_is_outdated(input, self))
        return text_refuse(why, size, "waiting until %s has ended its rebuild", leader->name);
    if (galera_rebuild_of(input, self))
        return true;
    if (galera_is_rebuilt_unasked(input, self) && data == GALERA_DATA_NONE && leader->report->promotable)
        return text_refuse(why, size, "waiting until %s has ordered its rebuild", leader->name);
    if (galera_join_of(input, self) == GALERA_JOIN_NONE)
        return text_refuse(why, size, "%s",
                           data == GALERA_DATA_OURS ? "it needs a whole copy" : galera_data_words(data));
    if (galera_fork_of(input, self))
        return text_refuse(why, size, "waiting until %s has checked its position", leader->name);
    if (data == GALERA_DATA_OURS && input->db->galera->seqno > theirs->seqno)
        return text_refuse(why, size, "it is ahead of %s, at seqno %" PRIu64, leader->name,
                           input->db->galera->seqno);
    return true;
}

static bool order_join(const struct policy_galera *since, const struct policy_input *input,
                       struct policy_output *output)
{
    if (!order_start(since, input, output, MHA__GALERA_ACTION__GALERA_JOIN, needs_copy(input, input->self)))
        return false;
    output->order.galera.keep_data = galera_join_of(input, input->self) == GALERA_JOIN_INCREMENTAL;
    return true;
}

static void join_component(struct policy_galera *since, const struct policy_input *input,
                           struct policy_output *output)
{
    const struct cluster_exclusion *rebuild = galera_rebuild_of(input, input->self);

    if (!may_join(input, galera_leader(input), output->waiting_for, sizeof output->waiting_for) ||
        galera_stays_out(since, input, output) || waits_for_garbd(since, input, output) ||
        !has_turn(since, input, output) || !order_join(since, input, output))
        return;
    name_peers(input, rebuild, &output->order.galera);
    since->rebuild_id = rebuild ? rebuild->id : 0;
}

/* Nobody has seen that component, which may have any history. So it replaces no data. */
static void join_unseen(const struct policy_galera *since, const struct policy_input *input,
                        struct policy_output *output)
{
    if (!galera_why_copy(input, input->self) && order_join(since, input, output))
        output->order.galera.keep_data = true;
}

static void start_server(struct policy_galera *since, const struct policy_input *input,
                         struct policy_output *output)
{
    if (galera_bootstraps_here(input))
        bootstrap_server(since, input, output);
    else if (galera_is_synced(input, galera_leader(input)))
        join_component(since, input, output);
    else if (galera_unmanaged(input) && !input->state->force.id && !galera_fork_of(input, input->self) &&
             galera_data_of(input, input->self) == GALERA_DATA_OURS &&
             !galera_rebuild_of(input, input->self) && has_lasted(input, since->waiting_us, UNMANAGED_US))
        join_unseen(since, input, output);
}

/* ---- stopping ---- */

/* Static text; NULL: it does not hold up the others, or they cannot do without it. */
static const char *reason_to_take_out(const struct policy_galera *since, const struct policy_input *input)
{
    if (!input->state->galera.version || (input->db->foreign && input->db->open))
        return NULL;
    if (galera_hang_is_due(since, input))
        return "it hangs";
    if (galera_must_make_way(since, input))
        return GALERA_APPLIES_NOTHING;
    return has_lasted(input, since->stuck_us, STUCK_US) ? "it has joined, but applies nothing" : NULL;
}

/* Static text; NULL: it may go on. */
static const char *reason_to_stop(const struct policy_galera *since, const struct policy_input *input)
{
    const struct galera_record *record = &input->state->galera;
    const struct cluster_exclusion *rebuild = galera_rebuild_of(input, input->self);
    const Mha__GaleraState *own = input->db->galera;
    bool keeper = record->keeper == input->self->id;

    if (rebuild && since->rebuild_id != rebuild->id && !keeper && input->raft->role != RAFT_LEADER &&
        galera_is_synced(input, galera_leader(input)))
        return "it is to be rebuilt";
    if (!record->version || (input->db->foreign && input->db->open))
        return NULL;
    if (has_lasted(input, since->stranded_us, input->settings.election_us / 2) ||
        has_lasted(input, since->gathered_us, GATHERED_US))
        return "no Primary component is left, and a bootstrap needs its position";
    if (has_lasted(input, since->outside_us, OUTSIDE_US))
        return own->inconsistent ? GALERA_INCONSISTENT : "it does not rejoin the Primary component";
    if (record->bootstrap_term && !keeper)
        return "the cluster is being bootstrapped from another node";
    if (rebuild && since->rebuild_id == rebuild->id)
        return NULL;
    if (galera_fork_of(input, input->self) && galera_has_split(input, input->self))
        return galera_data_words(GALERA_DATA_SPLIT);
    if (keeper)
        return NULL;
    if (galera_fork_of(input, input->self) ||
        (own->uuid[0] && strcmp(own->uuid, record->abandoned_uuid) == 0))
        return "the cluster was bootstrapped without it";
    /* The record names only the history that the last restore ended. One that a restore began, and the next ended
     * before it was recorded, has no epoch record. */
    if (input->state->restored_epoch && own->primary && own->uuid[0] && record->uuid[0] &&
        strcmp(own->uuid, record->uuid) != 0 &&
        (input->db->written_epoch ? policy_restore_trouble(input, input->self) != NULL
                                  : own->cluster_size == 1))
        return "it is in a history that a restore has ended";
    return NULL;
}

static void stop_if_due(struct policy_galera *since, const struct policy_input *input,
                        struct policy_output *output)
{
    const char *holds_up = reason_to_take_out(since, input);
    const char *reason = holds_up ?: reason_to_stop(since, input);

    if (!reason)
        return;
    policy_set_reason(output, "stopping its server: %s", reason);
    policy_db_op(input, output, DB_OP_GALERA);
    /* A shutdown would wait for its appliers. */
    output->order.galera.action =
        galera_is_in_the_way(input) ? MHA__GALERA_ACTION__GALERA_KILL : MHA__GALERA_ACTION__GALERA_STOP;
    if (holds_up && output->order.op == DB_OP_GALERA)
        galera_note_taken_out(since, input, holds_up);
}

static void report_exclusion(const struct policy_galera *since, const struct policy_input *input,
                             struct policy_output *output)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, input->self->id);
    const Mha__GaleraState *own = galera_state(input, input->self);

    output->rebuilt = exclusion && since->rebuild_id == exclusion->id && own && galera_state_is_ready(own);
    if (exclusion)
        output->aside_over = output->rebuilt || exclusion->cancelled ? exclusion->id : 0;
}

void galera_keep_server(struct policy_galera *since, const struct policy_input *input,
                        struct policy_output *output)
{
    const Mha__GaleraState *own = galera_state(input, input->self);

    report_exclusion(since, input, output);
    output->server_op = SERVER_OP_NONE;
    if (!own || input->stopping || input->self->outside || input->self->report->restoring ||
        !galera_leader(input) || output->order.op != DB_OP_NONE)
        return;
    switch (own->phase) {
    case MHA__GALERA_PHASE__GALERA_STOPPED:
        if (policy_can_start(input) &&
            (!since->launched_us || has_lasted(input, since->launched_us, LAUNCH_US))) {
            output->server_op = SERVER_OP_START_IN_PLACE;
            since->launched_us = input->now_us;
        }
        break;
    case MHA__GALERA_PHASE__GALERA_WAITING: /* in a maintenance too: then the operator has started it */
        if (!policy_is_being_restored(input, input->self) && !input->state->restore.stopped)
            start_server(since, input, output);
        break;
    case MHA__GALERA_PHASE__GALERA_STARTING:
    case MHA__GALERA_PHASE__GALERA_RUNNING:
        if (!policy_maintenance(input->state, input->self->id))
            stop_if_due(since, input, output);
        break;
    default:
        break;
    }
}
