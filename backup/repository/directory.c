/* A repository in a directory, which may be a share. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/repository/room.h"
#include "backup/repository/storage.h"
#include "common/base/io.h"

#define STEP_BYTES (8 << 20)

static enum error_code failed(const char *action, struct error *err)
{
    int cause = errno;
    const struct passwd *user = cause == EACCES ? getpwuid(geteuid()) : NULL;

    if (user)
        return error_set(err, ERR_IO, "user %s (uid %u) cannot %s: %s", user->pw_name, user->pw_uid, action,
                         strerror(cause));
    return error_set(err, ERR_IO, "cannot %s: %s", action, strerror(cause));
}

/* The hosts' users may have different ids, so whoever may use a folder may use what is made in it, whatever the
 * umask. Some shares have neither owners nor modes, so errors do not count. */
static void inherit_access(int fd, struct path path, mode_t mask)
{
    struct stat parent;

    if (stat(dirname(path.text), &parent) != 0)
        return;
    if (fchown(fd, geteuid() == 0 ? parent.st_uid : (uid_t)-1, parent.st_gid) != 0 &&
        !(parent.st_mode & S_IWOTH))
        mask &= ~(mode_t)S_IWGRP; /* it belongs to another group */
    fchmod(fd, parent.st_mode & mask & (parent.st_mode & S_ISVTX ? 0755 : 02777));
}

static bool make_folder(struct path path)
{
    int fd;

    if (mkdir(path.text, 0700) != 0)
        return errno == EEXIST;
    fd = open(path.text, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    inherit_access(fd, path, 02777);
    io_close(&fd);
    return io_sync_folder_of(path.text) || errno == EINVAL;
}

static enum error_code prepare(const struct storage *storage, bool create, struct error *err)
{
    const char *root = storage->root.text;
    struct stat about;
    bool denied;

    if (create && !make_folder(storage->root))
        return failed("create it", err);
    if (access(root, W_OK | X_OK) == 0)
        return ERR_OK;
    denied = errno == EACCES;
    failed("write there", err);
    if (denied && stat(root, &about) == 0 && about.st_uid != geteuid())
        text_append(err->text, sizeof err->text,
                    "; it belongs to uid %u. Add the user to a group that has the same id on all hosts, then "
                    "run: chgrp -R GROUP '%s' && chmod -R g+rwX '%s'",
                    about.st_uid, root, root);
    return ERR_IO;
}

static enum error_code list_below(const char *top, const char *below, unsigned depth, int out,
                                  struct error *err)
{
    DIR *folder = opendir(path_join(top, below).text);
    enum error_code code = ERR_OK;
    const struct dirent *entry;

    if (!folder)
        return errno == ENOENT ? ERR_OK : failed("list it", err);
    while (!code && (errno = 0, entry = readdir(folder))) {
        struct path name = path_join(below, entry->d_name);
        struct stat about;

        job_advance(0);
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 || strchr(name.text, '\n'))
            continue;
        if (fstatat(dirfd(folder), entry->d_name, &about, AT_SYMLINK_NOFOLLOW) != 0)
            code = errno == ENOENT ? ERR_OK : failed("list it", err);
        else if (dprintf(out, "%lld;%s%s\n", (long long)about.st_size, name.text,
                         S_ISDIR(about.st_mode) ? "/" : "") < 0)
            code = failed("list it", err);
        else if (S_ISDIR(about.st_mode) && depth > 1)
            code = list_below(top, name.text, depth - 1, out, err);
    }
    if (!code && errno)
        code = failed("list it", err);
    closedir(folder);
    return code;
}

static enum error_code list(const struct storage *storage, const char *folder, unsigned depth, int out,
                            struct error *err)
{
    return list_below(path_join(storage->root.text, folder).text, "", depth, out, err);
}

/* Flushes as it goes: one long sync at the end would look like a hang, and hold up the server's own. */
static enum error_code fill(const struct storage *storage, int file, int in, uint64_t limit,
                            struct error *err)
{
    uint64_t start = job_bytes();

    for (uint64_t done = 0; done < limit && job_bytes() - start == done; done += STEP_BYTES) {
        if (room_check(storage->settings, storage->root.text, 0, err) ||
            job_copy(in, file, MIN(STEP_BYTES, limit - done), err))
            return err->code;
        if (sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) != 0 &&
            errno != ENOSYS)
            return failed("write it", err);
    }
    return fsync(file) == 0 ? ERR_OK : failed("write it", err);
}

static enum error_code put(const struct storage *storage, const char *path, int in, uint64_t limit,
                           struct error *err)
{
    struct path final = path_join(storage->root.text, path),
                draft = path_format("%s" DRAFT_SUFFIX, final.text);
    enum error_code code;
    int file;

    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/'))
        if (!make_folder(path_format("%s/%.*s", storage->root.text, (int)(slash - path), path)))
            return failed("create its folder", err);
    file = mkostemp(draft.text, O_CLOEXEC);
    if (file < 0)
        return failed("create it", err);
    inherit_access(file, draft, 0644);
    code = fill(storage, file, in, limit, err);
    if (close(file) != 0 && !code)
        code = failed("write it", err);
    if (!code && (rename(draft.text, final.text) != 0 || (!io_sync_folder_of(final.text) && errno != EINVAL)))
        code = failed("put it in place", err);
    if (code && unlink(draft.text) == 0 && strchr(path, '/'))
        rmdir(dirname(draft.text)); /* if it is empty */
    return code;
}

static enum error_code get(const struct storage *storage, const char *path, int out, struct error *err)
{
    int file = open(path_join(storage->root.text, path).text, O_RDONLY | O_CLOEXEC);
    enum error_code code;

    if (file < 0) /* a share that has gone is not damage */
        return errno == ENOENT && access(storage->root.text, F_OK) == 0 ? ERR_OK : failed("read it", err);
    code = job_copy(file, out, JOB_ALL, err);
    close(file);
    return code;
}

static enum error_code remove_files(const struct storage *storage, const char *folder, int names,
                                    struct error *err)
{
    FILE *file = fdopen(names, "r");
    enum error_code code = ERR_OK;
    struct path name;

    if (!file)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    while (!code && fgets(name.text, sizeof name.text, file)) {
        struct path path =
            path_format("%s/%s/%.*s", storage->root.text, folder, (int)strcspn(name.text, "\n"), name.text);

        if (unlink(path.text) != 0 && errno != ENOENT)
            code = failed("remove its files", err);
        while (strlen(dirname(path.text)) > strlen(storage->root.text) && rmdir(path.text) == 0)
            continue;
        job_advance(0);
    }
    fclose(file);
    return code;
}

const struct storage_kind storage_directory = {
    .prepare = prepare, .list = list, .put = put, .get = get, .remove = remove_files};
