/* Where this node's binary log has the transactions that are to be saved. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/quote.h"
#include "db/mysql/log_files.h"
#include "rebuild/mysql/rebuild.h"

#define ROWS_PER_CHECK 1024u
#define PARTS_MAX 4096

/* Nothing of what is wanted lies before that. */
static bool begins_before_errant(const struct errant *errant, const struct position *before)
{
    for (unsigned i = 0; i < before->count; i++)
        for (unsigned k = 0; k < errant->count; k++)
            if (before->items[i].domain == errant->ranges[k].domain &&
                before->items[i].server == errant->ranges[k].server &&
                before->items[i].sequence >= errant->ranges[k].first)
                return false;
    return true;
}

static enum error_code purged_error(struct error *err)
{
    return error_set(err, ERR_REFUSED,
                     "some of them are no longer in the binary logs; dump what you need, and if the rest may "
                     "be lost, replace the database with an empty, newly initialised one and try again");
}

/* ---- MySQL ---- */

/* `log`: a session of the replication account, for SHOW BINLOG EVENTS wants REPLICATION SLAVE here. */
static enum error_code find_mysql(struct query *own, struct query *log, const struct errant *errant,
                                  char (*files)[LOG_FILE_BYTES], unsigned count, struct save_parts *out,
                                  struct error *err)
{
    char wanted[ERRANT_TEXT_BYTES], history[QUERY_TEXT_BYTES / 2], answer[64];
    enum error_code code;
    bool told;

    if (!errant_format(errant, wanted, sizeof wanted))
        return error_set(err, ERR_INVALID, "this node's errant GTID set has too many parts");
    code = query_text(own, answer, sizeof answer, err,
                      "SELECT GTID_SUBSET('%s', GTID_SUBTRACT(@@global.gtid_executed, @@global.gtid_purged))",
                      wanted);
    if (code == ERR_OK && strcmp(answer, "1") != 0)
        code = purged_error(err);
    for (unsigned i = 0; i < errant->count; i++)
        out->transactions += errant->ranges[i].last - errant->ranges[i].first + 1;
    /* from the newest file that begins before all of it */
    for (unsigned i = count; code == ERR_OK && i-- > 0;) {
        code = log_files_read_history(log, files[i], history, sizeof history, &told, err);
        if (code == ERR_OK && !told)
            continue;
        if (code == ERR_OK)
            code = query_text(own, answer, sizeof answer, err,
                              "SELECT GTID_SUBTRACT('%s', '%s') = GTID_SUBTRACT('%s', '')", wanted, history,
                              wanted);
        if (code != ERR_OK || strcmp(answer, "1") != 0)
            continue;
        out->list = calloc(1, sizeof *out->list);
        if (!out->list)
            return error_set(err, ERR_NO_MEMORY, "no memory");
        out->count = 1;
        snprintf(out->list[0].file, sizeof out->list[0].file, "%s", files[i]);
        return ERR_OK;
    }
    return code == ERR_OK ? purged_error(err) : code;
}

/* ---- MariaDB ---- */

/* What a file's events say while they are read in their order. */
struct scan {
    const struct errant *errant;
    const char *file;
    struct save_parts *out;
    struct save_part *part;      /* ends with the last transaction; NULL: that one was not wanted */
    struct position transaction; /* a wanted one that has begun; count 0: none */
    uint64_t begin, end;         /* its first byte, and the one behind its last event so far */
    bool group;                  /* it has an end of its own; else one statement is all */
    bool whole;                  /* that was read */
    struct position seen;        /* the newest wanted one of each server in each domain */
};

/* "GTID 0-1-40", "BEGIN GTID 0-1-41" or "XA START X'61',X'',1 GTID 0-1-45". */
static void begin_transaction(struct scan *scan, uint64_t begin, const char *info)
{
    const char *gtid = strstr(info, "GTID ");
    struct position one = {.kind = POSITION_GTID_LIST, .count = 1};
    struct position_item *item = &one.items[0];

    if (gtid &&
        sscanf(gtid, "GTID %" SCNu32 "-%" SCNu32 "-%" SCNu64, &item->domain, &item->server,
               &item->sequence) == 3 &&
        errant_has_item(scan->errant, item->domain, item->server, item->sequence)) {
        scan->transaction = one;
        scan->begin = begin;
        scan->group = gtid != info;
        scan->whole = false;
    } else {
        scan->part = NULL;
    }
}

/* Settings of the session may stand before it: "set foreign_key_checks=0; COMMIT". */
static bool is_statement(const char *info, const char *statement)
{
    size_t length = strlen(info), wanted = strlen(statement);

    return length >= wanted && strcmp(info + length - wanted, statement) == 0 &&
           (length == wanted || (length > wanted + 1 && memcmp(info + length - wanted - 2, "; ", 2) == 0));
}

static bool ends_transaction(const struct scan *scan, const char *type, const char *info)
{
    if (strcmp(type, "Query") == 0 || strcmp(type, "Query_compressed") == 0)
        return !scan->group || is_statement(info, "COMMIT") || is_statement(info, "ROLLBACK");
    return strcmp(type, "Xid") == 0 || strcmp(type, "XA_prepare") == 0;
}

/* It is whole: the log goes on behind it, or its end was read. The last one of a file may have been torn by a
 * crash, and its number given again. */
static enum error_code end_transaction(struct scan *scan, struct error *err)
{
    struct save_parts *out = scan->out;

    if (!scan->part && out->count == PARTS_MAX)
        return error_set(err, ERR_REFUSED,
                         "this node's errant transactions span more than %d pieces of its binary log; save "
                         "them by hand and replace the database with an empty one",
                         PARTS_MAX);
    if (!scan->part) {
        scan->part = &out->list[out->count++];
        snprintf(scan->part->file, sizeof scan->part->file, "%s", scan->file);
        scan->part->first = scan->begin;
    }
    scan->part->end = scan->end;
    out->transactions++;
    position_merge(&scan->seen, &scan->transaction);
    scan->transaction.count = 0;
    return ERR_OK;
}

