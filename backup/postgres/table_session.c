#include "backup/postgres/table_session.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/spare_memory.h"
#include "backup/base/task.h"
#include "backup/pod.h"
#include "backup/postgres/restore.h"
#include "backup/postgres/server.h"
#include "backup/restore/table_client.h"
#include "common/base/clock.h"
#include "common/base/distribution.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/program_path.h"

#define LOOK_US 20000u
#define QUIT_MS 10000
#define OPTIONS_MAX 6

/* Whatever the database or the role have set for people is not meant for us. */
#define SESSION_OPTIONS                                                                         \
    "PGOPTIONS=-c search_path=pg_catalog -c statement_timeout=0 -c lock_timeout=0 -c "          \
    "idle_session_timeout=0 "                                                                   \
    "-c idle_in_transaction_session_timeout=0 -c default_transaction_read_only=off -c jit=off " \
    "-c default_transaction_isolation=read\\ committed -c standard_conforming_strings=on "      \
    "-c client_min_messages=error -c client_connection_check_interval=1000"
/* The restored server's event triggers must not hinder its rearranging. */
#define RESTORED_OPTIONS SESSION_OPTIONS " -c session_replication_role=replica"
#define IN_UTF8 "SET client_encoding = 'UTF8';\n"
/* The last of a list. On a host the superuser has the name of the server's user. */
#define SUPERUSER pod_is_here() ? "PGUSER=postgres" : NULL
/* The socket is in our working directory, whose own path may be too long for one. */
#define RESTORED_LOGIN "PGHOST=/proc/self/cwd", "PGPORT=5432", RESTORED_OPTIONS, SUPERUSER

enum error_code pg_sides_open(struct pg_sides *sides, struct table_job *job, struct error *err)
{
    struct pg_restore restore = {.order = &job->order};

    *sides = (struct pg_sides){.job = job};
    text_add(&sides->settings, IN_UTF8);
    if (words_read(&restore.detail, job->order.manifest->detail))
        fields_read(&restore.detail, "", wal_format_fields, &restore.format);
    words_free(&restore.detail);
    TRY(pg_replay_find_programs(&restore, err));
    strcpy(sides->programs, restore.programs);
    if (program_path_find(sides->programs, "psql", NULL) &&
        program_path_find(sides->programs, "pg_dump", NULL))
        return ERR_OK;
    return error_set(err, ERR_IO, "psql or pg_dump is not in %s; run: %s", sides->programs,
                     INSTALL_COMMAND(SPRINTF("postgresql-client-%u", restore.format.major)));
}

/* A postmaster's children have sessions of their own, so it must end them itself. */
void pg_sides_close(struct pg_sides *sides)
{
    if (sides->server.child.pid > 0 && kill(sides->server.child.pid, SIGQUIT) == 0)
        poll(&(struct pollfd){.fd = sides->server.child.pidfd, .events = POLLIN}, 1, QUIT_MS);
    run_stop(&sides->server);
    text_free(&sides->settings);
}

enum error_code pg_sides_start(struct pg_sides *sides, struct error *err)
{
    const char *directory = sides->job->order.directory;
    const char *argv[] = {SPRINTF("%s/postgres", sides->programs),
                          "-D",
                          directory,
                          "--fsync=off",
                          "--autovacuum=off",
                          "--huge-pages=off", /* a container may see some that it cannot have */
                          "--dynamic-shared-memory-type=mmap",
                          "--max-locks-per-transaction=1024",
                          NULL};
    char state[2 * PATH_MAX];

    task_phase("starting a server on the target", 0);
    if (chdir(directory) != 0)
        return pg_restore_failed("enter", directory, err);
    spare_memory_yield();
    TRY(tool_start(&sides->server, &(struct run_order){.argv = argv}, err));
    while (!file_read_small("postmaster.pid", state, sizeof state) || !strstr(state, "\nready")) {
        enum error_code code = task_wait(sides->server.child.pidfd, POLLIN, clock_now_us() + LOOK_US, err);

        if (code == ERR_OK) {
            TRY(tool_finish(&sides->server, TASK_FOR_EVER, err));
            return error_set(err, ERR_IO, "the restored server was shut down");
        }
        if (code != ERR_TIMEOUT)
            return code;
    }
    return ERR_OK;
}

void pg_sides_set(struct pg_sides *sides, const char *name, const char *value)
{
    text_add(&sides->settings, "SET \"restore\".%s = ", QUOTED(PG_NAME, name));
    quote_add(&sides->settings, QUOTE_PG_STRING, value);
    text_add(&sides->settings, ";\n");
}

static enum error_code send_script(struct table_client *client, const char *script, struct error *err)
{
    return table_client_write(client, script, strlen(script), err);
}

