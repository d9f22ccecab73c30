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
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/status/galera.h"
#include "dbworker/timeouts.h"
#include "dbworker/worker_health.h"

/* In probe_timeouts. The log owes an answer, while unlogged writes are done: a large transaction is just
 * copied to it and synced, or its device hangs. While it grows that may last longer. */
#define TIMEOUT_FACTOR 5
#define TIMEOUT_FACTOR_WITH_GROWTH 60
/* Far more than the probes write, and less than any disk that a database is run on. */
#define GROWTH_BYTES_PER_S 4000000u
#define RESEND_ACK_AGAIN_US 250000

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
    bool of_probe;      /* it is the probe that goes unanswered */
    char text[PROBE_TEXT_BYTES];
};

static bool commits_are_its_work(const struct worker *worker)
{
    /* Such a donor locks its own log until the copy has ended. */
    bool donates = worker->probed.galera.copy_blocks && worker->probed.galera.local_state == WSREP_DONOR;

    return worker->has_probed && !worker->probed.read_only && worker->permit.writable != WRITABLE_NO &&
           !worker->permit.fencing && !donates;
}

/* How long the log has owed an answer, and not for the reason that commits wait for an acknowledgement: the
 * second one that does holds the log (tried). */
static uint64_t log_late_us(const struct worker *worker, uint64_t now_us)
{
    const struct worker_health *health = worker->health;

    if (health->log_resends_ack || health->log_asked_us == 0)
        return 0;
    return timeout_late_us(
        health->waited_us > health->log_asked_us ? health->waited_us : health->log_asked_us, now_us);
}

/* The reason that the diagnosis connection has found for what is late since `since_us`. Where there is room
 * again and the server does not look, another node may take over at once; without one, a restart helps: no
 * full disk. */
static void take_hang_reason(const struct worker *worker, uint64_t since_us, uint64_t now_us,
                             struct hang *out)
{
    const struct worker_health *health = worker->health;
    const struct diagnosis *diagnosis = &health->diagnosis;

    out->silent_us = timeout_late_us(since_us, now_us);
    if (health->diagnosed_us < since_us || health->diagnosed_us == 0)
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
    const struct worker_health *health = worker->health;
    uint64_t still_us = timeout_late_us(health->log_grew_us, now_us);

    if (health->log_grew_us < health->log_asked_us || health->hung_us >= health->log_asked_us ||
        log_us >= TIMEOUT_FACTOR_WITH_GROWTH * probe_timeout_us(worker))
        return log_us;
    return still_us < log_us ? still_us : log_us;
}

/* What is late since `since_us` waits for room on a full disk, for certain: waiting does not help. */
static bool waits_for_room(const struct worker *worker, uint64_t since_us, uint64_t now_us)
{
    const struct worker_health *health = worker->health;

    return since_us && health->diagnosed_us >= since_us &&
           health->diagnosis.kind == MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL && !health->diagnosis.has_room &&
           timeout_late_us(since_us, now_us) >= standstill_timeout_us(worker);
}

/* A disk that others keep busy answers late, but it answers. */
static uint64_t probe_allowed_us(const struct worker *worker, uint64_t now_us)
{
    bool at_work = worker->health->still.moved_us &&
                   now_us < worker->health->still.moved_us + standstill_timeout_us(worker);

    return at_work ? probe_timeout_us(worker) / 2 * 3 : probe_timeout_us(worker);
}

/* Whether it hangs at this moment. */
static bool server_hangs(const struct worker *worker, uint64_t now_us, struct hang *out)
{
    const struct worker_health *health = worker->health;
    uint64_t probe_late_us = timeout_late_us(health->unanswered_us, now_us),
             log_us = log_late_us(worker, now_us);
    const char *refusal;

    *out = (struct hang){.kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE};
    if (probe_late_us >= probe_allowed_us(worker, now_us) || (probe_late_us && health->stands_still) ||
        waits_for_room(worker, health->unanswered_us, now_us)) {
        snprintf(out->text, sizeof out->text, "it has not responded to a %s for %llu ms%s",
                 health->probe_writes ? "write" : "query", (unsigned long long)probe_late_us / 1000,
                 standstill_words[health->stands_still]);
        out->of_probe = true;
        take_hang_reason(worker, health->unanswered_us, now_us, out);
        return true;
    }
    if (!commits_are_its_work(worker))
        return false;
    if (log_us >= probe_timeout_us(worker) ||
        (log_us && waits_for_room(worker, health->log_asked_us, now_us))) {
        snprintf(out->text, sizeof out->text, "commits have been waiting for its binary log for %llu ms",
                 (unsigned long long)log_us / 1000);
        take_hang_reason(worker, health->log_asked_us, now_us, out);
        if (out->kind == MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL ||
            log_still_us(worker, log_us, now_us) >= TIMEOUT_FACTOR * probe_timeout_us(worker))
            return true;
    }
    if (health->log_answer == LOG_IS_OFF) {
        snprintf(out->text, sizeof out->text,
                 "its binary log is off until the next restart, although log_bin is on: commits made since "
                 "exist only on this server, and a failover loses them; see its error log");
        return true;
    }
    if (health->log_answer == LOG_REFUSES) {
        out->kind = MHA__DB_TROUBLE__DB_TROUBLE_READ_ONLY_FILES;
        snprintf(out->text, sizeof out->text,
                 "its binary log is missing data that the server counts as written: SHOW BINLOG EVENTS fails "
                 "at the end of the log; see the server's error log");
        return true;
    }
    refusal = worker_write_refusal(worker, &out->kind);
    if (refusal) {
        snprintf(out->text, sizeof out->text, "writes are refused: %s", refusal);
        return true;
    }
    return false;
}

