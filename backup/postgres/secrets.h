/* secrets.h - walks a tar archive as it streams by, and takes our password file out. Pure, but for its callbacks. */
#ifndef MHA_BACKUP_POSTGRES_SECRETS_H
#define MHA_BACKUP_POSTGRES_SECRETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "backup/base/tar.h"
#include "common/base/error.h"

/* Zeroed at the beginning of each archive, but for the first three members. */
struct pg_secrets {
    void (*see)(void *context, const char *name); /* each entry; may be NULL */
    void (*read)(void *context, const char *data,
                 size_t size); /* then its content and padding; may be NULL */
    void *see_context;

    char header[TAR_BLOCK_BYTES];
    size_t header_bytes; /* so far */
    uint64_t left_bytes; /* of the entry's content and padding */
    bool drops;          /* this entry */
};

typedef enum error_code pg_secrets_emit(void *context, const void *data, size_t size, struct error *err);
/* Passes on all whole headers and all content, except those of a file whose name begins with mha4rdb.pgpass, or that is staged. Errors
 * are those of `emit`. */
enum error_code pg_secrets_filter(struct pg_secrets *secrets, const char *data, size_t size,
                                  pg_secrets_emit *emit, void *context, struct error *err);

#endif
