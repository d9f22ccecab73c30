/* Dead, hung or full: the conclusion from the probes, the log's answers and the diagnoses.
 *
 * A server that accepts commits but cannot carry them out is hung, whatever else it answers. Tried on
 * MariaDB 10.11:
 * - A full disk under the binary log: a commit waits for space with the log locked. SELECT goes on working,
 * and so does a write that is not logged; the process list names the reason. (ENOSPC under InnoDB's files
 * alone is refused, 1114.)
 * - A file system that hangs (fsfreeze): an unlogged write hangs too, if InnoDB's log is there.
 * - One that has become read-only, or fails: under InnoDB's log the server aborts itself; under the binary
 * log alone every commit is refused, and all else goes on. So beside the probes
 * the log connection asks what waits for whoever writes the log, and the diagnosis connection asks for the
 * reason as soon as an answer is late. */
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "dbworker/timeouts.h"
#include "dbworker/worker.h"

/* In probe_timeouts. The log owes an answer, while unlogged writes are done: a large transaction is just
 * copied to it and synced, or its device hangs. While it grows that may last longer. */
#define TIMEOUT_FACTOR 5
#define TIMEOUT_FACTOR_WITH_GROWTH 60
/* Far more than the probes write, and less than any disk that a database is run on. */
#define GROWTH_BYTES_PER_S 4000000u
#define RESEND_ACK_AGAIN_US 250000

#define UNACKED_COMMITS                                                                                     \
    "clients saw commits succeed that no replica had acknowledged (Rpl_semi_sync_master_no_tx has grown); " \
    "a KILL has that effect unless the guard is loaded; see `mhactl check`"

static uint64_t probe_timeout_us(const struct worker *worker)
{
    return MS_TO_US(worker->settings.probe_timeout_ms);
}

/* For what never passes for work. */
static uint64_t standstill_timeout_us(const struct worker *worker)
{
    return MS_TO_US(worker->settings.standstill_timeout_ms);
}

/* ---- the state ---- */

static const char *const standstill_words[] = {
    [STANDSTILL_NONE] = "",
    [STANDSTILL_STOPPED] = ", and its process is stopped",
    [STANDSTILL_DISK] = ", and its disk is stalled",
};

struct hang {
    Mha__DbTrouble kind;
    uint64_t silent_us; /* it owes an answer, for no reason that is known */
    char text[PROBE_TEXT_BYTES];
};

static bool commits_are_its_work(const struct worker *worker)
{
    return worker->has_probed && !worker->probed.read_only && worker->permit.writable != WRITABLE_NO &&
           !worker->permit.fencing;
}

/* How long the log has owed an answer, and not for the reason that commits wait for an acknowledgement: the
 * second one that does holds the log (tried). */
static uint64_t log_late_us(const struct worker *worker, uint64_t now_us)
{
    if (worker->log_resends_ack || worker->log_asked_us == 0)
        return 0;
    return timeout_late_us(
        worker->waited_us > worker->log_asked_us ? worker->waited_us : worker->log_asked_us, now_us);
}

/* The reason that the diagnosis connection has found for what is late since `since_us`. Where there is room
 * again and the server does not look, another node may take over at once; without one, a restart helps: no
 * full disk. */
static void take_hang_reason(const struct worker *worker, uint64_t since_us, uint64_t now_us,
                             struct hang *out)
{
    const struct diagnosis *diagnosis = &worker->diagnosis;

    out->silent_us = timeout_late_us(since_us, now_us);
    if (worker->diagnosed_us < since_us || worker->diagnosed_us == 0)
        return;
    if (diagnosis->has_room || diagnosis->kind != MHA__DB_TROUBLE__DB_TROUBLE_NONE)
        out->silent_us = 0;
    if (!diagnosis->has_room || timeout_late_us(since_us, now_us) < TIMEOUT_FACTOR * probe_timeout_us(worker))
        out->kind = diagnosis->kind;
    if (diagnosis->text[0])
        text_append(out->text, sizeof out->text, ": %s", diagnosis->text);
}

