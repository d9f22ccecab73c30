/* sql_needs.h - what a MariaDB or MySQL server lists for db/needs.h: plugins, functions, accounts and events. */
#ifndef MHA_DB_MYSQL_SQL_NEEDS_H
#define MHA_DB_MYSQL_SQL_NEEDS_H

#include "db/mysql/session.h"

/* In the regular check, a scan of all tables is followed by a rest that is so many times as long. */
#define SQL_SCAN_REST 200

/* The storage engines that have tables, between commas; the check's thread. Zeroed at first. */
struct sql_engines {
    char names[512];
    uint64_t again_us; /* the tables are not scanned before then, unless an operator asks */
};

/* On the check connection, which is connected; errors are the session's. What is locked or may not be seen is
 * left out. */
enum error_code sql_list_needs(struct adapter *adapter, const struct check_request *request,
                               struct findings *out, struct error *err);

/* ---- sql_events.c ---- */

/* A part of sql_list_needs. `current`: what the primary has logged has been applied here. */
enum error_code sql_list_events(struct adapter *adapter, const struct check_request *request, bool open,
                                bool current, struct findings *out, struct error *err);
/* adapter_kind.resume_events */
enum error_code sql_resume_events(struct adapter *adapter, const char *former_needs, struct error *err);

#endif
