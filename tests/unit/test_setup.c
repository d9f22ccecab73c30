/* What `mhactl setup` writes: values replaced in files, the samples as one host needs them, and what a
 * running server can take over. */
#include <CUnit/Basic.h>
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/arbiter.h"
#include "client/setup/host/files.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/mysql/settings.h"
#include "client/setup/plan.h"
#include "client/setup/render.h"
#include "common/base/edit.h"

static struct text text_of(const char *content)
{
    struct text text = {0};

    text_add(&text, "%s", content);
    return text;
}

static void check_text(struct text *text, const char *expected)
{
    CU_ASSERT_STRING_EQUAL(text->data, expected);
    if (strcmp(text->data, expected) != 0)
        fprintf(stderr, "\n--- is:\n%s--- expected:\n%s", text->data, expected);
    text_free(text);
}

/* ---- libconfig ---- */

static const char conf[] = "# node = \"comment\";\n"
                           "node = \"db1\";       # this host\n"
                           "vip = {\n"
                           "    /* } */ address = \"192.0.2.10\";\n"
                           "};\n"
                           "list : ( { name = \"a\"; }, { name = \"b;\" \"c\" } )\n"
                           "last = 5";

static void test_conf_get(void)
{
    char value[32];

    CU_ASSERT(conf_get(conf, "node", value, sizeof value));
    CU_ASSERT_STRING_EQUAL(value, "db1");
    CU_ASSERT(conf_get(conf, "vip.address", value, sizeof value));
    CU_ASSERT_STRING_EQUAL(value, "192.0.2.10");
    CU_ASSERT(conf_get(conf, "list.1.name", value, sizeof value));
    CU_ASSERT_STRING_EQUAL(value, "\"b;\" \"c\"");
    CU_ASSERT(conf_get(conf, "last", value, sizeof value));
    CU_ASSERT_STRING_EQUAL(value, "5");
    CU_ASSERT(!conf_get(conf, "address", value, sizeof value));
    CU_ASSERT(!conf_get(conf, "list.2.name", value, sizeof value));
    CU_ASSERT(!conf_get(conf, "vip.address.more", value, sizeof value));
    CU_ASSERT(!conf_get("= ; {", "node", value, sizeof value));
    CU_ASSERT(conf_get("a = 1// isn't {\nb = 2/* 3 */;", "b", value, sizeof value));
    CU_ASSERT_STRING_EQUAL(value, "2");
}

static void test_conf_set(void)
{
    struct text text = text_of(conf);

    conf_set_string(&text, "node", "db2.far");
    conf_set_string(&text, "vip.address", "192.0.2.11");
    conf_set(&text, "vip.socket", "\"/run/x\"");
    conf_set(&text, "list.0.name", "\"first\"");
    conf_set(&text, "new", "true");
    conf_set(&text, "absent.group", "1");
    check_text(&text, "# node = \"comment\";\n"
                      "node = \"db2.far\";   # this host\n"
                      "vip = {\n"
                      "    /* } */ address = \"192.0.2.11\";\n"
                      "    socket = \"/run/x\";\n"
                      "};\n"
                      "list : ( { name = \"first\"; }, { name = \"b;\" \"c\" } )\n"
                      "last = 5\n"
                      "new = true;\n");
}

static void test_what_is_the_same_stays(void)
{
    struct text text = text_of("nodes = ( { name = \"a b\";  # one\n } );\n");

    conf_set(&text, "nodes", "(\n    { name = \"a b\"; }\n)");
    check_text(&text, "nodes = ( { name = \"a b\";  # one\n } );\n");
    text = text_of("nodes = ( { name = \"a b\"; } );\n");
    conf_set(&text, "nodes", "( { name = \"ab\"; } )");
    check_text(&text, "nodes = ( { name = \"ab\"; } );\n");
}

/* As editors and people leave files, and as the programs take them: what is there is not added once more. */
static void test_conf_as_it_was_saved(void)
{
    struct text text = text_of("\xef\xbb\xbf"
                               "a = 1;;\r\nnodes = ( 1 );\r\n");

    conf_set(&text, "nodes", "( 2 )");
    check_text(&text, "\xef\xbb\xbf"
                      "a = 1;;\r\nnodes = ( 2 );\r\n");
    text = text_of("a = 1;\n= 2;\nnodes = ( 1 );\n");
    conf_set(&text, "nodes", "( 2 )");
    check_text(&text, "a = 1;\n= 2;\nnodes = ( 1 );\n");
}

