/* local_check.h - what this node finds and knows about itself: its part of `mhactl check`, and of the check
 * before a switchover.
 *
 * The worker is asked once it has nothing else to do, and again when an operation of the agent's took the
 * question's place; beside that the addresses are tried. What cannot be had in LOCAL_CHECK_US is a finding.
 * The answer is a ControlReply with findings and facts (control.proto). */
#ifndef MHA_API_CHECK_LOCAL_CHECK_H
#define MHA_API_CHECK_LOCAL_CHECK_H

#include "agent/api/check/server_check.h"

#define LOCAL_CHECK_US 15000000u
#define CHECK_INCOMPLETE "the agent is out of memory, so the findings are incomplete; try again"

struct local_check;

/* Only from local_check_step. `reply` is valid until it returns; the check is over, and the owner frees it
 * then or later. */
typedef void (*local_check_done)(void *context, const Mha__ControlReply *reply);

/* `switchover`: only what would stand in the way of one now; on the primary `target` is where it would go to
 * (0: not asked), and is tried as a source. The result of a whole check goes into `kept` too. NULL: no
 * memory. */
struct local_check *local_check_start(struct server_check *kept, bool switchover, uint64_t target,
                                      local_check_done done, void *context);
/* The answer for a round of the regular check, made of what is kept: `done` is called before this returns.
 * Warnings are left out where they would cost anything. */
void local_check_kept(struct server_check *kept, local_check_done done, void *context);
/* After each step of the agent. true: it is over, `done` was called. */
bool local_check_step(struct local_check *check);
/* While the worker is asked (local_check_step has not said true), only when the agent itself ends. */
void local_check_free(struct local_check *check);

#endif
