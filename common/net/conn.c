/* Accepted connections: unauthenticated until their handshake is done, then a group's, then gone. */
#include <event2/buffer.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/net/frames.h"
#include "common/net/hello.h"
#include "common/net/internal.h"

#define KEY_IS_GONE "it uses a key that has been replaced here"
#define LIMITED_HANDSHAKES 12

static void list_remove(struct net_conn *conn)
{
    switch (conn->state) {
    case CONN_UNAUTHENTICATED:
        TAILQ_REMOVE(&conn->net->unauthenticated, conn, entry);
        conn->net->unauthenticated_count--;
        break;
    case CONN_OPEN:
        TAILQ_REMOVE(&conn->peer.group->conns, conn, entry);
        conn->peer.group->conn_count--;
        break;
    case CONN_CLOSING:
        TAILQ_REMOVE(&conn->net->closing, conn, entry);
        break;
    }
}

static void on_queue(struct evbuffer *buffer, const struct evbuffer_cb_info *change, void *context)
{
    struct net_conn *conn = context;

    (void)buffer;
    memory_budget_hold(conn->net->queues, &conn->queue, BUDGET_STALLS,
                       conn->queue.bytes + change->n_added - change->n_deleted);
    if (change->n_added)
        event_active(conn->net->trim, EV_TIMEOUT, 0);
}

static void leave_budgets(struct net_conn *conn)
{
    memory_budget_leave(conn->net->handshakes, &conn->handshake);
    memory_budget_leave(conn->net->queues, &conn->queue);
    if (!conn->bev)
        return;
    evbuffer_remove_cb(bufferevent_get_input(conn->bev), on_queue, conn);
    evbuffer_remove_cb(bufferevent_get_output(conn->bev), on_queue, conn);
}

void net_conn_destroy(struct net_conn *conn)
{
    list_remove(conn);
    if (conn->net->handshakes)
        leave_budgets(conn);
    if (conn->hello) {
        int fd = event_get_fd(conn->hello);

        event_free(conn->hello);
        close(fd);
    }
    if (conn->bev)
        bufferevent_free(conn->bev);
    loop_free_event(&conn->deadline);
    free(conn);
}

/* The end that the owner did not ask for. */
static void lose_connection(struct net_conn *conn, const char *why)
{
    if (conn->state == CONN_UNAUTHENTICATED && !conn->peer.tries_again)
        refusals_log(&conn->net->refusals, clock_now_us(), conn->address, why);
    if (conn->state == CONN_OPEN) {
        const struct net_group *group = conn->peer.group;
        conn->busy = true; /* a net_conn_close in there is one too many, but harmless */
        group->callbacks->closed(group->context, conn, why);
        conn->busy = false;
    }
    net_conn_destroy(conn);
}

static void on_flushed(struct bufferevent *bev, void *context)
{
    struct net_conn *conn = context;

    if (evbuffer_get_length(bufferevent_get_output(bev)) == 0)
        net_conn_destroy(conn);
}

static void close_after_flush(struct net_conn *conn)
{
    list_remove(conn);
    conn->state = CONN_CLOSING;
    TAILQ_INSERT_TAIL(&conn->net->closing, conn, entry);
    if (evbuffer_get_length(bufferevent_get_output(conn->bev)) == 0) {
        net_conn_destroy(conn);
        return;
    }
    bufferevent_disable(conn->bev, EV_READ);
    bufferevent_event_cb event;
    bufferevent_getcb(conn->bev, NULL, NULL, &event, NULL);
    bufferevent_setcb(conn->bev, NULL, on_flushed, event, conn);
    loop_add_after(conn->deadline, MS_TO_US(NET_HANDSHAKE_MS));
}

/* After each callback of the owner. false: the connection is gone. */
static bool still_open(struct net_conn *conn)
{
    conn->busy = false;
    if (!conn->closed)
        return true;
    close_after_flush(conn);
    return false;
}

