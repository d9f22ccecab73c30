#include "backup/postgres/table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/base/task.h"
#include "backup/postgres/table_scripts.h"
#include "backup/postgres/table_session.h"
#include "db/postgres/session.h"

#define RENAME_TRIES 6
#define EMPTY_SCHEMA "mha4rdb_empty"

struct bringing {
    struct pg_sides sides;
    struct table_job *job;
    /* What the database is called on each server for now. */
    char restored[TABLE_NAME_BYTES], live[TABLE_NAME_BYTES];
    bool has_work_database;
    const char *tablespaces; /* an option of pg_dump's, or NULL */
    struct text first;       /* statements before the dump */
};

/* ---- looking ---- */

static enum error_code ask_value(struct pg_sides *sides, enum pg_side side, const char *database,
                                 const char *script, char out[ERROR_TEXT_BYTES], struct error *err)
{
    struct name_list values = {0};
    enum error_code code = pg_sides_ask(sides, side, database, script, &values, err);

    snprintf(out, ERROR_TEXT_BYTES, "%s", values.count ? values.names[0] : "");
    name_list_free(&values);
    return code;
}

/* A database would give its own name in its own encoding. */
static enum error_code add_tables(struct pg_sides *sides, enum pg_side side, const char *database,
                                  struct name_list *catalogue, struct error *err)
{
    struct name_list pairs = {0};
    enum error_code code = pg_sides_ask(sides, side, database, pg_script_tables, &pairs, err);

    for (size_t i = 0; i + 1 < pairs.count; i += 2) {
        name_list_add(catalogue, database);
        name_list_add(catalogue, pairs.names[i]);
        name_list_add(catalogue, pairs.names[i + 1]);
    }
    name_list_free(&pairs);
    return code;
}

/* Other databases are looked into only if the one that is named lacks it. `missing` gets the reason if none has. */
static enum error_code find_name(struct pg_sides *sides, enum pg_side side, struct table_name *out,
                                 struct error *missing, struct error *err)
{
    const struct table_wish *wish = &sides->job->wish;
    const struct table_naming *naming = sides->job->naming;
    struct name_list databases = {0}, tables = {0};
    enum error_code code = pg_sides_ask(sides, side, PG_DATABASE, pg_script_databases, &databases, err);

    for (unsigned pass = 0; code == ERR_OK && pass < 2; pass++) {
        for (size_t i = 0; code == ERR_OK && wish->exact.table[0] && i < databases.count; i += 3) {
            const char *name = databases.names[i];
            bool named = strcmp(name, wish->exact.database) == 0 || strcmp(name, wish->folded.database) == 0;

            if (named == (pass == 0) && !table_name_is_reserved(naming, name, "", ""))
                code = add_tables(sides, side, name, &tables, err);
        }
        missing->code =
            table_name_find(naming, wish, wish->exact.table[0] ? &tables : &databases, out, missing);
        if (missing->code == ERR_OK)
            break;
    }
    name_list_free(&databases);
    name_list_free(&tables);
    return code;
}

static void set_original(struct pg_sides *sides, const struct table_name *name)
{
    pg_sides_set(sides, "schema", name->schema);
    pg_sides_set(sides, "table", name->table);
}

/* A subscriber would get the rows under the work schema's name, and stop there for good. */
static enum error_code check_database(struct pg_sides *sides, const struct table_name *name, bool replaces,
                                      struct error *err)
{
    char found[ERROR_TEXT_BYTES], of_schema[ERROR_TEXT_BYTES];

    TRY(ask_value(sides, PG_LIVE, name->database, "SELECT pubname FROM pg_publication WHERE puballtables;\n",
                  found, err));
    if (found[0])
        return error_set(
            err, ERR_REFUSED,
            "the publication %s is for all tables, and a new one would stop its subscribers; restore a "
            "copy of the database with --database %s",
            PASTED(PG_NAME, found), PASTED(SHELL, name->database));
    TRY(ask_value(sides, PG_LIVE, name->database, pg_script_schema_publications, of_schema, err));
    if (of_schema[0])
        return error_set(
            err, ERR_REFUSED,
            "the publication %s is for the whole schema, and its subscribers would not get these rows; "
            "restore a copy of the database with --database %s",
            PASTED(PG_NAME, of_schema), PASTED(SHELL, name->database));
    if (!replaces)
        return ERR_OK;
    TRY(ask_value(sides, PG_LIVE, name->database, pg_script_dependants, found, err));
    return found[0] ? table_refuse_replacing(sides->job, name, found, err) : ERR_OK;
}

