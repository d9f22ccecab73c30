/* An operator who does what the status says, and what must come of that once the faults are over (I8). */
#include <string.h>

#include "agent/cluster/mode.h"
#include "tests/sim/agent_internal.h"
#include "tests/sim/cluster_chaos.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/galera.h"
#include "tests/sim/operator.h"
#include "tests/sim/restore.h"
#include "tests/sim/vip.h"

/* A join that times out, the longest pause after a failed start, and a bootstrap. */
#define RECOVERY_US (150 * SECOND_US)
/* Advice that stands for so long is meant, and a cluster that is well for so long stays so. */
#define STEADY_SECONDS 8u

struct reading {
    char summary[1024];
    char health[WORLD_NODES_MAX][1024];
};

static bool read_status(struct cluster *cluster, unsigned host, struct reading *out)
{
    const struct policy_input *input;
    char text[1024];

    if (host >= cluster->data_count || !cluster_runs(cluster, host, PROCESS_AGENT))
        return false;
    input = &agent_of(cluster, host)->step.input;
    agent_summary(cluster, host, out->summary, sizeof out->summary, text, sizeof text);
    for (unsigned i = 0; i < input->node_count; i++) {
        char *health = out->health[cluster_host_of(input->nodes[i].id)];
        snprintf(health, sizeof out->health[0], "%s", galera_mode.node_health(input, &input->nodes[i]).text);
        galera_mode.explain_force(input, input->nodes[i].id, text, sizeof text);
        if (!out->summary[0] || !health[0] || !text[0])
            world_violate(cluster->world, "rule: the status on %s has a gap",
                          cluster_host_name(cluster, host));
    }
    return true;
}

static void ask(struct cluster *cluster, enum agent_request request, unsigned host, uint64_t value)
{
    unsigned leader = world_leader(cluster->world);
    char error[POLICY_WHY_BYTES];

    if (leader < cluster->data_count && cluster_runs(cluster, leader, PROCESS_AGENT))
        cluster_trace(cluster, host, "operator: request %d: %s", request,
                      agent_request(cluster, leader, request, host, value, error, sizeof error) ? "taken"
                                                                                                : error);
}

static bool advises_force(const struct reading *status)
{
    return strstr(status->summary, "mhactl failover --to") != NULL;
}

/* With --old-primary-is-off only if no server takes writes. */
static void force(struct cluster *cluster, unsigned host)
{
    bool off = true;

    for (unsigned i = 0; i < cluster->data_count; i++)
        off = off && !vip_may_hold(cluster, i) &&
              (!cluster_up(cluster, i, PROCESS_SERVER) ||
               (cluster->hosts[i].server->read_only && !galera_is_member(cluster, i)));
    if (cluster_exclusion_find(cluster_check_state(cluster), cluster->world->nodes[host].id))
        operator_cancel(cluster, host);
    else
        ask(cluster, off ? REQUEST_FAILOVER_OFF : REQUEST_FAILOVER, host, 0);
}

static void follow_advice(struct cluster *cluster, const struct reading *status)
{
    unsigned host = (unsigned)world_between(cluster->world, 0, cluster->data_count - 1);
    char error[POLICY_WHY_BYTES];

    if (advises_force(status))
        force(cluster, host);
    else if (strstr(status->summary, " --cancel"))
        operator_cancel(cluster, host);
    else if (strstr(status->health[host], "mhactl rebuild --node"))
        operator_rebuild_any(cluster, host);
    else if (strstr(status->summary, "run mhactl restore --over there again"))
        restore_begin(cluster, cluster_host_of(cluster_check_state(cluster)->primary.node), error,
                      sizeof error);
}

struct habit {
    struct cluster *cluster;
    unsigned permille;
};

static void look(struct world *world, void *context)
{
    struct habit *habit = context;
    struct cluster *cluster = habit->cluster;
    struct reading status = {0};

    for (unsigned i = 0; i < cluster->data_count; i++)
        if (read_status(cluster, i, &status) && !cluster->calm && world_chance(world, habit->permille))
            follow_advice(cluster, &status);
    world_at(world, world->now_us + world_between(world, 1, SECOND_US), look, habit);
}

void galera_operator_start(struct cluster *cluster, unsigned permille)
{
    struct habit *habit = cluster_keep(cluster, sizeof *habit);

    *habit = (struct habit){cluster, permille};
    look(cluster->world, habit);
}

/* ---- after the faults ---- */

static unsigned find_writer(const struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (galera_can_commit(cluster, i) && cluster_runs(cluster, i, PROCESS_SERVER) &&
            !cluster->hosts[i].server->read_only && cluster_check_is_primary(cluster, i) &&
            (!cluster->config.has_vip || vip_address_is_here(cluster, i)))
            return i;
    return NO_HOST;
}

static unsigned find_straggler(const struct cluster *cluster, unsigned writer, const struct reading *status)
{
    const struct galera_group *group = galera_node_of(cluster, writer)->run.group;

    for (unsigned i = 0; i < cluster->data_count; i++)
        if (cluster->hosts[i].powered &&
            (!galera_is_member(cluster, i) || galera_node_of(cluster, i)->run.group != group ||
             !galera_agrees(cluster, i, group) || strcmp(status->health[i], "ok") != 0 ||
             cluster_exclusion_find(cluster_check_state(cluster), cluster->world->nodes[i].id)))
            return i;
    return NO_HOST;
}

