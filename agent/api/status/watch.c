#include "agent/api/status/watch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "agent/api/api.h"
#include "agent/api/requester.h"
#include "common/base/clock.h"
#include "common/base/loop.h"

/* A lease is given for about an election time, and renewed with each heartbeat: whoever hears of its end this
 * often knows one that lies ahead. */
#define TICKS_PER_ELECTION 4
#define TICK_US_MAX 1000000u

struct watcher {
    TAILQ_ENTRY(watcher) entry;
    struct control_request *request;
    uint64_t after;
};
TAILQ_HEAD(watcher_list, watcher);

/* What changes where clients are sent to; without padding, to be compared as a whole. */
struct situation {
    uint64_t applied_index, term, leader, epoch, flags;
};

struct watch {
    struct agent *agent;
    struct event *tick; /* while somebody waits */
    struct watcher_list watchers;
    struct situation situation;
    uint64_t number;   /* of the newest snapshot */
    uint8_t *snapshot; /* a packed ControlReply; NULL: none */
    size_t size;
    uint64_t made_us, made_number;
};

static struct situation current_situation(const struct agent *agent)
{
    const struct policy_input *input = &agent->step.input;
    const Mha__DbObservation *db = input->db;
    struct situation now = {.applied_index = agent->applied_index,
                            .term = agent->raft.term,
                            .leader = agent->raft.leader,
                            .epoch = agent->step.leased_epoch,
                            .flags = agent->step.stopping | (input->vip && input->vip->held) << 1};

    for (unsigned i = 1; i < agent->address_count; i++)
        now.flags |= (uint64_t)agent->addresses[i].state.held << (32 + i);
    if (db)
        now.flags |= (uint64_t)(db->open << 2 | db->receiving << 3 | db->applying << 4 | 1 << 5) |
                     (uint64_t)db->state << 8;
    return now;
}

/* false: no memory. */
static bool make_snapshot(struct watch *watch)
{
    uint64_t now_us = clock_now_us();
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    uint8_t *bytes;

    if (watch->snapshot && watch->made_number == watch->number && now_us - watch->made_us < WATCH_FRESH_US)
        return true;
    reply.status = api_status_make(watch->agent, 0);
    if (!reply.status)
        return false;
    reply.status->snapshot = watch->number;
    watch->size = mha__control_reply__get_packed_size(&reply);
    bytes = realloc(watch->snapshot, watch->size);
    if (bytes) {
        mha__control_reply__pack(&reply, bytes);
        watch->snapshot = bytes;
        watch->made_us = now_us;
        watch->made_number = watch->number;
    }
    api_status_free(reply.status);
    return bytes != NULL;
}

void watch_answer(struct watch *watch, struct control_request *request)
{
    if (make_snapshot(watch))
        control_reply_packed(request, &mha__control_reply__descriptor, watch->snapshot, watch->size);
    else
        requester_reply_text(watch->agent, &(struct requester){.request = request},
                             "the agent is out of memory", "");
}

static void answer_watchers(struct watch *watch)
{
    struct watcher *watcher, *next;

    for (watcher = TAILQ_FIRST(&watch->watchers); watcher; watcher = next) {
        next = TAILQ_NEXT(watcher, entry);
        if (watcher->after == watch->number)
            continue;
        TAILQ_REMOVE(&watch->watchers, watcher, entry);
        watch_answer(watch, watcher->request);
        free(watcher);
    }
}

static void wait_for_tick(struct watch *watch)
{
    uint64_t interval_us = watch->agent->settings->group.election_us / TICKS_PER_ELECTION;

    if (!evtimer_pending(watch->tick, NULL))
        loop_add_after(watch->tick, interval_us < TICK_US_MAX ? interval_us : TICK_US_MAX);
}

static void on_tick(evutil_socket_t fd, short what, void *context)
{
    struct watch *watch = context;

    (void)fd;
    (void)what;
    watch->number++;
    answer_watchers(watch);
}

void watch_step(struct watch *watch)
{
    struct situation now = current_situation(watch->agent);

    if (memcmp(&now, &watch->situation, sizeof now) == 0)
        return;
    watch->situation = now;
    watch->number++;
    answer_watchers(watch);
}

void watch_ask(struct watch *watch, struct control_request *request, const Mha__WatchRequest *asked)
{
    struct watcher *watcher = asked->after == watch->number ? calloc(1, sizeof *watcher) : NULL;

    if (!watcher) {
        watch_answer(watch, request);
        return;
    }
    watcher->request = request;
    watcher->after = asked->after;
    TAILQ_INSERT_TAIL(&watch->watchers, watcher, entry);
    wait_for_tick(watch);
}

struct watch *watch_new(struct agent *agent)
{
    struct watch *watch = calloc(1, sizeof *watch);

    if (!watch)
        return NULL;
    watch->agent = agent;
    watch->number = clock_now_us(); /* grows over a restart, too: a watcher's old number is none of ours */
    TAILQ_INIT(&watch->watchers);
    watch->tick = evtimer_new(agent->base, on_tick, watch);
    if (!watch->tick) {
        free(watch);
        return NULL;
    }
    return watch;
}

void watch_free(struct watch *watch)
{
    struct watcher *watcher;

    if (!watch)
        return;
    while ((watcher = TAILQ_FIRST(&watch->watchers))) {
        TAILQ_REMOVE(&watch->watchers, watcher, entry);
        requester_reply_text(watch->agent, &(struct requester){.request = watcher->request},
                             "the agent is being stopped", "");
        free(watcher);
    }
    event_free(watch->tick);
    free(watch->snapshot);
    free(watch);
}
