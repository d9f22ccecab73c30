/* Events across a change of the primary.
 *
 * A replica marks every event that it receives as disabled on replicas, whether the primary runs it or not. So the
 * primary lists each event's state with the time of its last change, and its successor restores those that have not
 * changed since. */
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/quote.h"
#include "db/mysql/names.h"
#include "db/mysql/sql.h"
#include "db/needs.h"

#define EVENT "event"
#define NAMED_MAX 5

enum event_column { SCHEMA, NAME, DEFINER, STATUS, ALTERED, IS_PAST, CHARACTER_SET, COLLATION };

#define SHOWN(row) PASTED_TABLE(row[SCHEMA], row[NAME])

static bool is_replicated(MYSQL_ROW row)
{
    return strstr(row[STATUS], "SIDE_DISABLED") != NULL;
}

/* ---- the check ---- */

struct events {
    const struct check_request *request;
    bool open, scheduled, may_resume;
    bool any_runs;
    unsigned named;
    struct findings *out;
};

static void name_idle_event(struct events *events, MYSQL_ROW row)
{
    char remedy[REMEDY_BYTES];

    /* Without its definer it would become that of whoever runs this. */
    snprintf(remedy, sizeof remedy, "ALTER DEFINER = %s EVENT %s ENABLE;   (or DISABLE, if it is not to run)",
             PASTED_ACCOUNT(names_read_definer(row[DEFINER])), SHOWN(row));
    if (events->named++ < NAMED_MAX)
        finding_add(events->out,
                    FOUND(FINDING_EVENT_OFF, .fatal = events->may_resume && !events->request->switchover),
                    remedy,
                    "the event %.200s does not run: it was created on another server, and replicated events "
                    "are disabled",
                    SHOWN(row));
}

static void list_event(void *context, MYSQL_ROW row)
{
    struct events *events = context;
    bool runs = events->open && events->scheduled && strcmp(row[STATUS], "ENABLED") == 0;

    events->any_runs |= runs;
    if (events->open && events->scheduled && is_replicated(row))
        name_idle_event(events, row);
    if (events->may_resume && events->scheduled)
        needs_add(events->request->needs, NEED(EVENT, .name = SHOWN(row), .wanted = runs,
                                               .state = SPRINTF("%s %s", row[STATUS], row[ALTERED])));
}

enum scheduler_column { IS_ON, MAY_RESUME, HAS_RUN_UNSEEN, PRIVILEGES };

/* Accounts from before 0.4.0 lack the privileges. Until the primary's has them, that is only a warning. */
static void list_scheduler(const struct adapter *adapter, const struct events *events, MYSQL_ROW scheduler)
{
    struct need need = {
        .kind = "events", .name = "scheduler", .wanted = events->any_runs && events->may_resume};
    char grant[REMEDY_BYTES];

    snprintf(grant, sizeof grant, "%s GRANT %s ON *.* TO %s@localhost;" SQL_LOGGED_AGAIN,
             adapter->sql->check->for_accounts, scheduler[PRIVILEGES],
             PASTED(MYSQL_NAME, adapter->settings->user));
    if (!events->scheduled) {
        need.trouble = "it is off here, so the primary's events would stop at a change of the primary";
        need.remedy = "SET GLOBAL event_scheduler = ON;   and in my.cnf: event_scheduler = ON";
    } else if (!events->may_resume) {
        need.trouble =
            "the agent's account may not enable the primary's events here, so they would stop at a "
            "change of the primary";
        need.remedy = grant;
    }
    needs_add(events->request->needs, &need);
    if (events->open && !events->may_resume && (events->any_runs || sql_truth(scheduler[HAS_RUN_UNSEEN])))
        finding_add(events->out, FOUND(FINDING_RIGHT_MISSING), grant,
                    "the agent's account needs %s on every server, or events stop at a change of the primary",
                    scheduler[PRIVILEGES]);
}

