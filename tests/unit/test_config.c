/* common/base/config and setting: every mistake in a file is named with its line and its remedy; the first one
 * sticks. */
#include <CUnit/Basic.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/setting.h"

static char path[] = "/tmp/mha4rdb-test-config-XXXXXX";
static struct error err;

static enum error_code open_text(struct config_file *file, const char *text)
{
    FILE *stream = fopen(path, "w");

    CU_ASSERT_FATAL(stream != NULL);
    fputs(text, stream);
    fclose(stream);
    memset(&err, 0, sizeof err);
    return config_file_open(file, path, &err);
}

/* The error names this line and says this. */
static void assert_problem(const struct config_file *file, int line, const char *says)
{
    char where[128];

    snprintf(where, sizeof where, "%s:%d: ", path, line);
    CU_ASSERT_TRUE(file->failed);
    CU_ASSERT_EQUAL(err.code, ERR_INVALID);
    if (strncmp(err.text, where, strlen(where)) != 0 || !strstr(err.text, says))
        printf("\n    got: %s", err.text);
    CU_ASSERT_EQUAL(strncmp(err.text, where, strlen(where)), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, says));
}

static void test_files(void)
{
    struct config_file file;

    memset(&err, 0, sizeof err);
    CU_ASSERT_EQUAL(config_file_open(&file, "/nonexistent/agent.conf", &err), ERR_IO);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "/nonexistent/agent.conf"));
    config_file_close(&file);
    CU_ASSERT_EQUAL(open_text(&file, "a = 1;\nb = = 2;\n"), ERR_INVALID);
    assert_problem(&file, 2, "syntax");
    config_file_close(&file);
    CU_ASSERT_EQUAL(config_file_open(&file, "/tmp", &err), ERR_IO); /* a directory */
    config_file_close(&file);
    CU_ASSERT_EQUAL(open_text(&file, "a = 1;\n \t@include \"/\"\n"), ERR_INVALID); /* libconfig would exit */
    assert_problem(&file, 2, "@include");
    config_file_close(&file);
    CU_ASSERT_EQUAL(open_text(&file, "a = \"\n@\"; b = \"@include\";\n"), ERR_OK);
    config_file_close(&file);
    CU_ASSERT_EQUAL(open_text(&file, ""), ERR_OK);
    config_file_close(&file);
}

struct record {
    char name[8], other[16];
    int64_t count;
    uint64_t big, wait_us;
    unsigned number;
    bool on, off, inverse, second;
    unsigned elements;
    struct inner {
        unsigned size;
    } given, absent, implied;
};

#define AT(member) SETTING_FIELD(struct record, member)
#define REQUIRED .flags = SETTING_REQUIRED

static const struct setting inner_rows[] = {
    {"size", SETTING_NUMBER, SETTING_FIELD(struct inner, size), .fallback = 4, .max = 9,
     .differs = "it does"},
    {0},
};

static void count_element(const struct setting_reading *at, const config_setting_t *element)
{
    ((struct record *)at->record)->elements += (unsigned)config_setting_get_int(element);
}

static bool is_off(const void *record)
{
    return ((const struct record *)record)->off;
}

static const struct setting good_rows[] = {
    {"name", SETTING_TEXT, AT(name), REQUIRED, .differs = "it does"},
    {"other", SETTING_TEXT, AT(other), .text = "else"},
    {"count", SETTING_NUMBER, AT(count), REQUIRED, .min = -5, .max = 5},
    {"big", SETTING_NUMBER, AT(big), REQUIRED, .max = 10000000000},
    {"wait_ms", SETTING_NUMBER, AT(wait_us), .unit = 1000, .fallback = 12, .max = 100, .differs = "it does"},
    {"number", SETTING_NUMBER, AT(number), .fallback = 1, .max = 100},
    {"on", SETTING_BOOL, AT(on), .applies = is_off, .differs = "it does"},
    {"off", SETTING_BOOL, AT(off)},
    {"inverse", SETTING_BOOL, AT(inverse), .fallback = true, .flags = SETTING_NEGATED, .differs = "it does"},
    {"which", SETTING_CHOICE, AT(second), .words = {"first", "second"}, .differs = "it does"},
    {"group", SETTING_GROUP, AT(given), REQUIRED, .rows = inner_rows},
    {"absent", SETTING_GROUP, AT(absent), .rows = inner_rows},
    {"implied", SETTING_GROUP, AT(implied), .flags = SETTING_IMPLIED, .rows = inner_rows},
    {"list", SETTING_LIST, REQUIRED, .each = count_element},
    {"no_list", SETTING_LIST, .each = count_element},
    {0},
};

