/* sql_brake.h - delays commits, by the two variables with which a server gathers them into groups: how long a
 * group waits, and for how many commits. The wait comes before the log is synced and sent, and leaves the commit
 * rule as it is. No restart keeps the values.
 *
 * The operator's own values are written into a note beside the lock file before they are replaced, for whichever
 * worker releases the brake. While there is a note, a value that ends in 37 is ours, and any other has been set by
 * the operator since. */
#ifndef MHA_DB_MYSQL_SQL_BRAKE_H
#define MHA_DB_MYSQL_SQL_BRAKE_H

#include "db/adapter.h"

enum { BRAKE_DELAY, BRAKE_COUNT, BRAKE_VARIABLES };

struct sql_brake {
    bool noted; /* the note exists, and has `own` */
    atomic_bool
        used; /* `own` is known; it stays so after a release, for a reader that saw our values before */
    atomic_uint_fast64_t own[BRAKE_VARIABLES];
};

/* adapter_kind.brake */
enum error_code sql_brake(struct adapter *adapter, unsigned delay_us, struct error *err);
/* From any thread. `value` as just read of the variable `name`, or, if it is the brake's, the operator's own in
 * `buffer`. */
const char *sql_brake_own_value(struct adapter *adapter, const char *name, const char *value, char *buffer,
                                size_t size);

#endif
