/* failback.c - the node that served last takes the primary back from one that cannot be opened.
 *
 * A primary that is the sync set's only member and cannot be opened lets a replica join, and hands over to it
 * (sync_set.c, policy_join_closed). One with an unacknowledged tail cannot follow, so it cannot join; and a
 * rebuild would destroy the only data that are known to open.
 *
 * No session is admitted before the record of an epoch is committed. So nothing was acknowledged after the
 * last epoch whose record stands in the history, and the timelines that later promotions have begun bind
 * nobody. Everything else that the primary holds is binding: it stands for every acknowledged write, as an
 * old primary does in the promotion rule. That the node once held those writes is not enough, for since it
 * left the sync set its log may have been cut.
 * Where the primary lacks what its promotion counted on (verify.h), that position is binding as well.
 *
 * This is for PostgreSQL, which starts as a standby. A MySQL or MariaDB that was restored from a backup gives
 * what is then written on it the GTIDs of the transactions it lost, and would seem to hold them. */
#include "agent/cluster/policy_internal.h"

/* NULL: none, as far as the history goes back. */
static const struct cluster_change *last_opened(const struct cluster_state *state)
{
    for (unsigned i = state->history_count; i-- > 0;)
        if (state->history[i].position[0])
            return &state->history[i];
    return NULL;
}

bool policy_may_fail_back(const struct policy_input *input, const struct policy_node *node,
                          const Mha__DbObservation *primary)
{
    const struct cluster_state *state = input->state;
    const struct cluster_change *served = last_opened(state);
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    const struct policy_node *closed = policy_find_node(input, state->primary.node);
    struct position own, binding, record;

    if (!policy_rule_names(input))
        return false;
    if (!served || served->to != node->id || node->id == state->primary.node || node->learner ||
        state->sync.acks > 0)
        return false;
    if (!db || !primary || primary->state != MHA__DB_STATE__DB_UP || !primary->fenced ||
        policy_is_other_history(db, primary))
        return false;
    if (policy_shortfall(closed) && !policy_holds(db->received, policy_shortfall(closed)))
        return false;
    /* One that can follow joins instead: then neither has to be rebuilt. */
    if (db->receiving || !policy_diverged(db->received, primary->received))
        return false;
    if (!position_parse(db->received, &own) || !position_parse(primary->received, &binding) ||
        !position_parse(served->position, &record))
        return false;
    return position_drop_later_timelines(&binding, &record) && position_contains(&own, &binding);
}
