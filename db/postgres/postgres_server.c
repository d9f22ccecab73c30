/* What the operations share. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/quote.h"
#include "db/postgres/postgres.h"
#include "db/server_process.h"

/* For a postmaster to finish passing a signal on, before it is asked. */
#define SIGNALS_US 4000
/* A reload that has not shown after the first is looked into, and given up after the second. */
#define RELOAD_LATE_US 50000
#define RELOAD_FAILED_US 500000

struct pg_memory *pg_memory_enter(struct adapter *adapter, enum adapter_connection conn)
{
    uint64_t started_us = adapter->known[conn].started_us;

    pthread_mutex_lock(&adapter->lock);
    if (adapter->memory.started_us != started_us)
        adapter->memory = (struct pg_memory){.started_us = started_us};
    return &adapter->memory;
}

void pg_memory_leave(struct adapter *adapter)
{
    pthread_mutex_unlock(&adapter->lock);
}

bool pg_is_closed(const struct pg_probe *probe)
{
    return probe->standby || pg_rule_is_closed(probe->standby_names);
}

enum error_code pg_connect_exclusively(struct adapter *adapter, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];

    TRY(pg_connect(session, NULL, err));
    return pg_end_earlier(session, &adapter->swept, PG_POLL_US, err);
}

static enum error_code first_probe(struct adapter *adapter, struct pg_probe *probe, struct error *err)
{
    TRY(pg_connect_exclusively(adapter, err));
    return pg_probe(&adapter->conns[CONN_OPS], &adapter->known[CONN_OPS], probe, err);
}

enum error_code pg_begin(struct adapter *adapter, struct adapter_call *call, struct pg_probe *probe,
                         struct error *err)
{
    bool was_connected = adapter->conns[CONN_OPS].connection != NULL;
    enum error_code code;

    TRY(pg_conns_begin(adapter->conns, call, err));
    code = first_probe(adapter, probe, err);
    if (code == ERR_IO && was_connected && pg_check_stop(call, NULL) == ERR_OK) /* to an earlier start */
        code = first_probe(adapter, probe, err);
    if (code == ERR_OK && probe->starting)
        return error_set(err, ERR_BUSY, "the server is still replaying its own WAL");
    return code;
}

enum error_code pg_probe_again(struct adapter *adapter, struct adapter_call *call, struct pg_probe *probe,
                               struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];

    TRY(pg_check_stop(call, err));
    TRY(pg_pause(session, PG_POLL_US, err));
    return pg_probe(session, &adapter->known[CONN_OPS], probe, err);
}

/* ---- settings ---- */

enum error_code pg_alter(struct pg_session *session, const char *name, const char *value, struct error *err)
{
    char statement[2 * PG_SETTING_BYTES + 64];
    char *literal = pg_quote(session, value);

    if (!literal)
        return error_set(err, ERR_IO, "the connection is lost");
    snprintf(statement, sizeof statement, "ALTER SYSTEM SET %s = %s", name, literal);
    PQfreemem(literal);
    return pg_run(session, statement, NULL, err);
}

/* A postmaster passes a signal on in one loop that never waits: once it waits again, it is done. */
static bool is_waiting(pid_t postmaster)
{
    uint64_t page_faults;

    return server_process_state(postmaster, NULL, &page_faults) == 'S';
}

/* The postmaster has signalled this session; the others may be next, the probe's among them. A ping costs the
 * server a process, while clients may be waiting. */
static enum error_code wait_until_all_are_signalled(struct pg_session *session, struct error *err)
{
    uint64_t until_us = clock_now_us() + SIGNALS_US;

    while (!is_waiting(pg_session_postmaster(session))) {
        if (clock_now_us() >= until_us)
            return pg_ping(session, err);
        TRY(pg_pause(session, PG_POLL_US / 4, err));
    }
    return ERR_OK;
}

/* No row while the setting lacks that value; else whether this session has read the configuration since then.
 * Without parameters: a reload between their protocol messages runs inside the transaction, where checking
 * default_text_search_config waits for a locked catalogue. */
#define HAS_RELOADED "SELECT extract(epoch FROM pg_conf_load_time()) <> %s WHERE current_setting(%s) = %s"

/* From pg_file_settings, which only a superuser may read. */
#define FILE_ERROR \
    "SELECT concat(file, ' line ' || line, ': ', error) FROM mha4rdb.file_errors() WHERE stops_reload"

static enum error_code wait_for_reload(struct pg_session *session, const char *question, uint64_t wait_us,
                                       char reloaded[2], struct error *err)
{
    uint64_t until_us = clock_now_us() + wait_us;
    enum error_code code;

    while ((code = pg_value(session, question, NULL, reloaded, 2, err)) == ERR_OK && !reloaded[0] &&
           clock_now_us() < until_us && (code = pg_pause(session, PG_POLL_US / 4, err)) == ERR_OK)
        ;
    return code;
}

/* ERR_OK: none, or the accounts are older than that function. */
static enum error_code find_file_error(struct pg_session *session, const char *name, struct error *err)
{
    char found[PROBE_TEXT_BYTES];
    enum error_code code = pg_value(session, FILE_ERROR, NULL, found, sizeof found, err);

