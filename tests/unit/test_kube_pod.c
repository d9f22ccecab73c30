/* What a pod renders and decides. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/base/edit.h"
#include "common/base/note.h"
#include "common/group/formation.h"
#include "common/group/settings.h"
#include "kube/api/object.h"
#include "kube/pod/application.h"
#include "kube/pod/configure.h"
#include "kube/pod/output.h"

#define SECOND 1000000u
#define HAS(text, part) CU_ASSERT_PTR_NOT_NULL(strstr(text, part))
#define LACKS(text, part) CU_ASSERT_PTR_NULL(strstr(text, part))

static char key_path[] = "/tmp/mha4rdb-key-XXXXXX", conf_path[] = "/tmp/mha4rdb-conf-XXXXXX";
static struct kube_pod pod;
static struct pod_server server;
static struct text out;
static struct error err;

static void begin(const char *engine)
{
    kube_pod_free(&pod);
    text_clear(&out);
    pod = (struct kube_pod){.cluster = "shop", .namespace = "web", .name = "shop-0", .address = "192.0.2.1"};
    pod.spec = json_pack("{ss s{} s{ssss}}", "engine", engine, "settings", "application", "user", "app",
                         "database", "my_db");
    server = (struct pod_server){.engine = engine_of(pod.spec),
                                 .version = 170000,
                                 .passwords = {"a'?2\\", "second", "third", "proof"}};
}

static const char *sample(const char *name)
{
    static char text[65536];
    char path[128];

    snprintf(path, sizeof path, "packaging/samples/%s", name);
    note_read(path, text, sizeof text);
    CU_ASSERT_TRUE(text[0]);
    return text;
}

/* As the agent or the arbiter reads it. */
static void read_group(bool is_member, struct group_settings *group)
{
    struct config_file file;

    text_clear(&out);
    configure_member(&pod, is_member, &out);
    text_replace(&out, POD_KEY, key_path);
    unlink(conf_path);
    CU_ASSERT_TRUE_FATAL(note_write(conf_path, out.data));
    CU_ASSERT_EQUAL_FATAL(config_file_open(&file, conf_path, &err), ERR_OK);
    group_settings_read(
        &file, pod.arbiter ? config_lookup(&file.config, "clusters.[0]") : config_root_setting(&file.config),
        group);
    if (config_file_close(&file) != ERR_OK) {
        puts(err.text);
        CU_FAIL_FATAL("refused");
    }
}

/* 0: it founds nothing. The pod after the last is the arbiter. */
static uint64_t founders(unsigned size, bool arbiter, unsigned ordinal, bool formed, bool is_member)
{
    static char name[32];
    struct group_settings group;
    struct text described = {0};
    uint64_t digest;

    begin("mariadb");
    pod.arbiter = ordinal == KUBE_PODS_MAX;
    pod.ordinal = pod.arbiter ? 0 : ordinal;
    snprintf(name, sizeof name, "shop%s-%u", pod.arbiter ? "-arbiter" : "", pod.ordinal);
    pod.name = name;
    pod.plan = json_pack("{si sb sb}", "size", size, "arbiter", arbiter, "formed", formed);
    read_group(is_member, &group);
    digest = formation_digest(group.nodes, group.node_count);
    settings_describe(group_setting_rows, &group, &described); /* what `mhactl check` compares */
    CU_ASSERT_EQUAL(strstr(described.data, "nodes=") != NULL, digest != 0);
    text_free(&described);
    return digest;
}

static void test_every_plan(void)
{
    for (unsigned plan = 2; plan < 2 * (KUBE_PODS_MAX + 1); plan++) {
        unsigned size = plan / 2, arbiter = plan % 2, count = 0;
        uint64_t first = founders(size, arbiter, 0, false, false);

        for (unsigned ordinal = 0; ordinal <= KUBE_PODS_MAX; ordinal++) {
            uint64_t own = founders(size, arbiter, ordinal, false, false);

            CU_ASSERT_TRUE(own == 0 || own == first);
            count += own != 0;
            CU_ASSERT_EQUAL(founders(size, arbiter, ordinal, true, false), 0);
            CU_ASSERT_EQUAL(founders(size, arbiter, ordinal, false, true), 0);
        }
        CU_ASSERT_EQUAL(count, (size + arbiter - 1) | 1);
    }
}

