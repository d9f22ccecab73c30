#include "agent/dbworker.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/message.h"
#include "common/base/text.h"

/* What waits for an answer. */
struct waiting {
    struct dbworker *worker;
    uint64_t id; /* 0: nothing */
    dbworker_reply reply;
    void *context;
    struct event *deadline;
};

enum waiting_slot { WAITING_REQUEST, WAITING_FENCE, WAITING_CHECK, WAITING_COUNT };

struct dbworker {
    unsigned brake_us;                        /* as last sent */
    uint64_t source_rows;                     /* likewise */
    char members[DBWORKER_REQUEST_BYTES_MAX]; /* as it was last told them, each with a line feed */
    struct dbworker_callbacks callbacks;
    void *context;
    dbworker_visited visited;
    void *visited_context;
    int fd;
    struct child child;
    struct event *readable;
    struct event *ended;
    uint64_t last_id;
    struct waiting waiting[WAITING_COUNT];
    Mha__DbReply *newest; /* keeps the newest observation */
    bool in_callback;
    bool freed; /* dbworker_free was called from a callback */
    uint8_t buffer[DBWORKER_MESSAGE_BYTES_MAX];
};

static void destroy_worker(struct dbworker *worker)
{
    for (int i = 0; i < WAITING_COUNT; i++)
        loop_free_event(&worker->waiting[i].deadline);
    loop_free_event(&worker->readable);
    loop_free_event(&worker->ended);
    io_close(&worker->fd);
    child_leave(&worker->child);
    mha__db_reply__free_unpacked(worker->newest, NULL);
    free(worker);
}

/* Every callback runs between these two; leave_callback() says whether the worker still exists. */
static void enter_callback(struct dbworker *worker)
{
    worker->in_callback = true;
}

static bool leave_callback(struct dbworker *worker)
{
    worker->in_callback = false;
    if (!worker->freed)
        return true;
    destroy_worker(worker);
    return false;
}

/* Ends what waits in `slot`; false: the callback freed the worker. */
static bool answer_slot(struct dbworker *worker, enum waiting_slot slot, enum error_code code,
                        const char *why, const Mha__DbReply *reply)
{
    struct waiting *waiting = &worker->waiting[slot];
    dbworker_reply callback = waiting->reply;

    if (waiting->id == 0)
        return true;
    waiting->id = 0;
    evtimer_del(waiting->deadline);
    if (!callback)
        return true;
    enter_callback(worker);
    callback(waiting->context, code, why, reply);
    return leave_callback(worker);
}

static void on_deadline(evutil_socket_t fd, short what, void *arg)
{
    struct waiting *waiting = arg;
    struct dbworker *worker = waiting->worker;

    (void)fd, (void)what;
    answer_slot(worker, (enum waiting_slot)(waiting - worker->waiting), ERR_TIMEOUT,
                "the dbworker did not respond in time", NULL);
}

/* false: no memory. */
static bool make_deadlines(struct event_base *base, struct dbworker *worker)
{
    for (struct waiting *waiting = worker->waiting; waiting < worker->waiting + WAITING_COUNT; waiting++) {
        waiting->worker = worker;
        if (!(waiting->deadline = evtimer_new(base, on_deadline, waiting)))
            return false;
    }
    return true;
}

/* Takes `reply` over. */
static bool handle_reply(struct dbworker *worker, Mha__DbReply *reply)
{
    bool alive = true, kept = reply->observation != NULL;

    if (kept) {
        mha__db_reply__free_unpacked(worker->newest, NULL);
        worker->newest = reply;
        enter_callback(worker);
        worker->callbacks.observation(worker->context, reply->observation);
        alive = leave_callback(worker);
    }
    if (alive && reply->visit && worker->visited) {
        enter_callback(worker);
        worker->visited(worker->visited_context, reply->visit);
        alive = leave_callback(worker);
    }
    for (int i = 0; alive && i < WAITING_COUNT; i++) {
        if (reply->id == 0 || reply->id != worker->waiting[i].id)
            continue;
        alive = answer_slot(worker, (enum waiting_slot)i, reply->error[0] ? ERR_REFUSED : ERR_OK,
                            reply->error, reply);
    }
    if (!kept) /* a callback may have freed the worker, and with it only what it kept */
        mha__db_reply__free_unpacked(reply, NULL);
    return alive;
}

/* Takes what has arrived, a bounded number of messages; false: a callback freed the worker. */
static bool receive_replies(struct dbworker *worker)
{
    for (int i = 0; i < 16; i++) {
        ssize_t n = recv(worker->fd, worker->buffer, sizeof worker->buffer, MSG_DONTWAIT | MSG_TRUNC);
        Mha__DbReply *reply;

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return true;
        if (n <= 0) {
            /* closed: the pidfd tells the rest */
            event_del(worker->readable);
            return true;
        }
        if ((size_t)n > sizeof worker->buffer) {
            log_error("dbworker %d: a message of %zd bytes, more than allowed: dropped",
                      (int)worker->child.pid, n);
            continue;
        }
        reply = mha__db_reply__unpack(NULL, (size_t)n, worker->buffer);
        if (!reply) {
            log_error("dbworker %d: a message of %zd bytes that is not a DbReply: dropped",
                      (int)worker->child.pid, n);
            continue;
        }
        if (!handle_reply(worker, reply))
            return false;
    }
    return true;
}

