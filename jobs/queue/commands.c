/* What each command does, as beanstalkd's protocol.txt describes it. */
#include <sys/param.h>

#include "jobs/queue/internal.h"

struct call {
    struct queue *queue;
    struct client *client;
    const Mha__JobCommand *command;
    struct job *job; /* the one that the command names, for a verb that has a job */
};

static void answer_call(const struct call *call, enum reply_kind kind)
{
    client_reply(call->queue, call->client, (struct reply){kind, .job = call->job});
}

/* ---- producers ---- */

static void put_job(struct call *call)
{
    const Mha__JobCommand *command = call->command;
    struct queue *queue = call->queue;
    struct job *job;

    call->client->producer = true;
    if (command->body.len > QUEUE_BODY_BYTES_MAX) {
        answer_call(call, REPLY_BAD_FORMAT);
        return;
    }
    if (queue->job_count >= queue->jobs_max || queue->body_bytes + command->body.len > queue->bytes_max) {
        answer_call(call, queue->job_count >= queue->jobs_max ? REPLY_TOO_MANY_JOBS : REPLY_TOO_MANY_BYTES);
        return;
    }
    job = call->job = job_new(queue, ++queue->last_job, call->client->used, command->body.data,
                              (uint32_t)command->body.len);
    job->created_ms = queue->wall_ms;
    job->priority = command->priority;
    job->delay_s = command->seconds;
    job->ttr_s = MAX(command->ttr_s, 1);
    job->tube->total_jobs++;
    job_enqueue(queue, job);
    answer_call(call, REPLY_INSERTED);
}

/* NULL: refused, and answered. */
static struct tube *find_or_make_tube(const struct call *call)
{
    struct queue *queue = call->queue;
    struct tube *tube = tube_find(queue, call->command->tube);

    if (tube)
        return tube;
    if (!jobs_tube_is_valid(call->command->tube))
        answer_call(call, REPLY_BAD_FORMAT);
    else if (queue->tube_count >= QUEUE_TUBES_MAX)
        answer_call(call, REPLY_TOO_MANY_TUBES);
    else
        tube_touch(queue, tube = tube_new(queue, call->command->tube, ++queue->last_number));
    return tube;
}

static void use_tube(struct call *call)
{
    struct tube *tube = find_or_make_tube(call);

    if (!tube)
        return;
    client_use(call->queue, call->client, tube);
    answer_call(call, REPLY_USING);
}

/* ---- workers ---- */

static void reserve_next_job(struct call *call)
{
    struct queue *queue = call->queue;
    struct job *job = client_next_job(call->client);
    uint64_t until_ms = call->command->verb == MHA__JOB_VERB__JOB_RESERVE
                            ? QUEUE_NEVER
                            : queue->steady_ms + SECONDS_TO_MS(call->command->seconds);

    call->client->worker = true;
    if (job)
        job_reserve(queue, job, call->client);
    else if (client_deadline_is_soon(queue, call->client))
        answer_call(call, REPLY_DEADLINE_SOON);
    else if (until_ms == queue->steady_ms)
        answer_call(call, REPLY_TIMED_OUT);
    else
        client_wait(queue, call->client, ++queue->last_number, until_ms);
}

static void reserve_job(struct call *call)
{
    call->client->worker = true;
    job_reserve(call->queue, call->job, call->client);
}

static void delete_job(struct call *call)
{
    call->job->tube->deletes++;
    answer_call(call, REPLY_DELETED);
    if (call->job->holder)
        job_complete(call->queue, call->job);
    else
        job_cancel(call->queue, call->job, "an application has deleted it");
}

static void release_job(struct call *call)
{
    call->job->priority = call->command->priority;
    call->job->delay_s = call->command->seconds;
    call->job->releases++;
    if (call->job->info)
        job_fail(call->queue, call->job, "its worker has released it", call->job->delay_s, "failed");
    else
        job_enqueue(call->queue, call->job);
    answer_call(call, call->job->state == JOB_BURIED ? REPLY_BURIED : REPLY_RELEASED);
}

