/* galera.h - what the wsrep status of a Galera server means. */
#ifndef MHA_STATUS_GALERA_H
#define MHA_STATUS_GALERA_H

#include <stdbool.h>

#include "galera.pb-c.h"

/* wsrep_local_state */
enum wsrep_state { WSREP_JOINING = 1, WSREP_DONOR, WSREP_JOINED, WSREP_SYNCED };

/* Well above what flow control lets a healthy node queue by default (gcs.fc_limit, 16). */
#define GALERA_SHORT_QUEUE 1000u

/* Synced, no donor, and not far behind. */
static inline bool galera_state_is_ready(const Mha__GaleraState *state)
{
    return state->primary && state->ready && state->local_state == WSREP_SYNCED &&
           state->receive_queue <= GALERA_SHORT_QUEUE;
}

#endif
