/* What the server's own tables note of its GTIDs; what for: worker_gtid_reset.c. */
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/mysql/sql.h"

/* Far more than a dump takes from CREATE TABLE to INSERT. */
#define RELOAD_US 3000000

struct notes {
    uint64_t since_us, logged, rows;
};

static void read_notes(void *context, MYSQL_ROW row)
{
    struct notes *notes = context;

    notes->since_us = row[0] ? strtoull(row[0], NULL, 10) : 0;
    notes->logged = row[1] ? strtoull(row[1], NULL, 10) : 0;
    notes->rows = row[2] ? strtoull(row[2], NULL, 10) : 0;
}

/* All 0 without the table. ERR_TIMEOUT: it is locked. */
static enum error_code ask_notes(struct adapter *adapter, struct session *session, bool known,
                                 struct notes *out, struct error *err)
{
    enum error_code code;

    *out = (struct notes){0};
    code = sql_ask_table(session, STATEMENT_GTID_RESET, known, read_notes, out, err);
    if (out->rows)
        atomic_store(&adapter->probe_rows_us, clock_now_us());
    return code == ERR_REFUSED && sql_table_missing(session) ? ERR_OK : code;
}

static bool is_reloaded(struct adapter *adapter, const struct notes *notes)
{
    uint64_t rows_us = atomic_load(&adapter->probe_rows_us);

    return notes->rows == 0 && rows_us && clock_now_us() < rows_us + RELOAD_US;
}

bool sql_probe_may_be_written(struct adapter *adapter, struct session *session)
{
    struct notes notes;
    struct error ignored;

    ask_notes(adapter, session, true, &notes, &ignored);
    return !is_reloaded(adapter, &notes);
}

static void read_resets(void *context, MYSQL_ROW row)
{
    struct probe_result *probed = context;

    probed->resets = row[0] && row[1] ? strtoull(row[1], NULL, 10) : 0;
}

void sql_read_log_file(void *context, MYSQL_ROW row)
{
    struct adapter *adapter = context;
    const char *dot = row[0] ? strrchr(row[0], '.') : NULL;

    atomic_store(&adapter->log_file, dot ? strtoull(dot + 1, NULL, 10) : 0);
}

uint64_t sql_log_file(struct adapter *adapter)
{
    return atomic_load(&adapter->log_file);
}

enum error_code sql_probe_gtid_reset(struct adapter *adapter, struct session *session,
                                     struct probe_result *probed, struct error *err)
{
    struct sql_tables *tables = &adapter->tables;
    struct notes notes;
    enum error_code code = ask_notes(adapter, session, tables->notes_known, &notes, err);

    if (code == ERR_TIMEOUT && !tables->notes_known)
        return sql_table_unseen("probe", probed, err);
    if (code == ERR_OK) {
        tables->notes_known = true;
        tables->numbers_since_us = notes.since_us;
        tables->noted_logged = notes.logged;
    } else if (code == ERR_TIMEOUT) {
        code = ERR_OK;
    }
    adapter->probe_reloads = is_reloaded(adapter, &notes);
    probed->numbers_since_us = tables->numbers_since_us;
    probed->noted_logged = tables->noted_logged;
    if (code != ERR_OK || !dialect_text(STATEMENT_RESETS, session->dialect))
        return code;
    return session_ask_rows(session, STATEMENT_RESETS, NO_ARGUMENTS, read_resets, probed, err);
}

void sql_note_gtid_reset(struct adapter *adapter, uint64_t since_us, bool unnoted, uint64_t logged)
{
    atomic_store(&adapter->noted_logged, logged);
    atomic_store(&adapter->numbers_since_us, since_us);
    atomic_store(&adapter->gtid_reset_unnoted, unnoted);
}

static enum error_code write_unlogged(struct adapter *adapter, struct session *session, struct error *err)
{
    struct error ignored;
    enum error_code code = adapter->sql->unlogged ? adapter->sql->unlogged(session, true, err) : ERR_OK;

    if (code == ERR_OK)
        code = sql_send_probe(adapter, session, err);
    if (code == ERR_OK)
        code = session_finish(session, STATEMENT_PROBE_WRITE, err);
    /* with this session nothing else may stay out of the log */
    if (adapter->sql->unlogged && adapter->sql->unlogged(session, false, &ignored) != ERR_OK)
        session_close(session);
    return code;
}

static enum error_code write_gtid_reset(struct adapter *adapter, struct session *session, struct error *err)
{
    struct error ignored;
    enum error_code code;

    if (!atomic_load(&adapter->gtid_reset_unnoted) || !sql_probe_may_be_written(adapter, session))
        return ERR_OK;
    atomic_store(&adapter->gtid_reset_unnoted, false);
    code = sql_begin_own_write(adapter, session, err);
    if (code == ERR_OK)
        code = sql_wait_briefly(session, true, err);
    if (code == ERR_OK)
        code = write_unlogged(adapter, session, err);
    sql_wait_briefly(session, false, &ignored);
    sql_end_own_write(adapter, session, &ignored);
    if (code == ERR_OK)
        return ERR_OK;
    atomic_store(&adapter->gtid_reset_unnoted, true);
    return error_prefix(err, "cannot yet update mha4rdb.probe, which is used to detect a reset of the GTIDs");
}

void sql_write_gtid_reset(struct adapter *adapter, struct session *session)
{
    struct error err;

    if (write_gtid_reset(adapter, session, &err) != ERR_OK)
        log_warning("%s", err.text);
}

enum error_code sql_write_notes(struct adapter *adapter, struct error *err)
{
    struct session *session;

    TRY(sql_ops_unswept(adapter, &session, err));
    return write_gtid_reset(adapter, session, err);
}

enum error_code sql_number_on(struct adapter *adapter, struct error *err)
{
    struct session *session;
    struct error ignored;
    enum error_code code;

    TRY(sql_ops_unswept(adapter, &session, err));
    TRY(sql_wait_briefly(session, true, err));
    code = adapter->sql->number_on(session, err);
    sql_wait_briefly(session, false, &ignored);
    return code;
}
