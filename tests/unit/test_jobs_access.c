/* Whether one host's port would turn away applications that another's admits. */
#include <CUnit/Basic.h>

#include "jobs/try/access.h"

static struct access allowing(const char *networks)
{
    struct access access = {0};
    char copy[256], *rest;

    snprintf(copy, sizeof copy, "%s", networks);
    for (char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        struct network *network = &access.networks[access.network_count++];

        CU_ASSERT(ip_address_parse_prefix(word, &network->address, &network->prefix_length));
    }
    return access;
}

static void test_lacking_networks(void)
{
    /* A host's, another's, and what the first lacks. */
    static const char *const cases[][3] = {
        {"192.0.2.0/24 2001:db8::/32", "2001:db8::/32 192.0.2.7/24", ""},
        {"192.0.2.0/24", "192.0.2.100", ""},
        {"192.0.2.100", "192.0.2.0/24", "192.0.2.0/24"},
        {"192.0.2.0/25 192.0.2.128/26 192.0.2.192/26", "192.0.2.0/24", ""},
        {"192.0.2.0/25 192.0.2.128/26", "192.0.2.0/24", "192.0.2.0/24"},
        {"::/0", "192.0.2.0/24", "192.0.2.0/24"},
        {"192.0.2.0/24", "192.0.2.0/24 127.0.0.1 ::1", ""},
        {"", "192.0.2.0/24", ""},
        {"0.0.0.0/0", "", "::/0"},
        {"0.0.0.0/0 ::/0", "", ""},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct access own = allowing(cases[i][0]), other = allowing(cases[i][1]);
        char lacking[ACCESS_TEXT_BYTES] = "";
        bool lacks = access_lacks_network(&own, &other, lacking);

        CU_assertImplementation(lacks == (cases[i][2][0] != '\0') && strcmp(lacking, cases[i][2]) == 0,
                                __LINE__, cases[i][0], __FILE__, "", CU_FALSE);
    }
}

int main(void)
{
    unsigned failures;

    CU_initialize_registry();
    CU_ADD_TEST(CU_add_suite("access", NULL, NULL), test_lacking_networks);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
