#include "vipd/unprivileged/server.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "vipd/unprivileged/packet.h"

/* An agent has one for each of its addresses, and one for their clients. One more closes the oldest. */
#define CONNECTIONS_MAX (2 * VIPD_ADDRESSES_MAX + 8)
#define BATCH_MAX VIPD_ADDRESSES_MAX
#define COMPLAINT_US (60u * 1000000ull)

struct connection {
    int fd; /* -1: free */
    uint64_t since_us;
    vipd_set owed;                        /* states that found no room */
    uint64_t last_id[VIPD_ADDRESSES_MAX]; /* the last request about this address */
    vipd_set wants_clients;
};

/* Requests that go to the keeper together. */
struct batch {
    unsigned count;
    vipd_set named;
    struct keeper_requests for_keeper;
    struct asked {
        struct connection *connection;
        int address; /* -1: none of ours */
        struct packet_request request;
    } asked[BATCH_MAX];
};

struct server {
    const struct vipd_settings *settings;
    int keeper, listener, clients;
    struct keeper_report report;
    struct address_state states[VIPD_ADDRESSES_MAX];
    vipd_set changed; /* and not yet told to everybody */
    vipd_set listed;
    struct connection connections[CONNECTIONS_MAX];
    unsigned turn;         /* the connection that is read first */
    uint64_t complaint_us; /* when an unauthorised user or an invalid packet was last logged */
    unsigned complaints;   /* since then */
};

#define EACH_CONNECTION(server, at) \
    for (struct connection *at = (server)->connections; at < (server)->connections + CONNECTIONS_MAX; at++)

static void close_connection(struct connection *connection)
{
    io_close(&connection->fd);
    *connection = (struct connection){.fd = -1};
}

/* At most one line a minute, whoever knocks. */
static void log_complaint(struct server *server, const char *what, long who)
{
    uint64_t now_us = clock_now_us();

    server->complaints++;
    if (server->complaint_us != 0 && now_us < server->complaint_us + COMPLAINT_US)
        return;
    log_warning(
        "%s: %s (user %ld, %u such events since the last line); only the agent of peer_user may connect",
        server->settings->socket, what, who, server->complaints);
    server->complaint_us = now_us;
    server->complaints = 0;
}

static void accept_connection(struct server *server)
{
    int fd = accept4(server->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct connection *oldest = server->connections; /* a free one is older than all */
    struct ucred peer = {.uid = (uid_t)-1};
    socklen_t size = sizeof peer;

    if (fd < 0)
        return; /* gone again */
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0 || peer.uid != server->settings->peer_uid) {
        log_complaint(server, "an unauthorised connection was refused", (long)peer.uid);
        close(fd);
        return;
    }
    EACH_CONNECTION (server, connection)
        if (connection->since_us < oldest->since_us)
            oldest = connection;
    close_connection(oldest);
    oldest->fd = fd;
    oldest->since_us = clock_now_us();
    log_debug("%s: connection from pid %ld", server->settings->socket, (long)peer.pid);
}

