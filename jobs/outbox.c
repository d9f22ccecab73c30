#include "jobs/outbox.h"

#include <assert.h>

#include "common/raft/raft.h"
#include "jobs/queue/memory.h"

#define BATCH_BYTES_MAX (RAFT_ENTRY_BYTES_MAX - OUTBOX_SPARE_BYTES)

void outbox_init(struct outbox *outbox)
{
    *outbox = (struct outbox){0};
    STAILQ_INIT(&outbox->batches);
}

void outbox_clear(struct outbox *outbox)
{
    outbox_applied(outbox, UINT64_MAX);
    outbox_init(outbox);
}

void outbox_add(struct outbox *outbox, const Mha__JobCommand *command)
{
    Mha__JobEntry entry = MHA__JOB_ENTRY__INIT;
    struct batch *batch = outbox->last;
    size_t size;

    entry.n_commands = 1;
    entry.commands = (Mha__JobCommand **)&command;
    size = mha__job_entry__get_packed_size(&entry);
    assert(size <= BATCH_BYTES_MAX);
    if (!batch || batch->sealed || batch->size + size > BATCH_BYTES_MAX) {
        batch = outbox->last = memory_or_exit(calloc(1, sizeof *batch));
        batch->sequence = ++outbox->last_sequence;
        STAILQ_INSERT_TAIL(&outbox->batches, batch, entry);
    }
    if (batch->size + size > batch->room) {
        batch->room = 2 * batch->size + size;
        batch->bytes = memory_or_exit(realloc(batch->bytes, batch->room));
    }
    outbox->bytes += size;
    batch->size += mha__job_entry__pack(&entry, batch->bytes + batch->size);
}

const struct batch *outbox_take(struct outbox *outbox)
{
    struct batch *batch = STAILQ_FIRST(&outbox->batches);

    for (unsigned i = 0; batch && i < OUTBOX_WINDOW; i++, batch = STAILQ_NEXT(batch, entry))
        if (batch->sequence > outbox->sent) {
            outbox->sent = batch->sequence;
            batch->sealed = true;
            return batch;
        }
    return NULL;
}

void outbox_rewind(struct outbox *outbox)
{
    outbox->sent = 0;
}

bool outbox_applied(struct outbox *outbox, uint64_t sequence)
{
    struct batch *batch;
    bool any = false;

    while ((batch = STAILQ_FIRST(&outbox->batches)) && batch->sequence <= sequence) {
        STAILQ_REMOVE_HEAD(&outbox->batches, entry);
        if (batch == outbox->last)
            outbox->last = NULL;
        outbox->bytes -= batch->size;
        free(batch->bytes);
        free(batch);
        any = true;
    }
    return any;
}
