/* requests.c - what operators ask for: switchover, pause, forced failover. */
#include <stdio.h>

#include "agent/cluster/policy_internal.h"
#include "agent/cluster/votes.h"

void policy_end_switchover(const struct policy_input *input, struct policy_output *output,
                           const char *outcome, const char *detail)
{
    output->propose = true;
    output->command =
        (struct cluster_command){.kind = COMMAND_SWITCHOVER_END, .id = input->state->switchover.id};
    snprintf(output->command.text, sizeof output->command.text, "failed: %s%s%s", outcome,
             detail[0] ? ": " : "", detail);
}

/* A replica outside the sync set that could join it at the same k. A far one may be the first: none of its site is
 * a member otherwise. */
static bool may_join(const struct policy_input *input, const struct policy_node *node)
{
    const struct sync_set *sync = &input->state->sync;
    bool is_first = !policy_may_lose(input) && policy_separation(input, node) == SEPARATION_FAR;

    return (sync->acks > 0 || is_first) && sync->count < CLUSTER_SYNC_MAX &&
           !cluster_sync_find(sync, node->id) && policy_eligible_replica(input, node) &&
           !policy_never_promoted(input, node);
}

/* As a member, the primary's neighbour could acknowledge commits that no other site has. It does not need to be
 * one: it gets all that the members hold before the handover. */
static bool stays_outside(const struct policy_input *input, const struct policy_node *target)
{
    return !cluster_sync_find(&input->state->sync, target->id) &&
           policy_separation(input, target) == SEPARATION_NONE && policy_commits_span_sites(input);
}

/* The promotion rule can judge one that stays outside only once positions are frozen. */
static bool is_still_fit(const struct policy_input *input, const struct policy_node *target, char *why,
                         size_t size)
{
    const Mha__DbObservation *db = policy_fresh_db(input, target);

    if (policy_promotable(input, target, why, size))
        return true;
    if (!stays_outside(input, target))
        return false;
    if (input->db->open && !input->db_busy)
        return may_join(input, target);
    return db && db->state == MHA__DB_STATE__DB_UP && !policy_is_leaving(target);
}

#define APPLIED_WITHIN_US 250000u

/* All that comes before the end of the writes may take three quarters of the time. */
static bool waited_too_long(const struct policy_tracker *tracker, const struct policy_input *input)
{
    return input->now_us - tracker->switchover_since_us > input->state->switchover.timeout_us / 4 * 3;
}

/* Writes are stopped only once the target applies as fast as they come: what it has not applied then is the
 * outage. */
static bool target_is_near(struct policy_tracker *tracker, const struct policy_input *input,
                           const struct policy_node *target)
{
    struct position applied;

    if (tracker->target_is_near)
        return true;
    if (tracker->applied_mark_us && position_parse(policy_fresh_db(input, target)->executed, &applied) &&
        position_contains(&applied, &tracker->applied_mark)) {
        tracker->target_is_near = input->now_us - tracker->applied_mark_us <= APPLIED_WITHIN_US;
        tracker->applied_mark_us = 0;
    }
    if (!tracker->target_is_near && !tracker->applied_mark_us &&
        position_parse(input->db->executed, &tracker->applied_mark))
        tracker->applied_mark_us = input->now_us;
    return tracker->target_is_near;
}

/* The target stands by outside the sync set (DB_WAITS_ONE): it joins first, at the same k. From k = 0
 * that is sync_set.c's to do. */
static void let_target_join(const struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output, const struct policy_node *target)
{
    char why[POLICY_WHY_BYTES];

    /* The first to join stops receiving for a moment, while it changes over. */
    if (!may_join(input, target) && tracker->change != RULE_CHANGE_FIRST) {
        policy_promotable(input, target, why, sizeof why);
        policy_end_switchover(input, output, target->name, why);
    } else if (input->state->sync.acks > 0 && policy_is_near(tracker, input, target)) {
        policy_propose_join(input, output, target, ": it is to become the primary");
    } else if (waited_too_long(tracker, input)) {
        policy_end_switchover(input, output, "the target receives too slowly to catch up in time",
                              target->name);
    } else {
        policy_set_reason(output, "switchover: waiting until %s has caught up", target->name);
    }
}

/* votes.c gives it one. */
static void await_targets_vote(const struct policy_tracker *tracker, const struct policy_input *input,
                               struct policy_output *output, const struct policy_node *target)
{
    if (waited_too_long(tracker, input))
        policy_end_switchover(input, output, "the target could not be given a vote in time", target->name);
    policy_set_reason(output, "switchover: waiting until %s has a vote", target->name);
}

