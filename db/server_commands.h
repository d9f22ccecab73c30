/* server_commands.h - database.start, stop and kill, for the programs that replace a server's files. They block. */
#ifndef MHA_DB_SERVER_COMMANDS_H
#define MHA_DB_SERVER_COMMANDS_H

#include "db/server_process.h"
#include "db/settings.h"

#define SERVER_END_US 5000000u /* for its process to go once a command has returned */

struct server_commands {
    const struct db_settings *settings;
    /* Until `fd` is readable. ERR_TIMEOUT at `until_us`. ERR_BUSY: cancelled, now or earlier. */
    enum error_code (*wait)(void *context, int fd, uint64_t until_us, struct error *err);
    void *context;
};

/* Waits for it for command_timeout_ms at most. It is never killed, and what it starts outlives this process.
 * ERR_IO: it failed, and the text says how ("ended with exit status 1"). ERR_TIMEOUT, ERR_BUSY. */
enum error_code server_commands_run(const struct server_commands *commands, const char *line,
                                    struct error *err);
/* Until `process` has gone: `stop`, then `kill`. A `stop` that does not fail gets `patience_us` to take effect.
 * ERR_IO: it is still there. ERR_BUSY. */
enum error_code server_commands_stop(const struct server_commands *commands,
                                     const struct server_process *process, uint64_t patience_us,
                                     struct error *err);

#endif
