/* What setup, join and leave plan for each kind of Galera host, with the real samples. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "client/ctl/ctl.h"
#include "client/setup/galera/galera.h"
#include "client/setup/galera/garbd.h"

#define FORGET_COPY "--chdir=/data rm -rf mha4rdb.sst .sst sst_in_progress"
#define NODE                                                                                              \
    "wsrep_on\tON\nwsrep_provider\t/lib/galera.so\nwsrep_cluster_name\tOur \"shop\"\nwsrep_ready\tON\n"   \
    "wsrep_cluster_status\tPrimary\nwsrep_cluster_state_uuid\tsame\n"                                     \
    "wsrep_provider_options\tbase_port = 4567; gmcast.listen_addr = tcp://0.0.0.0:5020; ist.recv_addr = " \
    "a:1\n"

static struct setup_spec spec;
static struct setup_host host;
static struct server_facts facts;
static const struct rendering rendering = {&spec, &host, &facts};
static char shown[16384]; /* the last plan, as by --dry-run */

static void begin(enum setup_role role, bool node, struct galera_choices choices)
{
    spec = (struct setup_spec){.role = role,
                               .cluster = "mall",
                               .node = "two",
                               .vip_count = 1,
                               .vips = {{"10.0.0.9"}},
                               .node_count = 3,
                               .nodes = {{.name = "one", .address = "10.0.0.1:7420"},
                                         {.name = "two", .address = "10.0.0.2:7420"},
                                         {.name = "arb", .address = "10.0.0.3:7420", .arbiter = true}},
                               .galera = {.uuid = "same", .certificate = "THE KEY"}};
    host = (struct setup_host){.server = &db_mariadb,
                               .unit = "mariadb.service",
                               .runs = true,
                               .address = "10.0.0.2",
                               .options_file = "/nonexistent/zz.cnf",
                               .tls.user = "maria",
                               .galera = {.datadir = "/data", .provider = "/lib/galera.so"}};
    facts = (struct server_facts){.asked = true, .listens_everywhere = node, .databases = node};
    if (node) {
        host.galera.options = GALERA_OPTIONS_THEIRS;
        galera_read_answers(NODE, &host.galera);
    }
    CU_ASSERT_EQUAL(galera_apply_choices(&spec, &host, &choices, &(struct error){0}), ERR_OK);
}

static void begin_plain(enum setup_role role)
{
    begin(role, false, (struct galera_choices){.galera = true});
}

static void begin_node(enum setup_role role)
{
    begin(role, true, (struct galera_choices){0});
}

static struct setup_plan *new_plan(void)
{
    struct setup_plan *plan = calloc(1, sizeof *plan);

    if (!plan)
        abort();
    plan->host = host;
    return plan;
}

static void show(struct setup_plan *plan)
{
    FILE *out = fmemopen(shown, sizeof shown, "w");

    CU_ASSERT_FALSE(plan->failed);
    fputs(plan->notices.size ? plan->notices.data : "", out);
    setup_print(plan, out);
    fclose(out);
    setup_plan_free(plan);
}

static void plan_server(void)
{
    struct setup_plan *plan = new_plan();
    struct text options = {0}, accounts = {0};

    CU_ASSERT_EQUAL(galera_check_host(&rendering, NULL), ERR_OK);
    CU_ASSERT_FATAL(file_read("packaging/samples/galera.cnf", &options, NULL) == ERR_OK &&
                    file_read("packaging/samples/accounts-galera.sql", &accounts, NULL) == ERR_OK);
    galera_plan_server(plan, &rendering, &(struct galera_samples){options.data, accounts.data});
    text_free(&options);
    text_free(&accounts);
    show(plan);
}

static bool has(const char *words)
{
    return strstr(shown, words) != NULL;
}

static bool in_order(const char *first, const char *second)
{
    return has(first) && has(second) && strstr(shown, first) < strstr(shown, second);
}

static bool refused(const char *words)
{
    struct error err;

    return galera_check_host(&rendering, &err) == ERR_REFUSED && strstr(err.text, words);
}

