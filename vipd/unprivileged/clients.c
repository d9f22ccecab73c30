#include "vipd/unprivileged/clients.h"

#include <linux/if_packet.h>
#include <poll.h>
#include <string.h>

#include "common/base/clock.h"
#include "vipd/hearing.h"
#include "vipd/unprivileged/lister.h"

#define SEGMENTS_AT_ONCE 64

struct helper {
    const struct hearings *hearings;
    struct lister lister;
};

/* A listener that is no longer needed. The keeper may want it again in this very moment. */
static void stop_hearing(const struct hearings *hearings, unsigned address)
{
    struct hearing_refusal *refusal = &hearings->refusals[address];

    hearing_stop(&hearings->listeners[address]);
    if (clock_now_us() < atomic_load(&refusal->until_us))
        hearing_start(&hearings->listeners[address], atomic_load(&refusal->interface));
}

/* Back to where it came from, which may be a router. */
static void refuse_client(const struct hearings *hearings, unsigned address)
{
    int listener = hearings->listeners[address].socket;
    uint8_t packet[HEARING_BYTES], answer[SEGMENT_BYTES];
    struct sockaddr_ll client;
    socklen_t client_size = sizeof client;
    ssize_t size =
        recvfrom(listener, packet, sizeof packet, MSG_DONTWAIT, (struct sockaddr *)&client, &client_size);
    size_t answer_size = size < 0 ? 0 : segment_refuse(packet, (size_t)size, answer);

    if (clock_now_us() >= atomic_load(&hearings->refusals[address].until_us))
        stop_hearing(hearings, address);
    else if (answer_size)
        sendto(listener, answer, answer_size, MSG_DONTWAIT, (const struct sockaddr *)&client, sizeof client);
}

static void tickle_client(const struct hearings *hearings, const struct segment_ends *ends)
{
    struct sockaddr_storage to;
    socklen_t to_size = ip_address_to_socket(&ends->to, 0, &to);
    uint8_t segment[SEGMENT_BYTES];

    for (enum tickle kind = TICKLE_ACK; kind < TICKLE_KINDS && ends->to.family == ends->from.family; kind++)
        sendto(hearings->raw[ends->to.family == AF_INET6], segment, segment_tickle(ends, kind, segment),
               MSG_DONTWAIT, (const struct sockaddr *)&to, to_size);
}

static int tickle_found(void *context, unsigned address, const struct inet_diag_msg *found)
{
    const struct helper *helper = context;
    const struct segment_ends ends = lister_ends(found);

    (void)address;
    tickle_client(helper->hearings, &ends);
    return 0;
}

/* Connections that were not ended with the others: begun since, or in a hurry. false: the keeper has
 * ended. */
static bool notify_left(struct helper *helper, int keeper)
{
    vipd_set addresses;

    if (recv(keeper, &addresses, sizeof addresses, 0) != sizeof addresses)
        return false;
    diag_list(helper->hearings->settings, addresses, LISTER_STATES, tickle_found, helper);
    return true;
}

static void notify_clients(const struct hearings *hearings, unsigned address, const uint8_t *clients,
                           size_t size)
{
    const struct ip_address *from = &hearings->settings->addresses[address].address;
    const size_t one = listing_client_bytes(from->family);

    for (size_t at = 0; at + one <= size; at += one) {
        const struct segment_ends ends = listing_read_client(from, clients + at);

        tickle_client(hearings, &ends);
    }
}

/* false: that process has ended. */
static bool obey_order(struct helper *helper)
{
    static struct clients_order order;
    const struct hearings *hearings = helper->hearings;
    ssize_t size = recv(hearings->server, &order, sizeof order, 0);

    if (size < (ssize_t)offsetof(struct clients_order, clients) ||
        order.address >= hearings->settings->address_count)
        return false;
    if (order.kind == CLIENTS_NOTIFY) {
        notify_clients(hearings, order.address, order.clients,
                       (size_t)size - offsetof(struct clients_order, clients));
        return true;
    }
    lister_list(&helper->lister, order.address, order.kind == CLIENTS_LIST);
    if (order.kind == CLIENTS_LIST)
        hearing_start(&hearings->arrivals[order.address], 0);
    else
        hearing_stop(&hearings->arrivals[order.address]);
    return true;
}

static void pass_list(void *context, unsigned address, const uint8_t *data, size_t size)
{
    const struct helper *helper = context;
    struct clients_part part = {.address = (uint8_t)address};

    memcpy(part.clients, data, size);
    send(helper->hearings->server, &part, offsetof(struct clients_part, clients) + size,
         MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void hear_arrivals(struct helper *helper, unsigned address)
{
    for (unsigned i = 0; i < SEGMENTS_AT_ONCE; i++) {
        uint8_t packet[HEARING_BYTES];
        ssize_t size = recv(helper->hearings->arrivals[address].socket, packet, sizeof packet, MSG_DONTWAIT);
        struct segment_ends got;

        if (size < 0)
            return;
        if (segment_read_ends(packet, (size_t)size, &got))
            lister_arrived(&helper->lister, address,
                           &(struct segment_ends){got.to, got.from, got.to_port, got.from_port});
    }
}

void clients_run(int keeper, void *context)
{
    const struct hearings *hearings = context;
    const unsigned count = hearings->settings->address_count;
    struct pollfd polls[2 + 2 * VIPD_ADDRESSES_MAX] = {{keeper, POLLIN, 0}, {hearings->server, POLLIN, 0}};
    struct helper helper = {.hearings = hearings};

    lister_init(&helper.lister, hearings->settings, pass_list, &helper);
    for (unsigned i = 0; i < count; i++) {
        polls[2 + 2 * i] = (struct pollfd){hearings->listeners[i].socket, POLLIN, 0};
        polls[3 + 2 * i] = (struct pollfd){hearings->arrivals[i].socket, POLLIN, 0};
    }
    for (;;) {
        if (poll(polls, 2 + 2 * count, lister_run(&helper.lister)) <= 0)
            continue;
        for (unsigned i = 0; i < count; i++) {
            if (polls[2 + 2 * i].revents)
                refuse_client(hearings, i);
            if (polls[3 + 2 * i].revents)
                hear_arrivals(&helper, i);
        }
        if ((polls[0].revents && !notify_left(&helper, keeper)) || (polls[1].revents && !obey_order(&helper)))
            return;
    }
}
