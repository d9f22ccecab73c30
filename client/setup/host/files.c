#include "client/setup/host/files.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/edit.h"
#include "common/base/io.h"

enum error_code file_read_line(const char *path, char *out, size_t size, struct error *err)
{
    struct text text = {0};
    enum error_code code = foreign_read(path, 0, &text, err);
    const char *line = text.data;

    if (code == ERR_OK) {
        line += text_mark_size(line);
        snprintf(out, size, "%.*s", (int)strcspn(line, "\r\n"), line);
        explicit_bzero(text.data, text.size);
    }
    text_free(&text);
    return code;
}

bool file_agent_has(const char *key, const char *expected)
{
    struct text conf = {0};
    char value[16];
    bool has = file_read(FILES_AGENT, &conf, NULL) == ERR_OK &&
               conf_get(conf.data, key, value, sizeof value) && strcasecmp(value, expected) == 0;

    text_free(&conf);
    return has;
}

/* As that of MySQL's options, which its own RPM may lack. The server's user reads it. */
static void make_folder_of(const char *path, uid_t named_by)
{
    struct foreign_place place;
    char folder[PATH_MAX];

    snprintf(folder, sizeof folder, "%s", path);
    if (foreign_enter(dirname(folder), named_by, false, &place, NULL) != ERR_OK)
        return;
    if (!place.exists)
        file_make_folder(place.path, 0755, NULL);
    foreign_leave(&place);
}

enum error_code file_write_named(const char *path, uid_t named_by, const char *content,
                                 enum file_manner manner, const char *reader, struct error *err)
{
    const struct group *group = manner == FILE_SECRET ? getgrnam("mha4rdb") : NULL;
    struct file_owner owner = {.gid = group ? group->gr_gid : 0};
    const struct passwd *user = reader ? getpwnam(reader) : NULL;
    gid_t readers = user ? user->pw_gid : 0;
    struct file_order order = {.data = content,
                               .size = strlen(content),
                               .mode = manner == FILE_SECRET ? 0640 : 0644,
                               .owner = &owner};
    struct foreign_place place;
    enum error_code code;

    if (reader && !user)
        return error_set(err, ERR_IO, "%s cannot be written: there is no user %s", path, reader);
    make_folder_of(path, named_by);
    TRY(foreign_enter(path, named_by, true, &place, err));
    if (place.exists) { /* somebody may have set them */
        owner = (struct file_owner){place.facts.st_uid, place.facts.st_gid};
        order.mode = place.facts.st_mode & 0777;
    }
    if (reader && (!place.exists || (order.mode & S_IROTH))) {
        owner.gid = readers;
        order.mode = 0640;
    }
    if (!place.exists && manner == FILE_SECRET && !group)
        code = error_set(err, ERR_IO,
                         "%s cannot be written: there is no group mha4rdb; install the package first", path);
    else
        code = foreign_replace(&place, &order, err);
    foreign_leave(&place);
    return code;
}

enum error_code file_write(const char *path, const char *content, enum file_manner manner, struct error *err)
{
    return file_write_named(path, 0, content, manner, NULL, err);
}

bool file_is_same(const char *a, const char *b)
{
    struct stat x, y;

    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

int file_lock(const char *folder)
{
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    /* Bounded, as any user can take this lock. */
    for (int i = 0; fd >= 0 && i < 300 && flock(fd, LOCK_EX | LOCK_NB) != 0; i++)
        usleep(10000);
    return fd;
}

enum error_code file_read_sample(const char *name, struct text *out, struct error *err)
{
    static const char *const folders[] = {"/usr/share/mha4rdb/samples", "/usr/share/doc/mha4rdb/samples",
                                          "/usr/share/doc/mha4rdb-arbiter/samples"};
    char path[256];

    for (unsigned i = 0; i < sizeof folders / sizeof folders[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", folders[i], name);
        if (access(path, F_OK) == 0)
            return file_read(path, out, err);
    }
    return error_set(err, ERR_IO, "%s/%s is missing: install the package mha4rdb%s first", folders[0], name,
                     strcmp(name, "arbiter.conf") == 0 ? "-arbiter" : "");
}
