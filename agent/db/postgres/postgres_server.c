/* What the operations share. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/db/postgres/postgres.h"
#include "agent/db/worker/server_process.h"

struct pg_memory *pg_memory_enter(struct adapter *adapter, enum adapter_line line)
{
    uint64_t started_us = adapter->known[line].started_us;

    pthread_mutex_lock(&adapter->lock);
    if (adapter->memory.started_us != started_us)
        adapter->memory = (struct pg_memory){.started_us = started_us};
    return &adapter->memory;
}

void pg_memory_leave(struct adapter *adapter)
{
    pthread_mutex_unlock(&adapter->lock);
}

bool pg_is_closed(const struct pg_look *look)
{
    return look->standby || pg_rule_is_closed(look->standby_names);
}

enum error_code pg_connect_alone(struct adapter *adapter, struct error *err)
{
    struct pg_session *session = &adapter->lines[LINE_OPS];
    enum error_code code = pg_connect(session, NULL, err);

    return code == ERR_OK ? pg_end_earlier(session, &adapter->swept, PG_POLL_US, err) : code;
}

static enum error_code look_first(struct adapter *adapter, struct pg_look *look, struct error *err)
{
    enum error_code code = pg_connect_alone(adapter, err);

    return code == ERR_OK ? pg_look(&adapter->lines[LINE_OPS], &adapter->known[LINE_OPS], look, err) : code;
}

enum error_code pg_begin(struct adapter *adapter, struct adapter_call *call, struct pg_look *look,
                         struct error *err)
{
    bool was_connected = adapter->lines[LINE_OPS].connection != NULL;
    enum error_code code = pg_lines_begin(adapter->lines, call, err);

    if (code != ERR_OK)
        return code;
    code = look_first(adapter, look, err);
    if (code == ERR_IO && was_connected && pg_check_stop(call, NULL) == ERR_OK) /* to an earlier start */
        code = look_first(adapter, look, err);
    if (code == ERR_OK && look->starting)
        return error_set(err, ERR_BUSY, "the server is still replaying its own WAL");
    return code;
}

enum error_code pg_look_again(struct adapter *adapter, struct adapter_call *call, struct pg_look *look,
                              struct error *err)
{
    struct pg_session *session = &adapter->lines[LINE_OPS];
    enum error_code code = pg_check_stop(call, err);

    if (code == ERR_OK)
        code = pg_pause(session, PG_POLL_US, err);
    return code == ERR_OK ? pg_look(session, &adapter->known[LINE_OPS], look, err) : code;
}

/* ---- settings ---- */

enum error_code pg_alter(struct pg_session *session, const char *name, const char *value, struct error *err)
{
    char statement[2 * PG_SETTING_BYTES + 64];
    char *literal = session->connection ? PQescapeLiteral(session->connection, value, strlen(value)) : NULL;

    if (!literal)
        return error_set(err, ERR_IO, "the connection is lost");
    snprintf(statement, sizeof statement, "ALTER SYSTEM SET %s = %s", name, literal);
    PQfreemem(literal);
    return pg_run(session, statement, NULL, err);
}

enum error_code pg_reload(struct pg_session *session, const char *name, const char *value, struct error *err)
{
    char present[PG_SETTING_BYTES];
    enum error_code code = pg_run(session, "SELECT pg_reload_conf()", NULL, err);

    while (code == ERR_OK &&
           (code = pg_value(session, "SELECT current_setting($1)", PG_PARAMETERS(name), present,
                            sizeof present, err)) == ERR_OK &&
           strcmp(present, value) != 0)
        code = pg_pause(session, PG_POLL_US / 4, err);
    if (code == ERR_TIMEOUT)
        return error_set(
            err, code,
            "%s does not change by a reload: a configuration file has an error (see pg_file_settings), "
            "or the server's command line sets it",
            name);
    /* The postmaster has signalled this session; the others may be next, the probe's among them. */
    return code == ERR_OK ? pg_ping(session, err) : code;
}

enum error_code pg_set(struct pg_session *session, const char *name, const char *value, struct error *err)
{
    enum error_code code = pg_alter(session, name, value, err);

    return code == ERR_OK ? pg_reload(session, name, value, err) : code;
}

/* ---- stopping ---- */

/* The postmaster signals its processes in one loop, in which it neither waits nor collects those that have
 * ended. `backend`: the session's process; 0: not known. */
static bool has_signalled_all(const struct pg_session *session, pid_t postmaster, pid_t backend)
{
    uint64_t faults;

    return session->told_to_quit && (server_process_state(postmaster, NULL, &faults) == 'S' ||
                                     (backend && kill(backend, 0) != 0 && errno == ESRCH));
}

enum error_code pg_stop(struct pg_session *session, pid_t *ending, struct error *err)
{
    pid_t backend = PQbackendPID(session->connection);
    struct server_process postmaster;
    enum error_code code;

    server_process_init(&postmaster);
    if (!server_process_attach(&postmaster, pg_session_postmaster(session)))
        return error_set(err, ERR_IO, "the server's process is not to be seen");
    if (server_process_parent(backend) != postmaster.pid) /* that number is of another PID namespace */
        backend = 0;
    /* Sleeps, so that this session gets the notice of the shutdown. */
    code = pg_run(session, "SELECT pg_sleep(60) FROM mha4rdb.stop_server('immediate')", NULL, err);
    if (code == ERR_IO)
        code = ERR_OK;
    while (code == ERR_OK && !server_process_is_dead(&postmaster) &&
           !(ending && has_signalled_all(session, postmaster.pid, backend)))
        code = pg_pause(session, PG_POLL_US / 2, err);
    if (code == ERR_OK && ending)
        *ending = postmaster.pid;
    server_process_detach(&postmaster);
    pg_session_close(session);
    return code;
}
