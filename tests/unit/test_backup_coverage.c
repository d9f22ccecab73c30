/* What a backup can and cannot restore: times of commits, gaps, and data that no copy has. */
#include <CUnit/Basic.h>

#include "backup/base/sightings.h"
#include "backup/repository/gaps.h"
#include "backup/uncovered.h"
#include "common/base/moment.h"

static struct sightings sightings;
static char detail[RECORD_DETAIL_BYTES];

static void see(uint64_t second, uint64_t rank)
{
    sightings_add(&sightings, (struct sighting){second * SECOND_US, rank});
}

static void write_piece(uint64_t from, uint64_t to, uint64_t second)
{
    strcpy(detail, "stamp=7");
    sightings_write(&sightings, from, (struct sighting){second * SECOND_US, to}, detail, sizeof detail);
}

static uint64_t committed_s(uint64_t rank)
{
    return sightings_committed_us(detail, rank) / SECOND_US;
}

static void test_a_commit_is_never_dated_before_it_was_seen(void)
{
    write_piece(5, 9, 20);
    CU_ASSERT(committed_s(6) == 20 && sightings_watched_us(detail) == UINT64_MAX);
    see(1, 5);
    see(2, 7);
    see(3, 7);
    see(4, 8);
    write_piece(5, 9, 20);
    CU_ASSERT(committed_s(6) == 2 && committed_s(7) == 2 && committed_s(8) == 4 && committed_s(9) == 20);
    see(6, 12);
    write_piece(7, 9, 20);
    CU_ASSERT(committed_s(9) == 6 && committed_s(10) == 0 && sightings_watched_us(detail) == SECOND_US);

    for (uint64_t i = 100; i < 100 + 2 * SIGHTINGS_MAX; i++)
        see(i, i);
    write_piece(9, 100 + 2 * SIGHTINGS_MAX, 999999);
    for (uint64_t i = 100; i < 100 + 2 * SIGHTINGS_MAX; i += 997)
        CU_ASSERT(committed_s(i) >= i &&
                  (i * SECOND_US < sightings_watched_us(detail) || committed_s(i) < i + 100));
    see(100000, 3); /* another history */
    write_piece(3, 200, 100001);
    CU_ASSERT_EQUAL(committed_s(150), 100001);
    CU_ASSERT_EQUAL(sightings_committed_us("stamp=7", 1), 0);
}

static void test_which_copies_get_past_a_gap(void)
{
    static struct gap list[] = {{.first = "0-1-5", .last = "0-1-7"}, {.version = "11.8.2", .time_us = 50}};
    static struct manifest copy = {.server_version = "10.11.19-MariaDB", .began_us = 40};
    const struct gaps gaps = {list, 2};

    position_parse("0-1-6", &copy.from);
    CU_ASSERT_PTR_EQUAL(gaps_first_for(&gaps, &copy, NULL), &list[0]);
    CU_ASSERT_PTR_EQUAL(gaps_first_for(&gaps, &copy, "0-1-2,0-1-5"), &list[1]);
    position_parse("0-1-3,0-2-8", &copy.from); /* a rebuilt server can understate another */
    CU_ASSERT_PTR_EQUAL(gaps_first_for(&gaps, &copy, NULL), &list[1]);
    strcpy(copy.server_version, "11.8.1");
    CU_ASSERT_PTR_NULL(gaps_first_for(&gaps, &copy, NULL));
    strcpy(copy.server_version, "10.11.19");
    copy.began_us = 60;
    CU_ASSERT_PTR_NULL(gaps_first_for(&gaps, &copy, NULL));
}

static void test_a_long_list_says_how_much_it_leaves_out(void)
{
    static struct manifest manifest;
    char text[64];
    unsigned long named = 0;

    uncovered_add(&manifest, false, "a\033\xff");
    CU_ASSERT(strcmp(manifest.uncovered, "a??") == 0 && !manifest.incomplete);
    for (unsigned i = 1; i < 1000; i++)
        uncovered_add(&manifest, true, "shop.table%u", i);
    for (const char *at = manifest.uncovered; (at = strchr(at + 1, ';'));)
        named++;
    snprintf(text, sizeof text, "; and %lu more", 1000 - named);
    CU_ASSERT(manifest.incomplete && strcmp(strrchr(manifest.uncovered, ';'), text) == 0);
    uncovered_shorten(&manifest, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "a??; shop.table1; and more (see mhactl backup list)");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("backup: coverage", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_a_commit_is_never_dated_before_it_was_seen) ||
        !CU_ADD_TEST(suite, test_which_copies_get_past_a_gap) ||
        !CU_ADD_TEST(suite, test_a_long_list_says_how_much_it_leaves_out))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
