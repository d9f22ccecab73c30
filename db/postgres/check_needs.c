#include "db/postgres/check_needs.h"

#include "db/needs.h"
#include "db/postgres/check_parts.h"

enum column { KIND, NAME, WANTED, TROUBLE, REMEDY };

static const char default_collations[] =
    "SELECT 'collation', format('of %I', datname), true, format(" PG_COLLATION_CHANGED ", datcollversion, "
    "coalesce(actual, 'none')),"
    " format('REINDEX DATABASE %1$I; ALTER DATABASE %1$I REFRESH COLLATION VERSION;" PG_COLLATION_WHERE
    "', datname)"
    " FROM (SELECT datname, datcollversion, pg_database_collation_actual_version(oid) FROM pg_database"
    "  WHERE datallowconn AND datconnlimit <> -2 AND datcollversion IS NOT NULL OFFSET 0) d(datname, "
    "datcollversion, actual)"
    " WHERE datcollversion IS DISTINCT FROM actual ORDER BY 2 LIMIT 6";

static const char slots_wanted[] =
    "SELECT 'slot', slot_name, true, '', '' FROM pg_replication_slots"
    " WHERE failover AND NOT temporary AND invalidation_reason IS NULL ORDER BY 2";

/* A copy stays `synced` for ever, also when nothing keeps it up to date. The worker ends at its first error. */
static const char slots_synchronised[] =
    "WITH sync AS (SELECT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'slotsync worker') AS "
    "runs,"
    "  coalesce((SELECT string_agg(format('ALTER SYSTEM SET %s = %s; ', name, wanted), '') ||"
    "    'SELECT pg_reload_conf();' || CASE WHEN bool_or(name = 'wal_level') THEN '   (and a restart)' ELSE "
    "'' END"
    "   FROM (VALUES ('sync_replication_slots', 'on'), ('hot_standby_feedback', 'on'), ('wal_level', "
    "'logical'))"
    "    w(name, wanted) WHERE current_setting(name) <> wanted),"
    "   'let its consumer read on   (a copy lasts only once the slot has caught up with this standby; if "
    "that "
    "does not help, see this server''s log)') AS remedy)"
    " (SELECT 'slot', slot_name, false,"
    "  CASE WHEN NOT synced THEN 'this standby has a slot of its own by that name, which keeps it from "
    "copying any'"
    "   WHEN invalidation_reason IS NOT NULL THEN 'its copy on this standby is invalid: ' || "
    "invalidation_reason"
    "   WHEN NOT runs THEN 'its copy on this standby is no longer kept up to date'"
    "   WHEN temporary THEN 'its copy on this standby is not complete, and would not survive a promotion' "
    "END,"
    "  CASE WHEN synced THEN remedy ELSE format('SELECT pg_drop_replication_slot(%L);', slot_name) END"
    "  FROM pg_replication_slots, sync ORDER BY 2)"
    " UNION ALL SELECT 'slot', '', false, 'this standby has no copy of it, so its consumer would miss "
    "changes "
    "after a change of the primary', remedy FROM sync";

/* $1: any of them may be in use, for all that is known. */
static const char extensions[] =
    "SELECT 'extension', name, $1::boolean, '', '' FROM pg_available_extensions()"
    " UNION ALL SELECT 'extension', '', false, 'it is installed on the primary''s host but not here, and a "
    "database that the agent may not enter could be using it', 'install its package here   (or see "
    "databases-not-seen in mhactl check)'";

static enum error_code list_rows(struct pg_check *check, const char *statement, const char *const *parameters)
{
    PGresult *rows;

    TRY(pg_query(check->session, statement, parameters, &rows, check->err));
    for (int i = 0; i < PQntuples(rows); i++)
        needs_add(check->request->needs,
                  NEED(PQgetvalue(rows, i, KIND), .name = PQgetvalue(rows, i, NAME),
                       .wanted = PQgetvalue(rows, i, WANTED)[0] == 't',
                       .trouble = PQgetvalue(rows, i, TROUBLE), .remedy = PQgetvalue(rows, i, REMEDY)));
    PQclear(rows);
    return ERR_OK;
}

enum error_code pg_list_needs(struct pg_check *check)
{
    bool unseen;

    if (!check->request->needs)
        return ERR_OK;
    if (check->guarded)
        needs_add(check->request->needs, NEED(NEED_GUARD, .name = NEED_GUARD_NAME));
    TRY(list_rows(check, default_collations, NULL));
    /* Without pg_monitor the worker is not seen. */
    if (check->version >= PG_FAILOVER_SLOTS_VERSION && !check->lacks_privilege)
        TRY(list_rows(check, check->standby ? slots_synchronised : slots_wanted, NULL));
    TRY(pg_list_databases(check, &unseen));
    if (unseen || check->standby)
        TRY(list_rows(check, extensions, PG_PARAMETERS(check->standby ? "false" : "true")));
    return ERR_OK;
}
