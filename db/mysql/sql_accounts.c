/* The nodes that may acknowledge: those whose replication account is not locked.
 *
 * Tried on MySQL 9.7: the lock takes 1 ms and uses no GTID, the dump thread is gone 5 ms after its KILL, and
 * the replica is refused with 3118. Under super_read_only ALTER USER is refused even to the agent (1290).
 *
 * Tried on MariaDB 10.11:
 * - ALTER USER ... ACCOUNT LOCK under sql_log_bin = 0 uses no GTID, works under read_only for READ ONLY
 * ADMIN, and is still there after a SIGKILL of the server. Sessions that are logged in already stay: they are
 * killed.
 * - A replica that is withdrawn and comes back is refused with 4151. An acknowledgement that it had sent
 * before, and that arrives at the socket of its killed dump thread, counts no more.
 * - A killed dump thread can stay in "Waiting to finalize termination" for good (STATEMENT_SENDERS_STUCK). By
 * then it is off the acknowledgement receiver's list: it waits there for a reply of that receiver, which it
 * asked for under the lock under which it took itself off. So one that has been in that state for STUCK_US is
 * done with. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/quote.h"
#include "db/mysql/sql.h"
#include "db/password.h"

#define END_SENDERS_US 5000000
#define END_READERS_US 1000000
#define STUCK_US 1000000
#define LOCKED_US 2000000 /* any GRANT locks the accounts for a moment */
#define LOGIN_US 500000   /* by TLS, on a busy machine */
#define HOST_BYTES 256
#define HOSTS_MAX 64 /* host parts of one account's name */

/* One account of the pattern. */
struct account {
    char user[DB_TEXT_BYTES];
    char host[HOST_BYTES];
    bool locked;
    bool replicates; /* has REPLICATION SLAVE, or a role by which it may have it */
    bool half_made;  /* as make_account leaves it if interrupted: locked, without its privilege */
};

/* Whether those who stand by have an account at `host`. The place in `accounts` is kept. */
static bool is_standby_host(const struct db_settings *settings, MYSQL_RES *accounts, const char *host)
{
    MYSQL_ROW_OFFSET place = mysql_row_tell(accounts);
    MYSQL_ROW row;
    char standby[DB_TEXT_BYTES];
    bool found = false;

    db_replication_user(settings, DB_STANDBY_NAME, standby, sizeof standby);
    mysql_data_seek(accounts, 0);
    while (!found && (row = mysql_fetch_row(accounts)))
        found = row[0] && row[1] && strcmp(row[0], standby) == 0 && strcmp(row[1], host) == 0;
    mysql_row_seek(accounts, place);
    return found;
}

/* Calls `visit` for each account whose name begins as the pattern does. */
static enum error_code visit_accounts(struct adapter *adapter, struct session *session,
                                      void (*visit)(void *context, const struct account *account),
                                      void *context, struct error *err)
{
    char prefix[DB_TEXT_BYTES];
    MYSQL_RES *result;
    MYSQL_ROW row;
    /* only the first probe waits for a lock on their table */
    bool locked = session == &adapter->sessions[CONN_PROBE] && adapter->accounts_locked_us;

    db_replication_prefix(adapter->settings, prefix, sizeof prefix);
    TRY(session_ask(session, locked ? STATEMENT_REPLICATION_ACCOUNTS_NOWAIT : STATEMENT_REPLICATION_ACCOUNTS,
                    ARGUMENTS(prefix), &result, err));
    if (!result)
        return ERR_OK;
    while ((row = mysql_fetch_row(result))) {
        struct account account = {.locked = sql_truth(row[2]), .replicates = sql_truth(row[3])};
        snprintf(account.user, sizeof account.user, "%s", row[0] ? row[0] : "");
        snprintf(account.host, sizeof account.host, "%s", row[1] ? row[1] : "");
        account.half_made =
            account.locked && !account.replicates && is_standby_host(adapter->settings, result, account.host);
        visit(context, &account);
    }
    mysql_free_result(result);
    return ERR_OK;
}

struct listing {
    const struct db_settings *settings;
    struct probe_result *probed;
    unsigned half_made_count;
    char half_made[ACKNOWLEDGERS_MAX][DB_NODE_BYTES]; /* nodes with such a host part */
};

