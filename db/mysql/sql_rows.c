#include "db/mysql/sql_rows.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "db/mysql/sql.h"

#define LARGE_BYTES (5 * PROBE_LARGE_ROWS) /* the least that so many rows take in MariaDB's log */
#define GROWING_ROWS (PROBE_LARGE_ROWS / 2)
#define ORDINARY_ROWS 5       /* of a commit */
#define LEAST_PAUSE_US 150000 /* so that InnoDB makes a new list */
#define PAUSE_PER_ANSWER 20   /* times as long as the last answer took */

static void report_open_rows(const struct sql_open_rows *open, struct probe_result *probed)
{
    probed->counts_rows = true;
    probed->open_rows = open->rows >= PROBE_LARGE_ROWS ? open->rows : 0;
    snprintf(probed->open_rows_trouble, sizeof probed->open_rows_trouble, "%s", open->refusal);
}

/* MariaDB's pattern also matches the counters of internal temporary tables. */
static void add_rows(void *context, MYSQL_ROW row)
{
    uint64_t *sum = context;

    if (row[0] && row[1] && !strstr(row[0], "_tmp_"))
        *sum += strtoull(row[1], NULL, 10);
}

enum error_code sql_probe_rows(struct adapter *adapter, bool write, const struct semi_sync_status *status,
                               const struct replica_status *replica, struct probe_result *probed,
                               struct error *err)
{
    bool is_source = status->clients > 0;
    bool is_behind = replica->applying && sql_received_log(replica) >= replica->applied_log + LARGE_BYTES;

    if (!is_source)
        adapter->open_rows.rows = 0;
    report_open_rows(&adapter->open_rows, probed);
    probed->rows_changed = status->rows_changed;
    if (adapter->sql->status->rows || !(is_behind || (is_source && write)))
        return ERR_OK;
    return session_ask_rows(&adapter->sessions[CONN_PROBE], STATEMENT_ROWS_CHANGED, NO_ARGUMENTS, add_rows,
                            &probed->rows_changed, err);
}

/* Nobody can take a lock while InnoDB lists its transactions, which takes longer the more locks there are. So it is
 * asked only while one is large, or after far more rows were changed than ordinary commits account for, and less
 * often when it is slow. The query is sent by itself, since a round would repeat it.
 * A refusal, as on a full disk, does not fail the probe: it is reported until the query works again. */
enum error_code sql_probe_open_rows(struct adapter *adapter, struct probe_result *probed, struct error *err)
{
    struct sql_open_rows *open = &adapter->open_rows;
    struct session *session = &adapter->sessions[CONN_PROBE];
    int64_t surplus = (int64_t)probed->rows_changed - ORDINARY_ROWS * (int64_t)probed->acknowledged;
    uint64_t began_us = clock_now_us(), pause_us;
    enum error_code code;

    if (!probed->acknowledging_clients || began_us < open->again_us)
        return ERR_OK;
    if (surplus < open->least_surplus)
        open->least_surplus = surplus;
    if (!open->refusal[0] && open->rows < GROWING_ROWS && surplus - open->least_surplus < GROWING_ROWS)
        return ERR_OK;
    open->least_surplus = surplus;
    code = session_send(session, STATEMENT_OPEN_ROWS, NO_ARGUMENTS, err);
    if (code == ERR_OK)
        code = session_finish_number(session, STATEMENT_OPEN_ROWS, &open->rows, err);
    pause_us = PAUSE_PER_ANSWER * (clock_now_us() - began_us);
    open->again_us = began_us + (pause_us > LEAST_PAUSE_US ? pause_us : LEAST_PAUSE_US);
    if (code == ERR_IO)
        return code;
    snprintf(open->refusal, sizeof open->refusal, "%s", code == ERR_OK ? "" : err->text);
    report_open_rows(open, probed);
    return ERR_OK;
}
