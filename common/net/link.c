/* Dialled connections: wait, connect, shake hands, stay up; on any failure wait again. */
#include <errno.h>
#include <event2/buffer.h>
#include <event2/util.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/config.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/net/frames.h"
#include "common/net/internal.h"

#define BACKOFF_MIN_US MS_TO_US(20)
#define STEADY_US MS_TO_US(1000) /* a link that was up for so long starts again with the least backoff */
#define CROWD_GROUPS 100
#define CROWD_PAUSE_US MS_TO_US(2) /* for each group beyond those */
#define LOG_INTERVAL_US MS_TO_US(60000)

/* Between 3/4 and 5/4 of it, so that two nodes that lost each other do not dial in step. */
static uint64_t add_jitter(uint64_t us)
{
    uint32_t random;

    evutil_secure_rng_get_bytes(&random, sizeof random);
    return us - us / 4 + random % (us / 2 + 1);
}

static void drop_connection(struct net_link *link)
{
    event_del(link->timer);
    loop_free_event(&link->writable);
    io_close(&link->fd);
    if (link->bev) {
        bufferevent_free(link->bev);
        link->bev = NULL;
    }
}

static void wait_and_dial(struct net_link *link, uint64_t wait_us)
{
    link->state = LINK_WAITING;
    loop_add_after(link->timer, wait_us);
}

static void back_off(struct net_link *link)
{
    uint64_t max_us = MS_TO_US(link->group->silence_ms / 2);
    uint64_t wait_us;

    if (link->state == LINK_UP && clock_now_us() - link->up_us >= STEADY_US)
        link->backoff_us = BACKOFF_MIN_US;
    wait_us = add_jitter(link->backoff_us);
    link->backoff_us = link->backoff_us * 2 < max_us ? link->backoff_us * 2 : max_us;
    drop_connection(link);
    wait_and_dial(link, wait_us);
}

/* Once per trouble since the link was up, and no more than one line a minute. */
static void log_trouble(struct net_link *link)
{
    uint64_t now_us = clock_now_us();

    if (strcmp(link->logged, link->trouble) == 0 ||
        (link->logged_us && now_us - link->logged_us < LOG_INTERVAL_US))
        return;
    log_info("%s, cluster \"%s\": no connection: %s; still trying", link->address, link->group->cluster,
             link->trouble);
    memcpy(link->logged, link->trouble, sizeof link->logged);
    link->logged_us = now_us;
}

/* Next time another one of the name's addresses is dialled, if it has several. */
static void note_failed_dial(struct net_link *link)
{
    link->turn++;
    if (link->unresolved[0])
        text_append(link->trouble, sizeof link->trouble, "; %s", link->unresolved);
}

static void set_trouble(struct net_link *link, const char *why)
{
    snprintf(link->trouble, sizeof link->trouble, "%s", why);
    link->other_key = false;
}

/* Dialling thousands of dead hosts every second would leave an arbiter no time for the living. A peer that
 * returns dials us, which ends the pause (net_link_hurry); so there is none while one may be waiting. */
static void pause_in_a_crowd(struct net_link *link)
{
    const struct net_group *group = link->group;
    const struct net_link *other;
    unsigned up = 0;

    LIST_FOREACH(other, &group->links, entry)
    {
        up += other->state == LINK_UP;
    }
    if (group->net->group_count > CROWD_GROUPS && group->conn_count <= up)
        wait_and_dial(
            link, add_jitter(link->backoff_us + (group->net->group_count - CROWD_GROUPS) * CROWD_PAUSE_US));
}

/* The peer may have dropped the old key already, or be the arbiter. A database host would take us for the
 * arbiter by that one's key, so it is used only where the others were rejected. false: none is left. */
static bool try_next_key(struct net_link *link, bool rejected)
{
    const struct tls_keys *keys = &link->group->keys;

    if (link->state != LINK_HANDSHAKE || link->peer.key + 1 >= (rejected ? keys->count : keys->own.count))
        return false;
    link->peer.key++;
    drop_connection(link);
    wait_and_dial(link, 0);
    return true;
}

static void fail_link(struct net_link *link, const char *why)
{
    const struct net_group *group = link->group;
    bool was_up = link->state == LINK_UP;
    bool silence = link->state == LINK_CONNECTING && strcmp(why, strerror(ETIMEDOUT)) == 0;

    if (why != link->trouble)
        set_trouble(link, why);
    link->peer.key = 0;
    if (silence) {
        /* The wait was long enough; whoever answers again shall be found at once. */
        drop_connection(link);
        wait_and_dial(link, add_jitter(BACKOFF_MIN_US));
    } else {
        back_off(link);
    }
    if (!was_up) {
        pause_in_a_crowd(link);
        note_failed_dial(link);
        log_trouble(link);
        return;
    }
    link->unresolved[0] = '\0'; /* it is asked for again */
    link->busy = true;
    group->callbacks->link_down(group->context, link, link->trouble);
    link->busy = false;
    if (link->freed)
        net_link_free(link);
}

/* ---- up ---- */

