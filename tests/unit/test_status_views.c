/* No view has a list of its own: each shows a finding or a cause of ill health that it has never heard of. */
#include "gate_fixture.h"

#include "agent/cluster/verdict.h"
#include "common/status/json.h"
#include "common/status/tries.h"
#include "gate/page.h"
#include "kube/operator/conditions.h"
#include "kube/reporter/report.h"
#include "tests/unit/policy_fixture.h"

#define PROBLEM "its flywheel wobbles"

static Mha__Finding invented = MHA__FINDING__INIT, *findings[] = {&invented};

static void invent_finding(void)
{
    invented.name = s("wobble");
    invented.node = s("db2");
    invented.subject = s("flywheel");
    invented.problem = s(PROBLEM);
    invented.remedy = s("balance it");
    invented.fatal = true;
}

/* As the agent of db1 does. */
static void put_finding_into_status(unsigned index)
{
    static struct verdict verdict;
    static Mha__Verdict message = MHA__VERDICT__INIT;

    all_well();
    w.nodes[A - 1].name = "db1";
    w.nodes[B - 1].name = "db2";
    verdict_make(&w.input, &(struct verdict_findings){1, findings}, 0, &verdict);
    message.redundancy_lost = verdict.redundancy_lost;
    message.promises_broken = verdict.promises_broken;
    it.status.verdict = &message;
    it.node[index].findings = findings;
    it.node[index].n_findings = 1;
    node_set_health(&it.node[index], verdict.health[index].cause, verdict.health[index].text);
}

static bool status_text_has(const char *words)
{
    char text[8192] = "";
    struct ctl ctl = {.out = fmemopen(text, sizeof text, "w")};

    status_print(&ctl, &it.status);
    fclose(ctl.out);
    return strstr(text, words) != NULL;
}

static bool json_has_finding(const json_t *status)
{
    return object_is(status, "nodes.1.findings.0.name", "wobble") &&
           object_is(status, "nodes.1.findings.0.problem", PROBLEM);
}

static void expect_finding_in_mhactl_and_gate(void)
{
    size_t size;
    char *event = page_event(&view, &size);
    json_auto_t *status = status_to_json(&it.status), *page = json_loads(strchr(event, '{'), 0, NULL);

    free(event);
    CU_ASSERT(status_text_has("db2: flywheel: " PROBLEM "\n  db2:   remedy: balance it\n"));
    CU_ASSERT(json_has_finding(status));
    CU_ASSERT(json_has_finding(page));
    expect_text("/metrics", 200, "member=\"db2\",cause=\"wobble\"} 1\n");
}

static void expect_finding_in_conditions(void)
{
    json_auto_t *report = report_make(&view), *resource = json_object();
    struct cluster cluster = {.resource = resource, .report = report, .name = "shop", .wall_time = "now"};

    object_put(resource, "status", conditions_status(&cluster, NULL, &(struct next){0}, ""));
    CU_ASSERT(object_is(object_condition(resource, "Redundant"), "status", "False"));
    CU_ASSERT(strstr(object_text(object_condition(resource, "Redundant"), "message"), PROBLEM) != NULL);
}

static void test_a_finding_is_in_all_five_views(void)
{
    stand_beside(0);
    invent_finding();
    put_finding_into_status(1);
    CU_ASSERT_EQUAL(node_health_cause(&it.node[1]), HEALTH_FATAL_FINDING);
    expect_finding_in_mhactl_and_gate();
    expect_finding_in_conditions();
}

static void break_promise(enum try_id what)
{
    static Mha__TryResult result, *results[] = {&result};
    struct findings found = {0};

    result = try_result_of(TRIED(what, .node = "db1"));
    result.tried_by = s("db2");
    result.failure = s(PROBLEM);
    result.failing_ms = result.unproven_ms = 60000;
    tries_find_broken(&(struct tries){.items = results, .count = 1}, &found);
    stand_beside(0);
    invent_finding();
    invented.node = s("db1");
    for (enum finding_id id = 0; id < FINDING_COUNT; id++)
        if (findings_have(&found, id))
            invented.name = (char *)finding_name(id);
    findings_free(&found);
    put_finding_into_status(0);
    it.status.tries = results;
    it.status.n_tries = 1;
}

