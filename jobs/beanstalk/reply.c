#include "jobs/beanstalk/reply.h"

#include <inttypes.h>
#include <sys/param.h>

#include "jobs/beanstalk/parse.h"

static void add_number(struct text *out, const char *key, uint64_t value)
{
    text_add(out, "%s: %" PRIu64 "\n", key, value);
}

static uint64_t seconds_between(uint64_t from_ms, uint64_t to_ms)
{
    return (to_ms - MIN(from_ms, to_ms)) / 1000;
}

static void add_job(const struct queue *queue, const struct job *job, struct text *out)
{
    static const char *const states[JOB_STATES] = {"ready", "delayed", "buried", "reserved"};

    add_number(out, "id", job->id);
    text_add(out, "tube: %s\nstate: %s\n", job->tube->name, states[job->state]);
    add_number(out, "pri", job->priority);
    add_number(out, "age", seconds_between(job->created_ms, queue->wall_ms));
    add_number(out, "delay", job->delay_s);
    add_number(out, "ttr", job->ttr_s);
    add_number(out, "time-left",
               job->state == JOB_RESERVED  ? seconds_between(queue->steady_ms, job->key)
               : job->state == JOB_DELAYED ? seconds_between(queue->wall_ms, job->key)
                                           : 0);
    add_number(out, "file", 0);
    add_number(out, "reserves", job->reserves);
    add_number(out, "timeouts", job->timeouts);
    add_number(out, "releases", job->releases);
    add_number(out, "buries", job->buries);
    add_number(out, "kicks", job->kicks);
    if (job->info)
        add_number(out, "failures", job->info->failures);
}

static void add_counts(const struct job_counts *counts, struct text *out)
{
    add_number(out, "current-jobs-urgent", counts->urgent);
    add_number(out, "current-jobs-ready", counts->by_state[JOB_READY]);
    add_number(out, "current-jobs-reserved", counts->by_state[JOB_RESERVED]);
    add_number(out, "current-jobs-delayed", counts->by_state[JOB_DELAYED]);
    add_number(out, "current-jobs-buried", counts->by_state[JOB_BURIED]);
}

static void add_tube(const struct queue *queue, const struct tube *tube, struct text *out)
{
    text_add(out, "name: %s\n", tube->name);
    add_counts(&tube->counts, out);
    add_number(out, "total-jobs", tube->total_jobs);
    add_number(out, "current-using", tube->users);
    add_number(out, "current-watching", tube->watchers);
    add_number(out, "current-waiting", tube->waiting.count);
    add_number(out, "cmd-delete", tube->deletes);
    add_number(out, "cmd-pause-tube", tube->pauses);
    add_number(out, "pause", tube->pause_s);
    add_number(out, "pause-time-left", seconds_between(queue->wall_ms, tube->paused_until_ms));
}

static void add_clients(const struct queue *queue, struct text *out)
{
    uint64_t clients = 0, producers = 0, workers = 0, waiting = 0;

    for (const struct session *session = TAILQ_FIRST(&queue->sessions); session;
         session = TAILQ_NEXT(session, entry))
        for (uint32_t number = 0; number < session->client_room; number++) {
            const struct client *client = session->clients[number];

            if (!client)
                continue;
            clients++;
            producers += client->producer;
            workers += client->worker;
            waiting += client->wait_order != 0;
        }
    add_number(out, "current-connections", clients);
    add_number(out, "current-producers", producers);
    add_number(out, "current-workers", workers);
    add_number(out, "current-waiting", waiting);
    add_number(out, "total-connections", queue->total_clients);
}

static void add_queue(const struct queue *queue, struct text *out)
{
    add_counts(&queue->counts, out);
    for (Mha__JobVerb verb = 0; verb < QUEUE_VERBS; verb++)
        if (beanstalk_verb_name(verb))
            text_add(out, "cmd-%s: %" PRIu64 "\n", beanstalk_verb_name(verb), queue->commands[verb]);
    add_number(out, "job-timeouts", queue->timeouts);
    add_number(out, "total-jobs", queue->last_job);
    add_number(out, "max-job-size", QUEUE_BODY_BYTES_MAX);
    add_number(out, "current-tubes", queue->tube_count);
    add_clients(queue, out);
    /* There is no such log, but clients expect the keys. */
    text_add(out, "binlog-oldest-index: 0\nbinlog-current-index: 0\nbinlog-records-migrated: 0\n"
                  "binlog-records-written: 0\nbinlog-max-size: 0\n");
}

