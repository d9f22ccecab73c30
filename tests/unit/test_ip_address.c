/* Addresses of both families: what is read, how it is printed, and what is the same. */
#include <CUnit/Basic.h>

#include "common/base/ip_address.h"

static struct ip_address of(const char *text)
{
    struct ip_address address;

    CU_ASSERT_TRUE(ip_address_parse(text, &address));
    return address;
}

static void test_every_spelling_is_printed_alike(void)
{
    static const char *const rows[][2] = {{"192.0.2.10", "192.0.2.10"},
                                          {"::ffff:192.0.2.10", "192.0.2.10"},
                                          {"2001:0DB8:0:0:0:0:0:0010", "2001:db8::10"},
                                          {"[2001:db8::10]", "2001:db8::10"},
                                          {"::", "::"}};
    char text[IP_ADDRESS_TEXT_BYTES];

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct ip_address address = of(rows[i][0]), again;
        struct sockaddr_storage socket;

        CU_ASSERT_STRING_EQUAL(ip_address_print(&address, text), rows[i][1]);
        CU_ASSERT_TRUE(ip_host_equal(rows[i][0], rows[i][1]));
        ip_address_to_socket(&address, 3306, &socket);
        again = ip_address_from_socket((struct sockaddr *)&socket);
        CU_ASSERT_TRUE(ip_address_equal(&address, &again));
    }
    CU_ASSERT_STRING_EQUAL(ip_address_print(&(struct ip_address){0}, text), "");
    CU_ASSERT_TRUE(ip_host_equal("db1", "db1"));
    CU_ASSERT_FALSE(ip_host_equal("0.0.0.0", "::"));
}

static void test_what_is_no_address(void)
{
    static const char *const rows[] = {"",
                                       "db1",
                                       "192.0.2",
                                       "192.0.2.010",
                                       "[192.0.2.10]",
                                       "192.0.2.10/32",
                                       "[]",
                                       "[::1]:3306",
                                       "2001:db8::1::",
                                       "fe80::1%eth0",
                                       "[::1",
                                       "2001:0db8:0000:0000:0000:0000:0000:0000:0000:0010"};
    struct ip_address address;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        CU_ASSERT_FALSE(ip_address_parse(rows[i], &address));
        CU_ASSERT_EQUAL(address.family, 0);
    }
}

static void test_prefixes(void)
{
    static const char *const wrong[] = {
        "192.0.2.10/33",      "::1/129", "::1/",       "::1/-1",       "::1/64 ",
        "::1/00064",          "",        "192.0.2/24", "192.0.2.0/8x", "db1",
        "::ffff:192.0.2.0/24"};
    struct ip_address address, v4 = of("192.0.2.10"), v6 = of("2001:db8:0:1::10"), network;
    char text[IP_ADDRESS_TEXT_BYTES];
    unsigned length = 0;

    CU_ASSERT(ip_address_parse_prefix("2001:db8::10", &address, &length) && length == 128);
    CU_ASSERT(ip_address_parse_prefix("::ffff:192.0.2.0/120", &address, &length) && length == 24);
    CU_ASSERT(ip_address_parse_prefix("192.0.2.77/25", &address, &length) && length == 25);
    CU_ASSERT_TRUE(ip_address_in_network(&v4, &address, 25));
    CU_ASSERT_FALSE(ip_address_in_network(&v4, &address, 26));
    CU_ASSERT_FALSE(ip_address_in_network(&v4, &v6, 0));
    CU_ASSERT_FALSE(ip_address_in_network(&v6, &v4, 0));
    network = ip_address_network(&v6, 63);
    CU_ASSERT_STRING_EQUAL(ip_address_print(&network, text), "2001:db8::");
    CU_ASSERT_EQUAL(ip_address_common_bits(&v6, &network), 63);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        CU_ASSERT_FALSE(ip_address_parse_prefix(wrong[i], &address, &length));
}

static void test_what_others_can_connect_to(void)
{
    static const char *const no[] = {"0.0.0.0", "127.0.1.1", "224.0.0.1", "255.255.255.255",
                                     "::",      "::1",       "febf::1",   "ff02::1"};
    static const char *const yes[] = {"192.0.2.10", "169.254.0.1", "2001:db8::10", "fd00::1"};

    for (size_t i = 0; i < sizeof no / sizeof no[0]; i++) {
        struct ip_address address = of(no[i]);
        CU_ASSERT_FALSE(ip_address_is_unicast(&address));
    }
    for (size_t i = 0; i < sizeof yes / sizeof yes[0]; i++) {
        struct ip_address address = of(yes[i]);
        CU_ASSERT_TRUE(ip_address_is_unicast(&address));
    }
}

static void test_with_a_port(void)
{
    char text[64];

    CU_ASSERT_STRING_EQUAL(ip_host_print_port("db1", 7420, text, sizeof text), "db1:7420");
    CU_ASSERT_STRING_EQUAL(ip_host_print_port("::1", 7420, text, sizeof text), "[::1]:7420");
    CU_ASSERT_STRING_EQUAL(ip_host_print_port("[::1]", 7420, text, sizeof text), "[::1]:7420");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("ip_address", NULL, NULL);
    CU_add_test(suite, "every spelling is printed alike", test_every_spelling_is_printed_alike);
    CU_add_test(suite, "what is no address", test_what_is_no_address);
    CU_add_test(suite, "prefixes", test_prefixes);
    CU_add_test(suite, "what others can connect to", test_what_others_can_connect_to);
    CU_add_test(suite, "with a port", test_with_a_port);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
