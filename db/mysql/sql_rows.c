#include "db/mysql/sql_rows.h"

#include <stdlib.h>
#include <string.h>

#include "db/mysql/sql.h"

#define LARGE_BYTES (5 * PROBE_LARGE_ROWS) /* the least that so many rows take in MariaDB's log */
#define GROWING_ROWS (PROBE_LARGE_ROWS / 2)
#define ORDINARY_ROWS 20 /* of a commit */

/* MariaDB's pattern also matches the counters of internal temporary tables. */
static void add_rows(void *context, MYSQL_ROW row)
{
    uint64_t *sum = context;

    if (row[0] && row[1] && !strstr(row[0], "_tmp_"))
        *sum += strtoull(row[1], NULL, 10);
}

/* InnoDB stops all locking for a moment to list its transactions. So it is asked only while one is large, or when far
 * more rows have been changed than the commits account for. `surplus` is a counter of those. */
static enum error_code follow_open_rows(struct sql_open_rows *open, struct session *session, int64_t surplus,
                                        struct error *err)
{
    enum error_code code;

    if (surplus < open->least_surplus)
        open->least_surplus = surplus;
    if (open->rows < GROWING_ROWS && surplus - open->least_surplus < GROWING_ROWS)
        return ERR_OK;
    *open = (struct sql_open_rows){.least_surplus = surplus};
    code = session_ask_number(session, STATEMENT_OPEN_ROWS, NO_ARGUMENTS, &open->rows, err);
    return code == ERR_IO ? code
                          : ERR_OK; /* a refusal, as on a full disk, must not hide the rest of the probe */
}

enum error_code sql_probe_rows(struct adapter *adapter, bool write, const struct semi_sync_status *status,
                               const struct replica_status *replica, struct probe_result *probed,
                               struct error *err)
{
    struct sql_open_rows *open = &adapter->open_rows;
    struct session *session = &adapter->sessions[CONN_PROBE];
    bool is_source = status->clients > 0;
    bool is_behind = replica->applying && sql_received_log(replica) >= replica->applied_log + LARGE_BYTES;
    enum error_code code = ERR_OK;

    probed->rows_changed = status->rows_changed;
    if (!adapter->sql->status->rows && (is_behind || (is_source && write)))
        code = session_ask_rows(session, STATEMENT_ROWS_CHANGED, NO_ARGUMENTS, add_rows,
                                &probed->rows_changed, err);
    if (code == ERR_OK && is_source && write)
        code = follow_open_rows(open, session,
                                (int64_t)probed->rows_changed - ORDINARY_ROWS * (int64_t)status->acknowledged,
                                err);
    probed->open_rows = is_source && open->rows >= PROBE_LARGE_ROWS ? open->rows : 0;
    return code;
}