/* How long the log has stood still, of the time that it has owed an answer. Once that was a hang, only the
 * answer ends it. */
static uint64_t log_still_us(const struct worker *worker, uint64_t log_us, uint64_t now_us)
{
    uint64_t still_us = timeout_late_us(worker->log_grew_us, now_us);

    if (worker->log_grew_us < worker->log_asked_us || worker->hung_us >= worker->log_asked_us ||
        log_us >= TIMEOUT_FACTOR_WITH_GROWTH * probe_timeout_us(worker))
        return log_us;
    return still_us < log_us ? still_us : log_us;
}

/* What is late since `since_us` waits for room on a full disk, for certain: waiting does not help. */
static bool waits_for_room(const struct worker *worker, uint64_t since_us, uint64_t now_us)
{
    return since_us && worker->diagnosed_us >= since_us &&
           worker->diagnosis.kind == MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL && !worker->diagnosis.has_room &&
           timeout_late_us(since_us, now_us) >= standstill_timeout_us(worker);
}

/* A disk that others keep busy answers late, but it answers. */
static uint64_t probe_allowed_us(const struct worker *worker, uint64_t now_us)
{
    bool at_work = worker->still.moved_us && now_us < worker->still.moved_us + standstill_timeout_us(worker);

    return at_work ? probe_timeout_us(worker) / 2 * 3 : probe_timeout_us(worker);
}

/* Whether it hangs at this moment. */
static bool server_hangs(const struct worker *worker, uint64_t now_us, struct hang *out)
{
    uint64_t probe_late_us = timeout_late_us(worker->unanswered_us, now_us),
             log_us = log_late_us(worker, now_us);

    *out = (struct hang){.kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE};
    if (probe_late_us >= probe_allowed_us(worker, now_us) || (probe_late_us && worker->stands_still) ||
        waits_for_room(worker, worker->unanswered_us, now_us)) {
        snprintf(out->text, sizeof out->text, "it has not responded to a %s for %llu ms%s",
                 worker->probe_write ? "write" : "query", (unsigned long long)probe_late_us / 1000,
                 standstill_words[worker->stands_still]);
        take_hang_reason(worker, worker->unanswered_us, now_us, out);
        return true;
    }
    if (!commits_are_its_work(worker))
        return false;
    if (log_us >= probe_timeout_us(worker) ||
        (log_us && waits_for_room(worker, worker->log_asked_us, now_us))) {
        snprintf(out->text, sizeof out->text, "commits have been waiting for its binary log for %llu ms",
                 (unsigned long long)log_us / 1000);
        take_hang_reason(worker, worker->log_asked_us, now_us, out);
        if (out->kind == MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL ||
            log_still_us(worker, log_us, now_us) >= TIMEOUT_FACTOR * probe_timeout_us(worker))
            return true;
    }
    if (worker->log_answer == LOG_IS_OFF) {
        snprintf(out->text, sizeof out->text,
                 "its binary log is off until the next restart, although log_bin is on: commits made since "
                 "exist only on this server, and a failover loses them; see its error log");
        return true;
    }
    if (worker->log_answer == LOG_REFUSES) {
        out->kind = MHA__DB_TROUBLE__DB_TROUBLE_READ_ONLY_FILES;
        snprintf(out->text, sizeof out->text,
                 "its binary log is missing data that the server counts as written: SHOW BINLOG EVENTS fails "
                 "at the end of the log; see the server's error log");
        return true;
    }
    if (worker->writes_refused_in_a_row >= 2) {
        out->kind = worker->write_kind;
        snprintf(out->text, sizeof out->text, "writes are refused: %s", worker->write_text);
        return true;
    }
    return false;
}

