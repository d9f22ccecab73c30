#include "db/mysql/query.h"

#include <errmsg.h>
#include <mysqld_error.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "db/mysql/connection.h"
#include "db/peer_tls.h"
#include "db/position/errant.h"

#define CONNECT_TIMEOUT_S 5u
#define OTHER_READ_S 30u

/* MariaDB's client library has no name for it. */
#define SECURE_TRANSPORT_REQUIRED 3159
/* Nor has MySQL's for this one, of a session that somebody ended: a fence, say. */
#define CONNECTION_KILLED 1927

/* An account with REQUIRE SSL is refused like one with a wrong password; and a server without TLS refuses a
 * password that it would have been told by TLS (tried on 9.7). */
static const char *about_tls(unsigned number, const struct db_settings *settings)
{
    bool demanded = settings->replication_tls;

    if (number == CR_SSL_CONNECTION_ERROR && peer_tls_verifies(settings))
        return "; mhactl check says what is wrong with its certificate";
    if (number == SECURE_TRANSPORT_REQUIRED)
        return "; set replication_tls = true in agent.conf";
    if (number == CR_SSL_CONNECTION_ERROR && demanded)
        return "; replication_tls requires TLS";
    if (number != ER_ACCESS_DENIED_ERROR)
        return "";
    return demanded ? "; that can also mean that it offers no TLS, which replication_tls requires"
                    : "; if that server has require_secure_transport, or that account REQUIRE SSL, set "
                      "replication_tls = true in agent.conf";
}

static enum error_code connect_failed(struct query *sql, MYSQL *mysql, const char *user, const char *where,
                                      struct error *err)
{
    unsigned number = mysql_errno(mysql);
    bool refused = number == ER_ACCESS_DENIED_ERROR || number == ER_ACCESS_DENIED_NO_PASSWORD_ERROR ||
                   number == ER_ACCOUNT_HAS_BEEN_LOCKED || number == ER_HOST_NOT_PRIVILEGED ||
                   number == ER_PLUGIN_IS_NOT_LOADED || number == SECURE_TRANSPORT_REQUIRED;

    sql->last_errno = number;
    error_set(err, refused ? ERR_REFUSED : ERR_IO, "%s (%s) as %s: %s", sql->who, where, user,
              mysql_error(mysql));
    mysql_close(mysql);
    return refused ? ERR_REFUSED : ERR_IO;
}

static enum error_code check_kind(struct query *sql, const struct db_settings *settings, struct error *err)
{
    struct dialect server = connection_server(sql->mysql);
    enum error_code code;

    sql->mariadb = server.kind == DIALECT_MARIADB;
    sql->version = server.version;
    if (sql->mariadb == settings->kind->mariadb)
        return ERR_OK;
    code = error_set(err, ERR_REFUSED, "%s is %s, but database.kind is \"%s\"", sql->who,
                     mysql_get_server_info(sql->mysql), settings->kind->name);
    query_close(sql);
    return code;
}

/* Whatever the server's settings allow the sessions of its clients: these wait, and read for long. */
static enum error_code set_up_session(struct query *sql, struct error *err)
{
    enum error_code code = query_run(
        sql, err,
        "SET SESSION wait_timeout = 31536000, lock_wait_timeout = 10, autocommit = 1, sql_mode = '', "
        "sql_big_selects = 1, sql_select_limit = 18446744073709551615, %s = 0, "
        "long_query_time = 31536000", /* the slow query log would get the password of CLONE */
        sql->mariadb ? "max_statement_time" : "max_execution_time");

    if (code != ERR_OK)
        query_close(sql);
    return code;
}

enum error_code query_connect_own(struct query *sql, const struct db_settings *settings, unsigned read_s,
                                  struct error *err)
{
    MYSQL *mysql = connection_new(CONNECT_TIMEOUT_S, read_s);

