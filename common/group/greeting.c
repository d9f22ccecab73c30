/* Who may connect. The TLS key says that the other side belongs to the cluster; its greeting says who it is,
 * and the membership that counts here says whether that one is a member. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/group/formation.h"
#include "common/group/rights.h"

#define NON_MEMBER_SEEN_US MS_TO_US(10000) /* whoever is there dials more often, in any profile */

bool greeting_pack(const struct raft_group *group, const char *to, const char *refused,
                   struct wire_bytes *out)
{
    struct wire_hello *hello = calloc(1, sizeof *hello);
    struct error err;
    bool packed;

    if (!hello)
        return false;
    hello->version = WIRE_VERSION;
    hello->knows_arbiter_key = true;
    hello->site = group->site;
    memcpy(hello->cluster, group->cluster, sizeof hello->cluster);
    memcpy(hello->name, group->name, sizeof hello->name);
    hello->id = group->id;
    hello->formed = group->formed;
    if (group->formed) {
        hello->membership = group->membership;
        hello->membership_index = group->membership_index;
    }
    hello->nodes_digest = group->nodes_digest;
    for (unsigned i = 0; i < group->node_count; i++) {
        if (strcmp(group->nodes[i].name, group->name) != 0)
            continue;
        memcpy(hello->address, group->nodes[i].address, sizeof hello->address);
        hello->arbiter = group->nodes[i].arbiter;
    }
    snprintf(hello->refused, sizeof hello->refused, "%s", refused);
    snprintf(hello->to, sizeof hello->to, "%s", to);
    packed = wire_pack_hello(hello, out, &err) == ERR_OK;
    free(hello);
    return packed;
}

/* ---- non-members ---- */

const struct non_member *greeting_non_member(const struct raft_group *group, const char *name,
                                             uint64_t now_us)
{
    for (unsigned i = 0; i < NON_MEMBERS_MAX; i++) {
        const struct non_member *non_member = &group->non_members[i];
        if (name[0] != '\0' && strcmp(non_member->name, name) == 0 &&
            now_us < non_member->seen_us + NON_MEMBER_SEEN_US)
            return non_member;
    }
    return NULL;
}

void greeting_forget(struct raft_group *group, uint64_t id)
{
    for (unsigned i = 0; i < NON_MEMBERS_MAX; i++)
        if (group->non_members[i].id == id)
            memset(&group->non_members[i], 0, sizeof group->non_members[i]);
}

/* One for each name, the newest that was seen; the one that was silent for longest gives way. */
static void remember_non_member(struct raft_group *group, const struct wire_hello *hello, bool limited)
{
    struct non_member *slot = &group->non_members[0];
    const struct non_member *known = greeting_non_member(group, hello->name, clock_now_us());
    const struct peer *peer;

    /* A former member must not be admitted in place of the new host that has its name. */
    if (hello->id == 0 || (hello->formed && known && !known->formed) ||
        (limited && !rights_may_present(group, hello->name)))
        return;
    for (unsigned i = 0; i < NON_MEMBERS_MAX; i++) {
        struct non_member *non_member = &group->non_members[i];
        if (strcmp(non_member->name, hello->name) == 0) {
            slot = non_member;
            break;
        }
        if (non_member->seen_us < slot->seen_us)
            slot = non_member;
    }
    memcpy(slot->name, hello->name, sizeof slot->name);
    memcpy(slot->address, hello->address, sizeof slot->address);
    slot->id = hello->id;
    slot->formed = hello->formed;
    slot->arbiter = hello->arbiter;
    peer = peers_by_name(group, hello->name);
    if (hello->address[0] == '\0' && peer) { /* an older program tells neither */
        memcpy(slot->address, peer->address, sizeof slot->address);
        slot->arbiter = peer->arbiter;
    }
    slot->arbiter |= limited;
    slot->seen_us = clock_now_us();
    engine_note_change(group);
}

/* ---- the judgement ---- */

#define WIPED \
    "its mha4rdb data_dir was wiped or replaced. Restore the old one, or run `mhactl member replace %s`"

#define REPLACED "%s has been replaced by the host at %.100s; run `mhactl leave` on the old one"

/* It is ahead of us, and knows us both as members. */
static bool vouches_for_itself(const struct raft_group *group, const struct wire_hello *hello)
{
    return group->formed && hello->formed && hello->membership_index > group->membership_index &&
           formation_includes_us(group, &hello->membership) &&
           members_has(&hello->membership, hello->name, hello->id);
}

uint64_t greeting_lacks_us(const struct raft_group *group, const struct wire_hello *hello)
{
    bool lacks_us = hello->refused[0] != '\0' && group->formed && hello->formed &&
                    hello->membership_index > group->membership_index &&
                    !formation_includes_us(group, &hello->membership);

    return lacks_us ? hello->membership_index : 0;
}

static void judge_program(const struct raft_group *group, const struct wire_hello *hello,
                          char why[WIRE_REFUSED_BYTES])
{
    if (hello->version != WIRE_VERSION)
        snprintf(why, WIRE_REFUSED_BYTES,
                 "%s speaks protocol version %u and %s version %u; upgrade the older one", hello->name,
                 hello->version, group->name, WIRE_VERSION);
    else if (strcmp(hello->cluster, group->cluster) != 0)
        snprintf(why, WIRE_REFUSED_BYTES,
                 "%s belongs to cluster \"%s\"; make `cluster` the same in both files", hello->name,
                 hello->cluster);
    else if (strcmp(hello->name, group->name) == 0)
        snprintf(why, WIRE_REFUSED_BYTES, "two nodes call themselves %s; give each its own `node`",
                 group->name);
}

