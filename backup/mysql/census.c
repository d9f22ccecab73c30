#include "backup/mysql/census.h"

#include <stdlib.h>
#include <sys/param.h>

#include "backup/base/span.h"
#include "backup/mysql/copy.h"
#include "backup/uncovered.h"
#include "common/base/digest.h"
#include "db/mysql/connection.h"
#include "db/mysql/query.h"

#define CHUNK_MAGIC "XBSTCK01"
#define CHUNK_ENDS_FILE 'E'
#define TABLES \
    " FROM information_schema.TABLES WHERE " COPY_OF_USERS " AND LEFT(TABLE_SCHEMA, 9) <> '#mysql50#'"
#define PATH \
    "CONCAT(BINARY CONVERT(TABLE_SCHEMA USING filename), '/', BINARY CONVERT(TABLE_NAME USING filename))"

enum mark { EXISTED, HAS_DEFINITION, HAS_ROWS };

/* Lists of words, each between spaces. */
static const char without_rows[] = " par isl TRG TRN opt del MYI MAI ARM CSM dnx ";
static const char without_files[] = " BLACKHOLE MRG_MyISAM ROCKSDB SEQUENCE ";
static const char kept_elsewhere[] = " MEMORY FEDERATED SPIDER S3 SPHINX OQGRAPH ";

static bool is_among(const char *list, const char *word)
{
    char spaced[80];

    snprintf(spaced, sizeof spaced, " %s ", word);
    return strcasestr(list, spaced) != NULL;
}

/* `path` ends with DATABASE/TABLE, and perhaps a partition and an extension. The server adds "@@@" to a name that
 * Windows reserves. */
static uint64_t digest_of(const char *path, enum mark mark)
{
    const char *table = strrchr(path, '/') ?: path, *database = memrchr(path, '/', (size_t)(table - path));
    const char *end = table + strcspn(table, ".#");
    uint64_t digest = digest_number(DIGEST_BEGIN, mark);

    for (const char *at = database ? database + 1 : path; at < end; at++)
        if (strncmp(at, "@@@", 3) == 0)
            at += 2;
        else
            digest = digest_bytes(digest, at, 1);
    return digest;
}

static void note(struct census *census, const char *path, enum mark mark)
{
    uint64_t digest = digest_of(path, mark);

    text_add_bytes(&census->marks, (const char *)&digest, sizeof digest);
}

static int by_value(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

static bool has(const struct census *census, const char *path, enum mark mark)
{
    uint64_t digest = digest_of(path, mark);

    return census->marks.size &&
           bsearch(&digest, census->marks.data, census->marks.size / sizeof digest, sizeof digest, by_value);
}

static enum error_code note_all(struct census *census, struct query *sql, const char *question,
                                enum mark mark)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = query_ask(sql, false, &result, &census->error, "%s", question);

    while (code == ERR_OK && (row = mysql_fetch_row(result)))
        note(census, row[0] ?: "", mark);
    mysql_free_result(result);
    return code;
}

void census_begin(struct census *census, const struct db_settings *database)
{
    struct query sql;

    if (query_connect_own(&sql, database, COPY_READ_S, &census->error) == ERR_OK)
        note_all(census, &sql, "SELECT " PATH TABLES, EXISTED);
    query_close(&sql);
}

/* A chunk begins with the magic word, flags, its type, and the length and text of a path. */
void census_see(struct census *census, const char *bytes, size_t size, size_t more)
{
    const char *end = bytes + size + MIN(more, strlen(CHUNK_MAGIC) - 1);

    for (const char *at = bytes; (at = memmem(at, (size_t)(end - at), CHUNK_MAGIC, strlen(CHUNK_MAGIC)));
         at++) {
        struct span chunk = {(const uint8_t *)at, (size_t)(bytes + size + more - at), false}, name;
        char path[1024];
        const char *extension;

        span_take(&chunk, strlen(CHUNK_MAGIC) + 1);
        if (span_number(&chunk, 1) != CHUNK_ENDS_FILE)
            continue;
        name = span_take(&chunk, span_number(&chunk, 4));
        snprintf(path, sizeof path, "%.*s", (int)name.size, name.data);
        if ((extension = strrchr(path, '.')) && !is_among(without_rows, extension + 1))
            note(census, path, strcmp(extension, ".frm") == 0 ? HAS_DEFINITION : HAS_ROWS);
    }
}

enum { NAME, ENGINE, FILE_PATH, STAYS_LOCAL };

/* What is missing comes first, so that it is named even in a list that is cut short. */
static void name_missing(const struct census *census, MYSQL_ROW row, struct manifest *manifest)
{
    if (!has(census, row[FILE_PATH], EXISTED))
        return;
    if (!has(census, row[FILE_PATH], HAS_DEFINITION))
        uncovered_add(manifest, true, "%s (mariadb-backup left it out)", row[NAME]);
    else if (row[ENGINE] && !has(census, row[FILE_PATH], HAS_ROWS) && !is_among(without_files, row[ENGINE]) &&
             !is_among(kept_elsewhere, row[ENGINE]))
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

void census_finish(struct census *census, const struct db_settings *database, struct manifest *manifest)
{
    struct error *err = &census->error;
    struct query sql = {0};
    enum error_code code = err->code ?: query_connect_own(&sql, database, COPY_READ_S, err);

    code = code ?: query_run(&sql, err, "SET NAMES utf8mb4");
    code = code ?: name_filters(census, &sql, manifest);
    if (!code && sql.mariadb)
        code = note_all(census, &sql, "SELECT NAME FROM information_schema.INNODB_SYS_TABLES WHERE SPACE = 0",
                        HAS_ROWS);
    if (!code && census->marks.failed)
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    if (census->marks.size)
        qsort(census->marks.data, census->marks.size / sizeof(uint64_t), sizeof(uint64_t), by_value);
    code = code ?: name_tables(census, &sql, database->kind->galera, manifest);
    if (code ?: check_sight(census, &sql, database->user))
        uncovered_add(manifest, false, "perhaps tables that could not be listed (%s)", err->text);
    query_close(&sql);
}

void census_free(struct census *census)
{
    text_free(&census->marks);
}
