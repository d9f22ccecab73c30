/* I12: every later primary holds what an agent has called settled, unless a loss was accepted. */
#include <inttypes.h>

#include "agent/cluster/settled.h"
#include "agent/cluster/step.h"
#include "tests/sim/cluster_check_internal.h"

#define TURNS_PER_LOOK 4 /* looking costs as much as the turn */

static bool covers(const struct position *position, const struct server *server, unsigned index)
{
    struct position one;
    char text[64];

    server_gtid_text(server, index, text, sizeof text);
    return position_parse(text, &one) && position_contains(position, &one);
}

static void demand(struct cluster *cluster, unsigned host, const struct settled_row *row)
{
    const struct log *log = &cluster->hosts[host].server->log;

    if (!row->uid || row->epoch < cluster->check->loss_epoch)
        return;
    for (unsigned i = log->count; i-- > 0;)
        if (log->txns[i].uid == row->uid)
            return;
    world_violate(cluster->world, "I12: %s lacks row %" PRIu64 ", which was settled in epoch %" PRIu64,
                  cluster_host_name(cluster, host), row->uid, row->epoch);
}

void cluster_check_archivable(struct cluster *cluster, unsigned host, const struct step *step)
{
    struct cluster_check *check = cluster->check;
    const struct server *server = cluster->hosts[host].server;
    struct settled_row *row = &check->hosts[host].settled;
    unsigned count = server->log.count;
    struct settled settled;

    if (cluster->galera || check->hosts[host].turns++ % TURNS_PER_LOOK != 0 || count == 0 ||
        server->log.txns[count - 1].uid == row->uid)
        return;
    settled.epoch = settled.numbers_since_us = settled.position.count = 0;
    settled_update(&settled, &step->tracker, &step->input);
    for (; settled.position.count && count > 0 && server->log.txns[count - 1].uid != row->uid; count--) {
        if (!covers(&settled.position, server, count - 1))
            continue;
        *row = (struct settled_row){server->log.txns[count - 1].uid, settled.epoch};
        counts_add(&cluster->world->counts, COUNT_SETTLED, 1);
        /* This agent may not have heard yet that it was replaced. */
        if (check->opened_epoch > row->epoch && cluster_check_is_primary(cluster, check->opened_host))
            demand(cluster, check->opened_host, row);
        return;
    }
}

void check_holds_settled(struct cluster *cluster, unsigned host)
{
    for (unsigned i = 0; i < WORLD_NODES_MAX; i++)
        demand(cluster, host, &cluster->check->hosts[i].settled);
}
