/* kept.h - the part of local_kind (backup/restore/local.h) that keeps old data, for MariaDB, MySQL and Galera. */
#ifndef MHA_BACKUP_MYSQL_KEPT_H
#define MHA_BACKUP_MYSQL_KEPT_H

#include "backup/restore/local.h"

enum local_keep mysqld_keep(const char *datadir, const char *relative, const struct stat *facts);
enum error_code mysqld_prove(const struct restore_order *order, struct error *err);
enum error_code mysqld_revive(const struct restore_order *order, bool proved, struct text *advice,
                              struct error *err);

#define MYSQLD_KEEPS                                                                       \
    .unkept = "MEMORY tables lose their rows", .keep = mysqld_keep, .prove = mysqld_prove, \
    .revive = mysqld_revive

#endif
