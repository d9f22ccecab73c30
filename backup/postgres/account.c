#include "backup/postgres/account.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/changes.h"
#include "backup/postgres/names.h"

#define PUBLIC_SCHEMA 2200

/* Only the gravest are told: a table's indexes and sequences are dropped and emptied with it. */
enum gravity { GRAVITY_NONE, GRAVITY_PART, GRAVITY_TABLE };

struct effect {
    enum gravity gravity;
    const char *verb;
    bool destroys, notable;
};

struct name {
    char text[CATALOGUE_NAME_BYTES + 1];
    bool known;
};

struct full_name {
    char text[3 * sizeof(struct name)];
};

/* ---- names ---- */

/* A name must not end a line of `tables`, and one that is typed loses its quotes. */
static struct name name_of(const struct catalogue_row *row, uint32_t oid)
{
    struct name name = {.known = row != NULL};
    size_t length = 0;

    if (!row)
        snprintf(name.text, sizeof name.text, "%" PRIu32, oid);
    for (size_t i = 0; row && i < sizeof row->name && row->name[i]; i++)
        if (row->name[i] != '"' && row->name[i] != '`')
            name.text[length++] = row->name[i] == '\n' ? ' ' : row->name[i];
    return name;
}

/* Adds each way to write it to the account's tables, and returns the usual one. */
static struct full_name note_table(struct account *account, uint32_t database_oid,
                                   const struct catalogue_row *row, bool rewritten)
{
    const struct catalogue *catalogue = &account->deeds.catalogue;
    struct name database =
        name_of(catalogue_find_object(catalogue, 0, PG_DATABASE, database_oid), database_oid);
    struct name schema =
        name_of(catalogue_find_object(catalogue, database_oid, PG_NAMESPACE, row->schema), row->schema);
    struct name table = name_of(row, 0);
    struct text *lists[] = {&account->touched, &account->rewritten};
    struct full_name full;

    if (!schema.known && row->schema == PUBLIC_SCHEMA)
        schema = (struct name){"public", true};
    for (unsigned i = 0; i < (rewritten ? 2u : 1u); i++)
        if (database.known && schema.known)
            text_add(lists[i], "%s.%s.%s\n%s.%s\n", database.text, schema.text, table.text, database.text,
                     table.text);
        else
            text_add(lists[i], "*.%s\n", table.text);
    if (strcmp(schema.text, "public") == 0)
        snprintf(full.text, sizeof full.text, "%s.%s", database.text, table.text);
    else
        snprintf(full.text, sizeof full.text, "%s.%s.%s", database.text, schema.text, table.text);
    return full;
}

static void add_to_summary(struct account *account, const char *verb, const char *name)
{
    text_append(account->summary, sizeof account->summary, "%s%s %s", account->summary[0] ? ", " : "", verb,
                name);
}

/* ---- objects ---- */

static int by_number(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(uint32_t));
}

/* The OIDs of the tables that had a stand-in, sorted. Its row was last seen under that name. */
static void list_rewritten(const struct account *account, const struct done_deeds *done, struct text *oids)
{
    for (size_t i = 0; i < done->object_count; i++) {
        const struct catalogue_deed *deed = &done->objects[i];
        const struct catalogue_row *row =
            deed->before.oid || deed->after.oid
                ? NULL
                : catalogue_find_object(&account->deeds.catalogue, deed->database, PG_CLASS, deed->oid);
        uint32_t oid = row ? catalogue_rewritten(row) : 0;

        if (oid)
            text_add_bytes(oids, (const char *)&oid, sizeof oid);
    }
    if (oids->size)
        qsort(oids->data, oids->size / sizeof(uint32_t), sizeof(uint32_t), by_number);
}

static struct effect effect_of_drop(char kind)
{
    switch (kind) {
    case 'r':
    case 'p':
    case 'f':
        return (struct effect){GRAVITY_TABLE, "DROP TABLE", true, true};
    case 'm':
        return (struct effect){GRAVITY_TABLE, "DROP MATERIALIZED VIEW", true, true};
    case 'v':
        return (struct effect){GRAVITY_TABLE, "DROP VIEW", true, true};
    case 'S':
        return (struct effect){GRAVITY_PART, "DROP SEQUENCE", true, true};
    case 'i':
    case 'I':
        return (struct effect){GRAVITY_PART, "DROP INDEX", false, true};
    }
    return (struct effect){.gravity = GRAVITY_NONE};
}

