/* Messages name the host's own package manager and packages. */
#include <CUnit/Basic.h>
#include <string.h>

#include "common/base/distribution.h"

static void test_os_release(void)
{
    static const struct {
        const char *text;
        enum distribution is;
    } files[] = {
        {"VERSION_ID=\"12\"\nID=debian\n", DISTRIBUTION_DEBIAN},
        {"NAME=\"Ubuntu\"\nID=ubuntu\nID_LIKE=debian\n", DISTRIBUTION_DEBIAN},
        {"ID=linuxmint\nID_LIKE=\"ubuntu debian\"", DISTRIBUTION_DEBIAN},
        {"ID=\"rhel\"\nID_LIKE=\"fedora\"\n", DISTRIBUTION_RED_HAT},
        {"ID_LIKE=\"rhel centos fedora\"\nID=\"rocky\"\n", DISTRIBUTION_RED_HAT},
        {"ID=\"ol\"\nID_LIKE=\"fedora\"\nPLATFORM_ID=\"platform:el9\"\n", DISTRIBUTION_RED_HAT},
        {"ID=\"amzn\"\nID_LIKE=\"fedora\"\nPLATFORM_ID=\"platform:al2023\"\n", DISTRIBUTION_FEDORA},
        {"\xef\xbb\xbfID='rhel' \r\n", DISTRIBUTION_RED_HAT},
        {"#ID=debian\nVARIANT_ID=debian\nID=debianish\n", DISTRIBUTION_OTHER},
        {"", DISTRIBUTION_OTHER},
    };

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        CU_ASSERT_EQUAL(distribution_read(files[i].text), files[i].is);
}

static void test_commands(void)
{
    static const struct {
        enum distribution on;
        const char *packages, *command;
    } cases[] = {
        {DISTRIBUTION_DEBIAN, " zstd age", "apt install zstd age"},
        {DISTRIBUTION_DEBIAN, "galera-4 mariadb-server-galera", "apt install galera-4 mariadb-server"},
        {DISTRIBUTION_RED_HAT, "socat", "dnf install socat"},
        {DISTRIBUTION_RED_HAT, " zstd age rclone",
         "dnf install zstd age rclone   # from the repository EPEL"},
        {DISTRIBUTION_RED_HAT, "postgresql",
         "dnf install postgresql-server postgresql-contrib   # after: dnf module enable postgresql:16"},
        {DISTRIBUTION_FEDORA, "age galera-arbitrator-4", "dnf install age galera"},
        {DISTRIBUTION_OTHER, "age", "install the equivalent of Debian's age"},
    };
    char out[DISTRIBUTION_COMMAND_BYTES];

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        CU_ASSERT_STRING_EQUAL(distribution_word_install(cases[i].on, cases[i].packages, out),
                               cases[i].command);
    CU_ASSERT_STRING_EQUAL(distribution_word_locales(DISTRIBUTION_RED_HAT),
                           "dnf install glibc-all-langpacks");
    CU_ASSERT_STRING_EQUAL(distribution_word_search(DISTRIBUTION_DEBIAN), "apt-file search");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("distributions", NULL, NULL);
    CU_ADD_TEST(suite, test_os_release);
    CU_ADD_TEST(suite, test_commands);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