/* Seldom, because it reads a file for each thread. */
static void note_blocked(struct worker *worker, const struct hang *hang, uint64_t now_us)
{
    struct worker_health *health = worker->health;

    if (!hang->of_probe || health->stands_still) {
        health->blocked = false;
    } else if (now_us >= health->threads_seen_us + probe_timeout_us(worker)) {
        health->threads_seen_us = now_us;
        health->blocked = standstill_is_awake(worker->server.pid, worker->settings.kind->has_children);
    }
}

void worker_judge_health(struct worker *worker)
{
    struct worker_health *health = worker->health;
    uint64_t now_us = clock_now_us();
    enum hang_verdict verdict;
    struct hang hang;

    worker_expect_answer(worker);
    if (worker->server.pidfd < 0 || (!worker->has_probed && health->unanswered_us == 0))
        return;
    if (server_hangs(worker, now_us, &hang)) {
        note_blocked(worker, &hang, now_us);
        health->hung_us = now_us;
        health->hung_kind = hang.kind;
        health->silent_us = hang.silent_us;
        health->answers_again = false;
        snprintf(health->hung_text, sizeof health->hung_text, "%s", hang.text);
        worker_set_state(worker, MHA__DB_STATE__DB_HUNG, hang.text);
        return;
    }
    verdict = timeout_judge_hang(worker->state, health->unanswered_us, health->hung_us, now_us,
                                 probe_timeout_us(worker));
    if (verdict == HANG_UNCHANGED)
        return;
    if (verdict == HANG_SETTLES) {
        char text[PROBE_TEXT_BYTES];
        snprintf(text, sizeof text,
                 "it hung, and has now been responding for %llu ms; it counts as up after %llu ms",
                 (unsigned long long)(now_us - health->hung_us) / 1000,
                 (unsigned long long)timeout_again_us(probe_timeout_us(worker)) / 1000);
        health->answers_again = true;
        worker_set_state(worker, MHA__DB_STATE__DB_HUNG, text);
        return;
    }
    worker_set_state(worker, MHA__DB_STATE__DB_UP, "");
    worker_judge_trouble(worker, now_us, hang.text);
}

const char *worker_hang_text(const struct worker *worker)
{
    return worker->health->hung_text;
}

void worker_report_hang(const struct worker *worker, Mha__DbObservation *out)
{
    const struct worker_health *health = worker->health;

    if (worker->state != MHA__DB_STATE__DB_HUNG)
        return;
    out->trouble_kind = health->hung_kind;
    if (health->silent_us) {
        out->silent_ms = health->silent_us / 1000 + 1;
        out->answers_again = health->answers_again;
        out->blocked = health->blocked;
    }
}

/* ---- diagnoses ---- */

static void diagnose_job(void *context)
{
    struct worker *worker = context;
    struct worker_health *health = worker->health;
    struct error ignored;

    health->diagnosis_found = (struct diagnosis){.kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE};
    health->diagnose_code = worker->kind->diagnose(worker->adapter, &health->diagnosis_found, &ignored);
}

/* From the last diagnosis to the one that has just been found. */
static void note_log_growth(struct worker *worker)
{
    struct worker_health *health = worker->health;
    uint64_t before = health->diagnosis.log_bytes, bytes = health->diagnosis_found.log_bytes;
    uint64_t passed_us = health->diagnosis_began_us - health->diagnosed_us;

    if (!health->log_resends_ack && health->log_asked_us && health->diagnosed_us >= health->log_asked_us &&
        before && bytes > before && (bytes - before) * 1000000 >= passed_us * GROWTH_BYTES_PER_S)
        health->log_grew_us = health->diagnosis_began_us;
}

static bool server_owes_answer(const struct worker *worker)
{
    const struct worker_health *health = worker->health;

    return health->unanswered_us || (health->log_asked_us && !health->log_resends_ack);
}

