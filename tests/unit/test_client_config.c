/* What mhactl client-config prints. tests/cluster/test_cloud.py gives it to the real programs. */
#include "client/ctl/client_config.h"
#include "client/ctl/verbs.h"
#include "client/setup/notice.h"
#include "db/settings.h"
#include "tests/unit/client_situation.h"

#define SHOW(...) show(#__VA_ARGS__, (struct client_wishes){.kind = __VA_ARGS__})

static struct situation it;
static struct text shown;

static void make_cluster(const char *title, const char *version, unsigned port, const char *vip, bool ipv6)
{
    make_healthy(&it);
    it.status.vip = s(vip);
    for (unsigned i = 0; i < 2; i++) {
        it.database[i].version = s(version);
        it.node[i].database_host = s(ipv6 ? (i ? "2001:db8:2::12" : "2001:db8:1::11")
                                     : i  ? "10.0.2.12"
                                          : "10.0.1.11");
        it.node[i].database_port = port;
    }
    text_add(&shown, "==== %s\n", title);
}

static void show(const char *title, struct client_wishes wishes)
{
    const char **texts[] = {&wishes.database, &wishes.ca, &wishes.gate_ca, &wishes.driver};
    struct client_cluster cluster;
    struct text notes = {0};
    struct error err;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        *texts[i] = *texts[i] ?: "";
    wishes.gate_port = wishes.gate_port ?: SETUP_GATE_PORT;
    text_add(&shown, "---- %s\n", title);
    if (client_cluster_read(&it.status, &cluster, &notes, &err) != ERR_OK ||
        client_config_render(&cluster, &wishes, &shown, &notes, &err) != ERR_OK)
        text_add(&shown, "%s: %s\n", err.code == ERR_INVALID ? "usage" : "refused", err.text);
    if (notes.size)
        text_add(&shown, "note: %s", notes.data);
    text_free(&notes);
}

static void expect_shown(const char *name)
{
    compare(name, shown.data);
    text_free(&shown);
}

static void test_haproxy(void)
{
    Mha__JobsSummary jobs = MHA__JOBS_SUMMARY__INIT;

    make_cluster("MariaDB", "10.11.19-MariaDB", 3306, "", false);
    it.nodes[0] = &it.node[1]; /* a status has them in any order */
    it.nodes[1] = &it.node[0];
    SHOW("haproxy");
    SHOW("haproxy", .listen.port = 65535);
    SHOW("haproxy", .gate_ca = "/etc/my ca.pem");

    make_cluster("no database", "", 11300, "", false);
    it.status.no_database = true;
    SHOW("haproxy");
    SHOW("jdbc");

    make_cluster("IPv6, odd names, the queue, a host that has not reported", "PostgreSQL 15.20", 5432, "",
                 true);
    it.status.cluster = s("a b#\n$ü");
    it.node[1] = (Mha__NodeStatus)MHA__NODE_STATUS__INIT;
    it.node[1].name = s("db'2");
    it.node[1].address = s("[2001:db8:2::12]:7420");
    jobs.listen = s("*:11300");
    it.status.jobs = &jobs;
    SHOW("haproxy", .gate_port = 8443, .gate_ca = "/etc/haproxy/gate.pem");
    SHOW("haproxy", .listen.port = 6000);
    SHOW("haproxy", .listen.port = 65534);
    jobs.listen = s("*:5433");
    SHOW("haproxy");
    expect_shown("client_config_haproxy.txt");
}

static void test_the_others(void)
{
    Mha__VipState reader = MHA__VIP_STATE__INIT, *readers = &reader;

    make_cluster("PostgreSQL without a virtual IP", "PostgreSQL 15.20", 5432, "", true);
    SHOW("pgbouncer");
    SHOW("pgbouncer", .balancer.host = "::1", .listen = {"10.0.9.9", 7000}, .ca = "/etc/ca.pem");
    SHOW("libpq");
    SHOW("libpq", .readers = true, .database = "a b&c/ü", .ca = "/etc/ca.pem");
    SHOW("libpq", .readers = true, .balancer.host = "db.example");
    SHOW("libpq", .ca = "ca.pem");
    SHOW("jdbc", .database = "shop", .ca = "/etc/ca.pem");
    SHOW("jdbc", .readers = true);
    SHOW("jdbc", .driver = "mysql");

    make_cluster("PostgreSQL with one", "PostgreSQL 15.20", 5433, "192.0.2.10", false);
    SHOW("pgbouncer");
    SHOW("pgbouncer", .readers = true);
    SHOW("libpq");
    SHOW("libpq", .readers = true);
    SHOW("jdbc");

    make_cluster("MariaDB with a reader address", "10.11.19-MariaDB-log", 3306, "2001:db8::10", true);
    reader.address = s("2001:db8::20");
    it.vip[0].n_readers = 1;
    it.vip[0].readers = &readers;
    SHOW("jdbc", .database = "shop", .ca = "/etc/ca.pem");
    SHOW("jdbc", .readers = true);
    SHOW("jdbc", .database = "a&b");
    SHOW("jdbc", .database = "a&b", .driver = "mysql");
    SHOW("libpq");

    make_cluster("MySQL without a virtual IP", "8.4.2", 3306, "", false);
    SHOW("jdbc");
    SHOW("jdbc", .balancer = {"10.0.9.9", 4000}, .ca = "/etc/ca.p12");
    SHOW("pgbouncer");

    make_cluster("no server has started", "", 3306, "", false);
    SHOW("jdbc");
    make_cluster("a host with a line in its name", "8.4.2", 3306, "", false);
    it.node[1].database_host = s("a\nb");
    SHOW("haproxy");
    expect_shown("client_config_others.txt");
}

