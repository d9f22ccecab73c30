#include "common/base/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/io.h"

#define OPEN_FOLDER (O_RDONLY | O_DIRECTORY | O_CLOEXEC)

/* A path that is cut short would name another file. */
static bool join_path(char out[PATH_MAX], const char *path, const char *suffix)
{
    if (snprintf(out, PATH_MAX, "%s%s", path, suffix) < PATH_MAX)
        return true;
    errno = ENAMETOOLONG;
    return false;
}

static enum error_code file_error(const char *path, const char *participle, int cause, struct error *err)
{
    error_set(err, ERR_IO, "%s cannot be %s: %s", path, participle, strerror(cause));
    errno = cause;
    return ERR_IO;
}

bool file_read_small(const char *path, char *out, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t count = fd < 0 ? -1 : read(fd, out, size - 1);

    io_close(&fd);
    out[count > 0 ? count : 0] = '\0';
    return count > 0;
}

bool file_read_open(int fd, struct text *out)
{
    char part[4096];
    ssize_t size = 0;

    text_add_bytes(out, "", 0);
    while (!out->failed && (size = read(fd, part, sizeof part)) > 0)
        text_add_bytes(out, part, (size_t)size);
    if (out->failed)
        errno = ENOMEM;
    return !out->failed && size == 0;
}

enum error_code file_read(const char *path, struct text *out, struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool whole = fd >= 0 && file_read_open(fd, out);

    io_close(&fd);
    if (out->failed)
        return error_set(err, ERR_NO_MEMORY, "out of memory for %s", path);
    return whole ? ERR_OK : file_error(path, "read", errno, err);
}

/* ---- names ---- */

bool file_sync_folder_of(const char *path)
{
    char copy[PATH_MAX];
    int fd = join_path(copy, path, "") ? open(dirname(copy), OPEN_FOLDER) : -1;
    bool synced = fd >= 0 && (fsync(fd) == 0 || errno == EINVAL); /* some shares cannot sync a folder */

    io_close(&fd);
    return synced;
}

/* The new name is synced first, so that a crash cannot leave the file with none. */
bool file_rename(const char *from, const char *to)
{
    return rename(from, to) == 0 && file_sync_folder_of(to) && file_sync_folder_of(from);
}

bool file_remove(const char *path)
{
    return (unlink(path) == 0 || errno == ENOENT) && (file_sync_folder_of(path) || errno == ENOENT);
}

bool file_remove_if_present(const char *path)
{
    return unlink(path) == 0 ? file_sync_folder_of(path) : errno == ENOENT;
}

/* ---- writing ---- */

/* A short write sets no errno; the next one says why. */
static bool write_bytes(int fd, const char *bytes, size_t size)
{
    while (size > 0) {
        ssize_t written = write(fd, bytes, size);

        if (written < 0 && errno == EINTR)
            continue;
        if (written < 0)
            return false;
        bytes += written;
        size -= (size_t)written;
    }
    return true;
}

static bool set_owner(int fd, const struct file_owner *owner)
{
    return !owner || fchown(fd, owner->uid, owner->gid) == 0;
}

static bool set_file_access(int fd, const struct file_order *order)
{
    return set_owner(fd, order->owner) && fchmod(fd, order->mode) == 0;
}

/* Always a new file: whoever owns the folder may have left a link to another one under that name. Nobody else
 * can open it until it has its owner. */
static bool write_draft(const char *draft, const struct file_order *order)
{
    int fd;

    unlink(draft);
    fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && write_bytes(fd, order->data, order->size) &&
        (order->set_access ?: set_file_access)(fd, order) && (order->unsynced || fsync(fd) == 0))
        return close(fd) == 0;
    io_close(&fd);
    return false;
}

enum error_code file_replace(const char *path, const struct file_order *order, struct error *err)
{
    char draft[PATH_MAX];

    if (!join_path(draft, path, ".new"))
        return file_error(path, "written", errno, err);
    if (!write_draft(draft, order) || rename(draft, path) != 0) {
        int cause = errno;

        unlink(draft);
        return file_error(path, "written", cause, err);
    }
    return order->unsynced || file_sync_folder_of(path) ? ERR_OK : file_error(path, "written", errno, err);
}