static void test_conf_remove(void)
{
    struct text text = text_of("a = 1;\ng = {\n    b = \"x;\";  # why\n    c = 2; d = 3;\n};\n");

    conf_remove(&text, "g.b");
    conf_remove(&text, "g.d");
    conf_remove(&text, "g.absent");
    check_text(&text, "a = 1;\ng = {\n    c = 2;\n};\n");
}

/* ---- option files ---- */

static void test_options(void)
{
    struct text text =
        text_of("[mysqld]\n# server_id = 1\nserver-id=7   # mine\nloose_x_y = ON\nskip-name-resolve\n");
    char value[16];

    CU_ASSERT(option_get(text.data, "server_id", value, sizeof value));
    CU_ASSERT_STRING_EQUAL(value, "7");
    CU_ASSERT(option_get(text.data, "x_y", value, sizeof value));
    CU_ASSERT(!option_get(text.data, "server", value, sizeof value));
    CU_ASSERT(!option_get(text.data, "skip_name_resolve", value, sizeof value));
    CU_ASSERT(option_set(&text, "server_id", "12"));
    CU_ASSERT(!option_set(&text, "absent", "12"));
    check_text(&text, "[mysqld]\n# server_id = 1\nserver-id=12  # mine\nloose_x_y = ON\nskip-name-resolve\n");
}

/* ---- the samples ---- */

static struct setup_spec spec(void)
{
    return (struct setup_spec){
        .cluster = "web",
        .node = "one",
        .vip_count = 1,
        .vips = {{"10.1.2.3", 32, "ens3"}},
        .agent_password = "first secret",
        .replication_password = "second secret",
        .node_count = 3,
        .nodes = {{"one", "10.1.2.4:7420", false},
                  {"two", "10.1.2.5:7420", false},
                  {"far", "10.1.9.9:7420", true}},
        .setting_count = 2,
        .settings = {{"profile", "\"fast\""}, {"database.replication_tls", "true"}},
    };
}

static const struct setup_host mariadb = {.server = &db_mariadb,
                                          .unit = "mariadb.service",
                                          .socket = "/run/x.sock",
                                          .address = "10.1.2.4",
                                          .prefix = 24,
                                          .port = 3307};
static const struct setup_host mysql = {.server = &db_mysql,
                                        .unit = "mysqld.service",
                                        .socket = "/var/lib/mysql/mysql.sock",
                                        .address = "10.1.2.4",
                                        .prefix = 20,
                                        .port = 3306};

static struct text sample(const char *name)
{
    struct text text = {0};
    char path[128];

    snprintf(path, sizeof path, "packaging/samples/%s", name);
    CU_ASSERT_EQUAL_FATAL(file_read(path, &text, NULL), ERR_OK);
    return text;
}

static void check_value(const struct text *text, const char *name, const char *expected)
{
    char value[128] = "(absent)";

    conf_get(text->data, name, value, sizeof value);
    CU_ASSERT_STRING_EQUAL(value, expected);
}

static void test_agent_file(void)
{
    const struct setup_spec wanted = spec();
    const struct server_facts facts = {0};
    struct rendering rendering = {&wanted, &mariadb, &facts};
    struct text text = sample("agent.conf"), again = {0};

    render_agent(&rendering, true, &text);
    check_value(&text, "cluster", "web");
    check_value(&text, "key_file", "/etc/mha4rdb/web.key");
    check_value(&text, "nodes.2.name", "far");
    check_value(&text, "nodes.2.arbiter", "true");
    check_value(&text, "vip.address", "10.1.2.3");
    check_value(&text, "profile", "fast");
    check_value(&text, "database.port", "3307");
    check_value(&text, "database.replication_tls", "true");
    check_value(&text, "database.kill",
                "systemctl kill --signal=KILL mariadb.service; systemctl stop mariadb.service");
    /* of a file that is in use only what is the same everywhere is changed */
    conf_set(&text, "database.probe_timeout_ms", "3000");
    conf_set_string(&text, "database.host", "10.9.9.9");
    text_add(&again, "%s", text.data);
    render_agent(&rendering, false, &again);
    CU_ASSERT_STRING_EQUAL(again.data, text.data);
    struct setup_spec moving = wanted;
    moving.configuration = "port=3310";
    render_agent(&(struct rendering){&moving, &mariadb, &facts}, false, &again);
    render_agent(&(struct rendering){.spec = &wanted}, false, &again); /* as setup_save_members */
    check_value(&again, "database.port", "3310");
    check_value(&again, "database.host", "10.9.9.9");
    text_free(&text);
    text_free(&again);

    rendering.host = &mysql;
    text = sample("agent.conf");
    render_agent(&rendering, true, &text);
    check_value(&text, "database.kind", "mysql");
    check_value(&text, "database.start", "systemctl start mysqld.service");
    check_value(&text, "database.start_to_follow", "(absent)");
    check_value(&text, "rebuild.donate", "(absent)");
    check_value(&text, "rebuild.receive", "(absent)");
    check_value(&text, "rebuild.timeout_s", "300");
    text_free(&text);
}

