/* What the operations share. */
#include <stdio.h>
#include <string.h>

#include "common/base/quote.h"
#include "common/base/run.h"
#include "db/opengauss/gauss.h"
#include "db/server_process.h"

struct gauss_memory *gauss_memory_enter(struct adapter *adapter, const struct gauss_probe *probe)
{
    pthread_mutex_lock(&adapter->lock);
    if (strcmp(adapter->memory.started, probe->started) != 0) {
        memset(&adapter->memory, 0, sizeof adapter->memory);
        memcpy(adapter->memory.started, probe->started, sizeof probe->started);
    }
    return &adapter->memory;
}

void gauss_memory_leave(struct adapter *adapter)
{
    pthread_mutex_unlock(&adapter->lock);
}

struct gauss_memory gauss_recall(struct adapter *adapter, const struct gauss_probe *probe)
{
    struct gauss_memory memory = *gauss_memory_enter(adapter, probe);

    gauss_memory_leave(adapter);
    return memory;
}

enum error_code gauss_connect_exclusively(struct adapter *adapter, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];

    TRY(gauss_connect(session, NULL, err));
    return pg_end_earlier(session, &adapter->swept, GAUSS_POLL_US, err);
}

static enum error_code probe_exclusively(struct adapter *adapter, struct gauss_probe *probe,
                                         struct error *err)
{
    TRY(gauss_connect_exclusively(adapter, err));
    return gauss_probe(&adapter->conns[CONN_OPS], probe, err);
}

enum error_code gauss_begin(struct adapter *adapter, struct adapter_call *call, struct gauss_probe *probe,
                            struct error *err)
{
    bool was_connected = adapter->conns[CONN_OPS].connection != NULL;
    enum error_code code;

    TRY(pg_conns_begin(adapter->conns, call, err));
    code = probe_exclusively(adapter, probe, err);
    if (code == ERR_IO && was_connected && pg_check_stop(call, NULL) == ERR_OK) /* to an earlier start */
        code = probe_exclusively(adapter, probe, err);
    /* In the role Normal no commit waits (syncrep.cpp, SyncRepWaitForLSN), and a cascade standby's failover
     * makes only a standby of it (pg_ctl.cpp, do_failover). */
    if (code == ERR_OK && strcmp(probe->role, probe->standby ? "Standby" : "Primary") != 0)
        return error_set(err, ERR_REFUSED,
                         "the server's role is %s, and only Primary and Standby are supported; stop it, so "
                         "that the agent starts it",
                         probe->role);
    return code;
}

enum error_code gauss_probe_again(struct adapter *adapter, struct adapter_call *call,
                                  struct gauss_probe *probe, struct error *err)
{
    TRY(pg_check_stop(call, err));
    TRY(pg_pause(&adapter->conns[CONN_OPS], GAUSS_POLL_US, err));
    return probe_exclusively(adapter, probe, err);
}

/* ---- settings ---- */

/* ALTER SYSTEM works on a standby too, and signals the postmaster itself (guc.cpp, FinishAlterSystemSet). */
enum error_code gauss_set(struct pg_session *session, const char *name, const char *value, struct error *err)
{
    char statement[GAUSS_RULE_BYTES + 128], present[GAUSS_RULE_BYTES];
    enum error_code code;

    if (strpbrk(value, "'\\"))
        return error_set(err, ERR_INVALID, "%s cannot be set to a value with a quote in it", name);
    snprintf(statement, sizeof statement, "ALTER SYSTEM SET %s = %s", name, QUOTED(PG_STRING, value));
    code = pg_run(session, statement, NULL, err);
    snprintf(statement, sizeof statement, "SHOW %s", name);
    while (code == ERR_OK &&
           (code = pg_value(session, statement, NULL, present, sizeof present, err)) == ERR_OK &&
           strcmp(present, value) != 0)
        code = pg_pause(session, GAUSS_POLL_US, err);
    if (code == ERR_TIMEOUT)
        return error_set(err, code,
                         "%s does not change: postgresql.conf has an error, or the setting comes from "
                         "another place",
                         name);
    /* The postmaster has signalled this session; the others may be next. */
    return code == ERR_OK ? pg_ping(session, err) : code;
}

/* ---- commands ---- */

enum error_code gauss_run(struct adapter *adapter, const char *command, struct error *err)
{
    struct run run;
    enum error_code code = ERR_OK;

    TRY(run_start(&run, &(struct run_order){.argv = ARGV_SHELL(command)}, err));
    while (code == ERR_OK && !run_poll(&run, 0))
        code = pg_pause(&adapter->conns[CONN_OPS], GAUSS_POLL_US, err);
    run_stop(&run);
    if (code != ERR_OK)
        return error_prefix(err, "%.200s", command);
    return run.result.status == 0
               ? ERR_OK
               : error_set(err, ERR_REFUSED, "the command (%.200s) %s", command, run.result.how);
}

enum error_code gauss_end_server(struct adapter *adapter, const char *command, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    struct server_process server;
    enum error_code code;

    server_process_init(&server);
    if (!server_process_attach(&server, pg_session_postmaster(session)))
        return error_set(err, ERR_IO, "cannot find the server's process");
    pg_session_close(session);
    code = gauss_run(adapter, command, err);
    while (code == ERR_OK && !server_process_is_dead(&server))
        code = pg_pause(session, GAUSS_POLL_US, err);
    if (server_process_is_dead(&server)) /* whatever became of the command, which may outlast it */
        code = ERR_OK;
    server_process_detach(&server);
    return code;
}
