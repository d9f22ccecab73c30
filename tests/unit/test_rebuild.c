/* mha4rdb-rebuild's pure bits: its lines, what one server has alone, the state of a MariaDB copy. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "db/position/errant.h"
#include "db/rebuild_lines.h"

/* ---- lines ---- */

static void test_lines_come_back(void)
{
    static const struct rebuild_line lines[] = {
        {.verb = REBUILD_RECEIVE,
         .donor = "db2",
         .host = "2001:db8::1",
         .port = 3306,
         .known = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5,\n3e11fa47-71ca-11e1-9e33-c80aa9429563:1",
         .rate_mb = 7,
         .reason = "it has \"two\" alone"},
        {.verb = REBUILD_DONATE, .donor = "db1"},
        {.verb = REBUILD_OFFER, .address = "[::1]:7421", .token = "ab"},
        {.verb = REBUILD_OFFER, .why = "busy = yes"},
        {.verb = REBUILD_PHASE, .name = "saving"},
        {.verb = REBUILD_PROGRESS, .done_bytes = 1ull << 40, .total_bytes = UINT64_MAX},
        {.verb = REBUILD_SAVED, .path = "/var/lib/a b", .transactions = 3},
        {.verb = REBUILD_WANT},
        {.verb = REBUILD_FAILED, .why = "no\nroom"},
        {.verb = REBUILD_DONE},
    };

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        const struct rebuild_line *in = &lines[i];
        struct rebuild_line out;
        struct text text = {0};
        struct words words;
        rebuild_line_write(&text, in);
        CU_ASSERT_PTR_EQUAL(strchr(text.data, '\n'), text.data + text.size - 1);
        text.data[text.size - 1] = '\0';
        rebuild_line_read(&out, &words, text.data);
        CU_ASSERT_EQUAL(out.verb, in->verb);
        CU_ASSERT_EQUAL(out.port, in->port);
        CU_ASSERT_EQUAL(out.rate_mb, in->rate_mb);
        CU_ASSERT_EQUAL(out.done_bytes, in->done_bytes);
        CU_ASSERT_EQUAL(out.total_bytes, in->total_bytes);
        CU_ASSERT_EQUAL(out.transactions, in->transactions);
        CU_ASSERT_STRING_EQUAL(out.donor, in->donor ? in->donor : "");
        CU_ASSERT_STRING_EQUAL(out.host, in->host ? in->host : "");
        CU_ASSERT_STRING_EQUAL(out.known, in->known ? in->known : "");
        CU_ASSERT_STRING_EQUAL(out.reason, in->reason ? in->reason : "");
        CU_ASSERT_STRING_EQUAL(out.address, in->address ? in->address : "");
        CU_ASSERT_STRING_EQUAL(out.token, in->token ? in->token : "");
        CU_ASSERT_STRING_EQUAL(out.why, in->why ? in->why : "");
        CU_ASSERT_STRING_EQUAL(out.name, in->name ? in->name : "");
        CU_ASSERT_STRING_EQUAL(out.path, in->path ? in->path : "");
        words_free(&words);
        text_free(&text);
    }
}

static void test_what_is_no_line(void)
{
    static const char *const texts[] = {"",     " ",      "receive=1", "nothing",
                                        "Done", "done\"", "\"",        "donate=x done"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct rebuild_line line;
        struct words words;
        rebuild_line_read(&line, &words, texts[i]);
        CU_ASSERT_EQUAL(line.verb, REBUILD_NOTHING);
        words_free(&words);
    }
}

