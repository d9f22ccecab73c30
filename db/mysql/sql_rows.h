/* sql_rows.h - the part of a probe that counts rows, for dbworker/large_transactions.h. */
#ifndef MHA_DB_MYSQL_SQL_ROWS_H
#define MHA_DB_MYSQL_SQL_ROWS_H

#include "db/adapter.h"

struct replica_status;
struct semi_sync_status;

/* Between two probes. Zeroed at first. */
struct sql_open_rows {
    int64_t least_surplus; /* since InnoDB was last asked */
    uint64_t rows;         /* its answer */
};

/* Sets probed->rows_changed and probed->open_rows. `write`: as for the probe, which sets the pace on a primary. */
enum error_code sql_probe_rows(struct adapter *adapter, bool write, const struct semi_sync_status *status,
                               const struct replica_status *replica, struct probe_result *probed,
                               struct error *err);

#endif
