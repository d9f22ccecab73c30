/* Ending sessions, and the connections from which that is done. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/mysql/sql.h"

#define USERS_PER_SWEEP 32
#define USER_BYTES 256
#define LEAVE_SLEEP_US 100000 /* on a busy machine; else it takes less than 1 ms */

/* One pass over the process list. */
struct sweep {
    unsigned long horizon; /* sessions with a higher id came later: not ours to wait for; 0: not known yet */
    unsigned left;         /* those to be ended that are still there */
    unsigned dying;        /* of them, killed already */
    bool unsettled;        /* a connection is just connecting: an unknown session of our account may be it */
    char someone[USER_BYTES];
    char spared[4096]; /* see sql_kind.spared */
    unsigned user_count;
    char users[USERS_PER_SWEEP][USER_BYTES]; /* whom KILL USER has served in this pass */
};

static bool is_ours(const unsigned long ids[CONN_COUNT], unsigned long id, enum sql_victims victims)
{
    for (int i = 0; i < CONN_COUNT; i++)
        if (ids[i] == id && (i != CONN_OPS || victims != VICTIMS_CLIENTS_AND_OPS) &&
            ((i != CONN_RECORD && i != CONN_COMMITS) || victims != VICTIMS_RECORD))
            return true;
    return false;
}

static bool is_foreign(const unsigned long ids[CONN_COUNT], unsigned long id)
{
    return !is_ours(ids, id, VICTIMS_FOREIGN);
}

static bool is_logging_in(const char *user)
{
    return strcmp(user, "unauthenticated user") == 0;
}

/* KILL USER reaches all sessions of an account's name at once: quick where there are thousands. Not for our
 * own account, nor for the replicas' one, whose dump threads stay. */
static enum error_code kill_session(struct session *session, struct sweep *sweep, const char *id,
                                    const char *user, bool by_user, struct error *err)
{
    enum error_code code;

    if (by_user && dialect_text(STATEMENT_KILL_USER, session->dialect) && user[0] && !is_logging_in(user) &&
        strlen(user) < USER_BYTES && sweep->user_count < USERS_PER_SWEEP) {
        for (unsigned i = 0; i < sweep->user_count; i++)
            if (strcmp(sweep->users[i], user) == 0)
                return ERR_OK;
        strcpy(sweep->users[sweep->user_count++], user);
        code = session_run(session, STATEMENT_KILL_USER, ARGUMENTS(user), err);
    } else {
        code = session_run(session, STATEMENT_KILL, ARGUMENTS(id), err);
    }
    /* gone by itself in between */
    return code == ERR_REFUSED && sql_no_such_session(session) ? ERR_OK : code;
}

/* Tried on MySQL 9.7: who is killed in a commit that waits for its acknowledgement, or behind one that does,
 * stays until that comes or is demanded no more. What demands none could not be done if it were waited for.
 * It does nothing after that commit, and what changes the same rows waits for it. */
static bool only_commits(const char *command, const char *state)
{
    return command && strcmp(command, "Killed") == 0 && state && session_state_is_commit_wait(state);
}

/* Tried on MariaDB 10.11: all sessions in SLEEP wait under one mutex. A KILL that finds it taken by one that
 * is just leaving stands still for 2 s, and so does everybody who connects; KILL USER does so for each of
 * them. */
static bool is_sleeping(MYSQL_ROW row)
{
    return row[3] && strcmp(row[3], "User sleep") == 0;
}

/* Until one that was killed has left the mutex to the next. */
static enum error_code wait_awake(struct session *session, const char *id, struct error *err)
{
    uint64_t until_us = clock_now_us() + LEAVE_SLEEP_US, pause_us = 100, asleep = 1;

    if (!dialect_text(STATEMENT_SLEEPS, session->dialect))
        return ERR_OK;
    while (asleep && clock_now_us() < until_us) {
        sql_pause_longer(&pause_us);
        TRY(session_ask_number(session, STATEMENT_SLEEPS, ARGUMENTS(id), &asleep, err));
    }
    return ERR_OK;
}

static bool some_sleep(MYSQL_RES *sessions)
{
    MYSQL_ROW row;
    bool found = false;

    while (!found && (row = mysql_fetch_row(sessions)))
        found = is_sleeping(row);
    mysql_data_seek(sessions, 0);
    return found;
}

static bool is_spared(const struct sweep *sweep, unsigned long id)
{
    char item[32];

    snprintf(item, sizeof item, ",%lu,", id);
    return strstr(sweep->spared, item) != NULL;
}

