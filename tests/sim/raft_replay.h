/* raft_replay.h - the lines of a trace (common/raft/trace.h), given to raft again. */
#ifndef MHA_SIM_RAFT_REPLAY_H
#define MHA_SIM_RAFT_REPLAY_H

#include "common/raft/trace.h"

/* Gives the input of a line (its words after "raft") to `*raft`, which "new" makes (and frees an earlier
 * one). The tracer's lines are then what the trace should say: the input itself first. An output's line: what
 * raft_take returns now. `codecs` ends with a NULL name. false: no such line. */
bool raft_trace_replay(struct raft_tracer *tracer, struct raft **raft, uint64_t now_us,
                       const struct words *words, const struct raft_trace_codec *codecs);

#endif
