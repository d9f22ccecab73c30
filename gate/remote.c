#include "gate/remote.h"

#include <errno.h>
#include <event2/bufferevent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/message.h"
#include "common/base/repeat.h"
#include "common/net/client_key.h"
#include "common/net/control.h"
#include "common/net/frames.h"
#include "common/status/place.h"
#include "common/status/status.h"
#include "control.pb-c.h"
#include "gate/listen.h"

struct session {
    TAILQ_ENTRY(session) entry;
    struct remote *remote;
    struct net_conn *conn;
    struct client_identity who;
    char address[64];
    struct bufferevent *agent; /* NULL: not connected */
    struct event *spoken;      /* the agent has sent something, which `agent` may not read yet */
    TAILQ_ENTRY(session) turn; /* in `line` */
    bool in_line;
    bool busy;       /* the agent has a request of this session's */
    bool may_repeat; /* that request */
};
TAILQ_HEAD(session_list, session);

struct remote {
    struct event_base *base;
    const struct gate_settings *settings;
    struct net *net;
    struct net_group *group;
    struct session_list sessions;
    /* Only the first client that has data from the agent reads it: a change is news for all watchers at
     * once, and their answers are better kept in the kernel than here. */
    struct session_list line;
    struct repeat complaint;
    uint8_t client_key[NET_KEY_BYTES];
};

/* ---- answers ---- */

static void leave_line(struct session *session)
{
    struct session_list *line = &session->remote->line;

    if (!session->in_line)
        return;
    session->in_line = false;
    TAILQ_REMOVE(line, session, turn);
    bufferevent_disable(session->agent, EV_READ);
    if (!TAILQ_EMPTY(line))
        bufferevent_enable(TAILQ_FIRST(line)->agent, EV_READ);
}

static void disconnect_from_agent(struct session *session)
{
    leave_line(session);
    loop_free_event(&session->spoken);
    if (session->agent)
        bufferevent_free(session->agent);
    session->agent = NULL;
    session->busy = false;
}

static void end_session(struct session *session)
{
    disconnect_from_agent(session);
    TAILQ_REMOVE(&session->remote->sessions, session, entry);
    free(session);
}

/* From this side; what was sent still leaves. */
static void drop_session(struct session *session)
{
    struct net_conn *conn = session->conn;

    end_session(session);
    net_conn_set_user(conn, NULL);
    net_conn_close(conn);
}

/* This and what calls it may end the session. */
static void send_reply(struct session *session, Mha__ControlReply *reply)
{
    uint8_t bytes[1024];
    size_t size = mha__control_reply__get_packed_size(reply);

    if (size > 0 && size <= sizeof bytes &&
        net_conn_send(session->conn, bytes, mha__control_reply__pack(reply, bytes)))
        return;
    drop_session(session);
}

/* `unheard`: no agent has done anything for the request, so that another host's may be asked. */
static void refuse_request(struct session *session, const char *why, bool unheard)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.error = (char *)why;
    reply.unheard = unheard;
    send_reply(session, &reply);
}

/* ---- the agent ---- */

/* With the time of this host, without which another one cannot tell when a lease ends. Two packed messages
 * in a row are read as one. */
static bool relay_reply(struct session *session, const uint8_t *data, size_t size)
{
    Mha__ControlReply stamp = MHA__CONTROL_REPLY__INIT;
    uint8_t *bytes;
    bool sent;

    stamp.sent_us = clock_now_us();
    bytes = malloc(size + mha__control_reply__get_packed_size(&stamp));
    if (!bytes)
        return false;
    memcpy(bytes, data, size);
    sent = net_conn_send(session->conn, bytes, size + mha__control_reply__pack(&stamp, bytes + size));
    free(bytes);
    return sent;
}

static void on_reply(struct bufferevent *bev, void *context)
{
    struct session *session = context;
    const uint8_t *data;
    size_t size;
    bool sent;

    switch (frames_next(bev, CONTROL_REPLY_BYTES_MAX, &data, &size)) {
    case FRAMES_NONE:
        return;
    case FRAMES_BAD:
        disconnect_from_agent(session);
        refuse_request(session, "the agent's response cannot be read; see its log", false);
        return;
    case FRAMES_ONE:
        break;
    }
    session->busy = false;
    leave_line(session);
    event_add(session->spoken, NULL);
    sent = relay_reply(session, data, size);
    frames_drain(bev, size);
    if (!sent)
        drop_session(session);
}

