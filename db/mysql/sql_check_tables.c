/* The preflight's check of tables. Each query is one statement that opens no table, and is given up after
 * some seconds: there may be tens of thousands. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/text.h"
#include "db/mysql/sql.h"

/* ---- what does not outlive a crash ---- */

#define NAMED_TABLES 3
#define BY_COPYING "\"Tables that are not InnoDB\" in limits.md"

void sql_name_table(char out[SQL_TABLE_BYTES], const char *schema, const char *suffix, const char *table)
{
    const char *const parts[] = {schema, table};

    out[0] = '\0';
    for (unsigned i = 0; i < 2 && parts[i]; i++) {
        text_append(out, SQL_TABLE_BYTES, i ? ".`" : "`");
        for (const char *c = parts[i]; *c; c++)
            text_append(out, SQL_TABLE_BYTES, *c == '`' ? "`%c" : "%c", *c);
        text_append(out, SQL_TABLE_BYTES, "%s`", i ? "" : suffix);
    }
}

/* An ALTER TABLE is repeated by each server, on whatever rows that has; an INSERT into InnoDB sends the primary's.
 * The old table is moved away first, so that a client gets an error rather than write to it meanwhile. Moving it to
 * another database fails if it has triggers, which the new one would lack. */
static void convert_by_copying(struct other_tables *tables, const char *schema, const char *table)
{
    char name[SQL_TABLE_BYTES], folder[SQL_TABLE_BYTES], kept[SQL_TABLE_BYTES], copy[SQL_TABLE_BYTES];
    char *remedy = tables->remedy;
    const size_t size = sizeof tables->remedy;

    sql_name_table(name, schema, "", table);
    sql_name_table(folder, schema, DIALECT_KEPT, NULL);
    sql_name_table(kept, schema, DIALECT_KEPT, table);
    sql_name_table(copy, schema, DIALECT_KEPT, "mha4rdb_new");
    text_append(remedy, size, "CREATE DATABASE IF NOT EXISTS %s; DROP TABLE IF EXISTS %s; ", folder, copy);
    if (tables->kind->only_innodb_replicates)
        text_append(remedy, size, "CREATE TABLE %s LIKE %s; ALTER TABLE %s ENGINE=InnoDB; ", copy, name,
                    copy);
    else /* A replica that opens a MEMORY table after a restart logs a TRUNCATE. This way it gets a definition. */
        text_append(
            remedy, size,
            "USE %s; CREATE TEMPORARY TABLE mha4rdb_like LIKE %s; ALTER TABLE mha4rdb_like ENGINE=InnoDB; "
            "CREATE TABLE mha4rdb_new LIKE mha4rdb_like; DROP TEMPORARY TABLE mha4rdb_like; ",
            folder, name);
    text_append(
        remedy, size,
        "RENAME TABLE %s TO %s; SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'; INSERT INTO %s SELECT * FROM %s; "
        "RENAME TABLE %s TO %s;   (on the primary, stopping at any error; clients miss the table meanwhile. "
        "Then check again. See " BY_COPYING ")",
        name, kept, copy, kept, copy, name);
    if (strlen(remedy) >= size - 1)
        snprintf(remedy, size, "convert it by copying   (see " BY_COPYING ")");
}

static void see_table(void *context, MYSQL_ROW row)
{
    struct other_tables *tables = context;
    char name[SQL_TABLE_BYTES];

    if (!row[0] || !row[1] || !row[2] || ++tables->count > NAMED_TABLES)
        return;
    sql_name_table(name, row[0], "", row[1]);
    text_append(tables->names, sizeof tables->names, "%s%s", tables->count > 1 ? ", " : "", name);
    if (tables->count > 1)
        return;
    /* A replica that has restarted has lost the rows of its MEMORY tables. */
    if (tables->kind->only_innodb_replicates || strcmp(row[2], "MEMORY") == 0)
        convert_by_copying(tables, row[0], row[1]);
    else
        snprintf(
            tables->remedy, sizeof tables->remedy,
            "ALTER TABLE %s ENGINE = InnoDB;   (on the primary, and likewise for each table; rebuild any "
            "replica that has lost power while they were written to)",
            name);
}

