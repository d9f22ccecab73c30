/* relay.h - which parts of an address's list of clients every other agent has. Pure.
 *
 * The list is cut into parts that change one by one (VipClients of vipd.proto). A part stays pending for a
 * node until a message with it has left for that node, so that one which found no room is sent as soon as
 * there is some, in its newest form; for a new node all are pending. */
#ifndef MHA_VIP_RELAY_H
#define MHA_VIP_RELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "vipd.pb-c.h"

#define RELAY_PARTS 512 /* IPv4 uses half of them */
#define RELAY_PART_BYTES 3000
#define RELAY_CLIENT6_BYTES 20
#define RELAY_NODES_MAX 16
#define RELAY_MESSAGE_BYTES 3072 /* of an encoded VipClients, without the address */

/* Begins as zeros, and owns the memory of its clients until it is cleared. */
struct relay_list {
    struct relay_part {
        void *clients; /* as in VipClientsPart; NULL: none */
        uint16_t size; /* bytes */
        bool v6;
    } parts[RELAY_PARTS];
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
void relay_list_clear(struct relay_list *list);

/* vipd says: these are its clients. */
void relay_take(struct relay *relay, const Mha__VipClients *clients);
/* It begins with all of them again, or the address has left. Frees the list. */
void relay_forget(struct relay *relay);
/* The nodes that can be reached now. */
void relay_reach(struct relay *relay, const uint64_t *nodes, unsigned count);
/* What node number `node` lacks, as much as one message holds; false: nothing. */
bool relay_next(const struct relay *relay, unsigned node, struct relay_message *out);
/* That message has left for it. */
void relay_sent(struct relay *relay, unsigned node, const struct relay_message *message);

#endif
