/* The state as bytes: a u32 length, a JobQueueState of that length, and then each job as a flat record, its
 * body and its JobInfo, if it has one. Flat records load three times as fast as protobuf messages. Numbers are little-endian. */
#include <endian.h>
#include <string.h>

#include "jobs/queue/internal.h"

#define FORMAT 1
#define HEAD_BYTES 4096 /* of an empty queue, at most */

enum { ID, KEY, CREATED_MS, TUBE, HOST, WIDE_FIELDS };
enum {
    STATE,
    CLIENT,
    PRIORITY,
    DELAY_S,
    TTR_S,
    RESERVES,
    TIMEOUTS,
    RELEASES,
    BURIES,
    KICKS,
    SIZE,
    INFO_SIZE,
    NARROW_FIELDS
};

/* HOST and CLIENT name a reserved job's holder. */
struct record {
    uint64_t wide[WIDE_FIELDS];
    uint32_t narrow[NARROW_FIELDS];
};
#define RECORD_BYTES (WIDE_FIELDS * 8 + NARROW_FIELDS * 4)

static void swap_to_or_from_disk(struct record *record)
{
    for (unsigned i = 0; i < WIDE_FIELDS; i++)
        record->wide[i] = htole64(record->wide[i]);
    for (unsigned i = 0; i < NARROW_FIELDS; i++)
        record->narrow[i] = htole32(record->narrow[i]);
}

/* ---- packing ---- */

static Mha__JobTubeState *describe_tube(const struct tube *tube)
{
    Mha__JobTubeState *out = owned_new(&mha__job_tube_state__descriptor);

    out->number = tube->number;
    out->name = memory_or_exit(strdup(tube->name));
    out->total_jobs = tube->total_jobs;
    out->deletes = tube->deletes;
    out->pause_count = tube->pauses;
    out->pause_s = tube->pause_s;
    out->paused_until_ms = tube->paused_until_ms;
    return out;
}

static Mha__JobClientState *describe_client(const struct client *client)
{
    Mha__JobClientState *out = owned_new(&mha__job_client_state__descriptor);

    out->number = client->number;
    out->used = client->used->number;
    out->watched = owned_array(client->watch_count, sizeof *out->watched);
    for (const struct watch *watch = TAILQ_FIRST(&client->watches); watch; watch = TAILQ_NEXT(watch, entry))
        out->watched[out->n_watched++] = watch->tube->number;
    out->wait_order = client->wait_order;
    out->wait_until_ms = client->wait_until_ms;
    out->producer = client->producer;
    out->worker = client->worker;
    return out;
}

static Mha__JobSessionState *describe_session(const struct session *session)
{
    Mha__JobSessionState *out = owned_new(&mha__job_session_state__descriptor);

    out->host = session->host;
    out->nonce = session->nonce;
    out->number = session->number;
    out->sequence = session->sequence;
    out->clients = owned_array(session->client_room, sizeof *out->clients);
    for (uint32_t number = 0; number < session->client_room; number++)
        if (session->clients[number])
            out->clients[out->n_clients++] = describe_client(session->clients[number]);
    return out;
}

static Mha__JobQueueState *describe_queue(const struct queue *queue)
{
    Mha__JobQueueState *out = owned_new(&mha__job_queue_state__descriptor);
    const struct session *session;
    size_t session_count = 0;

    out->format = FORMAT;
    out->steady_ms = queue->steady_ms;
    out->wall_ms = queue->wall_ms;
    out->last_job = queue->last_job;
    out->last_number = queue->last_number;
    out->timeouts = queue->timeouts;
    out->total_clients = queue->total_clients;
    out->job_count = queue->job_count;
    out->board = queue->board; /* borrowed */
    out->n_commands = QUEUE_VERBS;
    out->commands =
        memcpy(owned_array(QUEUE_VERBS, sizeof *out->commands), queue->commands, sizeof queue->commands);
    out->tubes = owned_array(queue->tube_count, sizeof *out->tubes);
    for (const struct tube *tube = TAILQ_FIRST(&queue->tubes); tube; tube = TAILQ_NEXT(tube, entry))
        out->tubes[out->n_tubes++] = describe_tube(tube);
    for (session = TAILQ_FIRST(&queue->sessions); session; session = TAILQ_NEXT(session, entry))
        session_count++;
    out->sessions = owned_array(session_count, sizeof *out->sessions);
    for (session = TAILQ_FIRST(&queue->sessions); session; session = TAILQ_NEXT(session, entry))
        out->sessions[out->n_sessions++] = describe_session(session);
    return out;
}