static void log_trouble(struct worker *worker, enum trouble_change change, const struct trouble *before,
                        uint64_t now_us)
{
    if (change == TROUBLE_BEGINS)
        log_warning("trouble: %s (seen for %llu ms)", worker->trouble.text,
                    (unsigned long long)(now_us - worker->trouble.candidate_us) / 1000);
    else if (change == TROUBLE_ENDS)
        log_notice("the trouble is over after %llu ms: %s",
                   (unsigned long long)(before->seen_us - before->since_us) / 1000, before->text);
}

static bool intruded_lately(const struct worker *worker, uint64_t now_us)
{
    return worker->intruded_us && now_us < worker->intruded_us + INTRUDED_US;
}

/* The primary locks a replica's account before the replica learns that it is to stand by. */
static Mha__DbTrouble probed_trouble(struct worker *worker, uint64_t now_us)
{
    const struct probe_result *probed = &worker->probed;

    if (!probed->withdrawn || !worker->withdrawn_us)
        worker->withdrawn_us = probed->withdrawn ? now_us : 0;
    if (probed->withdrawn && probed->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED &&
        now_us < worker->withdrawn_us + CHANGE_OVER_US)
        return MHA__DB_TROUBLE__DB_TROUBLE_NONE;
    return probed->trouble_kind;
}

/* What is wrong with a server that does not hang. */
static void judge_trouble(struct worker *worker, uint64_t now_us, const struct hang *late)
{
    struct trouble before = worker->trouble;
    Mha__DbTrouble probed = probed_trouble(worker, now_us), kind = probed;
    const char *text = worker->probed.trouble;
    enum trouble_change change;

    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING) /* all else comes first */
        kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE;
    /* The receiver hears "access denied" for a missing TLS as for a wrong password: a login tells which. */
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED && worker->login.replicas_text[0])
        text = worker->login.replicas_text;
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE) {
        kind = worker->write_kind;
        text = worker->write_text;
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE && late->text[0]) {
        kind = MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD;
        text = late->text;
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE && worker_refusal(worker)[0]) {
        kind = MHA__DB_TROUBLE__DB_TROUBLE_ACCOUNT_REFUSED;
        text = worker_refusal(worker);
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE && intruded_lately(worker, now_us)) {
        kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        text = worker->intruder;
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE && worker->unacked_commit_us &&
        now_us < worker->unacked_commit_us + INTRUDED_US) {
        kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        text = UNACKED_COMMITS;
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE) {
        kind = probed;
        text = worker->probed.trouble;
    }
    /* The server still shows the error from the old primary's end. */
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS && worker->frozen_term &&
        worker->probed.applying && !worker->probed.drained)
        text = "the agent stopped its receiver for a change of primary, and it is still applying its backlog";
    change = trouble_probe(&worker->trouble, now_us, kind, text);
    log_trouble(worker, change, &before, now_us);
}

void worker_judge_health(struct worker *worker)
{
    uint64_t now_us = clock_now_us();
    enum hang_verdict verdict;
    struct hang hang;

    worker_expect_answer(worker);
    if (worker->server.pidfd < 0 || (!worker->has_probed && worker->unanswered_us == 0))
        return;
    if (server_hangs(worker, now_us, &hang)) {
        worker->hung_us = now_us;
        worker->hung_kind = hang.kind;
        worker->silent_us = hang.silent_us;
        worker->answers_again = false;
        snprintf(worker->hung_text, sizeof worker->hung_text, "%s", hang.text);
        worker_set_state(worker, MHA__DB_STATE__DB_HUNG, hang.text);
        return;
    }
    verdict = timeout_judge_hang(worker->state, worker->unanswered_us, worker->hung_us, now_us,
                                 probe_timeout_us(worker));
    if (verdict == HANG_UNCHANGED)
        return;
    if (verdict == HANG_SETTLES) {
        char text[PROBE_TEXT_BYTES];
        snprintf(text, sizeof text,
                 "it hung, and has now been responding for %llu ms; it counts as up after %llu ms",
                 (unsigned long long)(now_us - worker->hung_us) / 1000,
                 (unsigned long long)timeout_again_us(probe_timeout_us(worker)) / 1000);
        worker->answers_again = true;
        worker_set_state(worker, MHA__DB_STATE__DB_HUNG, text);
        return;
    }
    worker_set_state(worker, MHA__DB_STATE__DB_UP, "");
    judge_trouble(worker, now_us, &hang);
}

