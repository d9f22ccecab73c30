#include "rebuild/reader.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/message.h"
#include "rebuild/settings.h"

#define WATCH_MS 100

struct service {
    const struct reader_kind *kind;
    struct reader reader;
    struct text tables;    /* as they were at the first question for one */
    bool has_snapshot;     /* for the next digest */
    atomic_ulong question; /* the number of the one that is being answered; 0: none */
    atomic_bool gave_way;
};

/* SplitMix64's finaliser. CRCs are linear, so like changes to several rows would cancel out in a plain sum. */
static uint64_t mix_bits(uint64_t x)
{
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
    x = (x ^ x >> 27) * 0x94d049bb133111ebu;
    return x ^ x >> 31;
}

void reader_add_row(struct reader *reader, uint32_t key, uint32_t row, size_t bytes)
{
    uint64_t bucket = mix_bits((uint64_t)reader->question->salt << 32 | key) % READER_BUCKETS;

    reader->buckets[bucket] += mix_bits(((uint64_t)key << 32 | row) + bytes);
    reader->bytes += bytes;
}

/* ---- the watch ---- */

/* A wait that is seen only once may have been for somebody else, and has done no harm. */
static void *watch_reader(void *context)
{
    struct service *service = context;
    struct pollfd input = {.fd = STDIN_FILENO};
    unsigned long before = 0;
    unsigned waits = 0;

    while (poll(&input, 1, WATCH_MS) <= 0) {
        unsigned long question = service->question;

        waits =
            question && question == before && service->kind->is_in_the_way(&service->reader) ? waits + 1 : 0;
        before = question;
        if (waits >= 2 && question == service->question) {
            service->gave_way = true;
            service->kind->cancel(&service->reader);
        }
    }
    if (service->question)
        service->kind->cancel(&service->reader);
    _exit(0);
}

/* ---- the steps ---- */

static enum error_code find_next_table(struct service *service, const char **out, struct error *err)
{
    struct text *tables = &service->tables;

    if (!tables->size) {
        enum error_code code = service->kind->list_tables(&service->reader, tables, err);

        if (code == ERR_OK && tables->failed)
            code = error_set(err, ERR_NO_MEMORY, "no memory for the list of tables");
        if (code != ERR_OK) {
            text_free(tables);
            return code;
        }
        for (size_t i = 0; i < tables->size; i++)
            if (tables->data[i] == '\n')
                tables->data[i] = '\0';
    }
    for (size_t i = 0; i < tables->size; i += strlen(tables->data + i) + 1) {
        const char *table = tables->data + i;
        if (strcmp(table, service->reader.question->table) > 0 && (!**out || strcmp(table, *out) < 0))
            *out = table;
    }
    return ERR_OK;
}

/* The table's lock is released in between, as the digest may never be asked for. */
static enum error_code take_snapshot(struct service *service, struct error *err)
{
    TRY(service->kind->measure(&service->reader, err));
    service->kind->end();
    return service->kind->begin(&service->reader, err);
}

static enum error_code take_digest(struct service *service, struct error *err)
{
    struct reader *reader = &service->reader;

    if (reader->question->primary && !service->has_snapshot)
        return error_set(err, ERR_IO, "its snapshot has ended");
    if (!reader->question->primary) {
        TRY(service->kind->catch_up(reader, err));
        poll(NULL, 0, (int)reader->question->pause_ms);
        TRY(service->kind->begin(reader, err));
    }
    return service->kind->read_rows(reader, err);
}

static enum error_code take_step(struct service *service, Mha__VerifyAnswer *answer, struct error *err)
{
    struct reader *reader = &service->reader;
    Mha__VerifyStep step = reader->question->step;

    if (service->has_snapshot && !(step == MHA__VERIFY_STEP__VERIFY_DIGEST && reader->question->primary))
        service->kind->end();
    TRY(service->kind->connect(reader, err));
    switch (step) {
    case MHA__VERIFY_STEP__VERIFY_NEXT_TABLE:
        return find_next_table(service, (const char **)&answer->table, err);
    case MHA__VERIFY_STEP__VERIFY_SNAPSHOT:
        return take_snapshot(service, err);
    case MHA__VERIFY_STEP__VERIFY_DIGEST:
        answer->buckets = reader->buckets;
        answer->n_buckets = READER_BUCKETS;
        return take_digest(service, err);
    case MHA__VERIFY_STEP__VERIFY_INDEXES:
        return service->kind->check_indexes(reader, err);
    default:
        return error_set(err, ERR_REFUSED, "its version does not know this step; upgrade it");
    }
}

/* ---- questions and answers ---- */

