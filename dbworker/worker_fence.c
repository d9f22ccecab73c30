/* The lease's end and the fence: read-only and the clients gone in time, or SIGKILL. */
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "dbworker/worker.h"

/* Before version 18, PostgreSQL waits for a client that has connected during the shutdown and says nothing,
 * for a minute. */
#define ENDING_US 2000000

extern char **environ;

static void fence_ended(struct worker *worker, const char *how);

/* ---- the last rung ---- */

static void on_kill_ended(evutil_socket_t fd, short what, void *arg)
{
    struct worker *worker = arg;
    siginfo_t info;

    (void)what;
    memset(&info, 0, sizeof info);
    waitid(P_PIDFD, (id_t)fd, &info, WEXITED | WNOHANG);
    if (info.si_pid == 0)
        return;
    if (info.si_code != CLD_EXITED || info.si_status != 0)
        log_error("the kill command (%s) failed: %s %d", worker->settings.kill,
                  info.si_code == CLD_EXITED ? "exit status" : "signal", info.si_status);
    loop_free_event(&worker->kill_event);
    io_close(&worker->kill_pidfd);
    worker->kill_pid = 0;
}

static void run_kill_command(struct worker *worker)
{
    char *const argv[] = {(char *)"/bin/sh", (char *)"-c", worker->settings.kill, NULL};
    posix_spawnattr_t attributes;
    sigset_t none, defaults;
    int code;

    sigemptyset(&none);
    sigemptyset(&defaults);
    sigaddset(&defaults, SIGPIPE);
    sigaddset(&defaults, SIGINT);
    sigaddset(&defaults, SIGHUP);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes,
                             POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &defaults);
    code = posix_spawn(&worker->kill_pid, "/bin/sh", NULL, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    if (code != 0) {
        log_error("the kill command (%s) cannot be run: %s", worker->settings.kill, strerror(code));
        worker->kill_pid = 0;
        return;
    }
    worker->kill_pidfd = (int)syscall(SYS_pidfd_open, worker->kill_pid, 0);
    if (worker->kill_pidfd < 0)
        return;
    fcntl(worker->kill_pidfd, F_SETFD, FD_CLOEXEC);
    worker->kill_event =
        event_new(worker->base, worker->kill_pidfd, EV_READ | EV_PERSIST, on_kill_ended, worker);
    if (worker->kill_event)
        event_add(worker->kill_event, NULL);
}

/* The gentle rung has failed or has had its time. */
static struct permit_step kill_server(struct worker *worker)
{
    struct permit_step step = permit_kill(&worker->permit, clock_now_us());

    if (step.action == PERMIT_KILLS) {
        log_error("the database is being killed now, and the agent will restart it: %s",
                  worker->fence_code == ERR_OK ? "read-only was not confirmed in time"
                                               : worker->fence_error.text);
        /* Permitted only where the worker and the server share a user; the command is the regular way. This
         * comes first, as the command may end the first process before its children are found. */
        server_process_kill(&worker->server, worker->settings.kind->has_children);
        if (worker->kill_pid > 0) {
            kill(-worker->kill_pid, SIGKILL); /* the command of the last try hangs */
        } else {
            run_kill_command(worker);
        }
        worker_expect_death(worker);
    }
    timer_set(worker->fence_timer, step.at_us);
    return step;
}

/* ---- the ladder ---- */

static void fence_job(void *context)
{
    struct worker *worker = context;

    worker->fence_code =
        worker->kind->fence(worker->adapter, worker->fence_deadline_us, &worker->fence_error);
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
    struct error ignored;

    if (worker->kind->expel(worker->adapter, worker->expelled, sizeof worker->expelled, &ignored) != ERR_OK)
        worker->expelled[0] = '\0';
}

void worker_expel(struct worker *worker)
{
    if (task_busy(&worker->fence_task) || worker->permit.fencing || !worker->kind->expel)
        return;
    worker->fence_job = FENCE_JOB_EXPEL;
    task_run(&worker->fence_task, expel_job, worker);
}

static void log_expelled_sessions(struct worker *worker)
{
    if (worker->expelled[0] == '\0')
        return;
    log_error("the database is read-only: killed sessions that can bypass read_only: %s", worker->expelled);
    snprintf(worker->intruder, sizeof worker->intruder,
             "it is read-only, but was written to; sessions that can bypass read_only are killed, most "
             "recently of %s",
             worker->expelled);
}

void worker_prepare_fence(struct worker *worker)
{
    if (task_busy(&worker->fence_task) || worker->permit.fencing)
        return;
    worker->fence_job = FENCE_JOB_PREPARE;
    worker->prepared_us = clock_now_us();
    task_run(&worker->fence_task, prepare_fence_job, worker);
}

static void run_fence_job(struct worker *worker)
{
    if (task_busy(&worker->fence_task))
        return; /* its end starts it */
    worker->fence_job = FENCE_JOB_FENCE;
    worker->fence_job_number = worker->permit.fence_number;
    worker->fence_code = ERR_OK;
    task_run(&worker->fence_task, fence_job, worker);
}

