/* A cluster's key is replaced: who can talk to whom with one key or two, and what becomes of connections. */
#include <CUnit/Basic.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "net_fixture.h"

/* "o" is the old key, "n" the new one, "x" a stranger's. A capital is the arbiter's key of that one. */
static struct keyring ring(const char *letters)
{
    struct keyring keyring = {0};

    for (; *letters; letters++) {
        struct key_line line = {0}, derived;

        memset(line.key, tolower(*letters), NET_KEY_BYTES);
        key_derive_for_arbiter(line.key, "shop", &derived);
        keyring_put(&keyring, keyring.count, isupper(*letters) ? &derived : &line);
    }
    return keyring;
}

static void give(struct side *side, const char *letters)
{
    struct keyring keyring = ring(letters);
    struct error err;

    CU_ASSERT_EQUAL(net_group_set_keys(side->group, &keyring, &err), ERR_OK);
}

static bool is_refused(const struct side *client)
{
    return net_link_other_key(client->link);
}

static void wait_until_decided(const struct side *client, unsigned ups)
{
    for (unsigned ms = 0; ms < WAIT_MS && client->up < ups && !is_refused(client); ms++)
        run_ms(1);
}

static void one_common_key_is_enough(void)
{
    static const char *const rings[] = {"o", "on", "n", "ox", "x"};

    for (unsigned i = 0; i < 25; i++) {
        const char *listens = rings[i / 5], *dials = rings[i % 5];
        struct side server = {0}, client = {0};
        struct keyring offered = ring(dials);

        two_sides(&server, &client);
        give(&server, listens);
        give(&client, dials);
        wait_until_decided(&client, 1);
        if (!strpbrk(listens, dials)) {
            CU_ASSERT(is_refused(&client));
            CU_ASSERT_EQUAL(server.accepted, 0);
        } else {
            CU_ASSERT_EQUAL(client.up, 1);
            CU_ASSERT_FATAL(wait_for(&server.accepted, 1, WAIT_MS));
            CU_ASSERT_EQUAL_FATAL(net_conn_keys(server.conn)->count, offered.count);
            for (unsigned k = 0; k < offered.count; k++)
                CU_ASSERT_EQUAL(net_conn_keys(server.conn)->fingerprints[k],
                                key_fingerprint(offered.keys[k]));
        }
        net_free(client.net);
        net_free(server.net);
    }
}

/* Either way round. A donor's port admits no arbiter. */
static void a_connection_tells_which_key_it_has_proved(void)
{
    static const struct {
        const char *host, *peer;
        bool admits, connects, by_arbiter_key;
    } cases[] = {{"o", "o", true, true, false},   {"o", "O", true, true, true},
                 {"n", "oN", true, true, true},   {"on", "N", true, true, true},
                 {"on", "oN", true, true, false}, {"n", "O", true, false, false},
                 {"o", "O", false, false, false}};

    for (unsigned i = 0; i < 2 * sizeof cases / sizeof cases[0]; i++) {
        struct side server = {0}, client = {0};
        struct side *host = i % 2 ? &client : &server, *peer = i % 2 ? &server : &client;

        two_sides(&server, &client);
        if (cases[i / 2].admits)
            net_group_admit_arbiter(host->group, "shop");
        give(host, cases[i / 2].host);
        give(peer, cases[i / 2].peer);
        wait_until_decided(&client, 1);
        CU_ASSERT_EQUAL(client.up, cases[i / 2].connects);
        CU_ASSERT_EQUAL(net_link_by_arbiter_key(client.link), cases[i / 2].by_arbiter_key);
        if (client.up && wait_for(&server.accepted, 1, WAIT_MS))
            CU_ASSERT_EQUAL(net_conn_by_arbiter_key(server.conn), cases[i / 2].by_arbiter_key);
        net_free(client.net);
        net_free(server.net);
    }
}

