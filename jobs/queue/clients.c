/* Clients: the tubes that they use and watch, their waits, and the ends of their reservations. */
#include <sys/param.h>

#include "jobs/queue/internal.h"

#define SAFETY_MARGIN_MS 1000

struct client *client_find(const struct session *session, uint32_t number)
{
    return number < session->client_room ? session->clients[number] : NULL;
}

struct client *client_new(struct session *session, uint32_t number, struct tube *used)
{
    struct client *client = memory_or_exit(calloc(1, sizeof *client));

    if (number >= session->client_room) {
        uint32_t room = 2 * number + 1;

        session->clients = memory_or_exit(reallocarray(session->clients, room, sizeof *session->clients));
        while (session->client_room < room)
            session->clients[session->client_room++] = NULL;
    }
    session->clients[number] = client;
    client->session = session;
    client->number = number;
    client->used = used;
    used->users++;
    TAILQ_INIT(&client->watches);
    return client;
}

void client_free(struct queue *queue, struct client *client)
{
    client_stop_waiting(queue, client);
    while (client->reserved.count)
        job_fail(queue, heap_first(&client->reserved), "its worker has disconnected", 0, "failed");
    while (client->watch_count)
        client_ignore(queue, TAILQ_FIRST(&client->watches));
    client->used->users--;
    tube_touch(queue, client->used);
    client->session->clients[client->number] = NULL;
    heap_free(&client->reserved);
    free(client);
}

void client_reply(struct queue *queue, const struct client *client, struct reply reply)
{
    reply.session = client->session;
    reply.client = client;
    queue->replied(queue->context, &reply);
}

void client_use(struct queue *queue, struct client *client, struct tube *tube)
{
    client->used->users--;
    tube_touch(queue, client->used);
    client->used = tube;
    tube->users++;
}

struct watch *client_find_watch(const struct client *client, const struct tube *tube)
{
    struct watch *watch = TAILQ_FIRST(&client->watches);

    while (watch && watch->tube != tube)
        watch = TAILQ_NEXT(watch, entry);
    return watch;
}

void client_watch(struct client *client, struct tube *tube)
{
    struct watch *watch = memory_or_exit(malloc(sizeof *watch));

    *watch = (struct watch){.tube = tube, .client = client};
    TAILQ_INSERT_TAIL(&client->watches, watch, entry);
    client->watch_count++;
    client->session->watch_count++;
    tube->watchers++;
}

void client_ignore(struct queue *queue, struct watch *watch)
{
    TAILQ_REMOVE(&watch->client->watches, watch, entry);
    watch->client->watch_count--;
    watch->client->session->watch_count--;
    watch->tube->watchers--;
    tube_touch(queue, watch->tube);
    free(watch);
}

struct job *client_next_job(const struct client *client)
{
    struct job *best = NULL;

    for (struct watch *watch = TAILQ_FIRST(&client->watches); watch; watch = TAILQ_NEXT(watch, entry)) {
        struct job *job = watch->tube->paused_until_ms ? NULL : heap_first(&watch->tube->jobs[JOB_READY]);

        if (job && (!best || job->priority < best->priority ||
                    (job->priority == best->priority && job->id < best->id)))
            best = job;
    }
    return best;
}

static uint64_t margin_begins_ms(const struct client *client)
{
    uint64_t deadline_ms = heap_first_key(&client->reserved);

    return deadline_ms == QUEUE_NEVER ? QUEUE_NEVER : deadline_ms - MIN(deadline_ms, SAFETY_MARGIN_MS);
}

bool client_deadline_is_soon(const struct queue *queue, const struct client *client)
{
    return margin_begins_ms(client) <= queue->steady_ms;
}

void client_set_timer(struct queue *queue, struct client *client)
{
    uint64_t at_ms = client->wait_order ? MIN(client->wait_until_ms, margin_begins_ms(client))
                                        : heap_first_key(&client->reserved);

    heap_set(&queue->client_timers, &client->node, at_ms,
             client->session->number * QUEUE_CLIENTS_MAX + client->number);
}

void client_wait(struct queue *queue, struct client *client, uint64_t order, uint64_t until_ms)
{
    client->wait_order = order;
    client->wait_until_ms = until_ms;
    for (struct watch *watch = TAILQ_FIRST(&client->watches); watch; watch = TAILQ_NEXT(watch, entry))
        heap_set(&watch->tube->waiting, &watch->node, order ?: HEAP_NO_KEY, order);
    client_set_timer(queue, client);
}

void client_stop_waiting(struct queue *queue, struct client *client)
{
    client_wait(queue, client, 0, 0);
}

void clients_expire(struct queue *queue)
{
    while (heap_first_key(&queue->client_timers) <= queue->steady_ms) {
        struct client *client = heap_first(&queue->client_timers);

        if (client->wait_order) {
            bool soon = client_deadline_is_soon(queue, client);

            client_stop_waiting(queue, client);
            client_reply(queue, client, (struct reply){.kind = soon ? REPLY_DEADLINE_SOON : REPLY_TIMED_OUT});
        } else {
            struct job *job = heap_first(&client->reserved);

            job->timeouts++;
            queue->timeouts++;
            job_fail(queue, job, "its worker has run out of time", 0, "failed");
        }
    }
}
