#include "common/group/facts.h"

#include <sys/statvfs.h>

#include "common/base/clock.h"
#include "common/group/internal.h"

bool group_disk_free(const char *data_dir, uint64_t *mb)
{
    struct statvfs disk;

    if (statvfs(data_dir, &disk) != 0)
        return false;
    *mb = (uint64_t)disk.f_bavail * disk.f_frsize >> 20;
    return true;
}

static void report_round_trip(const struct raft_group *group, const char *name, struct group_facts *storage,
                              Mha__CheckFacts *out)
{
    Mha__RoundTrip *trip = &storage->round_trips[out->n_round_trips];

    mha__round_trip__init(trip);
    trip->name = (char *)name;
    trip->us = net_link_round_trip_us(peers_by_name((struct raft_group *)group, name)->link);
    storage->round_trip_pointers[out->n_round_trips++] = trip;
}

void group_report_facts(const struct raft_group *group, const char *data_dir, struct group_facts *storage,
                        Mha__CheckFacts *out)
{
    if (data_dir && group_disk_free(data_dir, &out->disk_free_mb))
        out->data_dir = (char *)data_dir;
    out->program_version = (char *)MHA_VERSION;
    out->wall_clock_us = clock_wall_us();
    out->peers = storage->pointers;
    out->round_trips = storage->round_trip_pointers;
    out->n_peers = out->n_round_trips = 0;
    for (unsigned i = 0; i < group_member_count(group); i++) {
        Mha__PeerTrouble *peer = &storage->peers[out->n_peers];
        struct group_member member;
        group_member_at(group, i, &member);
        if (!member.self && member.connected)
            report_round_trip(group, member.name, storage, out);
        if (member.self || member.connected)
            continue;
        mha__peer_trouble__init(peer);
        peer->name = (char *)member.name;
        peer->trouble = (char *)member.trouble;
        storage->pointers[out->n_peers++] = peer;
    }
}

void group_fill_non_members(const struct raft_group *group, uint64_t now_us,
                            struct group_non_member_list *storage, Mha__StatusReply *out)
{
    out->n_strangers = group_non_members(group, storage->seen, GROUP_NON_MEMBERS_MAX);
    out->strangers = storage->pointers;
    for (size_t i = 0; i < out->n_strangers; i++) {
        const struct group_non_member *seen = &storage->seen[i];
        Mha__Stranger *message = &storage->messages[i];
        mha__stranger__init(message);
        message->id = seen->id;
        message->name = (char *)seen->name;
        message->address = (char *)seen->address;
        message->kind = seen->arbiter ? MHA__MEMBER_KIND__MEMBER_ARBITER : MHA__MEMBER_KIND__MEMBER_DATA;
        message->seen_ms_ago = now_us > seen->seen_us ? (now_us - seen->seen_us) / 1000 : 0;
        message->replaces = seen->replaces;
        storage->pointers[i] = message;
    }
}
