/* A handle of libmha4rdb among agents that answer, are silent, end or lie. */
#include <arpa/inet.h>
#include <dirent.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "client/lib/mha4rdb.h"
#include "common/base/clock.h"
#include "tests/unit/gate_fixture.h"

#define TIMEOUT_MS 10000

static char directory[] = "/tmp/mha-library-XXXXXX";

/* ---- an agent ---- */

struct agent {
    char path[64], endpoint[80];
    int listener, client; /* -1: none */
    uint64_t after;       /* of the last question */
};

static void agent_begin(struct agent *agent, const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    snprintf(agent->path, sizeof agent->path, "%s/%s", directory, name);
    snprintf(agent->endpoint, sizeof agent->endpoint, "unix:%s", agent->path);
    snprintf(address.sun_path, sizeof address.sun_path, "%s", agent->path);
    agent->client = -1;
    agent->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CU_ASSERT_EQUAL_FATAL(bind(agent->listener, (struct sockaddr *)&address, sizeof address), 0);
    CU_ASSERT_EQUAL_FATAL(listen(agent->listener, 4), 0);
}

static void agent_hang_up(struct agent *agent)
{
    if (agent->client >= 0)
        close(agent->client);
    agent->client = -1;
}

static void agent_end(struct agent *agent)
{
    agent_hang_up(agent);
    close(agent->listener);
    unlink(agent->path);
}

/* Whether there is something to read within that time. */
static bool comes(int fd, int ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, ms) == 1;
}

static bool has_gone(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLRDHUP}, 1, 0) == 1;
}

/* false: none within that time, or the client has gone. */
static bool agent_is_asked(struct agent *agent, int ms)
{
    uint32_t length;
    uint8_t data[64];
    Mha__ControlRequest *request;

    if (agent->client < 0) {
        if (!comes(agent->listener, ms))
            return false;
        agent->client = accept(agent->listener, NULL, NULL);
    }
    if (!comes(agent->client, ms) || recv(agent->client, &length, 4, MSG_WAITALL) != 4)
        return false;
    CU_ASSERT_EQUAL(recv(agent->client, data, ntohl(length), MSG_WAITALL), ntohl(length));
    request = mha__control_request__unpack(NULL, ntohl(length), data);
    CU_ASSERT_PTR_NOT_NULL_FATAL(request);
    if (request->body_case == MHA__CONTROL_REQUEST__BODY_WATCH)
        agent->after = request->watch->after;
    else
        CU_ASSERT_TRUE(request->body_case == MHA__CONTROL_REQUEST__BODY_STATUS && request->status->confirmed);
    mha__control_request__free_unpacked(request, NULL);
    return !has_gone(agent->client);
}

static void agent_sends(const struct agent *agent, const Mha__ControlReply *reply)
{
    uint8_t frame[8192];
    size_t size = mha__control_reply__pack(reply, frame + 4);
    uint32_t length = htonl((uint32_t)size);

    memcpy(frame, &length, 4);
    /* in two pieces: the library must put them together */
    CU_ASSERT_EQUAL(send(agent->client, frame, 3, MSG_NOSIGNAL), 3);
    CU_ASSERT_EQUAL(send(agent->client, frame + 3, size + 1, MSG_NOSIGNAL), (ssize_t)size + 1);
}

/* What the fixture holds, under that number. */
static void agent_tells(const struct agent *agent, uint64_t snapshot)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    it.status.snapshot = snapshot;
    reply.status = &it.status;
    agent_sends(agent, &reply);
}

/* ---- an application ---- */

struct seen {
    unsigned calls;
    char last[64]; /* "db1 7", "none 7" */
    bool closes;
};

static void on_change(struct mha4rdb *h, const struct mha4rdb_view *before, const struct mha4rdb_view *now,
                      void *arg)
{
    struct seen *seen = arg;

    CU_ASSERT_EQUAL(before == NULL, seen->calls == 0);
    seen->calls++;
    snprintf(seen->last, sizeof seen->last, "%s %u%s", now->primary ? now->primary->name : "none",
             (unsigned)now->epoch, now->fresh ? "" : " old");
    if (!seen->closes)
        return;
    CU_ASSERT_EQUAL(mha4rdb_dispatch(h), MHA4RDB_EINVAL);
    CU_ASSERT_EQUAL(mha4rdb_wait(h, NULL, 0), MHA4RDB_EINVAL);
    CU_ASSERT_EQUAL(mha4rdb_confirm(h, 0), MHA4RDB_EINVAL);
    mha4rdb_close(h);
}

