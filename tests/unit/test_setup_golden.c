/* Every file, statement and command that `mhactl setup` and `join` plan for each kind of server, compared with
 * tests/unit/rendered_golden/. The host is made up: it has its own /etc and samples, and scripts in place of
 * systemctl and the servers' clients. No plan is carried out. */
#include <netinet/in.h>
#include <sys/stat.h>

#include "client/setup/host/certificate.h"
#include "client/setup/plan.h"
#include "common/base/quote.h"
#include "golden.h"
#include "mounts.h"

#define PROGRAMS "/etc/programs"
#define SAMPLES "/usr/share/mha4rdb/samples"
#define PG_ETC "/etc/postgresql"

/* It prints each file that is named after a word of its input. */
static const char client[] = "#!/bin/sh\n"
                             "read -r question\n"
                             "while read -r line; do question=\"$question $line\"; done\n"
                             "for answer in /etc/answers/*; do\n"
                             "    [ -e \"$answer\" ] || continue\n"
                             "    case $question in *\"${answer##*/}\"*)\n"
                             "        while IFS= read -r row; do printf '%s\\n' \"$row\"; done <\"$answer\"\n"
                             "    esac\n"
                             "done\n";
static const char systemctl[] =
    "#!/bin/sh\n"
    "case $* in *UnitFileState*mha4rdb*|*socket) ;; *UnitFileState*) echo enabled; esac\n";

static struct setup_spec spec;
static struct setup_host host;

static void write_program(const char *path, const char *script)
{
    write_file(path, script);
    chmod(path, 0755);
}

static bool make_host(void)
{
    if (!mount_empty("/etc") || !mount_empty("/var/lib") || !mount_empty("/usr/share") ||
        mkdir("/usr/share/mha4rdb", 0755) != 0 || mkdir(SAMPLES, 0755) != 0 ||
        mount("packaging/samples", SAMPLES, NULL, MS_BIND, NULL) != 0 || mkdir(PROGRAMS, 0755) != 0 ||
        mkdir("/etc/answers", 0755) != 0 || mkdir(PG_ETC, 0755) != 0)
        return false;
    write_file("/etc/passwd", "maria:x:0:0::/:/bin/sh\npostgres:x:0:0::/:/bin/sh\n");
    write_file("/etc/my.cnf", "[mysqld]");
    write_file(PG_ETC "/postgresql.conf", "port = 5433\n");
    write_file(PG_ETC "/pg_hba.conf", "local all all peer\n");
    write_file(PG_ETC "/pg_ident.conf", "");
    write_file(PG_ETC "/start.conf", "# auto, manual or disabled\nauto\n");
    write_program(PROGRAMS "/systemctl", systemctl);
    write_program(PROGRAMS "/mariadb", client);
    write_program(PROGRAMS "/mysql", client);
    write_program(PROGRAMS "/psql", client);
    write_program(PROGRAMS "/runuser", client); /* of psql */
    return setenv("PATH", PROGRAMS, 1) == 0;
}

/* The rows for any question that contains `word`. */
static void answer(const char *word, const char *rows)
{
    char path[128];

    snprintf(path, sizeof path, "/etc/answers/%s", word);
    write_file(path, rows);
}