static void test_new_cluster(void)
{
    begin_plain(SETUP_FIRST);
    facts.databases = 1;
    plan_server();
    CU_ASSERT(has("= gcomm://10.0.0.1,10.0.0.2\n") && has("wsrep_node_address = 10.0.0.2 "));
    CU_ASSERT(has("wsrep_cluster_name = mall\n") && has("wsrep_node_name = two\n") && has("server_id = 1 "));
    CU_ASSERT(has("wsrep_sst_auth = maria:") && has("TO 'maria'@'localhost'"));
    CU_ASSERT(in_order("\"gcache.size=", ";socket.ssl_cert=") && has("encrypt = 4") && !has("NOT encrypted"));
    /* A second run takes the option file as proof that both have been done. */
    CU_ASSERT(in_order("CREATE USER", "zz.cnf") && in_order("/data touch mha4rdb.no-history", "zz.cnf"));
    CU_ASSERT(in_order("zz.cnf", "systemctl stop"));
    CU_ASSERT(in_order(FORGET_COPY, "zz.cnf"));

    begin(SETUP_FIRST, false, (struct galera_choices){.galera = true, .no_tls = true});
    plan_server();
    CU_ASSERT(has("NOT encrypted") && !has(".pem"));
}

static void test_plain_server_joins(void)
{
    begin_plain(SETUP_DATABASE);
    plan_server();
    CU_ASSERT(has("galera.pem (not shown") && !has("THE KEY") && !has("CREATE USER") && has("no-history"));

    spec.galera.created = false;
    CU_ASSERT(refused("copy them from another node"));
    host.galera.options = GALERA_OPTIONS_THEIRS;
    host.runs = facts.asked = false;
    plan_server();
    CU_ASSERT(has("read_only = 1") && !has("wsrep_") && !has("no-history") && !has(".pem"));
}

static void test_takeover(void)
{
    begin_node(SETUP_FIRST);
    CU_ASSERT(spec.galera.on && !spec.galera.created);
    plan_server();
    CU_ASSERT(has("becomes read-only") && has("TO 'mha4rdb'@") && has("sql_log_off = 0"));
    CU_ASSERT(!has("systemctl") && !has("wsrep_provider") && !has("'maria'@") && !has("no-history"));

    begin_node(SETUP_DATABASE);
    plan_server();
    CU_ASSERT(has("This server becomes read-only") && !has("CREATE USER") && !has("systemctl"));

    begin(SETUP_FIRST, true, (struct galera_choices){.several_writers = true});
    plan_server();
    CU_ASSERT(has("stay writable") && !has("read-only"));
}

static void test_refusals(void)
{
    begin_node(SETUP_DATABASE);
    strcpy(host.galera.uuid, "other");
    CU_ASSERT(refused("another Galera cluster"));
    host.galera.ready = false;
    CU_ASSERT(refused("Primary component"));

    begin_node(SETUP_FIRST);
    memset(spec.node, 'x', 32);
    CU_ASSERT(refused("--node"));
    spec.node[31] = '\0';
    facts.variables.data = (char *)"thread_handling\tpool-of-threads\n";
    CU_ASSERT(refused("one-thread-per-connection"));

    begin_node(SETUP_FIRST);
    facts.listens_everywhere = false;
    CU_ASSERT(refused("bind_address"));
    facts.accounts.data = (char *)"mha4rdb\tlocalhost\n";
    CU_ASSERT(refused("mhactl join"));
    host.runs = host.galera.runs = false;
    CU_ASSERT(refused("start that cluster"));

    begin_plain(SETUP_DATABASE);
    facts.databases = 1;
    CU_ASSERT(refused("data of its own"));
    facts.replicates = true;
    CU_ASSERT(refused("STOP SLAVE"));
    host.runs = false;
    CU_ASSERT(refused("systemctl start"));
    memset(spec.node, 'x', 32);
    CU_ASSERT(refused("--node"));
    spec.node[31] = '\0';
    strcpy(host.galera.missing, " socat");
    CU_ASSERT(refused("apt install socat"));
    strcpy(host.galera.own_start, "/etc/override.conf");
    CU_ASSERT(refused("/etc/override.conf sets ExecStart"));
}

static void test_choices(void)
{
    struct error err;

    begin(SETUP_FIRST, false, (struct galera_choices){0});
    CU_ASSERT_FALSE(spec.galera.on);
    CU_ASSERT_EQUAL(
        galera_apply_choices(&spec, &host, &(struct galera_choices){.several_writers = true}, &err),
        ERR_INVALID);
    host.agent_configured = true;
    CU_ASSERT(galera_apply_choices(&spec, &host, &(struct galera_choices){.galera = true}, &err) &&
              strstr(err.text, "mhactl leave"));
    host.server = &db_mysql;
    CU_ASSERT(galera_apply_choices(&spec, &host, &(struct galera_choices){.galera = true}, &err) &&
              strstr(err.text, "needs MariaDB"));
}

static bool plan_leave(void)
{
    struct setup_plan *plan = new_plan();
    bool standalone;

    CU_ASSERT_EQUAL(galera_plan_release(plan, "", NULL), ERR_OK);
    standalone = galera_plan_return(plan);
    show(plan);
    return standalone;
}

