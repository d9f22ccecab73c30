/* libmha4rdb on another machine: with a key, through mha4rdb-remote, by a clock of its own. */
#include <openssl/err.h>
#include <poll.h>
#include <sys/un.h>

#include "client/lib/link.h"
#include "tests/unit/remote_fixture.h"

#define TIMEOUT_MS 10000

static struct mha4rdb *open_handle(const char *endpoints)
{
    struct mha4rdb *h;

    CU_ASSERT_EQUAL_FATAL(mha4rdb_open(endpoints, key_path, &h), 0);
    return h;
}

/* As a program's loop does, by the descriptor alone, until the host has so many questions. */
static void loop_until_asked(struct mha4rdb *h, const struct host *host, unsigned questions)
{
    uint64_t until_us = clock_now_us() + MS_TO_US(TIMEOUT_MS);

    while (host->questions < questions) {
        CU_ASSERT_TRUE_FATAL(clock_now_us() < until_us);
        if (poll(&(struct pollfd){.fd = mha4rdb_fd(h), .events = POLLIN}, 1, 5) == 1)
            CU_ASSERT_EQUAL(mha4rdb_dispatch(h), 0);
    }
}

static bool knows_primary(struct mha4rdb *h)
{
    const struct mha4rdb_view *now = mha4rdb_now(h);
    bool known = now && now->primary && strcmp(now->primary->host, "192.0.2.11") == 0;

    mha4rdb_view_free(now);
    return known;
}

static void test_follows(void)
{
    struct host *db2 = host_begin(1, WELL);
    char list[80];
    struct mha4rdb *h;

    give_key("shop/observer/app", 0);
    snprintf(list, sizeof list, "localhost:%u", db2->settings.remote.port);
    h = open_handle(list);
    loop_until_asked(h, db2, 2);
    CU_ASSERT_TRUE(knows_primary(h));
    CU_ASSERT_STRING_EQUAL(mha4rdb_why(h), "");
    host_end(db2);
    while (!strstr(mha4rdb_why(h), "nothing is listening there")) {
        CU_ASSERT_EQUAL_FATAL(poll(&(struct pollfd){.fd = mha4rdb_fd(h), .events = POLLIN}, 1, TIMEOUT_MS),
                              1);
        mha4rdb_dispatch(h);
    }
    CU_ASSERT_EQUAL(ERR_peek_error(), 0);
    mha4rdb_close(h);
}

/* Its host has lost its power: the other one is asked when the lease ends, not after a long silence. */
static void test_leaves_a_silent_primary(void)
{
    struct host *db1 = host_begin(0, WELL), *db2 = host_begin(1, WELL);
    struct mha4rdb *h;
    uint64_t begun_us;

    give_key("shop/observer/app", 0);
    h = open_handle(both(db1, db2));
    loop_until_asked(h, db1, 3);
    begun_us = clock_now_us();
    loop_until_asked(h, db2, 1);
    CU_ASSERT_TRUE(clock_now_us() - begun_us < 2000000);
    mha4rdb_close(h);
    host_end(db1);
    host_end(db2);
}

static void test_confirm_passes_a_silent_host(void)
{
    struct host *db1 = host_begin(0, WELL), *db2 = host_begin(1, HANGS);
    struct mha4rdb *h;

    give_key("shop/observer/app", 0);
    h = open_handle(both(db2, db1));
    CU_ASSERT_EQUAL(mha4rdb_confirm(h, 2000), 0);
    CU_ASSERT_STRING_EQUAL(mha4rdb_why(h), "");
    mha4rdb_close(h);
    host_end(db1);
    host_end(db2);
}

static void expect_denial(const struct host *host, const char *words)
{
    struct mha4rdb *h = open_handle(host->endpoint);

    CU_ASSERT_EQUAL(mha4rdb_wait(h, NULL, -1), MHA4RDB_EAUTH);
    expect_words(mha4rdb_why(h), words);
    CU_ASSERT_EQUAL(mha4rdb_confirm(h, TIMEOUT_MS), MHA4RDB_EAUTH);
    CU_ASSERT_PTR_NULL(mha4rdb_now(h));
    CU_ASSERT_EQUAL(ERR_peek_error(), 0);
    mha4rdb_close(h);
}

static void test_keys_that_open_nothing(void)
{
    struct host *db1 = host_begin(0, WELL);

    give_key("shop/observer/app", 1);
    expect_denial(db1, "does not accept this key");
    give_key("shop/observer/joe", 0);
    expect_denial(db1, "was revoked");
    host_end(db1);
}

static void test_too_many_with_one_key(void)
{
    struct host *db2 = host_begin(1, WELL);
    struct mha4rdb *handles[REMOTE_SESSIONS_OF_KEY_MAX + 1];

    give_key("shop/observer/app", 0);
    for (unsigned i = 0; i <= REMOTE_SESSIONS_OF_KEY_MAX; i++) {
        handles[i] = open_handle(db2->endpoint);
        if (i < REMOTE_SESSIONS_OF_KEY_MAX)
            CU_ASSERT_EQUAL(mha4rdb_wait(handles[i], NULL, TIMEOUT_MS), 0);
    }
    CU_ASSERT_EQUAL(mha4rdb_confirm(handles[REMOTE_SESSIONS_OF_KEY_MAX], TIMEOUT_MS), MHA4RDB_EIO);
    expect_words(mha4rdb_why(handles[REMOTE_SESSIONS_OF_KEY_MAX]), "too many connections");
    for (unsigned i = 0; i <= REMOTE_SESSIONS_OF_KEY_MAX; i++)
        mha4rdb_close(handles[i]);
    host_end(db2);
}

