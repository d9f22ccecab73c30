#include "backup/restore/links.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/file.h"
#include "common/base/note.h"

struct path {
    char text[PATH_MAX];
};

struct walk {
    const struct links_order *order;
    enum { WALK_KEEP, WALK_STAGE, WALK_REMOVE } purpose;
    uint64_t bytes;
    struct error *err;
};

/* One name, in both trees. */
struct entry {
    struct path from, to;
    struct path relative; /* as the server sees it */
    struct stat facts;
};

static struct path joined_path(const char *first, const char *between, const char *last)
{
    struct path path;

    if (snprintf(path.text, sizeof path.text, "%s%s%s", first, between, last) >= (int)sizeof path.text)
        path.text[0] = '\0'; /* no call accepts that */
    return path;
}

static bool fail_walk(const struct walk *walk, const char *verb, const char *path)
{
    error_set(walk->err, ERR_IO, "cannot %s %s: %s", verb, path, strerror(errno));
    return false;
}

/* Cuts the order's `apart` off the end. false: it does not end like that. */
static bool cut_apart(const struct walk *walk, char *path)
{
    size_t length = strlen(path), apart = strlen(walk->order->apart);

    if (length <= apart || strcmp(path + length - apart, walk->order->apart) != 0)
        return false;
    path[length - apart] = '\0';
    return true;
}

/* The folders above it go too, unless they hold more. */
static bool remove_apart(const struct walk *walk, const char *place)
{
    struct path path = joined_path(place, "", walk->order->apart);

    if (!file_remove_tree(path.text))
        return fail_walk(walk, "remove", path.text);
    do
        *strrchr(path.text, '/') = '\0';
    while (strlen(path.text) > strlen(place) && rmdir(path.text) == 0);
    return true;
}

static bool link_file(struct walk *walk, const char *from, const char *to)
{
    struct stat facts;

    if (link(from, to) != 0 || lstat(to, &facts) != 0)
        return fail_walk(walk, "make a hard link to", from);
    walk->bytes += (uint64_t)facts.st_blocks * 512;
    return true;
}

static bool is_mounted(const char *path)
{
    struct statx facts;
    struct stat above, own;

    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, 0, &facts) == 0 &&
        (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT))
        return true;
    return stat(path, &own) == 0 && stat(joined_path(path, "/", "..").text, &above) == 0 &&
           own.st_dev != above.st_dev;
}

static bool walk_folder(struct walk *walk, const char *from, const char *to, const char *relative);

/* The way there comes first, so that a removal finds whatever a crash has left. */
static bool take_folder_apart(struct walk *walk, const struct entry *entry, const char *place)
{
    struct path apart =
        joined_path(place, "", walk->purpose == WALK_KEEP ? walk->order->apart : LINKS_STAGED);

    if (symlink(apart.text, entry->to.text) != 0)
        return fail_walk(walk, "create", entry->to.text);
    return walk_folder(walk, entry->from.text, apart.text, entry->relative.text);
}

static bool take_folder_that_may_be_apart(struct walk *walk, const struct entry *entry, bool is_log)
{
    bool is_link = S_ISLNK(entry->facts.st_mode);
    struct path place = {""};

    if (walk->purpose == WALK_KEEP ? is_link || is_mounted(entry->from.text)
                                   : walk->purpose == WALK_STAGE && is_log) {
        if (!realpath(joined_path(walk->order->datadir, "/", entry->relative.text).text, place.text))
            return fail_walk(walk, "find", entry->from.text);
        return take_folder_apart(walk, entry, place.text);
    }
    if (!is_link)
        return walk_folder(walk, entry->from.text, entry->to.text, entry->relative.text);
    errno = EINVAL;
    if (readlink(entry->from.text, place.text, sizeof place.text - 1) < 0 || !cut_apart(walk, place.text))
        return walk->purpose == WALK_REMOVE || fail_walk(walk, "follow", entry->from.text);
    return walk->purpose == WALK_REMOVE ? remove_apart(walk, place.text)
                                        : take_folder_apart(walk, entry, place.text);
}