/* The first host has IPv4 and no encryption. One that joins has IPv6, more addresses and awkward passwords. */
static void begin(enum setup_role role, const struct db_profile *server)
{
    static const struct setup_spec first = {.role = SETUP_FIRST,
                                            .cluster = "mall",
                                            .node = "one",
                                            .node_count = 1,
                                            .nodes = {{"one", "10.1.2.21:7420"}},
                                            .vip_count = 1,
                                            .vips = {{"10.1.2.9", 24, "eth0", .in_subnet = true}},
                                            .key = "the key",
                                            .agent_password = "for the agent",
                                            .replication_password = "for replicas",
                                            .setting_count = 1,
                                            .settings = {{"database.replication_tls", "false"}}};
    static const struct setup_spec joining = {
        .role = SETUP_DATABASE,
        .cluster = "mall",
        .node = "two",
        .node_count = 3,
        .nodes = {{"one", "[2001:db8:1:2::21]:7420"},
                  {"two", "[2001:db8:1:2::22]:7420", .joins = true},
                  {"judge", "[2001:db8:7::23]:7420", .arbiter = true}},
        .vip_count = 3,
        .vips = {{"2001:db8:1:2::9", 64, "eth0", .in_subnet = true},
                 {"10.1.2.9", 24, "eth1"},
                 {"10.1.2.8", 24, "eth1", .reader = true}},
        .ipv6 = true,
        .key = "the key",
        .agent_password = "it's \"a\\b\"",
        .replication_password = "$1 ?2 %s",
        .tls = {"the CA\n",
                "its key\n",
                "db.example.com\n",
                "the server's\n",
                {CERTIFICATE_FILE, CERTIFICATE_FILE, ""}},
        .setting_count = 2,
        .settings = {{"database.replication_tls", "true"}, {"profile", "\"fast\""}}};
    static const struct setup_host hosts[] = {
        [CATALOGUE_MARIADB] = {.version = "10.11.6",
                               .unit = "mariadb.service",
                               .tls.user = "maria",
                               .socket = "/run/maria/maria.sock",
                               .options_file = "/etc/mysql/mariadb.conf.d/zz-mha4rdb.cnf",
                               .port = 3307,
                               .galera = {.datadir = "/var/lib/maria", .provider = "/lib/galera.so"}},
        [CATALOGUE_MYSQL] = {.version = "8.4.3",
                             .unit = "mysqld.service",
                             .tls.user = "mysql",
                             .socket = "/var/lib/mysql/mysql.sock",
                             .options_file = "/etc/my.cnf.d/zz-mha4rdb.cnf",
                             .options_includer = "/etc/my.cnf",
                             .port = 3308},
        [CATALOGUE_POSTGRESQL] = {.version = "17.6",
                                  .unit = "postgresql@17-mall.service",
                                  .socket = "/run/postgresql/.s.PGSQL.5433",
                                  .options_file = PG_ETC "/mha4rdb.conf",
                                  .port = 5433,
                                  .postgresql = {"postgres", PROGRAMS, "/var/lib/pg",
                                                 PG_ETC "/postgresql.conf", PG_ETC "/pg_hba.conf",
                                                 PG_ETC "/pg_ident.conf", PG_ETC "/start.conf"}},
    };

    CU_ASSERT_FATAL(mount_empty("/etc/answers"));
    spec = role == SETUP_FIRST ? first : joining;
    host = hosts[server->catalogue];
    spec.server = host.server = server;
    host.runs = true;
    host.prefix = spec.vips[0].prefix;
    strcpy(host.address, spec.ipv6 ? "2001:db8:1:2::22" : "10.1.2.21");
}

/* Not as --dry-run prints them, which leaves secrets out. */
static void compare_plan(const char *name)
{
    static const char *const kinds[] = {[STEP_FILE] = "file",       [STEP_REMOVE] = "remove",
                                        [STEP_STATEMENTS] = "sql",  [STEP_COMMAND] = "command",
                                        [STEP_RESTART] = "restart", [STEP_AT_PRIMARY] = "sql at the primary",
                                        [STEP_DISABLE] = "disable", [STEP_CERTIFICATE] = "certificate",
                                        [STEP_KEY] = "key",         [STEP_READ] = "read"};
    struct setup_plan *plan;
    struct text out = {0};
    struct error err;

    if (setup_plan(&spec, &host, &plan, &err) != ERR_OK) {
        fprintf(stderr, "%s: %s\n", name, err.text);
        CU_FAIL_FATAL("setup refuses this host");
    }
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++) {
        text_add(&out, "==== %s%s%s%s%s%s: %s\n", kinds[step->kind], step->path[0] ? " " : "", step->path,
                 step->manner == FILE_SECRET ? ", secret" : "", step->reader ? ", only for " : "",
                 step->reader ? step->reader : "", step->why);
        text_add(&out, "%s\n", step->text ? step->text : "");
    }
    golden_compare("tests/unit/rendered_golden", name, out.data);
    text_free(&out);
    setup_plan_free(plan);
}