static struct mha4rdb *open_handle(const char *endpoints, struct seen *seen)
{
    struct mha4rdb *h;

    CU_ASSERT_EQUAL_FATAL(mha4rdb_open(endpoints, NULL, &h), 0);
    if (seen)
        mha4rdb_on_change(h, on_change, seen);
    return h;
}

/* As a program's loop does: it waits for the descriptor alone. */
static bool loop_once(struct mha4rdb *h)
{
    bool ready = comes(mha4rdb_fd(h), TIMEOUT_MS);

    CU_ASSERT_EQUAL(mha4rdb_dispatch(h), 0);
    return ready;
}

static void loop_until(struct mha4rdb *h, const struct seen *seen, unsigned calls)
{
    while (seen->calls < calls)
        CU_ASSERT_TRUE_FATAL(loop_once(h));
}

static void make_primary(unsigned on, uint64_t epoch)
{
    stand_beside(1);
    it.status.primary_until_us = 0;
    it.primary.epoch = epoch;
    if (on == 0)
        return;
    it.primary.node = DB2;
    it.node[0].role = s("replica");
    it.node[1].role = s("primary");
    it.database[1].open = true;
    it.status.primary_until_us = UINT64_MAX / 2;
}

/* ---- */

static void test_follows(void)
{
    struct agent agent;
    struct seen seen = {0};
    struct mha4rdb *h;
    const struct mha4rdb_view *kept;

    agent_begin(&agent, "a");
    h = open_handle(agent.endpoint, &seen);
    CU_ASSERT_PTR_NULL(mha4rdb_now(h));
    CU_ASSERT_TRUE(loop_once(h));
    CU_ASSERT_TRUE_FATAL(agent_is_asked(&agent, TIMEOUT_MS));
    CU_ASSERT_EQUAL(agent.after, 0);
    make_primary(0, 7);
    agent_tells(&agent, 100);
    loop_until(h, &seen, 1);
    CU_ASSERT_STRING_EQUAL(seen.last, "db1 7");
    kept = mha4rdb_now(h);
    CU_ASSERT_TRUE_FATAL(agent_is_asked(&agent, TIMEOUT_MS));
    CU_ASSERT_EQUAL(agent.after, 100);
    it.database[1].lag_ms = 700; /* no change, but known */
    agent_tells(&agent, 101);
    while (mha4rdb_node_at(kept, 1)->lag_ms != 700) {
        mha4rdb_view_free(kept);
        CU_ASSERT_TRUE_FATAL(loop_once(h));
        kept = mha4rdb_now(h);
    }
    CU_ASSERT_EQUAL(seen.calls, 1);
    CU_ASSERT_TRUE_FATAL(agent_is_asked(&agent, TIMEOUT_MS));
    make_primary(1, 8);
    agent_tells(&agent, 102);
    loop_until(h, &seen, 2);
    CU_ASSERT_STRING_EQUAL(seen.last, "db2 8");
    mha4rdb_close(h);
    CU_ASSERT_STRING_EQUAL(kept->primary->name, "db1"); /* outlives its handle */
    mha4rdb_view_free(kept);
    agent_end(&agent);
}

static unsigned open_descriptors(void)
{
    DIR *folder = opendir("/proc/self/fd");
    unsigned count = 0;

    while (readdir(folder))
        count++;
    closedir(folder);
    return count;
}

/* The sanitizer looks for what is left at the end; connections come and go, too. */
static void test_ten_thousand_changes(void)
{
    unsigned before = open_descriptors();
    struct agent agent;
    struct seen seen = {0};
    struct mha4rdb *h;

    agent_begin(&agent, "a");
    h = open_handle(agent.endpoint, &seen);
    mha4rdb_dispatch(h);
    for (unsigned i = 0; i < 10000; i++) {
        const struct mha4rdb_view *now;
        CU_ASSERT_TRUE_FATAL(agent_is_asked(&agent, TIMEOUT_MS));
        make_primary(i % 2, 7 + i);
        agent_tells(&agent, 100 + i);
        loop_until(h, &seen, i + 1);
        now = mha4rdb_now(h);
        CU_ASSERT_EQUAL(now->epoch, 7 + i);
        mha4rdb_view_free(now);
        if (i % 100 == 99) {
            agent_hang_up(&agent);
            loop_once(h);
        }
    }
    mha4rdb_close(h);
    agent_end(&agent);
    CU_ASSERT_EQUAL(open_descriptors(), before);
}

