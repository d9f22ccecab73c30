#include "common/base/descendants.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "common/base/clock.h"

bool descendants_adopt(void)
{
    return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
}

void descendants_reap(pid_t child)
{
    for (;;) {
        siginfo_t info = {0};

        if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || !info.si_pid || info.si_pid == child)
            return;
        waitpid(info.si_pid, NULL, 0);
    }
}

/* They have had SIGTERM too, and sudo must live to pass it on. */
static void wait_for_descendants(uint64_t until_us)
{
    sigset_t ended;

    sigemptyset(&ended);
    sigaddset(&ended, SIGCHLD);
    sigprocmask(SIG_BLOCK, &ended, NULL);
    for (uint64_t now_us; (now_us = clock_now_us()) < until_us;) {
        uint64_t left_us = until_us - now_us;
        pid_t pid = waitpid(-1, NULL, WNOHANG);

        if (pid < 0)
            return;
        if (pid == 0)
            sigtimedwait(&ended, NULL,
                         &(struct timespec){(time_t)(left_us / 1000000), (long)(left_us % 1000000 * 1000)});
    }
}

/* Orphans become this process's children, so each round reaches one generation further. */
static void kill_descendants(void)
{
    do {
        FILE *children = fopen("/proc/thread-self/children", "re");
        int pid;

        while (children && fscanf(children, "%9d", &pid) == 1)
            kill(pid, SIGKILL);
        if (children)
            fclose(children);
    } while (wait(NULL) > 0 || errno == EINTR);
}

void descendants_end(uint64_t until_us)
{
    wait_for_descendants(until_us);
    kill_descendants();
}
