#include "agent/command.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/child.h"
#include "common/base/io.h"
#include "common/base/loop.h"

#define PASSED_ON_BYTES 8192
#define QUOTED_BYTES 300

struct command {
    struct child child;
    /* Its standard error; -1: the agent's own. No pipe: a start that outlives the agent must not get SIGPIPE.
     */
    int errors_fd;
    bool timed_out;
    struct event *exited;
    struct event *deadline;
    command_done done;
    void *context;
};

static void on_deadline(evutil_socket_t fd, short what, void *context)
{
    struct command *command = context;

    (void)fd;
    (void)what;
    command->timed_out = true;
    child_kill(&command->child); /* its exit is seen through the pidfd */
}

/* Passes the end of its standard error on, and appends the last of that to `how`, on one line. */
static void take_errors(const struct command *command, char *how, size_t size)
{
    char text[PASSED_ON_BYTES + 1];
    struct stat file;
    ssize_t length;

    if (command->errors_fd < 0 || fstat(command->errors_fd, &file) != 0)
        return;
    fcntl(command->errors_fd, F_ADD_SEALS, F_SEAL_GROW); /* against what it has left running */
    length = pread(command->errors_fd, text, PASSED_ON_BYTES,
                   file.st_size > PASSED_ON_BYTES ? file.st_size - PASSED_ON_BYTES : 0);
    while (length > 0 && text[length - 1] == '\n')
        length--;
    if (length <= 0)
        return;
    fprintf(stderr, "%.*s\n", (int)length, text);
    text[length] = '\0';
    for (ssize_t i = 0; i < length; i++)
        if ((unsigned char)text[i] < ' ')
            text[i] = ' ';
    snprintf(how + strlen(how), size - strlen(how), ": %s%.*s", length > QUOTED_BYTES ? "..." : "",
             QUOTED_BYTES, text + (length > QUOTED_BYTES ? length - QUOTED_BYTES : 0));
}

static void on_exited(evutil_socket_t fd, short what, void *context)
{
    struct command *command = context;
    char how[QUOTED_BYTES + 80];
    bool well;

    (void)fd;
    (void)what;
    if (!child_reap(&command->child, how, sizeof how, &well))
        return;
    if (command->timed_out)
        snprintf(how, sizeof how, "timed out and was killed");
    take_errors(command, how, sizeof how);
    command->done(command->context, well && !command->timed_out ? NULL : how);
    command_free(command);
}

enum error_code command_run(struct event_base *base, const char *line, uint64_t timeout_us, command_done done,
                            void *context, struct command **out, struct error *err)
{
    struct command *command = calloc(1, sizeof *command);
    struct child_order order = {
        .argv = (const char *const[]){"/bin/sh", "-c", line, NULL}, .out = -1, .err = -1, .third = -1};
    struct error why;
    enum error_code code;

    if (!command)
        return error_set(err, ERR_NO_MEMORY, "no memory to run \"%s\"", line);
    command->child = CHILD_NONE;
    command->done = done;
    command->context = context;
    order.err = command->errors_fd = memfd_create("stderr", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    order.in = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (child_start(&command->child, &order, &why) != ERR_OK) {
        code = error_set(err, ERR_IO, "cannot run \"%s\": %s", line, why.text);
        goto fail;
    }
    command->exited = event_new(base, command->child.pidfd, EV_READ | EV_PERSIST, on_exited, command);
    command->deadline = event_new(base, -1, 0, on_deadline, command);
    if (!command->exited || !command->deadline || event_add(command->exited, NULL) != 0 ||
        loop_add_after(command->deadline, timeout_us) != 0) {
        code = error_set(err, ERR_NO_MEMORY, "cannot watch \"%s\": no memory", line);
        child_discard(&command->child);
        goto fail;
    }
    close(order.in);
    *out = command;
    return ERR_OK;
fail:
    io_close(&order.in);
    command_free(command);
    return code;
}

void command_free(struct command *command)
{
    if (!command)
        return;
    loop_free_event(&command->exited);
    loop_free_event(&command->deadline);
    io_close(&command->errors_fd);
    child_leave(&command->child);
    free(command);
}
