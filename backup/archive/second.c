#include "backup/archive/second.h"

#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "common/base/log.h"

#define LOOK_US 1000000u
#define STOP_MS 8000

void second_supervise(struct second_service *second, const struct backup_settings *settings, uint64_t now_us)
{
    char program[PATH_MAX] = "", path[BACKUP_PATH_BYTES];
    struct error err;

    if (settings->second || now_us < second->looked_us + LOOK_US)
        return;
    second->looked_us = now_us;
    if (second->run.child.pid && !run_poll(&second->run, 0))
        return;
    if (second->run.started && second->run.result.status != 0 &&
        repeat_is_due(&second->complaint, now_us, second->run.result.how))
        log_warning("the service for the second repository %s", second->run.result.how);
    run_stop(&second->run);
    second->run = (struct run){0};
    backup_settings_beside(settings, BACKUP_SECOND_NAME, path);
    if (access(path, F_OK) != 0 || readlink("/proc/self/exe", program, sizeof program - 1) < 0)
        return;
    if (run_start(&second->run,
                  &(struct run_order){.argv = ARGV(program, "-c", path), .dies_with_parent = true},
                  &err) != ERR_OK &&
        repeat_is_due(&second->complaint, now_us, err.text))
        log_warning("cannot start the service for the second repository: %s", err.text);
}

void second_ask_to_stop(const struct second_service *second)
{
    if (second->run.child.pid)
        kill(second->run.child.pid, SIGTERM);
}

void second_stop(struct second_service *second)
{
    if (second->run.child.pid)
        poll(&(struct pollfd){.fd = second->run.child.pidfd, .events = POLLIN}, 1, STOP_MS);
    run_stop(&second->run);
}