static void test_other_files(void)
{
    struct setup_spec wanted = spec();
    const struct server_facts facts = {0};
    const struct rendering rendering = {&wanted, &mariadb, &facts};
    struct text text = sample("vipd.conf");

    render_vipd(&rendering, &text);
    check_value(&text, "addresses.0.address", "10.1.2.3/32");
    check_value(&text, "addresses.0.interface", "ens3");
    text_free(&text);
    text = sample("arbiter.conf");
    render_arbiter(&rendering, true, &text);
    check_value(&text, "clusters.0.cluster", "web");
    check_value(&text, "clusters.0.nodes.1.name", "two");
    check_value(&text, "clusters.0.profile", "fast");
    /* a second cluster leaves the first one alone */
    snprintf(wanted.cluster, sizeof wanted.cluster, "shop");
    wanted.nodes[0].joins = true;
    CU_ASSERT(arbiter_conf_set(&text, &wanted));
    check_value(&text, "clusters.0.cluster", "web");
    check_value(&text, "clusters.1.cluster", "shop");
    check_value(&text, "clusters.1.key_file", "/etc/mha4rdb/shop.key");
    check_value(&text, "clusters.1.nodes.0.joins", "true");
    check_value(&text, "clusters.1.nodes.1.name", "two");
    wanted.nodes[0].joins = false;
    CU_ASSERT(arbiter_conf_set(&text, &wanted));
    CU_ASSERT_PTR_NULL(strstr(text.data, "joins"));
    CU_ASSERT_FALSE(conf_get(text.data, "clusters.2.cluster", (char[8]){""}, 8));
    text_free(&text);
}

static void test_cluster_removed(void)
{
    static const char *const cases[][2] = {
        {"clusters = ({cluster=\"x\"},{cluster=\"a\"});", "clusters = ({cluster=\"a\"});"},
        {"clusters = ({cluster=\"a\"}, {cluster=\"x\"},)", "clusters = ({cluster=\"a\"}, )"},
        {"\xef\xbb\xbf"
         "clusters = (\r\n {cluster=\"a\"}, # {cluster=\"x\"},\r\n {cluster=\"x\"; n=({})}\r\n)",
         "\xef\xbb\xbf"
         "clusters = (\r\n {cluster=\"a\"} # {cluster=\"x\"},\r\n)"},
        {"clusters:(\n {cluster=\"xx\"},\n {k=\"}\"; cluster:\"x\"},\n # b's\n {cluster=\"b\"})",
         "clusters:(\n {cluster=\"xx\"},\n # b's\n {cluster=\"b\"})"},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct text text = text_of(cases[i][0]);
        struct arbiter_entry entry;

        CU_ASSERT_FATAL(arbiter_conf_find(text.data, "x", &entry));
        conf_set_element(&text, &entry.element, NULL);
        CU_ASSERT_STRING_EQUAL(text.data, cases[i][1]);
        text_free(&text);
    }
}

