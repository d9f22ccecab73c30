/* The status page, its events, and what the gate remembers for them. */
#include "common/base/digest.h"
#include "common/status/since.h"
#include "gate/page.h"
#include "tests/unit/gate_fixture.h"

#define SECOND 1000000u

static void ask(const char *target, struct gate_answer *out)
{
    gate_answer(&view, target, out);
}

/* "/" is a health check for everybody, whatever its body. */
static void who_gets_the_page(void)
{
    struct gate_answer answer;

    for (unsigned on = 0; on < 2; on++) {
        stand_beside(on);
        view.wants_page = true;
        expect_text("/", on == 0 ? 200 : 503, "<!doctype html>");
        expect_text("/ui", 200, "<!doctype html>");
        expect_text("/primary", on == 0 ? 200 : 503, "\"patroni\"");
        view.wants_page = false;
        expect_text("/", on == 0 ? 200 : 503, "\"patroni\"");
        expect_text("/ui", 200, "<!doctype html>");
        view.codes_only = view.wants_page = true;
        expect_code("/ui", 404);
        expect_code("/events", 404);
        ask("/", &answer);
        CU_ASSERT_PTR_NULL(answer.body);
    }
}

/* The browser runs what the headers name, and nothing else. */
static void nothing_from_elsewhere(void)
{
    struct gate_answer answer;

    stand_beside(0);
    ask("/ui", &answer);
    CU_ASSERT_PTR_NOT_NULL_FATAL(answer.headers);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(answer.headers, "Content-Security-Policy: default-src 'none'; style-src 'sha256-"));
    CU_ASSERT_PTR_NOT_NULL(strstr(answer.headers, "='; script-src 'sha256-"));
    CU_ASSERT_PTR_NOT_NULL(strstr(answer.headers, "frame-ancestors 'none'\r\n"));
    CU_ASSERT_STRING_EQUAL(answer.headers + strlen(answer.headers) - 2, "\r\n");
    CU_ASSERT_PTR_NULL(strstr(answer.headers, "\r\n\r\n"));
    CU_ASSERT_PTR_NULL(strstr(answer.body, "innerHTML"));
    CU_ASSERT_PTR_NULL(strstr(answer.body, "src=\""));
    free(answer.body);
}

/* The data of an event, as the browser hears it. */
static json_t *hear(void)
{
    struct gate_answer answer;
    const char *data;
    json_t *json;

    ask("/events", &answer);
    CU_ASSERT_EQUAL(answer.code, 200);
    CU_ASSERT_TRUE(answer.goes_on);
    CU_ASSERT_STRING_EQUAL(answer.type, "text/event-stream");
    CU_ASSERT_EQUAL(strncmp(answer.body, "retry: 2000\nid: ", 16), 0);
    CU_ASSERT_STRING_EQUAL(answer.body + answer.size - 2, "\n\n");
    data = strstr(answer.body, "\ndata: ");
    CU_ASSERT_PTR_NOT_NULL_FATAL(data);
    CU_ASSERT_PTR_EQUAL(strchr(data + 1, '\n'), answer.body + answer.size - 2);
    json = json_loads(data + 7, JSON_REJECT_DUPLICATES, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(json);
    free(answer.body);
    return json;
}

static void an_event_is_the_status_and_more(void)
{
    static const char *const names[] = {"cluster", "summary", "nodes", "history"};
    Mha__ControlReply check = MHA__CONTROL_REPLY__INIT;
    Mha__Finding finding = MHA__FINDING__INIT, *findings[] = {&finding};
    struct since since = {0};
    json_t *event, *status, *page;

    stand_beside(0);
    add_history(&it);
    it.status.summary = s("two\nlines\r\n<script>");
    since_note(&since, &it.status, NOW_US - 5 * SECOND);
    view.since = &since;
    event = hear();
    status = status_to_json(&it.status);
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        CU_ASSERT_TRUE(json_equal(json_object_get(event, names[i]), json_object_get(status, names[i])));
    json_decref(status);
    page = json_object_get(event, "page");
    CU_ASSERT_TRUE(json_is_null(json_object_get(page, "silent_ms")));
    CU_ASSERT_TRUE(json_is_null(json_object_get(page, "check")));
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(page, "now_ms")), 1798761600000);
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(json_object_get(page, "service"), "ms")), 5000);
    CU_ASSERT_TRUE(json_is_true(json_object_get(json_object_get(page, "service"), "at_least")));
    CU_ASSERT_EQUAL(json_object_size(json_object_get(page, "members")), 3);
    json_decref(event);

    finding.subject = s("sync_binlog");
    check.findings = findings;
    check.n_findings = 1;
    view.check = &check;
    view.checked_us = NOW_US - SECOND;
    view.now_us = view.heard_us + STATUS_STALE_US;
    event = hear();
    page = json_object_get(event, "page");
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(page, "silent_ms")), 5000);
    page = json_object_get(page, "check");
    CU_ASSERT_EQUAL(json_array_size(json_object_get(page, "findings")), 1);
    CU_ASSERT_TRUE(json_is_null(json_object_get(page, "error")));
    json_decref(event);

    view.now_us = view.checked_us + 60 * SECOND; /* nobody has had the page open meanwhile */
    event = hear();
    CU_ASSERT_TRUE(json_is_null(json_object_get(json_object_get(event, "page"), "check")));
    json_decref(event);
}

