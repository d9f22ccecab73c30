/* What becomes of a job after a try, and the results that are kept. */
#include <sys/param.h>

#include "jobs/queue/internal.h"

#define OTHER_RESULTS 200
#define BACKOFF_FIRST_MS 10000
#define BACKOFF_MAX_MS 3600000

const char *queue_state_name(const struct job *job)
{
    static const char *const names[JOB_STATES] = {"ready", "waiting", "failed", "running"};

    return job->state == JOB_BURIED && job->info ? job->info->state : names[job->state];
}

Mha__JobInfo *queue_describe(const struct queue *queue, const struct job *job)
{
    Mha__JobInfo *info = job->info ? owned_copy(job->info) : owned_new(&mha__job_info__descriptor);

    if (!job->info) {
        info->id = job->id;
        info->order = owned_new(&mha__job_order__descriptor);
        info->order->timeout_s = job->ttr_s;
        info->failures = job->timeouts + job->buries;
        info->exit_status = -1;
        info->due_ms = job->created_ms;
    }
    owned_set(&info->state, queue_state_name(job));
    owned_set(&info->order->tube, job->tube == queue->tasks ? "" : job->tube->name);
    info->order->priority = job->priority;
    info->open = true;
    info->created_ms = job->created_ms;
    info->due_ms = job->state == JOB_DELAYED ? job->key : info->due_ms;
    info->payload_bytes = job->size;
    return info;
}

static void audit_result(struct queue *queue, Mha__JobInfo *result)
{
    result->number = ++queue->board->last_result;
    result->ended_ms = queue->wall_ms;
    queue->replied(queue->context, &(struct reply){REPLY_RESULT, .result = result});
}

static void keep_in_list(Mha__JobInfo ***list, size_t *count, size_t most, Mha__JobInfo *result)
{
    if (*count >= most)
        owned_free(owned_remove(*list, count, 0));
    *list = owned_append(*list, count, result);
}

void result_keep(struct queue *queue, Mha__JobInfo *result, const char *state)
{
    Mha__Schedule *schedule = schedule_find(queue, result->schedule);
    Mha__JobBoard *board = queue->board;

    owned_set(&result->state, state);
    result->open = false;
    audit_result(queue, result);
    if (schedule && strcmp(state, "done") == 0)
        schedule->last_success_ms = queue->wall_ms;
    if (schedule)
        history_note_result(schedule, result);
    if (schedule)
        keep_in_list(&schedule->results, &schedule->n_results, SCHEDULE_RESULTS, result);
    else if (result->order->verb[0])
        keep_in_list(&board->results, &board->n_results, OTHER_RESULTS, result);
    else
        keep_in_list(&board->worker_results, &board->n_worker_results, OTHER_RESULTS, result);
}

void job_begin_try(struct queue *queue, struct job *job)
{
    job->reserves++;
    queue->board->counters->dispatched++;
    if (!job->info)
        return;
    job->info->started_ms = queue->wall_ms;
    job->info->ended_ms = 0;
    job->info->exit_status = -1;
    owned_set(&job->info->outcome, "");
    owned_set(&job->info->output, "");
}

void job_complete(struct queue *queue, struct job *job)
{
    static const uint64_t bounds_ms[JOBS_LATENCY_BUCKETS] = {JOBS_LATENCY_MS, UINT64_MAX};
    Mha__JobsCounters *counters = queue->board->counters;
    uint64_t took_ms = queue->wall_ms - MIN(job->created_ms, queue->wall_ms);
    unsigned bucket = 0;

    while (took_ms > bounds_ms[bucket])
        bucket++;
    counters->latency[bucket]++;
    counters->latency_sum_ms += took_ms;
    counters->completed++;
    if (job->info)
        result_keep(queue, queue_describe(queue, job), "done");
    job_free(queue, job);
}

void job_cancel(struct queue *queue, struct job *job, const char *outcome)
{
    if (job->info) {
        owned_set(&job->info->outcome, outcome);
        result_keep(queue, queue_describe(queue, job), "cancelled");
    }
    job_free(queue, job);
}

void job_bury(struct queue *queue, struct job *job, const char *outcome, const char *state)
{
    job->buries++;
    queue->board->counters->dead++;
    job_move(queue, job, JOB_BURIED, ++queue->last_number, NULL);
    if (!job->info)
        return;
    owned_set(&job->info->outcome, outcome);
    owned_set(&job->info->state, state);
    job->info->ended_ms = queue->wall_ms;
    result_keep(queue, queue_describe(queue, job), state);
}

/* It doubles with each failure, and varies by a quarter so that jobs that failed together come back apart. */
static uint64_t backoff_ms(const struct job *job)
{
    uint64_t failures = job->info->failures, base_ms = (uint64_t)BACKOFF_FIRST_MS << MIN(failures - 1, 20);
    uint64_t chance = (job->id * JOBS_TRIES_MAX + failures) * 0x9e3779b97f4a7c15u >> 32;

    return MIN(base_ms * (750 + chance % 501) / 1000, BACKOFF_MAX_MS);
}

void job_fail(struct queue *queue, struct job *job, const char *outcome, uint32_t delay_s,
              const char *dead_state)
{
    Mha__JobInfo *info = job->info, *result;

    queue->board->counters->failed++;
    if (!info) {
        job_make_ready(queue, job);
    } else if (++info->failures >= info->order->tries) {
        job_bury(queue, job, outcome, dead_state);
    } else {
        owned_set(&info->outcome, outcome);
        info->ended_ms = queue->wall_ms;
        info->due_ms = queue->wall_ms + (delay_s ? SECONDS_TO_MS(delay_s) : backoff_ms(job));
        job_move(queue, job, JOB_DELAYED, info->due_ms, NULL);
        audit_result(queue, result = queue_describe(queue, job));
        owned_free(result);
    }
}

void job_revive(struct queue *queue, struct job *job)
{
    job->kicks++;
    if (job->info) {
        job->info->failures = job->info->losses = 0;
        job->info->due_ms = queue->wall_ms;
    }
    job_make_ready(queue, job);
}