/* The lease ends, and then all that is known is old, though nothing comes from the agent any more. */
static void test_silence(void)
{
    struct agent agent;
    struct seen seen = {0};
    struct mha4rdb *h;

    agent_begin(&agent, "a");
    h = open_handle(agent.endpoint, &seen);
    mha4rdb_dispatch(h);
    CU_ASSERT_TRUE_FATAL(agent_is_asked(&agent, TIMEOUT_MS));
    stand_beside(0);
    it.status.primary_until_us = clock_now_us() + 300000;
    agent_tells(&agent, 100);
    loop_until(h, &seen, 1);
    CU_ASSERT_STRING_EQUAL(seen.last, "db1 7");
    loop_until(h, &seen, 2);
    CU_ASSERT_STRING_EQUAL(seen.last, "none 7");
    CU_ASSERT_TRUE(clock_now_us() >= it.status.primary_until_us);
    CU_ASSERT_STRING_EQUAL(mha4rdb_why(h), ""); /* at once, not when the silence is noticed */
    loop_until(h, &seen, 3);
    CU_ASSERT_STRING_EQUAL(seen.last, "none 7 old");
    CU_ASSERT_PTR_NOT_NULL(strstr(mha4rdb_why(h), "does not respond"));
    it.status.primary_until_us = UINT64_MAX / 2;
    while (seen.calls < 4) { /* it has come again and again: the last connection counts */
        while (comes(agent.listener, 0)) {
            agent_hang_up(&agent);
            agent.client = accept(agent.listener, NULL, NULL);
        }
        if (agent.client >= 0 && agent_is_asked(&agent, 0)) {
            CU_ASSERT_EQUAL(agent.after, 0);
            agent_tells(&agent, 200);
        }
        CU_ASSERT_TRUE_FATAL(loop_once(h));
    }
    CU_ASSERT_STRING_EQUAL(seen.last, "db1 7");
    CU_ASSERT_STRING_EQUAL(mha4rdb_why(h), "");
    mha4rdb_close(h);
    agent_end(&agent);
}

/* The first is not there, the second cut off: the third is asked, and stays. */
static void test_endpoints_in_turn(void)
{
    struct agent cut_off, well;
    struct seen seen = {0};
    char endpoints[256];
    struct mha4rdb *h;

    agent_begin(&cut_off, "a");
    agent_begin(&well, "b");
    snprintf(endpoints, sizeof endpoints, "unix:%s/nobody,%s,%s", directory, cut_off.endpoint, well.endpoint);
    h = open_handle(endpoints, &seen);
    mha4rdb_dispatch(h);
    CU_ASSERT_TRUE_FATAL(agent_is_asked(&cut_off, TIMEOUT_MS));
    make_no_quorum(&it);
    agent_tells(&cut_off, 100);
    loop_until(h, &seen, 1);
    CU_ASSERT_STRING_EQUAL(seen.last, "none 7");
    CU_ASSERT_TRUE_FATAL(agent_is_asked(&well, TIMEOUT_MS));
    make_primary(1, 8);
    agent_tells(&well, 50);
    loop_until(h, &seen, 2);
    CU_ASSERT_STRING_EQUAL(seen.last, "db2 8");
    CU_ASSERT_TRUE_FATAL(agent_is_asked(&well, TIMEOUT_MS));
    CU_ASSERT_EQUAL(well.after, 50);
    mha4rdb_close(h);
    agent_end(&cut_off);
    agent_end(&well);
}

/* ---- programs without a loop ---- */

struct helper {
    struct agent agent;
    pthread_t thread;
    unsigned epoch; /* of its first answer */
    unsigned answers;
    bool ends; /* with the last one */
};

static void *answer_questions(void *context)
{
    struct helper *helper = context;

    for (unsigned i = 0; i < helper->answers && agent_is_asked(&helper->agent, TIMEOUT_MS); i++) {
        make_primary((helper->epoch + i) % 2, helper->epoch + i);
        it.status.confirmed = true;
        agent_tells(&helper->agent, helper->epoch + i);
    }
    if (helper->ends)
        agent_end(&helper->agent);
    return NULL;
}

static void begin_helper(struct helper *helper)
{
    CU_ASSERT_EQUAL_FATAL(pthread_create(&helper->thread, NULL, answer_questions, helper), 0);
}

static void end_helper(struct helper *helper, struct mha4rdb *h)
{
    pthread_join(helper->thread, NULL);
    mha4rdb_close(h);
    agent_end(&helper->agent);
}