static void test_the_zone_is_the_site(void)
{
    static const char *const zones[] = {"", "0", "Eu_west.1-a",
                                        "012345678901234567890123456789012345678901234567890123456789012"};

    for (size_t i = 0; i < 2 * sizeof zones / sizeof zones[0]; i++) {
        struct group_settings group;

        begin("mariadb");
        pod.arbiter = i % 2;
        pod.name = pod.arbiter ? "shop-arbiter-0" : "shop-0";
        strcpy(pod.site, zones[i / 2]);
        read_group(true, &group);
        CU_ASSERT_STRING_EQUAL(group.site.name, zones[i / 2]);
        CU_ASSERT_EQUAL(strstr(out.data, "site") != NULL, zones[i / 2][0] != '\0');
    }
}

static void test_times_and_ipv6(void)
{
    struct group_settings group;

    begin("postgresql");
    strcpy(pod.address, "2001:db8::1");
    object_put(pod.spec, "raftConfig",
               json_pack("{ssss}", "electionTimeout", "1s500ms", "heartbeatInterval", "0.29s"));
    CU_ASSERT_EQUAL(configure_check(pod.spec, &err), ERR_OK);
    read_group(false, &group);
    CU_ASSERT_TRUE(group.election_us == 1500000 && group.heartbeat_us == 290000);
    HAS(out.data, "\"[2001:db8::1]:7420\"");
    HAS(out.data, "probe_timeout_ms = 3000;");
    for (const char *const *wrong = ARGV("", "5", "s", "-1s", "2m", "800ms"); *wrong; wrong++) {
        object_put(pod.spec, "raftConfig.electionTimeout", json_string(*wrong));
        CU_ASSERT_EQUAL(configure_check(pod.spec, &err), ERR_INVALID);
    }
}

static void expect_settings(const char *engine, enum error_code code, const char *const *names)
{
    for (; *names; names++) {
        begin(engine);
        object_put(pod.spec, "settings", json_pack("{ss}", *names, "1"));
        if (configure_check(pod.spec, &err) != code || (code && !strstr(err.text, *names))) {
            printf("%s: %s\n", engine, *names);
            CU_FAIL("misjudged");
        }
    }
}

static void test_refusals(void)
{
    for (const char *const *engine = ARGV("mariadb", "mysql"); *engine; engine++) {
        expect_settings(*engine, ERR_INVALID,
                        ARGV("sync_binlog", "Sync-Binlog", "loose-skip-log-bin", "read_only", "datadir",
                             "server_id", "port", "skip_grant_tables", "skip_name_resolve",
                             "skip_slave_start", "rpl_semi_sync_master_timeout",
                             "innodb_flush_log_at_trx_commit", "replicate-do-db", "a\nb", "!include x", ""));
        expect_settings(*engine, ERR_OK,
                        ARGV("max_connections", "innodb-buffer-pool-size", "sql_mode", "max_allowed_packet",
                             "transaction_isolation", "binlog_expire_logs_seconds", "innodb_flush_method",
                             "plugin_load_add", "default_time_zone", "lower_case_table_names",
                             "log_bin_trust_function_creators", "loose_of_a_plugin"));
    }
    expect_settings("mariadb", ERR_INVALID, ARGV("sync_binl", "datad", "init_rpl_role"));
    expect_settings("postgresql", ERR_INVALID,
                    ARGV("fsync", "Synchronous_Commit", "synchronous_standby_names", "include", "hba_file",
                         "listen_addresses"));
    expect_settings("postgresql", ERR_OK,
                    ARGV("max_connections", "shared_buffers", "shared_preload_libraries", "wal_keep_size",
                         "wal_level", "pg_stat_statements.max", "TimeZone", "max_wal_senders", "huge_pages"));
    for (const char *const *user = ARGV("root", "mha4rdb_standby", ""); *user; user++) {
        begin("mariadb");
        object_put(pod.spec, "application.user", json_string(*user));
        CU_ASSERT_EQUAL(configure_check(pod.spec, &err), ERR_INVALID);
    }
}