static void test_accounts(void)
{
    struct setup_spec wanted = spec();
    struct server_facts facts = {.asked = true, .accounts = text_of("mha4rdb\tlocalhost\n")};
    struct rendering rendering = {&wanted, &mariadb, &facts};
    struct text text = sample("accounts.sql");

    render_accounts(&rendering, &text);
    CU_ASSERT_PTR_NOT_NULL(strstr(
        text.data, "CREATE USER IF NOT EXISTS 'mha4rdb_one'@'10.1.2.%' IDENTIFIED BY 'second secret'"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text.data, "GRANT REPLICATION SLAVE ON *.* TO 'mha4rdb_two'@'10.1.2.%'"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text.data, "'mha4rdb_standby'@'10.1.2.%'"));
    CU_ASSERT_PTR_NULL(strstr(text.data, "mha4rdb_far"));
    CU_ASSERT_PTR_NULL(strstr(text.data, "mha4rdb_db"));
    CU_ASSERT_PTR_NULL(strstr(text.data, "'password"));
    CU_ASSERT_PTR_NOT_NULL(strstr(
        text.data,
        "ALTER USER 'mha4rdb'@'localhost' IDENTIFIED BY 'first secret';\nSET SESSION sql_log_bin = 1;"));
    text_free(&text);
    snprintf(wanted.agent_password, sizeof wanted.agent_password, "it's");
    text = sample("accounts.sql");
    render_accounts(&rendering, &text);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(text.data, "CREATE USER IF NOT EXISTS 'mha4rdb'@'localhost' IDENTIFIED BY 'it''s'"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text.data, "ALTER USER 'mha4rdb'@'localhost' IDENTIFIED BY 'it''s';"));
    text_free(&text);
    snprintf(wanted.agent_password, sizeof wanted.agent_password, "password two"); /* a value is no hole */
    text = sample("accounts.sql");
    render_accounts(&rendering, &text);
    CU_ASSERT_PTR_NOT_NULL(strstr(text.data, "EXISTS 'mha4rdb'@'localhost' IDENTIFIED BY 'password two'"));
    text_free(&text);
    rendering.host = &mysql;
    text = sample("accounts-mysql.sql");
    render_accounts(&rendering, &text);
    CU_ASSERT_PTR_NOT_NULL(strstr(text.data, "'mha4rdb_two'@'10.1.0.0/255.255.240.0'"));
    text_free(&text);
    snprintf(wanted.nodes[1].address, sizeof wanted.nodes[1].address, "10.7.7.7:7420");
    text = sample("accounts-mysql.sql");
    render_accounts(&rendering, &text);
    CU_ASSERT_PTR_NOT_NULL(strstr(text.data, "'mha4rdb_two'@'%'"));
    text_free(&text);
    text_free(&facts.accounts);
}

/* ---- a server that runs ---- */

static void check_option(const struct text *text, const char *name, const char *expected)
{
    char value[128] = "(absent)";

    option_get(text->data, name, value, sizeof value);
    CU_ASSERT_STRING_EQUAL(value, expected);
}

static void test_options_of_a_new_server(void)
{
    const struct setup_spec wanted = spec();
    struct server_facts facts = {
        .asked = true,
        .variables = text_of("server_id\t1\nlog_bin\tOFF\nlog_slave_updates\tOFF\nbind_address\t127.0.0.1\n"
                             "sync_binlog\t0\nmax_binlog_size\t134217728\n")};
    const struct rendering rendering = {&wanted, &mariadb, &facts};
    struct text text = sample("mariadb.cnf"), now = {0}, restart = {0};

    render_options(&rendering, &text);
    check_option(&text, "server_id", "4");
    check_option(&text, "log_bin", "mysql-bin");
    settings_compare(text.data, &db_mariadb, &facts, &now, &restart);
    check_text(&now, "SET GLOBAL server_id = 4;\nSET GLOBAL sync_binlog = 1;\n");
    check_text(&restart,
               "it has no binary log, it does not log what it replicates, it listens on only one address");
    text_free(&text);
    text_free(&facts.variables);
}

static void test_options_of_one_that_replicates(void)
{
    const struct setup_spec wanted = spec();
    struct server_facts facts = {
        .asked = true,
        .named = text_of("app\tweb1.example\n"),
        .variables = text_of(
            "server_id\t77\nlog_bin\tON\nlog_bin_basename\t/var/log/mysql/bin\ndatadir\t/var/lib/mysql/\n"
            "log_slave_updates\tON\nbind_address\t*\nsync_binlog\t1\nbinlog_format\tMIXED\n")};
    const struct rendering rendering = {&wanted, &mariadb, &facts};
    struct text text = sample("mariadb.cnf"), now = {0}, restart = {0};

    render_options(&rendering, &text);
    check_option(&text, "server_id", "77");
    check_option(&text, "log_bin", "/var/log/mysql/bin");
    check_option(&text, "skip_name_resolve", "0");
    settings_compare(text.data, &db_mariadb, &facts, &now, &restart);
    check_text(&now, "SET GLOBAL binlog_format = 'ROW';\n");
    facts.lacks_guard = true;
    settings_compare(text.data, &db_mariadb, &facts, &now, &restart);
    CU_ASSERT(now.data && strstr(now.data, "\nINSTALL SONAME 'mha4rdb_guard.so';\n"));
    CU_ASSERT_EQUAL(restart.size, 0);
    text_free(&now);
    text_free(&text);
    text_free(&facts.variables);
    text_free(&facts.named);
}

