#include "jobs/desk/views.h"

#include <inttypes.h>
#include <sys/param.h>

#include "jobs/queue/owned.h"

static void drop_payload(Mha__JobOrder *order)
{
    free(order->payload.data);
    order->payload = (ProtobufCBinaryData){0};
}

static Mha__JobInfo *describe_job(const struct queue *queue, const struct runner_facts *facts,
                                  const struct job *job)
{
    Mha__JobInfo *info = queue_describe(queue, job);
    char text[128];

    if (job->tube == queue->tasks && job->state == JOB_READY) {
        runner_explain(queue, job, facts, text, sizeof text);
        owned_set(&info->waiting_for, text);
    }
    return info;
}

/* ---- results ---- */

/* The lists of results are numbered from 0. false: there is no such list. */
static bool results_at(const struct queue *queue, size_t list, Mha__JobInfo ***results, size_t *count)
{
    const Mha__JobBoard *board = queue->board;
    const Mha__Schedule *schedule = list < board->n_schedules ? board->schedules[list] : NULL;

    *results = schedule                     ? schedule->results
               : list == board->n_schedules ? board->results
                                            : board->worker_results;
    *count = schedule                     ? schedule->n_results
             : list == board->n_schedules ? board->n_results
                                          : board->n_worker_results;
    return list < board->n_schedules + 2;
}

/* A job that was retried has several. NULL: none is kept. */
static const Mha__JobInfo *last_result(const struct queue *queue, uint64_t id)
{
    const Mha__JobInfo *last = NULL;
    Mha__JobInfo **results;
    size_t count;

    for (size_t list = 0; id && results_at(queue, list, &results, &count); list++)
        for (size_t i = 0; i < count; i++)
            if (results[i]->id == id && (!last || results[i]->number > last->number))
                last = results[i];
    return last;
}

/* ---- lists ---- */

/* The lowest ids that have been offered. */
struct page {
    uint64_t ids[2 * (JOBS_LIST_MAX + 1)];
    size_t count, wanted;
    uint64_t highest;
};

