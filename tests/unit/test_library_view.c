/* What an agent tells, as applications see it (client/lib/view.h): who is the primary, until when, and whom
 * they get. */
#include "client/lib/endpoint.h"
#include "client/lib/view.h"
#include "tests/unit/gate_fixture.h"

/* What the fixture's agent tells, `later_us` after it was heard. */
static struct view *see(uint64_t later_us, const struct view *before)
{
    struct view *seen = view_make(view.status, NOW_US, NOW_US + later_us, before);

    CU_ASSERT_PTR_NOT_NULL_FATAL(seen);
    return seen;
}

static void drop(struct view *seen)
{
    mha4rdb_view_free(&seen->shown);
}

static void expect_primary(uint64_t later_us, const char *name)
{
    struct view *seen = see(later_us, NULL);
    const struct mha4rdb_node *primary = seen->shown.primary;

    CU_ASSERT_STRING_EQUAL(primary ? primary->name : "none", name);
    CU_ASSERT_PTR_EQUAL(mha4rdb_pick(&seen->shown, "read-write", -1), primary);
    drop(seen);
}

static void test_all_of_it(void)
{
    struct view *seen;
    const struct mha4rdb_node *node;

    stand_beside(0);
    seen = see(0, NULL);
    CU_ASSERT_STRING_EQUAL(seen->shown.cluster, "shop");
    CU_ASSERT_EQUAL(seen->shown.epoch, 7);
    CU_ASSERT_TRUE(seen->shown.fresh && !seen->shown.paused);
    CU_ASSERT_STRING_EQUAL(seen->shown.vip, "192.0.2.10");
    CU_ASSERT_EQUAL_FATAL(seen->shown.nodes, 3);
    node = mha4rdb_node_at(&seen->shown, 0);
    CU_ASSERT_PTR_EQUAL(node, seen->shown.primary);
    CU_ASSERT_STRING_EQUAL(node->host, "192.0.2.11");
    CU_ASSERT_EQUAL(node->port, 3306);
    CU_ASSERT_TRUE(node->role == MHA4RDB_PRIMARY && node->usable && node->in_sync && node->lag_ms == -1);
    node = mha4rdb_node_at(&seen->shown, 1);
    CU_ASSERT_STRING_EQUAL(node->name, "db2");
    CU_ASSERT_TRUE(node->role == MHA4RDB_REPLICA && node->usable && node->in_sync && node->lag_ms == 3);
    node = mha4rdb_node_at(&seen->shown, 2);
    CU_ASSERT_TRUE(node->role == MHA4RDB_ARBITER && !node->usable && !node->host && !node->port);
    CU_ASSERT_PTR_NULL(mha4rdb_node_at(&seen->shown, 3));
    drop(seen);
    it.status.vip = s("");
    it.pause.id = 4;
    seen = see(0, NULL);
    CU_ASSERT_TRUE(!seen->shown.vip && seen->shown.paused);
    drop(seen);
}

/* The agent may hang: the right to be the primary ends by itself, and nobody is told so. */
static void test_lease(void)
{
    struct view *seen;

    stand_beside(0);
    expect_primary(999999, "db1");
    expect_primary(1000000, "none");
    seen = see(1000000, NULL);
    CU_ASSERT_TRUE(seen->nodes[0].role == MHA4RDB_PRIMARY && !seen->nodes[0].usable && seen->shown.fresh);
    CU_ASSERT_EQUAL(seen->until_us, NOW_US + VIEW_STALE_US);
    drop(seen);
    seen = see(0, NULL);
    CU_ASSERT_EQUAL(seen->until_us, NOW_US + 1000000);
    drop(seen);
    it.status.primary_until_us = 0;
    expect_primary(0, "none");
}

/* From its replica's host the primary is known by what it reports, and stays as it was when nobody answers.
 */
static void test_from_elsewhere(void)
{
    struct view *seen;

    stand_beside(1);
    expect_primary(0, "db1");
    expect_primary(60000000, "db1");
    seen = see(VIEW_STALE_US - 1, NULL);
    CU_ASSERT_TRUE(seen->shown.fresh);
    drop(seen);
    seen = see(VIEW_STALE_US, NULL);
    CU_ASSERT_TRUE(!seen->shown.fresh && seen->until_us == UINT64_MAX);
    drop(seen);
    make_unreachable(&it, 0, 3000);
    expect_primary(0, "none");
}

