#include "agent/cluster/restore.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"
#include "common/base/text.h"

/* How long a restore may get no further while that costs clients nothing. */
#define PATIENCE_US 30000000u
/* Writes are stopped only if the archive is at most this far behind. */
#define ARCHIVE_NEAR_US 2000000u
/* From the beginning of the stop: until the server is closed, and until its log is archived. */
#define CLOSE_US 2000000u
#define STOP_US 3500000u
/* The latter, if this server is the one that is restored: its restart takes seconds anyway. */
#define OWN_STOP_US 15000000u
#define HAND_OVER_ELECTIONS 3

static const struct policy_node *restored_node(const struct policy_input *input)
{
    return policy_find_node(input, input->state->restore.node);
}

static bool is_member(const struct policy_input *input)
{
    return cluster_sync_find(&input->state->sync, input->state->restore.node) != NULL;
}

static bool command_runs(const struct policy_input *input, const struct policy_node *node)
{
    return node && policy_node_reachable(input, node) && node->report && node->report->restoring;
}

static struct policy_restore *tracked_restore(struct policy_tracker *tracker,
                                              const struct policy_input *input)
{
    const struct cluster_restore *restore = &input->state->restore;

    if (tracker->restore.id != restore->id || tracker->restore.stopped != restore->stopped)
        tracker->restore = (struct policy_restore){
            .id = restore->id, .stopped = restore->stopped, .since_us = input->now_us};
    return &tracker->restore;
}

__attribute__((format(printf, 3, 4))) static void
give_up_restore(const struct policy_input *input, struct policy_output *output, const char *format, ...)
{
    char *text = output->command.text;
    va_list args;

    output->propose = true;
    output->transfer_to = 0;
    output->command = (struct cluster_command){
        .kind = COMMAND_RESTORE_END, .id = input->state->restore.id, .text = "failed: "};
    va_start(args, format);
    vsnprintf(text + strlen(text), CLUSTER_TEXT_BYTES - strlen(text), format, args);
    va_end(args);
}

/* ---- the primary ---- */

static bool set_mark(struct policy_restore *memory, const struct policy_input *input)
{
    memory->mark_us = position_parse(input->db->executed, &memory->mark) ? input->now_us : 0;
    return memory->mark_us != 0;
}

static bool mark_is_archived(const struct policy_restore *memory, const struct policy_input *input)
{
    struct position archived;

    return memory->mark_us && input->archived && position_parse(input->archived, &archived) &&
           position_contains(&archived, &memory->mark);
}

static bool archive_is_near(struct policy_restore *memory, const struct policy_input *input)
{
    if (!memory->mark_us || input->now_us - memory->mark_us > ARCHIVE_NEAR_US)
        set_mark(memory, input);
    return mark_is_archived(memory, input);
}

static bool stop_is_due(const struct policy_input *input)
{
    const struct policy_node *node = restored_node(input);

    if (node && node->self)
        return command_runs(input, node);
    return policy_restore_is_ready(input, node) && !is_member(input);
}

static bool begin_stop(struct policy_restore *memory, const struct policy_input *input,
                       struct policy_output *output)
{
    if (!stop_is_due(input) || !input->db->open || input->proposal_pending ||
        policy_held_until_us(input, restored_node(input)) || !policy_majority_votes(input) ||
        !archive_is_near(memory, input))
        return false;
    policy_db_op(input, output, DB_OP_CLOSE);
    if (output->order.op != DB_OP_CLOSE)
        return false;
    output->order.timeout_us = CLOSE_US;
    memory->closing_us = input->now_us;
    memory->mark_us = 0;
    return true;
}

/* The mark comes from the second probe after the closing, as the first may have begun before its end. A
 * closed PostgreSQL server goes on logging commits, but answers none of them. */
static bool end_is_marked(struct policy_restore *memory, const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db;

    if (input->db_busy || !input->db_settled || db->open) {
        memory->closed_us = memory->probed_us = memory->mark_us = 0;
        return false;
    }
    if (!memory->closed_us)
        memory->closed_us = input->now_us;
    if (!memory->probed_us && db->observed_us > memory->closed_us)
        memory->probed_us = db->observed_us;
    return memory->mark_us || (memory->probed_us && db->observed_us > memory->probed_us && !db->view_is_old &&
                               set_mark(memory, input));
}

