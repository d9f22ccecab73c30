#include "db/mysql/census.h"
#include "rebuild/mysql/rebuild.h"

/* What both servers do alike. */
#define COMMON_MEMBERS                                                                               \
    .open = query_open, .free = query_free, .connect_own = query_connect_own,                        \
    .connect_other = query_connect_other, .is_connected = query_is_connected, .close = query_close,  \
    .position = query_position, .received = replica_received, .own_part = compare_own_part,          \
    .quiet = replica_quiet, .check_donor = compare_donor, .check_foreign = compare_foreign,          \
    .check_unlogged = compare_databases, .find_errant = save_log_find, .write_errant = binlog_write, \
    .explain_errant = binlog_explain, .check_restored = from_backup_check,                           \
    .start_restored = from_backup_start

const struct rebuild_kind rebuild_mariadb = {
    .name = "mariadb",
    .positions = POSITION_GTID_LIST,
    .give_up_received = "RESET SLAVE ALL",
    COMMON_MEMBERS,
    .check_errant = compare_branch,
    .copy = copy_mariadb,
    .stream_begin = copy_mariadb_begin,
    .stream_see = census_see,
    .stream_check = copy_mariadb_check,
    .stream_free = copy_mariadb_free,
};

const struct rebuild_kind rebuild_mysql = {
    .name = "mysql",
    .positions = POSITION_GTID_SET,
    .give_up_received = "RESET REPLICA ALL",
    COMMON_MEMBERS,
    .copy = copy_mysql,
};