static uint32_t info_size(const struct job *job)
{
    return job->info ? (uint32_t)mha__job_info__get_packed_size(job->info) : 0;
}

static void write_job(ProtobufCBuffer *out, const struct job *job)
{
    struct record record = {.wide = {[ID] = job->id,
                                     [KEY] = job->key,
                                     [CREATED_MS] = job->created_ms,
                                     [TUBE] = job->tube->number,
                                     [HOST] = job->holder ? job->holder->session->host : 0},
                            .narrow = {[STATE] = job->state,
                                       [CLIENT] = job->holder ? job->holder->number : 0,
                                       [PRIORITY] = job->priority,
                                       [DELAY_S] = job->delay_s,
                                       [TTR_S] = job->ttr_s,
                                       [RESERVES] = job->reserves,
                                       [TIMEOUTS] = job->timeouts,
                                       [RELEASES] = job->releases,
                                       [BURIES] = job->buries,
                                       [KICKS] = job->kicks,
                                       [SIZE] = job->size,
                                       [INFO_SIZE] = info_size(job)}};

    swap_to_or_from_disk(&record);
    out->append(out, RECORD_BYTES, (const uint8_t *)&record);
    out->append(out, job->size, job->body);
    if (job->info)
        mha__job_info__pack_to_buffer(job->info, out);
}

void queue_write(const struct queue *queue, ProtobufCBuffer *out)
{
    Mha__JobQueueState *head = describe_queue(queue);
    uint32_t length = htole32((uint32_t)mha__job_queue_state__get_packed_size(head));

    out->append(out, sizeof length, (const uint8_t *)&length);
    mha__job_queue_state__pack_to_buffer(head, out);
    head->board = NULL;
    mha__job_queue_state__free_unpacked(head, NULL);
    for (uint64_t i = 0; i < queue->bucket_count; i++)
        for (const struct job *job = queue->buckets[i]; job; job = job->next)
            write_job(out, job);
}

/* ---- its size ---- */

#define TASK_BYTES (JOBS_OUTPUT_BYTES + JOBS_ARGS_BYTES_MAX + 2000) /* open, or as a result */
#define WORKER_RESULT_BYTES 1024
#define TUBE_BYTES (JOBS_TUBE_BYTES_MAX + 80)
#define WATCH_BYTES 64 /* with its client */
#define HOSTS_MAX 7

static uint64_t schedule_bytes(const Mha__Schedule *schedule)
{
    uint64_t runs = (strcmp(schedule->overlap, "skip") == 0 ? 1 : SCHEDULE_QUEUED_MAX + 1) *
                    (order_is_for_each_host(schedule->order) ? HOSTS_MAX : 1);

    return (1 + runs) * (TASK_BYTES + schedule->order->payload.len) + SCHEDULE_RESULTS * TASK_BYTES +
           (HISTORY_DROPS + HOSTS_MAX) * (HISTORY_TEXT_BYTES + 200);
}

uint64_t queue_bytes(const struct queue *queue)
{
    const Mha__JobBoard *board = queue->board;
    uint64_t bytes = HEAD_BYTES + queue->body_bytes + queue->job_count * RECORD_BYTES +
                     (queue_count(&queue->tasks->counts) + board->n_results) * TASK_BYTES +
                     board->n_worker_results * WORKER_RESULT_BYTES + (uint64_t)queue->tube_count * TUBE_BYTES;

    for (size_t i = 0; i < board->n_schedules; i++)
        bytes += schedule_bytes(board->schedules[i]);
    for (size_t i = 0; i < board->n_uploads; i++)
        bytes += board->uploads[i]->bytes + board->uploads[i]->n_orders * QUEUE_ORDER_BYTES;
    for (const struct session *session = TAILQ_FIRST(&queue->sessions); session;
         session = TAILQ_NEXT(session, entry))
        bytes += (1 + session->watch_count) * WATCH_BYTES;
    return bytes;
}

/* ---- unpacking; false: the bytes contradict themselves ---- */

struct loader {
    struct queue *queue;
    struct tube **tubes; /* by ascending number */
    const uint8_t *at, *end;
};

