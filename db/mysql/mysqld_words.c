/* How MySQL names its status variables, and what statements for a person to paste say. */
#include "db/mysql/mysqld.h"

const struct sql_status_names mysqld_status_names = {
    .source_on = "Rpl_semi_sync_source_status",
    .replica_on = "Rpl_semi_sync_replica_status",
    .waiting = "Rpl_semi_sync_source_wait_sessions",
    .clients = "Rpl_semi_sync_source_clients",
    .acknowledged = "Rpl_semi_sync_source_yes_tx",
    .redo_log = "Innodb_redo_log_enabled",
    .resets = "Com_reset",
    .rows = "Innodb_rows_",
};

const struct sql_words mysqld_words = {
    .start_applier = "START REPLICA SQL_THREAD",
    .stop_other = "REPLICA FOR CHANNEL ",
    .reset_other = {"REPLICA ALL FOR CHANNEL ", ""},
    .end_delay = "STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0; START REPLICA "
                 "SQL_THREAD;",
};
