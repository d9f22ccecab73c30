/* How long a late response is waited for, and whether the server is busy meanwhile. */
#include "common/base/clock.h"
#include "dbworker/timeouts.h"
#include "dbworker/worker.h"

/* Later than that a timer of ours is for no reason but that the program was stopped, or had no processor. */
#define OWN_STANDSTILL_US 50000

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
    uint64_t stood_us = timer_late_us(worker->diagnose_timer, now_us);

    if (stood_us < OWN_STANDSTILL_US)
        return;
    shorten_wait(&worker->unanswered_us, stood_us, now_us);
    shorten_wait(&worker->log_asked_us, stood_us, now_us);
    shorten_wait(&worker->log_grew_us, stood_us, now_us);
    shorten_wait(&worker->waited_us, stood_us, now_us);
}

void worker_expect_answer(struct worker *worker)
{
    uint64_t now_us = clock_now_us(), probe_late_us, log_us;

    forgive_own_standstill(worker, now_us);
    probe_late_us = next_diagnosis_us(worker, worker->unanswered_us, now_us);
    log_us = next_diagnosis_us(worker, worker->log_resends_ack ? 0 : worker->log_asked_us, now_us);
    if (log_us < probe_late_us)
        probe_late_us = log_us;
    if (worker->unanswered_us && worker->stands_still && worker->state != MHA__DB_STATE__DB_HUNG)
        probe_late_us = now_us;
    timer_set(worker->diagnose_timer, probe_late_us == UINT64_MAX ? 0 : probe_late_us);
}

void worker_see_standstill(struct worker *worker)
{
    if (worker->unanswered_us == 0 || worker->stands_still ||
        worker->settings.standstill_timeout_ms >= worker->settings.probe_timeout_ms)
        return;
    worker->stands_still = standstill_sample(
        &worker->still, worker->server.pid, worker->settings.kind->has_children, worker->diagnosis.disks,
        clock_now_us(), MS_TO_US(worker->settings.standstill_timeout_ms));
    if (worker->stands_still)
        worker_expect_answer(worker);
}
