/* mhactl job, schedule and restart, with an agent that gives prepared answers. */
#include <arpa/inet.h>
#include <pthread.h>
#include <sys/un.h>
#include <unistd.h>

#include "client/ctl/jobs.h"
#include "client/setup/jobs_host.h"
#include "common/base/message.h"
#include "tests/unit/client_situation.h"

#define TURNS_MAX 8
#define NOON_MS UINT64_C(1798286400000) /* 2026-12-26T12:00:00Z */
#define RUN(...) run((const char *[]){__VA_ARGS__, NULL})

static struct {
    struct sockaddr_un address;
    int listener;
    Mha__ControlReply *replies[TURNS_MAX]; /* NULL: it hangs up */
    Mha__ControlRequest *requests[TURNS_MAX];
    unsigned prepared, asked;
    char *out, *err;
} agent = {.address.sun_family = AF_UNIX};

static void *serve(void *context)
{
    static uint8_t bytes[2 * JOBS_REQUEST_BYTES_MAX];

    for (int fd; (fd = accept(agent.listener, NULL, NULL)) >= 0; close(fd)) {
        unsigned turn = agent.asked++;
        uint32_t size = 0;

        if (turn >= agent.prepared || recv(fd, &size, 4, MSG_WAITALL) != 4 ||
            recv(fd, bytes, ntohl(size), MSG_WAITALL) < 0)
            continue;
        agent.requests[turn] = mha__control_request__unpack(NULL, ntohl(size), bytes);
        if (!agent.replies[turn])
            continue;
        size = htonl((uint32_t)mha__control_reply__pack(agent.replies[turn], bytes));
        send(fd, &size, 4, MSG_NOSIGNAL);
        send(fd, bytes, ntohl(size), MSG_NOSIGNAL);
    }
    return context;
}

static void answer(Mha__JobsReply *jobs, Mha__StatusReply *status)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.jobs = jobs;
    reply.status = status;
    reply.error = jobs ? jobs->error : s("");
    agent.replies[agent.prepared++] = jobs || status ? message_copy(&reply.base) : NULL;
}

static void answer_job(Mha__JobInfo *job, const char *state, unsigned added)
{
    Mha__JobsReply reply = MHA__JOBS_REPLY__INIT;

    job->state = s(state);
    job->open = strcmp(state, "done") != 0;
    reply.jobs = &job;
    reply.n_jobs = 1;
    reply.added = added;
    answer(&reply, NULL);
}

/* It must ask for just the answers that were prepared. */
static enum ctl_exit run(const char **words)
{
    struct ctl ctl = {.socket = agent.address.sun_path};
    size_t out_size, err_size;
    enum ctl_exit result;
    pthread_t thread;
    int count = 0;

