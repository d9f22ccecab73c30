/* memory_budget.h - a budget of memory for the connections of a listener.
 *
 * A TLS handshake takes some 45 KB until the other side has answered. One that does not fit waits in a queue,
 * with its bytes still in the kernel. Meanwhile a connection that has stalled for BUDGET_TIMEOUT_MS is
 * evicted, so a burst of clients that are merely far away loses nobody. Once more than half as many were
 * evicted as are stalling, and until the queue is empty, each gets only so much time that the queue is
 * through in BUDGET_WAIT_MS: a crowd that stalls delays a newcomer, but cannot keep it out.
 *
 * Connections that grow after they were admitted may use the spare bytes. Beyond those the largest goes. */
#ifndef MHA_NET_MEMORY_BUDGET_H
#define MHA_NET_MEMORY_BUDGET_H

#include <event2/event.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#define BUDGET_HANDSHAKE_BYTES (46 * 1024)
#define BUDGET_TIMEOUT_MS 400
#define BUDGET_WAIT_MS 400
#define BUDGET_RESTING_KEPT 8

enum budget_use {
    BUDGET_NONE,   /* it holds nothing */
    BUDGET_WAITS,  /* queued; set by memory_budget_enter alone */
    BUDGET_STALLS, /* in the middle of something, and it is the other side's turn */
    BUDGET_RESTS,  /* between requests: evicted for a newcomer while more than BUDGET_RESTING_KEPT rest */
    BUDGET_STAYS   /* never evicted for a newcomer */
};

/* A part of each connection. It begins as zeros with `owner` set; the other fields are the budget's. */
struct budget_slot {
    void *owner;
    TAILQ_ENTRY(budget_slot) entry;
    enum budget_use use;
    size_t bytes;
    uint64_t since_us;
};

struct budget_rules {
    size_t bytes, spare_bytes;
    void (*admit)(
        void *owner); /* its wait is over, and it holds BUDGET_HANDSHAKE_BYTES; called by the loop */
    void (*evict)(void *owner); /* must end the connection and call memory_budget_leave */
};

struct memory_budget;

/* `rules` outlives it. NULL: no memory. */
struct memory_budget *memory_budget_new(struct event_base *base, const struct budget_rules *rules);
void memory_budget_free(struct memory_budget *budget); /* NULL is allowed; all slots have left */

/* Before a handshake. true: it may begin, and holds BUDGET_HANDSHAKE_BYTES. false: `admit` will say when. */
bool memory_budget_enter(struct memory_budget *budget, struct budget_slot *slot);
/* What it holds now; with 0 bytes it leaves. Its time begins again when `use` changes. */
void memory_budget_hold(struct memory_budget *budget, struct budget_slot *slot, enum budget_use use,
                        size_t bytes);
/* It has finished a step, so its time begins again. Not for single bytes, which anybody can dribble. */
void memory_budget_progress(struct memory_budget *budget, struct budget_slot *slot);
void memory_budget_leave(struct memory_budget *budget,
                         struct budget_slot *slot); /* also one that holds nothing */
/* Evicts until the spare bytes suffice, but never the last one. To be called after memory_budget_hold, at a
 * point where any connection may end. */
void memory_budget_trim(struct memory_budget *budget);
bool memory_budget_is_wanted(const struct memory_budget *budget); /* a request is queued */

#endif