/* A member that has restarted a moment ago neither votes nor campaigns for one E: with writes stopped,
 * clients would wait for that. */
bool policy_waits_for_votes(const struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output, const struct policy_node *target)
{
    uint64_t target_us = policy_held_until_us(input, target);

    if (!target_us && policy_majority_votes(input))
        return false;
    if (waited_too_long(tracker, input))
        policy_end_switchover(input, output, "too many members have just restarted", "");
    policy_set_reason(output, "switchover: waiting until %s can vote again after %s restart",
                      target_us ? target->name : "a majority", target_us ? "its" : "their");
    if (target_us)
        policy_wake_at(output, target_us);
    return true;
}

bool policy_switchover_is_settled(const struct policy_tracker *tracker, const struct policy_input *input,
                                  struct policy_output *output)
{
    const struct cluster_switchover *switchover = &input->state->switchover;
    const struct policy_node *target = policy_find_node(input, switchover->to);

    if (input->raft->lease_ended) { /* beyond the way back: without the target it ends, and a new epoch begins
                                       here */
        if (!target || !policy_node_reachable(input, target) ||
            input->now_us - tracker->lease_ended_since_us > 4 * input->settings.election_us)
            policy_end_switchover(input, output, "the target was lost during the handover", "");
        else if (policy_demote(tracker, input, output, "switchover"))
            policy_hand_over(input, output, switchover->to);
        return true;
    }
    if (switchover->epoch != input->state->primary.epoch) {
        policy_end_switchover(input, output, "the primary changed meanwhile", "");
        return true;
    }
    if (!target || !policy_node_reachable(input, target)) {
        policy_end_switchover(input, output, "the target is unreachable", target ? target->name : "");
        return true;
    }
    return false;
}

/* stop writes; wait until the target has applied all; end the lease; transfer. Until the transfer there is a
 * way back: the switchover is ended as failed, and serving opens the database again. */
bool policy_switchover_step(struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output)
{
    const struct cluster_switchover *switchover = &input->state->switchover;
    const Mha__DbObservation *db = input->db;
    const struct policy_node *target;
    char why[POLICY_WHY_BYTES];
    uint64_t until_us;

    if (!switchover->id || switchover->to == input->self->id)
        return false;
    if (tracker->switchover_since_us == 0)
        tracker->switchover_since_us = input->now_us;
    until_us = tracker->switchover_since_us + switchover->timeout_us;
    target = policy_find_node(input, switchover->to);
    /* A server that shuts down starts a process for each client that it refuses, and they try again and
     * again. vipd refuses them at no cost to the closing. */
    output->vip_hold = !db->shuts_down && (db->open || (input->vip && input->vip->held));
    output->db_watch = true;
    if (policy_switchover_is_settled(tracker, input, output))
        return true;
    if (policy_gets_vote_if_chosen(input, target)) {
        await_targets_vote(tracker, input, output, target);
        return true;
    }
    if (!cluster_sync_find(&input->state->sync, target->id) && !policy_may_lose(input) &&
        !stays_outside(input, target)) {
        let_target_join(tracker, input, output, target);
        return true;
    }
    if (!is_still_fit(input, target, why, sizeof why)) {
        policy_end_switchover(input, output, target->name, why);
        return true;
    }
    if (db->open || !policy_closed(db)) {
        if (input->failed_op == DB_OP_CLOSE && tracker->closed_since_us &&
            input->failed_us >= tracker->closed_since_us) {
            policy_end_switchover(input, output, "writes could not be stopped in time",
                                  input->failed_error ? input->failed_error : "");
            return true;
        }
        if (db->open && !input->db_busy && policy_waits_for_votes(tracker, input, output, target))
            return true;
        if (db->open && !input->db_busy && !target_is_near(tracker, input, target)) {
            if (waited_too_long(tracker, input))
                policy_end_switchover(input, output, "the target applies too slowly to catch up in time",
                                      target->name);
            policy_set_reason(output, "switchover: waiting until %s keeps up with the writes", target->name);
            return true;
        }
        if (tracker->closed_since_us == 0)
            tracker->closed_since_us = input->now_us;
        policy_db_op(input, output, DB_OP_CLOSE);
        output->order.timeout_us = until_us > input->now_us ? until_us - input->now_us : 1;
        if (input->settings.kind->closes_by_stopping)
            snprintf(output->order.target, sizeof output->order.target, "%s", target->name);
        policy_set_reason(output, "switchover: stopping writes");
        return true;
    }
    /* Applied, not only received: a lock that came in this moment holds its applier up for as long as it
     * likes, and beyond the transfer there is no way back. (One that closes by its end has seen to that
     * before.)
     */
    if (!policy_dead(db) && !policy_holds(policy_fresh_db(input, target)->executed, db->executed)) {
        if (input->now_us > until_us)
            policy_end_switchover(input, output, "the target did not apply everything in time", target->name);
        else
            policy_wake_at(output, until_us + 1);
        policy_set_reason(output, "switchover: waiting until %s has applied everything", target->name);
        return true;
    }
    if (policy_demote(tracker, input, output, "switchover"))
        policy_hand_over(input, output, target->id);
    return true;
}

