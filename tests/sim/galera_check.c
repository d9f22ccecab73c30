/* I4, I18 and I19, judged by the servers' logs; and whole copies that were not needed. */
#include <assert.h>
#include <stdlib.h>

#include "tests/sim/agent.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/galera.h"

#define ROWS_STEP 4096u

static bool holds(const struct log *log, const struct galera_row *row)
{
    return log->count >= row->seqno && log->txns[row->seqno - 1].uid == row->uid;
}

static bool is_only_copy(const struct cluster *cluster, unsigned host, const struct galera_row *row)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (holds(galera_log_of(cluster, i), row) != (i == host))
            return false;
    return true;
}

bool galera_agrees(const struct cluster *cluster, unsigned host, const struct galera_group *group)
{
    const struct log *log = galera_log_of(cluster, host);

    if (galera_node_of(cluster, host)->history != group->view.history || log->count > group->order.count)
        return false;
    for (unsigned i = 0; i < log->count; i++)
        if (log->txns[i].uid != group->order.txns[i].uid)
            return false;
    return true;
}

/* Of the host's group. */
static void demand_rows(struct cluster *cluster, unsigned host, const char *invariant, const char *does)
{
    const struct galera *galera = cluster->galera;
    const struct galera_group *group = galera->nodes[host].run.group;

    for (unsigned i = 0; i < galera->row_count && !group->given_up; i++)
        if (galera->rows[i].fate == ROW_PROMISED && !holds(&group->order, &galera->rows[i]))
            world_violate(cluster->world, "%s: %s %s without the write that %s acknowledged at seqno %u",
                          invariant, cluster_host_name(cluster, host), does,
                          cluster_host_name(cluster, galera->rows[i].host), galera->rows[i].seqno);
}

void galera_check_acknowledged(struct cluster *cluster, unsigned host, unsigned seqno)
{
    struct galera *galera = cluster->galera;
    const struct galera_group *group = galera->nodes[host].run.group;

    if (group != galera->acknowledging)
        demand_rows(cluster, host, "I4", "acknowledges");
    galera->acknowledging = group;
    if (galera->row_count % ROWS_STEP == 0) {
        galera->rows = realloc(galera->rows, (galera->row_count + ROWS_STEP) * sizeof *galera->rows);
        assert(galera->rows != NULL);
    }
    galera->rows[galera->row_count++] = (struct galera_row){
        .uid = group->order.txns[seqno - 1].uid,
        .seqno = seqno,
        .host = host,
        .unfenced = !cluster->config.several_writers && !cluster_check_is_primary(cluster, host),
        .fate = group->given_up ? ROW_FORGOTTEN : ROW_PROMISED};
    counts_add(&cluster->world->counts, COUNT_WRITES_ACKNOWLEDGED, 1);
}

void galera_check_opening(struct cluster *cluster, unsigned host)
{
    if (galera_node_of(cluster, host)->run.group->split)
        world_violate(cluster->world, "I4: %s opens in a component of its own",
                      cluster_host_name(cluster, host));
    demand_rows(cluster, host, "I4", "opens");
    if (!galera_agrees(cluster, host, galera_node_of(cluster, host)->run.group))
        world_violate(cluster->world, "I4: %s opens with data that differs from its component's",
                      cluster_host_name(cluster, host));
    if (!cluster_check_is_primary(cluster, host))
        world_violate(cluster->world, "I5: %s opens, but is not the primary of record",
                      cluster_host_name(cluster, host));
    counts_add(&cluster->world->counts, COUNT_OPENINGS, 1);
}

