#include "backup/restore/local.h"

#include "db/mysql/query.h"

#define READ_S 30

static enum error_code ask(const struct db_settings *settings, struct local_places *out, struct error *err)
{
    struct query own;
    enum error_code code = query_connect_own(&own, settings, READ_S, err);

    if (code != ERR_OK)
        return code;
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
    query_close(&own);
    return code;
}

const struct local_kind local_mariadb = {.script = "mariadb-receive", .ask = ask};
const struct local_kind local_mysql = {.script = "mariadb-receive", .option = "--mysql", .ask = ask};
