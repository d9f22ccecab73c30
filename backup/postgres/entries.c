/* The records are described in the server's access/xact.h and access/heapam_xlog.h. */
#include "backup/postgres/entries.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"

#define YEAR_2000_US UINT64_C(946684800000000)
#define NEIGHBOURS 8 /* the places in `open` that a transaction may take */
#define LARGE_BYTES 65536
#define SHARED_TABLESPACE 1664
#define INFO_HAS_FLAGS 0x80
#define PREPARE_TIME_OFFSET 16
/* In a row of pg_database. */
#define NAME_OFFSET 4
#define CONNECTION_LIMIT_OFFSET 80
#define BEING_DROPPED (-2)

enum {
    HAS_DATABASE = 1,
    HAS_CHILDREN = 2,
    HAS_FILES = 4,
    HAS_INVALIDATIONS = 8,
    HAS_PREPARED = 16,
    HAS_STATISTICS = 256
};

/* ---- open transactions ---- */

/* Its place, or else the one that it would take. */
static struct wal_work *place_of(struct wal_entries *entries, uint32_t xid)
{
    struct wal_work *least = &entries->open[xid % ENTRIES_OPEN_MAX];

    for (unsigned i = 0; i < NEIGHBOURS; i++) {
        struct wal_work *work = &entries->open[(xid + i) % ENTRIES_OPEN_MAX];

        if (work->xid == xid)
            return work;
        if (work->bytes < least->bytes)
            least = work;
    }
    return least;
}

static void count_record(struct wal_entries *entries, const struct wal_record *record)
{
    struct wal_work *work = place_of(entries, record->xid);

    if (work->xid != record->xid)
        *work = (struct wal_work){.xid = record->xid};
    work->bytes += record->length;
    work->updates += record->type == WAL_UPDATE || record->type == WAL_HOT_UPDATE;
    work->deletes += record->type == WAL_DELETE;
}

static void collect_work(struct wal_entries *entries, uint32_t xid, struct wal_work *sum)
{
    struct wal_work *work = place_of(entries, xid);

    if (work->xid != xid)
        return;
    sum->bytes += work->bytes;
    sum->updates += work->updates;
    sum->deletes += work->deletes;
    *work = (struct wal_work){0};
}

void wal_entries_save(const struct wal_entries *entries, char text[ENTRIES_OPEN_TEXT_BYTES])
{
    text[0] = '\0';
    for (const struct wal_work *work = entries->open; work < entries->open + ENTRIES_OPEN_MAX; work++)
        if (work->bytes >= LARGE_BYTES)
            text_append(text, ENTRIES_OPEN_TEXT_BYTES, "%" PRIu32 ":%" PRIu64 ":%" PRIu64 ":%" PRIu64 ",",
                        work->xid, work->bytes, work->updates, work->deletes);
}

void wal_entries_load(struct wal_entries *entries, const char *text)
{
    struct wal_work work;

    for (const char *end; (end = strchr(text, ',')); text = end + 1)
        if (sscanf(text, "%" SCNu32 ":%" SCNu64 ":%" SCNu64 ":%" SCNu64, &work.xid, &work.bytes,
                   &work.updates, &work.deletes) == 4)
            *place_of(entries, work.xid) = work;
}

/* ---- entries ---- */

static struct wal_entry entry_at(const struct wal_record *record)
{
    return (struct wal_entry){.before = record->before,
                              .begin = record->begin,
                              .end = record->end,
                              .type = record->type,
                              .work.bytes = record->length};
}

static struct span take_list(struct span *rest, bool present, size_t item_bytes)
{
    struct span list = span_take(rest, present ? wal_take_number(rest, 4) * item_bytes : 0);

    list.overrun = present && rest->overrun;
    return list;
}

static void read_outcome(unsigned major, struct span rest, struct wal_entry *entry)
{
    uint64_t flags = wal_take_number(&rest, 4);

    span_take(&rest, flags & HAS_DATABASE ? 8 : 0);
    entry->children = take_list(&rest, flags & HAS_CHILDREN, 4);
    if ((flags & HAS_FILES) && entry->type != WAL_ABORT_PREPARED)
        entry->removed = rest.size >= 4 ? wal_number_at(rest, 0, 4) : 1;
    take_list(&rest, flags & HAS_FILES, 12);
    take_list(&rest, flags & HAS_STATISTICS, major >= 18 ? 16 : 12);
    entry->invalidations = take_list(&rest, flags & HAS_INVALIDATIONS, 16);
    if (flags & HAS_PREPARED)
        entry->xid = (uint32_t)wal_take_number(&rest, 4);
}

