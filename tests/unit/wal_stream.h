/* wal_stream.h - writes PostgreSQL's WAL as a server does, for the tests of its reader. */
#ifndef TESTS_UNIT_WAL_STREAM_H
#define TESTS_UNIT_WAL_STREAM_H

#include "backup/postgres/wal.h"
#include "common/base/text.h"

#define WAL_STREAM_START (UINT64_C(7) << 32)

/* The owner sets `format`, and frees `bytes`. */
struct wal_stream {
    struct wal_format format;
    struct text bytes;
    uint64_t last; /* where the last whole record begins */
    bool crashed;
};

uint64_t wal_stream_end(const struct wal_stream *stream);
/* `type` may have flags. Returns where the record begins. */
uint64_t wal_stream_add(struct wal_stream *stream, unsigned type, uint32_t xid, const void *body,
                        size_t size);
/* A record of which only the part on the current page reaches the disk. */
void wal_stream_crash(struct wal_stream *stream);

#endif
