/* MariaDB's copy: mariadb-backup's stream, and its exact position. */
#include <mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>

#include "backup/base/task.h"
#include "backup/mysql/copy.h"
#include "backup/mysql/coverage.h"
#include "backup/mysql/donor.h"
#include "db/mysql/mariadb.h"
#include "db/mysql/query.h"
#include "db/position/errant.h"

/* The GTID that mariadb-backup reports can be one short on a replica; the log's end is exact, but a server that
 * was just rebuilt has logged nothing. */
static enum error_code read_place(struct query *own, const char *report, struct position *at,
                                  struct error *err)
{
    char file[256], quoted[2 * sizeof file + 3], offset[24], text[DONOR_REPORT_BYTES] = "";
    struct position logged;

    if (sscanf(report, "filename '%255[^']', position '%20[0-9]', GTID of the last change '%8191[^']", file,
               offset, text) < 2 ||
        !position_parse(text, at) || !query_quote(own, file, quoted, sizeof quoted))
        return error_set(err, ERR_IO, "mariadb-backup reported no position in the binary log: \"%.200s\"",
                         report);
    TRY(query_text(own, text, sizeof text, err, "SELECT COALESCE(BINLOG_GTID_POS(%s, %s), 'none')", quoted,
                   offset));
    if (!position_parse(text, &logged) || !errant_take_newer(at, &logged))
        return error_set(err, ERR_IO, "the server cannot find the copy's position, offset %s of %s", offset,
                         file);
    if (errant_is_left_from_reset(at, &logged))
        return error_set(err, ERR_REFUSED, "the copy's position is from before a reset of the GTIDs: %.200s",
                         report);
    return ERR_OK;
}

static enum error_code read_unchanged(struct query *own, struct mariadb_unchanged *list, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code =
        query_ask(own, false, &result, err, "SELECT domain, server, last, kept FROM mha4rdb.unchanged");

    list->count = 0;
    while (code == ERR_OK && list->count < MARIADB_UNCHANGED_MAX && (row = mysql_fetch_row(result)))
        list->rows[list->count++] = (struct mariadb_unchanged_row){
            (uint32_t)strtoul(row[0], NULL, 10), (uint32_t)strtoul(row[1], NULL, 10),
            strtoull(row[2], NULL, 10), strtoull(row[3], NULL, 10)};
    mysql_free_result(result);
    return own->last_errno == ER_NO_SUCH_TABLE ? ERR_OK : code;
}

/* As the agent reports it: without a replica's own FLUSH and the like (mariadb_own.c). */
static enum error_code leave_out_unchanged(struct query *own, struct position *state, struct error *err)
{
    struct mariadb_unchanged list;
    enum error_code code = read_unchanged(own, &list, err);

    mariadb_leave_out(&list, state);
    return code;
}

/* Narrows `from` and `to` down to the moment of the copy. */
static enum error_code set_position(struct query *own, const char *report, struct manifest *manifest,
                                    struct error *err)
{
    struct position at, state;

    TRY(leave_out_unchanged(own, &manifest->to, err));
    if (position_compare(&manifest->from, &manifest->to) == POSITION_EQUAL)
        return ERR_OK;
    TRY(read_place(own, report, &at, err));
    if (!position_contains(&manifest->to, &at) ||
        !errant_state_at(&manifest->from, &manifest->to, &at, &state))
        return error_set(err, ERR_REFUSED,
                         "the copy ends at a transaction that is not part of the cluster's history: %.200s",
                         report);
    manifest->from = manifest->to = state;
    return ERR_OK;
}

enum error_code copy_stream_mariadb(const struct backup_settings *settings, struct repository *repository,
                                    struct line_name line, struct manifest *manifest, uint64_t bytes,
                                    struct donor_request *request, struct error *err)
{
    struct census census = {0};
    enum error_code code;

    *request = (struct donor_request){.verb = "backup", .folder = "", .census = &census, .locks = true};
    coverage_begin(&census, &settings->database);
    code = stream_writer_open(repository, line, manifest, COPY_STREAM, &request->writer, err);
    if (code == ERR_OK) {
        task_phase("copying", bytes);
        code = donor_run(settings, request, err);
    }
    stream_writer_free(request->writer);
    if (code == ERR_OK)
        coverage_finish(&census, &settings->database, manifest);
    census_free(&census);
    request->census = NULL;
    return code;
}

enum error_code copy_by_mariadb_backup(const struct backup_settings *settings, struct repository *repository,
                                       struct line_name line, struct manifest *manifest, struct error *err)
{
    struct donor_request request;
    struct query own;
    uint64_t bytes;
    enum error_code code = copy_begin(settings, &own, manifest, &bytes, err);

    if (code == ERR_OK)
        code = leave_out_unchanged(&own, &manifest->from, err);
    query_close(&own);
    if (code == ERR_OK)
        code = copy_stream_mariadb(settings, repository, line, manifest, bytes, &request, err);
    if (code == ERR_OK)
        code = copy_end(settings, &own, manifest, err);
    if (code == ERR_OK)
        code = set_position(&own, request.result, manifest, err);
    query_close(&own);
    return code;
}
