/* summary.c - a Galera cluster in words, for mhactl status. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/restore.h"
#include "agent/galera/galera.h"
#include "common/base/private.h"
#include "common/base/text.h"

#define MB 1000000u
#define STALL_MS 1000u

static const struct policy_node *writer_of(const struct policy_input *input)
{
    return policy_find_node(input, input->state->primary.node);
}

/* NULL: not known. */
static const struct policy_node *donor_of(const struct policy_input *input, const Mha__GaleraState *joiner)
{
    for (unsigned i = 0; i < input->node_count && joiner->donor[0]; i++) {
        const Mha__GaleraState *state = galera_state(input, &input->nodes[i]);
        if (state && strcmp(state->name, joiner->donor) == 0)
            return &input->nodes[i];
    }
    return NULL;
}

static void describe_start(const struct policy_input *input, const Mha__GaleraState *state, char *text,
                           size_t size)
{
    const struct policy_node *donor = donor_of(input, state);

    if (!state->full_transfer) {
        text_append(text, size, "starting");
        return;
    }
    text_append(text, size, "receiving a whole copy (SST)%s%s: %" PRIu64 " MB", donor ? " from " : "",
                donor ? donor->name : "", state->transfer_bytes / MB);
    if (donor && galera_state(input, donor)->data_bytes > state->transfer_bytes)
        text_append(text, size, " of about %" PRIu64, galera_state(input, donor)->data_bytes / MB);
}

static void describe_waiting(const struct policy_input *input, const struct policy_node *node, char *text,
                             size_t size)
{
    const Mha__GaleraState *state = galera_state(input, node);
    enum galera_data data = galera_data_of(input, node);

    text_append(text, size, "stopped");
    if (state->uuid[0])
        text_append(text, size, " at seqno %" PRIu64, state->seqno);
    if (node->report->stays_out) {
        text_append(text, size, ": %s", node->report->waiting_for);
        return;
    }
    if (data == GALERA_DATA_OURS && galera_unmanaged(input) && !galera_has_component(input) &&
        galera_why_copy(input, node))
        text_append(text, size,
                    ": it takes no whole copy from servers without an agent; run mhactl join on a running "
                    "one's host");
    if (data == GALERA_DATA_OURS
            ? galera_join_of(input, node) != GALERA_JOIN_NONE || !galera_has_component(input)
            : data == GALERA_DATA_FOREIGN && !input->state->galera.version)
        return;
    if (data == GALERA_DATA_OURS)
        text_append(text, size, ": it needs a whole copy, because %s", galera_why_copy(input, node));
    else
        text_append(text, size, ": %s", galera_data_words(data));
    if (data == GALERA_DATA_DIVERGED)
        text_append(text, size, " (%" PRIu64 ")", galera_fork_of(input, node)->seqno);
    if (data == GALERA_DATA_IN_DOUBT && policy_doubt(input, node))
        text_append(text, size, " (%s)", policy_doubt(input, node));
    if (data == GALERA_DATA_UNREADABLE)
        text_append(text, size, " (%.250s)", state->error);
    if (data == GALERA_DATA_NONE || !galera_has_component(input) || galera_rebuild_of(input, node) ||
        galera_is_rebuilt_unasked(input, node))
        return;
    if (state->own_table[0])
        text_append(text, size, "; it has data that Galera does not replicate, in %s", state->own_table);
    else if (data == GALERA_DATA_INCONSISTENT || data == GALERA_DATA_IN_DOUBT ||
             (data == GALERA_DATA_SPLIT && galera_may_have_written(state)))
        text_append(text, size, "; it may have rows that no other node has");
    text_append(text, size, "; to replace its data, of which nothing is saved, run: mhactl rebuild --node %s",
                node->name);
}

/* The donor's error comes first: the joiner's own rarely names the cause. */
static void describe_failures(const struct policy_input *input, const Mha__GaleraState *state, char *text,
                              size_t size)
{
    text_append(text, size, "; %u start%s failed", state->failed_starts,
                state->failed_starts == 1 ? "" : "s");
    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__GaleraState *other = galera_state(input, &input->nodes[i]);
        if (other && other != state && other->donor_error[0])
            text_append(text, size, "; the last copy from %s failed there: %s", input->nodes[i].name,
                        PRIVATE_LOG(SPRINTF("%.200s", other->donor_error)));
    }
    if (state->error[0] && !state->unreadable)
        text_append(text, size, "; its server said: %s", state->error);
}

