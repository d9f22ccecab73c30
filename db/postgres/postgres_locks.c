/* A lock on a system catalogue: LOCK TABLE, VACUUM FULL and REINDEX take one, and every standby replays it.
 *
 * No new session can start meanwhile. One that is connected goes on for as long as its caches have what it
 * needs, so the probe alone would show nothing. A failover does not help, since the standbys have the same
 * lock: the server counts as up, and the lock is reported. */
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "db/postgres/postgres.h"

/* pg_lock_status() stops all locking in the server for a moment. */
#define ASK_AGAIN_US 1000000

/* By functions and numbers only: a view or a relation's name would need pg_class. */
static const char holder[] =
    "SELECT concat('no new session can start, as the system catalogue with the OID ', relation, "
    "' is locked', CASE WHEN pg_is_in_recovery() THEN ' by a transaction of the primary''s' "
    "ELSE '; wait for the transaction of process ' || pid || ', or run on its host: kill ' || pid END) "
    "FROM pg_lock_status() WHERE granted AND mode = 'AccessExclusiveLock' AND locktype = 'relation' "
    "AND relation::bigint < 16384 LIMIT 1";

enum error_code pg_explain_lock(const struct pg_session *session, enum error_code code, struct error *err)
{
    if (!pg_met_lock(session, code))
        return code;
    error_prefix(err, "a system catalogue is locked, as by LOCK TABLE, VACUUM FULL or REINDEX");
    return err->code = ERR_BUSY;
}

void pg_report_lock(struct adapter *adapter, struct probe_result *probed)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    char *text = adapter->lock_text;
    struct error err;

    if (!atomic_load(&adapter->login_hangs)) {
        text[0] = '\0';
    } else if (clock_now_us() >= adapter->lock_asked_us + ASK_AGAIN_US) {
        enum error_code code = pg_value(session, holder, NULL, text, PROBE_TEXT_BYTES, &err);

        adapter->lock_asked_us = clock_now_us();
        if (pg_explain_lock(session, code, &err) == ERR_BUSY)
            snprintf(text, PROBE_TEXT_BYTES, "%s", err.text);
    }
    if (text[0] &&
        (!probed->trouble_kind || probed->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING)) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD;
        memcpy(probed->trouble, text, sizeof probed->trouble);
    }
}
