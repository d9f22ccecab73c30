/* client_key.h - the keys by which people and programs on other machines ask: mhactl, libmha4rdb.
 *
 * A cluster has one client key, a secret separate from its members' key. Each client gets a key derived from
 * it for its identity, "CLUSTER/ROLE/NAME", by HKDF (RFC 5869) with SHA-256: a listener that has the client
 * key needs no list of users, and no client can derive another identity's key from its own. On the wire it is
 * the identity and the key of TLS (net.h).
 *
 * A personal key's file is one line: the identity, a space, 64 hexadecimal digits. */
#ifndef MHA_NET_CLIENT_KEY_H
#define MHA_NET_CLIENT_KEY_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/net/net.h"

#define CLIENT_ROLE_BYTES 12
#define CLIENT_NAME_BYTES 41
#define CLIENT_KEY_PORT 7422

struct client_identity {
    char cluster[NET_CLUSTER_BYTES];
    char role[CLIENT_ROLE_BYTES]; /* observer, operator, admin */
    char name[CLIENT_NAME_BYTES];
};

/* Letters, digits and any of "._@-", 1 to 40 of them. */
bool client_name_is_good(const char *name);
/* false: it is none. */
bool client_identity_parse(const char *text, struct client_identity *out);
void client_identity_write(const struct client_identity *identity, char text[NET_IDENTITY_BYTES]);

/* Reads the cluster's client key. As net_key_read, whose remedies would put the members' key in its place. */
enum error_code client_key_read_secret(const char *path, uint8_t client_key[NET_KEY_BYTES],
                                       struct error *err);
void client_key_derive(const uint8_t client_key[NET_KEY_BYTES], const char *identity,
                       uint8_t key[NET_KEY_BYTES]);
/* HKDF-SHA256, the first 32 bytes. */
void client_key_hkdf(const void *secret, size_t secret_size, const void *salt, size_t salt_size,
                     const void *info, size_t info_size, uint8_t out[NET_KEY_BYTES]);

/* A personal key's line, with a newline and a NUL. */
#define CLIENT_KEY_LINE_BYTES (NET_IDENTITY_BYTES + 2 * NET_KEY_BYTES + 2)
void client_key_write(const char *identity, const uint8_t key[NET_KEY_BYTES],
                      char line[CLIENT_KEY_LINE_BYTES]);
/* What is read of such a file at most, with a NUL. */
#define CLIENT_KEY_FILE_BYTES (2 * CLIENT_KEY_LINE_BYTES)
/* `line`: the file's text as an editor or a mail may have left it; it is changed. false: it is no key. */
bool client_key_parse(char *line, char identity[NET_IDENTITY_BYTES], uint8_t key[NET_KEY_BYTES]);
/* Reads a personal key's file. ERR_IO, ERR_INVALID: with the remedy, also for a file that others may read. */
enum error_code client_key_read(const char *path, char identity[NET_IDENTITY_BYTES],
                                uint8_t key[NET_KEY_BYTES], struct error *err);

#endif
