/* mhactl on another machine: which of the database hosts it asks when one of them is in trouble. */
#include <arpa/inet.h>
#include <netdb.h>

#include "client/ctl/endpoints.h"
#include "tests/unit/remote_fixture.h"

static struct error err;

/* This program's resolver. Each name has three addresses, of which the last is where the hosts listen. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **out)
{
    static struct sockaddr_in addresses[3];
    static struct addrinfo list[3];

    (void)hints;
    for (unsigned i = 0; i < 3; i++) {
        addresses[i] = (struct sockaddr_in){.sin_family = AF_INET,
                                            .sin_port = htons((uint16_t)atoi(service ? service : "0")),
                                            .sin_addr = {htonl(INADDR_LOOPBACK + 2 - i)}};
        list[i] = (struct addrinfo){.ai_family = AF_INET,
                                    .ai_addr = (struct sockaddr *)&addresses[i],
                                    .ai_addrlen = sizeof addresses[i],
                                    .ai_next = i < 2 ? &list[i + 1] : NULL};
    }
    *out = strcmp(name, "127.0.0.1") == 0 ? &list[2] : list;
    return 0;
}

void freeaddrinfo(struct addrinfo *list)
{
    (void)list;
}

/* Who has answered; "": nobody. */
static const char *ask(const char *list, Mha__ControlRequest__BodyCase what, bool confirmed)
{
    static char who[64];
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    Mha__WatchRequest watch = MHA__WATCH_REQUEST__INIT;
    Mha__PauseRequest pause = MHA__PAUSE_REQUEST__INIT;
    Mha__ControlReply *reply;

    give_key("shop/operator/jane", 0);
    status.confirmed = confirmed;
    request.body_case = what;
    if (what == MHA__CONTROL_REQUEST__BODY_STATUS)
        request.status = &status;
    else if (what == MHA__CONTROL_REQUEST__BODY_WATCH)
        request.watch = &watch;
    else
        request.pause = &pause;
    if (endpoints_ask(list, key_path, &request, 5000, &reply, &err) != ERR_OK)
        return "";
    snprintf(who, sizeof who, "%s", reply->status ? reply->status->self : reply->error);
    mha__control_reply__free_unpacked(reply, NULL);
    return who;
}

/* A command that lay in its socket would be carried out whenever it woke up. */
static void test_an_agent_that_hangs(void)
{
    struct host *db1 = host_begin(0, HANGS), *db2 = host_begin(1, WELL);

    CU_ASSERT_STRING_EQUAL(ask(both(db1, db2), MHA__CONTROL_REQUEST__BODY_PAUSE, false), "db2");
    CU_ASSERT_TRUE(db1->commands == 0 && db2->commands == 1);
    /* status --watch asks again and again, and must not wait for it each time */
    CU_ASSERT_STRING_EQUAL(ask(both(db1, db2), MHA__CONTROL_REQUEST__BODY_WATCH, false), "db2");
    CU_ASSERT_EQUAL(db1->questions, 1);
    host_end(db1);
    host_end(db2);
}

static void test_a_host_that_is_cut_off(void)
{
    struct host *db1 = host_begin(0, CUT_OFF), *db2 = host_begin(1, WELL);

    CU_ASSERT_STRING_EQUAL(ask(both(db1, db2), MHA__CONTROL_REQUEST__BODY_STATUS, false), "db2");
    CU_ASSERT_STRING_EQUAL(ask(both(db1, db2), MHA__CONTROL_REQUEST__BODY_PAUSE, false), "db2");
    db2->mood = CUT_OFF; /* for want of a better one, the first */
    CU_ASSERT_STRING_EQUAL(ask(both(db1, db2), MHA__CONTROL_REQUEST__BODY_PAUSE, false), "db1");
    CU_ASSERT_TRUE(db1->commands == 1 && db2->commands == 1);
    host_end(db1);
    host_end(db2);
}

static void test_the_leader_confirms(void)
{
    struct host *db1 = host_begin(0, WELL), *db2 = host_begin(1, WELL);

    CU_ASSERT_STRING_EQUAL(ask(both(db2, db1), MHA__CONTROL_REQUEST__BODY_STATUS, true), "db1");
    CU_ASSERT_STRING_EQUAL(ask(db2->endpoint, MHA__CONTROL_REQUEST__BODY_STATUS, true), "db1 leads");
    host_end(db1);
    host_end(db2);
}

static void test_an_agent_that_ends_while_it_is_watched(void)
{
    struct host *db1 = host_begin(0, ENDS), *db2 = host_begin(1, WELL);

    CU_ASSERT_STRING_EQUAL(ask(both(db1, db2), MHA__CONTROL_REQUEST__BODY_WATCH, false), "db2");
    host_end(db1);
    host_end(db2);
}

/* The first address refuses. The second is silent, as behind a firewall: its listener's queue is full. */
static void test_a_name_with_several_addresses(void)
{
    struct host *db1 = host_begin(0, WELL);
    struct sockaddr_in second = {.sin_family = AF_INET,
                                 .sin_port = htons((uint16_t)db1->settings.remote.port),
                                 .sin_addr = {htonl(INADDR_LOOPBACK + 1)}};
    int listener = socket(AF_INET, SOCK_STREAM, 0), filler = socket(AF_INET, SOCK_STREAM, 0);
    char endpoint[32];

    CU_ASSERT(bind(listener, (struct sockaddr *)&second, sizeof second) == 0 && listen(listener, 0) == 0 &&
              connect(filler, (struct sockaddr *)&second, sizeof second) == 0);
    snprintf(endpoint, sizeof endpoint, "db1.example:%u", db1->settings.remote.port);
    CU_ASSERT_STRING_EQUAL(ask(endpoint, MHA__CONTROL_REQUEST__BODY_STATUS, false), "db1");
    close(filler);
    close(listener);
    host_end(db1);
    CU_ASSERT_STRING_EQUAL(ask(endpoint, MHA__CONTROL_REQUEST__BODY_STATUS, false), "");
    expect_words(err.text, "nothing is listening there");
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_an_agent_that_hangs);
    CU_ADD_TEST(suite, test_a_host_that_is_cut_off);
    CU_ADD_TEST(suite, test_the_leader_confirms);
    CU_ADD_TEST(suite, test_a_name_with_several_addresses);
    CU_ADD_TEST(suite, test_an_agent_that_ends_while_it_is_watched);
}

int main(void)
{
    return run_tests_with_hosts("mhactl: which host is asked", add);
}
