#include "backup/mysql/copy.h"
#include "backup/restore/local.h"

const struct backup_kind backup_mariadb = {
    .name = "mariadb",
    .server_user = "mysql",
    .server_mb = 150,
    .races_redo = true,
    .log = &log_mariadb,
    .local = &local_mariadb,
    .copy = copy_by_mariadb_backup,
    .restore = copy_restore_mariadb,
};

const struct backup_kind backup_mysql = {
    .name = "mysql",
    .server_user = "mysql",
    .server_mb = 450,
    .log = &log_mysql,
    .local = &local_mysql,
    .copy = copy_by_clone,
    .restore = copy_restore_mysql,
};
