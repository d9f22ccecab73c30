/* Schedules. The queue knows no calendar, since hosts' time zone files may differ: whoever sets or fires a
 * schedule names its next instant. A firing counts only for the instant that is next, so each fires once. */
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "jobs/queue/internal.h"

#define TEXT_BYTES_MAX 200
#define PASSED_OVER "the queue had no leader at that time, or the clock jumped over it"

static size_t index_of(const struct queue *queue, const char *name)
{
    size_t i = 0;

    while (i < queue->board->n_schedules && strcmp(queue->board->schedules[i]->name, name) != 0)
        i++;
    return i;
}

Mha__Schedule *schedule_find(const struct queue *queue, const char *name)
{
    size_t i = name[0] ? index_of(queue, name) : SIZE_MAX;

    return i < queue->board->n_schedules ? queue->board->schedules[i] : NULL;
}

const Mha__Schedule *queue_schedule(const struct queue *queue, const char *name)
{
    return schedule_find(queue, name);
}

/* ---- changes ---- */

static bool is_one_of(const char *text, const char *a, const char *b)
{
    return !text[0] || strcmp(text, a) == 0 || strcmp(text, b) == 0;
}

static bool check_schedule(const struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    const Mha__Schedule *given = request->schedule, *old;

    if (!given || !given->order || !given->order->verb[0])
        return answer_refuse(
            answer, "a schedule needs a job: script, switchover, restart, compare, backup, verify or prune");
    if (!order_name_is_valid(given->name))
        return answer_refuse(answer,
                             "\"%.100s\" is not a schedule's name; use up to %d letters, digits and _.-, "
                             "with no . or - at the start",
                             given->name, JOBS_NAME_BYTES_MAX);
    if (strlen(given->cron) > TEXT_BYTES_MAX || strlen(given->zone) > TEXT_BYTES_MAX)
        return answer_refuse(answer, "a schedule's times can have at most %d characters", TEXT_BYTES_MAX);
    if (!is_one_of(given->missed, "once", "skip"))
        return answer_refuse(answer, "--missed must be once or skip");
    if (!is_one_of(given->overlap, "skip", "queue"))
        return answer_refuse(answer, "--overlap must be skip or queue");
    if (given->order->key[0] || given->order->at_ms)
        return answer_refuse(answer, "a schedule's job has no key and no time of its own");
    old = schedule_find(queue, given->name);
    if (!old && queue->board->n_schedules >= JOBS_SCHEDULES_MAX)
        return answer_refuse(answer, "there can be at most %d schedules; remove one", JOBS_SCHEDULES_MAX);
    return order_check(given->order, request, answer) && (!old || role_may(request, old->order, answer));
}

static void echo_schedule(const Mha__Schedule *schedule, const char *what, Mha__JobsReply *answer)
{
    Mha__Schedule bare = *schedule;

    bare.n_results = bare.n_drops = 0;
    OWNED_ADD(answer, schedules, owned_copy(&bare));
    owned_print(&answer->message, "schedule %s is %s", schedule->name, what);
}

void schedule_set(struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    const Mha__Schedule *given = request->schedule;
    Mha__Schedule *schedule;
    bool disruptive;

    if (!check_schedule(queue, request, answer))
        return;
    disruptive = jobs_verbs[jobs_verb_of(given->order->verb)].disruptive;
    if (!(schedule = schedule_find(queue, given->name))) {
        OWNED_ADD(queue->board, schedules, schedule = owned_new(&mha__schedule__descriptor));
        owned_set(&schedule->name, given->name);
        schedule->created_ms = queue->wall_ms;
    }
    /* Setting the same times again must not lose an instant that is just due. */
    if (!schedule->order || strcmp(schedule->cron, given->cron) != 0 ||
        strcmp(schedule->zone, given->zone) != 0)
        schedule->next_ms = request->next_ms;
    owned_set(&schedule->cron, given->cron);
    owned_set(&schedule->zone, given->zone);
    owned_set(&schedule->missed, given->missed[0] ? given->missed : disruptive ? "skip" : "once");
    owned_set(&schedule->overlap, given->overlap[0] ? given->overlap : "skip");
    owned_set(&schedule->by, request->by);
    owned_free(schedule->order);
    schedule->order = owned_copy(given->order);
    echo_schedule(schedule, schedule->paused ? "set, and still paused" : "set", answer);
}

void schedule_change(struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    Mha__Schedule *schedule = schedule_find(queue, request->name);

    if (!schedule) {
        answer_refuse(answer, "there is no schedule \"%.100s\"; see mhactl schedule list", request->name);
    } else if (!role_may(request, schedule->order, answer)) {
        return;
    } else if (request->action == MHA__JOBS_ACTION__JOBS_PAUSE) {
        schedule->paused = true;
        owned_print(&answer->message, "schedule %s is paused", schedule->name);
    } else if (request->action == MHA__JOBS_ACTION__JOBS_REMOVE) {
        owned_print(&answer->message, "schedule %s is removed", schedule->name);
        owned_free(OWNED_REMOVE(queue->board, schedules, index_of(queue, request->name)));
    } else if (!request->next_ms) {
        answer_refuse(answer, "this host has only just learnt of that schedule; try again");
    } else {
        schedule->next_ms = schedule->paused ? request->next_ms : MIN(schedule->next_ms, request->next_ms);
        schedule->paused = false;
        schedule->resumed_after = queue->board->last_result;
        history_catch_up(schedule);
        echo_schedule(schedule, "resumed", answer);
    }
}