/* After a callback of the owner. false: the connection `bev` is gone, and maybe the link. */
static bool still_up(struct net_link *link, const struct bufferevent *bev)
{
    link->busy = false;
    if (link->freed) {
        net_link_free(link);
        return false;
    }
    return link->bev == bev;
}

static void on_readable(struct bufferevent *bev, void *context)
{
    struct net_link *link = context;
    const struct net_group *group = link->group;
    const uint8_t *data;
    size_t size;
    char why[TLS_WHY_BYTES];

    if (link->state != LINK_UP)
        return;
    for (unsigned i = 0; i < NET_FRAMES_PER_TURN; i++) {
        switch (frames_next(bev, NET_FRAME_BYTES_MAX, &data, &size)) {
        case FRAMES_NONE:
            return;
        case FRAMES_BAD:
            snprintf(
                why, sizeof why,
                "it sent a frame of %zu bytes, and 1 to %d are allowed; is its version the same as ours?",
                size, NET_FRAME_BYTES_MAX);
            fail_link(link, why);
            return;
        case FRAMES_ONE:
            link->busy = true;
            group->callbacks->link_frame(group->context, link, data, size);
            if (!still_up(link, bev))
                return;
            frames_drain(bev, size);
        }
    }
    bufferevent_trigger(bev, EV_READ, 0); /* the rest in the next turn */
}

static void on_event(struct bufferevent *bev, short what, void *context)
{
    struct net_link *link = context;
    const struct net_group *group = link->group;

    if (!(what & BEV_EVENT_CONNECTED)) {
        char why[TLS_WHY_BYTES];
        bool rejected = net_explain(bev, what, &link->peer, link->state == LINK_HANDSHAKE, why);

        if (try_next_key(link, rejected))
            return;
        set_trouble(link, why);
        link->other_key = rejected;
        fail_link(link, link->trouble);
        return;
    }
    if (!tls_authenticated(bufferevent_openssl_get_ssl(bev), &link->peer)) {
        fail_link(link, "it did not prove that it knows the cluster's key; is the address right?");
        return;
    }
    event_del(link->timer);
    link->state = LINK_UP;
    link->up_us = clock_now_us();
    set_trouble(link, "");
    link->logged[0] = '\0';
    link->logged_us = 0;
    link->busy = true;
    group->callbacks->link_up(group->context, link);
    still_up(link, bev);
}

/* ---- dialling ---- */

static void begin_handshake(struct net_link *link)
{
    loop_free_event(&link->writable);
    sockets_prepare(link->fd, link->group->silence_ms);
    link->bev =
        net_bufferevent_new(link->group->net, link->fd, &link->peer, true, on_readable, on_event, link);
    if (!link->bev) {
        fail_link(link, strerror(ENOMEM));
        return;
    }
    link->fd = -1;
    link->state = LINK_HANDSHAKE;
    loop_add_after(link->timer, MS_TO_US(NET_HANDSHAKE_MS));
}

static void on_writable(evutil_socket_t fd, short what, void *context)
{
    struct net_link *link = context;
    int failed = 0;
    socklen_t size = sizeof failed;

    (void)what;
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &failed, &size) != 0)
        failed = errno;
    if (failed)
        fail_link(link, strerror(failed));
    else
        begin_handshake(link);
}

static const struct evutil_addrinfo *next_address(const struct net_link *link)
{
    const struct evutil_addrinfo *next = link->addresses;
    unsigned count = 0;

    for (const struct evutil_addrinfo *one = next; one; one = one->ai_next)
        count++;
    for (unsigned skip = link->turn % count; skip > 0; skip--)
        next = next->ai_next;
    return next;
}

