/* PostgreSQL's values: the commit rule as text, slots' names, histories, timelines' numbers, places in the
 * WAL. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "db/position/position.h"
#include "db/postgres/rule.h"
#include "db/postgres/timeline.h"

#define PAGE 8192u
#define SEGMENT (16u * 1024 * 1024)

/* ---- the commit rule ---- */

static struct pg_rule rule_of(const char *text)
{
    struct pg_rule rule;

    pg_rule_parse(text, &rule);
    return rule;
}

static void expect_rule(const char *text, const char *as_ours)
{
    struct pg_rule rule = rule_of(text);
    char formatted[1024];

    pg_rule_format(&rule, formatted, sizeof formatted);
    CU_ASSERT_STRING_EQUAL(formatted, as_ours);
}

static void test_rule_forms(void)
{
    expect_rule("", "");
    expect_rule(" \t", "");
    expect_rule("ANY 2 (\"db2\", \"db-3\", \"Db4\")", "ANY 2 (\"db2\", \"db-3\", \"Db4\")");
    expect_rule("any 1(db2,db3)", "ANY 1 (\"db2\", \"db3\")");
    expect_rule(" FIRST 2 ( a , b , c ) ", "ANY 2 (\"a\", \"b\", \"c\")");
    expect_rule("2 (a, b)", "ANY 2 (\"a\", \"b\")");
    expect_rule("a, b", "ANY 1 (\"a\", \"b\")");
    expect_rule("*", "ANY 1 (\"*\")");
    expect_rule("\"a, b\", c", "ANY 1 (\"a, b\", \"c\")");
    /* names that begin like something else */
    expect_rule("anyone, b", "ANY 1 (\"anyone\", \"b\")");
    expect_rule("first1", "ANY 1 (\"first1\")");
    expect_rule("2, 3", "ANY 1 (\"2\", \"3\")");
    CU_ASSERT_STRING_EQUAL(rule_of("\"a\"\"b\"").names[0], "a\"b");
}

static void test_rule_bounds(void)
{
    char text[2048] = "ANY 1 (", small[12];
    struct pg_rule rule;

    for (unsigned i = 0; i < 2 * RULE_NAMES_MAX; i++)
        strcat(text, "n,");
    rule = rule_of(text);
    CU_ASSERT_EQUAL(rule.count, RULE_NAMES_MAX);
    pg_rule_format(&rule, small, sizeof small);
    CU_ASSERT_EQUAL(strlen(small), sizeof small - 1);
    memset(text, 'n', sizeof text - 1);
    CU_ASSERT_EQUAL(strlen(rule_of(text).names[0]), DB_NODE_BYTES - 1);
    CU_ASSERT_STRING_EQUAL(rule_of("ANY 1 (\"open").names[0], "open");
}

static void test_rule_of_order(void)
{
    struct db_order order = {.acks = 1, .name_count = 2, .names = {"db2", "db3"}};
    struct pg_rule rule;
    char text[128];

    pg_rule_of_order(&order, &rule);
    pg_rule_format(&rule, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "ANY 1 (\"db2\", \"db3\")");
    order.acks = 0;
    pg_rule_of_order(&order, &rule);
    CU_ASSERT_EQUAL(rule.count, 0);
}

static void test_closed_rule(void)
{
    char text[128];

    pg_rule_format(&(struct pg_rule){.acks = 1}, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "ANY 1 (" RULE_NOBODY ")");
    CU_ASSERT_FALSE(pg_rule_is_closed(text));
    CU_ASSERT_FALSE(pg_rule_is_closed(""));
    CU_ASSERT_FALSE(pg_rule_is_closed("ANY 1 (mha4rdb_closed, db2)"));
    CU_ASSERT_TRUE(pg_rule_is_closed(RULE_CLOSED));
}

static bool needs_proof(const char *present, bool proven, const char *wanted)
{
    struct pg_rule from = rule_of(present), to = rule_of(wanted);

    return pg_rule_needs_proof(&from, proven, &to);
}