struct wal_entry wal_entry_read(unsigned major, const struct wal_record *record)
{
    struct span rest = wal_record_parts(record).main;
    struct wal_entry entry = entry_at(record);

    entry.xid = record->xid;
    span_take(&rest, record->type == WAL_PREPARE ? PREPARE_TIME_OFFSET : 0);
    entry.time_us = wal_take_number(&rest, 8) + YEAR_2000_US;
    if (record->info & INFO_HAS_FLAGS)
        read_outcome(major, rest, &entry);
    return entry;
}

static bool end_transaction(struct wal_entries *entries, const struct wal_record *record)
{
    struct wal_entry entry = wal_entry_read(entries->major, record);

    collect_work(entries, record->xid, &entry.work);
    for (struct span children = entry.children; children.size > 0;)
        collect_work(entries, (uint32_t)wal_take_number(&children, 4), &entry.work);
    return record->type == WAL_ABORT ||
           (wal_entries_flush(entries, entry.time_us) && entries->visit(entries->context, &entry));
}

/* The columns of the row that is updated in place (storage/bufpage.h, access/htup_details.h). */
static struct span updated_row(const struct wal_parts *parts)
{
    struct span page = parts->image;
    uint64_t offset = wal_number_at(page, 20 + 4 * wal_number_at(parts->main, 0, 2), 4) & 0x7fff;
    uint64_t hole = parts->has_hole ? wal_number_at(page, 14, 2) - wal_number_at(page, 12, 2) : 0;

    if (parts->block.size > 0)
        return parts->block;
    span_take(&page, offset - hole);
    span_take(&page, wal_number_at(page, 22, 1));
    return page;
}

/* pg_database is the only shared catalogue that is updated in place. */
static void look_for_drop(struct wal_entries *entries, const struct wal_record *record)
{
    struct wal_parts parts = wal_record_parts(record);
    struct span row = updated_row(&parts);
    bool readable = row.size >= CONNECTION_LIMIT_OFFSET + 4;

    if (parts.tablespace != SHARED_TABLESPACE ||
        (readable && (int32_t)wal_number_at(row, CONNECTION_LIMIT_OFFSET, 4) != BEING_DROPPED))
        return;
    if (!entries->drop.end)
        entries->drop = entry_at(record);
    if (readable && !entries->drop.database[0])
        memcpy(entries->drop.database, row.data + NAME_OFFSET, sizeof entries->drop.database - 1);
}

bool wal_entries_add(void *context, const struct wal_record *record)
{
    struct wal_entries *entries = context;

    if (record->type >= WAL_COMMIT && record->type <= WAL_ABORT_PREPARED)
        return end_transaction(entries, record);
    if (record->type == WAL_UPDATE_IN_PLACE)
        look_for_drop(entries, record);
    if (record->type == WAL_SHUTDOWN || record->type == WAL_END_OF_RECOVERY)
        memset(entries->open, 0, sizeof entries->open);
    if (record->xid)
        count_record(entries, record);
    return true;
}

bool wal_entries_flush(struct wal_entries *entries, uint64_t time_us)
{
    bool goes_on;

    entries->drop.time_us = time_us;
    goes_on = !entries->drop.end || entries->visit(entries->context, &entries->drop);
    entries->drop.end = 0;
    return goes_on;
}

bool wal_entry_destroys(const struct wal_entry *entry)
{
    return entry->removed > 0 || entry->type == WAL_UPDATE_IN_PLACE;
}

void wal_entry_describe(const struct wal_entry *entry, char *text, size_t size)
{
    if (entry->type == WAL_UPDATE_IN_PLACE) {
        snprintf(text, size, "DROP DATABASE %s", entry->database[0] ? entry->database : "or VACUUM");
        for (; *text; text++)
            if ((uint8_t)*text < ' ')
                *text = '?';
        return;
    }
    snprintf(text, size, "%s",
             entry->type == WAL_COMMIT            ? "COMMIT"
             : entry->type == WAL_PREPARE         ? "PREPARE TRANSACTION"
             : entry->type == WAL_COMMIT_PREPARED ? "COMMIT PREPARED"
                                                  : "ROLLBACK PREPARED");
    if (entry->removed)
        text_append(text, size, ": drops, truncates or rewrites %" PRIu64 " %s", entry->removed,
                    entry->removed == 1 ? "relation" : "relations");
    else if (entry->work.updates || entry->work.deletes)
        text_append(text, size, ": %" PRIu64 " updated, %" PRIu64 " deleted", entry->work.updates,
                    entry->work.deletes);
    else if (entry->invalidations.size)
        text_append(text, size, ": changes definitions or statistics");
}
