/* Reading MariaDB, MySQL and Galera for `mhactl verify` (rebuild/reader.h). Ranges are of the primary key. */
#include "rebuild/reader.h"

#include <mysqld_error.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/crc32c.h"
#include "common/base/private.h"
#include "common/base/quote.h"
#include "db/mysql/query.h"

#define KEY_PARTS_MAX 32
#define NUMBERS " tinyint smallint mediumint int bigint decimal year "
/* Their values sort as their literals compare, unlike those of ENUM or FLOAT. */
#define STRINGS " char varchar binary varbinary date datetime timestamp time uuid inet4 inet6 "

static struct query sql, watch;

struct table {
    struct text name;   /* quoted */
    struct text where;  /* finds it in information_schema */
    struct text values; /* what is selected; the key's columns come first */
    unsigned key_columns;
    char engine[64]; /* "": there is no such table */
    /* The leading parts of the primary key, as far as they can bound a range. */
    unsigned part_count;
    struct part {
        struct text name;
        char charset[40]; /* "": a number */
    } parts[KEY_PARTS_MAX];
};

static enum error_code classify_error(enum error_code code)
{
    if (code != ERR_REFUSED)
        return code;
    switch (sql.last_errno) {
    case ER_LOCK_WAIT_TIMEOUT:
    case ER_LOCK_DEADLOCK:
    case ER_TABLE_DEF_CHANGED:
        return ERR_BUSY;
    case ER_NOT_KEYFILE:
    case ER_CRASHED_ON_USAGE:
    case ER_INDEX_CORRUPT:
    case ER_TABLE_CORRUPT:
        return ERR_CORRUPT;
    default:
        return code;
    }
}

/* ---- sessions ---- */

static enum error_code set_up_reading(const struct db_settings *settings, struct error *err)
{
    char granted[8];

