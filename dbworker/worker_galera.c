/* The connection to mha4rdb-galera, and DB_OP_GALERA. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/loop.h"
#include "common/status/galera.h"
#include "db/launcher_socket.h"
#include "dbworker/timeouts.h"
#include "dbworker/worker_galera.h"

#define IDLE_INTERVAL_US 250000
#define REFUSED_INTERVAL_US 1000000
/* A launcher that was paused must not bootstrap on the word of a leader of long ago. */
#define ORDER_VALID_US 2000000
#define FIRST_REPORT_MS 200

/* `error`: "" if it is done. */
static void answer_galera_order(struct worker *worker, const char *error)
{
    struct error err;

    if (worker_running(worker) != DB_OP_GALERA ||
        worker->ops.running.order.galera.action == MHA__GALERA_ACTION__GALERA_EVICT)
        return;
    error_set(&err, ERR_REFUSED, "%s", error);                            /* which hides passwords */
    worker_answer_operation(worker, worker->ops.running.id, 0, err.text); /* it needs no probe */
    worker->ops.running.id = 0;
    worker->galera->news = true;
}

static void report_news(struct worker *worker)
{
    struct worker_galera *galera = worker->galera;

    if (worker->state == MHA__DB_STATE__DB_UNKNOWN ||
        (!galera->news && galera->reported_phase == worker_galera_phase(worker)))
        return;
    galera->news = false;
    worker_report(worker, worker->state == MHA__DB_STATE__DB_UP ? worker->view_us : clock_now_us());
}

static void disconnect_launcher(struct worker *worker)
{
    struct worker_galera *galera = worker->galera;
    int fd = event_get_fd(galera->event);

    loop_free_event(&galera->event);
    close(fd);
    mha__launcher_report__free_unpacked(galera->report, NULL);
    galera->report = NULL;
    galera->ordered = galera->stop.awaits_launcher = false;
    answer_galera_order(worker, "mha4rdb-galera ended before it answered");
    timer_set(galera->timer, clock_now_us() + WORKER_DOWN_INTERVAL_US);
}

static void take_launcher_report(struct worker *worker, Mha__LauncherReport *report)
{
    struct worker_galera *galera = worker->galera;

    galera->news = true;
    if (!report->state) {
        snprintf(galera->unreachable, sizeof galera->unreachable, "%s", report->refusal);
        galera->connect_us = clock_now_us() + REFUSED_INTERVAL_US;
        mha__launcher_report__free_unpacked(report, NULL);
        return;
    }
    mha__launcher_report__free_unpacked(galera->report, NULL);
    galera->report = report;
    galera->unreachable[0] = '\0';
    if (report->answers) {
        galera->ordered = false;
        answer_galera_order(worker, report->refusal);
    }
    if (report->state->phase == MHA__GALERA_PHASE__GALERA_RUNNING && worker->server.pidfd < 0)
        worker->schedule.again = true;
}

