/* The parts of a probe of the server that both kinds have. */
#include <mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "db/mysql/sql.h"

/* A dump locks our tables too, for a moment. */
#define PROBE_LOCKED_US 2000000

/* What the server refused for want of room, or of a file system that can be written, goes into the probe
 * result; false: it is about something else.
 * InnoDB under which the file system has become read-only says "error 168" (1030), until it ends the server
 * (tried on 10.11). */
static bool sql_judge_refused_write(const struct session *session, struct probe_result *probed,
                                    const struct error *err)
{
    switch (session->last_errno) {
    case 3: /* EE_WRITE, of the server's own files */
    case ER_GET_ERRNO:
    case ER_ERROR_ON_WRITE:
    case ER_OPEN_AS_READONLY:
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_READ_ONLY_FILES;
        break;
    case SESSION_ERRNO_DISK_FULL:
    case ER_RECORD_FILE_FULL:
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL;
        break;
    case ER_OPTION_PREVENTS_STATEMENT: /* closed while we looked */
        return true;
    default:
        return false;
    }
    if (strstr(err->text, "No space left") || strstr(err->text, "error 28"))
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL;
    probed->write_refused = true;
    snprintf(probed->trouble, sizeof probed->trouble, "%s", err->text);
    return true;
}

struct semi_sync_reading {
    const struct sql_status_names *names;
    struct semi_sync_status *status;
};

static void read_semi_sync(void *context, MYSQL_ROW row)
{
    const struct semi_sync_reading *reading = context;
    const struct sql_status_names *names = reading->names;
    struct semi_sync_status *status = reading->status;

    if (!row[0] || !row[1])
        return;
    if (strcasecmp(row[0], names->source_on) == 0)
        status->source_on = sql_truth(row[1]);
    else if (strcasecmp(row[0], names->replica_on) == 0)
        status->replica_on = sql_truth(row[1]);
    else if (strcasecmp(row[0], names->waiting) == 0)
        status->waiting = (unsigned)strtoul(row[1], NULL, 10);
    else if (strcasecmp(row[0], names->clients) == 0)
        status->clients = (unsigned)strtoul(row[1], NULL, 10);
    else if (names->sent && strcasecmp(row[0], names->sent) == 0)
        status->sent = strtoull(row[1], NULL, 10);
    else if (strcasecmp(row[0], names->acknowledged) == 0)
        status->acknowledged = strtoull(row[1], NULL, 10);
    else if (names->unacked_commits && strcasecmp(row[0], names->unacked_commits) == 0)
        status->unacked_commits = strtoull(row[1], NULL, 10);
    else if (names->guard_unacked_commits && strcasecmp(row[0], names->guard_unacked_commits) == 0) {
        status->guard_unacked_commits = strtoull(row[1], NULL, 10);
        status->guarded = true;
    } else if (names->redo_log && strcasecmp(row[0], names->redo_log) == 0)
        status->redo_off = !sql_truth(row[1]);
    else if (names->resets && strcasecmp(row[0], names->resets) == 0)
        status->resets = strtoull(row[1], NULL, 10);
    else if (names->rows && strncasecmp(row[0], names->rows, strlen(names->rows)) == 0)
        status->rows_changed += strtoull(row[1], NULL, 10);
}

enum error_code sql_semi_sync_status(const struct sql_status_names *names, struct session *session,
                                     struct semi_sync_status *out, struct error *err)
{
    struct semi_sync_reading reading = {.names = names, .status = out};

    *out = (struct semi_sync_status){0};
    return session_ask_rows(session, STATEMENT_SEMI_SYNC_STATUS, NO_ARGUMENTS, read_semi_sync, &reading, err);
}

enum error_code sql_probe_for_schemas(struct session *session, struct probe_result *probed, struct error *err)
{
    uint64_t schemas;
    enum error_code code = session_ask_number(session, STATEMENT_USER_SCHEMAS, NO_ARGUMENTS, &schemas, err);

    probed->empty = code == ERR_OK && schemas == 0;
    return code;
}

enum error_code sql_connect_probe(struct adapter *adapter, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_PROBE];

    if (!session_connected(session)) /* it may be another start of the server */
        adapter->tables = (struct sql_tables){.epoch_known = false};
    return session_connect(session, err);
}

