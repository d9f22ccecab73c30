/* Reading PostgreSQL for `mhactl verify` (rebuild/reader.h). A standby has each row in the same place as its
 * primary, so ranges are of pages, and no table needs a key. */
#include "rebuild/reader.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/crc32c.h"
#include "common/base/quote.h"
#include "db/postgres/session.h"

#define ROWS_PER_PAGE 32
#define NAME_BYTES 64
/* Of COPY's binary format, which costs the server less than text. */
#define COPY_HEADER_BYTES 19 /* in front of the first row */
#define COPY_CTID_BYTES 12   /* a row up to the end of its first column; the trailer is shorter */

static struct pg_session sql, watch;
static char database[NAME_BYTES] = PG_DATABASE;

static enum error_code classify_error(enum error_code code)
{
    if (code == ERR_BUSY) /* no connection is free */
        return ERR_IO;
    if (code != ERR_REFUSED || !sql.state[0])
        return code;
    return strstr("XX001 XX002", sql.state)         ? ERR_CORRUPT
           : strstr("55P03 40001 40P01", sql.state) ? ERR_BUSY
                                                    : code;
}

/* ---- sessions ---- */

static enum error_code open_session(struct pg_session *session, const struct reader *reader,
                                    struct error *err)
{
    if (!session->settings && !pg_session_init(session, reader->settings, "mha4rdb-verify"))
        return error_set(err, ERR_IO, "no descriptor for a session with the database");
    session->database = session == &sql ? database : NULL;
    return pg_connect(session, NULL, err);
}

static enum error_code set_up_reading(struct reader *reader, struct error *err)
{
    const char *user = reader->settings->user;
    int64_t pid;

    TRY(pg_number(
        &sql,
        "SET timezone = 'UTC'; SET lc_monetary = 'C'; SET row_security = off; SET lock_timeout = '1s'; "
        "SET default_transaction_read_only = on; SET enable_seqscan = off; SET enable_tidscan = on; "
        "SELECT pg_backend_pid() FROM pg_roles WHERE rolname = current_user AND "
        "(rolsuper OR rolbypassrls AND pg_has_role('pg_read_all_data', 'USAGE'))",
        NULL, &pid, err));
    reader->session = (unsigned long)pid;
    return pid ? ERR_OK
               : error_set(
                     err, ERR_REFUSED,
                     "the agent's role may not read the tables; run on the primary: GRANT pg_read_all_data "
                     "TO %s; ALTER ROLE %s BYPASSRLS;",
                     PASTED(PG_NAME, user), PASTED(PG_NAME, user));
}

static enum error_code enter_database(struct reader *reader, const char *name, struct error *err)
{
    enum error_code code;

    if (sql.connection && strcmp(database, name) == 0)
        return ERR_OK;
    pg_session_close(&sql);
    snprintf(database, sizeof database, "%s", name);
    code = open_session(&sql, reader, err);
    if (code == ERR_REFUSED)
        return error_prefix(
            err, "%s needs CONNECT on that database, and `local all %s scram-sha-256` in pg_hba.conf",
            reader->settings->user, reader->settings->user);
    if (code == ERR_OK)
        code = set_up_reading(reader, err);
    if (code != ERR_OK)
        pg_session_close(&sql);
    return classify_error(code);
}

static enum error_code connect_reader(struct reader *reader, struct error *err)
{
    return sql.connection ? ERR_OK : enter_database(reader, PG_DATABASE, err);
}

static void end_transaction(void)
{
    struct error err;

    if (sql.connection && PQtransactionStatus(sql.connection) != PQTRANS_IDLE &&
        (PQtransactionStatus(sql.connection) == PQTRANS_ACTIVE ||
         pg_run(&sql, "ROLLBACK", NULL, &err) != ERR_OK))
        pg_session_close(&sql);
}

static bool ask_watch(const struct reader *reader, const char *statement)
{
    struct error err;
    int64_t answer;

    return open_session(&watch, reader, &err) == ERR_OK &&
           pg_number(&watch, statement, PG_PARAMETERS(SPRINTF("%lu", (unsigned long)reader->session)),
                     &answer, &err) == ERR_OK &&
           answer;
}

