/* gtid.h - positions from different nodes, compared as a replica would. Pure.
 *
 * Two MariaDB servers with the same data agree on the last transaction of each domain, but not always on their
 * other items: a rebuilt one may understate them, and a FLUSH on a replica adds one (db/mysql/mariadb_own.c).
 * For MySQL all this is position_contains. A `gtid` is a position of one transaction. */
#ifndef MHA_BACKUP_MYSQL_GTID_H
#define MHA_BACKUP_MYSQL_GTID_H

#include "common/base/error.h"
#include "db/position/position.h"

struct gtid_text {
    char text[160];
};

/* For messages, cut to fit; one transaction always fits. */
struct gtid_text gtid_format(const struct position *position);
/* `a` holds the last transaction of each of b's domains. */
bool gtid_covers(const struct position *a, const struct position *b);
/* `position` holds it, or is at least as far in its domain. */
bool gtid_is_within(const struct position *position, const struct position *gtid);

enum gtid_place { GTID_PASSED, GTID_NEXT, GTID_AFTER_GAP };

/* Where it lies for a reader at `position`, in a log that held `logged` before it. */
enum gtid_place gtid_locate(const struct position *position, const struct position *logged,
                            const struct position *gtid);

/* log_kind's `rank` for MariaDB: the sum of each domain's last number. */
uint64_t gtid_rank(const struct position *position);
/* log_kind's `holds`. */
enum error_code gtid_holds_mariadb(const struct position *position, const char *id, bool *held,
                                   struct error *err);
enum error_code gtid_holds_mysql(const struct position *position, const char *id, bool *held,
                                 struct error *err);

#endif
