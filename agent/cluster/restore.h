/* restore.h - a backup takes the place of the cluster's data (docs/design.md, "A restore over the cluster").
 *
 * Two things must happen before the restored node is promoted:
 *
 *   placed    the command on that node has replaced its files, and its server runs on them
 *   stopped   the old history has ended: the primary is closed and all of its log is archived
 *
 * A replica leaves the sync set and is placed first, so that writes stop only briefly. A primary without a
 * successor is stopped first, and so is a cluster without a primary. Until the promotion, giving up leaves
 * the old history in force. The questions about one node are in predicates.c. */
#ifndef MHA_CLUSTER_RESTORE_H
#define MHA_CLUSTER_RESTORE_H

#include "agent/cluster/policy.h"

/* `without_primary`: if none serves, the operator accepts the loss of what is not archived. */
bool policy_request_restore(const struct policy_input *input, uint64_t node, bool without_primary,
                            bool old_primary_is_off, struct cluster_command *command, char *error,
                            size_t size);
bool policy_request_restore_cancel(const struct policy_input *input, uint64_t node,
                                   struct cluster_command *command, char *error, size_t size);

/* On every node, after all else: reports a command that has died, and as the leader gives up. */
void policy_watch_restore(struct policy_tracker *tracker, const struct policy_input *input,
                          struct policy_output *output);
/* On the serving primary. true: writes are being stopped, and nothing else is to be done. */
bool policy_stop_for_restore(struct policy_tracker *tracker, const struct policy_input *input,
                             struct policy_output *output);
/* On the leader, once the old history is stopped. */
void policy_lead_restore(const struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output);
/* true: the own server is being restored, or has restored data, and follows nobody. */
bool policy_keep_restored(const struct policy_input *input, struct policy_output *output);

/* Appends a sentence on the restore under way, if there is one. */
void policy_describe_restore(const struct policy_input *input, char *text, size_t size);

#endif