static bool is_in_the_way(const struct reader *reader)
{
    return ask_watch(reader,
                     "SELECT count(*) FROM pg_stat_activity WHERE CASE WHEN wait_event_type = 'Lock' THEN "
                     "$1::int = ANY (pg_blocking_pids(pid)) ELSE backend_type = 'startup' AND "
                     "(wait_event LIKE 'RecoveryConflict%' OR wait_event_type LIKE 'Buffer%') END");
}

static void cancel_statement(const struct reader *reader)
{
    ask_watch(reader, "SELECT pg_cancel_backend($1::int)");
}

static enum error_code catch_up(struct reader *reader, struct error *err)
{
    uint64_t until_us = clock_now_us() + READER_CATCH_UP_S * 1000000u;

    for (uint64_t pause_us = 200; clock_now_us() < until_us; pause_us += pause_us < 5000 ? 200 : 0) {
        int64_t reached;

        TRY(pg_number(&sql, "SELECT pg_last_wal_replay_lsn() >= $1::pg_lsn",
                      PG_PARAMETERS(reader->question->position), &reached, err));
        if (reached)
            return ERR_OK;
        TRY(pg_pause(&sql, pause_us, err));
    }
    return error_set(err, ERR_TIMEOUT, "it lags by more than %d s", READER_CATCH_UP_S);
}

/* ---- tables ---- */

static enum error_code list_database(struct reader *reader, const char *name, struct text *out,
                                     struct error *err)
{
    PGresult *result;

    TRY(enter_database(reader, name, err));
    TRY(pg_query(
        &sql,
        "SELECT current_database(), nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = "
        "relnamespace WHERE relkind IN ('r', 'm') AND relispopulated AND relpersistence <> 't' AND "
        "(nspname NOT IN ('pg_catalog', 'information_schema', 'mha4rdb') OR relname = 'pg_largeobject' "
        "AND pg_relation_size('pg_largeobject') > 0)",
        NULL, &result, err));
    for (int row = 0; row < PQntuples(result); row++) {
        for (int i = 0; i < 3; i++)
            tuple_add(out, PQgetvalue(result, row, i), (size_t)PQgetlength(result, row, i));
        text_add(out, "\n");
    }
    PQclear(result);
    return ERR_OK;
}

/* A database that refuses us is listed by its name alone, so that the others are still read. A session in a
 * template would make CREATE DATABASE fail. */
static enum error_code list_tables(struct reader *reader, struct text *out, struct error *err)
{
    enum error_code code = ERR_OK;
    PGresult *result;

    TRY(pg_query(&sql, "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate", NULL,
                 &result, err));
    for (int row = 0; code == ERR_OK && row < PQntuples(result); row++) {
        const char *name = PQgetvalue(result, row, 0);

        code = classify_error(list_database(reader, name, out, err));
        if (code == ERR_REFUSED) {
            tuple_add(out, name, strlen(name));
            text_add(out, "\n");
            code = ERR_OK;
        }
    }
    PQclear(result);
    return code;
}

/* If that has been dropped, the session is left in one that has no such table. */
static enum error_code enter_tables_database(struct reader *reader, struct error *err)
{
    struct text name = {0};
    struct error refusal;
    int64_t exists = 1;
    enum error_code code = tuple_take(&(const char *){reader->question->table}, &name)
                               ? enter_database(reader, name.data, err)
                               : error_set(err, ERR_IO, "the table's name cannot be read");

    if (code != ERR_OK && name.size && enter_database(reader, PG_DATABASE, &refusal) == ERR_OK &&
        pg_number(&sql, "SELECT count(*) FROM pg_database WHERE datname = $1", PG_PARAMETERS(name.data),
                  &exists, &refusal) == ERR_OK &&
        !exists)
        code = ERR_OK;
    text_free(&name);
    return code;
}