/* Members of all versions derive it. */
static void an_arbiters_key_as_text(void)
{
    static const char expected[] = "mha4rdb-arbiter-key shop db6f6814faed1846 "
                                   "4cbe5fc36ce49b8f3e63254c7e48b87fb5bb84edac2bcefda4bca4c870ad875e\n";
    struct key_line line = {0}, derived, read;
    char text[KEY_LINE_BYTES];
    struct error err;

    memset(line.key, 0xaa, NET_KEY_BYTES);
    key_derive_for_arbiter(line.key, "shop", &derived);
    key_line_write(&derived, text);
    CU_ASSERT_STRING_EQUAL(text, expected);
    for (size_t size = 0; size <= strlen(text); size++)
        CU_ASSERT_EQUAL(key_line_parse(text, size, &read), size >= strlen(text) - 1);
    CU_ASSERT(memcmp(&read, &derived, sizeof read) == 0);
    CU_ASSERT_EQUAL(key_line_check(&read, "shop", "file", &err), ERR_OK);
    CU_ASSERT_EQUAL(key_line_check(&read, "blog", "file", &err), ERR_INVALID);
    CU_ASSERT_EQUAL(key_line_check(&read, NULL, "file", &err), ERR_INVALID);
}

/* Whoever got in with the old key is put out with it, and what was sent meanwhile is not read. */
static void a_dropped_key_ends_its_connections(void)
{
    struct side server = {0}, client = {0};

    two_sides(&server, &client);
    give(&server, "on");
    give(&client, "o");
    CU_ASSERT(wait_for(&client.up, 1, WAIT_MS));
    CU_ASSERT(net_link_send(client.link, "a", 1));
    CU_ASSERT(wait_for(&server.frames, 1, WAIT_MS));

    CU_ASSERT(net_link_send(client.link, "b", 1));
    give(&server, "n");
    CU_ASSERT_EQUAL(server.closed, 0); /* not from inside the call */
    CU_ASSERT(wait_for(&client.down, 1, WAIT_MS));
    CU_ASSERT_EQUAL(server.closed, 1);
    wait_until_decided(&client, 2);
    CU_ASSERT(is_refused(&client));
    CU_ASSERT_EQUAL(server.frames, 1);

    give(&client, "on");
    CU_ASSERT(wait_for(&client.up, 2, WAIT_MS));
    CU_ASSERT(net_link_send(client.link, "c", 1));
    CU_ASSERT(wait_for(&server.frames, 2, WAIT_MS));
    give(&server, "nx"); /* its key stays, and so does the connection */
    CU_ASSERT(net_link_send(client.link, "d", 1));
    CU_ASSERT(wait_for(&server.frames, 3, WAIT_MS));
    CU_ASSERT_EQUAL(client.down, 1);
    net_free(client.net);
    net_free(server.net);
}

static void put(const char *path, char digit, mode_t mode)
{
    FILE *file = fopen(path, "w");

    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    for (unsigned i = 0; i < 2 * NET_KEY_BYTES; i++)
        fputc(digit, file);
    fclose(file);
    chmod(path, mode);
}

static void files(void)
{
    char folder[] = "/tmp/test_net_keys.XXXXXX", path[64], next[80];
    struct keyring keyring;
    struct error err;

    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/shop.key", folder);
    snprintf(next, sizeof next, "%s" KEYRING_NEXT_SUFFIX, path);
    put(next, 'b', 0600);
    CU_ASSERT(keyring_read(path, NULL, &keyring, &err) == ERR_IO && keyring.count == 0);
    put(path, 'a', 0600);
    CU_ASSERT(keyring_read(path, NULL, &keyring, &err) == ERR_OK && keyring.count == 2);
    CU_ASSERT(keyring.keys[0][0] == 0xaa && keyring.keys[1][0] == 0xbb);
    put(next, 'b', 0644);
    CU_ASSERT(keyring_read(path, NULL, &keyring, &err) == ERR_INVALID && keyring.count == 1);
    put(next, 'a', 0600);
    CU_ASSERT(keyring_read(path, NULL, &keyring, &err) == ERR_OK && keyring.count == 1);
    unlink(next);
    CU_ASSERT(keyring_read(path, NULL, &keyring, &err) == ERR_OK && keyring.count == 1);
    /* Members of all versions compare it: printf 'mha4rdb key: fingerprint\0' and the key, into sha256sum. */
    CU_ASSERT_EQUAL(key_fingerprint(keyring.keys[0]), UINT64_C(0xdb6f6814faed1846));
    unlink(path);
    rmdir(folder);
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_net_keys");
    suite = CU_add_suite("keys", NULL, NULL);
    CU_ADD_TEST(suite, one_common_key_is_enough);
    CU_ADD_TEST(suite, a_dropped_key_ends_its_connections);
    CU_ADD_TEST(suite, a_connection_tells_which_key_it_has_proved);
    CU_ADD_TEST(suite, an_arbiters_key_as_text);
    CU_ADD_TEST(suite, files);
    return fixture_end();
}
