#include "jobs/desk/summary.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "common/status/finding.h"
#include "common/status/span.h"
#include "common/status/status.h"
#include "jobs/queue/owned.h"
#include "jobs/run/calendar.h"

#define GRACE_US 5000000u /* so that a member's restart raises no alarm */
#define BUCKETS_AT_ONCE 32768

static Mha__JobsFault *add_fault(Mha__JobsSummary *summary, enum finding_id what, const char *subject,
                                 const char *remedy)
{
    Mha__JobsFault *fault = owned_new(&mha__jobs_fault__descriptor);

    owned_set(&fault->name, finding_name(what));
    owned_set(&fault->subject, subject);
    owned_set(&fault->remedy, remedy);
    OWNED_ADD(summary, faults, fault);
    return fault;
}

/* ---- members ---- */

static bool has_member(const Mha__JobsSummary *summary, const char *name)
{
    for (size_t i = 0; i < summary->n_members; i++)
        if (strcmp(summary->members[i]->name, name) == 0)
            return true;
    return false;
}

static bool is_database_host(const Mha__StatusReply *status, const char *name)
{
    const Mha__NodeStatus *node = status ? status_find_name(status, name) : NULL;

    return node && node->kind != MHA__MEMBER_KIND__MEMBER_ARBITER;
}

static bool serves_applications(const struct jobs_cluster *cluster, const Mha__StatusReply *status)
{
    struct group_member member;

    for (unsigned i = 0; i < group_member_count(cluster->group); i++) {
        group_member_at(cluster->group, i, &member);
        if (is_database_host(status, member.name) && health_report_of(&cluster->health, &member)->port_open)
            return true;
    }
    return false;
}

static void judge_member(Mha__JobsSummary *summary, const struct summary_input *input,
                         const struct group_member *member)
{
    const struct health *health = &input->cluster->health;
    const struct health_report *report = health_report_of(health, member);
    const Mha__StatusReply *status = jobs_cluster_status(input->cluster);
    const Mha__NodeStatus *node = status ? status_find_name(status, member->name) : NULL;
    int64_t clock_error_us = member_clock_error_us(input->member, member->id);
    Mha__JobsFault *fault;

    if (!member->self && !member->connected) {
        if (input->time.now_us <= MAX(member->heard_us, health->started_us) + GRACE_US)
            return;
        fault = add_fault(summary, FINDING_JOBS_MEMBER, member->name,
                          "mhactl job on   (on that host; it also starts a service that has stopped)");
        owned_print(&fault->problem, "mha4rdb-jobs on %s is not connected: %s", member->name,
                    member->trouble);
        if (node && !node->reachable)
            owned_print(&fault->remedy, "bring %s back   (the cluster does not hear it either)",
                        member->name);
    } else if (health_trouble_of(health, member)[0]) {
        fault = add_fault(summary, FINDING_JOBS_MEMBER, member->name,
                          "journalctl -u 'mha4rdb-jobs*'   (on that host)");
        owned_print(&fault->problem, "mha4rdb-jobs on %s %s", member->name,
                    health_trouble_of(health, member));
    } else if (member_agreement(input->member)->disputed && clock_error_us) {
        fault = add_fault(summary, FINDING_JOBS_MEMBER, member->name,
                          "timedatectl set-ntp true   (on that host)");
        owned_print(
            &fault->problem,
            "the clock of %s is %s %s the job queue's, and no third member is there to decide which is right",
            member->name, span((uint64_t)llabs(clock_error_us) / 1000000).text,
            clock_error_us > 0 ? "ahead of" : "behind");
    } else if (report->heard_us && !report->port_open && is_database_host(status, member->name) &&
               serves_applications(input->cluster, status)) {
        fault = add_fault(summary, FINDING_JOBS_MEMBER, member->name,
                          "mhactl job on --allow NETWORKS   (on that host, with the networks of the others)");
        owned_print(
            &fault->problem,
            "the port for applications is closed on %s, so they lose the queue while it is the primary",
            member->name);
    }
}

