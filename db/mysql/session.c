#include "db/mysql/session.h"

#include <errmsg.h>
#include <errno.h>
#include <mysqld_error.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "common/base/clock.h"
#include "db/mysql/connection.h"
#include "db/profile.h"

#define STATEMENT_BYTES 16384
/* The library's timeouts: backstops behind the main thread's own deadlines. */
#define CONNECT_TIMEOUT_S 2u
#define READ_TIMEOUT_S 120u

static const char *text_of(const struct session *session, enum statement statement)
{
    const char *own = session->list->variant ? session->list->variant->text(statement) : NULL;

    return own ? own : dialect_text(statement, session->dialect);
}

bool session_open_library(void)
{
    return mysql_library_init(0, NULL, NULL) == 0;
}

void sessions_init(struct sessions *list)
{
    memset(list, 0, sizeof *list);
    pthread_mutex_init(&list->lock, NULL);
    pthread_mutex_init(&list->reserve_lock, NULL);
    for (int i = 0; i < CONN_COUNT; i++)
        list->entries[i].fd = -1;
}

void sessions_interrupt(struct sessions *list, enum adapter_connection conn)
{
    pthread_mutex_lock(&list->lock);
    if (list->entries[conn].fd >= 0)
        shutdown(list->entries[conn].fd, SHUT_RDWR);
    pthread_mutex_unlock(&list->lock);
}

void sessions_refuse(struct sessions *list, enum adapter_connection conn, bool refused)
{
    pthread_mutex_lock(&list->lock);
    if (refused)
        list->refused |= 1u << conn;
    else
        list->refused &= ~(1u << conn);
    pthread_mutex_unlock(&list->lock);
}

/* A line notices that only when it is next used, and a restarted server gives its id to somebody else. */
static bool is_hung_up(int fd)
{
    struct pollfd poll_fd = {.fd = fd, .events = POLLRDHUP};

    return poll(&poll_fd, 1, 0) > 0;
}

bool sessions_ids(struct sessions *list, unsigned long ids[CONN_COUNT])
{
    bool settled = true;

    pthread_mutex_lock(&list->lock);
    for (int i = 0; i < CONN_COUNT; i++) {
        ids[i] = is_hung_up(list->entries[i].fd) ? 0 : list->entries[i].id;
        settled = settled && !list->entries[i].connecting;
    }
    pthread_mutex_unlock(&list->lock);
    return settled;
}

/* false: this connection may not connect. */
static bool begin_connect(struct session *session)
{
    struct session_entry *entry = &session->list->entries[session->conn];
    bool refused;

    pthread_mutex_lock(&session->list->lock);
    refused = (session->list->refused & (1u << session->conn)) != 0;
    *entry = (struct session_entry){.connecting = !refused, .fd = -1};
    pthread_mutex_unlock(&session->list->lock);
    return !refused;
}

static void set_entry(struct session *session, unsigned long id, int fd)
{
    struct session_entry *entry = &session->list->entries[session->conn];

    pthread_mutex_lock(&session->list->lock);
    *entry = (struct session_entry){.id = id, .fd = fd};
    pthread_mutex_unlock(&session->list->lock);
}

void session_init(struct session *session, const struct db_settings *settings, struct sessions *list,
                  enum adapter_connection conn)
{
    *session = (struct session){.settings = settings, .list = list, .conn = conn};
}

bool session_connected(const struct session *session)
{
    return session->mysql != NULL;
}

void sessions_renew(struct sessions *list)
{
    atomic_fetch_add(&list->logins, 1);
}

bool session_is_outdated(const struct session *session)
{
    return session->logins != atomic_load(&session->list->logins);
}

void session_close(struct session *session)
{
    if (!session->mysql)
        return;
    set_entry(session, 0, -1); /* before the descriptor's number can become another's */
    if (session->round)
        round_forget(session->round);
    mysql_close(session->mysql);
    session->mysql = NULL;
}

enum error_code session_answer_to_login(unsigned number)
{
    switch (number) {
    case ER_CON_COUNT_ERROR:
    case ER_TOO_MANY_USER_CONNECTIONS:
    case ER_USER_LIMIT_REACHED:
    case ER_OUTOFMEMORY:
    case ER_OUT_OF_RESOURCES:
    case ER_CANT_CREATE_THREAD:
        return ERR_BUSY;
    case ER_HANDSHAKE_ERROR:
    case ER_SERVER_SHUTDOWN:
    case ER_NET_READ_ERROR:
    case ER_NET_READ_INTERRUPTED:
    case ER_NET_PACKETS_OUT_OF_ORDER:
    case SESSION_ERRNO_KILLED_MARIADB:
    case SESSION_ERRNO_KILLED_MYSQL:
        return ERR_IO;
    case CR_AUTH_PLUGIN_CANNOT_LOAD:
    case SESSION_ERRNO_AUTH_PLUGIN:
        return ERR_REFUSED;
    default:
        return number >= 1000 && !(number >= CR_MIN_ERROR && number <= CR_MAX_ERROR) && number < 5000
                   ? ERR_REFUSED
                   : ERR_IO;
    }
}

