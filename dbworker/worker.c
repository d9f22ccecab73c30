#include "dbworker/worker.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"

/* Exits with 0 if an end is asked for and nothing needs to be enforced any more. */
static void exit_worker_if_done(struct worker *worker)
{
    struct permit_facts seen = worker_seen(worker);
    const char *why = permit_is_over(&worker->permit, &seen, clock_now_us());

    if (!why)
        return; /* worker_judge waits for the lease's end, or fences */
    if (!worker_brake_lets_exit(worker))
        return;
    log_notice("exiting: %s", why);
    worker_save_starts_at_exit(worker);
    /* threads may hang in the client library for as long as it likes: no orderly end for them */
    _exit(0);
}

/* The agent died: keep the lease's deadline (worker_judge), then end. */
static void agent_gone(struct worker *worker)
{
    log_notice("the agent is gone%s", worker->permit.writable == WRITABLE_NO
                                          ? ""
                                          : "; the database will be fenced when its lease expires");
    loop_free_event(&worker->agent_event);
    io_close(&worker->agent_fd);
    worker->ops.pending.id = 0;
    permit_agent_gone(&worker->permit);
    worker_judge(worker);
    exit_worker_if_done(worker);
}

static void note_stop_request(struct worker *worker, const char *by)
{
    log_notice("stop requested by %s", by);
    permit_stop(&worker->permit);
    worker_judge(worker);
    exit_worker_if_done(worker);
}

static void on_terminate(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    note_stop_request(arg, "a signal");
}

static void take_timeouts(struct worker *worker, const Mha__DbTimeouts *timeouts)
{
    if (timeouts->standstill_timeout_ms < DB_TIMEOUT_MIN_MS ||
        timeouts->standstill_timeout_ms > timeouts->probe_timeout_ms ||
        timeouts->probe_timeout_ms > DB_TIMEOUT_MAX_MS) {
        log_error("refused timeouts of %u and %u ms", timeouts->probe_timeout_ms,
                  timeouts->standstill_timeout_ms);
        return;
    }
    worker->settings.probe_timeout_ms = timeouts->probe_timeout_ms;
    worker->settings.standstill_timeout_ms = timeouts->standstill_timeout_ms;
}

static void take_source_rows(struct worker *worker, uint64_t rows)
{
    uint64_t now_us = clock_now_us();

    log_debug("backlog: source_rows %" PRIu64 " %" PRIu64, now_us, rows);
    backlog_note_source_rows(&worker->backlog, rows, now_us);
}

static void handle_request(struct worker *worker, const Mha__DbRequest *request)
{
    switch (request->body_case) {
    case MHA__DB_REQUEST__BODY_LEASE:
        if (!permit_renew(&worker->permit, clock_now_us(), request->lease->epoch, request->lease->deadline_us,
                          request->lease->paused))
            log_warning("refused a lease of epoch %llu: epoch %llu has already been seen",
                        (unsigned long long)request->lease->epoch,
                        (unsigned long long)worker->permit.lease.epoch_seen);
        worker_keep_pause_note(worker);
        break; /* judged once all that waits is read: only the newest counts */
    case MHA__DB_REQUEST__BODY_WATCH:
        worker_watch(worker, request->watch->interval_us, request->watch->duration_us);
        break;
    case MHA__DB_REQUEST__BODY_PROBE:
        if (!worker->ops.running.id) /* an operation is not slowed, and ends with a probe anyway */
            worker_probe(worker);
        break;
    case MHA__DB_REQUEST__BODY_TIMEOUTS:
        take_timeouts(worker, request->timeouts);
        break;
    case MHA__DB_REQUEST__BODY_MEMBERS:
        worker_take_members(worker, request->members);
        break;
    case MHA__DB_REQUEST__BODY_BRAKE:
        worker_want_brake(worker, request->brake->delay_us);
        break;
    case MHA__DB_REQUEST__BODY_SOURCE_ROWS:
        take_source_rows(worker, request->source_rows->open_rows);
        break;
    case MHA__DB_REQUEST__BODY_VISIT:
        worker_visit(worker, request->visit);
        break;
    case MHA__DB_REQUEST__BODY_FENCE:
        worker_fence(worker, request->fence->reason, request->id);
        break;
    case MHA__DB_REQUEST__BODY_STOP:
        note_stop_request(worker, "the agent");
        break;
    default:
        worker_request(worker, request);
    }
}

