/* Snapshots: one is made of what the owner has applied, the leader sends one, and a start begins with the one
 * on disk. And the membership as of each: the one that counts is the newest in the log, committed or not. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/group/rights.h"

#define COMPACT_RETRY_US MS_TO_US(5000)

bool snapshots_decode_membership(const void *data, size_t size, struct raft_membership *out)
{
    struct group_membership membership;

    if (wire_unpack_membership(data, size, &membership, NULL) != ERR_OK)
        return false;
    group_membership_to_raft(&membership, out);
    return true;
}

bool snapshots_decode(const void *data, size_t size, struct raft_membership *out)
{
    struct wire_snapshot snapshot;

    if (wire_view_snapshot(data, size, &snapshot, NULL) != ERR_OK)
        return false;
    group_membership_to_raft(&snapshot.membership, out);
    wire_free_snapshot(&snapshot);
    return true;
}

void snapshots_drop_restore(struct raft_group *group)
{
    if (group->restore.memory)
        wire_free_snapshot(&group->restore);
}

void snapshots_begin(struct raft_group *group, struct wire_snapshot *snapshot)
{
    snapshots_drop_restore(group);
    group->snapshot_index = snapshot->last_index;
    group->snapshot_bytes = snapshot->state_size;
    group->snapshot_membership = snapshot->membership;
    if (generation_lacks_state(snapshot)) {
        group->applied_index = snapshot->last_index;
        group->applied_term = 0;
        wire_free_snapshot(snapshot);
    } else {
        group->restore = *snapshot;
    }
    group->applied_membership = group->snapshot_membership;
}

enum error_code snapshots_map(struct raft_group *group, struct raft_snapshot *snapshot, struct error *err)
{
    enum error_code code;

    TRY(store_map_snapshot(group->store, false, snapshot, err));
    snapshots_drop_restore(group);
    code = wire_view_snapshot(snapshot->data, snapshot->size, &group->restore, err);
    if (code != ERR_OK)
        snapshot->release(snapshot->data, snapshot->size);
    return code;
}

/* The pages of a mapped state would count as this process's until the next snapshot. */
static void let_go_of_pages(const struct wire_snapshot *snapshot)
{
    size_t page = (size_t)getpagesize(), skipped = page - (uintptr_t)snapshot->state % page;

    if (snapshot->state_size > skipped)
        madvise((void *)(snapshot->state + skipped), (snapshot->state_size - skipped) / page * page,
                MADV_DONTNEED);
}

enum error_code snapshots_save(struct raft_group *group, const struct raft_snapshot *snapshot,
                               struct error *err)
{
    struct store_snapshot stored = {.last_index = snapshot->index,
                                    .last_term = snapshot->term,
                                    .data = snapshot->data,
                                    .size = snapshot->size};
    struct wire_snapshot unpacked;
    enum error_code code = group->large
                               ? wire_view_snapshot(snapshot->data, snapshot->size, &unpacked, err)
                               : wire_unpack_snapshot(snapshot->data, snapshot->size, &unpacked, err);

    free(group->cannot_compact);
    group->cannot_compact = NULL;
    if (code != ERR_OK)
        return code;
    code = group->large ? store_draft_save(group->store, snapshot->index, snapshot->term, err)
                        : store_save_snapshot(group->store, &stored, err);
    group->draft.chunk_us = group->reserve_again_us = 0;
    if (code != ERR_OK) {
        wire_free_snapshot(&unpacked);
        return code;
    }
    log_notice("cluster \"%s\": a snapshot up to entry %" PRIu64 " has come from the leader", group->cluster,
               snapshot->index);
    snapshots_drop_restore(group);
    group->restore = unpacked;
    group->snapshot_index = snapshot->index;
    group->snapshot_bytes = snapshot->size;
    group->snapshot_membership = unpacked.membership;
    return ERR_OK;
}

void snapshots_restore(struct raft_group *group)
{
    struct wire_snapshot *snapshot = &group->restore;
    enum error_code failed;
    struct error err;

    if (!snapshot->memory)
        return;
    if (snapshot->last_index > group->applied_index) {
        if (group->callbacks.restore_state &&
            (failed = group->callbacks.restore_state(group->context, snapshot->last_index, snapshot->state,
                                                     snapshot->state_size, &err))) {
            engine_not_applied(group, failed, err.text);
            snapshots_drop_restore(group);
            return;
        }
        if (group->large && group->applied_index) /* not at a start: the log may bring many more */
            room_give_back(group);
        if (group->large)
            let_go_of_pages(snapshot);
        group->applied_index = snapshot->last_index;
        group->applied_term = snapshot->last_term;
        group->applied_membership = snapshot->membership;
        group->applied_us = clock_now_us();
        if (members_learn(group, &err) != ERR_OK)
            engine_fail(group, err.text);
        engine_note_change(group);
    } else if (group->large) { /* an arbiter's log is compacted that way */
        room_give_back(group);
    }
    snapshots_drop_restore(group);
}

/* ---- one's own ---- */

