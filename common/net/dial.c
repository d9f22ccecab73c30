#include "common/net/dial.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/text.h"

#define TIMER DIAL_ADDRESSES_MAX /* its number among the sockets' */
/* 15 seconds. By default the kernel takes two minutes to give up on a firewall that drops packets. */
#define SYN_RETRIES 3

struct race {
    int all; /* an epoll, because a waiter takes one descriptor */
    int timer;
    int sockets[DIAL_ADDRESSES_MAX]; /* -1: over */
    unsigned begun, running;
    const struct addrinfo *next;
    int failure;
};

static bool watch_descriptor(const struct race *race, int fd, unsigned events, unsigned number)
{
    struct epoll_event event = {.events = events, .data.u32 = number};

    return epoll_ctl(race->all, EPOLL_CTL_ADD, fd, &event) == 0;
}

/* A refusal says most: the host is there. */
static void note_failure(struct race *race, int failure)
{
    if (race->failure != ECONNREFUSED)
        race->failure = failure;
}

static void dial_next_address(struct race *race)
{
    struct itimerspec time = {0};

    while (race->next && race->begun < DIAL_ADDRESSES_MAX) {
        const struct addrinfo *to = race->next;
        int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

        race->next = to->ai_next;
        if (fd >= 0)
            (void)setsockopt(fd, IPPROTO_TCP, TCP_SYNCNT, &(int){SYN_RETRIES}, sizeof(int));
        if (fd >= 0 && (connect(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS) &&
            watch_descriptor(race, fd, EPOLLOUT, race->begun)) {
            race->sockets[race->begun++] = fd;
            race->running++;
            time.it_value.tv_nsec = race->next ? DIAL_NEXT_MS * 1000000L : 0;
            break;
        }
        note_failure(race, errno);
        io_close(&fd);
    }
    timerfd_settime(race->timer, 0, &time, NULL);
}

/* The socket that has won, which is the caller's then; -1: none has. */
static int take_news(struct race *race)
{
    struct epoll_event event;
    int fd, failure = 0;
    socklen_t size = sizeof failure;

    if (epoll_wait(race->all, &event, 1, 0) != 1)
        return -1;
    if (event.data.u32 != TIMER) {
        fd = race->sockets[event.data.u32];
        race->sockets[event.data.u32] = -1;
        race->running--;
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &size);
        if (failure == 0)
            return fd;
        note_failure(race, failure);
        epoll_ctl(race->all, EPOLL_CTL_DEL, fd, NULL);
        close(fd);
    }
    dial_next_address(race);
    return -1;
}

enum error_code dial_any(const struct addrinfo *addresses, const char *name,
                         const struct net_stream_waiter *waiter, int *fd, struct error *err)
{
    struct race race = {.all = epoll_create1(EPOLL_CLOEXEC),
                        .timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC),
                        .next = addresses};
    enum error_code code = ERR_OK;

    *fd = -1;
    if (race.all < 0 || race.timer < 0 || !watch_descriptor(&race, race.timer, EPOLLIN, TIMER))
        code = error_set(err, ERR_IO, "no socket: %s", strerror(errno));
    else
        dial_next_address(&race);
    while (code == ERR_OK && *fd < 0) {
        if (race.running == 0)
            code = error_set(err, ERR_IO, "%s cannot be reached: %s%s", name, strerror(race.failure),
                             race.failure == ETIMEDOUT ? "; does a firewall block that port?" : "");
        else if ((code = waiter->wait(waiter->context, race.all, POLLIN, err)) == ERR_OK)
            *fd = take_news(&race);
    }
    for (unsigned i = 0; i < race.begun; i++)
        io_close(&race.sockets[i]);
    io_close(&race.timer);
    io_close(&race.all);
    return code;
}

struct deadline {
    const char *name;
    uint64_t until_us;
};

static enum error_code wait_until_deadline(void *context, int fd, short events, struct error *err)
{
    const struct deadline *deadline = context;

    for (uint64_t now_us; (now_us = clock_now_us()) < deadline->until_us;)
        if (poll(&(struct pollfd){.fd = fd, .events = events}, 1,
                 (int)((deadline->until_us - now_us) / 1000 + 1)) > 0)
            return ERR_OK;
    return error_set(err, ERR_IO, "%s does not respond", deadline->name);
}

enum error_code dial_blocking(const char *host, unsigned port, unsigned timeout_ms, int *fd,
                              struct error *err)
{
    const struct timeval limit = {.tv_sec = timeout_ms / 1000, .tv_usec = timeout_ms % 1000 * 1000};
    struct addrinfo *all;
    int problem =
        getaddrinfo(host, SPRINTF("%u", port), &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all);
    struct deadline deadline = {IP_HOST_PORT(host, port), clock_now_us() + MS_TO_US(timeout_ms)};
    enum error_code code;

    *fd = -1;
    if (problem)
        return error_set(err, ERR_IO, "%s: %s", host, gai_strerror(problem));
    code = dial_any(all, deadline.name, &(struct net_stream_waiter){wait_until_deadline, &deadline}, fd, err);
    freeaddrinfo(all);
    if (code == ERR_OK &&
        (fcntl(*fd, F_SETFL, 0) != 0 || setsockopt(*fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) != 0 ||
         setsockopt(*fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) != 0)) {
        code = error_set(err, ERR_IO, "no socket: %s", strerror(errno));
        io_close(fd);
    }
    return code;
}
