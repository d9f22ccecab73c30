#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/postgres/restore.h"
#include "common/base/file.h"
#include "common/base/io.h"

#define STAGED "/.mha4rdb-new" /* as in postgresql-receive */
#define TABLESPACES "mha4rdb-tablespaces"

enum error_code pg_restore_failed(const char *verb, const char *path, struct error *err)
{
    const char *why = strerror(errno);
    char here[PATH_MAX];

    if (path[0] == '/' || !getcwd(here, sizeof here))
        return error_set(err, ERR_IO, "cannot %s %s: %s", verb, path, why);
    return error_set(err, ERR_IO, "cannot %s %s/%s: %s", verb, here, path, why);
}

enum error_code pg_restore_write(const char *path, const struct text *text, struct error *err)
{
    enum error_code code;
    int fd;

    if (text->failed)
        return error_set(err, ERR_NO_MEMORY, "no memory to write %s", path);
    if ((fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)) < 0)
        return pg_restore_failed("create", path, err);
    code = task_write(fd, text->data, text->size, err);
    close(fd);
    return code == ERR_OK ? ERR_OK : error_prefix(err, "cannot write %s", path);
}

/* `folder` NULL gives the first. */
static const char *next_staged(const struct pg_restore *restore, const char *folder)
{
    folder = folder ? folder + strlen(folder) + 1 : restore->staged.data;
    return folder && folder < restore->staged.data + restore->staged.size ? folder : NULL;
}

/* A tablespace may take the place of one that is dropped earlier in the log. */
static enum error_code stage_place(struct pg_restore *restore, const char *place, const char *link,
                                   struct error *err)
{
    char folder[PATH_MAX + sizeof STAGED];
    const char *known = NULL;

    snprintf(folder, sizeof folder, "%s" STAGED, place);
    while ((known = next_staged(restore, known)) && strcmp(known, folder) != 0)
        ;
    if (!known) {
        text_add_bytes(&restore->staged, folder, strlen(folder) + 1);
        if (restore->staged.failed || !file_remove_tree(folder) || mkdir(folder, 0700) != 0)
            return pg_restore_failed("create", folder, err);
    }
    return symlink(folder, link) == 0 ? ERR_OK : pg_restore_failed("create", link, err);
}

enum error_code pg_places_add_wal(struct pg_restore *restore, struct error *err)
{
    char place[PATH_MAX];

    if (!restore->order->in_place || !realpath("../pg_wal", place))
        return ERR_OK;
    if (!file_remove_tree("pg_wal"))
        return pg_restore_failed("remove", "pg_wal", err);
    TRY(stage_place(restore, place, "pg_wal", err));
    return mkdir("pg_wal/archive_status", 0700) == 0 ? ERR_OK : pg_restore_failed("write to", "pg_wal", err);
}

/* Where the local server has that tablespace. .mha4rdb-places stands in for pg_tblspc while that is replaced. */
static bool find_own_place(unsigned oid, char place[PATH_MAX])
{
    return realpath(SPRINTF("../pg_tblspc/%u", oid), place) ||
           realpath(SPRINTF("../.mha4rdb-places/%u", oid), place);
}

static enum error_code stage_tablespace(struct pg_restore *restore, unsigned oid, const char *location,
                                        const char *link, struct error *err)
{
    char place[PATH_MAX];

    if (!find_own_place(oid, place) && (!realpath(location, place) || access(place, W_OK) != 0))
        return error_set(
            err, ERR_REFUSED,
            "a tablespace needs the directory %s: %s; create it for the server's user, with mode "
            "0700",
            location, strerror(errno));
    return stage_place(restore, place, link, err);
}

enum error_code pg_places_add_tablespace(struct pg_restore *restore, unsigned oid, const char *location,
                                         struct error *err)
{
    char link[64], target[64];
    const char *folder = target + strlen("../");

    snprintf(link, sizeof link, "pg_tblspc/%u", oid);
    snprintf(target, sizeof target, "../" TABLESPACES "/%u", oid);
    if (access(link, F_OK) == 0)
        return ERR_OK;
    mkdir("pg_tblspc", 0700);
    if (location[0] != '/') /* allow_in_place_tablespaces */
        return mkdir(link, 0700) == 0 ? ERR_OK : pg_restore_failed("create", link, err);
    if (restore->order->in_place)
        return stage_tablespace(restore, oid, location, link, err);
    mkdir(TABLESPACES, 0700);
    if (mkdir(folder, 0700) != 0 || symlink(target, link) != 0)
        return pg_restore_failed("create", folder, err);
    return ERR_OK;
}

static enum error_code sync_disk(const char *folder, struct error *err)
{
    int fd = open(folder, O_RDONLY | O_CLOEXEC);
    enum error_code code = fd >= 0 && syncfs(fd) == 0 ? ERR_OK : pg_restore_failed("sync", folder, err);

    io_close(&fd);
    return code;
}

enum error_code pg_places_sync(const struct pg_restore *restore, struct error *err)
{
    task_phase("syncing", 0);
    for (const char *folder = NULL; (folder = next_staged(restore, folder));)
        if (rmdir(folder) != 0) /* a dropped tablespace's is empty */
            TRY(sync_disk(folder, err));
    return sync_disk(restore->order->directory, err);
}

void pg_places_remove(const struct pg_restore *restore)
{
    for (const char *folder = NULL; (folder = next_staged(restore, folder));)
        file_remove_tree(folder);
}