enum error_code sql_ask_table(struct session *session, enum statement statement, bool known,
                              session_visit visit, void *context, struct error *err)
{
    enum error_code code = session_ask_rows(session, statement, NO_ARGUMENTS, visit, context, err);
    uint64_t pause_us = 1000;

    for (int again = known ? 1 : 8; again > 0 && code == ERR_TIMEOUT; again--) {
        sql_pause_longer(&pause_us);
        code = session_ask_rows(session, statement, NO_ARGUMENTS, visit, context, err);
    }
    return code;
}

enum error_code sql_table_unseen(const char *table, struct probe_result *probed, struct error *err)
{
    probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
    error_prefix(err, "mha4rdb.%s cannot be read", table);
    return err->code = ERR_BUSY;
}

static void read_records(void *context, MYSQL_ROW row)
{
    struct sql_tables *tables = context;

    tables->written_epoch = row[0] ? strtoull(row[0], NULL, 10) : 0;
    tables->older_data = sql_truth(row[1]);
    snprintf(tables->record_author, sizeof tables->record_author, "%s", row[2] ? row[2] : "");
}

enum error_code sql_probe_epoch(struct adapter *adapter, struct session *session, struct probe_result *probed,
                                struct error *err)
{
    struct sql_tables *tables = &adapter->tables;
    uint64_t schemas = 0;
    enum error_code code =
        sql_ask_table(session, STATEMENT_RECORDS, tables->epoch_known, read_records, tables, err);

    if (code == ERR_TIMEOUT && !tables->epoch_known)
        return sql_table_unseen("epoch", probed, err);
    if (code == ERR_REFUSED && sql_table_missing(session))
        tables->written_epoch = 0;
    else if (code != ERR_OK && code != ERR_TIMEOUT)
        return code;
    tables->epoch_known = true;
    probed->written_epoch = tables->written_epoch;
    probed->foreign = probed->written_epoch == 0;
    if (!probed->foreign)
        strcpy(probed->record_author, tables->record_author);
    /* Its replicas must know of older data before the first epoch record, which notes it, is written. */
    code = probed->foreign ? session_ask_number(session, STATEMENT_USER_SCHEMAS, NO_ARGUMENTS, &schemas, err)
                           : ERR_OK;
    probed->older_data = probed->foreign ? schemas > 0 : tables->older_data;
    return code;
}

enum error_code sql_send_probe(struct adapter *adapter, struct session *session, struct error *err)
{
    char now[32], since[32], logged[32];

    snprintf(now, sizeof now, "%llu", (unsigned long long)clock_now_us());
    snprintf(since, sizeof since, "%llu", (unsigned long long)atomic_load(&adapter->numbers_since_us));
    snprintf(logged, sizeof logged, "%llu", (unsigned long long)atomic_load(&adapter->noted_logged));
    return session_send(session, STATEMENT_PROBE_WRITE, ARGUMENTS(now, since, logged), err);
}

enum error_code sql_finish_probe(struct adapter *adapter, struct session *session,
                                 struct probe_result *probed, struct error *err)
{
    enum error_code code = session_finish(session, STATEMENT_PROBE_WRITE, err);

    if (code != ERR_TIMEOUT)
        adapter->probe_locked_us = 0;
    if (code == ERR_OK || sql_table_missing(session))
        return ERR_OK;
    return code == ERR_REFUSED && sql_judge_refused_write(session, probed, err) ? ERR_OK : code;
}

void sql_judge_held_write(struct adapter *adapter, bool server_wide, const char *words,
                          struct probe_result *probed)
{
    if (server_wide) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD;
        snprintf(probed->trouble, sizeof probed->trouble,
                 "writes are held up by a lock on the whole server (%s)", words);
        return;
    }
    if (!adapter->probe_locked_us)
        adapter->probe_locked_us = clock_now_us();
    if (clock_now_us() < adapter->probe_locked_us + PROBE_LOCKED_US)
        return;
    probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
    snprintf(probed->trouble, sizeof probed->trouble,
             "a session has locked mha4rdb.probe (%s), so the agent cannot test whether the server writes; "
             "SHOW FULL PROCESSLIST lists the sessions",
             words);
}
