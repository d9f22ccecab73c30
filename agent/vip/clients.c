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
#define NOTIFY_BYTES 3840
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

struct watched {
    struct vip_clients *clients;
    char address[VIP_ADDRESS_BYTES];
    bool asked;       /* on this connection */
    bool known, held; /* what vipd has said of the address, if anything */
    struct timer *again;
    unsigned told_parts; /* how many of `others` vipd has; RELAY_PARTS: all, or there is nothing to tell */
    struct relay own;    /* while the address is here */
    struct relay_list others; /* of the last other holder */
    char
        others_at[VIP_ADDRESS_BYTES]; /* the address that it had, which may be another site's; "": not said */
};

struct vip_clients {
    struct event_base *base;
    char socket_path[sizeof((struct sockaddr_un *)NULL)->sun_path];
    bool (*pass)(void *context, uint64_t node, Mha__VipClients *part);
    void *context;

    int fd; /* -1: not connected */
    struct event *readable, *writable;
    struct timer *dial, *rest;
    unsigned turn; /* the address whose list is passed on first */
    unsigned count;
    struct watched addresses[]; /* the first is the primary's first */
};

static void disconnect_from_vipd(struct vip_clients *clients, uint64_t again_us)
{
    loop_free_event(&clients->readable);
    loop_free_event(&clients->writable);
    io_close(&clients->fd);
    for (unsigned i = 0; i < clients->count; i++)
        clients->addresses[i].known = clients->addresses[i].asked = false;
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

static struct watched *find_watched(struct vip_clients *clients, const char *address)
{
    for (unsigned i = 0; i < clients->count; i++)
        if (strcmp(clients->addresses[i].address, address) == 0)
            return &clients->addresses[i];
    return NULL;
}

/* An older vipd would close the connection at an IPv6 address: those wait until it has said that it knows
 * them. */
static void ask_for_clients(struct vip_clients *clients, bool ipv6)
{
    for (struct watched *at = clients->addresses; at < clients->addresses + clients->count; at++) {
        Mha__VipQuery query = MHA__VIP_QUERY__INIT;

        query.address = at->address;
        query.clients = true;
        if (!at->asked && (ipv6 || !strchr(at->address, ':')))
            at->asked = send_request(clients, 1, &query.base);
    }
}

/* As many whole parts as a packet holds, from `part` on, and of the address's family; the next part. */
static unsigned fill_packet(const struct watched *watched, unsigned part, bool v6, uint8_t *out, size_t *size)
{
    for (*size = 0; part < RELAY_PARTS && *size + watched->others.parts[part].size <= NOTIFY_BYTES; part++) {
        const struct relay_part *kept = &watched->others.parts[part];

        if (kept->size == 0 || kept->v6 != v6)
            continue;
        memcpy(out + *size, kept->clients, kept->size);
        *size += kept->size;
    }
    return part;
}

static void notify_rest(struct watched *watched)
{
    const bool v6 = strchr(watched->address, ':') != NULL;

    while (watched->told_parts < RELAY_PARTS && watched->clients->fd >= 0) {
        Mha__VipTell tell = MHA__VIP_TELL__INIT;
        uint64_t who[NOTIFY_BYTES / sizeof(uint64_t)];
        size_t size;
        unsigned next = fill_packet(watched, watched->told_parts, v6, (uint8_t *)who, &size);

        tell.address = watched->address;
        tell.clients = who;
        tell.n_clients = v6 ? 0 : size / sizeof who[0];
        tell.clients6 = (ProtobufCBinaryData){v6 ? size : 0, (uint8_t *)who};
        if (size && !send_request(watched->clients, 2, &tell.base)) {
            event_add(watched->clients->writable, NULL);
            return;
        }
        watched->told_parts = next;
    }
}

static void on_writable(evutil_socket_t fd, short what, void *context)
{
    struct vip_clients *clients = context;

    (void)fd, (void)what;
    for (unsigned i = 0; i < clients->count; i++)
        notify_rest(&clients->addresses[i]);
}

static void on_notify_again(void *context)
{
    struct watched *watched = context;

    if (!watched->held)
        return;
    watched->told_parts = 0;
    notify_rest(watched);
}

/* true: that node lacks more of this list. */
static bool relay_to_node(struct watched *watched, unsigned node)
{
    static struct relay_message message; /* large, and of the loop's thread alone */
    const struct vip_clients *clients = watched->clients;
    Mha__VipClients named = MHA__VIP_CLIENTS__INIT;

    if (!relay_next(&watched->own, node, &message))
        return false;
    named.address = message.clients.address = watched->address;
    named.named_parts = message.clients.parts;
    named.n_named_parts = message.clients.n_parts;
    if (!clients->pass(clients->context, watched->own.nodes[node].id,
                       watched == clients->addresses ? &message.clients : &named))
        return true;
    relay_sent(&watched->own, node, &message);
    return relay_next(&watched->own, node, &message);
}

/* One message to each node at a time: the next one goes once that has left this process. */
static void relay_lists(void *context)
{
    struct vip_clients *clients = context;
    bool rest = false;

    for (unsigned i = 0; i < clients->count; i++) {
        struct watched *watched = &clients->addresses[(clients->turn + i) % clients->count];

        for (unsigned node = 0; watched->held && node < watched->own.node_count; node++)
            rest = relay_to_node(watched, node) || rest;
    }
    clients->turn = (clients->turn + 1) % clients->count;
    timer_set(clients->rest, rest ? clock_now_us() + PASS_AGAIN_US : 0);
}

void vip_clients_reach(struct vip_clients *clients, const uint64_t *nodes, unsigned count)
{
    const struct relay *first = &clients->addresses[0].own;
    bool same = count == first->node_count;

    for (unsigned i = 0; i < count && same; i++)
        same = nodes[i] == first->nodes[i].id;
    if (same)
        return;
    for (unsigned i = 0; i < clients->count; i++)
        relay_reach(&clients->addresses[i].own, nodes, count);
    relay_lists(clients);
}

static void on_state(struct watched *watched, const Mha__VipState *state)
{
    bool came = state->held && watched->known && !watched->held;

    if (watched->held && !state->held)
        relay_forget(&watched->own);
    watched->known = true;
    watched->held = state->held;
    if (state->held && state->clients) {
        relay_take(&watched->own, state->clients);
        relay_lists(watched->clients);
    }
    if (!came || (watched->others_at[0] && strcmp(watched->others_at, watched->address) != 0))
        return;
    watched->told_parts = 0;
    timer_set(watched->again, clock_now_us() + NOTIFY_AGAIN_US);
    notify_rest(watched);
}

static void on_readable(evutil_socket_t fd, short what, void *context)
{
    struct vip_clients *clients = context;

    (void)what;
    for (unsigned i = 0; i < PACKETS_AT_ONCE; i++) {
        uint8_t packet[PACKET_BYTES_MAX];
        ssize_t size = recv(fd, packet, sizeof packet, MSG_DONTWAIT);
        Mha__VipState *state;
        struct watched *watched;
        bool able;

        if (size < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        state = size > 0 ? mha__vip_state__unpack(NULL, (size_t)size, packet) : NULL;
        if (!state) {
            disconnect_from_vipd(clients, DIAL_AGAIN_US);
            return;
        }
        able = state->lists_clients;
        if (able && (watched = find_watched(clients, state->address)))
            on_state(watched, state);
        if (state->ipv6)
            ask_for_clients(clients, true);
        mha__vip_state__free_unpacked(state, NULL);
        if (!able) {
            disconnect_from_vipd(clients, UPGRADED_US);
            return;
        }
    }
}

static void on_dial(void *context)
{
    const Mha__VipQuery nothing = MHA__VIP_QUERY__INIT;
    struct vip_clients *clients = context;

    clients->fd = io_connect(clients->socket_path, SOCK_SEQPACKET);
    if (clients->fd >= 0) {
        clients->readable = event_new(clients->base, clients->fd, EV_READ | EV_PERSIST, on_readable, clients);
        clients->writable = event_new(clients->base, clients->fd, EV_WRITE, on_writable, clients);
    }
    if (!clients->readable || !clients->writable || event_add(clients->readable, NULL) < 0) {
        disconnect_from_vipd(clients,
                             DIAL_AGAIN_US); /* the agent's other connection says what is wrong (vip.h) */
        return;
    }
    ask_for_clients(clients, false);
    send_request(clients, 1, &nothing.base); /* the answer says what this vipd knows */
}

/* false: no memory. */
static bool watch_address(struct vip_clients *clients, const char *address)
{
    struct watched *watched = &clients->addresses[clients->count++];

    watched->clients = clients;
    watched->told_parts = RELAY_PARTS;
    strcpy(watched->address, address);
    watched->again = timer_new(clients->base, on_notify_again, watched);
    return watched->again != NULL;
}

enum error_code vip_clients_new(struct event_base *base, const char *socket_path, const char *address,
                                const struct vip_settings *others,
                                bool (*pass)(void *context, uint64_t node, Mha__VipClients *part),
                                void *context, struct vip_clients **out, struct error *err)
{
    const unsigned count = 1 + others->additional.count + others->readers.count;
    struct vip_clients *clients;
    bool made;

    if (strlen(socket_path) >= sizeof clients->socket_path || strlen(address) >= VIP_ADDRESS_BYTES)
        return error_set(err, ERR_INVALID, "vip: \"%s\" or \"%s\" is too long; shorten it", socket_path,
                         address);
    clients = calloc(1, sizeof *clients + count * sizeof clients->addresses[0]);
    if (!clients)
        return error_set(err, ERR_NO_MEMORY, "no memory for the clients of the virtual IP");
    clients->base = base;
    clients->pass = pass;
    clients->context = context;
    clients->fd = -1;
    strcpy(clients->socket_path, socket_path);
    clients->dial = timer_new(base, on_dial, clients);
    clients->rest = timer_new(base, relay_lists, clients);
    made = clients->dial && clients->rest && watch_address(clients, address);
    for (unsigned i = 0; made && i < others->additional.count; i++)
        made = watch_address(clients, others->additional.addresses[i]);
    for (unsigned i = 0; made && i < others->readers.count; i++)
        made = watch_address(clients, others->readers.addresses[i]);
    if (!made) {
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
    timer_free(clients->rest);
    for (unsigned i = 0; i < clients->count; i++) {
        timer_free(clients->addresses[i].again);
        relay_forget(&clients->addresses[i].own);
        relay_list_clear(&clients->addresses[i].others);
    }
    free(clients);
}

void vip_clients_set_address(struct vip_clients *clients, const char *address)
{
    snprintf(clients->addresses[0].address, VIP_ADDRESS_BYTES, "%s", address);
    disconnect_from_vipd(clients, 0);
}

void vip_clients_heard(struct vip_clients *clients, const Mha__VipClients *heard)
{
    struct watched *named = find_watched(clients, heard->address);

    if (heard->n_parts)
        snprintf(clients->addresses[0].others_at, VIP_ADDRESS_BYTES, "%s", heard->address);
    for (size_t i = 0; i < heard->n_parts; i++)
        relay_list_take(&clients->addresses[0].others, heard->parts[i]);
    for (size_t i = 0; named && i < heard->n_named_parts; i++)
        relay_list_take(&named->others, heard->named_parts[i]);
}
