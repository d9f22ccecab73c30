/* A commit rule is not in force when a session shows it.
 *
 * Each walsender releases commits by its own copy of synchronous_standby_names, and backends wait at all only
 * once the checkpointer has read that there are names. Neither a walsender's k nor the checkpointer's flag
 * can be asked for. What can be seen is that a walsender counts for nothing (sync_priority 0), and that a
 * commit waits. So the way to a stronger rule leads through one that nobody can answer, for some
 * milliseconds. */
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "db/postgres/postgres.h"

#define NAMES "synchronous_standby_names"
/* Less than the policy waits for a stronger rule. Commits may be standing still meanwhile. */
#define PROOF_US 1500000
#define RESTORE_US 1000000
/* Those that are named take their time only where they are about to change over to a new timeline. */
#define NAMED_US 20000

#define IS_NAMED "lower(application_name) = ANY (string_to_array(lower($1), ','))"
#define COUNT_OTHERS "SELECT count(*) FROM pg_stat_replication WHERE sync_priority > 0 AND NOT " IS_NAMED
#define COUNT_LATE \
    "SELECT count(*) FROM pg_stat_replication WHERE sync_priority = 0 AND state = 'streaming' AND " IS_NAMED
#define IS_WAITING "SELECT count(*) FROM pg_stat_get_activity($1) WHERE wait_event = 'SyncRep'"

/* Until `count` is 0, or `until_us` if that is not 0. */
static enum error_code wait_for_none(struct pg_session *session, const char *count,
                                     const struct pg_rule *rule, uint64_t until_us, struct error *err)
{
    char names[RULE_NAMES_MAX * DB_NODE_BYTES] = "";
    enum error_code code;
    int64_t found;

    for (unsigned i = 0; i < rule->count; i++)
        snprintf(strchr(names, '\0'), DB_NODE_BYTES + 1, "%s%s", i ? "," : "", rule->names[i]);
    while ((code = pg_number(session, count, PG_PARAMETERS(names), &found, err)) == ERR_OK && found > 0 &&
           (!until_us || clock_now_us() < until_us) && (code = pg_pause(session, PG_POLL_US, err)) == ERR_OK)
        ;
    return code == ERR_TIMEOUT ? error_set(err, code, "a walsender has not read the new commit rule in time")
                               : code;
}

/* A commit that waits as a client's would. It is one statement, which has no answer before its end. */
static enum error_code begin_commit(struct pg_session *heartbeat_write, struct error *err)
{
    if (!pg_session_settle(heartbeat_write))
        pg_session_close(heartbeat_write);
    TRY(pg_connect(heartbeat_write, NULL, err));
    return pg_send(heartbeat_write, PG_WAITING_WRITE, NULL, err);
}

/* Under a rule that nobody can answer. */
static enum error_code see_commit_wait(struct adapter *adapter, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS],
                      *heartbeat_write = &adapter->conns[CONN_HEARTBEAT_WRITE];
    enum error_code code = begin_commit(heartbeat_write, err);
    int64_t waits = 0;
    char pid[16];

    while (code == ERR_OK && !waits && (code = pg_pause(session, PG_POLL_US, err)) == ERR_OK) {
        snprintf(pid, sizeof pid, "%d", PQbackendPID(heartbeat_write->connection));
        code = pg_number(session, IS_WAITING, PG_PARAMETERS(pid), &waits, err);
        if (code == ERR_OK && !waits && pg_has_answered(heartbeat_write) &&
            (code = pg_receive(heartbeat_write, NULL, err)) == ERR_OK)
            code = begin_commit(heartbeat_write, err);
    }
    /* It stays connected, with its commit waiting: no other connection may be free next time. */
    return code == ERR_TIMEOUT ? error_set(err, code,
                                           "commits do not wait for standbys yet: the checkpointer, which "
                                           "enables that, is busy with a checkpoint")
                               : code;
}

/* From no rule at all. The checkpointer may not have read even that yet: a commit that waits would prove
 * nothing. */
static enum error_code see_commit_pass(struct adapter *adapter, struct error *err)
{
    struct pg_session *heartbeat_write = &adapter->conns[CONN_HEARTBEAT_WRITE];

