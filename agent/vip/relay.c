#include "agent/vip/relay.h"

#include <stdlib.h>
#include <string.h>

bool relay_list_take(struct relay_list *list, const Mha__VipClientsPart *part)
{
    const bool v6 = part->clients6.len > 0;
    const void *clients = v6 ? (const void *)part->clients6.data : part->clients;
    const size_t size = v6 ? part->clients6.len : part->n_clients * sizeof part->clients[0];
    struct relay_part *kept;

    if (part->part >= RELAY_PARTS || size > RELAY_PART_BYTES || (v6 && size % RELAY_CLIENT6_BYTES != 0))
        return false;
    kept = &list->parts[part->part];
    if (kept->size == size && kept->v6 == v6 && (size == 0 || memcmp(kept->clients, clients, size) == 0))
        return false;
    free(kept->clients);
    *kept = (struct relay_part){.clients = size ? malloc(size) : NULL};
    if (kept->clients) { /* without memory it is empty */
        memcpy(kept->clients, clients, size);
        kept->size = (uint16_t)size;
        kept->v6 = v6;
    }
    return true;
}

void relay_list_clear(struct relay_list *list)
{
    for (unsigned i = 0; i < RELAY_PARTS; i++)
        if (list->parts[i].clients) {
            free(list->parts[i].clients);
            list->parts[i] = (struct relay_part){0};
        }
}

void relay_forget(struct relay *relay)
{
    relay_list_clear(&relay->list);
    memset(relay->known, 0, sizeof relay->known);
    for (unsigned node = 0; node < relay->node_count; node++)
        memset(relay->nodes[node].owes, 0, sizeof relay->nodes[node].owes);
}

void relay_take(struct relay *relay, const Mha__VipClients *clients)
{
    for (size_t i = 0; i < clients->n_parts; i++) {
        uint32_t part = clients->parts[i]->part;

        /* A part may be empty here while the others still have the last holder's clients in it. */
        if (part >= RELAY_PARTS || (!relay_list_take(&relay->list, clients->parts[i]) && relay->known[part]))
            continue;
        relay->known[part] = true;
        for (unsigned node = 0; node < relay->node_count; node++)
            relay->nodes[node].owes[part] = true;
    }
}

void relay_reach(struct relay *relay, const uint64_t *nodes, unsigned count)
{
    struct relay_node next[RELAY_NODES_MAX];
    unsigned next_count = 0;

    for (unsigned i = 0; i < count && i < RELAY_NODES_MAX; i++) {
        struct relay_node *node = &next[next_count++];

        node->id = nodes[i];
        memcpy(node->owes, relay->known, sizeof node->owes);
        for (unsigned k = 0; k < relay->node_count; k++)
            if (relay->nodes[k].id == nodes[i])
                *node = relay->nodes[k];
    }
    memcpy(relay->nodes, next, next_count * sizeof next[0]);
    relay->node_count = next_count;
}

bool relay_next(const struct relay *relay, unsigned node, struct relay_message *out)
{
    size_t bytes = 0, part_bytes;

    mha__vip_clients__init(&out->clients);
    out->clients.parts = out->pointers;
    for (unsigned i = 0; i < RELAY_PARTS; i++) {
        const struct relay_part *kept = &relay->list.parts[i];
        Mha__VipClientsPart *part = &out->parts[out->clients.n_parts];

        if (!relay->nodes[node].owes[i])
            continue;
        mha__vip_clients_part__init(part);
        part->part = i;
        if (kept->v6) {
            part->clients6 = (ProtobufCBinaryData){kept->size, kept->clients};
        } else {
            part->n_clients = kept->size / sizeof part->clients[0];
            part->clients = kept->clients;
        }
        part_bytes = mha__vip_clients_part__get_packed_size(part);
        bytes += part_bytes + (part_bytes < 128 ? 2 : 3); /* with its tag and its length */
        if (bytes > RELAY_MESSAGE_BYTES)
            break;
        out->pointers[out->clients.n_parts++] = part;
    }
    return out->clients.n_parts > 0;
}

void relay_sent(struct relay *relay, unsigned node, const struct relay_message *message)
{
    for (size_t i = 0; i < message->clients.n_parts; i++)
        relay->nodes[node].owes[message->parts[i].part] = false;
}
