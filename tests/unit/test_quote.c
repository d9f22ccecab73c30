/* Quoting, the names in a server's lists, and what a finding makes of them. */
#include "common/base/quote.h"
#include "common/status/finding.h"
#include "db/mysql/names.h"
#include "db/needs.h"
#include "tests/unit/gate_fixture.h"

#define SAME CU_ASSERT_STRING_EQUAL
#define ODD "a`'\"\\%_$"

static void test_for_programs(void)
{
    SAME(QUOTED(MYSQL_NAME, ODD "\n"), "`a``'\"\\%_$\n`");
    SAME(QUOTED(MYSQL_ACCOUNT, "o'x"), "'o''x'");
    SAME(QUOTED(MYSQL_ACCOUNT, ODD), "`a``'\"\\%_$`");
    SAME(QUOTED(MYSQL_GRANTED, ODD), "`a``'\"\\\\\\%\\_$`");
    SAME(QUOTED(MYSQL_STRING, ODD "\n"), "'a`''\"\\\\%_$\\n'");
    SAME(QUOTED(MYSQL_OPTION, ODD "\r\n"), "\"a`'\\\"\\\\%_$\\r\\n\"");
    SAME(QUOTED(PG_NAME, ODD), "\"a`'\"\"\\%_$\"");
    SAME(QUOTED(PG_STRING, "o'x"), "'o''x'");
    SAME(QUOTED(PG_STRING, ODD "\n"), "E'a`''\"\\\\%_$\\n'");
    SAME(QUOTED(PG_SETTING, ODD "\n"), "'a`''\"\\\\%_$\\n'");
    SAME(QUOTED(PG_HBA, "all\""), "\"all\"\"\"");
    SAME(QUOTED(SHELL, "/a/b-c.d"), "/a/b-c.d");
    SAME(QUOTED(SHELL, ""), "''");
    SAME(QUOTED(SHELL, ODD), "'a`'\\''\"\\%_$'");
    SAME(QUOTED(CONFIG, ODD "\n"), "\"a`'\\\"\\\\%_$\\n\"");
    SAME(QUOTED(UNIT, ODD), "\"a`'\\\"\\\\%%_$\"");
    SAME(QUOTED(URL, "a-b.c_ /?%ü"), "a-b.c_%20%2F%3F%25%C3%BC");
    SAME(QUOTED(URL, ""), "");
    SAME(QUOTED(ENVIRONMENT, ODD), "\"a\\`'\\\"\\\\%_\\$\"");
}

static void test_for_people(void)
{
    SAME(PASTED(MYSQL_NAME, "é  `"), "`é  ```");
    SAME(PASTED(MYSQL_NAME, "a\n`"), "(unprintable:a%0A%60)");
    SAME(PASTED(MYSQL_NAME, "a   (b"), "(unprintable:a%20%20%20%28b)");
    SAME(PASTED(MYSQL_NAME, "a\xe2\x80\xae"), "(unprintable:a%E2%80%AE)");
    SAME(PASTED(MYSQL_NAME, "<private>"), "(unprintable:%3Cprivate%3E)");
    SAME(PASTED(MYSQL_STRING, "a\\"), "(unprintable:a%5C)");
    SAME(PASTED(SHELL, "a\x1b"), "(unprintable:a%1B)");
    SAME(PASTED(PG_HBA, "a\n"), "(unprintable:a%0A)");
    SAME(PASTED(PG_NAME, "é\n\"\\    x"), "U&\"é\\000A\"\"\\005C\\0020\\0020  x\"");
    SAME(PASTED(PG_STRING, "\t'\\"), "E'\\u0009''\\u005C'");
    SAME(PASTED(PG_NAME, "a\xe9"), "(unprintable:a%E9)");
}

static void test_nothing_is_cut(void)
{
    char name[QUOTE_BYTES] = "";

    memset(name, 'x', QUOTE_BYTES - 3);
    CU_ASSERT_EQUAL(strlen(QUOTED(MYSQL_NAME, name)), QUOTE_BYTES - 1);
    name[0] = '`';
    CU_ASSERT_FALSE(quote_can_be_pasted(QUOTED(MYSQL_NAME, name)));
}

static void test_names_that_postgresql_has_quoted(void)
{
    struct text out = {0};

    quote_respell_pg_names(&out,
                           "SELECT f('\"', \"a   \"\"'\");   (in the primary's \"b\n\", or the other's)");
    SAME(out.data,
         "SELECT f('\"', U&\"a\\0020  \"\"'\");   (in the primary's U&\"b\\000A\", or the other's)");
    text_free(&out);
}

static void test_lists_of_mysql(void)
{
    char name[] = "a@0060b@00400060@20ac@00a7.con@@@", letters[] = "@0p@002d@0P@7P@g0@@a@A@@@@",
         none[] = "@5g@002d@0";

    SAME(PASTED_GRANTEE("'app'@'%'"), "'app'@'%'");
    SAME(PASTED_GRANTEE("'a'@'b; --'@'h'"), "'a''@''b; --'@'h'");
    SAME(PASTED_GRANTEE("'role'@''"), "'role'");
    SAME(PASTED_GRANTEE("''@'localhost'"), "''@'localhost'");
    SAME(QUOTED_ACCOUNT(names_read_definer("a@b\\@h")), "`a@b\\`@'h'");
    CU_ASSERT_TRUE(names_decode_innodb(name));
    SAME(name, "a`b@0060€§.con");
    CU_ASSERT_TRUE(names_decode_innodb(letters));
    SAME(letters, "é-ÉΩаⓐＡ");
    CU_ASSERT_FALSE(names_decode_innodb(none));
    SAME(none, "@5g-@0");
}

static void test_findings(void)
{
    const char *const remedies[] = {"DROP TABLE `a\nb`;", "DO 1; DROP TABLE (unprintable:a%0Ab);"};
    struct findings found = {0};

    for (size_t i = 0; i < 2; i++) {
        finding_add(&found, FOUND(FINDING_TABLES_WITHOUT_KEY), remedies[i], "%s", "a\nb");
        SAME(found.items[i]->problem, "a b");
        CU_ASSERT_PTR_NOT_NULL(text_after(found.items[i]->remedy, "(not shown"));
    }
    findings_free(&found);
}

static void test_needs(void)
{
    const char *name = SPRINTF("%600s", "x");
    struct text list = {0};
    struct needs needs;

    needs_add(&list, NEED("event", .name = name, .remedy = name));
    needs_add(&list, NEED("event", .name = "b", .remedy = "DROP EVENT `a\tb`;"));
    CU_ASSERT_FATAL(needs_read(&needs, list.data) && needs_find(&needs, "event", name));
    SAME(needs.items[0].remedy, name);
    CU_ASSERT_FALSE(quote_can_be_pasted(needs.items[1].remedy));
    needs_free(&needs);
    text_free(&list);
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_for_programs);
    CU_ADD_TEST(suite, test_for_people);
    CU_ADD_TEST(suite, test_nothing_is_cut);
    CU_ADD_TEST(suite, test_names_that_postgresql_has_quoted);
    CU_ADD_TEST(suite, test_lists_of_mysql);
    CU_ADD_TEST(suite, test_findings);
    CU_ADD_TEST(suite, test_needs);
}

int main(void)
{
    return run_tests("quoting", add);
}
