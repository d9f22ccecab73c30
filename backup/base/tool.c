#include "backup/base/tool.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/program_path.h"
#include "common/base/text.h"

#define PIPE_BYTES (1 << 20)

void tool_pick_variables(const char *const *prefixes, const char *env[TOOL_VARIABLES_MAX + 1])
{
    unsigned count = 0;

    for (; *prefixes; prefixes++)
        for (char **variable = environ; *variable && count < TOOL_VARIABLES_MAX; variable++)
            if (text_after(*variable, *prefixes))
                env[count++] = *variable;
    env[count] = NULL;
}

enum error_code tool_start(struct run *tool, const struct run_order *order, struct error *err)
{
    const char *folders = getenv("PATH");
    char path[PATH_MAX];
    const char *env[TOOL_VARIABLES_MAX + 3] = {path, "LC_ALL=C"};
    struct run_order whole = *order;

    *tool = (struct run){.child = CHILD_NONE, .kept = -1};
    if (!program_path_find(NULL, order->argv[0], NULL))
        return error_set(err, ERR_IO, "%s is not installed", order->argv[0]);
    snprintf(path, sizeof path, "PATH=%s", folders ? folders : PROGRAM_PATH_SERVICES);
    for (unsigned i = 0; order->env && i < TOOL_VARIABLES_MAX && order->env[i]; i++)
        env[2 + i] = order->env[i];
    whole.env = env;
    whole.in = order->in > 0 ? order->in : RUN_NULL;
    whole.out = order->out > 0 ? order->out : RUN_KEPT;
    whole.err = RUN_KEPT;
    whole.dies_with_parent = true;
    return run_start(tool, &whole, err);
}

enum error_code tool_finish(struct run *tool, uint64_t until_us, struct error *err)
{
    const struct run_result *result = &tool->result;
    enum error_code code;

    assert(tool->child.pid > 0);
    code = task_wait(tool->child.pidfd, POLLIN, until_us, err);
    if (code == ERR_OK)
        run_finish(tool);
    run_stop(tool);
    if (code != ERR_TIMEOUT && (code != ERR_OK || result->status == 0))
        return code;
    return error_set(err, code == ERR_OK ? ERR_IO : code, "%s %s%s%s", tool->name,
                     code == ERR_OK ? result->how : "did not finish in time", result->cause[0] ? ": " : "",
                     result->cause);
}

enum error_code tool_run(const struct run_order *order, uint64_t until_us, struct error *err)
{
    struct run tool;

    TRY(tool_start(&tool, order, err));
    return tool_finish(&tool, until_us, err);
}

enum error_code tool_pipe(int ends[2], struct error *err)
{
    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_set(err, ERR_IO, "pipe: %s", strerror(errno));
    fcntl(ends[0], F_SETPIPE_SZ, PIPE_BYTES); /* a small one is only slower */
    return ERR_OK;
}