/* A force ends with the promotion that it asked for; else here: it must not outlive the situation in which it
 * was given. true: it ended. */
bool policy_end_force(struct policy_tracker *tracker, const struct policy_input *input,
                      struct policy_output *output)
{
    const struct cluster_force *force = &input->state->force;
    const struct policy_node *target = policy_find_node(input, force->node);
    char why[POLICY_WHY_BYTES];
    const char *outcome = NULL;

    if (!force->id || output->propose)
        return false;
    if (policy_serving_here(input) && input->db && input->db->open) {
        outcome = "the old primary is serving again";
        tracker->force_useless_since_us = 0;
    } else if (target && policy_node_reachable(input, target) &&
               policy_promotable(input, target, why, sizeof why)) {
        tracker->force_useless_since_us = 0;
    } else if (tracker->force_useless_since_us == 0) {
        tracker->force_useless_since_us = input->now_us;
    } else if (input->now_us - tracker->force_useless_since_us >= 2 * input->settings.election_us) {
        outcome = "its target cannot be used";
    }
    if (!outcome)
        return false;
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_FORCE_END, .id = force->id};
    snprintf(output->command.text, sizeof output->command.text, "failed: %s", outcome);
    return true;
}

static bool serving_leader(const struct policy_input *input, char *error, size_t size)
{
    if (input->raft->role != RAFT_LEADER)
        return text_refuse(error, size, "%s is not the leader now; try again", input->self->name);
    if (input->state->restore.id)
        return text_refuse(error, size, "a restore is under way on %s; wait for its outcome",
                           policy_node_name(input, input->state->restore.node));
    if (!policy_serving_here(input) || !input->state->primary.opened)
        return text_refuse(error, size, "there is no writable primary now; see mhactl status");
    return true;
}

static bool fail_for_no_successor(const struct policy_input *input, char *error, size_t error_size)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const struct cluster_exclusion *exclusion =
            node->id ? cluster_exclusion_find(input->state, node->id) : NULL;

        if (exclusion && cluster_exclusion_maintained(exclusion))
            return text_refuse(
                error, error_size,
                "no node may be promoted: %s is in maintenance (to end that: mhactl maintenance %s "
                "off); see mhactl status for each node's reason",
                node->name, node->name);
        if (policy_never_promoted(input, node))
            return text_refuse(
                error, error_size,
                "no node may be promoted: the priority of %s is \"never\" (to change that: mhactl "
                "priority %s 1); see mhactl status for each node's reason",
                node->name, node->name);
    }
    for (unsigned i = 0; i < input->node_count; i++)
        if (!input->nodes[i].arbiter && policy_separation(input, &input->nodes[i]) == SEPARATION_FAR &&
            policy_site(input, &input->nodes[i])->name[0])
            return text_refuse(
                error, error_size,
                "no node near %s may be promoted; see mhactl status for each node's reason, or "
                "leave this site with: mhactl switchover --to-site %s",
                input->self->name, policy_site(input, &input->nodes[i])->name);
    return text_refuse(error, error_size,
                       "no node may be promoted; see mhactl status for each node's reason");
}

/* A replica that stands by is chosen only for its rank, as it has to join the sync set first. A far host is still
 * a member just after a move, and is chosen only by name. */
