/* queue.h - the policy for a cluster without a database (docs/design.md, section 13): pure, and reconciling by level
 * like that of agent/cluster, whose input, output and tracker it shares. Others reach it through agent/cluster/mode.h.
 *
 * A node's observation is of its mha4rdb-jobs (db/queue/queue.c). The queue keeps its jobs safe by itself, so any
 * host on which it serves may be the primary, and no position is compared.
 *
 *   nodes.c    who may be the primary, and how well each node is
 *   voters.c   what the queue's own majority can bear, and the summary
 *   decide.c   the decision */
#ifndef MHA_AGENT_QUEUE_H
#define MHA_AGENT_QUEUE_H

#include "agent/cluster/node_set.h"
#include "agent/cluster/policy_internal.h"

bool queue_node_serves(const struct policy_input *input, const struct policy_node *node);
policy_promotion_rule queue_node_promotable;
/* Larger for a better primary. */
unsigned queue_node_rank(const struct policy_input *input, const struct policy_node *node);
/* The promotable other node of the highest rank; NULL: none. */
const struct policy_node *queue_best_other(const struct policy_input *input);

struct node_health queue_node_health(const struct policy_input *input, const struct policy_node *node);

/* By input->jobs, since the queue has members of its own, and an arbiter does not report on its mha4rdb-jobs. */
const char *queue_stops_without(const struct policy_input *input, node_set lost);
bool queue_lacks_spare_vote(const struct policy_input *input, char *text, size_t size);
void queue_summarise(const struct policy_input *input, char *text, size_t size);

#endif
