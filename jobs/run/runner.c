#include "jobs/run/runner.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "jobs/queue/owned.h"

#define RENEWALS_PER_LEASE 5

enum slot_state { SLOT_FREE, SLOT_RUNS, SLOT_STOPS, SLOT_ENDED };

/* It is kept until the state no longer has its token, so that no try is launched twice. */
struct slot {
    enum slot_state state;
    uint64_t job, token, until_us;
    Mha__JobEnding *ending; /* of one that has ended; NULL: there is nothing to report */
};

struct runner {
    uint64_t id;
    uint32_t lease_ms;
    struct runner_callbacks callbacks;
    void *context;
    unsigned unanswered; /* steps */
    bool may_submit;     /* in this step: the state shows what became of all earlier ones */
    bool winds_down;
    struct slot slots[RUNNER_SLOTS];
};

static void submit_step(struct runner *runner, Mha__JobStep *step, Mha__JobStepKind kind,
                        const struct job *task)
{
    if (!runner->may_submit)
        return;
    step->kind = kind;
    if (task) {
        step->job = task->id;
        step->token = task->info->token;
    }
    runner->unanswered++;
    runner->callbacks.submit(runner->context, step);
}

/* ---- where a task may run ---- */

/* The one that was interrupted, or else the replicas in turn, and the primary last. "": none can be named. */
static const char *host_to_restart(const struct job *task, const struct runner_facts *facts)
{
    const Mha__JobInfo *info = task->info;
    char **left = task->reserves ? info->hosts_left : facts->hosts;
    size_t count = task->reserves ? info->n_hosts_left : facts->host_count;

    if (owned_find_text(left, count, info->host) < count)
        return info->host;
    if (!facts->primary[0] || (info->order->n_args && !task->reserves))
        return facts->primary;
    for (size_t i = 0; i < count; i++)
        if (strcmp(left[i], facts->primary) != 0)
            return left[i];
    return facts->primary;
}

/* "": none can be named. */
static const char *host_of(const struct job *task, const struct runner_facts *facts)
{
    const char *on = task->info->order->on;

    if (queue_verb_of(task) == JOBS_RESTART)
        return host_to_restart(task, facts);
    if (strcmp(on, "replica") == 0)
        return facts->is_replica ? facts->node : "";
    if (strcmp(on, "any") == 0)
        return facts->primary[0] || !jobs_verbs[queue_verb_of(task)].disruptive ? facts->node : "";
    return strcmp(on, "primary") == 0 ? facts->primary : on;
}

void runner_explain(const struct queue *queue, const struct job *task, const struct runner_facts *facts,
                    char *text, size_t size)
{
    const struct job *other = queue_task_in_the_way(queue, task);
    const char *host = host_of(task, facts);

    if (other)
        snprintf(text, size, "job %" PRIu64, other->id);
    else if (strcmp(task->info->order->on, "replica") == 0)
        snprintf(text, size, "a replica that replicates and is not in maintenance");
    else
        snprintf(text, size, "%s", host[0] ? host : "a primary");
}

/* ---- tasks that run here ---- */

static uint64_t lease_end_us(const struct runner *runner, const struct job *task)
{
    return task->info->asked_us + MS_TO_US(runner->lease_ms);
}

static bool is_ours(const struct runner *runner, const struct job *task)
{
    return task && task->state == JOB_RESERVED && task->info->runner == runner->id;
}

static void renew_if_due(struct runner *runner, const struct job *task, uint64_t now_us)
{
    Mha__JobStep step = MHA__JOB_STEP__INIT;

    step.asked_us = now_us;
    step.lease_ms = runner->lease_ms;
    if (now_us >= task->info->asked_us + MS_TO_US(runner->lease_ms) / RENEWALS_PER_LEASE)
        submit_step(runner, &step, MHA__JOB_STEP_KIND__STEP_RENEW, task);
}

static void tend_slot(struct runner *runner, unsigned number, const struct queue *queue, uint64_t now_us)
{
    struct slot *slot = &runner->slots[number];
    const struct job *task = queue_job(queue, slot->job);
    bool held = is_ours(runner, task) && task->info->token == slot->token;
    Mha__JobStep step = MHA__JOB_STEP__INIT;

    if (slot->state == SLOT_RUNS && (!held || task->info->cancelling || runner->winds_down)) {
        slot->state = SLOT_STOPS;
        runner->callbacks.stop(runner->context, number);
    }
    if (slot->state == SLOT_ENDED && !held) {
        owned_free(slot->ending);
        *slot = (struct slot){0};
    } else if (slot->state == SLOT_ENDED) {
        if ((step.ending = slot->ending))
            submit_step(runner, &step, MHA__JOB_STEP_KIND__STEP_REPORT, task);
    } else if (held) {
        if (lease_end_us(runner, task) > slot->until_us)
            runner->callbacks.extend(runner->context, number, slot->until_us = lease_end_us(runner, task));
        renew_if_due(runner, task, now_us);
    }
}

/* RUNNER_SLOTS: none has it. A free one has the token 0. */
static unsigned slot_with(const struct runner *runner, uint64_t token)
{
    unsigned number = 0;

    while (number < RUNNER_SLOTS && runner->slots[number].token != token)
        number++;
    return number;
}

