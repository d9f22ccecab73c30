/* How MariaDB names its status variables, and what statements for a person to paste say. */
#include "db/mysql/mariadb.h"

const struct sql_status_names mariadb_status_names = {
    .source_on = "Rpl_semi_sync_master_status",
    .replica_on = "Rpl_semi_sync_slave_status",
    .waiting = "Rpl_semi_sync_master_wait_sessions",
    .clients = "Rpl_semi_sync_master_clients",
    .sent = "Rpl_semi_sync_slave_send_ack",
    .unacked_commits = "Rpl_semi_sync_master_no_tx",
    .guard_unacked_commits = "Rpl_semi_sync_guard_no_tx",
    .acknowledged = "Rpl_semi_sync_master_yes_tx",
};

const struct sql_words mariadb_words = {
    .start_applier = "START SLAVE SQL_THREAD",
    .stop_other = "SLAVE ",
    .reset_other = {"SLAVE ", " ALL"},
    .end_delay = "STOP SLAVE; CHANGE MASTER TO MASTER_DELAY = 0; START SLAVE;",
};
