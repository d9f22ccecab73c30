#include "common/raft/trace_fields.h"

const char *const raft_trace_message_kinds[RAFT_MESSAGE_KINDS] = {
    "PREVOTE",      "PREVOTE_REPLY", "VOTE",     "VOTE_REPLY",    "APPEND",
    "APPEND_REPLY", "TIMEOUT_NOW",   "SNAPSHOT", "SNAPSHOT_REPLY"};
const char *const raft_trace_entry_kinds[RAFT_TRACE_ENTRY_KINDS] = {"noop", "command", "membership"};
const char *const raft_trace_codes[RAFT_TRACE_CODES] = {"ok", "not-leader", "busy", "invalid", "no-memory"};

const struct field raft_trace_config_fields[] = {FIELD(struct raft_config, id, U64),
                                                 FIELD(struct raft_config, heartbeat_us, U64),
                                                 FIELD(struct raft_config, election_us, U64),
                                                 FIELD(struct raft_config, chunk_bytes, UNSIGNED),
                                                 FIELD(struct raft_config, sends_each_snapshot, BOOL),
                                                 FIELD_END};

const struct field raft_trace_hard_state_fields[] = {
    FIELD(struct raft_hard_state, term, U64), FIELD(struct raft_hard_state, vote, U64),
    FIELD(struct raft_hard_state, promised_us, U64), FIELD_END};

const struct field raft_trace_message_fields[] = {
    FIELD(struct raft_message, from, U64),           FIELD(struct raft_message, to, U64),
    FIELD(struct raft_message, term, U64),           FIELD(struct raft_message, log_index, U64),
    FIELD(struct raft_message, log_term, U64),       FIELD(struct raft_message, commit, U64),
    FIELD(struct raft_message, round, U64),          FIELD(struct raft_message, election_us, U64),
    FIELD(struct raft_message, retry_after_us, U64), FIELD(struct raft_message, granted, BOOL),
    FIELD(struct raft_message, transfer, BOOL),      FIELD(struct raft_message, log_short, BOOL),
    FIELD(struct raft_message, snapshot_index, U64), FIELD(struct raft_message, offset, U64),
    FIELD(struct raft_message, total_bytes, U64),    FIELD_END};