static void test_no_primary(void)
{
    stand_beside(0);
    it.database[0].open = false;
    expect_primary(0, "none");
    stand_beside(0);
    it.database[0].state = MHA__DB_STATE__DB_HUNG;
    expect_primary(0, "none");
    stand_beside(0);
    it.node[0].role = s("closed"); /* promoted, and not open yet */
    expect_primary(0, "none");
    stand_beside(1);
    it.node[0].database_port = 0;
    expect_primary(0, "none");
    stand_beside(1);
    it.status.state = NULL;
    expect_primary(0, "none");
}

static void expect_pick(const char *target, int64_t lag_most_ms, const char *first, const char *second)
{
    struct view *seen = see(0, NULL);
    const struct mha4rdb_node *node = mha4rdb_pick(&seen->shown, target, lag_most_ms);

    CU_ASSERT_STRING_EQUAL(node ? node->name : "none", first);
    node = mha4rdb_pick(&seen->shown, target, lag_most_ms);
    CU_ASSERT_STRING_EQUAL(node ? node->name : "none", second);
    drop(seen);
}

static void test_maintenance(void)
{
    struct view *seen;

    stand_beside(0);
    maintain_db2();
    seen = see(0, NULL);
    CU_ASSERT_PTR_NULL(mha4rdb_pick(&seen->shown, "standby", -1));
    CU_ASSERT_PTR_NOT_NULL(seen->shown.primary);
    drop(seen);
}

static void test_pick(void)
{
    stand_beside(0);
    expect_pick("primary", -1, "db1", "db1");
    expect_pick("standby", -1, "db2", "db2");
    expect_pick("read-only", 3, "db2", "db2");
    expect_pick("read-only", 2, "none", "none");
    expect_pick("prefer-standby", 2, "db1", "db1");
    expect_pick("prefer-standby", 3, "db2", "db2");
    expect_pick("any", -1, "db1", "db2");
    expect_pick("any", 2, "db1", "db1");
    expect_pick("readonly", -1, "none", "none");
    it.database[1].applying = false;
    expect_pick("standby", -1, "none", "none");
    expect_pick("any", -1, "db1", "db1");
    it.database[0].open = false;
    expect_pick("any", -1, "none", "none");
}

/* Whose turn it is outlives a view: one that is new each second would send all to the first replica. */
static void test_turns_go_on(void)
{
    struct view *one, *two;

    stand_beside(0);
    one = see(0, NULL);
    CU_ASSERT_STRING_EQUAL(mha4rdb_pick(&one->shown, "any", -1)->name, "db1");
    two = see(1, one);
    CU_ASSERT_STRING_EQUAL(mha4rdb_pick(&two->shown, "any", -1)->name, "db2");
    drop(one);
    drop(two);
}

static void expect_news(const struct view *before, uint64_t later_us, bool news)
{
    struct view *now = see(later_us, before);

    CU_ASSERT_EQUAL(now->change != before->change, news);
    drop(now);
}

static void test_what_is_news(void)
{
    struct view *before;

    stand_beside(0);
    before = see(0, NULL);
    expect_news(before, 999999, false);
    expect_news(before, 1000000, true); /* its lease has ended */
    it.database[1].lag_ms = 5000;
    expect_news(before, 0, false);
    it.node[1].in_sync = false;
    expect_news(before, 0, true);
    stand_beside(0);
    it.primary.epoch++;
    expect_news(before, 0, true);
    stand_beside(0);
    it.database[1].receiving = false;
    expect_news(before, 0, true);
    stand_beside(0);
    it.node[1].database_host = s("192.0.2.99");
    expect_news(before, 0, true);
    stand_beside(0);
    it.status.vip = s("");
    expect_news(before, 0, true);
    drop(before);
}