static struct effect effect_of(const struct account *account, const struct catalogue_deed *deed,
                               const struct text *rewritten)
{
    const struct catalogue_row *before = &deed->before, *after = &deed->after;
    char kind =
        deed->table == PG_CLASS ? catalogue_kind(&account->deeds.catalogue, before->oid ? before : after) : 0;
    bool is_table = kind == 'r' || kind == 'p' || kind == 'm';

    if (!kind || (!before->oid && !is_table))
        return (struct effect){.gravity = GRAVITY_NONE};
    if (!before->oid)
        return (struct effect){GRAVITY_TABLE, kind == 'm' ? "CREATE MATERIALIZED VIEW" : "CREATE TABLE",
                               false, false};
    if (!after->oid)
        return effect_of_drop(kind);
    if (before->file == after->file) {
        bool renamed =
            before->schema != after->schema || memcmp(before->name, after->name, sizeof after->name) != 0;

        return (struct effect){renamed && is_table ? GRAVITY_TABLE : GRAVITY_NONE, "renames", false, false};
    }
    if (!is_table)
        return (struct effect){GRAVITY_PART, kind == 'i' ? "REINDEX" : "rewrites", false, true};
    if (before->tablespace != after->tablespace ||
        (rewritten->size && bsearch(&deed->oid, rewritten->data, rewritten->size / sizeof deed->oid,
                                    sizeof deed->oid, by_number)))
        return (struct effect){GRAVITY_TABLE, kind == 'm' ? "refreshes" : "rewrites", false, true};
    return (struct effect){GRAVITY_TABLE, "TRUNCATE", true, true};
}

static void tell_effect(struct account *account, const struct catalogue_deed *deed, const char *verb)
{
    struct full_name first =
        note_table(account, deed->database, deed->before.oid ? &deed->before : &deed->after, true);
    struct full_name last = deed->after.oid ? note_table(account, deed->database, &deed->after, true) : first;

    add_to_summary(account, verb, first.text);
    if (strcmp(first.text, last.text) != 0)
        text_append(account->summary, sizeof account->summary, " to %s", last.text);
}

static enum gravity tell_objects(struct account *account, const struct done_deeds *done,
                                 struct log_entry *shown)
{
    enum gravity gravest = GRAVITY_NONE;
    struct text rewritten = {0};

    list_rewritten(account, done, &rewritten);
    for (size_t i = 0; i < done->object_count; i++)
        gravest = MAX(gravest, effect_of(account, &done->objects[i], &rewritten).gravity);
    for (int destroys = 1; gravest && destroys >= 0;
         destroys--) /* these first, as the summary is cut to fit */
        for (size_t i = 0; i < done->object_count; i++) {
            struct effect effect = effect_of(account, &done->objects[i], &rewritten);

            if (effect.gravity != gravest || effect.destroys != destroys)
                continue;
            tell_effect(account, &done->objects[i], effect.verb);
            shown->destroys |= effect.destroys;
            shown->notable |= effect.notable;
        }
    text_free(&rewritten);
    return gravest;
}

/* Whatever else changes a table's definition makes the other sessions forget it. */
static void tell_redefined(struct account *account, struct span invalidations)
{
    const struct catalogue *catalogue = &account->deeds.catalogue;
    bool told = account->summary[0];
    uint32_t database, oid;

    while (wal_next_redefined(&invalidations, &database, &oid)) {
        const struct catalogue_row *row = catalogue_find_object(catalogue, database, PG_CLASS, oid);
        char kind = row ? catalogue_kind(catalogue, row) : 0;
        struct full_name name;

        if (!kind || kind == 'i')
            continue;
        name = note_table(account, database, row, true);
        if (!told)
            add_to_summary(account, "changes the definition or statistics of", name.text);
        told = true;
    }
}

/* ---- rows ---- */

/* false: they are the server's own rows. */
static bool name_rows(struct account *account, const struct rows_deed *deed, struct full_name *name,
                      struct log_entry *shown)
{
    const struct catalogue_row *row =
        catalogue_find_file(&account->deeds.catalogue, deed->database, deed->file);

