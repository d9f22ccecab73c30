/* The newest snapshot: kept, taken from the owner, put together from a leader's chunks. */
#include <stdlib.h>
#include <string.h>

#include "common/raft/internal.h"

/* ---- what is kept ---- */

bool raft_snapshot_valid(const struct raft_snapshot *snapshot)
{
    return (snapshot->index == 0) == (snapshot->term == 0) && snapshot->index < RAFT_INDEX_MAX &&
           snapshot->size <= RAFT_SNAPSHOT_BYTES_MAX && (snapshot->size == 0 || snapshot->data != NULL);
}

static void release_snapshot(struct raft_snapshot *snapshot)
{
    if (snapshot->release)
        snapshot->release(snapshot->data, snapshot->size);
    else
        free((void *)snapshot->data);
}

static void adopt_snapshot(struct raft *raft, const struct raft_snapshot *snapshot, const void *data)
{
    release_snapshot(&raft->snapshot);
    raft->snapshot = *snapshot;
    raft->snapshot.data = data;
}

bool raft_snapshot_keep(struct raft *raft, const struct raft_snapshot *snapshot)
{
    void *data = NULL;
    if (snapshot->release) {
        adopt_snapshot(raft, snapshot, snapshot->data);
        return true;
    }
    if (snapshot->size > 0) {
        data = malloc(snapshot->size);
        if (data == NULL)
            return false;
        memcpy(data, snapshot->data, snapshot->size);
    }
    adopt_snapshot(raft, snapshot, data);
    return true;
}

void raft_snapshot_free(struct raft *raft)
{
    raft_snapshot_forget_incoming(raft);
    release_snapshot(&raft->snapshot);
    raft->snapshot = (struct raft_snapshot){0};
}

void raft_snapshot_forget_incoming(struct raft *raft)
{
    free(raft->incoming.data);
    raft->incoming = (struct raft_incoming){0};
}

/* ---- from the owner ---- */

/* What others could not read, or would read another membership in than the log says, must not replace the
 * log (hashicorp/raft 522). */
static bool is_membership_valid(const struct raft *raft, const struct raft_snapshot *snapshot,
                                const struct raft_membership *membership)
{
    struct raft_membership inside;
    if (raft->config.decode_snapshot == NULL)
        return true;
    return raft->config.decode_snapshot(snapshot->data, snapshot->size, &inside) &&
           raft_membership_equal(&inside, membership);
}

enum raft_code raft_compact(struct raft *raft, uint64_t now_us, const struct raft_snapshot *snapshot)
{
    raft_input_begin(raft, now_us);
    raft_input_end(raft);
    uint64_t term = 0;
    if (!raft_snapshot_valid(snapshot) || snapshot->index <= raft->log.base_index ||
        snapshot->index > raft->commit_index ||
        /* committed, but never handed out for writing: so not applied either */
        snapshot->index >= raft->log.pending_index || raft->snapshot_pending ||
        !raft_log_term_at(&raft->log, snapshot->index, &term) || term != snapshot->term)
        return RAFT_INVALID;
    struct raft_membership membership;
    raft_change_membership_at(raft, snapshot->index, &membership);
    if (!is_membership_valid(raft, snapshot, &membership))
        return RAFT_INVALID;
    if (!raft_snapshot_keep(raft, snapshot))
        return RAFT_NO_MEMORY;
    raft->base_membership = membership;
    raft_log_compact(&raft->log, snapshot->index);
    raft_change_compacted(raft);
    raft_chunks_restart(raft);
    return RAFT_OK;
}

/* ---- from a leader ---- */

static bool is_sane(const struct raft *raft, const struct raft_message *message)
{
    struct raft_snapshot whole = {.index = message->log_index, .term = message->log_term};
    return raft->config.decode_snapshot != NULL && message->log_index != 0 && raft_snapshot_valid(&whole) &&
           message->log_term <= message->term &&
           message->total_bytes <= (raft->config.snapshot_bytes_max ?: RAFT_SNAPSHOT_BYTES_DEFAULT) &&
           message->size <= RAFT_CHUNK_BYTES_MAX && message->offset <= message->total_bytes &&
           message->size <= message->total_bytes - message->offset &&
           (message->size == 0 ? message->total_bytes == 0 : message->data != NULL);
}

