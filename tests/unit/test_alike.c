/* What a joining host takes over from the primary, and how hosts are compared afterwards. */
#include <CUnit/Basic.h>

#include "agent/api/compare/compare.h"
#include "client/setup/carry/carry.h"
#include "db/access_rules.h"
#include "db/mysql/sql_check_alike.h"

static struct carry carry;

static bool is(const struct text *text, const char *expected)
{
    const char *found = text->data ? text->data : "";

    if (strcmp(found, expected) != 0)
        printf("\nfound: %s\n", found);
    return strcmp(found, expected) == 0;
}

/* On a host with 4,000 MB. */
static enum error_code decide(enum catalogue_server server, const char *primary, const char *own,
                              const char *earlier)
{
    const struct carry_host host = {server, own, earlier, "skip_name_resolve = 1\n", 4000, false};
    struct words words;
    enum error_code code;

    carry_free(&carry);
    carry.secret = false;
    CU_ASSERT(words_read(&words, primary));
    code = carry_decide(&words, &host, &carry, &(struct error){0});
    words_free(&words);
    return code;
}

static void test_only_differences_are_written(void)
{
    decide(CATALOGUE_MARIADB,
           "port=3306 time_zone=+01:00 default:wait_timeout=28800 default:skip_name_resolve=OFF "
           "default:old_mode=x",
           "port\t3306\ntime_zone\tSYSTEM\nwait_timeout\t7\nskip_name_resolve\tON\n", "");
    CU_ASSERT(is(&carry.file, "loose_default_time_zone = \"+01:00\"\nloose_wait_timeout = \"28800\"\n"));
    CU_ASSERT(is(&carry.carried, "time_zone=+01:00, wait_timeout=28800, skip_name_resolve=OFF"));
    CU_ASSERT(!carry.secret);
}

static void test_a_second_run_keeps_what_the_first_wrote(void)
{
    static const char file[] = "loose_port = \"1\"\nloose_plugin_load_add = \"a.so\"\n";

    decide(CATALOGUE_MYSQL, "port=1 plugin_load_add=a.so;b.so", "port\t1\nplugin_load_add\ta.so,b.so\n",
           file);
    CU_ASSERT(is(&carry.file, file));
}

static void test_what_is_never_carried(void)
{
    decide(CATALOGUE_MYSQL,
           "server_id=1 read_only=OFF sync_binlog=0 bind_address=a user=root loose_user=root !include=x "
           "a\nb=c datadir=/d audit_file=/a",
           "", "");
    CU_ASSERT(is(&carry.file, "") && is(&carry.left, "datadir, audit_file"));
    decide(CATALOGUE_POSTGRESQL,
           "Include=x fsync=off primary_conninfo=x recovery_target_time=x ssl_key_file=k host:new=1", "", "");
    CU_ASSERT(is(&carry.file, "") && is(&carry.left, "ssl_key_file"));
    CU_ASSERT(decide(CATALOGUE_MYSQL, "lower_case_table_names=1", "lower_case_table_names\t0\n", "") ==
              ERR_REFUSED);
}

static void test_text_stays_text_and_secrets_are_not_shown(void)
{
    decide(CATALOGUE_POSTGRESQL, "a.b=\"'\\x0afsync = \\\\\" archive_command=pw", "auto a.b\tx\n", "");
    CU_ASSERT(is(&carry.file, "a.b = '''\\nfsync = \\\\'\narchive_command = 'pw'\n"));
    CU_ASSERT(is(&carry.carried, "a.b, archive_command") && carry.secret);
    CU_ASSERT(is(&carry.resets, "ALTER SYSTEM RESET \"a.b\";\n"));
}

static void test_alter_system_cannot_keep_an_empty_server_archiving(void)
{
    decide(CATALOGUE_POSTGRESQL, "archive_mode=on", "archive_mode\ton\nauto archive_mode\ton\n", "");
    CU_ASSERT(is(&carry.resets, "ALTER SYSTEM RESET \"archive_mode\";\n"));
    CU_ASSERT(is(&carry.file, "archive_mode = 'on'\n"));
}

