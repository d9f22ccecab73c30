#include "backup/postgres/page.h"

#include <string.h>
#include <sys/param.h>
#include <zstd.h>

#define HEADER_BYTES 24
#define SLOT_IN_USE 1

enum { ONLY_LOCKED = 0x80, INSERT_COMMITTED = 0x100, INSERT_ABORTED = 0x200, NOT_DELETED = 0x800 };

/* ---- wal_compression ---- */

struct expansion {
    uint8_t *out;
    size_t size, room;
};

static bool add_literals(struct expansion *to, struct span bytes)
{
    if (bytes.overrun || bytes.size > to->room - to->size)
        return false;
    for (size_t i = 0; i < bytes.size; i++)
        to->out[to->size++] = bytes.data[i];
    return true;
}

static bool add_match(struct expansion *to, uint64_t distance, uint64_t length)
{
    if (distance == 0 || distance > to->size || length > to->room - to->size)
        return false;
    for (; length > 0; length--, to->size++)
        to->out[to->size] = to->out[to->size - distance];
    return true;
}

/* Each bit of a control byte says whether a match or a literal follows. */
static bool expand_pglz(struct span in, struct expansion *to)
{
    bool well = true;

    for (uint64_t control = 1; well && in.size > 0; control >>= 1) {
        uint64_t tag, length;

        if (control == 1)
            control = span_number(&in, 1) | 0x100;
        if (!(control & 1)) {
            well = add_literals(to, span_take(&in, 1));
            continue;
        }
        tag = span_number(&in, 2);
        length = (tag & 15) + 3 + ((tag & 15) == 15 ? span_number(&in, 1) : 0);
        well = !in.overrun && add_match(to, (tag & 0xf0) << 4 | tag >> 8, length);
    }
    return well;
}

static uint64_t take_lz4_length(struct span *in, uint64_t length)
{
    for (uint64_t more = length == 15 ? 255 : 0; more == 255; length += more)
        more = span_number(in, 1);
    return length;
}

static bool expand_lz4(struct span in, struct expansion *to)
{
    for (;;) {
        uint64_t token = span_number(&in, 1), distance;

        if (!add_literals(to, span_take(&in, take_lz4_length(&in, token >> 4))))
            return false;
        if (in.size == 0)
            return !in.overrun;
        distance = span_number(&in, 2);
        if (!add_match(to, distance, take_lz4_length(&in, token & 15) + 4))
            return false;
    }
}

static bool expand_image(const struct wal_block *block, struct expansion *to)
{
    if (block->image_flags & IMAGE_PGLZ)
        return expand_pglz(block->image, to);
    if (block->image_flags & IMAGE_LZ4)
        return expand_lz4(block->image, to);
    if (!(block->image_flags & IMAGE_ZSTD))
        return add_literals(to, block->image);
    to->size = ZSTD_decompress(to->out, to->room, block->image.data, block->image.size);
    return !ZSTD_isError(to->size);
}

bool page_restore(const struct wal_block *block, uint8_t page[PAGE_BYTES])
{
    struct expansion to = {page, 0, PAGE_BYTES};
    size_t at = block->hole_at, hole;

    if (block->image.size == 0 || !expand_image(block, &to) || at > to.size)
        return false;
    hole = PAGE_BYTES - to.size;
    memmove(page + at + hole, page + at, to.size - at);
    memset(page + at, 0, hole);
    return (hole > 0) == !!(block->image_flags & IMAGE_HAS_HOLE);
}

/* ---- rows ---- */

unsigned page_count_slots(const uint8_t page[PAGE_BYTES])
{
    struct span header = {page, HEADER_BYTES, false};
    uint64_t slots_end = wal_number_at(header, 12, 2), special = wal_number_at(header, 16, 2);

    if (special != PAGE_BYTES || slots_end < HEADER_BYTES || slots_end > PAGE_BYTES)
        return 0;
    return (unsigned)(slots_end - HEADER_BYTES) / 4;
}

bool page_read_row(const uint8_t page[PAGE_BYTES], unsigned slot, struct page_row *out)
{
    struct span rest = {page, PAGE_BYTES, false}, row;
    uint64_t pointer = wal_number_at(rest, HEADER_BYTES - 4 + 4 * (size_t)slot, 4), flags;
    uint64_t low = pointer & 0x7fff, high = pointer >> 17;

    span_take(&rest, BYTE_ORDER == BIG_ENDIAN ? high : low);
    row = span_take(&rest, BYTE_ORDER == BIG_ENDIAN ? low : high);
    flags = wal_number_at(row, 20, 2);
    out->columns = wal_number_at(row, 18, 2) & 0x7ff;
    out->is_live = (flags & (INSERT_COMMITTED | INSERT_ABORTED)) != INSERT_ABORTED &&
                   (flags & (NOT_DELETED | ONLY_LOCKED));
    span_take(&row, MAX(wal_number_at(row, 22, 1), ROW_HEADER_BYTES));
    out->values = row;
    return (pointer >> 15 & 3) == SLOT_IN_USE && !row.overrun;
}