static void test_settings_stay_text(void)
{
    begin("mysql");
    pod.ordinal = 2;
    object_put(pod.spec, "settings", json_pack("{sssi}", "a", "x\"#\\\nsync_binlog=0", "b", 7));
    configure_server(&pod, &server, sample("mysql.cnf"), &out);
    HAS(out.data, "\na = \"x\\\"#\\\\\\nsync_binlog=0\"\nb = \"7\"\n");
    HAS(out.data, "\nserver_id = 13 ");

    begin("mariadb");
    server.has_plugins = true;
    configure_server(&pod, &server, sample("mariadb.cnf"), &out);
    HAS(out.data, "\nplugin_load_add = mha4rdb_guard.so\n");
    HAS(out.data, "\nplugin_dir = /etc/mha4rdb/plugin\n");

    begin("postgresql");
    strcpy(server.guard, "/guard.so");
    object_put(
        pod.spec, "settings",
        json_pack("{ssssss}", "a", "'\nfsync=off", "shared_preload_libraries", "x", "max_connections", "12"));
    configure_server(&pod, &server, sample("postgresql.conf"), &out);
    HAS(out.data, "\na = '''\\nfsync=off'\nshared_preload_libraries = 'x, /guard.so'\n");
    LACKS(out.data, "\nreserved_connections");
}

static void test_settings_override_defaults(void)
{
    for (const char *const *engine = ARGV("mariadb", "mysql"); *engine; engine++) {
        begin(*engine);
        object_put(pod.spec, "settings.log_bin_trust_function_creators", json_integer(0));
        configure_server(&pod, &server, sample(server.engine->settings_sample), &out);
        HAS(strstr(out.data, "_function_creators = 1\n") ?: "", "_function_creators = \"0\"\n");
        HAS(strstr(out.data, "_logs_seconds = 259200\n") ?: "", "# spec.settings");
    }
    for (const char *const *path = ARGV("settings.expire_logs_days", "settings.Expire-Logs-Days",
                                        "settings.loose-expire_logs_days");
         *path; path++) {
        begin("mysql");
        object_put(pod.spec, *path, json_integer(9));
        configure_server(&pod, &server, sample("mysql.cnf"), &out);
        LACKS(out.data, "binlog_expire_logs_seconds");
    }
}

static const char *galera_option(const char *name)
{
    static char value[256];

    text_clear(&out);
    configure_server(&pod, &server, sample("galera.cnf"), &out);
    CU_ASSERT_TRUE(option_get(out.data, name, value, sizeof value));
    return value;
}

static void test_galera_options(void)
{
    begin("galera");
    strcpy(pod.address, "10.0.0.7");
    pod.ordinal = 2;
    strcpy(server.provider, "/usr/lib64/galera-4/libgalera_smm.so");
    CU_ASSERT_STRING_EQUAL(galera_option("wsrep_provider"), server.provider);
    CU_ASSERT_STRING_EQUAL(galera_option("wsrep_node_address"), pod.address);
    strcpy(pod.address, "fd00::7");
    CU_ASSERT_STRING_EQUAL(galera_option("wsrep_node_address"), "[fd00::7]");
    CU_ASSERT_STRING_EQUAL(galera_option("server_id"), "1");
    LACKS(out.data, "192.0.2.");
    HAS(out.data, "\nwsrep_sst_auth = \"mha4rdb-copy:a'?2\\\\\"\n");
    object_put(pod.spec, "settings.wsrep-provider-options", json_string("gcs.fc_limit=99"));
    HAS(galera_option("wsrep_provider_options"), "gcache.size=256M;gcs.fc_limit=99");

    text_clear(&out);
    configure_member(&pod, false, &out);
    HAS(out.data, "kind = \"galera\"");
    HAS(out.data, "rejoin = \"auto\"");
    for (const char *const *key = ARGV("replication_", "start_to_follow", "rebuild"); *key; key++)
        LACKS(out.data, *key);
}