static void add_members(Mha__JobsSummary *summary, const struct summary_input *input)
{
    const Mha__StatusReply *status = jobs_cluster_status(input->cluster);
    const struct raft_group *group = input->cluster->group;
    struct group_member member;

    for (unsigned i = 0; i < group_member_count(group); i++) {
        Mha__JobsMember *shown = owned_new(&mha__jobs_member__descriptor);

        group_member_at(group, i, &member);
        owned_set(&shown->name, member.name);
        shown->voter = member.voter;
        shown->connected = member.self || member.connected;
        OWNED_ADD(summary, members, shown);
        judge_member(summary, input, &member);
    }
    for (size_t i = 0; status && i < status->n_nodes; i++)
        if (!has_member(summary, status->nodes[i]->name))
            owned_print(&add_fault(summary, FINDING_JOBS_MEMBER, status->nodes[i]->name,
                                   "mhactl job on   (on that host)")
                             ->problem,
                        "%s has not joined the job queue", status->nodes[i]->name);
}

/* ---- room ---- */

void summary_explain_room(const struct jobs_cluster *cluster, const struct budget *budget,
                          struct summary_room *out)
{
    const struct gauge_room *room = &budget->tightest->room;
    struct group_member member;

    out->member = cluster->settings->group.node;
    for (unsigned i = 0; i < group_member_count(cluster->group); i++) {
        group_member_at(cluster->group, i, &member);
        if (member.id == budget->tightest->id)
            out->member = member.name;
    }
    if (room->stuck) {
        snprintf(out->problem, sizeof out->problem, "%s cannot save a snapshot, and its log is at its limit",
                 out->member);
        snprintf(out->remedy, sizeof out->remedy, "journalctl -u 'mha4rdb-jobs*'   (on %s)", out->member);
        return;
    }
    snprintf(out->problem, sizeof out->problem,
             "the disk of %s has room for %" PRIu64 " MB of jobs, and there are %" PRIu64 " MB; %" PRIu64
             " MB of it are free, and min_free_mb leaves %" PRIu64 " MB to others",
             out->member, room->bytes_max >> 20, budget->bytes >> 20, room->free_bytes >> 20,
             room->floor_bytes >> 20);
    snprintf(out->remedy, sizeof out->remedy, "%sfree some disk space on %s",
             room->bytes_max > QUEUE_BODY_BYTES_MAX ? "let the workers catch up, or " : "", out->member);
}

static void add_room(Mha__JobsSummary *summary, const struct summary_input *input)
{
    struct budget budget = member_budget(input->member, input->time.now_us);
    struct summary_room room;

    if (budget.bytes + QUEUE_BODY_BYTES_MAX < budget.bytes_max - budget.bytes_max / 10)
        return;
    summary_explain_room(input->cluster, &budget, &room);
    owned_print(&add_fault(summary, FINDING_JOBS_FULL, room.member, room.remedy)->problem, "%s: %s",
                budget.bytes + QUEUE_BODY_BYTES_MAX < budget.bytes_max ? "the job queue is nearly full"
                                                                       : "new jobs are refused",
                room.problem);
}

/* ---- jobs ---- */

static void search_oldest(const struct queue *queue, struct summary_search *search)
{
    uint64_t end = MIN(search->bucket + BUCKETS_AT_ONCE, queue->bucket_count);

    for (; search->bucket < end; search->bucket++)
        for (const struct job *job = queue->buckets[search->bucket]; job; job = job->next)
            if (job->state == JOB_READY)
                search->so_far_ms =
                    MIN(search->so_far_ms ?: UINT64_MAX,
                        job->info ? job->info->due_ms : job->created_ms + job->delay_s * 1000ull);
    if (search->bucket >= queue->bucket_count)
        *search = (struct summary_search){.found_ms = search->so_far_ms};
}

static uint64_t count_jobs(const struct queue *queue, enum job_state state)
{
    return queue->counts.by_state[state] + queue->tasks->counts.by_state[state];
}

