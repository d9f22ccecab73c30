/* Only a primary makes a failover slot, and a former one keeps it as its own. That name then stops the copying of all
 * slots from the new primary (slotsync.c). */
#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/postgres/postgres.h"

#define SOURCE_CALL_US 2000000

static const char slots_superseded[] =
    "SELECT array_agg(slot_name), min(current_setting('primary_conninfo')) FROM pg_get_replication_slots()"
    " WHERE failover AND NOT synced AND NOT active AND pg_is_in_recovery() HAVING count(*) > 0";

static const char slots_moved[] =
    "SELECT array_agg(slot_name) FROM pg_get_replication_slots() WHERE slot_name = ANY ($1::name[])"
    " AND failover AND NOT temporary AND invalidation_reason IS NULL AND NOT pg_is_in_recovery()";

static const char drop_superseded[] =
    "SELECT string_agg(slot_name || pg_drop_replication_slot(slot_name)::text, ', ') FROM "
    "pg_get_replication_slots() WHERE slot_name = ANY ($1::name[]) AND failover AND NOT synced AND NOT active"
    " AND pg_is_in_recovery()";

/* Those of `names` that the primary has, and that can be read there; *moved is the caller's. */
static enum error_code ask_moved_slots(struct pg_session *source, const char *conninfo, const char *names,
                                       PGresult **moved, struct error *err)
{
    char host[DB_TEXT_BYTES];
    enum error_code code;
    unsigned port;

    if (!pg_source_of(conninfo, host, &port))
        return error_set(err, ERR_INVALID, "it has no source");
    source->deadline_us = clock_now_us() + SOURCE_CALL_US;
    if ((code = pg_connect_other(source, host, port, false, err)) == ERR_OK)
        code = pg_query(source, slots_moved, PG_PARAMETERS(names), moved, err);
    pg_session_close(source);
    return code;
}

enum error_code pg_drop_superseded_slots(struct adapter *adapter, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_HOUSEKEEPING];
    PGresult *own, *moved = NULL;
    enum error_code code = ERR_OK;
    char dropped[256] = "";

    if (PQserverVersion(session->connection) < PG_FAILOVER_SLOTS_VERSION)
        return ERR_OK;
    TRY(pg_query(session, slots_superseded, NULL, &own, err));
    if (PQntuples(own))
        code = ask_moved_slots(&adapter->source, PQgetvalue(own, 0, 1), PQgetvalue(own, 0, 0), &moved, err);
    if (code == ERR_OK && moved && !PQgetisnull(moved, 0, 0))
        code = pg_value(session, drop_superseded, PG_PARAMETERS(PQgetvalue(moved, 0, 0)), dropped,
                        sizeof dropped, err);
    if (dropped[0])
        log_notice("dropped this former primary's failover slots, which the new one has taken over: %s",
                   dropped);
    PQclear(own);
    PQclear(moved);
    return code;
}