static void test_galera_group_names(void)
{
    char first[256];

    begin("galera");
    pod.cluster = "a-name-with-forty-characters-01234567890";
    strcpy(first, galera_option("wsrep_cluster_name"));
    CU_ASSERT(strlen(first) < 32);
    pod.name = "another";
    CU_ASSERT_STRING_EQUAL(galera_option("wsrep_cluster_name"), first);
    pod.namespace = "staging";
    CU_ASSERT_STRING_NOT_EQUAL(galera_option("wsrep_cluster_name"), first);
    pod.namespace = "web";
    pod.plan = json_pack("{si}", "formation", 2);
    CU_ASSERT_STRING_NOT_EQUAL(galera_option("wsrep_cluster_name"), first);
}

static void test_galera_refusals(void)
{
    expect_settings("galera", ERR_OK, ARGV("wsrep_sync_wait", "wsrep-slave-threads", "max_connections"));
    expect_settings("galera", ERR_INVALID,
                    ARGV("wsrep_cluster_address", "wsrep_new_cluster", "wsrep_sst_method", "gtid_domain_id",
                         "loose_wsrep_provider_options", "wsrep_provider_opt", "innodb_autoinc_lock_mode"));
    expect_settings("mariadb", ERR_INVALID, ARGV("wsrep_sync_wait"));
    begin("galera");
    object_put(pod.spec, "settings.wsrep_provider_options",
               json_string("gcache.size=2G; evs.suspect_timeout=PT9S;"));
    CU_ASSERT_EQUAL(configure_check(pod.spec, &err), ERR_OK);
    object_put(pod.spec, "settings.wsrep_provider_options", json_string("gcache.size=2G; pc.ignore_sb=1"));
    CU_ASSERT_EQUAL(configure_check(pod.spec, &err), ERR_INVALID);
    HAS(err.text, "remove pc.ignore_sb");
    object_put(pod.spec, "settings.wsrep_provider_options", json_integer(1));
    CU_ASSERT_EQUAL(configure_check(pod.spec, &err), ERR_INVALID);
}

static void test_tools_for_backups(void)
{
    for (const struct db_profile *const *each = db_profiles, *engine; (engine = *each); each++)
        for (const char *const *section = ARGV("backup", "restore"); *section; section++) {
            const char *tool = engine->catalogue == CATALOGUE_MARIADB ? " setsid" : " tar";
            char names[512];

            begin(engine->name);
            engine_list_tools(pod.spec, names, sizeof names);
            LACKS(names, tool);
            object_put(pod.spec, *section, json_object());
            engine_list_tools(pod.spec, names, sizeof names);
            HAS(names, tool);
        }
}

static void test_accounts(void)
{
    for (const struct db_profile *const *each = db_profiles, *engine; (engine = *each); each++) {
        const char *text = sample(engine->accounts_sample);

        begin(engine->name);
        configure_accounts("shop", &server, text, true, &out);
        for (const char *const *part = ARGV("'a''?2\\\\'", "'third'", engine->galera ? NULL : "'second'");
             *part; part++)
            HAS(out.data, *part);
        for (const char *const *part =
                 ARGV("password one", "password two", "192.0.2", "_db1", "_db2", "\n\n");
             *part; part++)
            LACKS(out.data, *part);
        if (!engine->galera)
            HAS(out.data,
                engine == &db_postgresql ? "ALTER ROLE mha4rdb_replication" : "TO 'mha4rdb_shop-6'@'%'");
    }
    begin("mysql");
    configure_application(pod.spec, CONFIGURE_SET_UP, "it's", &out);
    HAS(out.data,
        "IDENTIFIED BY 'it''s';\nSET @grant = CONCAT('GRANT ALL ON ', IF(0 /*!80016 OR @@partial_revokes */, "
        "CONCAT('`', REPLACE('my_db', '`', '``'), '`'), '`my\\\\_db`'), '.* TO ', QUOTE('app'), '@''%''');");
    for (const struct db_profile *const *each = db_profiles, *engine; (engine = *each); each++) {
        begin(engine->name);
        configure_application(pod.spec, CONFIGURE_PASSWORD, "it's", &out);
        HAS(out.data, "'it''s';");
        LACKS(out.data, "GRANT");
        LACKS(out.data, "CREATE");
    }
}