enum { TABLE_NAME, TABLE_VALUES, TABLE_FILE, TABLE_LOGGED, TABLE_OID };

/* Runs `work` on the question's table, if that exists. A rewrite moves all rows, so the file is a part of the
 * shape. With xmin, a row that has changed and changed back is not the same. A virtual column would run its
 * owner's code as our role. So might a cast, so `format` prints the types that may have no binary form. */
static enum error_code use_table(struct reader *reader,
                                 enum error_code (*work)(struct reader *, const PGresult *, struct error *),
                                 struct error *err)
{
    const char *tuple = reader->question->table;
    struct text parts[3] = {0};
    PGresult *table = NULL;
    bool unlisted = false;
    enum error_code code = ERR_OK;

    if (tuple_take(&tuple, &parts[0]) && tuple_take(&tuple, &parts[1]) && tuple_take(&tuple, &parts[2]))
        code = pg_query(
            &sql,
            "SELECT format('%I.%I', nspname, relname), (SELECT string_agg(format(CASE WHEN typtype = 'b' AND "
            "typelem = 0 AND typsend::oid <> 0 THEN '%I' ELSE 'pg_catalog.format(''%%L'', %I)' END, "
            "attname), ', ' ORDER BY attnum > 0, abs(attnum)) FROM pg_attribute JOIN pg_type t ON "
            "t.oid = atttypid WHERE attrelid = c.oid AND NOT attisdropped AND "
            "attgenerated <> 'v' AND (attnum > 0 OR attname IN ('ctid', 'xmin'))), relfilenode, "
            "relpersistence = 'p', c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
            "WHERE current_database() = $1 AND nspname = $2 AND relname = $3 AND relkind IN ('r', 'm')",
            PG_PARAMETERS(parts[0].data, parts[1].data, parts[2].data), &table, err);
    else if (parts[0].size && strcmp(database, parts[0].data) == 0)
        unlisted = true;
    if (code == ERR_OK && PQntuples(table) == 1) {
        for (int i = TABLE_VALUES; i <= TABLE_LOGGED; i++)
            reader->shape =
                crc32c(reader->shape, PQgetvalue(table, 0, i), (size_t)PQgetlength(table, 0, i)) | 1;
        code = work(reader, table, err);
    }
    PQclear(table);
    for (int i = 0; i < 3; i++)
        text_free(&parts[i]);
    return unlisted ? error_set(err, ERR_REFUSED, "its tables could not be listed when the run began")
                    : classify_error(code);
}

static bool is_logged(const PGresult *table)
{
    return PQgetvalue(table, 0, TABLE_LOGGED)[0] == 't';
}

/* ---- ranges ---- */

/* The number of the page that follows a bound; `none` if it is empty. */
static uint64_t page_after(const char *bound, uint64_t none)
{
    struct text value = {0};
    uint64_t page = tuple_take(&bound, &value) ? strtoull(value.data, NULL, 10) + 1 : none;

    text_free(&value);
    return page;
}

static enum error_code find_bound(struct reader *reader, const PGresult *table, struct error *err)
{
    uint64_t last = page_after(reader->question->after, 0) + reader->question->size / ROWS_PER_PAGE;
    const char *bound = SPRINTF("%" PRIu64, last);
    int64_t pages;

    if (!is_logged(table))
        return error_set(err, ERR_INVALID, "it is unlogged, so standbys do not have its rows");
    text_add(&reader->key, "page");
    TRY(pg_number(&sql, "SELECT pg_relation_size($1::oid) / current_setting('block_size')::int",
                  PG_PARAMETERS(PQgetvalue(table, 0, TABLE_OID)), &pages, err));
    if (last + 1 < (uint64_t)pages)
        tuple_add(&reader->upto, bound, strlen(bound));
    return ERR_OK;
}

static enum error_code receive_rows(struct reader *reader, struct error *err)
{
    PGresult *begun;
    size_t size, skip = COPY_HEADER_BYTES;

