/* What balancers get from the gate: a code for each route, and HAProxy's agent check. */
#include "common/status/galera.h"
#include "tests/unit/gate_fixture.h"

static void expect_check(const char *route, const char *says)
{
    char text[128];

    gate_agent_check(&view, route, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, says);
}

static const struct {
    const char *path;
    int primary, sync, async;
} routes[] = {
    {"/", 200, 503, 503},
    {"/primary", 200, 503, 503},
    {"/read-write", 200, 503, 503},
    {"/master", 200, 503, 503},
    {"/leader", 200, 503, 503},
    {"/replica", 503, 200, 200},
    {"/read-only", 200, 200, 200},
    {"/sync", 503, 200, 503},
    {"/synchronous", 503, 200, 503},
    {"/quorum", 503, 200, 503},
    {"/async", 503, 503, 200},
    {"/asynchronous", 503, 503, 200},
    {"/read-only-sync", 200, 200, 503},
    {"/read-only-synchronous", 200, 200, 503},
    {"/standby-leader", 503, 503, 503},
    {"/standby_leader", 503, 503, 503},
    {"/read-only-quorum", 200, 200, 503},
    {"/health", 200, 200, 200},
    {"/liveness", 200, 200, 200},
    {"/live", 200, 200, 200},
    {"/readiness", 200, 200, 200},
    {"/ready", 200, 200, 200},
};

#define EACH_ROUTE (unsigned i = 0; i < sizeof routes / sizeof routes[0]; i++)

static void test_routes(void)
{
    for
        EACH_ROUTE
        {
            stand_beside(0);
            expect_code(routes[i].path, routes[i].primary);
            stand_beside(1);
            expect_code(routes[i].path, routes[i].sync);
            it.node[1].in_sync = false;
            expect_code(routes[i].path, routes[i].async);
        }
}

/* The right to be the primary ends by itself, at its deadline, and nothing else keeps it. */
static void test_primary_ends(void)
{
    stand_beside(0);
    view.now_us = it.status.primary_until_us - 1;
    expect_code("/primary", 200);
    view.now_us++;
    expect_code("/primary", 503);
    expect_check("/primary", "down #not the primary\n");

    /* the agent is being restarted during a pause: the deadline alone counts */
    stand_beside(0);
    it.status.primary_until_us = NOW_US + 60000000;
    view.now_us = NOW_US + 59000000;
    expect_code("/primary", 200);
    expect_code("/read-only", 200);
    expect_code("/health", 503);

    stand_beside(0);
    it.database[0].open = false;
    expect_check("/", "down #not open for writes\n");
    stand_beside(0);
    it.node[0].role = s("closed"); /* promoted, and the epoch is not open yet */
    expect_code("/leader", 503);
    stand_beside(0);
    it.database[0].state = MHA__DB_STATE__DB_HUNG;
    expect_check("/primary", "down #database hangs\n");
    expect_code("/health", 503);
    stand_beside(0);
    it.status.primary_until_us = 0; /* an older agent */
    expect_code("/primary", 503);
}

static void test_replica_ends(void)
{
    stand_beside(1);
    it.database[1].applying = false;
    expect_check("/replica", "down #does not apply\n");
    expect_code("/health", 200);
    stand_beside(1);
    it.database[1].receiving = false;
    expect_check("/replica", "down #does not receive\n");
    stand_beside(1);
    maintain_db2();
    expect_check("/replica", "down #taken out of service\n");
    expect_code("/health", 200);
    stand_beside(1);
    it.node[1].role = s("closed");
    expect_check("/replica", "down #not a replica\n");
    stand_beside(1);
    it.database[1].state = MHA__DB_STATE__DB_DOWN;
    expect_check("/replica", "down #database is down\n");
    stand_beside(1);
    view.now_us = view.heard_us + STATUS_STALE_US;
    expect_check("/replica", "down #agent does not answer\n");
    expect_code("/liveness", 503);
    view.now_us--;
    expect_check("/replica", "up\n");
    expect_check("/primary", "down #replica\n");
}

static void test_nothing_known(void)
{
    stand_beside(0);
    view.status = NULL;
    view.loop_us = view.heard_us = 0;
    for
        EACH_ROUTE
    expect_code(routes[i].path, 503);
    expect_check("/primary", "down #agent does not answer\n");
}

/* No data, and a member all the same. */
static void test_arbiter(void)
{
    stand_beside(0);
    make_arbiters_view(&it);
    for
        EACH_ROUTE
    expect_code(routes[i].path, strncmp(routes[i].path, "/live", 5) == 0 ? 200 : 503);
}

static void test_parameters(void)
{
    static const char *const tags[] = {"zone=north", "zoned=no", "note=a b&c", NULL};
    static const char *const unbalanced[] = {"noloadbalance=true", NULL};

    stand_beside(1); /* it was 1500 ms behind within the last seconds, and is 3 ms behind now */
    expect_code("/replica?lag=2s", 200);
    expect_code("/replica?lag=1500ms", 200);
    expect_code("/replica?lag=1s", 503);
    expect_code("/replica?lag=1499ms", 503);
    expect_code("/replica?lag=2s&lag=1s", 503);
    expect_code("/read-only?lag=1s", 503);
    view.lag_peak_ms = 10001;
    expect_code("/readiness", 503);
    expect_code("/readiness?lag=11s", 200);
    expect_code("/replica", 200);

    stand_beside(1);
    view.tags = tags;
    expect_code("/replica?tag_zone=north", 200);
    expect_code("/replica?tag_zone=south", 503);
    expect_code("/replica?tag_zon=north", 503);
    expect_code("/replica?tag_zone=north&tag_zoned=yes", 503);
    expect_code("/replica?tag_note=a+b%26c", 200);
    expect_code("/replica?replication_state=streaming", 200);
    expect_code("/replica?cachebust=17&x", 200);
    view.tags = unbalanced;
    expect_check("/replica", "down #tag noloadbalance\n");

    stand_beside(0); /* tags and lag are asked of replicas alone */
    expect_code("/primary?tag_zone=south&lag=0ms", 200);
    expect_code("/read-only?tag_zone=south&lag=0ms", 200);
}

