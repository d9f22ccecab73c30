/* queue.h - the replicated job queue as a state machine: beanstalkd's semantics for applications, and schedules
 * and jobs with a verb for operators. Pure.
 *
 * Every member applies the same entries (proto/jobs.proto) and so computes every reply, also those for other
 * hosts' clients. A host passes on the ones for its own. So no reply travels between members, none is given
 * before its command is committed, and a change of leader is only a pause for clients.
 *
 * SESSIONS. A host's clients belong to its session. The host numbers the session's entries and repeats them
 * until it has applied them; each takes effect once, in order. When a session ends its clients are gone, and
 * their jobs are ready again.
 *
 * TIME comes from the leader, in each entry. Reservations and timeouts count on the steady clock, which
 * nobody can set. Delays and pauses count on the wall clock, which also runs while all members are down,
 * and on which the members agree (agreement.h).
 *
 * A TASK is a job with a verb, which a host's runner carries out under a lease. Tasks are in a tube of their
 * own, which no application can name.
 *
 * Memory that cannot be had ends the process (memory.h). */
#ifndef MHA_JOBS_QUEUE_H
#define MHA_JOBS_QUEUE_H

#include <stdbool.h>
#include <sys/queue.h>

#include "common/base/error.h"
#include "common/status/jobs.h"
#include "jobs.pb-c.h"
#include "jobs/queue/heap.h"

/* All members must agree on these. */
#define QUEUE_BODY_BYTES_MAX 65000 /* with its command, a job fits into one entry of the log */
#define QUEUE_TUBES_MAX 10000
#define QUEUE_WATCHED_MAX 1000  /* by one client */
#define QUEUE_CLIENTS_MAX 65536 /* in one session */

#define QUEUE_ORDER_BYTES 408 /* what the job of an order adds to queue_bytes, beside its payload and key */

#define QUEUE_LATE_MS 600000  /* a disruptive task that has been due for longer is never started */
#define QUEUE_MISSED_MS 60000 /* an instant of a schedule counts as missed after this */
/* If a schedule is resumed or changed while the clock is behind by up to this much, what has fired does not
 * fire again. A clock that was further ahead was simply wrong. */
#define QUEUE_SET_BACK_MS (24 * 3600000ull)
#define QUEUE_PASSED_OVER_MAX 1500 /* instants that one firing counts */

#define QUEUE_VERBS (MHA__JOB_VERB__JOB_PAUSE_TUBE + 1)
#define QUEUE_NEVER HEAP_NO_KEY

TAILQ_HEAD(watch_list, watch);
TAILQ_HEAD(tube_list, tube);
STAILQ_HEAD(touched_tubes, tube);
TAILQ_HEAD(session_list, session);

enum job_state { JOB_READY, JOB_DELAYED, JOB_BURIED, JOB_RESERVED, JOB_STATES };

struct job {
    struct heap_node node; /* in holder->reserved, or else in tube->jobs[state] */
    enum job_state state;
    uint64_t id;
    /* Its key in that heap. Ready: its priority. Delayed: until when, on the wall clock. Buried: a number that
     * grows. Reserved: until when, on the steady clock. */
    uint64_t key;
    uint64_t created_ms; /* wall clock */
    struct tube *tube;
    struct client *holder; /* NULL unless an application has reserved it */
    Mha__JobInfo *info;    /* with its order, but not the payload; NULL: an application has put it */
    struct job *next;      /* in its bucket */
    uint32_t priority, delay_s, ttr_s;
    uint32_t reserves, timeouts, releases, buries, kicks;
    uint32_t size;
    uint8_t body[];
};

struct job_counts {
    uint64_t by_state[JOB_STATES];
    uint64_t urgent; /* ready, with a priority below 1024 */
};

