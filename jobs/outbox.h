/* outbox.h - a session's commands that are not applied yet, in batches that each fit into an entry. Pure. */
#ifndef MHA_JOBS_OUTBOX_H
#define MHA_JOBS_OUTBOX_H

#include <stdbool.h>
#include <sys/queue.h>

#include "jobs.pb-c.h"

#define OUTBOX_SPARE_BYTES 128 /* of an entry, for its fields other than the commands */
#define OUTBOX_WINDOW 16       /* batches on their way: 1 MiB at most */

struct batch {
    STAILQ_ENTRY(batch) entry;
    uint64_t sequence;
    bool sealed;    /* it may have been sent, so it takes no more commands */
    uint8_t *bytes; /* a packed JobEntry with nothing but commands */
    size_t size, room;
};

STAILQ_HEAD(batch_list, batch);

struct outbox {
    struct batch_list batches;
    struct batch *last;
    uint64_t last_sequence;
    size_t bytes;  /* of all batches */
    uint64_t sent; /* the last sequence that is on its way, or applied */
};

void outbox_init(struct outbox *outbox);
/* Drops all batches, and numbers the next one 1. */
void outbox_clear(struct outbox *outbox);
void outbox_add(struct outbox *outbox, const Mha__JobCommand *command);
/* The next one to send, which from now on counts as sent; NULL: none, or the window is full. */
const struct batch *outbox_take(struct outbox *outbox);
/* All that were sent are to be sent again. */
void outbox_rewind(struct outbox *outbox);
/* Drops those up to `sequence`. false: there were none. */
bool outbox_applied(struct outbox *outbox, uint64_t sequence);

static inline bool outbox_is_empty(const struct outbox *outbox)
{
    return STAILQ_EMPTY(&outbox->batches);
}

#endif