static enum error_code scan_tables(struct adapter *adapter, struct session *session, struct error *err)
{
    struct other_tables tables = {.kind = adapter->sql->check};
    uint64_t began_us = clock_now_us();
    enum error_code code =
        session_ask_rows(session, STATEMENT_CHECK_TABLES, NO_ARGUMENTS, see_table, &tables, err);

    if (code == ERR_OK)
        adapter->other_tables = tables;
    adapter->other_tables.outdated |= code == ERR_TIMEOUT;
    adapter->other_tables.again_us = clock_now_us() + (clock_now_us() - began_us) * SQL_SCAN_REST;
    return code == ERR_TIMEOUT ? ERR_OK : code;
}

/* Where only InnoDB's rows are replicated, every change of the primary loses the others. */
static enum error_code check_engines(struct adapter *adapter, struct session *session, bool regular,
                                     struct findings *out, struct error *err)
{
    const struct other_tables *tables = &adapter->other_tables;
    const struct sql_check *kind = adapter->sql->check;
    char more[32] = "";

    if (!regular || clock_now_us() >= tables->again_us)
        TRY(scan_tables(adapter, session, err));
    if (tables->count > NAMED_TABLES)
        snprintf(more, sizeof more, " and %lu more", tables->count - NAMED_TABLES);
    if (tables->count)
        finding_add(out, FOUND(FINDING_TABLES_NOT_INNODB, .fatal = kind->only_innodb_replicates),
                    tables->remedy, "not InnoDB: %s%s; %s", tables->names, more, kind->other_engines);
    if (!tables->outdated)
        return ERR_OK;
    finding_add(out, FOUND(FINDING_TABLES_NOT_SEEN),
                "SELECT TABLE_SCHEMA, TABLE_NAME, ENGINE FROM " DIALECT_TABLES_AT_RISK
                ";   (then convert each: see " BY_COPYING ")",
                "there are too many tables to find those that are not InnoDB in time; %s",
                kind->other_engines);
    return ERR_OK;
}

/* ---- what holds a replica up ---- */

/* "shop/orders", as InnoDB calls it, and "shop/orders#P#p0" for a part of it. */
static bool split_name(const char *name, char schema[200], char table[200])
{
    size_t length = strcspn(name, "/");

    if (!name[length] || length >= 200)
        return false;
    snprintf(schema, 200, "%.*s", (int)length, name);
    snprintf(table, 200, "%s", name + length + 1);
    return true;
}

/* Rows are looked for one by one in the whole table, where no key names them. A new AUTO_INCREMENT column is
 * no way out: each server gives its numbers in the order in which it finds the rows. */
static void name_keyless(void *context, MYSQL_ROW row)
{
    unsigned long count = row[0] ? strtoul(row[0], NULL, 10) : 0;
    char schema[200], table[200], remedy[REMEDY_BYTES], more[32] = "";

    if (!count || !row[1] || !row[2] || !split_name(row[1], schema, table))
        return;
    if (count > 3)
        snprintf(more, sizeof more, " and %lu more", count - 3);
    snprintf(remedy, sizeof remedy,
             "ALTER TABLE `%s`.`%s` ADD PRIMARY KEY (...);   (on the primary, with columns that "
             "identify a row, and likewise for each table; a new AUTO_INCREMENT column would number the rows "
             "differently on each server)",
             schema, table);
    finding_add(
        context, FOUND(FINDING_TABLES_WITHOUT_KEY), remedy,
        "without a primary key: %.80s%s; a replica takes minutes for a large DELETE or UPDATE there, and a "
        "failover waits for it",
        row[2], more);
}

/* Named once, by the primary. */
static enum error_code check_keys(struct session *session, struct findings *out, struct error *err)
{
    uint64_t closed;
    enum error_code code = session_ask_number(session, STATEMENT_CLOSED_ASK, NO_ARGUMENTS, &closed, err);

    if (code == ERR_OK && !closed)
        code = session_ask_rows(session, STATEMENT_CHECK_KEYS, NO_ARGUMENTS, name_keyless, out, err);
    return code == ERR_TIMEOUT ? ERR_OK : code;
}

enum error_code sql_check_tables(struct adapter *adapter, struct session *session, bool regular,
                                 struct findings *out, struct error *err)
{
    TRY(check_engines(adapter, session, regular, out, err));
    return regular ? ERR_OK : check_keys(session, out, err);
}