    while (words[count])
        count++;
    for (unsigned i = 0; i < TURNS_MAX; i++) {
        mha__control_request__free_unpacked(agent.requests[i], NULL);
        agent.requests[i] = NULL;
    }
    free(agent.out);
    free(agent.err);
    ctl.out = open_memstream(&agent.out, &out_size);
    ctl.err = open_memstream(&agent.err, &err_size);
    agent.listener = socket(AF_UNIX, SOCK_STREAM, 0);
    CU_ASSERT_FATAL(bind(agent.listener, (struct sockaddr *)&agent.address, sizeof agent.address) == 0 &&
                    listen(agent.listener, 1) == 0 && pthread_create(&thread, NULL, serve, NULL) == 0);
    result = ctl_run(&ctl, count, (char **)words);
    shutdown(agent.listener, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(agent.listener);
    unlink(agent.address.sun_path);
    fclose(ctl.out);
    fclose(ctl.err);
    CU_ASSERT_EQUAL(agent.asked, agent.prepared);
    for (agent.asked = 0; agent.prepared > 0;)
        mha__control_reply__free_unpacked(agent.replies[--agent.prepared], NULL);
    return result;
}

static Mha__JobInfo job_of(Mha__JobOrder *order, const char *verb, const char *key)
{
    Mha__JobInfo job = MHA__JOB_INFO__INIT;

    mha__job_order__init(order);
    order->verb = s(verb);
    order->key = s(key);
    job.id = 7;
    job.order = order;
    job.exit_status = -1;
    return job;
}

static void test_options_stand_anywhere_before_the_dashes(void)
{
    Mha__JobOrder order;
    Mha__JobInfo job = job_of(&order, "script", "k");
    const Mha__JobOrder *sent;

    answer_job(&job, "ready", 0);
    CU_ASSERT_EQUAL_FATAL(RUN("job", "run", "--on=each", "script", "tidy", "--time-limit", "2m", "--key", "k",
                              "a", "--", "-o", "--wait"),
                          CTL_OK);
    sent = agent.requests[0]->jobs->orders[0];
    CU_ASSERT(strcmp(sent->on, "each") == 0 && strcmp(sent->key, "k") == 0 && sent->timeout_s == 120 &&
              sent->priority == JOBS_PRIORITY);
    CU_ASSERT_STRING_EQUAL(job_title(sent).text, "script tidy a -o --wait");
    CU_ASSERT_STRING_EQUAL(agent.out, "Not added: job 7 has the same key, and is ready: script\n");
    answer_job(&job, "ready", 1);
    CU_ASSERT_EQUAL_FATAL(RUN("job", "run", "switchover", "--to", "db2"), CTL_OK);
    CU_ASSERT_STRING_EQUAL(job_title(agent.requests[0]->jobs->orders[0]).text, "switchover db2");
    answer_job(&job, "ready", 1);
    CU_ASSERT_EQUAL_FATAL(RUN("job", "put", "--tube", "mail", "--", "--help"), CTL_OK);
    sent = agent.requests[0]->jobs->orders[0];
    CU_ASSERT(strcmp(sent->tube, "mail") == 0 && sent->payload.len == 6 &&
              memcmp(sent->payload.data, "--help", 6) == 0);
    CU_ASSERT_EQUAL(RUN("job", "put", "--", "one", "two"), CTL_USAGE);
}

static bool is_mistake(enum ctl_exit result, const char *says)
{
    return result == CTL_USAGE && strstr(agent.err, says) && !agent.out[0];
}

static void answer_time(uint64_t now_ms)
{
    Mha__JobsSummary summary = MHA__JOBS_SUMMARY__INIT;
    Mha__JobsReply reply = MHA__JOBS_REPLY__INIT;

    summary.now_ms = now_ms;
    reply.summary = &summary;
    answer(&reply, NULL);
}

static void test_mistakes_are_not_sent(void)
{
    CU_ASSERT(is_mistake(RUN("job"), "run, put, enqueue"));
    CU_ASSERT(is_mistake(RUN("job", "run", ""), "say what to run"));
    CU_ASSERT(is_mistake(RUN("job", "run", "script", "tidy", "--days"), "go after --"));
    CU_ASSERT(is_mistake(RUN("job", "run", "script", "tidy", "--to", "db2"), "for a switchover"));
    CU_ASSERT(is_mistake(RUN("job", "run", "backup", "--time-limit", "90"), "with a unit"));
    CU_ASSERT(is_mistake(RUN("job", "run", "script", "tidy", "--input", "/dev/zero"), "too large"));
    CU_ASSERT(is_mistake(RUN("job", "enqueue", "--file", "."), "Is a directory"));
    CU_ASSERT(is_mistake(RUN("job", "cancel", "7", "8"), "one job's ID"));
    answer_time(NOON_MS);
    CU_ASSERT(is_mistake(RUN("restart", "--at", "2020-01-01 02:00"), "in the past"));
    CU_ASSERT(is_mistake(RUN("schedule", "set", "n", "30", "2", "*", "*", "*", "backup"), "in quotes"));
    CU_ASSERT(is_mistake(RUN("schedule", "set", "30 2 * * *", "backup"), "give a name"));
}

static void test_users_text_stays_text(void)
{
    Mha__JobOrder order;
    Mha__JobInfo job = job_of(&order, "",
                              "é\xc2\x9b"
                              "2J\nx");

    setenv("TZ", "CET-1", 1);
    order.tube = s("mail");
    order.payload = (ProtobufCBinaryData){job.payload_bytes = 8, (uint8_t *)s("\033[2J\0\xff\n!")};
    job.output = s("\xa9 cut\té\r\033[1m\n");
    job.created_ms = job.ended_ms = NOON_MS;
    answer_job(&job, "failed", 0);
    CU_ASSERT_EQUAL(RUN("job", "show", "7"), CTL_OK);
    compare("job_show.txt", agent.out);
    answer_job(&job, "failed", 0);
    CU_ASSERT_EQUAL(RUN("job", "show", "-o", "json", "7"), CTL_OK);
    compare("job_show.json", agent.out);
    answer_job(&job, "failed", 0);
    CU_ASSERT_EQUAL(RUN("job", "list"), CTL_OK);
    compare("job_list.txt", agent.out);
}

static void test_a_watch_outlasts_a_silence(void)
{
    Mha__JobsReply stale = MHA__JOBS_REPLY__INIT;
    Mha__JobOrder order;
    Mha__JobInfo job = job_of(&order, "script", "");
    const char *running;

    job.host = s("db2");
    answer_job(&job, "ready", 0);
    answer_job(&job, "running", 0);
    answer(NULL, NULL);
    stale.warning = s("no leader");
    stale.error = s("no such job");
    answer(&stale, NULL);
    answer_job(&job, "running", 0);
    job.output = s("copied");
    answer_job(&job, "done", 0);
    CU_ASSERT_EQUAL(RUN("job", "watch", "7"), CTL_OK);
    running = strstr(agent.out, "job 7: running on db2\n");
    CU_ASSERT(running && !strstr(running + strlen("job 7: running"), "running") &&
              strstr(running, "job 7: done on db2\ncopied\n"));
    CU_ASSERT(strstr(agent.err, "trying again") && !strstr(agent.err, "no such job"));
    answer_job(&job, "ready", 1);
    answer_job(&job, "unclear", 0);
    CU_ASSERT_EQUAL(RUN("job", "run", "backup", "--wait"), CTL_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(agent.out, "`mhactl job retry 7` runs it again"));
}

static void test_when_a_restart_is_refused(void)
{
    static struct situation it;
    Mha__JobsSummary summary = MHA__JOBS_SUMMARY__INIT;
    Mha__JobsFault fault = MHA__JOBS_FAULT__INIT, *faults = &fault;
    Mha__JobsReply none = MHA__JOBS_REPLY__INIT;
    Mha__JobOrder order;
    Mha__JobInfo job = job_of(&order, "restart", "restart");

    make_healthy(&it);
    it.status.jobs = &summary;
    summary.faults = &faults;
    summary.n_faults = 1;
    fault.name = s("jobs-member");
    fault.subject = fault.problem = s("db2");
    answer(NULL, &it.status);
    answer(&none, NULL);
    CU_ASSERT(RUN("restart") == CTL_REFUSED && strstr(agent.err, "nothing was restarted: db2"));

    fault.subject = s("arb");
    answer(NULL, &it.status);
    answer_job(&job, "ready", 1);
    answer_job(&job, "done", 0);
    CU_ASSERT_FATAL(RUN("restart") == CTL_OK && strstr(agent.out, "Ctrl-C leaves it running"));
    CU_ASSERT_STRING_EQUAL(agent.requests[1]->jobs->orders[0]->key, "restart");

    make_degraded(&it);
    it.status.jobs = &summary;
    answer(NULL, &it.status);
    answer(&none, NULL);
    CU_ASSERT(RUN("restart") == CTL_REFUSED && strstr(agent.err, "not redundant"));

    answer(NULL, &it.status);
    answer_job(&job, "running", 0);
    answer_job(&job, "running", 0);
    CU_ASSERT(RUN("restart", "--no-wait") == CTL_OK && strstr(agent.out, "already under way"));

    answer(NULL, &it.status);
    answer_job(&job, "failed", 0);
    answer_job(&job, "failed", 0);
    CU_ASSERT(RUN("restart") == CTL_REFUSED && strstr(agent.err, "`mhactl job retry 7` continues it"));

    answer_time(NOON_MS);
    answer_job(&job, "waiting", 1);
    CU_ASSERT_EQUAL_FATAL(RUN("restart", "--at", "+1h"), CTL_OK);
    CU_ASSERT(agent.requests[1]->jobs->orders[0]->at_ms == NOON_MS + 3600000 &&
              !agent.requests[1]->jobs->orders[0]->key[0]);
}

static void test_a_schedule_has_this_hosts_zone(void)
{
    static const char *const zones[][2] = {
        {"Asia/Tokyo", "Asia/Tokyo"}, {":/usr/share/zoneinfo/Asia/Tokyo", "Asia/Tokyo"}, {"", "UTC"}};
    Mha__Schedule schedule = MHA__SCHEDULE__INIT, *schedules = &schedule;
    Mha__JobsReply reply = MHA__JOBS_REPLY__INIT;

    reply.schedules = &schedules;
    reply.n_schedules = 1;
    schedule.zone = s("JST-9");
    schedule.next_ms = NOON_MS;
    for (unsigned i = 0; i < sizeof zones / sizeof zones[0]; i++) {
        setenv("TZ", zones[i][0], 1);
        answer(&reply, NULL);
        CU_ASSERT_EQUAL_FATAL(RUN("schedule", "set", "n", "@daily", "backup"), CTL_OK);
        CU_ASSERT_STRING_EQUAL(agent.requests[0]->jobs->schedule->zone, zones[i][1]);
        CU_ASSERT_PTR_NOT_NULL(strstr(agent.out, "2026-12-26 21:00:00 +09:00 (JST-9)"));
    }
}

static bool job_on_says(bool arbiter, const char *port, const char *words)
{
    struct jobs_host host = {.cluster = "shop", .arbiter = arbiter, .file = "/tmp/mha-jobs-conf-XXXXXX"};
    struct text said = {0};
    int fd = mkstemp(host.file);
    bool found;

    CU_ASSERT_FATAL(fd >= 0 && dprintf(fd, "beanstalk = { %s };\n", port) > 0);
    close(fd);
    job_say_what_is_next(&host, NULL, &said);
    found = strstr(said.data, words) != NULL;
    text_free(&said);
    unlink(host.file);
    return found;
}

#define ALLOW "allow = [\"192.0.2.0/24\"];"

static void test_job_on_says_what_a_range_covers(void)
{
    CU_ASSERT(
        job_on_says(false, ALLOW "ranges_cover_members = false;", "A range does not cover the members'"));
    CU_ASSERT(
        job_on_says(false, ALLOW "\r\nranges_cover_members = FALSE;", "A range does not cover the members'"));
    CU_ASSERT(job_on_says(false, ALLOW "ranges_cover_members = true;", "set ranges_cover_members = false"));
    CU_ASSERT(job_on_says(false, ALLOW, "A range covers the members' own hosts too"));
    CU_ASSERT(!job_on_says(false, "", "A range") && !job_on_says(true, ALLOW, "A range"));
}

static void test_a_host_without_a_database_keeps_its_loopback(void)
{
    static const char *const wrong[] = {"", "everybody", "192.0.2.1,", "192.0.2.1 192.0.2.2", "192.0.2.1\"]"};
    struct text list = {0};

    CU_ASSERT_EQUAL(jobs_host_list_networks(" 192.0.2.0/24 , ::1", false, &list, NULL), ERR_OK);
    CU_ASSERT_STRING_EQUAL(list.data, "[\"192.0.2.0/24\", \"::1\"]");
    CU_ASSERT_EQUAL(jobs_host_list_networks("192.0.2.0/24,127.0.0.1", true, &list, NULL), ERR_OK);
    CU_ASSERT_STRING_EQUAL(list.data, "[\"127.0.0.1\", \"192.0.2.0/24\"]");
    CU_ASSERT_EQUAL(jobs_host_list_networks("192.0.2.0/33", true, &list, NULL), ERR_INVALID);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        CU_ASSERT_EQUAL(jobs_host_list_networks(wrong[i], false, &list, NULL), ERR_INVALID);
    text_free(&list);
}

int main(void)
{
    char folder[] = "/tmp/mha-jobs-XXXXXX";
    CU_pSuite suite;
    unsigned failures;

    if (!mkdtemp(folder) || CU_initialize_registry() != CUE_SUCCESS ||
        !(suite = CU_add_suite("jobs", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_options_stand_anywhere_before_the_dashes) ||
        !CU_ADD_TEST(suite, test_mistakes_are_not_sent) || !CU_ADD_TEST(suite, test_users_text_stays_text) ||
        !CU_ADD_TEST(suite, test_a_watch_outlasts_a_silence) ||
        !CU_ADD_TEST(suite, test_job_on_says_what_a_range_covers) ||
        !CU_ADD_TEST(suite, test_a_host_without_a_database_keeps_its_loopback) ||
        !CU_ADD_TEST(suite, test_when_a_restart_is_refused) ||
        !CU_ADD_TEST(suite, test_a_schedule_has_this_hosts_zone))
        return 2;
    snprintf(agent.address.sun_path, sizeof agent.address.sun_path, "%s/agent.sock", folder);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    rmdir(folder);
    return failures ? 1 : 0;
}