static void read_good(struct record *out)
{
    struct config_file file;

    CU_ASSERT_EQUAL(open_text(&file, "name = \"db1\";\ncount = -3;\nbig = 5000000000L;\non = true;\n"
                                     "which = \"second\";\ngroup = { size = 0; };\nlist = ( 1, 2 );\n"),
                    ERR_OK);
    settings_read(&file, config_root_setting(&file.config), good_rows, out);
    CU_ASSERT_EQUAL(config_file_close(&file), ERR_OK);
}

static void test_good(void)
{
    struct record record = {.number = 77};

    read_good(&record);
    CU_ASSERT_STRING_EQUAL(record.name, "db1");
    CU_ASSERT_STRING_EQUAL(record.other, "else");
    CU_ASSERT_EQUAL(record.count, -3);
    CU_ASSERT_EQUAL(record.big, 5000000000);
    CU_ASSERT_EQUAL(record.wait_us, 12000);
    CU_ASSERT_EQUAL(record.number, 77); /* what the field held is its default */
    CU_ASSERT_TRUE(record.on && record.second);
    CU_ASSERT_FALSE(record.off || record.inverse);
    CU_ASSERT(record.given.size == 0 && record.absent.size == 0 && record.implied.size == 4);
    CU_ASSERT_EQUAL(record.elements, 3);
}

static void test_walking(void)
{
    struct setting_entry size = settings_find(good_rows, "implied.size"),
                         wait = settings_find(good_rows, "wait_ms");
    struct record record = {0};
    struct text text = {0};

    read_good(&record);
    CU_ASSERT_EQUAL(setting_get(&size, &record), 4);
    setting_set(&size, &record, 7);
    setting_set(&wait, &record, 30);
    CU_ASSERT(record.implied.size == 7 && record.wait_us == 30000);
    settings_describe(good_rows, &record, &text); /* "on" does not apply */
    CU_ASSERT_STRING_EQUAL(
        text.data, "name=\"db1\"\nwait_ms=30\ninverse=true\nwhich=\"second\"\nsize=0\nsize=0\nsize=7\n");
    text_free(&text);
}

enum ask { ASK_STRING, ASK_INT, ASK_BOOL, ASK_GROUP, ASK_LIST };

static void test_mistakes(void)
{
    static const struct setting asked[] = {
        [ASK_STRING] = {"key", SETTING_TEXT, AT(name), REQUIRED},
        [ASK_INT] = {"key", SETTING_NUMBER, AT(number), REQUIRED, .min = 1, .max = 10},
        [ASK_BOOL] = {"key", SETTING_BOOL, AT(on)},
        [ASK_GROUP] = {"key", SETTING_GROUP, AT(given), REQUIRED, .rows = inner_rows},
        [ASK_LIST] = {"key", SETTING_LIST, REQUIRED, .each = count_element},
    };
    static const struct {
        const char *text;
        enum ask ask;
        int line;
        const char *says;
    } cases[] = {
        {"a = 1;\nkey = 5;", ASK_STRING, 2, "must be a string; write key = \"...\""},
        {"a = 1;\nkey = \"\";", ASK_STRING, 2, "\"key\" is empty"},
        {"\n\nkey = \"12345678\";", ASK_STRING, 3, "longer than 7 characters"},
        {"key = \"5\";", ASK_INT, 1, "whole number from 1 to 10"},
        {"key = 2.5;", ASK_INT, 1, "whole number from 1 to 10"},
        {"key = 0;", ASK_INT, 1, "\"key\" is 0; it must be from 1 to 10"},
        {"key = 11;", ASK_INT, 1, "\"key\" is 11"},
        {"key = 4294967301L;", ASK_INT, 1, "\"key\" is 4294967301"}, /* not 5 by wrapping */
        {"key = 1;", ASK_BOOL, 1, "true or false"},
        {"key = 1;", ASK_GROUP, 1, "must be a group; write key = { ... };"},
        {"key = ( );", ASK_GROUP, 1, "must be a group"},
        {"key = { };", ASK_LIST, 1, "must be a list; write key = ( { ... }, { ... } );"},
        {"a = 1;\nkey = 2;\nkeyy = 3;", ASK_INT, 3,
         "\"keyy\" is not a known setting; remove it or correct its spelling"},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct config_file file;
        const struct setting rows[] = {{"a", SETTING_NUMBER, AT(big), .max = 1}, asked[cases[i].ask], {0}};
        struct record record = {0};

        CU_ASSERT_EQUAL_FATAL(open_text(&file, cases[i].text), ERR_OK);
        settings_read(&file, config_root_setting(&file.config), rows, &record);
        config_file_close(&file);
        assert_problem(&file, cases[i].line, cases[i].says);
    }
}

