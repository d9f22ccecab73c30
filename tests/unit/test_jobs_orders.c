/* Jobs from mhactl: files, tries, leases and schedules; and the calendar. */
#include <CUnit/Basic.h>
#include <time.h>

#include "common/base/message.h"
#include "jobs/desk/summary.h"
#include "jobs/desk/views.h"
#include "jobs/queue/aside.h"
#include "jobs/queue/owned.h"
#include "jobs/run/calendar.h"
#include "tests/unit/queue_pack.h"

#define ACTION(name) MHA__JOBS_ACTION__JOBS_##name
#define STEP(name) MHA__JOB_STEP_KIND__STEP_##name
#define VERB(name) MHA__JOB_VERB__JOB_##name
#define MINUTE_MS 60000ull
#define LEASE_MS 15000

static char *hosts[] = {(char *)"db1", (char *)"db2"};
static struct queue *queue, *trial;
static uint64_t now_ms, jobs_max;
static Mha__JobsReply *answer;
static enum reply_kind replied;

static void on_reply(void *context, const struct reply *reply)
{
    (void)context;
    if (reply->client)
        replied = reply->kind;
    if (reply->kind == REPLY_TRIAL)
        queue_run_trial(trial, queue, reply->command);
    if (reply->kind != REPLY_ANSWER)
        return;
    owned_free(answer);
    answer = owned_copy(reply->answer);
}

/* Every test also shows that a snapshot keeps all that matters. */
static void apply(Mha__JobCommand *command)
{
    const struct session *session = queue_session_of(queue, 1);
    Mha__JobEntry entry = MHA__JOB_ENTRY__INIT;
    uint8_t *bytes;
    size_t size;

    entry.host = 1;
    entry.nonce = !session;
    entry.session = session ? session->number : 0;
    entry.sequence = session ? session->sequence + 1 : 0;
    entry.steady_ms = entry.wall_ms = now_ms;
    entry.jobs_max = jobs_max;
    entry.bytes_max = 1 << 20;
    entry.n_commands = command != NULL;
    entry.commands = &command;
    bytes = message_pack(&entry.base, &size);
    CU_ASSERT(queue_apply(queue, bytes, size, NULL) == ERR_OK);
    free(bytes);
    CU_ASSERT_FATAL(queue_pack(queue, &bytes, &size));
    queue_free(queue);
    CU_ASSERT_FATAL(queue_unpack(bytes, size, on_reply, NULL, &queue, NULL) == ERR_OK);
    free(bytes);
}

static void pass(uint64_t ms)
{
    now_ms += ms;
    apply(NULL);
}

static enum reply_kind work(Mha__JobVerb verb, uint64_t job)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;

    command.verb = verb;
    command.job = job;
    apply(&command);
    return replied;
}

static Mha__JobsRequest request_for(Mha__JobsAction action)
{
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;

    request.action = action;
    request.role = (char *)"admin";
    request.hosts = hosts;
    request.n_hosts = 2;
    return request;
}

static const char *ask(Mha__JobsRequest request)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;

    command.request = &request;
    apply(&command);
    return answer->error;
}

static Mha__JobOrder order_of(const char *verb, const char *key, uint32_t tries)
{
    Mha__JobOrder order = MHA__JOB_ORDER__INIT;

    order.verb = (char *)verb;
    order.key = (char *)key;
    order.tries = tries;
    return order;
}

/* `upload` 0: all in one request. */
static const char *add(Mha__JobOrder order, uint64_t upload, uint32_t part, bool last)
{
    Mha__JobsRequest request = request_for(ACTION(ADD));

    request.orders = &(Mha__JobOrder *){&order};
    request.n_orders = 1;
    request.upload = upload;
    request.part = part;
    request.last = last;
    return ask(request);
}

static void step(Mha__JobStepKind kind, uint64_t job, uint64_t token, bool done)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;
    Mha__JobStep given = MHA__JOB_STEP__INIT;
    Mha__JobEnding ending = MHA__JOB_ENDING__INIT;

    given.kind = kind;
    given.job = job;
    given.token = token;
    given.host = hosts[0];
    given.hosts = hosts;
    given.n_hosts = 2;
    given.lease_ms = LEASE_MS;
    ending.done = done;
    given.ending = &ending;
    command.step = &given;
    apply(&command);
}

