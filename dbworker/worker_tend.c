/* What is looked after now and then, on a thread of its own: nothing else waits for it.
 *
 * While the server is up, whether replicas can read its log (adapter.h: tend). While it is down, whether it
 * is known why it cannot start. */
#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/worker.h"

#define TEND_INTERVAL_US 5000000u
#define TEND_DOWN_INTERVAL_US 1000000u

static void tend_job(void *context)
{
    struct worker *worker = context;

    worker->tend_error = (struct error){0};
    worker->lost_log[0] = '\0';
    if (worker->tend_down)
        server_process_lost_log(worker->settings.socket, worker->lost_log, sizeof worker->lost_log);
    else if (worker->kind->tend)
        worker->kind->tend(worker->adapter, &worker->tend_error);
}

static void on_tend_timer(void *arg)
{
    struct worker *worker = arg;

    worker->tend_again = false;
    worker->tend_down = worker->state == MHA__DB_STATE__DB_DOWN;
    task_run(&worker->tend_task, tend_job, worker);
}

static void on_tend_done(void *context)
{
    struct worker *worker = context;
    bool down = worker->state == MHA__DB_STATE__DB_DOWN, known = worker->cannot_start[0] != '\0';
    uint64_t interval_us = down ? TEND_DOWN_INTERVAL_US : TEND_INTERVAL_US;

    if (worker->tend_error.code != ERR_OK)
        log_debug("%s", worker->tend_error.text);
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
    timer_set(worker->tend_timer, clock_now_us() + (worker->tend_again ? 0 : interval_us));
}

void worker_learn_disks(struct worker *worker)
{
    if (!worker->kind->tend_learns_disks || worker->diagnosis.disks[0])
        return;
    if (task_busy(&worker->tend_task))
        worker->tend_again = true;
    else
        timer_set(worker->tend_timer, clock_now_us());
}

bool worker_tend_start(struct worker *worker)
{
    worker->tend_timer = timer_new(worker->base, on_tend_timer, worker);
    if (!worker->tend_timer ||
        !task_start(&worker->tend_task, "dbw-tend", worker->base, on_tend_done, worker))
        return false;
    timer_set(worker->tend_timer, clock_now_us() + TEND_DOWN_INTERVAL_US);
    return true;
}
