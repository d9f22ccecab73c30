/* Other people's text: names and errors from a server (common/base/quote.h, private.h, db/mysql/names.h),
 * what an applier and a failed replay say, os-release, and the requests that root's systemctl gets.
 * fuzz: runs=60000 max_len=600
 *
 * A name that is spelt for a person can be printed, and does not end the command. Nothing of a private text is
 * left once it is hidden, and hiding never makes a text longer. */
#include <string.h>

#include "agent/systemctl/request.h"
#include "backup/mysql/stop.h"
#include "common/base/distribution.h"
#include "common/base/private.h"
#include "db/mysql/names.h"
#include "db/mysql/sql_replica.c"
#include "tests/fuzz/fuzz.h"

static void check_spelling(const char *name, enum quoting language)
{
    struct text out = {0};

    quote_add_pasted(&out, language, name);
    FUZZ_CHECK(quote_can_be_pasted(out.data) || strstr(out.data, QUOTE_UNPRINTABLE), "it can be printed");
    FUZZ_CHECK(!strstr(out.data, "   "), "it does not end the command");
    text_free(&out);
}

static void check_errors(const char *text)
{
    static struct replica_status status;
    static const struct position nothing;
    static struct position until;
    static struct stop_failure first;

    for (int mariadb = 0; mariadb <= 1; mariadb++) {
        position_parse(mariadb ? "0-11-99999" : "bca285f8-053c-11f2-891f-02770000000c:1-99999", &until);
        first = stop_find(text, mariadb, &nothing, &until);
        FUZZ_CHECK(!first.gtid.count || first.length <= strlen(first.cause), "a cause lies in the log");
    }
    snprintf(status.applier_error, sizeof status.applier_error, "%s", text);
    word_applier_error(&status, "binlog.000001", 4);
    FUZZ_CHECK(!strpbrk(status.applier_error, "\n\r\033"), "an applier's error is one line");
}

static void check_request(const char *line)
{
    struct systemctl_request request;

    if (systemctl_read_request(line, &request))
        FUZZ_CHECK(request.verb && request.unit[0] != '-' && !strpbrk(request.unit, "*?[/ \n") &&
                       text_ends_with(request.unit, ".service"),
                   "a request names one service");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = SPRINTF("%.*s", (int)size, size ? (const char *)data : "");
    char *marked = SPRINTF("%s", PRIVATE(SPRINTF("%.200s\xc2\xa7", text))), *plain = SPRINTF("%s", text);
    struct text remedy = {0};

    for (enum quoting language = QUOTE_MYSQL_NAME; language <= QUOTE_ENVIRONMENT; language++)
        check_spelling(text, language);
    quote_respell_pg_names(&remedy, text);
    text_free(&remedy);
    PASTED_GRANTEE(text);
    names_read_definer(text);
    check_errors(text);
    check_request(text);
    check_request(SPRINTF("kill %s", text));
    distribution_read(text);
    names_decode_innodb(SPRINTF("%s", text));
    private_hide(marked);
    FUZZ_CHECK(marked[0] == '(' && strchr(marked, ')') == strchr(marked, '\0') - 1 &&
                   strstr(marked, "for admins"),
               "nothing private is left");
    private_hide(plain);
    FUZZ_CHECK(strlen(plain) <= strlen(text), "hiding makes nothing longer");
    return 0;
}
