/* The settings and GTIDs that a restored MariaDB or MySQL gets. */
#include <CUnit/Basic.h>

#include "backup/mysql/needs.h"
#include "backup/mysql/numbers.h"

static struct position at(const char *text)
{
    struct position position;

    CU_ASSERT(position_parse(text, &position));
    return position;
}

static bool is(const struct position *position, const char *text)
{
    struct position expected = at(text);

    return position_compare(position, &expected) == POSITION_EQUAL;
}

static void test_a_copy_holds_all_up_to_its_last_number(void)
{
    struct position copied = at("0-11-40,0-12-70"), until = at("0-11-90,0-12-75,0-13-5,3-11-2"), out;

    numbers_held(&copied, &until, &out);
    CU_ASSERT(is(&out, "0-11-70,0-12-70,0-13-5"));
    numbers_newest(&until, &out);
    CU_ASSERT(is(&out, "0-11-90,3-11-2"));
    CU_ASSERT(numbers_level(&out, &until));
    out.count--;
    CU_ASSERT(!numbers_level(&out, &until) && !numbers_level(&until, &out));
}

static void test_the_jump_passes_every_end_and_holds_none(void)
{
    struct position state = at("0-11-40"), ends[] = {at("0-11-50,0-12-90"), at(""), at("0-11-60,2-11-7")};
    struct text text = {0};

    CU_ASSERT(numbers_jump(&state, ends, 3));
    CU_ASSERT(!position_contains(&state, &ends[0]) && !position_contains(&state, &ends[2]));
    numbers_write_state(&state, &text);
    CU_ASSERT_STRING_EQUAL(text.data, "0-11-40\n0-1-1000000090\n2-1-1000000007\n");
    text_free(&text);
    state = at("0-4000000000-18446744073709551000");
    CU_ASSERT(!numbers_jump(&state, NULL, 0));
    CU_ASSERT(numbers_unused_server(&state) != 4000000000u);
}

static void test_settings_name_no_path(void)
{
    struct text detail = {0}, options = {0};

    needs_note(&detail, "innodb_data_file_path", "/a/b/ibdata1:12M;../two:8M:autoextend");
    needs_note(&detail, "old_mode", "");
    needs_note(&detail, "init_file", "x");
    CU_ASSERT(needs_write_options(detail.data, &options, NULL) == ERR_OK);
    CU_ASSERT_STRING_EQUAL(options.data,
                           "loose_innodb_data_file_path=ibdata1:12M;two:8M:autoextend\nloose_old_mode=\n");
    CU_ASSERT(needs_write_options("plugin_load_add=../x.so", &options, NULL) == ERR_CORRUPT);
    CU_ASSERT(needs_write_options("old_mode=\"a\\x0ab\"", &options, NULL) == ERR_CORRUPT);
    text_free(&detail);
    text_free(&options);
}

static void test_only_the_same_series_restores(void)
{
    static const char printed[] = "mysqld  Ver 10.11.19-MariaDB-0+deb12u1 for debian-linux-gnu\n";

    CU_ASSERT(needs_check_version("10.11.4-MariaDB-log", true, "x", printed, NULL) == ERR_OK);
    CU_ASSERT(needs_check_version("10.1.4-MariaDB", true, "x", printed, NULL) == ERR_REFUSED);
    CU_ASSERT(needs_check_version("10.11.4", false, "x", printed, NULL) == ERR_REFUSED);
    CU_ASSERT(needs_check_version("8.4.2", false, "x", "mysqld  Ver 8.4.6 for Linux", NULL) == ERR_OK);
    CU_ASSERT(needs_check_version("", false, "x", "", NULL) == ERR_REFUSED);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS ||
        !(suite = CU_add_suite("backup_mysql_restore", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_a_copy_holds_all_up_to_its_last_number) ||
        !CU_ADD_TEST(suite, test_the_jump_passes_every_end_and_holds_none) ||
        !CU_ADD_TEST(suite, test_settings_name_no_path) ||
        !CU_ADD_TEST(suite, test_only_the_same_series_restores))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
