#include "rebuild/postgres/command.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "rebuild/process.h"

#define TICK_US 100000u

struct command {
    struct rebuild_run *run;
    const struct command_listener *listener;
    struct process process;
    struct text said; /* the beginning of a line */
    bool ended;       /* its output has */
    char why[ERROR_TEXT_BYTES];
};

/* One that takes no more has failed, and says why. */
static enum error_code send_request(struct command *command, const struct text *request, struct error *err)
{
    for (size_t done = 0; done < request->size;) {
        ssize_t n = write(command->process.in, request->data + done, request->size - done);

        if (n > 0)
            done += (size_t)n;
        else if (errno != EAGAIN && errno != EINTR)
            break;
        else if (run_wait(command->run, command->process.in, POLLOUT, err) != ERR_OK)
            return err->code;
    }
    return ERR_OK;
}

static enum error_code hear_line(struct command *command, const char *line, struct error *err)
{
    if (strncmp(line, "failed ", 7) == 0)
        snprintf(command->why, sizeof command->why, "%s", line + 7);
    else if (strncmp(line, "note ", 5) == 0)
        log_notice("%s", line + 5);
    else if (command->listener)
        return command->listener->hear(command->listener->context, line, err);
    return ERR_OK;
}

static enum error_code hear_some(struct command *command, struct error *err)
{
    struct text *said = &command->said;
    char bytes[65536], *end;
    ssize_t got = read(command->process.out, bytes, sizeof bytes);
    size_t taken = 0, searched = said->size;
    enum error_code code = ERR_OK;

    if (got <= 0) {
        command->ended = got == 0 || (errno != EAGAIN && errno != EINTR);
        return ERR_OK;
    }
    text_add_bytes(said, bytes, (size_t)got);
    if (said->failed)
        return error_set(err, ERR_NO_MEMORY, "no memory for the output of rebuild.receive");
    while ((end = memchr(said->data + searched, '\n', said->size - searched))) {
        const char *line = said->data + taken;

        *end = '\0';
        if (strncmp(line, "progress ", 9) != 0) /* which is a sign of life only if it differs */
            run_lives(command->run);
        if (code == ERR_OK)
            code = hear_line(command, line, err);
        searched = taken = (size_t)(end + 1 - said->data);
    }
    said->size -= taken;
    memmove(said->data, said->data + taken, said->size + 1);
    return code;
}

static enum error_code hear_all(struct command *command, struct error *err)
{
    const struct command_listener *listener = command->listener;
    enum error_code code = ERR_OK;

    while (code == ERR_OK && !command->ended) {
        bool ready;

        code =
            run_wait_until(command->run, command->process.out, POLLIN, clock_now_us() + TICK_US, &ready, err);
        if (code == ERR_OK && ready)
            code = hear_some(command, err);
        if (listener && listener->tick)
            listener->tick(listener->context);
    }
    return code;
}

static void cancel(struct command *command)
{
    struct error ignored;

    io_close(&command->process.in);
    run_clean_up(command->run);
    hear_all(command, &ignored);
}

static enum error_code await_end(struct command *command, const char *log_path, struct error *err)
{
    char how[128], words[256];
    enum error_code code = process_wait(command->run, &command->process, UINT64_MAX, how, sizeof how, err);

    if (code != ERR_OK || (!how[0] && !command->why[0]))
        return code;
    if (command->why[0])
        return error_set(err, ERR_IO, "%s", command->why);
    process_last_words(log_path, words, sizeof words);
    return error_set(err, ERR_IO, "rebuild.receive %s: %s", how, words);
}

enum error_code pg_command_run(struct rebuild_run *run, struct text *request, const char *verb,
                               const struct command_listener *listener, struct error *err)
{
    struct command command = {.run = run, .listener = listener};
    struct process_order order = {
        .line = run->settings->rebuild.receive, .third = -1, .out_to = -1, .in_pipe = true};
    char log_path[1024];
    enum error_code code;

    if (!order.line[0])
        return error_set(err, ERR_REFUSED,
                         "rebuild.receive is not set in agent.conf, and PostgreSQL cannot be rebuilt without "
                         "it; see mha4rdb-rebuild(8)");
    text_add(request, "go %s\n", verb);
    if (request->failed)
        return error_set(err, ERR_NO_MEMORY, "no memory");
    snprintf(log_path, sizeof log_path, "%s/rebuild.log", run->settings->data_dir);
    order.err_to = open(log_path, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (order.err_to < 0)
        return error_set(err, ERR_IO, "%s cannot be written: %s", log_path, strerror(errno));
    code = process_start(&command.process, &order, err);
    close(order.err_to);
    if (code != ERR_OK)
        return code;
    run_lives(run);
    code = send_request(&command, request, err);
    if (code == ERR_OK)
        code = hear_all(&command, err);
    if (code == ERR_OK)
        code = await_end(&command, log_path, err);
    else if (strcmp(verb, "copy") == 0) /* the others change nothing */
        cancel(&command);
    process_stop(&command.process);
    text_free(&command.said);
    return code;
}
