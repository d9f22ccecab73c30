/* A commit rule is not in force when a session shows it.
 *
 * A commit waits only if its own session's copy of synchronous_standby_names has names, and a session reads
 * the configuration between statements (syncrep.cpp, SyncRepWaitForLSN; postgres.cpp, reload_configfile).
 * Each walsender releases commits by its own copy (SyncRepReleaseWaiters). With most_available_sync they stop
 * waiting when the standbys are gone.
 *
 * So a rule counts once the statements that are older than its names have ended, a commit has been seen to
 * wait under a rule that nobody can answer, and no walsender counts that is not named. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/clock.h"
#include "db/opengauss/gauss.h"

#define NAMES "synchronous_standby_names"
#define RULE_HOLD "ANY 1 (" RULE_NOBODY ")"
#define STATEMENTS_US 1000000
/* A commit shows that it waits only after 10,000 short sleeps (SyncRepWaitForLSN): 0.6 s or more. */
#define PROOF_US 3000000
#define RESTORE_US 1000000

/* The server's own threads have no client_port. */
#define OLD_STATEMENTS                                                                              \
    "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND client_port IS NOT NULL AND " \
    "pid NOT IN (SELECT pid FROM pg_stat_get_wal_senders()) AND "                                   \
    "pid NOT IN (SELECT tid FROM pg_thread_wait_status WHERE wait_status = 'wait wal sync') AND "   \
    "query_start < '%s'"
#define IS_WAITING \
    "SELECT count(*) FROM pg_thread_wait_status WHERE wait_status = 'wait wal sync' AND tid = %" PRId64

static bool others_count(const struct gauss_probe *probe, const struct pg_rule *rule)
{
    for (unsigned i = 0; i < probe->sender_count; i++) {
        bool named = false;

        for (unsigned j = 0; j < rule->count; j++)
            named = named || strcasecmp(rule->names[j], probe->senders[i].name) == 0;
        if (probe->senders[i].counts && !named)
            return true;
    }
    return false;
}

/* Returns once no walsender counts that `text` does not name. */
static enum error_code set_names(struct pg_session *session, const char *text, struct error *err)
{
    enum error_code code = gauss_set(session, NAMES, text, err);
    struct gauss_probe probe;
    struct pg_rule rule;

    pg_rule_parse(text, &rule);
    if (code != ERR_OK || rule.acks == 0)
        return code;
    while ((code = gauss_probe_senders(session, &probe, err)) == ERR_OK && others_count(&probe, &rule) &&
           (code = pg_pause(session, GAUSS_POLL_US, err)) == ERR_OK)
        ;
    return code == ERR_TIMEOUT ? error_set(err, code, "a walsender has not read the new commit rule in time")
                               : code;
}

/* The rule has names. Another try goes on waiting for the same statements. */
static enum error_code outlast_statements(struct adapter *adapter, const struct gauss_probe *probe,
                                          struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    struct gauss_memory memory = gauss_recall(adapter, probe);
    char statement[sizeof OLD_STATEMENTS + GAUSS_WORD_BYTES];
    uint64_t end_us = clock_now_us() + STATEMENTS_US;
    enum error_code code = ERR_OK;
    int64_t old = 0;

    if (memory.sessions_wait)
        return ERR_OK;
    if (!memory.named_at[0])
        TRY(pg_value(session, "SELECT clock_timestamp()", NULL, memory.named_at, sizeof memory.named_at,
                     err));
    memcpy(gauss_memory_enter(adapter, probe)->named_at, memory.named_at, sizeof memory.named_at);
    gauss_memory_leave(adapter);
    snprintf(statement, sizeof statement, OLD_STATEMENTS, memory.named_at);
    while ((code = pg_number(session, statement, NULL, &old, err)) == ERR_OK && old > 0 &&
           clock_now_us() < end_us && (code = pg_pause(session, GAUSS_POLL_US, err)) == ERR_OK)
        ;
    if (code == ERR_OK && old > 0)
        return error_set(err, ERR_BUSY,
                         "%" PRId64 " statement(s) began before %s and might commit without waiting for a "
                         "standby; see pg_stat_activity",
                         old, memory.named_at);
    return code;
}

