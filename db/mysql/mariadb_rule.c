/* The commit rule on a server that waits for one acknowledgement: semi-synchronous replication, wait point
 * AFTER_SYNC.
 *
 * What was tried on 10.11 (and is tried again by tests/db):
 * - acks = 1 is enabled=ON, wait_no_slave=ON, timeout=31.7 years. acks = 0 keeps enabled=ON, with
 *   wait_no_slave=OFF and a timeout of 1 ms: without replicas no commit waits at all; a replica that follows
 *   meanwhile is a semi-sync client from its start, and its IO thread need not restart when the rule is
 *   raised. With enabled=OFF instead, whether such a replica counts later depends on the server's version.
 * - A change of the timeout does not reach commits that wait already: each has computed its end. Switching
 *   semi-sync off wakes them all, but one that wakes only after it is on again goes on waiting, for its old
 *   time. So: off; seen that none waits any more; new settings; on. In that state nobody starts to wait, so
 *   "none waits" stays true.
 * - Switching on sets the state ON at once, with no need for a write to be acknowledged first: from that
 *   moment every commit waits. For raising that is what counts; a status that had fallen OFF by a timeout of
 *   acks = 0 is thereby on again.
 * - A commit that was logged before that moment, and comes to its wait after it, does not wait, and is counted as
 *   not acknowledged. The raise is done only when those have passed, or they would look like a breach.
 * - The same sequence where acks = 1 is in force already would release commits that wait: then nothing may be
 *   touched.
 * - Switching off waits, deaf to KILL, for the acknowledgement receiver to end, and wakes it through a pipe whose
 *   descriptor is a global variable. A receiver clears that variable after it has reported its end, so a late one
 *   clears its successor's, and no statement shows when it is gone. The successor then wakes only for a replica's
 *   socket, on which nothing comes once semi-sync is off: the next switching off hangs until one is shut down. */
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "db/mysql/mariadb.h"

#define RELEASE_US 1000000

struct rule {
    bool enabled, wait_no_replica, after_sync, status_on, closed;
    uint64_t timeout_ms;
};

static enum error_code ask_rule(struct session *session, struct rule *rule, struct error *err)
{
    struct semi_sync_status status;
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = sql_semi_sync_status(&mariadb_status_names, session, &status, err);

    memset(rule, 0, sizeof *rule);
    if (code == ERR_OK)
        code = session_ask_row(session, STATEMENT_RULE_ASK, "its semi-sync settings", &result, &row, err);
    if (code != ERR_OK)
        return code;
    rule->enabled = row[0] && strcmp(row[0], "1") == 0;
    rule->timeout_ms = row[1] ? strtoull(row[1], NULL, 10) : 0;
    rule->wait_no_replica = row[2] && strcmp(row[2], "1") == 0;
    rule->after_sync = row[3] && strcmp(row[3], "AFTER_SYNC") == 0;
    rule->closed = sql_truth(row[4]);
    rule->status_on = status.source_on;
    mysql_free_result(result);
    return code;
}

static bool in_force(const struct rule *rule, unsigned acks)
{
    bool waits = rule->enabled && rule->timeout_ms >= RULE_TIMEOUT_MS_MIN;

    if (acks == 0)
        return rule->enabled && !waits && !rule->wait_no_replica && rule->after_sync;
    return waits && rule->wait_no_replica && rule->after_sync && rule->status_on;
}

/* True even if they wait only with replicas, or with a timeout. With k = 0 wait_no_slave is OFF. */
static bool commits_wait(const struct rule *rule)
{
    return rule->enabled &&
           (rule->timeout_ms >= RULE_TIMEOUT_MS_MIN || (rule->wait_no_replica && rule->status_on));
}

bool mariadb_commits_wait(struct session *session)
{
    struct rule rule;
    struct error ignored;

    return ask_rule(session, &rule, &ignored) != ERR_OK || commits_wait(&rule);
}

/* Off, and nobody waits any more. */
static enum error_code release_waiting_commits(struct session *session, struct error *err)
{
    uint64_t until_us = clock_now_us() + RELEASE_US;
    struct semi_sync_status status;

    TRY(session_run(session, STATEMENT_SEMI_SYNC_OFF, NO_ARGUMENTS, err));
    for (;;) {
        TRY(sql_semi_sync_status(&mariadb_status_names, session, &status, err));
        if (status.waiting == 0)
            break;
        if (clock_now_us() >= until_us)
            return error_set(err, ERR_TIMEOUT, "%u commits still wait though semi-sync is off",
                             status.waiting);
        sql_pause_us(200);
    }
    return ERR_OK;
}