static void make_sites(const char *title, const char *version, unsigned port, const char *wests)
{
    static Mha__Placement placement[2], *placements[] = {&placement[0], &placement[1]};

    make_cluster(title, version, port, "192.0.2.10", false);
    for (unsigned i = 0; i < 2; i++) {
        mha__placement__init(&placement[i]);
        placement[i].name = it.node[i].name;
        placement[i].site = s(i ? "west" : "east");
    }
    it.state.n_placements = 2;
    it.state.placements = placements;
    it.vip[1].address = s(wests);
}

static void test_sites(void)
{
    make_sites("PostgreSQL with an address in each site", "PostgreSQL 15.20", 5432, "198.51.100.10");
    SHOW("libpq");
    SHOW("jdbc");
    SHOW("pgbouncer");
    SHOW("pgbouncer", .balancer.host = "127.0.0.1");
    make_sites("MariaDB", "10.11.19-MariaDB", 3306, "198.51.100.10");
    SHOW("jdbc");
    SHOW("jdbc", .driver = "mysql");
    make_sites("the same address in both", "10.11.19-MariaDB", 3306, "192.0.2.10");
    SHOW("jdbc");
    make_sites("a site that has not reported", "10.11.19-MariaDB", 3306, "");
    it.node[1].vip = NULL;
    SHOW("jdbc");
    expect_shown("client_config_sites.txt");
}

static void test_a_joining_host_is_told_of_the_poolers_password(void)
{
    static struct setup_spec spec = {.role = SETUP_DATABASE, .settings = {{"database.poolers", "\"a:1\""}}};

    for (spec.setting_count = 0; spec.setting_count <= 1; spec.setting_count++) {
        char *said;
        size_t size;
        FILE *out = open_memstream(&said, &size);

        notice_print_poolers(&spec, "db1", out);
        fclose(out);
        CU_ASSERT(spec.setting_count ? strstr(said, "pooler.password) from db1") != NULL : size == 0);
        free(said);
    }
    CU_ASSERT(sizeof spec.settings[0].value >= sizeof((struct db_settings *)0)->poolers + 2);
}

static void test_places(void)
{
    static const struct {
        const char *text, *host;
        unsigned port;
    } good[] = {{"db.example", "db.example", 0},
                {":7", "", 7},
                {"10.0.0.1:65535", "10.0.0.1", 65535},
                {"::1", "::1", 0},
                {"[0::1]", "::1", 0},
                {"[2001:db8::1]:5", "2001:db8::1", 5}};
    static const char *const bad[] = {"",    ":",     "a:",   "a:0",   "a:65536",
                                      "a b", "a:1:2", "[::1", "a\n:1", "*:1"};
    struct client_place place;

    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        CU_ASSERT(client_place_parse(good[i].text, &place) && strcmp(place.host, good[i].host) == 0 &&
                  place.port == good[i].port);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        CU_ASSERT_FALSE(client_place_parse(bad[i], &place));
}

/* No agent is there, so asking one would end with another exit status. */
static void test_wrong_usage(void)
{
    static const char *const lines[][3] = {
        {"nginx", "--readers", "--readers"}, {"haproxy", "--ca", "/x"},
        {"haproxy", "--gate-port", "0"},     {"jdbc", "--driver", "oracle"},
        {"libpq", "--balancer", ":5432"},    {"pgbouncer", "--listen", "a b"}};

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        char *words[] = {s("client-config"), s(lines[i][0]), s(lines[i][1]), s(lines[i][2])}, *said;
        size_t size;
        struct ctl ctl = {.socket = "", .err = open_memstream(&said, &size)};

        CU_ASSERT_EQUAL(ctl_run(&ctl, 4, words), CTL_USAGE);
        fclose(ctl.err);
        CU_ASSERT_PTR_NOT_NULL(strstr(said, i ? lines[i][1] : "say what to print"));
        free(said);
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("client-config", NULL, NULL);
    CU_ADD_TEST(suite, test_haproxy);
    CU_ADD_TEST(suite, test_the_others);
    CU_ADD_TEST(suite, test_sites);
    CU_ADD_TEST(suite, test_a_joining_host_is_told_of_the_poolers_password);
    CU_ADD_TEST(suite, test_places);
    CU_ADD_TEST(suite, test_wrong_usage);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
