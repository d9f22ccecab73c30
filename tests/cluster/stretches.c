/* stretches.so - LD_PRELOAD: prints the processor time that an event loop spends without attending to any
 * socket, that is, between two calls of epoll. Unlike elapsed time, it hardly depends on the machine's load. */
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define PRINTED_FROM_US 100

static void end_stretch(void)
{
    static long long begun_us;
    struct timespec now;
    long long now_us;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    now_us = now.tv_sec * 1000000LL + now.tv_nsec / 1000;
    if (now_us - begun_us >= PRINTED_FROM_US)
        fprintf(stderr, "stretch_us=%lld\n", now_us - begun_us);
    begun_us = now_us;
}

int epoll_wait(int epoll, struct epoll_event *events, int count, int timeout_ms)
{
    end_stretch();
    return epoll_pwait(epoll, events, count, timeout_ms, NULL);
}

int epoll_ctl(int epoll, int operation, int fd, struct epoll_event *event)
{
    end_stretch();
    return (int)syscall(SYS_epoll_ctl, epoll, operation, fd, event);
}