static void test_proof(void)
{
    CU_ASSERT_TRUE(needs_proof("", true, "ANY 1 (b)"));
    CU_ASSERT_TRUE(needs_proof("ANY 1 (b, c)", true, "ANY 2 (b, c)"));
    CU_ASSERT_TRUE(needs_proof("ANY 1 (b)", false, "ANY 1 (b)"));
    CU_ASSERT_TRUE(needs_proof("ANY 2 (b, c)", false, "ANY 1 (b, c)"));
    CU_ASSERT_FALSE(needs_proof("ANY 2 (b, c)", true, "ANY 1 (b, c)"));
    CU_ASSERT_FALSE(needs_proof("ANY 1 (b)", true, "ANY 1 (b, c)"));
    CU_ASSERT_FALSE(needs_proof("ANY 1 (b, c)", true, "ANY 1 (c)"));
    CU_ASSERT_FALSE(needs_proof("ANY 1 (b)", false, ""));
}

static void test_slot_names(void)
{
    static const char *const nodes[] = {"db_1",
                                        "archive",
                                        &PG_BACKUP_SLOT[sizeof "mha4rdb_" - 1],
                                        "db-1",
                                        "db.1",
                                        "DB_1",
                                        "a_name_that_is_too_long_for_a_slot_once_it_has_its_prefix_1",
                                        "a_name_that_is_too_long_for_a_slot_once_it_has_its_prefix_2"};
    char names[sizeof nodes / sizeof nodes[0]][DB_NODE_BYTES];

    for (size_t i = 0; i < sizeof nodes / sizeof nodes[0]; i++) {
        pg_slot_name(nodes[i], names[i]);
        CU_ASSERT_TRUE(strlen(names[i]) <= 63);
        CU_ASSERT_STRING_NOT_EQUAL(names[i], PG_BACKUP_SLOT);
        CU_ASSERT_EQUAL(strspn(names[i], "abcdefghijklmnopqrstuvwxyz0123456789_"), strlen(names[i]));
        CU_ASSERT_EQUAL(strncmp(names[i], "mha4rdb_", 8), 0);
        for (size_t j = 0; j < i; j++)
            CU_ASSERT_STRING_NOT_EQUAL(names[i], names[j]);
    }
    CU_ASSERT_STRING_EQUAL(names[0], "mha4rdb_db_1");
}

/* ---- histories ---- */

#define HISTORY \
    "1\t0/3000148\tno recovery target specified\n\n# a comment\n  4\t1/60\tno recovery target specified\n"

static struct timeline_history history_of(uint32_t timeline, const char *text)
{
    struct timeline_history history;

    CU_ASSERT_TRUE_FATAL(timeline_parse_history(timeline, text, &history));
    return history;
}

static void expect_position(const struct timeline_history *history, uint64_t lsn, const char *expected)
{
    struct position position;
    char text[1024];

    timeline_position(history, lsn, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, expected);
    CU_ASSERT_TRUE(position_parse(text, &position));
}

static void test_lsn(void)
{
    uint64_t lsn = 0;
    char text[20];

    CU_ASSERT_TRUE(lsn_parse("16/B374D848", &lsn));
    CU_ASSERT_EQUAL(lsn, 0x16B374D848);
    lsn_format(UINT64_MAX, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "FFFFFFFF/FFFFFFFF");
    CU_ASSERT_FALSE(lsn_parse("", &lsn));
    CU_ASSERT_FALSE(lsn_parse("16", &lsn));
    CU_ASSERT_FALSE(lsn_parse("123456789/0", &lsn));
}

static void test_history(void)
{
    struct timeline_history history = history_of(7, HISTORY);

    CU_ASSERT_EQUAL(timeline_begin(&history), 0x100000060);
    CU_ASSERT_EQUAL(timeline_at(&history, 0x3000148), 1);
    CU_ASSERT_EQUAL(timeline_at(&history, 0x3000149), 4);
    CU_ASSERT_EQUAL(timeline_at(&history, 0x100000061), 7);
    CU_ASSERT_TRUE(timeline_leave_last(&history));
    CU_ASSERT_EQUAL(timeline_at(&history, 0x100000061), 4);
    CU_ASSERT_TRUE(timeline_leave_last(&history));
    CU_ASSERT_EQUAL(timeline_begin(&history), 0);
    CU_ASSERT_FALSE(timeline_leave_last(&history));
    CU_ASSERT_EQUAL(history.timeline, 1);
}