static unsigned version_of(const char *engine, const char *printed)
{
    unsigned version;

    begin(engine);
    return engine_read_version(server.engine, printed, &version, &err) == ERR_OK ? version : 0;
}

static void test_versions(void)
{
    CU_ASSERT_EQUAL(version_of("mysql", "/usr/sbin/mysqld  Ver 8.4.3 for Linux on x86_64"), 80403);
    CU_ASSERT_EQUAL(version_of("mysql", "mysqld  Ver 5.7.44 for Linux"), 0);
    CU_ASSERT_EQUAL(version_of("mysql", "mysqld  Ver 10.11.6-MariaDB for Linux"), 0);
    CU_ASSERT_EQUAL(version_of("mariadb", "mariadbd  Ver 11.4.5-MariaDB-ubu2404 for Linux"), 110405);
    CU_ASSERT_EQUAL(version_of("postgresql", "postgres (PostgreSQL) 17.5 (Debian 17.5-1)"), 170500);
    CU_ASSERT_EQUAL(version_of("postgresql", "postgres (PostgreSQL) 17.2 (Debian 17.2-1)"), 0);
    CU_ASSERT_EQUAL(version_of("postgresql", "postgres (PostgreSQL) 16.2"), 0);
    CU_ASSERT_STRING_EQUAL(err.text, "the image has postgresql 16.2; set spec.image to 16.9 or later");
    CU_ASSERT_EQUAL(version_of("postgresql", "postgres (PostgreSQL) 15.13"), 151300);
    CU_ASSERT_EQUAL(version_of("postgresql", "postgres (PostgreSQL) 18beta1"), 180000);
    CU_ASSERT_EQUAL(version_of("postgresql", "postgres (PostgreSQL) 14.9"), 0);
}

static void test_causes(void)
{
    struct output output = {0};

    output_note_line(&output, "0 [ERROR] long ago", 0);
    output_note_line(&output, "0 [ERROR] unknown variable 'a=1'", 60 * SECOND);
    output_note_line(&output, "0 [ERROR] Aborting", 60 * SECOND);
    CU_ASSERT_STRING_EQUAL(output_cause(&output, 61 * SECOND), "unknown variable 'a=1'");
    output_note_line(&output, "[7] LOG:  invalid value for parameter \"a\"", 90 * SECOND);
    output_note_line(&output, "[7] HINT:  Valid units are", 90 * SECOND);
    output_note_line(&output, "[7] FATAL:  configuration file \"f\" contains errors", 90 * SECOND);
    CU_ASSERT_STRING_EQUAL(output_cause(&output, 90 * SECOND), "invalid value for parameter \"a\"");
    CU_ASSERT_EQUAL(pod_job_run(&(struct pod_job){.input = "a\n", .file = "b\n", .output.quiet = true},
                                ARGV("sh", "-c", "echo $(cat - " JOB_FILE "); exit 3"), &err),
                    ERR_REFUSED);
    CU_ASSERT_STRING_EQUAL(err.text, "sh ended with exit status 3: a b");
    CU_ASSERT_EQUAL(output_oom_kills("oom_kill_disable 1\nunder_oom 0\noom_kill 12\n"), 12);
    CU_ASSERT_EQUAL(output_oom_kills("low 0\nhigh 0\nmax 9\noom 4\noom_kill 3\noom_group_kill 1\n"), 3);
    CU_ASSERT_EQUAL(output_oom_kills(""), 0);
}