static void bury_job(struct call *call)
{
    call->job->priority = call->command->priority;
    call->queue->board->counters->failed++;
    job_bury(call->queue, call->job, "its worker has buried it", "failed");
    answer_call(call, REPLY_BURIED);
}

static void touch_job(struct call *call)
{
    job_hold(call->queue, call->job, call->client);
    answer_call(call, REPLY_TOUCHED);
}

static void watch_tube(struct call *call)
{
    struct tube *tube = find_or_make_tube(call);

    if (!tube)
        return;
    if (!client_find_watch(call->client, tube)) {
        if (call->client->watch_count >= QUEUE_WATCHED_MAX) {
            answer_call(call, REPLY_TOO_MANY_WATCHED);
            return;
        }
        client_watch(call->client, tube);
    }
    answer_call(call, REPLY_WATCHING);
}

static void ignore_tube(struct call *call)
{
    struct watch *found = client_find_watch(call->client, tube_find(call->queue, call->command->tube));

    if (found && call->client->watch_count == 1) {
        answer_call(call, REPLY_NOT_IGNORED);
        return;
    }
    if (found)
        client_ignore(call->queue, found);
    answer_call(call, REPLY_WATCHING);
}

/* ---- the others ---- */

static void peek_first(struct call *call)
{
    Mha__JobVerb verb = call->command->verb;
    enum job_state state = verb == MHA__JOB_VERB__JOB_PEEK_READY     ? JOB_READY
                           : verb == MHA__JOB_VERB__JOB_PEEK_DELAYED ? JOB_DELAYED
                                                                     : JOB_BURIED;

    call->job = heap_first(&call->client->used->jobs[state]);
    answer_call(call, call->job ? REPLY_FOUND : REPLY_NOT_FOUND);
}

static void kick_jobs(struct call *call)
{
    const struct tube *tube = call->client->used;
    const struct heap *jobs = &tube->jobs[tube->jobs[JOB_BURIED].count ? JOB_BURIED : JOB_DELAYED];
    uint32_t count = MIN(call->command->count, jobs->count);

    for (uint32_t i = 0; i < count; i++)
        job_revive(call->queue, heap_first(jobs));
    client_reply(call->queue, call->client, (struct reply){REPLY_KICKED, .count = count});
}

static void kick_job(struct call *call)
{
    job_revive(call->queue, call->job);
    answer_call(call, REPLY_KICKED_JOB);
}

static void stats_tube(struct call *call)
{
    const struct tube *tube = tube_find(call->queue, call->command->tube);

    client_reply(call->queue, call->client,
                 (struct reply){tube ? REPLY_STATS_TUBE : REPLY_NOT_FOUND, .tube = tube});
}

static void pause_tube(struct call *call)
{
    struct tube *tube = tube_find(call->queue, call->command->tube);

    if (tube) {
        tube->pause_s = call->command->seconds;
        tube->paused_until_ms = tube->pause_s ? call->queue->wall_ms + SECONDS_TO_MS(tube->pause_s) : 0;
        tube->pauses++;
        tube_touch(call->queue, tube);
    }
    answer_call(call, tube ? REPLY_PAUSED : REPLY_NOT_FOUND);
}

static void close_client(struct call *call)
{
    answer_call(call, REPLY_CLOSED);
    client_free(call->queue, call->client);
}

/* The jobs that a verb can act on. For any other the reply is NOT_FOUND. */
enum {
    READY = 1 << JOB_READY,
    DELAYED = 1 << JOB_DELAYED,
    BURIED = 1 << JOB_BURIED,
    OTHERS = 1 << JOB_RESERVED, /* reserved by another client */
    OWN = 1 << JOB_STATES,
    ANY = READY | DELAYED | BURIED | OTHERS | OWN,
};

