/* Entries: the time passes first, then sessions begin or end, then a session's commands run. */
#include <sys/param.h>

#include "jobs/queue/internal.h"

struct queue *queue_new_without_tubes(queue_replied replied, void *context)
{
    struct queue *queue = memory_or_exit(calloc(1, sizeof *queue));

    queue->replied = replied;
    queue->context = context;
    TAILQ_INIT(&queue->tubes);
    TAILQ_INIT(&queue->sessions);
    STAILQ_INIT(&queue->touched);
    jobs_make_room(queue, 0);
    queue->tasks = tube_new_for_tasks();
    return queue;
}

struct queue *queue_new(queue_replied replied, void *context)
{
    struct queue *queue = queue_new_without_tubes(replied, context);
    Mha__JobsCounters *counters;

    tube_new(queue, DEFAULT_TUBE, ++queue->last_number);
    queue->board = owned_new(&mha__job_board__descriptor);
    counters = queue->board->counters = owned_new(&mha__jobs_counters__descriptor);
    counters->n_latency = JOBS_LATENCY_BUCKETS;
    counters->latency = owned_array(JOBS_LATENCY_BUCKETS, sizeof *counters->latency);
    return queue;
}

struct session *session_new(struct queue *queue, uint64_t host, uint64_t nonce, uint64_t number)
{
    struct session *session = memory_or_exit(malloc(sizeof *session));

    *session = (struct session){.host = host, .nonce = nonce, .number = number};
    TAILQ_INSERT_TAIL(&queue->sessions, session, entry);
    return session;
}

static void session_free(struct queue *queue, struct session *session)
{
    for (uint32_t number = 0; number < session->client_room; number++)
        if (session->clients[number])
            client_free(queue, session->clients[number]);
    TAILQ_REMOVE(&queue->sessions, session, entry);
    free(session->clients);
    free(session);
}

void queue_say_nothing(void *context, const struct reply *reply)
{
    (void)context;
    (void)reply;
}

void queue_free(struct queue *queue)
{
    if (!queue)
        return;
    queue->replied = queue_say_nothing; /* of the jobs that its clients give back */
    while (!TAILQ_EMPTY(&queue->sessions))
        session_free(queue, TAILQ_FIRST(&queue->sessions));
    jobs_free(queue);
    tube_free(queue, queue->tasks);
    while (!TAILQ_EMPTY(&queue->tubes))
        tube_free(queue, TAILQ_FIRST(&queue->tubes));
    heap_free(&queue->tube_timers);
    heap_free(&queue->client_timers);
    owned_free(queue->board);
    free(queue);
}

struct session *session_of(const struct queue *queue, uint64_t host)
{
    struct session *session = TAILQ_FIRST(&queue->sessions);

    while (session && session->host != host)
        session = TAILQ_NEXT(session, entry);
    return session;
}

const struct session *queue_session_of(const struct queue *queue, uint64_t host)
{
    return session_of(queue, host);
}

static uint64_t due_in_ms(const struct heap *timers, uint64_t now_ms)
{
    uint64_t at_ms = heap_first_key(timers);

    return at_ms == QUEUE_NEVER ? QUEUE_NEVER : at_ms - MIN(at_ms, now_ms);
}

uint64_t queue_due_in_ms(const struct queue *queue, uint64_t steady_ms, uint64_t wall_ms)
{
    uint64_t steady_in_ms = MIN(due_in_ms(&queue->client_timers, steady_ms),
                                due_in_ms(&queue->tasks->jobs[JOB_RESERVED], steady_ms));

    return MIN(steady_in_ms, due_in_ms(&queue->tube_timers, wall_ms));
}

static void end_session(struct queue *queue, uint64_t number)
{
    struct session *session = TAILQ_FIRST(&queue->sessions);

    while (session && session->number != number)
        session = TAILQ_NEXT(session, entry);
    if (session)
        session_free(queue, session);
}

/* A late copy of an earlier request opens one too. Its host does not know that nonce, and opens another. */
static void open_session(struct queue *queue, uint64_t host, uint64_t nonce)
{
    struct session *old = session_of(queue, host);

    if (old && old->nonce == nonce)
        return;
    if (old)
        session_free(queue, old);
    session_new(queue, host, nonce, ++queue->last_number);
}

