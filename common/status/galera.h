/* galera.h - what the wsrep status of a Galera server means. */
#ifndef MHA_STATUS_GALERA_H
#define MHA_STATUS_GALERA_H

#include <stdbool.h>

#include "control.pb-c.h"

/* wsrep_local_state */
enum wsrep_state { WSREP_JOINING = 1, WSREP_DONOR, WSREP_JOINED, WSREP_SYNCED };

/* Well above what flow control lets a healthy node queue by default (gcs.fc_limit, 16). */
#define GALERA_SHORT_QUEUE 1000u

#define GALERA_INCONSISTENT "Galera voted it out as inconsistent"

/* Synced, no donor, and not far behind. */
static inline bool galera_state_is_ready(const Mha__GaleraState *state)
{
    return state->primary && state->ready && state->local_state == WSREP_SYNCED &&
           state->receive_queue <= GALERA_SHORT_QUEUE;
}

/* NULL: it has no Galera server, or has not reported. `node` may be NULL. */
const Mha__GaleraState *node_galera(const Mha__NodeStatus *node);
bool status_is_galera(const Mha__StatusReply *status);
/* One word, for scripts too: its phase, or while it runs its wsrep state. */
const char *galera_state_name(const Mha__GaleraState *state);
void galera_short_position(const Mha__GaleraState *state, char *text, size_t size);
/* Why it should get no clients: static text. NULL: it may, or is no Galera server. A donor may where no node is ready. */
const char *galera_not_ready(const Mha__StatusReply *status, const Mha__NodeStatus *node, bool donor_will_do);

#endif
