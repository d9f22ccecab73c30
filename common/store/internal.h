/* internal.h - what store.c shares with large.c. */
#ifndef MHA_STORE_INTERNAL_H
#define MHA_STORE_INTERNAL_H

#include "common/store/contents.h"
#include "common/store/wal.h"

#define SPARES_KEPT 2 /* by a large store: one for the last resort, and one to restart the log in */

struct store {
    struct folder folder;
    int lock;
    void *pinned_lock; /* NULL: none */
    struct wal wal;
    struct recover_snapshot snapshot; /* the one on disk */
    bool has_entries;                 /* in the log on disk */
    bool must_compact; /* the log on disk has not been restarted since the snapshot was saved */
    bool failed;
    int draft;                           /* its handle; -1: none */
    uint64_t reserved_bytes, held_bytes; /* as of store_hold; the latter by both snapshots' files */

    struct contents contents; /* as opened, until released */
    struct store_recovered recovered;

    /* What was appended, for checking the caller. */
    struct raft_hard_state hard_state;
    uint64_t last_index;
};

#endif
