/* requests.c - whether an operator's request is accepted: switchover, forced failover, pause, settings, removal. */
#include "agent/cluster/policy_internal.h"
#include "agent/cluster/votes.h"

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

/* A replica that stands by is chosen only if it is better, as it has to join the sync set first. A far host is still
 * a member just after a move, and is chosen only by name. What a target has received matters less than in a
 * failover: it is given the time to fetch the rest. */
static const struct policy_node *best_target(const struct policy_input *input)
{
    const struct policy_node *best = policy_best_other(input);
    bool was_far = best && policy_separation(input, best) == SEPARATION_FAR;
    bool look_again = was_far || (best && !policy_could_serve_promptly(input, best));
    char why[POLICY_WHY_BYTES];

    if (was_far)
        best = NULL;
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const struct policy_node *rival = best || was_far ? best : policy_never_promoted_member(input);

        if (node->self || policy_separation(input, node) == SEPARATION_FAR ||
            !(policy_may_join(input, node) ||
              (look_again && policy_promotable(input, node, why, sizeof why))))
            continue;
        if (rival ? policy_compare_targets(input, node, rival) > 0 : was_far)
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
    if (!policy_promotable(input, &as_chosen, why, sizeof why) && !policy_may_join(input, &as_chosen))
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
