/* How much a distant site lacks. */
#include "agent/cluster/far_lag.h"
#include "agent/cluster/verdict.h"
#include "tests/unit/site_fixture.h"

#define TICK_US 100000u
#define BOTH (1u << (C - 1) | 1u << (D - 1))

static struct far_lag lag;
static char positions[NODES][64];
static unsigned written;
static struct far_loss loss;

static void has_received(unsigned id, unsigned sequence)
{
    snprintf(positions[id], sizeof positions[id], "0-1-%u", sequence);
    w.db[id].received = w.db[id].executed = positions[id];
}

/* c and d are far; `silent`: a node that is not heard, or 0. */
static void pass_tick(unsigned silent)
{
    later(TICK_US);
    if (silent)
        falls_silent(silent);
    far_lag_track(&lag, &w.input);
}

/* One commit in each tick; c is so many behind, and d receives nothing. */
static void write_for(unsigned ticks, unsigned behind)
{
    while (ticks--) {
        has_received(A, ++written);
        if (written >= 10 + behind)
            has_received(C, written - behind);
        pass_tick(0);
    }
}

static void begin(void)
{
    far_lag_free(&lag);
    sites_are_well(4, "eeffe", "b", 1);
    written = 10;
    pass_tick(0);
}

static void expect_words(node_set hosts, const char *expected)
{
    char text[FAR_LAG_TEXT_BYTES];

    loss = far_lag_judge(&lag, &w.input, hosts);
    far_lag_describe(&loss, "a", text, sizeof text);
    if (strcmp(text, expected) != 0)
        printf("\n  %s\n", text);
    CU_ASSERT_STRING_EQUAL(text, expected);
}

/* https://github.com/patroni/patroni/issues/2875: the server's own lag stays 0. */
static void test_a_receiver_that_gets_nothing(void)
{
    begin();
    write_for(600, 3);
    expect_words(BOTH, "lacks up to 0.3 s of writes (3 transactions)");
    expect_words(1u << (D - 1), "lacks up to 60 s of writes (600 transactions)");
    w.db[C].state = MHA__DB_STATE__DB_DOWN;
    expect_words(BOTH, "lacks up to 60 s of writes (600 transactions)");
}

static void test_the_figure_is_never_too_small(void)
{
    for (unsigned behind = 1; behind < 40000; behind *= 3) {
        begin();
        write_for(2 * behind + 100, behind);
        loss = far_lag_judge(&lag, &w.input, BOTH);
        CU_ASSERT(loss.lag_us >= (uint64_t)behind * TICK_US && loss.lag_us <= 2ull * behind * TICK_US);
    }
}

/* https://github.com/patroni/patroni/issues/342: a server that is down has no position. */
static void test_nothing_is_written(void)
{
    begin();
    for (unsigned i = 0; i < 100; i++)
        pass_tick(C);
    expect_words(BOTH, "lacks nothing");
    w.db[D].state = MHA__DB_STATE__DB_DOWN;
    w.db[D].received = (char *)"";
    pass_tick(C);
    expect_words(BOTH, "lacks nothing, and none of its databases is seen to be up");
    has_received(A, 11);
    pass_tick(C);
    expect_words(BOTH,
                 "lacks up to 0.1 s of writes (1 transaction), and none of its databases is seen to be up");
}

/* https://github.com/patroni/patroni/issues/946: its report may be newer than the primary's. */
static void test_a_replica_that_seems_ahead(void)
{
    begin();
    has_received(C, 20);
    pass_tick(0);
    expect_words(BOTH, "lacks nothing");
}

static void test_the_main_site_is_silent(void)
{
    begin();
    seen_from(C);
    write_for(20, 5);
    for (unsigned i = 0; i < 120; i++)
        pass_tick(A);
    expect_words(BOTH,
                 "lacks up to 0.5 s of writes (5 transactions), apart from what a wrote after it was last "
                 "seen, 12 s ago");
    far_lag_free(&lag); /* its agent restarts */
    pass_tick(A);
    expect_words(BOTH, "lacks an unknown amount");
}

