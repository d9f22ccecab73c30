/* Galera's groups: views, quorum, commits and garbd. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/galera.h"

#define TICK_MAX_US 120000u
#define SUSPECT_US (5 * SECOND_US) /* evs.suspect_timeout */
#define EVICT_MAX_US 1200000u      /* evs.join_retrans_period, and a little */
#define QUEUE_MAX 4u               /* gcs.fc_limit */

static struct galera_run *run_of(const struct cluster *cluster, unsigned host)
{
    return &galera_node_of(cluster, host)->run;
}

static bool is_in_view(const struct cluster *cluster, unsigned host, const struct galera_group *group)
{
    return run_of(cluster, host)->group == group && run_of(cluster, host)->start == group->view.starts[host];
}

static bool is_awake(const struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].powered && !cluster_is_frozen(cluster, host) &&
           !cluster_stopped(cluster, host, PROCESS_SERVER);
}

static unsigned members_of(const struct galera_group *group)
{
    unsigned members = 0;

    for (unsigned i = 0; i < WORLD_NODES_MAX; i++)
        members |= group->view.starts[i] ? 1u << i : 0;
    return members;
}

/* The members of the last view that this host hears, as bits. */
static unsigned heard_by(const struct cluster *cluster, unsigned host, const struct galera_group *group)
{
    unsigned heard = 0;

    for (unsigned i = 0; i < cluster->world->node_count; i++)
        if (is_in_view(cluster, i, group) && is_awake(cluster, i) &&
            galera_node_of(cluster, i)->side == galera_node_of(cluster, host)->side)
            heard |= 1u << i;
    return heard;
}

bool galera_is_member(const struct cluster *cluster, unsigned host)
{
    const struct galera_group *group = run_of(cluster, host)->group;

    return group && group->primary && is_in_view(cluster, host, group);
}

bool galera_can_commit(const struct cluster *cluster, unsigned host)
{
    const struct galera_group *group = run_of(cluster, host)->group;

    return galera_is_member(cluster, host) && heard_by(cluster, host, group) == members_of(group);
}

unsigned galera_component_size(const struct cluster *cluster, unsigned host)
{
    const struct galera_group *group = run_of(cluster, host)->group;

    return group ? (unsigned)__builtin_popcount(heard_by(cluster, host, group) | 1u << host) : 0;
}

/* ---- commits ---- */

bool galera_asks_for_pause(const struct cluster *cluster, unsigned host)
{
    const struct galera_run *run = run_of(cluster, host);

    return galera_is_member(cluster, host) && run->transfer == TRANSFER_NONE &&
           run->received > galera_log_of(cluster, host)->count + QUEUE_MAX;
}

bool galera_is_paused(const struct cluster *cluster, unsigned host)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (run_of(cluster, i)->group == run_of(cluster, host)->group && galera_asks_for_pause(cluster, i))
            return true;
    return false;
}

void galera_replicate(struct cluster *cluster, struct galera_group *group, uint64_t epoch)
{
    log_append(&group->order, &(struct txn){.server = 1,
                                            .committed = true,
                                            .sequence = group->order.count + 1,
                                            .uid = ++cluster->next_uid,
                                            .epoch = epoch});
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (is_in_view(cluster, i, group))
            run_of(cluster, i)->received = group->order.count;
}

void galera_apply(struct cluster *cluster, unsigned host)
{
    struct galera_run *run = run_of(cluster, host);
    struct server *server = cluster->hosts[host].server;

    if (!run->stalled || !galera_asks_for_pause(cluster, host))
        run->still_us = 0;
    else if (!run->still_us)
        run->still_us = cluster->world->now_us;
    if (!cluster_runs(cluster, host, PROCESS_SERVER) || run->transfer != TRANSFER_NONE || run->stalled ||
        server->disk_hangs || cluster->world->now_us < server->applier_held_until_us)
        return;
    while (server->log.count < run->received)
        log_append(&server->log, &run->group->order.txns[server->log.count]);
    if (run->commit && (run->writable || (!server->read_only && run->opening == server->opening)))
        galera_check_acknowledged(cluster, host, run->commit);
    run->commit = 0;
    run->stalled = galera_node_of(cluster, host)->stalls_always && galera_is_member(cluster, host);
}

