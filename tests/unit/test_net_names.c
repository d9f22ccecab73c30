/* Peers that are called by name: the name server may be dead, and the files of /etc may change. This process
 * has an /etc of its own, with name servers on loopback. */
#include <CUnit/Basic.h>
#include <arpa/inet.h>
#include <event2/dns.h>
#include <event2/dns_struct.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include "loopback.h"
#include "net_fixture.h"
#include "tests/unit/net_port.h"

#define PEER "db2.example"
#define UNANSWERED_MS 2000 /* so long takes a question that no name server answers */

static char etc[] = "/tmp/mha-test-net-names-XXXXXX";

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");
    fputs(text, file);
    fclose(file);
}

static bool mount_own_etc(void)
{
    unsigned user = geteuid();
    char map[32];

    if (!mkdtemp(etc) || unshare(user == 0 ? CLONE_NEWNS : CLONE_NEWNS | CLONE_NEWUSER) != 0)
        return false;
    if (user != 0) {
        snprintf(map, sizeof map, "0 %u 1", user);
        write_file("/proc/self/uid_map", map);
    }
    return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount(etc, "/etc", NULL, MS_BIND, NULL) == 0;
}

/* ---- name servers ---- */

/* Knows every name at one address. */
struct name_server {
    struct evdns_server_port *server;
    unsigned port;
    struct in_addr answer;
    bool mute;
    bool mute_for_ipv6;
    unsigned asked;
};

static void on_question(struct evdns_server_request *request, void *context)
{
    struct name_server *names = context;

    names->asked++;
    if (names->mute || (names->mute_for_ipv6 && request->questions[0]->type == EVDNS_TYPE_AAAA)) {
        evdns_server_request_drop(request);
        return;
    }
    for (int i = 0; i < request->nquestions; i++) {
        if (request->questions[i]->type == EVDNS_TYPE_A)
            evdns_server_request_add_a_reply(request, request->questions[i]->name, 1, &names->answer, 60);
    }
    evdns_server_request_respond(request, 0);
}

static void names_open(struct name_server *names)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);

    CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)&address, size), 0);
    getsockname(fd, (struct sockaddr *)&address, &size);
    names->port = ntohs(address.sin_port);
    names->answer = address.sin_addr;
    names->server = evdns_add_server_port_with_base(base, fd, 0, on_question, names);
}

static void use_name_servers(const struct name_server *first, const struct name_server *second)
{
    char text[128];

    snprintf(text, sizeof text, "nameserver 127.0.0.1:%u\nnameserver 127.0.0.1:%u\n", first->port,
             second->port);
    write_file("/etc/resolv.conf", text);
}

/* ---- tests ---- */

static void changed_hosts_are_read(void)
{
    struct side server = {0}, moved = {0}, client = {0};
    struct loopback elsewhere;
    char hosts[64];

    write_file("/etc/hosts", "127.0.0.1 " PEER "\n");
    side_open(&server, "shop", key_one, "127.0.0.1:0");
    side_open(&client, "shop", key_one, NULL);
    side_dial(&client, PEER, net_port(server.net));
    CU_ASSERT(wait_for(&client.up, 1, WAIT_MS));

    elsewhere = loopback(net_port(server.net));
    side_open(&moved, "shop", key_one, elsewhere.address);
    net_free(server.net);
    snprintf(hosts, sizeof hosts, "%.*s " PEER "\n", (int)strcspn(elsewhere.address, ":"), elsewhere.address);
    write_file("/etc/hosts", hosts);
    CU_ASSERT(wait_for(&client.up, 2, WAIT_MS));
    net_free(client.net);
    net_free(moved.net);
    write_file("/etc/hosts", "");
}

static void each_address_has_its_turn(void)
{
    struct side server = {0}, client = {0};

    write_file("/etc/hosts", "::1 " PEER "\n127.0.0.2 " PEER "\n127.0.0.1 " PEER "\n");
    side_open(&server, "shop", key_one, "127.0.0.1:0");
    side_open(&client, "shop", key_one, NULL);
    side_dial(&client, PEER, net_port(server.net));
    CU_ASSERT(wait_for(&client.up, 1, WAIT_MS));
    net_free(client.net);
    net_free(server.net);
    write_file("/etc/hosts", "");
}

static void changed_name_servers_are_asked(void)
{
    struct name_server old = {.mute = true}, new = {0};
    struct side server = {0}, client = {0};

    names_open(&old);
    names_open(&new);
    use_name_servers(&old, &old);
    side_open(&server, "shop", key_one, "127.0.0.1:0");
    side_open(&client, "shop", key_one, NULL);
    side_dial(&client, PEER, net_port(server.net));
    CU_ASSERT(wait_for(&old.asked, 1, WAIT_MS));
    use_name_servers(&new, &new);
    CU_ASSERT(wait_for(&client.up, 1, WAIT_MS));
    net_free(client.net);
    net_free(server.net);
    evdns_close_server_port(old.server);
    evdns_close_server_port(new.server);
}

