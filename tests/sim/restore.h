/* restore.h - the model of `mhactl restore --over`, and of the archiver as far as a restore needs it. The
 * target is always the middle of the last primary's log. */
#ifndef MHA_SIM_RESTORE_H
#define MHA_SIM_RESTORE_H

#include "tests/sim/cluster.h"
#include "tests/sim/dice.h"

/* Starts the command on that host, with --old-primary-is-off only if that is so. false: refused. */
bool restore_begin(struct cluster *cluster, unsigned host, char *error, size_t size);
/* SIGKILL, or a power cut. */
void restore_kill(struct cluster *cluster, unsigned host);
/* Starts and kills the command at random, until the faults are over. */
void restore_meddle(struct cluster *cluster, struct dice dice);

#endif
