#include "backup/postgres/secrets.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define PASSWORD_FILE "mha4rdb.pgpass"
#define NAME_BYTES 100
#define AT_SIZE 124
#define SIZE_BYTES 12

/* Octal, or from 8 GB on binary after a byte 0x80. */
static uint64_t read_size(const unsigned char *field)
{
    bool binary = field[0] & 0x80;
    uint64_t size = 0;

    for (unsigned i = binary; i < SIZE_BYTES && (binary || (field[i] >= '0' && field[i] <= '7')); i++)
        size = binary ? size << 8 | field[i] : size << 3 | (uint64_t)(field[i] - '0');
    return size;
}

/* In any folder: data that a restore has kept can lie inside the data directory. */
static void begin_entry(struct pg_secrets *secrets)
{
    uint64_t size = read_size((const unsigned char *)secrets->header + AT_SIZE);
    char name[NAME_BYTES + 1];

    snprintf(name, sizeof name, "%.*s", NAME_BYTES, secrets->header);
    if (secrets->see)
        secrets->see(secrets->see_context, name);
    secrets->drops = strncmp(basename(name), PASSWORD_FILE, strlen(PASSWORD_FILE)) == 0;
    secrets->left_bytes = size + -size % PG_TAR_BLOCK_BYTES;
    secrets->header_bytes = 0;
}

enum error_code pg_secrets_filter(struct pg_secrets *secrets, const char *data, size_t size,
                                  pg_secrets_emit *emit, void *context, struct error *err)
{
    for (size_t taken; size > 0; data += taken, size -= taken) {
        if (secrets->left_bytes) {
            taken = (size_t)MIN(size, secrets->left_bytes);
            secrets->left_bytes -= taken;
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
