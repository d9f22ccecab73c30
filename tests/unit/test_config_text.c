/* common/base/config_text: what people write into configuration files means what it plainly means, or is
 * explained with its line and a remedy. Read as the programs read it, through config_file_open. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/setting.h"

static char path[] = "/tmp/mha4rdb-test-text-XXXXXX";
static struct error err;

static enum error_code open_bytes(struct config_file *file, const char *bytes, size_t size)
{
    FILE *stream = fopen(path, "w");

    CU_ASSERT_FATAL(stream != NULL);
    CU_ASSERT_EQUAL(fwrite(bytes, 1, size, stream), size);
    fclose(stream);
    memset(&err, 0, sizeof err);
    return config_file_open(file, path, &err);
}

static void test_meant(void)
{
    static const struct {
        const char *text;
        long long first, last; /* of the list `a` */
    } cases[] = {
        {"a = (1, 2);", 1, 2},
        {"\xef\xbb\xbf# as Notepad saves it\r\na = (1, 2);\r\n", 1, 2},
        {"\xef\xbb\xbf"
         "a = (1, 2);",
         1, 2},
        {"a = (1, 2,);", 1, 2},
        {"a = (1, 2, /* the last */ # one\n);", 1, 2},
        {"a = (1, 2);;\nb = { c = 1;; };;", 1, 2},
        {"a = (10000000000, -5000000000);", 10000000000, -5000000000},
        {"a = (10000000000L, 2147483648);", 10000000000, 2147483648},
        {"a = (2147483647, -2147483648);", 2147483647, -2147483648LL},
        {"a = (0x7f, 0xffffffff);", 127, 4294967295},
        {"b = \"99999999999 ,) ;; # \\\" \"; # 99999999999 ,)\na = (1, 2); // ;;", 1, 2},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct config_file file;
        const config_setting_t *list;

        CU_ASSERT_EQUAL(open_bytes(&file, cases[i].text, strlen(cases[i].text)), ERR_OK);
        if (file.failed)
            printf("\n    %s: %s", cases[i].text, err.text);
        list = config_lookup(&file.config, "a");
        CU_ASSERT_PTR_NOT_NULL_FATAL(list);
        CU_ASSERT_EQUAL(config_setting_length(list), 2);
        CU_ASSERT_EQUAL(config_setting_get_int64_elem(list, 0), cases[i].first);
        CU_ASSERT_EQUAL(config_setting_get_int64_elem(list, 1), cases[i].last);
        config_file_close(&file);
    }
}

#define BYTES(text) text, sizeof text - 1

static void test_explained(void)
{
    static const struct {
        const char *text;
        size_t size;
        int line; /* 0: the whole file */
        const char *says;
    } cases[] = {
        {BYTES("\xff\xfe"
               "a\0=\0001\0"),
         0, "UTF-16"},
        {BYTES("\xfe\xff\0a\0=\0001"), 0, "iconv -f UTF-16 -t UTF-8"},
        {BYTES("a = 1;\nb = 2\0;\n"), 2, "a zero byte"},
        {BYTES("# old Mac\ra = 1;\rb = 2;\r"), 0, "CR alone"},
        {BYTES("a = 1;\nnode = 'db1';\n"), 2, "use plain double quotes: \"db1\""},
        {BYTES("a = 1;\nnode = \xe2\x80\x9c"
               "db1\xe2\x80\x9d;\n"),
         2, "use plain double quotes: \"db1\""},
        {BYTES("node = \xe2\x80\x9e"
               "db1;\n"),
         1, "use plain double quotes: \"db1\""},
        {BYTES("\nport\xc2\xa0= 5;\n"), 2, "invisible character"},
        {BYTES("a = \x1b[1m5\x1b[0m;\n"), 1, "invisible character"},
        {BYTES("```\na = 1;\n```\n"), 1, "``` is not followed by ="},
        {BYTES("a = 1;\nwait_ms = 2s;\n"), 2, "\"wait_ms\" is 2s; write a number without a unit"},
        {BYTES("size = 100MB\n"), 1, "\"size\" is 100MB; write a number without a unit"},
        {BYTES("tls = yes;\n"), 1, "\"tls\" is yes; write true or false: tls = true;"},
        {BYTES("tls = Off\n"), 1, "tls = false;"},
        {BYTES("kind = mariadb;\n"), 1, "mariadb needs double quotes; write \"mariadb\""},
        {BYTES("listen = 192.0.2.11:7420;\n"), 1, "write \"192.0.2.11:7420\""},
        {BYTES("socket = /run/mysqld/mysqld.sock;\n"), 1, "write \"/run/mysqld/mysqld.sock\""},
        {BYTES("a = ;\n"), 1, "\"a\" has no value; give it one, or remove it"},
        {BYTES("a =\nb = 2;\n"), 1, "\"a\" has no value"},
        {BYTES("a = 1;\nb = = 2;\n"), 2, "\"b\" has no value after its first ="},
        {BYTES("a = 1;\nport 5;\n"), 2, "port is not followed by ="},
        {BYTES("a = 1; to be changed\n"), 1,
         "to is not followed by =; write name = value; or make it a comment"},
        {BYTES("[database]\nport = 5;\n"), 1, "write a group: database = { ... };"},
        {BYTES("\"cluster\": \"shop\"\n"), 1, "without quotes around the name"},
        {BYTES("a = \"x;\nb = \"y\";\n"), 1, "no closing quote"},
        {BYTES("a = 1;\nb = \"y;\n"), 2, "no closing quote"},
        {BYTES("a = 1;\ndatabase = {\n  b = 1;\nvip = { c = 2; };\n"), 2, "\"database\" ends with };"},
        {BYTES("nodes = (\n  { a = 1; }\n  { a = 2; }\n);\n"), 3, "a comma belongs between"},
        {BYTES("nodes = (\n  { a = 1; };\n  { a = 2; }\n);\n"), 2, "instead of the semicolon"},
        {BYTES("nodes = (\n  { a = 1;\n);\n"), 3, "the { of line 2 is still open; close it with }"},
        {BYTES("a = 1;\n};\n"), 2, "} closes nothing"},
        {BYTES("a = 1;\na = 2;\n"), 2, "duplicate"},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct config_file file;
        char where[64];

        if (cases[i].line)
            snprintf(where, sizeof where, "%s:%d: ", path, cases[i].line);
        else
            snprintf(where, sizeof where, "%s: ", path);
        CU_ASSERT_EQUAL(open_bytes(&file, cases[i].text, cases[i].size), ERR_INVALID);
        if (strncmp(err.text, where, strlen(where)) != 0 || !strstr(err.text, cases[i].says))
            printf("\n    %s    got: %s", cases[i].text, err.text);
        CU_ASSERT_EQUAL(strncmp(err.text, where, strlen(where)), 0);
        CU_ASSERT_PTR_NOT_NULL(strstr(err.text, cases[i].says));
        config_file_close(&file);
    }
}

