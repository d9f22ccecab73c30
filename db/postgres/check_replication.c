/* The preflight: replication that is not the cluster's own, and gets in its way. */
#include "db/postgres/check_parts.h"

/* The guard of 0.2.0 leaves these workers alone, and lacks the setting. */
static const char subscriptions[] =
    "SELECT format('the subscription %I in the database %I has synchronous_commit = %s: it confirms rows to "
    "its publisher before a standby has them, and a failover loses those', subname, datname, subsynccommit),"
    " format('ALTER SUBSCRIPTION %I SET (synchronous_commit = on);   (in the database %I)', subname, datname)"
    " FROM pg_subscription JOIN pg_database d ON d.oid = subdbid"
    " WHERE subenabled AND lower(subsynccommit) NOT IN ('on', 'true', 'yes', '1', 'remote_apply')"
    " AND current_setting('mha4rdb_guard.subscriptions', true) IS DISTINCT FROM 'on' ORDER BY 1";

enum error_code pg_check_subscriptions(struct pg_check *check)
{
    return pg_find(check, FOUND(FINDING_SUBSCRIPTION_COMMITS), subscriptions, NULL);
}

/* $1: what follows from it. */
static const char slots_full[] =
    "SELECT format('all %s replication slots are taken: %s', count(*), $1::text),"
    " format('ALTER SYSTEM SET max_replication_slots = %s;   (and a restart of the server: standbys first, "
    "the "
    "primary after mhactl switchover; or drop what pg_replication_slots shows to be unused)', count(*) + 8)"
    " FROM pg_replication_slots HAVING count(*) >= greatest(1, "
    "current_setting('max_replication_slots')::int)";

/* Each standby makes its own slot at its primary, so those of a primary's standbys are there already. */
enum error_code pg_check_slots(struct pg_check *check)
{
    return pg_find(check, FOUND(FINDING_SLOTS_FULL, .fatal = check->standby), slots_full,
                   PG_PARAMETERS(check->standby ? "as the primary it would have none for its standbys"
                                                : "no other node can join, or be rebuilt"));
}