static void add_account(struct probe_result *probed, const char *node)
{
    for (unsigned i = 0; i < probed->account_count; i++)
        if (strcmp(probed->accounts[i], node) == 0)
            return;
    if (probed->account_count < ACKNOWLEDGERS_MAX)
        strcpy(probed->accounts[probed->account_count++], node);
}

static void remove_account(struct probe_result *probed, const char *node)
{
    for (unsigned i = 0; i < probed->account_count; i++)
        if (strcmp(probed->accounts[i], node) == 0)
            memmove(probed->accounts[i], probed->accounts[--probed->account_count],
                    sizeof probed->accounts[i]);
}

static void add_acknowledger(void *context, const struct account *account)
{
    struct listing *listing = context;
    struct probe_result *probed = listing->probed;
    char node[DB_NODE_BYTES];

    if (!db_replication_node(listing->settings, account->user, node, sizeof node) ||
        strcmp(node, DB_STANDBY_NAME) == 0)
        return;
    if (account->half_made && listing->half_made_count < ACKNOWLEDGERS_MAX)
        strcpy(listing->half_made[listing->half_made_count++], node);
    if (account->replicates || !account->locked)
        add_account(probed, node);
    if (account->locked || !account->replicates)
        return;
    for (unsigned i = 0; i < probed->acknowledger_count; i++)
        if (strcmp(probed->acknowledgers[i], node) == 0)
            return; /* another host part of the same account */
    if (probed->acknowledger_count == ACKNOWLEDGERS_MAX) {
        /* said to be unknown rather than told in part */
        probed->acknowledgers_known = false;
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(probed->trouble, sizeof probed->trouble,
                 "there are more than %d replication accounts like \"%s\"; drop those that no node uses",
                 ACKNOWLEDGERS_MAX, listing->settings->replication_user);
        return;
    }
    strcpy(probed->acknowledgers[probed->acknowledger_count++], node);
}

/* `held`: why their table could not be read; NULL: it could. */
static void judge_lock(struct adapter *adapter, const struct error *held, struct probe_result *probed)
{
    uint64_t now_us = clock_now_us();

    if (!held || !adapter->accounts_locked_us)
        adapter->accounts_locked_us = held ? now_us : 0;
    if (!held || now_us < adapter->accounts_locked_us + LOCKED_US || probed->trouble[0])
        return;
    probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING;
    snprintf(
        probed->trouble, sizeof probed->trouble,
        "the agent cannot read the replication accounts (%.300s); SHOW FULL PROCESSLIST lists the sessions "
        "that may have locked their table",
        held->text);
}

enum error_code sql_acknowledgers(struct adapter *adapter, struct session *session,
                                  struct probe_result *probed, struct error *err)
{
    struct listing listing = {.settings = adapter->settings, .probed = probed};
    enum error_code code;

    if (!db_accounts_per_node(adapter->settings))
        return ERR_OK;
    probed->acknowledgers_known = true;
    code = visit_accounts(adapter, session, add_acknowledger, &listing, err);
    judge_lock(adapter, code == ERR_TIMEOUT ? err : NULL, probed);
    /* a list that is full may lack others, and says so by being full */
    for (unsigned i = 0; i < listing.half_made_count && probed->account_count < ACKNOWLEDGERS_MAX; i++)
        remove_account(probed, listing.half_made[i]);
    /* Somebody just changes accounts or loads their table, and may be waiting for an acknowledgement himself:
     * no reason to take the server for one that hangs. */
    if (code == ERR_TIMEOUT || (code == ERR_REFUSED && sql_table_missing(session))) {
        probed->acknowledgers_known = false;
        code = ERR_OK;
    }
    return code;
}

/* ---- withdraw, allow ---- */

struct wanted {
    const char *user;
    bool locked;
    bool half_made;        /* one of its host parts is */
    unsigned seen;         /* accounts of that name; to be allowed: which may replicate */
    unsigned other_way;    /* of them, not locked as wanted */
    char host[HOST_BYTES]; /* of one of those */
};

static void compare_account(void *context, const struct account *account)
{
    struct wanted *wanted = context;

    if (strcmp(account->user, wanted->user) != 0)
        return;
    wanted->half_made |= account->half_made;
    if (!wanted->locked && !account->replicates)
        return;
    wanted->seen++;
    if (account->locked == wanted->locked)
        return;
    wanted->other_way++;
    snprintf(wanted->host, sizeof wanted->host, "%s", account->host);
}

/* On a server that is closed too, and never logged: a logged statement would wait for an acknowledgement with
 * all accounts locked, that of the replica which is to give it among them. */