static enum error_code connect_failed(struct session *session, MYSQL *mysql, struct error *err)
{
    const struct db_settings *settings = session->settings;
    unsigned number = mysql_errno(mysql);
    enum error_code code;

    session->last_errno = number;
    snprintf(session->refusal, sizeof session->refusal, "%s", mysql_error(mysql));
    switch (session_answer_to_login(number)) {
    case ERR_BUSY:
        code = error_set(err, ERR_BUSY, "too many connections: %s", mysql_error(mysql));
        break;
    case ERR_REFUSED:
        code = error_set(err, ERR_REFUSED,
                         "the server refuses the agent's account %s@localhost: %s; see `mhactl check`",
                         settings->user, mysql_error(mysql));
        break;
    default:
        code = error_set(err, ERR_IO, "%s: %s (%u)", settings->socket, mysql_error(mysql), number);
    }
    set_entry(session, 0, -1);
    mysql_close(mysql);
    return code;
}

static enum error_code check_server(const struct session *session, struct error *err)
{
    bool mariadb = session->dialect.kind == DIALECT_MARIADB;
    bool wanted = session->settings->kind->mariadb;
    const struct db_profile *profile = wanted ? &db_mariadb : &db_mysql;
    unsigned least = wanted ? db_profile_number(profile->oldest[0]) : DIALECT_MYSQL_MIN;
    const char *info = mysql_get_server_info(session->mysql);

    if (mariadb == wanted && session->dialect.version >= least)
        return ERR_OK;
    return error_set(err, ERR_REFUSED, "the server is %s; %s %s or later is needed", info ? info : "unknown",
                     profile->product, profile->oldest[0]);
}

enum error_code session_try_connect(struct session *session, struct error *err)
{
    MYSQL *mysql;
    enum error_code code;

    /* a fence takes the connection that it has: sql_prepare_fence renews it */
    if (session->mysql &&
        (!session_is_outdated(session) || session->conn == CONN_FENCE || session->conn == CONN_SWEEP))
        return ERR_OK;
    session_close(session);
    session->last_errno = 0;
    session->logins = atomic_load(&session->list->logins);
    /* other connections wait for the reserve, and nobody interrupts it */
    mysql =
        connection_new(CONNECT_TIMEOUT_S, session->conn == CONN_RESERVE ? CONNECT_TIMEOUT_S : READ_TIMEOUT_S);
    if (!mysql)
        return error_set(err, ERR_NO_MEMORY, "no memory for a connection");
    if (!begin_connect(session)) {
        mysql_close(mysql);
        return error_set(err, ERR_BUSY, "the server is being fenced");
    }
    if (!connection_to_own(mysql, session->settings, session->password))
        return connect_failed(session, mysql, err);
    session->mysql = mysql;
    set_entry(session, mysql_thread_id(mysql), connection_fd(mysql));
    session->dialect = connection_server(mysql);
    code = check_server(session, err);
    if (code != ERR_OK) {
        session_close(session);
        return code;
    }
    code = session_run(session, STATEMENT_SESSION_SETUP, NO_ARGUMENTS, err);
    if (code == ERR_OK && session->list->variant)
        code = session->list->variant->setup(session, err);
    if (code != ERR_OK)
        session_close(session);
    return code;
}

/* Puts the arguments into the statement's text; false: it does not fit. */
static bool fill_in_arguments(struct session *session, const char *text, const char *const *arguments,
                              char *out, size_t size)
{
    size_t used = 0, count = 0;
    bool moved = atomic_load(&session->list->processlist_moved);

    while (arguments && arguments[count])
        count++;
    for (; *text; text++) {
        if (moved && strncmp(text, DIALECT_PROCESSLIST, strlen(DIALECT_PROCESSLIST)) == 0) {
            if (used + strlen(DIALECT_PROCESSLIST_NEXT) >= size)
                return false;
            memcpy(out + used, DIALECT_PROCESSLIST_NEXT, strlen(DIALECT_PROCESSLIST_NEXT));
            used += strlen(DIALECT_PROCESSLIST_NEXT);
            text += strlen(DIALECT_PROCESSLIST) - 1;
            continue;
        }
        size_t n = (text[0] == '$' || text[0] == '?') && text[1] >= '1' && text[1] <= '9'
                       ? (size_t)(text[1] - '0')
                       : 0;
        const char *argument;

        if (n == 0) {
            if (used + 1 >= size)
                return false;
            out[used++] = *text;
            continue;
        }
        if (n > count)
            return false;
        argument = arguments[n - 1];
        if (used + 2 * strlen(argument) + 3 > size)
            return false;
        if (*text == '?') {
            out[used++] = '\'';
            used += mysql_real_escape_string(session->mysql, out + used, argument, strlen(argument));
            out[used++] = '\'';
        } else {
            memcpy(out + used, argument, strlen(argument));
            used += strlen(argument);
        }
        text++;
    }
    out[used] = '\0';
    return true;
}