void worker_prepare_diagnosis(struct worker *worker)
{
    struct worker_health *health = worker->health;

    if (!worker->kind->diagnose || task_busy(&health->diagnose_task))
        return;
    health->diagnosis_began_us = clock_now_us();
    task_run(&health->diagnose_task, diagnose_job, worker);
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
    struct worker_health *health = worker->health;

    if (health->diagnose_code == ERR_OK) {
        note_log_growth(worker);
        health->diagnosed_us = health->diagnosis_began_us;
        health->diagnosis = health->diagnosis_found;
    }
    if (server_owes_answer(worker))
        worker_judge_health(worker);
}

bool worker_knows_disks(const struct worker *worker)
{
    return worker->health->diagnosis.disks[0] != 0;
}

/* ---- the log's end ---- */

static void log_job(void *context)
{
    struct worker *worker = context;
    struct worker_health *health = worker->health;

    health->log_code =
        health->log_resends_ack
            ? worker->kind->resend_ack(worker->adapter, &health->log_error)
            : worker->kind->ask_log(worker->adapter, &health->log_job_answer, &health->log_error);
}

static void on_log_done(void *context)
{
    struct worker *worker = context;
    struct worker_health *health = worker->health;
    bool ack_resent = health->log_resends_ack;

    health->log_asked_us = 0;
    health->log_resends_ack = false;
    if (ack_resent && health->log_code != ERR_OK) {
        health->ack_resent = false; /* again, after the next probe */
        if (health->log_code != ERR_BUSY)
            log_info("%s", health->log_error.text);
    }
    if (!ack_resent && health->log_code == ERR_OK)
        health->log_answer = health->log_job_answer;
    worker_expect_answer(worker);
    if (worker->state == MHA__DB_STATE__DB_HUNG || health->log_answer != LOG_HOLDS_ALL)
        worker_judge_health(worker);
}

static void run_log_job(struct worker *worker, bool resends_ack)
{
    struct worker_health *health = worker->health;

    health->log_resends_ack = resends_ack;
    health->log_began_us = health->log_asked_us = clock_now_us();
    task_run(&health->log_task, log_job, worker);
    worker_expect_answer(worker);
}

/* A receiver that began, or broke off and began again, has told its source nothing of what is held already.
 */
static bool wants_to_resend_ack(struct worker *worker, uint64_t now_us)
{
    struct worker_health *health = worker->health;
    const struct probe_result *probed = &worker->probed;

    if (!probed->acknowledging || probed->acknowledgements_sent < health->last_acknowledgements_sent ||
        strcmp(probed->relay_log, health->last_relay_log) != 0)
        health->ack_resent = false;
    health->last_acknowledgements_sent = probed->acknowledgements_sent;
    memcpy(health->last_relay_log, probed->relay_log, sizeof health->last_relay_log);
    return worker->kind->resend_ack && worker->probed.acknowledging && !health->ack_resent &&
           now_us >= health->log_began_us + RESEND_ACK_AGAIN_US;
}

void worker_ask_log(struct worker *worker)
{
    struct worker_health *health = worker->health;
    uint64_t now_us = clock_now_us();

    if (worker->probed.waiting_commits && !worker->settings.kind->galera) /* Galera's do not hold the log */
        health->waited_us = now_us;
    if (task_busy(&health->log_task) || worker->permit.fencing)
        return;
    if (wants_to_resend_ack(worker, now_us)) {
        /* what was received before this moment is acknowledged again; what comes later is asked for */
        health->ack_resent = true;
        run_log_job(worker, true);
    } else if (!commits_are_its_work(worker)) {
        health->log_answer = LOG_HOLDS_ALL;
    } else if (worker->kind->ask_log &&
               now_us >= health->log_began_us + MS_TO_US(worker->settings.probe_interval_ms)) {
        run_log_job(worker, false);
    }
}

void worker_resend_ack(struct worker *worker)
{
    worker->health->ack_resent = false;
}

bool worker_log_is_off(const struct worker *worker)
{
    return worker->health->log_answer == LOG_IS_OFF;
}

uint64_t worker_log_asked_us(const struct worker *worker)
{
    return worker->health->log_asked_us;
}

bool worker_log_answered_after(const struct worker *worker, uint64_t at_us)
{
    const struct worker_health *health = worker->health;

    return health->log_asked_us == 0 && health->log_began_us > at_us && health->log_code == ERR_OK &&
           !health->log_resends_ack;
}

/* ---- start, end of a server ---- */

void worker_forget_health(struct worker *worker)
{
    struct worker_health *health = worker->health;

    health->hung_us = health->diagnosed_us = health->took_us = 0;
    health->ack_resent = false;
    health->log_answer = LOG_HOLDS_ALL;
}

bool worker_health_start(struct worker *worker, void (*answer_is_late)(void *worker))
{
    struct worker_health *health = worker->health = calloc(1, sizeof *health);

    if (!health)
        return false;
    health->timer = timer_new(worker->base, answer_is_late, worker);
    return health->timer && task_start(&health->log_task, "dbw-log", worker->base, on_log_done, worker) &&
           task_start(&health->diagnose_task, "dbw-diagnose", worker->base, on_diagnose_done, worker);
}
