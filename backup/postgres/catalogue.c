#include "backup/postgres/catalogue.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define SAVED_HEAD "postgresql names 1\n"
#define CATALOG_SCHEMA 11
#define MAP_ENTRIES_MAX 64
/* Of relpersistence in `later`, which relkind follows. */
#define PERSISTENCE_AT 18
#define PERSISTENCE_AT_18 22

enum { BY_OID, BY_FILE, BY_SLOT };

struct known {
    struct key {
        uint32_t by, database, numbers[3];
    } key;
    uint32_t rank; /* an enum certainty; for a slot, the run */
    struct catalogue_row row;
};

static int by_key(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(struct key));
}

static struct known *find_entry(const struct catalogue *catalogue, struct key key)
{
    struct known **found = tfind(&key, &catalogue->tree, by_key);

    return found ? *found : NULL;
}

static void put_entry(struct catalogue *catalogue, struct key key, uint32_t rank,
                      const struct catalogue_row *row)
{
    struct known *entry = find_entry(catalogue, key);

    if (entry) {
        if (key.by == BY_SLOT || rank > entry->rank || rank == CERTAINTY_COMMITTED)
            *entry = (struct known){key, rank, *row};
        return;
    }
    if (catalogue->count == CATALOGUE_ENTRIES_MAX || !(entry = malloc(sizeof *entry)))
        return;
    *entry = (struct known){key, rank, *row};
    if (tsearch(entry, &catalogue->tree, by_key))
        catalogue->count++;
    else
        free(entry);
}

static void remove_entry(struct catalogue *catalogue, struct key key, uint32_t oid)
{
    struct known *entry = find_entry(catalogue, key);

    if (!entry || entry->row.oid != oid)
        return;
    tdelete(entry, &catalogue->tree, by_key);
    free(entry);
    catalogue->count--;
}

/* ---- rows ---- */

struct catalogue_row catalogue_row_of(struct span values)
{
    struct catalogue_row row = {0};

    if (values.size > 0)
        memcpy(&row, values.data, MIN(values.size, sizeof row));
    return row;
}

static const char *persistence_of(const struct catalogue *catalogue, const struct catalogue_row *row)
{
    return &row->later[catalogue->major >= 18 ? PERSISTENCE_AT_18 : PERSISTENCE_AT];
}

char catalogue_kind(const struct catalogue *catalogue, const struct catalogue_row *row)
{
    const char *persistence = persistence_of(catalogue, row);
    bool is_toast = strncmp(row->name, "pg_toast_", 9) == 0; /* or its index */

    return row->oid < FIRST_USER_OID || *persistence == 't' || is_toast ? 0 : persistence[1];
}

uint32_t catalogue_rewritten(const struct catalogue_row *row)
{
    char name[CATALOGUE_NAME_BYTES + 1] = "";
    uint64_t oid;

    memcpy(name, row->name, sizeof row->name);
    return text_parse_number(text_after(name, "pg_temp_"), UINT32_MAX, &oid) ? (uint32_t)oid : 0;
}

/* ---- learning ---- */

static void put_own_file(struct catalogue *catalogue, uint32_t database, uint32_t file, uint32_t oid)
{
    put_entry(catalogue, (struct key){BY_FILE, database, {file}}, CERTAINTY_COMMITTED,
              &(struct catalogue_row){.oid = oid});
}

void catalogue_learn(struct catalogue *catalogue, uint32_t database, uint32_t table,
                     const struct catalogue_row *row, enum certainty certainty)
{
    uint32_t rewritten = table == PG_CLASS && row->schema == CATALOG_SCHEMA ? catalogue_rewritten(row) : 0;

    /* VACUUM FULL fills a catalogue's new file before anything else says whose it is. */
    if (rewritten) {
        put_own_file(catalogue, rewritten == PG_DATABASE ? 0 : database, row->file ?: row->oid, rewritten);
        return;
    }
    if (table == PG_CLASS && *persistence_of(catalogue, row) == 't')
        return;
    if (table != PG_CLASS || catalogue_kind(catalogue, row))
        put_entry(catalogue, (struct key){BY_OID, database, {table, row->oid}}, certainty, row);
    if (table == PG_CLASS && row->file)
        put_entry(catalogue, (struct key){BY_FILE, database, {row->file}}, certainty, row);
}