static void test_memory(void)
{
    decide(CATALOGUE_POSTGRESQL, "shared_buffers=4GB host:memory_mb=16000", "shared_buffers\t128MB\n", "");
    CU_ASSERT(is(&carry.file, "shared_buffers = '1024MB'\n") && is(&carry.scaled, "shared_buffers"));
    decide(CATALOGUE_POSTGRESQL, "shared_buffers=1GB host:memory_mb=4100", "shared_buffers\t128MB\n", "");
    CU_ASSERT(is(&carry.file, "shared_buffers = '1GB'\n") && is(&carry.scaled, ""));
    decide(CATALOGUE_POSTGRESQL, "shared_buffers=1GB host:memory_mb=2000", "shared_buffers\t2GB\n", "");
    CU_ASSERT(is(&carry.file, "") && is(&carry.left, "shared_buffers"));
}

static void test_rules(void)
{
    struct text rules = {0};

    access_rules_read(
        "# a \\\n comment\r\n\nlocal x \"ours\" md5\n host\ta, b \"c  #d\" \\\r\n all peer map=m # e",
        (const char *const[]){"ours", NULL}, &rules);
    CU_ASSERT(is(&rules, "host a,b \"c  #d\" all peer map=m\n"));
    text_free(&rules);
}

/* Whether db2's pg_hba.conf gives one warning that ends so; NULL: none. */
static bool compares_as(const char *on_db1, const char *on_db2, const char *end)
{
    Mha__CheckFacts facts[] = {MHA__CHECK_FACTS__INIT, MHA__CHECK_FACTS__INIT};
    Mha__ControlReply replies[] = {MHA__CONTROL_REPLY__INIT, MHA__CONTROL_REPLY__INIT};
    const struct compare_node nodes[] = {{.name = "db1", .reply = &replies[0]},
                                         {.name = "db2", .reply = &replies[1]}};
    const char *files[] = {on_db1, on_db2};
    struct text rules = {0}, reports[2] = {{0}};
    struct findings found = {0};

    for (int i = 0; i < 2; i++) {
        replies[i].facts = &facts[i];
        if (!files[i])
            continue;
        access_rules_read(files[i], NULL, &rules);
        configuration_add(&reports[i], CONFIGURATION_HBA, rules.data);
        facts[i].access_rules = reports[i].data;
        CU_ASSERT(!strstr(reports[i].data, "hunter") && rules.size < ACCESS_RULES_BYTES_MAX + 100);
    }
    compare_alike(&(struct compare_input){.count = 2, .nodes = nodes, .primary = "db1", .vip = ""}, &found);
    const char *at = end && found.count == 1 ? strstr(found.items[0]->problem, end) : NULL;
    bool right = end ? at && !at[strlen(end)] && !findings_first_fatal(&found) : found.count == 0;
    findings_free(&found);
    text_free(&rules);
    text_free(&reports[0]);
    text_free(&reports[1]);
    return right;
}

static void test_a_gate_is_vital_without_a_virtual_ip(void)
{
    static const char *const states[] = {"mha4rdb-gate=disabled\n",
                                         "mha4rdb-gate=enabled\nmha4rdb-gate=stopped\n"};
    Mha__CheckFacts facts[] = {MHA__CHECK_FACTS__INIT, MHA__CHECK_FACTS__INIT};
    Mha__ControlReply replies[] = {MHA__CONTROL_REPLY__INIT, MHA__CONTROL_REPLY__INIT};
    const struct compare_node nodes[] = {{.name = "db1", .reply = &replies[0]},
                                         {.name = "db2", .reply = &replies[1]}};

    replies[0].facts = &facts[0];
    replies[1].facts = &facts[1];
    facts[0].services = (char *)"mha4rdb-gate=enabled\n";
    for (unsigned i = 0; i < 4; i++) {
        const char *vip = i < 2 ? "" : "192.0.2.10";
        struct findings found = {0};

        facts[1].services = (char *)states[i % 2];
        compare_alike(&(struct compare_input){.count = 2, .nodes = nodes, .primary = "db1", .vip = vip},
                      &found);
        CU_ASSERT(found.count == 1 && strcmp(found.items[0]->node, "db2") == 0 &&
                  found.items[0]->fatal == !vip[0]);
        findings_free(&found);

        for (unsigned from = 0; from < 2;
             from++) { /* a switchover: only to a gate that has stopped is refused */
            compare_alike(
                &(struct compare_input){
                    .count = 2, .nodes = nodes, .primary = nodes[from].name, .vip = vip, .switchover = true},
                &found);
            CU_ASSERT(found.count == 1 && found.items[0]->fatal == (i == 1 && from == 0));
            findings_free(&found);
        }
    }
}

