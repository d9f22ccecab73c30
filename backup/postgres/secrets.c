#include "backup/postgres/secrets.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define STAGED ".mha4rdb-new/" /* what a restore or a rebuild is unpacking */
#define PASSWORD_FILE "mha4rdb.pgpass"

/* In any folder: data that a restore has kept can lie inside the data directory. */
static void begin_entry(struct pg_secrets *secrets)
{
    const struct tar_header *header = (const struct tar_header *)secrets->header;
    uint64_t size = TAR_NUMBER(header->size);
    char name[sizeof header->name + 1];

    snprintf(name, sizeof name, "%.*s", (int)sizeof header->name, header->name);
    if (secrets->see)
        secrets->see(secrets->see_context, name);
    secrets->drops = strncmp(basename(name), PASSWORD_FILE, strlen(PASSWORD_FILE)) == 0 ||
                     strncmp(name, STAGED, strlen(STAGED)) == 0;
    secrets->left_bytes = size + tar_padding(size);
    secrets->header_bytes = 0;
}

enum error_code pg_secrets_filter(struct pg_secrets *secrets, const char *data, size_t size,
                                  pg_secrets_emit *emit, void *context, struct error *err)
{
    for (size_t taken; size > 0; data += taken, size -= taken) {
        if (secrets->left_bytes) {
            taken = (size_t)MIN(size, secrets->left_bytes);
            secrets->left_bytes -= taken;
            if (secrets->read)
                secrets->read(secrets->see_context, data, taken);
            if (!secrets->drops)
                TRY(emit(context, data, taken, err));
            continue;
        }
        taken = MIN(size, sizeof secrets->header - secrets->header_bytes);
        memcpy(secrets->header + secrets->header_bytes, data, taken);
        if ((secrets->header_bytes += taken) < sizeof secrets->header)
            continue;
        begin_entry(secrets);
        if (!secrets->drops)
            TRY(emit(context, secrets->header, sizeof secrets->header, err));
    }
    return ERR_OK;
}