static void describe_running(const struct policy_input *input, const struct policy_node *node, char *text,
                             size_t size)
{
    const Mha__GaleraState *state = galera_state(input, node);

    if (state->inconsistent)
        text_append(text, size,
                    GALERA_INCONSISTENT
                    "; it may have rows that no other node has: save what you need, then run: "
                    "mhactl rebuild --node %s",
                    node->name);
    else if (galera_is_replaying(input, node))
        text_append(text, size, "joining Galera's Primary component");
    else if (!state->primary)
        text_append(text, size, "outside Galera's Primary component");
    else if (galera_has_split(input, node) || (state->by_hand && !galera_in_component(input, node)))
        text_append(text, size, "%s", galera_data_words(GALERA_DATA_SPLIT));
    else if (galera_fork_of(input, node))
        text_append(text, size, "its position has not been checked since the last bootstrap");
    else if (state->uuid[0] && !galera_in_component(input, node))
        text_append(text, size, "in another Galera cluster, %s", state->uuid);
    else if (!galera_is_synced(input, node))
        text_append(text, size, "joining Galera's Primary component");
    else if (galera_holds_up(input, node))
        text_append(text, size, "it applies nothing, and holds up the other nodes' writes");
    else if (state->receive_queue > GALERA_SHORT_QUEUE)
        text_append(text, size, "%" PRIu64 " write sets behind", state->receive_queue);
}

struct node_health galera_health(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);
    struct node_health general = policy_node_health(input, node);
    char text[POLICY_WHY_BYTES] = "";
    const size_t size = sizeof text;

    if (!state || policy_is_too_old(node) || policy_is_being_restored(input, node))
        return general;
    if (state->phase == MHA__GALERA_PHASE__GALERA_RECOVERING)
        text_append(text, size, "recovering its position%s%s",
                    state->error[0] && !state->failed_starts ? ": " : "",
                    state->failed_starts ? "" : state->error);
    else if (state->phase == MHA__GALERA_PHASE__GALERA_WAITING)
        describe_waiting(input, node, text, size);
    else if (state->phase == MHA__GALERA_PHASE__GALERA_STARTING)
        describe_start(input, state, text, size);
    else if (state->phase == MHA__GALERA_PHASE__GALERA_STOPPING)
        text_append(text, size, "stopping");
    else if (policy_fresh_db(input, node)->state == MHA__DB_STATE__DB_UP &&
             (state->inconsistent || !policy_has_trouble(policy_fresh_db(input, node))))
        describe_running(input, node, text, size);
    if (state->failed_starts && state->phase != MHA__GALERA_PHASE__GALERA_RUNNING) {
        text_append(text, size, "%s", text[0] ? "" : general.text);
        describe_failures(input, state, text, size);
    }
    return text[0] ? health_with_text(HEALTH_GALERA_NOT_READY, text) : general;
}

/* Any member can hold all commits up: by its silence until it is evicted, or through flow control. */
static void describe_stall(const struct policy_input *input, const struct policy_node *writer, char *text,
                           size_t size)
{
    const Mha__GaleraState *own = galera_state(input, writer);

    snprintf(text, size, "%s is writable, but commits have waited for Galera for %" PRIu64 " s", writer->name,
             policy_fresh_db(input, writer)->acknowledgement_wait_ms / 1000);
    if (own->copy_blocks && own->local_state == WSREP_DONOR)
        text_append(text, size, "; it is a donor, and its wsrep_sst_method allows no writes meanwhile");
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__GaleraState *state = galera_state(input, node);
        if (!galera_view_has(own->view, node))
            continue;
        if (!galera_is_synced(input, node))
            text_append(text, size, "; %s: %.60s", node->name, galera_health(input, node).text);
        else if (state->receive_queue)
            text_append(text, size, "; %s has %" PRIu64 " write sets to apply", node->name,
                        state->receive_queue);
    }
    text_append(text, size, ".");
}

static void describe_service(const struct policy_input *input, const struct policy_node *writer, char *text,
                             size_t size)
{
    const Mha__GaleraState *state = galera_state(input, writer);
    unsigned unmanaged = input->state->galera.unmanaged;

    if (policy_fresh_db(input, writer)->acknowledgement_wait_ms >= STALL_MS) {
        describe_stall(input, writer, text, size);
        return;
    }
    snprintf(text, size, "%s serves; Galera's Primary component has %u member%s%s.", writer->name,
             state->cluster_size, state->cluster_size == 1 ? "" : "s",
             state->several_writers ? ", and every server in it accepts writes" : "");
    if (unmanaged)
        text_append(
            text, size,
            " %u of them ha%s no agent, so no bootstrap is automatic; to add a host, run: mhactl invite",
            unmanaged, unmanaged == 1 ? "s" : "ve");
}