void catalogue_learn_map(struct catalogue *catalogue, uint32_t database, struct span map)
{
    uint64_t count = wal_number_at(span_take(&map, 8), 4, 4);

    for (uint64_t i = 0; i < MIN(count, MAP_ENTRIES_MAX) && map.size >= 8; i++) {
        uint32_t oid = (uint32_t)wal_take_number(&map, 4);

        put_own_file(catalogue, database, (uint32_t)wal_take_number(&map, 4), oid);
    }
}

void catalogue_forget(struct catalogue *catalogue, uint32_t database, const struct catalogue_row *row,
                      bool dropped)
{
    remove_entry(catalogue, (struct key){BY_FILE, database, {row->file}}, row->oid);
    if (dropped)
        remove_entry(catalogue, (struct key){BY_OID, database, {PG_CLASS, row->oid}}, row->oid);
}

/* ---- asking ---- */

const struct catalogue_row *catalogue_find_object(const struct catalogue *catalogue, uint32_t database,
                                                  uint32_t table, uint32_t oid)
{
    const struct known *entry = find_entry(catalogue, (struct key){BY_OID, database, {table, oid}});

    return entry ? &entry->row : NULL;
}

const struct catalogue_row *catalogue_find_file(const struct catalogue *catalogue, uint32_t database,
                                                uint32_t file)
{
    const struct known *entry = find_entry(catalogue, (struct key){BY_FILE, database, {file}});

    return entry ? &entry->row : NULL;
}

/* Until it is rewritten, a table's file has the number of its OID. */
uint32_t catalogue_table_in(const struct catalogue *catalogue, uint32_t database, uint32_t file)
{
    const struct catalogue_row *row =
        file < FIRST_USER_OID ? NULL : catalogue_find_file(catalogue, database, file);
    uint32_t oid = row ? row->oid : file;

    return oid == PG_CLASS || oid == PG_DATABASE || oid == PG_NAMESPACE ? oid : 0;
}

static struct key key_of_slot(struct row_slot slot)
{
    return (struct key){BY_SLOT, slot.database, {slot.file, slot.block, slot.slot}};
}

void catalogue_put_slot(struct catalogue *catalogue, struct row_slot slot, const struct catalogue_row *row)
{
    put_entry(catalogue, key_of_slot(slot), catalogue->run, row);
}

const struct catalogue_row *catalogue_find_slot(const struct catalogue *catalogue, struct row_slot slot)
{
    const struct known *entry = find_entry(catalogue, key_of_slot(slot));

    return entry && entry->rank == catalogue->run && entry->row.oid ? &entry->row : NULL;
}

/* ---- as bytes ---- */

static void save_entry(const void *node, VISIT visit, void *out)
{
    const struct known *entry = *(struct known *const *)node;

    if ((visit == postorder || visit == leaf) && entry->key.by != BY_SLOT)
        text_add_bytes(out, (const char *)entry, sizeof *entry);
}

void catalogue_save(const struct catalogue *catalogue, struct text *out)
{
    text_add(out, SAVED_HEAD);
    twalk_r(catalogue->tree, save_entry, out);
}

void catalogue_load(struct catalogue *catalogue, struct span saved)
{
    struct span head = span_take(&saved, strlen(SAVED_HEAD));
    struct known entry;

    if (head.overrun || memcmp(head.data, SAVED_HEAD, head.size) != 0)
        return;
    while (saved.size >= sizeof entry) {
        memcpy(&entry, span_take(&saved, sizeof entry).data, sizeof entry);
        if (entry.key.by < BY_SLOT)
            put_entry(catalogue, entry.key, MIN(entry.rank, CERTAINTY_LIVE), &entry.row);
    }
}

void catalogue_free(struct catalogue *catalogue)
{
    tdestroy(catalogue->tree, free);
    *catalogue = (struct catalogue){0};
}
