#include "backup/postgres/harvest.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define MAP_BYTES 512 /* what all versions have; only a 64th entry could lie beyond */
#define NAMESPACE_COLUMNS 4
#define DATABASE_COLUMNS_MIN 16
#define CLASS_COLUMNS_MIN 33

struct found_row {
    uint32_t database, file;
    bool is_live;
    struct catalogue_row row;
};

void harvest_begin_file(struct harvest *harvest, const char *path)
{
    const char *name = text_after(path, "global/");
    char *rest;
    int at = 0;

    harvest->database = 0;
    harvest->have = 0;
    harvest->reading = HARVEST_NOTHING;
    if (!name && (text_after(path, "base/") || text_after(path, "PG_")) &&
        sscanf(path, "%*[^/]/%10u/%n", &harvest->database, &at) == 1 && at)
        name = path + at;
    if (!name)
        return;
    harvest->file = (uint32_t)strtoul(name, &rest, 10);
    if (strcmp(name, "pg_filenode.map") == 0)
        harvest->reading = HARVEST_MAP;
    else if (harvest->file && (!*rest || *rest == '.'))
        harvest->reading = HARVEST_PAGES;
}

/* An OID, and then a name that is padded with NULs. */
static bool looks_like_catalogue(const struct harvest *harvest, const struct page_row *row)
{
    static const char zeros[CATALOGUE_NAME_BYTES];
    struct catalogue_row values = catalogue_row_of(row->values);
    size_t length = strnlen(values.name, sizeof values.name);

    if (harvest->database ? row->columns != NAMESPACE_COLUMNS && row->columns < CLASS_COLUMNS_MIN
                          : row->columns < DATABASE_COLUMNS_MIN)
        return false;
    return row->values.size > offsetof(struct catalogue_row, schema) && length > 0 && length < sizeof zeros &&
           memcmp(values.name + length, zeros, sizeof zeros - length) == 0;
}

static void read_page(struct harvest *harvest)
{
    for (unsigned slot = 1; slot <= page_count_slots(harvest->page); slot++) {
        struct page_row row;
        struct found_row found;

        if (!page_read_row(harvest->page, slot, &row))
            continue;
        if (!looks_like_catalogue(harvest, &row) ||
            harvest->rows.size / sizeof found >= CATALOGUE_ENTRIES_MAX / 2) {
            harvest->reading = HARVEST_NOTHING;
            return;
        }
        found =
            (struct found_row){harvest->database, harvest->file, row.is_live, catalogue_row_of(row.values)};
        text_add_bytes(&harvest->rows, (const char *)&found, sizeof found);
    }
}

void harvest_add(struct harvest *harvest, const void *data, size_t size)
{
    struct span rest = {data, size, false};

    while (rest.size > 0 && harvest->reading != HARVEST_NOTHING) {
        struct span part =
            span_take(&rest, (harvest->reading == HARVEST_MAP ? MAP_BYTES : PAGE_BYTES) - harvest->have);

        memcpy(harvest->page + harvest->have, part.data, part.size);
        harvest->have = part.overrun ? harvest->have + part.size : 0;
        if (part.overrun)
            return;
        if (harvest->reading == HARVEST_PAGES) {
            read_page(harvest);
        } else {
            catalogue_learn_map(&harvest->catalogue, harvest->database,
                                (struct span){harvest->page, MAP_BYTES, false});
            harvest->reading = HARVEST_NOTHING;
        }
    }
}

void harvest_finish(struct harvest *harvest, unsigned major, struct text *out)
{
    const struct found_row *rows = (const void *)harvest->rows.data;

    harvest->catalogue.major = major;
    for (unsigned pass = 0; pass < 2; pass++) /* the first finds the file of pg_namespace */
        for (size_t i = 0; i < harvest->rows.size / sizeof *rows; i++) {
            uint32_t table = catalogue_table_in(&harvest->catalogue, rows[i].database, rows[i].file);

            if (table)
                catalogue_learn(&harvest->catalogue, rows[i].database, table, &rows[i].row,
                                rows[i].is_live ? CERTAINTY_LIVE : CERTAINTY_GUESSED);
        }
    catalogue_save(&harvest->catalogue, out);
}

void harvest_free(struct harvest *harvest)
{
    catalogue_free(&harvest->catalogue);
    text_free(&harvest->rows);
}