static void test_each_broken_promise_takes_the_same_road(void)
{
    for (enum try_id what = 0; what < TRY_COUNT; what++) {
        char why[STATUS_WHY_BYTES];
        json_auto_t *status = NULL, *report = NULL;

        break_promise(what);
        status = status_to_json(&it.status);
        report = report_make(&view);
        CU_ASSERT(!status_is_redundant(&it.status, why, sizeof why) && strstr(why, PROBLEM));
        CU_ASSERT(node_health_mentions(&it.node[0], PROBLEM));
        CU_ASSERT(object_is(status, "tries.0.state", "failed"));
        CU_ASSERT(status_text_has(" failed\n"));
        expect_text("/metrics", 200, "member=\"db1\",subject=\"\",by=\"db2\"} 1\n");
        expect_text("/metrics", 200, "member=\"db1\",cause=\"c");
        CU_ASSERT_EQUAL(status_is_serving(&it.status), what != TRY_WRITE);
        CU_ASSERT_EQUAL(object_flag(report, "unwritable"), what == TRY_WRITE);
        /* Programs that act go on, and wait only for what a takeover depends on. */
        CU_ASSERT(status_takes_writes(&it.status));
        CU_ASSERT_EQUAL(object_flag(report, "redundant"), what != TRY_TAKEOVER);
        CU_ASSERT_EQUAL(object_at(report, "promisesBroken") != NULL, object_flag(report, "redundant"));
    }
}

/* The conditions name a doubt only if it leaves no successor. */
static void test_a_doubt_is_shown_as_a_finding(void)
{
    stand_beside(0);
    invent_finding();
    it.node[1].doubt = &invented;
    expect_finding_in_mhactl_and_gate();
}

static void test_the_cause_counts_and_not_the_words(void)
{
    stand_beside(0);
    node_set_health(&it.node[1], HEALTH_OK, "in good shape");
    CU_ASSERT_EQUAL(node_health_cause(&it.node[1]), HEALTH_OK);
    it.node[1].health_cause = s("of-a-newer-agent");
    CU_ASSERT_EQUAL(health_level_of(node_health_cause(&it.node[1])), HEALTH_LEVEL_FAULT);
    CU_ASSERT(status_text_has("in good shape"));
}

static void test_an_older_agent_sends_only_words(void)
{
    stand_beside(0);
    CU_ASSERT_EQUAL(node_health_cause(&it.node[1]), HEALTH_OK);
    it.node[1].health = s("stopped for maintenance");
    CU_ASSERT_EQUAL(node_health_cause(&it.node[1]), HEALTH_MAINTENANCE);
    it.node[1].health = it.database[1].trouble = s("a slot is unused");
    CU_ASSERT_EQUAL(node_health_cause(&it.node[1]), HEALTH_UNKNOWN);
    it.database[1].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING;
    CU_ASSERT_EQUAL(node_health_cause(&it.node[1]), HEALTH_HOUSEKEEPING);
    it.node[1].health = s("VIP: eth0 is down");
    CU_ASSERT_EQUAL(node_health_cause(&it.node[1]), HEALTH_UNKNOWN);
}

static void test_each_cause_has_a_name_of_its_own(void)
{
#define CAUSE_ID(id, name, level, text) HEALTH_##id,
    static const enum health_cause causes[] = {HEALTH_CAUSES(CAUSE_ID)};
    Mha__NodeStatus node = MHA__NODE_STATUS__INIT;

    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        node_set_health(&node, causes[i], "some words");
        CU_ASSERT_EQUAL(node_health_cause(&node), causes[i]);
    }
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a finding is in all five views", test_a_finding_is_in_all_five_views},
        {"each broken promise takes the same road", test_each_broken_promise_takes_the_same_road},
        {"a doubt is shown as a finding", test_a_doubt_is_shown_as_a_finding},
        {"the cause counts, and not the words", test_the_cause_counts_and_not_the_words},
        {"an older agent sends only words", test_an_older_agent_sends_only_words},
        {"each cause has a name of its own", test_each_cause_has_a_name_of_its_own},
    };

    return run_policy_tests("views of the status", tests, sizeof tests / sizeof tests[0]);
}
