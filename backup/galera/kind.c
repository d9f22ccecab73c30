/* backup_galera. Its copy is MariaDB's, with a position in the numbers of sieve.h. The server desyncs itself while
 * mariadb-backup holds its locks, so flow control does not make the other nodes wait. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/galera/node.h"
#include "backup/mysql/copy.h"
#include "backup/mysql/donor.h"
#include "backup/restore/local.h"
#include "db/mysql/log_files.h"

static enum error_code check_server(const struct backup_settings *settings, struct error *err)
{
    struct backup_node node = {0};
    enum error_code code = backup_node_open(&node, &settings->database, err);

    query_close(&node.sql);
    return code;
}

/* 0: the log has no Xid before that place. */
static enum error_code number_at(struct backup_node *node, const struct log_place *place, uint64_t *number,
                                 struct error *err)
{
    char(*files)[LOG_FILE_BYTES] = NULL;
    struct sieve_cursor cursor = {0};
    unsigned count = 0;
    enum error_code code = log_files_list(&node->sql, &files, &count, err);

    while (code == ERR_OK && count && strcmp(files[count - 1], place->file) != 0)
        count--;
    while (code == ERR_OK && count && !cursor.number) {
        cursor = backup_node_cursor(files[--count]);
        code = backup_node_search(node, place, &cursor, err);
    }
    free(files);
    *number = cursor.number;
    return code;
}

static enum error_code set_position(const struct backup_node *before, struct backup_node *after,
                                    const char *report, struct manifest *manifest, struct error *err)
{
    struct log_place place = {0};
    uint64_t number;

    if (after->mark != before->mark)
        return error_set(err, ERR_REFUSED, "Galera began a new history during the copy");
    if (sscanf(report, "filename '%255[^']', position '%" SCNu64, place.file, &place.offset) != 2)
        return error_set(err, ERR_IO, "mariadb-backup reported no position in the binary log: \"%.200s\"",
                         report);
    TRY(number_at(after, &place, &number, err));
    if (number / SIEVE_STEP <= before->seqno)
        return error_set(err, ERR_IO,
                         "the binary log lacks the copy's last transaction, before offset %" PRIu64 " of %s",
                         place.offset, place.file);
    manifest->from = manifest->to = sieve_position(&after->server, number);
    manifest->mark = after->mark;
    return ERR_OK;
}

/* The anchor also takes this server past the beginning of the line. */
static enum error_code make_copy(const struct backup_settings *settings, struct repository *repository,
                                 struct line_name line, struct manifest *manifest, struct error *err)
{
    struct backup_node before = {0}, after = {0};
    struct donor_request request;
    uint64_t bytes = 0;
    enum error_code code = backup_node_open(&before, &settings->database, err);

    if (code == ERR_OK)
        code = copy_describe(&before.sql, manifest, &bytes, err);
    if (code == ERR_OK)
        code = backup_node_anchor(&before, err);
    query_close(&before.sql);
    if (code == ERR_OK)
        code = copy_stream_mariadb(settings, repository, line, manifest, bytes, &request, err);
    if (code == ERR_OK)
        code = backup_node_open(&after, &settings->database, err);
    if (code == ERR_OK)
        code = set_position(&before, &after, request.result, manifest, err);
    query_close(&after.sql);
    return code;
}

const struct backup_kind backup_galera = {
    .name = "galera",
    .server_user = "mysql",
    .server_mb = 150,
    .races_redo = true,
    .log = &log_galera,
    .local = &local_galera,
    .check_server = check_server,
    .copy = make_copy,
    .restore = copy_restore_mariadb,
};
