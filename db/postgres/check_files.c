/* The preflight: would a reload take effect, and would the server start again with its files as they are now?
 * The agent does everything by reloads and restarts, and a running server keeps quiet about a mistake in its
 * files. Nothing is reloaded here: the server parses them on trial, in mha4rdb.file_errors(). */
#include <stdio.h>

#include "db/postgres/check_parts.h"

#define ERRORS_MAX "4" /* the other findings need room as well */

enum column { FILE_NAME, LINE, ERROR, STOPS_RELOAD };

/* By the catalogues, which need no privilege. A function that is missing, or powerless, has its own
 * finding. */
static const char can_ask[] =
    "SELECT EXISTS (SELECT FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace"
    " JOIN pg_roles r ON r.oid = proowner WHERE nspname = 'mha4rdb' AND proname = $1::text"
    " AND rolsuper AND prosecdef AND has_schema_privilege(n.oid, 'USAGE')"
    " AND has_function_privilege(p.oid, 'EXECUTE'))";

enum error_code pg_has_function(struct pg_check *check, const char *name, bool *has)
{
    int64_t can = 0;
    enum error_code code = pg_number(check->session, can_ask, PG_PARAMETERS(name), &can, check->err);

    *has = can != 0;
    return code;
}

static void report_file_error(struct pg_check *check, const PGresult *rows, int row)
{
    const char *file = PQgetvalue(rows, row, FILE_NAME), *line = PQgetvalue(rows, row, LINE);
    bool stops_reload = PQgetvalue(rows, row, STOPS_RELOAD)[0] == 't';
    char remedy[REMEDY_BYTES];

    snprintf(remedy, sizeof remedy, "correct %s%s%s%s   (then: SELECT pg_reload_conf();)",
             line[0] ? "line " : "", line, line[0] ? " of " : "", file);
    finding_add(
        check->out, FOUND(FINDING_CONFIGURATION_ERROR, .fatal = true), remedy, "%s: %s",
        stops_reload
            ? "the server cannot reload its configuration, which the agent needs, and would not start again"
            : "the server would not start again",
        PQgetvalue(rows, row, ERROR));
}

enum error_code pg_check_files(struct pg_check *check)
{
    PGresult *rows;
    bool can;

    TRY(pg_has_function(check, "file_errors", &can));
    if (!can)
        return ERR_OK;
    TRY(pg_query(check->session,
                 "SELECT file, line, error, stops_reload FROM mha4rdb.file_errors() LIMIT " ERRORS_MAX, NULL,
                 &rows, check->err));
    for (int i = 0; i < PQntuples(rows); i++)
        report_file_error(check, rows, i);
    PQclear(rows);
    return ERR_OK;
}
