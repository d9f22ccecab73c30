#include "jobs/desk/desk.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/cron.h"
#include "common/group/unapplied.h"
#include "common/net/control.h"
#include "common/status/no_database.h"
#include "jobs/desk/audit.h"
#include "jobs/desk/summary.h"
#include "jobs/desk/views.h"
#include "jobs/outbox.h"
#include "jobs/queue/aside.h"
#include "jobs/queue/owned.h"
#include "jobs/run/calendar.h"

#define UNAWAITED_TICKET (DESK_FIRST_TICKET + CONTROL_SHARED_CLIENTS_MAX)

struct desk {
    struct jobs_cluster *cluster;
    struct member *member;
    struct event *work;
    struct control *control;
    struct control_request *waiting[CONTROL_SHARED_CLIENTS_MAX]; /* by ticket */
    struct {
        struct control_request *asker;
        Mha__JobsRequest *request;
    } parked[CONTROL_SHARED_CLIENTS_MAX]; /* while the time is uncertain */
    unsigned parked_count;
    struct audit_file audit;
    struct summary_search search;
};

/* By the queue's clock, or by this host's while that is not known. */
static struct member_time current_time(const struct desk *desk)
{
    return (struct member_time){clock_now_us(),
                                member_agreement(desk->member)->at.wall_us ?: clock_wall_us()};
}

static void preview_entry(void *context, const void *data, size_t size)
{
    queue_preview(context, data, size);
}

/* A member that has had no leader since its start has not applied its log, and may be the last with the schedules.
 * NULL: the queue has them. */
static struct queue *preview_schedules(const struct desk *desk)
{
    const struct health *health = &desk->cluster->health;
    struct queue *preview;

    if (health->recovery_ms || health->leader[0])
        return NULL;
    preview = queue_new_preview(member_queue(desk->member));
    preview->last_job = member_queue(desk->member)->last_job;
    group_visit_unapplied(desk->cluster->group, preview_entry, preview);
    return preview;
}

static void read_state(struct desk *desk, const struct runner_facts *facts, const Mha__JobsRequest *request,
                       Mha__JobsReply *answer)
{
    struct queue *preview =
        request->action == MHA__JOBS_ACTION__JOBS_SCHEDULES ? preview_schedules(desk) : NULL;
    const struct queue *queue = preview ?: member_queue(desk->member);
    const struct summary_input input = {queue,         desk->member,        desk->cluster,
                                        &desk->search, desk->audit.trouble, current_time(desk)};
    const struct health *health = &desk->cluster->health;
    const char *stopped = health_why_stopped(health);

    if (request->action == MHA__JOBS_ACTION__JOBS_SUMMARY)
        answer->summary = summary_make(&input);
    else if (!health->recovery_ms && !health->leader[0] && !queue->last_job && !queue->board->n_schedules)
        owned_print(&answer->error, "the queue is not ready: %s", stopped[0] ? stopped : "it is starting");
    else if (request->action == MHA__JOBS_ACTION__JOBS_SCHEDULES)
        view_schedules(queue, request, answer);
    else
        view_jobs(queue, facts, request, answer);
    for (size_t i = 0; i < answer->n_schedules; i++)
        summary_judge_schedule(queue, input.time.wall_us / 1000, answer->schedules[i]);
    if (!health->leader[0])
        owned_set(&answer->warning,
                  "this host is not in touch with a leader of the queue, so this may be out of date");
    view_hide_secrets(request->role, answer);
    queue_free(preview);
}

/* A change of the queue's leader is only a pause, and no reason to move the address. */
static void answer_probe(const struct desk *desk, unsigned port, Mha__JobsReply *answer)
{
    const struct health *health = &desk->cluster->health;
    const struct jobs_settings *settings = desk->cluster->settings;

    if (desk->cluster->stopping)
        owned_set(&answer->error, "it is being stopped");
    else if (!health->own.port_open)
        owned_set(&answer->error, "its port for applications is closed; run: mhactl job on --allow NETWORKS");
    else if (settings->beanstalk.port != port)
        owned_print(&answer->error,
                    "it listens on port %u, but agent.conf names port %u; correct one of them",
                    settings->beanstalk.port, port);
    else
        owned_set(&answer->error, health_why_stopped(health)[0] || health->recovery_ms
                                      ? health_why_stopped(health)
                                      : "it is starting");
}

static enum error_code check_verb(const struct desk *desk, const Mha__JobOrder *order, struct error *err)
{
    enum jobs_verb verb = order ? jobs_verb_of(order->verb) : JOBS_VERBS;

    if (verb < JOBS_VERBS && jobs_verbs[verb].needs_database && desk->cluster->settings->no_database)
        return error_set(err, ERR_REFUSED, NO_DATABASE ", so it has no job \"%s\"", order->verb);
    return ERR_OK;
}

static enum error_code find_next_instant(const struct desk *desk, Mha__JobsRequest *request,
                                         struct error *err)
{
    const Mha__Schedule *schedule = request->action == MHA__JOBS_ACTION__JOBS_SET ? request->schedule
                                    : request->action == MHA__JOBS_ACTION__JOBS_RESUME
                                        ? queue_schedule(member_queue(desk->member), request->name)
                                        : NULL;