/* It exists while it has a job or a client uses or watches it. "default" always does. */
struct tube {
    struct heap_node node; /* in queue->tube_timers */
    uint64_t number;
    const char *name;
    struct heap jobs[JOB_STATES]; /* reserved jobs are here only if they are tasks */
    struct job_counts counts;
    struct heap waiting; /* of struct watch, the longest waiting first */
    uint32_t users, watchers;
    uint32_t pause_s;
    uint64_t paused_until_ms; /* wall clock; 0: it is not paused */
    uint64_t total_jobs, deletes, pauses;
    bool touched; /* in queue->touched */
    TAILQ_ENTRY(tube) entry;
    STAILQ_ENTRY(tube) touched_entry;
};

struct watch {
    struct heap_node node; /* in tube->waiting, while the client waits */
    struct tube *tube;
    struct client *client;
    TAILQ_ENTRY(watch) entry;
};

struct client {
    struct heap_node node; /* in queue->client_timers */
    struct session *session;
    uint32_t number;
    struct tube *used;
    struct watch_list watches;
    uint32_t watch_count;
    struct heap reserved;
    uint64_t wait_order;    /* 0: it does not wait in a reserve */
    uint64_t wait_until_ms; /* steady clock, or QUEUE_NEVER */
    bool producer, worker;
};

struct session {
    uint64_t host, nonce;
    uint64_t number;         /* never used again */
    uint64_t sequence;       /* of its last entry that took effect */
    struct client **clients; /* by number; NULL: none */
    uint32_t client_room;
    uint64_t watch_count; /* of all its clients */
    TAILQ_ENTRY(session) entry;
};

enum reply_kind {
    REPLY_CLOSED, /* for JOB_CLOSE: the client's number is free */
    REPLY_INSERTED,
    REPLY_USING,
    REPLY_RESERVED,
    REPLY_DEADLINE_SOON,
    REPLY_TIMED_OUT,
    REPLY_DELETED,
    REPLY_RELEASED,
    REPLY_BURIED,
    REPLY_TOUCHED,
    REPLY_WATCHING,
    REPLY_NOT_IGNORED,
    REPLY_FOUND,
    REPLY_NOT_FOUND,
    REPLY_KICKED,
    REPLY_KICKED_JOB,
    REPLY_PAUSED,
    REPLY_STATS,
    REPLY_STATS_JOB,
    REPLY_STATS_TUBE,
    REPLY_TUBES,
    REPLY_TUBES_WATCHED,
    REPLY_BAD_FORMAT,
    /* A limit is reached, and nothing has changed. */
    REPLY_TOO_MANY_JOBS,
    REPLY_TOO_MANY_BYTES,
    REPLY_TOO_MANY_TUBES,
    REPLY_TOO_MANY_WATCHED,
    /* These have no client. */
    REPLY_ANSWER, /* to a request or a step */
    REPLY_RESULT, /* for all members' audit files */
    REPLY_TRIAL,  /* that command is committed (aside.h) */
};

/* Each command has one, except JOB_STOP_WAITING. A reserve's may come with a later entry. */
struct reply {
    enum reply_kind kind;
    const struct session *session; /* NULL for a RESULT */
    const struct client *client;
    const struct job *job;   /* INSERTED, RESERVED, DELETED, FOUND, STATS_JOB */
    const struct tube *tube; /* STATS_TUBE */
    uint32_t count;          /* KICKED */
    uint64_t ticket;         /* ANSWER: JobCommand.job */
    const Mha__JobsReply *answer;
    const Mha__JobInfo *result;
    const Mha__JobCommand *command; /* TRIAL */
};

/* What `reply` points to is valid during the call, which must not change the queue. */
typedef void (*queue_replied)(void *context, const struct reply *reply);

/* Others only read it. */
struct queue {
    uint64_t steady_ms, wall_ms;
    uint64_t jobs_max, bytes_max; /* as of the entry that is being applied */
    uint64_t last_job;
    uint64_t last_number;           /* for tubes, sessions, burials and waits */
    uint64_t job_count, body_bytes; /* the latter with an allowance for each order */
    struct job_counts counts;       /* without tasks */
    uint64_t commands[QUEUE_VERBS], timeouts, total_clients;

