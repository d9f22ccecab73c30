#include "rebuild/program.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "rebuild/connect.h"
#include "rebuild/donate.h"
#include "rebuild/rebuild_run.h"
#include "rebuild/receive.h"

#define PROGRAM "mha4rdb-rebuild"

static int print_usage(void)
{
    fputs("usage: " PROGRAM " connect SOCKET\n"
          "       " PROGRAM " receive|donate -c agent.conf [-l LOCKFILE]   (started by mha4rdb-agent)\n"
          "       " PROGRAM " verify -c agent.conf                         (likewise)\n"
          "       " PROGRAM " -V\n",
          stderr);
    return 2;
}

static int report_outcome(const struct rebuild_run *run, enum error_code code, const struct error *err)
{
    struct rebuild_line last = {.verb = code == ERR_OK ? REBUILD_DONE : REBUILD_FAILED, .why = err->text};
    const char *text = err->text;

    if (code == ERR_OK) {
        last.why = NULL;
        log_info("done");
    } else {
        if (run->cancelled)
            last.why = text = "cancelled";
        log_error("%s", text);
    }
    rebuild_run_report(&last);
    return code == ERR_OK ? 0 : 1;
}

static int run_program(char **argv, const char *config_path, const char *lock_path,
                       const struct rebuild_kind *const *kinds)
{
    const char *verb = argv[1];
    static struct rebuild_run_settings settings;
    struct rebuild_run run = {.settings = &settings};
    struct error err = {0};
    enum error_code code = rebuild_run_settings_read(config_path, &settings, &err);
    int status;

    if (code != ERR_OK)
        return report_outcome(&run, code, &err);
    log_set_level(settings.log_level);
    while (*kinds && strcmp((*kinds)->name, settings.database.kind->name) != 0)
        kinds++;
    run.kind = *kinds;
    if (!run.kind)
        return report_outcome(&run, db_kind_exec(settings.database.kind, argv, &err), &err);
    code = rebuild_run_begin(&run, &settings, &err);
    if (code == ERR_OK && strcmp(verb, "donate") == 0)
        code = run.order.verb == REBUILD_DONATE
                   ? donate_run(&run, &err)
                   : error_set(&err, ERR_INVALID, "the request is not a donate request");
    else if (code == ERR_OK)
        code = run.order.verb == REBUILD_RECEIVE && lock_path
                   ? receive_run(&run, lock_path, &err)
                   : error_set(&err, ERR_INVALID,
                               "the request is not a receive request, or no lock file is named");
    status = report_outcome(&run, code, &err);
    rebuild_run_end(&run);
    return status;
}

int rebuild_main(int argc, char **argv, const struct rebuild_kind *const *kinds)
{
    const char *config_path = "/etc/mha4rdb/agent.conf", *lock_path = NULL;
    int option;

    signal(SIGPIPE, SIG_IGN);
    if (argc == 2 && strcmp(argv[1], "-V") == 0) {
        puts(PROGRAM " " MHA_VERSION);
        return 0;
    }
    if (argc == 3 && strcmp(argv[1], "connect") == 0)
        return connect_run(argv[2]);
    if (argc < 2 || (strcmp(argv[1], "receive") != 0 && strcmp(argv[1], "donate") != 0))
        return print_usage();
    optind = 2;
    while ((option = getopt(argc, argv, "c:l:")) != -1) {
        if (option == 'c')
            config_path = optarg;
        else if (option == 'l')
            lock_path = optarg;
        else
            return print_usage();
    }
    if (optind != argc)
        return print_usage();
    log_open(PROGRAM, LOG_LEVEL_INFO);
    signal(SIGINT, SIG_IGN); /* a Ctrl-C for the agent: it decides */
    signal(SIGHUP, SIG_IGN);
    return run_program(argv, config_path, lock_path, kinds);
}