/* As an argument, a database's name could be taken for connection options. */
static enum error_code start_psql(struct pg_sides *sides, enum pg_side side, const char *database,
                                  struct table_client *client, struct error *err)
{
    const char *socket = sides->job->command->settings.database.socket, *file = strrchr(socket, '/');
    const char *named = SPRINTF("PGDATABASE=%s", database);
    const char *live[] = {named,
                          SPRINTF("PGHOST=%.*s/", (int)(file - socket), socket),
                          SPRINTF("PGPORT=%s", strrchr(file, '.') + 1),
                          SESSION_OPTIONS,
                          "PGAPPNAME=mhactl restore",
                          "PGCONNECT_TIMEOUT=5",
                          SUPERUSER,
                          NULL};

    TRY(table_client_start(client,
                           ARGV(SPRINTF("%s/psql", sides->programs), "-XAtqwz0", "-v", "ON_ERROR_STOP=1",
                                "-v", "VERBOSITY=terse"),
                           side == PG_LIVE ? live : ARGV(named, RESTORED_LOGIN), err));
    return table_client_send(client, &sides->settings, err);
}

static enum error_code end_psql(struct table_client *client, enum pg_side side, enum error_code code,
                                struct name_list *values, struct error *err)
{
    const char *cause = client->run.result.cause, *words;
    struct text output = {0};

    code = table_client_end(client, code, &output, err);
    words = text_after(strstr(cause, "ERROR:  "), "ERROR:  ")
                ?: text_after(strstr(cause, "FATAL:  "), "FATAL:  ");
    if (code == ERR_IO && client->run.result.status > 0 && cause[0])
        error_set(err, code, "%s: %s", side == PG_LIVE ? "this server" : "the restored server",
                  words ?: cause);
    for (size_t at = 0; values && at < output.size; at += strlen(output.data + at) + 1)
        name_list_add(values, output.data + at);
    text_free(&output);
    return code == ERR_OK && values && values->failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : code;
}

enum error_code pg_sides_ask(struct pg_sides *sides, enum pg_side side, const char *database,
                             const char *script, struct name_list *values, struct error *err)
{
    struct table_client client;
    enum error_code code = start_psql(sides, side, database, &client, err);

    if (code == ERR_OK)
        code = send_script(&client, script, err);
    return end_psql(&client, side, code, values, err);
}

static enum error_code relay_bytes(int from, struct table_client *client, struct error *err)
{
    static char buffer[1 << 18];

    for (size_t got = sizeof buffer; got == sizeof buffer;) {
        TRY(task_read(from, buffer, sizeof buffer, &got, err));
        TRY(table_client_write(client, buffer, got, err));
        task_advance(got);
    }
    return ERR_OK;
}

/* A subscription would take the original's changes from its slot. */
static enum error_code relay_dump(struct pg_sides *sides, const struct pg_transfer *transfer,
                                  struct table_client *client, struct error *err)
{
    const char *argv[OPTIONS_MAX + 4] = {SPRINTF("%s/pg_dump", sides->programs), "--no-password",
                                         "--no-subscriptions"};
    const char *env[] = {SPRINTF("PGDATABASE=%s", transfer->from), RESTORED_LOGIN, NULL};
    struct run dump = {0};
    enum error_code code;
    int ends[2];

    for (unsigned i = 0; i < OPTIONS_MAX && transfer->options[i]; i++)
        argv[3 + i] = transfer->options[i];
    TRY(tool_pipe(ends, err));
    code = tool_start(&dump, &(struct run_order){.argv = argv, .env = env, .out = ends[1]}, err);
    io_close(&ends[1]);
    if (code == ERR_OK)
        code = relay_bytes(ends[0], client, err);
    if (code == ERR_OK)
        code = tool_finish(&dump, TASK_FOR_EVER, err);
    run_stop(&dump);
    io_close(&ends[0]);
    return code;
}

static enum error_code send_transfer(struct pg_sides *sides, const struct pg_transfer *transfer,
                                     struct table_client *client, struct error *err)
{
    TRY(start_psql(sides, PG_LIVE, transfer->to, client, err));
    TRY(send_script(client, "\\o /dev/null\n", err));
    TRY(send_script(client, transfer->before, err));
    TRY(relay_dump(sides, transfer, client, err));
    TRY(send_script(client, "\n\\o\n" IN_UTF8, err));
    for (const char *const *script = transfer->after; *script; script++)
        TRY(send_script(client, *script, err));
    return ERR_OK;
}

enum error_code pg_sides_transfer(struct pg_sides *sides, const struct pg_transfer *transfer,
                                  struct name_list *values, struct error *err)
{
    struct table_client client;
    enum error_code code = send_transfer(sides, transfer, &client, err);

    code = end_psql(&client, PG_LIVE, code, values, err);
    /* A dump empties the search_path, so that nobody can slip the superuser a function of their own. */
    if (code == ERR_IO && strstr(err->text, "does not exist at character"))
        text_append(
            err->text, sizeof err->text,
            "; if a function uses that name without its schema, run ALTER FUNCTION ... SET search_path and "
            "restore the table with --table, or give --into DIRECTORY alone");
    return code;
}