/* ---- diagnoses ---- */

static void diagnose_job(void *context)
{
    struct worker *worker = context;
    struct error ignored;

    worker->diagnosis_found = (struct diagnosis){.kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE};
    worker->diagnose_code = worker->kind->diagnose(worker->adapter, &worker->diagnosis_found, &ignored);
}

/* From the last diagnosis to the one that has just been found. */
static void note_log_growth(struct worker *worker)
{
    uint64_t before = worker->diagnosis.log_bytes, bytes = worker->diagnosis_found.log_bytes;
    uint64_t passed_us = worker->diagnosis_began_us - worker->diagnosed_us;

    if (!worker->log_resends_ack && worker->log_asked_us && worker->diagnosed_us >= worker->log_asked_us &&
        before && bytes > before && (bytes - before) * 1000000 >= passed_us * GROWTH_BYTES_PER_S)
        worker->log_grew_us = worker->diagnosis_began_us;
}

static bool server_owes_answer(const struct worker *worker)
{
    return worker->unanswered_us || (worker->log_asked_us && !worker->log_resends_ack);
}

void worker_prepare_diagnosis(struct worker *worker)
{
    if (!worker->kind->diagnose || task_busy(&worker->diagnose_task))
        return;
    worker->diagnosis_began_us = clock_now_us();
    task_run(&worker->diagnose_task, diagnose_job, worker);
}

bool worker_diagnose(struct worker *worker)
{
    if (!server_owes_answer(worker))
        return false;
    worker_prepare_diagnosis(worker);
    worker_judge_health(worker);
    return true;
}

static void on_diagnose_done(void *context)
{
    struct worker *worker = context;

    if (worker->diagnose_code == ERR_OK) {
        note_log_growth(worker);
        worker->diagnosed_us = worker->diagnosis_began_us;
        worker->diagnosis = worker->diagnosis_found;
    }
    if (server_owes_answer(worker))
        worker_judge_health(worker);
}

/* ---- the log's end ---- */

static void log_job(void *context)
{
    struct worker *worker = context;

    worker->log_code =
        worker->log_resends_ack
            ? worker->kind->resend_ack(worker->adapter, &worker->log_error)
            : worker->kind->ask_log(worker->adapter, &worker->log_job_answer, &worker->log_error);
}

static void on_log_done(void *context)
{
    struct worker *worker = context;
    bool ack_resent = worker->log_resends_ack;

    worker->log_asked_us = 0;
    worker->log_resends_ack = false;
    if (ack_resent && worker->log_code != ERR_OK) {
        worker->ack_resent = false; /* again, after the next probe */
        if (worker->log_code != ERR_BUSY)
            log_info("%s", worker->log_error.text);
    }
    if (!ack_resent && worker->log_code == ERR_OK)
        worker->log_answer = worker->log_job_answer;
    worker_expect_answer(worker);
    if (worker->state == MHA__DB_STATE__DB_HUNG || worker->log_answer != LOG_HOLDS_ALL)
        worker_judge_health(worker);
}

static void run_log_job(struct worker *worker, bool resends_ack)
{
    worker->log_resends_ack = resends_ack;
    worker->log_began_us = worker->log_asked_us = clock_now_us();
    task_run(&worker->log_task, log_job, worker);
    worker_expect_answer(worker);
}

/* A receiver that began, or broke off and began again, has told its source nothing of what is held already.
 */