static void on_readable(struct bufferevent *bev, void *context)
{
    struct net_conn *conn = context;
    const struct net_group *group = conn->peer.group;
    size_t size, most = conn->net->queues ? NET_LIMITED_FRAME_BYTES_MAX : NET_FRAME_BYTES_MAX;
    const uint8_t *data;
    char why[TLS_WHY_BYTES];

    if (conn->state != CONN_OPEN)
        return;
    for (unsigned i = 0; i < NET_FRAMES_PER_TURN; i++) {
        if (conn->revoked)
            return;
        switch (frames_next(bev, most, &data, &size)) {
        case FRAMES_NONE:
            return;
        case FRAMES_BAD:
            snprintf(
                why, sizeof why,
                "it sent a frame of %zu bytes, and 1 to %zu are allowed; is its version the same as ours?",
                size, most);
            refusals_log(&conn->net->refusals, clock_now_us(), conn->address, why);
            lose_connection(conn, why);
            return;
        case FRAMES_ONE:
            event_del(conn->deadline);
            conn->busy = true;
            group->callbacks->frame(group->context, conn, data, size);
            frames_drain(bev, size);
            if (!still_open(conn))
                return;
        }
    }
    bufferevent_trigger(bev, EV_READ, 0); /* the rest in the next turn */
}

static bool key_is_gone(const struct net_conn *conn)
{
    const struct net_group *group = conn->peer.group;

    return !group->derive &&
           tls_keys_find(&group->keys, conn->peer.fingerprint, conn->peer.by_arbiter_key) < 0;
}

void net_conn_check_key(struct net_conn *conn)
{
    if (!key_is_gone(conn))
        return;
    conn->revoked = true;
    loop_add_after(conn->deadline, 0);
}

static void on_authenticated(struct net_conn *conn)
{
    struct net_group *group = conn->peer.group;

    if (key_is_gone(conn)) { /* during the handshake */
        lose_connection(conn, KEY_IS_GONE);
        return;
    }
    if (group->conn_count >= NET_CONNS_MAX) {
        lose_connection(conn,
                        "more connections of one cluster are open than its members can need; are two nodes "
                        "configured alike?");
        return;
    }
    list_remove(conn);
    conn->state = CONN_OPEN;
    if (conn->net->handshakes)
        memory_budget_leave(conn->net->handshakes, &conn->handshake);
    sockets_prepare(bufferevent_getfd(conn->bev), group->silence_ms);
    TAILQ_INSERT_TAIL(&group->conns, conn, entry);
    group->conn_count++;
    conn->busy = true;
    group->callbacks->accepted(group->context, conn);
    still_open(conn);
}

static void on_event(struct bufferevent *bev, short what, void *context)
{
    struct net_conn *conn = context;
    char why[TLS_WHY_BYTES];

    if (what & BEV_EVENT_CONNECTED) {
        if (tls_authenticated(bufferevent_openssl_get_ssl(bev), &conn->peer))
            on_authenticated(conn);
        else
            lose_connection(conn, "its handshake did not prove that it knows a cluster's key");
        return;
    }
    net_explain(bev, what, &conn->peer, conn->state == CONN_UNAUTHENTICATED, why);
    lose_connection(conn, why);
}

static void on_deadline(evutil_socket_t fd, short what, void *context)
{
    struct net_conn *conn = context;
    char why[TLS_WHY_BYTES];

    (void)fd;
    (void)what;
    if (conn->revoked) {
        lose_connection(conn, KEY_IS_GONE);
        return;
    }
    snprintf(why, sizeof why, "it was silent for %d ms at the start (a port scan?)", NET_HANDSHAKE_MS);
    if (conn->state == CONN_OPEN)
        refusals_log(&conn->net->refusals, clock_now_us(), conn->address, why);
    lose_connection(conn, why);
}

/* ---- with a limit on memory ---- */

static void on_admitted(void *context)
{
    struct net_conn *conn = context;

    conn->bev = net_bufferevent_new(conn->net, event_get_fd(conn->hello), &conn->peer, false, on_readable,
                                    on_event, conn);
    if (conn->bev)
        loop_free_event(&conn->hello);
    if (!conn->bev || !evbuffer_add_cb(bufferevent_get_input(conn->bev), on_queue, conn) ||
        !evbuffer_add_cb(bufferevent_get_output(conn->bev), on_queue, conn))
        net_conn_destroy(conn);
}

