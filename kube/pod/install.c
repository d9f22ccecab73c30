/* The init container. Its image has no shell and no cp. */
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/program.h"
#include "kube/pod/volume.h"

/* MariaDB's image has had no command of this name since 11.0, but people type it. */
#define MYSQL_ALIAS "#!/bin/sh\nexec mariadb \"$@\"\n"

static bool copy_file(int from, int folder, const char *name, mode_t mode)
{
    int to = from < 0 ? -1 : openat(folder, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);
    ssize_t sent = -1;

    while (to >= 0 && (sent = sendfile(to, from, NULL, 1 << 30)) > 0)
        continue;
    io_close(&from);
    return to >= 0 && close(to) == 0 && sent == 0;
}

/* After a node's restart this runs again, over its earlier copy. */
static bool copy_entry(const FTSENT *entry, int folder, const char *name)
{
    char target[PATH_MAX] = "";

    if (entry->fts_info == FTS_D || entry->fts_info == FTS_DP)
        return mkdirat(folder, name, 0755) == 0 || errno == EEXIST;
    unlinkat(folder, name, 0);
    if (entry->fts_info == FTS_SL)
        return readlink(entry->fts_path, target, sizeof target - 1) > 0 &&
               symlinkat(target, folder, name) == 0;
    return copy_file(open(entry->fts_path, O_RDONLY | O_CLOEXEC), folder, name,
                     entry->fts_statp->st_mode & 0755);
}

static bool copy_programs(int folder, bool rclone)
{
    char root[] = KUBE_PROGRAMS;
    FTS *walk = fts_open((char *[]){root, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    const FTSENT *entry;
    bool copied = walk != NULL;

    while (copied && (entry = fts_read(walk)))
        if (entry->fts_level == 0)
            copied = (errno = entry->fts_errno) == 0;
        else if (rclone || strcmp(entry->fts_name, "rclone") != 0)
            copied = copy_entry(entry, folder, entry->fts_path + sizeof root);
    if (walk)
        fts_close(walk);
    return copied;
}

/* PostgreSQL's programs need a name for the pod's user, whatever its number is. */
static bool write_users(int folder)
{
    static const char *const names[] = {"database", "mysql", "postgres"};
    char users[512] = "root:x:0:0::/root:/bin/sh\n";

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        text_append(users, sizeof users, "%s:x:%u:%u::/nonexistent:/bin/sh\n", names[i], geteuid(),
                    getegid());
    return copy_file(io_memory_file("passwd", users), folder, "passwd", 0644);
}

int install_main(int argc, char **argv)
{
    bool rclone = argc == 3 && strcmp(argv[2], "--rclone") == 0;
    struct error err = {0};
    int folder;

    if (argc != 2 + rclone) {
        fputs("usage: mha4rdb-kube install FOLDER [--rclone]\n", stderr);
        return PROGRAM_EXIT_USAGE;
    }
    folder = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0 || !copy_programs(folder, rclone) || !write_users(folder) ||
        !copy_file(io_memory_file("mysql", MYSQL_ALIAS), folder, "mysql", 0755) ||
        !copy_file(io_memory_file("hosts", "127.0.0.1 localhost\n::1 localhost\n"), folder, "hosts", 0644))
        error_set(&err, ERR_IO, "cannot copy " KUBE_PROGRAMS " to %s: %s", argv[1], strerror(errno));
    io_close(&folder);
    return err.code == ERR_OK ? 0 : volume_report_fatal(err.text);
}
