/* common/base: the clock, errors, the log, CRC-32C. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "capture.h"
#include "common/base/clock.h"
#include "common/base/crc32c.h"
#include "common/base/error.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/secret.h"

static void test_clock(void)
{
    uint64_t first = clock_now_us(), second = clock_now_us();
    struct timespec boot;

    clock_gettime(CLOCK_BOOTTIME, &boot);
    CU_ASSERT(first <= second);
    CU_ASSERT(second <= (uint64_t)boot.tv_sec * 1000000u + (uint64_t)boot.tv_nsec / 1000u);
    CU_ASSERT((uint64_t)boot.tv_sec * 1000000u < first + 10000000u);
    CU_ASSERT_EQUAL(MS_TO_US(1500), 1500000u);
    CU_ASSERT_EQUAL(MS_TO_US(5000000u), 5000000000u); /* no 32-bit overflow */
}

static void test_errors(void)
{
    struct error err;
    char large[2 * ERROR_TEXT_BYTES];

    CU_ASSERT_EQUAL(error_set(&err, ERR_TIMEOUT, "%s after %d ms", "nothing", 30), ERR_TIMEOUT);
    CU_ASSERT_EQUAL(err.code, ERR_TIMEOUT);
    CU_ASSERT_STRING_EQUAL(err.text, "nothing after 30 ms");
    CU_ASSERT_EQUAL(error_prefix(&err, "node %s", "db1"), ERR_TIMEOUT);
    CU_ASSERT_STRING_EQUAL(err.text, "node db1: nothing after 30 ms");
    CU_ASSERT_EQUAL(error_set(NULL, ERR_IO, "nobody wants to know"), ERR_IO);

    memset(large, 'x', sizeof large - 1);
    large[sizeof large - 1] = '\0';
    CU_ASSERT_EQUAL(error_set(&err, ERR_INVALID, "%s", large), ERR_INVALID); /* cut, not overrun */
    CU_ASSERT_EQUAL(strlen(err.text), ERROR_TEXT_BYTES - 1);
    CU_ASSERT_EQUAL(error_prefix(&err, "%s", large), ERR_INVALID);
    CU_ASSERT_EQUAL(strlen(err.text), ERROR_TEXT_BYTES - 1);
    error_set(&err, ERR_INVALID, "%s", large);
    error_prefix(&err, "short");
    CU_ASSERT_EQUAL(strncmp(err.text, "short: xxx", 10), 0);
    CU_ASSERT_EQUAL(strlen(err.text), ERROR_TEXT_BYTES - 1);
}

static void hides(const char *text, bool cut, const char *shown)
{
    char line[256];

    snprintf(line, sizeof line, "%s", text);
    secret_hide(line, cut);
    CU_ASSERT_STRING_EQUAL(line, shown);
}

static void test_secrets(void)
{
    struct error err;
    char cut[ERROR_TEXT_BYTES + 8];

    secret_keep("a-long.password'with\\all");
    secret_keep("mha4rdb");
    secret_keep("ab"); /* of every word */
    hides("String 'a-long.password'with\\all' is too long", false, "String '***' is too long");
    hides("near 'a-long.password\\'with\\\\all', a-long.password'with\\all", false, "near '***', ***");
    hides("String 'a-long.password'w...' is too long", false, "String '***...' is too long");
    hides("mha4rdb-agent as \"mha4rdb\" in mha4rdb", false, "mha4rdb-agent as \"***\" in ***");
    hides("absent: a-long", false, "absent: a-long");
    hides("absent: a-long", true, "absent: ***");
    hides("", false, "");
    error_set(&err, ERR_REFUSED, "%s (%d)", "a-long.password'with\\all", 1470);
    CU_ASSERT_STRING_EQUAL(err.text, "*** (1470)");
    memset(cut, ' ', sizeof cut - 1);
    strcpy(cut + ERROR_TEXT_BYTES - 9, "a-long.password");
    error_set(&err, ERR_REFUSED, "%s", cut);
    CU_ASSERT_PTR_NULL(strstr(err.text, "a-long"));
}

