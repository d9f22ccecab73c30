#include "agent/vip/clients.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "agent/vip/relay.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/loop.h"
#include "common/base/message.h"
#include "common/base/timer.h"

#define PACKET_BYTES_MAX 4096 /* vipd.proto */
#define NOTIFY_MAX 480
#define PACKETS_AT_ONCE 64
/* vipd is dialled again so long after its end, or, if it is too old for this, ... */
#define DIAL_AGAIN_US 1000000u
#define UPGRADED_US 60000000u
/* They are told twice: the first segment may be lost. A client's kernel answers no two such segments within
 * half a second.
 */
#define NOTIFY_AGAIN_US 600000u
/* What could not leave for another agent is tried again so soon. */
#define PASS_AGAIN_US 1000u

struct vip_clients {
    struct event_base *base;
    char socket_path[sizeof((struct sockaddr_un *)NULL)->sun_path];
    char address[64];
    bool (*pass)(void *context, uint64_t node, Mha__VipClients *part);
    void *context;

    int fd; /* -1: not connected */
    struct event *readable, *writable;
    struct timer *dial, *again, *rest;
    bool known, held; /* what vipd has said of the address, if anything */

    struct relay own;         /* while the address is here */
    struct relay_list others; /* of the last other holder */
    unsigned told_parts;      /* how many of them vipd has; RELAY_PARTS: all, or there is nothing to tell */
};

static void disconnect(struct vip_clients *clients, uint64_t again_us)
{
    loop_free_event(&clients->readable);
    loop_free_event(&clients->writable);
    io_close(&clients->fd);
    clients->known = false;
    timer_set(clients->dial, clock_now_us() + again_us);
}

/* false: there is no room now, or no connection any more, as its reader will see. */
static bool send_request(const struct vip_clients *clients, uint64_t id, const ProtobufCMessage *body)
{
    Mha__VipRequest request = MHA__VIP_REQUEST__INIT;
    uint8_t packet[PACKET_BYTES_MAX];

    request.id = id;
    message_set_body(&request.base, body);
    return send(clients->fd, packet, mha__vip_request__pack(&request, packet), MSG_DONTWAIT | MSG_NOSIGNAL) >=
           0;
}

static void ask_for_clients(const struct vip_clients *clients)
{
    Mha__VipQuery query = MHA__VIP_QUERY__INIT;

    query.address = (char *)clients->address;
    query.clients = true;
    send_request(clients, 1, &query.base);
}

/* As many whole parts as a packet holds, from `part` on; how many. */
static unsigned fill(const struct vip_clients *clients, unsigned part, uint64_t out[NOTIFY_MAX],
                     size_t *count)
{
    const struct relay_list *others = &clients->others;
    unsigned first = part;

    for (*count = 0; part < RELAY_PARTS && *count + others->counts[part] <= NOTIFY_MAX; part++) {
        memcpy(out + *count, others->clients[part], others->counts[part] * sizeof out[0]);
        *count += others->counts[part];
    }
    return part - first;
}

static void notify_rest(struct vip_clients *clients)
{
    while (clients->told_parts < RELAY_PARTS && clients->fd >= 0) {
        Mha__VipTell tell = MHA__VIP_TELL__INIT;
        uint64_t who[NOTIFY_MAX];
        unsigned parts = fill(clients, clients->told_parts, who, &tell.n_clients);

        tell.address = clients->address;
        tell.clients = who;
        if (tell.n_clients && !send_request(clients, 2, &tell.base)) {
            event_add(clients->writable, NULL);
            return;
        }
        clients->told_parts += parts;
    }
}

static void on_writable(evutil_socket_t fd, short what, void *context)
{
    (void)fd, (void)what;
    notify_rest(context);
}

static void on_again(void *context)
{
    struct vip_clients *clients = context;

    if (!clients->held)
        return;
    clients->told_parts = 0;
    notify_rest(clients);
}

/* One message to each node at a time: the next one goes once that has left this process. */
static void pass_on(void *context)
{
    struct vip_clients *clients = context;
    struct relay *own = &clients->own;
    struct relay_message message;
    bool rest = false;

    for (unsigned i = 0; i < own->node_count; i++) {
        if (!relay_next(own, i, &message))
            continue;
        if (clients->pass(clients->context, own->nodes[i].id, &message.clients))
            relay_sent(own, i, &message);
        rest = rest || relay_next(own, i, &message);
    }
    timer_set(clients->rest, rest ? clock_now_us() + PASS_AGAIN_US : 0);
}

