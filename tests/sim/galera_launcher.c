/* mha4rdb-galera, and its server until that is synced. PROCESS_SERVER is up once the server answers. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/galera.h"

#define CONNECT_US (30 * SECOND_US) /* pc.wait_prim_timeout */

static void take_a_while(struct cluster *cluster, unsigned host, uint64_t max_us)
{
    galera_node_of(cluster, host)->due_us =
        cluster->world->now_us + world_between(cluster->world, max_us / 10, max_us);
}

static void enter_phase(struct cluster *cluster, unsigned host, Mha__GaleraPhase phase)
{
    struct galera_node *node = galera_node_of(cluster, host);

    node->phase = phase;
    take_a_while(cluster, host, 2 * SECOND_US);
    cluster_trace(cluster, host, "launcher: %s at %u:%u", mha__galera_phase__descriptor.values[phase].name,
                  node->history, galera_log_of(cluster, host)->count);
}

void galera_launch(struct cluster *cluster, unsigned host)
{
    if (galera_node_of(cluster, host)->phase == MHA__GALERA_PHASE__GALERA_STOPPED)
        enter_phase(cluster, host, MHA__GALERA_PHASE__GALERA_RECOVERING);
}

void galera_launcher_gone(struct cluster *cluster, unsigned host)
{
    struct galera_node *node = galera_node_of(cluster, host);

    if (node->phase != MHA__GALERA_PHASE__GALERA_STOPPED) {
        counts_add(&cluster->world->counts, COUNT_QUEUES_LOST,
                   node->run.received > galera_log_of(cluster, host)->count);
        enter_phase(cluster, host, MHA__GALERA_PHASE__GALERA_STOPPED);
    }
    node->failed_starts = 0;
    node->copy_refused = false;
    memset(&node->run, 0, sizeof node->run);
}

void galera_lose_data(struct cluster *cluster, unsigned host)
{
    struct galera_node *node = galera_node_of(cluster, host);

    log_cut(galera_log_of(cluster, host), 0);
    node->history = node->cached_from = 0;
    node->clean = node->unsafe = node->inconsistent = node->own_rows = node->wrote_split = false;
}

void galera_shut_down(struct cluster *cluster, unsigned host)
{
    if (!cluster_runs(cluster, host, PROCESS_SERVER))
        cluster_kill(cluster, host, PROCESS_SERVER);
    else if (galera_node_of(cluster, host)->phase == MHA__GALERA_PHASE__GALERA_RUNNING)
        enter_phase(cluster, host, MHA__GALERA_PHASE__GALERA_STOPPING);
}

const char *galera_take_order(struct cluster *cluster, unsigned host, const struct galera_order *order)
{
    struct galera_node *node = galera_node_of(cluster, host);

    cluster_trace(cluster, host, "launcher: %s%s, peers %s, donors %s",
                  mha__galera_action__descriptor.values[order->action].name, order->afresh ? " afresh" : "",
                  order->peers, order->donors);
    if (order->action == MHA__GALERA_ACTION__GALERA_STOP) {
        galera_shut_down(cluster, host);
        return "";
    }
    if (order->action == MHA__GALERA_ACTION__GALERA_KILL) {
        galera_check_taking_out(cluster, host);
        cluster_kill(cluster, host, PROCESS_SERVER);
        return "";
    }
    if (order->action == MHA__GALERA_ACTION__GALERA_EVICT) {
        galera_evict(cluster, host, order);
        return "";
    }
    if (node->phase != MHA__GALERA_PHASE__GALERA_WAITING || strtoul(order->uuid, NULL, 10) != node->history ||
        order->seqno != (node->history ? galera_log_of(cluster, host)->count : 0))
        return "the launcher is not waiting at that position";
    node->order = *order;
    node->clean = node->copy_refused = node->by_hand = false;
    node->order.afresh |= node->unsafe && order->action == MHA__GALERA_ACTION__GALERA_JOIN;
    node->run.start = ++cluster->galera->starts;
    enter_phase(cluster, host, MHA__GALERA_PHASE__GALERA_STARTING);
    galera_check_order(cluster, host);
    galera_moment(cluster, host, MOMENT_ORDER);
    return "";
}

static void abort_server(struct cluster *cluster, unsigned host, const char *why)
{
    unsigned failed = galera_node_of(cluster, host)->failed_starts;

    cluster_trace(cluster, host, "server aborts: %s", why);
    cluster_kill(cluster, host, PROCESS_SERVER);
    galera_launch(cluster, host);
    galera_node_of(cluster, host)->failed_starts = failed + 1;
}

static void begin_answering(struct cluster *cluster, unsigned host)
{
    if (cluster_up(cluster, host, PROCESS_SERVER))
        return;
    cluster_process_begins(cluster, host, PROCESS_SERVER);
    server_boot(cluster, host, false);
    enter_phase(cluster, host, MHA__GALERA_PHASE__GALERA_RUNNING);
}

static void bootstrap(struct cluster *cluster, unsigned host)
{
    struct galera_node *node = galera_node_of(cluster, host);

    if (node->order.afresh)
        node->history = ++cluster->galera->histories;
    node->failed_starts = 0;
    galera_found_group(cluster, host);
    galera_check_bootstrap(cluster, host);
    node->unsafe = node->inconsistent = node->wrote_split = false;
    begin_answering(cluster, host);
    galera_moment(cluster, host, MOMENT_BOOTSTRAP);
}

/* ---- joining ---- */