static void add_figures(Mha__JobsSummary *summary, const struct summary_input *input)
{
    const struct jobs_settings *settings = input->cluster->settings;
    const struct queue *queue = input->queue;

    summary->waiting = count_jobs(queue, JOB_DELAYED);
    summary->ready = count_jobs(queue, JOB_READY);
    summary->running = count_jobs(queue, JOB_RESERVED);
    summary->dead_letters = count_jobs(queue, JOB_BURIED);
    summary->bytes = queue->body_bytes;
    summary->jobs_max = queue->jobs_max ?: settings->jobs_max;
    summary->bytes_max = queue->bytes_max ?: settings->bytes_max;
    summary->counters = owned_copy(queue->board->counters);
    summary->counters->enqueued = queue->last_job;
    search_oldest(queue, input->search);
    if (summary->ready && input->search->found_ms)
        summary->oldest_ready_ms = summary->now_ms - MIN(input->search->found_ms, summary->now_ms);
    if (queue->job_count * 10 >= summary->jobs_max * 9 || summary->bytes * 10 >= summary->bytes_max * 9)
        owned_print(
            &add_fault(summary, FINDING_JOBS_FULL, "",
                       "let the workers catch up, or raise max_jobs and max_mb in jobs.conf on all members")
                 ->problem,
            "the job queue is nearly full: %" PRIu64 " of %" PRIu64 " jobs, %" PRIu64 " of %" PRIu64 " MB",
            queue->job_count, summary->jobs_max, summary->bytes >> 20, summary->bytes_max >> 20);
}

/* The oldest that has been ready for ten minutes, with nothing in its way; NULL: none. `schedule` NULL: of none. */
static const struct job *find_untaken(const struct queue *queue, const Mha__Schedule *schedule,
                                      uint64_t wall_ms)
{
    const struct job *task, *oldest = NULL;

    for (uint32_t i = 0; (task = queue_task_at(queue, JOB_READY, i)); i++)
        if (wall_ms > task->info->due_ms + QUEUE_LATE_MS &&
            queue_schedule(queue, task->info->schedule) == schedule && !queue_task_in_the_way(queue, task) &&
            (!oldest || task->id < oldest->id))
            oldest = task;
    return oldest;
}

static void describe_untaken(const struct job *task, char **text)
{
    owned_print(text, "no host has taken job %" PRIu64 " (%s, on %s) for over ten minutes", task->id,
                task->info->order->verb, task->info->order->on);
}

static void add_untaken(Mha__JobsSummary *summary, const struct queue *queue)
{
    const struct job *task = find_untaken(queue, NULL, summary->now_ms);
    Mha__JobsFault *fault = task ? add_fault(summary, FINDING_JOBS_FAILED, "", "") : NULL;

    if (!task)
        return;
    describe_untaken(task, &fault->problem);
    owned_print(&fault->remedy, "mhactl job show %" PRIu64 "   (it says what the job waits for)", task->id);
}

/* Those of a schedule are reported with it. false: there is none. */
static bool add_dead_letters(Mha__JobsSummary *summary, const struct queue *queue)
{
    const struct job *task, *last = NULL;
    Mha__JobsFault *fault;
    unsigned found = 0;

    for (uint32_t i = 0; (task = queue_task_at(queue, JOB_BURIED, i)); i++)
        if (!queue_schedule(queue, task->info->schedule)) {
            found++;
            last = last && last->key > task->key ? last : task;
        }
    if (!last)
        return false;
    fault = add_fault(summary, FINDING_JOBS_FAILED, "", "");
    owned_print(&fault->problem, "job %" PRIu64 " (%s) has not succeeded: %.300s", last->id,
                last->info->order->verb, last->info->outcome);
    if (found > 1)
        owned_print(&fault->problem, "%s; %u more have not either", fault->problem, found - 1);
    owned_print(&fault->remedy,
                "mhactl job show %" PRIu64 "   (then mhactl job retry %" PRIu64
                ", or mhactl job cancel %" PRIu64 ")",
                last->id, last->id, last->id);
    return true;
}

/* ---- schedules ---- */

static bool has_state(const Mha__JobInfo *result, const char *state)
{
    return strcmp(result->state, state) == 0;
}

/* The last one that no later success in the same place has made good; NULL: none. */
static const Mha__JobInfo *last_failure(const Mha__Schedule *schedule)
{
    for (size_t i = schedule->n_results; i-- > 0;) {
        const Mha__JobInfo *result = schedule->results[i];
        bool forgiven = result->number <= schedule->resumed_after || has_state(result, "done") ||
                        has_state(result, "skipped") || has_state(result, "cancelled");

        for (size_t later = i + 1; later < schedule->n_results; later++)
            forgiven |= has_state(schedule->results[later], "done") &&
                        (strcmp(schedule->order->on, "each") != 0 ||
                         strcmp(schedule->results[later]->order->on, result->order->on) == 0);
        if (!forgiven)
            return result;
    }
    return NULL;
}

