/* tar.h - the header of an entry in a tar archive. Pure. */
#ifndef MHA_BACKUP_BASE_TAR_H
#define MHA_BACKUP_BASE_TAR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TAR_BLOCK_BYTES 512

struct tar_header {
    char name[100], mode[8], uid[8], gid[8], size[12], time[12], checksum[8], type, link[100], magic[8];
    char user[32], group[32], major[8], minor[8], prefix[155], unused[12];
};

/* Octal, or from 8 GB on binary after a byte 0x80. */
static inline uint64_t tar_read_number(const char *field, size_t size)
{
    bool binary = field[0] & 0x80;
    uint64_t number = 0;

    for (size_t i = binary; i < size && (binary || (field[i] >= '0' && field[i] <= '7')); i++)
        number = binary ? number << 8 | (uint8_t)field[i] : number << 3 | (uint64_t)(field[i] - '0');
    return number;
}

#define TAR_NUMBER(field) tar_read_number(field, sizeof(field))

static inline uint64_t tar_padding(uint64_t size)
{
    return -size % TAR_BLOCK_BYTES;
}

#endif
