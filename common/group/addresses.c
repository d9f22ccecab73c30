/* Where a member is dialled.
 *
 * At first at its address in `nodes`, if it is listed there: an operator may have moved it, or may know a
 * better route than the log does. But the file may also be older than the log. So an address that was the
 * log's changes with the log; and a member that connects to us without answering at our address for it is
 * tried at the one that it announces. Of two members, the one that came later knows where the other is. */
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/digest.h"
#include "common/base/log.h"
#include "common/group/internal.h"

/* Long enough for a link to dial, shake hands and greet. */
#define TRY_US MS_TO_US(NET_HANDSHAKE_MS)

const struct group_node *addresses_own_node(const struct raft_group *group)
{
    unsigned i = 0;

    while (i + 1 < group->node_count && strcmp(group->nodes[i].name, group->name) != 0)
        i++;
    return &group->nodes[i];
}

/* false: not an address, or no memory; the link stays as it is. */
static bool dial_peer(struct peer *peer, const char *address)
{
    struct net_link *link;

    peer->changed_us = clock_now_us();
    if (net_link_new(peer->group->group, address, peer, &link, NULL) != ERR_OK)
        return false;
    net_link_free(peer->link);
    peer->link = link;
    peer->welcomed = false;
    peer->trouble[0] = '\0';
    return true;
}

static void adopt_address(struct peer *peer, const char *address)
{
    log_notice("cluster \"%s\": %s is at %s, no longer at %s", peer->group->cluster, peer->name, address,
               peer->address);
    memcpy(peer->address, address, strlen(address) + 1);
    peer->tries_announced = false;
    peer->group->noted_index = 0; /* so that `nodes` follows */
}

static uint64_t digest_of(const char *address)
{
    return digest_bytes(DIGEST_BEGIN, address, strlen(address));
}

void addresses_follow_log(struct peer *peer, const char *address)
{
    uint64_t before = peer->logged_address;

    peer->logged_address = digest_of(address);
    if (before != peer->logged_address && before == digest_of(peer->address) && dial_peer(peer, address))
        adopt_address(peer, address);
}

/* Only the address that is dialled can be confirmed, or a member could claim one at which it does not answer. */
void addresses_announce(struct peer *peer, const char address[GROUP_ADDRESS_BYTES])
{
    if (peer->tries_announced && strcmp(peer->announced, address) != 0)
        peer->tries_announced = !dial_peer(peer, peer->address);
    if (!peer->tries_announced)
        memcpy(peer->announced, address, sizeof peer->announced);
}

void addresses_confirm(struct peer *peer)
{
    peer->changed_us = clock_now_us();
    if (peer->tries_announced && peer->announced[0])
        adopt_address(peer, peer->announced);
}

void addresses_tick(struct peer *peer, uint64_t now_us)
{
    if (!peer->name[0] || peers_connected(peer) || now_us < peer->changed_us + TRY_US)
        return;
    if (peer->tries_announced)
        peer->tries_announced = !dial_peer(peer, peer->address);
    else if (peer->conn && strcmp(peer->announced, peer->address) != 0)
        peer->tries_announced = dial_peer(peer, peer->announced);
}

bool group_is_unreachable(const struct raft_group *group, char *text, size_t size)
{
    bool reaches = false;

    for (unsigned i = 0; i < group->peer_count; i++) {
        const struct peer *peer = &group->peers[i];
        if (peer->conn)
            return false;
        reaches = reaches || (peers_connected(peer) && clock_now_us() >= peer->changed_us + 2 * TRY_US);
    }
    if (reaches)
        snprintf(text, size,
                 "%s reaches other members, but none of them can connect to it at %s, so its view of the "
                 "cluster is out of date; check that address, `listen` and the firewall on %s",
                 group->name, addresses_own_node(group)->address, group->name);
    return reaches;
}
