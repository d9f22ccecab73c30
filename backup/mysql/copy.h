/* copy.h - `copy` and `restore` of kind.h for MariaDB and MySQL. A copy is one stream: an xbstream, or a tar
 * archive of a clone. */
#ifndef MHA_BACKUP_MYSQL_COPY_H
#define MHA_BACKUP_MYSQL_COPY_H

#include "backup/kind.h"

#define COPY_STREAM "base"
#define COPY_READ_S 120u
/* A condition on information_schema.TABLES. */
#define COPY_OF_USERS "TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"
#define COPY_STATE_FILE "mysql-bin.state" /* in a restored directory; for the sample's log_bin */

struct donor_request;
struct query;
struct scratch;

enum error_code copy_by_mariadb_backup(const struct backup_settings *settings, struct repository *repository,
                                       struct line_name line, struct manifest *manifest, struct error *err);
enum error_code copy_by_clone(const struct backup_settings *settings, struct repository *repository,
                              struct line_name line, struct manifest *manifest, struct error *err);
enum error_code copy_restore_mariadb(const struct restore_order *order, struct feed *feed,
                                     struct text *advice, struct error *err);
enum error_code copy_restore_mysql(const struct restore_order *order, struct feed *feed, struct text *advice,
                                   struct error *err);
/* The end of a restore, once the server has the data: begins the new history, and stops the server. */
enum error_code copy_finish_restore(struct scratch *scratch, struct text *advice, struct error *err);

/* Stores mariadb-backup's stream of about `bytes`, and names what it lacks. `request` gets its report. */
enum error_code copy_stream_mariadb(const struct backup_settings *settings, struct repository *repository,
                                    struct line_name line, struct manifest *manifest, uint64_t bytes,
                                    struct donor_request *request, struct error *err);
/* Refuses encrypted data, and fills server_version and detail. *bytes: the size of InnoDB's files. */
enum error_code copy_describe(struct query *own, struct manifest *manifest, uint64_t *bytes,
                              struct error *err);
/* Connects `own`, does that, and fills mark, and `from` with the server's position. The caller closes `own`. */
enum error_code copy_begin(const struct backup_settings *settings, struct query *own,
                           struct manifest *manifest, uint64_t *bytes, struct error *err);
/* Connects again, since a change of role ends sessions, and fills `to` with the server's position. ERR_REFUSED:
 * the server no longer has the history that was copied. */
enum error_code copy_end(const struct backup_settings *settings, struct query *own, struct manifest *manifest,
                         struct error *err);

#endif
