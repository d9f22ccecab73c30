/* The records are described in the server's access/heapam_xlog.h and utils/relmapper.h. */
#include "backup/postgres/deeds.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define RECENT_FILES 16 /* a file that comes back after more of them gets another deed, until the end */
#define INITS_PAGE 0x80
#define KEEPS_PREFIX 0x20
#define KEEPS_SUFFIX 0x40
#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

/* ---- open transactions ---- */

static int by_xid(const void *left, const void *right)
{
    return ORDER(*(const uint32_t *)left, *(const uint32_t *)right);
}

static size_t size_of_open(const struct open_deeds *open)
{
    return sizeof *open + open->rows.room + open->objects.room;
}

static void free_open(void *node)
{
    struct open_deeds *open = node;

    text_free(&open->rows);
    text_free(&open->objects);
    free(open);
}

/* NULL: there is no room. */
static struct open_deeds *enter_open(struct deeds *deeds, uint32_t xid)
{
    struct open_deeds **found = tfind(&xid, &deeds->open, by_xid), *open;

    if (found)
        return *found;
    if (deeds->open_bytes < DEEDS_OPEN_BYTES_MAX && (open = calloc(1, sizeof *open))) {
        open->xid = xid;
        if (tsearch(open, &deeds->open, by_xid)) {
            deeds->open_bytes += sizeof *open;
            return open;
        }
        free(open);
    }
    deeds->overflowed = true;
    return NULL;
}

static void add_deed(struct deeds *deeds, struct text *array, const void *deed, size_t size)
{
    size_t room = array->room;

    if (deeds->open_bytes < DEEDS_OPEN_BYTES_MAX)
        text_add_bytes(array, deed, size);
    deeds->overflowed |= deeds->open_bytes >= DEEDS_OPEN_BYTES_MAX || array->failed;
    deeds->open_bytes += array->room - room;
}

/* Moves its deeds to those that have ended. PREPARE leaves those to objects, which count only from the commit. */
static void close_open(struct deeds *deeds, uint32_t xid, bool prepares)
{
    struct open_deeds **found = tfind(&xid, &deeds->open, by_xid), *open = found ? *found : NULL;

    if (!open)
        return;
    if (open->rows.size)
        text_add_bytes(&deeds->ended.rows, open->rows.data, open->rows.size);
    text_clear(&open->rows);
    if (prepares)
        return;
    if (open->objects.size)
        text_add_bytes(&deeds->ended.objects, open->objects.data, open->objects.size);
    deeds->ended.incomplete |= open->incomplete;
    deeds->open_bytes -= size_of_open(open);
    tdelete(open, &deeds->open, by_xid);
    free_open(open);
}

static void close_family(struct deeds *deeds, const struct wal_entry *entry)
{
    struct span children = entry->children;

    deeds->ended.incomplete = deeds->overflowed;
    close_open(deeds, entry->xid, entry->type == WAL_PREPARE);
    while (children.size > 0)
        close_open(deeds, (uint32_t)wal_take_number(&children, 4), false);
    deeds->overflowed &= deeds->open != NULL;
}

static void clear_ended(struct deeds *deeds)
{
    text_clear(&deeds->ended.rows);
    text_clear(&deeds->ended.objects);
}

static void forget_open(struct deeds *deeds)
{
    tdestroy(deeds->open, free_open);
    deeds->open = NULL;
    deeds->open_bytes = 0;
    deeds->overflowed = false;
}

/* ---- records ---- */

static void count_rows(struct deeds *deeds, struct open_deeds *open, struct rows_deed deed)
{
    struct rows_deed *all = (void *)open->rows.data;
    size_t count = open->rows.size / sizeof deed;

    for (size_t i = count; i-- > count - MIN(count, RECENT_FILES);)
        if (all[i].file == deed.file && all[i].database == deed.database) {
            all[i].inserted += deed.inserted;
            all[i].updated += deed.updated;
            all[i].deleted += deed.deleted;
            return;
        }
    add_deed(deeds, &open->rows, &deed, sizeof deed);
}

static struct row_slot slot_in(const struct wal_block *block, uint64_t slot)
{
    return (struct row_slot){block->database, block->file, block->number, (uint32_t)slot};
}

