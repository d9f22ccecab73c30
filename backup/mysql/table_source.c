/* The restored server runs below a process of the server's user, while this one stays the administrator. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/mysql/scratch.h"
#include "backup/mysql/table.h"
#include "common/base/io.h"

#define LOOK_US 1000000u

struct hosting {
    const struct load *load;
    int ends[2]; /* a struct login comes through once the server is ready */
};

struct login {
    char user[DB_TEXT_BYTES], password[DB_TEXT_BYTES];
};

static enum error_code serve_until_cancelled(struct scratch *scratch, int ready, struct error *err)
{
    struct login login = {0};

    scratch->use = SCRATCH_REVIVES;
    TRY(scratch_start(scratch, err));
    TRY(scratch_connect(scratch, err));
    snprintf(login.user, sizeof login.user, "%s", scratch->sql.mysql->user);
    snprintf(login.password, sizeof login.password, "%s", scratch->password);
    TRY(task_write(ready, &login, sizeof login, err));
    for (;;)
        TRY(scratch_pause(scratch, LOOK_US, err));
}

static enum error_code host_server(void *context, struct error *err)
{
    const struct hosting *hosting = context;
    struct scratch scratch;
    enum error_code code = scratch_open(&scratch, &hosting->load->job->order, hosting->load->mariadb, err);

    task_show_progress(NULL);
    if (code == ERR_OK)
        code = serve_until_cancelled(&scratch, hosting->ends[1], err);
    scratch_close(&scratch);
    return code;
}

/* By a descriptor, because a socket's path must be short. */
static enum error_code connect_source(struct load *load, const struct login *login, struct error *err)
{
    struct db_settings settings = {.kind = load->job->command->settings.database.kind};
    int folder = open(load->job->order.directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    enum error_code code;

    if (folder < 0)
        return error_set(err, ERR_IO, "cannot open %s: %s", load->job->order.directory, strerror(errno));
    snprintf(settings.socket, sizeof settings.socket, "/proc/self/fd/%d/" SCRATCH_FOLDER "/socket", folder);
    snprintf(settings.user, sizeof settings.user, "%.*s", DB_TEXT_BYTES - 1, login->user);
    snprintf(settings.password, sizeof settings.password, "%.*s", DB_TEXT_BYTES - 1, login->password);
    code = query_connect_own(&load->source, &settings, 0, err);
    close(folder);
    load->source.who = "the restored server";
    if (code != ERR_OK)
        return code;
    return query_run(&load->source, err,
                     "SET NAMES utf8mb4, time_zone = '+00:00', net_write_timeout = 31536000%s",
                     load->mariadb ? "" : ", information_schema_stats_expiry = 0");
}

enum error_code load_start_source(struct load *load, struct error *err)
{
    struct hosting hosting = {.load = load};
    struct login login;
    enum error_code code;
    size_t got = 0;

    task_phase("starting a server on the target", 0);
    TRY(tool_pipe(hosting.ends, err));
    code = command_fork(&load->host, load->job->server_user, host_server, &hosting, err);
    io_close(&hosting.ends[1]);
    if (code == ERR_OK)
        code = task_read(hosting.ends[0], &login, sizeof login, &got, err);
    io_close(&hosting.ends[0]);
    if (code != ERR_OK)
        return code;
    return got == sizeof login ? connect_source(load, &login, err) : command_join(&load->host, err);
}

void load_stop_source(struct load *load)
{
    struct error ignored;

    query_close(&load->source);
    if (load->host.process.pid > 0) {
        kill(load->host.process.pid, SIGTERM);
        command_join(&load->host, &ignored);
    }
}

enum error_code load_ask_source(struct load *load, struct name_list *values, struct error *err,
                                const char *format, ...)
{
    MYSQL_RES *result = NULL;
    enum error_code code;
    va_list arguments;
    char *statement;
    MYSQL_ROW row;
    int length;

    TRY(task_check(err));
    va_start(arguments, format);
    length = vasprintf(&statement, format, arguments);
    va_end(arguments);
    if (length < 0)
        return error_set(err, ERR_NO_MEMORY, "no memory for a statement");
    code = query_ask(&load->source, false, &result, err, "%s", statement);
    free(statement);
    while (result && (row = mysql_fetch_row(result)))
        for (unsigned i = 0; i < mysql_num_fields(result); i++)
            name_list_add(values, row[i] ?: "");
    mysql_free_result(result);
    return code == ERR_OK && values->failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : code;
}
