/* Whether the nodes name their own servers. */
#include <CUnit/Basic.h>
#include <string.h>

#include "db/server_place.h"

#define ONE "192.0.2.11"
#define TWO "192.0.2.12"
#define VIP "192.0.2.10"

static void test_places(void)
{
    static const struct {
        const char *rule;
        struct server_place one, two;
        const char *problem, *host; /* of the second; NULL: none */
    } rows[] = {
        {"each its own", {"db1", ONE ":7420", ONE, 3306}, {"db2", TWO ":7420", TWO, 3306}, NULL, ""},
        {"copied from the other",
         {"db1", ONE ":7420", ONE, 3306},
         {"db2", TWO ":7420", ONE, 3306},
         "that is db1's",
         TWO},
        {"the other is the copy", {"db1", ONE ":7420", TWO, 3306}, {"db2", TWO ":7420", TWO, 3306}, NULL, ""},
        {"the other has not told",
         {"db1", ONE ":7420", "", 0},
         {"db2", TWO ":7420", ONE, 3306},
         "that is db1's",
         TWO},
        {"one server by a third address",
         {"db1", ONE ":7420", "198.51.100.1", 3306},
         {"db2", TWO ":7420", "198.51.100.1", 3306},
         "that is db1's",
         TWO},
        {"a network of its own",
         {"db1", ONE ":7420", "198.51.100.1", 3306},
         {"db2", TWO ":7420", "198.51.100.2", 3306},
         NULL,
         ""},
        {"behind one address by their ports",
         {"db1", ONE ":7420", "198.51.100.1", 3306},
         {"db2", TWO ":7420", "198.51.100.1", 3307},
         NULL,
         ""},
        {"all on one host",
         {"db1", "127.0.0.1:7420", "127.0.0.1", 3306},
         {"db2", "127.0.0.1:7421", "127.0.0.1", 3307},
         NULL,
         ""},
        {"the virtual IP",
         {"db1", ONE ":7420", ONE, 3306},
         {"db2", TWO ":7420", VIP, 3306},
         "the virtual IP",
         TWO},
        {"members by name",
         {"db1", "db1.example:7420", ONE, 3306},
         {"db2", "db2.example:7420", ONE, 3306},
         "that is db1's",
         ""},
        {"not told", {"db1", ONE ":7420", ONE, 3306}, {"db2", TWO ":7420", NULL, 0}, NULL, ""},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct server_place places[] = {rows[i].one, rows[i].two};
        struct server_place_trouble trouble;
        bool wrong = server_place_is_wrong(places, 2, 1, VIP, &trouble);

        if (wrong != (rows[i].problem != NULL))
            printf("%s: %s\n", rows[i].rule, trouble.problem);
        CU_ASSERT_EQUAL_FATAL(wrong, rows[i].problem != NULL);
        if (!wrong)
            continue;
        CU_ASSERT_PTR_NOT_NULL(strstr(trouble.problem, rows[i].problem));
        CU_ASSERT_STRING_EQUAL(trouble.host, rows[i].host);
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 2;
    suite = CU_add_suite("db: server place", NULL, NULL);
    CU_add_test(suite, "places", test_places);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