static bool is_due(const struct raft_group *group, uint64_t now_us)
{
    uint64_t entries = group->applied_index - group->snapshot_index;
    uint64_t bytes = store_log_bytes(group->store);
    bool quiet = now_us >= group->applied_us + GROUP_COMPACT_QUIET_US;

    if (group->applied_index <= group->snapshot_index || now_us < group->compact_again_us ||
        group_only_votes(group))
        return false;
    if (group->large)
        return !draft_is_busy(group, now_us) && room_wants_snapshot(group, quiet);
    if (!group->callbacks.pack_state)
        return false;
    if (entries >= 2 * GROUP_COMPACT_ENTRIES || bytes >= 2 * GROUP_COMPACT_BYTES)
        return true;
    return (entries >= GROUP_COMPACT_ENTRIES || bytes >= GROUP_COMPACT_BYTES) && quiet;
}

enum error_code snapshots_pack(const struct raft_group *group, const struct wire_snapshot *snapshot,
                               struct wire_bytes *bytes, struct error *err)
{
    uint8_t digest[SHA256_DIGEST_LENGTH], *sealed;

    TRY(wire_pack_snapshot(snapshot, bytes, err));
    if (generation_lacks_state(snapshot)) /* it is sent to nobody, and an arbiter cannot seal */
        return ERR_OK;
    sealed = malloc(GROUP_SEAL_BYTES + bytes->size);
    if (sealed) {
        SHA256(bytes->data, bytes->size, digest);
        seal_snapshot(rights_sealer(group), snapshot->last_index, snapshot->last_term, digest, sealed);
        memcpy(sealed + GROUP_SEAL_BYTES, bytes->data, bytes->size);
    }
    free(bytes->data);
    *bytes = (struct wire_bytes){sealed, GROUP_SEAL_BYTES + bytes->size};
    return sealed ? ERR_OK : error_set(err, ERR_NO_MEMORY, "no memory for the state");
}

static enum error_code pack_snapshot(struct raft_group *group, struct wire_bytes *out, struct error *err)
{
    struct wire_snapshot snapshot = {.last_index = group->applied_index,
                                     .last_term = group->applied_term,
                                     .membership = group->applied_membership};
    uint8_t *state;
    enum error_code code;

    if (!group->callbacks.pack_state(group->context, &state, &snapshot.state_size))
        return error_set(err, ERR_NO_MEMORY, "no memory for the state");
    snapshot.state = state;
    code = snapshots_pack(group, &snapshot, out, err);
    free(state);
    return code;
}

/* If raft has no memory for it now, the disk's snapshot is ahead of raft's; what raft then has more of its log
 * is committed and does no harm. */
enum error_code snapshots_adopt(struct raft_group *group, const struct raft_snapshot *snapshot,
                                const struct group_membership *membership, struct error *err)
{
    enum raft_code code = raft_trace_compact(&group->tracer, group->raft, clock_now_us(), snapshot);

    free(group->cannot_compact);
    group->cannot_compact = NULL;
    if (code == RAFT_NO_MEMORY)
        return error_set(err, ERR_NO_MEMORY, "no memory for a snapshot of %zu bytes", snapshot->size);
    if (code != RAFT_OK)
        return error_set(err, ERR_INTERNAL,
                         "a snapshot of what was applied is refused: this is a bug, please report it with "
                         "the log");
    log_info("cluster \"%s\": snapshot up to entry %" PRIu64 ", %zu bytes; the log is compacted",
             group->cluster, snapshot->index, snapshot->size);
    group->snapshot_index = snapshot->index;
    group->snapshot_bytes = snapshot->size;
    group->snapshot_membership = *membership;
    engine_step(group);
    return ERR_OK;
}

void snapshots_postpone(struct raft_group *group, const char *why)
{
    group->compact_again_us = clock_now_us() + COMPACT_RETRY_US;
    free(group->cannot_compact);
    group->cannot_compact = strdup(why);
    log_warning("cluster \"%s\": no snapshot can be saved: %s", group->cluster, why);
}

/* On the disk, then in raft. */
static enum error_code take_snapshot(struct raft_group *group, const struct wire_bytes *bytes,
                                     struct error *err)
{
    struct store_snapshot stored = {.last_index = group->applied_index,
                                    .last_term = group->applied_term,
                                    .data = bytes->data,
                                    .size = bytes->size};
    struct raft_snapshot snapshot = {
        .index = group->applied_index, .term = group->applied_term, .data = bytes->data, .size = bytes->size};

    TRY(store_reserve_snapshot(group->store, bytes->size, err));
    TRY(store_save_snapshot(group->store, &stored, err));
    return snapshots_adopt(group, &snapshot, &group->applied_membership, err);
}

void snapshots_compact(struct raft_group *group)
{
    struct wire_bytes bytes;
    struct error err;
    enum error_code code;

    if (group->large)
        room_follow(group);
    if (!is_due(group, clock_now_us()))
        return;
    if (group->large) {
        draft_begin(group);
        return;
    }
    engine_take_output(group); /* what has its room in the log that ends here */
    code = pack_snapshot(group, &bytes, &err);
    if (code == ERR_OK) {
        code = take_snapshot(group, &bytes, &err);
        free(bytes.data);
    }
    if (code == ERR_BUSY || code == ERR_NO_MEMORY)
        snapshots_postpone(group, err.text);
    else if (code != ERR_OK)
        engine_fail(group, err.text);
}