enum error_code sql_list_events(struct adapter *adapter, const struct check_request *request, bool open,
                                bool current, struct findings *out, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_CHECK];
    struct events events = {.request = request, .open = open, .out = out};
    enum error_code code;
    MYSQL_RES *result;
    MYSQL_ROW scheduler;

    /* Any node may then run events, on purpose. */
    if (adapter->settings->several_writers)
        return ERR_OK;
    TRY(session_ask_row(session, STATEMENT_EVENT_SCHEDULER, "the state of its event scheduler", &result,
                        &scheduler, err));
    events.scheduled = sql_truth(scheduler[IS_ON]);
    events.may_resume = sql_truth(scheduler[MAY_RESUME]);
    code = session_ask_rows(session, STATEMENT_EVENTS, NO_ARGUMENTS, list_event, &events, err);
    if (code == ERR_OK)
        list_scheduler(adapter, &events, scheduler);
    if (code == ERR_OK && current && events.may_resume && events.scheduled)
        needs_add(request->needs, NEED(EVENT, .trouble = "it runs on the primary, but does not exist here",
                                       .remedy = "drop it on the primary, and create it again   (both with "
                                                 "sql_log_bin = 1, and by DROP EVENT IF EXISTS)"));
    mysql_free_result(result);
    return code;
}

/* ---- on a new primary ---- */

/* "ENABLE", "DISABLE", or NULL: not known. An event for a single moment that has passed may have run already. */
static const char *former_state(const struct needs *former, MYSQL_ROW row)
{
    const struct need *listed = needs_find(former, EVENT, SHOWN(row));

    if (!listed || !is_replicated(row))
        return NULL;
    if (strcmp(listed->state, SPRINTF("DISABLED %s", row[ALTERED])) == 0)
        return "DISABLE";
    return strcmp(listed->state, SPRINTF("ENABLED %s", row[ALTERED])) == 0 && !sql_truth(row[IS_PAST])
               ? "ENABLE"
               : NULL;
}

/* Logged, so that the former primary stops running it. ALTER EVENT gives the event the session's character set, in
 * which its body is then read. */
static enum error_code resume_event(struct session *session, MYSQL_ROW row, const char *state,
                                    struct error *err)
{
    uint64_t closed;

    /* MariaDB's read_only does not bind our account: see sql_end_record_conn. */
    TRY(session_ask_number(session, STATEMENT_CLOSED_ASK, NO_ARGUMENTS, &closed, err));
    if (closed)
        return error_set(err, ERR_BUSY, "the server has been made read-only");
    TRY(session_run(session, STATEMENT_EVENT_CHARACTERS, ARGUMENTS(row[CHARACTER_SET], row[COLLATION]), err));
    TRY(session_run(session, STATEMENT_EVENT_RESUME,
                    ARGUMENTS(QUOTED_ACCOUNT(names_read_definer(row[DEFINER])),
                              QUOTED_TABLE(row[SCHEMA], row[NAME]), state),
                    err));
    log_notice("the event %s is %s, as on the former primary", SHOWN(row),
               state[0] == 'E' ? "enabled" : "disabled");
    return ERR_OK;
}

/* One that is refused does not hold up the others. */
static enum error_code resume_events(struct session *session, const struct needs *former, struct error *err)
{
    enum error_code code = ERR_OK;
    MYSQL_RES *rows;
    MYSQL_ROW row;

    TRY(session_connect(session, err));
    TRY(sql_wait_briefly(session, true, err));
    TRY(session_ask(session, STATEMENT_EVENTS, NO_ARGUMENTS, &rows, err));
    while (rows && (code == ERR_OK || code == ERR_REFUSED) && (row = mysql_fetch_row(rows))) {
        const char *state = former_state(former, row);
        struct error why;

        if (state && resume_event(session, row, state, &why) != ERR_OK)
            code = error_set(err, why.code, "the event %.200s is not resumed: %.250s", SHOWN(row), why.text);
    }
    mysql_free_result(rows);
    return code;
}

enum error_code sql_resume_events(struct adapter *adapter, const char *former_needs, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_RECORD];
    struct needs former;
    enum error_code code = needs_read(&former, former_needs)
                               ? resume_events(session, &former, err)
                               : error_set(err, ERR_NO_MEMORY, "no memory to resume the events");

    session_close(session);
    needs_free(&former);
    return code;
}
