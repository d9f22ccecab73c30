/* internal.h - what the files of jobs/queue share.
 *
 *   queue.c     entries and sessions          commands.c  what each verb does
 *   jobs.c      a job's states                tubes.c     tubes, their delays and pauses
 *   clients.c   watching, waiting, timeouts   snapshot.c  the state as bytes
 *   requests.c  what mhactl asks for          orders.c    how orders become jobs
 *   results.c   tries, retries, dead letters  leases.c    tasks on their hosts
 *   schedules.c schedules and their instants   history.c  their failures and dropped instants */
#ifndef MHA_JOBS_QUEUE_INTERNAL_H
#define MHA_JOBS_QUEUE_INTERNAL_H

#include "jobs/queue/owned.h"
#include "jobs/queue/queue.h"

#define SECONDS_TO_MS(s) ((uint64_t)(s)*1000)
#define DEFAULT_TUBE "default"
#define TIME_MAX_MS (UINT64_MAX / 2) /* any delay can be added to it */

/* ---- queue.c ---- */
struct queue *queue_new_without_tubes(queue_replied replied, void *context);
struct session *session_new(struct queue *queue, uint64_t host, uint64_t nonce, uint64_t number);
struct session *session_of(const struct queue *queue, uint64_t host); /* NULL: none */
/* Its client with that number, who is new if there was none. */
struct client *client_find_or_new(struct queue *queue, struct session *session, uint32_t number);
void queue_say_nothing(void *context, const struct reply *reply);

/* ---- commands.c ---- */
void client_run_command(struct queue *queue, struct client *client, const Mha__JobCommand *command);