    struct job **buckets; /* by id */
    uint64_t bucket_count;
    struct tube_list tubes; /* by ascending number; the first is "default" */
    void *tubes_by_name;    /* tsearch(3) */
    uint32_t tube_count;
    struct tube *tasks;
    void *jobs_by_key; /* tsearch(3) */
    Mha__JobBoard *board;
    struct session_list sessions;
    struct heap tube_timers;   /* wall clock */
    struct heap client_timers; /* steady clock */
    /* may have a job for a waiting client, or be unused; empty between commands */
    struct touched_tubes touched;

    queue_replied replied;
    void *context;
};

struct queue *queue_new(queue_replied replied, void *context);
void queue_free(struct queue *queue); /* NULL is allowed */

/* Applies a packed JobEntry. One that makes no sense has no effect. ERR_NEWER: it has an unknown verb or field,
 * and nothing was applied. */
enum error_code queue_apply(struct queue *queue, const void *entry, size_t size, struct error *err);

/* NULL: that host has none. */
const struct session *queue_session_of(const struct queue *queue, uint64_t host);
/* Would an entry with these times end a delay, a pause, a wait or a reservation? Then 0; otherwise the
 * milliseconds until one would, or QUEUE_NEVER. */
uint64_t queue_due_in_ms(const struct queue *queue, uint64_t steady_ms, uint64_t wall_ms);
bool queue_role_may(const char *role, const Mha__JobOrder *order);
bool queue_orders_comparison(const Mha__JobsRequest *request); /* for JobCommand.compares */
/* It would make every member of this version stop applying. */
bool queue_command_is_newer(const Mha__JobCommand *command);

const struct job *queue_job(const struct queue *queue, uint64_t id);              /* NULL: none is open */
const Mha__Schedule *queue_schedule(const struct queue *queue, const char *name); /* NULL: none */
/* The caller's, to be freed as an unpacked message. It has no payload. */
Mha__JobInfo *queue_describe(const struct queue *queue, const struct job *job);
const char *queue_state_name(const struct job *job);
/* A task that keeps this one from starting; NULL: none. */
const struct job *queue_task_in_the_way(const struct queue *queue, const struct job *task);
bool queue_task_is_late(const struct job *task, uint64_t wall_ms);
/* It is no later than the last one that has fired, so it will have no run. */
static inline bool queue_instant_is_spent(const Mha__Schedule *schedule, uint64_t instant_ms)
{
    return instant_ms <= schedule->fired_ms && schedule->fired_ms - instant_ms < QUEUE_SET_BACK_MS;
}

/* A holder may count on `lease_ms` from when it asked. The queue waits so much longer: for clocks that differ by
 * a tenth, and for the holder's processes to die. */
static inline uint64_t queue_lease_margin_ms(uint64_t lease_ms)
{
    return lease_ms / 4 + 2000;
}

static inline enum jobs_verb queue_verb_of(const struct job *job)
{
    return job->info ? jobs_verb_of(job->info->order->verb) : JOBS_FOR_WORKER;
}

static inline struct job *queue_task_at(const struct queue *queue, enum job_state state, uint32_t i)
{
    return i < queue->tasks->jobs[state].count ? (struct job *)queue->tasks->jobs[state].items[i].node : NULL;
}

static inline uint64_t queue_count(const struct job_counts *counts)
{
    return counts->by_state[JOB_READY] + counts->by_state[JOB_DELAYED] + counts->by_state[JOB_BURIED] +
           counts->by_state[JOB_RESERVED];
}

/* The size of the state, for the budget: no less than it is packed, and with room for what its tasks and schedules
 * will add by themselves. Quick. */
uint64_t queue_bytes(const struct queue *queue);
/* The whole state. Jobs that were deleted leave nothing but counts. */
void queue_write(const struct queue *queue, ProtobufCBuffer *out);
/* ERR_CORRUPT; ERR_NEWER. */
enum error_code queue_unpack(const void *state, size_t size, queue_replied replied, void *context,
                             struct queue **out, struct error *err);

#endif
