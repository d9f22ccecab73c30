/* What `mhactl setup` writes for PostgreSQL, and which of a host's servers it takes. */
#include <CUnit/Basic.h>
#include <string.h>

#include "client/setup/find.h"
#include "client/setup/postgres/postgresql.h"

#define HAS(text, part) CU_ASSERT_PTR_NOT_NULL(strstr((text).data, part))
#define LACKS(text, part) CU_ASSERT_PTR_NULL(strstr((text).data, part))

static struct text settings, statements, restart;

static void render(const char *variables, unsigned replicas)
{
    struct server_facts facts = {.replicas = replicas};

    text_free(&settings);
    text_free(&statements);
    text_free(&restart);
    text_add(&facts.variables, "%smax_wal_senders\t10\nmax_replication_slots\t10\n", variables);
    CU_ASSERT_EQUAL_FATAL(file_read("packaging/samples/postgresql.conf", &settings, NULL), ERR_OK);
    postgresql_render_settings(&(struct rendering){.facts = &facts}, NULL, &settings);
    postgresql_compare(settings.data, &facts, &statements, &restart);
    server_facts_free(&facts);
}

static void test_libraries(void)
{
    render("fixed shared_preload_libraries\t\nfixed listen_addresses\tlocalhost\nfixed hot_standby\ton\n", 0);
    HAS(settings, "\nshared_preload_libraries = 'mha4rdb_guard'\n");
    CU_ASSERT_STRING_EQUAL(restart.data, "listen_addresses, shared_preload_libraries");
    CU_ASSERT_EQUAL(statements.size, 0);

    render(
        "shared_preload_libraries\ta ,\"$libdir/it's\"\nauto shared_preload_libraries\ta\nauto fsync\ton\n",
        0);
    HAS(settings, "= 'a ,\"$libdir/it''s\", mha4rdb_guard'\n");
    CU_ASSERT_STRING_EQUAL(
        statements.data,
        "ALTER SYSTEM SET shared_preload_libraries = 'a', '$libdir/it''s', 'mha4rdb_guard';\n");

    render("auto shared_preload_libraries\t\n", 0);
    HAS(statements, "= 'mha4rdb_guard';");
    render("shared_preload_libraries\tmha4rdb_guard,a\nfixed shared_preload_libraries\tmha4rdb_guard,a\n", 0);
    CU_ASSERT_EQUAL(restart.size, 0);
}

static void test_own_values(void)
{
    render("wal_keep_size\t2048\nmax_slot_wal_keep_size\t-1\nsynchronous_commit\tremote_apply\n", 0);
    HAS(settings, "\nwal_keep_size = '2048'");
    HAS(settings, "\nmax_slot_wal_keep_size = 4GB");
    HAS(settings, "\nsynchronous_commit = 'remote_apply'");
    LACKS(settings, "\nreserved_connections");

    render("wal_keep_size\t2048kB\nwal_level\tminimal\nmax_wal_senders\t0\nrestore_command\tcp\n"
           "reserved_connections\t0\nmax_connections\t100\n",
           0);
    HAS(settings, "\nwal_keep_size = 1GB");
    HAS(settings, "\nwal_level = 'replica'\nmax_wal_senders = '10'\nreserved_connections = "
                  "'10'\nrestore_command = ''\n");
    render("max_wal_senders\t3\n", 1);
    LACKS(settings, "max_wal_senders");
}

static void test_marked_lines(void)
{
    const struct setup_spec spec = {
        .vips = {{"192.0.2.10"}}, .setting_count = 1, .settings = {{"database.replication_tls", "true"}}};
    struct setup_host host = {.address = "192.0.2.11", .prefix = 24};
    const struct rendering rendering = {.spec = &spec, .host = &host};
    struct text text = {0};

    text_add(&text, "one\r\ntwo");
    postgresql_render_hba(&rendering, &text);
    HAS(text, "\nhostssl replication,postgres  mha4rdb_replication  samenet ");
    host.prefix = 32;
    postgresql_render_hba(&rendering, &text);
    LACKS(text, "samenet");
    postgresql_remove_marked(&text);
    CU_ASSERT_STRING_EQUAL(text.data, "one\r\ntwo");
    postgresql_render_include(&text);
    postgresql_render_include(&text);
    CU_ASSERT_STRING_EQUAL(text.data,
                           "one\r\ntwo\ninclude_if_exists = 'mha4rdb.conf'  " POSTGRESQL_MARK "\n");
    text_clear(&text);
    text_add(&text, "# auto: at boot\n  auto # yes");
    postgresql_render_start("manual", &text);
    CU_ASSERT_STRING_EQUAL(text.data, "# auto: at boot\nmanual\n");
    text_free(&text);
}

static void test_text_stays_text(void)
{
    const struct setup_spec spec = {.agent_password = "it's\\", .replication_password = "second"};
    const struct setup_host host = {.postgresql = {.owner = "postgres", .data = "/srv/100% \"a\""}};
    struct text text = {0};

    CU_ASSERT_EQUAL_FATAL(file_read("packaging/samples/accounts-postgresql.sql", &text, NULL), ERR_OK);
    postgresql_render_accounts(&spec, &text);
    HAS(text, "\nALTER ROLE mha4rdb LOGIN REPLICATION PASSWORD E'it''s\\\\';");
    HAS(text, "\nALTER ROLE mha4rdb_replication LOGIN REPLICATION PASSWORD 'second';");
    postgresql_render_receive(&host, "/w al\n", &text);
    HAS(text, "Environment=\"PGDATA=/srv/100%% \\\"a\\\"\"\nReadWritePaths=\"-/w al\"\n");
    text_free(&text);
}

static void test_choice(void)
{
    const struct find_candidate servers[] = {
        {"mariadb.service", false}, {"postgresql@15-a.service", true}, {"postgresql@15-ab.service", true}};
    struct error err;
    unsigned chosen;

    CU_ASSERT(find_choose(servers, 1, "", &chosen, &err) == ERR_OK && chosen == 0);
    CU_ASSERT(find_choose(servers, 2, "", &chosen, &err) == ERR_OK && chosen == 1);
    CU_ASSERT(find_choose(servers, 3, "mariadb.service", &chosen, &err) == ERR_OK && chosen == 0);
    CU_ASSERT(find_choose(servers, 3, "postgresql@15-a", &chosen, &err) == ERR_OK && chosen == 1);
    CU_ASSERT(find_choose(servers, 3, "", &chosen, &err) == ERR_REFUSED && strstr(err.text, "--server UNIT"));
    CU_ASSERT(find_choose(servers, 1, "maria", &chosen, &err) == ERR_REFUSED &&
              strstr(err.text, "mariadb.service"));
}

static void test_versions(void)
{
    CU_ASSERT_EQUAL(find_check_version(&db_postgresql, "14.20", NULL), ERR_REFUSED);
    CU_ASSERT_EQUAL(find_check_version(&db_postgresql, "15.13", NULL), ERR_OK);
    CU_ASSERT_EQUAL(find_check_version(&db_postgresql, "16.8", NULL), ERR_REFUSED);
    CU_ASSERT_EQUAL(find_check_version(&db_postgresql, "18.0", NULL), ERR_OK);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("setup for PostgreSQL", NULL, NULL);
    CU_ADD_TEST(suite, test_libraries);
    CU_ADD_TEST(suite, test_own_values);
    CU_ADD_TEST(suite, test_marked_lines);
    CU_ADD_TEST(suite, test_text_stays_text);
    CU_ADD_TEST(suite, test_choice);
    CU_ADD_TEST(suite, test_versions);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