static int by_number(const void *number, const void *tube)
{
    uint64_t a = *(const uint64_t *)number, b = (*(struct tube *const *)tube)->number;

    return (a > b) - (a < b);
}

static struct tube *numbered_tube(const struct loader *loader, uint64_t number)
{
    struct tube **found =
        bsearch(&number, loader->tubes, loader->queue->tube_count, sizeof *loader->tubes, by_number);

    return found ? *found : NULL;
}

static bool load_tube(struct loader *loader, const Mha__JobTubeState *state)
{
    struct queue *queue = loader->queue;
    uint32_t i = queue->tube_count;
    struct tube *tube;

    if (!jobs_tube_is_valid(state->name) || tube_find(queue, state->name) ||
        (i == 0 ? strcmp(state->name, DEFAULT_TUBE) != 0 || !state->number
                : state->number <= loader->tubes[i - 1]->number))
        return false;
    tube = loader->tubes[i] = tube_new(queue, state->name, state->number);
    tube->total_jobs = state->total_jobs;
    tube->deletes = state->deletes;
    tube->pauses = state->pause_count;
    tube->pause_s = state->pause_s;
    tube->paused_until_ms = state->paused_until_ms;
    tube_touch(queue, tube);
    return true;
}

static bool load_client(struct loader *loader, struct session *session, const Mha__JobClientState *state)
{
    struct tube *used = numbered_tube(loader, state->used);
    struct client *client;

    if (!used || state->number >= QUEUE_CLIENTS_MAX || client_find(session, state->number) ||
        state->n_watched > QUEUE_WATCHED_MAX)
        return false;
    client = client_new(session, state->number, used);
    client->producer = state->producer;
    client->worker = state->worker;
    for (size_t i = 0; i < state->n_watched; i++) {
        struct tube *tube = numbered_tube(loader, state->watched[i]);

        if (!tube)
            return false;
        client_watch(client, tube);
    }
    client_wait(loader->queue, client, state->wait_order, state->wait_until_ms);
    return true;
}

static bool load_session(struct loader *loader, const Mha__JobSessionState *state)
{
    struct session *session;

    if (queue_session_of(loader->queue, state->host))
        return false;
    session = session_new(loader->queue, state->host, state->nonce, state->number);
    session->sequence = state->sequence;
    for (size_t i = 0; i < state->n_clients; i++)
        if (!load_client(loader, session, state->clients[i]))
            return false;
    return true;
}

static bool load_info(struct loader *loader, struct job *job, uint32_t size)
{
    struct queue *queue = loader->queue;
    bool is_task = job->tube == queue->tasks;
    Mha__JobInfo *info;

    if (size == 0 || size > (size_t)(loader->end - loader->at))
        return size == 0 && !is_task;
    info = mha__job_info__unpack(NULL, size, loader->at);
    loader->at += size;
    if (!info || !info->order || jobs_verb_of(info->order->verb) == JOBS_VERBS ||
        is_task != (info->order->verb[0] != '\0') || job_find_key(queue, info->order->key)) {
        owned_free(info);
        return false;
    }
    job_set_info(queue, job, info);
    return true;
}

static bool have_orders(Mha__JobInfo **results, size_t count)
{
    while (count > 0 && results[count - 1]->order)
        count--;
    return count == 0;
}

static bool board_is_sound(const Mha__JobBoard *board)
{
    for (size_t i = 0; board && i < board->n_schedules; i++) {
        const Mha__Schedule *schedule = board->schedules[i];

        if (!schedule->order || !schedule->order->verb[0] ||
            jobs_verb_of(schedule->order->verb) == JOBS_VERBS ||
            !have_orders(schedule->results, schedule->n_results))
            return false;
    }
    return board && board->counters && board->counters->n_latency == JOBS_LATENCY_BUCKETS &&
           have_orders(board->results, board->n_results) &&
           have_orders(board->worker_results, board->n_worker_results);
}