    request->next_ms = 0;
    if (!schedule)
        return ERR_OK;
    if (!member_agreement(desk->member)->at.wall_us)
        return error_set(err, ERR_BUSY,
                         "nothing was changed, as this host has not yet compared its clock with another "
                         "member's; try again");
    return calendar_next(schedule->cron, schedule->zone, current_time(desk).wall_us / 1000, &request->next_ms,
                         err);
}

/* Times that an earlier release has stored may be set again. */
static enum error_code check_times(const struct desk *desk, const Mha__JobsRequest *request,
                                   struct error *err)
{
    const Mha__Schedule *given = request->action == MHA__JOBS_ACTION__JOBS_SET ? request->schedule : NULL;
    const Mha__Schedule *stored = given ? queue_schedule(member_queue(desk->member), given->name) : NULL;

    return !given || (stored && strcmp(stored->cron, given->cron) == 0) ? ERR_OK
                                                                        : cron_check(given->cron, err);
}

static void cancel_run(struct desk *desk, const Mha__JobsRequest *cause, uint64_t job)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;

    request.action = MHA__JOBS_ACTION__JOBS_CANCEL;
    request.id = job;
    request.by = cause->by;
    request.role = cause->role;
    command.request = &request;
    command.job = UNAWAITED_TICKET;
    member_submit(desk->member, &command);
}

/* A schedule's runs that have not begun go with it, and the answer names what is left. This is not the state machine's
 * work, since all releases must compute the same there. */
static void settle_runs(struct desk *desk, const Mha__JobsRequest *request, struct control_request *asker)
{
    const struct queue *queue = member_queue(desk->member);
    const Mha__Schedule *schedule = queue_schedule(queue, request->name);
    bool removes = request->action == MHA__JOBS_ACTION__JOBS_REMOVE;
    const struct job *task;
    char note[1024] = "";

    if (!schedule || (!removes && request->action != MHA__JOBS_ACTION__JOBS_PAUSE))
        return;
    removes = removes && queue_role_may(request->role, schedule->order);
    for (enum job_state state = 0; state < JOB_STATES; state++)
        for (uint32_t i = 0; (task = queue_task_at(queue, state, i)); i++) {
            bool waits = state == JOB_READY || state == JOB_DELAYED;
            bool half_done = queue_verb_of(task) == JOBS_RESTART && task->reserves;

            if (strcmp(task->info->schedule, schedule->name) != 0)
                continue;
            if (removes && waits && !half_done && queue_role_may(request->role, task->info->order)) {
                cancel_run(desk, request, task->id);
                text_append(note, sizeof note, "; its job %" PRIu64 " is cancelled", task->id);
            } else {
                text_append(note, sizeof note,
                            "; its job %" PRIu64 " is still open (mhactl job cancel %" PRIu64 " ends it)",
                            task->id, task->id);
            }
        }
    control_request_set_note(asker, note);
}

static enum error_code check_room(const struct desk *desk, const Mha__JobsRequest *request, struct error *err)
{
    struct budget budget = member_budget(desk->member, clock_now_us());
    uint64_t bytes =
        budget.bytes + mha__jobs_request__get_packed_size(request) + request->n_orders * QUEUE_ORDER_BYTES;
    bool for_workers = false;
    struct summary_room room;

    for (size_t i = 0; i < request->n_orders; i++)
        for_workers |= !request->orders[i]->verb[0];
    if ((request->action != MHA__JOBS_ACTION__JOBS_ADD && request->action != MHA__JOBS_ACTION__JOBS_SET) ||
        bytes < (for_workers ? budget.bytes_max : budget.operators_bytes_max))
        return ERR_OK;
    summary_explain_room(desk->cluster, &budget, &room);
    return error_set(err, ERR_BUSY, "nothing was %s: %s; %s", request->n_orders ? "enqueued" : "changed",
                     room.problem, room.remedy);
}

static enum error_code submit_request(struct desk *desk, const struct runner_facts *facts,
                                      Mha__JobsRequest request, struct control_request *asker,
                                      struct error *err)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;
    size_t place = 0;

    while (place < CONTROL_SHARED_CLIENTS_MAX && desk->waiting[place])
        place++;
    request.hosts = facts->hosts;
    request.n_hosts = facts->host_count;
    command.request = &request;
    command.job = DESK_FIRST_TICKET + place;
    command.compares = queue_orders_comparison(&request);
    if (health_why_stopped(&desk->cluster->health)[0])
        return error_set(err, ERR_BUSY,
                         "nothing was changed, as the queue is not serving: %s; see mhactl status",
                         health_why_stopped(&desk->cluster->health));
    if (place == CONTROL_SHARED_CLIENTS_MAX)
        return error_set(err, ERR_BUSY, "too many requests are under way; try again");
    if (queue_command_is_newer(&command))
        return error_set(err, ERR_NEWER,
                         "this version of mha4rdb-jobs does not know that request; upgrade all members");
    if (command.compares && member_hears_older(desk->member, clock_now_us()))
        return error_set(err, ERR_REFUSED,
                         "a member's mha4rdb-jobs does not know the job compare; upgrade all members");
    for (size_t i = 0; i < request.n_orders; i++)
        TRY(check_verb(desk, request.orders[i], err));
    TRY(check_verb(desk, request.schedule ? request.schedule->order : NULL, err));
    TRY(check_room(desk, &request, err));
    TRY(check_times(desk, &request, err));
    TRY(find_next_instant(desk, &request, err));
    if (mha__job_command__get_packed_size(&command) > RAFT_ENTRY_BYTES_MAX - 2 * OUTBOX_SPARE_BYTES)
        return error_set(err, ERR_INVALID, "the request is too large; a payload can have at most %d bytes",
                         JOBS_PAYLOAD_BYTES_MAX);
    desk->waiting[place] = asker;
    settle_runs(desk, &request, asker);
    member_submit(desk->member, &command);
    return ERR_OK;
}