static uint64_t claim(uint64_t job)
{
    step(STEP(CLAIM), job, queue_job(queue, job)->info->token, false);
    return queue_job(queue, job)->info->token;
}

static bool is(uint64_t job, const char *state)
{
    return strcmp(queue_job(queue, job) ? queue_state_name(queue_job(queue, job)) : "closed", state) == 0;
}

static void begin(void)
{
    queue = queue_new(on_reply, NULL);
    now_ms = 1000 * MINUTE_MS;
    jobs_max = 1000;
    apply(NULL);
}

static void end(void)
{
    queue_free(queue);
    owned_free(answer);
    answer = NULL;
}

static void test_a_file_is_enqueued_whole_or_not_at_all(void)
{
    add(order_of("", "a", 0), 7, 0, false);
    CU_ASSERT(strstr(add(order_of("", "b", JOBS_TRIES_MAX + 1), 7, 1, true), "tries") && answer->item == 1);
    add(order_of("", "a", 0), 8, 0, false);
    pass(MINUTE_MS);
    CU_ASSERT(strstr(add(order_of("", "b", 0), 8, 1, true), "expired") != NULL);
    jobs_max = 1;
    add(order_of("", "a", 0), 9, 0, false);
    CU_ASSERT(strstr(add(order_of("", "b", 0), 9, 1, true), "max_jobs") != NULL);
    CU_ASSERT(queue->job_count == 0 && queue->board->n_uploads == 0);

    jobs_max = 2;
    add(order_of("", "a", 0), 10, 0, false);
    CU_ASSERT(queue->job_count == 0);
    CU_ASSERT(!add(order_of("", "b", 0), 10, 1, true)[0] && answer->added == 2);
    CU_ASSERT(!add(order_of("", "a", 0), 0, 0, true)[0] && answer->duplicates == 1 &&
              answer->jobs[0]->id == 1);
    CU_ASSERT(!add(order_of("backup", "", 0), 0, 0, true)[0] &&
              is(3, "ready")); /* though the queue is full */
}

static void test_a_workers_job_backs_off_and_is_buried(void)
{
    const Mha__JobVerb endings[] = {VERB(RELEASE), VERB(CLOSE)};

    add(order_of("", "a", 3), 0, 0, true);
    for (unsigned i = 0; i < 2; i++) {
        CU_ASSERT(work(VERB(RESERVE), 0) == REPLY_RESERVED);
        work(endings[i], 1);
        pass((7500 << i) - 1);
        CU_ASSERT(is(1, "waiting"));
        pass((5000 << i) + 1);
        CU_ASSERT(is(1, "ready"));
    }
    work(VERB(RESERVE), 0);
    pass(MINUTE_MS);
    CU_ASSERT(is(1, "failed") && queue->board->counters->dead == 1 && queue->board->counters->failed == 3);
    work(VERB(KICK_JOB), 1);
    work(VERB(RESERVE), 0);
    CU_ASSERT(work(VERB(DELETE), 1) == REPLY_DELETED);
    CU_ASSERT_STRING_EQUAL(queue->board->worker_results[1]->state, "done");
    CU_ASSERT(!add(order_of("", "a", 0), 0, 0, true)[0] && answer->added == 1); /* its key is free again */
}

static void test_a_report_with_an_old_token_is_refused(void)
{
    Mha__JobsRequest retry = request_for(ACTION(RETRY));
    uint64_t old, token;

    add(order_of("verify", "", 0), 0, 0, true);
    old = claim(1);
    pass(LEASE_MS + queue_lease_margin_ms(LEASE_MS) - 1);
    CU_ASSERT(is(1, "running"));
    pass(1);
    step(STEP(REPORT), 1, old, true);
    CU_ASSERT(is(1, "unclear"));
    retry.id = 1;
    ask(retry);
    token = claim(1);
    step(STEP(REPORT), 1, old, true);
    CU_ASSERT(token > old && is(1, "running"));
    step(STEP(REPORT), 1, token, true);
    CU_ASSERT(is(1, "closed"));
}

static void test_a_switchover_never_starts_late(void)
{
    add(order_of("switchover", "", 0), 0, 0, true);
    step(STEP(GIVE_UP), 1, 0, false);
    CU_ASSERT(is(1, "ready"));
    pass(QUEUE_LATE_MS + 1);
    CU_ASSERT(claim(1) == 0);
    step(STEP(GIVE_UP), 1, 0, false);
    CU_ASSERT(is(1, "failed"));
}