static void on_agent_gone(struct bufferevent *bev, short what, void *context)
{
    struct session *session = context;
    bool asked = session->busy;

    (void)bev;
    (void)what;
    disconnect_from_agent(session);
    if (asked && session->may_repeat)
        refuse_request(session, "the agent of this host closed the connection before responding", true);
    else if (asked)
        refuse_request(
            session,
            "the agent of this host closed the connection before responding; the request may have been "
            "carried out: see mhactl status",
            false);
}

static void on_spoken(evutil_socket_t fd, short what, void *context)
{
    struct session *session = context;

    (void)fd;
    (void)what;
    session->in_line = true;
    TAILQ_INSERT_TAIL(&session->remote->line, session, turn);
    bufferevent_enable(TAILQ_FIRST(&session->remote->line)->agent, EV_READ);
}

static bool dial_agent(struct session *session)
{
    const char *path = session->remote->settings->remote_socket;
    int fd = io_connect(path, SOCK_STREAM);
    char why[512];

    if (fd >= 0)
        session->spoken = event_new(session->remote->base, fd, EV_READ, on_spoken, session);
    if (session->spoken)
        session->agent = bufferevent_socket_new(session->remote->base, fd,
                                                BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
    if (session->agent) {
        frames_open(session->agent);
        bufferevent_setcb(session->agent, on_reply, NULL, on_agent_gone, session);
        event_add(session->spoken, NULL);
        return true;
    }
    snprintf(why, sizeof why,
             "the agent of this host does not respond (%s: %s); try another host, or see `systemctl status "
             "mha4rdb-agent` there",
             path, strerror(errno));
    disconnect_from_agent(session);
    io_close(&fd);
    refuse_request(session, why, true);
    return false;
}

/* ---- those who ask ---- */

static bool is_revoked(const struct gate_settings *settings, const char *name)
{
    for (unsigned i = 0; i < settings->revoked_count; i++)
        if (strcmp(settings->revoked[i], name) == 0)
            return true;
    return false;
}

/* Says who asks, whatever the request itself says of that. */
static void relay_request(struct session *session, Mha__ControlRequest *request)
{
    Mha__Visitor visitor = MHA__VISITOR__INIT, *claimed = request->visitor;
    size_t size;
    uint8_t *bytes;

    visitor.cluster = session->who.cluster;
    visitor.role = session->who.role;
    visitor.name = session->who.name;
    visitor.address = session->address;
    visitor.revoked = is_revoked(session->remote->settings, session->who.name);
    request->visitor = &visitor;
    session->may_repeat = request_is_read_only(request);
    bytes = message_pack(&request->base, &size);
    request->visitor = claimed;
    session->busy = bytes && frames_send(session->agent, bytes, size, CONTROL_REQUEST_BYTES_MAX * 2);
    free(bytes);
    if (!session->busy)
        refuse_request(session, "out of memory on this host; try another one", true);
}

static void on_frame(void *context, struct net_conn *conn, const uint8_t *data, size_t size)
{
    struct session *session = net_conn_user(conn);
    Mha__ControlRequest *request;

    (void)context;
    if (!session)
        return;
    if (session->busy || !net_conn_sent(conn)) {
        log_warning("%s@%s sent a request before the last was answered; connection closed", session->who.name,
                    session->address);
        drop_session(session);
        return;
    }
    request = size <= CONTROL_REQUEST_BYTES_MAX ? mha__control_request__unpack(NULL, size, data) : NULL;
    if (!request)
        refuse_request(session, "the request cannot be read; install the same version on both machines",
                       false);
    else if (session->agent || dial_agent(session))
        relay_request(session, request);
    mha__control_request__free_unpacked(request, NULL);
}

static bool has_room(const struct remote *remote, const struct client_identity *who)
{
    const struct session *session;
    unsigned all = 0, observers = 0, same = 0;

    TAILQ_FOREACH(session, &remote->sessions, entry)
    {
        all++;
        observers += strcmp(session->who.role, "observer") == 0;
        same += strcmp(session->who.name, who->name) == 0 && strcmp(session->who.role, who->role) == 0;
    }
    return all < REMOTE_SESSIONS_MAX && same < REMOTE_SESSIONS_OF_KEY_MAX &&
           (observers < REMOTE_OBSERVERS_MAX || strcmp(who->role, "observer") != 0);
}

/* Programs come again every second: the log has it once in a while, and each of them is told why. */
static void refuse_connection(struct remote *remote, struct net_conn *conn)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    char why[256];
    uint8_t bytes[sizeof why + 16];

    if (repeat_is_due(&remote->complaint, clock_now_us(), ""))
        log_warning("%s at %s: too many connections are open; the newest is refused", net_conn_identity(conn),
                    net_conn_peer_address(conn));
    snprintf(why, sizeof why,
             "too many connections are open on this host, which allows %d per key, %d for observers and %d "
             "in total; close some, or try another host",
             REMOTE_SESSIONS_OF_KEY_MAX, REMOTE_OBSERVERS_MAX, REMOTE_SESSIONS_MAX);
    reply.error = why;
    reply.unheard = true;
    net_conn_send(conn, bytes, mha__control_reply__pack(&reply, bytes));
    net_conn_close(conn);
}

