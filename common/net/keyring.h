/* keyring.h - the keys of one cluster at one member: one, or two while the key is being replaced.
 *
 * The key in force stands in the key file. The one that is to replace it stands beside it, in a file whose
 * name ends in KEYRING_NEXT_SUFFIX. Two members can talk if they have any key in common (net.h), so a key is
 * replaced in two rounds, each in any order of hosts: everybody gets the next key, then everybody drops the
 * old one.
 *
 * An arbiter has only the arbiter's key, which database hosts derive from the cluster's key and name (HKDF).
 * It goes by the fingerprint of the key that it comes from. Its file is one line:
 *
 *     mha4rdb-arbiter-key CLUSTER FINGERPRINT KEY
 *
 * common/group/rights.h says what it is good for. An arbiter may also have the cluster's key itself. */
#ifndef MHA_NET_KEYRING_H
#define MHA_NET_KEYRING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/error.h"

#define NET_KEY_BYTES 32
#define KEYRING_KEYS_MAX 2
#define KEYRING_NEXT_SUFFIX ".next"
#define KEY_FINGERPRINT_TEXT_BYTES 17
#define KEY_LINE_BYTES 168   /* of either kind of key, with a newline and a NUL */
#define NET_CLUSTER_BYTES 64 /* a cluster's name with its NUL */

/* What a key file says. */
struct key_line {
    uint8_t key[NET_KEY_BYTES];
    uint64_t derived_from;           /* an arbiter's key: the fingerprint of the cluster's; otherwise 0 */
    char cluster[NET_CLUSTER_BYTES]; /* of an arbiter's key */
};

struct keyring {
    unsigned count;                                /* 1 or 2 */
    uint8_t keys[KEYRING_KEYS_MAX][NET_KEY_BYTES]; /* the one in force, then the next one */
    uint64_t derived_from[KEYRING_KEYS_MAX];       /* as in struct key_line */
};

/* Names a key and gives nothing of it away: the first 64 bits of a SHA-256 digest. Never 0. */
uint64_t key_fingerprint(const uint8_t key[NET_KEY_BYTES]);
/* 16 hexadecimal digits. */
void key_fingerprint_text(uint64_t fingerprint, char text[KEY_FINGERPRINT_TEXT_BYTES]);

/* `text`: 64 hexadecimal digits, with whatever editors leave around them. */
bool key_parse(const char *text, size_t size, uint8_t key[NET_KEY_BYTES]);
/* Reads a key file. ERR_IO; ERR_INVALID with the remedy for anything but a key, and for a file that others
 * than its owner and group may read. */
enum error_code net_key_read(const char *path, uint8_t key[NET_KEY_BYTES], struct error *err);

/* `key` is the cluster's. */
void key_derive_for_arbiter(const uint8_t key[NET_KEY_BYTES], const char *cluster, struct key_line *out);
/* Either kind, with whatever editors leave around it. */
bool key_line_parse(const char *text, size_t size, struct key_line *out);
void key_line_write(const struct key_line *line, char text[KEY_LINE_BYTES]);
uint64_t key_line_fingerprint(const struct key_line *line);
/* May the arbiter of the cluster `arbiter_of` use it, or with NULL a database host? ERR_INVALID, with the
 * remedy; `source` is where it came from. */
enum error_code key_line_check(const struct key_line *line, const char *arbiter_of, const char *source,
                               struct error *err);

/* The key file and, if it is there, the file beside it. Errors as net_key_read and key_line_check; where only
 * the next key is at fault, `out` holds the one in force, and otherwise its count is 0. */
enum error_code keyring_read(const char *key_file, const char *arbiter_of, struct keyring *out,
                             struct error *err);
/* Adds the key in `fd`, unless `keyring` has it, and closes `fd`. -1: errno says why `path` did not open. */
enum error_code keyring_read_open(int fd, const char *path, const char *arbiter_of, struct keyring *keyring,
                                  struct error *err);
/* It then ends with that key. */
void keyring_put(struct keyring *keyring, unsigned i, const struct key_line *line);
uint64_t keyring_fingerprint(const struct keyring *keyring, unsigned i);
/* Which of its keys that is; -1: none. */
int keyring_find(const struct keyring *keyring, uint64_t fingerprint);
bool keyring_equal(const struct keyring *a, const struct keyring *b);
bool keyring_has_arbiter_key(const struct keyring *keyring);

#endif
