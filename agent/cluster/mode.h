/* mode.h - which policy decides: that of this folder, for servers that replicate from a primary, Galera's,
 * or that of a cluster without a database.
 * Members without a comment are as the functions of policy.h with the same names. */
#ifndef MHA_CLUSTER_MODE_H
#define MHA_CLUSTER_MODE_H

#include "agent/cluster/node_set.h"

struct policy_mode {
    void (*decide)(struct policy_tracker *tracker, const struct policy_input *input,
                   struct policy_output *output);
    bool (*has_successor)(const struct policy_input *input);
    bool compares_positions; /* DbObservation.executed means the same on all servers (verify.h) */

    bool (*request_switchover)(const struct policy_input *input, uint64_t to, uint64_t timeout_us,
                               struct cluster_command *command, char *error, size_t size);
    bool (*request_failover)(const struct policy_input *input, uint64_t to, bool old_primary_is_off,
                             struct cluster_command *command, char *error, size_t size);
    bool (*request_init)(const struct policy_input *input, uint64_t node, bool discard_others,
                         struct cluster_command *command, char *error, size_t size);
    void (*explain_force)(const struct policy_input *input, uint64_t to, char *text, size_t size);

    void (*summary)(const struct policy_input *input, char *text, size_t size);
    struct node_health (*node_health)(const struct policy_input *input, const struct policy_node *node);
    /* Commits reach it before they are acknowledged. */
    bool (*in_sync)(const struct policy_input *input, const struct policy_node *node);

    /* Static texts for verdict.h: why replication could not go on without those nodes; NULL: it could. */
    const char *(*stops_without)(const struct policy_input *input, node_set lost);
    /* What clients notice if nodes outside the sync set fail. The member is NULL where that is nothing. */
    const char *(*stalls_without)(const struct policy_input *input, node_set lost);
    /* Says so if a majority other than the agents' has no vote to spare. The member may be NULL. */
    bool (*lacks_spare_vote)(const struct policy_input *input, char *text, size_t size);
    const char *takeover; /* has " takes over", before which names may be put instead */
    /* What a rebuild of that node that has begun costs the clients: static text; NULL: nothing. The member may be NULL. */
    const char *(*rebuild_costs)(const struct policy_input *input, uint64_t node);
};

extern const struct policy_mode galera_mode, queue_mode;

const struct policy_mode *policy_mode(const struct policy_input *input);

#endif
