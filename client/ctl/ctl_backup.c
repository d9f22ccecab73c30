/* mhactl backup and mhactl restore. mha4rdb-backup does the work, since that needs a server's client library. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/verbs.h"
#include "common/base/program_path.h"
#include "common/usage/backup_usage.h"

#define PROGRAM "mha4rdb-backup"
#define ARGUMENTS_MAX 31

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

enum ctl_exit ctl_hand_over(const struct ctl *ctl, const char *command, int argc, char *const *argv)
{
    const char *file = getenv("MHACTL_BACKUP_CONF");
    char path[PATH_MAX];
    const char *words[ARGUMENTS_MAX + 9] = {path};
    unsigned count = 1;

    if (ctl->endpoints)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl: backups and restores work only on the local host; omit --endpoints\n");
    if (strcmp(ctl->socket, CONTROL_SOCKET) != 0 && !file)
        return ctl_fail(
            ctl, CTL_USAGE,
            "mhactl: a socket does not select the backups; name their backup.conf in MHACTL_BACKUP_CONF\n");
    if (argc > ARGUMENTS_MAX)
        return ctl_fail(ctl, CTL_USAGE, "mhactl: too many arguments\n");
    if (!find_program(path))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl: " PROGRAM
                        " is not installed; run this on a database host, or install the package mha4rdb\n");
    if (file) {
        words[count++] = "-c";
        words[count++] = file;
    }
    words[count++] = command;
    if (ctl->reason) { /* before the arguments, which may contain "--" */
        words[count++] = "--reason";
        words[count++] = ctl->reason;
    }
    if (ctl->json)
        words[count++] = "--output=json";
    for (int i = 0; i < argc; i++)
        words[count++] = argv[i];
    execv(path, (char *const *)words);
    return ctl_fail(ctl, CTL_USAGE, "mhactl: %s cannot be run: %s\n", path, strerror(errno));
}

static enum ctl_exit hand_over_backup(struct ctl *ctl, const struct command_line *line)
{
    if (line->word_count == 0)
        return ctl_hand_over(ctl, "--help", 0, NULL);
    if (line->words[0][0] == '-')
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl backup: the command comes first, as in `mhactl backup list`\n");
    return ctl_hand_over(ctl, line->words[0], line->word_count - 1, line->words + 1);
}

static enum ctl_exit hand_over_restore(struct ctl *ctl, const struct command_line *line)
{
    return ctl_hand_over(ctl, "restore", line->word_count, line->words);
}

static const struct ctl_verb *const commands[] = {
    &(const struct ctl_verb){&backup_init_usage, .kind = VERB_HANDS_OVER},
    &(const struct ctl_verb){&backup_now_usage, .kind = VERB_HANDS_OVER},
    &(const struct ctl_verb){&backup_list_usage, .kind = VERB_HANDS_OVER},
    &(const struct ctl_verb){&backup_find_usage, .kind = VERB_HANDS_OVER},
    &(const struct ctl_verb){&backup_verify_usage, .kind = VERB_HANDS_OVER},
    &(const struct ctl_verb){&backup_prune_usage, .kind = VERB_HANDS_OVER},
    &(const struct ctl_verb){&backup_release_usage, .kind = VERB_HANDS_OVER},
    &(const struct ctl_verb){&backup_off_usage, .kind = VERB_HANDS_OVER},
    NULL};
static const struct usage usage = {.name = "backup", .purpose = "set up, make, list and search backups"};
const struct ctl_verb ctl_backup = {&usage, VERB_HANDS_OVER, .run = hand_over_backup, .commands = commands};
const struct ctl_verb ctl_restore = {&backup_restore_usage, VERB_HANDS_OVER, .run = hand_over_restore};