    *sql = (struct query){.who = "this server"};
    if (!mysql)
        return error_set(err, ERR_NO_MEMORY, "no memory for a connection");
    if (!connection_to_own(mysql, settings, NULL))
        return connect_failed(sql, mysql, settings->user, settings->socket, err);
    sql->mysql = mysql;
    TRY(check_kind(sql, settings, err));
    return set_up_session(sql, err);
}

void query_other_user(const struct db_settings *settings, char *out, size_t size)
{
    db_replication_user(settings, DB_STANDBY_NAME, out, size);
}

enum error_code query_connect_other(struct query *sql, const struct db_settings *settings, const char *host,
                                    unsigned port, const char *who, struct error *err)
{
    MYSQL *mysql = connection_new(CONNECT_TIMEOUT_S, OTHER_READ_S);
    char user[DB_TEXT_BYTES], where[DB_TEXT_BYTES + 16];
    enum error_code code;

    *sql = (struct query){.who = who};
    if (!mysql)
        return error_set(err, ERR_NO_MEMORY, "no memory for a connection");
    query_other_user(settings, user, sizeof user);
    ip_host_print_port(host, port, where, sizeof where);
    code = connection_as_replica(mysql, settings, host, port, user, err);
    if (code == ERR_REFUSED) {
        mysql_close(mysql);
        return code;
    }
    if (code != ERR_OK) {
        code = connect_failed(sql, mysql, user, where, err);
        strncat(err->text, about_tls(sql->last_errno, settings), sizeof err->text - strlen(err->text) - 1);
        return code;
    }
    sql->mysql = mysql;
    TRY(check_kind(sql, settings, err));
    return set_up_session(sql, err);
}

int query_socket(const struct query *sql)
{
    return connection_fd(sql->mysql);
}

void query_close(struct query *sql)
{
    if (sql->mysql)
        mysql_close(sql->mysql);
    sql->mysql = NULL;
}

struct query *query_open(void)
{
    return calloc(1, sizeof(struct query));
}

void query_free(struct query *sql)
{
    if (sql)
        query_close(sql);
    free(sql);
}

bool query_is_connected(const struct query *sql)
{
    return sql->mysql != NULL;
}

bool query_is_lost(const struct query *sql)
{
    unsigned number = mysql_errno(sql->mysql);

    return number == 0 || (number >= CR_MIN_ERROR && number <= CR_MAX_ERROR) || number >= 5000 ||
           number == ER_SERVER_SHUTDOWN || number == CONNECTION_KILLED;
}

static enum error_code query_error(struct query *sql, struct error *err)
{
    sql->last_errno = mysql_errno(sql->mysql);
    return error_set(err, query_is_lost(sql) ? ERR_IO : ERR_REFUSED, "%s: %s (%u)", sql->who,
                     CONNECTION_ERROR(sql->mysql), sql->last_errno);
}

static enum error_code send_query(struct query *sql, bool stream, MYSQL_RES **out, struct error *err,
                                  const char *format, va_list arguments)
{
    char text[QUERY_TEXT_BYTES];
    int n = vsnprintf(text, sizeof text, format, arguments);

    *out = NULL;
    sql->last_errno = 0;
    if (n < 0 || (size_t)n >= sizeof text)
        return error_set(err, ERR_INVALID, "a statement is too long");
    if (mysql_real_query(sql->mysql, text, (unsigned long)n) != 0)
        return query_error(sql, err);
    *out = stream ? mysql_use_result(sql->mysql) : mysql_store_result(sql->mysql);
    if (!*out && mysql_field_count(sql->mysql) != 0)
        return query_error(sql, err);
    return ERR_OK;
}

enum error_code query_ask(struct query *sql, bool stream, MYSQL_RES **out, struct error *err,
                          const char *format, ...)
{
    va_list arguments;
    enum error_code code;

    va_start(arguments, format);
    code = send_query(sql, stream, out, err, format, arguments);
    va_end(arguments);
    return code;
}

enum error_code query_run(struct query *sql, struct error *err, const char *format, ...)
{
    MYSQL_RES *result;
    va_list arguments;
    enum error_code code;