    TRY(query_run(&sql, err,
                  "SET NAMES utf8mb4, character_set_results = binary, time_zone = '+00:00', "
                  "lock_wait_timeout = 1%s%s",
                  sql.mariadb ? ", query_cache_type = OFF" : "",
                  settings->kind->galera ? ", wsrep_sync_wait = 1" : ""));
    TRY(query_run(&sql, err, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"));
    TRY(query_text(&sql, granted, sizeof granted, err,
                   "SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE = 'SELECT' AND "
                   "REPLACE(GRANTEE, '''', '') = CURRENT_USER()"));
    return granted[0] ? ERR_OK
                      : error_set(err, ERR_REFUSED,
                                  "the agent's account may not read the tables; run on the primary: GRANT "
                                  "SELECT ON *.* TO %s@localhost;",
                                  PASTED(MYSQL_NAME, settings->user));
}

static enum error_code connect_reader(struct reader *reader, struct error *err)
{
    enum error_code code;

    if (query_is_connected(&sql))
        return ERR_OK;
    TRY(query_connect_own(&sql, reader->settings, 0, err));
    sql.who = "the server";
    reader->session = mysql_thread_id(sql.mysql);
    code = set_up_reading(reader->settings, err);
    if (code != ERR_OK)
        query_close(&sql);
    return code;
}

static void end_transaction(void)
{
    if (query_is_connected(&sql) && query_run(&sql, NULL, "ROLLBACK AND NO CHAIN NO RELEASE") != ERR_OK)
        query_close(&sql);
}

/* The server does not say whom a session waits for. */
static bool is_in_the_way(const struct reader *reader)
{
    char waiting[8] = "";
    struct error err;

    if (!query_is_connected(&watch) && query_connect_own(&watch, reader->settings, 5, &err) != ERR_OK)
        return false;
    if (query_text(
            &watch, waiting, sizeof waiting, &err,
            "%sSELECT 1 FROM information_schema.PROCESSLIST WHERE ID <> %lu AND (STATE LIKE 'Waiting for "
            "table%%' OR STATE LIKE 'Waiting for schema%%') LIMIT 1",
            reader->settings->kind->galera ? "SET STATEMENT wsrep_sync_wait = 0 FOR " : "",
            (unsigned long)reader->session) != ERR_OK)
        query_close(&watch);
    return waiting[0];
}

static void cancel_statement(const struct reader *reader)
{
    struct error err;

    if (query_is_connected(&watch) || query_connect_own(&watch, reader->settings, 5, &err) == ERR_OK)
        query_run(&watch, NULL, "KILL QUERY %lu", (unsigned long)reader->session);
}

/* Under Galera, wsrep_sync_wait makes the beginning of a transaction wait instead. */
static enum error_code catch_up(struct reader *reader, struct error *err)
{
    const char *position = reader->question->position;
    char late[8];

    if (!position[0])
        return ERR_OK;
    TRY(query_text(&sql, late, sizeof late, err, "SELECT %s(_latin1 X'%.*s', %d)",
                   sql.mariadb ? "MASTER_GTID_WAIT" : "WAIT_FOR_EXECUTED_GTID_SET",
                   (int)strspn(position + 1, "0123456789abcdef"), position + 1, READER_CATCH_UP_S));
    return strcmp(late, "0") == 0
               ? ERR_OK
               : error_set(err, ERR_TIMEOUT, "it lags by more than %d s", READER_CATCH_UP_S);
}

static enum error_code begin_snapshot(struct reader *reader, struct error *err)
{
    static char position[QUERY_TEXT_BYTES];

    TRY(classify_error(query_run(&sql, err, "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")));
    if (!reader->question->primary || reader->settings->kind->galera)
        return ERR_OK;
    TRY(query_text(&sql, position, sizeof position, err, "SELECT @@global.%s",
                   sql.mariadb ? "gtid_binlog_pos" : "gtid_executed"));
    tuple_add(&reader->position, position, strlen(position));
    return ERR_OK;
}

/* ---- tables ---- */

/* The accounts in `mysql` differ between the nodes by design. */
static enum error_code list_tables(struct reader *reader, struct text *out, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;

    (void)reader;
    TRY(query_ask(&sql, false, &result, err,
                  "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_TYPE IN ('BASE "
                  "TABLE', 'SYSTEM VERSIONED') AND CAST(TABLE_SCHEMA AS BINARY) NOT IN ('mysql', 'sys', "
                  "'performance_schema', 'information_schema', 'mha4rdb')"));
    while ((row = mysql_fetch_row(result))) {
        tuple_add(out, row[0], strlen(row[0]));
        tuple_add(out, row[1], strlen(row[1]));
        text_add(out, "\n");
    }
    mysql_free_result(result);
    return ERR_OK;
}

static enum error_code name_table(const char *tuple, struct table *table, struct error *err)
{
    struct text part = {0};
    unsigned count = 0;

    for (; count < 2 && tuple_take(&tuple, &part); count++) {
        text_add(&table->name, "%s", count ? "." : "");
        quote_add(&table->name, QUOTE_MYSQL_NAME, part.data);
        text_add(&table->where, "%s = _utf8mb4 X'", count ? " AND TABLE_NAME" : "TABLE_SCHEMA");
        text_add_hex(&table->where, part.data, part.size);
        text_add(&table->where, "'");
    }
    text_free(&part);
    return count == 2 && !table->name.failed && !table->where.failed
               ? ERR_OK
               : error_set(err, ERR_IO, "the table's name cannot be read");
}

/* `columns` has the name, type and character set of each. false: this one cannot bound a range. */
static bool add_key_part(struct table *table, MYSQL_RES *columns, const char *name)
{
    struct part *part = &table->parts[table->part_count];
    MYSQL_ROW row;

    mysql_data_seek(columns, 0);
    while ((row = mysql_fetch_row(columns)) && strcmp(row[0], name) != 0)
        ;
    if (!row || table->part_count == KEY_PARTS_MAX || !text_has_word(NUMBERS STRINGS, row[1]))
        return false;
    quote_add(&part->name, QUOTE_MYSQL_NAME, name);
    if (text_has_word(STRINGS, row[1]))
        text_append(part->charset, sizeof part->charset, "%s",
                    row[2]
                        ?: strstr(row[1], "binary") ? "binary"
                                                    : "latin1");
    table->part_count++;
    return true;
}

/* A virtual column may differ from one reading to the next, and a FLOAT is printed with only six digits. */
static enum error_code describe_columns(struct table *table, struct error *err)
{
    MYSQL_RES *columns, *key;
    MYSQL_ROW row;
    enum error_code code;

    TRY(query_ask(&sql, false, &columns, err,
                  "SELECT COLUMN_NAME, DATA_TYPE, CHARACTER_SET_NAME, COLUMN_KEY = 'PRI' FROM "
                  "information_schema.COLUMNS WHERE %s AND EXTRA NOT LIKE '%%VIRTUAL%%' AND "
                  "COALESCE(GENERATION_EXPRESSION, '') NOT IN ('ROW START', 'ROW END') "
                  "ORDER BY 4 DESC, ORDINAL_POSITION",
                  table->where.data));
    while ((row = mysql_fetch_row(columns))) {
        text_add(&table->values, "%s", table->values.size ? ", " : "");
        quote_add(&table->values, QUOTE_MYSQL_NAME, row[0]);
        text_add(&table->values, "%s", text_has_word(" float double ", row[1]) ? " + 0e0" : "");
        table->key_columns += row[3][0] == '1';
    }
    code = query_ask(
        &sql, false, &key, err,
        "SELECT COLUMN_NAME, COLLATION = 'A' AND SUB_PART IS NULL FROM information_schema.STATISTICS "
        "WHERE %s AND INDEX_NAME = 'PRIMARY' ORDER BY SEQ_IN_INDEX",
        table->where.data);
    while (code == ERR_OK && (row = mysql_fetch_row(key)) && row[1] && row[1][0] == '1' &&
           add_key_part(table, columns, row[0]))
        ;
    mysql_free_result(key);
    mysql_free_result(columns);
    return code;
}

static bool is_comparable(const struct table *table)
{
    return strcmp(table->engine, "InnoDB") == 0;
}

/* information_schema omits what it cannot open, so only an error shows that a table is missing. Within a
 * transaction the first statement also keeps the definition as it is. */
static enum error_code describe_table(struct reader *reader, struct table *table, struct error *err)
{
    enum error_code code;

    TRY(name_table(reader->question->table, table, err));
    code = query_run(&sql, err, "SELECT 1 FROM %s LIMIT 0", table->name.data);
    if (code == ERR_REFUSED && (sql.last_errno == ER_NO_SUCH_TABLE || sql.last_errno == ER_BAD_DB_ERROR))
        return ERR_OK;
    TRY(code);
    TRY(query_text(&sql, table->engine, sizeof table->engine, err,
                   "SELECT COALESCE(ENGINE, 'none') FROM information_schema.TABLES WHERE %s",
                   table->where.data));
    TRY(describe_columns(table, err));
    for (unsigned i = 0; i < table->part_count; i++)
        text_add(&reader->key, "%s%s", i ? ", " : "", table->parts[i].name.data ?: "");
    if (!table->engine[0] || !table->values.size || table->values.failed)
        return error_set(err, ERR_REFUSED, "its definition cannot be read");
    reader->shape = crc32c(is_comparable(table), table->values.data, table->values.size);
    reader->shape = crc32c(reader->shape, reader->key.data, reader->key.size) | 1;
    return ERR_OK;
}

/* Runs `work` on the question's table, if that exists. */
static enum error_code
use_table(struct reader *reader,
          enum error_code (*work)(struct reader *, const struct table *, struct error *), struct error *err)
{
    struct table table = {0};
    enum error_code code = describe_table(reader, &table, err);

    if (code == ERR_OK && table.engine[0])
        code = work(reader, &table, err);
    for (unsigned i = 0; i < table.part_count; i++)
        text_free(&table.parts[i].name);
    text_free(&table.name);
    text_free(&table.where);
    text_free(&table.values);
    return classify_error(code);
}

/* ---- ranges ---- */

static bool add_comparison(struct text *out, const struct part *part, const char *sign,
                           const struct text *value)
{
    text_add(out, "%s %s ", part->name.data, sign);
    if (!part->charset[0]) {
        text_add(out, "%s", value->data);
        return value->size && strspn(value->data, "-.0123456789") == value->size;
    }
    text_add(out, "_%s X'", part->charset);
    text_add_hex(out, value->data, value->size);
    text_add(out, "'");
    return true;
}

/* " AND (a > 1 OR a = 1 AND (b > 2))": the servers use no index for (a, b) > (1, 2). false: the bound is of
 * another key. */
static bool add_bound(struct text *out, const struct table *table, const char *bound, const char *sign,
                      const char *last_sign)
{
    struct text value = {0};
    bool fits = true;

    if (!bound[0])
        return true;
    for (unsigned i = 0; fits && i < table->part_count; i++) {
        bool last = i + 1 == table->part_count;

        text_add(out, " AND (");
        fits = tuple_take(&bound, &value) &&
               add_comparison(out, &table->parts[i], last ? last_sign : sign, &value);
        if (fits && !last) {
            text_add(out, " OR ");
            add_comparison(out, &table->parts[i], "=", &value);
        }
    }
    for (unsigned i = 0; i < table->part_count; i++)
        text_add(out, ")");
    text_free(&value);
    return fits && !bound[0];
}

/* *result stays NULL if the bounds are of another key. */
static enum error_code select_range(const struct reader *reader, const struct table *table,
                                    const char *values, const char *end, MYSQL_RES **result,
                                    struct error *err)
{
    struct text range = {0};
    enum error_code code = ERR_OK;

    text_add(&range, "%s WHERE TRUE", table->part_count ? "FORCE INDEX (PRIMARY)" : "");
    if (add_bound(&range, table, reader->question->after, ">", ">") &&
        add_bound(&range, table, reader->question->upto, "<", "<="))
        code = range.failed ? error_set(err, ERR_NO_MEMORY, "no memory for a statement")
                            : query_ask(&sql, true, result, err, "SELECT %s FROM %s %s %s", values,
                                        table->name.data, range.data, end);
    text_free(&range);
    return code;
}

/* An error in the middle of a stream looks like its end. */
static enum error_code end_rows(MYSQL_RES *result, struct error *err)
{
    sql.last_errno = result ? mysql_errno(sql.mysql) : 0;
    if (sql.last_errno)
        error_set(err, ERR_REFUSED, "%s: %s (%u)", sql.who, PRIVATE(mysql_error(sql.mysql)), sql.last_errno);
    mysql_free_result(result);
    return !sql.last_errno ? ERR_OK : mysql_ping(sql.mysql) == 0 ? ERR_REFUSED : ERR_IO;
}

static enum error_code find_bound(struct reader *reader, const struct table *table, struct error *err)
{
    MYSQL_RES *result = NULL;
    MYSQL_ROW row;

    if (!is_comparable(table))
        return error_set(err, ERR_INVALID, "its engine is %s, which has no snapshots", table->engine);
    if (!table->part_count || !reader->question->size)
        return ERR_OK;
    TRY(select_range(reader, table, reader->key.data,
                     SPRINTF("ORDER BY %s LIMIT %u, 1", reader->key.data, reader->question->size - 1),
                     &result, err));
    while (result && (row = mysql_fetch_row(result)))
        for (unsigned i = 0; i < table->part_count; i++)
            tuple_add(&reader->upto, row[i], mysql_fetch_lengths(result)[i]);
    return end_rows(result, err);
}

static enum error_code digest_range(struct reader *reader, const struct table *table, struct error *err)
{
    MYSQL_RES *result = NULL;
    MYSQL_ROW row;

    if (is_comparable(table))
        TRY(select_range(reader, table, table->values.data, "", &result, err));
    while (result && (row = mysql_fetch_row(result))) {
        const unsigned long *lengths = mysql_fetch_lengths(result);
        uint32_t key = 0, all = 0;
        size_t bytes = 0;

        for (unsigned i = 0, count = mysql_num_fields(result); i < count; i++) {
            /* the length keeps NULL from '', and a value from its neighbour */
            all = crc32c(all + (row[i] ? (uint32_t)lengths[i] : UINT32_MAX), row[i], lengths[i]);
            all = all * 0x9e3779b1u + i;
            key = i < table->key_columns || !table->key_columns ? all : key;
            bytes += lengths[i] + 1;
        }
        reader_add_row(reader, key, all, bytes);
    }
    return end_rows(result, err);
}

/* ---- indexes ---- */

/* Without QUICK each tree is latched while it is walked, which stops the applier, and Galera with it. */
static enum error_code check_table(struct reader *reader, const struct table *table, struct error *err)
{
    enum error_code code = ERR_REFUSED;
    char first[256] = "";
    MYSQL_RES *result;
    MYSQL_ROW row;

    (void)reader;
    if (!is_comparable(table))
        return ERR_OK;
    TRY(query_ask(&sql, false, &result, err, "CHECK TABLE %s QUICK", table->name.data));
    while ((row = mysql_fetch_row(result))) {
        if (!first[0])
            text_append(first, sizeof first, "%s", row[3]);
        code = strcmp(row[3], "OK") == 0        ? ERR_OK
               : strcmp(row[3], "Corrupt") == 0 ? ERR_CORRUPT
                                                : ERR_REFUSED;
    }
    mysql_free_result(result);
    if (strstr(first, " of table ")) /* a record's values can follow, and this goes into the status */
        *strstr(first, " of table ") = '\0';
    return code == ERR_OK ? ERR_OK : error_set(err, code, "CHECK TABLE: %s", first);
}

static enum error_code check_indexes(struct reader *reader, struct error *err)
{
    if (reader->question->primary)
        return error_set(err, ERR_INVALID,
                         "it is the primary, where CHECK TABLE would close a damaged table to clients");
    return use_table(reader, check_table, err);
}

static enum error_code measure_table(struct reader *reader, struct error *err)
{
    TRY(classify_error(query_run(&sql, err, "START TRANSACTION READ ONLY")));
    return use_table(reader, find_bound, err);
}

static enum error_code read_rows(struct reader *reader, struct error *err)
{
    return use_table(reader, digest_range, err);
}

const struct reader_kind reader_mysql = {
    .names = {"mariadb", "mysql", "galera"},
    .connect = connect_reader,
    .list_tables = list_tables,
    .measure = measure_table,
    .catch_up = catch_up,
    .begin = begin_snapshot,
    .read_rows = read_rows,
    .end = end_transaction,
    .check_indexes = check_indexes,
    .is_in_the_way = is_in_the_way,
    .cancel = cancel_statement,
};
