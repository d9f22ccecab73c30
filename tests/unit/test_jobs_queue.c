/* What neither beanstalkd nor the simulator can judge: limits, clocks that are set, and bytes of other versions. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "common/raft/raft.h"
#include "jobs/beanstalk/parse.h"
#include "jobs/beanstalk/reply.h"
#include "jobs/outbox.h"
#include "tests/unit/queue_pack.h"

#define HOST 7
#define HOUR_MS 3600000
#define EXPECT(client, request, reply) CU_ASSERT_STRING_EQUAL(ask(client, request), reply)

static struct queue *queue;
static struct text replies;
static uint64_t steady_ms, wall_ms;

static void on_reply(void *context, const struct reply *reply)
{
    (void)context;
    beanstalk_reply(queue, reply, "", &replies);
}

static enum error_code apply(Mha__JobEntry entry, const char *appended)
{
    static uint8_t bytes[1024];
    size_t size;

    entry.host = HOST;
    entry.steady_ms = steady_ms;
    entry.wall_ms = wall_ms;
    entry.jobs_max = entry.bytes_max = 1000;
    size = mha__job_entry__pack(&entry, bytes);
    memcpy(bytes + size, appended, strlen(appended));
    text_clear(&replies);
    return queue_apply(queue, bytes, size + strlen(appended), NULL);
}

/* "": only the time passes. */
static const char *ask(uint32_t client, const char *text)
{
    Mha__JobEntry entry = MHA__JOB_ENTRY__INIT;
    struct beanstalk_request request;
    Mha__JobCommand *command = &request.command;

    beanstalk_parse(&(struct beanstalk_parser){0}, (const uint8_t *)text, strlen(text), &request);
    command->client = client;
    entry.session = queue_session_of(queue, HOST)->number;
    entry.sequence = queue_session_of(queue, HOST)->sequence + 1;
    entry.n_commands = request.kind == BEANSTALK_COMMAND;
    entry.commands = &command;
    CU_ASSERT(apply(entry, "") == ERR_OK);
    return replies.size ? replies.data : "";
}

static void begin(void)
{
    Mha__JobEntry entry = MHA__JOB_ENTRY__INIT;

    queue = queue_new(on_reply, NULL);
    steady_ms = 0;
    wall_ms = 100ull * HOUR_MS;
    entry.nonce = 1;
    apply(entry, "");
}

static void end(void)
{
    queue_free(queue);
    text_free(&replies);
}

static void test_setting_the_wall_clock_ends_no_reservation(void)
{
    EXPECT(0, "put 0 0 10 1\na\n", "INSERTED 1\r\n");
    EXPECT(0, "reserve\n", "RESERVED 1 1\r\na\r\n");
    EXPECT(1, "reserve\n", "");
    wall_ms += HOUR_MS;
    steady_ms += 9999;
    CU_ASSERT(queue_due_in_ms(queue, steady_ms, wall_ms) == 1);
    EXPECT(0, "touch 1\n", "TOUCHED\r\n");
    wall_ms -= 2 * HOUR_MS;
    steady_ms += 9999;
    EXPECT(0, "", "");
    steady_ms++;
    EXPECT(0, "", "RESERVED 1 1\r\na\r\n");
    EXPECT(0, "delete 1\n", "NOT_FOUND\r\n");
}

static void test_a_waiting_client_gets_the_most_urgent_of_its_tubes(void)
{
    EXPECT(0, "put 5 1 9 1\na\n", "INSERTED 1\r\n");
    EXPECT(0, "use other\n", "USING other\r\n");
    EXPECT(0, "put 4 2 9 1\nb\n", "INSERTED 2\r\n");
    EXPECT(1, "watch other\n", "WATCHING 2\r\n");
    EXPECT(1, "reserve\n", "");
    wall_ms += 2000;
    EXPECT(0, "", "RESERVED 2 1\r\nb\r\n");
    EXPECT(0, "pause-tube default 3\n", "PAUSED\r\n");
    EXPECT(1, "reserve\n", "");
    wall_ms += 3000;
    EXPECT(0, "", "RESERVED 1 1\r\na\r\n");
}

