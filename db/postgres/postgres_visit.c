/* A client's new connection to any server, by the replicas' account. It is no replication connection, so
 * max_connections applies. */
#include <string.h>

#include "common/base/clock.h"
#include "db/postgres/postgres.h"

#define ASK_IDENTITY "SELECT 'started ' || (pg_postmaster_start_time() AT TIME ZONE 'UTC')"

/* Class 28 is the login, class 42 a privilege, and class 3D the database, which applications need not use. */
static bool concerns_our_account(const struct pg_session *session)
{
    return !session->state[0] || strncmp(session->state, "28", 2) == 0 ||
           strncmp(session->state, "42", 2) == 0 || strncmp(session->state, "3D", 2) == 0;
}

enum error_code pg_visit(struct adapter *adapter, const char *host, unsigned port, char *identity,
                         size_t size, struct error *err)
{
    struct pg_session session;
    enum error_code code;

    if (!pg_session_init(&session, adapter->settings, "mha4rdb visit"))
        return error_set(err, ERR_NO_MEMORY, "no descriptor for a connection");
    session.deadline_us = clock_now_us() + VISIT_TIMEOUT_S * 1000000u;
    code = pg_connect_other(&session, host, port, false, err);
    session.deadline_us = clock_now_us() + VISIT_TIMEOUT_S * 1000000u;
    if (code == ERR_OK)
        code = pg_value(&session, ASK_IDENTITY, NULL, identity, size, err);
    if (session.not_ready || (code == ERR_REFUSED && !concerns_our_account(&session)))
        code = err->code = ERR_BUSY;
    else if (code == ERR_IO && pg_is_unverified(&session, err))
        code = err->code = ERR_REFUSED;
    pg_session_end(&session);
    return code;
}
