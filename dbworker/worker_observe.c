/* Probes the server, and what follows from what they show. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/status/place.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

/* After a lost connection: some quick tries, since a new one shows what is the matter. */
#define LOST_TRIES 3
#define PROBE_PAUSE_US 3000

struct worker_probe {
    struct task task;
    uint64_t began_us; /* of the probe under way, or the last */
    /* the job's argument and results */
    bool writes;
    enum error_code code;
    struct probe_result result;
    struct error error;
};

/* ---- probing ---- */

static void probe_job(void *context)
{
    struct worker *worker = context;
    struct worker_probe *probe = worker->probe;

    probe->code = worker->kind->probe(worker->adapter, probe->writes, &probe->result, &probe->error);
}

/* A primary that closes by stopping sees for itself when its standby has everything. */
static bool server_only_follows(const struct worker *worker)
{
    return worker->settings.kind->closes_by_stopping && worker->has_probed && worker->source_epoch &&
           worker->probed.written_epoch == worker->source_epoch && worker->probed.drained;
}

static uint64_t probe_interval_us(const struct worker *worker, uint64_t now_us)
{
    if (worker_probes_meanwhile(worker))
        return PROBE_PAUSE_US;
    return pace_interval_us(&worker->schedule.pace, now_us, MS_TO_US(worker->settings.probe_interval_ms),
                            worker->ops.running.id != 0 || server_only_follows(worker));
}

/* A server that is busy takes long to answer: probes without a pause would keep it, and this worker, from
 * what they wait for. */
static uint64_t next_probe_us(const struct worker *worker, uint64_t now_us)
{
    uint64_t next_us = worker->probe->began_us + probe_interval_us(worker, now_us);

    return next_us > now_us + PROBE_PAUSE_US ? next_us : now_us + PROBE_PAUSE_US;
}

/* What cannot be looked at is told all the same, so that the agent sees that we live. */
static void report_at_pace(struct worker *worker, uint64_t now_us)
{
    if (now_us < worker->view_us + probe_interval_us(worker, now_us))
        return;
    worker->view_us = now_us;
    worker_report(worker, now_us);
}

void worker_probe(struct worker *worker)
{
    struct worker_probe *probe = worker->probe;
    uint64_t now_us = clock_now_us();

    worker->schedule.again = task_busy(&probe->task);
    if (worker_watch_remains(worker, now_us)) {
        timer_set(worker->schedule.timer, now_us + WORKER_DOWN_INTERVAL_US);
        if (worker_owes_answer(worker))
            worker_report(worker, now_us);
        else
            report_at_pace(worker, now_us);
        return;
    }
    if (worker->schedule.again)
        return;
    if (!worker_locate(worker)) {
        timer_set(worker->schedule.timer, now_us + WORKER_DOWN_INTERVAL_US);
        if (worker->state != MHA__DB_STATE__DB_DOWN || worker_owes_answer(worker))
            worker_server_gone(worker);
        else
            report_at_pace(worker, now_us);
        return;
    }
    if (worker->server.pidfd < 0 || worker_is_refused_at(worker, now_us)) {
        timer_set(worker->schedule.timer, now_us + WORKER_DOWN_INTERVAL_US);
        if (worker_owes_answer(worker))
            worker_report(worker, now_us);
        else
            report_at_pace(worker, now_us);
        return;
    }
    probe->began_us = now_us;
    /* a row at the normal pace is enough, however quick the watch; not while an operation locks out writes on
     * purpose */
    probe->writes = worker->has_probed && !worker->probed.read_only && !worker_records_are_foreign(worker) &&
                    worker->permit.writable == WRITABLE_YES &&
                    !permit_changes_writability(worker_running(worker)) && !worker->permit.fencing &&
                    now_us >= worker->schedule.wrote_us + MS_TO_US(worker->settings.probe_interval_ms);
    if (probe->writes)
        worker->schedule.wrote_us = now_us;
    if (worker_probe_begins(worker, now_us, probe->writes))
        worker_expect_death(worker);
    task_run(&probe->task, probe_job, worker);
}

bool worker_probe_again(struct worker *worker)
{
    if (!worker->schedule.again || task_busy(&worker->probe->task))
        return false;
    worker_probe(worker);
    return true;
}

void worker_watch(struct worker *worker, uint64_t interval, uint64_t duration_us)
{
    pace_watch(&worker->schedule.pace, clock_now_us(), interval, duration_us);
    worker_probe(worker);
}

static void note_probe_answered(struct worker *worker)
{
    worker->schedule.lost_in_a_row = 0;
    worker_probe_answered(worker);
}

