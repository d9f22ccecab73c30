/* How long a late response is waited for, and whether the server is busy meanwhile. */
#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/timeouts.h"
#include "dbworker/worker_health.h"

/* Later than that a timer of ours is for no reason but that the program was stopped, or had no processor. */
#define OWN_STANDSTILL_US 50000
/* Quicker ones are not worth a line. */
#define SLOW_ANSWER_US 20000

static uint64_t next_diagnosis_us(const struct worker *worker, uint64_t since_us, uint64_t now_us)
{
    const struct timeouts timeouts = {.standstill_us = MS_TO_US(worker->settings.standstill_timeout_ms),
                                      .timeout_us = MS_TO_US(worker->settings.probe_timeout_ms)};

    return timeout_next_us(since_us, now_us, &timeouts, MS_TO_US(worker->settings.probe_interval_ms));
}

static void shorten_wait(uint64_t *since_us, uint64_t stood_us, uint64_t now_us)
{
    if (*since_us && *since_us + stood_us <= now_us) /* else it is younger */
        *since_us += stood_us;
}

/* No answer can be missed while this program itself stands still. */
static void forgive_own_standstill(struct worker *worker, uint64_t now_us)
{
    struct worker_health *health = worker->health;
    uint64_t stood_us = timer_late_us(health->timer, now_us);

    if (stood_us < OWN_STANDSTILL_US)
        return;
    shorten_wait(&health->unanswered_us, stood_us, now_us);
    shorten_wait(&health->log_asked_us, stood_us, now_us);
    shorten_wait(&health->log_grew_us, stood_us, now_us);
    shorten_wait(&health->waited_us, stood_us, now_us);
}

void worker_expect_answer(struct worker *worker)
{
    struct worker_health *health = worker->health;
    uint64_t now_us = clock_now_us(), probe_late_us, log_us;

    forgive_own_standstill(worker, now_us);
    probe_late_us = next_diagnosis_us(worker, health->unanswered_us, now_us);
    log_us = next_diagnosis_us(worker, health->log_resends_ack ? 0 : health->log_asked_us, now_us);
    if (log_us < probe_late_us)
        probe_late_us = log_us;
    if (health->unanswered_us && health->stands_still && worker->state != MHA__DB_STATE__DB_HUNG)
        probe_late_us = now_us;
    timer_set(health->timer, probe_late_us == UINT64_MAX ? 0 : probe_late_us);
}

void worker_see_standstill(struct worker *worker)
{
    struct worker_health *health = worker->health;

    if (health->unanswered_us == 0 || health->stands_still ||
        worker->settings.standstill_timeout_ms >= worker->settings.probe_timeout_ms)
        return;
    health->stands_still = standstill_sample(
        &health->still, worker->server.pid, worker->settings.kind->has_children, health->diagnosis.disks,
        clock_now_us(), MS_TO_US(worker->settings.standstill_timeout_ms));
    if (health->stands_still)
        worker_expect_answer(worker);
}

bool worker_probe_begins(struct worker *worker, uint64_t now_us, bool writes)
{
    struct worker_health *health = worker->health;

    health->probe_writes = writes;
    if (health->unanswered_us)
        return false;
    health->unanswered_us = now_us;
    health->stands_still = STANDSTILL_NONE;
    standstill_forget(&health->still);
    worker_expect_answer(worker);
    return true;
}

void worker_forget_probe(struct worker *worker)
{
    worker->health->unanswered_us = 0;
    worker_expect_answer(worker);
}

void worker_probe_answered(struct worker *worker)
{
    struct worker_health *health = worker->health;
    uint64_t now_us = clock_now_us();

    health->took_us = timeout_late_us(health->unanswered_us, now_us);
    if (now_us >= health->unanswered_us + SLOW_ANSWER_US)
        log_debug("a %s completed after %llu us, including a stall of %llu us",
                  health->probe_writes ? "write" : "query",
                  (unsigned long long)(now_us - health->unanswered_us),
                  (unsigned long long)health->still.longest_us);
    /* it hung until this moment, though no timer was just looking */
    if (worker->state == MHA__DB_STATE__DB_HUNG &&
        now_us >= health->unanswered_us + MS_TO_US(worker->settings.standstill_timeout_ms))
        health->hung_us = now_us;
    worker_forget_probe(worker);
}

bool worker_probe_is_unanswered(const struct worker *worker)
{
    return worker->health->unanswered_us != 0;
}

uint64_t worker_late_us(const struct worker *worker)
{
    uint64_t least_us = MS_TO_US(worker->settings.standstill_timeout_ms) / 2;
    uint64_t late_us = timeout_late_us(worker->health->unanswered_us, clock_now_us());

    if (late_us < least_us)
        late_us = worker->health->took_us;
    return late_us < least_us ? 0 : late_us;
}

bool worker_disk_is_stalled(const struct worker *worker)
{
    return worker->health->unanswered_us && worker->health->stands_still == STANDSTILL_DISK;
}
