/* foreign.h - how root uses a path that another user can influence: as that user.
 *
 * A user *leads* a path by having named it (`named_by`, as PostgreSQL's user names hba_file; 0: root has), or by
 * owning a link on the way. From there on the path is followed, and the file is used, with that user's rights.
 * Where nobody leads, the rights are those of the owner of the file's folder. The way is walked once, by
 * descriptors, so nothing that is exchanged meanwhile changes the result.
 *
 * Only the calling thread changes its rights, and only for files. A process that is not root keeps its own.
 * ERR_REFUSED: that user may not, or two users lead. ERR_IO otherwise. errno says why. */
#ifndef MHA_BASE_FOREIGN_H
#define MHA_BASE_FOREIGN_H

#include <limits.h>
#include <sys/stat.h>

#include "common/base/file.h"

#define FOREIGN_GROUPS_MAX 256

struct foreign_place {
    const char *shown;        /* the caller's path */
    char path[NAME_MAX + 32]; /* names the entry in its folder, until foreign_leave */
    bool exists;
    struct stat facts; /* if it exists */
    uid_t leader;      /* 0: none */
    uid_t user;        /* whose rights apply; 0: this process's own */

    int folder;
    int own_group_count;
    gid_t own_groups[FOREIGN_GROUPS_MAX];
};

/* Goes to the entry, which may be missing, and takes the rights. `follow`: also if the entry itself is a link.
 * After ERR_OK use place->path only with calls that follow no link, and then call foreign_leave. */
enum error_code foreign_enter(const char *path, uid_t named_by, bool follow, struct foreign_place *place,
                              struct error *err);
/* It keeps errno. */
void foreign_leave(struct foreign_place *place);

/* Between those two. The first appends a regular file to `out`. The second is file_replace: the new file gets
 * order->owner even if the user could not give it away, unless that user has led to a name that was free. */
enum error_code foreign_read_place(const struct foreign_place *place, struct text *out, struct error *err);
enum error_code foreign_replace(struct foreign_place *place, const struct file_order *order,
                                struct error *err);

/* ---- in one call ---- */

enum error_code foreign_read(const char *path, uid_t named_by, struct text *out, struct error *err);
/* Whether the file, if there is one, could be read and replaced. */
enum error_code foreign_check(const char *path, uid_t named_by, struct error *err);
/* As open(2), for a regular file or a folder. O_CREAT gives the mode 0600. */
enum error_code foreign_open(const char *path, uid_t named_by, int flags, int *fd, struct error *err);
/* As open(2), for a path on a command line: only a link's owner leads, so that root's file in somebody's folder
 * stays root's. It may be a pipe. O_CREAT gives the mode 0600. */
int foreign_open_typed(const char *path, int flags);
/* A file, a link or an empty folder; it may be missing. Synced. */
enum error_code foreign_remove(const char *path, uid_t named_by, struct error *err);
/* Opens the folder, which is made if it is missing, and gives it to `owner` with the mode 0700 if it holds
 * nothing but lost+found. One that holds more is left as it is. A leader can get only a folder for itself. */
enum error_code foreign_give_folder(const char *path, uid_t named_by, struct file_owner owner, int *fd,
                                    struct error *err);
/* Who decides what is there: the leader, else the owner of the entry, else that of its folder. Root only if
 * all three are. false: it is missing, or out of reach. */
bool foreign_find_owner(const char *path, struct file_owner *out);

#endif