static void test_limits_of_tubes(void)
{
    char line[32];

    for (unsigned i = 1; i < QUEUE_TUBES_MAX; i++) {
        snprintf(line, sizeof line, "watch t%u\n", i);
        CU_ASSERT_FATAL(ask(i / (QUEUE_WATCHED_MAX - 1), line)[0] == 'W');
    }
    EXPECT(1, "watch t1\n", "OUT_OF_MEMORY\r\n");
    EXPECT(0, "use new\n", "OUT_OF_MEMORY\r\n");
    EXPECT(0, "ignore t1\n", "WATCHING 998\r\n");
    EXPECT(0, "use new\n", "USING new\r\n");
}

static void test_newer_and_damaged_bytes(void)
{
    struct queue *loaded;
    uint8_t *state;
    size_t size;

    EXPECT(0, "put 0 0 9 1\na\n", "INSERTED 1\r\n");
    steady_ms = 5;
    CU_ASSERT(apply((Mha__JobEntry)MHA__JOB_ENTRY__INIT, "\x78\x01") == ERR_NEWER);         /* field 15 */
    CU_ASSERT(apply((Mha__JobEntry)MHA__JOB_ENTRY__INIT, "\x2a\x02\x08\x7f") == ERR_NEWER); /* verb 127 */
    CU_ASSERT(apply((Mha__JobEntry)MHA__JOB_ENTRY__INIT, "\xff") == ERR_OK && queue->steady_ms == 0);
    CU_ASSERT_FATAL(queue_pack(queue, &state, &size));
    for (size_t cut = 0; cut < size; cut++)
        CU_ASSERT(queue_unpack(state, cut, on_reply, NULL, &loaded, NULL) == ERR_CORRUPT);
    state[5]++; /* the format */
    CU_ASSERT(queue_unpack(state, size, on_reply, NULL, &loaded, NULL) == ERR_NEWER);
    free(state);
}

static void test_the_largest_job_fits_into_an_entry(void)
{
    static uint8_t body[QUEUE_BODY_BYTES_MAX];
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;
    Mha__JobEntry rest = MHA__JOB_ENTRY__INIT;
    struct outbox outbox;
    const struct batch *batch;
    unsigned sent = 0;

    command.verb = MHA__JOB_VERB__JOB_PUT;
    command.client = command.priority = command.seconds = command.ttr_s = UINT32_MAX;
    command.body = (ProtobufCBinaryData){sizeof body, body};
    rest.host = rest.session = rest.sequence = rest.steady_ms = rest.wall_ms = rest.jobs_max =
        rest.bytes_max = UINT64_MAX;
    outbox_init(&outbox);
    for (unsigned i = 0; i <= OUTBOX_WINDOW; i++)
        outbox_add(&outbox, &command);
    for (; (batch = outbox_take(&outbox)); sent++)
        CU_ASSERT(batch->size + mha__job_entry__get_packed_size(&rest) <= RAFT_ENTRY_BYTES_MAX);
    CU_ASSERT(sent == OUTBOX_WINDOW && outbox_applied(&outbox, 1) && outbox_take(&outbox));
    outbox_clear(&outbox);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("jobs", NULL, NULL, begin, end);
    CU_ADD_TEST(suite, test_setting_the_wall_clock_ends_no_reservation);
    CU_ADD_TEST(suite, test_a_waiting_client_gets_the_most_urgent_of_its_tubes);
    CU_ADD_TEST(suite, test_limits_of_tubes);
    CU_ADD_TEST(suite, test_newer_and_damaged_bytes);
    CU_ADD_TEST(suite, test_the_largest_job_fits_into_an_entry);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
