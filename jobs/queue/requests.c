/* What mhactl asks for. Every member works out the answer, and the one that was asked passes it on. */
#include <inttypes.h>
#include <stdio.h>

#include "jobs/queue/internal.h"

#define UPLOADS_MAX 4
#define UPLOAD_PAUSE_MS 60000 /* between two parts; then it is forgotten */

bool answer_refuse(Mha__JobsReply *answer, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    owned_vprint(&answer->error, format, args);
    va_end(args);
    return false;
}

bool queue_role_may(const char *role, const Mha__JobOrder *order)
{
    return !jobs_verbs[jobs_verb_of(order->verb)].for_admin || strcmp(role, "admin") == 0;
}

bool role_may(const Mha__JobsRequest *request, const Mha__JobOrder *order, Mha__JobsReply *answer)
{
    return queue_role_may(request->role, order) ||
           answer_refuse(answer, "a %s job needs the admin role; run the command as root on a database host",
                         order->verb);
}

/* ---- new jobs ---- */

void uploads_expire(struct queue *queue)
{
    for (size_t i = queue->board->n_uploads; i-- > 0;)
        if (queue->board->uploads[i]->until_ms <= queue->steady_ms)
            owned_free(OWNED_REMOVE(queue->board, uploads, i));
}

/* The caller's from now on; NULL: there is none. */
static Mha__JobUpload *take_upload(struct queue *queue, uint64_t id)
{
    for (size_t i = 0; i < queue->board->n_uploads; i++)
        if (queue->board->uploads[i]->id == id)
            return OWNED_REMOVE(queue->board, uploads, i);
    return NULL;
}

static bool check_orders(const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    for (size_t i = 0; i < request->n_orders; i++)
        if (!order_check(request->orders[i], request, answer)) {
            answer->item = (uint32_t)i + 1;
            return false;
        }
    return true;
}

static bool extend_upload(Mha__JobUpload *upload, const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    size_t count = upload->n_orders + request->n_orders;

    if (request->part != upload->parts++)
        return answer_refuse(answer,
                             "nothing was enqueued: the file's earlier parts have expired; try again");
    upload->orders = memory_or_exit(reallocarray(upload->orders, count + 1, sizeof *upload->orders));
    for (size_t i = 0; i < request->n_orders; i++) {
        upload->orders[upload->n_orders++] = owned_copy(request->orders[i]);
        upload->bytes += mha__job_order__get_packed_size(request->orders[i]);
    }
    return (count <= JOBS_UPLOAD_ORDERS_MAX && upload->bytes <= JOBS_UPLOAD_BYTES_MAX) ||
           answer_refuse(answer, "nothing was enqueued: a file can have at most %d jobs and %d MB; split it",
                         JOBS_UPLOAD_ORDERS_MAX, JOBS_UPLOAD_BYTES_MAX >> 20);
}

static void add_jobs(struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    const struct origin origin = {request->by, "", 0, request->hosts, request->n_hosts};
    Mha__JobUpload *upload = take_upload(queue, request->upload) ?: owned_new(&mha__job_upload__descriptor);

    if (!check_orders(request, answer) || !extend_upload(upload, request, answer)) {
        /* and the earlier parts go too */
    } else if (request->last || !request->upload) {
        orders_add(queue, upload->orders, upload->n_orders, &origin, answer);
    } else if (queue->board->n_uploads >= UPLOADS_MAX) {
        answer_refuse(answer, "nothing was enqueued: %d other files are on their way; try again",
                      UPLOADS_MAX);
    } else {
        upload->id = request->upload;
        upload->until_ms = queue->steady_ms + UPLOAD_PAUSE_MS;
        OWNED_ADD(queue->board, uploads, upload);
        return;
    }
    owned_free(upload);
}

/* ---- open jobs ---- */

