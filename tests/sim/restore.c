#include "tests/sim/restore.h"

#include <stdlib.h>
#include <string.h>

#include "agent/cluster/policy_internal.h"
#include "agent/cluster/restore.h"
#include "tests/sim/agent_internal.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/dbworker.h"
#include "tests/sim/galera.h"

#define POLL_US 20000u
#define ROUND_US 100000u
#define SWAP_US 300000u
#define ANSWER_US 2000000u

static struct restore_model *model_of(struct cluster *cluster, unsigned host)
{
    return &cluster->hosts[host].restore;
}

/* ---- the archiver ---- */

static void archive(struct cluster *cluster, unsigned host)
{
    struct restore_model *model = model_of(cluster, host);
    const struct server *server = cluster->hosts[host].server;
    const struct step *step = &agent_of(cluster, host)->step;
    unsigned count = model->uploading[0] ? server->log.count : 0;
    char gtid[CLUSTER_POSITION_BYTES];

    for (; count > 0; count--) {
        server_gtid_text(server, count - 1, gtid, sizeof gtid);
        if (policy_holds(model->uploading, gtid))
            break;
    }
    cluster_check_archived(cluster, &server->log, count);
    strcpy(model->archived, model->uploading);
    agent_gather(cluster, host);
    settled_update(&model->settled, &step->tracker, &step->input);
    position_format(&model->settled.position, model->uploading, sizeof model->uploading);
    agent_wake(cluster, host);
}

static void archive_round(struct world *world, void *context)
{
    struct cluster *cluster = context;

    for (unsigned i = 0; i < cluster->data_count; i++) {
        if (!cluster_runs(cluster, i, PROCESS_AGENT) || !cluster_runs(cluster, i, PROCESS_SERVER) ||
            cluster_is_frozen(cluster, i) || !agent_state(cluster, i)->restore.id)
            model_of(cluster, i)->uploading[0] = model_of(cluster, i)->archived[0] = '\0';
        else if (!cluster->faults.archive_fails[i])
            archive(cluster, i);
    }
    world_at(world, world->now_us + ROUND_US, archive_round, cluster);
}

/* ---- the command ---- */

static void step_after(struct cluster *cluster, unsigned host, uint64_t delay_us, cluster_call call)
{
    cluster_after(cluster, host, PROCESS_KERNEL, delay_us, call, &model_of(cluster, host)->life,
                  sizeof(uint64_t));
}

static bool is_void(struct cluster *cluster, unsigned host, const void *data)
{
    return model_of(cluster, host)->life != *(const uint64_t *)data;
}

void restore_kill(struct cluster *cluster, unsigned host)
{
    model_of(cluster, host)->locked = false;
    model_of(cluster, host)->life++;
}

/* Its numbers are used again, which is the hardest case: only the mark or the timeline is new. */
static void replace_files(struct cluster *cluster, unsigned host)
{
    const struct server *source =
        cluster->hosts[cluster_host_of(cluster_check_state(cluster)->primary.node)].server;
    struct server *server = cluster->hosts[host].server;
    uint64_t system_identifier = source->numbers_since_us;
    struct log log = {0};

    for (unsigned i = 0; i < source->log.count / 2; i++) {
        struct txn txn = source->log.txns[i];
        txn.committed = true;
        txn.client = false;
        txn.epoch = 0;
        log_append(&log, &txn);
    }
    server_wiped(cluster, host);
    if (cluster->galera) {
        galera_check_disk_lost(cluster, host);
        galera_lose_data(cluster, host);
    }
    free(server->log.txns);
    server->log = log;
    server->passed = 0;
    server->numbers_since_us = cluster->galera ? 0 : cluster->world->now_us;
    if (server->kind == SERVER_NAMED_WAIT) {
        server->numbers_since_us = system_identifier;
        server->timeline = server->postgres.newest = 1000 * (uint32_t)model_of(cluster, host)->id;
        server_write_promotion(cluster, host);
    }
}

static void start(struct cluster *cluster, unsigned host, const void *data)
{
    if (is_void(cluster, host, data))
        return;
    if (cluster->galera) {
        galera_launch(cluster, host);
    } else if (!cluster_up(cluster, host, PROCESS_SERVER)) {
        cluster_process_begins(cluster, host, PROCESS_SERVER);
        server_boot(cluster, host, false);
    }
    cluster->hosts[host].rebuild.unfinished = false;
    cluster_trace(cluster, host, "restore: its files are in place");
    restore_kill(cluster, host);
    agent_database_returned(cluster, host);
}