static void test_mariadb(void)
{
    begin(SETUP_FIRST, &db_mariadb);
    answer("GLOBAL VARIABLES", "server_id\t1\nlog_bin\tOFF\nmax_connections\t151\n");
    compare_plan("setup_mariadb.txt");

    begin(SETUP_DATABASE, &db_mariadb);
    spec.configuration = "max_connections=500 slave_parallel_threads=16";
    answer("GLOBAL VARIABLES",
           "server_id\t7\nlog_bin\tON\nlog_bin_basename\t/logs/bin\nmax_connections\t151\n"
           "binlog_expire_logs_seconds\t0\nslave_parallel_threads\t0\n");
    answer("PROCESSLIST", "account\tmha4rdb\tlocalhost\naccount\tmha4rdb_two\t%\nnamed\tapp\tweb1\n");
    compare_plan("join_mariadb.txt");
}

static void test_mysql(void)
{
    begin(SETUP_FIRST, &db_mysql);
    host.prefix = 26;
    answer("GLOBAL VARIABLES", "server_id\t7\nlog_bin\tON\nlog_bin_basename\t/var/lib/mysql/old\n"
                               "datadir\t/var/lib/mysql/\nreplica_parallel_workers\t64\n");
    answer("PROCESSLIST", "database\nnamed\tapp\tweb1\n");
    compare_plan("setup_mysql.txt");

    begin(SETUP_DATABASE, &db_mysql);
    spec.configuration = "max_connections=500";
    host.runs = false;
    compare_plan("join_mysql.txt");
}

static void test_galera(void)
{
    begin(SETUP_FIRST, &db_mariadb);
    spec.setting_count = 0;
    spec.galera = (struct setup_galera){.on = true, .name = "mall", .port = 4567, .created = true};
    compare_plan("setup_galera.txt");

    begin(SETUP_DATABASE, &db_mariadb);
    spec.settings[0] = (struct setup_setting){"database.several_writers", "true"};
    spec.galera = (struct setup_galera){
        .on = true, .name = "mall", .port = 4567, .created = true, .encrypted = true, .certificate = "PEM\n"};
    compare_plan("join_galera.txt");
}

static void test_without_a_vip(void)
{
    begin(SETUP_FIRST, &db_mariadb);
    spec.no_vip = true;
    spec.vip_count = spec.setting_count = 0;
    spec.galera = (struct setup_galera){.on = true, .name = "mall", .port = 4567, .created = true};
    strcpy(host.galera.datadir, "/srv/maria's data");
    compare_plan("setup_galera_no_vip.txt");
}

static void test_a_quoted_word_stays_one(void)
{
    static struct setup_plan plan;
    struct error err;

    write_program(PROGRAMS "/expect", "#!/bin/sh\n[ $# = 2 ] && [ \"$1\" = \"--in=it's  here\" ]\n");
    plan_add_command(&plan, STEP_COMMAND, "", "expect --in=%s next", QUOTED(SHELL, "it's  here"));
    CU_ASSERT_EQUAL(setup_do(&plan, NULL, &err), ERR_OK);
    free(plan.steps[0].text);
}

/* Only a server that listens is taken over. The network is this process's own. */
static void test_galera_takeover(void)
{
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in address = {.sin_family = AF_INET};

    begin(SETUP_FIRST, &db_mariadb);
    address.sin_port = htons(host.port);
    CU_ASSERT_FATAL(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 &&
                    listen(listener, 1) == 0);
    spec.setting_count = 0;
    spec.galera = (struct setup_galera){.on = true, .name = "theirs", .port = 5020};
    host.galera.options = GALERA_OPTIONS_THEIRS;
    host.galera.runs = host.galera.ready = true;
    compare_plan("setup_galera_running.txt");
    close(listener);
}