static void fire(void)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;
    Mha__JobStep given = MHA__JOB_STEP__INIT;

    given.kind = STEP(FIRE);
    given.schedule = (char *)"s";
    given.instant_ms = now_ms = queue_schedule(queue, "s")->next_ms;
    given.next_ms = now_ms + MINUTE_MS;
    given.hosts = hosts;
    given.n_hosts = 2;
    command.step = &given;
    apply(&command);
}

static bool is_in_trouble(const char *words)
{
    Mha__Schedule *shown = owned_copy(queue_schedule(queue, "s"));
    bool found;

    summary_judge_schedule(queue, now_ms, shown);
    found = shown->trouble[0] && strstr(shown->trouble, words);
    owned_free(shown);
    return found;
}

static void set_schedule(const char *on, const char *cron)
{
    Mha__JobsRequest set = request_for(ACTION(SET));
    Mha__Schedule schedule = MHA__SCHEDULE__INIT;
    Mha__JobOrder order = order_of("verify", "", 0);

    order.on = (char *)on;
    schedule.name = (char *)"s";
    schedule.cron = (char *)cron;
    schedule.zone = (char *)"UTC";
    schedule.order = &order;
    set.schedule = &schedule;
    set.next_ms = now_ms + MINUTE_MS;
    ask(set);
}

static void test_a_host_that_is_down_holds_up_no_other(void)
{
    set_schedule("each", "* * * * *");
    fire();
    step(STEP(REPORT), 1, claim(1), false);
    CU_ASSERT(is(1, "failed") && is(2, "ready") && is_in_trouble("has not succeeded on db1"));
    fire();
    step(STEP(REPORT), 3, claim(3), true);
    CU_ASSERT(is(1, "closed") && queue->last_job == 3 && is_in_trouble("job 2 was still waiting for a host"));
    step(STEP(REPORT), 2, claim(2), true);
    CU_ASSERT(!is_in_trouble(""));
    now_ms += 3 * MINUTE_MS;
    CU_ASSERT(is_in_trouble("overdue"));
    now_ms -= 60 * MINUTE_MS;
    CU_ASSERT(is_in_trouble("will not run before"));
}

static void test_a_run_that_no_host_takes_is_trouble(void)
{
    set_schedule("replica", "@weekly");
    fire();
    queue->board->schedules[0]->next_ms = now_ms + 20 * MINUTE_MS;
    CU_ASSERT(!is_in_trouble(""));
    now_ms += 11 * MINUTE_MS;
    CU_ASSERT(is_in_trouble("no host has taken job 1"));
}

static uint64_t failing_since_ms(void)
{
    Mha__Schedule *shown = owned_copy(queue_schedule(queue, "s"));
    uint64_t since_ms;

    summary_judge_schedule(queue, now_ms, shown);
    since_ms = shown->failing_since_ms;
    owned_free(shown);
    return since_ms;
}

static void test_a_failure_outlasts_the_results_that_are_kept(void)
{
    const Mha__Schedule *schedule;
    uint64_t first_ms, token;

    set_schedule("primary", "* * * * *");
    fire();
    first_ms = now_ms;
    step(STEP(REPORT), 1, claim(1), false);
    fire();
    step(STEP(REPORT), 2, claim(2), false);
    fire();
    token = claim(3);
    for (unsigned i = 0; i < 30; i++) { /* it hangs */
        for (unsigned k = 0; k < 4; k++, now_ms += MINUTE_MS / 4)
            step(STEP(RENEW), 3, token, false);
        fire();
    }
    schedule = queue_schedule(queue, "s");
    CU_ASSERT_STRING_EQUAL(schedule->results[0]->state, "skipped");
    CU_ASSERT(is_in_trouble("it has been failing since") && failing_since_ms() == first_ms);
    CU_ASSERT(schedule->dropped == 30 && schedule->n_drops == 1 && schedule->drops[0]->count == 30 &&
              schedule->drops[0]->first_ms == first_ms + 3 * MINUTE_MS);
    step(STEP(REPORT), 3, token, true);
    CU_ASSERT(!is_in_trouble("") && !failing_since_ms());
}