/* What waits in the socket, a bounded number; false: the agent is gone. */
static bool receive_requests(struct worker *worker)
{
    uint8_t buffer[DBWORKER_REQUEST_BYTES_MAX];

    for (int i = 0; i < 256; i++) {
        ssize_t n = recv(worker->agent_fd, buffer, sizeof buffer, MSG_DONTWAIT | MSG_TRUNC);
        Mha__DbRequest *request;

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return true;
        /* Said once, and before what waits, if the agent died with reports unread: its last words count. */
        if (n < 0 && errno == ECONNRESET)
            continue;
        if (n <= 0)
            return false;
        request = (size_t)n <= sizeof buffer ? mha__db_request__unpack(NULL, (size_t)n, buffer) : NULL;
        if (!request) {
            log_error("dropped %zd bytes from the agent: not a valid DbRequest", n);
            continue;
        }
        handle_request(worker, request);
        mha__db_request__free_unpacked(request, NULL);
    }
    return true;
}

void worker_listen(struct worker *worker)
{
    uint64_t now_us = clock_now_us();
    bool connected = worker->agent_fd < 0 || receive_requests(worker);

    worker->listened_us = now_us;
    if (connected)
        worker_judge(worker);
    else
        agent_gone(worker);
}

static void on_agent(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    worker_listen(arg);
}

static void on_lease_timer(void *arg)
{
    worker_listen(arg);
}

bool worker_start(struct worker *worker)
{
    return worker_report_start(worker) && worker_kill_command_start(worker) && worker_trouble_start(worker) &&
           worker_records_start(worker) && worker_gtid_reset_start(worker) &&
           worker_fence_start(worker, on_lease_timer) && worker_request_start(worker) &&
           worker_observe_start(worker) && worker_housekeeping_start(worker) && worker_check_start(worker) &&
           worker_login_start(worker) && worker_disk_start(worker) && worker_commits_start(worker) &&
           worker_visits_start(worker) && worker_upkeep_start(worker) && worker_brake_start(worker) &&
           worker_galera_start(worker);
}

/* What follows from the events of one turn of the loop: the end, the next operation, another probe. (A fence
 * does not wait for that: worker_judge.) */
static void follow_up_events(struct worker *worker)
{
    do {
        exit_worker_if_done(worker);
        worker_next_operation(worker);
    } while (worker_probe_again(worker));
    worker_keep_brake(worker);
}

bool worker_turn(struct worker *worker)
{
    follow_up_events(worker);
    return event_base_loop(worker->base, EVLOOP_ONCE) == 0;
}

int worker_run(const struct adapter_kind *kind, const struct db_settings *settings, const char *node,
               int agent_fd, const char *lock_path)
{
    static struct worker worker;
    struct event_config *config = event_config_new();

    worker.settings = *settings;
    worker.settings.lock_path = lock_path;
    worker.agent_fd = agent_fd;
    strncpy(worker.node, node, sizeof worker.node - 1);
    server_process_init(&worker.server);
    server_process_init(&worker.remains);
    worker.kind = kind;
    if (!worker.kind->open_library()) {
        log_error("no adapter for database kind %s", settings->kind->name);
        return 1;
    }
    worker.adapter = worker.kind->create(&worker.settings);
    /* leases are counted in microseconds */
    if (config)
        event_config_set_flag(config, EVENT_BASE_FLAG_PRECISE_TIMER);
    worker.base = config ? event_base_new_with_config(config) : NULL;
    if (!worker.adapter || !worker.base)
        goto no_memory;
    event_config_free(config);
    worker.agent_event = event_new(worker.base, agent_fd, EV_READ | EV_PERSIST, on_agent, &worker);
    worker.terminate_event = evsignal_new(worker.base, SIGTERM, on_terminate, &worker);
    if (!worker.agent_event || !worker.terminate_event || event_add(worker.agent_event, NULL) != 0 ||
        event_add(worker.terminate_event, NULL) != 0 || !worker_start(&worker))
        goto no_memory;
    /* Leases that wait in the socket count before the first probe is judged. */
    worker_listen(&worker);
    worker_probe(&worker);
    while (worker_turn(&worker))
        ;
    log_error("the event loop ended");
    return 1;

no_memory:
    log_error("cannot start: out of memory, threads or file descriptors");
    return 1;
}
