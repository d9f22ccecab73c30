#include "client/ctl/job_warden.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/descendants.h"
#include "common/base/run.h"

#define LOOK_MS 200
#define LOOK_NOW SIGUSR1

struct warden_board {
    const char *const *argv;
    int in;
    pid_t parent;
    /* mhactl's */
    atomic_uint_fast64_t until_us;
    atomic_bool terminate;
    /* The warden's, which mhactl reads once that has ended. */
    pid_t command; /* 0: none, or it has been reaped */
    enum warden_outcome outcome;
    char how[256];
};

/* ---- in the warden ---- */

static void await_news(void)
{
    sigset_t news;

    sigemptyset(&news);
    sigaddset(&news, SIGCHLD);
    sigaddset(&news, LOOK_NOW);
    sigtimedwait(&news, NULL, &(struct timespec){.tv_nsec = LOOK_MS * 1000000});
}

static bool has_ended(const struct child *command)
{
    siginfo_t info = {0};

    return waitid(P_PID, (id_t)command->pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid;
}

/* Returns whether the rest of its processes have had SIGTERM, and may use their time. */
static bool watch_command(struct warden_board *board, const struct child *command)
{
    bool terminated = false;

    for (; !has_ended(command); await_news()) {
        if (getppid() != board->parent || clock_now_us() >= atomic_load(&board->until_us))
            return false;
        if (!terminated && (terminated = atomic_load(&board->terminate)))
            child_terminate(command);
        descendants_reap(command->pid);
    }
    return terminated;
}

/* All signals stay blocked: what is sent to all processes of mhactl's unit must not end it first. */
static bool keep_watch(void *context)
{
    struct warden_board *board = context;
    const struct run_order order = {.argv = board->argv, .in = board->in, .dies_with_parent = true};
    struct error err;
    struct run run;
    bool has_grace;

    prctl(PR_SET_PDEATHSIG, LOOK_NOW);
    prctl(PR_SET_NAME, "job-warden");
    setsid();
    signal(SIGCHLD, SIG_DFL);
    if ((descendants_adopt()
             ? run_start(&run, &order, &err)
             : error_set(&err, ERR_IO, "it cannot be watched: %s", strerror(errno))) != ERR_OK) {
        snprintf(board->how, sizeof board->how, "%.255s", err.text);
        board->outcome = WARDEN_NOT_STARTED;
        return false;
    }
    board->command = run.child.pid;
    has_grace = watch_command(board, &run.child);
    if (!has_grace)
        child_kill(&run.child); /* its group, before that number can be another's */
    board->command = 0;
    run_finish(&run);
    run_stop(&run);
    snprintf(board->how, sizeof board->how, "%s", run.result.how);
    board->outcome = run.result.status == 0 ? WARDEN_SUCCEEDED : WARDEN_FAILED;
    descendants_end(has_grace ? atomic_load(&board->until_us) : 0);
    return true;
}

/* ---- in mhactl ---- */

enum error_code job_warden_start(struct job_warden *warden, const char *const *argv, int in,
                                 uint64_t until_us, struct error *err)
{
    struct warden_board *board =
        mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    sigset_t all, before;
    enum error_code code;

    if (board == MAP_FAILED)
        return error_set(err, ERR_IO, "it cannot be watched: %s", strerror(errno));
    *board = (struct warden_board){.argv = argv,
                                   .in = in,
                                   .parent = getpid(),
                                   .until_us = until_us,
                                   .outcome = WARDEN_FAILED,
                                   .how = "was ended, as its warden was killed"};
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before); /* the copy has our handlers, which would tell our loop */
    code = child_fork(&warden->child, argv[0], in, keep_watch, board, err);
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (code == ERR_OK)
        warden->board = board;
    else
        munmap(board, sizeof *board);
    return code;
}

void job_warden_extend(struct job_warden *warden, uint64_t until_us)
{
    atomic_store(&warden->board->until_us, until_us);
}

void job_warden_terminate(struct job_warden *warden, uint64_t until_us)
{
    atomic_store(&warden->board->until_us, until_us);
    atomic_store(&warden->board->terminate, true);
    kill(warden->child.pid, LOOK_NOW);
}

enum warden_outcome job_warden_end(struct job_warden *warden, char *how, size_t size)
{
    struct warden_board *board = warden->board;
    enum warden_outcome outcome;

    job_warden_terminate(warden, 0);
    while (waitpid(warden->child.pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    child_leave(&warden->child);
    if (board->command) /* the warden was killed, and the command's first process with it */
        kill(-board->command, SIGKILL);
    snprintf(how, size, "%s", board->how);
    outcome = board->outcome;
    munmap(board, sizeof *board);
    warden->board = NULL;
    return outcome;
}
