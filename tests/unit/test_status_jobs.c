/* How the job queue is shown: in the status, the metrics and the findings. */
#include "agent/api/check/jobs_check.h"
#include "common/base/text.h"
#include "common/status/jobs_verdict.h"
#include "common/status/json.h"
#include "tests/unit/gate_fixture.h"

#define HOUR_MS 3600000

static Mha__JobsSummary jobs;
static Mha__JobsFault fault[JOBS_SCHEDULES_MAX], *faults[JOBS_SCHEDULES_MAX];
static Mha__Schedule schedule[JOBS_SCHEDULES_MAX], *schedules[JOBS_SCHEDULES_MAX];

static void begin(void)
{
    stand_beside(0);
    mha__jobs_summary__init(&jobs);
    jobs.faults = faults;
    jobs.schedules = schedules;
    it.status.jobs = &jobs;
}

static void serve(void)
{
    static uint64_t latency[JOBS_LATENCY_BUCKETS] = {1, 2, 0, 4, 0, 0, 0, 3};
    static Mha__JobsCounters counters = MHA__JOBS_COUNTERS__INIT;

    begin();
    counters.enqueued = 20;
    counters.dispatched = 17;
    counters.completed = 10;
    counters.failed = 5;
    counters.dead = 1;
    counters.latency = latency;
    counters.n_latency = JOBS_LATENCY_BUCKETS;
    counters.latency_sum_ms = 12345678;
    jobs.counters = &counters;
    jobs.serving = true;
    jobs.leader = s("db2");
    jobs.now_ms = view.wall_us / 1000;
    jobs.waiting = 3;
    jobs.ready = 4;
    jobs.running = 2;
    jobs.dead_letters = 1;
    jobs.oldest_ready_ms = 5500;
    jobs.bytes = 2048;
    jobs.jobs_max = 100000;
    jobs.bytes_max = 1 << 26;
    jobs.recovery_ms = 62;
}

static void add_fault(const char *name, const char *subject, const char *problem)
{
    Mha__JobsFault *added = faults[jobs.n_faults] = &fault[jobs.n_faults];

    jobs.n_faults++;
    mha__jobs_fault__init(added);
    added->name = s(name);
    added->subject = s(subject);
    added->problem = s(problem);
    added->remedy = s("mhactl job list   (and mend it)");
}

static Mha__Schedule *add_schedule(const char *name, uint64_t in_ms, const char *trouble)
{
    static Mha__JobOrder order = MHA__JOB_ORDER__INIT;
    Mha__Schedule *added = schedules[jobs.n_schedules] = &schedule[jobs.n_schedules];

    jobs.n_schedules++;
    mha__schedule__init(added);
    order.verb = s("script");
    added->order = &order;
    added->name = s(name);
    added->cron = s("30 2 * * *");
    added->zone = s("Europe/Berlin");
    added->next_ms = jobs.now_ms + in_ms;
    added->trouble = s(trouble);
    if (trouble[0])
        add_fault("schedule-failing", name, trouble);
    return added;
}

/* 0: the body has that text. Otherwise its size. */
static size_t size_without(const char *target, const char *part)
{
    struct gate_answer answer;
    size_t size;

    gate_answer(&view, target, &answer);
    size = answer.body && !strstr(answer.body, part) ? answer.size : 0;
    free(answer.body);
    return size;
}

static void test_shown(void)
{
    struct ctl ctl = {0};
    json_t *json;
    char *text;
    size_t size;

    serve();
    add_schedule("nightly", 5 * HOUR_MS, "")->last_success_ms = jobs.now_ms - 19 * HOUR_MS;
    add_schedule("resting", HOUR_MS, "")->paused = true;
    expect_text("/status", 200, "\"ok\": true");
    add_schedule("upload", 9 * HOUR_MS,
                 "schedule upload: cannot reach https://me:secret@example.org/\n\033[2J");
    add_fault("jobs-member", "arb", "arb is not connected");
    add_fault("jobs-audit", "", "the audit file cannot be written");
    ctl.out = open_memstream(&text, &size);
    status_print(&ctl, &it.status);
    fclose(ctl.out);
    compare("jobs_status.txt", text);
    free(text);
    json = jobs_summary_to_json(&jobs);
    text = json_dumps(json, STATUS_JSON_FLAGS);
    compare("jobs_status.json", text);
    free(text);
    json_decref(json);
    expect_body("/metrics", "text/plain; version=0.0.4; charset=utf-8", "gate_metrics_jobs.txt");
    CU_ASSERT(size_without("/events", "secret"));
    expect_code("/primary", 200);
    add_schedule("a\"b\\\n", 0, "");
    expect_text("/metrics", 200, "schedule=\"a\\\"b\\\\\\n\"} 0\n");
}

static void test_no_zeros_for_what_is_unknown(void)
{
    begin();
    expect_text("/status", 200,
                "\"ok\": false,\n    \"state\": \"starting\",\n    \"summary\": \"starting\"");
    expect_text("/status", 200, "\"queue\": null");
    expect_text("/metrics", 200, "mha4rdb_jobs_serving{scope=\"shop\",name=\"db1\"} 0\n");
    CU_ASSERT(size_without("/metrics", "jobs_open"));
    jobs.silent = s("mha4rdb-jobs does not respond");
    expect_text("/status", 200, "\"state\": \"silent\",\n    \"summary\": \"not known\"");
    expect_text("/metrics", 200, "cause=\"jobs-silent\",subject=\"\"} 1\n");
    serve();
    jobs.serving = false;
    expect_text("/status", 200, "\"summary\": \"stopped; last known: 3 waiting");
    jobs.recovery_ms = 0;
    add_schedule("nightly", 0, "overdue, by an old snapshot");
    expect_text("/status", 200, "\"state\": \"starting\"");
    CU_ASSERT(size_without("/status", "nightly"));
    CU_ASSERT(size_without("/metrics", "jobs_enqueued_total"));
}