static void on_hello(evutil_socket_t fd, short what, void *context)
{
    struct net_conn *conn = context;

    (void)what;
    switch (hello_peek(fd, &conn->hello_seen)) {
    case HELLO_COMING:
        break;
    case HELLO_ENDED:
        lose_connection(conn, NET_LEFT_UNKNOWN);
        break;
    case HELLO_FOREIGN:
        lose_connection(conn, "it is not an mha4rdb program: only TLS 1.3 with a key is accepted here");
        break;
    case HELLO_WHOLE:
        event_del(conn->hello);
        if (memory_budget_enter(conn->net->handshakes, &conn->handshake))
            on_admitted(conn);
        break;
    }
}

static void on_evicted(void *context)
{
    lose_connection(context, "it stalled, and others needed its memory");
}

static void on_trim(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    memory_budget_trim(context);
}

enum error_code net_limit_memory(struct net *net, struct error *err)
{
    static const struct budget_rules handshakes = {LIMITED_HANDSHAKES * BUDGET_HANDSHAKE_BYTES, 0,
                                                   on_admitted, on_evicted};
    static const struct budget_rules queues = {NET_LIMITED_QUEUES_BYTES, 0, NULL, on_evicted};

    net->handshakes = memory_budget_new(net->base, &handshakes);
    net->queues = memory_budget_new(net->base, &queues);
    net->trim = evtimer_new(net->base, on_trim, net->queues);
    if (!net->handshakes || !net->queues || !net->trim)
        return error_set(err, ERR_NO_MEMORY, "no memory for a listener");
    return ERR_OK;
}

/* ---- for net.c and the owner ---- */

void net_conn_accept(struct net *net, int fd, const struct sockaddr *address, socklen_t size)
{
    struct net_conn *conn = calloc(1, sizeof *conn);

    if (!conn) {
        close(fd);
        return;
    }
    conn->net = net;
    conn->peer.net = net;
    sockets_address_text(address, size, conn->address);
    if (net->unauthenticated_count >= NET_UNAUTHENTICATED_MAX) {
        struct net_conn *oldest = TAILQ_FIRST(&net->unauthenticated);
        lose_connection(oldest, "too many unauthenticated connections are open, and this is the oldest");
    }
    conn->state = CONN_UNAUTHENTICATED;
    TAILQ_INSERT_TAIL(&net->unauthenticated, conn, entry);
    net->unauthenticated_count++;
    sockets_prepare(fd, NET_SILENCE_MS);
    conn->deadline = evtimer_new(net->base, on_deadline, conn);
    conn->handshake.owner = conn->queue.owner = conn;
    if (conn->deadline && net->handshakes)
        conn->hello = event_new(net->base, fd, EV_READ | EV_PERSIST, on_hello, conn);
    else if (conn->deadline)
        conn->bev = net_bufferevent_new(net, fd, &conn->peer, false, on_readable, on_event, conn);
    if (conn->hello)
        event_add(conn->hello, NULL);
    if (!conn->bev && !conn->hello) {
        close(fd);
        net_conn_destroy(conn);
        return;
    }
    loop_add_after(conn->deadline, MS_TO_US(NET_HANDSHAKE_MS));
}

bool net_conn_send(struct net_conn *conn, const void *data, size_t size)
{
    return conn->state == CONN_OPEN && !conn->closed && size <= NET_FRAME_BYTES_MAX &&
           frames_send(conn->bev, data, size, NET_QUEUE_BYTES_MAX);
}

bool net_conn_sent(const struct net_conn *conn)
{
    return evbuffer_get_length(bufferevent_get_output(conn->bev)) == 0;
}

void net_conn_close(struct net_conn *conn)
{
    if (conn->busy)
        conn->closed = true;
    else
        close_after_flush(conn);
}

void net_conn_set_user(struct net_conn *conn, void *user)
{
    conn->user = user;
}

void *net_conn_user(const struct net_conn *conn)
{
    return conn->user;
}

const char *net_conn_peer_address(const struct net_conn *conn)
{
    return conn->address;
}

const char *net_conn_identity(const struct net_conn *conn)
{
    return conn->peer.identity;
}

bool net_conn_by_arbiter_key(const struct net_conn *conn)
{
    return conn->peer.by_arbiter_key;
}

const struct net_keys *net_conn_keys(const struct net_conn *conn)
{
    return &conn->peer.offered;
}