/* Never a guess: what cannot be answered is refused. */
static void test_bad_requests(void)
{
    char target[GATE_TARGET_BYTES_MAX + 2] = "/primary?", many[256] = "/primary?";

    stand_beside(1);
    expect_text("/replica?lag=1048576", 400, "lag must be a time");
    expect_text("/replica?lag=10MB", 400, "lag in bytes");
    expect_text("/replica?lag=", 400, "lag must be a time");
    expect_text("/replica?lag=-5s", 400, "lag must be a time");
    expect_text("/replica?lag=99999999999999999999s", 400, "too large");
    expect_text("/replica?replication_state=archive", 400, "only be streaming");
    expect_text("/repl%ica", 400, "two hexadecimal digits");
    expect_text("/replica%", 400, "two hexadecimal digits");
    expect_text("/replica%2", 400, "two hexadecimal digits");
    expect_text("/replica%00", 400, "control characters");
    expect_text("/replica?a=%0a", 400, "control characters");
    expect_text("", 400, "must begin with /");
    expect_text("*", 400, "must begin with /");
    expect_text("replica", 400, "must begin with /");
    expect_text("/nowhere", 404, "mha4rdb-gate(8)");

    memset(target + 9, 'a', sizeof target - 10);
    expect_text(target, 400, "too long");
    target[GATE_TARGET_BYTES_MAX] = '\0';
    expect_code(target, 503);
    for (unsigned i = 0; i < 17; i++)
        strcat(many, "a=b&");
    expect_text(many, 400, "too many");

    expect_code("/%72eplica", 200);
    expect_code("/replica/", 200);
    expect_code("//", 503);
    expect_code("http://db2:8008/replica?lag=5s", 200);
    expect_code("HTTP://db2:8008", 503);
    expect_code("/Replica", 404);
}

/* A listener for codes alone gives nothing else away. */
static void test_codes_only(void)
{
    static const char *const targets[] = {"/primary", "/replica", "/replica?lag=1", "/status",
                                          "/metrics", "/patroni", "/api/masters",   "/api/leader-check",
                                          "/cluster", "/%"};
    static const int codes[] = {200, 503, 400, 404, 404, 404, 404, 404, 404, 400};

    stand_beside(0);
    view.codes_only = true;
    for (unsigned i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        struct gate_answer answer;
        gate_answer(&view, targets[i], &answer);
        CU_ASSERT_EQUAL(answer.code, codes[i]);
        CU_ASSERT(answer.body == NULL && answer.type == NULL && answer.size == 0);
        free(answer.body);
    }
}

static Mha__GaleraState wsrep[2];

static void stand_beside_galera(unsigned on)
{
    stand_beside(on);
    for (unsigned i = 0; i < 2; i++) {
        mha__galera_state__init(it.database[i].galera = &wsrep[i]);
        wsrep[i].primary = wsrep[i].ready = true;
        wsrep[i].local_state = WSREP_SYNCED;
    }
}

static void test_clustercheck(void)
{
    stand_beside(1);
    expect_code("/clustercheck", 503);
    stand_beside_galera(1);
    expect_code("/clustercheck", 200);
    expect_code("/clustercheck?available_when_readonly=no", 400);
    expect_code("/clustercheck?available_when_readonly=0", 503);
    wsrep[1].several_writers = true;
    expect_code("/clustercheck?available_when_readonly=0", 200);
    wsrep[1].receive_queue = GALERA_SHORT_QUEUE + 1;
    expect_code("/clustercheck", 503);
    expect_code("/readiness", 503);

    stand_beside_galera(1);
    wsrep[1].local_state = WSREP_DONOR;
    expect_code("/clustercheck", 503);
    expect_code("/clustercheck?available_when_donor=1", 200);
    it.node[0].in_sync = false;
    expect_code("/clustercheck", 200);
    maintain_db2();
    expect_code("/clustercheck", 503);

    stand_beside_galera(0);
    wsrep[0].local_state = WSREP_DONOR;
    expect_code("/clustercheck?available_when_readonly=0", 200);
    it.node[0].in_sync = false;
    expect_code("/clustercheck", 503);
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_routes);
    CU_ADD_TEST(suite, test_primary_ends);
    CU_ADD_TEST(suite, test_replica_ends);
    CU_ADD_TEST(suite, test_nothing_known);
    CU_ADD_TEST(suite, test_arbiter);
    CU_ADD_TEST(suite, test_parameters);
    CU_ADD_TEST(suite, test_bad_requests);
    CU_ADD_TEST(suite, test_codes_only);
    CU_ADD_TEST(suite, test_clustercheck);
}

int main(void)
{
    return run_tests("the gate's health", add);
}