static void test_rules_that_differ(void)
{
    struct text many = {0}, more = {0};

    CU_ASSERT(compares_as("a b\n", "a  b # c", NULL));
    CU_ASSERT(compares_as("a b\n", NULL, NULL));
    CU_ASSERT(compares_as("a\nb\n", "a\n", "change of the primary: b"));
    CU_ASSERT(compares_as("a\n", "a\nb\n", "is the primary: b"));
    CU_ASSERT(compares_as("a\nb\n", "b\na\n", "first that matches counts"));
    CU_ASSERT(
        compares_as("ldap ldapbindpasswd=\"x hunter1\"", "ldap ldapbindpasswd=\"x hunter2\"", ": ldap ..."));
    CU_ASSERT(compares_as("radius map=a, radiussecrets=hunter", "", ": radius map=a,..."));
    for (int i = 0; i < 2000; i++)
        text_add(&many, "host all user%d all md5\n", i);
    text_add(&more, "%slocal all all peer\n", many.data);
    CU_ASSERT(compares_as(more.data, many.data, "later rules) ..."));
    text_free(&many);
    text_free(&more);
}

static void test_options_in_force(void)
{
    CU_ASSERT(sql_option_gives("local_infile", "1", "ON"));
    CU_ASSERT(sql_option_gives("max_allowed_packet", "50000000", "49999872"));
    CU_ASSERT(sql_option_gives("max_allowed_packet", "2G", "1073741824"));
    CU_ASSERT(sql_option_gives("innodb_buffer_pool_size", "1100m", "2147483648"));
    CU_ASSERT(sql_option_gives("collation_server", "utf8_bin", "utf8mb3_bin"));
    CU_ASSERT(sql_option_gives("completion_type", "1", "CHAIN"));
    CU_ASSERT(sql_option_gives("sql_mode", "ansi", "REAL_AS_FLOAT,ANSI_QUOTES,ANSI"));
    CU_ASSERT(sql_option_gives("sql_mode", "NO_ZERO_DATE,ansi_quotes", "ANSI_QUOTES,NO_ZERO_DATE"));
    CU_ASSERT(!sql_option_gives("sql_mode", "NO_ZERO_DATE", "ANSI_QUOTES,NO_ZERO_DATE"));
    CU_ASSERT(!sql_option_gives("sql_mode", "", "ANSI_QUOTES"));
    CU_ASSERT(!sql_option_gives("skip_name_resolve", "ON", "OFF"));
    CU_ASSERT(!sql_option_gives("max_connections", "1001", "1000"));
    CU_ASSERT(!sql_option_gives("innodb_buffer_pool_size", "1G", "134217728"));
    CU_ASSERT(!sql_option_gives("time_zone", "+01:00", "SYSTEM"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("alike", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_only_differences_are_written) ||
        !CU_ADD_TEST(suite, test_a_second_run_keeps_what_the_first_wrote) ||
        !CU_ADD_TEST(suite, test_what_is_never_carried) ||
        !CU_ADD_TEST(suite, test_text_stays_text_and_secrets_are_not_shown) ||
        !CU_ADD_TEST(suite, test_alter_system_cannot_keep_an_empty_server_archiving) ||
        !CU_ADD_TEST(suite, test_memory) || !CU_ADD_TEST(suite, test_rules) ||
        !CU_ADD_TEST(suite, test_rules_that_differ) ||
        !CU_ADD_TEST(suite, test_a_gate_is_vital_without_a_virtual_ip) ||
        !CU_ADD_TEST(suite, test_options_in_force))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    carry_free(&carry);
    return failures ? 1 : 0;
}