/* It keeps the fields that it does not know as they were. */
static void test_a_snapshot_from_an_older_member(void)
{
    Mha__Schedule *schedule;
    Mha__ScheduleFailure *stale;
    uint64_t noted;

    set_schedule("primary", "* * * * *");
    fire();
    step(STEP(REPORT), 1, claim(1), false);
    schedule = queue->board->schedules[0];
    stale = OWNED_REMOVE(schedule, failures, 0);
    noted = schedule->noted;
    schedule->noted = 0;
    pass(0);
    CU_ASSERT(is_in_trouble("has not succeeded"));
    fire();
    step(STEP(REPORT), 2, claim(2), true);
    schedule = queue->board->schedules[0];
    OWNED_ADD(schedule, failures, stale);
    schedule->noted = noted;
    pass(0);
    CU_ASSERT(!is_in_trouble(""));
}

static void test_resuming_hides_no_clock_that_was_set_back(void)
{
    Mha__JobsRequest resume = request_for(ACTION(RESUME));

    set_schedule("primary", "* * * * *");
    fire();
    step(STEP(REPORT), 1, claim(1), true);
    now_ms -= 120 * MINUTE_MS;
    resume.name = (char *)"s";
    resume.next_ms = now_ms + MINUTE_MS;
    CU_ASSERT(!ask(resume)[0]);
    for (unsigned i = 0; i < 5; i++)
        fire();
    CU_ASSERT(queue->last_job == 1 && is_in_trouble("the clock was set back"));
    CU_ASSERT(queue_schedule(queue, "s")->dropped == 5 && queue_schedule(queue, "s")->n_drops == 1);
}

static enum reply_kind try_put(void)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;

    trial = queue_new(on_reply, NULL);
    command.verb = VERB(PUT);
    command.client = QUEUE_CLIENTS_MAX;
    apply(&command);
    queue_free(trial);
    return replied;
}

static void test_a_trial_meets_the_limits_and_leaves_no_trace(void)
{
    uint64_t number = queue->last_number;

    jobs_max = 1;
    CU_ASSERT(try_put() == REPLY_INSERTED);
    CU_ASSERT(!queue->last_job && !queue->total_clients && !queue->commands[VERB(PUT)] &&
              queue->last_number == number);
    work(VERB(PUT), 0);
    CU_ASSERT(try_put() == REPLY_TOO_MANY_JOBS);
}

static void test_a_restart_is_of_the_hosts_at_its_start(void)
{
    Mha__JobsRequest request = request_for(ACTION(ADD));
    Mha__JobOrder order = order_of("restart", "", 0);

    request.orders = &(Mha__JobOrder *){&order};
    request.n_orders = request.n_hosts = 1;
    request.hosts = &hosts[1];
    ask(request);
    step(STEP(REPORT), 1, claim(1), true);
    CU_ASSERT_FATAL(is(1, "ready"));
    CU_ASSERT(queue_job(queue, 1)->info->n_hosts_done == 1 && queue_job(queue, 1)->info->n_hosts_left == 1);

    add(order_of("switchover", "", 0), 0, 0, true);
    CU_ASSERT(claim(2) == 0); /* not between its hosts either */
}

static void test_an_abandoned_restart_names_its_maintenance(void)
{
    add(order_of("restart", "", 0), 0, 0, true);
    claim(1);
    pass(MINUTE_MS);
    pass(QUEUE_LATE_MS + 1);
    step(STEP(GIVE_UP), 1, queue_job(queue, 1)->info->token, false);
    CU_ASSERT(strstr(queue_job(queue, 1)->info->outcome, "mhactl maintenance db1 off") != NULL);
}

static void test_a_list_comes_in_pages(void)
{
    Mha__JobsRequest list = request_for(ACTION(LIST));
    uint64_t seen = 0;

    for (unsigned i = 0; i < 20; i++)
        work(VERB(PUT), 0);
    list.limit = 7;
    for (bool more = true; more; list.id = seen) {
        Mha__JobsReply *page = owned_new(&mha__jobs_reply__descriptor);

        view_jobs(queue, NULL, &list, page);
        for (size_t i = 0; i < page->n_jobs; i++)
            CU_ASSERT(page->jobs[i]->id == ++seen);
        more = page->more;
        owned_free(page);
    }
    CU_ASSERT(seen == 20);
}

static const char *next(const char *cron, const char *zone, const char *after)
{
    static char text[32];
    struct tm parts = {0};
    uint64_t next_ms;

    strptime(after, "%F %R", &parts);
    if (calendar_next(cron, zone, (uint64_t)timegm(&parts) * 1000, &next_ms, NULL) != ERR_OK)
        return "refused";
    strftime(text, sizeof text, "%F %R", gmtime_r(&(time_t){(time_t)(next_ms / 1000)}, &parts));
    return text;
}