void summary_judge_schedule(const struct queue *queue, uint64_t wall_ms, Mha__Schedule *shown)
{
    const Mha__Schedule *schedule = queue_schedule(queue, shown->name);
    const Mha__JobInfo *failure = last_failure(schedule);
    const struct job *untaken;
    char when[STATUS_TIME_BYTES];
    struct error err;
    uint64_t latest_ms;

    status_wall_time((failure ? failure->instant_ms : schedule->next_ms) * 1000, when);
    if (when[0])
        strcpy(strrchr(when, ':'), "Z");
    if (schedule->paused)
        return;
    if (calendar_next(schedule->cron, schedule->zone, wall_ms + QUEUE_MISSED_MS, &latest_ms, &err) != ERR_OK)
        owned_set(&shown->trouble, err.text);
    else if (failure && has_state(failure, "missed"))
        owned_print(&shown->trouble, "its run of %s was missed: %.300s", when, failure->outcome);
    else if (failure)
        owned_print(&shown->trouble, "its run of %s has not succeeded%s%s: %.300s", when,
                    failure->host[0] ? " on " : "", failure->host, failure->outcome);
    else if ((untaken = find_untaken(queue, schedule, wall_ms)))
        describe_untaken(untaken, &shown->trouble);
    else if (schedule->next_ms + QUEUE_MISSED_MS < wall_ms)
        owned_print(&shown->trouble, "its run of %s is overdue", when);
    else if (schedule->next_ms > latest_ms)
        owned_print(&shown->trouble,
                    "it will not run before %s, which is later than this host's clock suggests", when);
}

static void add_schedule(Mha__JobsSummary *summary, const struct queue *queue, const Mha__Schedule *schedule)
{
    Mha__JobOrder order = MHA__JOB_ORDER__INIT;
    Mha__Schedule bare = *schedule, *shown;
    Mha__JobsFault *fault;

    order.verb = schedule->order->verb;
    bare.order = &order;
    bare.n_results = 0;
    OWNED_ADD(summary, schedules, shown = owned_copy(&bare));
    summary_judge_schedule(queue, summary->now_ms, shown);
    if (!shown->trouble[0])
        return;
    fault = add_fault(summary, FINDING_SCHEDULE_FAILING, shown->name, "");
    owned_print(&fault->problem, "schedule %s: %s", shown->name, shown->trouble);
    owned_print(&fault->remedy,
                "mhactl schedule show %s   (its next success clears this, as does mhactl schedule resume %s)",
                shown->name, shown->name);
}

Mha__JobsSummary *summary_make(const struct summary_input *input)
{
    Mha__JobsSummary *summary = owned_new(&mha__jobs_summary__descriptor);
    const struct health *health = &input->cluster->health;

    summary->serving = health->leader[0];
    summary->recovery_ms = health->recovery_ms;
    summary->now_ms = input->time.wall_us / 1000;
    owned_set(&summary->leader, health->leader);
    owned_set(&summary->listen, input->cluster->settings->beanstalk.listen);
    if (health_why_stopped(health)[0])
        owned_print(
            &add_fault(summary, FINDING_JOBS_STOPPED, "",
                       group_cannot_store(health->group)[0]
                           ? "free some disk space on this host"
                           : "mhactl job on   (on each member that is not connected; it also starts a "
                             "service that has stopped)")
                 ->problem,
            "no jobs run: %s", health_why_stopped(health));
    add_members(summary, input);
    add_room(summary, input);
    add_figures(summary, input);
    if (!add_dead_letters(summary, input->queue))
        add_untaken(summary, input->queue);
    for (size_t i = 0; i < input->queue->board->n_schedules; i++)
        add_schedule(summary, input->queue, input->queue->board->schedules[i]);
    if (input->audit_trouble[0])
        owned_set(
            &add_fault(summary, FINDING_JOBS_AUDIT, "", "free some disk space, or correct the file's owner")
                 ->problem,
            input->audit_trouble);
    return summary;
}
