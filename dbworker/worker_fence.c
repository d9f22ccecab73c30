/* The lease's end and the fence: read-only and the clients gone in time, or SIGKILL. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/pause_note.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

/* Before version 18, PostgreSQL waits for a client that has connected during the shutdown and says nothing,
 * for a minute. */
#define ENDING_US 2000000
/* The fence's connection is tried so often, so that it is there when it is needed. */
#define PREPARE_INTERVAL_US 5000000

/* What the fence's thread is busy with. */
enum fence_job { FENCE_JOB_PREPARE, FENCE_JOB_FENCE, FENCE_JOB_EXPEL };

struct worker_fence {
    struct timer *lease_timer;
    struct pause_note note;
    struct timer *timer; /* of the ladder */
    char reason[128];
    uint64_t prepared_us;
    uint64_t kill_remains_us; /* it was stopped: when it is killed if it is still there; 0: never */
    struct task task;
    enum fence_job job;
    unsigned job_number;  /* of the fence that the job under way, or the last, is for */
    uint64_t deadline_us; /* when SIGKILL takes over */
    enum error_code code; /* why the gentle rung has failed; ERR_OK: it has not, so far */
    struct error error;
    /* The thread's while a job runs, and that may outlast its deadline and its fence. */
    struct {
        uint64_t deadline_us;
        enum error_code code;
        struct error error;
        char expelled[PROBE_TEXT_BYTES];
    } call;
};

static void fence_ended(struct worker *worker, const char *how);

/* ---- the last rung ---- */

/* The gentle rung has failed or has had its time. */
static struct permit_step kill_server(struct worker *worker)
{
    struct worker_fence *fence = worker->fence;
    struct permit_step step = permit_kill(&worker->permit, clock_now_us());

    if (step.action == PERMIT_KILLS) {
        log_error("the database is being killed now, and the agent will restart it: %s",
                  fence->code == ERR_OK ? "read-only was not confirmed in time" : fence->error.text);
        /* Permitted only where the worker and the server share a user; the command is the regular way. This
         * comes first, as the command may end the first process before its children are found. */
        server_process_kill(&worker->server, worker->settings.kind->has_children);
        if (worker_kill_command_runs(worker))
            worker_end_kill_command(worker); /* the command of the last try hangs */
        else
            worker_run_kill_command(worker);
        worker_expect_death(worker);
    }
    timer_set(fence->timer, step.at_us);
    return step;
}

/* ---- the ladder ---- */

static void fence_job(void *context)
{
    struct worker *worker = context;
    struct worker_fence *fence = worker->fence;

    fence->call.code = worker->kind->fence(worker->adapter, fence->call.deadline_us, &fence->call.error);
}

static void prepare_fence_job(void *context)
{
    struct worker *worker = context;
    struct error ignored;

    worker->kind->prepare_fence(worker->adapter,
                                &ignored); /* not to be had now: the fence connects by itself, or kills */
}

static void expel_job(void *context)
{
    struct worker *worker = context;
    struct worker_fence *fence = worker->fence;
    struct error ignored;

    if (worker->kind->expel(worker->adapter, fence->call.expelled, sizeof fence->call.expelled, &ignored) !=
        ERR_OK)
        fence->call.expelled[0] = '\0';
}

void worker_expel(struct worker *worker)
{
    struct worker_fence *fence = worker->fence;

    if (task_busy(&fence->task) || worker->permit.fencing || !worker->kind->expel)
        return;
    fence->job = FENCE_JOB_EXPEL;
    task_run(&fence->task, expel_job, worker);
}

bool worker_fence_needs_preparing(const struct worker *worker, uint64_t at_us)
{
    return at_us >= worker->fence->prepared_us + PREPARE_INTERVAL_US;
}

void worker_prepare_fence(struct worker *worker)
{
    struct worker_fence *fence = worker->fence;

    if (task_busy(&fence->task) || worker->permit.fencing || worker->settings.kind->queue_only)
        return;
    fence->job = FENCE_JOB_PREPARE;
    fence->prepared_us = clock_now_us();
    task_run(&fence->task, prepare_fence_job, worker);
}

static void run_fence_job(struct worker *worker)
{
    struct worker_fence *fence = worker->fence;

    if (task_busy(&fence->task))
        return; /* its end starts it */
    fence->job = FENCE_JOB_FENCE;
    fence->job_number = worker->permit.fence_number;
    fence->code = ERR_OK;
    fence->call.deadline_us = fence->deadline_us;
    task_run(&fence->task, fence_job, worker);
}

static void note_closed(struct worker *worker, const char *how)
{
    permit_closed(&worker->permit, worker->server.incarnation, clock_now_us());
    worker->probed.read_only = true;
    worker_note_open(worker, 0);
    fence_ended(worker, how);
}

