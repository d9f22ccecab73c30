#include "db/postgres/pgbouncer.h"

#include <string.h>
#include <sys/socket.h>

#include "common/base/clock.h"
#include "common/base/text.h"
#include "db/password.h"

#define LOGINS_US 250000u
#define POLL_US 2000u

enum error_code pgbouncer_try(struct pg_session *session, struct error *err)
{
    bool is_admin = false;
    PGresult *rows;

    TRY(pg_query(session, "SHOW CONFIG", NULL, &rows, err));
    for (int i = 0; PQnfields(rows) >= 2 && i < PQntuples(rows); i++)
        is_admin |= strcmp(PQgetvalue(rows, i, 0), "admin_users") == 0 &&
                    text_has_word(PQgetvalue(rows, i, 1), POOLER_USER);
    PQclear(rows);
    return is_admin ? ERR_OK : error_set(err, ERR_REFUSED, "add " POOLER_USER " to its admin_users");
}

static enum error_code find_logins(struct pg_session *session, bool *found, struct error *err)
{
    PGresult *rows;
    int column;

    *found = false;
    TRY(pg_query(session, "SHOW POOLS", NULL, &rows, err));
    column = PQfnumber(rows, "sv_login");
    for (int i = 0; column >= 0 && i < PQntuples(rows); i++)
        *found |= strcmp(PQgetvalue(rows, i, column), "0") != 0;
    PQclear(rows);
    return ERR_OK;
}

/* PAUSE ends a login to the server that is under way, and counts it as failed (per_loop_pause in janitor.c).
 * Just after RESUME, new transactions would then be turned away. */
static enum error_code wait_for_logins(struct pg_session *session, struct error *err)
{
    uint64_t until_us = clock_now_us() + LOGINS_US;

    for (;;) {
        bool found;

        TRY(find_logins(session, &found, err));
        if (!found || clock_now_us() >= until_us)
            return ERR_OK;
        TRY(pg_pause(session, POLL_US, err));
    }
}

/* PgBouncer has one SQLSTATE for all errors. `already`: from its refusal to enter a state that it is in. */
static enum error_code change_state(struct pg_session *session, const char *command, const char *already,
                                    struct error *err)
{
    enum error_code code = pg_run(session, command, NULL, err);

    return code == ERR_REFUSED && strstr(err->text, already) ? ERR_OK : code;
}

static void reset_on_close(struct pg_session *session, bool on)
{
    if (session->connection)
        (void)setsockopt(PQsocket(session->connection), SOL_SOCKET, SO_LINGER,
                         &(struct linger){.l_onoff = on}, sizeof(struct linger));
}

enum error_code pgbouncer_pause(struct pg_session *session, struct error *err)
{
    enum error_code code;

    TRY(wait_for_logins(session, err));
    /* Else the kernel would go on sending a PAUSE that we have given up, and it could arrive after RESUME. */
    reset_on_close(session, true);
    code = change_state(session, "PAUSE", "already suspended/paused", err);
    reset_on_close(session, false);
    if (code == ERR_TIMEOUT)
        return error_set(err, code, "its open transactions have not ended in time, or it does not respond");
    return code;
}

enum error_code pgbouncer_resume(struct pg_session *session, struct error *err)
{
    return change_state(session, "RESUME", "not paused", err);
}

enum error_code pgbouncer_run(struct pg_session *session, const struct pooler_address *address,
                              pgbouncer_command *command, struct error *err)
{
    char password[DB_TEXT_BYTES];
    enum error_code code =
        password_read(session->settings->pooler_password_file, password, sizeof password, err);

    if (code == ERR_OK)
        code = pg_connect_pooler(session, address->host, address->port, password, err);
    explicit_bzero(password, sizeof password);
    if (code == ERR_OK)
        code = command(session, err);
    pg_session_close(session);
    return code;
}
