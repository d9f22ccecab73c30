/* Findings that a statement words. */
#include <string.h>

#include "common/base/quote.h"
#include "db/postgres/check_parts.h"

#define ROWS_MAX 6 /* of one question: the others' findings need room as well */
#define STATE_NO_PRIVILEGE "42501"

enum error_code pg_find(struct pg_check *check, const struct finding *found, const char *statement,
                        const char *const *parameters)
{
    PGresult *rows;
    enum error_code code = pg_query(check->session, statement, parameters, &rows, check->err);

    if (code == ERR_REFUSED && check->lacks_privilege &&
        strcmp(check->session->state, STATE_NO_PRIVILEGE) == 0)
        return ERR_OK;
    if (code != ERR_OK)
        return code;
    for (int i = 0; i < PQntuples(rows) && i < ROWS_MAX; i++) {
        struct text remedy = {0};

        quote_respell_pg_names(&remedy, PQgetvalue(rows, i, 1));
        finding_add(check->out, found, remedy.failed ? NO_REMEDY : remedy.data, "%s", PQgetvalue(rows, i, 0));
        text_free(&remedy);
    }
    PQclear(rows);
    return ERR_OK;
}
