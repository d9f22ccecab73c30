#include "common/base/foreign.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/io.h"

#define LINKS_MAX 40 /* as the kernel */
#define LOOK (O_PATH | O_NOFOLLOW | O_CLOEXEC)

/* ---- rights ---- */

static gid_t group_of(uid_t user)
{
    const struct passwd *entry = getpwuid(user);

    return entry ? entry->pw_gid : user;
}

static void take_own_rights(struct foreign_place *place)
{
    if (!place->user)
        return;
    setfsuid(0);
    setfsgid(getegid());
    syscall(SYS_setgroups, place->own_group_count, place->own_groups);
    place->user = 0;
}

/* With the file system's user id go root's powers over files. glibc's setgroups would change all threads. */
static bool take_rights(struct foreign_place *place, uid_t user)
{
    const struct passwd *entry;
    gid_t groups[FOREIGN_GROUPS_MAX] = {user}, group;
    int count = FOREIGN_GROUPS_MAX;

    if (geteuid() != 0 || user == place->user)
        return true;
    take_own_rights(place);
    if (user == 0)
        return true;
    entry = getpwuid(user);
    group = entry ? entry->pw_gid : user;
    if (!entry || getgrouplist(entry->pw_name, group, groups, &count) < 0)
        count = 0;
    place->own_group_count = getgroups(FOREIGN_GROUPS_MAX, place->own_groups);
    if (place->own_group_count < 0 || syscall(SYS_setgroups, count, groups) != 0)
        return false;
    place->user = user;
    setfsgid(group);
    setfsuid(user);
    errno = EPERM; /* neither call reports a failure */
    return (uid_t)setfsuid((uid_t)-1) == user && (gid_t)setfsgid((gid_t)-1) == group;
}

static enum error_code place_error(const struct foreign_place *place, const char *participle,
                                   struct error *err)
{
    int cause = errno;
    uid_t user = place->leader ?: place->user;
    bool refused = user && (cause == EACCES || cause == EPERM);
    const struct passwd *entry = refused ? getpwuid(user) : NULL;
    char name[64];

    if (entry)
        snprintf(name, sizeof name, "%s", entry->pw_name);
    else
        snprintf(name, sizeof name, "%u", user);
    if (refused)
        error_set(
            err, ERR_REFUSED,
            "%s cannot be %s by the user %s, who decides where that path leads, so root leaves it alone. "
            "Check that it is the right one, and then give that user access to it and to its folder",
            place->shown, participle, name);
    else
        error_set(err, ERR_IO, "%s cannot be %s: %s", place->shown, participle, strerror(cause));
    errno = cause;
    return refused ? ERR_REFUSED : ERR_IO;
}

/* ---- the way ---- */

static bool is_closed(const struct stat *folder)
{
    return folder->st_uid == 0 && !(folder->st_mode & (S_IWGRP | S_IWOTH));
}

/* A folder's owner can move a link of root's, and one that climbs then leads elsewhere. */
static uid_t author_of_link(const struct stat *link, const struct stat *folder, const char *target)
{
    bool climbs = target[0] != '/' && strstr(target, "..");

    return link->st_uid ?: climbs || link->st_nlink > 1 ? folder->st_uid : 0;
}

static bool accept_leader(struct foreign_place *place, uid_t user)
{
    if (user == 0 || geteuid() != 0)
        return true;
    errno = EACCES;
    if (place->leader && place->leader != user)
        return false;
    place->leader = user;
    return take_rights(place, user);
}

static bool start_at(struct foreign_place *place, const char *folder)
{
    io_close(&place->folder);
    return (place->folder = open(folder, LOOK)) >= 0;
}

/* `rest`, of which `at` is the part behind the link, becomes the way that is left. */
static bool follow_link(struct foreign_place *place, int link, char rest[PATH_MAX], const char *at)
{
    char target[PATH_MAX];
    ssize_t size = readlinkat(link, "", target, sizeof target);
    struct stat folder;

    if (size < 0 || fstat(place->folder, &folder) != 0)
        return false;
    errno = ENAMETOOLONG;
    if ((size_t)size + strlen(at) >= sizeof target)
        return false;
    target[size] = '\0';
    if (!accept_leader(place, author_of_link(&place->facts, &folder, target)))
        return false;
    strcpy(target + size, at);
    strcpy(rest, target);
    return rest[0] != '/' || start_at(place, "/");
}