int file_open_scratch(const char *folder)
{
    char path[PATH_MAX];
    int fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    /* Not every file system has O_TMPFILE. */
    if (fd < 0 && join_path(path, folder, "/mha4rdb-XXXXXX") && (fd = mkostemp(path, O_CLOEXEC)) >= 0)
        unlink(path);
    return fd;
}

/* ---- folders ---- */

/* By a descriptor, since the owner of the folder above could put a link in its place. */
static bool set_folder_access(const char *path, mode_t mode, const struct file_owner *owner)
{
    int fd = open(path, OPEN_FOLDER | O_NOFOLLOW);
    struct stat facts;
    bool set = fd >= 0 && fstat(fd, &facts) == 0 && set_owner(fd, owner) && (!owner || fsync(fd) == 0);

    if (set && (facts.st_mode & mode) != mode)
        fchmod(fd, (facts.st_mode & 07777) | mode); /* some shares have no modes */
    io_close(&fd);
    return set;
}

bool file_make_folder(const char *path, mode_t mode, const struct file_owner *owner)
{
    if (mkdir(path, mode) != 0)
        return errno == EEXIST;
    if (!set_folder_access(path, mode, owner)) {
        int cause = errno;

        rmdir(path); /* or the next attempt would take it for finished */
        errno = cause;
        return false;
    }
    return file_sync_folder_of(path) || errno == EACCES; /* one may write to a folder that one cannot read */
}

bool file_make_folders(const char *path, mode_t mode)
{
    char above[PATH_MAX];

    if (access(path, F_OK) == 0)
        return true;
    if (errno != ENOENT || !path[0] || !join_path(above, path, ""))
        return false;
    return file_make_folders(dirname(above), mode) && file_make_folder(path, mode, NULL);
}

/* ---- trees ----
 *
 * Each folder is entered by its parent's descriptor, so nobody can lead the walk elsewhere by putting a link in
 * the place of a folder. These two return the first errno, or 0. */

static int remove_entry(int parent, const char *name);

static int remove_entries(int parent, const char *name, const char *spared)
{
    int fd = openat(parent, name, OPEN_FOLDER | O_NOFOLLOW), first = 0;
    DIR *folder = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry;

    if (!folder) {
        io_close(&fd);
        return errno == ENOENT ? 0 : errno;
    }
    while ((errno = 0, entry = readdir(folder))) {
        int cause = 0;

        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            strcmp(entry->d_name, spared) != 0)
            cause = remove_entry(fd, entry->d_name);
        first = first ? first : cause;
    }
    first = first ? first : errno;
    closedir(folder);
    return first;
}

/* A folder is entered only if nothing but its contents keeps it from being removed. For a mount point rmdir(2)
 * says EBUSY instead, even for a bind mount, which has the same device number as its parent. */
static int remove_entry(int parent, const char *name)
{
    struct stat facts;
    int cause;

    if (fstatat(parent, name, &facts, AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT ? 0 : errno;
    if (unlinkat(parent, name, S_ISDIR(facts.st_mode) ? AT_REMOVEDIR : 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != ENOTEMPTY && errno != EEXIST)
        return errno;
    cause = remove_entries(parent, name, "");
    if (cause == 0 && unlinkat(parent, name, AT_REMOVEDIR) != 0 && errno != ENOENT)
        return errno;
    return cause;
}

/* With a slash at its end, the kernel would follow a link. */
static bool trim_slashes(char out[PATH_MAX], const char *path)
{
    if (!join_path(out, path, ""))
        return false;
    for (size_t length = strlen(out); length > 1 && out[length - 1] == '/';)
        out[--length] = '\0';
    return true;
}

bool file_remove_tree(const char *path)
{
    char name[PATH_MAX];

    if (trim_slashes(name, path))
        errno = remove_entry(AT_FDCWD, name);
    return errno == 0;
}

bool file_empty_folder(const char *path, const char *spared)
{
    char name[PATH_MAX];

    if (trim_slashes(name, path))
        errno = remove_entries(AT_FDCWD, name, spared);
    return errno == 0;
}

bool file_folder_is_empty(int fd)
{
    DIR *folder = fdopendir(openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const struct dirent *entry;

    if (!folder)
        return false;
    do
        entry = readdir(folder);
    while (entry && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                     strcmp(entry->d_name, FILE_MOUNT_LEFTOVER) == 0));
    closedir(folder);
    return !entry;
}