static void expect_refusal(const char *endpoints, const char *key_file, const char *words)
{
    struct mha4rdb *h;

    CU_ASSERT_EQUAL(mha4rdb_open(endpoints, key_file, &h), MHA4RDB_EINVAL);
    expect_words(mha4rdb_why(h), words);
    mha4rdb_close(h);
}

static void test_mistakes(void)
{
    static const char *const wrong[] = {
        "127.0.0.1:", "127.0.0.1:0", "127.0.0.1:70000",       "127.0.0.1:74x",    "::1",
        "[::1",       "[::1]7422",   "http://127.0.0.1:7422", "/run/observe.sock"};

    give_key("shop/observer/app", 0);
    mha4rdb_close(open_handle("127.0.0.1, [::1]:7500 ,unix:/a"));
    for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        expect_refusal(wrong[i], key_path, "is not an endpoint");
    expect_refusal("2001:db8::11", key_path, "in brackets");
    expect_refusal("127.0.0.1", NULL, "needs a key");
    expect_refusal("127.0.0.1", "/nonexistent", "cannot be read");
    expect_refusal("127.0.0.1", client_key_path, "is not a personal key");
    chmod(key_path, 0644);
    expect_refusal("127.0.0.1", key_path, "chmod 0600");
}

/* ---- clocks ---- */

/* By this host's clock, the end of a lease that has LEASE_US left at `sent_us` of the other one's. */
static uint64_t lease_heard(struct link *link, int other, uint64_t asked_us, uint64_t sent_us)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT, *heard;
    uint8_t frame[8192];
    struct why why;
    uint64_t until_us;
    size_t size;

    request.by = s("x");
    link_ask(link, &request, asked_us);
    stand_beside(0);
    it.status.primary_until_us = sent_us + LEASE_US;
    reply.status = &it.status;
    reply.sent_us = sent_us;
    size = mha__control_reply__pack(&reply, frame + 4);
    memcpy(frame, (uint8_t[]){0, 0, (uint8_t)(size >> 8), (uint8_t)size}, 4);
    CU_ASSERT_EQUAL(write(other, frame, size + 4), (ssize_t)size + 4);
    CU_ASSERT_EQUAL_FATAL(link_step(link, &heard, &why), 0);
    until_us = heard->status->primary_until_us;
    mha__control_reply__free_unpacked(heard, NULL);
    return until_us;
}

static void test_clocks(void)
{
    struct endpoint endpoint = {.name = "a", .address_size = sizeof(struct sockaddr_un)};
    struct sockaddr_un *address = (struct sockaddr_un *)&endpoint.address;
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);

    address->sun_family = AF_UNIX;
    snprintf(address->sun_path, sizeof address->sun_path, "%s/a", folder);
    CU_ASSERT_TRUE_FATAL(bind(listener, (struct sockaddr *)address, sizeof *address) == 0 &&
                         listen(listener, 1) == 0);
    /* a host that has just booted, and one that has run for a year */
    for (uint64_t there_us = 1000; there_us; there_us = there_us == 1000 ? 31536000000000 : 0) {
        uint64_t here_us = clock_now_us() - 500000, until_us;
        struct link link;
        struct why why;
        int other;

        CU_ASSERT_EQUAL_FATAL(link_open(&link, &endpoint, &why), 0);
        link.remote = true;
        other = accept(listener, NULL, NULL);
        CU_ASSERT_EQUAL(lease_heard(&link, other, here_us, there_us), here_us + LEASE_US);
        /* an answer that was held back for 250 ms loses nothing of its lease */
        until_us = lease_heard(&link, other, here_us, there_us + 250000);
        CU_ASSERT_TRUE(until_us <= here_us + 250000 + LEASE_US && until_us > here_us + 240000 + LEASE_US);
        /* this machine's clock has stood still for an hour */
        CU_ASSERT_EQUAL(lease_heard(&link, other, here_us, there_us + 3600000000), here_us + LEASE_US);
        CU_ASSERT_EQUAL(lease_heard(&link, other, here_us, 0), 0);
        link_close(&link);
        close(other);
    }
    close(listener);
    unlink(address->sun_path);
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_follows);
    CU_ADD_TEST(suite, test_leaves_a_silent_primary);
    CU_ADD_TEST(suite, test_confirm_passes_a_silent_host);
    CU_ADD_TEST(suite, test_keys_that_open_nothing);
    CU_ADD_TEST(suite, test_too_many_with_one_key);
    CU_ADD_TEST(suite, test_mistakes);
    CU_ADD_TEST(suite, test_clocks);
}

int main(void)
{
    return run_tests_with_hosts("libmha4rdb: from another machine", add);
}
