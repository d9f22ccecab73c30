/* A large group's budget. With a state of S bytes, the snapshot and the room for the next one take S each. A
 * snapshot begins when the log has reached S/3, and from S/2 on the owner holds back its large entries. The log's
 * restart copies what came in between. So the peak is 2.7 S on disk. In memory it is 1.7 S: the state, the log, and
 * the pages that have changed since the fork. */
#include <sys/param.h>

#include "common/base/clock.h"
#include "common/group/internal.h"

#define MB ((uint64_t)1 << 20)
#define DUE_BYTES_MIN (6 * MB)
#define CROWDED_BYTES_MIN (12 * MB)
#define OVERRUN_BYTES (8 * MB) /* of a crowded log, for small entries and those that were on their way */
#define FIXED_BYTES (2 * STORE_SLACK_BYTES + CROWDED_BYTES_MIN) /* of the peak, whatever the state's size */
#define SLACK_BYTES_MIN (4 * MB)
#define HOLD_PAUSE_US MS_TO_US(1000)
#define STUCK_US MS_TO_US(60000)

static uint64_t state_bytes(const struct raft_group *group)
{
    return group->callbacks.state_bytes(group->context);
}

/* What has been deleted since the last snapshot still takes its room. */
static uint64_t base_bytes(const struct raft_group *group)
{
    return MAX(state_bytes(group), group->snapshot_bytes);
}

static uint64_t crowded_bytes(const struct raft_group *group)
{
    return MAX(base_bytes(group) / 2, CROWDED_BYTES_MIN);
}

void room_follow(struct raft_group *group)
{
    uint64_t bytes = state_bytes(group), now_us = clock_now_us();

    if (store_room(group->store).reserved_bytes >= bytes + SLACK_BYTES_MIN || now_us < group->hold_again_us)
        return;
    store_hold(group->store, bytes + STORE_SLACK_BYTES);
    if (store_room(group->store).reserved_bytes < bytes + SLACK_BYTES_MIN)
        group->hold_again_us = now_us + HOLD_PAUSE_US;
}

void room_give_back(struct raft_group *group)
{
    if (group->draft.chunk_us) /* the leader's next one is being written there */
        return;
    store_give_back(group->store, base_bytes(group) + STORE_SLACK_BYTES);
    group->hold_again_us = 0;
    room_follow(group);
}

/* On a tight disk the log has only its spares. */
static bool is_pressed(const struct raft_group *group, struct store_room room)
{
    return room.free_bytes < room.floor_bytes &&
           store_log_bytes(group->store) >= STORE_LARGE_SEGMENT_BYTES / 2;
}

/* To a database host, whose transfer a new snapshot would begin again. An arbiter may be unable to finish its own. */
static bool sends_snapshot(const struct raft_group *group, const struct raft_status *raft)
{
    uint64_t now_us = clock_now_us();
    struct group_member member;

    for (const struct raft_peer_status *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        if (!peer->snapshot_bytes || now_us >= peer->heard_us + group->election_us)
            continue;
        for (unsigned i = 0; i < group_member_count(group); i++) {
            group_member_at(group, i, &member);
            if (member.id == peer->id && !member.arbiter)
                return true;
        }
    }
    return false;
}

void group_want_snapshot(struct raft_group *group, uint64_t index)
{
    struct raft_status raft;

    if (index)
        group_status(group, &raft);
    group->wanted_index = index && raft.role == RAFT_LEADER && !sends_snapshot(group, &raft) ? index : 0;
}

/* A quiet moment is used to keep the next start short. */
bool room_wants_snapshot(const struct raft_group *group, bool quiet)
{
    uint64_t log_bytes = store_log_bytes(group->store), base = base_bytes(group);

    if (state_bytes(group) + MB < group->snapshot_bytes - group->snapshot_bytes / (quiet ? 8 : 2))
        return true;
    if (is_pressed(group, store_room(group->store)) ||
        (group->wanted_index > group->snapshot_index && group->wanted_index <= group->applied_index))
        return true;
    return log_bytes >= (quiet ? MAX(base / 8, STORE_LARGE_SEGMENT_BYTES) : MAX(base / 3, DUE_BYTES_MIN));
}

/* A new leader may have applied nothing since its snapshot, and can then make none for the arbiter. */
static bool awaits_first_commit(struct raft_group *group)
{
    struct raft_status status;

    group_status(group, &status);
    return !status.current;
}

bool room_log_may_grow(struct raft_group *group)
{
    store_set_last_resort(group->store, group->applied_index <= group->snapshot_index ||
                                            (group_only_votes(group) && awaits_first_commit(group)));
    return !group->draft.ended ||
           store_log_bytes(group->store) < MAX(crowded_bytes(group), group->draft.log_bytes) + OVERRUN_BYTES;
}

/* Once the log is full, only a snapshot of all of it helps: there is no room to copy what would follow. */
static uint64_t wanted_index(const struct raft_group *group, struct store_room room)
{
    if (!group_only_votes(group) || !is_pressed(group, room))
        return 0;
    return MAX(group->snapshot_index + 1, group->cannot_store ? group->applied_index : 0);
}

struct group_room group_room(const struct raft_group *group)
{
    struct store_room room = store_room(group->store);
    uint64_t usable = room.taken_bytes + room.free_bytes, kept = room.floor_bytes + FIXED_BYTES;
    bool is_long = store_log_bytes(group->store) >= crowded_bytes(group);

    return (struct group_room){
        .disk_bytes = room.disk_bytes,
        .free_bytes = room.free_bytes,
        .floor_bytes = room.floor_bytes,
        .least_bytes = room.least_bytes,
        .reserved_bytes = room.reserved_bytes,
        .state_bytes_max = room.free_bytes < room.floor_bytes || usable < kept ? 0 : (usable - kept) / 3,
        .wanted_index = wanted_index(group, room),
        .crowded = is_long && group->draft.ended,
        .stuck = is_long && (group->draft.ended ? clock_now_us() > group->draft.begun_us + STUCK_US
                                                : group->cannot_compact != NULL)};
}
