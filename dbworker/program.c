#include "dbworker/program.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/log.h"
#include "db/settings.h"
#include "dbworker/worker.h"

#define PROGRAM "mha4rdb-dbworker"

struct arguments {
    const char *config_path;
    const char *lock_path;
    int fd;
};

static bool parse_arguments(int argc, char **argv, struct arguments *out)
{
    int option;

    *out = (struct arguments){.config_path = "/etc/mha4rdb/agent.conf", .fd = -1};
    while ((option = getopt(argc, argv, "c:f:l:")) != -1) {
        if (option == 'c')
            out->config_path = optarg;
        else if (option == 'l')
            out->lock_path = optarg;
        else if (option == 'f')
            out->fd = atoi(optarg);
        else
            return false;
    }
    return optind == argc && out->fd > 2;
}

/* A level that is not known is no reason to leave a server unwatched. */
static void use_log_level(const struct setting_reading *at)
{
    enum log_level level;

    if (log_level_parse(at->text, &level))
        log_set_level(level);
}

/* The agent has checked the whole file; here only what the worker uses is read. */
static const struct setting setting_rows[] = {
    {"node", SETTING_TEXT, SETTING_FIELD(struct db_settings, node), .flags = SETTING_REQUIRED},
    {"log_level", SETTING_WORD, .size = 16, .text = "info", .check = use_log_level},
    DB_SETTINGS(0),
    {"cluster", SETTING_TEXT, SETTING_FIELD(struct db_settings, cluster)},
    {.flags = SETTING_PARTIAL},
};

/* One worker per database: waits until an earlier one has finished its fence. */
static bool take_lock(const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0) {
        log_error("%s cannot be opened: %s; it must be writable by the agent's user", path, strerror(errno));
        return false;
    }
    if (flock(fd, LOCK_EX | LOCK_NB) == 0)
        return true;
    log_notice("waiting for an earlier dbworker to finish (%s)", path);
    while (flock(fd, LOCK_EX) != 0) {
        if (errno != EINTR) {
            log_error("%s cannot be locked: %s", path, strerror(errno));
            return false;
        }
    }
    return true;
}

int dbworker_main(int argc, char **argv, const struct dbworker_adapter *adapters)
{
    struct arguments arguments;
    struct db_settings settings = {0};
    struct error err = {0};
    int type;
    socklen_t size = sizeof type;

    log_open(PROGRAM, LOG_LEVEL_INFO);
    if (!parse_arguments(argc, argv, &arguments)) {
        fprintf(stderr, "usage: " PROGRAM
                        " -c agent.conf -f DESCRIPTOR [-l LOCKFILE]   (started by mha4rdb-agent)\n");
        return 2;
    }
    if (getsockopt(arguments.fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0 || type != SOCK_SEQPACKET) {
        log_error("descriptor %d is not a socket from the agent; this program is started by mha4rdb-agent",
                  arguments.fd);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    signal(SIGINT, SIG_IGN); /* a Ctrl-C for the agent: it decides */
    signal(SIGHUP, SIG_IGN);
    if (settings_read_file(arguments.config_path, setting_rows, &settings, &err) != ERR_OK) {
        log_error("%s", err.text);
        return 2;
    }
    while (adapters->kind && strcmp(adapters->kind, settings.kind->name) != 0)
        adapters++;
    if (!adapters->kind) {
        db_kind_exec(settings.kind, argv, &err);
        log_error("%s", err.text);
        return 2;
    }
    fcntl(arguments.fd, F_SETFD, FD_CLOEXEC);
    if (arguments.lock_path && !take_lock(arguments.lock_path))
        return 1;
    log_never_wait();
    return worker_run(adapters->adapter, &settings, settings.node, arguments.fd, arguments.lock_path);
}