static bool walk_to_entry(struct foreign_place *place, bool follow)
{
    char rest[PATH_MAX], name[NAME_MAX + 1];
    const char *at = rest;
    bool last = false, fine = true;

    errno = place->shown[0] ? ENAMETOOLONG : ENOENT;
    if (!place->shown[0] || snprintf(rest, sizeof rest, "%s", place->shown) >= PATH_MAX ||
        !start_at(place, rest[0] == '/' ? "/" : "."))
        return false;
    for (unsigned links = 0; fine && !last;) {
        size_t length = strcspn(at += strspn(at, "/"), "/");
        int entry;

        errno = links > LINKS_MAX ? ELOOP : ENAMETOOLONG;
        if (length > NAME_MAX || links > LINKS_MAX)
            return false;
        snprintf(name, sizeof name, "%.*s", (int)(length ?: 1), length ? at : ".");
        at += length;
        last = !at[strspn(at, "/")];
        entry = openat(place->folder, name, LOOK);
        place->exists = entry >= 0 && fstat(entry, &place->facts) == 0;
        if (!place->exists) {
            fine = last && errno == ENOENT;
        } else if (S_ISLNK(place->facts.st_mode) && (follow || !last)) {
            fine = follow_link(place, entry, rest, at);
            at = rest;
            last = false;
            links++;
        } else if (!last) {
            fine = dup3(entry, place->folder, O_CLOEXEC) >= 0;
        }
        io_close(&entry);
    }
    snprintf(place->path, sizeof place->path, "/proc/self/fd/%d/%s", place->folder, name);
    return fine;
}

/* A leader's own file may lie in a folder of root's, where nobody can exchange it. To replace it is no more than
 * the leader could do by writing to it. */
static bool choose_rights(struct foreign_place *place)
{
    struct stat folder;

    if (fstat(place->folder, &folder) != 0)
        return false;
    if (!place->leader)
        return take_rights(place, folder.st_uid);
    if (is_closed(&folder) && place->exists && S_ISREG(place->facts.st_mode) &&
        place->facts.st_uid == place->leader)
        take_own_rights(place);
    return true;
}

enum error_code foreign_enter(const char *path, uid_t named_by, bool follow, struct foreign_place *place,
                              struct error *err)
{
    enum error_code code;

    *place = (struct foreign_place){.shown = path, .folder = -1};
    if (accept_leader(place, named_by) && walk_to_entry(place, follow) && choose_rights(place))
        return ERR_OK;
    code = place_error(place, "reached", err);
    foreign_leave(place);
    return code;
}

void foreign_leave(struct foreign_place *place)
{
    int cause = errno;

    take_own_rights(place);
    io_close(&place->folder);
    errno = cause;
}

/* ---- the entry ---- */

/* A pipe would block, and to open a device may do something. Where root works with its own rights in a folder
 * that is open to a group, a second name for a file may be somebody's way to it. */
static int open_entry(const struct foreign_place *place, int flags)
{
    bool is_plain = !place->exists || S_ISREG(place->facts.st_mode) || S_ISDIR(place->facts.st_mode);
    struct stat facts, folder;
    int fd;

    errno = EINVAL;
    if (!is_plain ||
        (fd = open(place->path, flags | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0600)) < 0)
        return -1;
    if (geteuid() == 0 && !place->user &&
        (fstat(fd, &facts) != 0 || fstat(place->folder, &folder) != 0 ||
         (!is_closed(&folder) && !S_ISDIR(facts.st_mode) && facts.st_nlink != 1))) {
        io_close(&fd);
        errno = EMLINK;
    }
    return fd;
}

enum error_code foreign_read_place(const struct foreign_place *place, struct text *out, struct error *err)
{
    int fd = open_entry(place, O_RDONLY);
    bool whole = fd >= 0 && file_read_open(fd, out);

    io_close(&fd);
    return whole ? ERR_OK : place_error(place, "read", err);
}

static bool set_access_as_root(int fd, const struct file_order *order)
{
    int user = setfsuid(0);
    bool set = (!order->owner || fchown(fd, order->owner->uid, order->owner->gid) == 0) &&
               fchmod(fd, order->mode & 0777) == 0;

    setfsuid((uid_t)user);
    return set;
}

enum error_code foreign_replace(struct foreign_place *place, const struct file_order *order,
                                struct error *err)
{
    struct file_order given = *order;

    if (place->user)
        given.set_access = set_access_as_root;
    if (place->leader && !place->exists)
        given.owner = NULL;
    errno = EINVAL;
    if ((place->exists && !S_ISREG(place->facts.st_mode) && !S_ISLNK(place->facts.st_mode)) ||
        file_replace(place->path, &given, NULL) != ERR_OK)
        return place_error(place, "written", err);
    return ERR_OK;
}

/* ---- in one call ---- */

enum error_code foreign_read(const char *path, uid_t named_by, struct text *out, struct error *err)
{
    struct foreign_place place;
    enum error_code code;

