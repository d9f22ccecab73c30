#include "vipd/unprivileged/listing.h"

#include <string.h>

#include "vipd.pb-c.h"

/* splitmix64's last step: each bit of the result depends on all of the client's. */
static uint64_t mix_bits(uint64_t client)
{
    client = (client ^ client >> 30) * 0xbf58476d1ce4e5b9u;
    client = (client ^ client >> 27) * 0x94d049bb133111ebu;
    return client ^ client >> 31;
}

size_t listing_client_bytes(int family)
{
    return family == AF_INET6 ? LISTING_CLIENT_BYTES : sizeof(uint64_t);
}

struct segment_ends listing_read_client(const struct ip_address *address, const uint8_t *client)
{
    uint64_t number;

    if (address->family == AF_INET6)
        return (struct segment_ends){*address, ip_address_from_bytes(AF_INET6, client),
                                     (uint16_t)(client[18] << 8 | client[19]),
                                     (uint16_t)(client[16] << 8 | client[17])};
    memcpy(&number, client, sizeof number);
    return (struct segment_ends){*address,
                                 ip_address_from_bytes(AF_INET, &(uint32_t){htonl((uint32_t)(number >> 32))}),
                                 (uint16_t)number, (uint16_t)(number >> 16)};
}

static void write_client(int family, const struct segment_ends *ends, uint8_t *out)
{
    uint32_t ports = (uint32_t)ends->to_port << 16 | ends->from_port, address;

    if (family == AF_INET6) {
        memcpy(out, ends->to.bytes, 16);
        memcpy(out + 16, &(uint32_t){htonl(ports)}, sizeof ports);
        return;
    }
    memcpy(&address, ends->to.bytes, sizeof address);
    memcpy(out, &(uint64_t){(uint64_t)ntohl(address) << 32 | ports}, sizeof(uint64_t));
}

static unsigned parts_of(const struct listing *listing)
{
    return listing->family == AF_INET6 ? 2 * LISTING_PARTS : LISTING_PARTS;
}

/* Of client number `i` of `clients`. */
static uint64_t hash_client(const struct listing *listing, const void *clients, size_t i)
{
    const size_t size = listing_client_bytes(listing->family);
    uint64_t words[3] = {0};

    memcpy(words, (const uint8_t *)clients + i * size, size);
    return mix_bits(words[0] ^ mix_bits(words[1] ^ mix_bits(words[2]))); /* mix(0) is 0 */
}

void listing_forget(struct listing *listing)
{
    memset(listing->sent, 0, sizeof listing->sent);
}

void listing_begin(struct listing *listing)
{
    listing->count = 0;
}

void listing_add(struct listing *listing, const struct segment_ends *to_client)
{
    if (listing->count < LISTING_CLIENTS_MAX)
        write_client(listing->family, to_client,
                     listing->clients + listing->count++ * listing_client_bytes(listing->family));
}

void listing_end(struct listing *listing)
{
    const size_t size = listing_client_bytes(listing->family);
    const unsigned parts = parts_of(listing);
    uint32_t next[2 * LISTING_PARTS] = {0};

    for (unsigned i = 0; i < listing->count; i++)
        next[hash_client(listing, listing->clients, i) % parts]++;
    listing->first[0] = 0;
    for (unsigned i = 0; i < parts; i++) {
        listing->first[i + 1] = listing->first[i] + next[i];
        next[i] = listing->first[i];
    }
    for (unsigned i = 0; i < listing->count; i++)
        memcpy((uint8_t *)listing->sorted + size * next[hash_client(listing, listing->clients, i) % parts]++,
               listing->clients + size * i, size);
}

/* Whatever their order; never 0. */
static uint64_t digest_part(const struct listing *listing, unsigned part)
{
    uint64_t sum = 1;

    for (uint32_t i = listing->first[part]; i < listing->first[part + 1]; i++)
        sum += mix_bits(hash_client(listing, listing->sorted, i) + 1);
    return sum ? sum : 1;
}

static size_t part_count(const struct listing *listing, unsigned part)
{
    size_t count = listing->first[part + 1] - listing->first[part];
    size_t most = LISTING_PART_MAX * LISTING_PARTS / parts_of(listing);

    return count < most ? count : most;
}

struct message {
    Mha__VipClients clients;
    Mha__VipClientsPart parts[2 * LISTING_PARTS], *pointers[2 * LISTING_PARTS];
};

/* false: there is no room for it. */
static bool take_part(struct listing *listing, unsigned part, struct message *message, size_t room)
{
    Mha__VipClients *clients = &message->clients;
    Mha__VipClientsPart *next = &message->parts[clients->n_parts];

    mha__vip_clients_part__init(next);
    next->part = part;
    if (listing->family == AF_INET6) {
        next->clients6.len = part_count(listing, part) * LISTING_CLIENT_BYTES;
        next->clients6.data = (uint8_t *)listing->sorted + listing->first[part] * LISTING_CLIENT_BYTES;
    } else {
        next->n_clients = part_count(listing, part);
        next->clients = &listing->sorted[listing->first[part]];
    }
    message->pointers[clients->n_parts++] = next;
    if (mha__vip_clients__get_packed_size(clients) <= room) {
        listing->sent[part] = digest_part(listing, part);
        return true;
    }
    clients->n_parts--;
    return false;
}

size_t listing_next(struct listing *listing, bool refresh, uint8_t *out, size_t room)
{
    static struct message message;
    const unsigned parts = parts_of(listing);
    bool fits = true;

    mha__vip_clients__init(&message.clients);
    message.clients.parts = message.pointers;
    for (unsigned i = 0; i < parts && fits; i++)
        if (listing->sent[i] != digest_part(listing, i))
            fits = take_part(listing, i, &message, room);
    for (unsigned i = 0; i < parts && fits && refresh && message.clients.n_parts < parts; i++) {
        fits = take_part(listing, listing->turn, &message, room);
        if (fits)
            listing->turn = (listing->turn + 1) % parts;
    }
    return message.clients.n_parts ? mha__vip_clients__pack(&message.clients, out) : 0;
}
