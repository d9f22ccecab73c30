/* A login as a program makes it that starts now: what the sessions that are there already do not show. */
#include <mysqld_error.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "db/mysql/connection.h"
#include "db/mysql/sql.h"

#define DIAL_S 2u

/* ---- the agent's own account ---- */

enum error_code sql_fresh_login(struct adapter *adapter, struct session *session, const char *password,
                                struct findings *out, struct error *err)
{
    enum error_code code;

    session_close(session);
    session->password = password;
    code = session_connect(session, err);
    session->password = NULL; /* it is the caller's */
    /* a limit of the account's own does not pass, as a full server does */
    if ((code != ERR_REFUSED || !session->last_errno) && session->last_errno != ER_USER_LIMIT_REACHED)
        return code;
    sql_check_refused(adapter, session, out);
    return ERR_OK;
}

enum error_code sql_login(struct adapter *adapter, const char *password, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_LOGIN];
    struct findings found = {0};
    enum error_code code = sql_fresh_login(adapter, session, password, &found, err);
    const Mha__Finding *fatal;

    if (code == ERR_OK && session_connected(session))
        code = sql_check_grants(adapter, session, false, &found, err);
    session_close(session);
    fatal = findings_first_fatal(&found);
    if (code == ERR_OK && fatal)
        code = error_set(err, ERR_REFUSED, "%s; to fix it: %s", fatal->problem, fatal->remedy);
    if (code == ERR_OK)
        code = findings_require_complete(&found, err);
    findings_free(&found);
    return code;
}

/* ---- the replicas' ---- */

static enum error_code explain_refusal(const struct adapter *adapter, const char *where, const char *user,
                                       MYSQL *mysql, bool needs_tls, struct error *err)
{
    unsigned number = mysql_errno(mysql);

    if (number == ER_HOST_IS_BLOCKED)
        return error_set(err, ERR_REFUSED,
                         "%s refuses this host after too many connect errors (error %u), and its replicas "
                         "too; to fix it, on that server: %s",
                         where, number, adapter->sql->check->unblock_hosts);
    if (needs_tls)
        return error_set(err, ERR_REFUSED,
                         "%s requires TLS for the replicas' account %.80s (error %u), and replication_tls is "
                         "false here: no replica can make a new connection; set replication_tls = true on "
                         "all nodes, in the group database of agent.conf, and restart their agents",
                         where, user, number);
    return error_set(err, ERR_REFUSED,
                     "%s refuses the replicas' account %.80s (error %u: %.120s); compare that account there "
                     "(SHOW CREATE USER) with %.200s%s",
                     where, user, number, mysql_error(mysql), adapter->settings->replication_password_file,
                     connection_tls_note(mysql));
}

/* ERR_REFUSED: that server answers, but not to this account. One that is locked is so on purpose: the
 * acknowledgements of its node do not count there now. */
static enum error_code try_account(const struct adapter *adapter, const char *host, unsigned port,
                                   const char *user, struct error *err)
{
    MYSQL *mysql = connection_new(DIAL_S, DIAL_S);
    char where[DB_TEXT_BYTES + 16];
    enum error_code code;
    unsigned number;

    if (!mysql)
        return ERR_OK;
    code = connection_as_replica(mysql, adapter->settings, host, port, user, err);
    number = mysql_errno(mysql);
    ip_host_print_port(host, port, where, sizeof where);
    /* ERR_REFUSED stays: no TLS, which is demanded, say */
    if (code == ERR_IO &&
        (session_answer_to_login(number) != ERR_REFUSED || connection_is_locked_out(number)))
        code = ERR_OK;
    else if (code == ERR_IO)
        code = explain_refusal(adapter, where, user, mysql,
                               connection_needs_tls(adapter->settings, host, port, user, DIAL_S), err);
    mysql_close(mysql);
    return code;
}

enum error_code sql_login_as_replica(struct adapter *adapter, const char *host, unsigned port,
                                     bool standing_by, struct error *err)
{
    const struct db_settings *settings = adapter->settings;
    char own[DB_TEXT_BYTES], standby[DB_TEXT_BYTES];

    db_replication_user(settings, settings->node, own, sizeof own);
    db_replication_user(settings, DB_STANDBY_NAME, standby, sizeof standby);
    if (!standing_by)
        TRY(try_account(adapter, host, port, own, err));
    return standing_by || strcmp(own, standby) != 0 ? try_account(adapter, host, port, standby, err) : ERR_OK;
}
