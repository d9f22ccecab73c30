/* Periodic upkeep, on a thread of its own: nothing else waits for it.
 *
 * While the server is up, whether replicas can read its log (adapter.h: housekeeping). While it is down,
 * whether it is known why it cannot start. */
#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/worker.h"

#define HOUSEKEEPING_INTERVAL_US 5000000u
#define HOUSEKEEPING_DOWN_INTERVAL_US 1000000u

static void housekeeping_job(void *context)
{
    struct worker *worker = context;

    worker->housekeeping_error = (struct error){0};
    worker->lost_log[0] = '\0';
    if (worker->housekeep_down)
        server_process_lost_log(worker->settings.socket, worker->lost_log, sizeof worker->lost_log);
    else if (worker->kind->housekeeping)
        worker->kind->housekeeping(worker->adapter, &worker->housekeeping_error);
}

static void on_housekeeping_timer(void *arg)
{
    struct worker *worker = arg;

    worker->housekeeping_again = false;
    worker->housekeep_down = worker->state == MHA__DB_STATE__DB_DOWN;
    task_run(&worker->housekeeping_task, housekeeping_job, worker);
}

static void on_housekeeping_done(void *context)
{
    struct worker *worker = context;
    bool down = worker->state == MHA__DB_STATE__DB_DOWN, known = worker->cannot_start[0] != '\0';
    uint64_t interval_us = down ? HOUSEKEEPING_DOWN_INTERVAL_US : HOUSEKEEPING_INTERVAL_US;

    if (worker->housekeeping_error.code != ERR_OK)
        log_debug("%s", worker->housekeeping_error.text);
    if (!down && worker->has_probed && !worker->diagnosis.disks[0])
        worker_prepare_diagnosis(worker); /* the adapter may have just learnt the disks */
    worker->cannot_start[0] = '\0';
    if (down && worker->lost_log[0])
        snprintf(worker->cannot_start, sizeof worker->cannot_start,
                 "it cannot start because a file of its binary log was removed: %s", worker->lost_log);
    if (worker->cannot_start[0] && !known) {
        log_error("%s", worker->cannot_start);
        worker_report(worker, clock_now_us());
    }
    timer_set(worker->housekeeping_timer, clock_now_us() + (worker->housekeeping_again ? 0 : interval_us));
}

void worker_learn_disks(struct worker *worker)
{
    if (!worker->kind->housekeeping_learns_disks || worker->diagnosis.disks[0])
        return;
    if (task_busy(&worker->housekeeping_task))
        worker->housekeeping_again = true;
    else
        timer_set(worker->housekeeping_timer, clock_now_us());
}

bool worker_housekeeping_start(struct worker *worker)
{
    worker->housekeeping_timer = timer_new(worker->base, on_housekeeping_timer, worker);
    if (!worker->housekeeping_timer ||
        !task_start(&worker->housekeeping_task, "dbw-tend", worker->base, on_housekeeping_done, worker))
        return false;
    timer_set(worker->housekeeping_timer, clock_now_us() + HOUSEKEEPING_DOWN_INTERVAL_US);
    return true;
}