/* The log meets the snapshot: what follows its last entry stays. */
static bool log_meets_snapshot(const struct raft *raft, uint64_t index, uint64_t term)
{
    uint64_t term_here = 0;
    bool known = raft_log_term_at(&raft->log, index, &term_here);
    if (index <= raft->commit_index && known && term_here != term)
        raft_stop(raft, "a leader's snapshot contradicts a committed entry");
    return known && term_here == term;
}

static bool is_needed(struct raft *raft, const struct raft_message *message)
{
    if (message->log_index <= raft->log.base_index)
        return false;
    if (!log_meets_snapshot(raft, message->log_index, message->log_term))
        return true;
    if (message->log_index > raft->commit_index) /* what a snapshot covers is committed */
        raft->commit_index = message->log_index;
    return raft_membership_is_self_arbiter(raft); /* so its log gets shorter; others compact by themselves */
}

/* All bytes are there; it takes them. false: nothing that can be used. */
static bool install_snapshot(struct raft *raft, struct raft_snapshot snapshot)
{
    struct raft_membership membership;
    if ((raft->config.trust_snapshot && !raft->config.trust_snapshot(raft->config.context, &snapshot)) ||
        !raft->config.decode_snapshot(snapshot.data, snapshot.size, &membership) ||
        !raft_membership_valid(&membership)) {
        release_snapshot(&snapshot);
        return false;
    }
    if (log_meets_snapshot(raft, snapshot.index, snapshot.term))
        raft_log_compact(&raft->log, snapshot.index);
    else
        raft_log_reset(&raft->log, snapshot.index, snapshot.term);
    adopt_snapshot(raft, &snapshot, snapshot.data);
    raft->snapshot_pending = true;
    if (snapshot.index > raft->commit_index)
        raft->commit_index = snapshot.index;
    raft->base_membership = membership;
    raft_change_restore(raft);
    return true;
}

static bool begin_incoming(struct raft *raft, const struct raft_message *message)
{
    raft_snapshot_forget_incoming(raft);
    unsigned char *data = NULL;
    if (raft->config.spool == NULL &&
        (data = malloc(message->total_bytes > 0 ? message->total_bytes : 1)) == NULL)
        return false;
    raft->incoming = (struct raft_incoming){.index = message->log_index,
                                            .snapshot_term = message->log_term,
                                            .total = message->total_bytes,
                                            .data = data};
    return true;
}

/* Takes the chunk if it is the next one; `reply` then says which one is. false: no answer. */
static bool take_chunk(struct raft *raft, const struct raft_message *message, struct raft_message *reply)
{
    struct raft_incoming *in = &raft->incoming;
    bool under_way = in->index != 0;
    if (under_way && in->index == message->log_index &&
        (in->snapshot_term != message->log_term || in->total != message->total_bytes))
        return false; /* one leader speaks of two snapshots */
    if (!under_way || in->index < message->log_index) {
        if (message->offset != 0)
            return true; /* of one that is not known here: from the start, please */
        if (!begin_incoming(raft, message))
            return false;
    } else if (in->index > message->log_index) {
        return true; /* overtaken by a newer one */
    }
    struct raft_snapshot whole = {
        .index = in->index, .term = in->snapshot_term, .data = in->data, .size = in->total};
    if (message->offset == in->received) { /* else repeated, or one before it is missing */
        if (in->data != NULL && message->size > 0)
            memcpy(in->data + in->received, message->data, message->size);
        if (in->data == NULL && !raft->config.spool(raft->config.context, message, &whole)) {
            raft_snapshot_forget_incoming(raft);
            return false;
        }
        in->received += message->size;
    }
    reply->offset = in->received;
    if (in->received < in->total)
        return true;
    in->data = NULL;
    reply->granted = install_snapshot(raft, whole);
    raft_snapshot_forget_incoming(raft);
    return reply->granted;
}

void raft_snapshot_receive(struct raft *raft, const struct raft_message *message)
{
    if (!is_sane(raft, message)) {
        raft->dropped_messages++;
        return;
    }
    struct raft_message reply = {.kind = RAFT_SNAPSHOT_REPLY,
                                 .to = message->from,
                                 .log_index = message->log_index,
                                 .log_term = message->log_term};
    if (message->term >= raft->hard.term) {
        raft_append_follow_leader(raft, message);
        if (!is_needed(raft, message)) {
            reply.granted = true;
            reply.offset = message->total_bytes;
        } else if (!take_chunk(raft, message, &reply)) {
            raft->dropped_messages++; /* no answer: the leader sends it again */
            return;
        }
    }
    reply.term = raft->hard.term;
    raft_output_send(raft, &reply, true);
}