/* A link that was up needs no name server to come back, but follows one that answers. */
static void last_address_is_remembered(void)
{
    struct name_server names = {0};
    struct side server = {0}, again = {0}, moved = {0}, client = {0};
    struct loopback elsewhere;
    char listen[32];

    names_open(&names);
    use_name_servers(&names, &names);
    side_open(&server, "shop", key_one, "127.0.0.1:0");
    snprintf(listen, sizeof listen, "127.0.0.1:%u", net_port(server.net));
    elsewhere = loopback(net_port(server.net));
    side_open(&client, "shop", key_one, NULL);
    side_dial(&client, PEER, net_port(server.net));
    CU_ASSERT(wait_for(&client.up, 1, WAIT_MS));

    names.mute = true;
    net_free(server.net);
    CU_ASSERT(wait_for(&client.down, 1, WAIT_MS));
    side_open(&again, "shop", key_one, listen);
    CU_ASSERT(wait_for(&client.up, 2, UNANSWERED_MS - 100));

    net_free(again.net);
    CU_ASSERT(!wait_for(&client.up, 3, UNANSWERED_MS + 2000));
    CU_ASSERT_PTR_NOT_NULL(strstr(net_link_trouble(client.link), "refused"));
    CU_ASSERT_PTR_NOT_NULL(strstr(net_link_trouble(client.link), "the name \"" PEER "\" cannot be resolved"));

    side_open(&moved, "shop", key_one, elsewhere.address);
    inet_pton(AF_INET, strtok(elsewhere.address, ":"), &names.answer);
    names.mute = false;
    CU_ASSERT(wait_for(&client.up, 3, WAIT_MS));
    net_free(client.net);
    net_free(moved.net);
    evdns_close_server_port(names.server);
}

static void one_of_two_name_servers_is_enough(void)
{
    struct name_server dead = {.mute = true}, alive = {0};
    struct side server = {0}, client = {0}, other = {0};

    names_open(&dead);
    names_open(&alive);
    side_open(&server, "shop", key_one, "127.0.0.1:0");
    use_name_servers(&dead, &alive);
    side_open(&client, "shop", key_one, NULL);
    side_dial(&client, PEER, net_port(server.net));
    CU_ASSERT(wait_for(&client.up, 1, UNANSWERED_MS - 100));
    use_name_servers(&alive, &dead);
    side_open(&other, "shop", key_one, NULL);
    side_dial(&other, PEER, net_port(server.net));
    CU_ASSERT(wait_for(&other.up, 1, UNANSWERED_MS - 100));
    net_free(client.net);
    net_free(other.net);
    net_free(server.net);
    evdns_close_server_port(dead.server);
    evdns_close_server_port(alive.server);
}

static void half_an_answer_is_enough(void)
{
    struct name_server names = {.mute_for_ipv6 = true};
    struct side server = {0}, client = {0};

    names_open(&names);
    use_name_servers(&names, &names);
    side_open(&server, "shop", key_one, "127.0.0.1:0");
    side_open(&client, "shop", key_one, NULL);
    side_dial(&client, PEER, net_port(server.net));
    CU_ASSERT(wait_for(&client.up, 1, UNANSWERED_MS - 100));
    net_free(client.net);
    net_free(server.net);
    evdns_close_server_port(names.server);
}

/* The answer, or that there is none, comes when nobody waits for it any more. */
static void freed_while_it_asks(void)
{
    struct name_server names = {.mute = true};
    struct side answered = {0}, unanswered = {0};

    names_open(&names);
    use_name_servers(&names, &names);
    side_open(&answered, "shop", key_one, NULL);
    side_dial(&answered, PEER, 1);
    CU_ASSERT(wait_for(&names.asked, 1, WAIT_MS));
    net_free(answered.net);
    names.mute = false;
    CU_ASSERT(!wait_for(&answered.up, 1, UNANSWERED_MS / 2));
    names.mute = true;
    names.asked = 0;
    side_open(&unanswered, "shop", key_one, NULL);
    side_dial(&unanswered, PEER, 1);
    CU_ASSERT(wait_for(&names.asked, 1, WAIT_MS));
    net_free(unanswered.net);
    CU_ASSERT(!wait_for(&unanswered.up, 1, UNANSWERED_MS + 500));
    evdns_close_server_port(names.server);
}

int main(void)
{
    CU_pSuite suite;
    int failed;

    if (!mount_own_etc()) {
        puts("skipped: no /etc of its own; it needs root, or user namespaces");
        return 0;
    }
    fixture_begin("test_net_names");
    write_file("/etc/hosts", "");
    suite = CU_add_suite("net names", NULL, NULL);
    CU_ADD_TEST(suite, changed_hosts_are_read);
    CU_ADD_TEST(suite, each_address_has_its_turn);
    CU_ADD_TEST(suite, changed_name_servers_are_asked);
    CU_ADD_TEST(suite, last_address_is_remembered);
    CU_ADD_TEST(suite, one_of_two_name_servers_is_enough);
    CU_ADD_TEST(suite, half_an_answer_is_enough);
    CU_ADD_TEST(suite, freed_while_it_asks);
    failed = fixture_end();
    unlink("/etc/hosts");
    unlink("/etc/resolv.conf");
    rmdir(etc);
    return failed;
}
