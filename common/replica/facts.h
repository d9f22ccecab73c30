/* facts.h - what the agent and the arbiter alike tell of themselves, for `mhactl check`. */
#ifndef MHA_REPLICA_FACTS_H
#define MHA_REPLICA_FACTS_H

#include "common/replica/replica.h"
#include "control.pb-c.h"

/* What the lists of a told CheckFacts point to; the names and reasons stay the replica's. */
struct replica_facts {
    Mha__PeerTrouble peers[REPLICA_TOLD_MAX], *pointers[REPLICA_TOLD_MAX];
};

/* This program's version and what its wall clock shows, the members that it has no connection to, and the
 * room on the disk of `data_dir` (NULL: not that; some file systems take their time). */
void replica_tell_facts(const struct replica *replica, const char *data_dir, struct replica_facts *storage,
                        Mha__CheckFacts *out);

/* The room on the disk of `data_dir`. false: its file system could not be asked. */
bool replica_disk_free(const char *data_dir, uint64_t *mb);

#endif