/* Clients write to every server that lets them. A commit is ordered even if its session was ended meanwhile. */
static void write_to(struct cluster *cluster, unsigned host)
{
    struct galera_run *run = run_of(cluster, host);
    const struct server *server = cluster->hosts[host].server;

    if (!cluster_runs(cluster, host, PROCESS_SERVER) || !galera_is_member(cluster, host) ||
        run->transfer != TRANSFER_NONE || run->commit)
        return;
    if (!run->unordered && !cluster->quiet && (run->writable || !server->read_only)) {
        run->unordered = true;
        run->opening = server->opening;
    }
    if (!run->unordered || !galera_can_commit(cluster, host) || galera_is_paused(cluster, host))
        return;
    galera_node_of(cluster, host)->wrote_split |= run->group->split;
    galera_replicate(cluster, run->group, 0);
    run->unordered = false;
    run->commit = run->received;
    galera_apply(cluster, host);
}

/* ---- views ---- */

/* `members` 0: the Primary component ends. */
static void change_view(struct cluster *cluster, struct galera_group *group, unsigned members)
{
    char names[WORLD_NODES_MAX + 1] = "";

    for (unsigned i = 0; i < cluster->world->node_count; i++) {
        struct galera_run *run = run_of(cluster, i);
        if (members & 1u << i) {
            names[strlen(names)] = cluster_host_name(cluster, i)[0];
        } else if (is_in_view(cluster, i, group)) {
            run->primary_until_us = cluster->world->now_us + world_between(cluster->world, 0, SECOND_US);
            run->unordered = false;
        }
        if (members)
            group->view.starts[i] = members & 1u << i ? run->start : 0;
    }
    group->evict_us = 0;
    group->primary = members != 0;
    if (!members) {
        cluster_trace_all(cluster, "galera: no Primary component after seqno %u", group->order.count);
        return;
    }
    galera_replicate(cluster, group, 0);
    group->view.seqno = group->order.count;
    group->view.conf_id++;
    for (unsigned i = 0; i < cluster->world->node_count; i++)
        if (members & 1u << i)
            run_of(cluster, i)->view = group->view;
    cluster_trace_all(cluster, "galera: view {%s} at %u:%u", names, group->view.history, group->view.seqno);
    galera_moment(cluster, (unsigned)__builtin_ctz(members), MOMENT_VIEW);
}

void galera_found_group(struct cluster *cluster, unsigned host)
{
    struct galera_group *group = cluster_keep(cluster, sizeof *group);
    const struct log *log = galera_log_of(cluster, host);

    for (unsigned i = 0; i < log->count; i++)
        log_append(&group->order, &log->txns[i]);
    group->view.history = galera_node_of(cluster, host)->history;
    group->next = cluster->galera->groups;
    cluster->galera->groups = group;
    galera_enter(cluster, host, group);
}

bool galera_split_off(struct cluster *cluster, unsigned host, bool by_hand)
{
    struct galera_node *node = galera_node_of(cluster, host);
    struct galera_group *own, *theirs = cluster->galera->groups;

    if (node->run.group != theirs || !theirs || !theirs->primary || galera_is_member(cluster, host) ||
        cluster->world->now_us < node->run.primary_until_us + SECOND_US ||
        node->phase != MHA__GALERA_PHASE__GALERA_RUNNING || node->run.transfer != TRANSFER_NONE ||
        node->run.received != galera_log_of(cluster, host)->count ||
        !cluster_runs(cluster, host, PROCESS_SERVER) || !cluster_runs(cluster, host, PROCESS_WORKER))
        return false;
    cluster_trace(cluster, host, "galera: it forms a component of its own");
    counts_add(&cluster->world->counts, COUNT_SPLITS, 1);
    galera_found_group(cluster, host);
    own = cluster->galera->groups;
    own->split = own->given_up = true;
    own->next = theirs->next; /* the first is the cluster's */
    theirs->next = own;
    cluster->galera->groups = theirs;
    galera_apply(cluster, host);
    node->kept = node->run.view;
    node->by_hand = by_hand;
    cluster->galera->at_stake = true;
    return true;
}

void galera_evict(struct cluster *cluster, unsigned host, const struct galera_order *order)
{
    struct galera_group *group = run_of(cluster, host)->group;
    uint64_t due_us = cluster->world->now_us + world_between(cluster->world, 1, EVICT_MAX_US);

    if (!galera_is_member(cluster, host) || group->view.conf_id != order->seqno)
        return;
    galera_check_evicting(cluster, host, (unsigned)strtoul(order->uuid, NULL, 10));
    counts_add(&cluster->world->counts, COUNT_EVICTIONS_ORDERED, 1);
    for (unsigned i = 0; i < cluster->world->node_count; i++)
        if (is_in_view(cluster, i, group) && !(heard_by(cluster, host, group) & 1u << i))
            return; /* that one takes its time */
    if (!group->evict_us || due_us < group->evict_us)
        group->evict_us = due_us;
}

