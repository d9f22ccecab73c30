/* feed.h - the two ends of a restore's feed (kind.h).
 *
 * The server's user may not read the key, and root must not write among that user's files. So one process
 * reads and another builds. They exchange descriptors, and the data never passes through this socket. */
#ifndef MHA_BACKUP_RESTORE_FEED_H
#define MHA_BACKUP_RESTORE_FEED_H

#include "backup/restore/restore.h"

struct feed {
    int socket; /* SOCK_SEQPACKET */
};

/* What was found damaged. */
struct feed_damage {
    bool in_copy, in_log;
    uint64_t whole_until_us; /* the time of the last piece that could be read; 0: none */
};

/* Answers until the other end closes, or the task is cancelled. */
void feed_serve(int socket, struct repository *repository, const struct restore_plan *plan,
                struct feed_damage *damage);

#endif
