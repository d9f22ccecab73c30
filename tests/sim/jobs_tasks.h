/* jobs_tasks.h - the operators' side of test_jobs_random: requests, the product's runners, and the processes
 * that they launch. It checks I13 and I21 for tasks, I16 and I17. */
#ifndef MHA_SIM_JOBS_TASKS_H
#define MHA_SIM_JOBS_TASKS_H

#include "jobs/member.h"
#include "tests/sim/world.h"

#define TASKS_EPOCH_US (100 * 3600000000ull) /* what a right clock shows when the world begins */

struct tasks_totals {
    uint64_t launched, done, unclear, fired;
};
extern struct tasks_totals tasks_totals;

void tasks_begin(struct world *world);
void tasks_host_started(unsigned node, struct member *member);
void tasks_host_stopped(unsigned node);
static inline uint64_t tasks_true_ms(uint64_t world_us)
{
    return (TASKS_EPOCH_US + world_us) / 1000;
}
/* How far the queue's clock may be from that by now. */
uint64_t tasks_leeway_ms(void);
/* `time` is the queue's. `closing`: no more requests, and no more instants. true: it has submitted something. */
bool tasks_turn(unsigned node, bool leads, struct member_time time, bool closing);
/* The member's callbacks, for replies without a client. */
void tasks_replied(unsigned node, const struct reply *reply);
void tasks_session_lost(unsigned node);

uint64_t tasks_digest(const struct queue *queue);
/* After each entry, on the first member that applies it. `timely`: at most one clock is wrong. */
void tasks_check_entry(const struct queue *queue, bool timely);
bool tasks_are_idle(const struct queue *queue);
void tasks_check_end(const struct queue *queue);

#endif