/* The sample must not purge logs that the server has kept so far, nor slow down its applier. */
static void test_what_a_server_has_more_of(void)
{
    static const struct {
        const char *variables, *expiry, *threads;
    } cases[] = {
        {"log_bin\tON\nbinlog_expire_logs_seconds\t7776000\nslave_parallel_threads\t16\n", "7776000", "16"},
        {"log_bin\tON\nbinlog_expire_logs_seconds\t0\nslave_parallel_threads\t0\n", "0", "4"},
        {"log_bin\tON\nbinlog_expire_logs_seconds\t3600\n", "864000", "4"},
        {"log_bin\tOFF\nbinlog_expire_logs_seconds\t0\n", "864000", "4"},
    };
    const struct setup_spec wanted = spec();

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct server_facts facts = {.asked = true, .variables = text_of(cases[i].variables)};
        const struct rendering rendering = {&wanted, &mariadb, &facts};
        struct text text = sample("mariadb.cnf");

        render_options(&rendering, &text);
        check_option(&text, "binlog_expire_logs_seconds", cases[i].expiry);
        check_option(&text, "slave_parallel_threads", cases[i].threads);
        text_free(&text);
        text_free(&facts.variables);
    }
}

/* A primary that has the default number keeps it: its replica may have this host's. The replica is closed. */
static void test_a_pair(void)
{
    static const char variables[] =
        "server_id\t1\nlog_bin\tON\nlog_slave_updates\tON\nbind_address\t127.0.0.1\n"
        "read_only\tOFF\n";
    const struct setup_spec wanted = spec();
    struct server_facts primary = {
        .asked = true, .replicas = 1, .listens_everywhere = true, .variables = text_of(variables)};
    struct server_facts replica = {
        .asked = true, .replicates = true, .listens_everywhere = true, .variables = text_of(variables)};

    for (unsigned i = 0; i < 2; i++) {
        struct server_facts *facts = i ? &replica : &primary;
        const struct rendering rendering = {&wanted, &mariadb, facts};
        struct text text = sample("mariadb.cnf"), now = {0}, restart = {0};
        render_options(&rendering, &text);
        check_option(&text, "server_id", "1");
        settings_compare(text.data, &db_mariadb, facts, &now, &restart);
        if (i)
            check_text(&now, "SET GLOBAL read_only = 1;\n");
        CU_ASSERT_EQUAL(now.size, 0);
        CU_ASSERT_EQUAL(restart.size, 0);
        text_free(&text);
        text_free(&facts->variables);
    }
}

/* MySQL's plugins are installed while it serves; what it has is left out. One that is empty is restarted. */
static void test_plugins(void)
{
    struct server_facts facts = {
        .asked = true,
        .replicates = true,
        .databases = 1,
        .variables =
            text_of("binlog_format\tMIXED\nclone_max_concurrency\t16\nrpl_semi_sync_source_enabled\tOFF\n"
                    "bind_address\t*\nsuper_read_only\tOFF\n")};
    struct text options = sample("mysql.cnf"), now = {0}, restart = {0};

    settings_compare(options.data, &db_mysql, &facts, &now, &restart);
    check_text(&now, "SET @closed = @@GLOBAL.super_read_only;\nSET GLOBAL super_read_only = OFF;\n"
                     "SET SESSION sql_log_bin = 0;\n"
                     "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so';\n"
                     "SET SESSION sql_log_bin = 1;\nSET GLOBAL super_read_only = @closed;\n"
                     "SET GLOBAL super_read_only = 1;\n");
    check_text(&restart, "its binlog_format cannot be changed while it replicates");
    facts.replicates = false;
    facts.databases = 0;
    settings_compare(options.data, &db_mysql, &facts, &now, &restart);
    check_text(&now, "SET GLOBAL binlog_format = 'ROW';\n");
    check_text(&restart, "it has not loaded the plugins for semi-synchronous replication and cloning");
    text_free(&options);
    text_free(&facts.variables);
}