static void read_image(struct catalogue *catalogue, const struct wal_block *block)
{
    uint32_t table = block->fork ? 0 : catalogue_table_in(catalogue, block->database, block->file);
    uint8_t page[PAGE_BYTES];

    if (!table)
        return;
    if (!page_restore(block, page)) {
        catalogue->run++;
        return;
    }
    for (unsigned slot = 1; slot <= page_count_slots(page); slot++) {
        struct page_row found;
        struct catalogue_row row;

        if (!page_read_row(page, slot, &found))
            continue;
        row = catalogue_row_of(found.values);
        catalogue_put_slot(catalogue, slot_in(block, slot), &row);
        catalogue_learn(catalogue, block->database, table, &row,
                        found.is_live ? CERTAINTY_LIVE : CERTAINTY_GUESSED);
    }
}

/* An update within a page leaves out the bytes at either end that stay. The columns that matter have fixed places. */
static struct catalogue_row read_new_row(struct span data, uint64_t flags, struct catalogue_row old)
{
    uint64_t prefix = flags & KEEPS_PREFIX ? wal_take_number(&data, 2) : 0;

    span_take(&data, flags & KEEPS_SUFFIX ? 2 : 0);
    span_take(&data, wal_number_at(span_take(&data, 5), 4, 1) - ROW_HEADER_BYTES);
    if (data.overrun || (!old.oid && (flags & (KEEPS_PREFIX | KEEPS_SUFFIX))))
        return (struct catalogue_row){0};
    if (prefix < sizeof old && data.size > 0)
        memcpy((char *)&old + prefix, data.data, MIN(data.size, sizeof old - prefix));
    return old;
}

static struct catalogue_row row_at(const struct catalogue *catalogue, struct row_slot slot)
{
    const struct catalogue_row *row = catalogue_find_slot(catalogue, slot);

    return row ? *row : (struct catalogue_row){0};
}

/* An update's old row is in the second block, if it has two. */
static void follow_object(struct deeds *deeds, struct open_deeds *open, const struct wal_record *record,
                          const struct wal_blocks *blocks, uint32_t table)
{
    struct catalogue *catalogue = &deeds->catalogue;
    const struct wal_block *block = &blocks->list[0];
    bool inserts = record->type == WAL_INSERT, deletes = record->type == WAL_DELETE;
    struct row_slot new_slot = slot_in(block, wal_number_at(blocks->main, inserts ? 0 : 12, 2));
    struct catalogue_deed deed = {.database = block->database, .table = table, .lsn = record->begin};

    if (!inserts)
        deed.before =
            row_at(catalogue, slot_in(block + (blocks->count > 1), wal_number_at(blocks->main, 4, 2)));
    if (!deletes) {
        deed.after =
            block->image.size
                ? row_at(catalogue, new_slot)
                : read_new_row(block->data, inserts ? 0 : wal_number_at(blocks->main, 7, 1), deed.before);
        catalogue_put_slot(catalogue, new_slot, &deed.after);
    }
    if (deed.after.oid)
        catalogue_learn(catalogue, deed.database, table, &deed.after, CERTAINTY_GUESSED);
    deed.oid = deed.before.oid ?: deed.after.oid;
    if (open && ((!inserts && !deed.before.oid) || (!deletes && !deed.after.oid)))
        open->incomplete = true;
    else if (open)
        add_deed(deeds, &open->objects, &deed, sizeof deed);
}

static void follow_rows(struct deeds *deeds, const struct wal_record *record, const struct wal_blocks *blocks)
{
    const struct wal_block *block = &blocks->list[0];
    bool many = (record->type & ~INITS_PAGE) == WAL_MULTI_INSERT;
    struct rows_deed deed = {block->database, block->file,
                             .inserted =
                                 many ? wal_number_at(blocks->main, 2, 2) : record->type == WAL_INSERT,
                             .updated = record->type == WAL_UPDATE || record->type == WAL_HOT_UPDATE,
                             .deleted = record->type == WAL_DELETE};
    struct open_deeds *open;
    uint32_t table;

    if (!deed.inserted && !deed.updated && !deed.deleted)
        return;
    if ((open = enter_open(deeds, record->xid)))
        count_rows(deeds, open, deed);
    if (!many && (table = catalogue_table_in(&deeds->catalogue, block->database, block->file)))
        follow_object(deeds, open, record, blocks, table);
}

