/* Periodic upkeep, on a thread of its own: nothing else waits for it.
 *
 * While the server is up, whether replicas can read its log (adapter.h: housekeeping). While it is down,
 * whether it is known why it cannot start. */
#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

#define HOUSEKEEPING_INTERVAL_US 5000000u
#define HOUSEKEEPING_DOWN_INTERVAL_US 1000000u

struct worker_housekeeping {
    struct task task;
    struct timer *timer;
    bool again; /* as soon as the running job has ended */
    /* the job's argument and results */
    bool server_is_down;
    struct error error;
    char lost_log[256]; /* why it cannot start; "" */
};

static void housekeeping_job(void *context)
{
    struct worker *worker = context;
    struct worker_housekeeping *housekeeping = worker->housekeeping;

    housekeeping->error = (struct error){0};
    housekeeping->lost_log[0] = '\0';
    if (housekeeping->server_is_down)
        server_process_lost_log(worker->settings.socket, housekeeping->lost_log,
                                sizeof housekeeping->lost_log);
    else if (worker->kind->housekeeping)
        worker->kind->housekeeping(worker->adapter, &housekeeping->error);
}

static void on_housekeeping_timer(void *arg)
{
    struct worker *worker = arg;
    struct worker_housekeeping *housekeeping = worker->housekeeping;

    housekeeping->again = false;
    housekeeping->server_is_down = worker->state == MHA__DB_STATE__DB_DOWN;
    task_run(&housekeeping->task, housekeeping_job, worker);
}

static void on_housekeeping_done(void *context)
{
    struct worker *worker = context;
    struct worker_housekeeping *housekeeping = worker->housekeeping;
    bool down = worker->state == MHA__DB_STATE__DB_DOWN;
    uint64_t interval_us = down ? HOUSEKEEPING_DOWN_INTERVAL_US : HOUSEKEEPING_INTERVAL_US;

    if (housekeeping->error.code != ERR_OK)
        log_debug("%s", housekeeping->error.text);
    if (!down && worker->has_probed && !worker_knows_disks(worker))
        worker_prepare_diagnosis(worker); /* the adapter may have just learnt the disks */
    worker_report_lost_log(worker, down ? housekeeping->lost_log : "");
    timer_set(housekeeping->timer, clock_now_us() + (housekeeping->again ? 0 : interval_us));
}

void worker_learn_disks(struct worker *worker)
{
    struct worker_housekeeping *housekeeping = worker->housekeeping;

    if (!worker->kind->housekeeping_learns_disks || worker_knows_disks(worker))
        return;
    if (task_busy(&housekeeping->task))
        housekeeping->again = true;
    else
        timer_set(housekeeping->timer, clock_now_us());
}

bool worker_housekeeping_start(struct worker *worker)
{
    struct worker_housekeeping *housekeeping = worker->housekeeping = calloc(1, sizeof *housekeeping);

    if (!housekeeping)
        return false;
    housekeeping->timer = timer_new(worker->base, on_housekeeping_timer, worker);
    if (!housekeeping->timer ||
        !task_start(&housekeeping->task, "dbw-tend", worker->base, on_housekeeping_done, worker))
        return false;
    timer_set(housekeeping->timer, clock_now_us() + HOUSEKEEPING_DOWN_INTERVAL_US);
    return true;
}
