/* What the gate tells of the cluster: in mhactl's JSON, Patroni's and orchestrator's, and in metrics. */
#include "tests/unit/gate_fixture.h"
#include "tests/unit/pod_pretend.h"

#define JSON "application/json"
#define METRICS "text/plain; version=0.0.4; charset=utf-8"

/* Byte for byte what mhactl -o json status prints, which the same file is held against. */
static void test_status(void)
{
    stand_beside(0);
    make_busy(&it);
    add_history(&it);
    expect_body("/status", JSON, "busy.json");
}

static void test_patroni(void)
{
    static const char *const tags[] = {"zone=north", "noloadbalance=true", NULL};

    stand_beside(0);
    add_history(&it);
    expect_body("/patroni", JSON, "gate_patroni_primary.json");
    expect_body("/primary", JSON, "gate_patroni_primary.json");
    expect_body("/cluster", JSON, "gate_patroni_cluster.json");
    expect_body("/history", JSON, "gate_patroni_history.json");
    expect_body("/config", JSON, "gate_patroni_config.json");
    stand_beside(1);
    view.tags = tags;
    it.pause.id = 13;
    make_unreachable(&it, 0, 2100);
    it.status.vip_holder = s("");
    expect_body("/patroni", JSON, "gate_patroni_replica.json");
    expect_body("/cluster", JSON, "gate_patroni_cluster_cut.json");
    view.port = 8008;
    expect_text("/cluster", 200, "\"api_url\": \"http://192.0.2.11:8008/patroni\"");
    view.port = 8443;
    view.is_https = true;
    expect_text("/cluster", 200, "\"api_url\": \"https://192.0.2.12:8443/patroni\"");
}

static void test_patroni_on_postgresql(void)
{
    for (unsigned i = 0; i < 2; i++) {
        stand_beside(i);
        it.database[i].version = s("PostgreSQL 15.4");
        it.database[i].executed = s("1@0/3000148,2@1/10");
        it.database[i].received = s("1@0/3000148,2@1/20");
        expect_text("/patroni", 200, "\"server_version\": 150004");
        expect_text("/patroni", 200, i ? "\"replayed_location\": 4294967312" : "\"location\": 4294967312");
    }
    expect_text("/patroni", 200, "\"received_location\": 4294967328");
    expect_text("/patroni", 200, "\"sync_standby\": true");
}

static void test_orchestrator(void)
{
    stand_beside(0);
    expect_body("/api/masters", JSON, "gate_orchestrator_masters.json");
    expect_body("/api/cluster/shop", JSON, "gate_orchestrator_cluster.json");
    expect_body("/api/cluster/192.0.2.12:3306", JSON, "gate_orchestrator_cluster.json");
    expect_body("/api/all-instances", JSON, "gate_orchestrator_cluster.json");
    expect_body("/api/topology/shop", JSON, "gate_orchestrator_topology.json");
    expect_body("/api/clusters-info", JSON, "gate_orchestrator_clusters.json");
    expect_text("/api/cluster-info/db2", 200, "\"ClusterName\": \"192.0.2.11:3306\"");
    expect_text("/api/master/shop", 200, "\"InstanceAlias\": \"db1\"");
    expect_text("/api/instance/192.0.2.12/3306", 200, "\"InstanceAlias\": \"db2\"");
    expect_text("/api/instance/db2/3306", 200, "\"InstanceAlias\": \"db2\"");
    expect_text("/api/instance-replicas/192.0.2.11/3306", 200, "\"InstanceAlias\": \"db2\"");
    expect_text("/api/instance-replicas/192.0.2.12/3306", 200, "[]");
    expect_text("/api/leader-check", 200, "OK");

    expect_text("/api/instance/192.0.2.12/3307", 500, "\"Code\": \"ERROR\"");
    expect_text("/api/instance/192.0.2.13/7420", 500, "ERROR"); /* the arbiter */
    expect_text("/api/instance/db2", 500, "ERROR");
    expect_text("/api/instance/", 500, "ERROR");
    expect_text("/api/cluster/", 500, "ERROR");
    expect_text("/api/cluster/other", 500, "ERROR");
    expect_text("/api/graceful-master-takeover/shop", 500, "mhactl");
    it.primary.opened = false;
    expect_text("/api/masters", 200, "[]");
    expect_text("/api/master/shop", 500, "no primary takes writes");
    stand_beside(1);
    expect_text("/api/leader-check", 404, "Not leader");
    expect_text("/api/routed-leader-check", 200, "OK");
    expect_text("/api/master/shop", 200, "\"InstanceAlias\": \"db1\"");
}

