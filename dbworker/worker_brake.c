/* Puts the delay of commits that the agent asks for in force (agent/cluster/brake.h), and takes it out again.
 *
 * It holds only on an open server under a lease with more than half of its length left. So it ends without a
 * word from the agent, and before a fence at the lease's end would have to wait for delayed commits. A worker
 * begins by releasing what an earlier one may have left, whatever the settings are now. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

/* After a failure; and while it is on, since somebody may set the variables meanwhile. */
#define AGAIN_US 1000000
#define EXIT_WAIT_US 1000000

struct worker_brake {
    struct task task;
    struct timer *timer;
    unsigned wanted_us;             /* by the agent */
    unsigned in_force_us;           /* as last set */
    bool released;                  /* for certain: the server has its own values */
    uint64_t again_us;              /* the same job is not repeated before */
    uint64_t exit_us;               /* the worker waits until then for the release; 0: it is not exiting */
    char trouble[PROBE_TEXT_BYTES]; /* "": none */
    unsigned job_us;                /* the job's argument and results */
    enum error_code code;
    struct error error;
};

static uint64_t brake_holds_until_us(const struct worker *worker)
{
    const struct write_lease *lease = &worker->permit.lease;

    if (worker->agent_fd < 0 || worker->brake->exit_us || lease->paused || worker->permit.fencing ||
        worker->probed.read_only || worker_running(worker) == DB_OP_CLOSE ||
        lease->open_until_us < lease->open_window_us)
        return 0;
    return lease->open_until_us - lease->open_window_us / 2;
}

static bool brake_can_be_set(const struct worker *worker)
{
    return worker->kind->brake && worker->has_probed && worker->state != MHA__DB_STATE__DB_DOWN;
}

static void brake_job(void *context)
{
    struct worker *worker = context;
    struct worker_brake *brake = worker->brake;

    brake->code = worker->kind->brake(worker->adapter, brake->job_us, &brake->error);
}

static void on_brake_done(void *context)
{
    struct worker_brake *brake = ((struct worker *)context)->brake;
    char trouble[sizeof brake->trouble];

    brake->again_us = clock_now_us() + AGAIN_US;
    if (brake->code != ERR_OK) {
        snprintf(trouble, sizeof trouble, "The delay of commits cannot be %s: %.400s",
                 brake->job_us ? "set" : "removed", brake->error.text);
        if (strcmp(trouble, brake->trouble) != 0)
            log_warning("%s", trouble);
        memcpy(brake->trouble, trouble, sizeof trouble);
        return;
    }
    if (brake->job_us && !brake->in_force_us)
        log_notice("writers are slowed: a successor's backlog nears takeover_most_ms");
    else if (!brake->job_us && brake->in_force_us)
        log_notice("writers are no longer slowed");
    brake->trouble[0] = '\0';
    brake->in_force_us = brake->job_us;
    brake->released = brake->job_us == 0;
}

void worker_want_brake(struct worker *worker, unsigned delay_us)
{
    worker->brake->wanted_us = delay_us;
}

void worker_keep_brake(struct worker *worker)
{
    struct worker_brake *brake = worker->brake;
    uint64_t now_us, until_us;
    unsigned delay_us;

    if ((brake->released && !brake->wanted_us) || !brake_can_be_set(worker) || task_busy(&brake->task))
        return;
    now_us = clock_now_us();
    until_us = brake_holds_until_us(worker);
    delay_us = now_us < until_us ? brake->wanted_us : 0;
    if (brake->released && !delay_us)
        return;
    if (delay_us == brake->job_us && now_us < brake->again_us) {
        if (!brake->exit_us)
            timer_set(brake->timer, delay_us && until_us < brake->again_us ? until_us : brake->again_us);
        return;
    }
    brake->released = false;
    brake->job_us = delay_us;
    task_run(&brake->task, brake_job, worker);
}

bool worker_brake_lets_exit(struct worker *worker)
{
    struct worker_brake *brake = worker->brake;

    if (brake->released || !brake_can_be_set(worker))
        return true;
    if (!brake->exit_us) {
        brake->exit_us = clock_now_us() + EXIT_WAIT_US;
        timer_set(brake->timer, brake->exit_us);
    }
    worker_keep_brake(worker);
    return clock_now_us() >= brake->exit_us;
}

void worker_report_brake(struct worker *worker, Mha__DbObservation *out)
{
    if (!brake_can_be_set(worker))
        return;
    out->brake_us = worker->brake->in_force_us;
    out->brake_trouble = worker->brake->trouble;
}

/* It only wakes the loop, each turn of which ends in worker_keep_brake. */
static void on_brake_timer(void *arg)
{
    (void)arg;
}

bool worker_brake_start(struct worker *worker)
{
    struct worker_brake *brake = worker->brake = calloc(1, sizeof *brake);

    if (!brake)
        return false;
    brake->timer = timer_new(worker->base, on_brake_timer, worker);
    return brake->timer && task_start(&brake->task, "dbw-brake", worker->base, on_brake_done, worker);
}
