#include "agent/api/check/hooks_check.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/config.h"

/* false also where that cannot be told. */
static bool is_unlocked(const char *path)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool unlocked;

    if (fd < 0)
        return false;
    unlocked = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type == F_UNLCK;
    close(fd);
    return unlocked;
}

/* A file with a mistake counts: that keeps the program from starting. */
static bool names_hooks(const char *path)
{
    struct config_file file;
    struct error err;
    bool named = true;

    if (config_file_open(&file, path, &err) == ERR_OK) {
        const config_setting_t *list = config_lookup(&file.config, "hooks");

        named = list && (!config_setting_is_list(list) || config_setting_length(list) > 0);
    }
    config_file_close(&file);
    return named;
}

void hooks_check(const char *agent_config, struct findings *out)
{
    const char *slash = strrchr(agent_config, '/');
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%.*shooks.conf", slash ? (int)(slash - agent_config) + 1 : 0, agent_config);
    if (is_unlocked(path) && names_hooks(path))
        finding_add(out, FOUND(FINDING_HOOKS_DOWN),
                    "systemctl enable mha4rdb-hooks && systemctl restart mha4rdb-hooks   (if it does not "
                    "start, journalctl -u mha4rdb-hooks says why)",
                    "mha4rdb-hooks is not running, or was not restarted since an upgrade or a change of %s: "
                    "the hooks in that file might not run, and so could not refuse a switchover",
                    path);
}