struct client *client_find_or_new(struct queue *queue, struct session *session, uint32_t number)
{
    struct client *client = client_find(session, number);

    if (!client) {
        client = client_new(session, number, TAILQ_FIRST(&queue->tubes));
        client_watch(client, client->used);
        queue->total_clients++;
    }
    return client;
}

static void run_commands(struct queue *queue, const Mha__JobEntry *entry)
{
    struct session *session = session_of(queue, entry->host);

    if (!session || session->number != entry->session || entry->sequence != session->sequence + 1)
        return;
    session->sequence = entry->sequence;
    for (size_t i = 0; i < entry->n_commands; i++) {
        const Mha__JobCommand *command = entry->commands[i];

        if (command->request || command->step)
            request_run(queue, session, command);
        else if (command->client < QUEUE_CLIENTS_MAX)
            client_run_command(queue, client_find_or_new(queue, session, command->client), command);
        else
            queue->replied(queue->context, &(struct reply){REPLY_TRIAL, session, .command = command});
        tubes_settle(queue);
    }
}

static void apply_entry(struct queue *queue, const Mha__JobEntry *entry)
{
    queue->steady_ms = MAX(queue->steady_ms, entry->steady_ms);
    queue->wall_ms = entry->wall_ms;
    queue->jobs_max = entry->jobs_max;
    queue->bytes_max = entry->bytes_max;
    tubes_expire(queue);
    clients_expire(queue);
    leases_expire(queue);
    uploads_expire(queue);
    end_session(queue, entry->ended_session);
    if (entry->nonce)
        open_session(queue, entry->host, entry->nonce);
    tubes_settle(queue);
    run_commands(queue, entry);
}

static bool has_unknown_fields(const void *message)
{
    return message && ((const ProtobufCMessage *)message)->n_unknown_fields > 0;
}

static bool request_is_newer(const Mha__JobsRequest *request)
{
    for (size_t i = 0; i < request->n_orders; i++)
        if (has_unknown_fields(request->orders[i]))
            return true;
    return has_unknown_fields(request) || (unsigned)request->action > MHA__JOBS_ACTION__JOBS_REMOVE ||
           (request->schedule &&
            (has_unknown_fields(request->schedule) || has_unknown_fields(request->schedule->order)));
}

bool queue_command_is_newer(const Mha__JobCommand *command)
{
    const Mha__JobStep *step = command->step;

    return (unsigned)command->verb >= QUEUE_VERBS || has_unknown_fields(command) ||
           (command->request && request_is_newer(command->request)) ||
           (step && ((unsigned)step->kind > MHA__JOB_STEP_KIND__STEP_FIRE || has_unknown_fields(step) ||
                     has_unknown_fields(step->ending)));
}

static bool is_newer(const Mha__JobEntry *entry)
{
    for (size_t i = 0; i < entry->n_commands; i++)
        if (queue_command_is_newer(entry->commands[i]))
            return true;
    return has_unknown_fields(entry);
}

/* With it, a failure to unpack always means bad bytes, which every member sees alike. */
static void *allocate_or_exit(void *context, size_t size)
{
    (void)context;
    return memory_or_exit(malloc(size ?: 1));
}

static void free_memory(void *context, void *memory)
{
    (void)context;
    free(memory);
}

enum error_code queue_apply(struct queue *queue, const void *data, size_t size, struct error *err)
{
    ProtobufCAllocator allocator = {allocate_or_exit, free_memory, NULL};
    Mha__JobEntry *entry = mha__job_entry__unpack(&allocator, size, data);
    enum error_code code = ERR_OK;

    if (!entry)
        return ERR_OK;
    if (is_newer(entry))
        code =
            error_set(err, ERR_NEWER, "the queue's log has a command of a newer version; upgrade this host");
    else if (entry->steady_ms <= TIME_MAX_MS && entry->wall_ms <= TIME_MAX_MS)
        apply_entry(queue, entry);
    mha__job_entry__free_unpacked(entry, NULL);
    return code;
}