/* One row of SHOW BINLOG EVENTS. Behind 4 GiB its End_log_pos has the lower half alone. */
static enum error_code scan_event(struct scan *scan, char **row, struct error *err)
{
    const char *type = row[2], *info = row[5];
    uint64_t begin = strtoull(row[1], NULL, 10);
    bool between = strcmp(type, "Gtid") == 0 || strcmp(type, "Rotate") == 0 || strcmp(type, "Stop") == 0 ||
                   strcmp(type, "Binlog_checkpoint") == 0;

    if (scan->transaction.count && between)
        TRY(end_transaction(scan, err));
    if (strcmp(type, "Gtid") == 0)
        begin_transaction(scan, begin, info);
    if (scan->transaction.count) {
        scan->end = begin + (uint32_t)(strtoull(row[4], NULL, 10) - begin);
        scan->whole = ends_transaction(scan, type, info);
    }
    return ERR_OK;
}

/* The events of one file; runs of transactions that are wanted become parts. */
static enum error_code scan_file(struct rebuild_run *run, struct query *own, struct scan *scan,
                                 struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    unsigned rows = 0;
    enum error_code code = ERR_OK;

    TRY(query_ask(own, true, &result, err, "SHOW BINLOG EVENTS IN %s", QUOTED(MYSQL_STRING, scan->file)));
    scan->part = NULL;
    scan->transaction.count = 0;
    while (code == ERR_OK && (row = mysql_fetch_row(result))) {
        if (++rows % ROWS_PER_CHECK == 0) {
            rebuild_run_lives(run);
            code = rebuild_run_check(run, err);
        }
        if (code == ERR_OK && row[1] && row[2] && row[4] && row[5])
            code = scan_event(scan, row, err);
    }
    if (code == ERR_OK)
        code = log_files_end_of_events(own, err);
    if (code == ERR_OK && scan->transaction.count && scan->whole)
        code = end_transaction(scan, err);
    if (scan->part)
        scan->part->torn = mysql_errno(own->mysql) != 0;
    mysql_free_result(result);
    return code;
}

/* Numbers of one server only grow: its newest stands for all before it. */
static enum error_code check_seen(const struct scan *scan, const struct position_item *item,
                                  struct error *err)
{
    struct position one = {.kind = POSITION_GTID_LIST, .count = 1, .items = {*item}};

    if (errant_has_item(scan->errant, item->domain, item->server, item->sequence) &&
        !position_contains(&scan->seen, &one))
        return purged_error(err);
    return ERR_OK;
}

/* A file whose end cannot be read, for another reason than a crash, is found out by the next one's history.
 */
static enum error_code check_next_file(struct query *own, const struct scan *scan, const char *next,
                                       struct error *err)
{
    char history[QUERY_TEXT_BYTES / 2];
    struct position logged;
    bool told;

    TRY(log_files_read_history(own, next, history, sizeof history, &told, err));
    if (!told || !log_files_parse_history(history, &logged))
        return ERR_OK;
    for (unsigned i = 0; i < logged.count; i++)
        TRY(check_seen(scan, &logged.items[i], err));
    return ERR_OK;
}

static enum error_code find_mariadb(struct rebuild_run *run, struct query *own, const struct errant *errant,
                                    char (*files)[LOG_FILE_BYTES], unsigned count, struct save_parts *out,
                                    struct error *err)
{
    char history[QUERY_TEXT_BYTES / 2];
    struct scan scan = {.errant = errant, .out = out, .seen = {.kind = POSITION_GTID_LIST}};
    struct position logged;
    unsigned from = count;
    bool told;

    out->list = calloc(PARTS_MAX, sizeof *out->list);
    if (!out->list)
        return error_set(err, ERR_NO_MEMORY, "no memory");
    do {
        if (from-- == 0)
            return purged_error(err);
        TRY(log_files_read_history(own, files[from], history, sizeof history, &told, err));
    } while (!told || !log_files_parse_history(history, &logged) || !begins_before_errant(errant, &logged));
    for (unsigned i = from; i < count; i++) {
        scan.file = files[i];
        TRY(scan_file(run, own, &scan, err));
        if (i + 1 < count)
            TRY(check_next_file(own, &scan, files[i + 1], err));
    }
    for (unsigned k = 0; k < errant->count; k++) {
        const struct errant_range *range = &errant->ranges[k];
        TRY(check_seen(&scan, &(struct position_item){range->domain, range->server, range->last}, err));
    }
    return ERR_OK;
}

enum error_code save_log_find(struct rebuild_run *run, struct query *own, const struct errant *errant,
                              struct save_parts *out, struct error *err)
{
    const struct db_settings *settings = &run->settings->database;
    struct query log = {0};
    char(*files)[LOG_FILE_BYTES] = NULL;
    unsigned count = 0;
    enum error_code code;

    memset(out, 0, sizeof *out);
    code = log_files_list(own, &files, &count, err);
    if (code == ERR_OK && own->mariadb) {
        code = find_mariadb(run, own, errant, files, count, out, err);
    } else if (code == ERR_OK) {
        out->own = own;
        out->raw = rebuild_reads_log_files(&run->settings->rebuild);
        code = query_connect_other(&log, settings, settings->host, settings->port, "this server", err);
        if (code == ERR_OK)
            code = find_mysql(own, &log, errant, files, count, out, err);
        query_close(&log);
    }
    if (code != ERR_OK)
        error_prefix(err, "cannot save this node's errant transactions");
    free(files);
    return code;
}