static void forget_old_files(struct deeds *deeds)
{
    const struct catalogue_deed *objects = (void *)deeds->ended.objects.data;

    for (size_t i = 0; i < deeds->ended.objects.size / sizeof *objects; i++)
        if (objects[i].table == PG_CLASS &&
            (!objects[i].after.oid || objects[i].after.file != objects[i].before.file))
            catalogue_forget(&deeds->catalogue, objects[i].database, &objects[i].before,
                             !objects[i].after.oid);
    clear_ended(deeds);
}

void deeds_add(struct deeds *deeds, const struct wal_record *record)
{
    struct wal_blocks blocks;

    forget_old_files(deeds);
    deeds->catalogue.run += record->before != deeds->reached;
    if (record->before != deeds->reached || record->type == WAL_SHUTDOWN ||
        record->type == WAL_END_OF_RECOVERY)
        forget_open(deeds);
    deeds->reached = record->end;
    if (record->type == WAL_ABORT) {
        struct wal_entry entry = wal_entry_read(deeds->catalogue.major, record);

        close_family(deeds, &entry);
        clear_ended(deeds);
        return;
    }
    wal_record_blocks(record, &blocks);
    for (unsigned i = 0; i < blocks.count; i++)
        if (blocks.list[i].image.size)
            read_image(&deeds->catalogue, &blocks.list[i]);
    if (record->type == WAL_FILE_MAP) {
        uint32_t database = (uint32_t)wal_number_at(span_take(&blocks.main, 12), 0, 4);

        catalogue_learn_map(&deeds->catalogue, database, blocks.main);
    } else if (blocks.count && record->xid) {
        follow_rows(deeds, record, &blocks);
    }
}

/* ---- the end of a transaction ---- */

static int by_file(const void *left, const void *right)
{
    const struct rows_deed *a = left, *b = right;

    return ORDER(a->database, b->database) ?: ORDER(a->file, b->file);
}

static int compare_objects(const struct catalogue_deed *a, const struct catalogue_deed *b)
{
    return ORDER(a->database, b->database) ?: ORDER(a->table, b->table) ?: ORDER(a->oid, b->oid);
}

static int by_object_and_time(const void *left, const void *right)
{
    const struct catalogue_deed *a = left, *b = right;

    return compare_objects(a, b) ?: ORDER(a->lsn, b->lsn);
}

static size_t merge_rows(struct text *array)
{
    struct rows_deed *all = (void *)array->data;
    size_t count = array->size / sizeof *all, last = 0;

    if (count < 2)
        return count;
    qsort(all, count, sizeof *all, by_file);
    for (size_t i = 1; i < count; i++) {
        if (by_file(&all[last], &all[i]) != 0) {
            all[++last] = all[i];
            continue;
        }
        all[last].inserted += all[i].inserted;
        all[last].updated += all[i].updated;
        all[last].deleted += all[i].deleted;
    }
    return last + 1;
}

static size_t merge_objects(struct text *array)
{
    struct catalogue_deed *all = (void *)array->data;
    size_t count = array->size / sizeof *all, last = 0;

    if (count < 2)
        return count;
    qsort(all, count, sizeof *all, by_object_and_time);
    for (size_t i = 1; i < count; i++)
        if (compare_objects(&all[last], &all[i]) == 0)
            all[last].after = all[i].after;
        else
            all[++last] = all[i];
    array->size = (last + 1) * sizeof *all;
    return last + 1;
}

struct done_deeds deeds_end(struct deeds *deeds, const struct wal_entry *entry)
{
    struct open_deeds *ended = &deeds->ended;
    struct done_deeds done;

    forget_old_files(deeds);
    close_family(deeds, entry);
    if (entry->type == WAL_ABORT_PREPARED)
        clear_ended(deeds);
    done =
        (struct done_deeds){(void *)ended->rows.data, (void *)ended->objects.data, merge_rows(&ended->rows),
                            merge_objects(&ended->objects), ended->incomplete || ended->objects.failed};
    for (size_t i = 0; i < done.object_count; i++)
        if (done.objects[i].after.oid)
            catalogue_learn(&deeds->catalogue, done.objects[i].database, done.objects[i].table,
                            &done.objects[i].after, CERTAINTY_COMMITTED);
    return done;
}

void deeds_free(struct deeds *deeds)
{
    forget_open(deeds);
    text_free(&deeds->ended.rows);
    text_free(&deeds->ended.objects);
    catalogue_free(&deeds->catalogue);
}