static bool wants_to_resend_ack(struct worker *worker, uint64_t now_us)
{
    const struct probe_result *probed = &worker->probed;

    if (!probed->acknowledging || probed->acknowledgements_sent < worker->last_acknowledgements_sent ||
        strcmp(probed->relay_log, worker->last_relay_log) != 0)
        worker->ack_resent = false;
    worker->last_acknowledgements_sent = probed->acknowledgements_sent;
    memcpy(worker->last_relay_log, probed->relay_log, sizeof worker->last_relay_log);
    return worker->kind->resend_ack && worker->probed.acknowledging && !worker->ack_resent &&
           now_us >= worker->log_began_us + RESEND_ACK_AGAIN_US;
}

void worker_ask_log(struct worker *worker)
{
    uint64_t now_us = clock_now_us();

    if (worker->probed.waiting_commits && !worker->settings.kind->galera) /* Galera's do not hold the log */
        worker->waited_us = now_us;
    if (task_busy(&worker->log_task) || worker->permit.fencing)
        return;
    if (wants_to_resend_ack(worker, now_us)) {
        /* what was received before this moment is acknowledged again; what comes later is asked for */
        worker->ack_resent = true;
        run_log_job(worker, true);
    } else if (!commits_are_its_work(worker)) {
        worker->log_answer = LOG_HOLDS_ALL;
    } else if (worker->kind->ask_log &&
               now_us >= worker->log_began_us + MS_TO_US(worker->settings.probe_interval_ms)) {
        run_log_job(worker, false);
    }
}

/* ---- who writes all the same ---- */

bool worker_see_intruder(struct worker *worker, const struct earlier_probe *before)
{
    const struct probe_result *probed = &worker->probed;
    uint64_t now_us = clock_now_us();

    /* An operation writes too: the probes on both sides of it say nothing. And who fills a server before it
     * is the cluster's is no intruder. */
    if (before->read_only && !probed->foreign && probed->read_only &&
        probed->own_writes > before->own_writes && !probed->own_writes_received && worker->running.id == 0 &&
        before->began_us > worker->operation_us && before->began_us > worker->permit.settled_us &&
        !worker->permit.fencing) {
        if (!intruded_lately(worker, now_us)) {
            log_error("the database is read-only, but was written to");
            snprintf(worker->intruder, sizeof worker->intruder,
                     "it is read-only, but was written to: its own log has grown%s%s; %s",
                     probed->own_last[0] ? " to " : "", probed->own_last, worker->kind->intruder);
        }
        worker->intruded_us = now_us;
    }
    return intruded_lately(worker, now_us) && probed->read_only;
}

/* Tried on MariaDB 10.11: commits that came together wait in the session of the first of them. KILL of that
 * one, and KILL QUERY of any, lets all of them go, and their clients are told "committed". Only the guard
 * prevents it. Each further one could be lost too, and a gentle fence would take its time. */
bool worker_see_unacked_commits(struct worker *worker, const struct earlier_probe *before)
{
    const struct probe_result *probed = &worker->probed;

    if (before->acks == 0 || probed->acks == 0 || probed->unacked_commits <= before->unacked_commits ||
        worker->running.id || before->began_us <= worker->operation_us ||
        before->began_us <= worker->permit.settled_us || worker->permit.fencing)
        return false;
    log_error("%llu commits: %s", (unsigned long long)(probed->unacked_commits - before->unacked_commits),
              UNACKED_COMMITS);
    worker->unacked_commit_us = clock_now_us();
    return true;
}

/* ---- start, end of a server ---- */

void worker_forget_health(struct worker *worker)
{
    trouble_forget(&worker->trouble);
    worker->login.refused_in_a_row = 0;
    worker->login.text[0] = '\0';
    worker->hung_us = worker->diagnosed_us = worker->intruded_us = 0;
    worker->ack_resent = false;
    worker->log_answer = LOG_HOLDS_ALL;
    worker->writes_refused_in_a_row = 0;
    worker->write_kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE;
}

bool worker_health_start(struct worker *worker)
{
    return task_start(&worker->log_task, "dbw-log", worker->base, on_log_done, worker) &&
           task_start(&worker->diagnose_task, "dbw-diagnose", worker->base, on_diagnose_done, worker);
}