/* Takes `request`; NULL: it cannot be read. */
static void serve_request(struct desk *desk, struct control_request *asker, Mha__JobsRequest *request)
{
    Mha__JobsReply *answer = owned_new(&mha__jobs_reply__descriptor);
    struct error err = {.text = "the request cannot be read; is the agent the same version?"};
    struct runner_facts facts;

    jobs_cluster_facts(desk->cluster, &facts);
    if (request && request->probe_port)
        answer_probe(desk, request->probe_port, answer);
    else if (request && jobs_request_only_reads(request))
        read_state(desk, &facts, request, answer);
    else if (!request || submit_request(desk, &facts, *request, asker, &err) != ERR_OK)
        owned_set(&answer->error, err.text);
    else
        asker = NULL;
    answer->answered = true;
    if (asker)
        control_reply_message(asker, &answer->base);
    owned_free(answer);
    owned_free(request);
}

static void serve_parked(struct desk *desk)
{
    for (unsigned i = 0; i < desk->parked_count; i++)
        serve_request(desk, desk->parked[i].asker, desk->parked[i].request);
    desk->parked_count = 0;
}

void desk_step(struct desk *desk)
{
    if (!member_agreement(desk->member)->jumped_us || desk->parked_count == CONTROL_SHARED_CLIENTS_MAX)
        serve_parked(desk);
}

static void on_request(void *context, struct control_request *asker, const uint8_t *data, size_t size)
{
    struct desk *desk = context;
    Mha__JobsRequest *request = mha__jobs_request__unpack(NULL, size, data);

    control_request_reveal(asker);        /* to the agent, which knows who asks */
    if (request && request->probe_port) { /* it needs no clock */
        serve_request(desk, asker, request);
        return;
    }
    desk->parked[desk->parked_count].asker = asker;
    desk->parked[desk->parked_count++].request = request;
    member_read_clock(desk->member, (struct member_time){clock_now_us(), clock_wall_us()});
    desk_step(desk);
    event_active(desk->work, EV_TIMEOUT, 0);
}

static void finish_request(struct desk *desk, size_t place, Mha__JobsReply answer)
{
    struct control_request *asker = desk->waiting[place];
    char message[SPRINTF_BYTES];

    if (!asker)
        return;
    desk->waiting[place] = NULL;
    answer.answered = true;
    if (answer.message[0])
        answer.message = text_print(message, "%s%s", answer.message, control_request_note(asker));
    control_reply_message(asker, &answer.base);
}

void desk_replied(struct desk *desk, const struct reply *reply)
{
    if (reply->kind == REPLY_RESULT)
        audit_file_add(&desk->audit, reply->result, group_room(desk->cluster->group));
    else if (reply->ticket != UNAWAITED_TICKET)
        finish_request(desk, reply->ticket - DESK_FIRST_TICKET, *reply->answer);
}

void desk_session_lost(struct desk *desk, const char *why)
{
    Mha__JobsReply answer = MHA__JOBS_REPLY__INIT;
    char text[256];

    snprintf(text, sizeof text, "%s, and the command may have been carried out or not; see mhactl job list",
             why);
    answer.error = text;
    for (size_t place = 0; place < CONTROL_SHARED_CLIENTS_MAX; place++)
        finish_request(desk, place, answer);
}

enum error_code desk_open(struct event_base *base, struct jobs_cluster *cluster, struct member *member,
                          struct event *work, struct desk **out, struct error *err)
{
    struct desk *desk = memory_or_exit(calloc(1, sizeof *desk));
    enum error_code code;

    desk->cluster = cluster;
    desk->member = member;
    desk->work = work;
    audit_file_open(&desk->audit, cluster->settings->data_dir);
    code = control_new_shared(base, cluster->settings->socket, on_request, desk, &desk->control, err);
    if (code != ERR_OK) {
        free(desk);
        return code;
    }
    *out = desk;
    return ERR_OK;
}

void desk_close(struct desk *desk)
{
    if (!desk)
        return;
    serve_parked(desk);
    desk_session_lost(desk, "mha4rdb-jobs is being stopped");
    control_free(desk->control);
    free(desk);
}