/* All that the prediction reads of a probe, for `make bench PARTS=busy RECORD=...`. */
static void log_backlog_probe(const struct probe_result *probed, uint64_t began_us)
{
    log_debug("backlog: probe %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64
              " %" PRIu64 " %d %d %d",
              began_us, probed->received_log, probed->applied_log, probed->relay_log_bytes,
              probed->relay_log_applied, probed->rows_changed, probed->applier_delay_s, probed->applying,
              probed->drained, probed->log_is_compressed);
}

/* A server that was pointed elsewhere by hand no longer counts as following, so the agent compares it and points it
 * back. One that has not shown the ordered source yet may still be reloading its settings. */
static void see_source(struct worker *worker)
{
    const char *source = worker->probed.source;
    char host[PLACE_HOST_BYTES];

    /* Without a port it names no server: openGauss tells none while it is not connected. */
    if (!worker->source_epoch || !place_split(source, host, sizeof host))
        return;
    if (strcmp(source, worker->ops.source) == 0) {
        worker->ops.source_shown = true;
    } else if (worker->ops.source_shown) {
        log_warning("its source was changed by hand, from %s to %s", worker->ops.source, source);
        worker_source_changed(worker, 0);
    }
}

static void see_server_up(struct worker *worker)
{
    struct worker_probe *probe = worker->probe;
    bool first = !worker->has_probed;
    struct permit_facts seen;
    struct earlier_probe before = {
        .read_only = worker->probed.read_only,
        .acks = worker->probed.acks,
        .own_writes = worker->probed.own_writes,
        .unacked_commits = worker->probed.unacked_commits,
        .began_us = first ? 0 : worker->view_us,
    };

    note_probe_answered(worker);
    worker->probed = probe->result;
    worker->view_us = probe->began_us;
    worker->has_probed = true;
    worker->not_ready = false;
    worker->view_is_old = false;
    if (first)
        backlog_restart(&worker->backlog);
    if (worker->probed.has_source)
        log_backlog_probe(&worker->probed, probe->began_us);
    backlog_update(&worker->backlog, &worker->probed, probe->began_us);
    worker_see_records(worker, first);
    worker_see_galera(worker);
    worker_tell_galera_synced(worker);
    /* a probe that began before a freeze was done may come back after it */
    if (!worker->probed.receiver_stopped && probe->began_us > worker->ops.changed_us)
        worker->ops.frozen_term = 0;
    if (probe->began_us > worker->ops.changed_us && !worker->ops.running.id)
        see_source(worker);
    if (probe->began_us > worker->ops.changed_us)
        pace_seen(&worker->schedule.pace, &worker->probed, worker->source_epoch);
    worker_note_record(worker);
    if (first) {
        worker_note_boot(worker);
        worker_learn_disks(worker);
    }
    if (first || worker_fence_needs_preparing(worker, probe->began_us)) {
        worker_prepare_fence(worker);
        worker_prepare_diagnosis(worker);
    }
    seen = worker_seen(worker);
    if (permit_probe(&worker->permit, &seen, probe->began_us, first, worker->probed.read_only) &&
        worker->starts.epoch)
        worker_note_open(worker, 0);
    worker_see_write(worker, probe->writes);
    worker_see_gtid_reset(worker);
    worker_keep_up(worker);
    if (worker_see_intruder(worker, &before))
        worker_expel(worker);
    if (worker_see_unacked_commits(worker, &before))
        worker_kill(worker, "it reports commits as done that no replica has acknowledged");
    worker_see_commits(worker, probe->began_us, probe->writes);
    worker_judge_health(worker);
    worker_ask_log(worker);
}

/* It lives, and that is all that this probe tells. */
static void see_server_busy(struct worker *worker)
{
    Mha__DbTrouble kind = worker->probe->result.trouble_kind;

    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE)
        kind = MHA__DB_TROUBLE__DB_TROUBLE_NO_CONNECTION_FREE;
    note_probe_answered(worker);
    worker->view_is_old = true;
    worker_set_state(worker, MHA__DB_STATE__DB_UP, "");
    worker_note_trouble(worker, kind, worker->probe->error.text);
}

/* It starts, or shuts down. What is open there is ended, not waited for. */
static void see_server_not_ready(struct worker *worker)
{
    const struct permit_facts seen = worker_seen(worker);
    bool news = worker->state != MHA__DB_STATE__DB_DOWN || !worker->not_ready;

    timer_set(worker->schedule.timer, clock_now_us() + WORKER_DOWN_INTERVAL_US);
    if (worker_stops_server(worker))
        return;
    if (worker->permit.writable != WRITABLE_NO && !permit_spares_server(&worker->permit, &seen) &&
        (worker->permit.writable == WRITABLE_YES || seen.opened_here)) {
        worker_fence(worker, "the server is shutting down", 0);
        return;
    }
    note_probe_answered(worker);
    worker->has_probed = false;
    worker->not_ready = true;
    worker_set_state(worker, MHA__DB_STATE__DB_DOWN, worker->probe->error.text);
    if (news || worker_owes_answer(worker))
        worker_report(worker, clock_now_us());
    else
        report_at_pace(worker, clock_now_us());
}

