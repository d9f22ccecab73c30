/* Probes the server, and what follows from what they show. */
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/worker.h"

/* The fence's connection is tried so often, so that it is there when it is needed. */
#define PREPARE_INTERVAL_US 5000000
/* After a lost connection: some quick tries, since a new one shows what is the matter. */
#define LOST_TRIES 3
/* Quicker ones are not worth a line. */
#define SLOW_ANSWER_US 20000
#define PROBE_PAUSE_US 3000

/* true: another server cannot be there yet. */
static bool server_has_remains(struct worker *worker, uint64_t now_us)
{
    if (worker->remains.pidfd < 0)
        return false;
    if (server_process_lives(&worker->remains)) {
        worker_hasten_end(worker, now_us);
        return true;
    }
    worker->kill_remains_us = 0;
    log_info("what was left of the server's process is gone");
    server_process_detach(&worker->remains);
    worker_report(worker, now_us);
    return false;
}

/* ---- probing ---- */

static void probe_job(void *context)
{
    struct worker *worker = context;

    worker->probe_code = worker->kind->probe(worker->adapter, worker->probe_write, &worker->probe_buffer,
                                             &worker->probe_error);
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
    return pace_interval_us(&worker->pace, now_us, MS_TO_US(worker->settings.probe_interval_ms),
                            worker->running.id != 0 || server_only_follows(worker));
}

/* A server that is busy takes long to answer: probes without a pause would keep it, and this worker, from
 * what they wait for. */
static uint64_t next_probe_us(const struct worker *worker, uint64_t now_us)
{
    uint64_t next_us = worker->probe_began_us + probe_interval_us(worker, now_us);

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
    uint64_t now_us = clock_now_us();

    worker->probe_again = task_busy(&worker->probe_task);
    if (server_has_remains(worker, now_us)) {
        timer_set(worker->probe_timer, now_us + WORKER_DOWN_INTERVAL_US);
        if (worker->answering.id)
            worker_report(worker, now_us);
        else
            report_at_pace(worker, now_us);
        return;
    }
    if (worker->probe_again)
        return;
    if (!worker_locate(worker)) {
        timer_set(worker->probe_timer, now_us + WORKER_DOWN_INTERVAL_US);
        if (worker->state != MHA__DB_STATE__DB_DOWN || worker->answering.id)
            worker_server_gone(worker);
        else
            report_at_pace(worker, now_us);
        return;
    }
    if (worker->server.pidfd < 0 || now_us < worker->refused_until_us) {
        timer_set(worker->probe_timer, now_us + WORKER_DOWN_INTERVAL_US);
        if (worker->answering.id)
            worker_report(worker, now_us);
        else
            report_at_pace(worker, now_us);
        return;
    }
    worker->probe_began_us = now_us;
    if (worker->unanswered_us == 0) {
        worker->unanswered_us = now_us;
        worker->stands_still = STANDSTILL_NONE;
        standstill_forget(&worker->still);
        worker_expect_answer(worker);
        worker_expect_death(worker);
    }
    /* a row at the normal pace is enough, however quick the watch; not while an operation locks out writes on
     * purpose */
    worker->probe_write = worker->has_probed && !worker->probed.read_only && !worker->records.foreign &&
                          worker->permit.writable == WRITABLE_YES &&
                          !permit_changes_writability(worker_running(worker)) && !worker->permit.fencing &&
                          now_us >= worker->wrote_us + MS_TO_US(worker->settings.probe_interval_ms);
    if (worker->probe_write)
        worker->wrote_us = now_us;
    task_run(&worker->probe_task, probe_job, worker);
}

void worker_watch(struct worker *worker, uint64_t interval, uint64_t duration_us)
{
    pace_watch(&worker->pace, clock_now_us(), interval, duration_us);
    worker_probe(worker);
}

static void note_probe_answered(struct worker *worker)
{
    uint64_t now_us = clock_now_us();

    if (now_us >= worker->unanswered_us + SLOW_ANSWER_US)
        log_debug("a %s completed after %llu us, including a stall of %llu us",
                  worker->probe_write ? "write" : "query",
                  (unsigned long long)(now_us - worker->unanswered_us),
                  (unsigned long long)worker->still.longest_us);
    /* it hung until this moment, though no timer was just looking */
    if (worker->state == MHA__DB_STATE__DB_HUNG &&
        now_us >= worker->unanswered_us + MS_TO_US(worker->settings.standstill_timeout_ms))
        worker->hung_us = now_us;
    worker->unanswered_us = 0;
    worker->lost_in_a_row = 0;
    worker_expect_answer(worker);
}

/* Not every probe writes: what the last write was told holds until the next one. */
static void remember_write(struct worker *worker)
{
    if (!worker->probe_write) {
        if (worker->probed.read_only)
            worker->write_kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE;
        return;
    }
    worker->write_kind = worker->probed.trouble_kind;
    memcpy(worker->write_text, worker->probed.trouble, sizeof worker->write_text);
    worker->writes_refused_in_a_row = worker->probed.write_refused ? worker->writes_refused_in_a_row + 1 : 0;
}