/* Under a rule that nobody can answer. The commit is left waiting. */
static enum error_code see_commit_wait(struct adapter *adapter, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS],
                      *heartbeat_write = &adapter->conns[CONN_HEARTBEAT_WRITE];
    char statement[sizeof IS_WAITING + 24];
    int64_t pid = 0, waits = 0;
    enum error_code code = gauss_connect(heartbeat_write, NULL, err);

    if (code == ERR_OK) /* by itself, so that the first answer to what follows is the commit's */
        code = pg_run(heartbeat_write, GAUSS_WAIT, NULL, err);
    if (code == ERR_OK &&
        (code = pg_number(heartbeat_write, "SELECT pg_backend_pid()", NULL, &pid, err)) == ERR_OK)
        code = pg_send(heartbeat_write, GAUSS_WRITE, NULL, err);
    snprintf(statement, sizeof statement, IS_WAITING, pid);
    while (code == ERR_OK && !waits && (code = pg_pause(session, GAUSS_POLL_US, err)) == ERR_OK &&
           (code = pg_number(session, statement, NULL, &waits, err)) == ERR_OK)
        if (pg_has_answered(heartbeat_write) && (code = pg_receive(heartbeat_write, NULL, err)) == ERR_OK)
            code = error_set(err, ERR_REFUSED,
                             "the server has acknowledged a commit that no standby can have confirmed: it "
                             "does not honour " NAMES);
    pg_session_close(heartbeat_write);
    return code == ERR_TIMEOUT ? error_set(err, code, "no commit was seen to wait for a standby") : code;
}

/* From `text` and back to it, also where the proof fails. */
static enum error_code prove_rule(struct adapter *adapter, const char *text, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    uint64_t deadline_us = session->deadline_us, end_us = clock_now_us() + PROOF_US;
    bool holds = pg_rule_is_closed(text);
    enum error_code code, restored = ERR_OK;
    struct error later;

    session->deadline_us = adapter->conns[CONN_HEARTBEAT_WRITE].deadline_us =
        end_us < deadline_us ? end_us : deadline_us;
    code = holds ? ERR_OK : set_names(session, RULE_HOLD, err);
    if (code == ERR_OK)
        code = see_commit_wait(adapter, err);
    session->deadline_us = clock_now_us() + RESTORE_US;
    if (!holds && (restored = gauss_connect_exclusively(adapter, code == ERR_OK ? err : &later)) == ERR_OK)
        restored = set_names(session, text, code == ERR_OK ? err : &later);
    session->deadline_us = deadline_us;
    return code == ERR_OK ? restored : code;
}

/* Before the rule changes. true: it need not. */
static bool forget_proof(struct adapter *adapter, const struct gauss_probe *probe, const char *text)
{
    struct gauss_memory *memory = gauss_memory_enter(adapter, probe);
    bool stays = strcmp(text, probe->rule) == 0 && strcmp(text, memory->proven) == 0 && text[0] &&
                 !probe->most_available;

    if (!probe->rule[0] || !text[0]) {
        memory->named_at[0] = '\0';
        memory->sessions_wait = false;
    }
    memory->commits_wait = memory->commits_wait && memory->sessions_wait && !probe->most_available;
    memory->closed_here = memory->closed_here && pg_rule_is_closed(text) && pg_rule_is_closed(probe->rule);
    if (!stays)
        memory->proven[0] = '\0';
    gauss_memory_leave(adapter);
    return stays;
}

enum error_code gauss_enforce(struct adapter *adapter, const struct gauss_probe *probe,
                              const struct pg_rule *wanted, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    char text[GAUSS_RULE_BYTES] = RULE_CLOSED;
    struct gauss_memory *memory;
    enum error_code code = ERR_OK;

    if (wanted)
        pg_rule_format(wanted, text, sizeof text);
    if (forget_proof(adapter, probe, text))
        return ERR_OK;
    if (probe->most_available)
        code = gauss_set(session, "most_available_sync", "off", err);
    if (code == ERR_OK)
        code = set_names(session, text, err);
    if (!text[0])
        return code;
    if (code == ERR_OK && !gauss_recall(adapter, probe).commits_wait &&
        (code = outlast_statements(adapter, probe, err)) == ERR_OK)
        code = prove_rule(adapter, text, err);
    if (code == ERR_OK && wanted) /* what waits is released by a standby's next reply only */
        code = pg_run(session, GAUSS_WRITE, NULL, err);
    memory = gauss_memory_enter(adapter, probe);
    memory->closed_here = code == ERR_OK && !wanted;
    if (code == ERR_OK) {
        memory->sessions_wait = memory->commits_wait = true;
        memcpy(memory->proven, text, sizeof text);
    }
    gauss_memory_leave(adapter);
    return code;
}