static void on_fence_done(void *context)
{
    struct worker *worker = context;

    if (worker->fence_job == FENCE_JOB_EXPEL)
        log_expelled_sessions(worker);
    if (!worker->permit.fencing)
        return;
    if (worker->fence_job != FENCE_JOB_FENCE || worker->fence_job_number != worker->permit.fence_number) {
        /* it was busy with something else */
        run_fence_job(worker);
        return;
    }
    if (worker->fence_code == ERR_OK && worker->log_answer == LOG_IS_OFF)
        worker->fence_code = error_set(&worker->fence_error, ERR_REFUSED, "%s", worker->hung_text);
    if (worker->fence_code != ERR_OK) {
        kill_server(worker);
        return;
    }
    if (worker->settings.kind->closes_by_stopping && server_process_is_dead(&worker->server)) {
        worker_server_gone(worker);
        return;
    }
    permit_closed(&worker->permit, worker->server.incarnation, clock_now_us());
    worker->probed.read_only = true;
    worker_note_open(worker, 0);
    fence_ended(worker, "read-only, no client sessions left");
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
    step = kill_server(worker);
    /* and the other way goes on beside it: whichever is first */
    if (!task_busy(&worker->fence_task)) {
        worker->fence_deadline_us = step.gentle_until_us;
        run_fence_job(worker);
    }
}

void worker_keep_pause_note(struct worker *worker)
{
    pause_note_set(&worker->note, worker->permit.pause_epoch, worker->permit.pause_deadline_us);
}

/* write_permit.c has put an end to it. */
static void fence_ended(struct worker *worker, const char *how)
{
    uint64_t now_us = clock_now_us(), took_us = now_us - worker->permit.fence_began_us;

    timer_set(worker->fence_timer, 0);
    worker_keep_pause_note(worker);
    worker->kind->refuse(worker->adapter, CONN_OPS, false);
    log_notice("fenced in %llu.%03llu ms: %s", (unsigned long long)took_us / 1000,
               (unsigned long long)took_us % 1000, how);
    worker_report(worker, now_us);
    worker_judge(worker);
    if (worker->state != MHA__DB_STATE__DB_DOWN)
        worker->probe_again = true;
}

static void begin_fence(struct worker *worker, const struct permit_step *step, bool gently)
{
    snprintf(worker->fence_reason, sizeof worker->fence_reason, "%s", step->reason);
    log_notice("the database is fenced: %s", worker->fence_reason);
    worker->fence_code = ERR_OK;
    worker->fence_deadline_us = step->at_us;
    worker_stop_operation(worker, STOP_FENCE);
    worker->kind->refuse(worker->adapter, CONN_OPS, true);
    if (!worker_locate(worker)) {
        worker_server_gone(worker);
        return;
    }
    if (!gently)
        worker->fence_code = error_set(&worker->fence_error, ERR_REFUSED, "%s", step->reason);
    /* A shutdown begins with a write to the pid file, which would block where no signal can end it. */
    else if (worker->settings.kind->closes_by_stopping && worker->unanswered_us &&
             worker->stands_still == STANDSTILL_DISK)
        worker->fence_code =
            error_set(&worker->fence_error, ERR_IO, "it cannot shut down while its disk is stalled");
    if (worker->fence_code != ERR_OK) {
        kill_server(worker);
        return;
    }
    timer_set(worker->fence_timer, step->at_us);
    run_fence_job(worker);
}

/* ---- who may write ---- */

static void carry_out_permit_step(struct worker *worker, const struct permit_step *step)
{
    uint64_t id = worker->fence_asked;

    switch (step->action) {
    case PERMIT_WAITS:
        timer_set(worker->lease_timer, step->at_us);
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
        worker->fence_asked = 0;
        worker_answer_error(worker, id,
                            "it refuses the agent's account, and was already killed once for that");
        break;
    case PERMIT_SPARES_FOREIGN:
        worker->fence_asked = 0;
        worker_answer_error(
            worker, id,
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

    if (id) {
        /* the agent asks for one at a time: again only once it has given the last one up */
        worker_answer_error(worker, worker->fence_asked, "superseded by a newer request");
        worker->fence_asked = id;
    }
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

    atomic_store(&worker->call.writable_until_us, worker->permit.writable_until_us);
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
        !worker->permit.fencing && !worker_stops_server(worker) && worker->kill_pid == 0)
        run_kill_command(worker);
    worker_forget_server(worker);
    worker_judge(worker);
    worker_report(worker, clock_now_us());
    timer_set(worker->probe_timer, clock_now_us() + WORKER_DOWN_INTERVAL_US);
}

void worker_server_ends(struct worker *worker)
{
    worker_server_gone(worker);
    if (worker->remains.pidfd >= 0)
        worker->kill_remains_us = clock_now_us() + ENDING_US;
}

void worker_hasten_end(struct worker *worker, uint64_t now_us)
{
    if (worker->kill_remains_us == 0 || now_us < worker->kill_remains_us || worker->kill_pid > 0)
        return;
    log_warning("the database is being killed now: it was asked to stop and has not exited");
    worker->kill_remains_us = now_us + ENDING_US;
    run_kill_command(worker);
}

bool worker_fence_start(struct worker *worker)
{
    worker->fence_timer = timer_new(worker->base, on_fence_timer, worker);
    return worker->fence_timer && worker_server_start(worker, worker_server_gone) &&
           task_start(&worker->fence_task, "dbw-fence", worker->base, on_fence_done, worker);
}