static void on_accepted(void *context, struct net_conn *conn)
{
    struct remote *remote = context;
    struct session *session = calloc(1, sizeof *session);

    net_conn_set_user(conn, NULL);
    if (!session || !client_identity_parse(net_conn_identity(conn), &session->who) ||
        !has_room(remote, &session->who)) {
        free(session);
        refuse_connection(remote, conn);
        return;
    }
    session->remote = remote;
    session->conn = conn;
    place_split(net_conn_peer_address(conn), session->address, sizeof session->address);
    TAILQ_INSERT_TAIL(&remote->sessions, session, entry);
    net_conn_set_user(conn, session);
}

static void on_closed(void *context, struct net_conn *conn, const char *why)
{
    struct session *session = net_conn_user(conn);

    (void)context;
    (void)why;
    if (session)
        end_session(session);
}

static bool derive_key(void *context, const char *identity, uint8_t key[NET_KEY_BYTES])
{
    const struct remote *remote = context;
    struct client_identity who;

    if (!client_identity_parse(identity, &who))
        return false;
    client_key_derive(remote->client_key, identity, key);
    return true;
}

enum error_code remote_open(struct event_base *base, const struct gate_settings *settings,
                            struct remote **out, struct error *err)
{
    static const struct net_callbacks callbacks = {
        .accepted = on_accepted, .frame = on_frame, .closed = on_closed};
    struct remote *remote = calloc(1, sizeof *remote);
    enum error_code code;
    int fd;

    if (!remote)
        return error_set(err, ERR_NO_MEMORY, "no memory for a listener");
    remote->base = base;
    remote->settings = settings;
    TAILQ_INIT(&remote->sessions);
    TAILQ_INIT(&remote->line);
    code = client_key_read_secret(settings->client_key_file, remote->client_key, err);
    if (code == ERR_OK)
        code = net_new(base, &remote->net, err);
    if (code == ERR_OK)
        code = net_limit_memory(remote->net, err);
    if (code == ERR_OK)
        code = net_group_new_derived(remote->net, derive_key, &callbacks, remote, &remote->group, err);
    if (code == ERR_OK)
        code = gate_listen_open(&settings->remote, &fd, err);
    if (code == ERR_OK)
        code = net_listen_on(remote->net, fd, err);
    if (code != ERR_OK) {
        remote_free(remote);
        return code;
    }
    *out = remote;
    return ERR_OK;
}

void remote_free(struct remote *remote)
{
    struct session *session;

    if (!remote)
        return;
    while ((session = TAILQ_FIRST(&remote->sessions)))
        end_session(session);
    net_free(remote->net); /* its connections end without a callback */
    explicit_bzero(remote->client_key, sizeof remote->client_key);
    free(remote);
}
