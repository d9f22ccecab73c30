/* age.h - decrypts a file of age (age-encryption.org/v1) in this process, with OpenSSL's primitives.
 *
 * Starting the program costs ten times what a small piece does. It still does all the encrypting. */
#ifndef MHA_BACKUP_REPOSITORY_AGE_H
#define MHA_BACKUP_REPOSITORY_AGE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/base/span.h"

#define AGE_KEY_BYTES 32

struct age_identity {
    uint8_t secret[AGE_KEY_BYTES];
};

/* `text` is "AGE-SECRET-KEY-1...". Its checksum is left to age-keygen. */
bool age_parse_identity(const char *text, struct age_identity *out);

struct age_reader;

/* Reads the header of the regular file `file`, which stays the caller's. ERR_REFUSED: it is for none of the
 * identities. ERR_CORRUPT, ERR_IO. Free *out in every case. */
enum error_code age_open(const struct age_identity *identities, unsigned count, int file,
                         struct age_reader **out, struct error *err);
/* The next bytes, valid until the next call; none at the end. All are authentic, but only the end shows that none
 * is missing. ERR_CORRUPT, ERR_IO. */
enum error_code age_read(struct age_reader *reader, struct span *out, struct error *err);
void age_free(struct age_reader *reader); /* NULL is allowed */

#endif