    va_start(arguments, format);
    code = send_query(sql, false, &result, err, format, arguments);
    va_end(arguments);
    mysql_free_result(result);
    return code;
}

enum error_code query_text(struct query *sql, char *out, size_t size, struct error *err, const char *format,
                           ...)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    va_list arguments;
    enum error_code code;

    out[0] = '\0';
    va_start(arguments, format);
    code = send_query(sql, false, &result, err, format, arguments);
    va_end(arguments);
    if (code != ERR_OK || !result)
        return code;
    row = mysql_fetch_row(result);
    if (row && row[0] && (size_t)snprintf(out, size, "%s", row[0]) >= size)
        code = error_set(err, ERR_INVALID, "%s: a result is too long", sql->who);
    mysql_free_result(result);
    return code;
}

bool query_quote(struct query *sql, const char *text, char *out, size_t size)
{
    size_t length = strlen(text);

    if (2 * length + 3 > size)
        return false;
    out[0] = '\'';
    length = mysql_real_escape_string(sql->mysql, out + 1, text, length);
    out[length + 1] = '\'';
    out[length + 2] = '\0';
    return true;
}

/* See mariadb_own.c. Most servers have no such table, and a donor does not let us read it. */
static enum error_code add_noted_gtids(struct query *sql, struct position *state, struct error *err)
{
    char text[QUERY_TEXT_BYTES];
    struct position noted;
    enum error_code code = query_text(sql, text, sizeof text, err,
                                      "SELECT COALESCE(GROUP_CONCAT(domain, '-', server, '-', kept), '') "
                                      "FROM mha4rdb.unchanged WHERE last = 0");

    if (code == ERR_REFUSED &&
        (sql->last_errno == ER_NO_SUCH_TABLE || sql->last_errno == ER_TABLEACCESS_DENIED_ERROR))
        return ERR_OK;
    if (code != ERR_OK || !position_parse(text, &noted))
        return code;
    for (unsigned i = 0; i < noted.count; i++)
        errant_add_earlier(state, noted.items[i]);
    return ERR_OK;
}

enum error_code query_position(struct query *sql, struct position *out, struct error *err)
{
    char text[QUERY_TEXT_BYTES];
    struct position applied;

    TRY(query_text(sql, text, sizeof text, err, "SELECT @@global.%s",
                   sql->mariadb ? "gtid_binlog_state" : "gtid_executed"));
    if (!position_parse(text, out))
        return error_set(err, ERR_INVALID,
                         "%s: its GTID state cannot be compared: more than %d parts, or GTIDs with tags",
                         sql->who, POSITION_ITEMS_MAX);
    if (!sql->mariadb)
        return ERR_OK;
    TRY(query_text(sql, text, sizeof text, err, "SELECT @@global.gtid_slave_pos"));
    if (!position_parse(text, &applied) || !position_merge(out, &applied))
        return error_set(err, ERR_INVALID, "%s: its GTID state has more than %d parts", sql->who,
                         POSITION_ITEMS_MAX);
    return add_noted_gtids(sql, out, err);
}

enum error_code query_reset_binlog(struct query *sql, const struct position *state, struct error *err)
{
    char text[QUERY_TEXT_BYTES / 2];

    if (!position_format_state(state, text, sizeof text))
        return error_set(err, ERR_INVALID, "%s: its new GTID state is too long", sql->who);
    TRY(query_run(sql, err, "RESET MASTER"));
    return query_run(sql, err, "SET GLOBAL gtid_binlog_state = '%s'", text);
}

enum error_code query_settle_binlog(struct query *sql, const struct position *state, struct error *err)
{
    char text[QUERY_TEXT_BYTES];
    struct position found;

    TRY(query_text(sql, text, sizeof text, err, "SELECT @@global.gtid_binlog_state"));
    if (position_parse(text, &found) && position_compare(&found, state) == POSITION_EQUAL)
        return ERR_OK;
    return query_reset_binlog(sql, state, err);
}
