/* policy_replay.h - the lines of a trace (agent/cluster/trace.h), given to the policy again. */
#ifndef MHA_SIM_POLICY_REPLAY_H
#define MHA_SIM_POLICY_REPLAY_H

#include "agent/cluster/trace.h"

struct policy_replay;

struct policy_replay *policy_replay_new(void); /* NULL: no memory */
void policy_replay_free(struct policy_replay *replay);
/* Gives a line (its words from "policy" on) to the policy; the tracer then tells what the trace should say.
 * false: no such line. */
bool policy_trace_replay(struct policy_tracer *tracer, struct policy_replay *replay, uint64_t now_us,
                         const struct words *words);

#endif