/* ---- instants ---- */

static bool is_earlier_run(const struct job *task, const Mha__JobInfo *info)
{
    return strcmp(task->info->schedule, info->schedule) == 0 &&
           strcmp(task->info->order->on, info->order->on) == 0;
}

/* They stay among the schedule's results. */
static void drop_dead_letters(struct queue *queue, const Mha__JobInfo *info)
{
    struct job *task;

    for (uint32_t i = 0; (task = queue_task_at(queue, JOB_BURIED, i++));)
        if (is_earlier_run(task, info)) {
            job_free(queue, task);
            i = 0;
        }
}

/* NULL: it may become a job. Otherwise the state of its result. */
static const char *judge_firing(const struct queue *queue, const Mha__Schedule *schedule, Mha__JobInfo *info)
{
    const struct job *task, *oldest = NULL;
    bool running = false;
    unsigned open = 0;

    if (strcmp(schedule->missed, "skip") == 0 && queue->wall_ms > info->instant_ms + QUEUE_MISSED_MS) {
        owned_set(&info->outcome, PASSED_OVER);
        return "missed";
    }
    for (enum job_state state = 0; state < JOB_STATES; state++)
        for (uint32_t i = 0; state != JOB_BURIED && (task = queue_task_at(queue, state, i)); i++)
            if (is_earlier_run(task, info)) {
                open++;
                running |= state == JOB_RESERVED || task->info->n_hosts_done;
                oldest = oldest && oldest->id < task->id ? oldest : task;
            }
    if (oldest && (open > SCHEDULE_QUEUED_MAX || strcmp(schedule->overlap, "skip") == 0)) {
        owned_print(&info->outcome, "job %" PRIu64 " was still %s", oldest->id,
                    running                      ? "running"
                    : oldest->state == JOB_READY ? "waiting for a host"
                                                 : "waiting for its next try");
        return running ? "skipped" : "missed";
    }
    if (queue_count(&queue->tasks->counts) < JOBS_WITH_VERB_MAX)
        return NULL;
    owned_print(&info->outcome, "%d jobs with a verb were open", JOBS_WITH_VERB_MAX);
    return "missed";
}

/* `why` is set if it makes no job. */
static void fire_on_host(struct queue *queue, const Mha__Schedule *schedule, const char *place,
                         const struct origin *origin, char why[HISTORY_TEXT_BYTES])
{
    Mha__JobInfo *info = order_make_info(schedule->order, place, origin);
    const char *state = judge_firing(queue, schedule, info);

    if (state) {
        snprintf(why, HISTORY_TEXT_BYTES, "%s", info->outcome);
        result_keep(queue, info, state);
        return;
    }
    drop_dead_letters(queue, info);
    order_admit(queue, schedule->order, info);
}

static void fire_instant(struct queue *queue, Mha__Schedule *schedule, const Mha__JobStep *step,
                         char why[HISTORY_TEXT_BYTES])
{
    struct origin origin = {schedule->by, step->schedule, step->instant_ms, step->hosts, step->n_hosts};

    schedule->fired_ms = step->instant_ms;
    history_keep_hosts(schedule, step->hosts, step->n_hosts);
    if (!order_is_for_each_host(schedule->order))
        fire_on_host(queue, schedule, order_place(schedule->order, &origin), &origin, why);
    else
        for (size_t i = 0; i < step->n_hosts; i++)
            fire_on_host(queue, schedule, step->hosts[i], &origin, why);
}

void schedule_fire(struct queue *queue, const Mha__JobStep *step)
{
    Mha__Schedule *schedule = schedule_find(queue, step->schedule);
    uint64_t passed_over = step->token, first_passed_ms = passed_over ? step->runner : step->next_ms;
    char why[HISTORY_TEXT_BYTES] = "";

    if (!schedule || schedule->paused || step->instant_ms != schedule->next_ms ||
        step->instant_ms > queue->wall_ms)
        return;
    schedule->next_ms = step->next_ms;
    if (!queue_instant_is_spent(schedule, step->instant_ms))
        fire_instant(queue, schedule, step, why);
    else if (step->instant_ms != schedule->fired_ms)
        snprintf(why, sizeof why, "the clock was set back to before its last run");
    if (why[0])
        history_note_drop(schedule, step->instant_ms, first_passed_ms, 1, why);
    history_note_drop(schedule, first_passed_ms, step->next_ms, passed_over, PASSED_OVER);
}