/* An endpoint that knows less than another one must not undo what that has told. */
static void test_judge(void)
{
    static struct situation known;

    stand_beside(0);
    known = it;
    known.state.primary = &known.primary;
    known.status.state = &known.state;
    CU_ASSERT_EQUAL(view_judge(&it.status, NULL, false, 2), VIEW_TAKE);
    CU_ASSERT_EQUAL(view_judge(&it.status, &known.status, true, 1), VIEW_TAKE);
    known.primary.epoch = 8;
    CU_ASSERT_EQUAL(view_judge(&it.status, &known.status, true, 1), VIEW_PASS_OVER);
    CU_ASSERT_EQUAL(view_judge(&it.status, &known.status, false, 1),
                    VIEW_TAKE); /* a new cluster of that name */
    known.primary.epoch = 7;
    it.status.has_quorum = false;
    CU_ASSERT_EQUAL(view_judge(&it.status, &known.status, true, 1), VIEW_TAKE);
    CU_ASSERT_EQUAL(view_judge(&it.status, &known.status, true, 2), VIEW_PASS_OVER);
    CU_ASSERT_EQUAL(view_judge(&it.status, &known.status, false, 2), VIEW_TAKE_AND_GO);
    CU_ASSERT_EQUAL(view_judge(&it.status, NULL, false, 2), VIEW_TAKE_AND_GO);
}

static void test_moved(void)
{
    static const unsigned moved[] = {1053, 1290, 1792, 1836, 1927, 2002, 2003, 2006, 2013, 2055};

    for (unsigned i = 0; i < sizeof moved / sizeof moved[0]; i++)
        CU_ASSERT_TRUE(mha4rdb_moved(moved[i]));
    CU_ASSERT_FALSE(mha4rdb_moved(0) || mha4rdb_moved(1062) || mha4rdb_moved(1205) || mha4rdb_moved(1213));
    CU_ASSERT_EQUAL(mha4rdb_version(), MHA4RDB_VERSION);
}

static void expect_refusal(const char *text, const char *key_file, const char *says)
{
    struct endpoints endpoints;
    struct why why;

    CU_ASSERT_EQUAL(endpoints_read(text, key_file, &endpoints, &why), MHA4RDB_EINVAL);
    if (!strstr(why.text, says))
        fprintf(stderr, "%s: %s\n", text, why.text);
    CU_ASSERT_PTR_NOT_NULL(strstr(why.text, says));
    endpoints_clear(&endpoints);
}

static void test_endpoints(void)
{
    static const char nine[] = "unix:/1,unix:/2,unix:/3,unix:/4,unix:/5,unix:/6,unix:/7,unix:/8,unix:/9";
    char text[] = "unix:/run/a.sock,unix:/b";
    struct endpoints endpoints;
    struct why why;

    CU_ASSERT_EQUAL_FATAL(endpoints_read(text, NULL, &endpoints, &why), 0);
    memset(text, 'x', sizeof text - 1); /* the caller's */
    CU_ASSERT_EQUAL_FATAL(endpoints.count, 2);
    CU_ASSERT_STRING_EQUAL(endpoints.items[0].name, "/run/a.sock");
    CU_ASSERT_STRING_EQUAL(endpoints.items[1].name, "/b");
    endpoints_clear(&endpoints);
    expect_refusal("db1:7422,db2:7422", NULL, "db1:7422: remote access needs a key");
    expect_refusal("", NULL, "\"\" is not an endpoint");
    expect_refusal("unix:/a,", NULL, "\"\" is not an endpoint");
    expect_refusal("unix:a.sock", NULL, "needs an absolute path");
    expect_refusal("unix:/a", "/etc/key", "needs no key");
    expect_refusal(nine, NULL, "more than 8");
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_all_of_it);
    CU_ADD_TEST(suite, test_lease);
    CU_ADD_TEST(suite, test_from_elsewhere);
    CU_ADD_TEST(suite, test_no_primary);
    CU_ADD_TEST(suite, test_maintenance);
    CU_ADD_TEST(suite, test_pick);
    CU_ADD_TEST(suite, test_turns_go_on);
    CU_ADD_TEST(suite, test_what_is_news);
    CU_ADD_TEST(suite, test_judge);
    CU_ADD_TEST(suite, test_moved);
    CU_ADD_TEST(suite, test_endpoints);
}

int main(void)
{
    return run_tests("libmha4rdb: views", add);
}