static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    receive_replies(arg);
}

static void on_ended(evutil_socket_t fd, short what, void *arg)
{
    struct dbworker *worker = arg;
    char how[64];

    (void)fd, (void)what;
    if (!child_reap(&worker->child, how, sizeof how, NULL))
        return;
    event_del(worker->ended);
    if (!receive_replies(worker)) /* its last words */
        return;
    event_del(worker->readable);
    for (int i = 0; i < WAITING_COUNT; i++)
        if (!answer_slot(worker, (enum waiting_slot)i, ERR_IO, "the dbworker has ended", NULL))
            return;
    enter_callback(worker);
    worker->callbacks.exited(worker->context, how);
    leave_callback(worker);
}

enum error_code dbworker_spawn(struct event_base *base, const struct dbworker_config *config,
                               const struct dbworker_callbacks *callbacks, void *context,
                               struct dbworker **out, struct error *err)
{
    const char *const argv[] = {config->program,   "-c", config->config_path, "-f", "3", "-l",
                                config->lock_path, NULL};
    struct child_order order = {.argv = argv, .in = -1, .out = -1, .err = -1, .shares_session = true};
    struct dbworker *worker = calloc(1, sizeof *worker);
    int pair[2] = {-1, -1};
    enum error_code code;

    if (!worker)
        return error_set(err, ERR_NO_MEMORY, "no memory for a dbworker");
    worker->callbacks = *callbacks;
    worker->context = context;
    worker->fd = -1;
    worker->child = CHILD_NONE;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        code = error_set(err, ERR_IO, "no socket pair for the dbworker: %s", strerror(errno));
        goto failed;
    }
    worker->fd = pair[0];
    order.third = pair[1];
    code = child_start(&worker->child, &order, err);
    close(pair[1]);
    if (code != ERR_OK)
        goto failed;
    worker->readable = event_new(base, worker->fd, EV_READ | EV_PERSIST, on_readable, worker);
    worker->ended = event_new(base, worker->child.pidfd, EV_READ | EV_PERSIST, on_ended, worker);
    if (!worker->readable || !worker->ended || !make_deadlines(base, worker) ||
        event_add(worker->readable, NULL) != 0 || event_add(worker->ended, NULL) != 0) {
        code = error_set(err, ERR_NO_MEMORY, "no memory for a dbworker's events");
        goto failed_child;
    }
    *out = worker;
    return ERR_OK;

failed_child:
    /* it has done nothing yet that a kill could leave half done: its lease is empty */
    child_discard(&worker->child);
failed:
    destroy_worker(worker);
    return code;
}

void dbworker_free(struct dbworker *worker)
{
    if (!worker)
        return;
    if (worker->in_callback) {
        worker->freed = true;
        return;
    }
    destroy_worker(worker);
}

pid_t dbworker_pid(const struct dbworker *worker)
{
    return worker->child.pid;
}

const Mha__DbObservation *dbworker_observation(const struct dbworker *worker)
{
    return worker->newest ? worker->newest->observation : NULL;
}

bool dbworker_busy(const struct dbworker *worker)
{
    return worker->waiting[WAITING_REQUEST].id != 0;
}

bool dbworker_fencing(const struct dbworker *worker)
{
    return worker->waiting[WAITING_FENCE].id != 0;
}

static enum error_code send_request(struct dbworker *worker, Mha__DbRequest *request, struct error *err)
{
    uint8_t packed[DBWORKER_REQUEST_BYTES_MAX];
    size_t size = mha__db_request__get_packed_size(request);

    if (size > sizeof packed)
        return error_set(err, ERR_INVALID, "a request of %zu bytes for the dbworker; at most %zu", size,
                         sizeof packed);
    mha__db_request__pack(request, packed);
    if (send(worker->fd, packed, size, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)size)
        return ERR_OK;
    if (errno == EAGAIN || errno == ENOBUFS)
        return error_set(err, ERR_BUSY, "the dbworker is not reading; its socket is full");
    return error_set(err, ERR_IO, "the dbworker is gone: %s", strerror(errno));
}

static enum error_code send_waiting(struct dbworker *worker, enum waiting_slot slot, Mha__DbRequest *request,
                                    uint64_t deadline_us, dbworker_reply reply, void *context,
                                    struct error *err)
{
    struct waiting *waiting = &worker->waiting[slot];
    uint64_t now_us = clock_now_us();
    uint64_t left_us = deadline_us > now_us ? deadline_us - now_us : 0;