#define TOKEN "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static void test_offers(void)
{
    static const char *const wrong[] = {
        "",           TOKEN,
        "a:1",        "a:1 " TOKEN "0",
        "a " TOKEN,   "a:0 " TOKEN,
        ":1 " TOKEN,  "a:1 0123456789ABCDEF0123456789abcdef0123456789abcdef0123456789abcdef",
        "a:1  " TOKEN};
    char address[REBUILD_ADDRESS_BYTES], token[REBUILD_TOKEN_BYTES];

    CU_ASSERT_TRUE(rebuild_offer_read("[2001:db8::1]:7421 " TOKEN, address, token));
    CU_ASSERT_STRING_EQUAL(address, "[2001:db8::1]:7421");
    CU_ASSERT_STRING_EQUAL(token, TOKEN);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        CU_ASSERT_FALSE(rebuild_offer_read(wrong[i], address, token));
}

/* ---- alone ---- */

#define U "3e11fa47-71ca-11e1-9e33-c80aa9429562"
#define V "4e11fa47-71ca-11e1-9e33-c80aa9429562"

static void check_errant(const char *mine, const char *theirs, const char *expected)
{
    struct position a, b;
    struct errant errant;
    char text[ERRANT_TEXT_BYTES];

    CU_ASSERT_TRUE_FATAL(position_parse(mine, &a));
    CU_ASSERT_TRUE_FATAL(position_parse(theirs, &b));
    CU_ASSERT_TRUE_FATAL(errant_find(&a, &b, &errant));
    CU_ASSERT_TRUE_FATAL(errant_format(&errant, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, expected);
    CU_ASSERT_EQUAL(errant.count == 0, position_contains(&b, &a));
}

static void test_alone_of_mysql(void)
{
    check_errant("", "", "");
    check_errant("", U ":1-5", "");
    check_errant(U ":1-5", U ":1-5", "");
    check_errant(U ":1-5", U ":1-9", "");
    check_errant(U ":1-5", "", U ":1-5");
    check_errant(U ":1-5", V ":1-5", U ":1-5");
    check_errant(U ":1-5", U ":1-4", U ":5");
    check_errant(U ":1-5", U ":2-9", U ":1");
    check_errant(U ":1-9", U ":3-4", U ":1-2:5-9");
    check_errant(U ":1-9", U ":1:3:5:9", U ":2:4:6-8");
    check_errant(U ":5-6:8-9", U ":1-5:9", U ":6:8");
    check_errant(U ":1-3," V ":1-3", U ":1-3," V ":1", V ":2-3");
    check_errant(U ":1-3," V ":1-3", V ":3", U ":1-3," V ":1-2");
    check_errant(U ":1-9223372036854775807", U ":1-9223372036854775806", U ":9223372036854775807");
}

static void test_alone_of_mariadb(void)
{
    check_errant("0-1-5", "", "0-1-1..5");
    check_errant("0-1-5", "0-1-5", "");
    check_errant("0-1-5", "0-1-4,0-2-9", "0-1-5");
    check_errant("0-1-5,0-2-9", "0-1-5,0-2-6", "0-2-7..9");
    check_errant("0-1-5,1-1-7", "0-1-9", "1-1-1..7");
    check_errant("0-1-5,0-2-9", "0-3-100", "0-1-1..5,0-2-1..9");
}

static void test_alone_of_postgresql(void)
{
    check_errant("1@0/50", "1@0/50", "");
    check_errant("1@0/50", "1@0/50,3@0/90", "");
    check_errant("1@0/70", "1@0/50,3@0/90", "1@0/50..0/70");
    check_errant("1@0/50,2@1/0", "1@0/50,3@0/90", "2@0/50..1/0");
    check_errant("1@0/60,2@0/80", "1@0/50,3@0/90", "1@0/50..0/60,2@0/60..0/80");
    check_errant("1@0/40,2@0/80", "1@0/50,3@0/90", "2@0/40..0/80");
    /* one number for two promotions */
    check_errant("1@0/40,2@0/80", "1@0/50,2@0/90", "2@0/40..0/80");
    /* histories that are cut at their beginning */
    check_errant("2@0/60,3@0/90", "1@0/50,2@0/60,3@0/80,4@0/A0", "3@0/80..0/90");
    check_errant("1@0/50,2@0/60,3@0/90", "3@0/80,4@0/A0", "3@0/80..0/90");
    check_errant("1@0/70", "3@0/80,4@0/A0", "1@0/0..0/70");
    check_errant("1@0/70", "", "1@0/0..0/70");
}

static void test_alone_has(void)
{
    struct position a, b;
    struct errant errant;

    position_parse("0-1-12,1-1-4", &a);
    position_parse("0-1-10,1-1-4", &b);
    CU_ASSERT_TRUE_FATAL(errant_find(&a, &b, &errant));
    CU_ASSERT_FALSE(errant_has_item(&errant, 0, 1, 10));
    CU_ASSERT_TRUE(errant_has_item(&errant, 0, 1, 11));
    CU_ASSERT_TRUE(errant_has_item(&errant, 0, 1, 12));
    CU_ASSERT_FALSE(errant_has_item(&errant, 0, 1, 13));
    CU_ASSERT_FALSE(errant_has_item(&errant, 0, 2, 11));
    CU_ASSERT_FALSE(errant_has_item(&errant, 1, 1, 4));
}

static bool is_all(const char *mine, const char *theirs)
{
    struct position a, b;
    struct errant errant;

    return position_parse(mine, &a) && position_parse(theirs, &b) && errant_find(&a, &b, &errant) &&
           errant_is_all(&errant, &a);
}

static void test_alone_is_all(void)
{
    CU_ASSERT_TRUE(is_all("0-1-5,0-2-9", "0-3-100"));
    CU_ASSERT_FALSE(is_all("0-1-5,0-2-9", "0-1-1"));
    CU_ASSERT_FALSE(is_all("0-1-5,0-2-9", "0-2-9"));
    CU_ASSERT_TRUE(is_all(U ":1-9", V ":1-9"));
    CU_ASSERT_FALSE(is_all(U ":1-9", U ":9"));
    CU_ASSERT_FALSE(is_all(U ":1-9," V ":1-3", U ":5," V ":1-3"));
}

static void test_alone_of_different_kinds(void)
{
    struct position a, b;
    struct errant errant;
    char text[8];

    position_parse("0-1-12", &a);
    position_parse(U ":1", &b);
    CU_ASSERT_FALSE(errant_find(&a, &b, &errant));
    CU_ASSERT_FALSE(errant_find(&b, &a, &errant));
    CU_ASSERT_TRUE(position_parse("1@0/3000148", &a));
    CU_ASSERT_FALSE(errant_find(&a, &b, &errant));
    position_parse("", &a);
    CU_ASSERT_TRUE(errant_find(&b, &a, &errant));
    CU_ASSERT_FALSE(errant_format(&errant, text, sizeof text));
}

/* ---- where a copy stands ---- */

static void check_state(const char *before, const char *after, const char *at, const char *expected)
{
    struct position b, a, x, state;
    char text[512];

    position_parse(before, &b);
    position_parse(after, &a);
    position_parse(at, &x);
    CU_ASSERT_TRUE_FATAL(errant_state_at(&b, &a, &x, &state));
    CU_ASSERT_TRUE_FATAL(position_format(&state, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, expected);
}

static void check_newer(const char *at, const char *other, const char *expected)
{
    struct position a, o;
    char text[512];

    position_parse(at, &a);
    position_parse(other, &o);
    CU_ASSERT_TRUE_FATAL(errant_take_newer(&a, &o));
    CU_ASSERT_TRUE_FATAL(position_format(&a, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, expected);
}

static void test_the_newer_of_two_words(void)
{
    check_newer("0-1-10", "0-1-11", "0-1-11");
    check_newer("0-1-10", "0-1-9", "0-1-10");
    check_newer("0-1-10", "0-2-11", "0-2-11"); /* one for each domain, whoever wrote it */
    check_newer("0-1-10", "", "0-1-10");       /* nothing is logged yet */
    check_newer("0-1-10,2-1-5", "0-1-12,1-1-3", "0-1-12,1-1-3,2-1-5");
}

static bool is_left_from_reset(const char *at, const char *logged)
{
    struct position a, l;

    return position_parse(at, &a) && position_parse(logged, &l) && errant_is_left_from_reset(&a, &l);
}

static void test_a_position_from_before_a_reset(void)
{
    CU_ASSERT_TRUE(is_left_from_reset("0-1-100", "0-2-5"));
    CU_ASSERT_TRUE(is_left_from_reset("0-2-5,1-1-9", "0-2-5,1-2-8"));
    CU_ASSERT_FALSE(is_left_from_reset("0-1-100", "0-1-99")); /* the same writer's */
    CU_ASSERT_FALSE(is_left_from_reset("0-1-100", "0-2-101"));
    CU_ASSERT_FALSE(is_left_from_reset("0-2-5,1-1-100", "0-2-5")); /* a domain that is out of use */
    CU_ASSERT_FALSE(is_left_from_reset("0-1-100", ""));
}

static void check_earlier(const char *state, const char *expected)
{
    struct position s;
    char text[200];

    CU_ASSERT_TRUE_FATAL(position_parse(state, &s));
    errant_add_earlier(&s, (struct position_item){0, 7, 10});
    CU_ASSERT_TRUE_FATAL(position_format(&s, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, expected);
}

static void test_an_earlier_writer(void)
{
    check_earlier("0-1-11", "0-1-11,0-7-10");
    check_earlier("0-1-9,1-1-11", "0-1-9,1-1-11");
    check_earlier("0-1-11,0-7-4", "0-1-11,0-7-10");
    check_earlier("", "");
}

static void test_the_state_of_a_copy(void)
{
    /* the donor writes on while it is copied */
    check_state("0-1-10", "0-1-30", "0-1-20", "0-1-20");
    /* an earlier primary's newest is there too */
    check_state("0-1-10,0-2-15", "0-1-10,0-2-30", "0-2-20", "0-1-10,0-2-20");
    /* the primary changed after the copy's moment, and before it */
    check_state("0-1-10", "0-1-12,0-2-30", "0-1-12", "0-1-12");
    check_state("0-1-10", "0-1-12,0-2-30", "0-2-20", "0-1-12,0-2-20");
    /* one wrote before the copy, and again after it: not more than is certain */
    check_state("0-1-10,0-2-8", "0-1-40,0-2-20", "0-2-20", "0-1-10,0-2-20");
    /* domains are apart; one that began after the copy is none of its */
    check_state("0-1-10,1-1-5", "0-1-10,1-1-9,2-1-1", "0-1-10,1-1-7", "0-1-10,1-1-7");
    check_state("", "0-1-10", "0-1-10", "0-1-10");
}

int main(void)
{
    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite("rebuild", NULL, NULL);
    CU_add_test(suite, "lines come back", test_lines_come_back);
    CU_add_test(suite, "what is no line", test_what_is_no_line);
    CU_add_test(suite, "offers", test_offers);
    CU_add_test(suite, "alone, MySQL", test_alone_of_mysql);
    CU_add_test(suite, "alone, MariaDB", test_alone_of_mariadb);
    CU_add_test(suite, "alone, PostgreSQL", test_alone_of_postgresql);
    CU_add_test(suite, "alone has", test_alone_has);
    CU_add_test(suite, "alone is all", test_alone_is_all);
    CU_add_test(suite, "alone, different kinds", test_alone_of_different_kinds);
    CU_add_test(suite, "the newer of two words", test_the_newer_of_two_words);
    CU_add_test(suite, "an earlier writer", test_an_earlier_writer);
    CU_add_test(suite, "a position from before a reset", test_a_position_from_before_a_reset);
    CU_add_test(suite, "the state of a copy", test_the_state_of_a_copy);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures() + CU_get_number_of_suites_failed();
    CU_cleanup_registry();
    return failures != 0;
}
