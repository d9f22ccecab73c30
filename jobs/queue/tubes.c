/* Tubes: they come and go with their use, end their jobs' delays, and serve those who wait on them. */
#include <search.h>
#include <string.h>
#include <sys/param.h>

#include "jobs/queue/internal.h"

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct tube *)a)->name, ((const struct tube *)b)->name);
}

struct tube *tube_find(const struct queue *queue, const char *name)
{
    struct tube **found = tfind(&(struct tube){.name = name}, &queue->tubes_by_name, by_name);

    return found ? *found : NULL;
}

struct tube *tube_new(struct queue *queue, const char *name, uint64_t number)
{
    struct tube *tube = memory_or_exit(calloc(1, sizeof *tube + strlen(name) + 1));

    tube->name = strcpy((char *)(tube + 1), name);
    tube->number = number;
    memory_or_exit(tsearch(tube, &queue->tubes_by_name, by_name));
    TAILQ_INSERT_TAIL(&queue->tubes, tube, entry);
    queue->tube_count++;
    return tube;
}

struct tube *tube_new_for_tasks(void)
{
    struct tube *tube = memory_or_exit(calloc(1, sizeof *tube));

    tube->name = "-";
    return tube;
}

void tube_free(struct queue *queue, struct tube *tube)
{
    heap_remove(&queue->tube_timers, &tube->node);
    if (tube != queue->tasks) {
        tdelete(tube, &queue->tubes_by_name, by_name);
        TAILQ_REMOVE(&queue->tubes, tube, entry);
        queue->tube_count--;
    }
    for (enum job_state state = 0; state < JOB_STATES; state++)
        heap_free(&tube->jobs[state]);
    heap_free(&tube->waiting);
    free(tube);
}

void tube_touch(struct queue *queue, struct tube *tube)
{
    if (!tube->touched)
        STAILQ_INSERT_TAIL(&queue->touched, tube, touched_entry);
    tube->touched = true;
}

static bool is_unused(const struct queue *queue, const struct tube *tube)
{
    return !queue_count(&tube->counts) && !tube->users && !tube->watchers &&
           tube != TAILQ_FIRST(&queue->tubes) && tube != queue->tasks;
}

static void serve_waiting(struct queue *queue, const struct tube *tube)
{
    while (!tube->paused_until_ms && tube->jobs[JOB_READY].count && tube->waiting.count) {
        struct client *client = ((struct watch *)heap_first(&tube->waiting))->client;

        client_stop_waiting(queue, client);
        job_reserve(queue, client_next_job(client), client);
    }
}

void tubes_settle(struct queue *queue)
{
    struct tube *tube;

    while ((tube = STAILQ_FIRST(&queue->touched))) {
        serve_waiting(queue, tube);
        STAILQ_REMOVE_HEAD(&queue->touched, touched_entry);
        tube->touched = false;
        if (is_unused(queue, tube))
            tube_free(queue, tube);
        else
            heap_set(&queue->tube_timers, &tube->node,
                     MIN(heap_first_key(&tube->jobs[JOB_DELAYED]), tube->paused_until_ms ?: QUEUE_NEVER),
                     tube->number);
    }
}

void tubes_expire(struct queue *queue)
{
    while (heap_first_key(&queue->tube_timers) <= queue->wall_ms) {
        struct tube *tube = heap_first(&queue->tube_timers);

        heap_remove(&queue->tube_timers, &tube->node);
        tube_touch(queue, tube);
        if (tube->paused_until_ms <= queue->wall_ms)
            tube->paused_until_ms = tube->pause_s = 0;
        while (heap_first_key(&tube->jobs[JOB_DELAYED]) <= queue->wall_ms)
            job_make_ready(queue, heap_first(&tube->jobs[JOB_DELAYED]));
    }
}
