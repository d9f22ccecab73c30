/* The settings and GTIDs that a restored MariaDB or MySQL gets. */
#include <CUnit/Basic.h>

#include "backup/mysql/needs.h"
#include "backup/mysql/numbers.h"
#include "backup/mysql/stop.h"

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
    CU_ASSERT(position_is_level(&out, &until));
    out.count--;
    CU_ASSERT(!position_is_level(&out, &until) && !position_is_level(&until, &out));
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

#define FAILED(gtid) ", Gtid " gtid ", Internal MariaDB error code: 1062\n"
#define UUID "3e11fa47-71ca-11e1-9e33-c80aa9429562"
#define WORKER(number) \
    "[ERROR] Worker 1 failed executing transaction '" UUID ":" number "' at end_log_pos 9; "

static bool blames(const char *log, const char *gtid, const char *cause)
{
    bool mariadb = !strchr(gtid, ':');
    struct position applied = at(mariadb ? "0-12-6" : UUID ":1-6:8"),
                    until = at(mariadb ? "0-11-4,0-12-9" : UUID ":1-9");
    struct stop_failure found = stop_find(log, mariadb, &applied, &until);

    return is(&found.gtid, gtid) && strncmp(found.cause, cause, strlen(cause)) == 0;
}

static void test_a_quoted_row_blames_no_other_transaction(void)
{
    CU_ASSERT(
        blames("Slave SQL: later" FAILED("0-12-8") "Slave SQL: first" FAILED("0-12-7"), "0-12-7", "first"));
    CU_ASSERT(blames("Slave SQL: row ', Gtid 0-12-8, Internal MariaDB error code: 1'" FAILED("0-12-9"),
                     "0-12-9", "row"));
    CU_ASSERT(blames("Slave SQL: row '" FAILED("0-11-3") FAILED("0-12-6") FAILED("0-12-8")
                         FAILED("5-12-1") "'" FAILED("0-12-7"),
                     "0-12-7", "row"));
    CU_ASSERT(blames(WORKER("9") "later\n" WORKER("7") "first\n", UUID ":7", "first"));
    CU_ASSERT(blames(WORKER("9") "row '" WORKER("7") "'\n", UUID ":9", "row"));
    CU_ASSERT(blames("Query: '" WORKER("8") "'\n" WORKER("9") "row\n", UUID ":9", "row"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS ||
        !(suite = CU_add_suite("backup_mysql_restore", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_a_copy_holds_all_up_to_its_last_number) ||
        !CU_ADD_TEST(suite, test_the_jump_passes_every_end_and_holds_none) ||
        !CU_ADD_TEST(suite, test_a_quoted_row_blames_no_other_transaction) ||
        !CU_ADD_TEST(suite, test_settings_name_no_path) ||
        !CU_ADD_TEST(suite, test_only_the_same_series_restores))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