static void without_an_agent(void)
{
    json_t *event;

    view = (struct status_view){.now_us = NOW_US};
    event = hear();
    CU_ASSERT_PTR_NULL(json_object_get(event, "cluster"));
    CU_ASSERT_TRUE(json_integer_value(json_object_get(json_object_get(event, "page"), "silent_ms")) > 0);
    json_decref(event);
}

static void what_is_sent_at_once(void)
{
    uint64_t before;

    stand_beside(0);
    before = page_digest(&view);
    it.status.snapshot++;
    it.database[1].lag_ms = 900;
    CU_ASSERT_EQUAL(page_digest(&view), before);
    it.node[1].health = s("database down");
    CU_ASSERT_NOT_EQUAL(page_digest(&view), before);
    stand_beside(0);
    it.primary.opened = false;
    CU_ASSERT_NOT_EQUAL(page_digest(&view), before);
    stand_beside(0);
    view.now_us = view.heard_us + STATUS_STALE_US;
    CU_ASSERT_NOT_EQUAL(page_digest(&view), before);
    CU_ASSERT_NOT_EQUAL(digest_text(digest_text(DIGEST_BEGIN, "a"), "bc"),
                        digest_text(digest_text(DIGEST_BEGIN, "ab"), "c"));
}

static void since_when(void)
{
    struct since since = {0};

    stand_beside(0);
    since_note(&since, &it.status, 1 * SECOND);
    since_note(&since, &it.status, 2 * SECOND);
    CU_ASSERT_EQUAL(since_member(&since, DB2)->from_us, 1 * SECOND);
    CU_ASSERT_FALSE(since_member(&since, DB2)->seen_before);
    it.node[1].health = s("database down");
    since_note(&since, &it.status, 3 * SECOND);
    CU_ASSERT_EQUAL(since_member(&since, DB2)->from_us, 3 * SECOND);
    CU_ASSERT_TRUE(since_member(&since, DB2)->seen_before);
    CU_ASSERT_EQUAL(since_member(&since, DB1)->from_us, 1 * SECOND);
    CU_ASSERT_EQUAL(since.service.from_us, 1 * SECOND);
    it.primary.opened = false;
    since_note(&since, &it.status, 4 * SECOND);
    CU_ASSERT_EQUAL(since.service.from_us, 4 * SECOND);

    /* one that left, and comes back, is as new as any other */
    it.status.nodes = it.nodes + 1;
    it.status.n_nodes = 2;
    since_note(&since, &it.status, 5 * SECOND);
    CU_ASSERT_PTR_NULL(since_member(&since, DB1));
    CU_ASSERT_EQUAL(since_member(&since, DB2)->from_us, 3 * SECOND);
    it.status.nodes = it.nodes;
    it.status.n_nodes = 3;
    since_note(&since, &it.status, 6 * SECOND);
    CU_ASSERT_EQUAL(since_member(&since, DB1)->from_us, 6 * SECOND);
    CU_ASSERT_FALSE(since_member(&since, DB1)->seen_before);
}

/* More than there is room for, of whom each is new. */
static void more_members_than_are_kept(void)
{
    static Mha__NodeStatus nodes[SINCE_MEMBERS_MAX + 2];
    static Mha__NodeStatus *pointers[SINCE_MEMBERS_MAX + 2];
    struct since since = {0};

    stand_beside(0);
    for (unsigned i = 0; i < SINCE_MEMBERS_MAX + 2; i++) {
        mha__node_status__init(&nodes[i]);
        nodes[i].id = i + 1;
        pointers[i] = &nodes[i];
    }
    it.status.nodes = pointers;
    it.status.n_nodes = SINCE_MEMBERS_MAX + 2;
    since_note(&since, &it.status, SECOND);
    CU_ASSERT_PTR_NOT_NULL(since_member(&since, SINCE_MEMBERS_MAX));
    CU_ASSERT_PTR_NULL(since_member(&since, SINCE_MEMBERS_MAX + 1));
}

static void add_tests(CU_pSuite suite)
{
    CU_ADD_TEST(suite, who_gets_the_page);
    CU_ADD_TEST(suite, nothing_from_elsewhere);
    CU_ADD_TEST(suite, an_event_is_the_status_and_more);
    CU_ADD_TEST(suite, without_an_agent);
    CU_ADD_TEST(suite, what_is_sent_at_once);
    CU_ADD_TEST(suite, since_when);
    CU_ADD_TEST(suite, more_members_than_are_kept);
}

int main(void)
{
    return run_tests("gate's page", add_tests);
}
