#include "db/postgres/check_host.h"
#include "common/base/distribution.h"
#include "common/base/text.h"

#include <string.h>

#define STATE_INVALID_VALUE "22023"

/* ---- locales ---- */

static const char locales[] =
    "SELECT locale, min(quote_ident(datname)) FROM pg_database, unnest(ARRAY[datcollate, datctype]) locale"
    " WHERE datallowconn AND locale NOT IN ('C', 'POSIX') GROUP BY 1 ORDER BY 1";

/* The server is asked, because it does not see locales that were generated after its start. */
static enum error_code check_locale(struct pg_check *check, const char *locale, const char *database)
{
    enum error_code code =
        pg_run(check->session, "SELECT set_config('lc_time', $1, true)", PG_PARAMETERS(locale), check->err);

    if (code == ERR_OK || strcmp(check->session->state, STATE_INVALID_VALUE) != 0)
        return code;
    finding_add(check->out, FOUND(FINDING_LOCALE_MISSING),
                SPRINTF("%s   (then restart this server)", distribution_word_locales(distribution_own())),
                "it lacks the locale %.100s, so nobody can connect to the database %.130s there", locale,
                database);
    return ERR_OK;
}

static enum error_code check_locales(struct pg_check *check)
{
    PGresult *rows;
    enum error_code code = ERR_OK;

    TRY(pg_query(check->session, locales, NULL, &rows, check->err));
    for (int i = 0; code == ERR_OK && i < PQntuples(rows); i++)
        code = check_locale(check, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1));
    PQclear(rows);
    return code;
}

/* ---- the next start ---- */

/* The setting $1 as it is, and as the files have it (`coming`). Files with a syntax error are read only in
 * part, and have a finding of their own. */
#define FROM_SETTING                                                                                   \
    " FROM pg_settings, coalesce((SELECT setting FROM pg_show_all_file_settings() WHERE lower(name) =" \
    "  $1::text ORDER BY seqno DESC LIMIT 1), boot_val) coming"                                        \
    " WHERE name = $1::text AND source = 'configuration file'"                                         \
    " AND NOT EXISTS (SELECT FROM pg_show_all_file_settings() WHERE error ~ '^(syntax|could not open)')"

static const char stops_listening[] =
    "SELECT 'its files no longer make it listen on the network: after its next start neither clients nor "
    "standbys could connect', format('ALTER SYSTEM SET listen_addresses = %L;   (or put back the line or "
    "the include that had this)', setting)" FROM_SETTING
    " AND coming IN ('', 'localhost') AND coming <> setting";

#define COMING PG_LIBRARY_LITERALS("coming")

static const char drops_guard[] =
    "SELECT 'its files no longer load mha4rdb_guard: after its next start a failover could lose cancelled "
    "commits', format('ALTER SYSTEM SET shared_preload_libraries = %s''mha4rdb_guard'';'," COMING
    ")" FROM_SETTING " AND setting ~ 'mha4rdb_guard' AND coming !~ 'mha4rdb_guard'";

static enum error_code check_next_start(struct pg_check *check)
{
    int64_t may = 0;

    TRY(pg_number(check->session, "SELECT " PG_MAY_SEE_FILES, NULL, &may, check->err));
    if (may)
        TRY(pg_find(check, FOUND(FINDING_CONFIGURATION_ERROR, .fatal = true), stops_listening,
                    PG_PARAMETERS("listen_addresses")));
    if (may)
        TRY(pg_find(check, FOUND(FINDING_GUARD_MISSING, .fatal = !check->request->switchover), drops_guard,
                    PG_PARAMETERS("shared_preload_libraries")));
    return ERR_OK;
}

enum error_code pg_check_host(struct pg_check *check)
{
    bool leaving = check->request->switchover && !check->standby;

    if (!leaving)
        TRY(check_locales(check));
    return check_next_start(check);
}
