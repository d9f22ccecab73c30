#include "backup/archive/worker.h"

#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/loop.h"
#include "common/base/memory.h"

#define GRACE_US 5000000u

/* One packet; the result follows if it has ended. A phase is a literal, so its address holds on both sides. */
struct news {
    bool ended;
    struct progress progress;
    struct error err;
};

/* ---- in the process ---- */

static int to_parent = -1;

static void send_progress(const struct progress *progress)
{
    struct news news = {.progress = *progress};

    send(to_parent, &news, sizeof news, MSG_NOSIGNAL | MSG_DONTWAIT);
}

static bool work_and_report(const struct backup_worker *worker)
{
    struct news news = {.ended = true};
    struct iovec parts[] = {{&news, sizeof news}, {worker->result, worker->result_size}};

    news.err.code = worker->work(worker->context, &news.err);
    if (news.err.code == ERR_OK)
        news.err.text[0] = '\0';
    fflush(stdout);
    return sendmsg(to_parent, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, MSG_NOSIGNAL) > 0;
}

struct launch {
    const struct backup_worker *worker;
    int ends[2];
    sigset_t mask;
};

static bool be_worker(void *context)
{
    const struct launch *launch = context;
    const struct backup_worker *worker = launch->worker;
    struct error err;
    char order;

    close(launch->ends[0]);
    to_parent = launch->ends[1];
    setsid();
    task_begin();
    sigprocmask(SIG_SETMASK, &launch->mask, NULL);
    task_show_progress(send_progress);
    if (work_and_report(worker) && worker->stays) {
        memory_release_startup(); /* the first round also logged in to the server */
        while (task_wait(to_parent, POLLIN, TASK_FOR_EVER, &err) == ERR_OK &&
               read(to_parent, &order, 1) == 1 && work_and_report(worker))
            malloc_trim(0); /* a large piece leaves megabytes of freed buffers behind */
    }
    return true;
}

/* ---- in the parent ---- */

static void finish_work(struct backup_worker *worker, const struct error *err)
{
    if (!worker->running)
        return;
    worker->running = false;
    worker->done(worker, err);
}

static void await_end(struct backup_worker *worker)
{
    worker->leaving = true;
    loop_add_after(worker->deadline, GRACE_US);
}

/* false: there was none. */
static bool take_news(struct backup_worker *worker)
{
    struct news news;
    struct iovec parts[] = {{&news, sizeof news}, {worker->result, worker->result_size}};
    ssize_t size = recvmsg(worker->socket, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, MSG_DONTWAIT);

    if (size == 0)
        event_del(worker->news);
    if (size < (ssize_t)sizeof news)
        return false;
    if (news.ended) {
        if (!worker->stays)
            await_end(worker);
        else if (!worker->leaving)
            event_del(worker->deadline);
        finish_work(worker, &news.err);
    } else if (worker->running && !worker->leaving) {
        worker->progress = news.progress;
        loop_add_after(worker->deadline, worker->timeout_us);
        if (worker->show)
            worker->show(&worker->progress);
    }
    return true;
}

static void on_news(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    take_news(context);
}

static void release_worker(struct backup_worker *worker)
{
    loop_free_event(&worker->news);
    loop_free_event(&worker->end);
    loop_free_event(&worker->deadline);
    io_close(&worker->socket);
    child_leave(&worker->child);
    worker->leaving = false;
}

static void on_end(evutil_socket_t fd, short what, void *context)
{
    struct backup_worker *worker = context;
    struct error err;
    char how[64];

    (void)fd;
    (void)what;
    worker->leaving = true;
    while (take_news(worker))
        continue;
    if (!child_reap(&worker->child, how, sizeof how, NULL))
        return;
    release_worker(worker);
    error_set(&err, ERR_IO, "the worker process %s", how);
    finish_work(worker, &err);
}

static void on_deadline(evutil_socket_t fd, short what, void *context)
{
    struct backup_worker *worker = context;
    struct error err;

    (void)fd;
    (void)what;
    if (worker->leaving) {
        child_kill(&worker->child);
    } else {
        child_terminate(&worker->child);
        await_end(worker);
    }
    error_set(&err, ERR_TIMEOUT, "no progress for %u s while %s", (unsigned)(worker->timeout_us / 1000000),
              worker->progress.phase ? worker->progress.phase : "starting");
    finish_work(worker, &err);
}

static enum error_code start_worker(struct backup_worker *worker, struct error *err)
{
    struct launch launch = {.worker = worker};
    enum error_code code;
    sigset_t all;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, launch.ends) != 0)
        return error_set(err, ERR_IO, "cannot start a worker: %s", strerror(errno));
    fflush(stdout);
    /* Until the process has its own handlers, libevent's would pass its signals on to our loop. */
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &launch.mask);
    code = child_fork(&worker->child, "a worker", -1, be_worker, &launch, err);
    sigprocmask(SIG_SETMASK, &launch.mask, NULL);
    close(launch.ends[1]);
    worker->socket = launch.ends[0];
    if (code == ERR_OK) {
        worker->news = event_new(worker->base, worker->socket, EV_READ | EV_PERSIST, on_news, worker);
        worker->end = event_new(worker->base, worker->child.pidfd, EV_READ | EV_PERSIST, on_end, worker);
        worker->deadline = evtimer_new(worker->base, on_deadline, worker);
        if (worker->news && worker->end && worker->deadline && event_add(worker->news, NULL) == 0 &&
            event_add(worker->end, NULL) == 0)
            return ERR_OK;
        code = error_set(err, ERR_IO, "cannot start a worker: %s", strerror(errno));
        child_discard(&worker->child);
    }
    release_worker(worker);
    return code;
}

bool worker_is_ready(const struct backup_worker *worker)
{
    return !worker->running && !worker->leaving;
}

void worker_launch(struct backup_worker *worker)
{
    struct error err;

    worker->running = true;
    worker->cancelled = NULL;
    worker->progress = (struct progress){0};
    if (worker->child.pid) {
        send(worker->socket, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT); /* if it has died, on_end follows */
    } else if (start_worker(worker, &err) != ERR_OK) {
        finish_work(worker, &err);
        return;
    }
    loop_add_after(worker->deadline, worker->timeout_us);
}

void worker_cancel(struct backup_worker *worker, const char *why)
{
    if (!worker->child.pid || worker->leaving)
        return;
    worker->cancelled = why;
    child_terminate(&worker->child);
    await_end(worker);
}

void worker_close(struct backup_worker *worker)
{
    if (!worker->child.pid)
        return;
    child_kill(&worker->child);
    release_worker(worker);
    worker->running = false;
}
