/* mhactl backup and mhactl restore. mha4rdb-backup does the work, since that needs a server's client library. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "common/base/program_path.h"

#define PROGRAM "mha4rdb-backup"

/* The one beside mhactl comes first, as in a build directory. */
static bool find_program(char path[PATH_MAX])
{
    char folder[PATH_MAX] = "";

    if (readlink("/proc/self/exe", folder, sizeof folder - 1) > 0) {
        *strrchr(folder, '/') = '\0';
        if (program_path_find(folder, PROGRAM, path))
            return true;
    }
    return program_path_find(NULL, PROGRAM, path) || program_path_find(PROGRAM_PATH_SERVICES, PROGRAM, path);
}

/* argv[0] is the program's command. */
static enum ctl_exit hand_over(const struct ctl *ctl, int argc, char **argv)
{
    const char *file = getenv("MHACTL_BACKUP_CONF");
    char path[PATH_MAX];
    const char *words[CTL_ARGUMENTS_MAX + 8] = {path};
    unsigned count = 1;

    if (ctl->endpoints)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl: backups and restores work only on the local host; omit --endpoints\n");
    if (strcmp(ctl->socket, CONTROL_SOCKET) != 0 && !file)
        return ctl_fail(
            ctl, CTL_USAGE,
            "mhactl: a socket does not select the backups; name their backup.conf in MHACTL_BACKUP_CONF\n");
    if (argc > CTL_ARGUMENTS_MAX)
        return ctl_fail(ctl, CTL_USAGE, "mhactl: too many arguments\n");
    if (!find_program(path))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl: " PROGRAM
                        " is not installed; run this on a database host, or install the package mha4rdb\n");
    if (file) {
        words[count++] = "-c";
        words[count++] = file;
    }
    for (int i = 0; i < argc; i++)
        words[count++] = argv[i];
    if (ctl->reason) {
        words[count++] = "--reason";
        words[count++] = ctl->reason;
    }
    if (ctl->json)
        words[count] = "--output=json";
    execv(path, (char *const *)words);
    return ctl_fail(ctl, CTL_USAGE, "mhactl: %s cannot be run: %s\n", path, strerror(errno));
}

enum ctl_exit ctl_backup(struct ctl *ctl, int argc, char **argv)
{
    if (argc == 1)
        return hand_over(ctl, 1, (char *[]){(char *)"--help"});
    if (argv[1][0] == '-' && strcmp(argv[1], "--help") != 0)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl backup: the command comes first, as in `mhactl backup list`\n");
    return hand_over(ctl, argc - 1, argv + 1);
}

enum ctl_exit ctl_restore(struct ctl *ctl, int argc, char **argv)
{
    return hand_over(ctl, argc, argv);
}