static Mha__VerifyOutcome outcome_of(enum error_code code)
{
    return code == ERR_OK        ? MHA__VERIFY_OUTCOME__VERIFY_DONE
           : code == ERR_INVALID ? MHA__VERIFY_OUTCOME__VERIFY_SKIPPED
           : code == ERR_BUSY    ? MHA__VERIFY_OUTCOME__VERIFY_BUSY
           : code == ERR_REFUSED ? MHA__VERIFY_OUTCOME__VERIFY_FAILED
           : code == ERR_CORRUPT ? MHA__VERIFY_OUTCOME__VERIFY_DAMAGED
                                 : MHA__VERIFY_OUTCOME__VERIFY_TROUBLE;
}

static void print_answer(const Mha__VerifyAnswer *answer)
{
    struct text line = {0};
    size_t size;
    uint8_t *bytes = message_pack(&answer->base, &size);

    tuple_add(&line, bytes, size);
    if (!bytes || line.failed || puts(line.data) < 0 || fflush(stdout) != 0)
        _exit(1);
    free(bytes);
    text_free(&line);
}

static void answer_question(struct service *service, unsigned long number)
{
    struct reader *reader = &service->reader;
    struct text *texts[] = {&reader->key, &reader->upto, &reader->position};
    Mha__VerifyAnswer answer = MHA__VERIFY_ANSWER__INIT;
    struct error err = {0};
    enum error_code code;

    for (size_t i = 0; i < 3; i++) {
        text_clear(texts[i]);
        text_add_bytes(texts[i], "", 0);
    }
    memset(reader->buckets, 0, sizeof reader->buckets);
    reader->bytes = reader->shape = 0;
    service->gave_way = false;
    service->question = number;
    code = take_step(service, &answer, &err);
    service->question = 0;
    if (service->gave_way) /* what a cancelled check says is not to be trusted */
        code =
            error_set(&err, ERR_BUSY, "it gave way to a session that waited for a lock, or to replication");
    if (reader->key.failed || reader->upto.failed || reader->position.failed)
        _exit(1);
    service->has_snapshot = code == ERR_OK && reader->question->step == MHA__VERIFY_STEP__VERIFY_SNAPSHOT;
    if (!service->has_snapshot)
        service->kind->end();
    answer.outcome = outcome_of(code);
    answer.why = code == ERR_OK ? (char *)"" : err.text;
    answer.shape = reader->shape;
    answer.key = reader->key.data;
    answer.upto = reader->upto.data;
    answer.position = reader->position.data;
    answer.bytes = reader->bytes;
    print_answer(&answer);
}

/* `refusal`: the answer to every question; NULL: none. */
static void serve_questions(struct service *service, char *refusal)
{
    Mha__VerifyAnswer refused = MHA__VERIFY_ANSWER__INIT;
    struct text packed = {0};
    char *line = NULL;
    size_t room = 0;

    refused.outcome = MHA__VERIFY_OUTCOME__VERIFY_FAILED;
    refused.why = refusal;
    for (unsigned long number = 1; getline(&line, &room, stdin) > 0; number++) {
        Mha__VerifyQuestion *question =
            tuple_take(&(const char *){line}, &packed)
                ? mha__verify_question__unpack(NULL, packed.size, (uint8_t *)packed.data)
                : NULL;

        if (!question)
            break;
        service->reader.question = question;
        if (refusal)
            print_answer(&refused);
        else
            answer_question(service, number);
        mha__verify_question__free_unpacked(question, NULL);
    }
    free(line);
    text_free(&packed);
}

/* The agent's privileges with the scheduler and the OOM killer are not for bulk work. */
static void give_up_priority(void)
{
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){0});
    if (fd >= 0)
        dprintf(fd, "500");
    io_close(&fd);
}

static enum error_code choose_program(const struct reader_kind *kind, const struct db_kind *server,
                                      char **argv, struct error *err)
{
    for (const char *const *name = kind->names; *name; name++)
        if (strcmp(*name, server->name) == 0)
            return ERR_OK;
    return server->programs ? error_set(err, ERR_REFUSED, "%s is not supported", server->words.product)
                            : db_kind_exec(server, argv, err);
}

int reader_main(int argc, char **argv, const struct reader_kind *kind)
{
    static struct rebuild_run_settings settings;
    static struct service service;
    struct error err;
    enum error_code code;
    pthread_t watch;

    if (argc != 4 || strcmp(argv[2], "-c") != 0) {
        fputs("usage: mha4rdb-rebuild verify -c agent.conf   (started by mha4rdb-agent)\n", stderr);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    give_up_priority();
    service.kind = kind;
    service.reader.settings = &settings.database;
    code = rebuild_run_settings_read(argv[3], &settings, &err);
    if (code == ERR_OK)
        code = choose_program(kind, settings.database.kind, argv, &err);
    if (code == ERR_OK && pthread_create(&watch, NULL, watch_reader, &service) != 0)
        code = error_set(&err, ERR_IO, "no thread can be started");
    serve_questions(&service, code == ERR_OK ? NULL : err.text);
    _exit(0); /* the other thread may be in the client library */
}
