/* Entering each database, to try what it needs of this host: see check_needs.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/quote.h"
#include "db/needs.h"
#include "db/postgres/check_parts.h"

/* Regular checks spend this part of the time in databases, and a login counts as LOGIN_US. */
#define SHARE 200
#define LOGIN_US 20000
#define CREDIT_MAX_US 400000
#define DATABASE_US 5000000u /* for one */
#define ALL_US 4000000u      /* no check enters another after that */
#define NAME_BYTES 64

struct pg_database {
    unsigned long oid;
    char name[NAME_BYTES];
    bool may_connect;  /* by its grants */
    bool refused;      /* by pg_hba.conf. The server logs that, so it is tried again only after a reload */
    uint64_t tried_us; /* 0: never */
    struct text unmet; /* a db/needs.h */
};

/* ---- which there are ---- */

/* A session in a template holds up CREATE DATABASE, and one in a primary's database with a limit could take an
 * application's place. */
static const char databases[] =
    "SELECT oid, datname, has_database_privilege(oid, 'CONNECT'), pg_conf_load_time() FROM pg_database"
    " WHERE datallowconn AND NOT datistemplate AND (datconnlimit = -1 OR datconnlimit > 0 AND "
    "pg_is_in_recovery()) ORDER BY 1";

static bool is_unseen(const struct pg_database *database)
{
    return !database->may_connect || database->refused;
}

/* Takes over what is known of those that are still there. */
static void renew_databases(struct pg_databases *known, const PGresult *rows, struct pg_database *items,
                            bool retries)
{
    size_t count = (size_t)PQntuples(rows), old = 0;

    for (size_t i = 0; i < count; i++) {
        unsigned long oid = strtoul(PQgetvalue(rows, (int)i, 0), NULL, 10);

        while (old < known->count && known->items[old].oid < oid)
            text_free(&known->items[old++].unmet);
        if (old < known->count && known->items[old].oid == oid)
            items[i] = known->items[old++];
        items[i].oid = oid;
        snprintf(items[i].name, sizeof items[i].name, "%s", PQgetvalue(rows, (int)i, 1));
        items[i].may_connect = PQgetvalue(rows, (int)i, 2)[0] == 't';
        if (retries && items[i].refused)
            items[i].tried_us = 0;
        if (!items[i].may_connect)
            text_free(&items[i].unmet);
    }
    while (old < known->count)
        text_free(&known->items[old++].unmet);
    free(known->items);
    known->items = items;
    known->count = count;
}

enum error_code pg_list_databases(struct pg_check *check, bool *unseen)
{
    struct pg_databases *known = check->databases;
    struct pg_database *items;
    const char *loaded;
    PGresult *rows;

    TRY(pg_query(check->session, databases, NULL, &rows, check->err));
    if (!(items = calloc((size_t)PQntuples(rows) + 1, sizeof *items))) {
        PQclear(rows);
        return error_set(check->err, ERR_NO_MEMORY, "no memory for the list of databases");
    }
    loaded = PQntuples(rows) ? PQgetvalue(rows, 0, 3) : "";
    renew_databases(known, rows, items, strcmp(known->loaded, loaded) != 0);
    snprintf(known->loaded, sizeof known->loaded, "%s", loaded);
    PQclear(rows);
    *unseen = false;
    for (size_t i = 0; i < known->count; i++)
        *unseen |= is_unseen(&known->items[i]);
    check->databases_listed = true;
    return ERR_OK;
}

/* ---- in one of them ---- */

enum column { KIND, NAME, STATEMENT, REMEDY };

/* Each statement fails, or returns the trouble, unless this host has what is needed.
 *
 * LOAD is for superusers. The validator, which CREATE FUNCTION runs, loads a function's library and looks up its
 * symbol for anybody who may call the function. A thesaurus cannot be asked for a single word. The collation
 * "unicode" is built in, so nothing is recorded as depending on it. */