static void give_up_for_archive(const struct policy_input *input, struct policy_output *output)
{
    bool known = input->archive_error && input->archive_error[0];

    give_up_restore(input, output, "the last writes on %s were not archived in time%s%s", input->self->name,
                    known ? ": " : "", known ? input->archive_error : "");
}

bool policy_stop_for_restore(struct policy_tracker *tracker, const struct policy_input *input,
                             struct policy_output *output)
{
    struct policy_restore *memory = tracked_restore(tracker, input);
    bool late;

    if (!memory->id ||
        (!memory->closing_us && (tracker->change != RULE_CHANGE_NONE || !begin_stop(memory, input, output))))
        return false;
    late = input->now_us - memory->closing_us >
           (input->state->restore.node == input->self->id ? OWN_STOP_US : STOP_US);
    output->vip_hold = input->vip && input->vip->held;
    output->db_watch = true;
    policy_set_reason(output, "restore: stopping writes, and archiving the last of them");
    if (!stop_is_due(input)) {
        give_up_restore(input, output, "%s was lost while writes were being stopped",
                        policy_node_name(input, input->state->restore.node));
    } else if (input->failed_op == DB_OP_CLOSE && input->failed_us > memory->closing_us) {
        give_up_restore(input, output, "writes could not be stopped: %s", input->failed_error);
    } else if (!end_is_marked(memory, input)) {
        if (late)
            give_up_restore(input, output, "writes could not be stopped in time");
    } else if (mark_is_archived(memory, input)) {
        output->propose = true;
        output->command = (struct cluster_command){
            .kind = COMMAND_RESTORE_STOP, .id = memory->id, .epoch = input->raft->term};
    } else if (late) {
        give_up_for_archive(input, output);
    }
    return true;
}

/* ---- the restored node ---- */

bool policy_keep_restored(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_restore *restore = &input->state->restore;
    const Mha__NodeReport *own = input->self->report;
    const Mha__DbObservation *db = input->db;
    bool chosen = restore->node == input->self->id;

    if (!own || !(own->restored || (chosen && (restore->stopped || !is_member(input)))))
        return false;
    if (policy_dead(db) && own->restored && !own->restoring && policy_can_start(input))
        output->server_op = SERVER_OP_START_IN_PLACE;
    else if (db && db->open)
        policy_shut(input, output, "it is being restored");
    else if (db && db->source[0])
        policy_freeze(input, output);
    policy_set_reason(output, "%s", policy_restore_trouble(input, input->self));
    return true;
}

static void propose_promotion(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_state *state = input->state;

    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_PROMOTE,
                                               .node = input->self->id,
                                               .epoch = input->raft->term,
                                               .replaces_epoch = state->primary.epoch,
                                               .at_us = input->now_us,
                                               .change = MHA__CHANGE_KIND__CHANGE_RESTORE,
                                               .sync = {.version = state->sync.version + 1, .count = 1}};
    output->command.sync.members[0] = (struct sync_member){input->self->id, input->db->incarnation};
    memcpy(output->command.text, state->restore.reason, sizeof output->command.text);
    memcpy(output->command.by, state->restore.by, sizeof output->command.by);
}

/* ---- the leader ---- */

void policy_lead_restore(const struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output)
{
    const struct policy_node *node = restored_node(input);
    bool ready = policy_restore_is_ready(input, node);

    if (!policy_serving_here(input) && !(node && node->self) && ready)
        output->end_lease = output->released = true; /* nothing was opened in this term */
    /* Closed but running, it would keep its clients' commits waiting. */
    if (policy_serving_here(input) && input->settings.kind->closes_by_stopping && !policy_dead(input->db))
        policy_shut(input, output, "a backup is being restored");
    if (policy_serving_here(input) && !policy_demote(tracker, input, output, "a backup is being restored"))
        return;
    policy_set_reason(output, "restore: waiting for the database of %s",
                      policy_node_name(input, input->state->restore.node));
    if (!node || !node->self) {
        if (ready)
            policy_hand_over(input, output, node->id);
    } else if (policy_serving_here(input) || input->raft->lease_ended) {
        output->renew_term = true;
    } else if (ready) {
        propose_promotion(input, output);
    } else {
        policy_keep_restored(input, output);
    }
}

/* Its files are replaced after the stop, which takes as long as it takes. */
static bool is_placed_last(const struct policy_input *input)
{
    return is_member(input) || input->state->restore.without_primary;
}

