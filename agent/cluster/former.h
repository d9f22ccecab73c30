/* former.h - keeps the names of former members in the history, which otherwise knows nodes by id only. Every
 * agent remembers the names that it has seen, so the leader may change along with the members. Pure. */
#ifndef MHA_CLUSTER_FORMER_H
#define MHA_CLUSTER_FORMER_H

#include "agent/cluster/policy.h"

#define FORMER_NAMES_MAX (2 * POLICY_NODES_MAX)

/* Zeroed at first. The oldest gives way. */
struct former_names {
    unsigned next;
    uint64_t ids[FORMER_NAMES_MAX];
    char names[FORMER_NAMES_MAX][CLUSTER_NAME_BYTES];
};

/* With each step. true: this node is the leader, and is to propose `command`. */
bool former_names_step(struct former_names *seen, const struct policy_input *input,
                       struct cluster_command *command);

#endif