    if (code == ERR_OK && found[0])
        return error_set(
            err, ERR_REFUSED,
            "%s cannot be changed, as the server does not reload its configuration: %s; correct that file",
            name, found);
    return code == ERR_REFUSED ? ERR_OK : code;
}

enum error_code pg_reload(struct pg_session *session, const char *name, const char *value, struct error *err)
{
    char before[40], reloaded[2] = "", question[2 * PG_SETTING_BYTES + 256], *literal = NULL;
    enum error_code code =
        pg_value(session, "SELECT extract(epoch FROM pg_conf_load_time()), pg_reload_conf()", NULL, before,
                 sizeof before, err);

    if (code == ERR_OK && !(literal = pg_quote(session, value)))
        return error_set(err, ERR_IO, "the connection is lost");
    if (code == ERR_OK) {
        snprintf(question, sizeof question, HAS_RELOADED, QUOTED(PG_STRING, before), QUOTED(PG_STRING, name),
                 literal);
        PQfreemem(literal);
        code = wait_for_reload(session, question, RELOAD_LATE_US, reloaded, err);
    }
    /* After the ping it is not the postmaster that is late. */
    if (code == ERR_OK && !reloaded[0] && (code = find_file_error(session, name, err)) == ERR_OK &&
        (code = pg_ping(session, err)) == ERR_OK)
        code = wait_for_reload(session, question, RELOAD_FAILED_US, reloaded, err);
    if (code == ERR_TIMEOUT)
        return error_prefix(err, "the reload that changes %s", name);
    if (code == ERR_OK && !reloaded[0])
        return error_set(
            err, ERR_REFUSED,
            "%s has not changed after a reload; to see why, run as a superuser: SELECT * FROM "
            "pg_file_settings WHERE error IS NOT NULL; SELECT source FROM pg_settings WHERE name = %s;",
            name, PASTED(PG_STRING, name));
    if (code != ERR_OK)
        return code;
    /* Where the value is what it was, the postmaster may not have begun yet. */
    return reloaded[0] == 't' ? wait_until_all_are_signalled(session, err) : pg_ping(session, err);
}

enum error_code pg_set(struct pg_session *session, const char *name, const char *value, struct error *err)
{
    TRY(pg_alter(session, name, value, err));
    return pg_reload(session, name, value, err);
}

/* ---- stopping ---- */

/* A postmaster that waits, or has collected an ended process, is done with signalling. `backend`: the
 * session's process; 0: not known. */
static bool all_are_told_to_quit(const struct pg_session *session, pid_t postmaster, pid_t backend)
{
    return session->told_to_quit &&
           (is_waiting(postmaster) || (backend && kill(backend, 0) != 0 && errno == ESRCH));
}

enum error_code pg_stop(struct pg_session *session, pid_t *ending, struct error *err)
{
    pid_t backend = PQbackendPID(session->connection);
    struct server_process postmaster;
    enum error_code code;

    server_process_init(&postmaster);
    if (!server_process_attach(&postmaster, pg_session_postmaster(session)))
        return error_set(err, ERR_IO, "cannot find the server's process");
    if (server_process_parent(backend) != postmaster.pid) /* that number is of another PID namespace */
        backend = 0;
    /* Sleeps, so that this session gets the notice of the shutdown. */
    code = pg_run(session, "SELECT pg_sleep(60) FROM mha4rdb.stop_server('immediate')", NULL, err);
    if (code == ERR_IO)
        code = ERR_OK;
    while (code == ERR_OK && !server_process_is_dead(&postmaster) &&
           !(ending && all_are_told_to_quit(session, postmaster.pid, backend)))
        code = pg_pause(session, PG_POLL_US / 2, err);
    if (code == ERR_OK && ending)
        *ending = postmaster.pid;
    server_process_detach(&postmaster);
    pg_session_close(session);
    return code;
}

enum error_code pg_stop_fast(struct pg_session *session, uint64_t wait_us, struct adapter_call *call,
                             struct error *err)
{
    uint64_t until_us = clock_now_us() + wait_us;
    struct server_process postmaster;
    enum error_code code;

    server_process_init(&postmaster);
    if (!server_process_attach(&postmaster, pg_session_postmaster(session)))
        return error_set(err, ERR_IO, "cannot find the server's process");
    code = pg_run(session, "SELECT pg_sleep(60) FROM mha4rdb.stop_server('fast')", NULL, err);
    /* The shutdown ends this session, and then the shell that has sent the signal. If the shell is still running,
     * the statement fails first. */
    if (code == ERR_IO || (code == ERR_REFUSED && pg_run(session, "SELECT", NULL, NULL) == ERR_IO))
        code = ERR_OK;
    while (code == ERR_OK && !server_process_is_dead(&postmaster) && clock_now_us() < until_us)
        code = pg_pause(session, PG_POLL_US, err);
    if (code == ERR_OK) {
        call->ending = postmaster.pid;
        call->kill_ending = true;
    }
    server_process_detach(&postmaster);
    pg_session_close(session);
    return code;
}