/* ---- requests.c ---- */
void request_run(struct queue *queue, const struct session *session, const Mha__JobCommand *command);
void uploads_expire(struct queue *queue);
/* Sets its error, and returns false. */
bool answer_refuse(Mha__JobsReply *answer, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool role_may(const Mha__JobsRequest *request, const Mha__JobOrder *order, Mha__JobsReply *answer);

/* ---- orders.c ---- */
/* Who asks for a job. */
struct origin {
    const char *by, *schedule;
    uint64_t instant_ms;
    char **hosts;
    size_t host_count;
};
bool order_check(const Mha__JobOrder *order, const Mha__JobsRequest *request, Mha__JobsReply *answer);
bool order_name_is_valid(const char *name); /* of a script or a schedule */
/* Where a task is to run, with the default filled in. */
const char *order_place(const Mha__JobOrder *order, const struct origin *origin);
bool order_is_for_each_host(const Mha__JobOrder *order);
/* What a job of this order starts with. The caller's. */
Mha__JobInfo *order_make_info(const Mha__JobOrder *order, const char *place, const struct origin *origin);
/* Takes `info`. A worker's tube must exist. */
struct job *order_admit(struct queue *queue, const Mha__JobOrder *order, Mha__JobInfo *info);
/* All of them, or none. They have passed order_check. */
void orders_add(struct queue *queue, Mha__JobOrder **orders, size_t count, const struct origin *origin,
                Mha__JobsReply *answer);

/* ---- results.c ---- */
/* Takes `result`: for the audit files, and for the list where it belongs. */
void result_keep(struct queue *queue, Mha__JobInfo *result, const char *state);
void job_begin_try(struct queue *queue, struct job *job);
/* These two free it. */
void job_complete(struct queue *queue, struct job *job);
void job_cancel(struct queue *queue, struct job *job, const char *outcome);
/* A try has failed. A job that an application has put is ready again. One with an order waits for `delay_s` or,
 * if that is 0, for its backoff; after its last try it becomes a dead letter in `dead_state`. */
void job_fail(struct queue *queue, struct job *job, const char *outcome, uint32_t delay_s,
              const char *dead_state);
void job_bury(struct queue *queue, struct job *job, const char *outcome, const char *state);
/* Ready now, with all its tries. */
void job_revive(struct queue *queue, struct job *job);

/* ---- leases.c ---- */
void lease_step(struct queue *queue, const Mha__JobStep *step);
void leases_expire(struct queue *queue);

/* ---- schedules.c ---- */
#define SCHEDULE_QUEUED_MAX 10 /* runs that wait behind one another */
#define SCHEDULE_RESULTS 20
Mha__Schedule *schedule_find(const struct queue *queue, const char *name); /* NULL: none */
void schedule_set(struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer);
/* Pauses, resumes or removes it. */
void schedule_change(struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer);
void schedule_fire(struct queue *queue, const Mha__JobStep *step);

/* ---- history.c ---- */
#define HISTORY_DROPS 50
#define HISTORY_TEXT_BYTES 300
void history_note_result(Mha__Schedule *schedule, const Mha__JobInfo *result);
/* Failures on other hosts are forgotten: those have left. */
void history_keep_hosts(Mha__Schedule *schedule, char *const *hosts, size_t count);
/* With its results and its last resumption, which a member of release 0.3.0 may have applied. */
void history_catch_up(Mha__Schedule *schedule);
/* `count` may be 0. */
void history_note_drop(Mha__Schedule *schedule, uint64_t first_ms, uint64_t until_ms, uint64_t count,
                       const char *why);

/* ---- jobs.c ---- */
struct job *job_find(const struct queue *queue, uint64_t id); /* NULL: none */
/* It has no state until job_move gives it one. */
struct job *job_new(struct queue *queue, uint64_t id, struct tube *tube, const void *body, uint32_t size);
/* What a job's order counts towards bytes_max beside its payload, so that snapshots stay within their limit. */
static inline uint64_t job_info_bytes(const Mha__JobOrder *order)
{
    return 320 + strlen(order->key);
}
/* Takes `info`, whose key no other job may have. */
void job_set_info(struct queue *queue, struct job *job, Mha__JobInfo *info);
struct job *job_find_key(const struct queue *queue, const char *key); /* NULL: none */
void job_free(struct queue *queue, struct job *job);
/* The only way to change a job's state. `holder` is NULL unless it is reserved. */
void job_move(struct queue *queue, struct job *job, enum job_state state, uint64_t key,
              struct client *holder);
void job_make_ready(struct queue *queue, struct job *job);
/* Delayed by its delay_s, or ready. */
void job_enqueue(struct queue *queue, struct job *job);
/* For its ttr_s from now. */
void job_hold(struct queue *queue, struct job *job, struct client *holder);
/* Holds it, and replies. */
void job_reserve(struct queue *queue, struct job *job, struct client *holder);
/* All at once, without any bookkeeping. */
void jobs_free(struct queue *queue);
/* Sizes the index for so many jobs. */
void jobs_make_room(struct queue *queue, uint64_t count);

/* ---- tubes.c ---- */
struct tube *tube_find(const struct queue *queue, const char *name); /* NULL: none */
struct tube *tube_new(struct queue *queue, const char *name, uint64_t number);
struct tube *tube_new_for_tasks(void);
void tube_free(struct queue *queue, struct tube *tube);
/* After any change of it; tubes_settle does what follows from that. */
void tube_touch(struct queue *queue, struct tube *tube);
/* Gives ready jobs to waiting clients, sets the tubes' timers, and frees those that are unused. */
void tubes_settle(struct queue *queue);
void tubes_expire(struct queue *queue);

/* ---- clients.c ---- */
struct client *client_find(const struct session *session, uint32_t number); /* NULL: none */
/* It watches nothing yet. */
struct client *client_new(struct session *session, uint32_t number, struct tube *used);
/* Its jobs become ready. */
void client_free(struct queue *queue, struct client *client);
void client_reply(struct queue *queue, const struct client *client, struct reply reply);
void client_use(struct queue *queue, struct client *client, struct tube *tube);
struct watch *client_find_watch(const struct client *client, const struct tube *tube); /* NULL: none */
void client_watch(struct client *client, struct tube *tube);
void client_ignore(struct queue *queue, struct watch *watch);
/* The most urgent job of its tubes that are not paused; NULL: none. */
struct job *client_next_job(const struct client *client);
/* One of its jobs is in its last second, in which beanstalkd lets no client wait. */
bool client_deadline_is_soon(const struct queue *queue, const struct client *client);
void client_wait(struct queue *queue, struct client *client, uint64_t order, uint64_t until_ms);
void client_stop_waiting(struct queue *queue, struct client *client);
/* After a change of its reserved jobs. */
void client_set_timer(struct queue *queue, struct client *client);
void clients_expire(struct queue *queue);

#endif
