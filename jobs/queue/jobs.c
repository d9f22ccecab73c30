/* Jobs: found by their ids, and each in the one heap that its state names. */
#include <search.h>
#include <string.h>

#include "jobs/queue/internal.h"

#define URGENT_BELOW 1024
#define BUCKETS_MIN 1024

/* Ids are consecutive, so their low bits spread evenly. */
static struct job **bucket_of(const struct queue *queue, uint64_t id)
{
    return &queue->buckets[id & (queue->bucket_count - 1)];
}

static void index_job(struct queue *queue, struct job *job)
{
    job->next = *bucket_of(queue, job->id);
    *bucket_of(queue, job->id) = job;
}

void jobs_make_room(struct queue *queue, uint64_t count)
{
    struct job **old = queue->buckets;
    uint64_t old_count = queue->bucket_count;

    if (old && count <= old_count && (count >= old_count / 8 || old_count == BUCKETS_MIN))
        return;
    for (queue->bucket_count = BUCKETS_MIN; queue->bucket_count < count;)
        queue->bucket_count *= 2;
    queue->buckets = memory_or_exit(calloc(queue->bucket_count, sizeof *queue->buckets));
    for (uint64_t i = 0; old && i < old_count; i++)
        for (struct job *job = old[i], *next; job; job = next) {
            next = job->next;
            index_job(queue, job);
        }
    free(old);
}

struct job *job_find(const struct queue *queue, uint64_t id)
{
    struct job *job = *bucket_of(queue, id);

    while (job && job->id != id)
        job = job->next;
    return job;
}

struct job *job_new(struct queue *queue, uint64_t id, struct tube *tube, const void *body, uint32_t size)
{
    struct job *job = memory_or_exit(malloc(sizeof *job + size));

    *job = (struct job){.id = id, .tube = tube, .size = size};
    if (size)
        memcpy(job->body, body, size);
    if (++queue->job_count > queue->bucket_count)
        jobs_make_room(queue, queue->job_count);
    index_job(queue, job);
    queue->body_bytes += size;
    return job;
}

const struct job *queue_job(const struct queue *queue, uint64_t id)
{
    return job_find(queue, id);
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const Mha__JobInfo *)a)->order->key, ((const Mha__JobInfo *)b)->order->key);
}

struct job *job_find_key(const struct queue *queue, const char *key)
{
    Mha__JobInfo wanted = {.order = &(Mha__JobOrder){.key = (char *)key}};
    Mha__JobInfo **found = tfind(&wanted, &queue->jobs_by_key, by_key);

    return found ? job_find(queue, (*found)->id) : NULL;
}

void job_set_info(struct queue *queue, struct job *job, Mha__JobInfo *info)
{
    job->info = info;
    info->id = job->id;
    queue->body_bytes += job_info_bytes(info->order);
    if (info->order->key[0])
        memory_or_exit(tsearch(info, &queue->jobs_by_key, by_key));
}

static void release_memory(struct queue *queue, struct job *job)
{
    if (job->info) {
        tdelete(job->info, &queue->jobs_by_key, by_key);
        owned_free(job->info);
    }
    free(job);
}

void jobs_free(struct queue *queue)
{
    for (uint64_t i = 0; i < queue->bucket_count; i++)
        for (struct job *job = queue->buckets[i], *next; job; job = next) {
            next = job->next;
            release_memory(queue, job);
        }
    free(queue->buckets);
}

static struct heap *heap_of(const struct job *job)
{
    return job->holder ? &job->holder->reserved : &job->tube->jobs[job->state];
}

static void count_job(struct job_counts *counts, const struct job *job, int change)
{
    counts->by_state[job->state] += change;
    if (job->state == JOB_READY && job->key < URGENT_BELOW)
        counts->urgent += change;
}

/* After it has entered (1) or left (-1) its heap. */
static void account_for_job(struct queue *queue, const struct job *job, int change)
{
    if (job->tube != queue->tasks)
        count_job(&queue->counts, job, change);
    count_job(&job->tube->counts, job, change);
    tube_touch(queue, job->tube);
    if (job->holder)
        client_set_timer(queue, job->holder);
}

static void leave_heap(struct queue *queue, struct job *job)
{
    if (!job->node.place)
        return;
    heap_remove(heap_of(job), &job->node);
    account_for_job(queue, job, -1);
}

void job_move(struct queue *queue, struct job *job, enum job_state state, uint64_t key, struct client *holder)
{
    leave_heap(queue, job);
    job->state = state;
    job->key = key;
    job->holder = holder;
    heap_set(heap_of(job), &job->node, key, job->id);
    account_for_job(queue, job, 1);
}

void job_free(struct queue *queue, struct job *job)
{
    struct job **link = bucket_of(queue, job->id);

    leave_heap(queue, job);
    while (*link != job)
        link = &(*link)->next;
    *link = job->next;
    jobs_make_room(queue, --queue->job_count);
    queue->body_bytes -= job->size + (job->info ? job_info_bytes(job->info->order) : 0);
    release_memory(queue, job);
}

void job_make_ready(struct queue *queue, struct job *job)
{
    job_move(queue, job, JOB_READY, job->priority, NULL);
}

void job_enqueue(struct queue *queue, struct job *job)
{
    if (job->delay_s)
        job_move(queue, job, JOB_DELAYED, queue->wall_ms + SECONDS_TO_MS(job->delay_s), NULL);
    else
        job_make_ready(queue, job);
}

void job_hold(struct queue *queue, struct job *job, struct client *holder)
{
    job_move(queue, job, JOB_RESERVED, queue->steady_ms + SECONDS_TO_MS(job->ttr_s), holder);
}

void job_reserve(struct queue *queue, struct job *job, struct client *holder)
{
    job_begin_try(queue, job);
    job_hold(queue, job, holder);
    client_reply(queue, holder, (struct reply){REPLY_RESERVED, .job = job});
}