static enum error_code change_account(struct adapter *adapter, struct session *session,
                                      enum statement statement, const char *const *arguments,
                                      struct error *err)
{
    struct error ignored;
    enum error_code code = sql_begin_own_write(adapter, session, err), ended;

    if (code == ERR_OK)
        code = adapter->sql->unlogged ? adapter->sql->unlogged(session, true, err) : ERR_OK;
    if (code == ERR_OK)
        code = sql_wait_briefly(session, true, err);
    if (code == ERR_OK)
        code = session_run_giving_way(session, statement, arguments, err);
    sql_wait_briefly(session, false, &ignored);
    if (adapter->sql->unlogged && adapter->sql->unlogged(session, false, &ignored) != ERR_OK)
        session_close(session); /* what it writes next must be logged */
    ended = sql_end_own_write(adapter, session, code == ERR_OK ? err : &ignored);
    if (code == ERR_TIMEOUT)
        error_prefix(err, "cannot change the account %.80s", arguments[0]);
    return code == ERR_OK ? ended : code;
}

/* ---- that of a node that has just come ---- */

/* That of those who stand by, at one of its host parts after the other. */
struct model {
    char user[DB_TEXT_BYTES];
    unsigned which; /* is asked for, from 0 on */
    unsigned seen;  /* so many there are */
    char host[HOST_BYTES];
};

static void note_model(void *context, const struct account *account)
{
    struct model *model = context;

    if (strcmp(account->user, model->user) == 0 && model->seen++ == model->which)
        snprintf(model->host, sizeof model->host, "%s", account->host);
}

static void note_row(void *context, MYSQL_ROW row)
{
    (void)row;
    *(bool *)context = true;
}

struct credential {
    char secret[DB_TEXT_BYTES]; /* the password, or its hash by `plugin` */
    char plugin[64];
};

static void note_credential(void *context, MYSQL_ROW row)
{
    struct credential *credential = context;

    snprintf(credential->secret, sizeof credential->secret, "%s", row[0] ? row[0] : "");
    snprintf(credential->plugin, sizeof credential->plugin, "%s", row[1] ? row[1] : "");
}

static enum error_code create_part(struct adapter *adapter, struct session *session,
                                   const struct model *model, const char *user, struct error *err)
{
    struct credential credential = {.secret = ""};
    enum error_code code = ERR_OK;

    if (dialect_text(STATEMENT_ACCOUNT_PASSWORD, session->dialect))
        code = session_ask_rows(session, STATEMENT_ACCOUNT_PASSWORD, ARGUMENTS(model->user, model->host),
                                note_credential, &credential, err);
    else
        password_get_replication(adapter->settings, credential.secret);
    if (code == ERR_OK)
        code = change_account(adapter, session, STATEMENT_ACCOUNT_MAKE,
                              ARGUMENTS(user, model->host, credential.secret, credential.plugin), err);
    explicit_bzero(&credential, sizeof credential);
    return code;
}

/* Creates `user` at each host part of the model's; with `grant` gives each its privilege instead. */
static enum error_code copy_parts(struct adapter *adapter, struct session *session, struct model *model,
                                  const char *user, bool grant, struct error *err)
{
    for (model->which = 0;; model->which++) {
        model->seen = 0;
        TRY(visit_accounts(adapter, session, note_model, model, err));
        if (model->which >= model->seen)
            return ERR_OK;
        if (grant)
            TRY(change_account(adapter, session, STATEMENT_ACCOUNT_GRANT, ARGUMENTS(user, model->host), err));
        else
            TRY(create_part(adapter, session, model, user, err));
    }
}

/* Modelled on the stand-by account, which is everywhere: same host parts and password; locked. Each server's
 * agent makes it there, where its own account may pass on what it needs. */
static enum error_code make_account(struct adapter *adapter, struct session *session, const char *user,
                                    struct error *err)
{
    struct model model = {.which = 0};
    bool may = false;
    enum error_code code;