bool session_lacks_privilege(const struct session *session)
{
    unsigned number = session->last_errno;

    return number == ER_DBACCESS_DENIED_ERROR || number == ER_TABLEACCESS_DENIED_ERROR ||
           number == ER_COLUMNACCESS_DENIED_ERROR || number == ER_SPECIFIC_ACCESS_DENIED_ERROR;
}

bool session_timed_out(const struct session *session)
{
    unsigned number = session->last_errno;

    return number == ER_LOCK_WAIT_TIMEOUT || number == ER_LOCK_DEADLOCK ||
           number == SESSION_ERRNO_STATEMENT_TIMEOUT_MARIADB ||
           number == SESSION_ERRNO_STATEMENT_TIMEOUT_MYSQL || number == SESSION_ERRNO_ACL_LOCK_MYSQL;
}

static enum error_code statement_error(struct session *session, enum statement statement, struct error *err)
{
    unsigned number = mysql_errno(session->mysql);
    const char *text = text_of(session, statement); /* without its arguments: one may be a password */
    enum error_code code;

    session->last_errno = number;
    if (session_timed_out(session))
        return error_set(err, ERR_TIMEOUT, "%.60s: %s", text, mysql_error(session->mysql));
    /* 2000 and up are the library's own: the connection cannot be trusted any more; so are the words of a
     * session that was killed. */
    if ((number >= CR_MIN_ERROR && number <= CR_MAX_ERROR) || number >= 5000 ||
        number == SESSION_ERRNO_KILLED_MARIADB || number == SESSION_ERRNO_KILLED_MYSQL ||
        number == SESSION_ERRNO_IDLE_MYSQL || number == ER_SERVER_SHUTDOWN || number == 0) {
        code = error_set(err, ERR_IO, "%.60s: %s", text,
                         number ? mysql_error(session->mysql) : "connection lost");
        session_close(session);
        return code;
    }
    return error_set(err, ERR_REFUSED, "%.60s: %s (%u)%s", text, CONNECTION_ERROR(session->mysql), number,
                     session_lacks_privilege(session) ? "; `mhactl check` shows the GRANT that is needed"
                                                      : "");
}

/* `text` has room for STATEMENT_BYTES. */
static enum error_code compose_statement(struct session *session, enum statement statement,
                                         const char *const *arguments, char *text, struct error *err)
{
    const char *pattern = text_of(session, statement);

    session->last_errno = 0;
    if (!session->mysql)
        return error_set(err, ERR_IO, "not connected to the server");
    if (!pattern)
        return error_set(err, ERR_INVALID, "this kind of server does not support the statement");
    if (!fill_in_arguments(session, pattern, arguments, text, STATEMENT_BYTES))
        return error_set(err, ERR_INVALID, "a statement is too long");
    return ERR_OK;
}

static enum error_code send_text(struct session *session, enum statement statement, const char *text,
                                 struct error *err)
{
    if (session->round)
        round_end(session->round, session->mysql);
    return mysql_send_query(session->mysql, text, strlen(text)) == 0
               ? ERR_OK
               : statement_error(session, statement, err);
}

enum error_code session_send(struct session *session, enum statement statement, const char *const *arguments,
                             struct error *err)
{
    char text[STATEMENT_BYTES];

    TRY(compose_statement(session, statement, arguments, text, err));
    return send_text(session, statement, text, err);
}

bool session_answered(struct session *session, uint64_t until_us)
{
    for (;;) {
        uint64_t now_us = clock_now_us(), left_us = until_us > now_us ? until_us - now_us : 0;
        struct timespec left = {.tv_sec = (time_t)(left_us / 1000000),
                                .tv_nsec = (long)(left_us % 1000000) * 1000};
        struct pollfd poll_fd = {.fd = session->mysql ? connection_fd(session->mysql) : -1, .events = POLLIN};
        int ready = poll_fd.fd < 0 ? 1 : ppoll(&poll_fd, 1, &left, NULL);
        if (ready != 0 && !(ready < 0 && errno == EINTR))
            return true;
        if (left_us == 0)
            return false;
    }
}

static enum error_code take_answer(struct session *session, enum statement statement, bool of_round,
                                   MYSQL_RES **out, struct error *err)
{
    *out = NULL;
    if (!session->mysql)
        return error_set(err, ERR_IO, "not connected to the server");
    if ((of_round ? round_read(session->round, session->mysql) : mysql_read_query_result(session->mysql)) !=
        0)
        return statement_error(session, statement, err);
    *out = mysql_store_result(session->mysql);
    if (!*out && mysql_field_count(session->mysql) != 0)
        return statement_error(session, statement, err);
    return ERR_OK;
}