static enum error_code check_live_side(struct pg_sides *sides, struct error *err)
{
    char superuser[ERROR_TEXT_BYTES];
    struct table_name present;
    struct error missing;
    enum error_code code = ask_value(sides, PG_LIVE, PG_DATABASE, "SHOW is_superuser;\n", superuser, err);

    if (code == ERR_OK && strcmp(superuser, "on") != 0)
        code = error_set(err, ERR_IO, "its role is no superuser");
    if (code == ERR_IO)
        return error_set(
            err, ERR_REFUSED,
            "the server's user cannot log in as its administrator (%s); pg_hba.conf needs a line such as "
            "\"local all postgres peer\"",
            SPRINTF("%.300s", err->text));
    if (code != ERR_OK || !sides->job->wish.exact.table[0])
        return code;
    TRY(find_name(sides, PG_LIVE, &present, &missing, err));
    if (missing.code != ERR_OK)
        return ERR_OK;
    sides->job->outcome->present = present;
    set_original(sides, &present);
    return check_database(sides, &present, sides->job->command->options.replace, err);
}

static enum error_code check_server(struct table_job *job, struct error *err)
{
    struct pg_sides sides;
    enum error_code code = pg_sides_open(&sides, job, err);

    if (code == ERR_OK)
        code = check_live_side(&sides, err);
    pg_sides_close(&sides);
    return code;
}

/* ---- running the scripts ---- */

/* Frees them. In a work database, a commit shows nothing yet. */
static void take_rows(struct bringing *bringing, struct name_list *rows)
{
    static const char *const topics[TOPIC_COUNT] = {"keys", "triggers", "sequences", "grants", "other"};

    for (size_t i = 0; i + 3 <= rows->count; i += 3) {
        char **row = rows->names + i;

        for (unsigned topic = 0; topic < TOPIC_COUNT; topic++)
            if (strcmp(row[0], topics[topic]) == 0)
                table_note(bringing->job, topic, row[1], row[2]);
        if (strcmp(row[0], "set") == 0)
            pg_sides_set(&bringing->sides, row[1], row[2]);
        else if (strcmp(row[0], "first") == 0)
            text_add(&bringing->first, "%s;\n", row[1]);
        else if (strcmp(row[0], "stage") == 0 && !bringing->has_work_database)
            bringing->job->outcome->stage = strcmp(row[1], "placed") == 0 ? TABLE_PLACED : TABLE_PLACING;
    }
    name_list_free(rows);
}

static enum error_code run_script(struct bringing *bringing, enum pg_side side, const char *script,
                                  struct error *err)
{
    struct name_list rows = {0};
    enum error_code code = pg_sides_ask(
        &bringing->sides, side, side == PG_LIVE ? bringing->live : bringing->restored, script, &rows, err);

    take_rows(bringing, &rows);
    return code;
}

/* ---- the steps ---- */

/* The question has named the live table, and a name of two parts can mean another at the target. */
static enum error_code check_same_table(const struct table_job *job, struct error *err)
{
    const struct table_outcome *outcome = job->outcome;
    struct table_shown now = table_name_show(job->naming, &outcome->present),
                       then = table_name_show(job->naming, &outcome->from);

    if (job->command->options.replace && outcome->present.table[0] && strcmp(now.text, then.text) != 0)
        return error_set(err, ERR_REFUSED,
                         "that name means %s now, but %s at the target; give DATABASE.SCHEMA.TABLE", now.text,
                         then.text);
    return ERR_OK;
}

static enum error_code choose_names(struct bringing *bringing, struct error *err)
{
    struct table_outcome *outcome = bringing->job->outcome;
    struct pg_sides *sides = &bringing->sides;
    struct name_list databases = {0}, neighbours = {0};
    bool is_table = outcome->from.table[0];
    enum error_code code =
        pg_sides_ask(sides, PG_LIVE, PG_DATABASE, "SELECT datname FROM pg_database;\n", &databases, err);

