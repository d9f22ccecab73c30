/* clockjump.so - LD_PRELOAD: a wall clock that is wrong by as many seconds as the first bytes of the file
 * CLOCKJUMP_FILE say (a signed 64-bit number, read at each look at the clock). A wait until a moment of the wall
 * clock lasts as long as it was meant to at its beginning. The monotonic clocks are left alone, except that
 * CLOCK_BOOTTIME is ahead by the next such number, as after a suspend. */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

static int64_t nothing[2];
static const volatile int64_t *seconds = nothing;

__attribute__((constructor)) static void begin(void)
{
    const char *path = getenv("CLOCKJUMP_FILE");
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

    if (fd < 0)
        return;
    void *found = mmap(NULL, sizeof nothing, PROT_READ, MAP_SHARED, fd, 0);
    if (found != MAP_FAILED)
        seconds = found;
    close(fd);
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
    int result = (int)syscall(SYS_clock_gettime, clock, out);

    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        out->tv_sec += *seconds;
    if (result == 0 && clock == CLOCK_BOOTTIME)
        out->tv_sec += seconds[1];
    return result;
}

/* Takes every timer for one of CLOCK_BOOTTIME, as those of the daemons are. */
int timerfd_settime(int fd, int flags, const struct itimerspec *at, struct itimerspec *before)
{
    struct itimerspec real = *at;

    if (flags & TFD_TIMER_ABSTIME && real.it_value.tv_sec)
        real.it_value.tv_sec = MAX(real.it_value.tv_sec - seconds[1], 1);
    return (int)syscall(SYS_timerfd_settime, fd, flags, &real, before);
}

int gettimeofday(struct timeval *restrict out, void *restrict zone)
{
    struct timespec now;

    (void)zone;
    clock_gettime(CLOCK_REALTIME, &now);
    out->tv_sec = now.tv_sec;
    out->tv_usec = now.tv_nsec / 1000;
    return 0;
}

time_t time(time_t *out)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME_COARSE, &now);
    if (out)
        *out = now.tv_sec;
    return now.tv_sec;
}

static struct timespec meant(const struct timespec *until)
{
    struct timespec real = *until;

    real.tv_sec -= *seconds;
    return real;
}

/* A condition knows its clock, but where glibc keeps that has changed, and MySQL brings a later one. */
static bool is_monotonic(const struct timespec *until)
{
    struct timespec monotonic;

    clock_gettime(CLOCK_MONOTONIC, &monotonic);
    return llabs(until->tv_sec - monotonic.tv_sec) < llabs(until->tv_sec - time(NULL));
}

#define NEXT(name) ((__typeof__(&(name)))dlsym(RTLD_NEXT, #name))

int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
                           const struct timespec *restrict until)
{
    static int (*next)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
    struct timespec real = is_monotonic(until) ? *until : meant(until);

    if (!next)
        next = dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2");
    return next(condition, mutex, &real);
}

int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *mutex, clockid_t clock,
                           const struct timespec *until)
{
    struct timespec real = clock == CLOCK_REALTIME ? meant(until) : *until;

    return NEXT(pthread_cond_clockwait)(condition, mutex, clock, &real);
}

int pthread_mutex_timedlock(pthread_mutex_t *restrict mutex, const struct timespec *restrict until)
{
    struct timespec real = meant(until);

    return NEXT(pthread_mutex_timedlock)(mutex, &real);
}

int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict until)
{
    struct timespec real = meant(until);

    return NEXT(sem_timedwait)(semaphore, &real);
}