static void on_fence_done(void *context)
{
    struct worker *worker = context;
    struct worker_fence *fence = worker->fence;

    if (fence->job == FENCE_JOB_EXPEL)
        worker_note_expelled(worker, fence->call.expelled);
    if (!worker->permit.fencing)
        return;
    if (fence->job != FENCE_JOB_FENCE || fence->job_number != worker->permit.fence_number) {
        /* it was busy with something else */
        run_fence_job(worker);
        return;
    }
    fence->code = fence->call.code;
    fence->error = fence->call.error;
    if (fence->code == ERR_OK && worker_log_is_off(worker))
        fence->code = error_set(&fence->error, ERR_REFUSED, "%s", worker_hang_text(worker));
    if (fence->code != ERR_OK) {
        kill_server(worker);
        return;
    }
    if (worker->settings.kind->closes_by_stopping && server_process_is_dead(&worker->server)) {
        worker_server_gone(worker);
        return;
    }
    note_closed(worker, "read-only, no client sessions left");
}

/* The ladder's time is up, or the killed server is still there. */
static void on_fence_timer(void *arg)
{
    struct worker *worker = arg;
    struct permit_step step;

    if (!worker->permit.fencing)
        return;
    if (!worker_locate(worker)) {
        worker_server_gone(worker);
        return;
    }
    if (worker->settings.kind->queue_only) {
        fence_job(worker);
        note_closed(worker, "this host is not the primary");
        return;
    }
    step = kill_server(worker);
    /* and the other way goes on beside it: whichever is first */
    if (!task_busy(&worker->fence->task)) {
        worker->fence->deadline_us = step.gentle_until_us;
        run_fence_job(worker);
    }
}

void worker_keep_pause_note(struct worker *worker)
{
    pause_note_set(&worker->fence->note, worker->permit.pause_epoch, worker->permit.pause_deadline_us);
}

/* write_permit.c has put an end to it. */
static void fence_ended(struct worker *worker, const char *how)
{
    uint64_t now_us = clock_now_us(), took_us = now_us - worker->permit.fence_began_us;

    timer_set(worker->fence->timer, 0);
    worker_keep_pause_note(worker);
    worker->kind->refuse(worker->adapter, CONN_OPS, false);
    log_notice("fenced in %llu.%03llu ms: %s", (unsigned long long)took_us / 1000,
               (unsigned long long)took_us % 1000, how);
    worker_report(worker, now_us);
    worker_judge(worker);
    if (worker->state != MHA__DB_STATE__DB_DOWN)
        worker->schedule.again = true;
}

static void begin_fence(struct worker *worker, const struct permit_step *step, bool gently)
{
    struct worker_fence *fence = worker->fence;

    snprintf(fence->reason, sizeof fence->reason, "%s", step->reason);
    log_notice("the database is fenced: %s", fence->reason);
    fence->code = ERR_OK;
    fence->deadline_us = step->at_us;
    worker_stop_operation(worker, STOP_FENCE);
    worker->kind->refuse(worker->adapter, CONN_OPS, true);
    if (!worker_locate(worker)) {
        worker_server_gone(worker);
        return;
    }
    if (worker->settings.kind->queue_only) {
        timer_set(fence->timer, clock_now_us()); /* from the loop: its end judges again */
        return;
    }
    if (!gently)
        fence->code = error_set(&fence->error, ERR_REFUSED, "%s", step->reason);
    /* A shutdown begins with a write to the pid file, which would block where no signal can end it. */
    else if (worker->settings.kind->closes_by_stopping && worker_disk_is_stalled(worker))
        fence->code = error_set(&fence->error, ERR_IO, "it cannot shut down while its disk is stalled");
    if (fence->code != ERR_OK) {
        kill_server(worker);
        return;
    }
    timer_set(fence->timer, step->at_us);
    run_fence_job(worker);
}

/* ---- who may write ---- */

static void carry_out_permit_step(struct worker *worker, const struct permit_step *step)
{
    switch (step->action) {
    case PERMIT_WAITS:
        timer_set(worker->fence->lease_timer, step->at_us);
        break;
    case PERMIT_FENCES:
        begin_fence(worker, step, true);
        break;
    case PERMIT_IS_FENCED:
        fence_ended(worker, "the server's process is gone");
        break;
    case PERMIT_SPARES_CLOSED:
        worker_report(worker, clock_now_us());
        break;
    case PERMIT_SPARES_ENDED:
        worker_refuse_fence(worker, "it refuses the agent's account, and was already killed once for that");
        break;
    case PERMIT_SPARES_FOREIGN:
        worker_refuse_fence(
            worker,
            "as far as is known it never belonged to this cluster, so it is neither fenced nor killed");
        break;
    default:
        break;
    }
}