static bool is_overdue(struct policy_restore *memory, const struct policy_input *input)
{
    const struct cluster_state *state = input->state;

    if (state->restore.stopped && !is_placed_last(input))
        return input->now_us - memory->since_us > HAND_OVER_ELECTIONS * input->settings.election_us;
    /* No other node has the old data, so giving up would help nobody. */
    if (state->restore.stopped && is_member(input) && state->sync.count == 1 && !state->galera.version)
        return false;
    if (command_runs(input, restored_node(input)) && (state->restore.stopped || !is_member(input)))
        memory->since_us = input->now_us;
    return !memory->closing_us && input->now_us - memory->since_us > PATIENCE_US;
}

static void give_up_overdue(const struct policy_input *input, struct policy_output *output)
{
    const struct policy_node *node = restored_node(input);
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    bool ready = policy_restore_is_ready(input, node);

    if (!policy_node_reachable(input, node))
        give_up_restore(input, output, "%s is unreachable", node->name);
    else if (input->state->restore.stopped && ready)
        give_up_restore(input, output, "%s did not take over the leadership", node->name);
    else if (!ready && !command_runs(input, node))
        give_up_restore(input, output, "the restored database on %s is not usable%s%s", node->name,
                        db && db->trouble[0] ? ": " : "", db ? db->trouble : "");
    else if (!policy_serving_here(input) || !input->db || !input->db->open)
        give_up_restore(input, output, "there is no primary that could archive the last writes");
    else if (!stop_is_due(input))
        give_up_restore(input, output, "%s could not leave the sync set", node->name);
    else
        give_up_for_archive(input, output);
}

void policy_watch_restore(struct policy_tracker *tracker, const struct policy_input *input,
                          struct policy_output *output)
{
    const struct cluster_restore *restore = &input->state->restore;
    const struct policy_node *node = restored_node(input);
    const Mha__NodeReport *report = node ? node->report : NULL;

    if (report && node->self && !report->restoring &&
        (report->restored != restore->id || report->rebuild_unfinished))
        output->aside_over = restore->id;
    if (!restore->id || input->raft->role != RAFT_LEADER || !input->raft->ready || output->propose)
        return;
    if (!node)
        give_up_restore(input, output, "the restored node has left the cluster");
    else if (report && report->aside_over == restore->id)
        give_up_restore(input, output, "the command on %s ended before the restored data was in place",
                        node->name);
    else if (!restore->stopped && is_member(input) && !policy_serving_here(input))
        give_up_restore(input, output, "the primary was lost, and the data on %s may be needed", node->name);
    else if (is_overdue(tracked_restore(tracker, input), input))
        give_up_overdue(input, output);
}

/* ---- operators ---- */

static bool may_be_restored(const struct policy_input *input, const struct policy_node *node, char *error,
                            size_t size)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node->id);
    char why[POLICY_WHY_BYTES];

    if (node->learner)
        return text_refuse(error, size, "%s has no vote yet, so it cannot become the primary; run this on %s",
                           node->name, input->self->name);
    if (policy_priority_forbids(input, node, why, sizeof why))
        return text_refuse(error, size, "%s cannot become the primary: %s", node->name, why);
    if (exclusion && cluster_exclusion_maintained(exclusion))
        return text_refuse(error, size, "%s is in maintenance; to end that, run: mhactl maintenance %s off",
                           node->name, node->name);
    if (exclusion)
        return text_refuse(
            error, size,
            "%s is being rebuilt or is drained; wait for that to end, or run: mhactl rebuild --node "
            "%s --cancel",
            node->name, node->name);
    return true;
}

/* As for a forced failover: no commit rule keeps the old primary from acknowledging. */
static bool old_primary_is_fenced(const struct policy_input *input, const struct policy_node *node)
{
    const struct policy_node *old = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = old ? policy_fresh_db(input, old) : NULL;

    return old == node || policy_serving_here(input) || policy_closed(db) ||
           (db && old->report && old->report->rebuild_unfinished);
}

/* All other nodes are rebuilt, and nothing of them is kept. The operator has given up a primary that does not
 * serve. */