static const struct policy_node *best_target(const struct policy_input *input)
{
    const struct policy_node *best = policy_best_other(input);
    bool was_far = best && policy_separation(input, best) == SEPARATION_FAR;
    char why[POLICY_WHY_BYTES];

    if (was_far)
        best = NULL;
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const struct policy_node *rival = best || was_far ? best : policy_never_promoted_member(input);

        if (node->self || policy_separation(input, node) == SEPARATION_FAR ||
            !(may_join(input, node) || (was_far && policy_promotable(input, node, why, sizeof why))))
            continue;
        if (rival ? policy_rank(input, node) > policy_rank(input, rival) : was_far)
            best = node;
    }
    return best;
}

bool policy_may_switch_over(const struct policy_input *input, char *error, size_t error_size)
{
    if (!serving_leader(input, error, error_size))
        return false;
    if (input->state->switchover.id)
        return text_refuse(error, error_size, "a switchover to %s is under way; wait for it",
                           policy_node_name(input, input->state->switchover.to));
    /* A later leader may promote nobody but its holder: the writes would stop, and come back here. */
    if (input->state->pause.id)
        return text_refuse(error, error_size, "a pause keeps %s the primary; end it first with mhactl resume",
                           policy_node_name(input, input->state->pause.holder));
    return true;
}

bool policy_request_switchover(const struct policy_input *input, uint64_t to, uint64_t timeout_us,
                               struct cluster_command *command, char *error, size_t error_size)
{
    const struct policy_node *target;
    struct policy_node as_chosen;
    char why[POLICY_WHY_BYTES];

    if (!policy_may_switch_over(input, error, error_size))
        return false;
    target = to ? policy_find_node(input, to) : best_target(input);
    if (!target && !to)
        return fail_for_no_successor(input, error, error_size);
    if (!target)
        return text_refuse(error, error_size, "no node of that name; see mhactl status");
    if (target->self)
        return text_refuse(error, error_size, "%s is the primary already", target->name);
    /* First the reason that lasts: the agent and the database of such a node come and go. */
    if (policy_kept_out(input, target, why, sizeof why))
        return text_refuse(error, error_size, "%s cannot become the primary: %s", target->name, why);
    if (!policy_node_reachable(input, target))
        return text_refuse(error, error_size, "%s is unreachable; is its agent running?", target->name);
    as_chosen = *target;
    as_chosen.learner = target->learner && !policy_gets_vote_if_chosen(input, target);
    if (!policy_promotable(input, &as_chosen, why, sizeof why) && !may_join(input, &as_chosen))
        return text_refuse(error, error_size, "%s cannot become the primary: %s", target->name, why);
    *command = (struct cluster_command){
        .kind = COMMAND_SWITCHOVER, .node = target->id, .epoch = input->raft->term, .timeout_us = timeout_us};
    return true;
}

bool policy_request_failover(const struct policy_input *input, uint64_t to, bool old_primary_is_off,
                             struct cluster_command *command, char *error, size_t error_size)
{
    const struct policy_node *target = policy_find_node(input, to);
    const struct policy_node *old = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = target ? policy_fresh_db(input, target) : NULL;
    char why[POLICY_WHY_BYTES];

