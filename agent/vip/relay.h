/* relay.h - which parts of the list of clients every other agent has. Pure.
 *
 * The list is cut into parts that change one by one (VipClients of vipd.proto). A part stays pending for a
 * node until a message with it has left for that node, so that one which found no room is sent as soon as
 * there is some, in its newest form; for a new node all are pending. */
#ifndef MHA_VIP_RELAY_H
#define MHA_VIP_RELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "vipd.pb-c.h"

#define RELAY_PARTS 256
#define RELAY_PART_MAX 300 /* clients of one */
#define RELAY_NODES_MAX 16
#define RELAY_MESSAGE_BYTES 3072 /* of an encoded VipClients */

struct relay_list {
    uint16_t counts[RELAY_PARTS];
    uint64_t clients[RELAY_PARTS][RELAY_PART_MAX];
};

struct relay {
    struct relay_list list;
    bool known[RELAY_PARTS]; /* vipd has said something of it */
    unsigned node_count;
    struct relay_node {
        uint64_t id;
        bool owes[RELAY_PARTS];
    } nodes[RELAY_NODES_MAX];
};

struct relay_message {
    Mha__VipClients clients; /* points into the list */
    Mha__VipClientsPart parts[RELAY_PARTS], *pointers[RELAY_PARTS];
};

/* true: it is another list now. A part that cannot be is passed over. */
bool relay_list_take(struct relay_list *list, const Mha__VipClientsPart *part);

/* vipd says: these are its clients. */
void relay_take(struct relay *relay, const Mha__VipClients *clients);
/* It begins with all of them again, or the address has left. */
void relay_forget(struct relay *relay);
/* The nodes that can be reached now. */
void relay_reach(struct relay *relay, const uint64_t *nodes, unsigned count);
/* What node number `node` lacks, as much as one message holds; false: nothing. */
bool relay_next(const struct relay *relay, unsigned node, struct relay_message *out);
/* That message has left for it. */
void relay_sent(struct relay *relay, unsigned node, const struct relay_message *message);

#endif
