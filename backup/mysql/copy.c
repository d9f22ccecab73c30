/* What both servers are asked before and after a copy. */
#include "backup/mysql/copy.h"

#include <stdlib.h>
#include <string.h>

#include "backup/mysql/cut.h"
#include "backup/mysql/needs.h"
#include "backup/mysql/plugins.h"
#include "db/mysql/query.h"

/* Each gives names and values. */
static const char *const needs[] = {
    "SHOW GLOBAL VARIABLES WHERE Variable_name IN (" NEEDS_VARIABLES ")",
    "SELECT DISTINCT 'plugin_load_add', PLUGIN_LIBRARY" PLUGINS_NEEDED,
    "SELECT PLUGIN_NAME, 'ON'" PLUGINS_ACTIVE "PLUGIN_NAME = 'mysql_native_password' AND LOAD_OPTION = 'ON'",
};

static enum error_code note_needs(struct query *own, struct manifest *manifest, struct error *err)
{
    struct text detail = {0}, options = {0};
    enum error_code code = ERR_OK;

    for (size_t i = 0; code == ERR_OK && i < sizeof needs / sizeof needs[0]; i++) {
        MYSQL_RES *result;
        MYSQL_ROW row;

        code = query_ask(own, false, &result, err, "%s", needs[i]);
        while (code == ERR_OK && (row = mysql_fetch_row(result)))
            needs_note(&detail, row[0], row[1] ? row[1] : "");
        mysql_free_result(result);
    }
    if (code == ERR_OK && (detail.failed || !detail.data || detail.size >= sizeof manifest->detail))
        code = error_set(err, ERR_NO_MEMORY, "no room for the server's settings");
    else if (code == ERR_OK)
        strcpy(manifest->detail, detail.data);
    if (code == ERR_OK) /* better now than at the restore */
        code = needs_write_options(manifest->detail, &options, err);
    text_free(&detail);
    text_free(&options);
    return code;
}

static enum error_code refuse_encryption(struct query *own, struct error *err)
{
    char what[1024];

    TRY(query_text(
        own, what, sizeof what, err, "%s",
        own->mariadb
            ? "SELECT CONCAT('the plugin ', PLUGIN_NAME)" PLUGINS_ACTIVE "PLUGIN_TYPE = 'ENCRYPTION'"
            : "SELECT IF(@@innodb_redo_log_encrypt OR @@innodb_undo_log_encrypt, 'its redo or undo log', "
              "(SELECT MIN(NAME) FROM information_schema.INNODB_TABLESPACES WHERE ENCRYPTION = 'Y'))"));
    if (what[0])
        return error_set(err, ERR_REFUSED,
                         "this server uses encryption at rest (%.200s), which backups do not support: a "
                         "restore would lack its keys",
                         what);
    return ERR_OK;
}

enum error_code copy_describe(struct query *own, struct manifest *manifest, uint64_t *bytes,
                              struct error *err)
{
    char size[32] = "";
    enum error_code code = refuse_encryption(own, err);

    if (code == ERR_OK)
        code = query_text(own, manifest->server_version, sizeof manifest->server_version, err,
                          "SELECT LEFT(@@version, 60)");
    if (code == ERR_OK)
        code = note_needs(own, manifest, err);
    if (code == ERR_OK)
        code = query_text(own, size, sizeof size, err,
                          "SELECT SUM(FILE_SIZE) FROM information_schema.INNODB_%sTABLESPACES",
                          own->mariadb ? "SYS_" : "");
    *bytes = strtoull(size, NULL, 10);
    return code;
}

enum error_code copy_begin(const struct backup_settings *settings, struct query *own,
                           struct manifest *manifest, uint64_t *bytes, struct error *err)
{
    TRY(query_connect_own(own, &settings->database, COPY_READ_S, err));
    TRY(copy_describe(own, manifest, bytes, err));
    TRY(cut_read_mark(own, &manifest->mark, err));
    return query_position(own, &manifest->from, err);
}

enum error_code copy_end(const struct backup_settings *settings, struct query *own, struct manifest *manifest,
                         struct error *err)
{
    uint64_t mark = 0;

    query_close(own);
    TRY(query_connect_own(own, &settings->database, COPY_READ_S, err));
    TRY(query_position(own, &manifest->to, err));
    TRY(cut_read_mark(own, &mark, err));
    if (mark != manifest->mark || !position_contains(&manifest->to, &manifest->from))
        return error_set(err, ERR_REFUSED, "the server's GTIDs were reset or went back during the copy");
    return ERR_OK;
}