/* The connection was lost: what is the matter shows at the next one. */
static void see_connection_lost(struct worker *worker)
{
    enum server_listening listening;
    pid_t pid;

    worker->schedule.lost_in_a_row++;
    if (server_process_is_dead(&worker->server)) {
        worker_server_gone(worker);
        return;
    }
    listening = server_process_locate(worker->settings.socket, &pid);
    if (listening == SERVER_UNREACHABLE) {
        note_probe_answered(worker);
        worker_seen_unreachable(worker);
        worker_judge(worker);
        worker_report(worker, worker->probe->began_us);
    } else if (listening == SERVER_SILENT && !worker_stops_server(worker)) {
        /* It is on its way down. What is open there is ended, not waited for. */
        const struct permit_facts seen = worker_seen(worker);
        bool waits = worker->permit.writable == WRITABLE_NO || permit_spares_server(&worker->permit, &seen);
        if (waits)
            note_probe_answered(worker);
        else
            worker_fence(worker, "the server is no longer listening", 0);
        if ((waits || worker->permit.writable == WRITABLE_NO) && worker->state != MHA__DB_STATE__DB_DOWN) {
            worker->has_probed = false;
            worker_set_state(worker, MHA__DB_STATE__DB_DOWN, "nothing listens on its socket");
            worker_report(worker, clock_now_us());
        } else if (waits) {
            report_at_pace(worker,
                           clock_now_us()); /* a shutdown may take longer than the agent waits for a word */
        }
    } else if (pid && pid != worker->server.pid) {
        worker_attach(worker, pid); /* another server took the socket over */
    }
    timer_set(worker->schedule.timer,
              clock_now_us() + (worker->schedule.lost_in_a_row < LOST_TRIES && !worker_stops_server(worker)
                                    ? 1000
                                    : WORKER_DOWN_INTERVAL_US));
}

static void on_probe_done(void *context)
{
    struct worker *worker = context;
    struct worker_probe *probe = worker->probe;
    uint64_t now_us = clock_now_us();

    if (worker->server.pidfd < 0 || probe->code == ERR_IO || probe->code == ERR_NO_MEMORY) {
        /* the process ended while we looked, or the connection broke */
        if (worker->server.pidfd < 0)
            timer_set(worker->schedule.timer, now_us + WORKER_DOWN_INTERVAL_US);
        else
            see_connection_lost(worker);
        return;
    }
    if (probe->result.not_ready) {
        see_server_not_ready(worker);
        return;
    }
    if (probe->code == ERR_OK) {
        see_server_up(worker);
    } else if (probe->code == ERR_BUSY) {
        see_server_busy(worker);
    } else {
        note_probe_answered(worker);
        worker_seen_refused(worker, probe->error.text);
    }
    worker_judge(worker);
    worker_report(worker, probe->began_us);
    if (!worker->schedule.again)
        timer_set(worker->schedule.timer, next_probe_us(worker, now_us));
}

static void on_probe_timer(void *arg)
{
    struct worker *worker = arg;
    uint64_t now_us = clock_now_us(), due_us = worker->probe->began_us + probe_interval_us(worker, now_us);

    /* An operation has begun since the timer was set. A server that is lost is looked for all the same. */
    if (worker->ops.running.id && now_us < due_us && worker->state == MHA__DB_STATE__DB_UP &&
        !worker->schedule.lost_in_a_row)
        timer_set(worker->schedule.timer, due_us);
    else
        worker_probe(worker);
}

/* An answer is late. */
static void on_diagnose_timer(void *arg)
{
    struct worker *worker = arg;

    if (!worker_diagnose(worker))
        return;
    worker_judge(worker);
    /* at the normal pace, so that the agent sees that we live */
    if (worker->state == MHA__DB_STATE__DB_HUNG)
        worker_report(worker, clock_now_us());
    else if (worker->state == MHA__DB_STATE__DB_UP && !worker->permit.fencing &&
             worker_late_us(worker) >= MS_TO_US(worker->settings.standstill_timeout_ms))
        worker_repeat_report(worker);
    worker_expect_answer(worker);
}

bool worker_observe_start(struct worker *worker)
{
    struct worker_probe *probe = worker->probe = calloc(1, sizeof *probe);

    if (!probe)
        return false;
    worker->schedule.timer = timer_new(worker->base, on_probe_timer, worker);
    return worker->schedule.timer && worker_health_start(worker, on_diagnose_timer) &&
           task_start(&probe->task, "dbw-probe", worker->base, on_probe_done, worker);
}
