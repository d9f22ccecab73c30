#include "common/group/generation.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/log.h"
#include "common/group/formation.h"

/* A generation is named by its first index: the second of its founding, then the founder's place. One that is a second
 * later stays ahead of it for a day, at 10,000 entries a second. */
#define PLACE_INDEXES ((uint64_t)1 << 26)
#define SECOND_INDEXES (PLACE_INDEXES * RAFT_MEMBERS_MAX)
/* Two that take over apart from each other start from the same term. */
#define PLACE_TERMS 20

bool generation_lacks_state(const struct wire_snapshot *snapshot)
{
    return snapshot->last_index == snapshot->membership.generation;
}

uint32_t group_generation_s(const struct raft_group *group)
{
    return (uint32_t)(group->membership.generation / SECOND_INDEXES);
}

static uint64_t end_of_own_log(struct raft_group *group)
{
    struct raft_status status;

    group_status(group, &status);
    return status.last_index;
}

static enum error_code keep_old_log(struct raft_group *group, struct error *err)
{
    char name[32];

    engine_take_output(group);
    if (!group->formed)
        return ERR_OK;
    snprintf(name, sizeof name, GENERATION_PREFIX "%" PRIu64, group->membership.generation / PLACE_INDEXES);
    if (store_copy(group->store, name, err) != ERR_OK)
        return error_prefix(err, "no copy can be kept of the log from before the takeover");
    log_notice("cluster \"%s\": the log from before the takeover is kept in the folder %s", group->cluster,
               name);
    return ERR_OK;
}

static enum error_code restart_from(struct raft_group *group, const struct wire_snapshot *snapshot,
                                    struct error *err)
{
    struct store_snapshot stored = {.last_index = snapshot->last_index, .last_term = snapshot->last_term};
    struct store_recovered recovered;
    struct wire_bytes bytes;
    enum error_code code;

    TRY(snapshots_pack(group, snapshot, &bytes, err));
    stored.data = bytes.data;
    stored.size = bytes.size;
    engine_stop(group);
    for (unsigned i = 0; i < group->peer_count; i++) {
        group->peers[i].without_us_index = 0;
        group->peers[i].wish = VOTE_UNCHANGED;
        if (group->peers[i].link)
            peers_reset(&group->peers[i]);
    }
    code = store_leave_history(group->store, &stored, &recovered, err);
    if (code == ERR_OK)
        code = formation_resume(group, &recovered, err);
    free(bytes.data);
    return code;
}

static bool is_among_voters(const struct group_founding *founding, const char *name)
{
    for (unsigned i = 0; i < founding->voter_count; i++)
        if (strcmp(founding->voters[i], name) == 0)
            return true;
    return false;
}

enum error_code group_found_generation(struct raft_group *group, const struct group_founding *founding,
                                       struct error *err)
{
    struct wire_snapshot snapshot = {
        .membership = group->membership, .state = founding->state, .state_size = founding->state_size};
    const struct group_membership_member *self = group_membership_by_id(&snapshot.membership, group->id);
    struct raft_status status;
    uint64_t second, place;
    enum error_code code;

    if (group->failed || !self || group->removed || group_only_votes(group) || group->cannot_apply[0])
        return error_set(err, ERR_REFUSED, "%s is no working member with a database; see mhactl status",
                         group->name);
    group_status(group, &status);
    second = MAX(founding->at_s, status.last_index / SECOND_INDEXES + 1);
    place = (uint64_t)(self - snapshot.membership.members);
    snapshot.membership.generation = second * SECOND_INDEXES + place * PLACE_INDEXES;
    snapshot.last_index = snapshot.membership.generation + 1;
    snapshot.last_term = status.term + GENERATION_TERM_GAP + place * PLACE_TERMS;
    memset(&snapshot.membership.joining, 0, sizeof snapshot.membership.joining);
    for (unsigned i = 0; i < snapshot.membership.count; i++) {
        struct group_membership_member *member = &snapshot.membership.members[i];

        member->voter = member == self || is_among_voters(founding, member->name);
        member->voteless = !member->voter;
    }
    TRY(keep_old_log(group, err));
    log_warning("cluster \"%s\": %s takes over without the old majority, with %u of %u members as voters",
                group->cluster, group->name, group_membership_voters(&snapshot.membership),
                snapshot.membership.count);
    if ((code = restart_from(group, &snapshot, err)) != ERR_OK)
        engine_fail(group, err->text);
    return code;
}

/* Another group may have been formed with the same name and key. One that has removed us is still ours. */
static bool is_of_our_group(const struct raft_group *group, const struct wire_hello *hello)
{
    return hello->version == WIRE_VERSION && strcmp(hello->cluster, group->cluster) == 0 &&
           members_has(&hello->membership, hello->name, hello->id) && hello->id != group->id &&
           (formation_includes_us(group, &hello->membership) ||
            members_has(&group->membership, hello->name, hello->id));
}

bool generation_follow(struct raft_group *group, const struct wire_hello *hello, bool limited)
{
    uint64_t generation = hello->membership.generation;
    struct wire_snapshot snapshot = {
        .last_index = generation, .last_term = 1, .membership = hello->membership};
    struct error err;

    if (limited || !hello->formed || generation / SECOND_INDEXES > UINT32_MAX ||
        generation <= end_of_own_log(group) || !is_of_our_group(group, hello))
        return false;
    /* With a vote it would campaign, and others that have no state either might elect it. */
    for (unsigned i = 0; i < snapshot.membership.count; i++)
        snapshot.membership.members[i].voter &= snapshot.membership.members[i].id != group->id;
    if (group_membership_voters(&snapshot.membership) == 0)
        return false;
    if (group->formed)
        log_warning(
            "cluster \"%s\": %s reports a takeover without the old majority; this member gives up what "
            "it leads, and follows",
            group->cluster, hello->name);
    if (keep_old_log(group, &err) != ERR_OK || restart_from(group, &snapshot, &err) != ERR_OK)
        engine_fail(group, err.text);
    return true;
}

void generation_judge(const struct raft_group *group, const struct wire_hello *hello,
                      char why[WIRE_REFUSED_BYTES])
{
    uint64_t ours = group->membership.generation, theirs = hello->membership.generation;

    if (hello->formed && (group->formed ? ours != theirs : theirs > 0))
        snprintf(why, WIRE_REFUSED_BYTES,
                 "%s has not followed a site's takeover; it must run this version, and reach a database host "
                 "that has",
                 ours < theirs ? group->name : hello->name);
}