void sql_advise_on_session(struct adapter *adapter, struct session *session, const char *id, const char *what,
                           char remedy[REMEDY_BYTES])
{
    struct sweep sweep = {0};
    struct error ignored;
    bool known = !adapter->sql->spared ||
                 adapter->sql->spared(session, sweep.spared, sizeof sweep.spared, &ignored) == ERR_OK;

    if (!known || (id ? is_spared(&sweep, strtoul(id, NULL, 10)) : sweep.spared[0] != '\0'))
        snprintf(remedy, REMEDY_BYTES,
                 "do not KILL, but wait for %s   (the other nodes apply DDL even if it is killed here, and a "
                 "joiner needs its copy)",
                 what);
    else if (id)
        snprintf(remedy, REMEDY_BYTES, "KILL %s;   or wait for %s", id, what);
    else
        snprintf(remedy, REMEDY_BYTES, "SHOW FULL PROCESSLIST;   and end that session, or wait for %s", what);
}

/* Under Galera a killed session stays in its commit for as long as the cluster stands still. Its client has been
 * cut off, and the commit is certified like any other node's. Of our own sessions, only one that writes a record. */
static bool may_linger(const struct adapter *adapter, MYSQL_ROW row, bool own_account)
{
    return adapter->settings->kind->galera && row[2] && strcmp(row[2], "Killed") == 0 &&
           (!own_account || sql_truth(row[4]));
}

static enum error_code sweep_sessions(struct adapter *adapter, struct session *session,
                                      enum sql_victims victims, struct sweep *sweep, struct error *err)
{
    unsigned long ids[CONN_COUNT], highest = 0;
    bool settled, one_by_one;
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = ERR_OK;

    TRY(session_ask(session, STATEMENT_SESSIONS, NO_ARGUMENTS, &result, err));
    if (!result)
        return ERR_OK;
    sweep->left = sweep->dying = sweep->user_count = 0;
    sweep->unsettled = false;
    /* After the list: a connection that connected meanwhile is known by now, or still connecting. */
    settled = sessions_ids(&adapter->list, ids);
    if (victims >= VICTIMS_CLIENTS && adapter->sql->spared)
        code = adapter->sql->spared(session, sweep->spared, sizeof sweep->spared, err);
    one_by_one = some_sleep(result) || sweep->spared[0];
    while (code == ERR_OK && (row = mysql_fetch_row(result))) {
        unsigned long id = row[0] ? strtoul(row[0], NULL, 10) : 0;
        const char *user = row[1] ? row[1] : "";
        bool own_account = strcmp(user, adapter->settings->user) == 0;
        bool replication = sql_is_replication_user(adapter->settings, user);

        if (id == 0 || is_ours(ids, id, victims) || is_spared(sweep, id))
            continue;
        if (victims <= VICTIMS_RECORD && !own_account)
            continue;
        /* It may be our own login. A client's has run no statement yet, and counts as one that comes later. */
        if (!settled && is_logging_in(user))
            continue;
        /* An account that all nodes share may be an administrator's; the nodes' own can only read the log. */
        if (replication && !own_account && adapter->sql->spares_replicas &&
            db_accounts_per_node(adapter->settings))
            continue;
        if (victims == VICTIMS_BUSY_FOREIGN && only_commits(row[2], row[3]))
            continue;
        /* The row that an earlier worker has logged does no harm however late it comes, and on MariaDB a KILL
         * would release the clients that commit with it. */
        if (victims == VICTIMS_BUSY_FOREIGN && sql_truth(row[4]))
            continue;
        if (id > highest)
            highest = id;
        if (sweep->horizon && id > sweep->horizon)
            continue;
        if (own_account && !settled && is_foreign(ids, id)) {
            sweep->unsettled = true;
            continue;
        }
        if (may_linger(adapter, row, own_account)) {
            code = kill_session(session, sweep, row[0], user, false, err); /* KILL QUERY looks the same */
            continue;
        }
        sweep->left++;
        snprintf(sweep->someone, sizeof sweep->someone, "%.80s (connection %lu, %.40s %.60s)", user, id,
                 row[2] ? row[2] : "", row[3] ? row[3] : "");
        if (row[2] && strcmp(row[2], "Killed") == 0) {
            sweep->dying++;
            continue;
        }
        code = kill_session(session, sweep, row[0], user, !own_account && !replication && !one_by_one, err);
        if (code == ERR_OK && is_sleeping(row))
            code = wait_awake(session, row[0], err);
    }
    mysql_free_result(result);
    if (!sweep->horizon && !sweep->unsettled)
        sweep->horizon = highest ? highest : 1;
    return code;
}