    if (row ? !catalogue_kind(&account->deeds.catalogue, row) : deed->file < FIRST_USER_OID)
        return false;
    if (row)
        *name = note_table(account, deed->database, row, deed->updated || deed->deleted);
    else
        snprintf(name->text, sizeof name->text, "file %" PRIu32 "/%" PRIu32, deed->database, deed->file);
    shown->unnamed |= !row && (deed->updated || deed->deleted);
    return true;
}

static void add_change(struct account *account, const char *name, struct log_change change)
{
    if (!change.rows)
        return;
    text_add_bytes(&account->names, name, strlen(name) + 1);
    text_add_bytes(&account->changes, (const char *)&change, sizeof change);
}

static void tell_rows(struct account *account, const struct wal_entry *entry, const struct done_deeds *done,
                      struct log_entry *shown)
{
    char inserts[sizeof account->summary] = "";
    struct log_change *changes;
    uint64_t seen = 0;
    enum rows_count count;
    size_t listed;

    for (size_t i = 0; i < done->rows_count; i++)
        seen += done->rows[i].updated + done->rows[i].deleted;
    /* The archiver has also counted what lies before the pieces that were read. */
    count = seen < entry->work.updates + entry->work.deletes ? ROWS_AT_LEAST : ROWS_EXACT;
    for (const struct rows_deed *deed = done->rows; done->rows_count && deed < done->rows + done->rows_count;
         deed++) {
        struct full_name name;

        if (!name_rows(account, deed, &name, shown))
            continue;
        add_change(account, name.text,
                   (struct log_change){.deletes = true, .count = count, .rows = deed->deleted});
        add_change(account, name.text, (struct log_change){.count = count, .rows = deed->updated});
        if (deed->inserted)
            text_append(inserts, sizeof inserts, "%s%s", inserts[0] ? ", inserts into " : "", name.text);
    }
    changes = (void *)account->changes.data;
    listed = account->names.failed ? 0 : account->changes.size / sizeof *changes;
    for (size_t i = 0; i < listed; i++)
        changes[i].table = i ? strchr(changes[i - 1].table, '\0') + 1 : account->names.data;
    changes_describe(changes, listed, shown, account->summary, sizeof account->summary);
    if (inserts[0])
        add_to_summary(account, "inserts into", inserts);
}

/* ---- the whole ---- */

static void tell_transaction(struct account *account, const struct wal_entry *entry, struct log_entry *shown)
{
    struct done_deeds done = deeds_end(&account->deeds, entry);
    bool blind = done.incomplete || (entry->removed && !done.object_count);
    struct wal_entry bare = {.type = entry->type, .removed = blind ? entry->removed : 0};
    char outcome[128], told[sizeof account->summary];

    shown->destroys = bare.removed > 0;
    if (tell_objects(account, &done, shown) < GRAVITY_TABLE && !bare.removed)
        tell_redefined(account, entry->invalidations);
    tell_rows(account, entry, &done, shown);
    if (!blind)
        shown->may_redefine = NULL;
    shown->unnamed |= bare.removed > 0;
    if (!account->summary[0])
        bare.invalidations = entry->invalidations;
    else if (entry->type == WAL_COMMIT && !bare.removed)
        return;
    wal_entry_describe(&bare, outcome, sizeof outcome);
    strcpy(told, account->summary);
    snprintf(account->summary, sizeof account->summary, "%s%s%s", outcome, told[0] ? ": " : "", told);
}

void account_give(struct account *account, const struct wal_entry *entry, struct log_entry *shown)
{
    account->summary[0] = '\0';
    text_clear(&account->touched);
    text_clear(&account->rewritten);
    text_clear(&account->names);
    text_clear(&account->changes);
    if (entry->type == WAL_UPDATE_IN_PLACE) {
        shown->destroys = true;
        wal_entry_describe(entry, account->summary, sizeof account->summary);
    } else {
        tell_transaction(account, entry, shown);
    }
    shown->summary = account->summary;
    shown->tables = account->touched.size ? account->touched.data : "";
    shown->rewritten = account->rewritten.size ? account->rewritten.data : "";
}

void account_free(struct account *account)
{
    deeds_free(&account->deeds);
    text_free(&account->touched);
    text_free(&account->rewritten);
    text_free(&account->names);
    text_free(&account->changes);
}