static void add_document(const struct queue *queue, const struct reply *reply, const char *host,
                         struct text *out)
{
    struct text yaml = {0};

    text_add(&yaml, "---\n");
    if (reply->kind == REPLY_STATS) {
        add_queue(queue, &yaml);
        text_add(&yaml, "%s", host);
    } else if (reply->kind == REPLY_STATS_JOB) {
        add_job(queue, reply->job, &yaml);
    } else if (reply->kind == REPLY_STATS_TUBE) {
        add_tube(queue, reply->tube, &yaml);
    } else if (reply->kind == REPLY_TUBES) {
        for (const struct tube *tube = TAILQ_FIRST(&queue->tubes); tube; tube = TAILQ_NEXT(tube, entry))
            text_add(&yaml, "- %s\n", tube->name);
    } else {
        for (const struct watch *watch = TAILQ_FIRST(&reply->client->watches); watch;
             watch = TAILQ_NEXT(watch, entry))
            text_add(&yaml, "- %s\n", watch->tube->name);
    }
    out->failed |= yaml.failed;
    if (!yaml.failed)
        text_add(out, "OK %zu\r\n%s", yaml.size, yaml.data);
    text_free(&yaml);
}

const char *beanstalk_limit_reached(const struct reply *reply)
{
    switch (reply->kind) {
    case REPLY_TOO_MANY_JOBS:
        return "a job was refused: the queue is full; delete some jobs, or raise max_jobs on all members";
    case REPLY_TOO_MANY_BYTES:
        return "a job was refused: the queue is full; delete some jobs, or raise max_mb on all members";
    case REPLY_TOO_MANY_TUBES:
        return "a new tube was refused: there are 10,000 already";
    case REPLY_TOO_MANY_WATCHED:
        return "a watch was refused: that client watches 1,000 tubes already";
    default:
        return NULL;
    }
}

void beanstalk_reply(const struct queue *queue, const struct reply *reply, const char *host, struct text *out)
{
    static const char *const words[] = {
        [REPLY_DEADLINE_SOON] = "DEADLINE_SOON",
        [REPLY_TIMED_OUT] = "TIMED_OUT",
        [REPLY_DELETED] = "DELETED",
        [REPLY_RELEASED] = "RELEASED",
        [REPLY_BURIED] = "BURIED",
        [REPLY_TOUCHED] = "TOUCHED",
        [REPLY_NOT_IGNORED] = "NOT_IGNORED",
        [REPLY_NOT_FOUND] = "NOT_FOUND",
        [REPLY_KICKED_JOB] = "KICKED",
        [REPLY_PAUSED] = "PAUSED",
        [REPLY_BAD_FORMAT] = "BAD_FORMAT",
    };

    switch (reply->kind) {
    case REPLY_CLOSED:
    case REPLY_ANSWER:
    case REPLY_RESULT:
    case REPLY_TRIAL:
        return;
    case REPLY_INSERTED:
        text_add(out, "INSERTED %" PRIu64, reply->job->id);
        break;
    case REPLY_USING:
        text_add(out, "USING %s", reply->client->used->name);
        break;
    case REPLY_WATCHING:
        text_add(out, "WATCHING %" PRIu32, reply->client->watch_count);
        break;
    case REPLY_KICKED:
        text_add(out, "KICKED %" PRIu32, reply->count);
        break;
    case REPLY_RESERVED:
    case REPLY_FOUND:
        text_add(out, "%s %" PRIu64 " %" PRIu32 "\r\n", reply->kind == REPLY_FOUND ? "FOUND" : "RESERVED",
                 reply->job->id, reply->job->size);
        text_add_bytes(out, (const char *)reply->job->body, reply->job->size);
        break;
    case REPLY_STATS:
    case REPLY_STATS_JOB:
    case REPLY_STATS_TUBE:
    case REPLY_TUBES:
    case REPLY_TUBES_WATCHED:
        add_document(queue, reply, host, out);
        break;
    default:
        text_add(out, "%s", beanstalk_limit_reached(reply) ? "OUT_OF_MEMORY" : words[reply->kind]);
    }
    text_add_bytes(out, "\r\n", 2);
}
