/* The pure parts of a restore of one table: names, and MySQL's definitions. */
#include <CUnit/Basic.h>
#include <string.h>

#include "backup/mysql/definition.h"
#include "backup/restore/table_name.h"

static const struct table_naming mysqld = {QUOTE_MYSQL_NAME, false, 64, 54, "mysql mha4rdb", NULL};
static const struct table_naming postgresql = {QUOTE_PG_NAME, true, 63, 63, "template1", "mha4rdb"};
static struct error err;

static struct name_list list_of(const char *const *names)
{
    struct name_list list = {0};

    while (*names)
        name_list_add(&list, *names++);
    return list;
}
#define LIST(...) list_of((const char *const[]){__VA_ARGS__, NULL})

static void test_typed_names(void)
{
    static const char *const malformed[] = {"",     "item",   "a.",   ".b",   "a.b.c",
                                            "a.`b", "a.`b`c", "a.``", "a.b ", "a.😀"};
    struct table_wish wish;

    CU_ASSERT_EQUAL(table_name_read(&mysqld, "`a.``b`.\"C \"\"d\"", NULL, "`a.``b`.New", &wish, &err),
                    ERR_OK);
    CU_ASSERT_STRING_EQUAL(wish.exact.database, "a.`b");
    CU_ASSERT_STRING_EQUAL(wish.folded.table, "C \"d");
    CU_ASSERT_STRING_EQUAL(wish.as, "New");
    CU_ASSERT_STRING_EQUAL(table_name_show(&mysqld, &wish.exact).text, "`a.``b`.`C \"d`");
    CU_ASSERT_EQUAL(table_name_read(&mysqld, NULL, "a.b", NULL, &wish, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(wish.exact.database, "a.b");
    for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++)
        CU_ASSERT_EQUAL(table_name_read(&mysqld, malformed[i], NULL, NULL, &wish, &err), ERR_INVALID);
    CU_ASSERT_EQUAL(table_name_read(&mysqld, SPRINTF("a.ü%063d", 0), NULL, NULL, &wish, &err), ERR_OK);
    CU_ASSERT_EQUAL(table_name_read(&postgresql, SPRINTF("a.ü%062d", 0), NULL, NULL, &wish, &err),
                    ERR_INVALID);
    CU_ASSERT_EQUAL(table_name_read(&mysqld, SPRINTF("a.%0999d", 0), NULL, NULL, &wish, &err), ERR_INVALID);
    CU_ASSERT_EQUAL(table_name_read(&mysqld, "a.b", NULL, "other.b", &wish, &err), ERR_INVALID);
    CU_ASSERT_EQUAL(table_name_read(&mysqld, "mysql.user", NULL, NULL, &wish, &err), ERR_REFUSED);
    CU_ASSERT_EQUAL(table_name_read(&mysqld, NULL, "a", "mysql", &wish, &err), ERR_REFUSED);
    CU_ASSERT_EQUAL(table_name_read(&mysqld, "a.b", NULL, TABLE_WORK_PREFIX "1", &wish, &err), ERR_REFUSED);
    CU_ASSERT_EQUAL(table_name_read(&postgresql, "a.PG_catalog.b", NULL, NULL, &wish, &err), ERR_REFUSED);
}

static bool finds_as(const char *typed, const char *expected)
{
    struct name_list catalogue =
        LIST("shop", "old", "item", "shop", "public", "item", "shop", "public", "Item", "shop", "a", "twin",
             "shop", "b", "twin", "postgres", "app", "user", "postgres", "mha4rdb", "epoch");
    struct table_wish wish;
    struct table_name found;
    enum error_code code = table_name_read(&postgresql, typed, NULL, NULL, &wish, &err);

    if (code == ERR_OK)
        code = table_name_find(&postgresql, &wish, &catalogue, &found, &err);
    name_list_free(&catalogue);
    return code == ERR_OK ? strcmp(table_name_show(&postgresql, &found).text, expected) == 0
                          : strstr(err.text, expected) != NULL;
}

static void test_finding(void)
{
    CU_ASSERT(finds_as("shop.item", "shop.public.item"));
    CU_ASSERT(finds_as("shop.Item", "shop.public.\"Item\""));
    CU_ASSERT(finds_as("SHOP.OLD.ITEM", "shop.old.item"));
    CU_ASSERT(finds_as("app.user", "postgres.app.user"));
    CU_ASSERT(finds_as("shop.\"ITEM\"", "there is no table shop.\"ITEM\""));
    CU_ASSERT(finds_as("shop.twin", "both shop.a.twin and shop.b.twin fit"));
    CU_ASSERT(finds_as("app.usr", "the most similar are postgres.app.user, "));
    CU_ASSERT(finds_as("postgres.epoch", "there is no table") && !strstr(err.text, "mha4rdb.epoch"));
}

static void test_derived_names(void)
{
    struct name_list taken = LIST("item_restored", "ITEM_restored2");
    char name[TABLE_NAME_BYTES];

    table_name_derive(&mysqld, "item", "restored", &taken, name);
    CU_ASSERT_STRING_EQUAL(name, "item_restored3");
    table_name_derive(&postgresql, SPRINTF("%053düü", 0), "restored", &taken, name);
    CU_ASSERT_STRING_EQUAL(name, SPRINTF("%053d_restored", 0));
    name_list_free(&taken);
}

static void test_a_table_is_taken_apart(void)
{
    struct name_list items = {0};
    struct definition_key key;
    struct text text = {0};
    const char *options = definition_split(
        "CREATE TABLE `a(``b` (\n  `c,\\` enum('d,)','it''s','\\\\') DEFAULT NULL,\n"
        "  CONSTRAINT `k``1` FOREIGN KEY (`c)`, `d`) REFERENCES `x.y`.`z` (`e`, `f`) ON DELETE CASCADE,\n"
        "  CONSTRAINT `n` CHECK (`c` in (1,2))\n) ENGINE=Aria COMMENT='ENGINE=Aria'",
        &items);

    CU_ASSERT_FATAL(options && items.count == 3);
    CU_ASSERT_STRING_EQUAL(items.names[2], "CONSTRAINT `n` CHECK (`c` in (1,2))");
    CU_ASSERT(!definition_read_key(items.names[0], &key) && !definition_read_key(items.names[2], &key));
    CU_ASSERT_FATAL(definition_read_key(items.names[1], &key));
    CU_ASSERT_STRING_EQUAL(SPRINTF("%s|%.*s|%s|%s|%.*s|%s", key.name, key.columns_length, key.columns,
                                   key.parent.database, key.parent.table, key.parent_columns_length,
                                   key.parent_columns, key.actions),
                           "k`1|`c)`, `d`|x.y|z|`e`, `f`| ON DELETE CASCADE");
    definition_add_replacing(&text, options, "ENGINE=Aria", "ENGINE=InnoDB");
    CU_ASSERT_STRING_EQUAL(text.data, " ENGINE=InnoDB COMMENT='ENGINE=Aria'");
    CU_ASSERT_PTR_NULL(definition_split("CREATE TABLE `a` (`b` int, 'c)", &items));
    text_free(&text);
    name_list_free(&items);
}

static void test_keywords(void)
{
    CU_ASSERT_STRING_EQUAL(
        definition_find_word("TRIGGER `each` /* each */ ON reach -- each\n# each\n\"each\" for each row",
                             "EACH"),
        "each row");
    CU_ASSERT_PTR_NULL(definition_find_word("each_one /* each", "EACH"));
}

int main(void)
{
    unsigned failures;
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("one table", NULL, NULL);
    CU_add_test(suite, "typed names", test_typed_names);
    CU_add_test(suite, "finding", test_finding);
    CU_add_test(suite, "derived names", test_derived_names);
    CU_add_test(suite, "a table is taken apart", test_a_table_is_taken_apart);
    CU_add_test(suite, "keywords", test_keywords);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