static const char things_to_try[] =
    "SELECT DISTINCT 'library', probin, format('SELECT '''' FROM pg_proc WHERE oid >= 16384 AND probin = %L"
    "   AND has_function_privilege(oid, ''EXECUTE'') HAVING count(fmgr_c_validator(oid)) < 0', probin),"
    "  'install the extension''s package on this host, in the primary''s version   (on the primary itself: "
    "the "
    "version that its functions were made for, or ALTER EXTENSION ... UPDATE)'"
    " FROM pg_proc WHERE oid >= 16384 AND probin IS NOT NULL"
    " UNION ALL SELECT 'collation', format('%I in %I', collname, current_database()),"
    "  CASE WHEN collversion IS NULL OR collversion = actual"
    "   THEN format('SELECT '''' WHERE ''a'' > ''b'' COLLATE %s', oid::regcollation)"
    "   ELSE format('SELECT %L', format(" PG_COLLATION_CHANGED
    ", collversion, coalesce(actual, 'none'))) END,"
    "  CASE WHEN collversion IS NULL OR collversion = actual"
    "   THEN 'install that locale on this host   (and restart this server)'"
    "   ELSE format('REINDEX DATABASE %I; ALTER COLLATION %s REFRESH VERSION;" PG_COLLATION_WHERE "',"
    "    current_database(), oid::regcollation) END"
    " FROM (SELECT oid, collname, collversion, pg_collation_actual_version(oid) AS actual FROM pg_collation"
    "  WHERE oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass"
    "   UNION SELECT oid FROM pg_collation u WHERE collname = 'unicode' AND CASE WHEN collversion <>"
    "    pg_collation_actual_version(oid) THEN EXISTS (SELECT FROM pg_index WHERE u.oid = ANY "
    "(indcollation)) END)"
    "  OFFSET 0) c"
    " UNION ALL SELECT 'dictionary', dictname, format('SELECT '''' FROM ts_lexize(%s::oid::regdictionary, "
    "''a'')', "
    "oid),"
    "  'copy its files from the primary''s folder tsearch_data'"
    " FROM pg_ts_dict WHERE oid >= 16384"
    "  AND dicttemplate NOT IN (SELECT oid FROM pg_ts_template WHERE tmplname = 'thesaurus')";

static bool has_state(const struct pg_session *session, const char *beginning)
{
    return text_after(session->state, beginning) != NULL;
}

/* The statement met a conflict with replay, a shutdown or a lock, and so says nothing of what it was to try. */
static bool was_disturbed(const struct pg_session *session, enum error_code code)
{
    return code != ERR_OK && (code != ERR_REFUSED || has_state(session, "40") || has_state(session, "57") ||
                              pg_met_lock(session, code));
}

static enum error_code try_things(struct pg_session *session, struct text *unmet, struct error *err)
{
    enum error_code code = ERR_OK;
    PGresult *rows;

    TRY(pg_query(session, things_to_try, NULL, &rows, err));
    for (int i = 0; code == ERR_OK && i < PQntuples(rows); i++) {
        const char *kind = PQgetvalue(rows, i, KIND);
        char trouble[ERROR_TEXT_BYTES + 2 * NAME_BYTES] = "";

        code = pg_value(session, PQgetvalue(rows, i, STATEMENT), NULL, trouble, sizeof trouble, err);
        if (was_disturbed(session, code))
            break;
        if (code != ERR_OK &&
            !pg_lacks_privilege(session)) /* on its schema, which says nothing of the host */
            snprintf(trouble, sizeof trouble, "the database %.63s cannot use it here: %s", session->database,
                     err->text);
        if (trouble[0])
            needs_add(unmet, NEED(kind, .name = PQgetvalue(rows, i, NAME), .wanted = true, .trouble = trouble,
                                  .remedy = PQgetvalue(rows, i, REMEDY),
                                  .bars_switchover = strcmp(kind, "library") == 0));
        code = ERR_OK;
    }
    PQclear(rows);
    return code;
}

/* The server is full or stops, the session was ended, or the database has just been dropped. */
static bool may_be_passing(const struct pg_session *session, enum error_code code)
{
    return code == ERR_IO || code == ERR_BUSY || has_state(session, "3D") || has_state(session, "40") ||
           has_state(session, "57");
}

