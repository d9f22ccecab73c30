/* The preflight's check of tables. Each query is one statement that opens no table, and is given up after
 * some seconds: there may be tens of thousands. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "db/mysql/sql.h"

/* ---- what does not outlive a crash ---- */

struct other_tables {
    const struct sql_check *kind;
    struct db_findings *out;
};

static void name_tables(void *context, MYSQL_ROW row)
{
    const struct other_tables *tables = context;
    unsigned long count = row[0] ? strtoul(row[0], NULL, 10) : 0;
    char remedy[512], more[32] = "";

    if (!row[1] || !row[2])
        return;
    if (count > 3)
        snprintf(more, sizeof more, " and %lu more", count - 3);
    snprintf(remedy, sizeof remedy,
             "ALTER TABLE %.400s ENGINE = InnoDB;   (on the primary, and likewise for each table)", row[1]);
    sql_finding(tables->out, false, FINDING_TABLES_NOT_INNODB, remedy, "not InnoDB: %.120s%s; %s", row[2],
                more, tables->kind->other_engines);
}

static enum error_code check_engines(struct adapter *adapter, struct session *session,
                                     struct db_findings *out, struct error *err)
{
    struct other_tables tables = {.kind = adapter->sql->check, .out = out};
    enum error_code code =
        session_ask_rows(session, STATEMENT_CHECK_TABLES, NO_ARGUMENTS, name_tables, &tables, err);

    if (code != ERR_TIMEOUT)
        return code;
    sql_finding(out, false, FINDING_TABLES_NOT_SEEN,
                "SELECT TABLE_SCHEMA, TABLE_NAME, ENGINE FROM " DIALECT_TABLES_AT_RISK
                ";   (then, on the primary, ALTER TABLE ... ENGINE = InnoDB for each)",
                "there are too many tables to find those that are not InnoDB in time; %s",
                tables.kind->other_engines);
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
    char schema[200], table[200], remedy[512], more[32] = "";

    if (!count || !row[1] || !row[2] || !split_name(row[1], schema, table))
        return;
    if (count > 3)
        snprintf(more, sizeof more, " and %lu more", count - 3);
    snprintf(remedy, sizeof remedy,
             "ALTER TABLE `%.60s`.`%.60s` ADD PRIMARY KEY (...);   (on the primary, with columns that "
             "identify a row, and likewise for each table; a new AUTO_INCREMENT column would number the rows "
             "differently on each server)",
             schema, table);
    sql_finding(
        context, false, FINDING_TABLES_WITHOUT_KEY, remedy,
        "without a primary key: %.80s%s; a replica takes minutes for a large DELETE or UPDATE there, and a "
        "failover waits for it",
        row[2], more);
}

/* Named once, by the primary. */
static enum error_code check_keys(struct session *session, struct db_findings *out, struct error *err)
{
    uint64_t closed;
    enum error_code code = session_ask_number(session, STATEMENT_CLOSED_ASK, NO_ARGUMENTS, &closed, err);

    if (code == ERR_OK && !closed)
        code = session_ask_rows(session, STATEMENT_CHECK_KEYS, NO_ARGUMENTS, name_keyless, out, err);
    return code == ERR_TIMEOUT ? ERR_OK : code;
}

enum error_code sql_check_tables(struct adapter *adapter, struct session *session, struct db_findings *out,
                                 struct error *err)
{
    enum error_code code = check_engines(adapter, session, out, err);

    return code == ERR_OK ? check_keys(session, out, err) : code;
}