enum error_code session_finish_number(struct session *session, enum statement statement, uint64_t *out,
                                      struct error *err)
{
    MYSQL_RES *result;
    enum error_code code = take_answer(session, statement, false, &result, err);
    MYSQL_ROW row = result ? mysql_fetch_row(result) : NULL;

    *out = row && row[0] ? strtoull(row[0], NULL, 10) : 0;
    mysql_free_result(result);
    return code;
}

enum error_code session_finish(struct session *session, enum statement statement, struct error *err)
{
    uint64_t unused;

    return session_finish_number(session, statement, &unused, err);
}

/* The last failure was that the server does not have the table of the sessions where it was. */
static bool lacks_processlist(const struct session *session, enum statement statement)
{
    return session->last_errno == ER_UNKNOWN_TABLE && session->dialect.kind == DIALECT_MYSQL &&
           strstr(text_of(session, statement), DIALECT_PROCESSLIST);
}

void session_begin_round(struct session *session)
{
    round_begin(session->round, session->mysql);
}

enum error_code session_ask(struct session *session, enum statement statement, const char *const *arguments,
                            MYSQL_RES **out, struct error *err)
{
    char text[STATEMENT_BYTES];
    bool moved = atomic_load(&session->list->processlist_moved), of_round = false;
    enum error_code code = compose_statement(session, statement, arguments, text, err);

    *out = NULL;
    if (code == ERR_OK && session->round)
        of_round = round_has(session->round, session->mysql, text);
    if (code == ERR_OK && !of_round)
        code = send_text(session, statement, text, err);
    if (code == ERR_OK)
        code = take_answer(session, statement, of_round, out, err);
    if (session->round && *out)
        round_note(session->round, text);
    if (code != ERR_REFUSED || moved || !lacks_processlist(session, statement))
        return code;
    atomic_store(&session->list->processlist_moved, true);
    return session_ask(session, statement, arguments, out, err);
}

enum error_code session_run(struct session *session, enum statement statement, const char *const *arguments,
                            struct error *err)
{
    MYSQL_RES *result;
    enum error_code code = session_ask(session, statement, arguments, &result, err);

    mysql_free_result(result);
    return code;
}

enum error_code session_ask_row(struct session *session, enum statement statement, const char *what,
                                MYSQL_RES **result, MYSQL_ROW *row, struct error *err)
{
    enum error_code code = session_ask(session, statement, NO_ARGUMENTS, result, err);

    *row = code == ERR_OK && *result ? mysql_fetch_row(*result) : NULL;
    if (code != ERR_OK || *row)
        return code;
    mysql_free_result(*result);
    return error_set(err, ERR_IO, "the server did not return %s", what);
}

enum error_code session_ask_rows(struct session *session, enum statement statement,
                                 const char *const *arguments, session_visit visit, void *context,
                                 struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;

    TRY(session_ask(session, statement, arguments, &result, err));
    if (!result)
        return ERR_OK;
    while ((row = mysql_fetch_row(result)))
        visit(context, row);
    mysql_free_result(result);
    return ERR_OK;
}

enum error_code session_ask_text(struct session *session, enum statement statement,
                                 const char *const *arguments, char *out, size_t size, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = session_ask(session, statement, arguments, &result, err);

    out[0] = '\0';
    if (code != ERR_OK)
        return code;
    row = result ? mysql_fetch_row(result) : NULL;
    if (!row)
        code = error_set(err, ERR_INVALID, "%.60s: no result", text_of(session, statement));
    else if (row[0] && (size_t)snprintf(out, size, "%s", row[0]) >= size)
        code = error_set(err, ERR_INVALID, "%.60s: the result is too long", text_of(session, statement));
    mysql_free_result(result);
    return code;
}

enum error_code session_ask_number(struct session *session, enum statement statement,
                                   const char *const *arguments, uint64_t *out, struct error *err)
{
    char text[64];
    enum error_code code = session_ask_text(session, statement, arguments, text, sizeof text, err);

    *out = code == ERR_OK ? strtoull(text, NULL, 10) : 0;
    return code;
}

bool session_state_is_lock_wait(const char *state)
{
    return strncmp(state, "Waiting for ", 12) == 0 && strstr(state, " lock") != NULL;
}

/* Tried on MySQL 8.0.33: a session that has compressed its transaction goes on saying so for the rest of its commit. */
bool session_state_is_commit_wait(const char *state)
{
    return strncmp(state, "Waiting for semi-sync ACK", 25) == 0 ||
           strcmp(state, "waiting for handler commit") == 0 ||
           strcmp(state, "Compressing transaction changes.") == 0;
}