static void test_wait(void)
{
    struct helper helper = {.epoch = 8, .answers = 3};
    const struct mha4rdb_view *last = NULL, *next;
    struct mha4rdb *h;
    uint64_t epoch = 0;

    agent_begin(&helper.agent, "a");
    h = open_handle(helper.agent.endpoint, NULL);
    begin_helper(&helper);
    while (epoch < 10) {
        CU_ASSERT_EQUAL_FATAL(mha4rdb_wait(h, last, TIMEOUT_MS), 0);
        next = mha4rdb_now(h);
        CU_ASSERT_TRUE(next->epoch > epoch && next->fresh);
        epoch = next->epoch;
        mha4rdb_view_free(last);
        last = next;
    }
    CU_ASSERT_EQUAL(mha4rdb_wait(h, last, 50), MHA4RDB_ETIMEOUT);
    CU_ASSERT_STRING_NOT_EQUAL(mha4rdb_why(h), "");
    mha4rdb_view_free(last);
    end_helper(&helper, h);
}

/* Nobody has looked at the handle for a while. What lies in its socket since then is not the present. */
static void test_wait_catches_up(void)
{
    struct helper helper = {.epoch = 9, .answers = 1};
    const struct mha4rdb_view *last;
    struct mha4rdb *h;

    agent_begin(&helper.agent, "a");
    h = open_handle(helper.agent.endpoint, NULL);
    mha4rdb_dispatch(h);
    for (unsigned epoch = 7; epoch < 9; epoch++) {
        CU_ASSERT_TRUE_FATAL(agent_is_asked(&helper.agent, TIMEOUT_MS));
        make_primary(0, epoch);
        agent_tells(&helper.agent, epoch);
        if (epoch == 7)
            CU_ASSERT_EQUAL(mha4rdb_wait(h, NULL, TIMEOUT_MS), 0);
    }
    poll(NULL, 0, 200); /* the program is busy */
    begin_helper(&helper);
    CU_ASSERT_EQUAL_FATAL(mha4rdb_wait(h, NULL, TIMEOUT_MS), 0);
    last = mha4rdb_now(h);
    CU_ASSERT_EQUAL(last->epoch, 9);
    mha4rdb_view_free(last);
    end_helper(&helper, h);
}

/* The news is there at once, without another word of the agent's. */
static void test_wait_for_last_words(void)
{
    struct helper helper = {.epoch = 8, .answers = 2, .ends = true};
    const struct mha4rdb_view *last, *next;
    struct mha4rdb *h;

    agent_begin(&helper.agent, "a");
    h = open_handle(helper.agent.endpoint, NULL);
    begin_helper(&helper);
    CU_ASSERT_EQUAL_FATAL(mha4rdb_wait(h, NULL, TIMEOUT_MS), 0);
    last = mha4rdb_now(h);
    if (last->epoch == 8)
        CU_ASSERT_EQUAL_FATAL(mha4rdb_wait(h, last, TIMEOUT_MS), 0);
    next = mha4rdb_now(h);
    CU_ASSERT_TRUE(next->epoch == 9 && next->fresh);
    mha4rdb_view_free(last);
    mha4rdb_view_free(next);
    pthread_join(helper.thread, NULL);
    mha4rdb_close(h);
}

static void test_confirm(void)
{
    struct helper helper = {.epoch = 8, .answers = 1};
    const struct mha4rdb_view *last;
    struct mha4rdb *h;

    agent_begin(&helper.agent, "a");
    h = open_handle(helper.agent.endpoint, NULL);
    begin_helper(&helper);
    CU_ASSERT_EQUAL_FATAL(mha4rdb_confirm(h, TIMEOUT_MS), 0);
    last = mha4rdb_now(h);
    CU_ASSERT_STRING_EQUAL(last->primary->name, "db1");
    mha4rdb_view_free(last);
    CU_ASSERT_EQUAL(mha4rdb_confirm(h, 50), MHA4RDB_EIO);
    CU_ASSERT_PTR_NOT_NULL(strstr(mha4rdb_why(h), "no response"));
    end_helper(&helper, h);
}

/* ---- what goes wrong ---- */

static void test_nobody_there(void)
{
    char endpoint[80];
    struct mha4rdb *h;

    snprintf(endpoint, sizeof endpoint, "unix:%s/nobody", directory);
    h = open_handle(endpoint, NULL);
    CU_ASSERT_EQUAL(mha4rdb_wait(h, NULL, 300), MHA4RDB_EIO);
    CU_ASSERT_PTR_NOT_NULL(strstr(mha4rdb_why(h), "no agent is listening there"));
    CU_ASSERT_EQUAL(mha4rdb_confirm(h, 100), MHA4RDB_EIO);
    CU_ASSERT_PTR_NULL(mha4rdb_now(h));
    mha4rdb_close(h);
}

