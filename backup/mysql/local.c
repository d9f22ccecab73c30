#include "backup/restore/local.h"

#include <string.h>

#include "backup/mysql/copy.h"
#include "backup/mysql/kept.h"
#include "backup/mysql/table.h"
#include "db/mysql/query.h"

#define READ_S 30

static enum error_code ask_for_places(const struct db_settings *settings, struct local_places *out,
                                      struct error *err)
{
    struct query own;
    enum error_code code;

    TRY(query_connect_own(&own, settings, READ_S, err));
    code = query_text(&own, out->datadir, sizeof out->datadir, err, "SELECT @@global.datadir");
    if (code == ERR_OK)
        code = query_text(&own, out->binlog_index, sizeof out->binlog_index, err,
                          "SELECT @@global.log_bin_index");
    if (code == ERR_OK)
        code = query_text(&own, out->relay_index, sizeof out->relay_index, err,
                          "SELECT @@global.relay_log_index");
    if (code == ERR_OK)
        code = query_text(&own, out->binlog_base, sizeof out->binlog_base, err,
                          "SELECT @@global.log_bin_basename");
    if (code == ERR_OK && settings->kind->galera) {
        char method[64] = "";

        code = query_text(&own, method, sizeof method, err, "SELECT @@global.wsrep_sst_method");
        out->copy_wipes = strcmp(method, "mariabackup") != 0;
    }
    query_close(&own);
    return code;
}

static enum error_code settle_state(const struct db_settings *settings, char *state, struct error *err)
{
    struct position restored;
    struct query own;
    enum error_code code;

    for (char *end = state; (end = strchr(end, '\n'));)
        *end = end[1] ? ',' : '\0';
    if (!position_parse(state, &restored))
        return error_set(err, ERR_INVALID, "the restored GTID state cannot be read: %.200s", state);
    TRY(query_connect_own(&own, settings, READ_S, err));
    code = query_settle_binlog(&own, &restored, err);
    query_close(&own);
    return code;
}

const struct local_kind local_mariadb = {.script = "mariadb-receive",
                                         .ask = ask_for_places,
                                         .state_file = COPY_STATE_FILE,
                                         .settle = settle_state,
                                         .table = &table_mysqld,
                                         .key = "ib_logfile0",
                                         .shelf = ".mha4rdb-kept",
                                         MYSQLD_KEEPS};
const struct local_kind local_mysql = {.script = "mariadb-receive",
                                       .option = "--mysql",
                                       .ask = ask_for_places,
                                       .table = &table_mysqld,
                                       .key = "mysql.ibd",
                                       .shelf = ".mha4rdb-kept",
                                       .confined = true,
                                       MYSQLD_KEEPS};