void worker_fence(struct worker *worker, const char *reason, uint64_t id)
{
    struct permit_facts seen = worker_seen(worker);
    struct permit_step step;

    if (id)
        worker_answer_after_fence(worker, id);
    /* It is closed already. It cannot confirm that again, and a kill would spoil its shutdown. */
    if (worker->settings.kind->galera && worker_galera_phase(worker) == MHA__GALERA_PHASE__GALERA_STOPPING &&
        permit_is_fenced(&worker->permit, worker->server.incarnation)) {
        worker_report(worker, clock_now_us());
        return;
    }
    step = permit_fence(&worker->permit, &seen, clock_now_us(), reason && reason[0] ? reason : "on request");
    carry_out_permit_step(worker, &step);
}

void worker_kill(struct worker *worker, const char *reason)
{
    struct permit_facts seen = worker_seen(worker);
    struct permit_step step = permit_fence(&worker->permit, &seen, clock_now_us(), reason);

    if (step.action == PERMIT_FENCES)
        begin_fence(worker, &step, false);
}

/* An opening that an earlier worker made, or that goes on under another epoch. */
static void note_opening(struct worker *worker, uint64_t before)
{
    uint64_t epoch = worker->permit.lease.open_epoch;

    if (epoch == 0 || epoch == before)
        return;
    if (before) {
        log_notice("the writable database moves to epoch %llu", (unsigned long long)epoch);
        return;
    }
    worker_note_open(worker, epoch);
    log_notice("the database is writable in epoch %llu and stays writable", (unsigned long long)epoch);
}

void worker_judge(struct worker *worker)
{
    struct permit_facts seen = worker_seen(worker);
    uint64_t before = worker->permit.lease.open_epoch;
    struct permit_step step = permit_next(&worker->permit, &seen, clock_now_us());

    atomic_store(&worker->ops.call.writable_until_us, worker->permit.writable_until_us);
    note_opening(worker, before);
    carry_out_permit_step(worker, &step);
}

void worker_server_gone(struct worker *worker)
{
    struct permit_facts seen = worker_seen(worker);

    /* Where the first process was killed alone, the others go on with their clients, and keep the next server
     * from starting. */
    if (worker->settings.kind->has_children && seen.attached && worker->has_probed &&
        !permit_spares_server(&worker->permit, &seen) && worker->permit.writable != WRITABLE_NO &&
        !worker->permit.fencing && !worker_stops_server(worker) && !worker_kill_command_runs(worker))
        worker_run_kill_command(worker);
    worker_forget_server(worker, worker->fence->reason);
    worker_judge(worker);
    worker_report(worker, clock_now_us());
    timer_set(worker->schedule.timer, clock_now_us() + WORKER_DOWN_INTERVAL_US);
}

void worker_server_ends(struct worker *worker)
{
    worker_server_gone(worker);
    if (worker->remains.pidfd >= 0)
        worker->fence->kill_remains_us = clock_now_us() + ENDING_US;
}

static void hasten_server_end(struct worker *worker, uint64_t now_us)
{
    struct worker_fence *fence = worker->fence;

    if (fence->kill_remains_us == 0 || now_us < fence->kill_remains_us || worker_kill_command_runs(worker))
        return;
    log_warning("the database is being killed now: it was asked to stop and has not exited");
    fence->kill_remains_us = now_us + ENDING_US;
    worker_run_kill_command(worker);
}

void worker_kill_remains(struct worker *worker, uint64_t now_us)
{
    if (!worker->fence->kill_remains_us || !server_process_lives(&worker->remains))
        return;
    worker->fence->kill_remains_us = now_us;
    hasten_server_end(worker, now_us);
}

bool worker_watch_remains(struct worker *worker, uint64_t now_us)
{
    if (worker->remains.pidfd < 0)
        return false;
    if (server_process_lives(&worker->remains)) {
        hasten_server_end(worker, now_us);
        return true;
    }
    worker->fence->kill_remains_us = 0;
    log_info("what was left of the server's process is gone");
    server_process_detach(&worker->remains);
    worker_report(worker, now_us);
    return false;
}

static void take_pause_note(struct worker *worker)
{
    struct worker_fence *fence = worker->fence;

    pause_note_open(&fence->note, worker->settings.lock_path);
    if (fence->note.epoch)
        permit_renew(&worker->permit, clock_now_us(), fence->note.epoch, fence->note.deadline_us, true);
    if (lease_is_paused(&worker->permit.lease, clock_now_us()))
        log_notice("the cluster is paused: the lease of epoch %llu lasts another %llu ms",
                   (unsigned long long)fence->note.epoch,
                   (unsigned long long)(fence->note.deadline_us - clock_now_us()) / 1000);
}

bool worker_fence_start(struct worker *worker, void (*lease_ends)(void *worker))
{
    struct worker_fence *fence = worker->fence = calloc(1, sizeof *fence);

    if (!fence)
        return false;
    take_pause_note(worker);
    fence->lease_timer = timer_new(worker->base, lease_ends, worker);
    fence->timer = timer_new(worker->base, on_fence_timer, worker);
    return fence->lease_timer && fence->timer && worker_server_start(worker, worker_server_gone) &&
           task_start(&fence->task, "dbw-fence", worker->base, on_fence_done, worker);
}