    db_replication_user(adapter->settings, DB_STANDBY_NAME, model.user, sizeof model.user);
    code = visit_accounts(adapter, session, note_model, &model, err);
    if (code == ERR_OK)
        code = session_ask_rows(session, STATEMENT_ACCOUNT_MAY_MAKE, NO_ARGUMENTS, note_row, &may, err);
    if (code == ERR_OK && !model.seen)
        return error_set(
            err, ERR_REFUSED,
            "there is no account %.100s here, nor %.100s to copy; `mhactl check` shows the statement", user,
            model.user);
    if (code == ERR_OK && !may)
        return error_set(
            err, ERR_REFUSED,
            "there is no account %.60s here, and the agent may not create it; run on this server: %s GRANT "
            "%s ON *.* TO %s@localhost WITH GRANT OPTION;" SQL_LOGGED_AGAIN,
            user, adapter->sql->check->for_accounts, adapter->sql->check->replica_grants,
            PASTED(MYSQL_NAME, adapter->settings->user));
    /* All host parts before any grant: wherever this is cut off, one of them shows that it is half made. */
    if (code == ERR_OK)
        code = copy_parts(adapter, session, &model, user, false, err);
    if (code == ERR_OK)
        code = copy_parts(adapter, session, &model, user, true, err);
    if (code == ERR_REFUSED)
        session_close(session); /* one that is older than our own right has not got it */
    if (code == ERR_OK)
        log_notice("the replication account %s was missing, and has been created", user);
    return code;
}

enum error_code sql_make_account(struct adapter *adapter, const char *node, struct error *err)
{
    struct session *session;
    char user[DB_TEXT_BYTES];
    enum error_code code = sql_ops_unswept(adapter, &session, err);

    db_replication_user(adapter->settings, node, user, sizeof user);
    return code == ERR_OK ? make_account(adapter, session, user, err) : code;
}

/* Each account of the node's name, whatever its host part, one after the other until all are seen so. */
static enum error_code set_locked(struct adapter *adapter, struct session *session, const char *user,
                                  bool locked, struct error *err)
{
    for (unsigned i = 0; i < HOSTS_MAX; i++) {
        struct wanted wanted = {.user = user, .locked = locked};
        TRY(visit_accounts(adapter, session, compare_account, &wanted, err));
        if ((wanted.seen == 0 || wanted.half_made) && !locked) {
            TRY(make_account(adapter, session, user, err));
            continue;
        }
        if (wanted.other_way == 0)
            return ERR_OK;
        TRY(change_account(adapter, session, locked ? STATEMENT_ACCOUNT_LOCK : STATEMENT_ACCOUNT_UNLOCK,
                           ARGUMENTS(user, wanted.host), err));
    }
    return error_set(err, ERR_REFUSED, "%.100s is not %s although ALTER USER succeeded", user,
                     locked ? "locked" : "unlocked");
}

/* What a pass over the account's sessions has left. */
struct senders {
    bool repeated;         /* passes follow until none is left */
    unsigned long horizon; /* logins that began after the lock are refused; 0: not known yet */
    unsigned left;
    unsigned finalizing; /* of them, killed and in the state that may last for good */
};

/* A client that was logging in while the account was locked may still become a session of it; or it is somebody else,
 * an application, say: with `spare_logins` it is left to show itself. */
static enum error_code end_senders_once(struct session *session, const char *user, bool spare_logins,
                                        struct senders *senders, struct error *err)
{
    unsigned long highest = 1;
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = ERR_OK;

    TRY(session_ask(session, STATEMENT_SESSIONS_OF, ARGUMENTS(user), &result, err));
    if (!result)
        return ERR_OK;
    senders->left = senders->finalizing = 0;
    while (code == ERR_OK && (row = mysql_fetch_row(result))) {
        unsigned long id = row[0] ? strtoul(row[0], NULL, 10) : 0;
        bool known = row[1] && strcmp(row[1], user) == 0;

        if (id > highest)
            highest = id;
        if (!known && senders->horizon && id > senders->horizon)
            continue;
        senders->left++;
        if (!known && spare_logins)
            continue;
        /* MariaDB's two: a KILL would wait for the lock of a busy one (STATEMENT_SENDERS_STUCK), and one
         * that still writes has only been marked (STATEMENT_SENDERS_REPLACED). */
        if (senders->repeated && row[2] && strcmp(row[2], "Busy") == 0)
            continue;
        if (row[2] && strcmp(row[2], "Killed") == 0 && !(row[3] && strcmp(row[3], "Writing to net") == 0)) {
            senders->finalizing += row[3] && strcmp(row[3], "Waiting to finalize termination") == 0;
            continue;
        }
        code = session_run(session, STATEMENT_KILL, ARGUMENTS(row[0]), err);
        if (code == ERR_REFUSED && sql_no_such_session(session))
            code = ERR_OK;
    }
    mysql_free_result(result);
    if (!senders->horizon)
        senders->horizon = highest;
    return code;
}