/* MariaDB's semi-sync has the names of MySQL's old plugins. */
static void test_old_plugins(void)
{
    struct server_facts facts = {.asked = true, .variables = text_of("rpl_semi_sync_slave_enabled\tOFF\n")};
    struct error err;

    CU_ASSERT_EQUAL(settings_check_plugins(&db_mariadb, &facts, &err), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(settings_check_plugins(&db_mysql, &facts, &err), ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "UNINSTALL PLUGIN rpl_semi_sync_slave;"));
    CU_ASSERT_PTR_NULL(strstr(err.text, "UNINSTALL PLUGIN rpl_semi_sync_master"));
    text_free(&facts.variables);
    facts.variables = text_of("rpl_semi_sync_replica_enabled\tON\n");
    CU_ASSERT_EQUAL(settings_check_plugins(&db_mysql, &facts, &err), ERR_OK);
    text_free(&facts.variables);
}

/* Carries out a start and one more step, with stand-ins for systemctl and for a client that shows `variable`.
 * `calls`: what systemctl was asked. */
static enum error_code start_server_with(const char *variable, bool runs, struct text *calls,
                                         struct error *err)
{
    static const char *const names[] = {"systemctl", "mysql", "calls"};
    char folder[] = "/tmp/mha4rdb-setup.XXXXXX", paths[3][64], *search = strdup(getenv("PATH"));
    struct setup_plan *plan = calloc(1, sizeof *plan);
    FILE *files[2];
    enum error_code code;

    CU_ASSERT_FATAL(plan && search && mkdtemp(folder));
    for (unsigned i = 0; i < 3; i++)
        snprintf(paths[i], sizeof paths[i], "%s/%s", folder, names[i]);
    for (unsigned i = 0; i < 2; i++)
        CU_ASSERT_FATAL((files[i] = fopen(paths[i], "w")) && chmod(paths[i], 0700) == 0);
    fprintf(files[0], "#!/bin/sh\necho \"$*\" >>%s\n", paths[2]);
    fprintf(files[1], "#!/bin/sh\necho '%s\tOFF'\n", variable);
    fclose(files[0]);
    fclose(files[1]);
    *plan = (struct setup_plan){.host = {.server = &db_mysql, .unit = "db", .runs = runs}};
    plan_add_command(plan, STEP_RESTART, "", "systemctl start db");
    plan_add_command(plan, STEP_COMMAND, "", "systemctl start agent");
    setenv("PATH", folder, 1);
    code = setup_do(plan, NULL, err);
    setenv("PATH", search, 1);
    CU_ASSERT_EQUAL_FATAL(file_read(paths[2], calls, &(struct error){0}), ERR_OK);
    for (unsigned i = 0; i < 3; i++)
        unlink(paths[i]);
    rmdir(folder);
    setup_plan_free(plan);
    free(search);
    return code;
}

static void test_old_plugins_of_a_stopped_server(void)
{
    struct text calls = {0};
    struct error err = {0};

    CU_ASSERT_EQUAL(start_server_with("rpl_semi_sync_master_enabled", false, &calls, &err), ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "UNINSTALL PLUGIN rpl_semi_sync_master;"));
    check_text(&calls, "start db\nstop db\n");
    CU_ASSERT_EQUAL(start_server_with("rpl_semi_sync_source_enabled", false, &calls, &err), ERR_OK);
    check_text(&calls, "start db\nstart agent\n");
    /* one that was serving was asked beforehand, and is never stopped */
    CU_ASSERT_EQUAL(start_server_with("rpl_semi_sync_master_enabled", true, &calls, &err), ERR_OK);
    check_text(&calls, "start db\nstart agent\n");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("setup", NULL, NULL);
    CU_ADD_TEST(suite, test_conf_get);
    CU_ADD_TEST(suite, test_conf_set);
    CU_ADD_TEST(suite, test_what_is_the_same_stays);
    CU_ADD_TEST(suite, test_conf_as_it_was_saved);
    CU_ADD_TEST(suite, test_conf_remove);
    CU_ADD_TEST(suite, test_options);
    CU_ADD_TEST(suite, test_agent_file);
    CU_ADD_TEST(suite, test_other_files);
    CU_ADD_TEST(suite, test_cluster_removed);
    CU_ADD_TEST(suite, test_accounts);
    CU_ADD_TEST(suite, test_options_of_a_new_server);
    CU_ADD_TEST(suite, test_options_of_one_that_replicates);
    CU_ADD_TEST(suite, test_what_a_server_has_more_of);
    CU_ADD_TEST(suite, test_a_pair);
    CU_ADD_TEST(suite, test_plugins);
    CU_ADD_TEST(suite, test_old_plugins);
    CU_ADD_TEST(suite, test_old_plugins_of_a_stopped_server);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