    request->id = ++worker->last_id;
    TRY(send_request(worker, request, err));
    waiting->id = request->id;
    waiting->reply = reply;
    waiting->context = context;
    loop_add_after(waiting->deadline, left_us);
    return ERR_OK;
}

enum error_code dbworker_request(struct dbworker *worker, Mha__DbRequest *request, uint64_t deadline_us,
                                 dbworker_reply reply, void *context, struct error *err)
{
    return send_waiting(worker, WAITING_REQUEST, request, deadline_us, reply, context, err);
}

enum error_code dbworker_check(struct dbworker *worker, Mha__DbRequest *request, uint64_t deadline_us,
                               dbworker_reply reply, void *context, struct error *err)
{
    return send_waiting(worker, WAITING_CHECK, request, deadline_us, reply, context, err);
}

enum error_code dbworker_fence(struct dbworker *worker, const char *reason, uint64_t deadline_us,
                               dbworker_reply reply, void *context, struct error *err)
{
    Mha__DbRequest request = MHA__DB_REQUEST__INIT;
    Mha__DbFence fence = MHA__DB_FENCE__INIT;

    fence.reason = (char *)reason;
    request.body_case = MHA__DB_REQUEST__BODY_FENCE;
    request.fence = &fence;
    return send_waiting(worker, WAITING_FENCE, &request, deadline_us, reply, context, err);
}

/* A request without an id: nothing waits for its reply. */
static bool send_notice(struct dbworker *worker, const ProtobufCMessage *body)
{
    Mha__DbRequest request = MHA__DB_REQUEST__INIT;

    message_set_body(&request.base, body);
    return send_request(worker, &request, NULL) == ERR_OK;
}

bool dbworker_lease(struct dbworker *worker, uint64_t epoch, uint64_t deadline_us, bool paused)
{
    Mha__DbLease lease = MHA__DB_LEASE__INIT;

    lease.epoch = epoch;
    lease.deadline_us = deadline_us;
    lease.paused = paused;
    return send_notice(worker, &lease.base);
}

bool dbworker_watch(struct dbworker *worker, uint64_t interval_us, uint64_t duration_us)
{
    Mha__DbWatch watch = MHA__DB_WATCH__INIT;

    watch.interval_us = interval_us;
    watch.duration_us = duration_us;
    return send_notice(worker, &watch.base);
}

bool dbworker_probe(struct dbworker *worker)
{
    Mha__DbProbe probe = MHA__DB_PROBE__INIT;

    return send_notice(worker, &probe.base);
}

bool dbworker_timeouts(struct dbworker *worker, unsigned probe_ms, unsigned standstill_ms)
{
    Mha__DbTimeouts timeouts = MHA__DB_TIMEOUTS__INIT;

    timeouts.probe_timeout_ms = probe_ms;
    timeouts.standstill_timeout_ms = standstill_ms;
    return send_notice(worker, &timeouts.base);
}

bool dbworker_withdraw_close(struct dbworker *worker)
{
    Mha__DbClose body = MHA__DB_CLOSE__INIT;

    return send_notice(worker, &body.base);
}

bool dbworker_brake(struct dbworker *worker, unsigned delay_us)
{
    Mha__DbBrake brake = MHA__DB_BRAKE__INIT;

    brake.delay_us = delay_us;
    if (delay_us != worker->brake_us && !send_notice(worker, &brake.base))
        return false;
    worker->brake_us = delay_us;
    return true;
}

bool dbworker_source_rows(struct dbworker *worker, uint64_t open_rows)
{
    Mha__DbSourceRows rows = MHA__DB_SOURCE_ROWS__INIT;

    rows.open_rows = open_rows;
    if (open_rows != worker->source_rows && !send_notice(worker, &rows.base))
        return false;
    worker->source_rows = open_rows;
    return true;
}

bool dbworker_members(struct dbworker *worker, const char *const *names, size_t count)
{
    Mha__DbMembers members = MHA__DB_MEMBERS__INIT;
    char text[sizeof worker->members] = "";

    for (size_t i = 0; i < count; i++)
        text_append(text, sizeof text, "%s\n", names[i]);
    if (strcmp(text, worker->members) == 0)
        return true;
    members.n_names = count;
    members.names = (char **)names;
    if (!send_notice(worker, &members.base))
        return false;
    strcpy(worker->members, text);
    return true;
}

bool dbworker_visit(struct dbworker *worker, const Mha__DbVisit *visit, dbworker_visited visited,
                    void *context)
{
    const Mha__DbObservation *observation = dbworker_observation(worker);

    worker->visited = visited;
    worker->visited_context = context;
    return observation && observation->makes_visits && send_notice(worker, &visit->base);
}

bool dbworker_stop(struct dbworker *worker)
{
    Mha__DbStop stop = MHA__DB_STOP__INIT;

    return send_notice(worker, &stop.base);
}
