/* wal.h - finds and checks the records in a stream of WAL, of PostgreSQL 15 to 18. Pure.
 *
 * The format is in the server's access/xlog_internal.h and access/xlogrecord.h. Numbers are in this host's
 * byte order, and records are aligned to 8 bytes. */
#ifndef MHA_BACKUP_POSTGRES_WAL_H
#define MHA_BACKUP_POSTGRES_WAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/base/span.h"

#define WAL_HEADER_BYTES 24
#define WAL_CRC_OFFSET 20
#define WAL_KEPT_BYTES (1u << 20) /* of a record, which can be 1 GB long */

/* The resource manager, then its operation. */
enum wal_type {
    WAL_SHUTDOWN = 0x0000,
    WAL_SWITCH = 0x0040,
    WAL_PARAMETERS = 0x0060,
    WAL_END_OF_RECOVERY = 0x0090,
    WAL_COMMIT = 0x0100,
    WAL_PREPARE = 0x0110,
    WAL_ABORT = 0x0120,
    WAL_COMMIT_PREPARED = 0x0130,
    WAL_ABORT_PREPARED = 0x0140,
    WAL_CREATE_TABLESPACE = 0x0500,
    WAL_FILE_MAP = 0x0700,
    WAL_MULTI_INSERT = 0x0950, /* its highest bit may be set too */
    WAL_INSERT = 0x0a00,
    WAL_DELETE = 0x0a10,
    WAL_UPDATE = 0x0a20,
    WAL_HOT_UPDATE = 0x0a40,
    WAL_UPDATE_IN_PLACE = 0x0a70,
};

struct wal_format {
    unsigned major, page_bytes, segment_bytes;
};

/* As span_number, in this host's byte order. `size` is 1, 2, 4 or 8. */
uint64_t wal_take_number(struct span *bytes, size_t size);
uint64_t wal_number_at(struct span bytes, size_t offset, size_t size);

struct wal_record {
    uint64_t before; /* where the previous one ends */
    uint64_t begin;
    uint64_t end; /* with its padding, which after a switch is the rest of the segment */
    uint32_t length, xid;
    unsigned type; /* enum wal_type, or another */
    uint8_t info;
    struct span bytes; /* from its header on, without page headers; at most WAL_KEPT_BYTES */
};

/* false stops the walk. */
typedef bool wal_visit(void *context, const struct wal_record *record);

struct wal_walk {
    uint64_t at;    /* of the next byte */
    uint64_t whole; /* where the last whole record ends */
    bool stopped;

    /* private */
    struct wal_format format;
    wal_visit *visit;
    void *context;
    uint64_t start, previous;
    struct wal_record record;
    uint32_t have, crc;
    bool headless;
    uint8_t page_header[40], kept[WAL_KEPT_BYTES];
};

bool wal_format_is_valid(const struct wal_format *format);
/* `lsn` is the end of a record or the start of a segment. ERR_CORRUPT: it cannot be, or the format is invalid. */
enum error_code wal_walk_begin(struct wal_walk *walk, const struct wal_format *format, uint64_t lsn,
                               wal_visit *visit, void *context, struct error *err);
/* The next bytes, in portions of any size. A record that a crash cut short is skipped. ERR_CORRUPT. */
enum error_code wal_walk_add(struct wal_walk *walk, const void *data, size_t size, struct error *err);

#define WAL_BLOCKS_MAX 33

enum { IMAGE_HAS_HOLE = 0x01, IMAGE_PGLZ = 0x04, IMAGE_LZ4 = 0x08, IMAGE_ZSTD = 0x10 };

/* A page that a record changes. */
struct wal_block {
    uint32_t tablespace, database, file, fork, number;
    unsigned image_flags, hole_at; /* the hole is the page's free space, which the image lacks */
    struct span image, data;
};

/* What is absent, or was not kept, is empty. */
struct wal_blocks {
    struct span main;
    unsigned count;
    struct wal_block list[WAL_BLOCKS_MAX];
};

void wal_record_blocks(const struct wal_record *record, struct wal_blocks *out);

/* The same in short. */
struct wal_parts {
    struct span main;
    /* Of its first block. */
    uint32_t tablespace;
    struct span block;
    struct span image; /* only if it is not compressed */
    bool has_hole;     /* the image lacks the page's free space */
};

struct wal_parts wal_record_parts(const struct wal_record *record);
/* The checksum that belongs into these bytes of a whole record. */
uint32_t wal_record_crc(const uint8_t *bytes, size_t size);

#endif
