/* The commit rule: semi-synchronous replication, wait point AFTER_SYNC.
 *
 * Tried on 9.7 (and again by tests/db):
 * - acks = k is enabled=ON, wait_for_replica_count=k, wait_no_replica=ON, timeout=31.7 years. acks = 0 is
 *   enabled=OFF; a replica that connects meanwhile counts all the same once semi-sync is on (unlike
 *   MariaDB's).
 * - Switching on sets the state ON at once: from that moment every commit waits. Those that were on their way
 *   are told "committed" without: whoever raises the rule waits until k members hold the end of the log of
 *   after that (gtid_owned is in it).
 * - wait_for_replica_count takes effect at once, for those that wait too: lowered, they are released by what
 *   was acknowledged before.
 * - Switching off releases all that wait at once, though the statement itself takes up to a second, until the
 *   thread that receives acknowledgements has ended; meanwhile sessions write on, but nobody can connect or
 *   read a global variable (150 ms and more in each of four trials): a probe is late then. That thread sleeps
 *   a second at a time as long as a dump thread is there, or was at the beginning of that second; with none
 *   it ends at once. The timeout and wait_no_replica do not reach those that wait. So nothing is ever
 *   switched off and on again to change a rule: from one k to another only the count is set.
 * - A server that is closed, and waits for nobody in what it applies, needs no switching off: with
 *   wait_no_replica=OFF and a timeout of 1 ms a commit waits that long at most. From there wait_no_replica=ON
 *   alone switches the state on at once, with the second that it takes to switch off spared in both
 *   directions: a primary that is to follow follows at once. Not so on an open server: a commit that waits
 *   out its millisecond would switch the state off again after that. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "db/mysql/mysqld.h"

#define SUSPENDED_TIMEOUT_MS 1
#define KEPT_MAX_S 3
#define NAME_OF(number) NAME_OF_EXPANDED(number)
#define NAME_OF_EXPANDED(number) #number

static enum error_code ask_rule(struct session *session, struct mysqld_rule *rule, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code =
        session_ask_row(session, STATEMENT_RULE_ASK, "its semi-sync settings", &result, &row, err);

    memset(rule, 0, sizeof *rule);
    if (code != ERR_OK)
        return code;
    rule->enabled = sql_truth(row[0]);
    rule->timeout_ms = row[1] ? strtoull(row[1], NULL, 10) : 0;
    rule->wait_no_replica = sql_truth(row[2]);
    rule->after_sync = row[3] && strcmp(row[3], "AFTER_SYNC") == 0;
    rule->count = row[4] ? (unsigned)strtoul(row[4], NULL, 10) : 0;
    mysql_free_result(result);
    return code;
}

unsigned mysqld_rule_acks(const struct mysqld_rule *rule)
{
    return rule->enabled && rule->timeout_ms >= RULE_TIMEOUT_MS_MIN ? rule->count : 0;
}

enum error_code mysqld_suspend_rule(struct session *session, struct error *err)
{
    struct mysqld_rule rule;

    TRY(ask_rule(session, &rule, err));
    if (rule.enabled && rule.wait_no_replica)
        TRY(session_run(session, STATEMENT_RULE_WAIT_NO_REPLICA, ARGUMENTS("0"), err));
    if (rule.enabled && rule.timeout_ms != SUSPENDED_TIMEOUT_MS)
        TRY(session_run(session, STATEMENT_RULE_TIMEOUT, ARGUMENTS(NAME_OF(SUSPENDED_TIMEOUT_MS)), err));
    return ERR_OK;
}

enum error_code mysqld_release_replica(struct session *session, struct error *err)
{
    struct mysqld_rule rule;

    TRY(ask_rule(session, &rule, err));
    return rule.enabled && rule.wait_no_replica
               ? session_run(session, STATEMENT_SEMI_SYNC_OFF, NO_ARGUMENTS, err)
               : ERR_OK;
}

static enum error_code raise_from_none(struct session *session, const struct mysqld_rule *rule,
                                       const char *count, struct error *err)
{
    bool suspended = rule->enabled && !rule->wait_no_replica && rule->timeout_ms == SUSPENDED_TIMEOUT_MS;

    /* Somebody else's, where commits wait for a moment at most. */
    if (rule->enabled && !suspended)
        TRY(session_run(session, STATEMENT_SEMI_SYNC_OFF, NO_ARGUMENTS, err));
    if (!rule->after_sync)
        TRY(session_run(session, STATEMENT_RULE_WAIT_POINT, NO_ARGUMENTS, err));
    TRY(session_run(session, STATEMENT_RULE_TIMEOUT, ARGUMENTS(RULE_TIMEOUT_MS), err));
    TRY(session_run(session, STATEMENT_RULE_COUNT, ARGUMENTS(count), err));
    /* of a suspended rule: it is in force from here */
    TRY(session_run(session, STATEMENT_RULE_WAIT_NO_REPLICA, ARGUMENTS("1"), err));
    return session_run(session, STATEMENT_SEMI_SYNC_ON, NO_ARGUMENTS, err);
}