static void swap(struct cluster *cluster, unsigned host, const void *data)
{
    if (is_void(cluster, host, data))
        return;
    if (cluster_up(cluster, host, PROCESS_WORKER) || cluster->hosts[host].rebuild.running ||
        cluster_is_frozen(cluster, host)) {
        step_after(cluster, host, POLL_US, swap);
        return;
    }
    cluster_kill(cluster, host, PROCESS_SERVER);
    model_of(cluster, host)->note = model_of(cluster, host)->id;
    replace_files(cluster, host);
    step_after(cluster, host, SWAP_US, start);
}

static void wait_for_turn(struct cluster *cluster, unsigned host, const void *data)
{
    struct restore_model *model = model_of(cluster, host);
    const struct cluster_state *state = agent_state(cluster, host);
    uint64_t self = cluster->world->nodes[host].id;
    bool ours = cluster_runs(cluster, host, PROCESS_AGENT) && state->restore.node == self &&
                state->restore.id > model->id;

    if (is_void(cluster, host, data))
        return;
    if (ours && (state->restore.stopped || !cluster_sync_find(&state->sync, self))) {
        model->id = state->restore.id;
        cluster->hosts[host].rebuild.unfinished = true;
        if (agent_of(cluster, host)->worker)
            worker_send_stop(cluster, host);
        step_after(cluster, host, POLL_US, swap);
    } else if (ours || cluster->world->now_us < model->until_us) {
        step_after(cluster, host, POLL_US, wait_for_turn);
    } else {
        restore_kill(cluster, host);
    }
}

bool restore_begin(struct cluster *cluster, unsigned host, char *error, size_t size)
{
    struct restore_model *model = model_of(cluster, host);
    const struct cluster_state *state = cluster_check_state(cluster);
    unsigned leader = world_leader(cluster->world);
    bool off = state->primary.node && !cluster->hosts[cluster_host_of(state->primary.node)].powered;
    struct cluster_command command;

    snprintf(error, size, "not possible now");
    if (model->locked || leader >= cluster->data_count || !cluster_runs(cluster, leader, PROCESS_AGENT) ||
        !cluster_runs(cluster, host, PROCESS_AGENT))
        return false;
    agent_gather(cluster, leader);
    if (!policy_request_restore(&agent_of(cluster, leader)->step.input, cluster->world->nodes[host].id, true,
                                off, &command, error, size))
        return false;
    if (!cluster->archiving)
        world_at(cluster->world, cluster->world->now_us, archive_round, cluster);
    cluster->archiving = model->locked = true;
    model->id = state->next_id - 1;
    model->until_us = cluster->world->now_us + ANSWER_US;
    cluster_trace(cluster, host, "operator: restore");
    step_after(cluster, host, POLL_US, wait_for_turn);
    snprintf(command.text, sizeof command.text, "restored to the middle");
    return agent_propose(cluster, leader, &command) == RAFT_OK;
}

/* ---- at random ---- */

struct meddler {
    struct cluster *cluster;
    struct dice dice;
};

static void meddle(struct world *world, void *context)
{
    struct meddler *meddler = context;
    struct cluster *cluster = meddler->cluster;
    struct dice *dice = &meddler->dice;
    unsigned host = (unsigned)dice_between(dice, 0, cluster->data_count - 1);
    char error[POLICY_WHY_BYTES];

    memset(cluster->faults.archive_fails, 0, sizeof cluster->faults.archive_fails);
    if (cluster->calm)
        return;
    cluster->faults.archive_fails[host] = dice_chance(dice, 300);
    if (dice_chance(dice, 200))
        restore_kill(cluster, host);
    else if (dice_chance(dice, cluster_serving(cluster) < cluster->data_count ? 200 : 50))
        restore_begin(cluster, host, error, sizeof error);
    world_at(world, world->now_us + dice_between(dice, 1, 1000000), meddle, meddler);
}

void restore_meddle(struct cluster *cluster, struct dice dice)
{
    struct meddler *meddler = cluster_keep(cluster, sizeof *meddler);

    *meddler = (struct meddler){cluster, dice};
    world_at(cluster->world, cluster->world->now_us, meddle, meddler);
}