static void cancel_job(struct queue *queue, struct job *job, const char *by, Mha__JobsReply *answer)
{
    char outcome[256];

    if (job->tube == queue->tasks && job->state == JOB_RESERVED) {
        job->info->cancelling = true;
        owned_print(&answer->message, "job %" PRIu64 " is being stopped on %s", job->id, job->info->host);
        return;
    }
    owned_print(&answer->message, "job %" PRIu64 " is cancelled%s", job->id,
                job->holder ? ", but the worker that has it may still finish it" : "");
    if (queue_verb_of(job) == JOBS_RESTART && job->info->losses)
        owned_print(&answer->message,
                    "%s. It was interrupted on %s, which may still be in maintenance; to end that: "
                    "mhactl maintenance %s off",
                    answer->message, job->info->host, job->info->host);
    snprintf(outcome, sizeof outcome, "%s has cancelled it", by);
    job_cancel(queue, job, outcome);
}

static void retry_job(struct queue *queue, struct job *job, const Mha__JobsRequest *request,
                      Mha__JobsReply *answer)
{
    Mha__JobInfo *info = job->info;

    if (job->state == JOB_READY || job->state == JOB_RESERVED) {
        answer_refuse(answer, "job %" PRIu64 " is %s already", job->id, queue_state_name(job));
        return;
    }
    for (size_t i = info && request->n_hosts ? info->n_hosts_left : 0; i-- > 0;) /* those that have left */
        if (owned_find_text(request->hosts, request->n_hosts, info->hosts_left[i]) == request->n_hosts)
            free(OWNED_REMOVE(info, hosts_left, i));
    if (queue_verb_of(job) == JOBS_RESTART && info->n_hosts_left == 0) {
        owned_print(&answer->message, "job %" PRIu64 " is done: no host is left to restart", job->id);
        job_complete(queue, job);
        return;
    }
    job_revive(queue, job);
    owned_print(&answer->message, "job %" PRIu64 " is ready to run", job->id);
}

static void change_job(struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    struct job *job = job_find(queue, request->id);

    if (!job)
        answer_refuse(answer, "no job %" PRIu64 " is open; see mhactl job list", request->id);
    else if (job->info && !role_may(request, job->info->order, answer))
        return;
    else if (request->action == MHA__JOBS_ACTION__JOBS_CANCEL)
        cancel_job(queue, job, request->by, answer);
    else
        retry_job(queue, job, request, answer);
}

bool queue_orders_comparison(const Mha__JobsRequest *request)
{
    for (size_t i = 0; i < request->n_orders; i++)
        if (jobs_verb_of(request->orders[i]->verb) == JOBS_COMPARE)
            return true;
    return request->schedule && request->schedule->order &&
           jobs_verb_of(request->schedule->order->verb) == JOBS_COMPARE;
}

void request_run(struct queue *queue, const struct session *session, const Mha__JobCommand *command)
{
    const Mha__JobsRequest *request = command->request;
    Mha__JobsReply *answer = owned_new(&mha__jobs_reply__descriptor);

    if (command->step && command->step->kind == MHA__JOB_STEP_KIND__STEP_FIRE)
        schedule_fire(queue, command->step);
    else if (command->step)
        lease_step(queue, command->step);
    else if (queue_orders_comparison(request) && !command->compares)
        answer_refuse(answer, "this host's mha4rdb-jobs does not know the job compare; upgrade all members");
    else if (request->action == MHA__JOBS_ACTION__JOBS_ADD)
        add_jobs(queue, request, answer);
    else if (request->action == MHA__JOBS_ACTION__JOBS_CANCEL ||
             request->action == MHA__JOBS_ACTION__JOBS_RETRY)
        change_job(queue, request, answer);
    else if (request->action == MHA__JOBS_ACTION__JOBS_SET)
        schedule_set(queue, request, answer);
    else if (!jobs_request_only_reads(request))
        schedule_change(queue, request, answer);
    queue->replied(queue->context,
                   &(struct reply){REPLY_ANSWER, session, .ticket = command->job, .answer = answer});
    owned_free(answer);
}