static void test_application(void)
{
    struct application state = {.pending = true};

    CU_ASSERT_PTR_NULL(application_next(&state, APPLICATION_NONE, 1, 0));
    HAS(application_note(&state, APPLICATION_NONE), "not set up yet");
    /* a replica that the account has not reached */
    for (unsigned i = 0; i < 3; i++) {
        CU_ASSERT_STRING_EQUAL(application_next(&state, APPLICATION_REPLICA, 1, state.due_us), "check");
        application_ended(&state, "", 0);
        CU_ASSERT_STRING_EQUAL(application_note(&state, APPLICATION_REPLICA), "");
    }
    HAS(application_note(&state, APPLICATION_PRIMARY), "not set up yet");
    application_ended(&state, NULL, 0);
    /* one that shuts the application out */
    for (unsigned i = 0; i < 2; i++) {
        CU_ASSERT_STRING_EQUAL(application_note(&state, APPLICATION_REPLICA), "");
        CU_ASSERT_STRING_EQUAL(application_next(&state, APPLICATION_REPLICA, 1, state.due_us), "check");
        application_ended(&state, "insecure", 0);
    }
    CU_ASSERT_STRING_EQUAL(application_note(&state, APPLICATION_REPLICA), "insecure");
    /* a failover */
    CU_ASSERT_STRING_EQUAL(application_note(&state, APPLICATION_PRIMARY), "");
    CU_ASSERT_PTR_NULL(application_next(&state, APPLICATION_PRIMARY, 2, 2 * SECOND));
    CU_ASSERT_STRING_EQUAL(application_note(&state, APPLICATION_PRIMARY), "");
    CU_ASSERT_STRING_EQUAL(application_next(&state, APPLICATION_PRIMARY, 2, 4 * SECOND), "ensure");
    application_ended(&state, NULL, 4 * SECOND);
    CU_ASSERT_PTR_NULL(application_next(&state, APPLICATION_PRIMARY, 2, 13 * SECOND));
    CU_ASSERT_PTR_NOT_NULL(application_next(&state, APPLICATION_PRIMARY, 2, 14 * SECOND));
    application_ended(&state, NULL, 99 * SECOND);
    /* a new password, which the server refuses */
    for (unsigned now = 100; now < 102; now++) {
        CU_ASSERT_STRING_EQUAL(application_next(&state, APPLICATION_PRIMARY, 3, now * SECOND), "ensure");
        application_ended(&state, "too short", now * SECOND);
        CU_ASSERT_PTR_NULL(application_next(&state, APPLICATION_PRIMARY, 3, now * SECOND));
    }
    CU_ASSERT_STRING_EQUAL(application_note(&state, APPLICATION_PRIMARY), "too short");
}

static void test_refused_logins(void)
{
    CU_ASSERT_EQUAL(application_trouble("ERROR 1045 (28000): Access denied"), APPLICATION_PASSWORD);
    CU_ASSERT_EQUAL(application_trouble("Passwort-Authentifizierung fehlgeschlagen"), APPLICATION_PASSWORD);
    CU_ASSERT_EQUAL(application_trouble("ERROR 1049 (42000): Unknown database 'a'"), APPLICATION_DATABASE);
    CU_ASSERT_EQUAL(application_trouble("permission denied for database \"a\""), APPLICATION_DATABASE);
    CU_ASSERT_EQUAL(application_trouble("ERROR 1040 (HY000): Too many connections"), APPLICATION_BARRED);
    CU_ASSERT_EQUAL(application_trouble("role \"a\" is not permitted to log in"), APPLICATION_BARRED);
    CU_ASSERT(application_may_be_behind("ERROR 1045 (28000): Access denied"));
    CU_ASSERT(application_may_be_behind("ERROR 1524 (HY000): Plugin 'mysql_native_password' is not loaded"));
    CU_ASSERT(application_may_be_behind("database \"a\" does not exist"));
    CU_ASSERT(!application_may_be_behind("ERROR 3159 (08004): Connections using insecure transport"));
    CU_ASSERT(
        !application_may_be_behind("ERROR 1184 (08S01): Aborted connection (init_connect command failed)"));
}