static void connect_to_address(struct net_link *link, const struct evutil_addrinfo *address)
{
    link->state = LINK_CONNECTING;
    link->fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (link->fd < 0 ||
        (connect(link->fd, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS)) {
        fail_link(link, strerror(errno));
        return;
    }
    link->writable = event_new(link->group->net->base, link->fd, EV_WRITE, on_writable, link);
    if (!link->writable || event_add(link->writable, NULL) != 0) {
        fail_link(link, strerror(ENOMEM));
        return;
    }
    /* By default half a second, longer than any round trip on the ground; a lost SYN is sent again by the
     * next dial. */
    loop_add_after(link->timer, MS_TO_US(link->group->silence_ms / 4));
}

static void connect_if_known(struct net_link *link)
{
    if (link->addresses)
        connect_to_address(link, next_address(link));
    else if (link->question)
        link->state = LINK_RESOLVING;
    else
        fail_link(link, "no address to connect to");
}

static void on_resolved(void *context, struct evutil_addrinfo *found, const char *why)
{
    struct net_link *link = context;

    link->question = NULL;
    if (found) {
        if (link->addresses)
            evutil_freeaddrinfo(link->addresses);
        link->addresses = found;
        link->unresolved[0] = '\0';
    } else {
        snprintf(link->unresolved, sizeof link->unresolved,
                 "the name \"%s\" cannot be resolved: %s; add it to DNS or /etc/hosts", link->host, why);
        if (link->state == LINK_UP)
            log_info("%s, cluster \"%s\": connected by its last known address: %s", link->address,
                     link->group->cluster, link->unresolved);
    }
    if (link->state == LINK_RESOLVING)
        connect_if_known(link);
}

/* A name is asked for at each dial, but waited for only where no address is known yet: a dead name server
 * holds nothing up, and an address that has changed is dialled next. */
static void dial_link(struct net_link *link)
{
    if (link->host && !link->question)
        link->question = names_ask(link->group->net->base, link->host, link->port, on_resolved, link);
    connect_if_known(link);
}

static void on_timer(evutil_socket_t fd, short what, void *context)
{
    struct net_link *link = context;

    (void)fd;
    (void)what;
    switch (link->state) {
    case LINK_WAITING:
        dial_link(link);
        return;
    case LINK_CONNECTING:
        fail_link(link, strerror(ETIMEDOUT));
        return;
    case LINK_HANDSHAKE:
        fail_link(link,
                  "it accepted the connection, but did not finish the handshake in time; is it hung, or not "
                  "a member?");
        return;
    case LINK_RESOLVING: /* the question has a time limit of its own */
    case LINK_UP:
        return;
    }
}

/* ---- for the owner ---- */

static bool set_address(struct net_link *link, const char *address)
{
    struct evutil_addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                    .ai_flags = EVUTIL_AI_NUMERICHOST | EVUTIL_AI_NUMERICSERV};
    char host[256];
    unsigned port;

    if (!config_parse_address(address, host, sizeof host, &port) || port == 0)
        return false;
    snprintf(link->port, sizeof link->port, "%u", port & 0xffffu);
    link->address = strdup(address);
    if (evutil_getaddrinfo(host, link->port, &hints, &link->addresses) != 0)
        link->host = strdup(host);
    return true;
}

enum error_code net_link_new(struct net_group *group, const char *address, void *user, struct net_link **out,
                             struct error *err)
{
    struct net_link *link = calloc(1, sizeof *link);

    if (!link)
        return error_set(err, ERR_NO_MEMORY, "no memory for a link to %s", address);
    LIST_INSERT_HEAD(&group->links, link, entry);
    link->group = group;
    link->peer = (struct tls_peer){.net = group->net, .group = group, .dialled = true};
    link->fd = -1;
    link->backoff_us = BACKOFF_MIN_US;
    link->user = user;
    set_trouble(link, "no connection attempted yet");
    link->timer = evtimer_new(group->net->base, on_timer, link);
    if (!set_address(link, address)) {
        net_link_free(link);
        return error_set(err, ERR_INVALID,
                         "\"%s\" is not an address to connect to; write host:port or [v6]:port", address);
    }
    if (!link->timer || !link->address || (!link->host && !link->addresses)) {
        net_link_free(link);
        return error_set(err, ERR_NO_MEMORY, "no memory for a link to %s", address);
    }
    wait_and_dial(link, 0);
    *out = link;
    return ERR_OK;
}

void net_link_free(struct net_link *link)
{
    if (!link)
        return;
    if (link->busy) {
        link->freed = true;
        return;
    }
    if (link->timer)
        drop_connection(link);
    LIST_REMOVE(link, entry);
    loop_free_event(&link->timer);
    names_forget(link->question);
    if (link->addresses)
        evutil_freeaddrinfo(link->addresses);
    free(link->address);
    free(link->host);
    free(link);
}

void *net_link_user(const struct net_link *link)
{
    return link->user;
}

bool net_link_up(const struct net_link *link)
{
    return link->state == LINK_UP;
}

bool net_link_sent(const struct net_link *link)
{
    return link->state != LINK_UP || evbuffer_get_length(bufferevent_get_output(link->bev)) == 0;
}

bool net_link_send(struct net_link *link, const void *data, size_t size)
{
    return link->state == LINK_UP && size <= NET_FRAME_BYTES_MAX &&
           frames_send(link->bev, data, size, NET_QUEUE_BYTES_MAX);
}

void net_link_reset(struct net_link *link)
{
    if (link->state != LINK_UP)
        return;
    set_trouble(link, "reset by us");
    link->turn++; /* another one of the name's addresses may be the right one */
    link->peer.key = 0;
    back_off(link);
}

void net_link_redial(struct net_link *link)
{
    link->peer.key = 0;
    if (link->state == LINK_RESOLVING)
        return;
    if (link->state == LINK_UP)
        set_trouble(link, "reconnecting, as the keys have changed");
    drop_connection(link);
    wait_and_dial(link, 0);
}

void net_link_hurry(struct net_link *link)
{
    if (link->state == LINK_WAITING)
        loop_add_after(link->timer, BACKOFF_MIN_US);
}

bool net_link_other_key(const struct net_link *link)
{
    return link->other_key;
}

bool net_link_by_arbiter_key(const struct net_link *link)
{
    return link->state == LINK_UP && link->group->keys.all[link->peer.key].for_arbiter;
}

const char *net_link_trouble(const struct net_link *link)
{
    return link->trouble;
}
