/* The server's process: found, watched, and forgotten once it has ended. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "dbworker/worker.h"

/* How often one that owes an answer, or is killed, is looked at for being dead. */
#define DEATH_INTERVAL_US 10000

struct worker_server {
    struct event *event; /* of its pidfd */
    struct timer *death_timer;
    void (*gone)(struct worker *worker);
};

/* All that held only for one start of the server. */
static void forget_server_start(struct worker *worker)
{
    worker->has_probed = false;
    worker->source_epoch = 0;
    worker->ops.frozen_term = 0;
    worker->starts.complete = true;
    worker_forget_gtids(worker);
    worker_forget_refusal(worker);
    worker_forget_trouble(worker);
    worker_forget_health(worker);
}

static void forget_incarnation(struct worker *worker)
{
    worker->schedule.lost_in_a_row = 0;
    worker->schedule.wrote_us = 0;
    forget_server_start(worker);
    permit_server_replaced(&worker->permit);
}

static void on_server_gone(evutil_socket_t fd, short what, void *arg)
{
    struct worker *worker = arg;

    (void)fd, (void)what;
    worker->server_watch->gone(worker);
}

void worker_attach(struct worker *worker, pid_t pid)
{
    struct worker_server *watch = worker->server_watch;
    uint64_t before = worker->server.incarnation;

    if (pid == worker->server.pid && worker->server.pidfd >= 0)
        return;
    loop_free_event(&watch->event);
    if (!server_process_attach(&worker->server, pid)) {
        /* a server that ended just now is found gone by the next probe */
        if (pid <= 1)
            worker_set_state(
                worker, MHA__DB_STATE__DB_REFUSED,
                "cannot identify the process behind its socket (it hangs, or is in another PID namespace)");
        return;
    }
    if (worker->server.incarnation != before) {
        if (before)
            forget_incarnation(worker);
        log_info("the server is process %d, incarnation %016llx", (int)pid,
                 (unsigned long long)worker->server.incarnation);
    }
    if (worker->settings.kind->has_children && worker->starts.pid != pid) {
        worker->starts.pid = pid;
        worker_save_starts_soon(worker);
    }
    watch->event = event_new(worker->base, worker->server.pidfd, EV_READ, on_server_gone, worker);
    if (watch->event)
        event_add(watch->event, NULL);
}

void worker_seen_unreachable(struct worker *worker)
{
    char text[PROBE_TEXT_BYTES];

    server_process_explain_unreachable(worker->settings.socket, text, sizeof text);
    worker_set_state(worker, MHA__DB_STATE__DB_REFUSED, text);
}

bool worker_locate(struct worker *worker)
{
    enum server_listening listening;
    pid_t pid;

    if (worker->server.pidfd >= 0)
        return true;
    if (server_process_lives(&worker->remains))
        return false; /* its socket may take connections still */
    if (worker_galera_is_starting(worker))
        return false;
    listening = server_process_locate(worker->settings.socket, &pid);
    if (listening == SERVER_LISTENS)
        worker_attach(worker, pid);
    else if (listening == SERVER_UNREACHABLE)
        worker_seen_unreachable(worker);
    return listening != SERVER_SILENT;
}

/* Why it is down, as the cluster's history keeps it. One that its fence had to kill is not told from one that
 * ended by itself but here: what it hung in is no longer to be seen, nor is why it was fenced. */
static void describe_end(const struct worker *worker, bool known, const char *fence_reason, char *text,
                         size_t size)
{
    if (worker->permit.killing)
        snprintf(text, size, "killed: %s",
                 worker->state == MHA__DB_STATE__DB_HUNG ? worker_hang_text(worker) : fence_reason);
    else if (known && worker->permit.fencing && worker->settings.kind->closes_by_stopping)
        snprintf(text, size, "stopped: %s", fence_reason);
    else if (known)
        snprintf(text, size, "its process has ended");
    else if (worker->state == MHA__DB_STATE__DB_DOWN)
        snprintf(text, size, "%s", worker->state_text); /* asked again: it is down for what it was */
    else
        snprintf(text, size, "nothing listens on its socket");
}

void worker_forget_server(struct worker *worker, const char *fence_reason)
{
    bool known = worker->server.pidfd >= 0;
    char text[sizeof worker->state_text + 16];

    describe_end(worker, known, fence_reason, text, sizeof text);

    loop_free_event(&worker->server_watch->event);
    if (server_process_lives(&worker->server)) {
        server_process_leave(&worker->server, &worker->remains);
        if (!worker_stops_server(worker))
            worker_stop_operation(worker, STOP_FENCE); /* it would wait until the sockets are closed */
    }
    server_process_detach(&worker->server);
    worker->not_ready = false;
    worker_forget_probe(worker);
    forget_server_start(worker);
    permit_server_gone(&worker->permit);
    worker_set_state(worker, MHA__DB_STATE__DB_DOWN, text);
}

static void on_death_timer(void *arg)
{
    struct worker *worker = arg;
    bool owes = worker_probe_is_unanswered(worker) || worker->permit.killing;

    /* The kernel reports a killed server only once its last thread has ended, 50 ms later on
     * a busy host. While it serves, nobody waits that long. */
    if (worker->server.pidfd < 0 || (!owes && worker->permit.writable == WRITABLE_NO))
        return;
    if (server_process_is_dead(&worker->server)) {
        worker->server_watch->gone(worker);
        return;
    }
    if (owes)
        worker_see_standstill(worker);
    worker_expect_death(worker);
}

void worker_expect_death(struct worker *worker)
{
    timer_set(worker->server_watch->death_timer, clock_now_us() + DEATH_INTERVAL_US);
}

bool worker_server_start(struct worker *worker, void (*gone)(struct worker *worker))
{
    struct worker_server *watch = worker->server_watch = calloc(1, sizeof *watch);

    if (!watch)
        return false;
    watch->gone = gone;
    watch->death_timer = timer_new(worker->base, on_death_timer, worker);
    return watch->death_timer != NULL;
}
