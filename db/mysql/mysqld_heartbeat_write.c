/* Commits that wait though their acknowledgement can be had.
 *
 * Tried on 9.7: a replica that received transactions, and whose acknowledgement was lost with its connection,
 * acknowledges them no more once it connects again: by GTID it is sent only what comes after them. They
 * wait until a later transaction is acknowledged, with them. If all clients wait, nobody writes one. So the
 * agent does: it writes a row of its own, without waiting for the answer, once nothing has moved for
 * HEARTBEAT_WRITE_AFTER_US though as many replicas as are needed are connected.
 *
 * Such a statement waits for its acknowledgement like any other, and may be stranded in the same way: hence a
 * few sessions, which are ours for as long as their statement lasts. Somebody may have locked the table, so
 * every other one of them logs a statement that needs none (and that a backup's lock holds up instead). */

#include "common/base/clock.h"
#include "db/mysql/mysqld.h"

#define HEARTBEAT_WRITE_AFTER_US 100000
#define HEARTBEAT_WRITE_AGAIN_US 1000000

/* Closes those that have been answered; a free one, or NULL. */
static struct session *find_free_session(struct adapter *adapter)
{
    struct session *free_one = NULL;
    struct error ignored;

    for (int conn = CONN_HEARTBEAT_WRITE; conn <= CONN_HEARTBEAT_WRITE_LAST; conn++) {
        struct session *session = &adapter->sessions[conn];
        if (session_connected(session) && session_answered(session, 0)) {
            session_finish(session, STATEMENT_HEARTBEAT_WRITE, &ignored);
            session_close(session);
        }
        if (!session_connected(session))
            free_one = session;
    }
    return free_one;
}

void mysqld_heartbeat_write(struct adapter *adapter, const struct probe_result *probed,
                            const struct position *committed)
{
    struct mysqld_heartbeat_writes *heartbeat_writes = &adapter->heartbeat_writes;
    struct session *session = find_free_session(adapter);
    uint64_t now_us = clock_now_us();
    struct error ignored;
    int number;

    if (probed->read_only || probed->acks == 0 || probed->waiting_commits == 0 ||
        probed->acknowledging_clients < probed->acks ||
        position_compare(&heartbeat_writes->committed, committed) != POSITION_EQUAL) {
        heartbeat_writes->committed = *committed;
        heartbeat_writes->since_us = now_us;
        return;
    }
    if (now_us < heartbeat_writes->since_us + HEARTBEAT_WRITE_AFTER_US ||
        now_us < heartbeat_writes->heartbeat_written_us + HEARTBEAT_WRITE_AGAIN_US || !session)
        return;
    heartbeat_writes->heartbeat_written_us = now_us;
    number = (int)session->conn - CONN_HEARTBEAT_WRITE;
    if (session_connect(session, &ignored) == ERR_OK &&
        session_send(session,
                     number % 2 ? STATEMENT_HEARTBEAT_WRITE_WITHOUT_TABLE : STATEMENT_HEARTBEAT_WRITE,
                     ARGUMENTS(SPRINTF("%d", number)), &ignored) != ERR_OK)
        session_close(session);
}