/* No group yet, on either side or on one. */
static void judge_unformed(const struct raft_group *group, const struct wire_hello *hello,
                           char why[WIRE_REFUSED_BYTES])
{
    if (hello->formed && !members_has(&hello->membership, hello->name, hello->id)) {
        snprintf(why, WIRE_REFUSED_BYTES,
                 "%s is missing from its own member list; run `mhactl member add %s` on a member",
                 hello->name, hello->name);
    } else if (hello->formed) {
        if (formation_includes_us(group, &hello->membership))
            return;
        if (group_membership_by_name(&hello->membership, group->name))
            snprintf(why, WIRE_REFUSED_BYTES, "%s knows %s by another identity: " WIPED, hello->name,
                     group->name, group->name);
        else
            snprintf(why, WIRE_REFUSED_BYTES,
                     "%s is not a member yet; run `mhactl join` again, or `mhactl member add %s`",
                     group->name, group->name);
    } else if (!peers_by_name((struct raft_group *)group, hello->name)) {
        snprintf(why, WIRE_REFUSED_BYTES,
                 "%s is not in the `nodes` of %s; make `nodes` the same in all files", hello->name,
                 group->name);
    } else if (hello->nodes_digest != group->nodes_digest) {
        snprintf(why, WIRE_REFUSED_BYTES,
                 "the `nodes` of %s and %s differ in their names or arbiters; make them the same",
                 hello->name, group->name);
    }
}

/* We have a membership: is that one in it? What its own says of us is for the other side to judge, as that
 * may come to nothing. */
static void judge_member(struct raft_group *group, const struct wire_hello *hello, bool limited,
                         char why[WIRE_REFUSED_BYTES])
{
    const struct group_membership_member *member = members_find(group, hello->name);
    const struct peer *peer = peers_by_name(group, hello->name);

    if (member && member->id == hello->id) {
        const struct group_membership_member *ours =
            hello->formed ? group_membership_by_name(&hello->membership, group->name) : NULL;
        bool behind = hello->membership_index < group->membership_index &&
                      formation_includes_us(group, &group->membership);
        if (ours && ours->id != group->id && hello->membership_index > group->membership_index)
            snprintf(why, WIRE_REFUSED_BYTES, REPLACED, group->name, ours->address);
        else if (ours && ours->id != group->id && !behind)
            snprintf(why, WIRE_REFUSED_BYTES, "%s knows %s by another identity: " WIPED, hello->name,
                     group->name, group->name);
        return;
    }
    if (member && hello->formed && hello->membership_index < group->membership_index && peer &&
        peers_connected(peer)) {
        snprintf(why, WIRE_REFUSED_BYTES, REPLACED, hello->name, peer->address);
        return;
    }
    if (group_membership_by_name(&group->membership, hello->name))
        snprintf(why, WIRE_REFUSED_BYTES, "%s has a new identity: " WIPED, hello->name, hello->name);
    else
        snprintf(why, WIRE_REFUSED_BYTES,
                 "%s is not a member of the group; add it with `mhactl member add %s`", hello->name,
                 hello->name);
    remember_non_member(group, hello, limited);
}

/* The member that vouches for itself may be one that is not configured here. */
static void adopt_vouched_peer(struct raft_group *group, const struct wire_hello *hello,
                               char why[WIRE_REFUSED_BYTES])
{
    struct peer *peer = peers_by_name(group, hello->name);
    const struct group_membership_member *member = group_membership_by_id(&hello->membership, hello->id);
    struct error err;

    if (!peer) {
        if (peers_add(group, member->name, member->address, member->arbiter, false, &err) != ERR_OK) {
            snprintf(why, WIRE_REFUSED_BYTES, "%.200s", err.text);
            return;
        }
        peer = peers_by_name(group, hello->name);
    }
    peer->vouched_id = peer->id = hello->id;
    peer->vouched_index = hello->membership_index;
}

void greeting_judge(struct raft_group *group, const struct wire_hello *hello, bool limited,
                    char why[WIRE_REFUSED_BYTES])
{
    const struct peer *peer;

    why[0] = '\0';
    judge_program(group, hello, why);
    if (why[0] == '\0' && (group->formed || formation_includes_us(group, &hello->membership)))
        generation_judge(group, hello, why);
    if (why[0] != '\0')
        return;
    if (!limited && hello->membership_index > group->listed_index &&
        formation_includes_us(group, &hello->membership))
        group->listed_index = hello->membership_index;
    if (vouches_for_itself(group, hello) && (!limited || rights_may_vouch(group, hello)))
        adopt_vouched_peer(group, hello, why);
    else if (group->formed)
        judge_member(group, hello, limited, why);
    else
        judge_unformed(group, hello, why);
    peer = peers_by_name(group, hello->name);
    if (limited && why[0] == '\0' && !(peer && rights_is_arbiter(group, peer)))
        snprintf(why, WIRE_REFUSED_BYTES,
                 "%s has only the arbiter's key, and %s does not know it as the arbiter", hello->name,
                 group->name);
}