static void test_refused(void)
{
    struct mha4rdb *h;

    CU_ASSERT_EQUAL(mha4rdb_open("db1:7422", "/etc/key", &h), MHA4RDB_EINVAL);
    CU_ASSERT_STRING_NOT_EQUAL(mha4rdb_why(h), "");
    CU_ASSERT_EQUAL(mha4rdb_dispatch(h), MHA4RDB_EINVAL);
    CU_ASSERT_EQUAL(mha4rdb_wait(h, NULL, -1), MHA4RDB_EINVAL);
    CU_ASSERT_EQUAL(mha4rdb_confirm(h, -1), MHA4RDB_EINVAL);
    CU_ASSERT_EQUAL(mha4rdb_fd(h), -1);
    CU_ASSERT_PTR_NULL(mha4rdb_now(h));
    mha4rdb_close(h);
    mha4rdb_close(NULL);
    mha4rdb_view_free(NULL);
}

/* No agent, or one of another kind: said, and not asked in a frenzy. */
static void test_bad_answers(void)
{
    static const struct {
        uint8_t bytes[8];
        size_t size;
        const char *says;
    } cases[] = {
        {{0, 0, 0, 0}, 4, "returned no status"},
        {{0, 0, 0, 3, 0xff, 0xff, 0xff}, 7, "not from mha4rdb"},
        {{0, 0x10, 0, 1}, 4, "claims 1048577 bytes"},
        {{0xff, 0xff, 0xff, 0xff}, 4, "claims 4294967295 bytes"},
        {{0, 0, 0, 4, 0x0a, 2, 'n', 'o'}, 8, ": no"},
        {{0, 0, 1, 0, 1}, 5, "closed the connection"},
    };
    struct agent agent;
    struct mha4rdb *h;

    agent_begin(&agent, "a");
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        h = open_handle(agent.endpoint, NULL);
        mha4rdb_dispatch(h);
        CU_ASSERT_TRUE_FATAL(agent_is_asked(&agent, TIMEOUT_MS));
        CU_ASSERT_EQUAL(send(agent.client, cases[i].bytes, cases[i].size, MSG_NOSIGNAL),
                        (ssize_t)cases[i].size);
        agent_hang_up(&agent);
        loop_once(h);
        if (!strstr(mha4rdb_why(h), cases[i].says))
            fprintf(stderr, "%s instead of %s\n", mha4rdb_why(h), cases[i].says);
        CU_ASSERT_PTR_NOT_NULL(strstr(mha4rdb_why(h), cases[i].says));
        CU_ASSERT_PTR_NULL(mha4rdb_now(h));
        mha4rdb_close(h);
        while (comes(agent.listener, 0)) /* it has tried again */
            close(accept(agent.listener, NULL, NULL));
    }
    agent_end(&agent);
}

static void test_closed_by_callback(void)
{
    struct agent agent;
    struct seen seen = {.closes = true};
    struct mha4rdb *h;

    agent_begin(&agent, "a");
    h = open_handle(agent.endpoint, &seen);
    mha4rdb_dispatch(h);
    CU_ASSERT_TRUE_FATAL(agent_is_asked(&agent, TIMEOUT_MS));
    make_primary(0, 7);
    agent_tells(&agent, 100);
    CU_ASSERT_EQUAL(mha4rdb_wait(h, NULL, TIMEOUT_MS), 0);
    CU_ASSERT_EQUAL(seen.calls, 1);
    CU_ASSERT_FALSE(agent_is_asked(&agent, TIMEOUT_MS) &&
                    agent_is_asked(&agent, TIMEOUT_MS)); /* it has gone */
    agent_end(&agent);
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_follows);
    CU_ADD_TEST(suite, test_ten_thousand_changes);
    CU_ADD_TEST(suite, test_silence);
    CU_ADD_TEST(suite, test_endpoints_in_turn);
    CU_ADD_TEST(suite, test_wait);
    CU_ADD_TEST(suite, test_wait_catches_up);
    CU_ADD_TEST(suite, test_wait_for_last_words);
    CU_ADD_TEST(suite, test_confirm);
    CU_ADD_TEST(suite, test_nobody_there);
    CU_ADD_TEST(suite, test_refused);
    CU_ADD_TEST(suite, test_bad_answers);
    CU_ADD_TEST(suite, test_closed_by_callback);
}

int main(void)
{
    int failed;

    if (!mkdtemp(directory))
        return 1;
    failed = run_tests("libmha4rdb: handles", add);
    return rmdir(directory) != 0 || failed;
}
