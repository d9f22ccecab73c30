/* sql.h - the few calls that the tests' clients in C make, with the library's default settings: on the client
 * library of MariaDB or MySQL, or with -DLIBPQ on PostgreSQL's, where `database` is a schema of the database
 * postgres. */
#ifndef MHA_TESTS_SQL_H
#define MHA_TESTS_SQL_H

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifdef LIBPQ

#include <libpq-fe.h>

#define SQL_SERVER_ID "current_setting('bed.server_id')::int"
#define SQL_LONG_QUERY "SELECT pg_sleep(3600)"

typedef PGconn sql_session;

static inline bool sql_begin(void)
{
    return true;
}

/* `where`: host, port, user, password, database. *session is to be closed whatever this returns. */
static inline bool sql_connect(sql_session **session, char *const *where)
{
    char options[128];

    snprintf(options, sizeof options, "-c search_path=%s", where[4]);
    *session = PQsetdbLogin(where[0], where[1], options, NULL, "postgres", where[2], where[3]);
    if (*session == NULL)
        exit(1);
    return PQstatus(*session) == CONNECTION_OK;
}

static inline bool sql_run(sql_session *session, const char *statement)
{
    PGresult *result = PQexec(session, statement);
    ExecStatusType status = PQresultStatus(result);

    PQclear(result);
    return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
}

static inline const char *sql_error(sql_session *session)
{
    return PQerrorMessage(session);
}

static inline void sql_close(sql_session *session)
{
    PQfinish(session);
}

#else

#include <mysql.h>

#define SQL_SERVER_ID "@@server_id"
#define SQL_LONG_QUERY "SELECT SLEEP(3600)"

typedef MYSQL sql_session;

static inline bool sql_begin(void)
{
    return mysql_library_init(0, NULL, NULL) == 0;
}

static inline bool sql_connect(sql_session **session, char *const *where)
{
    *session = mysql_init(NULL);
    if (*session == NULL)
        exit(1);
    return mysql_real_connect(*session, where[0], where[2], where[3], where[4], (unsigned)atoi(where[1]),
                              NULL, 0) != NULL;
}

static inline bool sql_run(sql_session *session, const char *statement)
{
    if (mysql_query(session, statement) != 0)
        return false;
    mysql_free_result(mysql_store_result(session));
    return mysql_errno(session) == 0;
}

static inline const char *sql_error(sql_session *session)
{
    return mysql_error(session);
}

static inline void sql_close(sql_session *session)
{
    mysql_close(session);
}

#endif

/* For "%.*s": libpq's messages have several lines. */
#define SQL_ERROR_LINE(session) (int)strcspn(sql_error(session), "\n"), sql_error(session)

#endif