static void launch_task(struct runner *runner, const struct job *task, uint64_t now_us)
{
    unsigned number = slot_with(runner, 0);
    uint64_t until_us = lease_end_us(runner, task);
    Mha__JobEnding ending = MHA__JOB_ENDING__INIT;
    struct error err = {.text = "it was stopped before it had started"};

    if (number == RUNNER_SLOTS || now_us + MS_TO_US(runner->lease_ms) / 2 > until_us) {
        renew_if_due(runner, task, now_us);
        return;
    }
    runner->slots[number] = (struct slot){SLOT_RUNS, task->id, task->info->token, until_us, NULL};
    ending.lost = task->info->cancelling || runner->winds_down;
    ending.exit_status = -1;
    ending.outcome = err.text;
    if (ending.lost || runner->callbacks.launch(runner->context, number, task, until_us, &err) != ERR_OK)
        runner_ended(runner, number, &ending);
}

static void claim_next_task(struct runner *runner, const struct queue *queue,
                            const struct runner_facts *facts, uint64_t now_us)
{
    Mha__JobStep step = MHA__JOB_STEP__INIT;
    const struct job *task, *best = NULL;

    for (uint32_t i = 0; (task = queue_task_at(queue, JOB_READY, i)); i++)
        if ((!best || task->priority < best->priority ||
             (task->priority == best->priority && task->id < best->id)) &&
            strcmp(host_of(task, facts), facts->node) == 0 && !queue_task_is_late(task, queue->wall_ms) &&
            !queue_task_in_the_way(queue, task))
            best = task;
    step.host = (char *)facts->node;
    step.hosts = facts->hosts;
    step.n_hosts = facts->host_count;
    step.runner = runner->id;
    step.asked_us = now_us;
    step.lease_ms = runner->lease_ms;
    if (best)
        submit_step(runner, &step, MHA__JOB_STEP_KIND__STEP_CLAIM, best);
}

/* ---- as the leader ---- */

/* jobs.proto explains the fields. */
static void count_passed_over(const struct runner *runner, const Mha__Schedule *schedule, Mha__JobStep *step)
{
    for (uint64_t at_ms = step->instant_ms; step->token < QUEUE_PASSED_OVER_MAX; step->token++) {
        at_ms = runner->callbacks.next_instant(runner->context, schedule, at_ms);
        if (!at_ms || at_ms >= step->next_ms)
            return;
        step->runner = step->runner ?: at_ms;
    }
}

static void act_as_leader(struct runner *runner, const struct queue *queue, const struct runner_facts *facts,
                          uint64_t wall_ms)
{
    const struct job *task;

    for (size_t i = 0; i < queue->board->n_schedules; i++) {
        const Mha__Schedule *schedule = queue->board->schedules[i];
        Mha__JobStep step = MHA__JOB_STEP__INIT;

        if (schedule->paused || schedule->next_ms > wall_ms)
            continue;
        step.schedule = schedule->name;
        step.instant_ms = schedule->next_ms;
        step.hosts = facts->hosts;
        step.n_hosts = facts->host_count;
        /* One run makes up for all that were missed. If none is to, a later instant may still be on time. */
        step.next_ms = runner->callbacks.next_instant(runner->context, schedule,
                                                      strcmp(schedule->missed, "skip") == 0
                                                          ? MAX(step.instant_ms, wall_ms - QUEUE_MISSED_MS)
                                                          : wall_ms);
        count_passed_over(runner, schedule, &step);
        if (step.next_ms)
            submit_step(runner, &step, MHA__JOB_STEP_KIND__STEP_FIRE, NULL);
    }
    for (uint32_t i = 0; (task = queue_task_at(queue, JOB_READY, i)); i++)
        if (queue_task_is_late(task, wall_ms))
            submit_step(runner, &(Mha__JobStep)MHA__JOB_STEP__INIT, MHA__JOB_STEP_KIND__STEP_GIVE_UP, task);
}

/* ---- inputs ---- */

void runner_step(struct runner *runner, const struct queue *queue, const struct runner_facts *facts,
                 bool leads, struct member_time time)
{
    const struct job *task;

    runner->may_submit = runner->unanswered == 0;
    for (uint32_t i = 0; (task = queue_task_at(queue, JOB_RESERVED, i)); i++)
        if (is_ours(runner, task) && slot_with(runner, task->info->token) == RUNNER_SLOTS)
            launch_task(runner, task, time.now_us);
    for (unsigned number = 0; number < RUNNER_SLOTS; number++)
        if (runner->slots[number].state != SLOT_FREE)
            tend_slot(runner, number, queue, time.now_us);
    if (!runner->may_submit || runner->winds_down)
        return;
    if (leads)
        act_as_leader(runner, queue, facts, time.wall_us / 1000);
    if (slot_with(runner, 0) < RUNNER_SLOTS)
        claim_next_task(runner, queue, facts, time.now_us);
}

void runner_answered(struct runner *runner)
{
    runner->unanswered--;
}

void runner_session_lost(struct runner *runner)
{
    runner->unanswered = 0;
}

void runner_ended(struct runner *runner, unsigned slot, const Mha__JobEnding *ending)
{
    runner->slots[slot].state = SLOT_ENDED;
    runner->slots[slot].ending = ending ? owned_copy(ending) : NULL;
}

void runner_wind_down(struct runner *runner)
{
    runner->winds_down = true;
}

bool runner_is_idle(const struct runner *runner)
{
    for (unsigned number = 0; number < RUNNER_SLOTS; number++)
        if (runner->slots[number].state != SLOT_FREE)
            return false;
    return true;
}

struct runner *runner_new(uint64_t id, uint32_t lease_ms, const struct runner_callbacks *callbacks,
                          void *context)
{
    struct runner *runner = memory_or_exit(malloc(sizeof *runner));

    *runner = (struct runner){.id = id, .lease_ms = lease_ms, .callbacks = *callbacks, .context = context};
    return runner;
}

void runner_free(struct runner *runner)
{
    for (unsigned number = 0; runner && number < RUNNER_SLOTS; number++)
        owned_free(runner->slots[number].ending);
    free(runner);
}
