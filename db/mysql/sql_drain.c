/* Applying what was received. */
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/mysql/sql.h"

#define DRAIN_SLICE_S "0.05"
/* An applier that is not done after that is asked whether a client holds it up. */
#define HELD_US 500000
#define END_CLIENTS_US 1000000

/* The receiver must stand still. It may have stopped within a transaction: then the places never meet. */
bool sql_applied_to_the_end(struct adapter *adapter, const struct replica_status *status)
{
    return atomic_load(&adapter->numbers_since_us) && !status->receiver_runs && status->applying &&
           strstr(status->applier_state, "has read all relay log") && status->applied_log_position &&
           status->applied_log_position == status->log_position &&
           strcmp(status->applied_log_file, status->log_file) == 0;
}

/* All that it received is applied. */
enum error_code sql_is_drained(struct adapter *adapter, struct session *session,
                               const struct replica_status *status, bool *out, struct error *err)
{
    struct position executed, received;
    enum error_code code = adapter->sql->executed(session, &executed, err);

    *out = false;
    if (code != ERR_OK)
        return code;
    if (!position_parse(status->received, &received))
        return error_set(err, ERR_REFUSED, "the received position is not valid: %.200s", status->received);
    *out = position_contains(&executed, &received) || sql_applied_to_the_end(adapter, status);
    return ERR_OK;
}

/* In slices, so that a newer request is not kept waiting. */
enum error_code sql_drain_until(struct adapter *adapter, struct session *session, struct adapter_call *call,
                                uint64_t deadline_us, struct error *err)
{
    for (;;) {
        struct replica_status status;
        bool drained = false;
        char waited[32];

        TRY(sql_replica_status(session, &status, err));
        TRY(sql_is_drained(adapter, session, &status, &drained, err));
        if (drained || !status.configured)
            return ERR_OK;
        TRY(sql_stopped(call, err));
        if (!status.applying)
            return error_set(err, ERR_REFUSED, "received transactions cannot be applied, as the applier %s%s",
                             status.applier_errno ? "stopped with " : "is stopped",
                             status.applier_errno ? status.applier_error : "");
        if (clock_now_us() >= deadline_us)
            return error_set(err, ERR_TIMEOUT, "received transactions are not applied yet (received %.200s)",
                             status.received);
        TRY(session_ask_text(session, STATEMENT_WAIT_APPLIED, ARGUMENTS(status.received, DRAIN_SLICE_S),
                             waited, sizeof waited, err));
    }
}

/* Clients of a replica read, and can hold the applier up for hours by it: a backup (FLUSH TABLES WITH READ
 * LOCK), a dump (LOCK TABLES), an open SELECT ... FOR SHARE. Who is drained is to be the primary, and the
 * service waits for that: they are ended. */
static enum error_code free_applier(struct adapter *adapter, struct session *session, struct error *err)
{
    uint64_t held;
    enum error_code code;

    TRY(session_ask_number(session, STATEMENT_APPLIER_HELD, NO_ARGUMENTS, &held, err));
    if (held == 0)
        return ERR_OK;
    log_warning("the applier is waiting for a client's lock: killing all client sessions");
    code = sql_end_sessions(adapter, session, VICTIMS_CLIENTS, clock_now_us() + END_CLIENTS_US, NULL, err);
    return code == ERR_TIMEOUT ? ERR_OK : code;
}

enum error_code sql_end_delay(struct adapter *adapter, struct session *session, struct error *err)
{
    struct replica_status status;
    bool drained = false;

    TRY(sql_replica_status(session, &status, err));
    if (!status.configured || !status.delay_s || status.receiver_runs)
        return ERR_OK;
    TRY(sql_is_drained(adapter, session, &status, &drained, err));
    if (drained)
        return ERR_OK;
    log_notice("ending the applier's delay of %llu s: the received transactions are needed now",
               (unsigned long long)status.delay_s);
    return sql_apply_relay_log(adapter, session, err);
}

enum error_code sql_drain(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct session *session;
    enum error_code code;

    TRY(sql_ops(adapter, &session, err));
    TRY(sql_end_delay(adapter, session, err));
    for (;;) {
        uint64_t until_us = clock_now_us() + HELD_US;
        if (until_us > call->deadline_us)
            until_us = call->deadline_us;
        code = sql_drain_until(adapter, session, call, until_us, err);
        if (code != ERR_TIMEOUT || clock_now_us() >= call->deadline_us)
            return code;
        TRY(free_applier(adapter, session, err));
    }
}