    if (input->raft->role != RAFT_LEADER)
        return text_refuse(error, error_size, "%s is not the leader now; try again", input->self->name);
    if (input->state->primary.node == 0)
        return text_refuse(error, error_size,
                           "the cluster has not had its first start yet; see mhactl status");
    if (input->state->force.id &&
        !(input->state->force.node == to && old_primary_is_off && !input->state->force.old_primary_is_off))
        return text_refuse(error, error_size, "a forced failover to %s is under way; wait for its outcome",
                           policy_node_name(input, input->state->force.node));
    if (policy_serving_here(input) && input->db &&
        (input->db->open || (input->state->switchover.id && input->db->state == MHA__DB_STATE__DB_UP)))
        return text_refuse(error, error_size, "%s is the primary and is serving; use mhactl switchover",
                           input->self->name);
    if (policy_serving_here(input) && target == input->self)
        return text_refuse(error, error_size,
                           "%s is the primary and is about to accept writes; see mhactl status",
                           input->self->name);
    if (!target || target->arbiter)
        return text_refuse(error, error_size, "no data node of that name; see mhactl status");
    if (policy_priority_forbids(input, target, why, sizeof why))
        return text_refuse(error, error_size, "%s cannot become the primary: %s", target->name, why);
    if (target->learner && !policy_gets_vote_if_chosen(input, target))
        return text_refuse(
            error, error_size,
            "%s has no vote yet, so it cannot lead; wait until mhactl member list shows that it "
            "votes",
            target->name);
    if (cluster_exclusion_find(input->state, to) &&
        cluster_exclusion_maintained(cluster_exclusion_find(input->state, to)))
        return text_refuse(error, error_size,
                           "%s is in maintenance; end that first with mhactl maintenance %s off",
                           target->name, target->name);
    if (cluster_exclusion_find(input->state, to) && !cluster_sync_find(&input->state->sync, to))
        return text_refuse(
            error, error_size,
            "%s is being rebuilt or is drained. Cancelling a rebuild that has begun copying leaves no usable "
            "data: check mhactl status, and only then run: mhactl rebuild --node %s --cancel",
            target->name, target->name);
    if (!policy_node_reachable(input, target) || !db || db->state != MHA__DB_STATE__DB_UP)
        return text_refuse(error, error_size, "%s is not usable: its %s", target->name,
                           policy_node_reachable(input, target) ? "database is not up"
                                                                : "agent is unreachable");
    if (policy_is_too_old(target))
        return text_refuse(
            error, error_size,
            "%s cannot take over: its mha4rdb is older than the cluster's; install the version that "
            "the others run",
            target->name);
    if (policy_stopped_short(input, db))
        return text_refuse(
            error, error_size,
            "%s has received transactions that it cannot apply, and may have the only copy. Correct "
            "what stopped its applier: the agent restarts it within 16 s. Only if that is impossible, "
            "and you accept losing acknowledged commits: %s on its server discards them all. %s",
            target->name, input->settings.kind->words.throw_received_away, db->trouble);
    /* This node's own database is fenced before it is passed over. */
    if (!old_primary_is_off && target != old && !policy_serving_here(input) &&
        !(old && policy_closed(policy_fresh_db(input, old))))
        return text_refuse(
            error, error_size,
            "the fence of the old primary %s is not confirmed, and an unreachable host may still accept "
            "writes. Power it off, or see for yourself that it is off; only then add --old-primary-is-off",
            policy_node_name(input, input->state->primary.node));
    *command = (struct cluster_command){.kind = COMMAND_FORCE,
                                        .node = to,
                                        .epoch = input->state->primary.epoch,
                                        .old_primary_is_off = old_primary_is_off};
    return true;
}

bool policy_request_pause(const struct policy_input *input, uint64_t length_us,
                          struct cluster_command *command, char *error, size_t error_size)
{
    if (!serving_leader(input, error, error_size))
        return false;
    if (input->state->pause.id)
        return text_refuse(error, error_size, "a pause is in force already; end it first with mhactl resume");
    if (input->state->switchover.id)
        return text_refuse(error, error_size, "a switchover to %s is under way; wait for its outcome",
                           policy_node_name(input, input->state->switchover.to));
    *command =
        (struct cluster_command){.kind = COMMAND_PAUSE, .epoch = input->raft->term, .length_us = length_us};
    return true;
}

/* Each of them counts once its node is the primary. */
static bool other_files_keep_quorum(const struct policy_input *input, char *error, size_t error_size)
{
    static const char remedy[] =
        "a failover may lose acknowledged writes; to accept that, add --accept-data-loss";

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];

        if (node->self || node->arbiter)
            continue;
        if (!node->report)
            return text_refuse(error, error_size,
                               "%s has not reported; if its agent.conf says durability = available, %s",
                               node->name, remedy);
        if (node->report->durability_available_in_file)
            return text_refuse(error, error_size,
                               "agent.conf of %s says durability = available, with which %s", node->name,
                               remedy);
    }
    return true;
}

bool policy_request_settings(const struct policy_input *input, const struct policy_settings *file,
                             const struct dynamic_change *change, bool accept_data_loss,
                             struct cluster_command *command, char *error, size_t error_size)
{
    struct dynamic_settings dynamic = input->state->settings;
    struct policy_settings after = *file;

    if (input->raft->role != RAFT_LEADER || !input->raft->ready)
        return text_refuse(error, error_size, "%s is not the leader now; try again", input->self->name);
    if (!policy_has_level(input, LEVEL_SETTINGS, error, error_size))
        return false;
    dynamic_apply(&dynamic, change);
    dynamic_override(&dynamic, &after);
    if (after.durability_available && !input->settings.durability_available && !accept_data_loss)
        return text_refuse(
            error, error_size,
            "with durability = available a failover may lose acknowledged writes; to accept that, "
            "add --accept-data-loss");
    if (dynamic_has(change->unset & input->state->settings.set, DYNAMIC_DURABILITY) &&
        !input->settings.durability_available && !accept_data_loss &&
        !other_files_keep_quorum(input, error, error_size))
        return false;
    *command = (struct cluster_command){.kind = COMMAND_SETTINGS, .settings = *change};
    return true;
}

