#include "common/group/seal.h"

#include <endian.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/net/client_key.h"

#define SALT "mha4rdb seal"
#define TAG_BYTES 16        /* one for each key */
#define KIND_SNAPSHOT 0x100 /* beside enum raft_entry_kind */

static const uint8_t head[] = {0xc2, 0x3e, KEYRING_KEYS_MAX *TAG_BYTES}; /* field 1000, and its length */
_Static_assert(sizeof head + KEYRING_KEYS_MAX * TAG_BYTES == GROUP_SEAL_BYTES, "a seal");

/* What a seal vouches for. With the term before it, an entry fits only the log that it was made for. */
struct sealed {
    uint64_t kind, index, term, term_before; /* big-endian */
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char group[GROUP_NAME_BYTES];
};

static struct sealed describe_place(struct sealer sealer, uint64_t kind, uint64_t index, uint64_t term,
                                    uint64_t term_before)
{
    struct sealed sealed = {htobe64(kind), htobe64(index), htobe64(term), htobe64(term_before), {0}, {0}};

    snprintf(sealed.group, sizeof sealed.group, "%s", sealer.group);
    return sealed;
}

static void make_seal(struct sealer sealer, const struct sealed *sealed, uint8_t seal[GROUP_SEAL_BYTES])
{
    uint8_t tag[NET_KEY_BYTES] = {0};

    memcpy(seal, head, sizeof head);
    for (unsigned i = 0; i < KEYRING_KEYS_MAX; i++) {
        if (i < sealer.keyring->count)
            client_key_hkdf(sealer.keyring->keys[i], NET_KEY_BYTES, SALT, sizeof SALT - 1, sealed,
                            sizeof *sealed, tag);
        memcpy(seal + sizeof head + i * TAG_BYTES, tag, TAG_BYTES);
    }
}

/* `data` begins with a seal. One key in common is enough. */
static bool is_seal_good(struct sealer sealer, struct sealed sealed, const uint8_t *data, size_t size)
{
    uint8_t own[GROUP_SEAL_BYTES];
    bool good = false;

    SHA256(data + GROUP_SEAL_BYTES, size - GROUP_SEAL_BYTES, sealed.digest);
    make_seal(sealer, &sealed, own);
    for (size_t ours = sizeof head; ours < GROUP_SEAL_BYTES; ours += TAG_BYTES)
        for (size_t theirs = sizeof head; theirs < GROUP_SEAL_BYTES; theirs += TAG_BYTES)
            good |= CRYPTO_memcmp(own + ours, data + theirs, TAG_BYTES) == 0;
    return good;
}

size_t seal_size(const void *data, size_t size)
{
    return size >= GROUP_SEAL_BYTES && memcmp(data, head, sizeof head) == 0 ? GROUP_SEAL_BYTES : 0;
}

/* ---- entries ---- */

static struct sealed describe_entry(struct sealer sealer, const struct raft_message *append, unsigned i)
{
    const struct raft_entry *entry = &append->entries[i];

    return describe_place(sealer, entry->kind, entry->index, entry->term,
                          i > 0 ? entry[-1].term : append->log_term);
}

void *seal_entries(struct sealer sealer, struct raft_message *append)
{
    size_t bytes = append->entry_count * (sizeof *append->entries + GROUP_SEAL_BYTES);
    struct raft_entry *copies;
    uint8_t *at;

    for (unsigned i = 0; i < append->entry_count; i++) {
        if (append->entries[i].size > RAFT_ENTRY_BYTES_MAX - GROUP_SEAL_BYTES)
            return NULL;
        bytes += append->entries[i].size;
    }
    if (!(copies = malloc(bytes ?: 1)))
        return NULL;
    at = (uint8_t *)(copies + append->entry_count);
    for (unsigned i = 0; i < append->entry_count; i++) {
        const struct raft_entry *entry = &append->entries[i];
        struct sealed sealed = describe_entry(sealer, append, i);

        copies[i] = *entry;
        if (entry->kind == RAFT_ENTRY_NOOP)
            continue;
        if (entry->size > 0)
            memcpy(at + GROUP_SEAL_BYTES, entry->data, entry->size);
        SHA256(at + GROUP_SEAL_BYTES, entry->size, sealed.digest);
        make_seal(sealer, &sealed, at);
        copies[i].data = at;
        copies[i].size += GROUP_SEAL_BYTES;
        at += copies[i].size;
    }
    append->entries = copies;
    return copies;
}

bool seal_open_entries(struct sealer sealer, const struct raft_message *append, struct raft_entry *entries,
                       unsigned known, bool required)
{
    for (unsigned i = 0; i < append->entry_count; i++) {
        struct raft_entry *entry = &entries[i];

        if (!seal_size(entry->data, entry->size)) {
            if (required && i >= known && (entry->kind != RAFT_ENTRY_NOOP || entry->size > 0))
                return false;
            continue;
        }
        if (i >= known && !is_seal_good(sealer, describe_entry(sealer, append, i), entry->data, entry->size))
            return false;
        entry->data = (const uint8_t *)entry->data + GROUP_SEAL_BYTES;
        entry->size -= GROUP_SEAL_BYTES;
    }
    return true;
}

/* ---- snapshots ---- */

void seal_snapshot(struct sealer sealer, uint64_t index, uint64_t term,
                   const uint8_t digest[SHA256_DIGEST_LENGTH], uint8_t seal[GROUP_SEAL_BYTES])
{
    struct sealed sealed = describe_place(sealer, KIND_SNAPSHOT, index, term, 0);

    memcpy(sealed.digest, digest, sizeof sealed.digest);
    make_seal(sealer, &sealed, seal);
}

bool seal_fits_snapshot(struct sealer sealer, const struct raft_snapshot *snapshot)
{
    return seal_size(snapshot->data, snapshot->size) &&
           is_seal_good(sealer, describe_place(sealer, KIND_SNAPSHOT, snapshot->index, snapshot->term, 0),
                        snapshot->data, snapshot->size);
}
