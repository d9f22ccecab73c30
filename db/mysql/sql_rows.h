/* sql_rows.h - the part of a probe that counts rows, for dbworker/backlog/backlog.h. */
#ifndef MHA_DB_MYSQL_SQL_ROWS_H
#define MHA_DB_MYSQL_SQL_ROWS_H

#include "db/adapter.h"

struct replica_status;
struct semi_sync_status;

/* Between two probes. Zeroed at first. */
struct sql_open_rows {
    int64_t least_surplus;          /* since InnoDB was last asked */
    uint64_t again_us;              /* it is not asked before */
    uint64_t rows;                  /* its answer */
    char refusal[ERROR_TEXT_BYTES]; /* instead of an answer; "": none */
};

/* Sets probed->rows_changed, and probed->open_rows and its trouble as they were last seen. `write`: as for the probe. */
enum error_code sql_probe_rows(struct adapter *adapter, bool write, const struct semi_sync_status *status,
                               const struct replica_status *replica, struct probe_result *probed,
                               struct error *err);
/* Updates probed->open_rows and its trouble. After the probe's write: InnoDB keeps its list of transactions for 100 ms after anybody
 * has read it, and an old list would hide a lock that holds that write up. */
enum error_code sql_probe_open_rows(struct adapter *adapter, struct probe_result *probed, struct error *err);

#endif