static void summarise_cluster(const struct policy_input *input, char *text, size_t size)
{
    const struct policy_node *writer = writer_of(input),
                             *leader = policy_find_node(input, input->raft->leader);
    const struct galera_record *record = &input->state->galera;
    char why[POLICY_WHY_BYTES];

    if (galera_is_synced(input, writer) && strcmp(policy_node_role(input, writer), "primary") == 0)
        describe_service(input, writer, text, size);
    else if (galera_has_component(input))
        snprintf(text, size, "No primary accepts writes, though Galera has a Primary component: %s.",
                 leader && leader->report && leader->report->waiting_for[0] ? leader->report->waiting_for
                                                                            : "one is being chosen");
    else if (record->bootstrap_term &&
             galera_runs(galera_state(input, policy_find_node(input, record->keeper))))
        snprintf(text, size, "Galera is being bootstrapped from %s.",
                 policy_node_name(input, record->keeper));
    else
        snprintf(text, size, "%s: %s",
                 record->version ? "Galera has no Primary component" : "Waiting for the first start",
                 galera_choose(input, why, sizeof why) ? "a bootstrap is due." : why);
}

void galera_summary(const struct policy_input *input, char *text, size_t size)
{
    if (input->cannot_apply) {
        policy_summary(input, text, size);
        return;
    }
    if (!policy_describe_no_quorum(input, text, size))
        summarise_cluster(input, text, size);
    policy_describe_restore(input, text, size);
}

/* garbd is taken to run on the arbiter's host. */
static bool votes_in_galera(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *writer = galera_state(input, writer_of(input));
    const Mha__GaleraView *view = writer && writer->primary ? writer->view : NULL;

    for (size_t i = 0; view && node->arbiter && i < view->n_members; i++)
        if (view->members[i]->garbd)
            return true;
    return galera_view_has(view, node);
}

static unsigned count_galera_votes(const struct policy_input *input, node_set nodes)
{
    unsigned votes = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        votes += node_set_has(nodes, i) && votes_in_galera(input, &input->nodes[i]);
    return votes;
}

const char *galera_stops_without(const struct policy_input *input, node_set lost)
{
    unsigned size, votes = count_galera_votes(input, lost), joiners = 0;
    bool has_data = false;

    if (!votes)
        return NULL;
    /* A joiner votes, but ends if it loses its donor. */
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        has_data |= node_set_has(lost, i) && !node->arbiter;
        joiners += !node_set_has(lost, i) && galera_state(input, node) && votes_in_galera(input, node) &&
                   !galera_is_synced(input, node);
    }
    size = galera_state(input, writer_of(input))->cluster_size;
    if (size > 2 * (votes + joiners))
        return NULL;
    if (size > 2 * votes)
        return "Galera may lose its majority, because another of its members is not synced";
    return has_data ? "Galera loses its majority: writes stop until it is back, or an operator accepts the "
                      "loss of data"
                    : "Galera loses its majority: writes stop until it has been bootstrapped again";
}

const char *galera_stalls_without(const struct policy_input *input, node_set lost)
{
    return count_galera_votes(input, lost) ? "writes wait until Galera has evicted it, then continue"
                                           : "nothing changes for clients";
}

#define COPY_BLOCKS "with this wsrep_sst_method, a donor takes no writes until the copy has ended"

const char *galera_rebuild_costs(const struct policy_input *input, uint64_t node)
{
    const struct cluster_exclusion *rebuild = cluster_exclusion_find(input->state, node);
    bool blocks = false, spares_writer = false;

    for (unsigned i = 0; i < input->node_count && rebuild; i++) {
        const struct policy_node *other = &input->nodes[i];
        const Mha__GaleraState *state = galera_state(input, other);
        blocks = blocks || (state && state->copy_blocks);
        spares_writer = spares_writer ||
                        (other->id != node && other != writer_of(input) &&
                         (rebuild->donor ? rebuild->donor == other->id : galera_can_donate(input, other)));
    }
    if (!blocks)
        return NULL;
    return spares_writer ? COPY_BLOCKS "; mhactl check has the remedy"
                         : COPY_BLOCKS
               ". The writer is the donor, so all writes stop; mhactl check has the remedy";
}