/* RFC 3720, appendix B.4; and the check value that everybody gives. */
static void test_crc32c(void)
{
    static const uint8_t iscsi_read[48] = {0x01, 0xc0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,    0, 0, 0, 0,
                                           0x14, 0,    0, 0, 0, 0, 4, 0, 0, 0, 0, 0x14, 0, 0, 0, 0x18,
                                           0x28, 0,    0, 0, 0, 0, 0, 0, 2, 0, 0, 0,    0, 0, 0, 0};
    uint32_t (*const functions[])(uint32_t, const void *, size_t) = {crc32c, crc32c_portable};
    uint8_t bytes[32];

    for (unsigned f = 0; f < 2; f++) {
        uint32_t (*crc)(uint32_t, const void *, size_t) = functions[f];
        memset(bytes, 0, sizeof bytes);
        CU_ASSERT_EQUAL(crc(0, bytes, 32), 0x8a9136aau);
        memset(bytes, 0xff, sizeof bytes);
        CU_ASSERT_EQUAL(crc(0, bytes, 32), 0x62a8ab43u);
        for (unsigned i = 0; i < 32; i++)
            bytes[i] = (uint8_t)i;
        CU_ASSERT_EQUAL(crc(0, bytes, 32), 0x46dd794eu);
        for (unsigned i = 0; i < 32; i++)
            bytes[i] = (uint8_t)(31 - i);
        CU_ASSERT_EQUAL(crc(0, bytes, 32), 0x113fdb5cu);
        CU_ASSERT_EQUAL(crc(0, iscsi_read, sizeof iscsi_read), 0xd9963a56u);
        CU_ASSERT_EQUAL(crc(0, "123456789", 9), 0xe3069283u);
        CU_ASSERT_EQUAL(crc(0, "", 0), 0);
        CU_ASSERT_EQUAL(crc(crc(0, "1234", 4), "56789", 5), 0xe3069283u); /* goes on */
    }
}

/* Both ways give the same for every length and alignment around a word. */
static void test_crc32c_agrees(void)
{
    uint8_t bytes[96];

    for (unsigned i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i * 131 + 17);
    for (size_t from = 0; from < 9; from++)
        for (size_t size = 0; size < 80; size++)
            CU_ASSERT_EQUAL(crc32c(123, bytes + from, size), crc32c_portable(123, bytes + from, size));
}

static void log_some(void)
{
    log_error("%s %d", "bad", 1);
    log_warning("odd");
    log_notice("seen");
    log_info("said");
    log_debug("whispered");
}

static void log_control_characters(void)
{
    log_error("two\nlines\x1b[31m\tand\r colours");
}

static void log_a_lot(void)
{
    char large[5000];

    memset(large, 'y', sizeof large - 1);
    large[sizeof large - 1] = '\0';
    log_error("%s", large);
    log_error("next");
}

static void test_log(void)
{
    const char *text;

    unsetenv("JOURNAL_STREAM");
    log_open("test_base", LOG_LEVEL_NOTICE);
    text = capture(log_some);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, " error: bad 1\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, " warning: odd\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, " notice: seen\n"));
    CU_ASSERT_PTR_NULL(strstr(text, "said"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "Z test_base["));
    CU_ASSERT_EQUAL(text[4], '-'); /* 2026-... */
    log_set_level(LOG_LEVEL_DEBUG);
    CU_ASSERT_PTR_NOT_NULL(strstr(capture(log_some), " debug: whispered\n"));

    setenv("JOURNAL_STREAM", "8:1", 1);
    log_open("test_base", LOG_LEVEL_INFO);
    CU_ASSERT_STRING_EQUAL(capture(log_some), "<3>bad 1\n<4>odd\n<5>seen\n<6>said\n");
    /* one event is one line, whatever a peer put into it */
    CU_ASSERT_STRING_EQUAL(capture(log_control_characters), "<3>two lines [31m and  colours\n");
    text = capture(log_a_lot);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "y\n<3>next\n"));
    CU_ASSERT(strlen(text) > 2000 && strlen(text) < 2100);
    unsetenv("JOURNAL_STREAM");
}

