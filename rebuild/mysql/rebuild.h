/* rebuild.h - a rebuild's part for MariaDB and MySQL (rebuild/kind.h): kinds.c (the tables), query.c
 * (sessions), replica.c (the own server made quiet), compare.c (what positions do not show), save_log.c
 * (where in the binary log something lies), binlog.c (that read from it), copy_mariadb.c, copy_mysql.c. */
#ifndef MHA_REBUILD_MYSQL_REBUILD_H
#define MHA_REBUILD_MYSQL_REBUILD_H

#include "db/mysql/query.h"
#include "rebuild/receive.h"

/* replica.c */

/* MySQL: super_read_only. */
enum error_code replica_quiet(struct rebuild_run *run, struct query *own, struct error *err);
enum error_code replica_received(struct query *own, struct position *out, struct error *err);
/* MariaDB: the transaction of this server's that its source lacks though it has later ones of the same
 * writer, from its receiver's last error; an empty position otherwise. */
enum error_code replica_branched(struct query *own, struct position *out, struct error *err);
/* "RESET MASTER" or what later versions say. */
const char *replica_reset_text(const struct query *sql);
/* No source, nothing of replication left. */
enum error_code replica_forget_source(struct query *own, struct error *err);

/* compare.c */

enum error_code compare_own_part(struct receive *receive, const struct position *known, struct position *out,
                                 struct error *err);
enum error_code compare_donor(struct receive *receive, struct error *err);
enum error_code compare_branch(struct receive *receive, const struct errant *errant, struct error *err);
enum error_code compare_foreign(struct receive *receive, struct error *err);
enum error_code compare_databases(struct receive *receive, struct error *err);

/* save_log.c */

/* MariaDB: bytes first .. end-1 of one file each. MySQL: one part, `file` and all after it, to be filtered.
 */
enum error_code save_log_find(struct rebuild_run *run, struct query *own, const struct errant *errant,
                              struct save_parts *out, struct error *err);

/* binlog.c */

/* By the replication account, over TCP. */
enum error_code binlog_write(struct rebuild_run *run, const struct save_parts *parts,
                             struct save_place *place, const struct errant *errant, uint64_t *written,
                             struct error *err);
void binlog_explain(struct text *text, const struct save_parts *parts, const struct errant *errant);

/* binlog_raw.c */

#define BINLOG_RAW_FILE "transactions.binlog"
/* From rebuild.binlog_dir into that file, which replaces transactions.sql. */
enum error_code binlog_write_raw(struct rebuild_run *run, const struct save_parts *parts,
                                 const struct save_place *place, const struct errant *errant,
                                 uint64_t *written, struct error *err);

/* copy_mariadb.c */
enum error_code copy_mariadb(struct receive *receive, struct error *err);
struct census *copy_mariadb_begin(const struct db_settings *settings, uint64_t *bytes);
enum error_code copy_mariadb_check(struct census *census, const struct db_settings *settings,
                                   struct error *unchecked, struct error *err);
void copy_mariadb_free(struct census *census);

/* copy_mysql.c */
enum error_code copy_mysql(struct receive *receive, struct error *err);

/* from_backup.c */
enum error_code from_backup_check(struct receive *receive, struct query *primary, const struct position *now,
                                  struct error *err);
enum error_code from_backup_start(struct receive *receive, struct error *err);

#endif
