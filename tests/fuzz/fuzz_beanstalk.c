/* A client's bytes, through the parser into the queue and back out as replies.
 *
 * Properties: how the bytes are cut into reads changes no reply, and a full buffer never stalls the parser.
 * fuzz: runs=30000 max_len=2048 */
#include <string.h>
#include <sys/param.h>

#include "jobs/beanstalk/parse.h"
#include "jobs/beanstalk/reply.h"
#include "tests/fuzz/fuzz.h"

struct server {
    struct queue *queue;
    uint64_t sequence;
    struct text replies;
};

static void on_reply(void *context, const struct reply *reply)
{
    struct server *server = context;

    beanstalk_reply(server->queue, reply, "", &server->replies);
}

static void apply(struct server *server, Mha__JobCommand *command)
{
    static uint8_t bytes[2 * BEANSTALK_REQUEST_BYTES_MAX];
    Mha__JobEntry entry = MHA__JOB_ENTRY__INIT;

    entry.host = 1;
    entry.nonce = command == NULL;
    entry.session = command ? queue_session_of(server->queue, 1)->number : 0;
    entry.sequence = server->sequence++;
    entry.n_commands = command != NULL;
    entry.commands = &command;
    entry.steady_ms = entry.wall_ms = 400 * entry.sequence;
    entry.jobs_max = 20;
    entry.bytes_max = 500;
    FUZZ_CHECK(queue_apply(server->queue, bytes, mha__job_entry__pack(&entry, bytes), NULL) == ERR_OK,
               "a parsed command is known");
}

static struct text converse(const uint8_t *data, size_t size, size_t read_bytes)
{
    struct server server = {0};
    struct beanstalk_parser parser = {0};
    struct beanstalk_request request = {0};

    server.queue = queue_new(on_reply, &server);
    apply(&server, NULL);
    for (size_t at = 0, end = 0; request.kind != BEANSTALK_QUIT;) {
        size_t used = beanstalk_parse(&parser, data + at, end - at, &request);

        FUZZ_CHECK(used <= end - at && (used || request.kind == BEANSTALK_INCOMPLETE),
                   "it uses what it is given");
        FUZZ_CHECK(used || end - at < BEANSTALK_LINE_BYTES_MAX ||
                       memchr(data + at, '\n', BEANSTALK_LINE_BYTES_MAX),
                   "a long line is skipped");
        if (request.kind == BEANSTALK_COMMAND)
            apply(&server, &request.command);
        else if (request.kind == BEANSTALK_REFUSED)
            text_add(&server.replies, "%s", request.refusal);
        if (!used && end == size)
            break;
        at += used;
        end = used ? end : MIN(size, end + read_bytes);
    }
    queue_free(server.queue);
    text_add(&server.replies, ".");
    return server.replies;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct text whole = converse(data, size, size), cut = converse(data, size, 1 + size % 7);

    FUZZ_CHECK(whole.size == cut.size && memcmp(whole.data, cut.data, cut.size) == 0,
               "the same replies, however it is read");
    text_free(&whole);
    text_free(&cut);
    return 0;
}