void vip_clients_reach(struct vip_clients *clients, const uint64_t *nodes, unsigned count)
{
    bool same = count == clients->own.node_count;

    for (unsigned i = 0; i < count && same; i++)
        same = nodes[i] == clients->own.nodes[i].id;
    if (same)
        return;
    relay_reach(&clients->own, nodes, count);
    pass_on(clients);
}

static void on_state(struct vip_clients *clients, const Mha__VipState *state)
{
    bool came = state->held && clients->known && !clients->held;

    clients->known = true;
    clients->held = state->held;
    if (!state->held)
        relay_forget(&clients->own);
    if (state->clients) {
        relay_take(&clients->own, state->clients);
        pass_on(clients);
    }
    if (!came)
        return;
    clients->told_parts = 0;
    timer_set(clients->again, clock_now_us() + NOTIFY_AGAIN_US);
    notify_rest(clients);
}

static void on_readable(evutil_socket_t fd, short what, void *context)
{
    struct vip_clients *clients = context;

    (void)what;
    for (unsigned i = 0; i < PACKETS_AT_ONCE; i++) {
        uint8_t packet[PACKET_BYTES_MAX];
        ssize_t size = recv(fd, packet, sizeof packet, MSG_DONTWAIT);
        Mha__VipState *state;
        bool able;

        if (size < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        state = size > 0 ? mha__vip_state__unpack(NULL, (size_t)size, packet) : NULL;
        if (!state) {
            disconnect(clients, DIAL_AGAIN_US);
            return;
        }
        able = state->lists_clients;
        if (able && strcmp(state->address, clients->address) == 0)
            on_state(clients, state);
        mha__vip_state__free_unpacked(state, NULL);
        if (!able) {
            disconnect(clients, UPGRADED_US);
            return;
        }
    }
}

static void on_dial(void *context)
{
    struct vip_clients *clients = context;

    clients->fd = io_connect(clients->socket_path, SOCK_SEQPACKET);
    if (clients->fd >= 0) {
        clients->readable = event_new(clients->base, clients->fd, EV_READ | EV_PERSIST, on_readable, clients);
        clients->writable = event_new(clients->base, clients->fd, EV_WRITE, on_writable, clients);
    }
    if (!clients->readable || !clients->writable || event_add(clients->readable, NULL) < 0) {
        disconnect(clients, DIAL_AGAIN_US); /* the agent's other connection says what is wrong (vip.h) */
        return;
    }
    ask_for_clients(clients);
}

enum error_code vip_clients_new(struct event_base *base, const char *socket_path, const char *address,
                                bool (*pass)(void *context, uint64_t node, Mha__VipClients *part),
                                void *context, struct vip_clients **out, struct error *err)
{
    struct vip_clients *clients;

    if (strlen(socket_path) >= sizeof clients->socket_path || strlen(address) >= sizeof clients->address)
        return error_set(err, ERR_INVALID, "vip: \"%s\" or \"%s\" is too long; shorten it", socket_path,
                         address);
    clients = calloc(1, sizeof *clients);
    if (!clients)
        return error_set(err, ERR_NO_MEMORY, "no memory for the clients of the virtual IP");
    clients->base = base;
    clients->pass = pass;
    clients->context = context;
    clients->fd = -1;
    clients->told_parts = RELAY_PARTS;
    strcpy(clients->socket_path, socket_path);
    strcpy(clients->address, address);
    clients->dial = timer_new(base, on_dial, clients);
    clients->again = timer_new(base, on_again, clients);
    clients->rest = timer_new(base, pass_on, clients);
    if (!clients->dial || !clients->again || !clients->rest) {
        vip_clients_free(clients);
        return error_set(err, ERR_NO_MEMORY, "no memory for the clients of the virtual IP");
    }
    timer_set(clients->dial, clock_now_us());
    *out = clients;
    return ERR_OK;
}

void vip_clients_free(struct vip_clients *clients)
{
    if (!clients)
        return;
    loop_free_event(&clients->readable);
    loop_free_event(&clients->writable);
    io_close(&clients->fd);
    timer_free(clients->dial);
    timer_free(clients->again);
    timer_free(clients->rest);
    free(clients);
}

void vip_clients_set_address(struct vip_clients *clients, const char *address)
{
    snprintf(clients->address, sizeof clients->address, "%s", address);
    disconnect(clients, 0);
}

void vip_clients_heard(struct vip_clients *clients, const Mha__VipClients *heard)
{
    for (size_t i = 0; i < heard->n_parts; i++)
        relay_list_take(&clients->others, heard->parts[i]);
}
