/* The clients of an address's last holder (agent/vip/clients.h), against a vipd that is played here. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/vip/clients.h"
#include "agent/vip/relay.h"

#define VIP "192.0.2.10"
#define PARTS (RELAY_PARTS / 2)
#define PART_CLIENTS (RELAY_PART_BYTES / sizeof(uint64_t))
#define CLIENTS (PARTS * PART_CLIENTS)

static struct event_base *base;

static void on_awaited(evutil_socket_t fd, short what, void *readable)
{
    (void)fd;
    *(bool *)readable = what & EV_READ;
    event_base_loopbreak(base);
}

/* Runs the agent's loop meanwhile. */
static void await_readable(int fd)
{
    bool readable = false;

    event_base_once(base, fd, EV_READ, on_awaited, &readable, &(struct timeval){.tv_sec = 10});
    event_base_dispatch(base);
    CU_ASSERT_FATAL(readable);
}

static void say_held(int conn, bool held)
{
    Mha__VipState state = MHA__VIP_STATE__INIT;
    uint8_t packet[256];

    state.address = (char *)VIP;
    state.held = held;
    state.lists_clients = true;
    CU_ASSERT_FATAL(send(conn, packet, mha__vip_state__pack(&state, packet), 0) > 0);
}

/* They are numbered from 0. */
static void hear_of_clients(struct vip_clients *clients)
{
    Mha__VipClients heard = MHA__VIP_CLIENTS__INIT;
    Mha__VipClientsPart part = MHA__VIP_CLIENTS_PART__INIT, *parts[] = {&part};
    uint64_t who[PART_CLIENTS];

    heard.parts = parts;
    heard.n_parts = 1;
    part.clients = who;
    part.n_clients = PART_CLIENTS;
    for (part.part = 0; part.part < PARTS; part.part++) {
        for (unsigned i = 0; i < PART_CLIENTS; i++)
            who[i] = part.part * PART_CLIENTS + i;
        vip_clients_heard(clients, &heard);
    }
}

/* The longest list is several times what the socket holds, and the agent must not wait for room. */
static void test_a_list_that_fills_the_socket_arrives_whole(void)
{
    static const struct vip_settings no_others;
    struct sockaddr_un where = {.sun_family = AF_UNIX};
    int listener = socket(AF_UNIX, SOCK_SEQPACKET, 0), conn;
    struct vip_clients *clients;
    uint64_t next = 0;
    bool was_full = false;

    snprintf(where.sun_path, sizeof where.sun_path, "/tmp/test_vip_clients.%ld", (long)getpid());
    CU_ASSERT_FATAL(bind(listener, (struct sockaddr *)&where, sizeof where) == 0 && listen(listener, 1) == 0);
    base = event_base_new();
    CU_ASSERT_FATAL(vip_clients_new(base, where.sun_path, VIP, &no_others, NULL, NULL, &clients, NULL) ==
                    ERR_OK);
    await_readable(listener);
    conn = accept(listener, NULL, NULL);
    unlink(where.sun_path);

    hear_of_clients(clients);
    say_held(conn, false);
    say_held(conn, true);
    while (next < CLIENTS) {
        uint8_t packet[4096];
        Mha__VipRequest *request;
        ssize_t size = recv(conn, packet, sizeof packet, MSG_DONTWAIT);

        if (size < 0) {
            was_full |= next > 0; /* else the agent would have sent all in one turn of its loop */
            await_readable(conn);
            continue;
        }
        CU_ASSERT_FATAL(size > 0);
        request = mha__vip_request__unpack(NULL, (size_t)size, packet);
        CU_ASSERT_PTR_NOT_NULL_FATAL(request);
        if (request->body_case == MHA__VIP_REQUEST__BODY_TELL)
            for (size_t i = 0; i < request->tell->n_clients; i++)
                next += request->tell->clients[i] == next; /* each is told twice */
        mha__vip_request__free_unpacked(request, NULL);
    }
    CU_ASSERT(was_full);
    vip_clients_free(clients);
    event_base_free(base);
    close(conn);
    close(listener);
}

int main(void)
{
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("clients of a virtual IP", NULL, NULL);
    CU_ADD_TEST(suite, test_a_list_that_fills_the_socket_arrives_whole);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() ? 1 : 0;
}