struct shown {
    char name[64], computed[8];
    unsigned wait_ms;
    bool tls;
};

#define AT(member) SETTING_FIELD(struct shown, member)
static const struct setting group_rows[] = {
    {"wait_ms", SETTING_NUMBER, AT(wait_ms), .fallback = 7, .min = 1, .max = 10},
    {"tls", SETTING_BOOL, AT(tls), .fallback = true},
    {0},
};

static void read_second(const struct setting_reading *at, const config_setting_t *element)
{
    if (config_setting_index(element) == 1)
        setting_read(at->file, element, &group_rows[0], &(struct shown){0});
}

/* A file that means what was taken, with the defaults marked. */
static void test_shown(void)
{
    static const struct setting rows[] = {
        {"name", SETTING_TEXT, AT(name), .flags = SETTING_REQUIRED},
        {"group", SETTING_GROUP, .rows = group_rows},
        {"computed", SETTING_TEXT, AT(computed)},
        {"absent", SETTING_GROUP, .rows = group_rows},
        {"list", SETTING_LIST, .each = read_second},
        {0},
    };
    char printed[1024] = "", expected[1024];
    FILE *out = fmemopen(printed, sizeof printed, "w");
    struct shown record = {.computed = "x"};
    struct config_file file;

    config_show(out);
    CU_ASSERT_EQUAL(
        open_bytes(&file, BYTES("group = { wait_ms = 5 }; name = \"a \\\"b\\\\\"; list = ({}, {})")), ERR_OK);
    settings_read(&file, config_root_setting(&file.config), rows, &record);
    config_file_close(&file);
    CU_ASSERT_EQUAL(open_bytes(&file, BYTES("name = 5")), ERR_OK); /* a file with a mistake is not shown */
    settings_read(&file, config_root_setting(&file.config), rows, &record);
    config_file_close(&file);
    config_show(NULL);
    fclose(out);
    snprintf(expected, sizeof expected,
             "# %s\n"
             "name = \"a \\\"b\\\\\";\n"
             "group = {\n"
             "    wait_ms = 5;\n"
             "    tls = true;                                         # default\n"
             "};\n"
             "computed = \"x\";                                         # default\n"
             "# absent is not there\n"
             "list = (\n"
             "    {\n"
             "    },\n"
             "    {\n"
             "        wait_ms = 7;                                    # default\n"
             "    }\n"
             ");\n",
             path);
    CU_ASSERT_STRING_EQUAL(printed, expected);
    if (strcmp(printed, expected) != 0)
        puts(printed);
}

/* libconfig 1.5 keeps a string that the file does not end; the programs end there anyway. */
const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void)
{
    return "leak:libconfig.so\n";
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
    suite = CU_add_suite("config_text", make_file, remove_file);
    CU_add_test(suite, "what is plain is taken", test_meant);
    CU_add_test(suite, "the rest is explained", test_explained);
    CU_add_test(suite, "the settings in force", test_shown);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
