#include "rebuild/postgres/command.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/private.h"

#define TICK_US 100000u
#define COMMAND_QUOTES "; it said: "

struct pg_command {
    struct rebuild_run *run;
    const struct command_listener *listener;
    struct run process;
    enum error_code code; /* of the listener, which hears no more lines after a failure */
    struct error *err;
    char why[ERROR_TEXT_BYTES];
};

/* One that takes no more has failed, and says why. */
static enum error_code send_request(struct pg_command *command, const struct text *request, struct error *err)
{
    for (size_t done = 0; done < request->size;) {
        ssize_t n = write(command->process.in, request->data + done, request->size - done);

        if (n > 0)
            done += (size_t)n;
        else if (errno != EAGAIN && errno != EINTR)
            break;
        else
            TRY(rebuild_run_wait(command->run, command->process.in, POLLOUT, err));
    }
    return ERR_OK;
}

/* A tool's words, or a server's, can quote rows. */
static void keep_failure(struct pg_command *command, const char *why)
{
    const char *quoted = strstr(why, COMMAND_QUOTES);

    if (quoted)
        snprintf(command->why, sizeof command->why, "%.*s: %s", (int)(quoted - why), why,
                 PRIVATE(quoted + strlen(COMMAND_QUOTES)));
    else
        snprintf(command->why, sizeof command->why, "%s", why);
}

static void hear_line(void *context, const char *line)
{
    struct pg_command *command = context;

    if (strncmp(line, "progress ", 9) != 0) /* which is a sign of life only if it differs */
        rebuild_run_lives(command->run);
    if (command->code != ERR_OK)
        return;
    if (strncmp(line, "failed ", 7) == 0)
        keep_failure(command, line + 7);
    else if (strncmp(line, "note ", 5) == 0)
        log_notice("%s", line + 5);
    else if (command->listener)
        command->code = command->listener->hear(command->listener->context, line, command->err);
}

static enum error_code read_to_end(struct pg_command *command, struct error *err)
{
    const struct command_listener *listener = command->listener;

    command->code = ERR_OK;
    command->err = err;
    while (command->code == ERR_OK && !command->process.out_ended) {
        bool ready;

        command->code = rebuild_run_wait_until(command->run, command->process.out, POLLIN,
                                               clock_now_us() + TICK_US, &ready, err);
        if (command->code == ERR_OK && ready)
            run_read(&command->process);
        if (listener && listener->tick)
            listener->tick(listener->context);
    }
    if (command->process.line.failed)
        return error_set(err, ERR_NO_MEMORY, "no memory for the output of rebuild.receive");
    return command->code;
}

static void cancel_command(struct pg_command *command)
{
    struct error ignored;

    io_close(&command->process.in);
    rebuild_run_clean_up(command->run);
    read_to_end(command, &ignored);
}

static enum error_code await_end(struct pg_command *command, struct error *err)
{
    const struct run_result *result = &command->process.result;

    TRY(rebuild_run_wait_for_child(command->run, &command->process, UINT64_MAX, err));
    if (result->status == 0 && !command->why[0])
        return ERR_OK;
    if (command->why[0])
        return error_set(err, ERR_IO, "%s", command->why);
    return error_set(err, ERR_IO, "rebuild.receive %s: %s", result->how, PRIVATE(result->cause));
}

enum error_code pg_command_run(struct rebuild_run *run, struct text *request, const char *verb,
                               const struct command_listener *listener, struct error *err)
{
    struct pg_command command = {.run = run, .listener = listener};
    enum error_code code;

    if (!run->settings->rebuild.receive[0])
        return error_set(err, ERR_REFUSED,
                         "rebuild.receive is not set in agent.conf, and PostgreSQL cannot be rebuilt without "
                         "it; see mha4rdb-rebuild(8)");
    text_add(request, "go %s\n", verb);
    if (request->failed)
        return error_set(err, ERR_NO_MEMORY, "no memory");
    TRY(rebuild_run_start_receive(run, &command.process, hear_line, &command, err));
    rebuild_run_lives(run);
    code = send_request(&command, request, err);
    if (code == ERR_OK)
        code = read_to_end(&command, err);
    if (code == ERR_OK)
        code = await_end(&command, err);
    else if (strcmp(verb, "copy") == 0) /* the others change nothing */
        cancel_command(&command);
    run_stop(&command.process);
    return code;
}
