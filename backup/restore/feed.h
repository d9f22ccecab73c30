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

/* For the disk that the other end writes to, if a live server may be using it too. */
struct feed_pace {
    int file; /* on that disk, which is then written in steps so small that a commit does not wait long; -1: none */
    bool rests; /* and is kept busy for half of the time at most */
};

/* Answers until the other end closes, or the task is cancelled. */
void feed_serve(int socket, struct repository *repository, const struct restore_plan *plan,
                struct feed_pace pace, struct feed_damage *damage);

#endif
