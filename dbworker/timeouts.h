/* timeouts.h - how long the worker waits for its server: what an operation may take, and when a missing
 * answer means that the server hangs. Pure: no clock, no I/O, no threads; the simulator's worker asks the
 * same code. */
#ifndef MHA_DBWORKER_TIMEOUTS_H
#define MHA_DBWORKER_TIMEOUTS_H

#include <stdbool.h>
#include <stdint.h>

#include "db/order.h"
#include "dbworker.pb-c.h"

/* How long an operation may block, on top of what it asks for itself. Then its connection is cut. */
#define TIMEOUT_ALLOWANCE_US 2000000

/* `timeout_us` is that of the order; only DB_OP_CLOSE has one. */
uint64_t timeout_operation_us(enum db_op op, uint64_t timeout_us);
/* A newer request ends such an operation early. */
bool timeout_gives_way(enum db_op op);

/* How long a response has been outstanding since `since_us`; 0: none is. */
uint64_t timeout_late_us(uint64_t since_us, uint64_t now_us);
/* How long an answer may take. */
struct timeouts {
    uint64_t standstill_us; /* for a stalled server */
    uint64_t timeout_us;    /* of one that may be at work; not shorter */
};
/* The next moment at which the missing response has a consequence. Repeated calls return the same moment
 * until it has passed. UINT64_MAX: none is outstanding. */
uint64_t timeout_next_us(uint64_t since_us, uint64_t now_us, const struct timeouts *timeouts,
                         uint64_t interval_us);
/* After a hang the server must have answered for so long. */
uint64_t timeout_again_us(uint64_t timeout_us);

enum hang_verdict {
    HANG_UNCHANGED, /* nothing is known yet, or a probe has not come back: what it was it stays */
    HANG_SETTLES,   /* it hung and answers again: it counts as up once it has for timeout_again_us */
    HANG_NONE,
};
/* Judges a server that does not hang at this moment, was in `state` before, and was seen to hang last at
 * `hung_us`. */
enum hang_verdict timeout_judge_hang(Mha__DbState state, uint64_t unanswered_us, uint64_t hung_us,
                                     uint64_t now_us, uint64_t timeout_us);

#endif
