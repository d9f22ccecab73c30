#include "agent/rebuild/set_aside.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "common/base/data_dir.h"

void set_aside_find_newest(const char *data_dir, char *path, size_t size)
{
    char newest[256] = ""; /* the names begin with the time, so that the last one is the newest */
    struct dirent *entry;
    DIR *dir;

    snprintf(path, size, "%s/" SET_ASIDE_FOLDER, data_dir);
    dir = opendir(path);
    while (dir && (entry = readdir(dir)))
        if (entry->d_name[0] != '.' && strcmp(entry->d_name, newest) > 0)
            snprintf(newest, sizeof newest, "%s", entry->d_name);
    if (dir)
        closedir(dir);
    if (newest[0])
        snprintf(path, size, "%s/" SET_ASIDE_FOLDER "/%s", data_dir, newest);
    else
        path[0] = '\0';
}