static void test_no_history(void)
{
    static const char *const texts[] = {"",
                                        "# mha4rdb: skipped\n",
                                        "1\n",
                                        "one\t0/1\n",
                                        "7\t0/1\n",
                                        "2\t0/1\n2\t0/2\n",
                                        "1\t0/2\n3\t0/1\n2\t0/3\n"};
    struct timeline_history history;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        CU_ASSERT_FALSE(timeline_parse_history(7, texts[i], &history));
}

static void test_a_parent_that_was_never_reached(void)
{
    struct timeline_history one = history_of(7, "1\t0/10\n2\t0/50\n3\t0/30\n5\t0/40\n");
    struct timeline_history two = history_of(7, "1\t0/10\n2\t0/50\n3\t0/10\n");

    expect_position(&one, 0x60, "1@0/10,2@0/30,5@0/40,7@0/60");
    CU_ASSERT_EQUAL(one.misstated, 0x30);
    expect_position(&two, 0x60, "1@0/10,7@0/60");
    CU_ASSERT_EQUAL(history_of(7, HISTORY).misstated, 0);
}

/* A standby has its source's history before it gets there. */
static void test_positions(void)
{
    struct timeline_history history = history_of(7, HISTORY);

    expect_position(&history, 0x3000000, "1@0/3000000");
    expect_position(&history, 0x3000148, "1@0/3000148");
    expect_position(&history, 0x3000150, "1@0/3000148,4@0/3000150");
    expect_position(&history, 0x100000100, "1@0/3000148,4@1/60,7@1/100");
}

/* Of which the oldest timelines are forgotten. */
static void test_long_history(void)
{
    char text[4096] = "", position_text[1024];
    struct timeline_history history;
    struct position position;

    for (unsigned i = 1; i < 100; i++)
        snprintf(strchr(text, '\0'), 32, "%u\tFFFFFFFF/%X\n", 100000 + i, 0xF0000000 + i);
    history = history_of(100100, text);
    CU_ASSERT_EQUAL(history.count, TIMELINE_HISTORY_MAX);
    CU_ASSERT_EQUAL(history.left[0].timeline, 100100 - TIMELINE_HISTORY_MAX);
    timeline_position(&history, UINT64_MAX, position_text, sizeof position_text);
    CU_ASSERT_TRUE_FATAL(position_parse(position_text, &position));
    CU_ASSERT_EQUAL(position.timelines[position.count - 1].timeline, 100100);
    CU_ASSERT_EQUAL(position.timelines[position.count - 1].lsn, UINT64_MAX);
}

/* ---- numbers ---- */

static void test_timeline_of_an_epoch(void)
{
    const int64_t base = 1, negative = -5;

    CU_ASSERT_EQUAL(timeline_for_epoch(2, &base, 2), 3);
    CU_ASSERT_EQUAL(timeline_for_epoch(9, &base, 2), 10);
    CU_ASSERT_EQUAL(timeline_for_epoch(9, &negative, 1), 4);
    CU_ASSERT_EQUAL(timeline_for_epoch(9, &base, 12), 13); /* after promotions by hand */
    CU_ASSERT_EQUAL(timeline_for_epoch(UINT32_MAX, &base, 2), 3);
}

/* Copies of one server, promoted for different epochs without hearing of each other. */
static void test_timelines_without_a_record(void)
{
    for (uint64_t first = 1; first < 5; first++) {
        uint32_t taken = timeline_for_epoch(first, NULL, 3);
        int64_t base = timeline_base(first, NULL, taken), taken_over = timeline_base(first, NULL, 3);

        CU_ASSERT_TRUE(taken > 3);
        CU_ASSERT_TRUE(timeline_for_epoch(first + 1, NULL, 3) > taken);
        CU_ASSERT_TRUE(timeline_for_epoch(first + 2, NULL, 3) > timeline_for_epoch(first + 1, &base, taken));
        CU_ASSERT_TRUE(timeline_for_epoch(first + 2, NULL, 3) >
                       timeline_for_epoch(first + 1, &taken_over, 3));
    }
}