static const struct {
    void (*run)(struct call *call);
    unsigned jobs;         /* 0: it names no job */
    enum reply_kind reply; /* of a verb that only reads, and has no `run` */
} verbs[QUEUE_VERBS] = {
    [MHA__JOB_VERB__JOB_CLOSE] = {.run = close_client},
    [MHA__JOB_VERB__JOB_PUT] = {.run = put_job},
    [MHA__JOB_VERB__JOB_USE] = {.run = use_tube},
    [MHA__JOB_VERB__JOB_RESERVE] = {.run = reserve_next_job},
    [MHA__JOB_VERB__JOB_RESERVE_WITH_TIMEOUT] = {.run = reserve_next_job},
    [MHA__JOB_VERB__JOB_RESERVE_JOB] = {.run = reserve_job, .jobs = READY | DELAYED | BURIED},
    [MHA__JOB_VERB__JOB_DELETE] = {.run = delete_job, .jobs = READY | DELAYED | BURIED | OWN},
    [MHA__JOB_VERB__JOB_RELEASE] = {.run = release_job, .jobs = OWN},
    [MHA__JOB_VERB__JOB_BURY] = {.run = bury_job, .jobs = OWN},
    [MHA__JOB_VERB__JOB_TOUCH] = {.run = touch_job, .jobs = OWN},
    [MHA__JOB_VERB__JOB_WATCH] = {.run = watch_tube},
    [MHA__JOB_VERB__JOB_IGNORE] = {.run = ignore_tube},
    [MHA__JOB_VERB__JOB_PEEK] = {.reply = REPLY_FOUND, .jobs = ANY},
    [MHA__JOB_VERB__JOB_PEEK_READY] = {.run = peek_first},
    [MHA__JOB_VERB__JOB_PEEK_DELAYED] = {.run = peek_first},
    [MHA__JOB_VERB__JOB_PEEK_BURIED] = {.run = peek_first},
    [MHA__JOB_VERB__JOB_KICK] = {.run = kick_jobs},
    [MHA__JOB_VERB__JOB_KICK_JOB] = {.run = kick_job, .jobs = DELAYED | BURIED},
    [MHA__JOB_VERB__JOB_STATS] = {.reply = REPLY_STATS},
    [MHA__JOB_VERB__JOB_STATS_JOB] = {.reply = REPLY_STATS_JOB, .jobs = ANY},
    [MHA__JOB_VERB__JOB_STATS_TUBE] = {.run = stats_tube},
    [MHA__JOB_VERB__JOB_LIST_TUBES] = {.reply = REPLY_TUBES},
    [MHA__JOB_VERB__JOB_LIST_TUBE_USED] = {.reply = REPLY_USING},
    [MHA__JOB_VERB__JOB_LIST_TUBES_WATCHED] = {.reply = REPLY_TUBES_WATCHED},
    [MHA__JOB_VERB__JOB_PAUSE_TUBE] = {.run = pause_tube},
};

static bool find_job(struct call *call, unsigned wanted)
{
    struct job *job = job_find(call->queue, call->command->job);

    if (job && job->tube != call->queue->tasks &&
        wanted & (job->holder == call->client ? OWN : 1u << job->state))
        call->job = job;
    return call->job != NULL;
}

void client_run_command(struct queue *queue, struct client *client, const Mha__JobCommand *command)
{
    struct call call = {queue, client, command, NULL};
    Mha__JobVerb verb = command->verb;

    queue->commands[verb]++;
    if (client->wait_order) { /* whatever follows a reserve ends it, so replies keep their order */
        client_stop_waiting(queue, client);
        answer_call(&call, REPLY_TIMED_OUT);
    }
    if (verb == MHA__JOB_VERB__JOB_STOP_WAITING)
        return;
    if (verbs[verb].jobs && !find_job(&call, verbs[verb].jobs))
        answer_call(&call, REPLY_NOT_FOUND);
    else if (verbs[verb].run)
        verbs[verb].run(&call);
    else
        answer_call(&call, verbs[verb].reply);
}
