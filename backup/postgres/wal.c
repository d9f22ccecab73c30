#include "backup/postgres/wal.h"

#include <string.h>
#include <sys/param.h>

#include "common/base/crc32c.h"
#include "db/postgres/timeline.h"

enum { PAGE_CONTINUES = 1, PAGE_LONG_HEADER = 2, PAGE_OVERWRITES = 8 };
enum { PART_TOP_XID = 252, PART_ORIGIN, PART_MAIN_LONG, PART_MAIN_SHORT };
enum { BLOCK_FORK = 0x0f, BLOCK_HAS_IMAGE = 0x10, BLOCK_SAME_RELATION = 0x80 };
enum { IMAGE_COMPRESSED = IMAGE_PGLZ | IMAGE_LZ4 | IMAGE_ZSTD };

uint64_t wal_take_number(struct span *bytes, size_t size)
{
    uint64_t number = span_number(bytes, size);

    return BYTE_ORDER == BIG_ENDIAN ? __builtin_bswap64(number) >> (64 - 8 * size) : number;
}

uint64_t wal_number_at(struct span bytes, size_t offset, size_t size)
{
    span_take(&bytes, offset);
    return wal_take_number(&bytes, size);
}

/* ---- the walk ---- */

static enum error_code damage_error(uint64_t lsn, const char *why, struct error *err)
{
    char place[20];

    lsn_format(lsn, place, sizeof place);
    return error_set(err, ERR_CORRUPT, "the WAL is invalid at %s: %s", place, why);
}

static size_t page_offset(const struct wal_walk *walk)
{
    return walk->at & (walk->format.page_bytes - 1);
}

static size_t page_header_bytes(const struct wal_walk *walk)
{
    return (walk->at & (walk->format.segment_bytes - 1)) < walk->format.page_bytes ? 40 : 24;
}

bool wal_format_is_valid(const struct wal_format *format)
{
    return powerof2(format->page_bytes) && powerof2(format->segment_bytes) && format->page_bytes >= 64 &&
           format->segment_bytes >= format->page_bytes;
}

enum error_code wal_walk_begin(struct wal_walk *walk, const struct wal_format *format, uint64_t lsn,
                               wal_visit *visit, void *context, struct error *err)
{
    memset(walk, 0, offsetof(struct wal_walk, kept));
    walk->at = walk->whole = walk->start = lsn;
    walk->format = *format;
    walk->visit = visit;
    walk->context = context;
    if (!wal_format_is_valid(format))
        return damage_error(lsn, "impossible page or segment size", err);
    if (lsn % 8 != 0 || lsn > INT64_MAX ||
        (page_offset(walk) > 0 && page_offset(walk) < page_header_bytes(walk)))
        return damage_error(lsn, "no record can end there", err);
    return ERR_OK;
}

static enum error_code enter_page(struct wal_walk *walk, struct error *err)
{
    struct span header = {.data = walk->page_header, .size = page_header_bytes(walk)};
    uint64_t page = walk->at - header.size, flags = wal_number_at(header, 2, 2);
    uint64_t left = flags & PAGE_CONTINUES ? wal_number_at(header, 16, 4) : 0;
    bool first = page % walk->format.segment_bytes == 0;

    if (wal_number_at(header, 8, 8) != page || first != !!(flags & PAGE_LONG_HEADER))
        return damage_error(page, "the page belongs elsewhere", err);
    if (first && (wal_number_at(header, 32, 4) != walk->format.segment_bytes ||
                  wal_number_at(header, 36, 4) != walk->format.page_bytes))
        return damage_error(page, "the segment has another page or segment size", err);
    if (flags & PAGE_OVERWRITES) {
        walk->have = 0;
        walk->headless = false;
    } else if (first && page == walk->start && left > 0 && left <= INT32_MAX) {
        walk->headless = true;
        walk->have = WAL_HEADER_BYTES;
        walk->record.length = (uint32_t)left + WAL_HEADER_BYTES;
    }
    if (left != (walk->have ? walk->record.length - walk->have : 0))
        return damage_error(page, "the page does not continue the previous one", err);
    return ERR_OK;
}

/* Setting its end starts the padding. */
static enum error_code check_record(struct wal_walk *walk, struct error *err)
{
    struct wal_record *record = &walk->record;
    unsigned manager;

    record->end = roundup(walk->at, 8);
    if (walk->headless)
        return ERR_OK;
    record->bytes = (struct span){.data = walk->kept, .size = MIN(record->length, WAL_KEPT_BYTES)};
    if (crc32c(walk->crc, walk->kept, WAL_CRC_OFFSET) != wal_number_at(record->bytes, WAL_CRC_OFFSET, 4))
        return damage_error(record->begin, "wrong checksum", err);
    if (walk->previous && wal_number_at(record->bytes, 8, 8) != walk->previous)
        return damage_error(record->begin, "the record does not follow the previous one", err);
    walk->previous = record->begin;
    record->xid = (uint32_t)wal_number_at(record->bytes, 4, 4);
    record->info = walk->kept[16];
    manager = walk->kept[17];
    /* For transactions and the heap, the highest bit is a flag. */
    record->type = manager << 8 |
                   (record->info & (manager == WAL_COMMIT >> 8 || manager == WAL_DELETE >> 8 ? 0x70 : 0xf0));
    if (record->type == WAL_SWITCH)
        record->end = roundup(walk->at, walk->format.segment_bytes);
    return ERR_OK;
}

