/* kept.h - the part of local_kind (backup/restore/local.h) that keeps old data, for PostgreSQL. */
#ifndef MHA_BACKUP_POSTGRES_KEPT_H
#define MHA_BACKUP_POSTGRES_KEPT_H

#include "backup/restore/local.h"

#define PG_CONTROL_FILE "global/pg_control"

enum local_keep pg_keep(const char *datadir, const char *relative, const struct stat *facts);
enum error_code pg_prove(const struct restore_order *order, struct error *err);
enum error_code pg_revive(const struct restore_order *order, bool proved, struct text *advice,
                          struct error *err);

#endif
