#include "agent/cluster/doubt.h"

#include <stdio.h>

#include "agent/cluster/policy_internal.h"

bool policy_claims_only_copy(const struct policy_node *node, const Mha__DoubtClaim *claim)
{
    return claim && node->report && claim == node->report->doubt && (claim->only_copy || claim->of_replicas);
}

bool policy_may_hold_only_copy(const struct policy_input *input, const struct policy_node *node)
{
    const struct doubt *listed = doubt_record_find_named(&input->state->doubts, node->id, node->name);

    return (listed && listed->only_copy) ||
           policy_claims_only_copy(node, policy_claim_against(input, node)) ||
           (node->report && node->report->breach_epoch);
}

bool policy_doubts_allow_rebuild(const struct policy_input *input, const struct policy_node *node)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = policy_fresh_db(input, node);

    if ((db && db->state == MHA__DB_STATE__DB_UP && db->empty) ||
        (node->report && node->report->rebuild_unfinished) || policy_restore_trouble(input, node))
        return true; /* there is nothing to lose, or an operator has given it up */
    return !policy_may_hold_only_copy(input, node) && !(primary && policy_doubt(input, primary));
}

const struct doubt *policy_doubt_of_predecessor(const struct policy_input *input,
                                                const struct policy_node *node)
{
    const struct doubt *listed = doubt_record_find_named(&input->state->doubts, node->id, node->name);

    return listed && listed->node != node->id ? listed : NULL;
}

bool policy_doubt_forbids(const struct policy_input *input, const struct policy_node *node, char *why,
                          size_t why_size)
{
    const struct cluster_state *state = input->state;

    /* A forced bootstrap can outlast its request. */
    if (node->id == state->primary.node || (state->force.id && state->force.node == node->id) ||
        (state->galera.forced && state->galera.keeper == node->id) || !policy_doubt(input, node))
        return false;
    snprintf(why, why_size, DOUBT_HEALTH);
    return true;
}

bool policy_describe_doubt(const struct policy_input *input, const struct policy_node *node,
                           struct doubt_words *out)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const char *reason = policy_doubt(input, node), *name = node->name;

    if (!reason)
        return false;
    snprintf(out->problem, sizeof out->problem, "it may differ from what was acknowledged: %.*s",
             DOUBT_REASON_BYTES - 1, reason);
    if (node == primary)
        snprintf(out->remedy, sizeof out->remedy,
                 "if the other nodes' data is right: mhactl switchover, then mhactl rebuild --node %s; if "
                 "this node's is: mhactl trust %s, then rebuild the others",
                 name, name);
    else if (!primary || (!policy_fresh_db(input, primary) || !policy_fresh_db(input, primary)->open))
        snprintf(out->remedy, sizeof out->remedy,
                 "bring %s back, and rebuild this node; or accept the loss with mhactl failover --to %s "
                 "--accept-data-loss",
                 policy_node_name(input, input->state->primary.node), name);
    else if (policy_may_hold_only_copy(input, node) || policy_doubt(input, primary))
        snprintf(out->remedy, sizeof out->remedy,
                 "it may have rows that %s lacks: dump what you need, then run mhactl rebuild --node %s",
                 primary->name, name);
    else
        snprintf(out->remedy, sizeof out->remedy,
                 "mhactl rebuild --node %s   (once the cause is gone; or, if you have compared its tables "
                 "with the primary's: mhactl trust %s)",
                 name, name);
    return true;
}
