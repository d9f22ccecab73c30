/* stuck_commits.c - writes never hang for good. A replica that does not acknowledge is dropped within seconds
 * (sync_set.c). If commits still wait long after that, the agent's remedies have failed, for whatever reason,
 * and the server is given up like a dead one: a member takes over, or it restarts in place. Nothing is lost,
 * since no commit that waits has been acknowledged. */
#include "agent/cluster/policy_internal.h"

/* Changes while a member receives: one large transaction may take longer than the bound. PostgreSQL
 * acknowledges WAL as it arrives, so there the wait itself shows that. */
static uint64_t progress_of_members(const struct policy_input *input)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < input->state->sync.count && !policy_rule_names(input); i++) {
        const struct policy_node *node = policy_find_node(input, input->state->sync.members[i].node);
        if (node && !node->self && node->report && node->report->database)
            sum += node->report->database->received_log;
    }
    return sum;
}

bool policy_commits_are_stuck(struct policy_tracker *tracker, const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db;
    uint64_t progress = progress_of_members(input), bound_us = 4 * input->settings.election_us;

    /* A replica that has fallen silent is dropped only after an election timeout. */
    if (bound_us < POLICY_COMMITS_STUCK_US)
        bound_us = POLICY_COMMITS_STUCK_US;
    if (progress != tracker->progress) {
        tracker->progress = progress;
        tracker->progress_us = input->now_us;
    }
    /* It stays so: the fence ends the wait before the server is closed. A server that would not
     * start again is killed only for a successor: its clients can at least read. */
    if (db && db->open && db->acknowledgement_wait_ms * 1000 >= bound_us &&
        input->now_us - tracker->progress_us >= bound_us &&
        (!db->would_not_start || policy_best_other(input)))
        tracker->commits_stuck = true;
    return tracker->commits_stuck;
}