bool policy_request_resume(const struct policy_input *input, struct cluster_command *command, char *error,
                           size_t error_size)
{
    if (input->raft->role != RAFT_LEADER)
        return text_refuse(error, error_size, "%s is not the leader now; try again", input->self->name);
    if (!input->state->pause.id)
        return text_refuse(error, error_size, "no pause is in force");
    /* Only the holder can tell its own enforcers that the pause is over. */
    if (!policy_paused_here(input) || !policy_serving_here(input))
        return text_refuse(
            error, error_size,
            "only %s can end the pause, once it is the leader and the primary again; otherwise wait "
            "for the pause to expire",
            policy_node_name(input, input->state->pause.holder));
    *command = (struct cluster_command){.kind = COMMAND_RESUME, .id = input->state->pause.id};
    return true;
}

/* Its server receives, or would again by itself, and the own one cannot tell its acknowledgements from those
 * of a member. Who is not heard at all is left to the operator. */
static bool would_go_on_acknowledging(const struct policy_input *input, uint64_t node)
{
    const struct policy_node *leaving = policy_find_node(input, node);
    const Mha__DbObservation *theirs = leaving ? policy_fresh_db(input, leaving) : NULL;

    if (policy_rule_names(input) || (input->db && input->db->acknowledgers_known))
        return false;
    return theirs && !theirs->galera && !policy_dead(theirs) && theirs->source[0] != '\0';
}

/* `lost`: it is the last primary, and does not exist any more. */
static bool may_leave(const struct policy_input *input, uint64_t node, bool lost, char *error,
                      size_t error_size)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *found = policy_find_node(input, node);
    const char *name = policy_node_name(input, node);

    if (input->raft->role != RAFT_LEADER || !input->raft->ready)
        return text_refuse(error, error_size, "%s is not the leader now; try again", input->self->name);
    if (node == 0)
        return true;
    if (state->primary.node == node && !lost)
        return text_refuse(error, error_size, "%s is the primary: move it first with mhactl switchover",
                           name);
    if (cluster_sync_find(&state->sync, node) && !lost)
        return text_refuse(
            error, error_size,
            "%s is in the sync set and acknowledges commits; to take it out of the set safely first, "
            "add --drain to mhactl member remove or replace",
            name);
    if (would_go_on_acknowledging(input, node))
        return text_refuse(error, error_size,
                           "%s is set to replicate and would keep acknowledging commits: stop its agent and "
                           "database, and try again",
                           name);
    if (state->switchover.id && state->switchover.to == node)
        return text_refuse(error, error_size, "a switchover to %s is under way; wait for its outcome", name);
    if (state->restore.node == node && !lost)
        return text_refuse(error, error_size, "a restore is under way on %s; wait for its outcome", name);
    if (state->force.id && state->force.node == node)
        return text_refuse(error, error_size, "a forced failover to %s is under way; wait for its outcome",
                           name);
    if (state->pause.id && state->pause.holder == node && !lost)
        return text_refuse(error, error_size, "%s holds a pause; end it first with mhactl resume", name);
    if (state->pause.id && state->pause.holder == node &&
        input->now_us < input->raft->leader_since_us + state->pause.length_us)
        return text_refuse(error, error_size, "%s held a pause, which ends automatically; try again then",
                           name);
    if (input->proposal_pending && !(found && found->arbiter)) /* it may take that node into the sync set */
        return text_refuse(error, error_size, "another change is being committed; try again in a moment");
    return true;
}

bool policy_may_leave(const struct policy_input *input, uint64_t node, char *error, size_t error_size)
{
    return may_leave(input, node, false, error, error_size);
}

bool policy_may_be_replaced(const struct policy_input *input, uint64_t node, char *error, size_t error_size)
{
    const struct policy_node *found = policy_find_node(input, node);

    return may_leave(input, node,
                     found && node == input->state->primary.node && !policy_node_reachable(input, found),
                     error, error_size);
}

bool policy_allow_discarding(const struct policy_input *input, struct cluster_command *rebuild, char *error,
                             size_t error_size)
{
    rebuild->discard = policy_has_level(input, LEVEL_DOUBT, error, error_size);
    return rebuild->discard;
}