static bool take_pointer(struct walk *walk, const struct entry *entry)
{
    struct path file, folder, linked;
    const char *name;

    note_read(entry->from.text, file.text, sizeof file.text);
    file.text[strcspn(file.text, "\r\n")] = '\0';
    folder = file;
    errno = EINVAL;
    if (file.text[0] != '/')
        return walk->purpose == WALK_REMOVE || fail_walk(walk, "follow", entry->from.text);
    name = strrchr(file.text, '/');
    folder.text[name - file.text] = '\0';
    if (walk->purpose != WALK_KEEP && !cut_apart(walk, folder.text))
        return walk->purpose == WALK_REMOVE || fail_walk(walk, "follow", entry->from.text);
    if (walk->purpose == WALK_REMOVE)
        return remove_apart(walk, folder.text);
    if (walk->purpose == WALK_KEEP)
        folder = joined_path(folder.text, "", walk->order->apart);
    linked = joined_path(folder.text, "", name);
    if (!note_write_public(entry->to.text, linked.text) || !file_make_folders(folder.text, 0700))
        return fail_walk(walk, "make room for", linked.text);
    if (walk->purpose == WALK_STAGE)
        linked = joined_path(linked.text, "", &LINKS_STAGED[1]);
    return link_file(walk, file.text, linked.text) &&
           (file_sync_folder_of(linked.text) || fail_walk(walk, "sync", linked.text));
}

static bool take_entry(struct walk *walk, const struct entry *entry)
{
    const struct links_order *order = walk->order;
    enum local_keep how = order->kind->keep(walk->purpose == WALK_KEEP ? order->datadir : order->tree,
                                            entry->relative.text, &entry->facts);
    struct path target;

    if (how == KEEP_LOG_FOLDER || how == KEEP_TABLESPACE)
        return take_folder_that_may_be_apart(walk, entry, how == KEEP_LOG_FOLDER);
    if (how == KEEP_POINTER)
        return take_pointer(walk, entry);
    if (how == KEEP_NOT)
        return true;
    if (S_ISDIR(entry->facts.st_mode))
        return walk_folder(walk, entry->from.text, entry->to.text, entry->relative.text);
    if (walk->purpose == WALK_REMOVE)
        return true;
    /* No rebuild and no restore removes what any other symbolic link leads to. */
    if (S_ISLNK(entry->facts.st_mode) && realpath(entry->from.text, target.text))
        return symlink(target.text, entry->to.text) == 0 || fail_walk(walk, "create", entry->to.text);
    return !S_ISREG(entry->facts.st_mode) || link_file(walk, entry->from.text, entry->to.text);
}

static bool walk_folder(struct walk *walk, const char *from, const char *to, const char *relative)
{
    bool removing = walk->purpose == WALK_REMOVE, well = true;
    DIR *folder = opendir(from);
    const struct dirent *found;
    struct entry entry;

    if (!folder)
        return (removing && errno == ENOENT) || fail_walk(walk, "read", from);
    if (!removing && !file_make_folders(to, 0700))
        well = fail_walk(walk, "create", to);
    while (well && (errno = 0, found = readdir(folder))) {
        if (found->d_name[0] == '.')
            continue;
        entry.from = joined_path(from, "/", found->d_name);
        entry.to = joined_path(to, "/", found->d_name);
        entry.relative = joined_path(relative, relative[0] ? "/" : "", found->d_name);
        well = lstat(entry.from.text, &entry.facts) == 0 ? take_entry(walk, &entry)
                                                         : fail_walk(walk, "read", entry.from.text);
    }
    if (well && errno)
        well = fail_walk(walk, "read", from);
    closedir(folder);
    task_advance(0);
    return well &&
           (removing || file_sync_folder_of(joined_path(to, "/", "any").text) || fail_walk(walk, "sync", to));
}

enum error_code links_keep(const struct links_order *order, uint64_t *bytes, struct error *err)
{
    struct walk walk = {.order = order, .purpose = WALK_KEEP, .err = err};
    bool well = walk_folder(&walk, order->datadir, order->tree, "");

    *bytes = walk.bytes;
    return well ? ERR_OK : ERR_IO;
}

enum error_code links_stage(const struct links_order *order, struct error *err)
{
    struct walk walk = {.order = order, .purpose = WALK_STAGE, .err = err};

    return walk_folder(&walk, order->tree, joined_path(order->datadir, "", LINKS_STAGED).text, "") ? ERR_OK
                                                                                                   : ERR_IO;
}

enum error_code links_remove(const struct links_order *order, struct error *err)
{
    struct walk walk = {.order = order, .purpose = WALK_REMOVE, .err = err};

    return walk_folder(&walk, order->tree, "", "") &&
                   (file_remove_tree(order->tree) || fail_walk(&walk, "remove", order->tree))
               ? ERR_OK
               : ERR_IO;
}
