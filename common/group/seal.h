/* seal.h - how entries and snapshots pass through an arbiter unchanged. Pure.
 *
 * An arbiter may hold the only other copy of what is committed, and must then hand it on (raft.h). So database
 * hosts seal what it stores, with the cluster's key, and take nothing else from it. A seal covers the bytes and
 * their place in the log; it hides nothing. While the key is being replaced it is made with both.
 *
 * An entry is sealed on its way to the arbiter and opened on its way back, so a database host's log has no
 * seals. A snapshot is sealed when it is made, and stays so. Either way the seal comes first and is a field of
 * protobuf, so whatever reads a membership or a snapshot skips it, in any release. */
#ifndef MHA_GROUP_SEAL_H
#define MHA_GROUP_SEAL_H

#include <openssl/sha.h>

#include "common/group/group.h"

struct sealer {
    const struct keyring *keyring; /* the cluster's own keys */
    const char *group;             /* its name */
};

/* 0 or GROUP_SEAL_BYTES: how many of the first bytes are a seal, whether or not it is good. */
size_t seal_size(const void *data, size_t size);

/* Gives an APPEND sealed copies of its entries. They live in the result, from malloc. NULL: no memory, or an
 * entry has no room for a seal. */
void *seal_entries(struct sealer sealer, struct raft_message *append);
/* Takes the seals off `entries`, which are those of `append`. The first `known` are not looked at, and one
 * without a seal passes unless `required`. A no-op needs none. false: an entry is not a database host's. */
bool seal_open_entries(struct sealer sealer, const struct raft_message *append, struct raft_entry *entries,
                       unsigned known, bool required);

/* `digest`: SHA-256 of the packed snapshot, which is to follow the seal. */
void seal_snapshot(struct sealer sealer, uint64_t index, uint64_t term,
                   const uint8_t digest[SHA256_DIGEST_LENGTH], uint8_t seal[GROUP_SEAL_BYTES]);
bool seal_fits_snapshot(struct sealer sealer, const struct raft_snapshot *snapshot);

#endif
