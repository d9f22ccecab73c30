#include "vipd/unprivileged/packet.h"

#include <assert.h>
#include <string.h>

#include "vipd.pb-c.h"

/* A request takes a few hundred bytes; a packet full of unknown fields may ask for more than this, and is
 * refused. */
#define ARENA_BYTES 8192
#define ARENA_ALIGN 16

struct arena {
    size_t used;
    uint8_t bytes[ARENA_BYTES] __attribute__((aligned(ARENA_ALIGN)));
};

static void *arena_alloc(void *context, size_t size)
{
    struct arena *arena = context;
    void *start = arena->bytes + arena->used;

    if (size > sizeof arena->bytes - arena->used)
        return NULL;
    arena->used += (size + ARENA_ALIGN - 1) / ARENA_ALIGN * ARENA_ALIGN;
    return start;
}

static void arena_free(void *context, void *pointer)
{
    (void)context;
    (void)pointer;
}

static bool copy_address(const char *address, struct packet_request *out)
{
    size_t size = strlen(address) + 1;

    if (size > sizeof out->address)
        return false;
    memcpy(out->address, address, size);
    return true;
}

bool packet_parse(const uint8_t *data, size_t size, struct packet_request *out)
{
    static struct arena arena;
    ProtobufCAllocator allocator = {.alloc = arena_alloc, .free = arena_free, .allocator_data = &arena};
    const Mha__VipRequest *request;

    arena.used = 0;
    memset(out, 0, sizeof *out);
    if (size > PACKET_BYTES_MAX)
        return false;
    request = mha__vip_request__unpack(&allocator, size, data);
    if (!request)
        return false;
    out->id = request->id;
    switch (request->body_case) {
    case MHA__VIP_REQUEST__BODY_LEASE:
        out->kind = PACKET_LEASE;
        out->epoch = request->lease->epoch;
        out->deadline_us = request->lease->deadline_us;
        out->members_heard = request->lease->members_heard;
        return copy_address(request->lease->address, out);
    case MHA__VIP_REQUEST__BODY_RELEASE:
        out->kind = PACKET_RELEASE;
        out->epoch = request->release->epoch;
        return copy_address(request->release->address, out);
    case MHA__VIP_REQUEST__BODY_QUERY:
        out->kind = PACKET_QUERY;
        out->wants_clients = request->query->clients;
        return copy_address(request->query->address, out);
    case MHA__VIP_REQUEST__BODY_TELL:
        out->kind = PACKET_NOTIFY;
        if (request->tell->n_clients > CLIENTS_NOTIFY_MAX ||
            request->tell->clients6.len > sizeof out->clients6)
            return false;
        out->client_count = (unsigned)request->tell->n_clients;
        if (out->client_count)
            memcpy(out->clients, request->tell->clients, out->client_count * sizeof out->clients[0]);
        out->clients6_size = request->tell->clients6.len;
        if (out->clients6_size)
            memcpy(out->clients6, request->tell->clients6.data, out->clients6_size);
        return copy_address(request->tell->address, out);
    default:
        return false;
    }
}

/* Field 13 of a message that is complete but for it. */
static size_t append_clients(uint8_t *out, const uint8_t *clients, size_t size)
{
    out[0] = 13 << 3 | 2;
    out[1] = (uint8_t)(size % 128 | 128);
    out[2] = (uint8_t)(size / 128);
    memcpy(out + 3, clients, size);
    return size + 3;
}

size_t packet_write(uint8_t out[PACKET_BYTES_MAX], uint64_t id, const char *address,
                    const struct address_state *state, const uint8_t *clients, size_t clients_size)
{
    size_t size;

    Mha__VipState message = MHA__VIP_STATE__INIT;

    message.id = id;
    message.address = (char *)address;
    message.held = state->held;
    message.epoch = state->epoch;
    message.deadline_us = state->deadline_us;
    message.link_up = state->link_up;
    message.trouble = (char *)state->trouble;
    message.conflict = state->conflict;
    message.helper_lost = state->helper_lost;
    message.interface = (char *)state->interface;
    message.prefix_length = state->prefix_length;
    message.last = state->last;
    message.lists_clients = true;
    message.ipv6 = true;
    assert(clients_size <= CLIENTS_LIST_BYTES);
    assert(mha__vip_state__get_packed_size(&message) <= PACKET_BYTES_MAX - CLIENTS_LIST_BYTES - 3);
    size = mha__vip_state__pack(&message, out);
    return clients ? size + append_clients(out + size, clients, clients_size) : size;
}
