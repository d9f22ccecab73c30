/* clone.h - what rebuilds and backups do before MySQL's CLONE. ERR_REFUSED comes with a remedy. */
#ifndef MHA_DB_MYSQL_CLONE_H
#define MHA_DB_MYSQL_CLONE_H

#include "db/mysql/query.h"

#define CLONE_LOCAL_NAME "mha4rdb-clone" /* a backup's folder in clone_dir; mysql-donate knows it too */

enum error_code clone_check_plugin(struct query *sql, struct error *err);
/* `user` is the session's. Also refuses tables whose rows CLONE would silently leave out. */
enum error_code clone_check_donor(struct query *donor, const char *user, struct error *err);
/* Also refuses names at which CLONE would fail after it has begun to drop tables. */
enum error_code clone_check_recipient(struct query *own, const char *user, struct error *err);
/* Ends a backup's clone, because a server makes only one at a time. An account may end its own statements, so
 * `donor` is a session of query_connect_other. */
enum error_code clone_end_local(struct query *donor, struct error *err);

#endif
