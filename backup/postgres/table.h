/* table.h - table_kind (backup/restore/table_job.h) for PostgreSQL.
 *
 * On the restored server a table is moved into work schemas, with whatever it needs and the live server lacks. pg_dump
 * takes those, and one transaction loads them and moves their contents to where they were. A database is loaded under a
 * work name and then renamed; so is an empty one for a table whose database is gone. */
#ifndef MHA_BACKUP_POSTGRES_TABLE_H
#define MHA_BACKUP_POSTGRES_TABLE_H

#include "backup/restore/table_job.h"

extern const struct table_kind table_postgresql;

#endif
