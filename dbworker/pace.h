/* pace.h - how often the server is probed.
 *
 * While the agent waits for a change it asks for a watch, a probe every few milliseconds. A probe costs the
 * server one or two, which it needs for the failover that is being watched. So a watch is slack
 *
 * - while an operation runs, whose answer brings its own probe (but see worker_probes_meanwhile);
 * - while the server is at rest: closed, with nothing to receive or apply, which a Galera server never is;
 * - while it only follows a primary that sees for itself, in a switchover, when this one has everything;
 * - once it has done its part, being opened or holding the new epoch's record, and the clients come back.
 *
 * Pure. Instants are microseconds of one clock. */
#ifndef MHA_DBWORKER_PACE_H
#define MHA_DBWORKER_PACE_H

#include <stdbool.h>
#include <stdint.h>

#include "db/adapter.h"

#define PACE_SLACK_US 40000

/* All 0: no watch. */
struct pace {
    uint64_t interval_us, until_us;
    unsigned probes_at_rest; /* in a row */
    uint64_t written_epoch;  /* as the last probe showed it */
    bool done;               /* its part */
};

void pace_watch(struct pace *pace, uint64_t now_us, uint64_t interval_us, uint64_t duration_us);
/* An operation has ended; `opened`: it has opened the server. */
void pace_operated(struct pace *pace, bool opened);
/* A probe that began after the last operation. `source_epoch`: that of its last order to follow; 0: none. */
void pace_seen(struct pace *pace, const struct probe_result *probed, uint64_t source_epoch);
/* From the beginning of one probe to that of the next; `usual_us` without a watch. `unneeded`: an operation
 * runs, or it only follows. */
uint64_t pace_interval_us(const struct pace *pace, uint64_t now_us, uint64_t usual_us, bool unneeded);

#endif
