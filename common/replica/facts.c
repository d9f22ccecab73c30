#include "common/replica/facts.h"

#include <sys/statvfs.h>

#include "common/base/clock.h"

bool replica_disk_free(const char *data_dir, uint64_t *mb)
{
    struct statvfs disk;

    if (statvfs(data_dir, &disk) != 0)
        return false;
    *mb = (uint64_t)disk.f_bavail * disk.f_frsize >> 20;
    return true;
}

void replica_tell_facts(const struct replica *replica, const char *data_dir, struct replica_facts *storage,
                        Mha__CheckFacts *out)
{
    if (data_dir && replica_disk_free(data_dir, &out->disk_free_mb))
        out->data_dir = (char *)data_dir;
    out->program_version = (char *)MHA_VERSION;
    out->wall_clock_us = clock_wall_us();
    out->peers = storage->pointers;
    out->n_peers = 0;
    for (unsigned i = 0; i < replica_member_count(replica); i++) {
        Mha__PeerTrouble *peer = &storage->peers[out->n_peers];
        struct replica_member member;
        replica_member(replica, i, &member);
        if (member.self || member.connected)
            continue;
        mha__peer_trouble__init(peer);
        peer->name = (char *)member.name;
        peer->trouble = (char *)member.trouble;
        storage->pointers[out->n_peers++] = peer;
    }
}