static void test_postgresql(void)
{
    begin(SETUP_FIRST, &db_postgresql);
    strcpy(spec.agent_password, "it's \"a\\b\"");
    answer("server standbys",
           "server guard\t1\nport\t5433\nwal_level\tminimal\nwal_keep_size\t4096\n"
           "shared_preload_libraries\tpg_stat_statements\nauto fsync\toff\n"
           "fixed listen_addresses\tlocalhost\nmax_connections\t100\nreserved_connections\t0\n");
    answer("pg_tablespace_location", "/home/fast 100%\n");
    compare_plan("setup_postgresql.txt");

    begin(SETUP_DATABASE, &db_postgresql);
    spec.configuration =
        "work_mem=64MB file:pg_hba.conf=\"host all app all md5\\x0a\" file:pg_ident.conf=\"\"";
    answer("server standbys", "server guard\t1\nserver standby\t1\nserver schema\t1\nserver slot\told\n"
                              "port\t5433\nwork_mem\t4MB\nmax_wal_senders\t10\nmax_replication_slots\t10\n");
    compare_plan("join_postgresql.txt");
}

/* MySQL's own RPM, whose /etc/my.cnf the operator has edited since. The last test, as the host stays a member. */
static void test_leave_takes_only_its_line_out_of_my_cnf(void)
{
    char said[4096];
    FILE *out = fmemopen(said, sizeof said, "w");
    struct error err;

    write_program(PROGRAMS "/systemctl",
                  "#!/bin/sh\ncase $* in *ExecStart*) printf '%s\\n' Id=mysqld.service "
                  "LoadState=loaded ExecStart=" PROGRAMS "/mysqld; esac\n");
    write_program(PROGRAMS "/mysqld", "#!/bin/sh\nprintf '%s\\n' 'mysqld  Ver 8.4.3 for Linux on x86_64' "
                                      "'socket /var/lib/mysql/mysql.sock' 'port 3308'\n");
    CU_ASSERT_FATAL(mkdir(FILES_CONFIGURATION, 0755) == 0 && undo_log_file("/etc/my.cnf", 0, &err) == ERR_OK);
    write_file(FILES_AGENT, "database = { kind = \"mysql\"; };\n");
    write_file("/etc/my.cnf",
               "[mysqld]\n!includedir /etc/my.cnf.d\nport = 3308\n# !includedir /etc/my.cnf.d\n");
    CU_ASSERT_EQUAL(setup_undo(true, out, &err), ERR_OK);
    fclose(out);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "/etc/my.cnf, mode 0644:\n    [mysqld]\n    port = 3308\n"
                                        "    # !includedir /etc/my.cnf.d\n\n"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    /* Without a network no real server listens on those ports. */
    if (!mounts_make_private() || unshare(CLONE_NEWNET) != 0) {
        puts("skipped: no host of its own; it needs root, or user namespaces");
        return 0;
    }
    if (!make_host()) {
        perror("cannot make the host");
        return 1;
    }
    CU_initialize_registry();
    suite = CU_add_suite("what setup renders", NULL, NULL);
    CU_add_test(suite, "MariaDB", test_mariadb);
    CU_add_test(suite, "MySQL", test_mysql);
    CU_add_test(suite, "Galera", test_galera);
    CU_add_test(suite, "without a vip", test_without_a_vip);
    CU_add_test(suite, "a quoted word stays one", test_a_quoted_word_stays_one);
    CU_add_test(suite, "a Galera cluster that is running", test_galera_takeover);
    CU_add_test(suite, "PostgreSQL", test_postgresql);
    CU_add_test(suite, "leave takes only its line out of my.cnf",
                test_leave_takes_only_its_line_out_of_my_cnf);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