    TRY(pg_receive_next(&sql, &begun, err));
    PQclear(begun);
    do {
        char *row = NULL;

        TRY(pg_receive_data(&sql, &row, &size, err));
        if (size >= skip + COPY_CTID_BYTES)
            reader_add_row(reader, crc32c(0, row + skip, COPY_CTID_BYTES), crc32c(0, row + skip, size - skip),
                           size - skip);
        skip = 0;
        PQfreemem(row);
    } while (size);
    return pg_receive(&sql, NULL, err);
}

static enum error_code digest_range(struct reader *reader, const PGresult *table, struct error *err)
{
    struct text copy = {0};
    enum error_code code;

    if (!is_logged(table))
        return ERR_OK;
    text_add(&copy,
             "COPY (SELECT %s FROM ONLY %s WHERE ctid >= '(%" PRIu64 ",0)' AND ctid < '(%" PRIu64
             ",0)') TO STDOUT (FORMAT binary)",
             PQgetvalue(table, 0, TABLE_VALUES), PQgetvalue(table, 0, TABLE_NAME),
             page_after(reader->question->after, 0), page_after(reader->question->upto, UINT32_MAX));
    code = copy.failed ? error_set(err, ERR_NO_MEMORY, "no memory for a statement")
                       : pg_send(&sql, copy.data, NULL, err);
    text_free(&copy);
    return code == ERR_OK ? receive_rows(reader, err) : code;
}

/* ---- indexes ---- */

/* bt_index_check takes no more than a reader's lock, and works on a standby. */
static enum error_code run_amcheck(struct reader *reader, const PGresult *table, struct error *err)
{
    const char *const *oid = PG_PARAMETERS(PQgetvalue(table, 0, TABLE_OID));
    char schema[2 * NAME_BYTES + 2];
    int64_t others;

    if (!is_logged(table))
        return ERR_OK;
    TRY(pg_value(
        &sql,
        "SELECT extnamespace::regnamespace FROM pg_extension WHERE CASE WHEN extname = 'amcheck' THEN "
        "has_function_privilege(extnamespace::regnamespace || '.bt_index_check(regclass, boolean)', "
        "'EXECUTE') END",
        NULL, schema, sizeof schema, err));
    if (!schema[0])
        return error_set(err, ERR_INVALID,
                         "amcheck cannot be used in database %s; run there: CREATE EXTENSION amcheck; GRANT "
                         "EXECUTE ON FUNCTION bt_index_check(regclass, boolean) TO %s;",
                         database, PASTED(PG_NAME, reader->settings->user));
    TRY(pg_number(
        &sql,
        SPRINTF("SELECT count(*) - count(CASE WHEN amname = 'btree' THEN %s.bt_index_check("
                "indexrelid::regclass, true)::text END) FROM pg_index JOIN pg_class c ON c.oid = indexrelid "
                "JOIN pg_am a ON a.oid = relam WHERE indrelid = $1::oid AND indisvalid AND indisready",
                schema),
        oid, &others, err));
    return others ? error_set(err, ERR_INVALID, "those that are not B-trees") : ERR_OK;
}

static enum error_code check_indexes(struct reader *reader, struct error *err)
{
    TRY(enter_tables_database(reader, err));
    return use_table(reader, run_amcheck, err);
}

static enum error_code measure_table(struct reader *reader, struct error *err)
{
    TRY(enter_tables_database(reader, err));
    return use_table(reader, find_bound, err);
}

static enum error_code begin_snapshot(struct reader *reader, struct error *err)
{
    char position[32];

    TRY(enter_tables_database(reader, err));
    TRY(classify_error(pg_value(
        &sql,
        reader->question->primary ? "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_current_wal_flush_lsn()"
                                  : "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT ''",
        NULL, position, sizeof position, err)));
    text_add(&reader->position, "%s", position);
    return ERR_OK;
}

static enum error_code read_rows(struct reader *reader, struct error *err)
{
    return use_table(reader, digest_range, err);
}

const struct reader_kind reader_postgresql = {
    .names = {"postgresql"},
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
