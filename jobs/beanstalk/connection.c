/* One client's connection. The callbacks only note what has happened; connection_step acts on it. */
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <openssl/err.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "jobs/beanstalk/internal.h"
#include "jobs/beanstalk/reply.h"
#include "jobs/queue/memory.h"

/* A client that sends without reading is not read from beyond these. */
#define OPEN_MAX_COMMANDS 256
#define BUFFERED_BYTES_MAX (128 * 1024)
#define KEPT_BYTES_MAX 4096 /* of an idle connection's buffer */
#define HANDSHAKE_S 10

_Static_assert(BUFFERED_BYTES_MAX >= BEANSTALK_REQUEST_BYTES_MAX, "any request fits");

static void make_due(struct connection *connection)
{
    if (connection->due)
        return;
    connection->due = true;
    TAILQ_INSERT_TAIL(&connection->port->due, connection, entry);
    event_active(connection->port->work, EV_TIMEOUT, 0);
}

void connection_release(struct connection *connection)
{
    TAILQ_REMOVE(&connection->port->held, connection, held_entry);
    connection->held = false;
    make_due(connection);
}

static void on_data(struct bufferevent *socket, void *context)
{
    (void)socket;
    make_due(context);
}

static void on_event(struct bufferevent *socket, short what, void *context)
{
    struct connection *connection = context;
    struct port *port = connection->port;
    const char *why =
        port->certificate ? ERR_reason_error_string(bufferevent_get_openssl_error(socket)) : NULL;

    if (why && repeat_is_due(&port->handshake, clock_now_us(), why))
        log_warning("a client's TLS connection has failed: %s", why);
    if (what & BEV_EVENT_CONNECTED)
        bufferevent_set_timeouts(socket, NULL, NULL);
    else if (what == (BEV_EVENT_EOF | BEV_EVENT_READING) && !port->certificate)
        connection->input_ended = true;
    else
        connection->failed = true;
    make_due(connection);
}

static void on_trial_reply(void *context, const struct reply *reply)
{
    connection_replied(context, reply);
}

void connection_open(struct port *port, struct bufferevent *socket, bool is_trial)
{
    struct connection *connection = memory_or_exit(malloc(sizeof *connection));
    const struct timeval handshake = {.tv_sec = HANDSHAKE_S};

    *connection = (struct connection){.port = port, .socket = socket};
    if (is_trial) {
        connection->number = QUEUE_CLIENTS_MAX + 1 + port->trial_count++;
        connection->trial = queue_new(on_trial_reply, connection);
        port->on_trial = connection;
        port->trial.accepted = true;
        make_due(connection);
    } else {
        connection->number = port->free_numbers[--port->free_count];
        port->connections[connection->number] = connection;
    }
    bufferevent_setcb(socket, on_data, on_data, on_event, connection);
    bufferevent_setwatermark(socket, EV_READ, 0, BUFFERED_BYTES_MAX);
    if (port->certificate)
        bufferevent_set_timeouts(socket, &handshake, &handshake);
    bufferevent_enable(socket, EV_READ | EV_WRITE);
}

void connection_free(struct connection *connection)
{
    struct port *port = connection->port;

    if (connection->socket)
        bufferevent_free(connection->socket);
    if (connection->held)
        TAILQ_REMOVE(&port->held, connection, held_entry);
    if (connection->due)
        TAILQ_REMOVE(&port->due, connection, entry);
    if (connection->trial) {
        queue_free(connection->trial);
        port->on_trial = NULL;
    } else {
        port->connections[connection->number] = NULL;
        port->free_numbers[port->free_count++] = connection->number;
    }
    text_free(&connection->replies);
    free(connection);
}

void connection_replied(struct connection *connection, const struct reply *reply)
{
    struct port *port = connection->port;
    const char *limit = beanstalk_limit_reached(reply);
    char host[PORT_HOST_STATS_BYTES];

    if (reply->kind == REPLY_CLOSED) {
        connection_free(connection);
        return;
    }
    if (!connection->socket)
        return;
    if (limit)
        port_note_refusal(port, connection->trial,
                          reply->kind == REPLY_TOO_MANY_TUBES ? PORT_REFUSED_TUBE : PORT_REFUSED_ROOM);
    if (limit && !connection->trial && repeat_is_due(&port->limit, clock_now_us(), limit))
        log_warning("%s", limit);
    if (reply->kind == REPLY_STATS)
        port_describe_host(port, host);
    beanstalk_reply(member_queue(port->member), reply, host, &connection->replies);
    if (--connection->open == 0) {
        connection->open_bytes = 0;
        connection->barred = connection->may_wait = false;
    }
    make_due(connection);
}

/* ---- a step ---- */

static size_t unwritten_bytes(const struct connection *connection)
{
    return connection->replies.size + evbuffer_get_length(bufferevent_get_output(connection->socket));
}

/* Directly if possible: libevent would write in the next turn, which may begin with a wait for the disk. */
static void write_replies(struct connection *connection)
{
    struct text *replies = &connection->replies;
    ssize_t sent = 0;

    if (replies->size && !replies->failed && !connection->port->certificate &&
        unwritten_bytes(connection) == replies->size)
        sent = send(bufferevent_getfd(connection->socket), replies->data, replies->size, MSG_NOSIGNAL);
    sent = MAX(sent, 0); /* libevent meets the error again, and reports it */
    if (replies->failed ||
        ((size_t)sent < replies->size &&
         bufferevent_write(connection->socket, replies->data + sent, replies->size - (size_t)sent) != 0))
        connection->failed = true;
    if (replies->room > KEPT_BYTES_MAX)
        text_free(replies);
    text_clear(replies);
}

