/* signature.h - shows that a text was written with the backups' key, for one place in one cluster's folder. Pure.
 *
 *   key       = hex(HMAC-SHA256("mha4rdb backup signature 1", the age identity))
 *   signature = hex(HMAC-SHA256(key, CLUSTER "\n" PLACE "\n" TEXT))
 *
 * It becomes the text's second line, in a form that 0.3.0 ignores in JSON, in a head and in a verdict.
 *
 * An encrypted file has a signed text at the beginning of its plain text. That covers all of it, at no cost: age
 * releases only what was encrypted with the same file key, in order, and notices a missing end; and whoever cannot
 * decrypt can neither read that text nor move it into a file of their own. So such a text is never shown. */
#ifndef MHA_BACKUP_REPOSITORY_SIGNATURE_H
#define MHA_BACKUP_REPOSITORY_SIGNATURE_H

#include <stdbool.h>
#include <stddef.h>

#include "db/settings.h"

/* 256 bits in hexadecimal; "": OpenSSL failed. */
struct hash_text {
    char text[65];
};

struct signer {
    struct hash_text key;
    char cluster[DB_NODE_BYTES];
};

enum signature {
    SIGNATURE_GOOD,
    SIGNATURE_MISSING,
    SIGNATURE_WRONG,
    SIGNATURE_UNCHECKED, /* no memory */
};

/* false: OpenSSL failed. */
bool signature_derive(const char *identity, const char *cluster, struct signer *out);
/* The signature alone. */
struct hash_text signature_of(const struct signer *signer, const char *place, const char *text);
/* `text` has a newline. The caller frees the result; NULL: no memory. */
char *signature_add(const struct signer *signer, const char *place, const char *text);
/* Checks it, and takes it out of `text`. */
enum signature signature_take(const struct signer *signer, const char *place, char *text);

/* SHA-256. */
struct hash_text signature_hash(const void *data, size_t size);

#endif
