#include "rebuild/server.h"

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"

#define POLL_US 50000u
#define READ_S 120u
#define LOST_LOG_US 3000000u
#define FAILURE_US 3000000u
#define STOP_US 5000000u

static uint64_t command_limit_us(const struct rebuild_run *run)
{
    return clock_now_us() + MS_TO_US(run->settings->database.command_timeout_ms);
}

/* A command of agent.conf to its end; `text`: how, "" for success. ERR_BUSY: cancelled. */
static enum error_code run_command(struct rebuild_run *run, const char *line, char *text, size_t size,
                                   struct error *err)
{
    /* A start that is under way is not undone by our end. */
    const struct run_order order = {
        .argv = ARGV_SHELL(line), .in = RUN_NULL, .out = STDERR_FILENO, .outlives = true};
    struct run command;
    struct error why;
    enum error_code code = run_start(&command, &order, &why);

    if (code == ERR_OK)
        code = run_wait_for_child(run, &command, command_limit_us(run), &why);
    run_stop(&command);
    if (code == ERR_OK) {
        snprintf(text, size, "%s", command.result.status == 0 ? "" : command.result.how);
        return ERR_OK;
    }
    snprintf(text, size, "%s", why.text);
    if (err)
        *err = why;
    return code == ERR_BUSY ? code : ERR_OK;
}

/* One that still listens may have been told to stop a moment ago: it is started once it is gone. With a large
 * copy it has much to recover, and is given rebuild.timeout_s for that, unless its command has failed, or its
 * log was removed. */
enum error_code server_start(struct rebuild_run *run, struct query *own, struct error *err)
{
    const struct db_settings *settings = &run->settings->database;
    char text[ERROR_TEXT_BYTES] = "";
    uint64_t until_us = command_limit_us(run), started_us = 0, ask_us = UINT64_MAX;
    enum error_code code;
    pid_t pid;

    for (;;) {
        run_lives(run);
        if (!started_us && server_process_locate(settings->socket, &pid) == SERVER_SILENT) {
            started_us = clock_now_us();
            code = run_command(run, settings->start, text, sizeof text, err);
            if (code != ERR_OK)
                return code;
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
        if (run_pause(run, POLL_US, err) != ERR_OK)
            return err->code;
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

    run_lives(run);
    code = run_wait(run, process->pidfd, POLLIN, err);
    server_process_detach(process);
    return code == ERR_TIMEOUT ? error_prefix(err, "the server does not exit") : code;
}

/* The rebuild was given up while the server ends. It is started again soon, which some commands do only for
 * one that is gone. */
static void wait_gone(struct rebuild_run *run, const struct server_process *process)
{
    struct error ignored;
    bool gone;

    run_clean_up(run);
    run_wait_until(run, process->pidfd, POLLIN, clock_now_us() + STOP_US, &gone, &ignored);
}

enum error_code server_stop(struct rebuild_run *run, struct query *own, struct error *err)
{
    const struct db_settings *settings = &run->settings->database;
    const char *const lines[] = {settings->stop, settings->kill};
    char text[ERROR_TEXT_BYTES];
    enum error_code code = ERR_OK;

    run->kind->close(own);
    for (int i = 0; i < 2; i++) {
        struct server_process process;
        bool ready = true;
        pid_t pid;

        run_lives(run);
        if (server_process_locate(settings->socket, &pid) == SERVER_SILENT)
            return ERR_OK;
        code = server_watch(run, &process, err);
        if (code != ERR_OK)
            return code;
        code = run_command(run, lines[i], text, sizeof text, err);
        if (code == ERR_OK)
            code = run_wait_until(run, process.pidfd, POLLIN, clock_now_us() + STOP_US, &ready, err);
        if (code != ERR_OK && run->cancelled)
            wait_gone(run, &process);
        server_process_detach(&process);
        if (code != ERR_OK || ready)
            return code;
        log_warning("the server is still running after its %s command%s%s", i ? "kill" : "stop",
                    text[0] ? ", which " : "", text);
    }
    return error_set(err, ERR_IO, "the server cannot be stopped; check database.stop and database.kill");
}
