#include "db/server_commands.h"

#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/run.h"

enum error_code server_commands_run(const struct server_commands *commands, const char *line,
                                    struct error *err)
{
    const struct run_order order = {
        .argv = ARGV_SHELL(line), .in = RUN_NULL, .out = STDERR_FILENO, .outlives = true};
    uint64_t until_us = clock_now_us() + MS_TO_US(commands->settings->command_timeout_ms);
    struct run run;
    enum error_code code;

    TRY(run_start(&run, &order, err));
    code = commands->wait(commands->context, run.child.pidfd, until_us, err);
    if (code == ERR_OK && run_poll(&run, 0) && run.result.status != 0)
        code = error_set(err, ERR_IO, "%s", run.result.how);
    run_stop(&run);
    return code;
}

enum error_code server_commands_stop(const struct server_commands *commands,
                                     const struct server_process *process, uint64_t patience_us,
                                     struct error *err)
{
    const char *const lines[] = {commands->settings->stop, commands->settings->kill};

    for (unsigned i = 0; i < 2; i++) {
        struct error why = {0};
        bool failed = server_commands_run(commands, lines[i], &why) == ERR_IO;
        uint64_t until_us = clock_now_us() + (i == 0 && !failed ? patience_us : SERVER_END_US);
        enum error_code code = commands->wait(commands->context, process->pidfd, until_us, err);

        if (code != ERR_TIMEOUT)
            return code;
        log_warning("the server is still running after its %s command%s%s", i ? "kill" : "stop",
                    why.text[0] ? ", which " : "", why.text);
    }
    return error_set(err, ERR_IO, "the server cannot be stopped; check database.stop and database.kill");
}