static void test_limits_that_were_kept(void)
{
    const char *kept = "max_connections = '+100'\nmax_wal_size = '2GB'\nmax_wal_senders = '+12'";

    begin("postgresql");
    configure_kept_limits(&pod, "max_connections = '100'\n\n# max_wal_senders = '+12'\n", true, &out);
    CU_ASSERT(!out.data || !out.data[0]);
    configure_kept_limits(&pod, kept, false, &out);
    HAS(out.data, "shop-0 still runs with max_connections = 100, max_wal_senders = 12");
    HAS(out.data, "`kubectl -n web delete pod shop-0`");
    LACKS(out.data, "lower-limits.signal");
    configure_kept_limits(&pod, kept, true, &out);
    HAS(out.data, "lower-limits.signal");
}

static void test_settings_that_sql_hides(void)
{
    json_auto_t *persisted = json_pack("{s:i s:{s:{s:s}}}", "Version", 2, "mysql_dynamic_variables",
                                       "max_connections", "Value", "200");

    begin("postgresql");
    object_put(pod.spec, "settings",
               json_pack("{s:s s:i s:s}", "jit", "OFF", "max_connections", 60, "work_mem", "64MB"));
    configure_hidden_setting(
        &pod, "jit = 'off'\nmax_connections = '+100'\n# work_mem = '1MB'\nwork_memory = '1'\n", NULL, &out);
    CU_ASSERT(out.size == 0);
    configure_hidden_setting(&pod, "work_mem = '64MB'\nwork_mem = '8MB'", NULL, &out);
    HAS(out.data, "-c 'ALTER SYSTEM RESET work_mem' && kubectl -n web delete pod shop-0`");

    begin("mysql");
    object_put(pod.spec, "settings.max-connections", json_integer(200));
    configure_hidden_setting(&pod, "", persisted, &out);
    CU_ASSERT(out.size == 0);
    object_put(pod.spec, "settings.max-connections", json_integer(300));
    configure_hidden_setting(&pod, "", persisted, &out);
    HAS(out.data, "-e 'RESET PERSIST max_connections'");
}

static void test_a_failure_that_quotes_a_setting(void)
{
    char about_a_row[256] = "row 7 is ON ''", about_a_library[256] = "could not access file \"cron\"";

    begin("postgresql");
    object_put(
        pod.spec, "settings",
        json_pack("{s:s s:i s:s s:s}", "jit", "ON", "a", 7, "b", "", "shared_preload_libraries", "cron"));
    configure_blame_setting(pod.spec, about_a_row, sizeof about_a_row);
    LACKS(about_a_row, "spec.settings");
    configure_blame_setting(pod.spec, about_a_library, sizeof about_a_library);
    HAS(about_a_library, "spec.settings.shared_preload_libraries, so correct or remove that");
}

int main(void)
{
    close(mkstemp(key_path));
    close(mkstemp(conf_path));
    note_write(key_path, "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff\n");
    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite("a pod", NULL, NULL);
    CU_add_test(suite, "the nodes of every plan", test_every_plan);
    CU_add_test(suite, "the zone is the site", test_the_zone_is_the_site);
    CU_add_test(suite, "times, and IPv6", test_times_and_ipv6);
    CU_add_test(suite, "what is refused", test_refusals);
    CU_add_test(suite, "settings stay text", test_settings_stay_text);
    CU_add_test(suite, "settings override the defaults", test_settings_override_defaults);
    CU_add_test(suite, "Galera's options", test_galera_options);
    CU_add_test(suite, "Galera's group names", test_galera_group_names);
    CU_add_test(suite, "what is refused for Galera", test_galera_refusals);
    CU_add_test(suite, "tools for backups", test_tools_for_backups);
    CU_add_test(suite, "accounts", test_accounts);
    CU_add_test(suite, "a failure that quotes a setting", test_a_failure_that_quotes_a_setting);
    CU_add_test(suite, "versions", test_versions);
    CU_add_test(suite, "why a program failed", test_causes);
    CU_add_test(suite, "when the application's account is set up", test_application);
    CU_add_test(suite, "why the application cannot log in", test_refused_logins);
    CU_add_test(suite, "limits that PostgreSQL has kept", test_limits_that_were_kept);
    CU_add_test(suite, "settings that SQL hides", test_settings_that_sql_hides);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    unlink(key_path);
    unlink(conf_path);
    return failures != 0;
}