enum error_code sql_end_sessions(struct adapter *adapter, struct session *session, enum sql_victims victims,
                                 uint64_t deadline_us, bool *all_dying, struct error *err)
{
    struct sweep sweep = {0};
    uint64_t pause_us = 500;

    for (;;) {
        TRY(sweep_sessions(adapter, session, victims, &sweep, err));
        if (sweep.left == 0 && !sweep.unsettled)
            return ERR_OK;
        if (all_dying)
            *all_dying = !sweep.unsettled && sweep.dying == sweep.left;
        if (all_dying && *all_dying && victims == VICTIMS_CLIENTS)
            break;
        if (clock_now_us() + pause_us >= deadline_us)
            break;
        sql_pause_longer(&pause_us);
    }
    return error_set(err, ERR_TIMEOUT, "%u sessions did not end in time, one of them %s", sweep.left,
                     sweep.someone[0] ? sweep.someone : "of the agent's own account");
}

enum error_code sql_end_record_conn(struct adapter *adapter, struct session *session, uint64_t deadline_us,
                                    struct error *err)
{
    unsigned long ids[CONN_COUNT];

    sessions_ids(&adapter->list, ids);
    return ids[CONN_RECORD] || ids[CONN_COMMITS]
               ? sql_end_sessions(adapter, session, VICTIMS_RECORD, deadline_us, NULL, err)
               : ERR_OK;
}

enum error_code sql_is_read_only(struct session *session, bool *out, struct error *err)
{
    uint64_t value;
    enum error_code code = session_ask_number(session, STATEMENT_READ_ONLY_ASK, NO_ARGUMENTS, &value, err);

    *out = code == ERR_OK && value != 0;
    return code;
}

enum error_code sql_ops(struct adapter *adapter, struct session **out, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_OPS];
    bool swept = adapter->swept_session == session->mysql && session->mysql && !session_is_outdated(session);
    bool read_only;
    enum error_code code;

    *out = session;
    /* one that was ended meanwhile, by a fence or a person, is not worth a failed operation */
    if (swept && sql_is_read_only(session, &read_only, err) == ERR_OK) {
        sql_write_gtid_reset(adapter, session);
        return ERR_OK;
    }
    adapter->swept_session = NULL;
    TRY(session_connect(session, err));
    code = sql_end_sessions(adapter, session, VICTIMS_BUSY_FOREIGN, clock_now_us() + 3000000, NULL, err);
    if (code == ERR_OK) {
        adapter->swept_session = session->mysql;
        sql_write_gtid_reset(adapter, session);
    } else {
        error_prefix(err, "an earlier session of the agent's own account does not end");
    }
    return code;
}

enum error_code sql_prepare_fence(struct adapter *adapter, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_FENCE];
    bool read_only;

    if (session_is_outdated(session))
        session_close(session);
    TRY(session_connect(session, err));
    if (sql_is_read_only(session, &read_only, err) == ERR_IO)
        TRY(session_connect(session, err)); /* the idle one was cut by somebody */
    return ERR_OK;
}

enum error_code sql_kill_listed(struct session *session, enum statement statement,
                                const char *const *arguments, const char *hangs, struct error *err)
{
    MYSQL_RES *listed;
    MYSQL_ROW row;
    enum error_code code = ERR_OK;

    TRY(session_ask(session, statement, arguments, &listed, err));
    while (code == ERR_OK && listed && (row = mysql_fetch_row(listed))) {
        code = session_run(session, STATEMENT_KILL, ARGUMENTS(row[0]), err);
        if (code == ERR_OK && hangs)
            log_warning("%s: ended dump thread %s to let it finish", hangs, row[0]);
        if (code == ERR_REFUSED)
            code = ERR_OK; /* it has ended with the others */
    }
    mysql_free_result(listed);
    return code;
}

enum error_code sql_end_dump_threads(const struct adapter *adapter, struct session *session,
                                     struct error *err)
{
    char prefix[DB_TEXT_BYTES];

    db_replication_prefix(adapter->settings, prefix, sizeof prefix);
    return sql_kill_listed(session, STATEMENT_DUMP_THREADS, ARGUMENTS(prefix), NULL, err);
}