static void test_leave(void)
{
    begin_node(SETUP_DATABASE);
    CU_ASSERT(!plan_leave() && has("read_only = 0") && !has("mariadb.service"));
    host.runs = false;
    CU_ASSERT(!plan_leave() && has("stays stopped") && has("stop mariadb") && !has("\nsystemctl start"));

    host.galera.options = GALERA_OPTIONS_OURS;
    strcpy(host.options_file, "packaging/samples/galera.cnf");
    CU_ASSERT(plan_leave() && in_order("+ wsrep_on = OFF", "systemctl start"));
    host.runs = true;
    CU_ASSERT(plan_leave() && in_order("stop mariadb", "mha4rdb-member") &&
              in_order("mha4rdb-member", "restart mariadb"));
    CU_ASSERT(in_order("restart mariadb", FORGET_COPY));

    host.galera.options = GALERA_OPTIONS_NONE; /* as with MYSQLD_OPTS */
    galera_read_answers(NODE, &host.galera);
    CU_ASSERT(!plan_leave() && !has("mariadb.service"));
}

static void test_garbd(void)
{
    struct garbd_host here = {0};
    struct text text = {0};
    struct error err;
    bool wanted;

    begin_node(SETUP_FIRST);
    galera_write_description(&spec.galera, &text);
    spec.galera = (struct setup_galera){.on = true};
    CU_ASSERT(garbd_decide(&spec.galera, &here, &wanted, &err) && strstr(err.text, "by hand"));
    galera_read_description(text.data, &spec.galera);
    garbd_render(&spec, 4570, &text);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(text.data, "GROUP=\"Our \\\"shop\\\"\"\nSERVER_PORT=5020\nLISTEN_PORT=4570\nOPTIONS=\"\"\n"));
    text_free(&text);

    CU_ASSERT(garbd_decide(&spec.galera, &here, &wanted, &err) && strstr(err.text, "galera-arbitrator-4"));
    here.installed = true;
    CU_ASSERT(!garbd_decide(&spec.galera, &here, &wanted, &err) && wanted);
    spec.galera.encrypted = true;
    CU_ASSERT(garbd_decide(&spec.galera, &here, &wanted, &err) && strstr(err.text, "own certificates"));
    spec.galera.has_garbd = true;
    CU_ASSERT(!garbd_decide(&spec.galera, &here, &wanted, &err) && !wanted);
    spec.galera.created = here.replaces = true;
    CU_ASSERT(!garbd_decide(&spec.galera, &here, &wanted, &err) && wanted);
}

static void test_progress(void)
{
    Mha__GaleraState galera = {
        .phase = MHA__GALERA_PHASE__GALERA_STARTING, .full_transfer = true, .error = (char *)"no route"};
    Mha__DbObservation db = {.galera = &galera};
    Mha__NodeStatus node = MHA__NODE_STATUS__INIT, *nodes[] = {&node};
    Mha__StatusReply status = MHA__STATUS_REPLY__INIT;
    char text[256];

    status.self = status.leader = node.name = (char *)"two";
    status.formed = node.voter = true;
    status.nodes = nodes;
    status.n_nodes = 1;
    node.id = 2;
    node.database = &db;
    CU_ASSERT_EQUAL(join_progress(&status, text, sizeof text), JOIN_COPIES);
    galera.failed_starts = 2;
    CU_ASSERT(join_progress(&status, text, sizeof text) == JOIN_IS_REFUSED && strstr(text, "no route"));

    galera = (Mha__GaleraState){
        .phase = MHA__GALERA_PHASE__GALERA_RUNNING, .primary = true, .ready = true, .local_state = 4};
    CU_ASSERT_EQUAL(join_progress(&status, text, sizeof text), JOIN_GOES_ON);
    db.read_only = true;
    CU_ASSERT_EQUAL(join_progress(&status, text, sizeof text), JOIN_DONE);
    galera.several_writers = true; /* such a node reports itself closed too */
    CU_ASSERT_EQUAL(join_progress(&status, text, sizeof text), JOIN_DONE);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("setup_galera", NULL, NULL);
    CU_ADD_TEST(suite, test_new_cluster);
    CU_ADD_TEST(suite, test_plain_server_joins);
    CU_ADD_TEST(suite, test_takeover);
    CU_ADD_TEST(suite, test_refusals);
    CU_ADD_TEST(suite, test_choices);
    CU_ADD_TEST(suite, test_leave);
    CU_ADD_TEST(suite, test_garbd);
    CU_ADD_TEST(suite, test_progress);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
