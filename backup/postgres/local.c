#include "backup/restore/local.h"

#include "backup/postgres/kept.h"
#include "backup/postgres/table.h"
#include "common/base/clock.h"
#include "db/postgres/session.h"

#define ASK_US 30000000u

static enum error_code ask_for_places(const struct db_settings *settings, struct local_places *out,
                                      struct error *err)
{
    struct pg_session session;
    enum error_code code;

    if (!pg_session_init(&session, settings, "mha4rdb-backup"))
        return error_set(err, ERR_IO, "no descriptor for a session with the database");
    session.deadline_us = clock_now_us() + ASK_US;
    code = pg_connect(&session, NULL, err);
    if (code == ERR_OK)
        code = pg_value(&session, "SHOW data_directory", NULL, out->datadir, sizeof out->datadir, err);
    pg_session_end(&session);
    return code;
}

const struct local_kind local_postgresql = {
    .script = "postgresql-receive",
    .ask = ask_for_places,
    .table = &table_postgresql,
    .key = PG_CONTROL_FILE,
    .shelf = ".mha4rdb-kept/pgsql_tmp", /* pg_basebackup and pg_rewind copy nothing of that name */
    .unkept = "unlogged tables are emptied",
    .keep = pg_keep,
    .prove = pg_prove,
    .revive = pg_revive};
