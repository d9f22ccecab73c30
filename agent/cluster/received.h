/* received.h - a server may silently drop what a replica acknowledged and has not applied yet. Then it is no
 * longer the member of the sync set that it was, as if it had restarted. No single observation shows it.
 *
 * MariaDB throws its relay log away when replication starts while neither the receiver nor the applier runs
 * (tried on 10.11). Our freeze or drain still continues in it; any other start of replication drops it. MySQL
 * keeps it, but not over RESET REPLICA, nor over a start with relay_log_recovery = ON: what a later start
 * says of itself does not make up for that. Both show it in the position, if the last observation had that
 * much.
 *
 * With sync_received = false MySQL acknowledges what it has not synced, and after a restart its option file
 * says that it syncs. So the agent notes that on its disk before it gives the first order, and what was
 * received is not durable while that note exists. It goes once the setting is true again, and the server, as
 * a member that syncs, has applied all that it received before.
 *
 * Pure; the agent keeps the memory, which outlives its dbworkers, and the note in it, which outlives itself.
 */
#ifndef MHA_CLUSTER_RECEIVED_H
#define MHA_CLUSTER_RECEIVED_H

#include "agent/cluster/policy.h"
#include "db/received_note.h"

/* Called first for each observation: corrects `incarnation` and `received_is_durable`. `op` is
 * the agent's own operation that is under way: it may stop both threads, but drops nothing that counts.
 * `member`: this node in the committed sync set, NULL if it is not there. true: the note has changed, and is
 * to be written before anybody hears of this observation. It may also clear `unsynced.noted`. */
bool received_update(struct received_memory *memory, enum db_op op, const struct sync_member *member,
                     Mha__DbObservation *db);
/* Adds to an order to follow how the server is to receive. The dbworker does not go by its own reading of
 * agent.conf, which may be newer than the note. Remembers whether the position may go back by that order. */
void received_complete_order(struct received_memory *memory, struct db_order *order);

#endif
