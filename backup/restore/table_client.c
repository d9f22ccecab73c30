#include "backup/restore/table_client.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/file.h"
#include "common/base/io.h"

enum error_code table_client_start(struct table_client *client, const char *const *argv,
                                   const char *const *env, struct error *err)
{
    enum error_code code;
    int ends[2];

    *client = (struct table_client){.in = -1, .out = io_memory_file("answer", "")};
    if (client->out < 0)
        return error_set(err, ERR_IO, "cannot start %s: %s", argv[0], strerror(errno));
    TRY(tool_pipe(ends, err));
    client->in = ends[1];
    fcntl(client->in, F_SETFL, O_NONBLOCK);
    code = tool_start(&client->run,
                      &(struct run_order){.argv = argv, .env = env, .in = ends[0], .out = client->out}, err);
    close(ends[0]);
    return code;
}

enum error_code table_client_write(struct table_client *client, const char *data, size_t size,
                                   struct error *err)
{
    enum error_code code = task_write(client->in, data, size, err);

    if (code != ERR_IO)
        return code;
    io_close(&client->in);
    TRY(tool_finish(&client->run, TASK_FOR_EVER, err));
    return error_set(err, ERR_IO, "%s has ended before its input did", client->run.name);
}

enum error_code table_client_send(struct table_client *client, const struct text *text, struct error *err)
{
    return text->failed ? error_set(err, ERR_NO_MEMORY, "no memory for a statement")
                        : table_client_write(client, text->data, text->size, err);
}

enum error_code table_client_end(struct table_client *client, enum error_code code, struct text *output,
                                 struct error *err)
{
    if (code == ERR_OK) {
        io_close(&client->in);
        code = tool_finish(&client->run, TASK_FOR_EVER, err);
    }
    run_stop(&client->run);
    io_close(&client->in);
    if (output && (lseek(client->out, 0, SEEK_SET) != 0 || !file_read_open(client->out, output)) &&
        code == ERR_OK)
        code = error_set(err, ERR_IO, "cannot read the answer of %s: %s", client->run.name, strerror(errno));
    io_close(&client->out);
    return code;
}