/* false: there is no room now. Other errors come back as POLLHUP. */
static bool send_state(const struct connection *connection, uint64_t id, const char *address,
                       const struct address_state *state)
{
    uint8_t packet[PACKET_BYTES_MAX];
    size_t size = packet_write(packet, id, address, state, NULL, 0);

    return send(connection->fd, packet, size, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0 ||
           (errno != EAGAIN && errno != ENOBUFS);
}

static void pay_owed(const struct server *server, struct connection *connection)
{
    for (unsigned i = 0; i < server->settings->address_count; i++) {
        if (!(connection->owed >> i & 1))
            continue;
        if (!send_state(connection, connection->last_id[i], server->settings->addresses[i].text,
                        &server->states[i]))
            return;
        connection->owed &= ~(1u << i);
    }
}

/* That process is not waited for. false: the order is lost. */
static bool give_order(const struct server *server, enum clients_order_kind kind, unsigned address,
                       const struct packet_request *tell)
{
    struct clients_order order = {.kind = (uint8_t)kind, .address = (uint8_t)address};
    size_t size = 0;

    if (tell) {
        bool v6 = server->settings->addresses[address].address.family == AF_INET6;

        size = v6 ? tell->clients6_size : tell->client_count * sizeof tell->clients[0];
        memcpy(order.clients, v6 ? (const void *)tell->clients6 : tell->clients, size);
    }
    return send(server->clients, &order, offsetof(struct clients_order, clients) + size,
                MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

/* The news for everybody. An address's clients are listed while it is here, if anybody wants to hear of
 * them. */
static void tell_changes(struct server *server)
{
    for (unsigned i = 0; i < server->settings->address_count; i++) {
        const vipd_set one = 1u << i;
        bool wanted = false;

        EACH_CONNECTION (server, connection) {
            wanted = wanted || (server->states[i].held && (connection->wants_clients & one));
            if (connection->fd >= 0 && (server->changed & ~connection->owed & one) &&
                !send_state(connection, 0, server->settings->addresses[i].text, &server->states[i]))
                connection->owed |= one;
        }
        if (wanted != ((server->listed & one) != 0) &&
            give_order(server, wanted ? CLIENTS_LIST : CLIENTS_LIST_NO_MORE, i, NULL))
            server->listed ^= one;
    }
    server->changed = 0;
}

static void say_last_word(struct server *server)
{
    io_close(&server->listener); /* first: who has heard it dials again */
    for (unsigned i = 0; i < server->settings->address_count; i++) {
        server->states[i].last = true;
        EACH_CONNECTION (server, connection)
            if (connection->fd >= 0 && server->report.of[i].gone)
                send_state(connection, 0, server->settings->addresses[i].text, &server->states[i]);
    }
}

/* Waits for it. false: the keeper has ended. */
static bool read_report(struct server *server)
{
    const struct keeper_report before = server->report;

    if (recv(server->keeper, &server->report, sizeof server->report, 0) != sizeof server->report)
        return false;
    for (unsigned i = 0; i < server->settings->address_count; i++) {
        struct address_state now;

        state_log_changes(&server->settings->addresses[i], &before.of[i], &server->report.of[i]);
        state_describe(&server->settings->addresses[i], &server->report.of[i], &now);
        server->states[i].deadline_us = now.deadline_us; /* a renewal is no news */
        if (memcmp(&now, &server->states[i], sizeof now) != 0)
            server->changed |= 1u << i;
        memcpy(&server->states[i], &now, sizeof now);
    }
    if (server->report.last)
        say_last_word(server);
    return !server->report.last;
}

static int find_address(const struct server *server, const char *text)
{
    for (unsigned i = 0; i < server->settings->address_count; i++)
        if (strcmp(server->settings->addresses[i].text, text) == 0)
            return (int)i;
    return -1;
}

/* false: this connection has nothing more for this batch. */
static bool take_request(struct server *server, struct connection *connection, struct batch *batch)
{
    uint8_t packet[PACKET_BYTES_MAX + 1];
    struct asked *asked = &batch->asked[batch->count];
    const struct packet_request *request = &asked->request;
    ssize_t size = recv(connection->fd, packet, sizeof packet, MSG_DONTWAIT | MSG_PEEK);

    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (size <= 0 || !packet_parse(packet, (size_t)size, &asked->request)) {
        if (batch->count > 0 && asked[-1].connection == connection)
            return false; /* what it asked before is answered first */
        if (size > 0)
            log_complaint(server, "a packet was not a valid request; its connection was closed",
                          (long)server->settings->peer_uid);
        else
            log_debug("%s: a connection was closed", server->settings->socket);
        close_connection(connection);
        return false;
    }
    asked->connection = connection;
    asked->address = find_address(server, request->address);
    if (asked->address >= 0) {
        if (batch->named >> asked->address & 1)
            return false;
        batch->named |= 1u << asked->address;
        if (request->kind == PACKET_LEASE || request->kind == PACKET_RELEASE)
            batch->for_keeper.of[asked->address] =
                (struct keeper_request){request->kind == PACKET_LEASE ? KEEPER_LEASE : KEEPER_RELEASE,
                                        request->epoch, request->deadline_us, request->members_heard};
    }
    recv(connection->fd, packet, sizeof packet, MSG_DONTWAIT);
    batch->count++;
    return true;
}

static void answer_request(struct server *server, const struct batch *batch, const struct asked *asked)
{
    const struct packet_request *request = &asked->request;
    struct address_state state = {.trouble =
                                      "refused: not an address of this host's vipd.conf; add it there"};
    const unsigned i = (unsigned)asked->address;

    if (asked->address < 0) {
        send_state(asked->connection, request->id, request->address, &state);
        return;
    }
    state = server->states[i];
    if (request->kind == PACKET_QUERY && request->wants_clients) {
        asked->connection->wants_clients |= 1u << i;
        if (state.held && give_order(server, CLIENTS_LIST, i, NULL)) /* it begins with all of them */
            server->listed |= 1u << i;
    }
    if (request->kind == PACKET_NOTIFY && state.held && state.deadline_us)
        give_order(server, CLIENTS_NOTIFY, i, request);
    state_add_refusal(&batch->for_keeper.of[i], &server->report.of[i], clock_now_us(), &state);
    asked->connection->last_id[i] = request->id;
    if (!send_state(asked->connection, request->id, request->address, &state))
        asked->connection->owed |= 1u << i;
}

/* false: the keeper has ended. */
static bool serve_requests(struct server *server, const struct pollfd polls[CONNECTIONS_MAX])
{
    static struct batch batch;

    memset(&batch, 0, offsetof(struct batch, asked));
    for (unsigned i = 0; i < CONNECTIONS_MAX; i++) {
        unsigned which = (server->turn + i) % CONNECTIONS_MAX;

        while ((polls[which].revents & ~POLLOUT) && batch.count < BATCH_MAX &&
               take_request(server, &server->connections[which], &batch))
            ;
    }
    if (batch.count == 0)
        return true;
    server->turn = (unsigned)(batch.asked[0].connection - server->connections) + 1;
    /* If that fails, the keeper's last report is still to be read. */
    send(server->keeper, &batch.for_keeper, sizeof batch.for_keeper, MSG_NOSIGNAL);
    do {
        tell_changes(server);
        if (!read_report(server))
            return false;
    } while (!server->report.answer);
    for (unsigned i = 0; i < batch.count; i++)
        answer_request(server, &batch, &batch.asked[i]);
    return true;
}

static void pass_clients(struct server *server)
{
    uint8_t packet[PACKET_BYTES_MAX];
    struct clients_part part;
    ssize_t size = recv(server->clients, &part, sizeof part, MSG_DONTWAIT);
    size_t packet_size;

    if (size <= 0)
        io_close(&server->clients);
    if (size <= (ssize_t)offsetof(struct clients_part, clients) ||
        part.address >= server->settings->address_count || !(server->listed >> part.address & 1))
        return;
    packet_size =
        packet_write(packet, 0, server->settings->addresses[part.address].text, &server->states[part.address],
                     part.clients, (size_t)size - offsetof(struct clients_part, clients));
    EACH_CONNECTION (server, connection)
        if (connection->wants_clients >> part.address & 1)
            send(connection->fd, packet, packet_size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

enum { POLL_KEEPER = CONNECTIONS_MAX, POLL_LISTENER, POLL_CLIENTS, POLL_COUNT };

void server_run(int keeper, void *context)
{
    static struct server server;
    const struct server_start *start = context;

    server.settings = start->settings;
    server.keeper = keeper;
    server.listener = start->listener;
    server.clients = start->clients;
    close(start->foreign);
    EACH_CONNECTION (&server, connection)
        connection->fd = -1;
    for (;;) {
        struct pollfd polls[POLL_COUNT] = {[POLL_KEEPER] = {keeper, POLLIN, 0},
                                           [POLL_LISTENER] = {server.listener, POLLIN, 0},
                                           [POLL_CLIENTS] = {server.clients, POLLIN, 0}};

        tell_changes(&server);
        for (unsigned i = 0; i < CONNECTIONS_MAX; i++) /* poll skips -1 */
            polls[i] = (struct pollfd){server.connections[i].fd,
                                       server.connections[i].owed ? POLLIN | POLLOUT : POLLIN, 0};
        if (poll(polls, POLL_COUNT, -1) < 0)
            continue;
        if (polls[POLL_KEEPER].revents && !read_report(&server))
            return;
        for (unsigned i = 0; i < CONNECTIONS_MAX; i++)
            if (polls[i].revents & POLLOUT)
                pay_owed(&server, &server.connections[i]);
        if (!serve_requests(&server, polls))
            return;
        if (polls[POLL_CLIENTS].revents)
            pass_clients(&server);
        if (polls[POLL_LISTENER].revents) /* last: it may take over a connection that `polls` speaks of */
            accept_connection(&server);
    }
}
