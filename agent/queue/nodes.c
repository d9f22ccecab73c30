/* nodes.c - who may be the primary, and how well each node is. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/additional.h"
#include "agent/cluster/sites.h"
#include "agent/queue/queue.h"

bool queue_node_serves(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *seen = node->arbiter ? NULL : policy_fresh_db(input, node);

    return seen && seen->state == MHA__DB_STATE__DB_UP;
}

struct node_health queue_node_health(const struct policy_input *input, const struct policy_node *node)
{
    struct node_health general = policy_node_health(input, node);

    switch (general.cause) {
    case HEALTH_SERVER_DOWN:
        return health_with_text(
            general.cause, SPRINTF("mha4rdb-jobs does not serve: %s", policy_fresh_db(input, node)->trouble));
    case HEALTH_SERVER_HANGS:
        return health_with_text(general.cause, "mha4rdb-jobs hangs");
    case HEALTH_SERVER_UNSEEN:
        return health_with_text(general.cause, "mha4rdb-jobs not seen yet");
    default:
        return general;
    }
}

bool queue_node_promotable(const struct policy_input *input, const struct policy_node *node, char *why,
                           size_t size)
{
    why[0] = '\0';
    if (node->arbiter)
        return text_refuse(why, size, "an arbiter serves no applications");
    if (policy_kept_out(input, node, why, size) || policy_priority_forbids(input, node, why, size))
        return false;
    if (!policy_node_reachable(input, node) || policy_is_too_old(node) || !queue_node_serves(input, node))
        return text_refuse(why, size, "%s", queue_node_health(input, node).text);
    if (policy_is_leaving(node))
        return text_refuse(why, size, "its agent is being stopped");
    return !node->learner || text_refuse(why, size, "it has no vote until the cluster has a third member");
}

unsigned queue_node_rank(const struct policy_input *input, const struct policy_node *node)
{
    unsigned addressable =
        !input->settings.has_vip || policy_vip_is_usable(node->report ? node->report->vip : NULL);

    return 2 * (addressable * (PRIORITY_MAX + 1) + policy_priority(input, node)) +
           policy_in_primarys_site(input, node);
}

const struct policy_node *queue_best_other(const struct policy_input *input)
{
    const struct policy_node *best = NULL;
    char why[POLICY_WHY_BYTES];

    for (unsigned i = 0; i < input->node_count && !policy_paused_here(input); i++) {
        const struct policy_node *node = &input->nodes[i];

        if (node->self || !queue_node_promotable(input, node, why, sizeof why))
            continue;
        /* Of equals, the one heard last: the other may have just died. */
        if (!best || queue_node_rank(input, node) > queue_node_rank(input, best) ||
            (queue_node_rank(input, node) == queue_node_rank(input, best) &&
             node->heard_us > best->heard_us + 2 * input->settings.heartbeat_us))
            best = node;
    }
    return best;
}