static bool send_to_launcher(const struct worker *worker, const Mha__LauncherRequest *request)
{
    uint8_t packed[LAUNCHER_MESSAGE_BYTES]; /* twice what its texts can hold */

    return send(event_get_fd(worker->galera->event), packed, mha__launcher_request__pack(request, packed),
                MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

static void close_for_shutdown(struct worker *worker)
{
    const struct permit_facts seen = worker_seen(worker);
    Mha__LauncherRequest request = MHA__LAUNCHER_REQUEST__INIT;

    if (!worker->galera->report || !worker->galera->report->awaits_close)
        return;
    timer_set(worker->galera->timer, clock_now_us() + WORKER_DOWN_INTERVAL_US);
    if (worker->permit.fencing || worker->state == MHA__DB_STATE__DB_UNKNOWN)
        return;
    request.closed = worker->permit.writable == WRITABLE_NO || permit_spares_server(&worker->permit, &seen);
    if (request.closed)
        send_to_launcher(worker, &request);
    else
        worker_fence(worker, "its service is being stopped", 0);
}

void worker_tell_galera_synced(struct worker *worker)
{
    const Mha__LauncherReport *report = worker->galera->report;
    const struct galera_probe *probed = &worker->probed.galera;
    Mha__LauncherRequest request = MHA__LAUNCHER_REQUEST__INIT;

    request.synced = true;
    if (report && report->awaits_synced && worker->has_probed && probed->primary &&
        (probed->local_state == WSREP_SYNCED || (probed->local_state == WSREP_DONOR && probed->ready)))
        send_to_launcher(worker, &request);
}

static void on_launcher(evutil_socket_t fd, short what, void *arg)
{
    struct worker *worker = arg;

    (void)what;
    for (int i = 0; i < 256 && worker->galera->event; i++) {
        uint8_t packed[LAUNCHER_MESSAGE_BYTES];
        ssize_t got = recv(fd, packed, sizeof packed, MSG_DONTWAIT);
        Mha__LauncherReport *report;

        if (got < 0 && (errno == EAGAIN || errno == EINTR))
            break;
        report = got > 0 ? mha__launcher_report__unpack(NULL, (size_t)got, packed) : NULL;
        if (report)
            take_launcher_report(worker, report);
        else
            disconnect_launcher(worker);
        if (worker_owes_answer(worker))
            report_news(worker); /* with the phase that came with the answer */
    }
    worker_tell_galera_synced(worker);
    close_for_shutdown(worker);
    report_news(worker);
}

static void connect_launcher(struct worker *worker)
{
    struct worker_galera *galera = worker->galera;
    char path[DB_PATH_BYTES + sizeof LAUNCHER_SOCKET_SUFFIX];
    int fd;

    snprintf(path, sizeof path, "%s" LAUNCHER_SOCKET_SUFFIX, worker->settings.socket);
    fd = io_connect(path, SOCK_SEQPACKET);
    if (fd < 0) {
        galera->unreachable[0] = '\0';
        if (errno != ENOENT && errno != ECONNREFUSED)
            snprintf(galera->unreachable, sizeof galera->unreachable, "cannot connect to %s: %s", path,
                     strerror(errno));
        return;
    }
    galera->event = event_new(worker->base, fd, EV_READ | EV_PERSIST, on_launcher, worker);
    if (!galera->event || event_add(galera->event, NULL) != 0) {
        loop_free_event(&galera->event);
        close(fd);
    }
}

static void on_galera_timer(void *arg)
{
    struct worker *worker = arg;
    struct worker_galera *galera = worker->galera;
    uint64_t now_us = clock_now_us();
    bool idle;

    if (!galera->event && now_us >= galera->connect_us)
        connect_launcher(worker);
    if (galera->ordered && now_us >= galera->ordered_us + timeout_operation_us(DB_OP_GALERA, 0))
        answer_galera_order(worker, "mha4rdb-galera does not answer");
    close_for_shutdown(worker);
    worker_see_galera_stop(worker);
    report_news(worker);
    idle = galera->reported_phase == MHA__GALERA_PHASE__GALERA_RUNNING;
    timer_set(galera->timer, now_us + (idle ? IDLE_INTERVAL_US : WORKER_DOWN_INTERVAL_US));
}

static void order_server_start(struct worker *worker)
{
    struct worker_galera *galera = worker->galera;
    Mha__LauncherRequest request = MHA__LAUNCHER_REQUEST__INIT;
    struct db_order_request order;

    if (worker_galera_phase(worker) != MHA__GALERA_PHASE__GALERA_WAITING) {
        answer_galera_order(worker, "the launcher is not waiting for an order");
        return;
    }
    db_order_pack(&worker->ops.running.order, &order);
    galera->ordered_us = clock_now_us();
    request.order = &order.body.galera;
    request.tells_synced = true;
    request.node = worker->node;
    request.host = worker->settings.host;
    request.deadline_us = galera->ordered_us + ORDER_VALID_US;
    galera->ordered = true;
    worker_forget_by_hand(worker);
    if (!send_to_launcher(worker, &request))
        disconnect_launcher(worker);
}

void worker_order_galera(struct worker *worker)
{
    Mha__GaleraAction action = worker->ops.running.order.galera.action;

    if (action == MHA__GALERA_ACTION__GALERA_STOP || action == MHA__GALERA_ACTION__GALERA_KILL) {
        worker_stop_galera(worker, action == MHA__GALERA_ACTION__GALERA_KILL);
        answer_galera_order(worker, "");
        timer_set(worker->galera->timer, clock_now_us());
    } else {
        order_server_start(worker);
    }
    report_news(worker);
}

bool worker_galera_start(struct worker *worker)
{
    struct worker_galera *galera = worker->galera = calloc(1, sizeof *galera);

    if (!galera)
        return false;
    if (!worker->settings.kind->galera)
        return true;
    worker->permit.lease.kill_is_costly = true;
    galera->timer = timer_new(worker->base, on_galera_timer, worker);
    if (!galera->timer || !worker_galera_state_start(worker))
        return false;
    on_galera_timer(worker);
    /* The first probe must not take a starting server for a hung one. A lease's end cannot wait, though. */
    if (galera->event && !worker->starts.epoch) {
        struct pollfd first = {.fd = event_get_fd(galera->event), .events = POLLIN};

        poll(&first, 1, FIRST_REPORT_MS);
        on_launcher(first.fd, EV_READ, worker);
    }
    return true;
}
