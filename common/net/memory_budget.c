#include "common/net/memory_budget.h"

#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/loop.h"

#define RECHECK_US 5000

TAILQ_HEAD(slot_list, budget_slot);

struct memory_budget {
    const struct budget_rules *rules;
    struct event *turn;
    struct slot_list line, holders; /* the oldest first */
    unsigned counts[BUDGET_STAYS + 1];
    unsigned longest_queue; /* since it was last empty */
    unsigned stalled;       /* so many were evicted for that since then */
    size_t bytes;
};

static void schedule_recheck(struct memory_budget *budget, unsigned us)
{
    if (memory_budget_is_wanted(budget))
        loop_add_after(budget->turn, us);
}

static bool has_space(const struct memory_budget *budget)
{
    return budget->bytes + BUDGET_HANDSHAKE_BYTES <= budget->rules->bytes;
}

static void release_slot(struct memory_budget *budget, struct budget_slot *slot)
{
    if (slot->use == BUDGET_NONE)
        return;
    TAILQ_REMOVE(slot->use == BUDGET_WAITS ? &budget->line : &budget->holders, slot, entry);
    budget->counts[slot->use]--;
    budget->bytes -= slot->bytes;
    slot->use = BUDGET_NONE;
    slot->bytes = 0;
    if (!memory_budget_is_wanted(budget)) {
        budget->longest_queue = 0;
        budget->stalled = 0;
    }
}

static void assign_slot(struct memory_budget *budget, struct budget_slot *slot, enum budget_use use,
                        size_t bytes)
{
    release_slot(budget, slot);
    TAILQ_INSERT_TAIL(use == BUDGET_WAITS ? &budget->line : &budget->holders, slot, entry);
    budget->counts[use]++;
    budget->bytes += bytes;
    slot->use = use;
    slot->bytes = bytes;
    slot->since_us = clock_now_us();
}

/* The line moves on by as many as stall each time this has passed. */
static uint64_t share_us(const struct memory_budget *budget)
{
    uint64_t slots = budget->counts[BUDGET_STALLS] + 1;

    return MS_TO_US(BUDGET_WAIT_MS) * slots / (slots + budget->longest_queue);
}

static struct budget_slot *overdue_slot(const struct memory_budget *budget)
{
    bool spares_resting =
        budget->counts[BUDGET_RESTS] <= BUDGET_RESTING_KEPT && budget->counts[BUDGET_STALLS] > 0;
    uint64_t now_us = clock_now_us(), short_us = share_us(budget);
    bool crowd_stalls = budget->stalled > budget->counts[BUDGET_STALLS] / 2;
    uint64_t timeout_us = crowd_stalls ? short_us : MS_TO_US(BUDGET_TIMEOUT_MS);
    struct budget_slot *slot;

    TAILQ_FOREACH(slot, &budget->holders, entry)
    {
        if ((slot->use == BUDGET_STALLS && now_us >= slot->since_us + timeout_us) ||
            (slot->use == BUDGET_RESTS && !spares_resting && now_us >= slot->since_us + short_us))
            return slot;
    }
    return NULL;
}

/* One in each turn of the loop: what the others have sent meanwhile is read before they are judged. */
static void on_turn(evutil_socket_t fd, short what, void *context)
{
    struct memory_budget *budget = context;
    struct budget_slot *slot;

    (void)fd;
    (void)what;
    while (memory_budget_is_wanted(budget) && !has_space(budget) && (slot = overdue_slot(budget))) {
        budget->stalled += slot->use == BUDGET_STALLS;
        budget->rules->evict(slot->owner);
    }
    slot = TAILQ_FIRST(&budget->line);
    /* Those who stay may take the whole budget; one handshake at a time must still be possible. */
    if (!slot || (!has_space(budget) && budget->counts[BUDGET_STALLS] + budget->counts[BUDGET_RESTS] > 0)) {
        schedule_recheck(budget, RECHECK_US);
        return;
    }
    assign_slot(budget, slot, BUDGET_STALLS, BUDGET_HANDSHAKE_BYTES);
    schedule_recheck(budget, 0);
    budget->rules->admit(slot->owner);
}

bool memory_budget_enter(struct memory_budget *budget, struct budget_slot *slot)
{
    if (!memory_budget_is_wanted(budget) && has_space(budget)) {
        assign_slot(budget, slot, BUDGET_STALLS, BUDGET_HANDSHAKE_BYTES);
        return true;
    }
    assign_slot(budget, slot, BUDGET_WAITS, 0);
    if (budget->counts[BUDGET_WAITS] > budget->longest_queue)
        budget->longest_queue = budget->counts[BUDGET_WAITS];
    schedule_recheck(budget, 0);
    return false;
}

void memory_budget_hold(struct memory_budget *budget, struct budget_slot *slot, enum budget_use use,
                        size_t bytes)
{
    if (bytes == 0) {
        release_slot(budget, slot);
    } else if (use != slot->use) {
        assign_slot(budget, slot, use, bytes);
    } else {
        budget->bytes = budget->bytes - slot->bytes + bytes;
        slot->bytes = bytes;
    }
    if (has_space(budget))
        schedule_recheck(budget, 0);
}

void memory_budget_progress(struct memory_budget *budget, struct budget_slot *slot)
{
    if (slot->bytes)
        assign_slot(budget, slot, slot->use, slot->bytes);
}

void memory_budget_leave(struct memory_budget *budget, struct budget_slot *slot)
{
    memory_budget_hold(budget, slot, BUDGET_NONE, 0);
}

void memory_budget_trim(struct memory_budget *budget)
{
    while (budget->bytes > budget->rules->bytes + budget->rules->spare_bytes) {
        struct budget_slot *slot, *largest = TAILQ_FIRST(&budget->holders);

        if (!TAILQ_NEXT(largest, entry))
            return;
        TAILQ_FOREACH(slot, &budget->holders, entry)
        {
            if (slot->bytes > largest->bytes)
                largest = slot;
        }
        budget->rules->evict(largest->owner);
    }
}

bool memory_budget_is_wanted(const struct memory_budget *budget)
{
    return budget->counts[BUDGET_WAITS] > 0;
}

struct memory_budget *memory_budget_new(struct event_base *base, const struct budget_rules *rules)
{
    struct memory_budget *budget = calloc(1, sizeof *budget);

    if (!budget)
        return NULL;
    budget->rules = rules;
    TAILQ_INIT(&budget->line);
    TAILQ_INIT(&budget->holders);
    budget->turn = evtimer_new(base, on_turn, budget);
    if (!budget->turn) {
        free(budget);
        return NULL;
    }
    return budget;
}

void memory_budget_free(struct memory_budget *budget)
{
    if (!budget)
        return;
    event_free(budget->turn);
    free(budget);
}