static void test_log_levels(void)
{
    enum log_level level = LOG_LEVEL_INFO;

    CU_ASSERT_TRUE(log_level_parse("error", &level));
    CU_ASSERT_EQUAL(level, LOG_LEVEL_ERROR);
    CU_ASSERT_TRUE(log_level_parse("debug", &level));
    CU_ASSERT_EQUAL(level, LOG_LEVEL_DEBUG);
    CU_ASSERT_FALSE(log_level_parse("loud", &level));
    CU_ASSERT_FALSE(log_level_parse("", &level));
    CU_ASSERT_EQUAL(level, LOG_LEVEL_DEBUG);
}

static void test_writing_strings(void)
{
    char text[8] = "a\t\x7f\xc3\xa9";

    CU_ASSERT_STRING_EQUAL(SPRINTF("%s/%s", SPRINTF("%d", 1), SPRINTF("%d", 2)), "1/2");
    CU_ASSERT_EQUAL(strlen(SPRINTF("%9999s", "")), SPRINTF_BYTES - 1);
    text_make_printable(text, '?');
    CU_ASSERT_STRING_EQUAL(text, "a??\xc3\xa9");
    text_to_hex(text, "\x0a\xf1", 2);
    CU_ASSERT_STRING_EQUAL(text, "0af1");
    CU_ASSERT_FALSE(text_refuse(text, sizeof text, "not %s", "today"));
    CU_ASSERT_STRING_EQUAL(text, "not tod");
}

static void test_reading_strings(void)
{
    static const char lines[] = "ports=1\n\nport=22\nport=3\nlast=";
    char value[8] = "none";
    uint64_t number;

    CU_ASSERT_STRING_EQUAL(text_after("ab", "a"), "b");
    CU_ASSERT(!text_after("a", "ab") && !text_after(NULL, ""));
    CU_ASSERT(text_has_any("abc", (const char *[]){"x", "b", NULL}));
    CU_ASSERT_FALSE(text_has_any("abc", (const char *[]){"x", NULL}));
    CU_ASSERT(text_has_word("ab", "ab") && text_has_word(" a,b, c ", "b") && text_has_word("a,\tbc", "bc"));
    CU_ASSERT(!text_has_word("abc cab", "ab") && !text_has_word("a b", "a b") && !text_has_word(" a ", ""));
    CU_ASSERT_FALSE(text_has_word(NULL, "a"));
    CU_ASSERT(!text_find_value(lines, "ort", '=', value, sizeof value) && strcmp(value, "none") == 0);
    CU_ASSERT(text_find_value(lines, "port", '=', value, sizeof value) && strcmp(value, "22") == 0);
    CU_ASSERT(text_find_value(lines, "last", '=', value, sizeof value) && !value[0]);
    CU_ASSERT(text_parse_number("010", 10, &number) && number == 10);
    for (const char *const *bad = (const char *[]){"", "11", "-1", "+1", " 1", "1x", NULL}; *bad; bad++)
        CU_ASSERT_FALSE(text_parse_number(*bad, 10, &number));
    CU_ASSERT_FALSE(text_parse_number("18446744073709551616", UINT64_MAX, &number));
    CU_ASSERT(file_read_small("/proc/self/status", value, 6) && strcmp(value, "Name:") == 0);
    CU_ASSERT(!file_read_small("/proc/self/none", value, sizeof value) && !value[0]);
}

int main(void)
{
    unsigned failures;
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("base", NULL, NULL);
    CU_add_test(suite, "the clock", test_clock);
    CU_add_test(suite, "errors", test_errors);
    CU_add_test(suite, "secrets are hidden", test_secrets);
    CU_add_test(suite, "CRC-32C: the RFC's vectors", test_crc32c);
    CU_add_test(suite, "CRC-32C: both ways agree", test_crc32c_agrees);
    CU_add_test(suite, "the log", test_log);
    CU_add_test(suite, "levels by name", test_log_levels);
    CU_add_test(suite, "writing strings", test_writing_strings);
    CU_add_test(suite, "reading strings", test_reading_strings);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