    set_original(sides, &outcome->from);
    bringing->has_work_database = !is_table || !name_list_has(&databases, outcome->from.database);
    strcpy(bringing->restored, outcome->from.database);
    strcpy(bringing->live, bringing->has_work_database ? PG_DATABASE : outcome->from.database);
    if (code == ERR_OK && !bringing->has_work_database)
        code = pg_sides_ask(sides, PG_LIVE, bringing->live, pg_script_neighbours, &neighbours, err);
    table_choose_names(bringing->job, is_table ? &neighbours : &databases);
    pg_sides_set(sides, "name", outcome->to.table);
    pg_sides_set(sides, "work", SPRINTF("%s_", bringing->job->work_name));
    pg_sides_set(sides, "kept", outcome->kept);
    pg_sides_set(sides, "back", table_is_back(bringing->job) ? "on" : "off");
    name_list_free(&databases);
    name_list_free(&neighbours);
    return code == ERR_OK && !bringing->has_work_database
               ? check_database(sides, &outcome->to, outcome->kept[0], err)
               : code;
}

static enum error_code check_room(struct bringing *bringing, struct error *err)
{
    char bytes[ERROR_TEXT_BYTES];

    TRY(ask_value(&bringing->sides, PG_RESTORED, bringing->restored,
                  bringing->job->outcome->from.table[0] ? pg_script_table_bytes
                                                        : "SELECT pg_database_size(current_database());\n",
                  bytes, err));
    pg_sides_set(&bringing->sides, "bytes", bytes);
    return table_check_room(bringing->job, strtoull(bytes, NULL, 10), err);
}

static enum error_code compare_tablespaces(struct bringing *bringing, struct error *err)
{
    static const char script[] = "SELECT spcname FROM pg_tablespace;\n";
    struct name_list then = {0}, now = {0};
    enum error_code code = pg_sides_ask(&bringing->sides, PG_RESTORED, PG_DATABASE, script, &then, err);

    if (code == ERR_OK)
        code = pg_sides_ask(&bringing->sides, PG_LIVE, PG_DATABASE, script, &now, err);
    for (size_t i = 0; code == ERR_OK && i < then.count; i++)
        if (!name_list_has(&now, then.names[i])) {
            bringing->tablespaces = "--no-tablespaces";
            table_note(bringing->job, TOPIC_OTHER, "all is in the default tablespace, as these are gone",
                       then.names[i]);
        }
    name_list_free(&then);
    name_list_free(&now);
    return code;
}

/* pg_dump then creates it under the work name, with its locale, settings and grants. `which` selects schemas. */
static enum error_code load_work_database(struct bringing *bringing, const char *which, const char *after,
                                          struct error *err)
{
    const char *name = bringing->job->work_name;
    const struct pg_transfer transfer = {.from = name,
                                         .to = PG_DATABASE,
                                         .options = ARGV("--create", which, bringing->tablespaces),
                                         .before = "",
                                         .after = ARGV(after)};

    TRY(pg_sides_ask(&bringing->sides, PG_RESTORED,
                     strcmp(bringing->restored, PG_DATABASE) == 0 ? "template1" : PG_DATABASE,
                     SPRINTF("ALTER DATABASE %s IS_TEMPLATE false;\nALTER DATABASE %s RENAME TO %s;\n",
                             QUOTED(PG_NAME, bringing->restored), QUOTED(PG_NAME, bringing->restored), name),
                     NULL, err));
    strcpy(bringing->restored, name);
    strcpy(bringing->live, name);
    snprintf(bringing->job->outcome->unfinished, TABLE_SHOWN_BYTES, "the database %s", name);
    return pg_sides_transfer(&bringing->sides, &transfer, NULL, err);
}

/* The agent's check may be visiting it, for which the server waits only five seconds. */
static enum error_code rename_work_database(struct bringing *bringing, struct error *err)
{
    struct table_outcome *outcome = bringing->job->outcome;
    const char *script =
        SPRINTF("ALTER DATABASE %s RENAME TO %s;\n", bringing->live, QUOTED(PG_NAME, outcome->to.database));
    enum error_code code;
    unsigned tries = 0;

    TRY(task_check(err));
    outcome->stage = TABLE_PLACING;
    do
        code = pg_sides_ask(&bringing->sides, PG_LIVE, PG_DATABASE, script, NULL, err);
    while (code == ERR_IO && strstr(err->text, bringing->live) && ++tries < RENAME_TRIES);
    if (code == ERR_OK)
        outcome->stage = TABLE_PLACED;
    return code;
}