static bool others_may_be_replaced(const struct policy_input *input, const struct policy_node *node,
                                   bool serves, char *error, size_t size)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);

    for (const struct policy_node *other = input->nodes; other < input->nodes + input->node_count; other++) {
        bool rebuilds = serves && other != primary && policy_may_hold_only_copy(input, other);

        if (other == node || other->arbiter || (other == primary && !serves) ||
            policy_doubts_allow_rebuild(input, other))
            continue;
        return text_refuse(
            error, size,
            "%s may have acknowledged rows that no other node has, and a restore would erase them; "
            "dump what you need there, then run: mhactl %s %s",
            other->name, rebuilds ? "rebuild --node" : "trust",
            policy_may_hold_only_copy(input, other) || !primary ? other->name : primary->name);
    }
    return true;
}

bool policy_request_restore(const struct policy_input *input, uint64_t id, bool without_primary,
                            bool old_primary_is_off, struct cluster_command *command, char *error,
                            size_t size)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *node = policy_find_node(input, id), *other = restored_node(input);
    bool serves = policy_serving_here(input) && state->primary.opened && input->db && input->db->open;

    if (input->raft->role != RAFT_LEADER || !input->raft->ready)
        return text_refuse(error, size, "%s is not the leader now; try again", input->self->name);
    if (!node || node->arbiter)
        return text_refuse(error, size, "no data node of that name; see mhactl status");
    if (state->primary.node == 0)
        return text_refuse(
            error, size,
            "the cluster has not had its first start yet; to make a new cluster from a backup, use "
            "mhactl setup --from");
    if (!policy_has_level(input, LEVEL_OPERATIONS, error, size) || !may_be_restored(input, node, error, size))
        return false;
    if (other && other != node && policy_node_reachable(input, other))
        return text_refuse(error, size, "a restore is under way on %s; wait for its outcome", other->name);
    if (state->switchover.id || state->force.id)
        return text_refuse(error, size, "a change of primary is under way; wait for its outcome");
    if (state->pause.id && (serves || !(old_primary_is_off || state->pause.holder == id)))
        return text_refuse(error, size, "a pause keeps %s the primary; %s",
                           policy_node_name(input, state->pause.holder),
                           serves ? "end it first with mhactl resume"
                                  : "run this there, or power it off and add --old-primary-is-off");
    if (state->galera.unmanaged && (serves || !old_primary_is_off))
        return text_refuse(
            error, size, "Galera servers without an agent would go on with the old data; %s",
            serves ? "stop them, or add their hosts with mhactl invite"
                   : "see for yourself that they are stopped, and only then add --old-primary-is-off");
    if (!serves && !without_primary)
        return text_refuse(
            error, size,
            "no primary is serving now, so the last writes cannot be archived; see mhactl status, "
            "and try again");
    if (!serves && !old_primary_is_off && !old_primary_is_fenced(input, node))
        return text_refuse(
            error, size,
            "the fence of the old primary %s is not confirmed, and an unreachable host may still "
            "accept writes. Power it off, or see for yourself that it is off; only then add "
            "--old-primary-is-off",
            policy_node_name(input, state->primary.node));
    if (!others_may_be_replaced(input, node, serves, error, size))
        return false;
    *command = (struct cluster_command){
        .kind = COMMAND_RESTORE, .node = id, .epoch = state->primary.epoch, .without_primary = !serves};
    return true;
}

bool policy_request_restore_cancel(const struct policy_input *input, uint64_t node,
                                   struct cluster_command *command, char *error, size_t size)
{
    const struct cluster_restore *restore = &input->state->restore;

    if (input->raft->role != RAFT_LEADER || !input->raft->ready)
        return text_refuse(error, size, "%s is not the leader now; try again", input->self->name);
    if (!restore->id || restore->node != node || restore->stopped)
        return text_refuse(error, size, "it is too late to cancel the restore");
    *command = (struct cluster_command){
        .kind = COMMAND_RESTORE_END, .id = restore->id, .text = "failed: it was cancelled"};
    return true;
}

void policy_describe_restore(const struct policy_input *input, char *text, size_t size)
{
    const struct policy_node *node = restored_node(input);
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);

    if (!node && primary && primary->report &&
        (primary->report->restored || primary->report->rebuild_unfinished) && !primary->report->restoring)
        text_append(text, size, " A restore on %s did not finish; run mhactl restore --over there again.",
                    primary->name);
    if (node)
        text_append(text, size, " A backup is being restored on %s, which will become the primary: %s.",
                    node->name,
                    command_runs(input, node)               ? "its files are being replaced"
                    : !policy_restore_is_ready(input, node) ? "waiting for its database"
                    : input->state->restore.stopped         ? "it is taking over"
                                                            : "waiting until the last writes are archived");
}