    if (!pg_session_settle(heartbeat_write)) /* the commit of the last proof is about to be released */
        pg_receive(heartbeat_write, NULL, &(struct error){0});
    TRY(begin_commit(heartbeat_write, err));
    return pg_receive(heartbeat_write, NULL, err);
}

static void remember_proof(struct adapter *adapter, bool backends_wait, const char *proven)
{
    struct pg_memory *memory = pg_memory_enter(adapter, CONN_OPS);

    memory->backends_wait = backends_wait;
    memory->closed_here = memory->closed_here || pg_rule_is_closed(proven);
    snprintf(memory->proven, sizeof memory->proven, "%s", proven);
    pg_memory_leave(adapter);
}

/* `text` is a rule that nobody can answer. */
static enum error_code hold_commits(struct adapter *adapter, const struct pg_probe *probe, const char *text,
                                    bool backends_wait, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];

    if (!probe->standby_names[0])
        TRY(see_commit_pass(adapter, err));
    /* whatever it shows: its file may have a rule that was never loaded */
    TRY(pg_set(session, NAMES, text, err));
    TRY(wait_for_none(session, COUNT_OTHERS, &(struct pg_rule){0}, 0, err));
    return !backends_wait ? see_commit_wait(adapter, err) : ERR_OK;
}

/* Within PROOF_US, or the rule is put back. */
static enum error_code prove_rule(struct adapter *adapter, const struct pg_probe *probe, const char *text,
                                  bool backends_wait, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    uint64_t deadline_us = session->deadline_us, end_us = clock_now_us() + PROOF_US;
    enum error_code code;
    struct error ignored;

    session->deadline_us = adapter->conns[CONN_HEARTBEAT_WRITE].deadline_us =
        end_us < deadline_us ? end_us : deadline_us;
    code = hold_commits(adapter, probe, text, backends_wait, err);
    session->deadline_us = clock_now_us() + RESTORE_US;
    if (code != ERR_OK && pg_connect_exclusively(adapter, &ignored) == ERR_OK)
        pg_set(session, NAMES, probe->standby_names, &ignored);
    session->deadline_us = deadline_us;
    return code;
}

enum error_code pg_enforce(struct adapter *adapter, const struct pg_probe *probe,
                           const struct pg_rule *wanted, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    struct pg_memory *memory = pg_memory_enter(adapter, CONN_OPS);
    bool backends_wait = memory->backends_wait && probe->standby_names[0];
    bool proven = backends_wait && strcmp(memory->proven, probe->standby_names) == 0;
    bool closed = pg_rule_is_closed(probe->standby_names);
    char text[PG_SETTING_BYTES] = RULE_CLOSED;
    enum error_code code = ERR_OK;
    struct pg_rule present;

    memory->closed_here = memory->closed_here && closed; /* an earlier closing proves nothing of the next */
    pg_memory_leave(adapter);
    pg_rule_parse(probe->standby_names, &present);
    if (wanted)
        pg_rule_format(wanted, text, sizeof text);
    if (strcmp(text, probe->standby_names) == 0 && (proven || !text[0]))
        return ERR_OK;
    remember_proof(adapter, backends_wait && text[0], "");
    if (!wanted || (closed && !proven && wanted->acks > 0)) {
        code = prove_rule(adapter, probe, RULE_CLOSED, backends_wait, err);
    } else if (!closed && pg_rule_needs_proof(&present, proven, wanted)) {
        char unanswerable[PG_SETTING_BYTES];
        pg_rule_format(&(struct pg_rule){.acks = wanted->acks}, unanswerable, sizeof unanswerable);
        code = prove_rule(adapter, probe, unanswerable, backends_wait, err);
    }
    if (code != ERR_OK && proven) /* whichever of the two rules a walsender has, it is no weaker */
        remember_proof(adapter, true, probe->standby_names);
    if (code == ERR_OK && wanted)
        code = pg_set(session, NAMES, text, err);
    if (code != ERR_OK || !text[0])
        return code;
    if (wanted && (code = wait_for_none(session, COUNT_OTHERS, wanted, 0, err)) == ERR_OK &&
        (code = wait_for_none(session, COUNT_LATE, wanted, clock_now_us() + NAMED_US, err)) == ERR_OK)
        code = pg_run(session, PG_EMPTY_WRITE, NULL,
                      err); /* what waits is released by a standby's next reply only */
    if (code == ERR_OK)
        remember_proof(adapter, true, text);
    return code;
}
