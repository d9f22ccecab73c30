#include "tests/unit/wal_stream.h"

#include "common/base/crc32c.h"

struct page_header {
    uint16_t magic, flags;
    uint32_t timeline;
    uint64_t address;
    uint32_t left, unused;
    uint64_t system;
    uint32_t segment_bytes, page_bytes;
};

struct record_header {
    uint32_t length, xid;
    uint64_t previous;
    uint8_t info, manager, unused[2];
    uint32_t crc;
};

uint64_t wal_stream_end(const struct wal_stream *stream)
{
    return WAL_STREAM_START + stream->bytes.size;
}

static void turn_page(struct wal_stream *stream, uint32_t left)
{
    bool first = stream->bytes.size % stream->format.segment_bytes == 0;
    struct page_header header = {.flags = (left ? 1 : 0) | (first ? 2 : 0) | (stream->crashed ? 8 : 0),
                                 .address = wal_stream_end(stream),
                                 .left = left,
                                 .segment_bytes = stream->format.segment_bytes,
                                 .page_bytes = stream->format.page_bytes};

    if (stream->bytes.size % stream->format.page_bytes == 0)
        text_add_bytes(&stream->bytes, (const char *)&header, first ? 40 : 24);
    stream->crashed = false;
}

static void pad(struct wal_stream *stream, size_t unit)
{
    while (stream->bytes.size % unit != 0)
        text_add_bytes(&stream->bytes, "", 1);
}

uint64_t wal_stream_add(struct wal_stream *stream, unsigned type, uint32_t xid, const void *body, size_t size)
{
    struct record_header header = {.length = sizeof header + size,
                                   .xid = xid,
                                   .previous = stream->last,
                                   .info = type & 0xff,
                                   .manager = type >> 8};

    header.crc = crc32c(crc32c(0, body, size), &header, offsetof(struct record_header, crc));
    turn_page(stream, 0);
    stream->last = wal_stream_end(stream);
    for (uint32_t i = 0; i < header.length; i++) {
        turn_page(stream, header.length - i);
        text_add_bytes(
            &stream->bytes,
            i < sizeof header ? (const char *)&header + i : (const char *)body + (i - sizeof header), 1);
    }
    pad(stream, type == WAL_SWITCH ? stream->format.segment_bytes : 8);
    return stream->last;
}

void wal_stream_crash(struct wal_stream *stream)
{
    uint32_t length = 2 * stream->format.page_bytes;

    turn_page(stream, 0);
    text_add_bytes(&stream->bytes, (const char *)&length, sizeof length);
    pad(stream, stream->format.page_bytes);
    stream->crashed = true;
}
