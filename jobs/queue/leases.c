/* Tasks on their hosts. A task runs under a lease, which ends on the steady clock well after its holder's own
 * clock has had it killed. So it never runs twice at once. */
#include <stdio.h>

#include "common/base/text.h"
#include "jobs/queue/internal.h"

#define RESTART_LOSSES_MAX 3

static bool is_half_done(const struct job *task)
{
    return queue_verb_of(task) == JOBS_RESTART && task->reserves > 0;
}

const struct job *queue_task_in_the_way(const struct queue *queue, const struct job *task)
{
    const Mha__JobInfo *info = task->info;
    const struct job *other;

    for (uint32_t i = 0; (other = queue_task_at(queue, JOB_RESERVED, i)); i++)
        if ((jobs_verbs[queue_verb_of(task)].disruptive && jobs_verbs[queue_verb_of(other)].disruptive) ||
            (info->schedule[0] && strcmp(info->schedule, other->info->schedule) == 0 &&
             strcmp(info->order->on, other->info->order->on) == 0))
            return other;
    /* Nor does anything come between the hosts of a restart. */
    for (uint32_t i = 0;
         jobs_verbs[queue_verb_of(task)].disruptive && (other = queue_task_at(queue, JOB_READY, i)); i++)
        if (is_half_done(other) && (!is_half_done(task) || other->id < task->id))
            return other;
    return NULL;
}

bool queue_task_is_late(const struct job *task, uint64_t wall_ms)
{
    return jobs_verbs[queue_verb_of(task)].disruptive && wall_ms > task->info->due_ms + QUEUE_LATE_MS;
}

static void hold_task(struct queue *queue, struct job *task, const Mha__JobStep *step)
{
    task->info->asked_us = step->asked_us;
    job_move(queue, task, JOB_RESERVED,
             queue->steady_ms + step->lease_ms + queue_lease_margin_ms(step->lease_ms), NULL);
}

static void claim_task(struct queue *queue, struct job *task, const Mha__JobStep *step)
{
    if (queue_task_is_late(task, queue->wall_ms) || queue_task_in_the_way(queue, task))
        return;
    if (queue_verb_of(task) == JOBS_RESTART && !is_half_done(task)) { /* it may have been ordered long ago */
        while (task->info->n_hosts_left)
            free(OWNED_REMOVE(task->info, hosts_left, 0));
        for (size_t i = 0; i < step->n_hosts; i++)
            OWNED_ADD(task->info, hosts_left, owned_text(step->hosts[i]));
    }
    job_begin_try(queue, task);
    task->info->token = ++queue->last_number;
    task->info->runner = step->runner;
    owned_set(&task->info->host, step->host);
    hold_task(queue, task, step);
}

static void requeue_task(struct queue *queue, struct job *task)
{
    task->info->due_ms = queue->wall_ms;
    job_make_ready(queue, task);
}

static void lose_task(struct queue *queue, struct job *task, const char *outcome)
{
    if (task->info->cancelling)
        job_cancel(queue, task, outcome);
    else if (queue_verb_of(task) == JOBS_RESTART && ++task->info->losses < RESTART_LOSSES_MAX)
        requeue_task(queue,
                     task); /* its step takes up where it was, and ends the maintenance that it began */
    else
        job_fail(queue, task, outcome, 0, "unclear");
}

static void note_success(struct queue *queue, struct job *task)
{
    Mha__JobInfo *info = task->info;
    size_t i = owned_find_text(info->hosts_left, info->n_hosts_left, info->host);

    if (i < info->n_hosts_left)
        OWNED_ADD(info, hosts_done, OWNED_REMOVE(info, hosts_left, i));
    info->losses = 0;
    if (info->n_hosts_left == 0)
        job_complete(queue, task);
    else if (info->cancelling)
        job_cancel(queue, task, "it was cancelled");
    else
        requeue_task(queue, task);
}

static void take_ending(struct queue *queue, struct job *task, const Mha__JobEnding *ending)
{
    task->info->exit_status = ending->exit_status;
    owned_print(&task->info->output, "%.*s", JOBS_OUTPUT_BYTES, ending->output);
    owned_set(&task->info->outcome, ending->outcome);
    if (ending->done)
        note_success(queue, task);
    else if (ending->lost || task->info->cancelling)
        lose_task(queue, task, ending->outcome);
    else
        job_fail(queue, task, ending->outcome, 0, "failed");
}

static void give_up_task(struct queue *queue, struct job *task)
{
    const Mha__JobInfo *info = task->info;
    char outcome[512] = "no host has started it within ten minutes of when it was due";

    if (info->losses &&
        owned_find_text(info->hosts_left, info->n_hosts_left, info->host) < info->n_hosts_left)
        snprintf(outcome, sizeof outcome,
                 "it was interrupted on %s, which has not taken it up again and may still be in "
                 "maintenance (mhactl maintenance %s off ends that)",
                 info->host, info->host);
    for (size_t i = 0; i < info->n_hosts_left; i++)
        text_append(outcome, sizeof outcome, "%s%s", i ? ", " : "; not restarted: ", info->hosts_left[i]);
    job_bury(queue, task, outcome, "failed");
}

void lease_step(struct queue *queue, const Mha__JobStep *step)
{
    struct job *task = job_find(queue, step->job);

    if (!task || task->tube != queue->tasks || task->info->token != step->token)
        return;
    if (task->state == JOB_READY && step->kind == MHA__JOB_STEP_KIND__STEP_CLAIM)
        claim_task(queue, task, step);
    else if (task->state == JOB_READY && step->kind == MHA__JOB_STEP_KIND__STEP_GIVE_UP &&
             queue_task_is_late(task, queue->wall_ms))
        give_up_task(queue, task);
    else if (task->state == JOB_RESERVED && step->kind == MHA__JOB_STEP_KIND__STEP_RENEW)
        hold_task(queue, task, step);
    else if (task->state == JOB_RESERVED && step->kind == MHA__JOB_STEP_KIND__STEP_REPORT && step->ending)
        take_ending(queue, task, step->ending);
}

void leases_expire(struct queue *queue)
{
    const struct heap *running = &queue->tasks->jobs[JOB_RESERVED];

    while (heap_first_key(running) <= queue->steady_ms)
        lose_task(queue, heap_first(running),
                  "its lease ran out before its host reported a result, so it may or may not have finished");
}