/* `part` lies on one page, and either in the record's header or after it. */
static enum error_code add_to_record(struct wal_walk *walk, struct span part, struct error *err)
{
    struct wal_record *record = &walk->record;

    if (walk->have == 0) {
        *record = (struct wal_record){.before = walk->whole, .begin = walk->at};
        walk->crc = 0;
    }
    if (walk->have < WAL_KEPT_BYTES)
        memcpy(walk->kept + walk->have, part.data, MIN(part.size, WAL_KEPT_BYTES - walk->have));
    if (walk->have >= WAL_HEADER_BYTES)
        walk->crc = crc32c(walk->crc, part.data, part.size);
    walk->have += (uint32_t)part.size;
    walk->at += part.size;
    if (record->length == 0 && walk->have >= sizeof record->length) {
        memcpy(&record->length, walk->kept, sizeof record->length);
        if (record->length < WAL_HEADER_BYTES)
            return damage_error(record->begin, "no record begins there", err);
    }
    return walk->have == record->length ? check_record(walk, err) : ERR_OK;
}

static void end_record(struct wal_walk *walk)
{
    walk->whole = walk->at;
    walk->stopped = !walk->headless && !walk->visit(walk->context, &walk->record);
    walk->record.end = 0;
    walk->have = 0;
    walk->headless = false;
}

enum error_code wal_walk_add(struct wal_walk *walk, const void *data, size_t size, struct error *err)
{
    struct span rest = {.data = data, .size = size};

    while (rest.size > 0 && !walk->stopped) {
        size_t offset = page_offset(walk), header = page_header_bytes(walk);

        if (walk->record.end) {
            walk->at += span_take(&rest, walk->record.end - walk->at).size;
        } else if (offset < header) {
            struct span part = span_take(&rest, header - offset);

            memcpy(walk->page_header + offset, part.data, part.size);
            walk->at += part.size;
            if (!part.overrun)
                TRY(enter_page(walk, err));
        } else {
            size_t left =
                (walk->have < WAL_HEADER_BYTES ? WAL_HEADER_BYTES : walk->record.length) - walk->have;

            TRY(add_to_record(walk, span_take(&rest, MIN(left, walk->format.page_bytes - offset)), err));
        }
        if (walk->at == walk->record.end)
            end_record(walk);
    }
    return ERR_OK;
}

/* ---- inside a record ---- */

/* `block` is the one before, and becomes this one. Its spans get only their sizes. */
static void take_block_header(struct span *rest, struct wal_block *block)
{
    uint64_t flags = wal_take_number(rest, 1);
    bool has_image = flags & BLOCK_HAS_IMAGE;

    block->fork = flags & BLOCK_FORK;
    block->data.size = wal_take_number(rest, 2);
    block->image.size = has_image ? wal_take_number(rest, 2) : 0;
    block->hole_at = has_image ? (unsigned)wal_take_number(rest, 2) : 0;
    block->image_flags = has_image ? (unsigned)wal_take_number(rest, 1) : 0;
    if ((block->image_flags & IMAGE_HAS_HOLE) && (block->image_flags & IMAGE_COMPRESSED))
        span_take(rest, 2);
    if (!(flags & BLOCK_SAME_RELATION)) {
        block->tablespace = (uint32_t)wal_take_number(rest, 4);
        block->database = (uint32_t)wal_take_number(rest, 4);
        block->file = (uint32_t)wal_take_number(rest, 4);
    }
    block->number = (uint32_t)wal_take_number(rest, 4);
}

/* The headers of all parts come first, then their contents in the same order. */
void wal_record_blocks(const struct wal_record *record, struct wal_blocks *out)
{
    struct span rest = record->bytes, contents;
    uint64_t not_kept = record->length - rest.size, block_bytes = 0, main_bytes = 0;
    struct wal_block block = {0};

    out->count = 0;
    span_take(&rest, WAL_HEADER_BYTES);
    while (!rest.overrun && rest.size + not_kept > block_bytes + main_bytes) {
        uint64_t id = wal_take_number(&rest, 1);

        if (id >= PART_MAIN_LONG) {
            main_bytes = wal_take_number(&rest, id == PART_MAIN_SHORT ? 1 : 4);
        } else if (id >= PART_TOP_XID) {
            span_take(&rest, id == PART_ORIGIN ? 2 : 4);
        } else {
            take_block_header(&rest, &block);
            block_bytes += block.image.size + block.data.size;
            if (out->count < WAL_BLOCKS_MAX)
                out->list[out->count++] = block;
        }
    }
    contents = span_take(&rest, block_bytes);
    out->main = span_take(&rest, main_bytes);
    for (struct wal_block *each = out->list; each < out->list + out->count; each++) {
        each->image = span_take(&contents, each->image.size);
        each->data = span_take(&contents, each->data.size);
    }
}

struct wal_parts wal_record_parts(const struct wal_record *record)
{
    struct wal_blocks blocks;
    struct wal_block first;

    wal_record_blocks(record, &blocks);
    first = blocks.count ? blocks.list[0] : (struct wal_block){0};
    if (first.image_flags & IMAGE_COMPRESSED)
        first.image.size = 0;
    return (struct wal_parts){blocks.main, first.tablespace, first.data, first.image,
                              first.image_flags & IMAGE_HAS_HOLE};
}

uint32_t wal_record_crc(const uint8_t *bytes, size_t size)
{
    return crc32c(crc32c(0, bytes + WAL_HEADER_BYTES, size - WAL_HEADER_BYTES), bytes, WAL_CRC_OFFSET);
}