static void test_a_copy_that_goes_back(void)
{
    begin();
    write_for(10, 0);
    has_received(D, 5);
    write_for(50, 0);
    expect_words(1u << (D - 1), "lacks more than 5 s of writes");
    w.db[C].numbers_since_us = 1;
    pass_tick(0);
    CU_ASSERT_NOT_EQUAL(far_lag_judge(&lag, &w.input, BOTH).bound, FAR_LOSS_AT_MOST);
}

static void test_a_lost_primarys_tail_is_not_waited_for(void)
{
    begin();
    write_for(5, 2);
    w.state.primary.node = B;
    w.state.primary.epoch++;
    w.db[B].open = true;
    w.db[B].executed = w.db[C].received = (char *)"0-1-13,0-2-14";
    pass_tick(A);
    expect_words(BOTH, "lacks nothing");
}

static void test_wal_is_counted_in_bytes(void)
{
    begin();
    far_lag_free(&lag);
    w.db[A].executed = w.db[C].received = w.db[D].received = (char *)"1@0/1000000";
    pass_tick(0);
    w.db[A].executed = (char *)"1@0/1002710";
    pass_tick(0);
    expect_words(BOTH, "lacks up to 0.1 s of writes (10 kB of WAL)");
    far_lag_free(&lag);
}

static enum health_cause health_cause_of(unsigned id)
{
    static struct verdict verdict;

    w.input.far_lag = &lag;
    verdict_make(&w.input, NULL, 0, &verdict);
    return verdict.health[id - 1].cause;
}

/* A receiver of PostgreSQL that fails again and again says that it streams. */
static void test_who_receives_nothing_is_not_well(void)
{
    begin();
    write_for(200, 3);
    CU_ASSERT_EQUAL(health_cause_of(D), HEALTH_OK);
    write_for(200, 3);
    CU_ASSERT_EQUAL(health_cause_of(C), HEALTH_OK);
    CU_ASSERT_EQUAL(health_cause_of(D), HEALTH_NOT_REPLICATING);
    w.state.exclusions[w.state.exclusion_count++] =
        (struct cluster_exclusion){.node = D, .kind = MHA__ASIDE_KIND__ASIDE_DRAIN};
    CU_ASSERT_EQUAL(health_cause_of(D), HEALTH_OK);
    w.state.exclusion_count = 0;
    for (unsigned i = 0; i < 400; i++) { /* one large transaction arrives */
        w.db[D].received_log++;
        write_for(1, 3);
    }
    CU_ASSERT_EQUAL(health_cause_of(D), HEALTH_OK);
}

static void test_who_is_sent_nothing_is_well(void)
{
    begin();
    for (unsigned i = 0; i < 400; i++)
        pass_tick(0);
    write_for(1, 0);
    CU_ASSERT_EQUAL(health_cause_of(D), HEALTH_OK);
    seen_from(C);
    for (unsigned i = 0; i < 400; i++)
        pass_tick(A);
    CU_ASSERT_EQUAL(health_cause_of(D), HEALTH_OK);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a receiver that gets nothing", test_a_receiver_that_gets_nothing},
        {"the figure is never too small", test_the_figure_is_never_too_small},
        {"nothing is written", test_nothing_is_written},
        {"a replica that seems ahead", test_a_replica_that_seems_ahead},
        {"the main site is silent", test_the_main_site_is_silent},
        {"a copy that goes back", test_a_copy_that_goes_back},
        {"a lost primary's tail is not waited for", test_a_lost_primarys_tail_is_not_waited_for},
        {"WAL is counted in bytes", test_wal_is_counted_in_bytes},
        {"who receives nothing is not well", test_who_receives_nothing_is_not_well},
        {"who is sent nothing is well", test_who_is_sent_nothing_is_well},
    };

    return run_policy_tests("far lag", tests, sizeof tests / sizeof tests[0]);
}