void galera_check_order(struct cluster *cluster, unsigned host)
{
    struct galera_node *node = galera_node_of(cluster, host);
    const struct galera_group *newest = cluster->galera->groups;
    const struct cluster_exclusion *exclusion =
        cluster_exclusion_find(agent_state(cluster, host), cluster->world->nodes[host].id);

    node->asked_to_discard = exclusion && exclusion->by_operator;
    node->may_discard =
        node->asked_to_discard || cluster->archiving || agent_state(cluster, host)->init.discard_others;
    node->overtaken = node->outlived_a_disk = false;
    if (node->order.action == MHA__GALERA_ACTION__GALERA_JOIN && node->order.afresh && !exclusion &&
        !node->unsafe && !cluster->hosts[host].restore.note && galera_agrees(cluster, host, newest) &&
        !newest->given_up)
        world_violate(cluster->world, "rule: %s takes a whole copy that it does not need",
                      cluster_host_name(cluster, host));
}

void galera_check_bootstrap(struct cluster *cluster, unsigned host)
{
    const struct galera_node *node = galera_node_of(cluster, host);

    node->run.group->given_up = node->overtaken;
    if (node->inconsistent && !cluster->galera->forced)
        world_violate(cluster->world, "I18: %s bootstraps though it is inconsistent",
                      cluster_host_name(cluster, host));
    demand_rows(cluster, host, "I18", "bootstraps");
    counts_add(&cluster->world->counts, COUNT_BOOTSTRAPS, 1);
}

void galera_check_joining(struct cluster *cluster, unsigned host, const struct galera_group *group)
{
    struct galera_node *node = galera_node_of(cluster, host);

    if (!node->run.group && !node->overtaken && !node->order.afresh && node->history == group->view.history &&
        !galera_agrees(cluster, host, group))
        world_violate(cluster->world, "I19: %s joins with a transaction that the cluster lacks",
                      cluster_host_name(cluster, host));
}

void galera_check_discarding(struct cluster *cluster, unsigned host)
{
    const struct galera *galera = cluster->galera;
    const struct galera_node *node = &galera->nodes[host];

    if (!node->may_discard && (node->own_rows || node->inconsistent || node->wrote_split))
        world_violate(cluster->world, "I19: %s discards rows that Galera has not replicated",
                      cluster_host_name(cluster, host));
    if (!node->may_discard && !cluster->config.rejoin_auto && server_epoch(cluster->hosts[host].server))
        world_violate(cluster->world, "rule: %s is overwritten, though rejoin is manual",
                      cluster_host_name(cluster, host));
    for (unsigned i = 0; i < galera->row_count; i++) {
        const struct galera_row *row = &galera->rows[i];
        /* Restored files are a copy of the archive. */
        bool allowed = row->fate == ROW_FORGOTTEN || cluster->hosts[host].restore.note ||
                       (row->fate == ROW_LOSS_ACCEPTED && (node->asked_to_discard || node->overtaken));
        /* The other copy may have gone with a disk since the order. */
        if (!allowed && !node->outlived_a_disk && is_only_copy(cluster, host, row))
            world_violate(cluster->world, "I19: %s discards the only copy of the write at seqno %u",
                          cluster_host_name(cluster, host), row->seqno);
    }
}

void galera_check_taking_out(struct cluster *cluster, unsigned host)
{
    const struct galera_group *group = galera_node_of(cluster, host)->run.group;
    unsigned members = 0, left = 0, going_on = 0;

    counts_add(&cluster->world->counts, COUNT_TAKEN_OUT, 1);
    /* While faults last, the reports may be out of date. */
    if (!cluster->calm || !galera_is_member(cluster, host))
        return;
    for (unsigned i = 0; i < cluster->world->node_count; i++) {
        /* Received is enough: a stall may have ended since the last probe, here and on others alike. */
        bool goes_on = i < cluster->data_count && i != host && !galera_asks_for_pause(cluster, i) &&
                       !galera_node_of(cluster, i)->run.stalled &&
                       galera_node_of(cluster, i)->run.received >= galera_log_of(cluster, host)->count;
        members += group->view.starts[i] != 0;
        going_on += group->view.starts[i] && goes_on;
        left += group->view.starts[i] && (i >= cluster->data_count || goes_on);
    }
    if (!going_on || 2 * left <= members)
        world_violate(cluster->world, "rule: %s is taken out, though the rest cannot go on without it",
                      cluster_host_name(cluster, host));
}

