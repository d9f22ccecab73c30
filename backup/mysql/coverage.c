#include "backup/mysql/coverage.h"

#include <stdio.h>
#include <string.h>

#include "backup/mysql/copy.h"
#include "backup/uncovered.h"
#include "db/mysql/connection.h"

#define TABLES \
    " FROM information_schema.TABLES WHERE " COPY_OF_USERS " AND LEFT(TABLE_SCHEMA, 9) <> '#mysql50#'"
#define PATH \
    "CONCAT(BINARY CONVERT(TABLE_SCHEMA USING filename), '/', BINARY CONVERT(TABLE_NAME USING filename))"

/* Lists of words, each between spaces. */
static const char without_files[] = " BLACKHOLE MRG_MyISAM ROCKSDB SEQUENCE ";
static const char kept_elsewhere[] = " MEMORY FEDERATED SPIDER S3 SPHINX OQGRAPH ";

static bool is_among(const char *list, const char *word)
{
    char spaced[80];

    snprintf(spaced, sizeof spaced, " %s ", word);
    return strcasestr(list, spaced) != NULL;
}

const char *coverage_find_remote_engine(const struct manifest *manifest)
{
    static const char *const engines[] = {"FEDERATED", "SPIDER", "S3", "CONNECT"};

    for (size_t i = 0; i < sizeof engines / sizeof engines[0]; i++)
        if (strcasestr(manifest->uncovered, SPRINTF("(%s)", engines[i])))
            return engines[i];
    return NULL;
}

void coverage_begin(struct census *census, const struct db_settings *database)
{
    struct query sql;

    if (query_connect_own(&sql, database, COPY_READ_S, &census->error) == ERR_OK) {
        census_begin(census, &sql);
        census_list(census, &sql, "SELECT " PATH TABLES);
    }
    query_close(&sql);
}

enum { NAME, ENGINE, FILE_PATH, STAYS_LOCAL };

static bool lacks_rows(const struct census *census, const char *path, const char *engine)
{
    if (strcmp(engine, "InnoDB") == 0)
        return census_has(census, path, CENSUS_LOST);
    return census_has(census, path, CENSUS_LISTED) && !census_has(census, path, CENSUS_ROWS) &&
           !is_among(without_files, engine) && !is_among(kept_elsewhere, engine);
}

/* What is missing comes first, so that it is named even in a list that is cut short. */
static void name_missing(const struct census *census, MYSQL_ROW row, struct manifest *manifest)
{
    if (census_has(census, row[FILE_PATH], CENSUS_LISTED) &&
        !census_has(census, row[FILE_PATH], CENSUS_DEFINITION))
        uncovered_add(manifest, true, "%s (mariadb-backup left it out)", row[NAME]);
    else if (row[ENGINE] && lacks_rows(census, row[FILE_PATH], row[ENGINE]))
        uncovered_add(manifest, true, "the rows of %s (%s)", row[NAME], row[ENGINE]);
}

static enum error_code name_tables(struct census *census, struct query *sql, bool galera,
                                   struct manifest *manifest)
{
    MYSQL_RES *result;
    MYSQL_ROW row;

    if (query_ask(sql, false, &result, &census->error,
                  "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME), ENGINE, %s, %s" TABLES " ORDER BY 1",
                  sql->mariadb ? PATH : "''",
                  galera ? "ENGINE <> 'InnoDB' AND NOT LOCATE(UPPER(ENGINE), @@wsrep_mode)" : "0") != ERR_OK)
        return census->error.code;
    while ((row = mysql_fetch_row(result)))
        name_missing(census, row, manifest);
    mysql_data_seek(result, 0);
    while ((row = mysql_fetch_row(result)))
        if (row[ENGINE] && is_among(kept_elsewhere, row[ENGINE]))
            uncovered_add(manifest, false, "the rows of %s (%s)", row[NAME], row[ENGINE]);
        else if (row[STAYS_LOCAL] && row[STAYS_LOCAL][0] == '1' && !is_among(without_files, row[ENGINE]))
            uncovered_add(manifest, false, "changes to %s (Galera does not replicate %s)", row[NAME],
                          row[ENGINE]);
    mysql_free_result(result);
    return ERR_OK;
}

static enum error_code name_filters(struct census *census, struct query *sql, struct manifest *manifest)
{
    enum { DO_DB = 2, IGNORE_DB };
    MYSQL_RES *result;
    MYSQL_ROW row;

    if (query_ask(sql, false, &result, &census->error, "%s",
                  dialect_text(STATEMENT_LOG_STATUS, connection_server(sql->mysql))) != ERR_OK)
        return census->error.code;
    row = mysql_fetch_row(result);
    if (row && row[DO_DB] && row[DO_DB][0])
        uncovered_add(manifest, true, "changes to databases other than %s (binlog_do_db)", row[DO_DB]);
    else if (row && row[IGNORE_DB] && row[IGNORE_DB][0])
        uncovered_add(manifest, true, "changes to %s (binlog_ignore_db)", row[IGNORE_DB]);
    mysql_free_result(result);
    return ERR_OK;
}

/* Accounts that 0.1.0 made see no table. */
static enum error_code check_sight(struct census *census, struct query *sql, const char *user)
{
    char found[8];

    if (query_text(sql, found, sizeof found, &census->error,
                   "SELECT 1 FROM mysql.user WHERE CONCAT(User, '@', Host) = CURRENT_USER() AND "
                   "'Y' NOT IN (Show_view_priv, Select_priv)") == ERR_OK &&
        found[0])
        error_set(&census->error, ERR_REFUSED, "%s needs GRANT SHOW VIEW ON *.*", user);
    return census->error.code;
}

void coverage_finish(struct census *census, const struct db_settings *database, struct manifest *manifest)
{
    struct error *err = &census->error;
    struct query sql = {0};
    enum error_code code = err->code;

    if (code == ERR_OK)
        code = query_connect_own(&sql, database, COPY_READ_S, err);
    if (code == ERR_OK)
        code = query_run(&sql, err, "SET NAMES utf8mb4");
    if (code == ERR_OK)
        code = name_filters(census, &sql, manifest);
    if (code == ERR_OK && sql.mariadb)
        code = census_finish(census, &sql);
    if (code == ERR_OK)
        code = name_tables(census, &sql, database->kind->galera, manifest);
    if (code == ERR_OK)
        code = check_sight(census, &sql, database->user);
    if (code != ERR_OK)
        uncovered_add(manifest, false, "perhaps tables that could not be listed (%s)", err->text);
    query_close(&sql);
}