/* The gate keeps 96 KB for all plain clients together. */
static void test_all_schedules_fail(void)
{
    static char names[JOBS_SCHEDULES_MAX][JOBS_NAME_BYTES_MAX + 1], trouble[2000];
    static const char *const targets[] = {"/status", "/events", "/metrics"};
    struct findings found = {0};

    serve();
    memset(trouble, 'x', sizeof trouble - 1);
    for (unsigned i = 0; i < JOBS_SCHEDULES_MAX; i++) {
        snprintf(names[i], sizeof names[i], "%0*u", JOBS_NAME_BYTES_MAX, i);
        add_schedule(names[i], HOUR_MS, trouble)->last_success_ms = jobs.now_ms;
    }
    jobs_find_faults(&jobs, &found);
    CU_ASSERT_EQUAL(found.count, JOBS_FAILING_SCHEDULES_NAMED + 1);
    findings_free(&found);
    expect_text("/status", 200, "64 schedules are failing in all");
    for (unsigned i = 0; i < 3; i++) {
        size_t size = size_without(targets[i], trouble);
        CU_ASSERT(size > 0 && size < 48 * 1024);
    }
}

/* Adds what `node` finds now. Returns the whole list as "name@node(subject) ...". */
static const char *merged(struct findings *list, const char *node)
{
    static char text[1024];
    struct findings own = {0};

    jobs_check(&jobs, &own);
    for (size_t i = 0; i < own.count; i++)
        if (!jobs_check_merge(list, node, own.items[i]))
            findings_take(list, node, own.items[i]);
    findings_free(&own);
    text[0] = '\0';
    for (size_t i = 0; i < list->count; i++)
        text_append(text, sizeof text, "%s@%s(%s) ", list->items[i]->name, list->items[i]->node,
                    list->items[i]->subject);
    return text;
}

static void test_shared_findings_appear_once(void)
{
    struct findings list = {0};

    serve();
    add_fault("jobs-stopped", "", "no leader");
    CU_ASSERT_STRING_EQUAL(merged(&list, "db1"), "jobs-stopped@db1(jobs) ");
    add_fault("jobs-member", "arb", "away");
    add_fault("jobs-member", "db4", "away");
    add_fault("jobs-audit", "", "full disk");
    add_fault("jobs-full", "", "95 %");
    add_schedule("a", 0, "failed");
    add_schedule("b", 0, "failed");
    merged(&list, "db2");
    CU_ASSERT_STRING_EQUAL(
        merged(&list, "db3"),
        "jobs-stopped@(jobs) jobs-member@arb(jobs) jobs-member@db4(jobs) jobs-audit@db2(jobs) "
        "jobs-full@(jobs) schedule-failing@(schedule a) schedule-failing@(schedule b) "
        "jobs-audit@db3(jobs) ");
    CU_ASSERT_PTR_NULL(findings_first_fatal(&list));
    findings_free(&list);
}

static void test_full_disk_is_no_schedule(void)
{
    struct findings list = {0};

    serve();
    add_fault("jobs-full", "db2", "its disk");
    add_fault("jobs-full", "", "95 %");
    merged(&list, "db1");
    CU_ASSERT_STRING_EQUAL(merged(&list, "db2"), "jobs-full@db2(jobs) jobs-full@(jobs) ");
    findings_free(&list);
}

static bool status_says(const char *words)
{
    struct ctl ctl = {0};
    char *text;
    size_t size;
    bool found;

    ctl.out = open_memstream(&text, &size);
    status_print(&ctl, &it.status);
    fclose(ctl.out);
    found = strstr(text, words) != NULL;
    free(text);
    return found;
}

static void test_a_member_that_is_away_is_named_once(void)
{
    Mha__JobsMember member = MHA__JOBS_MEMBER__INIT, *members = &member;
    Mha__Finding promise = MHA__FINDING__INIT, *findings = &promise;

    serve();
    member.name = promise.node = s("db2");
    jobs.members = &members;
    jobs.n_members = 1;
    add_fault("jobs-member", "db2", "as the others see it");
    CU_ASSERT(status_says("as the others see it"));

    promise.name = s("cannot-run-jobs");
    promise.problem = s("as it sees itself");
    promise.remedy = s("systemctl start mha4rdb-jobs");
    it.node[1].findings = &findings;
    it.node[1].n_findings = 1;
    CU_ASSERT(status_says("as it sees itself") && !status_says("as the others see it"));

    member.connected = true; /* so the fault is another one */
    CU_ASSERT(status_says("as it sees itself") && status_says("as the others see it"));
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_shown);
    CU_ADD_TEST(suite, test_no_zeros_for_what_is_unknown);
    CU_ADD_TEST(suite, test_all_schedules_fail);
    CU_ADD_TEST(suite, test_shared_findings_appear_once);
    CU_ADD_TEST(suite, test_full_disk_is_no_schedule);
    CU_ADD_TEST(suite, test_a_member_that_is_away_is_named_once);
}

int main(void)
{
    return run_tests("jobs in the status", add);
}