struct galera_group *galera_find_group(const struct cluster *cluster, unsigned host, const char *peers)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if ((!peers[0] || strstr(peers, cluster_host_name(cluster, i))) && galera_can_commit(cluster, i) &&
            !run_of(cluster, i)->group->split &&
            galera_node_of(cluster, i)->side == galera_node_of(cluster, host)->side)
            return run_of(cluster, i)->group;
    return NULL;
}

void galera_enter(struct cluster *cluster, unsigned host, struct galera_group *group)
{
    run_of(cluster, host)->group = group;
    run_of(cluster, host)->commit = 0;
    change_view(cluster, group, members_of(group) | 1u << host);
}

/* Unless all hear it go, it counts as lost. */
void galera_leave(struct cluster *cluster, unsigned host)
{
    struct galera_group *group = run_of(cluster, host)->group;

    if (!galera_can_commit(cluster, host))
        return;
    counts_add(&cluster->world->counts, COUNT_GRACEFUL_LEAVES, 1);
    change_view(cluster, group, members_of(group) & ~(1u << host));
}

/* A majority of the last view goes on. Once that has failed, it takes all of them. */
static void keep_quorum(struct cluster *cluster, struct galera_group *group)
{
    struct world *world = cluster->world;
    unsigned members = members_of(group), majority = 0;

    for (unsigned i = 0; i < world->node_count && !majority; i++)
        if (is_in_view(cluster, i, group) &&
            2 * __builtin_popcount(heard_by(cluster, i, group)) > __builtin_popcount(members))
            majority = heard_by(cluster, i, group);
    if (majority == members && !group->primary) {
        counts_add(&world->counts, COUNT_REMERGES, 1);
        change_view(cluster, group, members);
    } else if (majority == members || !group->primary) {
        group->evict_us = 0;
    } else if (!group->evict_us) {
        group->evict_us = world->now_us + SUSPECT_US + world_between(world, 0, SECOND_US);
    } else if (world->now_us >= group->evict_us) {
        counts_add(&world->counts, majority ? COUNT_EVICTIONS : COUNT_QUORUM_LOST, 1);
        change_view(cluster, group, majority);
    }
}

/* As packaging/libexec/garbd-run: it does not stay in a component of its own. */
static void keep_garbd(struct cluster *cluster, unsigned host)
{
    struct galera_run *run = run_of(cluster, host);
    struct galera_group *group;

    if (galera_is_member(cluster, host)) {
        if (members_of(run->group) == 1u << host)
            galera_launcher_gone(cluster, host);
        return;
    }
    if (run->group && !(heard_by(cluster, host, run->group) & ~(1u << host)))
        galera_launcher_gone(cluster, host);
    group = galera_find_group(cluster, host, "");
    if (!group || !world_chance(cluster->world, 50))
        return;
    run->start = ++cluster->galera->starts;
    galera_enter(cluster, host, group);
}

static void tick(struct world *world, void *context)
{
    struct cluster *cluster = context;

    for (unsigned i = 0; i < cluster->data_count; i++)
        galera_apply(cluster, i);
    for (struct galera_group *group = cluster->galera->groups; group; group = group->next)
        keep_quorum(cluster, group);
    for (unsigned i = 0; i < world->node_count; i++) {
        if (!is_awake(cluster, i))
            continue;
        if (i >= cluster->data_count) {
            keep_garbd(cluster, i);
        } else {
            galera_launcher_tick(cluster, i);
            write_to(cluster, i);
        }
    }
    world_at(world, world->now_us + world_between(world, 1, TICK_MAX_US), tick, cluster);
}

void galera_model_start(struct cluster *cluster)
{
    cluster->galera = cluster_keep(cluster, sizeof *cluster->galera);
    world_at(cluster->world, cluster->world->now_us, tick, cluster);
}

void galera_model_free(struct galera *galera)
{
    for (struct galera_group *group = galera->groups; group; group = group->next)
        free(group->order.txns);
    free(galera->rows);
}
