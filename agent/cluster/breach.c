/* breach.c - the primary was seen open under a weaker commit rule than the committed one: somebody ran ALTER
 * SYSTEM RESET ALL, say, or switched semi-synchronous replication off. Or it was seen to
 * answer a commit without an acknowledgement, as MariaDB without its guard does after a KILL; the dbworker
 * has killed it for that. If another node is promoted all the same, evidence.c finds out what is lost.
 *
 * Putting the rule back is not enough. What was acknowledged meanwhile may be only on the primary, so no
 * member may be promoted on the strength of its membership. k goes down to 0, which leaves only the primary
 * in the sync set; from there replicas join as always, once they hold the end of the log (sync_set.c). */
#include "agent/cluster/policy_internal.h"

static bool names_an_outsider(const struct policy_input *input)
{
    size_t members = 0;

    for (unsigned i = 0; i < input->state->sync.count; i++)
        members +=
            policy_counts_there(input->db, policy_node_name(input, input->state->sync.members[i].node));
    return input->db->n_acknowledgers > members;
}

static bool is_weaker(const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db;

    if (!policy_rule_names(input))
        return db->acks < input->state->sync.acks || !db->acks_enforced;
    /* A named rule is also "not enforced" while it is being proven, and a closed server has one that nobody
     * answers. */
    return db->acks == 0 || (db->acknowledging_clients > 0 &&
                             (db->acks < input->state->sync.acks || names_an_outsider(input)));
}

void policy_track_breach(struct policy_tracker *tracker, const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db;

    if (input->state->sync.acks == 0) {
        tracker->breached = false;
    } else if (input->state->primary.opened && db &&
               ((db->open && is_weaker(input)) || (db->unacknowledged_us > tracker->unacknowledged_us &&
                                                   db->unacknowledged_us > input->raft->leader_since_us))) {
        tracker->breached = true;
        tracker->unacknowledged_us = db->unacknowledged_us;
    }
}

/* The next leader would know nothing of it, so the leadership stays until it is committed. */
void policy_end_standing(const struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output)
{
    if (!tracker->breached)
        return;
    output->transfer_to = 0;
    output->renew_term = false;
    policy_propose_lower(input, output,
                         "commits may have completed without waiting for a replica; replicas rejoin the sync "
                         "set automatically once they have caught up");
}
