/* What is reported to the agent: one observation for each probe, operation and fence. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/worker.h"

struct worker_report {
    uint64_t observed_us;                   /* of the last report */
    char *acknowledgers[ACKNOWLEDGERS_MAX]; /* into worker->probed, for an observation */
    char cannot_start[320];                 /* why, in words for an operator; "": no reason is known */
    bool would_not_start;                   /* by the last check that was completed */
    int64_t certificate_expires_s, galera_expires_s;
    uint64_t fence_asked;                   /* the request that waits for the end of this fence; 0: none */
    uint64_t answering_id;                  /* of an operation that is done; 0: none */
    uint64_t answering_us;                  /* its answer waits for a probe that began after this */
    char answering_error[ERROR_TEXT_BYTES]; /* "": it succeeded */
};

/* Fields that only a server that answers can have. */
static void fill_from_view(struct worker *worker, Mha__DbObservation *out)
{
    struct worker_report *report = worker->report;
    struct probe_result *probed = &worker->probed;

    for (unsigned i = 0; i < probed->acknowledger_count; i++)
        report->acknowledgers[i] = probed->acknowledgers[i];
    out->n_acknowledgers = probed->acknowledger_count;
    out->acknowledgers = report->acknowledgers;
    out->acknowledgers_known = probed->acknowledgers_known;
    out->acknowledging_clients = probed->acknowledging_clients;
    out->standing_by = probed->standing_by;
    out->offline = probed->offline;
    out->filtered = probed->filtered;
    out->holds_unsent = worker_log_is_off(worker);
    out->doubt =
        out->holds_unsent ? (char *)"it accepted writes while its binary log was off" : probed->doubt;
    out->applier_may_go_on = probed->applier_may_go_on;
    out->received_is_durable = probed->received_is_durable;
    out->foreign = probed->foreign;
    out->opened_here = start_note_judge(&worker->starts, worker->server.incarnation) == START_OPENED;
    out->older_data = probed->older_data;
    out->numbers_since_us = probed->numbers_since_us;
    out->tells_numbers = true;
    out->would_not_start = report->would_not_start;
    out->view_is_old = worker->view_is_old;
    out->version = probed->version;
    out->read_only = probed->read_only;
    /* Somebody has half closed what is to be open: it is opened again. Anywhere else it is to be closed. */
    out->open = !probed->read_only && !(probed->half_closed && lease_open_until_us(&worker->permit.lease));
    out->empty = probed->empty;
    out->started_to_follow = probed->started_to_follow;
    out->written_epoch = probed->written_epoch;
    if (probed->written_epoch && probed->written_epoch == worker->permit.record_epoch)
        out->written_epoch_position = worker->ops.position;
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
    if (probed->receiver_stopped && !worker->view_is_old && worker->view_us >= worker->ops.frozen_us)
        out->frozen_term = worker->ops.frozen_term;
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
    out->unlogged = probed->unlogged;
    out->fenced = probed->read_only && permit_is_fenced(&worker->permit, worker->server.incarnation);
}

void worker_fill_observation(struct worker *worker, uint64_t observed_us, Mha__DbObservation *out)
{
    mha__db_observation__init(out);
    out->observed_us = observed_us;
    out->state = worker->state;
    out->makes_visits = true;
    out->certificate_expires_s = worker->report->certificate_expires_s;
    out->galera_certificate_expires_s = worker->report->galera_expires_s;
    out->incarnation = worker->server.incarnation;
    out->fence_cost_us = lease_fence_cost_us(&worker->permit.lease);
    out->trouble = worker->state_text;
    out->shuts_down =
        worker->server.pidfd >= 0 && worker->server.incarnation == worker->ops.shutdown_incarnation;
    if (worker->has_probed)
        fill_from_view(worker, out);
    worker_report_hang(worker, out);
    out->late_ms = worker_late_us(worker) / 1000;
    worker_report_trouble(worker, out);
    if (worker->state == MHA__DB_STATE__DB_DOWN) {
        out->fenced = !worker->permit.fencing;
        out->ending = worker->remains.pidfd >= 0 || worker->not_ready ||
                      (worker->settings.kind->has_children && worker_kill_command_runs(worker));
        out->last_pid = (uint32_t)worker->starts.pid;
        out->log_lost = worker->report->cannot_start[0] != '\0';
        if (out->log_lost)
            out->trouble = worker->report->cannot_start;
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

void worker_repeat_report(struct worker *worker)
{
    Mha__DbObservation observation;
    Mha__DbReply reply = MHA__DB_REPLY__INIT;

    worker_fill_observation(worker, worker->report->observed_us, &observation);
    reply.observation = &observation;
    worker_send(worker, &reply);
}

void worker_report(struct worker *worker, uint64_t observed_us)
{
    struct worker_report *report = worker->report;
    Mha__DbObservation observation;
    Mha__DbReply reply = MHA__DB_REPLY__INIT;

    report->observed_us = observed_us;
    worker_fill_observation(worker, observed_us, &observation);
    reply.observation = &observation;
    if (report->fence_asked && !worker->permit.fencing) {
        reply.id = report->fence_asked;
    } else if (report->answering_id &&
               (observed_us >= report->answering_us || worker->state != MHA__DB_STATE__DB_UP)) {
        reply.id = report->answering_id;
        reply.error = report->answering_error;
    }
    if (!worker_send(worker, &reply) || !reply.id)
        return; /* an answer that was not sent goes with the next observation */
    if (reply.id == report->fence_asked) {
        report->fence_asked = 0;
        return;
    }
    report->answering_id = 0;
}

void worker_answer_operation(struct worker *worker, uint64_t id, uint64_t after_us, const char *error)
{
    struct worker_report *report = worker->report;

    report->answering_id = id;
    report->answering_us = after_us;
    snprintf(report->answering_error, sizeof report->answering_error, "%s", error);
}

bool worker_owes_answer(const struct worker *worker)
{
    return worker->report->answering_id != 0;
}

void worker_answer_after_fence(struct worker *worker, uint64_t id)
{
    /* the agent asks for one at a time: again only once it has given the last one up */
    worker_answer_error(worker, worker->report->fence_asked, "superseded by a newer request");
    worker->report->fence_asked = id;
}

void worker_refuse_fence(struct worker *worker, const char *why)
{
    uint64_t id = worker->report->fence_asked;

    worker->report->fence_asked = 0;
    worker_answer_error(worker, id, why);
}

void worker_report_lost_log(struct worker *worker, const char *lost_log)
{
    struct worker_report *report = worker->report;
    bool known = report->cannot_start[0] != '\0';

    report->cannot_start[0] = '\0';
    if (!lost_log[0])
        return;
    snprintf(report->cannot_start, sizeof report->cannot_start,
             "it cannot start because a file of its binary log was removed: %s", lost_log);
    if (!known) {
        log_error("%s", report->cannot_start);
        worker_report(worker, clock_now_us());
    }
}

void worker_note_expiry(struct worker *worker, int64_t server_s, int64_t galera_s)
{
    worker->report->certificate_expires_s = server_s;
    worker->report->galera_expires_s = galera_s;
}

void worker_note_would_not_start(struct worker *worker, bool would_not_start)
{
    worker->report->would_not_start = would_not_start;
}

bool worker_report_start(struct worker *worker)
{
    worker->report = calloc(1, sizeof *worker->report);
    return worker->report != NULL;
}
