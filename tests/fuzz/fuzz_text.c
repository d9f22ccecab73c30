/* Other people's text: names and errors from a server (common/base/quote.h, private.h, db/mysql/names.h).
 * fuzz: runs=60000 max_len=600
 *
 * A name that is spelt for a person can be printed, and does not end the command. Nothing of a private text is
 * left once it is hidden, and hiding never makes a text longer. */
#include <string.h>

#include "common/base/private.h"
#include "db/mysql/names.h"
#include "tests/fuzz/fuzz.h"

static void check_spelling(const char *name, enum quoting language)
{
    struct text out = {0};

    quote_add_pasted(&out, language, name);
    FUZZ_CHECK(quote_can_be_pasted(out.data) || strstr(out.data, QUOTE_UNPRINTABLE), "it can be printed");
    FUZZ_CHECK(!strstr(out.data, "   "), "it does not end the command");
    text_free(&out);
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
    names_decode_innodb(SPRINTF("%s", text));
    private_hide(marked);
    FUZZ_CHECK(marked[0] == '(' && strchr(marked, ')') == strchr(marked, '\0') - 1 &&
                   strstr(marked, "for admins"),
               "nothing private is left");
    private_hide(plain);
    FUZZ_CHECK(strlen(plain) <= strlen(text), "hiding makes nothing longer");
    return 0;
}