static void test_a_comparison_that_an_older_desk_passes_on_is_refused(void)
{
    Mha__JobOrder order = order_of("compare", "equal", 1), *orders[] = {&order};
    Mha__JobsRequest request = request_for(ACTION(ADD));
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;

    request.orders = orders;
    request.n_orders = 1;
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(request), "upgrade all members"));
    command.request = &request;
    command.compares = true;
    apply(&command);
    CU_ASSERT_STRING_EQUAL(answer->error, "");
    CU_ASSERT_EQUAL(answer->n_jobs, 1);
}

static void test_the_calendar(void)
{
    static const char *const cases[][4] = {
        /* in UTC */
        {"30 2 * * *", "Europe/Berlin", "2025-03-29 01:30", "2025-03-30 01:00"},
        {"15,30 2 * * *", "Europe/Berlin", "2025-03-30 01:00", "2025-03-31 00:15"},
        {"30 2 * * *", "Europe/Berlin", "2025-10-25 00:30", "2025-10-26 00:30"},
        {"30 2 * * *", "Europe/Berlin", "2025-10-26 00:30", "2025-10-27 01:30"},
        {"30 2 * * *", "Europe/Berlin", "2025-10-26 01:10", "2025-10-27 01:30"},
        {"*/20 * * * *", "Europe/Berlin", "2025-10-26 00:40", "2025-10-26 01:00"},
        {"30 * * * *", "Europe/Berlin", "2025-03-30 00:30", "2025-03-30 01:30"},
        {"0 * 1 7 *", "Europe/Berlin", "2025-01-01 00:00", "2025-06-30 22:00"},
        {"15 2 * * *", "Australia/Lord_Howe", "2025-10-04 00:00", "2025-10-04 15:30"}, /* half an hour */
        {"@daily", "America/Santiago", "2025-09-06 12:00", "2025-09-07 04:00"},        /* no midnight */
        {"0 12 * * *", "Pacific/Apia", "2011-12-29 22:00", "2011-12-30 10:00"}, /* a whole day is left out */
        {"@hourly", "Asia/Kathmandu", "2025-01-01 00:00", "2025-01-01 00:15"},
        {"@daily", "Europe", "2025-01-01 00:00", "refused"},
        {"@daily", "../../../etc/localtime", "2025-01-01 00:00", "refused"},
        {"@daily", "zone.tab", "2025-01-01 00:00", "refused"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        if (strcmp(next(cases[i][0], cases[i][1], cases[i][2]), cases[i][3]) != 0) {
            printf("\n  %s in %s after %s: %s", cases[i][0], cases[i][1], cases[i][2],
                   next(cases[i][0], cases[i][1], cases[i][2]));
            CU_FAIL("another instant");
        }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("orders", NULL, NULL, begin, end);
    CU_ADD_TEST(suite, test_a_file_is_enqueued_whole_or_not_at_all);
    CU_ADD_TEST(suite, test_a_workers_job_backs_off_and_is_buried);
    CU_ADD_TEST(suite, test_a_report_with_an_old_token_is_refused);
    CU_ADD_TEST(suite, test_a_switchover_never_starts_late);
    CU_ADD_TEST(suite, test_a_host_that_is_down_holds_up_no_other);
    CU_ADD_TEST(suite, test_a_run_that_no_host_takes_is_trouble);
    CU_ADD_TEST(suite, test_a_failure_outlasts_the_results_that_are_kept);
    CU_ADD_TEST(suite, test_a_snapshot_from_an_older_member);
    CU_ADD_TEST(suite, test_resuming_hides_no_clock_that_was_set_back);
    CU_ADD_TEST(suite, test_a_trial_meets_the_limits_and_leaves_no_trace);
    CU_ADD_TEST(suite, test_a_restart_is_of_the_hosts_at_its_start);
    CU_ADD_TEST(suite, test_an_abandoned_restart_names_its_maintenance);
    CU_ADD_TEST(suite, test_a_list_comes_in_pages);
    CU_ADD_TEST(suite, test_a_comparison_that_an_older_desk_passes_on_is_refused);
    CU_ADD_TEST(suite, test_the_calendar);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