/* orchestrator-client encodes each of its arguments with a line feed after it, and reads nothing but JSON. */
static void test_orchestrator_arguments(void)
{
    stand_beside(0);
    expect_body("/api/search?s=shop%0A", JSON, "gate_orchestrator_cluster.json");
    expect_body("/api/search?s=MariaDB%0A", JSON, "gate_orchestrator_cluster.json");
    expect_body("/api/search/192.0.2.1", JSON, "gate_orchestrator_cluster.json");
    expect_body("/api/search?s=db1%0A", JSON, "gate_orchestrator_masters.json");
    expect_text("/api/search?s=.12%3A3306%0A", 200, "\"InstanceAlias\": \"db2\"");
    expect_text("/api/search?s=arb%0A", 200, "[]");
    expect_text("/api/begin-downtime/db2/3306/root%0A/backup%0A/10m", 500, "mhactl");
    expect_text("/api/cluster/%01", 500, "\"Code\": \"ERROR\"");
    expect_text("/api/cluster/%0", 500, "\"Code\": \"ERROR\"");
}

static void test_orchestrator_replicas(void)
{
    stand_beside(0);
    expect_text("/api/cluster-osc-replicas/shop", 200, "\"InstanceAlias\": \"db2\"");
    expect_text("/api/instance/db2/3306", 200, "\"GtidErrant\": \"\"");
    expect_text(
        "/api/topology-tabulated/shop", 200,
        "\"192.0.2.11:3306  |0s|ok|10.11.19-MariaDB|rw\\n+ 192.0.2.12:3306|0s|ok|10.11.19-MariaDB|ro\"");
    it.database[1].applying = false;
    expect_text("/api/topology/shop", 200, "\\n- 192.0.2.12:3306 [null,nonreplicating,10.11.19-MariaDB,ro]");
    expect_text("/api/instance/db2/3306", 200, "\"GtidErrant\": null");
    make_unreachable(&it, 1, 2100);
    expect_text("/api/topology/shop", 200, "\\n- 192.0.2.12:3306 [unknown,invalid,unknown,ro]");
    expect_text("/api/cluster-osc-replicas/shop", 200, "[]");
}

static void test_orchestrator_housekeeping(void)
{
    stand_beside(0);
    it.database[1].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING;
    it.status.nodes[1]->health = it.database[1].trouble = s("a slot is unused");
    expect_text("/api/instance/db2/3306", 200, "\"LastSQLError\": \"\"");
    expect_text("/api/topology/shop", 200, "192.0.2.12:3306 [0s,ok,");
    it.database[1].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
    expect_text("/api/instance/db2/3306", 200, "\"LastSQLError\": \"a slot is unused\"");
    expect_text("/api/topology/shop", 200, "192.0.2.12:3306 [0s,invalid,");
}

/* A node in maintenance is downtimed; in a pause recoveries are disabled. */
static void test_orchestrator_kept_out(void)
{
    Mha__Aside aside = MHA__ASIDE__INIT, *asides[] = {&aside};

    stand_beside(0);
    expect_text("/api/check-global-recoveries", 200, "\"Details\": \"enabled\"");
    it.pause.id = 13;
    expect_text("/api/check-global-recoveries", 200, "\"Details\": \"disabled\"");
    aside.node = DB2;
    aside.kind = MHA__ASIDE_KIND__ASIDE_DRAIN;
    it.state.asides = asides;
    it.state.n_asides = 1;
    expect_text("/api/downtimed", 200, "[]"); /* it is being removed */
    aside.reason = s("maintenance");
    expect_text("/api/downtimed/", 200, "\"InstanceAlias\": \"db2\"");
    expect_text("/api/downtimed/shop", 200, "\"IsDowntimed\": true");
    expect_text("/api/downtimed/other", 500, "ERROR");
    aside.cancelled = true;
    expect_text("/api/downtimed", 200, "[]");
}

