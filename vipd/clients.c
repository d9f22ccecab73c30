#include "vipd/clients.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "vipd/diag.h"
#include "vipd/lister.h"
#include "vipd/privileges.h"
#include "vipd/segment.h"

#define ARRIVALS_AT_ONCE 64

enum order_kind { ORDER_LEFT, ORDER_NOTIFY, ORDER_LIST, ORDER_LIST_NO_MORE };

/* From vipd; as many clients as the packet has. */
struct order {
    uint8_t kind, address;
    uint64_t clients[CLIENTS_NOTIFY_MAX];
};

/* To vipd. */
struct part {
    uint8_t address;
    uint8_t clients[CLIENTS_LIST_BYTES];
};

/* ---- the helper ---- */

struct helper {
    const struct clients *clients;
    const struct vipd_settings *settings;
    int vipd;
    int raw, raw6; /* for segments that the kernel routes; -1: none */
    struct lister lister;
};

/* A listener that is no longer needed. vipd may want it again in this very moment. */
static void stop_hearing(const struct helper *helper, unsigned address)
{
    struct clients_refusal *refusal = &helper->clients->refusals[address];
    const struct hearing *listener = &helper->clients->listeners[address];

    hearing_stop(listener);
    if (clock_now_us() < atomic_load(&refusal->until_us))
        hearing_start(listener, atomic_load(&refusal->interface));
}

/* Back to where it came from, which may be a router. */
static void refuse_one(const struct helper *helper, unsigned address)
{
    struct clients_refusal *refusal = &helper->clients->refusals[address];
    int listener = helper->clients->listeners[address].socket;
    uint8_t packet[HEARING_BYTES], answer[SEGMENT_BYTES];
    struct sockaddr_ll client;
    socklen_t client_size = sizeof client;
    ssize_t size =
        recvfrom(listener, packet, sizeof packet, MSG_DONTWAIT, (struct sockaddr *)&client, &client_size);

    if (size < 0)
        return;
    if (clock_now_us() >= atomic_load(&refusal->until_us))
        stop_hearing(helper, address);
    else if ((size = (ssize_t)segment_refuse(packet, (size_t)size, answer)))
        sendto(listener, answer, (size_t)size, MSG_DONTWAIT, (const struct sockaddr *)&client, client_size);
}

static void tickle(const struct helper *helper, const struct segment_ends *ends)
{
    struct sockaddr_storage to;
    socklen_t to_size = ip_address_to_socket(&ends->to, 0, &to);
    uint8_t segment[SEGMENT_BYTES];

    for (enum tickle kind = TICKLE_ACK; kind < TICKLE_KINDS; kind++)
        sendto(ends->to.family == AF_INET6 ? helper->raw6 : helper->raw, segment,
               segment_tickle(ends, kind, segment), MSG_DONTWAIT, (const struct sockaddr *)&to, to_size);
}

static void tickle_found(void *context, const struct inet_diag_msg *found)
{
    const struct segment_ends ends = diag_ends(found);

    tickle(context, &ends);
}

static void notify(struct helper *helper, unsigned address, const uint64_t *clients, size_t count)
{
    for (size_t i = 0; i < count; i++)
        tickle(helper, &(struct segment_ends){.from = helper->settings->addresses[address].address,
                                              .to = ip_address_from_bytes(
                                                  AF_INET, &(uint32_t){htonl((uint32_t)(clients[i] >> 32))}),
                                              .from_port = (uint16_t)clients[i],
                                              .to_port = (uint16_t)(clients[i] >> 16)});
}

/* false: vipd has ended. */
static bool obey(struct helper *helper)
{
    static struct order order;
    ssize_t size = recv(helper->vipd, &order, sizeof order, 0);

    if (size < (ssize_t)offsetof(struct order, clients) || order.address >= helper->settings->address_count)
        return false;
    switch ((enum order_kind)order.kind) {
    case ORDER_LEFT:
        /* Connections that were not ended with the others: begun since, or in a hurry. */
        diag_list(&helper->settings->addresses[order.address].address, DIAG_STATES_OPEN | 1u << TCP_SYN_RECV,
                  tickle_found, helper);
        break;
    case ORDER_NOTIFY:
        notify(helper, order.address, order.clients,
               ((size_t)size - offsetof(struct order, clients)) / sizeof order.clients[0]);
        break;
    case ORDER_LIST:
    case ORDER_LIST_NO_MORE:
        lister_list(&helper->lister, order.address, order.kind == ORDER_LIST);
        if (order.kind == ORDER_LIST)
            hearing_start(&helper->clients->arrivals[order.address], 0);
        else
            hearing_stop(&helper->clients->arrivals[order.address]);
        break;
    }
    return true;
}