static bool load_job(struct loader *loader)
{
    struct queue *queue = loader->queue;
    const struct session *session;
    struct client *holder = NULL;
    struct record record;
    struct tube *tube;
    struct job *job;

    if (loader->end - loader->at < RECORD_BYTES)
        return false;
    memcpy(&record, loader->at, RECORD_BYTES);
    swap_to_or_from_disk(&record);
    loader->at += RECORD_BYTES;
    tube = record.wide[TUBE] ? numbered_tube(loader, record.wide[TUBE]) : queue->tasks;
    if (!tube || record.narrow[STATE] >= JOB_STATES || record.wide[KEY] == HEAP_NO_KEY ||
        record.narrow[SIZE] > (size_t)(loader->end - loader->at) || record.wide[ID] > queue->last_job ||
        job_find(queue, record.wide[ID]))
        return false;
    if (record.narrow[STATE] == JOB_RESERVED && tube != queue->tasks &&
        (!(session = queue_session_of(queue, record.wide[HOST])) ||
         !(holder = client_find(session, record.narrow[CLIENT]))))
        return false;
    job = job_new(queue, record.wide[ID], tube, loader->at, record.narrow[SIZE]);
    loader->at += job->size;
    if (!load_info(loader, job, record.narrow[INFO_SIZE]))
        return false;
    job->created_ms = record.wide[CREATED_MS];
    job->priority = record.narrow[PRIORITY];
    job->delay_s = record.narrow[DELAY_S];
    job->ttr_s = record.narrow[TTR_S];
    job->reserves = record.narrow[RESERVES];
    job->timeouts = record.narrow[TIMEOUTS];
    job->releases = record.narrow[RELEASES];
    job->buries = record.narrow[BURIES];
    job->kicks = record.narrow[KICKS];
    job_move(queue, job, record.narrow[STATE], record.wide[KEY], holder);
    return true;
}

static bool load_queue(struct loader *loader, const Mha__JobQueueState *head)
{
    struct queue *queue = loader->queue;
    bool sound = head->n_tubes > 0 && head->n_commands == QUEUE_VERBS && board_is_sound(head->board) &&
                 head->job_count <= (size_t)(loader->end - loader->at) / RECORD_BYTES;

    if (!sound)
        return false;
    queue->board = owned_copy(head->board);
    for (size_t i = 0; i < queue->board->n_schedules; i++)
        history_catch_up(queue->board->schedules[i]);
    queue->steady_ms = head->steady_ms;
    queue->wall_ms = head->wall_ms;
    queue->last_job = head->last_job;
    queue->last_number = head->last_number;
    queue->timeouts = head->timeouts;
    queue->total_clients = head->total_clients;
    memcpy(queue->commands, head->commands, sizeof queue->commands);
    jobs_make_room(queue, head->job_count);
    for (size_t i = 0; sound && i < head->n_tubes; i++)
        sound = load_tube(loader, head->tubes[i]);
    for (size_t i = 0; sound && i < head->n_sessions; i++)
        sound = load_session(loader, head->sessions[i]);
    for (uint64_t i = 0; sound && i < head->job_count; i++)
        sound = load_job(loader);
    return sound && loader->at == loader->end && queue->steady_ms <= TIME_MAX_MS &&
           queue->wall_ms <= TIME_MAX_MS;
}

static Mha__JobQueueState *load_head(struct loader *loader)
{
    uint32_t length;

    if ((size_t)(loader->end - loader->at) < sizeof length)
        return NULL;
    memcpy(&length, loader->at, sizeof length);
    length = le32toh(length);
    loader->at += sizeof length;
    if (length > (size_t)(loader->end - loader->at))
        return NULL;
    loader->at += length;
    return mha__job_queue_state__unpack(NULL, length, loader->at - length);
}

enum error_code queue_unpack(const void *state, size_t size, queue_replied replied, void *context,
                             struct queue **out, struct error *err)
{
    struct loader loader = {.at = state, .end = size ? (const uint8_t *)state + size : state};
    Mha__JobQueueState *head = load_head(&loader);
    enum error_code code = ERR_OK;

    if (!head)
        return error_set(err, ERR_CORRUPT, "the queue's snapshot cannot be read");
    loader.queue = queue_new_without_tubes(replied, context);
    loader.tubes = owned_array(head->n_tubes, sizeof *loader.tubes);
    if (head->format > FORMAT)
        code = error_set(err, ERR_NEWER, "the queue's snapshot is of a newer version; upgrade this host");
    else if (!load_queue(&loader, head))
        code = error_set(err, ERR_CORRUPT, "the queue's snapshot contradicts itself");
    free(loader.tubes);
    mha__job_queue_state__free_unpacked(head, NULL);
    if (code != ERR_OK) {
        queue_free(loader.queue);
        return code;
    }
    tubes_settle(loader.queue); /* only sets the timers: the state was settled when it was packed */
    *out = loader.queue;
    return ERR_OK;
}
