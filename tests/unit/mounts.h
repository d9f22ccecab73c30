/* A mount namespace for one test program. */
#ifndef MHA_UNIT_MOUNTS_H
#define MHA_UNIT_MOUNTS_H

#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

static inline void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    if (file) {
        fputs(text, file);
        fclose(file);
    }
}

/* Afterwards this process is root, and nobody else sees its mounts. false: that needs root, or user namespaces. */
static inline bool mounts_make_private(void)
{
    unsigned user = geteuid(), group = getegid();
    char map[32];

    if (unshare(user == 0 ? CLONE_NEWNS : CLONE_NEWNS | CLONE_NEWUSER) != 0)
        return false;
    if (user != 0) {
        snprintf(map, sizeof map, "0 %u 1", user);
        write_file("/proc/self/uid_map", map);
        write_file("/proc/self/setgroups", "deny");
        snprintf(map, sizeof map, "0 %u 1", group);
        write_file("/proc/self/gid_map", map);
    }
    return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
}

/* Hides what `folder` holds behind an empty file system. */
static inline bool mount_empty(const char *folder)
{
    return mount("empty", folder, "tmpfs", 0, NULL) == 0;
}

#endif
