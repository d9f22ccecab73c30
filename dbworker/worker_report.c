/* What is reported to the agent: one observation for each probe, operation and fence. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/log.h"
#include "dbworker/worker.h"

/* Fields that only a server that answers can have. */
static void fill_from_view(struct worker *worker, Mha__DbObservation *out)
{
    struct probe_result *probed = &worker->probed;

    for (unsigned i = 0; i < probed->acknowledger_count; i++)
        worker->acknowledgers[i] = probed->acknowledgers[i];
    out->n_acknowledgers = probed->acknowledger_count;
    out->acknowledgers = worker->acknowledgers;
    out->acknowledgers_known = probed->acknowledgers_known;
    out->acknowledging_clients = probed->acknowledging_clients;
    out->standing_by = probed->standing_by;
    out->offline = probed->offline;
    out->filtered = probed->filtered;
    out->holds_unsent = worker->log_answer == LOG_IS_OFF;
    out->doubt =
        out->holds_unsent ? (char *)"it accepted writes while its binary log was off" : probed->doubt;
    out->applier_may_go_on = probed->applier_may_go_on;
    out->received_is_durable = probed->received_is_durable;
    out->foreign = probed->foreign;
    out->opened_here = start_note_judge(&worker->starts, worker->server.incarnation) == START_OPENED;
    out->older_data = probed->older_data;
    out->numbers_since_us = probed->numbers_since_us;
    out->tells_numbers = true;
    out->would_not_start = worker->would_not_start;
    out->view_is_old = worker->view_is_old;
    out->version = probed->version;
    out->read_only = probed->read_only;
    /* Somebody has half closed what is to be open: it is opened again. Anywhere else it is to be closed. */
    out->open = !probed->read_only && !(probed->half_closed && lease_open_until_us(&worker->permit.lease));
    out->empty = probed->empty;
    out->started_to_follow = probed->started_to_follow;
    out->written_epoch = probed->written_epoch;
    if (probed->written_epoch && probed->written_epoch == worker->permit.record_epoch)
        out->written_epoch_position = worker->position;
    out->acks = probed->acks;
    out->acks_enforced = probed->acks_enforced;
    out->replicas_locked_out = probed->replicas_locked_out;
    out->waiting_commits = probed->waiting_commits;
    out->receiving = probed->receiving;
    out->receiver_stopped = probed->has_source && probed->receiver_stopped;
    out->applying = probed->applying;
    out->applier_failed = probed->applier_failed;
    out->receiver_thread = probed->receiver_thread;
    out->applier_thread = probed->applier_thread;
    out->source = probed->source;
    out->source_epoch = probed->has_source ? worker->source_epoch : 0;
    /* A probe that could not be had (no connection free) says nothing of the receiver. One that a freeze
     * overtook may show a receiver that has stopped, and not what it received last: a probe is no one moment.
     */
    if (probed->receiver_stopped && !worker->view_is_old && worker->view_us >= worker->frozen_us)
        out->frozen_term = worker->frozen_term;
    out->open_rows = probed->open_rows;
    out->open_rows_trouble = probed->open_rows_trouble;
    out->counts_rows = probed->counts_rows;
    out->drained = probed->drained;
    out->lag_ms = probed->lag_ms;
    out->drain_ms = worker->backlog.drain_ms;
    out->drain_overrun_ms = worker->backlog.overrun_ms;
    out->drain_unmeasured = worker->backlog.unmeasured;
    out->applier_delay_s = probed->applier_delay_s;
    out->received_log = probed->received_log;
    out->standby_account = probed->standby_account;
    out->acknowledging = probed->acknowledging;
    out->executed = probed->executed;
    out->received = probed->received;
    out->own_passed = probed->own_passed;
    out->fenced = probed->read_only && permit_is_fenced(&worker->permit, worker->server.incarnation);
}

void worker_fill_observation(struct worker *worker, uint64_t observed_us, Mha__DbObservation *out)
{
    mha__db_observation__init(out);
    out->observed_us = observed_us;
    out->state = worker->state;
    out->incarnation = worker->server.incarnation;
    out->fence_cost_us = lease_fence_cost_us(&worker->permit.lease);
    out->trouble = worker->state_text;
    out->shuts_down = worker->server.pidfd >= 0 && worker->server.incarnation == worker->shutdown_incarnation;
    if (worker->has_probed)
        fill_from_view(worker, out);
    if (worker->state == MHA__DB_STATE__DB_HUNG) {
        out->trouble_kind = worker->hung_kind;
    } else if (worker->state == MHA__DB_STATE__DB_UP) {
        out->trouble_kind = worker->trouble.kind;
        out->trouble = worker->trouble.text;
    }
    if (worker->state == MHA__DB_STATE__DB_DOWN) {
        out->fenced = !worker->permit.fencing;
        out->ending = worker->remains.pidfd >= 0 || worker->not_ready ||
                      (worker->settings.kind->has_children && worker->kill_pid > 0);
        out->log_lost = worker->cannot_start[0] != '\0';
        if (out->log_lost)
            out->trouble = worker->cannot_start;
    }
    worker_report_refusal(worker, out);
    worker_report_disk(worker, out);
    worker_report_commits(worker, out);
    worker_report_brake(worker, out);
    worker_report_galera(worker, out);
}

bool worker_send(struct worker *worker, Mha__DbReply *reply)
{
    static uint8_t packed[WORKER_MESSAGE_BYTES];
    size_t size;

    if (worker->agent_fd < 0)
        return true;
    size = mha__db_reply__get_packed_size(reply);
    if (size > sizeof packed) {
        log_error("dropped a reply of %zu bytes to the agent: too long", size);
        return true;
    }
    mha__db_reply__pack(reply, packed);
    if (send(worker->agent_fd, packed, size, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
        return true;
    if (errno == EAGAIN || errno == ENOBUFS)
        return false;
    if (errno != EPIPE && errno != ECONNRESET)
        log_warning("cannot reply to the agent: %s", strerror(errno));
    return true;
}

void worker_answer_error(struct worker *worker, uint64_t id, const char *text)
{
    Mha__DbReply reply = MHA__DB_REPLY__INIT;
    Mha__DbObservation observation;

    if (id == 0)
        return;
    worker_fill_observation(worker, worker->view_us, &observation);
    reply.id = id;
    reply.error = (char *)text;
    reply.observation = &observation;
    worker_send(worker, &reply);
}

void worker_report(struct worker *worker, uint64_t observed_us)
{
    Mha__DbObservation observation;
    Mha__DbReply reply = MHA__DB_REPLY__INIT;

    worker_fill_observation(worker, observed_us, &observation);
    reply.observation = &observation;
    if (worker->fence_asked && !worker->permit.fencing) {
        reply.id = worker->fence_asked;
    } else if (worker->answering.id &&
               (observed_us >= worker->answering_us || worker->state != MHA__DB_STATE__DB_UP)) {
        reply.id = worker->answering.id;
        if (worker->answering_failed)
            reply.error = worker->ops_error.text;
    }
    if (!worker_send(worker, &reply) || !reply.id)
        return; /* an answer that was not sent goes with the next observation */
    if (reply.id == worker->fence_asked) {
        worker->fence_asked = 0;
        return;
    }
    worker->answering.id = 0;
}
