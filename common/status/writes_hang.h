/* writes_hang.h - the one bound by which the agent's summary, `mhactl status` and the gate all say that
 * clients cannot write to a primary that is open. */
#ifndef MHA_STATUS_WRITES_HANG_H
#define MHA_STATUS_WRITES_HANG_H

/* A bound on acknowledgement_wait_ms, longer than it takes to drop a lost replica from the sync set. */
#define WRITES_HANG_MS 5000u

#endif
