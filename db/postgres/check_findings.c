/* How the parts of the preflight report what they find. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/secret.h"
#include "db/postgres/check_parts.h"

#define ROWS_MAX 6 /* of one question: the others' findings need room as well */
#define STATE_NO_PRIVILEGE "42501"

void pg_finding(struct pg_check *check, bool fatal, enum finding what, const char *subject,
                const char *remedy, const char *problem, ...)
{
    struct db_finding *item;
    va_list args;

    if (check->out->count == FINDINGS_MAX)
        return;
    item = &check->out->items[check->out->count++];
    item->fatal = fatal;
    item->name = finding_name(what);
    snprintf(item->subject, sizeof item->subject, "%s", subject ? subject : finding_subject(what));
    /* Half a statement must not be pasted. */
    snprintf(item->remedy, sizeof item->remedy, "%s",
             strlen(remedy) < sizeof item->remedy ? remedy : "(too long to be shown)");
    va_start(args, problem);
    vsnprintf(item->problem, sizeof item->problem, problem, args);
    va_end(args);
    secret_hide(item->problem, strlen(item->problem) == sizeof item->problem - 1);
}

enum error_code pg_find(struct pg_check *check, bool fatal, enum finding what, const char *statement,
                        const char *const *parameters)
{
    PGresult *rows;
    enum error_code code = pg_query(check->session, statement, parameters, &rows, check->err);

    if (code == ERR_REFUSED && check->lacks_privilege &&
        strcmp(check->session->state, STATE_NO_PRIVILEGE) == 0)
        return ERR_OK;
    if (code != ERR_OK)
        return code;
    for (int i = 0; i < PQntuples(rows) && i < ROWS_MAX; i++)
        pg_finding(check, fatal, what, NULL, PQgetvalue(rows, i, 1), "%s", PQgetvalue(rows, i, 0));
    PQclear(rows);
    return ERR_OK;
}
