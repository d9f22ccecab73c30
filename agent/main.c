/* main.c - mha4rdb-agent: options, configuration, signals, the loop. */
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/api.h"
#include "common/base/config.h"
#include "common/base/loop.h"
#include "common/base/notify.h"
#include "common/base/program.h"
#include "common/group/verify.h"

enum own_option { OWN_DBWORKER, OWN_REBUILD, OWN_GET };

static const char usage[] =
    "usage: mha4rdb-agent [-c FILE] [-w DBWORKER] [-r REBUILD] [-t | -T] [-V] [-h]\n"
    "       mha4rdb-agent [-c FILE] -g KEY\n"
    "       mha4rdb-agent --verify-store DIR\n"
    "  -c FILE      configuration (default /etc/mha4rdb/agent.conf)\n"
    "  -w DBWORKER  path of mha4rdb-dbworker (default: beside this program)\n"
    "  -r REBUILD   path of mha4rdb-rebuild (default: beside this program)\n"
    "  -t           check the configuration and exit\n"
    "  -T           the same, and print the settings in force, defaults included\n"
    "  -g KEY       print what the file gives KEY, such as database.kind, and exit:\n"
    "               0 printed, 1 not set, 2 the file cannot be read\n"
    "  --verify-store DIR\n"
    "               report what an agent's data_dir holds, without changing anything,\n"
    "               and exit: 0 sound, 1 damaged, 2 not checked; it must be stopped\n"
    "  -V           print the version and exit\n"
    "  -h           this text\n";

static void on_signal(evutil_socket_t number, short what, void *context)
{
    (void)number;
    (void)what;
    agent_stop(context);
}

static const char *beside_this_program(const char *name, char path[PATH_MAX])
{
    ssize_t length = readlink("/proc/self/exe", path, PATH_MAX - NAME_MAX - 1);

    if (length < 0)
        return name;
    path[length] = '\0';
    strcpy(strrchr(path, '/') + 1, name);
    return path;
}

static int run_agent(struct agent_settings *settings, const char *config_path, const char *dbworker,
                     const char *rebuild)
{
    static struct agent agent;
    struct event_base *base = event_base_new();
    struct program_signals signals = {0};
    struct api *api = NULL;
    struct error err;
    int status = PROGRAM_EXIT_FATAL;

    if (!base) {
        log_error("cannot create the event loop");
        return PROGRAM_EXIT_FATAL;
    }
    if (agent_start(&agent, base, settings, config_path, dbworker, rebuild, &err) != ERR_OK ||
        api_start(&agent, &api, &err) != ERR_OK) {
        log_error("%s", err.text);
    } else if (!program_watch_signals(&signals, base, on_signal, &agent)) {
        log_error("no memory to watch for signals");
    } else {
        log_notice("version %s, node %s of cluster %s", MHA_VERSION, settings->group.node,
                   settings->group.cluster);
        notify_manager("READY=1");
        event_base_dispatch(base);
        status = agent.exit_status;
    }
    api_free(api);
    agent_free(&agent);
    program_forget_signals(&signals);
    loop_free_base(base);
    return status;
}

static bool password_fits(const struct db_settings *database, const char *path)
{
    unsigned most = database->kind->replication_password_bytes_max;
    size_t length = strlen(database->replication_password);

    if (length > most)
        log_error("%s: the password in \"replication_password_file\" has %zu characters, and a replica of %s "
                  "accepts at most %u: no node can replicate; choose a shorter one for the replication "
                  "accounts, on all servers, and write it into that file on all nodes",
                  path, length, database->kind->words.product, most);
    return length <= most;
}

/* Such a password is taken as it is: an account may have it. */
static void warn_of_blanks(const char *path, const char *password)
{
    size_t length = strlen(password);

    if (length && (strchr(" \t", password[0]) || strchr(" \t", password[length - 1])))
        log_warning("%s: the password begins or ends with a space, which is significant; remove it unless "
                    "the account's password has it",
                    path);
}

static int print_value(const char *path, const char *key)
{
    struct error err;
    bool printed = config_print_value(path, key, stdout, &err);

    if (err.code != ERR_OK)
        log_error("%s", err.text);
    return printed ? 0 : err.code == ERR_OK ? PROGRAM_EXIT_FATAL : PROGRAM_EXIT_USAGE;
}

int main(int argc, char **argv)
{
    static struct agent_settings settings;
    static char dbworker_path[PATH_MAX], rebuild_path[PATH_MAX];
    struct program_option own[] = {
        [OWN_DBWORKER] = {.letter = 'w'}, [OWN_REBUILD] = {.letter = 'r'}, [OWN_GET] = {.letter = 'g'}};
    struct program program = {.name = "mha4rdb-agent",
                              .usage = usage,
                              .config_path = "/etc/mha4rdb/agent.conf",
                              .verify_store = group_verify_store,
                              .own = own,
                              .own_count = sizeof own / sizeof own[0]};
    const char *dbworker, *rebuild;
    struct error err;
    int exit_status;
    bool fits;

    if (!program_read_options(&program, argc, argv, &exit_status))
        return exit_status;
    log_open(program.name, LOG_LEVEL_INFO);
    if (own[OWN_GET].value)
        return print_value(program.config_path, own[OWN_GET].value);
    if (agent_settings_read(program.config_path, &settings, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    warn_of_blanks(settings.database.password_file, settings.database.password);
    warn_of_blanks(settings.database.replication_password_file, settings.database.replication_password);
    fits = password_fits(&settings.database, program.config_path);
    /* as systemd's unit has it, nothing starts the program again for that */
    if (group_check_owner(settings.data_dir, settings.group.cluster, settings.group.node, &err) != ERR_OK) {
        log_error("%s: %s", program.config_path, err.text);
        return PROGRAM_EXIT_USAGE;
    }
    /* a member that has run with it goes on: its server is wanted where it is */
    if (settings.trouble[0])
        log_error("%s", settings.trouble);
    if (program.check_only)
        return fits && !settings.trouble[0] ? 0 : PROGRAM_EXIT_USAGE;
    log_set_level(settings.log_level);
    log_never_wait();
    signal(SIGPIPE, SIG_IGN);
    dbworker = own[OWN_DBWORKER].value;
    rebuild = own[OWN_REBUILD].value;
    return run_agent(&settings, program.config_path,
                     dbworker ? dbworker : beside_this_program("mha4rdb-dbworker", dbworker_path),
                     rebuild ? rebuild : beside_this_program("mha4rdb-rebuild", rebuild_path));
}
