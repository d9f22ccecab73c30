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
    enum error_code code = file_read(path, &text, err);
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
static void make_folder_of(const char *path)
{
    char folder[PATH_MAX];

    snprintf(folder, sizeof folder, "%s", path);
    file_make_folder(dirname(folder), 0755, NULL);
}

/* PostgreSQL's user owns the folder of its configuration, and must not send root to somebody else's file. */
static bool is_foreign_link(const char *path)
{
    struct stat link, target;

    return lstat(path, &link) == 0 && stat(path, &target) == 0 && link.st_uid != 0 &&
           link.st_uid != target.st_uid;
}

enum error_code file_write(const char *path, const char *content, enum file_manner manner, struct error *err)
{
    const struct group *group = manner == FILE_SECRET ? getgrnam("mha4rdb") : NULL;
    struct stat facts = {.st_gid = group ? group->gr_gid : 0, .st_mode = manner == FILE_SECRET ? 0640 : 0644};
    char real[PATH_MAX];

    if (is_foreign_link(path))
        return error_set(err, ERR_REFUSED,
                         "%s is a link to a file with another owner; if that is intended: chown -h root %s",
                         path, path);
    if (!realpath(path, real))
        snprintf(real, sizeof real, "%s", path);
    /* One that is replaced keeps its owner and mode: somebody may have set them. */
    if (stat(real, &facts) != 0 && manner == FILE_SECRET && !group)
        return error_set(err, ERR_IO,
                         "%s cannot be written: there is no group mha4rdb; install the package first", path);
    make_folder_of(real);
    const struct file_order order = {.data = content,
                                     .size = strlen(content),
                                     .mode = facts.st_mode & 07777,
                                     .owner = &(struct file_owner){facts.st_uid, facts.st_gid}};
    if (file_replace(real, &order, NULL) != ERR_OK)
        return error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
    return ERR_OK;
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

enum error_code file_restrict(const char *path, const char *user, struct error *err)
{
    const struct passwd *reader = getpwnam(user);
    enum error_code code = ERR_OK;
    struct stat facts;
    int fd;

    if (lstat(path, &facts) == 0 && (S_ISLNK(facts.st_mode) || !(facts.st_mode & S_IROTH)))
        return ERR_OK;
    if (!reader)
        return error_set(err, ERR_IO, "%s cannot be written: there is no user %s", path, user);
    make_folder_of(path);
    fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 || fchown(fd, (uid_t)-1, reader->pw_gid) != 0 || fchmod(fd, 0640) != 0)
        code = error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
    io_close(&fd);
    return code;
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
