/* What the worker says of its database: one observation for each probe, operation and fence. */
#include <assert.h>
#include <stdio.h>

#include "tests/sim/agent.h"
#include "tests/sim/dbworker.h"
#include "tests/sim/galera.h"

#define SOCKET_MIN_US 20u
#define SOCKET_MAX_US 300u

static struct worker_model *worker_of(struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].worker;
}

static uint64_t socket_delay_us(struct cluster *cluster)
{
    return world_between(cluster->world, SOCKET_MIN_US, SOCKET_MAX_US);
}

/* What an observation points to. */
struct observation_room {
    char source[32];
    char *names[WORLD_NODES_MAX];
    struct galera_room galera;
};

static void fill_observation(struct cluster *cluster, unsigned host, uint64_t observed_us,
                             struct observation_room *room, Mha__DbObservation *out)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct worker_view *view = &worker->view;

    mha__db_observation__init(out);
    out->observed_us = observed_us;
    out->state = worker->state;
    out->incarnation = worker->attached || worker->incarnation ? worker->incarnation : 0;
    out->fence_cost_us = lease_fence_cost_us(&worker->permit.lease);
    out->trouble = worker->trouble;
    if (worker->has_view) {
        out->version = (char *)"simulated";
        out->read_only = view->read_only;
        out->open = !view->read_only;
        out->empty = view->empty;
        out->foreign = view->foreign;
        out->started_to_follow = view->started_to_follow;
        out->written_epoch = view->written_epoch;
        out->numbers_since_us = view->numbers_since_us;
        out->tells_numbers = true;
        if (view->written_epoch && view->written_epoch == worker->permit.record_epoch)
            out->written_epoch_position = worker->position;
        out->acks = view->acks;
        out->acks_enforced = view->acks_enforced;
        out->waiting_commits = view->waiting;
        if (worker->state == MHA__DB_STATE__DB_UP && worker->waits_since_us &&
            observed_us > worker->waits_since_us)
            out->acknowledgement_wait_ms = (observed_us - worker->waits_since_us) / 1000;
        out->receiving = view->receiving;
        out->applying = view->applying;
        out->applier_failed = view->applier_failed;
        out->own_passed = view->own_passed;
        out->applier_delay_s = view->applies_late ? 3600 : 0;
        out->receiver_thread = view->receiver_thread;
        out->applier_thread = view->applier_thread;
        out->acknowledgers_known = !cluster->config.shared_account;
        out->acknowledging_clients = view->acknowledging_clients;
        out->standing_by = view->receiving && view->standing_by;
        out->standby_account = view->standing_by;
        out->received_is_durable = cluster->config.kind != SERVER_ONE_WAIT && !view->unsynced;
        out->acknowledgers = room->names;
        for (unsigned i = 0; i < cluster->data_count; i++)
            if (view->acknowledgers & 1u << i)
                room->names[out->n_acknowledgers++] = (char *)cluster_host_name(cluster, i);
        room->source[0] = '\0';
        if (view->has_source)
            snprintf(room->source, sizeof room->source, "%s:3306", cluster_host_name(cluster, view->source));
        out->source = room->source;
        out->source_epoch = view->has_source ? worker->source_epoch : 0;
        out->receiver_stopped = view->has_source && view->receiver_stopped;
        if (view->receiver_stopped)
            out->frozen_term = worker->frozen_term;
        out->drained = view->drained;
        if (cluster->config.tells_backlog && !view->drained &&
            cluster->hosts[host].server->applier_held_until_us > cluster->world->now_us)
            out->drain_ms =
                (cluster->hosts[host].server->applier_held_until_us - cluster->world->now_us) / 1000;
        out->acknowledging = view->acknowledging;
        out->executed = view->executed;
        out->received = view->received;
        out->received_log = view->received_log;
        if (view->trouble[0])
            out->trouble = view->trouble;
        if (view->not_in_log)
            out->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG;
        out->fenced = view->read_only && permit_is_fenced(&worker->permit, worker->incarnation);
    }
    out->shuts_down = worker->attached && worker->incarnation == worker->shutdown_incarnation;
    if (worker->state == MHA__DB_STATE__DB_DOWN)
        out->fenced = !worker->permit.fencing;
    if (worker->state == MHA__DB_STATE__DB_HUNG) {
        out->silent_ms = worker->silent_us / 1000 + 1;
        out->answers_again = worker->answers_again;
    }
    if (worker->state == MHA__DB_STATE__DB_UP && worker->has_view && view->read_only)
        out->disk_well_ms =
            observed_us > worker->stalled_us ? (observed_us - worker->stalled_us) / 1000 + 1 : 1;
    if (worker->state == MHA__DB_STATE__DB_REFUSED || worker->state == MHA__DB_STATE__DB_HUNG) {
        struct permit_facts seen = worker_seen(cluster, host);
        out->left_alone = permit_spares_server(&worker->permit, &seen);
    }
    if (worker->state == MHA__DB_STATE__DB_REFUSED)
        out->fenced = !worker->permit.fencing && permit_is_fenced(&worker->permit, worker->incarnation);
}

/* A socket keeps its order: no reply overtakes the one before it. */
static uint64_t reply_delay_us(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    uint64_t now_us = cluster->world->now_us, at_us = now_us + socket_delay_us(cluster);

    worker->replied_us = at_us > worker->replied_us ? at_us : worker->replied_us + 1;
    return worker->replied_us - now_us;
}

static void send_reply(struct cluster *cluster, unsigned host, uint64_t id, const char *error,
                       uint64_t observed_us)
{
    Mha__DbReply reply = MHA__DB_REPLY__INIT;
    Mha__DbObservation observation;
    uint8_t bytes[4096];
    struct observation_room room;

    if (worker_of(cluster, host)->agent_life != cluster->hosts[host].processes[PROCESS_AGENT].life)
        return;
    fill_observation(cluster, host, observed_us, &room, &observation);
    if (cluster->galera)
        worker_galera_report(cluster, host, &room.galera, &observation);
    reply.id = id;
    reply.error = (char *)error;
    reply.observation = &observation;
    assert(mha__db_reply__get_packed_size(&reply) <= sizeof bytes);
    agent_deliver_reply(cluster, host, bytes, mha__db_reply__pack(&reply, bytes),
                        reply_delay_us(cluster, host));
}

void worker_answer(struct cluster *cluster, unsigned host, uint64_t id, const char *error)
{
    if (id != 0)
        send_reply(cluster, host, id, error, worker_of(cluster, host)->view_us);
}

void worker_report(struct cluster *cluster, unsigned host, uint64_t observed_us)
{
    struct worker_model *worker = worker_of(cluster, host);
    uint64_t id = 0;

    if (worker->answering.id &&
        (observed_us >= worker->answering_us || worker->state != MHA__DB_STATE__DB_UP)) {
        id = worker->answering.id;
        worker->answering.id = 0;
    }
    send_reply(cluster, host, id, id && worker->answering_failed ? worker->error : "", observed_us);
    if (id)
        worker_next_operation(cluster, host);
}