static void pass_list(void *context, unsigned address, const uint8_t *data, size_t size)
{
    const struct helper *helper = context;
    struct part part = {.address = (uint8_t)address};

    memcpy(part.clients, data, size);
    send(helper->vipd, &part, offsetof(struct part, clients) + size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void hear_arrivals(struct helper *helper, unsigned address)
{
    uint64_t clients[ARRIVALS_AT_ONCE];
    unsigned count = 0;

    while (count < ARRIVALS_AT_ONCE && hearing_next(&helper->clients->arrivals[address], &clients[count]))
        count++;
    lister_arrived(&helper->lister, address, clients, count);
}

/* Until vipd has closed its end. */
static void serve(struct helper *helper)
{
    struct pollfd polls[1 + 2 * VIPD_ADDRESSES_MAX] = {{.fd = helper->vipd, .events = POLLIN}};
    unsigned count = helper->settings->address_count;

    for (unsigned i = 0; i < count; i++) {
        polls[1 + 2 * i] = (struct pollfd){.fd = helper->clients->listeners[i].socket, .events = POLLIN};
        polls[2 + 2 * i] = (struct pollfd){.fd = helper->clients->arrivals[i].socket, .events = POLLIN};
    }
    for (;;) {
        int ready = poll(polls, 1 + 2 * count, lister_run(&helper->lister));

        for (unsigned i = 0; i < count && ready > 0; i++) {
            if (polls[1 + 2 * i].revents)
                refuse_one(helper, i);
            if (polls[2 + 2 * i].revents)
                hear_arrivals(helper, i);
        }
        if (ready > 0 && polls[0].revents && !obey(helper))
            return;
    }
}

static void run_helper(const struct clients *clients, const struct vipd_settings *settings, int vipd)
{
    struct helper helper = {.clients = clients, .settings = settings, .vipd = vipd};
    struct error err;
    sigset_t all;

    lister_init(&helper.lister, settings, pass_list, &helper);
    sigfillset(&all); /* it ends with vipd, not with the unit's first signal */
    sigprocmask(SIG_BLOCK, &all, NULL);
    prctl(PR_SET_NAME, "vipd-clients");
    helper.raw = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    helper.raw6 = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    if (helper.raw < 0)
        log_warning(
            "cannot notify the clients of a lost host: no raw socket: %s; the unit must allow AF_INET",
            strerror(errno));
    privileges_take_precedence();
    if (privileges_drop(settings, &err) == ERR_OK)
        serve(&helper);
    _exit(EXIT_SUCCESS);
}

/* ---- vipd's side ---- */

/* 0 or an errno. */
static int open_listeners(struct clients *clients, const struct vipd_settings *settings)
{
    int problem = 0;

    for (unsigned i = 0; i < settings->address_count && problem == 0; i++) {
        problem = hearing_open(settings->addresses[i].address, HEARING_ALL, &clients->listeners[i]);
        if (problem == 0)
            problem = hearing_open(settings->addresses[i].address, HEARING_NEW, &clients->arrivals[i]);
    }
    return problem;
}

void clients_open(struct clients *clients, const struct vipd_settings *settings)
{
    int ends[2] = {-1, -1}, problem;
    pid_t child = -1;

    clients->helper = -1;
    for (unsigned i = 0; i < VIPD_ADDRESSES_MAX; i++)
        clients->listeners[i].socket = clients->arrivals[i].socket = -1;
    clients->refusals = mmap(NULL, settings->address_count * sizeof clients->refusals[0],
                             PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    problem = clients->refusals == MAP_FAILED ? errno : open_listeners(clients, settings);
    if (problem == 0 && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        problem = errno;
    if (problem == 0) {
        child = fork();
        problem = child < 0 ? errno : 0;
    }
    if (child == 0) {
        close(ends[0]);
        run_helper(clients, settings, ends[1]);
    }
    io_close(&ends[1]);
    clients->helper = ends[0];
    if (problem == 0)
        return;
    log_warning("cannot refuse clients that connect while a VIP is moving: %s; they will wait for a second",
                strerror(problem));
    clients_close(clients);
}

void clients_close(struct clients *clients)
{
    io_close(&clients->helper);
    for (unsigned i = 0; i < VIPD_ADDRESSES_MAX; i++) {
        hearing_close(&clients->listeners[i]);
        hearing_close(&clients->arrivals[i]);
    }
}

void clients_refuse(struct clients *clients, unsigned address, int interface)
{
    if (clients->helper < 0)
        return;
    atomic_store(&clients->refusals[address].interface, interface);
    atomic_store(&clients->refusals[address].until_us, clock_now_us() + CLIENTS_REFUSE_US);
    hearing_start(&clients->listeners[address], interface);
}

static void give_order(struct clients *clients, const struct order *order, unsigned count)
{
    size_t size = offsetof(struct order, clients) + count * sizeof order->clients[0];

    if (clients->helper >= 0 && send(clients->helper, order, size, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 &&
        errno == EPIPE) {
        log_warning("the helper that notifies clients has exited; restart vipd");
        clients_close(clients);
    }
}

void clients_left(struct clients *clients, unsigned address)
{
    give_order(clients, &(struct order){.kind = ORDER_LEFT, .address = (uint8_t)address}, 0);
}

void clients_notify(struct clients *clients, unsigned address, const uint64_t *who, unsigned count)
{
    struct order order = {.kind = ORDER_NOTIFY, .address = (uint8_t)address};

    memcpy(order.clients, who, count * sizeof who[0]);
    give_order(clients, &order, count);
}

void clients_list(struct clients *clients, unsigned address, bool on)
{
    give_order(clients,
               &(struct order){.kind = on ? ORDER_LIST : ORDER_LIST_NO_MORE, .address = (uint8_t)address}, 0);
}

size_t clients_read(struct clients *clients, unsigned *address, uint8_t out[CLIENTS_LIST_BYTES])
{
    struct part part;
    ssize_t size = clients->helper < 0 ? -1 : recv(clients->helper, &part, sizeof part, MSG_DONTWAIT);

    if (size == 0) {
        log_warning("the helper that notifies clients has exited; restart vipd");
        clients_close(clients);
    }
    if (size <= (ssize_t)offsetof(struct part, clients))
        return 0;
    *address = part.address;
    memcpy(out, part.clients, (size_t)size - offsetof(struct part, clients));
    return (size_t)size - offsetof(struct part, clients);
}

void clients_accept(struct clients *clients, unsigned address)
{
    if (clients->helper >= 0)
        atomic_store(&clients->refusals[address].until_us, 0);
}