/* Commits pass in the order of the log, so the first one that waits or is acknowledged shows it. A long statement
 * on an otherwise idle server leaves it unknown, which is no reason to fail. */
static enum error_code await_earlier_commits(struct session *session, struct error *err)
{
    uint64_t until_us = clock_now_us() + RELEASE_US, pause_us = 500, committing;
    struct semi_sync_status first, now;

    TRY(sql_semi_sync_status(&mariadb_status_names, session, &first, err));
    for (now = first; !now.waiting && now.acknowledged == first.acknowledged && clock_now_us() < until_us;) {
        TRY(session_ask_number(session, STATEMENT_MAY_BE_COMMITTING, NO_ARGUMENTS, &committing, err));
        if (!committing)
            break;
        sql_pause_longer(&pause_us);
        TRY(sql_semi_sync_status(&mariadb_status_names, session, &now, err));
    }
    return ERR_OK;
}

/* Commits wait, but a manual setting exempts them without replicas, shows them early, or times out. Releases
 * none. */
static enum error_code repair_rule(struct session *session, struct rule *rule, struct error *err)
{
    if (!rule->after_sync)
        TRY(session_run(session, STATEMENT_RULE_WAIT_POINT, NO_ARGUMENTS, err));
    if (rule->timeout_ms < RULE_TIMEOUT_MS_MIN)
        TRY(session_run(session, STATEMENT_RULE_TIMEOUT, ARGUMENTS(RULE_TIMEOUT_MS), err));
    if (!rule->wait_no_replica)
        TRY(session_run(session, STATEMENT_RULE_WAIT_NO_REPLICA, ARGUMENTS("1"), err));
    return ask_rule(session, rule, err);
}

enum error_code mariadb_senders_stuck(struct session *session, bool *out, struct error *err)
{
    uint64_t stuck = 0;
    enum error_code code = session_ask_number(session, STATEMENT_SENDERS_STUCK, NO_ARGUMENTS, &stuck, err);

    *out = stuck != 0;
    return code;
}

enum error_code mariadb_wake_ack_receiver(struct session *session, struct error *err)
{
    return sql_kill_listed(session, STATEMENT_SENDERS_IN_THE_WAY, NO_ARGUMENTS,
                           "switching semi-sync off hangs in the server", err);
}

enum error_code mariadb_end_replaced_senders(const struct adapter *adapter, struct session *session,
                                             struct error *err)
{
    char prefix[DB_TEXT_BYTES];

    db_replication_prefix(adapter->settings, prefix, sizeof prefix);
    return sql_kill_listed(session, STATEMENT_SENDERS_REPLACED, ARGUMENTS(prefix),
                           "a replica's new connection waits for its old one", err);
}

enum error_code mariadb_rule(struct session *session, unsigned acks, struct error *err)
{
    struct rule rule;
    bool stuck = false;

    if (acks > 1)
        return error_set(err, ERR_INVALID, "MariaDB waits for one acknowledgement at most; %u were requested",
                         acks);
    TRY(ask_rule(session, &rule, err));
    if (acks == 0)
        TRY(mariadb_senders_stuck(session, &stuck, err));
    if (acks == 1 && commits_wait(&rule) && !in_force(&rule, acks))
        TRY(repair_rule(session, &rule, err));
    if (in_force(&rule, acks) && !stuck)
        return ERR_OK;
    TRY(release_waiting_commits(session, err));
    if (!rule.after_sync)
        TRY(session_run(session, STATEMENT_RULE_WAIT_POINT, NO_ARGUMENTS, err));
    TRY(session_run(session, STATEMENT_RULE_TIMEOUT, ARGUMENTS(acks ? RULE_TIMEOUT_MS : RULE_NO_TIMEOUT_MS),
                    err));
    TRY(session_run(session, STATEMENT_RULE_WAIT_NO_REPLICA, ARGUMENTS(acks ? "1" : "0"), err));
    TRY(session_run(session, STATEMENT_SEMI_SYNC_ON, NO_ARGUMENTS, err));
    TRY(ask_rule(session, &rule, err));
    /* Under acks = 0 the status may fall by itself. */
    if (!in_force(&rule, acks))
        return error_set(err, ERR_REFUSED,
                         "the server did not accept the commit rule: enabled %d, timeout %llu ms, "
                         "wait_no_slave %d, status %d",
                         rule.enabled, (unsigned long long)rule.timeout_ms, rule.wait_no_replica,
                         rule.status_on);
    return acks && !rule.closed ? await_earlier_commits(session, err) : ERR_OK;
}
