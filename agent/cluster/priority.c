#include "agent/cluster/priority.h"

#include <stdio.h>

#include "agent/cluster/additional.h"
#include "agent/cluster/policy_internal.h"

/* Clients would wait while a candidate applies its backlog. */
#define PROMPT_LAG_MS 5000u

unsigned policy_priority(const struct policy_input *input, const struct policy_node *node)
{
    return node ? cluster_priority_of(input->state, node->name) : PRIORITY_DEFAULT;
}

bool policy_never_promoted(const struct policy_input *input, const struct policy_node *node)
{
    return policy_priority(input, node) == PRIORITY_NEVER;
}

bool policy_priority_forbids(const struct policy_input *input, const struct policy_node *node, char *why,
                             size_t size)
{
    if (!policy_never_promoted(input, node))
        return false;
    snprintf(why, size, "its priority is \"never\"; to allow its promotion, run: mhactl priority %s 1",
             node->name);
    return true;
}

bool policy_could_serve_promptly(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    const Mha__VipState *vip = node->report ? node->report->vip : NULL;

    if (input->settings.has_vip && !policy_vip_is_usable(vip))
        return false;
    return db && (db->drained || (db->applying && !db->applier_delay_s && db->lag_ms <= PROMPT_LAG_MS));
}

unsigned policy_rank(const struct policy_input *input, const struct policy_node *node)
{
    unsigned priority = policy_priority(input, node);
    unsigned rank = 2 * priority + policy_in_primarys_site(input, node);

    return rank > 2 * PRIORITY_DEFAULT && !policy_could_serve_promptly(input, node) ? 2 * PRIORITY_DEFAULT
                                                                                    : rank;
}

int policy_compare_targets(const struct policy_input *input, const struct policy_node *node,
                           const struct policy_node *other)
{
    unsigned rank = policy_rank(input, node), others = policy_rank(input, other);

    if (rank != others)
        return rank > others ? 1 : -1;
    return policy_could_serve_promptly(input, node) - policy_could_serve_promptly(input, other);
}

const struct policy_node *policy_never_promoted_member(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->state->sync.count; i++) {
        const struct policy_node *node = policy_find_node(input, input->state->sync.members[i].node);
        const Mha__DbObservation *db = node ? policy_fresh_db(input, node) : NULL;
        if (db && db->state == MHA__DB_STATE__DB_UP && policy_never_promoted(input, node))
            return node;
    }
    return NULL;
}