/* Ends all sessions of the account, which is locked, and sees them gone. */
static enum error_code end_senders(struct session *session, struct adapter_call *call, const char *user,
                                   struct error *err)
{
    struct senders senders = {.repeated = true};
    uint64_t begun_us = clock_now_us(), now_us = begun_us, finalizing_us = 0, pause_us = 500;

    for (;;) {
        enum error_code code = end_senders_once(session, user, now_us < begun_us + LOGIN_US, &senders, err);

        now_us = clock_now_us();

        if (code == ERR_OK)
            code = sql_stopped(call, err);
        if (code != ERR_OK || senders.left == 0)
            return code;
        if (senders.finalizing < senders.left)
            finalizing_us = 0;
        else if (finalizing_us == 0)
            finalizing_us = now_us;
        else if (now_us >= finalizing_us + STUCK_US)
            return ERR_OK;
        if (now_us >= begun_us + END_SENDERS_US)
            return error_set(err, ERR_TIMEOUT,
                             "%u sessions of %.80s, whose account is locked, were killed but have not ended",
                             senders.left, user);
        sql_pause_longer(&pause_us);
    }
}

/* A dump locks the tables of the accounts too. The opening of a closed server waits for this, as it does for
 * the promotion (sql_primary.c), and its clients change nothing. true: they are ended. */
static bool end_readers(struct adapter *adapter, struct session *session, const struct error *held)
{
    struct error ignored;
    bool closed;

    if (sql_is_read_only(session, &closed, &ignored) != ERR_OK || !closed)
        return false;
    log_warning("killing all client sessions because an account cannot be changed: %s", held->text);
    return sql_end_sessions(adapter, session, VICTIMS_CLIENTS, clock_now_us() + END_READERS_US, NULL,
                            &ignored) == ERR_OK;
}

enum error_code sql_set_acknowledging(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    const char *node = call->order->node;
    bool allowed = call->order->allowed;
    struct session *session;
    char user[DB_TEXT_BYTES];
    enum error_code code;

    if (!db_accounts_per_node(adapter->settings))
        return error_set(err, ERR_INVALID,
                         "%.100s's acknowledgements cannot be told apart: replication_user (\"%.100s\") has "
                         "no %%n, so all nodes share one account",
                         node, adapter->settings->replication_user);
    db_replication_user(adapter->settings, node, user, sizeof user);
    code = sql_ops(adapter, &session, err);
    if (code == ERR_OK)
        code = sql_stopped(call, err);
    if (code == ERR_OK)
        code = set_locked(adapter, session, user, !allowed, err);
    if (code == ERR_TIMEOUT && end_readers(adapter, session, err))
        code = set_locked(adapter, session, user, !allowed, err);
    if (code == ERR_OK && !allowed)
        code = end_senders(session, call, user, err);
    return code;
}

/* Only what make_account could create again, since the node may be added back. */
enum error_code sql_drop_account(struct adapter *adapter, const char *node, struct error *err)
{
    struct model model = {.which = 0};
    struct senders senders = {0};
    struct session *session;
    char user[DB_TEXT_BYTES];
    bool may = false;

    if (!db_accounts_per_node(adapter->settings))
        return ERR_OK;
    db_replication_user(adapter->settings, node, user, sizeof user);
    db_replication_user(adapter->settings, DB_STANDBY_NAME, model.user, sizeof model.user);
    enum error_code code;
    TRY(sql_ops_unswept(adapter, &session, err));
    TRY(session_ask_rows(session, STATEMENT_ACCOUNT_MAY_MAKE, NO_ARGUMENTS, note_row, &may, err));
    if (!may)
        return ERR_OK;
    /* A session outlives its account, and could then acknowledge unseen. */
    code = set_locked(adapter, session, user, true, err);
    if (code == ERR_OK)
        code = end_senders_once(session, user, true, &senders, err);
    for (; code == ERR_OK; model.which++) {
        model.seen = 0;
        code = visit_accounts(adapter, session, note_model, &model, err);
        if (code != ERR_OK || model.which >= model.seen)
            break;
        code = change_account(adapter, session, STATEMENT_ACCOUNT_DROP, ARGUMENTS(user, model.host), err);
    }
    return code;
}
