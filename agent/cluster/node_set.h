/* node_set.h - some of an input's nodes. Pure. */
#ifndef MHA_CLUSTER_NODE_SET_H
#define MHA_CLUSTER_NODE_SET_H

#include "agent/cluster/policy.h"

typedef uint32_t node_set; /* bit i: input->nodes[i] */

/* Empty for NULL. */
static inline node_set node_set_of(const struct policy_input *input, const struct policy_node *node)
{
    return node ? 1u << (node - input->nodes) : 0;
}

static inline bool node_set_has(node_set set, unsigned index)
{
    return set >> index & 1;
}

static inline unsigned node_set_count(node_set set)
{
    return (unsigned)__builtin_popcount(set);
}

#endif
