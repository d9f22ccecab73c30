#include "common/base/program_path.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static bool is_program(const char *path)
{
    struct stat found;

    return stat(path, &found) == 0 && S_ISREG(found.st_mode) && (found.st_mode & 0111);
}

bool program_path_find(const char *folders, const char *name, char path[PATH_MAX])
{
    char own[PATH_MAX];

    path = path ? path : own;
    if (strchr(name, '/'))
        return snprintf(path, PATH_MAX, "%s", name) < PATH_MAX && is_program(path);
    folders = folders ? folders : getenv("PATH");
    folders = folders ? folders : PROGRAM_PATH_SERVICES;
    while (*folders) {
        size_t size = strcspn(folders, ":");
        if (size && snprintf(path, PATH_MAX, "%.*s/%s", (int)size, folders, name) < PATH_MAX &&
            is_program(path))
            return true;
        folders += size + (folders[size] == ':');
    }
    return false;
}