static void test_priorities(void)
{
    Mha__Priority priority = MHA__PRIORITY__INIT, *priorities[] = {&priority};

    stand_beside(0);
    priority.name = s("db2");
    it.state.priorities = priorities;
    it.state.n_priorities = 1;
    expect_text("/cluster", 200, "\"nofailover\": true");
    expect_text("/api/cluster/shop", 200, "\"PromotionRule\": \"must_not\"");
    priority.value = 5;
    expect_text("/cluster", 200, "\"failover_priority\": 5");
    expect_text("/api/cluster/shop", 200, "\"PromotionRule\": \"prefer\"");
}

static void test_metrics(void)
{
    static const struct hook_counts hooks = {.runs = {[HOOK_PROMOTED] = 3},
                                             .failures = {[HOOK_PROMOTED] = 1}};

    stand_beside(0);
    add_history(&it);
    expect_text("/metrics", 200,
                "kind=\"failover\"} 1798761599.123456\n"); /* though a restart came after it */
    it.state.n_history = 2;
    view.hooks = &hooks;
    expect_body("/metrics", METRICS, "gate_metrics_primary.txt");
    stand_beside(1);
    it.status.cluster = s("a \"b\\\n");
    it.node[1].set_aside = s("/var/lib/mha4rdb/set-aside/1");
    expect_body("/metrics", METRICS, "gate_metrics_replica.txt");
    it.database[1].applying = false;
    expect_text("/metrics", 200, "\nmha4rdb_replicating{scope=\"a \\\"b\\\\\\n\",name=\"db2\"} 0\n");
    stand_beside(1);
    maintain_db2();
    expect_text("/metrics", 200, "\nmha4rdb_in_maintenance{scope=\"shop\",name=\"db2\"} 1\n");
    make_forming(&it);
    expect_text("/metrics", 200, "\nmha4rdb_serving{scope=\"shop\",name=\"db1\"} 0\n");
    expect_text("/metrics", 200, "\nmha4rdb_quorum_margin{scope=\"shop\",name=\"db1\"} -1\n");
    make_arbiters_view(&it);
    expect_body("/metrics", METRICS, "gate_metrics_arbiter.txt");
}

/* Old news is not shown as if it were of now. */
static void test_stale(void)
{
    static const char *const paths[] = {"/status", "/cluster", "/history", "/config", "/metrics"};

    stand_beside(0);
    for (unsigned round = 0; round < 2; round++) {
        view.now_us = view.heard_us + STATUS_STALE_US;
        for (unsigned i = 0; i < sizeof paths / sizeof paths[0]; i++)
            expect_text(paths[i], 503, "the agent does not respond");
        expect_text("/patroni", 200, "\"state\": \"unknown\"");
        expect_text("/api/masters", 500, "the agent does not respond");
        expect_text("/api/leader-check", 404, "Not leader");
        view.status = NULL;
    }
    pod_pretend("db1");
    expect_text("/status", 503, "the agent does not respond: kubectl -n web logs db1\n");
    pod_pretend(NULL);
    expect_text("/status", 503, "the agent does not respond: systemctl status mha4rdb-agent\n");
    /* its right to be the primary ends before that */
    stand_beside(0);
    view.now_us = view.status->primary_until_us;
    expect_text("/api/masters", 200, "[]");
    expect_text("/api/master/shop", 500, "no primary takes writes");
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_status);
    CU_ADD_TEST(suite, test_patroni);
    CU_ADD_TEST(suite, test_patroni_on_postgresql);
    CU_ADD_TEST(suite, test_orchestrator);
    CU_ADD_TEST(suite, test_orchestrator_arguments);
    CU_ADD_TEST(suite, test_orchestrator_replicas);
    CU_ADD_TEST(suite, test_orchestrator_housekeeping);
    CU_ADD_TEST(suite, test_orchestrator_kept_out);
    CU_ADD_TEST(suite, test_priorities);
    CU_ADD_TEST(suite, test_metrics);
    CU_ADD_TEST(suite, test_stale);
}

int main(void)
{
    return run_tests("the gate's information", add);
}