static void see_server_up(struct worker *worker)
{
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
    worker->probed = worker->probe_buffer;
    worker->view_us = worker->probe_began_us;
    worker->has_probed = true;
    worker->not_ready = false;
    worker->view_is_old = false;
    if (first)
        backlog_restart(&worker->backlog);
    backlog_update(&worker->backlog, &worker->probed, worker->probe_began_us);
    worker_see_records(worker, first);
    worker_see_galera(worker);
    worker_tell_galera_synced(worker);
    /* a probe that began before a freeze was done may come back after it */
    if (!worker->probed.receiver_stopped && worker->probe_began_us > worker->operation_us)
        worker->frozen_term = 0;
    if (worker->probe_began_us > worker->operation_us)
        pace_seen(&worker->pace, &worker->probed, worker->source_epoch);
    worker_note_record(worker);
    if (first) {
        worker_note_boot(worker);
        worker_learn_disks(worker);
    }
    if (first || worker->probe_began_us >= worker->prepared_us + PREPARE_INTERVAL_US) {
        worker_prepare_fence(worker);
        worker_prepare_diagnosis(worker);
    }
    seen = worker_seen(worker);
    if (permit_probe(&worker->permit, &seen, worker->probe_began_us, first, worker->probed.read_only) &&
        worker->starts.epoch)
        worker_note_open(worker, 0);
    remember_write(worker);
    worker_see_gtid_reset(worker);
    worker_keep_up(worker);
    if (worker_see_intruder(worker, &before))
        worker_expel(worker);
    if (worker_see_unacked_commits(worker, &before))
        worker_kill(worker, "it reports commits as done that no replica has acknowledged");
    worker_see_commits(worker);
    worker_judge_health(worker);
    worker_ask_log(worker);
}

/* It lives, and that is all that this probe tells. */
static void see_server_busy(struct worker *worker)
{
    const struct error *err = &worker->probe_error;
    Mha__DbTrouble kind = worker->probe_buffer.trouble_kind;

    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE)
        kind = MHA__DB_TROUBLE__DB_TROUBLE_NO_CONNECTION_FREE;
    note_probe_answered(worker);
    worker->view_is_old = true;
    worker_set_state(worker, MHA__DB_STATE__DB_UP, "");
    if (trouble_probe(&worker->trouble, clock_now_us(), kind, err->text) == TROUBLE_BEGINS)
        log_warning("trouble: %s", err->text);
}

/* It starts, or shuts down. What is open there is ended, not waited for. */
static void see_server_not_ready(struct worker *worker)
{
    const struct permit_facts seen = worker_seen(worker);
    bool news = worker->state != MHA__DB_STATE__DB_DOWN || !worker->not_ready;

    timer_set(worker->probe_timer, clock_now_us() + WORKER_DOWN_INTERVAL_US);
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
    worker_set_state(worker, MHA__DB_STATE__DB_DOWN, worker->probe_error.text);
    if (news || worker->answering.id)
        worker_report(worker, clock_now_us());
    else
        report_at_pace(worker, clock_now_us());
}

/* The connection was lost: what is the matter shows at the next one. */
static void see_connection_lost(struct worker *worker)
{
    enum server_listening listening;
    pid_t pid;

    worker->lost_in_a_row++;
    if (server_process_is_dead(&worker->server)) {
        worker_server_gone(worker);
        return;
    }
    listening = server_process_locate(worker->settings.socket, &pid);
    if (listening == SERVER_UNREACHABLE) {
        note_probe_answered(worker);
        worker_seen_unreachable(worker);
        worker_judge(worker);
        worker_report(worker, worker->probe_began_us);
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
        }
    } else if (pid && pid != worker->server.pid) {
        worker_attach(worker, pid); /* another server took the socket over */
    }
    timer_set(worker->probe_timer,
              clock_now_us() + (worker->lost_in_a_row < LOST_TRIES && !worker_stops_server(worker)
                                    ? 1000
                                    : WORKER_DOWN_INTERVAL_US));
}

static void on_probe_done(void *context)
{
    struct worker *worker = context;
    uint64_t now_us = clock_now_us();

    if (worker->server.pidfd < 0 || worker->probe_code == ERR_IO || worker->probe_code == ERR_NO_MEMORY) {
        /* the process ended while we looked, or the connection broke */
        if (worker->server.pidfd < 0)
            timer_set(worker->probe_timer, now_us + WORKER_DOWN_INTERVAL_US);
        else
            see_connection_lost(worker);
        return;
    }
    if (worker->probe_buffer.not_ready) {
        see_server_not_ready(worker);
        return;
    }
    if (worker->probe_code == ERR_OK) {
        see_server_up(worker);
    } else if (worker->probe_code == ERR_BUSY) {
        see_server_busy(worker);
    } else {
        note_probe_answered(worker);
        worker_seen_refused(worker, worker->probe_error.text);
    }
    worker_judge(worker);
    worker_report(worker, worker->probe_began_us);
    if (!worker->probe_again)
        timer_set(worker->probe_timer, next_probe_us(worker, now_us));
}

static void on_probe_timer(void *arg)
{
    struct worker *worker = arg;
    uint64_t now_us = clock_now_us(), due_us = worker->probe_began_us + probe_interval_us(worker, now_us);

    /* An operation has begun since the timer was set. A server that is lost is looked for all the same. */
    if (worker->running.id && now_us < due_us && worker->state == MHA__DB_STATE__DB_UP &&
        !worker->lost_in_a_row)
        timer_set(worker->probe_timer, due_us);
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
    worker_expect_answer(worker);
}

bool worker_observe_start(struct worker *worker)
{
    worker->probe_timer = timer_new(worker->base, on_probe_timer, worker);
    worker->diagnose_timer = timer_new(worker->base, on_diagnose_timer, worker);
    return worker->probe_timer && worker->diagnose_timer && worker_health_start(worker) &&
           worker_check_start(worker) && worker_login_start(worker) && worker_disk_start(worker) &&
           worker_commits_start(worker) && worker_upkeep_start(worker) &&
           task_start(&worker->probe_task, "dbw-probe", worker->base, on_probe_done, worker);
}