static enum error_code load_table(struct bringing *bringing, struct error *err)
{
    struct pg_transfer transfer = {.from = bringing->restored,
                                   .to = bringing->live,
                                   .options = ARGV(SPRINTF("--schema=%s_*", bringing->job->work_name),
                                                   "--no-publications", bringing->tablespaces),
                                   .after = pg_scripts_place};
    struct name_list rows = {0};
    enum error_code code;

    if (bringing->has_work_database) {
        TRY(run_script(bringing, PG_RESTORED, "CREATE SCHEMA " EMPTY_SCHEMA ";\n", err));
        TRY(load_work_database(bringing, "--schema=" EMPTY_SCHEMA, "DROP SCHEMA " EMPTY_SCHEMA " RESTRICT;\n",
                               err));
        table_note(bringing->job, TOPIC_OTHER, "its database was missing, and was created", "");
    }
    text_add(&bringing->first, "%s", pg_script_begin);
    TRY(run_script(bringing, PG_LIVE, pg_script_objects, err));
    TRY(run_script(bringing, PG_RESTORED, pg_script_detach, err));
    TRY(run_script(bringing, PG_RESTORED, pg_script_gather, err));
    if (bringing->first.failed)
        return error_set(err, ERR_NO_MEMORY, "no memory for a statement");
    transfer.before = bringing->first.data;
    task_phase("loading the rows", bringing->job->outcome->bytes);
    code = pg_sides_transfer(&bringing->sides, &transfer, &rows, err);
    take_rows(bringing, &rows);
    return code;
}

static enum error_code load_database(struct bringing *bringing, struct error *err)
{
    TRY(run_script(bringing, PG_RESTORED, pg_script_prepare_database, err));
    task_phase("loading the rows", bringing->job->outcome->bytes);
    return load_work_database(bringing, "--exclude-schema=mha4rdb", "ANALYZE;\n", err);
}

static enum error_code load_everything(struct bringing *bringing, struct error *err)
{
    struct table_outcome *outcome = bringing->job->outcome;
    struct error missing;

    TRY(pg_sides_open(&bringing->sides, bringing->job, err));
    TRY(pg_sides_start(&bringing->sides, err));
    TRY(find_name(&bringing->sides, PG_RESTORED, &outcome->from, &missing, err));
    if (missing.code != ERR_OK)
        return error_set(err, missing.code, "%s", missing.text);
    TRY(check_same_table(bringing->job, err));
    TRY(choose_names(bringing, err));
    TRY(run_script(bringing, PG_LIVE, pg_script_roles, err));
    TRY(run_script(bringing, PG_RESTORED, pg_script_release, err));
    TRY(check_room(bringing, err));
    TRY(compare_tablespaces(bringing, err));
    TRY((outcome->from.table[0] ? load_table : load_database)(bringing, err));
    return bringing->has_work_database ? rename_work_database(bringing, err) : ERR_OK;
}

static enum error_code bring_part(struct table_job *job, struct error *err)
{
    struct bringing bringing = {.job = job};
    enum error_code code = load_everything(&bringing, err);

    pg_sides_close(&bringing.sides);
    text_free(&bringing.first);
    return code;
}

static enum error_code drop_unfinished(struct table_job *job, struct error *err)
{
    struct name_list found = {0};
    struct pg_sides sides;
    enum error_code code = pg_sides_open(&sides, job, err);

    if (code == ERR_OK)
        code = pg_sides_ask(&sides, PG_LIVE, PG_DATABASE,
                            "SELECT datname FROM pg_database WHERE datname ~ '" TABLE_WORK_PATTERN "';\n",
                            &found, err);
    for (size_t i = 0; code == ERR_OK && i < found.count; i++) {
        code = pg_sides_ask(&sides, PG_LIVE, PG_DATABASE,
                            SPRINTF("DROP DATABASE %s WITH (FORCE);\n", QUOTED(PG_NAME, found.names[i])),
                            NULL, err);
        if (code == ERR_OK && strcmp(found.names[i], job->work_name) != 0)
            printf("Removed the database %s, which an earlier restore had left.\n", found.names[i]);
    }
    name_list_free(&found);
    pg_sides_close(&sides);
    return code;
}

const struct table_kind table_postgresql = {
    .naming = {.quoting = QUOTE_PG_NAME,
               .has_schemas = true,
               .length_max = 63,
               .derived_max = 63,
               .own_databases = "template0 template1",
               .own_schemas = "information_schema pg_catalog mha4rdb"},
    .as_server = true,
    .check = check_server,
    .bring = bring_part,
    .tidy = drop_unfinished,
};
