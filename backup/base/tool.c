#include "backup/base/tool.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/io.h"
#include "common/base/program_path.h"

#define ENVIRONMENT_MAX 32
#define PIPE_BYTES (1 << 20)

enum error_code tool_start(struct tool *tool, const struct tool_order *order, struct error *err)
{
    const char *folders = getenv("PATH");
    char path[PATH_MAX];
    const char *env[ENVIRONMENT_MAX] = {path, "LC_ALL=C"};
    enum error_code code;
    int nothing;

    *tool = TOOL_NONE;
    snprintf(tool->name, sizeof tool->name, "%s", basename(order->argv[0]));
    if (!program_path_find(NULL, order->argv[0], NULL))
        return error_set(err, ERR_IO, "%s is not installed", order->argv[0]);
    snprintf(path, sizeof path, "PATH=%s", folders ? folders : PROGRAM_PATH_SERVICES);
    for (unsigned i = 0; order->env && order->env[i]; i++) {
        assert(i + 3 < ENVIRONMENT_MAX);
        env[i + 2] = order->env[i];
    }
    nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    tool->messages = io_memory_file(tool->name, "");
    if (nothing < 0 || tool->messages < 0)
        code = error_set(err, ERR_IO, "%s cannot be started: %s", tool->name, strerror(errno));
    else
        code = child_start(&tool->child,
                           &(struct child_order){.argv = order->argv,
                                                 .in = order->in > 0 ? order->in : nothing,
                                                 .out = order->out > 0 ? order->out : tool->messages,
                                                 .err = tool->messages,
                                                 .third = order->third > 0 ? order->third : -1,
                                                 .dies_with_parent = true,
                                                 .env = env},
                           err);
    io_close(&nothing);
    if (code != ERR_OK)
        io_close(&tool->messages);
    return code;
}

enum error_code tool_finish(struct tool *tool, uint64_t until_us, struct error *err)
{
    char how[64] = "did not finish in time", words[ERROR_TEXT_BYTES];
    bool well = false;
    enum error_code code;

    assert(tool->child.pid > 0);
    code = task_wait(tool->child.pidfd, POLLIN, until_us, err);
    if (code == ERR_OK && child_reap(&tool->child, how, sizeof how, &well))
        child_leave(&tool->child);
    if (code == ERR_TIMEOUT || (code == ERR_OK && !well)) {
        child_last_words(tool->messages, words, sizeof words);
        code = error_set(err, code == ERR_OK ? ERR_IO : code, "%s %s%s%s", tool->name, how,
                         words[0] ? ": " : "", words);
    }
    tool_stop(tool);
    return code;
}

enum error_code tool_run(const struct tool_order *order, uint64_t until_us, struct error *err)
{
    struct tool tool;
    enum error_code code = tool_start(&tool, order, err);

    return code == ERR_OK ? tool_finish(&tool, until_us, err) : code;
}

bool tool_has_ended(const struct tool *tool)
{
    return tool->child.pid <= 0 ||
           poll(&(struct pollfd){.fd = tool->child.pidfd, .events = POLLIN}, 1, 0) > 0;
}

void tool_stop(struct tool *tool)
{
    if (tool->child.pid > 0)
        child_discard(&tool->child);
    io_close(&tool->messages);
}

enum error_code tool_pipe(int ends[2], struct error *err)
{
    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_set(err, ERR_IO, "pipe: %s", strerror(errno));
    fcntl(ends[0], F_SETPIPE_SZ, PIPE_BYTES); /* a small one is only slower */
    return ERR_OK;
}
