#include "agent/cluster/site_requests.h"

#include "agent/cluster/doubt.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/policy_internal.h"

static bool is_host_in(const struct policy_input *input, const struct policy_node *node, const char *site)
{
    return !node->arbiter && site[0] && strcmp(policy_site(input, node)->name, site) == 0;
}

static bool has_site(const struct policy_input *input, const char *site, char *error, size_t size)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (is_host_in(input, &input->nodes[i], site))
            return true;
    return policy_has_level(input, LEVEL_DOUBT, error, size) &&
           text_refuse(error, size, "no database host is in a site called \"%s\"; see mhactl status", site);
}

/* Of equals, a member of the sync set need not join first. */
static bool is_better_target(const struct policy_input *input, const struct policy_node *node,
                             const struct policy_node *best)
{
    int order = policy_compare_targets(input, node, best);

    if (order != 0)
        return order > 0;
    return policy_mode(input)->in_sync(input, node) && !policy_mode(input)->in_sync(input, best);
}

bool policy_choose_in_site(const struct policy_input *input, const char *site, uint64_t *node, char *error,
                           size_t size)
{
    const struct policy_node *best = NULL;
    struct cluster_command command;
    char why[POLICY_WHY_BYTES];

    if (!policy_may_switch_over(input, error, size) || !has_site(input, site, error, size))
        return false;
    if (is_host_in(input, input->self, site))
        return text_refuse(error, size, "the primary, %s, is in %s already", input->self->name, site);
    snprintf(error, size, "no host in %s can become the primary now", site);
    for (const struct policy_node *host = input->nodes; host < input->nodes + input->node_count; host++) {
        if (!is_host_in(input, host, site))
            continue;
        if (!policy_mode(input)->request_switchover(input, host->id, 0, &command, why, sizeof why))
            text_append(error, size, "\n  %s", why);
        else if (!best || is_better_target(input, host, best))
            best = host;
    }
    if (!best)
        return false;
    error[0] = '\0';
    *node = best->id;
    return true;
}

/* ---- a forced failover ---- */

/* It has received more, so the other can follow it without a rebuild. */
static bool is_better_survivor(const struct policy_input *input, const struct policy_node *node,
                               const struct policy_node *best)
{
    const char *held = policy_fresh_db(input, node)->received,
               *by_best = policy_fresh_db(input, best)->received;
    bool has_all = policy_holds(held, by_best);

    if (!policy_doubt(input, node) != !policy_doubt(input, best))
        return !policy_doubt(input, node);
    if (has_all != policy_holds(by_best, held))
        return has_all;
    return policy_rank(input, node) > policy_rank(input, best);
}

static bool choose_survivor(const struct policy_input *input, const struct site_failover *asked,
                            struct site_failover_plan *plan, char *error, size_t size)
{
    const struct policy_node *old = policy_find_node(input, input->state->primary.node), *best = NULL;
    char why[POLICY_WHY_BYTES];

    error[0] = '\0';
    for (const struct policy_node *host = input->nodes; host < input->nodes + input->node_count; host++) {
        if (!is_host_in(input, host, asked->site))
            continue;
        if (policy_request_failover(input, host->id, true, &plan->command, why, sizeof why))
            best = !best || is_better_survivor(input, host, best) ? host : best;
        else if (!strstr(error, why))
            text_append(error, size, "%s%s", error[0] ? "\n  " : "", why);
    }
    if (!best)
        return false;
    error[0] = '\0';
    policy_explain_force(input, best->id, plan->loss, sizeof plan->loss);
    /* A primary without a vote was left behind by a takeover, whose operator has answered for it. */
    return policy_request_failover(input, best->id, asked->old_primary_is_off || (old && old->learner),
                                   &plan->command, error, size);
}

static bool is_majority_lost(const struct policy_input *input, char *error, size_t size)
{
    unsigned voters = 0, heard = 0;

    if (input->raft->held_until_us)
        return text_refuse(error, size, "%s has only just started, and may yet hear a leader; try again",
                           input->self->name);
    for (const struct policy_node *node = input->nodes; node < input->nodes + input->node_count; node++) {
        const Mha__DbObservation *db = node->self ? NULL : policy_fresh_db(input, node);

        if (db && (node->report->hears_leader || db->open))
            return text_refuse(error, size,
                               "%s is reachable and %s, so the cluster is not lost; see mhactl status there",
                               node->name, db->open ? "accepts writes" : "hears a leader");
        voters += !node->learner;
        heard += !node->learner && policy_node_reachable(input, node);
    }
    return heard <= voters / 2 ||
           text_refuse(
               error, size,
               "%u of the %u voters are reachable, and can elect a leader; see mhactl status, and try again",
               heard, voters);
}

/* All of them, so that two parts of the site cannot both serve. */
static bool choose_voters(const struct policy_input *input, const struct site_failover *asked,
                          struct site_failover_plan *plan, char *error, size_t size)
{
    char missing[256] = "";
    unsigned heard = 0;

    for (const struct policy_node *host = input->nodes; host < input->nodes + input->node_count; host++) {
        bool reachable = policy_node_reachable(input, host);

        if (!is_host_in(input, host, asked->site))
            continue;
        if (reachable || !asked->others_are_off)
            plan->voters[plan->voter_count++] = host->name;
        if (!reachable)
            text_append(missing, sizeof missing, "%s%s", missing[0] ? ", " : "", host->name);
        heard += reachable;
    }
    return heard > plan->voter_count / 2 ||
           text_refuse(
               error, size,
               "a majority of the hosts in %s is needed, and these are unreachable: %s. Start them; or see "
               "for yourself that they are off, and only then add --others-are-off",
               asked->site, missing);
}