static void test_missing(void)
{
    static const struct setting rows[] = {
        {"socket", SETTING_TEXT, AT(name), REQUIRED},
        {"port", SETTING_NUMBER, AT(number), REQUIRED, .min = 1, .max = 10},
        {0},
    };
    struct config_file file;
    struct record record = {.name = "same", .number = 3};

    CU_ASSERT_EQUAL_FATAL(open_text(&file, "a = 1;\ndatabase = {\n  port = 2;\n};\n"), ERR_OK);
    settings_read(&file, config_lookup(&file.config, "database"), rows, &record);
    assert_problem(&file, 2, "\"socket\" is missing in \"database\"; add it");
    /* the first problem sticks, and nothing is touched after it */
    config_fail(&file, NULL, "another");
    assert_problem(&file, 2, "\"socket\" is missing");
    CU_ASSERT_STRING_EQUAL(record.name, "same");
    CU_ASSERT_EQUAL(record.number, 3);
    config_file_close(&file);

    CU_ASSERT_EQUAL_FATAL(open_text(&file, "a = 1;\n"), ERR_OK);
    setting_read(&file, config_root_setting(&file.config), &rows[1], &record);
    CU_ASSERT_TRUE(file.failed);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, path));
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "\"port\" is missing; add it"));
    config_file_close(&file);
}

/* What a reader found itself, at a setting and at the file. */
static void test_own_problems(void)
{
    struct config_file file;

    CU_ASSERT_EQUAL_FATAL(open_text(&file, "\nname = \"x\";\n"), ERR_OK);
    config_fail(&file, config_lookup(&file.config, "name"), "\"%s\" is no node; name one of nodes", "x");
    assert_problem(&file, 2, "\"x\" is no node; name one of nodes");
    config_file_close(&file);
    CU_ASSERT_EQUAL_FATAL(open_text(&file, "name = \"x\";\n"), ERR_OK);
    config_fail(&file, NULL, "too few nodes");
    CU_ASSERT_EQUAL(strncmp(err.text, path, strlen(path)), 0);
    CU_ASSERT_STRING_EQUAL(err.text + strlen(path), ": too few nodes");
    config_file_close(&file);
}

static void test_addresses(void)
{
    static const struct {
        const char *text, *host;
        unsigned port;
    } good[] = {
        {"192.0.2.1:7400", "192.0.2.1", 7400},
        {"[2001:db8::1]:1", "2001:db8::1", 1},
        {"db1.example:65535", "db1.example", 65535},
        {"[::]:0", "::", 0},
    };
    static const char *const bad[] = {
        "",
        "db1",
        "db1:",
        ":7400",
        "2001:db8::1:7400",
        "[2001:db8::1]7400",
        "[]:1",
        "db1:65536",
        "db1:-1",
        "db1: 1",
        "db1:1x",
        "[::1:5",
        "::1]:5",
        "db1:+5",
        "[::1",
        "db1:99999999999999999999",
    };
    char host[32];
    unsigned port;

    for (unsigned i = 0; i < sizeof good / sizeof good[0]; i++) {
        CU_ASSERT_TRUE(config_parse_address(good[i].text, host, sizeof host, &port));
        CU_ASSERT_STRING_EQUAL(host, good[i].host);
        CU_ASSERT_EQUAL(port, good[i].port);
    }
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        if (config_parse_address(bad[i], host, sizeof host, &port))
            printf("\n    taken: %s", bad[i]);
        CU_ASSERT_FALSE(config_parse_address(bad[i], host, sizeof host, &port));
    }
    CU_ASSERT_TRUE(config_parse_address("1234567:1", host, 8, &port));
    CU_ASSERT_FALSE(config_parse_address("12345678:1", host, 8, &port));
}

static int make_file(void)
{
    int fd = mkstemp(path);

    return fd < 0 ? 1 : close(fd);
}

static int remove_file(void)
{
    return unlink(path);
}

int main(void)
{
    unsigned failures;
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("config", make_file, remove_file);
    CU_add_test(suite, "files that cannot be read", test_files);
    CU_add_test(suite, "a good file", test_good);
    CU_add_test(suite, "walking a table", test_walking);
    CU_add_test(suite, "every mistake names its line and remedy", test_mistakes);
    CU_add_test(suite, "missing settings", test_missing);
    CU_add_test(suite, "problems that a reader finds", test_own_problems);
    CU_add_test(suite, "addresses", test_addresses);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
