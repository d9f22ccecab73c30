/* What root does for the agent's user through mha4rdb-server.socket, and what it does not. */
#include <CUnit/Basic.h>
#include <string.h>

#include "agent/systemctl/request.h"
#include "common/base/text.h"

static void expect_command(const char *line, const char *expected)
{
    struct systemctl_request request;
    const char *argv[SYSTEMCTL_ARGUMENTS_MAX];
    char all[512] = "";

    CU_ASSERT_FATAL(systemctl_read_request(line, &request));
    systemctl_word_request(&request, argv);
    for (const char **word = argv + 2; *word; word++)
        text_append(all, sizeof all, "%s%s", *word, word[1] ? " " : "");
    CU_ASSERT_STRING_EQUAL(all, expected);
}

static void test_what_is_understood(void)
{
    expect_command("start mariadb.service ", "start mariadb.service");
    expect_command("-q stop\tpostgresql@17-my-shop.2 --no-block",
                   "--no-block stop postgresql@17-my-shop.2.service");
    expect_command("kill --signal=KILL mysql", "--signal=KILL kill mysql.service");
    expect_command("kill -s 9 mysql", "--signal=9 kill mysql.service");
    expect_command("kill mysql -sKILL --kill-whom=main", "--signal=KILL --kill-who=main kill mysql.service");
    expect_command("--no-ask-password --job-mode=triggering start db",
                   "--job-mode=triggering start db.service");
    expect_command("--job-mode=isolate stop db", "--job-mode=isolate stop db.service");
}

static void test_what_is_not(void)
{
    static const char *const lines[] = {"",
                                        "start",
                                        "mariadb",
                                        "enable mariadb",
                                        "restart mariadb",
                                        "start mariadb ssh",
                                        "stop maria*",
                                        "stop /dev/sda",
                                        "start mariadb\nssh",
                                        "start -- mariadb",
                                        "--root=/tmp start mariadb",
                                        "-H other stop mariadb",
                                        "--user start mariadb",
                                        "kill mariadb -s",
                                        "kill mariadb -s --force",
                                        "kill mariadb --kill-who=x",
                                        "start --job-mode=isolate mariadb",
                                        "stop --job-mode=triggering mariadb",
                                        "stop --job-mode=flush mariadb"};
    struct systemctl_request request;

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        CU_ASSERT_FALSE(systemctl_read_request(lines[i], &request));
    CU_ASSERT_FALSE(systemctl_read_request(SPRINTF("start %0300d", 0), &request));
    CU_ASSERT_FALSE(systemctl_read_request(SPRINTF("start mariadb %2000s", "ssh"), &request));
}

static bool is_allowed(const char *line, const char *drop_ins)
{
    struct systemctl_request request;

    return systemctl_read_request(line, &request) && systemctl_is_allowed(&request, drop_ins);
}

static void test_which_units(void)
{
    CU_ASSERT(is_allowed("kill mysqld", ""));
    CU_ASSERT(is_allowed("start mha4rdb-mariadb-follow", ""));
    CU_ASSERT(is_allowed("start mha4rdb-opengauss-promote", ""));
    CU_ASSERT(
        is_allowed("stop postgresql-16", "/run/systemd/generator/postgresql-16.service.d/50-mha4rdb.conf\n"));
    CU_ASSERT(is_allowed("stop db", "/etc/systemd/system/db.service.d/60-mha4rdb-allow.conf\n"));
    CU_ASSERT_FALSE(
        is_allowed("stop postgresql@15-other", "/etc/systemd/system/postgresql@.service.d/own.conf\n"));
    CU_ASSERT(is_allowed("stop postgresql@15-main",
                         "/etc/systemd/system/service.d/own.conf "
                         "/run/systemd/generator/postgresql@15-main.service.d/50-mha4rdb.conf /x.conf\n"));
    CU_ASSERT_FALSE(is_allowed("stop ssh", "/etc/systemd/system/ssh.service.d/50-mha4rdb.conf\n"));
    CU_ASSERT_FALSE(is_allowed("stop db", "/srv/run/systemd/generator/db.service.d/50-mha4rdb.conf\n"));
    CU_ASSERT_FALSE(is_allowed("stop db", "/run/systemd/generator/db.service.d/50-mha4rdb.conf.old.conf\n"));
    CU_ASSERT_FALSE(is_allowed("stop db@a", "/run/systemd/generator/db@.service.d/50-mha4rdb.conf\n"));
    CU_ASSERT_FALSE(
        is_allowed("stop db", "/etc/systemd/system/db.service.d/60-mha4rdb-allow.conf.no.conf\n"));
    CU_ASSERT_FALSE(is_allowed("kill mha4rdb-mariadb-follow", ""));
    CU_ASSERT_FALSE(is_allowed("stop mha4rdb-vipd", ""));
    CU_ASSERT_FALSE(is_allowed("start mariadb.socket", ""));
    CU_ASSERT_FALSE(is_allowed("start mariadb@other", ""));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("requests for root's systemctl", NULL, NULL);
    CU_ADD_TEST(suite, test_what_is_understood);
    CU_ADD_TEST(suite, test_what_is_not);
    CU_ADD_TEST(suite, test_which_units);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