static void test_forgotten_timeline(void)
{
    CU_ASSERT_EQUAL(timeline_above_forgotten(4, 0, 3, 2), 4);
    CU_ASSERT_EQUAL(timeline_above_forgotten(13, 12, 9, 2), 13);
    CU_ASSERT_EQUAL(timeline_above_forgotten(12, 12, 2, 2), 13);
    /* Two standbys with the record of epoch 2 have both forgotten timeline 12. */
    for (uint64_t epoch = 3; epoch < 10; epoch++) {
        uint32_t first = timeline_above_forgotten((uint32_t)epoch + 1, 12, epoch, 2);

        CU_ASSERT_TRUE(first > 12);
        CU_ASSERT_TRUE(timeline_above_forgotten((uint32_t)epoch + 2, 12, epoch + 1, 2) > first);
    }
}

static void test_base(void)
{
    const int64_t base = 1;

    CU_ASSERT_EQUAL(timeline_base(6, NULL, 1), -5); /* taken over as it served */
    CU_ASSERT_EQUAL(timeline_base(9, &base, 10), 1);
    CU_ASSERT_EQUAL(timeline_base(12, &base, 10), 1); /* a later epoch without a promotion */
    CU_ASSERT_EQUAL(timeline_base(9, &base, 13), 4);
}

/* ---- WAL ---- */

static void test_wal_files(void)
{
    char name[TIMELINE_FILE_BYTES];

    timeline_wal_file(10, 0x16B374D848, SEGMENT, name);
    CU_ASSERT_STRING_EQUAL(name, "0000000A00000016000000B3");
    timeline_wal_file(10, 0x16B374D848, 1024 * 1024, name);
    CU_ASSERT_STRING_EQUAL(name, "0000000A0000001600000B37");
}

static void test_records(void)
{
    CU_ASSERT_EQUAL(wal_record_begin(PAGE + 64, PAGE, SEGMENT), PAGE + 64);
    CU_ASSERT_EQUAL(wal_record_begin(PAGE, PAGE, SEGMENT), PAGE + 24);
    CU_ASSERT_EQUAL(wal_record_begin(SEGMENT, PAGE, SEGMENT), SEGMENT + 40);
    CU_ASSERT_EQUAL(wal_record_end(PAGE - 64, 50, PAGE, SEGMENT), PAGE - 14);
    CU_ASSERT_EQUAL(wal_record_end(PAGE - 64, 64, PAGE, SEGMENT), PAGE);
    CU_ASSERT_EQUAL(wal_record_end(PAGE - 64, 65, PAGE, SEGMENT), PAGE + 24 + 1);
    CU_ASSERT_EQUAL(wal_record_end(SEGMENT - 8, 8 + PAGE, PAGE, SEGMENT), SEGMENT + PAGE + 40 + 24);
}

int main(void)
{
    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite("PostgreSQL's values", NULL, NULL);
    CU_add_test(suite, "a rule in every form", test_rule_forms);
    CU_add_test(suite, "a rule that is too long, or cut off", test_rule_bounds);
    CU_add_test(suite, "the rule of an order", test_rule_of_order);
    CU_add_test(suite, "the closed rule", test_closed_rule);
    CU_add_test(suite, "which rule needs proof", test_proof);
    CU_add_test(suite, "no two nodes share a slot", test_slot_names);
    CU_add_test(suite, "LSNs as text", test_lsn);
    CU_add_test(suite, "a history", test_history);
    CU_add_test(suite, "skipped and damaged histories", test_no_history);
    CU_add_test(suite, "a parent that was never reached", test_a_parent_that_was_never_reached);
    CU_add_test(suite, "positions on a history", test_positions);
    CU_add_test(suite, "a long history", test_long_history);
    CU_add_test(suite, "the timeline of an epoch", test_timeline_of_an_epoch);
    CU_add_test(suite, "timelines without a record", test_timelines_without_a_record);
    CU_add_test(suite, "the timeline after a forgotten one", test_forgotten_timeline);
    CU_add_test(suite, "the base", test_base);
    CU_add_test(suite, "WAL files", test_wal_files);
    CU_add_test(suite, "where records begin and end", test_records);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
