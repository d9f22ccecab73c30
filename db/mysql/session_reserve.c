/* A connection on a server that has none free.
 *
 * Clients use up max_connections just when the agent is needed: while commits wait, and after a fence. The
 * server keeps one more for an account with CONNECTION ADMIN, and the worker needs several. So one connection
 * is kept in reserve, by which max_connections is raised to the number in use for as long as a login takes:
 * that frees the administrator's one again, and none for a client. A client that is still logging in is counted
 * as well, or it could keep us out, so that one may get in. MySQL's max_user_connections binds us too,
 * and is raised with it. */
#include <mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/clock.h"
#include "db/mysql/session.h"

/* Clients that are being turned away take the administrator's connection for a moment. */
#define TRIES 20
#define AGAIN_US 10000000
/* A lock that is seen so many times in a row is no passing one, as a probe's is. */
#define HELD_POLLS 3
#define POLL_US 40000

struct limits {
    unsigned long long connections, per_user; /* per_user 0: none */
};

static void read_limits(void *context, MYSQL_ROW row)
{
    struct limits *limits = context;

    limits->connections = row[0] ? strtoull(row[0], NULL, 10) : 0;
    limits->per_user = row[1] ? strtoull(row[1], NULL, 10) : 0;
}

static void read_connected(void *context, MYSQL_ROW row)
{
    struct limits *limits = context;
    unsigned long long connected = row[1] ? strtoull(row[1], NULL, 10) : 0;

    if (connected > limits->connections)
        limits->connections = connected;
}

static bool swap_limits(struct session *helper, const struct limits *from, const struct limits *to)
{
    const unsigned long long numbers[] = {from->connections, to->connections, from->per_user, to->per_user};
    char text[4][24];
    struct error ignored;

    for (size_t i = 0; i < 4; i++)
        snprintf(text[i], sizeof text[i], "%llu", numbers[i]);
    return session_run(helper, STATEMENT_LIMITS_SWAP, ARGUMENTS(text[0], text[1], text[2], text[3]),
                       &ignored) == ERR_OK;
}

static bool is_full(const struct session *session, enum error_code code)
{
    return code == ERR_BUSY &&
           (session->last_errno == ER_CON_COUNT_ERROR || session->last_errno == ER_TOO_MANY_USER_CONNECTIONS);
}

/* `session` has just found the server full, as `err` says; `helper` is connected. */
static enum error_code connect_over_limit(struct session *helper, struct session *session, struct error *err)
{
    enum error_code code = ERR_BUSY;
    struct error ignored;

    for (int i = 0; i < TRIES && is_full(session, code); i++) {
        struct limits before = {0}, raised;

        if (session_ask_rows(helper, STATEMENT_LIMITS_ASK, NO_ARGUMENTS, read_limits, &before, &ignored) !=
            ERR_OK)
            break;
        raised = before;
        if (raised.per_user)
            raised.per_user += CONN_COUNT;
        if (session_ask_rows(helper, STATEMENT_CONNECTED, NO_ARGUMENTS, read_connected, &raised, &ignored) !=
                ERR_OK ||
            !swap_limits(helper, &before, &raised))
            break;
        code = session_try_connect(session, err);
        swap_limits(helper, &raised, &before);
    }
    return code;
}

/* By `helper`, which is connected, and may have got the last connection. */
static void keep_reserve(struct session *helper)
{
    struct sessions *list = helper->list;
    struct session *reserve = list->reserve;
    struct error ignored;

    if (pthread_mutex_trylock(&list->reserve_lock) != 0)
        return;
    if (session_connected(reserve) && session_answered(reserve, 0))
        session_close(reserve); /* nothing was asked: the server has ended it */
    if (clock_now_us() >= list->reserve_again_us) {
        enum error_code code = session_try_connect(reserve, &ignored);

        if (is_full(reserve, code))
            code = connect_over_limit(helper, reserve, &ignored);
        if (code != ERR_OK && code != ERR_IO)
            list->reserve_again_us = clock_now_us() + AGAIN_US;
    }
    pthread_mutex_unlock(&list->reserve_lock);
}

enum error_code session_connect(struct session *session, struct error *err)
{
    struct sessions *list = session->list;
    bool was_connected = session_connected(session);
    enum error_code code = session_try_connect(session, err);

    if (!list->reserve)
        return code;
    /* each probe sees to it, and each new connection but a fence's, which is in a hurry */
    if (code == ERR_OK && (session->conn == CONN_PROBE ||
                           (!was_connected && session->conn != CONN_FENCE && session->conn != CONN_SWEEP))) {
        keep_reserve(session);
        return session_connected(session) ? ERR_OK
                                          : error_set(err, ERR_IO, "the connection to the server was lost");
    }
    /* what is only done now and then can wait */
    if (!is_full(session, code) || session->conn == CONN_LOGIN || session->conn == CONN_HOUSEKEEPING)
        return code;
    pthread_mutex_lock(&list->reserve_lock);
    code = connect_over_limit(list->reserve, session, err);
    pthread_mutex_unlock(&list->reserve_lock);
    return code;
}

/* ---- a statement that gives way ---- */

/* The state of the session `id`, if it waits for a lock while the service waits for the agent; else "". */
static void ask_holdup(struct session *helper, const char *id, char *state, size_t size)
{
    uint64_t urgent = 0;
    struct error ignored;

    state[0] = '\0';
    if (session_ask_number(helper, STATEMENT_CLOSED_ASK, NO_ARGUMENTS, &urgent, &ignored) == ERR_OK &&
        !urgent)
        session_ask_number(helper, STATEMENT_WAITING_ASK, NO_ARGUMENTS, &urgent, &ignored);
    if (urgent)
        session_ask_text(helper, STATEMENT_STATE_OF, ARGUMENTS(id), state, size, &ignored);
    if (!session_state_is_lock_wait(state))
        state[0] = '\0';
}

static void cancel_query(struct sessions *list, const char *id)
{
    struct error ignored;

    pthread_mutex_lock(&list->reserve_lock);
    session_run(list->reserve, STATEMENT_KILL_QUERY, ARGUMENTS(id), &ignored);
    pthread_mutex_unlock(&list->reserve_lock);
}

enum error_code session_run_giving_way(struct session *session, enum statement statement,
                                       const char *const *arguments, struct error *err)
{
    struct sessions *list = session->list;
    char id[24], state[128] = "";
    unsigned held = 0;
    enum error_code code;

    TRY(session_send(session, statement, arguments, err));
    snprintf(id, sizeof id, "%lu", mysql_thread_id(session->mysql));
    while (held < HELD_POLLS && !session_answered(session, clock_now_us() + POLL_US)) {
        pthread_mutex_lock(&list->reserve_lock);
        ask_holdup(list->reserve, id, state, sizeof state);
        pthread_mutex_unlock(&list->reserve_lock);
        held = state[0] ? held + 1 : 0;
    }
    if (held == HELD_POLLS)
        cancel_query(list, id);
    code = session_finish(session, statement, err);
    /* Interrupted, it would go on waiting in the server, and a fence's read_only behind it. */
    if (code == ERR_IO)
        cancel_query(list, id);
    return (code == ERR_REFUSED || code == ERR_TIMEOUT) && held == HELD_POLLS
               ? error_set(err, ERR_TIMEOUT, "%s", state)
               : code;
}