    TRY(foreign_enter(path, named_by, true, &place, err));
    code = foreign_read_place(&place, out, err);
    foreign_leave(&place);
    return code;
}

/* faccessat(2) of older kernels would answer for root. */
static bool may_write_folder(const struct foreign_place *place)
{
    int fd = openat(place->folder, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    bool may = fd >= 0 || (errno != EACCES && errno != EPERM);

    io_close(&fd);
    return may;
}

enum error_code foreign_check(const char *path, uid_t named_by, struct error *err)
{
    struct foreign_place place;
    enum error_code code = foreign_enter(path, named_by, true, &place, err);
    int fd = -1;

    if (code != ERR_OK)
        return errno == ENOENT ? ERR_OK : code; /* its folder may be made first */
    if (place.exists && (fd = open_entry(&place, O_RDONLY)) < 0)
        code = place_error(&place, "read", err);
    else if (place.user && !may_write_folder(&place))
        code = place_error(&place, "written", err);
    io_close(&fd);
    foreign_leave(&place);
    return code;
}

enum error_code foreign_open(const char *path, uid_t named_by, int flags, int *fd, struct error *err)
{
    struct foreign_place place;
    enum error_code code;

    *fd = -1;
    TRY(foreign_enter(path, named_by, true, &place, err));
    code = (*fd = open_entry(&place, flags)) < 0 ? place_error(&place, "opened", err) : ERR_OK;
    foreign_leave(&place);
    return code;
}

int foreign_open_typed(const char *path, int flags)
{
    struct foreign_place place;
    int fd;

    flags |= O_NOCTTY | O_CLOEXEC;
    /* The shell has opened these, and their links name no file. */
    if (geteuid() != 0 || fnmatch("/dev/fd/*", path, FNM_PATHNAME) == 0 ||
        fnmatch("/proc/self/fd/*", path, FNM_PATHNAME) == 0 || strcmp(path, "/dev/stdin") == 0)
        return open(path, flags, 0600);
    if (foreign_enter(path, 0, !(flags & O_EXCL), &place, NULL) != ERR_OK)
        return -1;
    if (!place.leader)
        take_own_rights(&place);
    fd = openat(place.folder, strrchr(place.path, '/') + 1, flags | O_NOFOLLOW, 0600);
    foreign_leave(&place);
    return fd;
}

enum error_code foreign_remove(const char *path, uid_t named_by, struct error *err)
{
    struct foreign_place place;
    enum error_code code = foreign_enter(path, named_by, false, &place, err);

    if (code != ERR_OK)
        return errno == ENOENT ? ERR_OK : code;
    if (place.exists && S_ISDIR(place.facts.st_mode) ? rmdir(place.path) != 0 : !file_remove(place.path))
        code = place_error(&place, "removed", err);
    foreign_leave(&place);
    return code;
}

/* Where nobody leads, root opens the folder itself: it may belong to `owner` already. */
static bool open_and_give(struct foreign_place *place, struct file_owner owner, int *fd)
{
    struct stat facts;

    errno = EACCES;
    if ((place->leader && place->leader != owner.uid) ||
        (!place->exists && !file_make_folder(place->path, 0700, NULL)))
        return false;
    if (!place->leader)
        take_own_rights(place);
    *fd = open(place->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (*fd < 0 || fstat(*fd, &facts) != 0)
        return false;
    if (!file_folder_is_empty(*fd))
        return true;
    errno = EACCES;
    if (place->leader && facts.st_uid != place->leader)
        return false;
    take_own_rights(place);
    return fchown(*fd, owner.uid, owner.gid) == 0 && fchmod(*fd, 0700) == 0;
}

enum error_code foreign_give_folder(const char *path, uid_t named_by, struct file_owner owner, int *fd,
                                    struct error *err)
{
    struct foreign_place place;
    enum error_code code = ERR_OK;

    *fd = -1;
    TRY(foreign_enter(path, named_by, true, &place, err));
    if (!open_and_give(&place, owner, fd)) {
        code = place_error(&place, "created or taken over", err);
        io_close(fd);
    }
    foreign_leave(&place);
    return code;
}

bool foreign_find_owner(const char *path, struct file_owner *out)
{
    struct foreign_place place;

    if (foreign_enter(path, 0, true, &place, NULL) != ERR_OK)
        return false;
    *out = (struct file_owner){place.facts.st_uid, place.facts.st_gid};
    if (place.leader ? place.leader != out->uid : out->uid == 0 && place.user)
        *out = (struct file_owner){place.leader ?: place.user, group_of(place.leader ?: place.user)};
    foreign_leave(&place);
    return place.exists;
}