void galera_check_evicting(struct cluster *cluster, unsigned host, unsigned start)
{
    const struct galera_group *group = galera_node_of(cluster, host)->run.group;

    for (unsigned i = 0; i < cluster->world->node_count; i++)
        if (galera_node_of(cluster, i)->run.start == start ||
            (i >= cluster->data_count && group->view.starts[i]))
            world_violate(cluster->world, "rule: %s evicts a member that runs, or beside garbd",
                          cluster_host_name(cluster, host));
}

void galera_check_disk_lost(struct cluster *cluster, unsigned host)
{
    struct galera *galera = cluster->galera;

    for (unsigned i = 0; i < galera->row_count; i++)
        if (galera->rows[i].unfenced && is_only_copy(cluster, host, &galera->rows[i]))
            galera->rows[i].fate = ROW_FORGOTTEN;
    for (unsigned i = 0; i < cluster->data_count; i++)
        galera->nodes[i].outlived_a_disk = true;
}

/* ---- the replicated state ---- */

static void go_on_from(struct cluster *cluster, unsigned host, bool restored)
{
    struct galera *galera = cluster->galera;

    for (unsigned i = 0; i < galera->row_count; i++) {
        struct galera_row *row = &galera->rows[i];
        if (restored) {
            row->fate = ROW_FORGOTTEN;
        } else if (row->fate == ROW_PROMISED && !holds(galera_log_of(cluster, host), row)) {
            row->fate = ROW_LOSS_ACCEPTED;
            counts_add(&cluster->world->counts, COUNT_ROWS_GIVEN_UP, 1);
        }
    }
    for (struct galera_group *group = galera->groups; group; group = group->next)
        group->given_up = true;
    for (unsigned i = 0; i < cluster->data_count; i++)
        galera->nodes[i].overtaken = i != host;
    galera->forced = true;
}

/* Its view there has a seqno that is another event's in the cluster, even if its applier never came to it. */
static bool last_ran_alone(const struct cluster *cluster, unsigned host)
{
    unsigned start = galera_node_of(cluster, host)->kept.starts[host];

    for (const struct galera_group *group = cluster->galera->groups; group; group = group->next)
        if (group->split && start && group->view.starts[host] == start)
            return true;
    return false;
}

static void check_rebuild(struct cluster *cluster, unsigned host)
{
    const struct galera_node *node = galera_node_of(cluster, host);

    counts_add(&cluster->world->counts, COUNT_REBUILT_UNASKED, 1);
    if (!node->missed_bootstrap && !cluster->archiving && !last_ran_alone(cluster, host) &&
        galera_agrees(cluster, host, cluster->galera->groups))
        world_violate(cluster->world, "rule: %s is rebuilt, though its data is the cluster's",
                      cluster_host_name(cluster, host));
}

void galera_check_applied(struct cluster *cluster, const struct cluster_command *command)
{
    const struct cluster_state *state = cluster_check_state(cluster);
    const struct galera_record *record = &state->galera;
    unsigned keeper = cluster_host_of(record->keeper);

    if (command->kind == COMMAND_PROMOTE && command->change == MHA__CHANGE_KIND__CHANGE_RESTORE)
        go_on_from(cluster, keeper, true);
    if (command->kind == COMMAND_EXCLUSION && !command->by_operator)
        check_rebuild(cluster, cluster_host_of(command->node));
    if (command->kind != COMMAND_GALERA)
        return;
    cluster_trace(cluster, keeper, "is the keeper: %s at %s:%u, %u members, %u forks",
                  record->bootstrap_term ? "bootstrap" : "view", record->uuid, (unsigned)record->seqno,
                  record->member_count, record->fork_count);
    if (record->bootstrap_term && state->force.node == record->keeper)
        go_on_from(cluster, keeper, false);
    for (unsigned i = 0; record->bootstrap_term && i < cluster->data_count; i++)
        galera_node_of(cluster, i)->missed_bootstrap |= galera_node_of(cluster, i)->run.start != 0;
    galera_moment(cluster, keeper, MOMENT_RECORD);
}
