#include "rebuild/server.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/server_commands.h"

#define POLL_US 50000u
#define READ_S 120u
#define LOST_LOG_US 3000000u
#define FAILURE_US 3000000u

static enum error_code wait_in_run(void *run, int fd, uint64_t until_us, struct error *err)
{
    bool ready;

    rebuild_run_lives(run);
    TRY(rebuild_run_wait_until(run, fd, POLLIN, until_us, &ready, err));
    return ready ? ERR_OK : error_set(err, ERR_TIMEOUT, "timed out");
}

/* One that still listens may have been told to stop a moment ago: it is started once it is gone. With a large
 * copy it has much to recover, and is given rebuild.timeout_s for that, unless its command has failed, or its
 * log was removed. */
enum error_code server_start(struct rebuild_run *run, struct query *own, struct error *err)
{
    const struct db_settings *settings = &run->settings->database;
    const struct server_commands commands = {settings, wait_in_run, run};
    char text[ERROR_TEXT_BYTES] = "";
    uint64_t until_us = clock_now_us() + MS_TO_US(settings->command_timeout_ms);
    uint64_t started_us = 0, ask_us = UINT64_MAX;
    enum error_code code;
    pid_t pid;

    for (;;) {
        rebuild_run_lives(run);
        if (!started_us && server_process_locate(settings->socket, &pid) == SERVER_SILENT) {
            started_us = clock_now_us();
            code = server_commands_run(&commands, settings->start, err);
            if (code == ERR_BUSY)
                return code;
            snprintf(text, sizeof text, "%s", code == ERR_OK ? "" : err->text);
            ask_us = clock_now_us() + (text[0] ? 0 : FAILURE_US);
            if (!text[0] || clock_now_us() >= until_us)
                until_us = clock_now_us() + (uint64_t)run->settings->rebuild.timeout_s * 1000000u;
        }
        code = run->kind->connect_own(own, settings, READ_S, err);
        if (code != ERR_IO || clock_now_us() >= until_us)
            break;
        if (started_us && clock_now_us() >= started_us + LOST_LOG_US &&
            server_process_lost_log(settings->socket, text, sizeof text))
            return error_set(err, ERR_IO, "the server cannot start without its binary log: %s", text);
        if (run->kind->start_failure && clock_now_us() >= ask_us) {
            if (run->kind->start_failure(run, started_us, err))
                return error_prefix(err, "the server does not start");
            ask_us = clock_now_us() + FAILURE_US;
        }
        TRY(rebuild_run_pause(run, POLL_US, err));
    }
    if (code == ERR_IO && text[0])
        return error_set(err, ERR_IO, "the server does not come up: its start command %s", text);
    if (code == ERR_IO)
        error_prefix(err, "the server does not come up");
    return code;
}

enum error_code server_probe(struct rebuild_run *run, struct query *own, struct error *err)
{
    return run->kind->connect_own(own, &run->settings->database, READ_S, err);
}

enum error_code server_reach(struct rebuild_run *run, struct query *own, struct error *err)
{
    enum error_code code = server_probe(run, own, err);

    if (code != ERR_IO)
        return code;
    log_notice("the server is down; starting it to find its errant transactions");
    code = server_start(run, own, err);
    if (code == ERR_IO)
        error_prefix(err, "cannot check this node for errant transactions; if they may be lost, replace the "
                          "database with an empty, newly initialised one, start it, and try again");
    return code;
}

enum error_code server_watch(struct rebuild_run *run, struct server_process *process, struct error *err)
{
    const char *socket_path = run->settings->database.socket;
    enum server_listening listening;
    char text[ERROR_TEXT_BYTES];
    pid_t pid;

    server_process_init(process);
    listening = server_process_locate(socket_path, &pid);
    if (listening == SERVER_LISTENS && server_process_attach(process, pid))
        return ERR_OK;
    if (listening == SERVER_UNREACHABLE) {
        server_process_explain_unreachable(socket_path, text, sizeof text);
        return error_set(err, ERR_IO, "%s", text);
    }
    return error_set(err, ERR_IO,
                     "cannot find the server's process behind %s; is database.socket its own socket?",
                     socket_path);
}

enum error_code server_wait_end(struct rebuild_run *run, struct server_process *process, struct error *err)
{
    enum error_code code;

    rebuild_run_lives(run);
    code = rebuild_run_wait(run, process->pidfd, POLLIN, err);
    server_process_detach(process);
    return code == ERR_TIMEOUT ? error_prefix(err, "the server does not exit") : code;
}

enum error_code server_stop(struct rebuild_run *run, struct query *own, struct error *err)
{
    const struct server_commands commands = {&run->settings->database, wait_in_run, run};
    struct server_process process;
    enum error_code code;
    pid_t pid;

    run->kind->close(own);
    rebuild_run_lives(run);
    if (server_process_locate(commands.settings->socket, &pid) == SERVER_SILENT)
        return ERR_OK;
    TRY(server_watch(run, &process, err));
    code = server_commands_stop(&commands, &process, SERVER_END_US, err);
    if (code == ERR_BUSY) { /* it is started again soon, which some commands do only for one that is gone */
        rebuild_run_clean_up(run);
        wait_in_run(run, process.pidfd, clock_now_us() + SERVER_END_US, &(struct error){0});
    }
    server_process_detach(&process);
    return code;
}

enum error_code server_check_directory(const char *runs_in, const char *filled, struct error *err)
{
    struct stat used, other;
    bool sees_filled = stat(filled, &other) == 0, sees_used = stat(runs_in, &used) == 0;

    /* The server may have mounts of its own, and the agent no right to look at either. */
    if (!filled[0] || (!sees_used && (errno == ENOENT || !sees_filled)))
        return ERR_OK;
    if (sees_used && sees_filled && used.st_dev == other.st_dev && used.st_ino == other.st_ino)
        return ERR_OK;
    return error_set(err, ERR_REFUSED, "the server runs in %s, not in %s, where the new files go", runs_in,
                     filled);
}
