#include "client/setup/run.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "common/base/child.h"
#include "common/base/io.h"

static void read_file(int fd, struct text *out)
{
    char part[4096];
    ssize_t size;

    lseek(fd, 0, SEEK_SET);
    text_add(out, "%s", "");
    while ((size = read(fd, part, sizeof part)) > 0)
        text_add_bytes(out, part, (size_t)size);
}

static enum error_code wait_for(struct child *child, const char *name, int complaints, unsigned timeout_ms,
                                struct error *err)
{
    struct pollfd end = {.fd = child->pidfd, .events = POLLIN};
    struct text said = {0};
    char how[80];
    bool well = false;
    enum error_code code = ERR_OK;
    int ready;

    do
        ready = poll(&end, 1, (int)timeout_ms);
    while (ready < 0 && errno == EINTR);
    if (ready <= 0) {
        child_discard(child);
        return error_set(err, ERR_TIMEOUT, "%s: timed out after %u s", name, timeout_ms / 1000);
    }
    child_reap(child, how, sizeof how, &well);
    child_leave(child);
    if (!well) {
        read_file(complaints, &said);
        while (said.size && said.data[said.size - 1] == '\n')
            said.data[--said.size] = '\0';
        code = error_set(err, ERR_REFUSED, "%s: %s", name, said.size ? said.data : how);
        text_free(&said);
    }
    return code;
}

enum error_code run(const char *const *argv, const char *input, unsigned timeout_ms, struct text *out,
                    struct error *err)
{
    /* Files in memory instead of pipes: nobody has to read while another one writes. */
    int in = io_memory_file("setup", input ? input : "");
    int answer = io_memory_file("setup", ""), complaints = io_memory_file("setup", "");
    const struct child_order order = {
        .argv = argv, .in = in, .out = answer, .err = complaints, .third = -1, .shares_session = true};
    struct child child = CHILD_NONE;
    enum error_code code;

    if (in < 0 || answer < 0 || complaints < 0)
        code = error_set(err, ERR_IO, "%s cannot be run: %s", argv[0], strerror(errno));
    else
        code = child_start(&child, &order, err);
    if (code == ERR_OK)
        code = wait_for(&child, argv[0], complaints, timeout_ms, err);
    if (code == ERR_OK && out) {
        read_file(answer, out);
        if (out->failed)
            code = error_set(err, ERR_NO_MEMORY, "no memory for the output of %s", argv[0]);
    }
    io_close(&in);
    io_close(&answer);
    io_close(&complaints);
    return code;
}