/* A running server joins whichever Primary component it finds, without an order. */
static void connect_to_group(struct cluster *cluster, unsigned host)
{
    struct galera_node *node = galera_node_of(cluster, host);
    bool starting = node->phase == MHA__GALERA_PHASE__GALERA_STARTING;
    struct galera_group *group = galera_find_group(cluster, host, starting ? node->order.peers : "");

    if (!group) {
        if (starting && cluster->world->now_us > node->due_us + CONNECT_US)
            abort_server(cluster, host, "no Primary component");
        return;
    }
    node->order.afresh = node->order.afresh && starting;
    galera_check_joining(cluster, host, group);
    if (!node->order.afresh && node->history == group->view.history &&
        galera_log_of(cluster, host)->count > group->order.count) {
        abort_server(cluster, host, "reversing history");
        return;
    }
    node->run.transfer = TRANSFER_WANTED;
    galera_enter(cluster, host, group);
}

static bool can_donate(const struct cluster *cluster, unsigned donor, unsigned joiner)
{
    const struct galera_run *run = &galera_node_of(cluster, donor)->run;

    return galera_is_member(cluster, donor) && run->group == galera_node_of(cluster, joiner)->run.group &&
           run->transfer == TRANSFER_NONE;
}

/* As wsrep_sst_donor; names have one letter. */
static unsigned choose_donor(const struct cluster *cluster, unsigned host)
{
    const char *list = galera_node_of(cluster, host)->order.donors;
    bool any = !list[0] || list[strlen(list) - 1] == ',';

    for (; *list; list++)
        if (*list != ',' && can_donate(cluster, (unsigned)(*list - 'A'), host))
            return (unsigned)(*list - 'A');
    for (unsigned i = 0; any && i < cluster->data_count; i++)
        if (can_donate(cluster, i, host))
            return i;
    return NO_HOST;
}

static void begin_transfer(struct cluster *cluster, unsigned host)
{
    struct galera_node *node = galera_node_of(cluster, host);
    struct galera_run *run = &node->run;

    run->donor = choose_donor(cluster, host);
    if (run->donor == NO_HOST) {
        abort_server(cluster, host, "no donor");
        return;
    }
    run->donor_start = galera_node_of(cluster, run->donor)->run.start;
    if (!node->order.afresh && node->history == run->view.history &&
        galera_node_of(cluster, run->donor)->cached_from <= galera_log_of(cluster, host)->count + 1 &&
        !world_chance(cluster->world, cluster->galera->cache_misses_permille)) {
        run->transfer = TRANSFER_IST;
        begin_answering(cluster, host);
        take_a_while(cluster, host, SECOND_US);
    } else if (node->phase == MHA__GALERA_PHASE__GALERA_STARTING && node->order.keep_data) {
        abort_server(cluster, host, "a whole copy is barred");
        node->copy_refused = true;
    } else if (node->phase == MHA__GALERA_PHASE__GALERA_STARTING) {
        cluster_trace(cluster, host, "server: SST from %s", cluster_host_name(cluster, run->donor));
        run->transfer = TRANSFER_SST;
        run->full_transfer = true;
        galera_check_discarding(cluster, host);
        galera_lose_data(cluster, host);
        take_a_while(cluster, host, cluster->config.copy_max_us);
        galera_moment(cluster, host, MOMENT_SST);
    } else {
        abort_server(cluster, host, "a running server cannot take an SST");
    }
}

static void end_transfer(struct cluster *cluster, unsigned host)
{
    struct galera_node *node = galera_node_of(cluster, host);
    struct galera_run *run = &node->run;
    const struct log *source = galera_log_of(cluster, run->donor);

    if (!galera_is_member(cluster, host) || !can_donate(cluster, run->donor, host) ||
        galera_node_of(cluster, run->donor)->run.start != run->donor_start ||
        world_chance(cluster->world, cluster->galera->transfer_fails_permille)) {
        counts_add(&cluster->world->counts, COUNT_TRANSFERS_FAILED, 1);
        abort_server(cluster, host, "the state transfer failed");
        return;
    }
    if (!galera_can_commit(cluster, host) || source->count < run->view.seqno)
        return;
    for (unsigned i = 0; run->transfer == TRANSFER_SST && i < source->count; i++)
        log_append(galera_log_of(cluster, host), &source->txns[i]);
    if (run->transfer == TRANSFER_SST)
        node->cached_from = run->view.seqno;
    counts_add(&cluster->world->counts, run->transfer == TRANSFER_SST ? COUNT_SSTS : COUNT_ISTS, 1);
    node->history = run->view.history;
    node->failed_starts = 0;
    run->transfer = TRANSFER_NONE;
    begin_answering(cluster, host);
}

static void end_shutdown(struct cluster *cluster, unsigned host)
{
    galera_apply(cluster, host);
    galera_leave(cluster, host);
    galera_node_of(cluster, host)->clean = true;
    cluster_kill(cluster, host, PROCESS_SERVER);
}

void galera_launcher_tick(struct cluster *cluster, unsigned host)
{
    const struct galera_node *node = galera_node_of(cluster, host);

    if (cluster->world->now_us < node->due_us)
        return;
    if (node->phase == MHA__GALERA_PHASE__GALERA_RECOVERING)
        enter_phase(cluster, host, MHA__GALERA_PHASE__GALERA_WAITING);
    else if (!node->run.start)
        return;
    else if (node->phase == MHA__GALERA_PHASE__GALERA_STOPPING)
        end_shutdown(cluster, host);
    else if (!node->run.group && cluster->faults.start_fails[host])
        abort_server(cluster, host, "it cannot start");
    else if (!node->run.group && node->order.action == MHA__GALERA_ACTION__GALERA_BOOTSTRAP)
        bootstrap(cluster, host);
    else if (node->run.transfer == TRANSFER_WANTED)
        begin_transfer(cluster, host);
    else if (node->run.transfer != TRANSFER_NONE)
        end_transfer(cluster, host);
    else if (!galera_is_member(cluster, host))
        connect_to_group(cluster, host);
}