/* A host is gone, or the data of a server that may have acknowledged the last write, or of all that had the
 * recorded view. */
static bool may_have_lost_data(const struct cluster *cluster)
{
    const struct galera_record *record = &cluster_check_state(cluster)->galera;
    const struct galera_group *newest = cluster->galera->groups;
    bool several = cluster->config.several_writers, has_view = false;

    /* Nobody can tell what a forked writer has acknowledged. */
    if (!newest || cluster->replacing || (several && record->fork_count))
        return true;
    for (unsigned i = 0; i < cluster->data_count; i++) {
        bool has_data =
            galera_node_of(cluster, i)->history == newest->view.history && !cluster->hosts[i].restore.note &&
            !galera_node_of(cluster, i)->inconsistent &&
            !doubt_record_find(&cluster_check_state(cluster)->doubts, cluster->world->nodes[i].id);
        if (!cluster->hosts[i].powered || (!has_data && (several || i == cluster_host_of(record->keeper))))
            return true;
        has_view = has_view || (has_data && galera_log_of(cluster, i)->count >= record->seqno);
    }
    return !has_view;
}

static bool is_hopeless(const struct cluster *cluster)
{
    bool data = false, all_there = true;

    for (unsigned i = 0; i < cluster->data_count; i++) {
        data = data || (cluster->hosts[i].powered && server_epoch(cluster->hosts[i].server));
        all_there = all_there && cluster->hosts[i].powered;
    }
    if (cluster->replacing && !(all_there && cluster->hosts[cluster->world->node_count - 1].powered))
        return true; /* two hosts are lost */
    return cluster_check_state(cluster)->galera.version ? !data && may_have_lost_data(cluster) : !all_there;
}

/* If an operator has asked for a rebuild, the product leaves it to them to cancel it. */
static void cancel_as_advised(struct cluster *cluster, const struct reading *status)
{
    for (unsigned i = 0; i < cluster->data_count; i++) {
        const struct cluster_exclusion *rebuild =
            cluster_exclusion_find(cluster_check_state(cluster), cluster->world->nodes[i].id);
        char advice[64];

        snprintf(advice, sizeof advice, "run: mhactl rebuild --node %s --cancel",
                 cluster_host_name(cluster, i));
        if (rebuild && rebuild->by_operator && strstr(status->summary, advice))
            operator_cancel(cluster, i);
    }
}

static void help(struct cluster *cluster, const struct reading *status)
{
    if (advises_force(status) && !may_have_lost_data(cluster) && !cluster_check_state(cluster)->force.id)
        world_violate(cluster->world,
                      "I8: an operator is asked to accept a loss, though nothing is lost: %.300s",
                      status->summary);
    cancel_as_advised(cluster, status);
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (may_have_lost_data(cluster) || cluster->galera->forced || cluster->galera->at_stake ||
            !cluster->config.rejoin_auto) {
            if (cluster_priority_of(cluster_check_state(cluster), cluster_host_name(cluster, i)) ==
                PRIORITY_NEVER)
                ask(cluster, REQUEST_PRIORITY, i, PRIORITY_DEFAULT);
            follow_advice(cluster, status);
        }
}

void galera_settle(struct cluster *cluster)
{
    struct world *world = cluster->world;
    uint64_t until_us = world->now_us + cluster_chaos_timeout_us(cluster) + RECOVERY_US +
                        cluster->data_count * cluster->config.copy_max_us;
    unsigned well = 0, unchanged = 0, writer = NO_HOST, straggler = NO_HOST;
    struct reading status = {0};
    char before[sizeof status.summary] = "";

    cluster->quiet = false;
    while ((well || world->now_us < until_us) && world_run(world, world->now_us + SECOND_US)) {
        writer = read_status(cluster, world_leader(world), &status) ? find_writer(cluster) : NO_HOST;
        straggler = writer == NO_HOST ? NO_HOST : find_straggler(cluster, writer, &status);
        well = writer != NO_HOST && straggler == NO_HOST ? well + 1 : 0;
        if (straggler != NO_HOST && strstr(status.health[straggler], "stays out for"))
            until_us = world->now_us + RECOVERY_US;
        unchanged = strcmp(before, status.summary) == 0 ? unchanged + 1 : 0;
        strcpy(before, status.summary);
        if (well == STEADY_SECONDS || (unchanged >= STEADY_SECONDS && is_hopeless(cluster))) {
            counts_add(&world->counts, well ? COUNT_SERVED : COUNT_RIGHTLY_NOT_SERVED, 1);
            if (well)
                cluster_check_addresses_settle(cluster);
            return;
        }
        if (unchanged >= STEADY_SECONDS + 3 * world->config.election_us / SECOND_US)
            help(cluster, &status);
    }
    if (straggler == NO_HOST)
        world_violate(world, "I8: no writer serves after the faults: %.400s", status.summary);
    else
        world_violate(world, "I8: %s does not rejoin after the faults: %.400s",
                      cluster_host_name(cluster, straggler), status.health[straggler]);
}