/* With somebody's timeout too. The states in which no commit is to wait have enabled=OFF or
 * wait_no_replica=OFF.
 */
static bool commits_wait(const struct mysqld_rule *rule)
{
    return mysqld_rule_acks(rule) || (rule->enabled && rule->wait_no_replica && rule->count);
}

/* Commits wait, but a manual setting exempts them without replicas, shows them early, times out, or changes
 * the count. Releases none. */
static enum error_code repair_rule(struct session *session, const struct mysqld_rule *rule, unsigned acks,
                                   const char *count, struct error *err)
{
    if (!rule->after_sync)
        TRY(session_run(session, STATEMENT_RULE_WAIT_POINT, NO_ARGUMENTS, err));
    if (rule->timeout_ms < RULE_TIMEOUT_MS_MIN)
        TRY(session_run(session, STATEMENT_RULE_TIMEOUT, ARGUMENTS(RULE_TIMEOUT_MS), err));
    if (rule->count != acks)
        TRY(session_run(session, STATEMENT_RULE_COUNT, ARGUMENTS(count), err));
    if (!rule->wait_no_replica)
        TRY(session_run(session, STATEMENT_RULE_WAIT_NO_REPLICA, ARGUMENTS("1"), err));
    return ERR_OK;
}

enum error_code mysqld_keep_rule(bool kept, struct error *err)
{
    static pthread_mutex_t keeper = PTHREAD_MUTEX_INITIALIZER;
    struct timespec until;

    if (!kept) {
        pthread_mutex_unlock(&keeper);
        return ERR_OK;
    }
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += KEPT_MAX_S;
    return pthread_mutex_timedlock(&keeper, &until) == 0
               ? ERR_OK
               : error_set(err, ERR_TIMEOUT, "the binary log files are being repaired");
}

static enum error_code set_rule(struct session *session, unsigned acks, struct error *err)
{
    struct mysqld_rule rule;
    char count[16];
    struct semi_sync_status status;
    enum error_code code = ask_rule(session, &rule, err);

    snprintf(count, sizeof count, "%u", acks);
    if (code != ERR_OK)
        return code;
    if (acks == 0)
        return rule.enabled ? session_run(session, STATEMENT_SEMI_SYNC_OFF, NO_ARGUMENTS, err) : ERR_OK;
    if (commits_wait(&rule))
        TRY(repair_rule(session, &rule, acks, count, err));
    else
        TRY(raise_from_none(session, &rule, count, err));
    TRY(ask_rule(session, &rule, err));
    TRY(sql_semi_sync_status(&mysqld_status_names, session, &status, err));
    if (!status.source_on) { /* a commit has waited out a timeout that was not this one */
        TRY(session_run(session, STATEMENT_SEMI_SYNC_OFF, NO_ARGUMENTS, err));
        TRY(session_run(session, STATEMENT_SEMI_SYNC_ON, NO_ARGUMENTS, err));
    }
    if (mysqld_rule_acks(&rule) != acks || !rule.wait_no_replica || !rule.after_sync)
        return error_set(err, ERR_REFUSED,
                         "the server did not accept the commit rule: enabled %d, count %u, timeout %llu ms, "
                         "wait_no_replica %d",
                         rule.enabled, rule.count, (unsigned long long)rule.timeout_ms, rule.wait_no_replica);
    return ERR_OK;
}

enum error_code mysqld_set_rule(struct session *session, unsigned acks, struct error *err)
{
    enum error_code code;

    TRY(mysqld_keep_rule(true, err));
    code = set_rule(session, acks, err);
    mysqld_keep_rule(false, NULL);
    return code;
}
