/* The command database.kill, which the fence runs as its last rung. */
#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "dbworker/worker.h"

extern char **environ;

struct worker_kill_command {
    pid_t pid; /* 0: it does not run */
    int pidfd;
    struct event *event;
};

static void on_kill_ended(evutil_socket_t fd, short what, void *arg)
{
    struct worker *worker = arg;
    struct worker_kill_command *command = worker->kill_command;
    siginfo_t info;

    (void)what;
    memset(&info, 0, sizeof info);
    waitid(P_PIDFD, (id_t)fd, &info, WEXITED | WNOHANG);
    if (info.si_pid == 0)
        return;
    if (info.si_code != CLD_EXITED || info.si_status != 0)
        log_error("the kill command (%s) failed: %s %d", worker->settings.kill,
                  info.si_code == CLD_EXITED ? "exit status" : "signal", info.si_status);
    loop_free_event(&command->event);
    io_close(&command->pidfd);
    command->pid = 0;
}

void worker_run_kill_command(struct worker *worker)
{
    struct worker_kill_command *command = worker->kill_command;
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
    code = posix_spawn(&command->pid, "/bin/sh", NULL, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    if (code != 0) {
        log_error("the kill command (%s) cannot be run: %s", worker->settings.kill, strerror(code));
        command->pid = 0;
        return;
    }
    command->pidfd = (int)syscall(SYS_pidfd_open, command->pid, 0);
    if (command->pidfd < 0)
        return;
    fcntl(command->pidfd, F_SETFD, FD_CLOEXEC);
    command->event = event_new(worker->base, command->pidfd, EV_READ | EV_PERSIST, on_kill_ended, worker);
    if (command->event)
        event_add(command->event, NULL);
}

bool worker_kill_command_runs(const struct worker *worker)
{
    return worker->kill_command->pid > 0;
}

void worker_end_kill_command(const struct worker *worker)
{
    assert(worker_kill_command_runs(worker));
    kill(-worker->kill_command->pid, SIGKILL);
}

bool worker_kill_command_start(struct worker *worker)
{
    struct worker_kill_command *command = worker->kill_command = calloc(1, sizeof *command);

    if (!command)
        return false;
    command->pidfd = -1;
    return true;
}