static void explain_takeover(const struct policy_input *input, struct site_failover_plan *plan)
{
    text_append(plan->loss, sizeof plan->loss, "%s would become the primary, and only these would vote:",
                policy_node_name(input, plan->command.node));
    for (unsigned i = 0; i < plan->voter_count; i++)
        text_append(plan->loss, sizeof plan->loss, "%s %s", i ? "," : "", plan->voters[i]);
    text_append(
        plan->loss, sizeof plan->loss,
        ".\nIf the other hosts are only cut off, they go on accepting writes until they hear of this, "
        "and the cluster loses those too. Power them off, or keep all clients away from them.\n");
    for (const struct policy_node *node = input->nodes; node < input->nodes + input->node_count; node++) {
        if (node->arbiter && policy_node_reachable(input, node))
            text_append(plan->loss, sizeof plan->loss,
                        "%s may be running: mhactl status there shows if they still have a leader.\n",
                        node->name);
        if (is_host_in(input, node, policy_site(input, input->self)->name) &&
            policy_dead(policy_fresh_db(input, node)))
            text_append(plan->loss, sizeof plan->loss,
                        "The database of %s is down, and may hold more: to compare it, start it by hand.\n",
                        node->name);
    }
}

/* What would end this host's priority "never" and its exclusion. A rebuild that has touched its data stays. */
static unsigned list_lifts(const struct policy_input *input, const struct policy_node *host,
                           struct cluster_command lifts[2])
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, host->id);
    const Mha__NodeReport *report = host->report;
    unsigned count = 0;

    if (policy_never_promoted(input, host)) {
        lifts[count] = (struct cluster_command){
            .kind = COMMAND_PRIORITY, .node = host->id, .priority.value = PRIORITY_DEFAULT};
        snprintf(lifts[count++].priority.name, sizeof lifts->priority.name, "%s", host->name);
    }
    if (exclusion && report && !report->rebuild_unfinished && !(report->rebuild && report->rebuild->phase[0]))
        lifts[count++] = (struct cluster_command){
            .kind = COMMAND_EXCLUSION_END, .id = exclusion->id, .text = "failed: its site took over"};
    return count;
}

/* The commands that let such a host in again need a leader, so the cluster could never be used again. */
static bool choose_among_kept_out(const struct policy_input *input, const struct site_failover *asked,
                                  struct site_failover_plan *plan, char *error, size_t size)
{
    struct cluster_state state = *input->state;
    struct policy_input lifted = *input;
    const struct policy_node *chosen;

    lifted.state = &state;
    for (const struct policy_node *host = input->nodes; host < input->nodes + input->node_count; host++)
        for (unsigned i = is_host_in(input, host, asked->site) ? list_lifts(input, host, plan->lifts) : 0;
             i-- > 0;)
            cluster_state_apply(&state, &plan->lifts[i]);
    if (!choose_survivor(&lifted, asked, plan, error, size))
        return false;
    chosen = policy_find_node(input, plan->command.node);
    plan->lift_count = list_lifts(input, chosen, plan->lifts);
    if (policy_never_promoted(input, chosen))
        text_append(
            plan->loss, sizeof plan->loss,
            "The priority of %s would be raised from \"never\" to %u, as no other host can take over.\n",
            chosen->name, PRIORITY_DEFAULT);
    if (cluster_exclusion_find(input->state, chosen->id))
        text_append(
            plan->loss, sizeof plan->loss, "The %s of %s would end, as no other host can take over.\n",
            policy_maintenance(input->state, chosen->id) ? "maintenance" : "rebuild or drain", chosen->name);
    return true;
}

static bool plan_takeover(const struct policy_input *input, const struct site_failover *asked,
                          struct site_failover_plan *plan, char *error, size_t size)
{
    struct site_failover forced = {.site = asked->site, .old_primary_is_off = true};
    struct policy_node nodes[POLICY_NODES_MAX];
    struct raft_status raft = *input->raft;
    struct policy_input after = *input;

    if (!is_host_in(input, input->self, asked->site))
        return text_refuse(error, size, "no leader is known here, so run this on a database host in %s",
                           asked->site);
    if (!is_majority_lost(input, error, size) || !choose_voters(input, asked, plan, error, size))
        return false;
    /* It is judged as the leader of the new generation would. */
    for (unsigned i = 0; i < input->node_count; i++) {
        nodes[i] = input->nodes[i];
        nodes[i].learner = !is_host_in(input, &nodes[i], asked->site);
    }
    raft.role = RAFT_LEADER;
    after.raft = &raft;
    after.nodes = nodes;
    after.self = &nodes[input->self - input->nodes];
    if (choose_survivor(&after, &forced, plan, error, size) ||
        choose_among_kept_out(&after, &forced, plan, error, size)) {
        explain_takeover(input, plan);
        return true;
    }
    if (policy_dead(input->db))
        text_append(
            error, size,
            "\n  Without a leader no agent starts its server. Start them by hand: they start read-only");
    return false;
}

bool policy_plan_site_failover(const struct policy_input *input, const struct site_failover *asked,
                               struct site_failover_plan *plan, char *error, size_t size)
{
    memset(plan, 0, sizeof *plan);
    if (!policy_mode(input)->compares_positions)
        return text_refuse(error, size,
                           "--to-site is for servers that replicate from a primary; use --to NODE");
    if (!input->raft->leader && input->state->level < LEVEL_DOUBT)
        return text_refuse(error, size, "%s has not learnt the members' sites; try another host",
                           input->self->name);
    if (!has_site(input, asked->site, error, size))
        return false;
    return input->raft->leader ? choose_survivor(input, asked, plan, error, size)
                               : plan_takeover(input, asked, plan, error, size);
}
