#include "backup/host.h"

#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/distribution.h"
#include "common/base/program_path.h"
#include "common/base/text.h"

enum error_code host_check_tools(const struct backup_settings *settings, const char *folders,
                                 struct error *err)
{
    const char *const tools[] = {"zstd", "age", settings->repository[0] == '/' ? NULL : "rclone", NULL};
    char missing[64] = "";

    for (unsigned i = 0; tools[i]; i++)
        if (!program_path_find(folders, tools[i], NULL))
            text_append(missing, sizeof missing, " %s", tools[i]);
    if (missing[0])
        return error_set(err, ERR_REFUSED, "backups need programs that this host lacks; run `%s`",
                         INSTALL_COMMAND(missing));
    return ERR_OK;
}

/* The length of the table's longest mount point that holds `path`; 0 for /. It compares names, since looking
 * at an unrelated share could hang. */
static size_t mount_point_length(const char *table, const char *path)
{
    FILE *file = setmntent(table, "re");
    const struct mntent *entry;
    size_t longest = 0;

    if (!file)
        return 0;
    while ((entry = getmntent(file))) {
        size_t length = strlen(entry->mnt_dir);

        while (length > 0 && entry->mnt_dir[length - 1] == '/')
            length--;
        if (length > longest && strncmp(path, entry->mnt_dir, length) == 0 && strchr("/", path[length]))
            longest = length;
    }
    endmntent(file);
    return longest;
}

enum error_code host_check_mounted(const struct backup_settings *settings, struct error *err)
{
    char path[PATH_MAX];
    size_t wanted;

    if (settings->repository[0] != '/' || !realpath(settings->repository, path))
        return ERR_OK;
    wanted = mount_point_length("/etc/fstab", path);
    if (wanted > mount_point_length("/proc/self/mounts", path))
        return error_set(err, ERR_REFUSED, "%.*s is in /etc/fstab but is not mounted; mount it first",
                         (int)wanted, path);
    return ERR_OK;
}

static bool is_on_device(const char *path, dev_t device)
{
    struct stat about;

    return stat(path, &about) == 0 && about.st_dev == device;
}

bool host_holds_repository(const struct backup_settings *settings)
{
    struct stat about;

    return settings->repository[0] == '/' && stat(settings->repository, &about) == 0 &&
           (is_on_device("/", about.st_dev) || is_on_device(settings->data_dir, about.st_dev));
}