static int by_id(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

static void trim_page(struct page *page)
{
    qsort(page->ids, page->count, sizeof *page->ids, by_id);
    if (page->count >= page->wanted)
        page->highest = page->ids[(page->count = page->wanted) - 1];
}

static void offer_to_page(struct page *page, const Mha__JobsRequest *request, uint64_t id, const char *tube)
{
    if (id <= request->id || id > page->highest || (request->tube[0] && strcmp(request->tube, tube) != 0))
        return;
    page->ids[page->count++] = id;
    if (page->count == sizeof page->ids / sizeof *page->ids)
        trim_page(page);
}

static void find_open(const struct queue *queue, const Mha__JobsRequest *request, struct page *page)
{
    for (uint64_t i = 0; i < queue->bucket_count; i++)
        for (const struct job *job = queue->buckets[i]; job; job = job->next)
            if (!request->state[0] || strcmp(request->state, queue_state_name(job)) == 0)
                offer_to_page(page, request, job->id, job->tube->name);
}

static void find_closed(const struct queue *queue, const Mha__JobsRequest *request, struct page *page)
{
    Mha__JobInfo **results;
    size_t count;

    for (size_t list = 0; results_at(queue, list, &results, &count); list++)
        for (size_t i = 0; i < count; i++)
            if (!queue_job(queue, results[i]->id) && last_result(queue, results[i]->id) == results[i] &&
                (strcmp(request->state, "closed") == 0 || strcmp(request->state, results[i]->state) == 0))
                offer_to_page(page, request, results[i]->id,
                              results[i]->order->verb[0] ? "-" : results[i]->order->tube);
}

static void list_jobs(const struct queue *queue, const struct runner_facts *facts,
                      const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    static const char *const states[] = {"closed", "done",    "cancelled", "",       "waiting",
                                         "ready",  "running", "failed",    "unclear"};
    const size_t state_count = sizeof states / sizeof *states, closed_count = 3;
    size_t state = owned_find_text((char *const *)states, state_count, request->state);
    struct page page = {.wanted = MIN(request->limit ?: JOBS_LIST_MAX, JOBS_LIST_MAX) + 1,
                        .highest = UINT64_MAX};

    if (state == state_count) {
        owned_print(&answer->error,
                    "\"%.100s\" is not a state; choose waiting, ready, running, failed, unclear, done, "
                    "cancelled or closed",
                    request->state);
        return;
    }
    (state < closed_count ? find_closed : find_open)(queue, request, &page);
    trim_page(&page);
    answer->more = page.count == page.wanted;
    for (size_t i = 0; i < page.count - answer->more; i++) {
        const struct job *job = queue_job(queue, page.ids[i]);
        Mha__JobInfo *info =
            job ? describe_job(queue, facts, job) : owned_copy(last_result(queue, page.ids[i]));

        owned_set(&info->output, "");
        OWNED_ADD(answer, jobs, info);
    }
}

void view_jobs(const struct queue *queue, const struct runner_facts *facts, const Mha__JobsRequest *request,
               Mha__JobsReply *answer)
{
    const struct job *job = queue_job(queue, request->id);
    const Mha__JobInfo *result = last_result(queue, request->id);

    if (request->action == MHA__JOBS_ACTION__JOBS_LIST) {
        list_jobs(queue, facts, request, answer);
    } else if (job) {
        OWNED_ADD(answer, jobs, describe_job(queue, facts, job));
        answer->jobs[0]->order->payload =
            (ProtobufCBinaryData){job->size, memcpy(owned_array(job->size, 1), job->body, job->size)};
    } else if (result) {
        OWNED_ADD(answer, jobs, owned_copy(result));
    } else if (request->id && request->id <= queue->last_job) {
        owned_print(&answer->error,
                    "job %" PRIu64 " is closed, and its result is not kept; if mhactl has added it, see "
                    "audit.jsonl in the queue's data_dir",
                    request->id);
    } else {
        owned_print(&answer->error, "there is no job %" PRIu64 "; see mhactl job list", request->id);
    }
}

void view_schedules(const struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    for (size_t i = 0; i < queue->board->n_schedules; i++) {
        Mha__Schedule schedule = *queue->board->schedules[i];

        if (!request->name[0]) {
            schedule.n_results = schedule.n_drops = 0;
            OWNED_ADD(answer, schedules, owned_copy(&schedule));
            drop_payload(answer->schedules[i]->order);
        } else if (strcmp(request->name, schedule.name) == 0) {
            OWNED_ADD(answer, schedules, owned_copy(&schedule));
        }
    }
    if (request->name[0] && answer->n_schedules == 0)
        owned_print(&answer->error, "there is no schedule \"%.100s\"; see mhactl schedule list",
                    request->name);
}

/* ---- roles ---- */

/* Whoever may order a job may read it. An observer may order none. */
static bool may_read(const char *role, const Mha__JobOrder *order)
{
    return strcmp(role, "observer") != 0 && queue_role_may(role, order);
}

static void hide_in_order(Mha__JobOrder *order)
{
    drop_payload(order);
    while (order->n_args > 1)
        free(OWNED_REMOVE(order, args, 1));
}

static void hide_in_jobs(const char *role, Mha__JobInfo **jobs, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!may_read(role, jobs[i]->order)) {
            hide_in_order(jobs[i]->order);
            owned_set(&jobs[i]->output, "");
        }
}

void view_hide_secrets(const char *role, Mha__JobsReply *answer)
{
    hide_in_jobs(role, answer->jobs, answer->n_jobs);
    for (size_t i = 0; i < answer->n_schedules; i++) {
        if (!may_read(role, answer->schedules[i]->order))
            hide_in_order(answer->schedules[i]->order);
        hide_in_jobs(role, answer->schedules[i]->results, answer->schedules[i]->n_results);
    }
}
