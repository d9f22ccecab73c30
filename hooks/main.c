/* main.c - mha4rdb-hooks: runs the programs that hooks.conf names when the role of this node changes.
 *
 * A process and a user of its own: what these programs do, or how long they take, is nothing to the agent. */
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/loop.h"
#include "common/base/notify.h"
#include "common/base/program.h"
#include "common/base/trust.h"
#include "hooks/runner.h"

#define DEFAULT_CONFIG "/etc/mha4rdb/hooks.conf"

static const char usage[] = "usage: mha4rdb-hooks [-c FILE] [-t | -T] [-V] [-h]\n"
                            "  -c FILE  configuration (default " DEFAULT_CONFIG ")\n"
                            "  -t       check the configuration and the programs that it names, and exit\n"
                            "  -T       the same, and print the settings in force, defaults included\n"
                            "  -V       print the version and exit\n"
                            "  -h       this text\n";

/* Root may read and run anything, so its check says little of the unit's user. */
static void warn_of_access(const char *path, const char *config)
{
    log_warning("%s is not accessible to every user, and root cannot tell whether the unit's user may use "
                "it; run: runuser -u mha4rdb-hooks -- mha4rdb-hooks -t -c %s",
                path, config);
}

/* Each program is looked at again before it is run. `config`: NULL unless root checks for another user. */
static int check_programs(const struct hooks_settings *settings, const char *config)
{
    struct stat facts;
    struct error err;
    bool for_all;
    int status = 0;

    if (config && stat(config, &facts) == 0 && !(facts.st_mode & S_IROTH))
        warn_of_access(config, config);
    for (unsigned i = 0; i < settings->count; i++)
        if (trust_program(settings->list[i].run, &for_all, &err) != ERR_OK) {
            log_error("%s will not run: %s", hook_names[settings->list[i].on], err.text);
            status = PROGRAM_EXIT_USAGE;
        } else if (config && !for_all) {
            warn_of_access(settings->list[i].run, config);
        }
    return status;
}

/* Until this process ends. `mhactl check` tells by it that the file is in force (agent/api/check/hooks_check.h). */
static void lock_config(const char *path)
{
    struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd < 0 || fcntl(fd, F_OFD_SETLK, &lock) != 0)
        log_warning("%s cannot be locked: %s; mhactl check may report that no hooks are run", path,
                    strerror(errno));
}

static int run_hooks(const struct hooks_settings *settings)
{
    struct event_base *base = event_base_new();
    struct program_signals signals = {0};
    struct runner *runner = NULL;
    struct error err;
    int status = PROGRAM_EXIT_FATAL;

    signal(SIGPIPE, SIG_IGN);
    if (!base || !program_watch_signals(&signals, base, program_exit_loop, base)) {
        log_error("no memory for the event loop");
    } else if (settings->count && runner_open(base, settings, &runner, &err) != ERR_OK) {
        log_error("%s", err.text);
    } else {
        log_notice("version %s, %u hooks", MHA_VERSION, settings->count);
        notify_manager("READY=1");
        event_base_loop(base, EVLOOP_NO_EXIT_ON_EMPTY);
        status = 0;
    }
    runner_close(runner);
    program_forget_signals(&signals);
    loop_free_base(base);
    return status;
}

int main(int argc, char **argv)
{
    static struct hooks_settings settings;
    struct program program = {.name = "mha4rdb-hooks", .usage = usage, .config_path = DEFAULT_CONFIG};
    struct error err;
    int status;

    if (!program_read_options(&program, argc, argv, &status))
        return status;
    log_open("mha4rdb-hooks", LOG_LEVEL_INFO);
    if (hooks_settings_read(program.config_path, &settings, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (program.check_only)
        return check_programs(&settings, geteuid() == 0 ? program.config_path : NULL);
    log_set_level(settings.log_level);
    check_programs(&settings, NULL); /* the others are run */
    lock_config(program.config_path);
    return run_hooks(&settings);
}