static void submit_verb(struct connection *connection, Mha__JobVerb verb)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;

    command.verb = verb;
    command.client = connection->number;
    member_submit(connection->port->member, &command);
}

/* Only these may have more commands right behind them. The others may wait, or have large replies. */
static bool has_prompt_short_reply(Mha__JobVerb verb)
{
    switch (verb) {
    case MHA__JOB_VERB__JOB_PUT:
    case MHA__JOB_VERB__JOB_USE:
    case MHA__JOB_VERB__JOB_DELETE:
    case MHA__JOB_VERB__JOB_RELEASE:
    case MHA__JOB_VERB__JOB_BURY:
    case MHA__JOB_VERB__JOB_TOUCH:
    case MHA__JOB_VERB__JOB_WATCH:
    case MHA__JOB_VERB__JOB_IGNORE:
    case MHA__JOB_VERB__JOB_KICK_JOB:
        return true;
    default:
        return false;
    }
}

static void submit_command(struct connection *connection, Mha__JobCommand *command)
{
    command->client = connection->number;
    member_submit(connection->port->member, command);
    connection->open++;
    connection->open_bytes += command->body.len;
    if (connection->trial) /* the queue does not learn of it, and all its commands share one entry */
        return;
    connection->known = true;
    connection->barred = !has_prompt_short_reply(command->verb);
    connection->may_wait = command->verb == MHA__JOB_VERB__JOB_RESERVE ||
                           command->verb == MHA__JOB_VERB__JOB_RESERVE_WITH_TIMEOUT;
}

/* May turn it into a refusal. false: it must wait. */
static bool admit_put(struct connection *connection, struct beanstalk_request *request)
{
    struct port *port = connection->port;
    struct budget budget = member_budget(port->member, clock_now_us());
    size_t size = connection->trial ? QUEUE_BODY_BYTES_MAX : request->command.body.len;
    bool fits = budget.bytes + size < budget.bytes_max;

    if (!port->draining && fits && port_holds_puts(budget)) {
        connection->held = true;
        TAILQ_INSERT_TAIL(&port->held, connection, held_entry);
        return false;
    }
    if (!port->draining && fits)
        return true;
    request->kind = BEANSTALK_REFUSED;
    request->refusal = port->draining ? "DRAINING\r\n" : "OUT_OF_MEMORY\r\n";
    port_note_refusal(port, connection->trial, port->draining ? PORT_REFUSED_DRAINING : PORT_REFUSED_ROOM);
    if (!port->draining && !connection->trial && repeat_is_due(&port->limit, clock_now_us(), "room"))
        log_warning("a job was refused: a member has no room for more; see mhactl status");
    return true;
}

/* false: there is none, or its turn has not come. */
static bool take_request(struct connection *connection)
{
    struct evbuffer *input = bufferevent_get_input(connection->socket);
    struct beanstalk_parser parser = connection->parser;
    struct beanstalk_request request;
    size_t used = beanstalk_parse(&parser, evbuffer_pullup(input, -1), evbuffer_get_length(input), &request);

    if (request.kind == BEANSTALK_COMMAND && request.command.verb == MHA__JOB_VERB__JOB_PUT &&
        !admit_put(connection, &request))
        return false;
    if (request.kind == BEANSTALK_REFUSED && connection->open) /* replies keep their order */
        return false;
    if (request.kind == BEANSTALK_COMMAND) {
        submit_command(connection, &request.command);
    } else if (request.kind == BEANSTALK_REFUSED) {
        text_add(&connection->replies, "%s", request.refusal);
    } else if (request.kind == BEANSTALK_QUIT) {
        bufferevent_disable(connection->socket, EV_READ);
        connection->input_ended = true;
        used = evbuffer_get_length(input);
    }
    connection->parser = parser;
    evbuffer_drain(input, used);
    return used > 0;
}

static bool may_take_more(const struct connection *connection)
{
    return !connection->failed && !connection->barred && !connection->held &&
           connection->open < OPEN_MAX_COMMANDS && connection->open_bytes < BUFFERED_BYTES_MAX &&
           unwritten_bytes(connection) < BUFFERED_BYTES_MAX;
}

/* With a full buffer, libevent would call on_data again and again. */
static void read_while_there_is_room(struct bufferevent *socket)
{
    bool room = evbuffer_get_length(bufferevent_get_input(socket)) < BUFFERED_BYTES_MAX;

    if (room != (bool)(bufferevent_get_enabled(socket) & EV_READ))
        (room ? bufferevent_enable : bufferevent_disable)(socket, EV_READ);
}

void connection_step(struct connection *connection)
{
    bool more = true;

    TAILQ_REMOVE(&connection->port->due, connection, entry);
    connection->due = false;
    do {
        while (more && may_take_more(connection))
            more = take_request(connection);
        write_replies(connection);
    } while (more && may_take_more(connection));
    if (!connection->input_ended)
        read_while_there_is_room(connection->socket);
    if (connection->input_ended && connection->may_wait) {
        submit_verb(connection, MHA__JOB_VERB__JOB_STOP_WAITING);
        connection->may_wait = false;
    }
    if (!connection->failed &&
        (!connection->input_ended || connection->open || connection->held || unwritten_bytes(connection)))
        return;
    if (!connection->known) {
        connection_free(connection);
        return;
    }
    bufferevent_free(connection->socket);
    connection->socket = NULL;
    if (connection->held)
        TAILQ_REMOVE(&connection->port->held, connection, held_entry);
    connection->held = false;
    submit_verb(connection, MHA__JOB_VERB__JOB_CLOSE);
}
