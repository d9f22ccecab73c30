#include "db/postgres/connections.h"

/* No late statements: one that an earlier worker, or an operation that was given up, has sent may still run.
 */
#define END_EARLIER_OPERATIONS                                                                        \
    "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = session_user AND " \
    "application_name = current_setting('application_name') AND pid <> pg_backend_pid()"

void pg_conns_end(struct pg_session conns[CONN_COUNT])
{
    for (unsigned i = 0; i < CONN_COUNT; i++)
        pg_session_end(&conns[i]);
}

void pg_conns_interrupt(struct pg_session conns[CONN_COUNT], enum adapter_connection conn)
{
    pg_session_interrupt(&conns[conn]);
    if (conn == CONN_OPS) {
        pg_session_interrupt(&conns[CONN_SWEEP]);
        pg_session_interrupt(&conns[CONN_HEARTBEAT_WRITE]);
    }
}

void pg_conns_renew(struct pg_session conns[CONN_COUNT])
{
    for (unsigned i = 0; i < CONN_COUNT; i++)
        atomic_store(&conns[i].stale, true);
}

enum error_code pg_check_stop(struct adapter_call *call, struct error *err)
{
    return atomic_load(&call->stop) == STOP_NONE ? ERR_OK : error_set(err, ERR_BUSY, "cancelled");
}

enum error_code pg_conns_begin(struct pg_session conns[CONN_COUNT], struct adapter_call *call,
                               struct error *err)
{
    static const enum adapter_connection used[] = {CONN_OPS, CONN_SWEEP, CONN_HEARTBEAT_WRITE};

    for (unsigned i = 0; i < sizeof used / sizeof used[0]; i++) {
        pg_session_resume(&conns[used[i]]);
        conns[used[i]].deadline_us = call->deadline_us;
    }
    return pg_check_stop(call, err);
}

enum error_code pg_end_earlier(struct pg_session *ops, uint64_t *swept, uint64_t poll_us, struct error *err)
{
    enum error_code code;
    int64_t left = 0;

    if (*swept == ops->connections)
        return ERR_OK;
    while ((code = pg_number(ops, END_EARLIER_OPERATIONS, NULL, &left, err)) == ERR_OK && left > 0 &&
           (code = pg_pause(ops, poll_us, err)) == ERR_OK)
        ;
    if (code == ERR_OK)
        *swept = ops->connections;
    return code;
}