/* false: the session was ended, and the server may be stopping. */
static bool try_database(struct pg_check *check, struct pg_database *database)
{
    struct pg_session *session = check->session;
    const bool charged = check->request->regular && !database->unmet.size;
    struct text unmet = {0};
    uint64_t entered_us;
    enum error_code code;
    struct error err;

    session->database = database->name;
    code = pg_connect(session, NULL, &err);
    entered_us = clock_now_us();
    database->refused = code == ERR_REFUSED && (has_state(session, "28") || !session->state[0]);
    if (code == ERR_OK)
        code = try_things(session, &unmet, &err);
    if (code != ERR_OK && !database->refused && !findings_have(check->out, FINDING_LOCALE_MISSING))
        needs_add(&unmet, NEED("database", .name = database->name, .wanted = true,
                               .trouble = SPRINTF("it cannot be used here: %s", err.text)));
    if (code != ERR_OK && may_be_passing(session, code)) {
        text_free(&unmet);
    } else {
        text_free(&database->unmet);
        database->unmet = unmet;
    }
    pg_session_close(session);
    session->database = NULL;
    database->tried_us = clock_now_us();
    if (charged)
        check->databases->credit_us -= LOGIN_US + (int64_t)(database->tried_us - entered_us);
    return code != ERR_IO;
}

/* ---- in turn ---- */

/* One with trouble, so that a cure shows soon; else the one that has waited longest. NULL: all have had their turn. */
static struct pg_database *next_database(const struct pg_check *check, uint64_t began_us)
{
    const struct check_request *request = check->request;
    struct pg_database *next = NULL;

    for (size_t i = 0; i < check->databases->count; i++) {
        struct pg_database *database = &check->databases->items[i];

        if (!database->may_connect || database->tried_us >= began_us ||
            (database->refused && database->tried_us && request->regular))
            continue;
        if (!next || (!database->unmet.size == !next->unmet.size ? database->tried_us < next->tried_us
                                                                 : database->unmet.size > 0))
            next = database;
    }
    return next && (next->unmet.size || !request->regular || check->databases->credit_us > 0) ? next : NULL;
}

static void name_unseen(struct pg_check *check)
{
    const struct pg_database *first = NULL;
    const char *user = check->session->settings->user;
    char remedy[REMEDY_BYTES];
    unsigned count = 0;

    for (size_t i = 0; i < check->databases->count; i++)
        if (is_unseen(&check->databases->items[i]) && count++ == 0)
            first = &check->databases->items[i];
    if (!first || check->request->switchover || (check->standby && !first->refused))
        return;
    if (first->may_connect)
        snprintf(
            remedy, sizeof remedy,
            "in pg_hba.conf: local all %s scram-sha-256   (above the lines that refuse it; and a reload)",
            PASTED(PG_HBA, user));
    else
        snprintf(
            remedy, sizeof remedy,
            "SELECT format('GRANT CONNECT ON DATABASE %%I TO %%I', datname, %s) FROM pg_database WHERE NOT "
            "has_database_privilege(%s, oid, 'CONNECT') \\gexec" PG_ON_PRIMARY,
            PASTED(PG_STRING, user), PASTED(PG_STRING, user));
    finding_add(
        check->out, FOUND(FINDING_DATABASES_NOT_SEEN), remedy,
        "the agent may not log in to %s%s, so it cannot try whether this server has the libraries and "
        "collations that are used there",
        first->name, count > 1 ? SPRINTF(" and %u more", count - 1) : "");
}

void pg_try_databases(struct pg_check *check)
{
    struct pg_databases *known = check->databases;
    struct pg_session *session = check->session;
    const uint64_t began_us = clock_now_us(), deadline_us = session->deadline_us;
    const char *options = session->options;
    struct pg_database *next;

    pg_session_close(session);
    if (!check->databases_listed)
        return;
    known->credit_us += (int64_t)(began_us - known->credited_us) / SHARE;
    if (!known->credited_us || known->credit_us > CREDIT_MAX_US)
        known->credit_us = CREDIT_MAX_US;
    known->credited_us = began_us;
    pg_session_limit_lock_waits(session, false);
    while (clock_now_us() < began_us + ALL_US && (next = next_database(check, began_us))) {
        session->deadline_us = clock_now_us() + DATABASE_US;
        if (!try_database(check, next))
            break;
    }
    session->options = options;
    session->deadline_us = deadline_us;
    for (size_t i = 0; i < known->count; i++)
        needs_append(check->request->needs, &known->items[i].unmet);
    name_unseen(check);
}
