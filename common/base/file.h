/* file.h - reading, replacing and removing files and folders.
 *
 * Nothing is written or removed through a symbolic link: if `path` is one, the link itself is replaced or
 * removed. Links in the folders above it are followed: where they may be another user's, root needs
 * foreign.h. "Synced" means that the change outlasts a crash of the
 * machine. After every failure errno says why, for callers that have their own words for it. */
#ifndef MHA_BASE_FILE_H
#define MHA_BASE_FILE_H

#include <stdbool.h>
#include <sys/types.h>

#include "common/base/error.h"
#include "common/base/text.h"

struct file_owner {
    uid_t uid;
    gid_t gid;
};

struct file_order {
    const void *data;
    size_t size;
    mode_t mode;                    /* whatever the umask */
    const struct file_owner *owner; /* NULL: this process's user */
    bool unsynced;                  /* a crash of the machine may lose it, or leave it empty */
    /* NULL, or what gives the new file its owner and mode. */
    bool (*set_access)(int fd, const struct file_order *order);
};

/* Appends all of it to `out`, whose data is then not NULL. It follows a link. ERR_IO, ERR_NO_MEMORY. */
enum error_code file_read(const char *path, struct text *out, struct error *err);
/* The same for the rest of an open file. */
bool file_read_open(int fd, struct text *out);
/* What one read(2) gives, as a string: for the files of /proc and /sys. false, with "": unreadable or empty. */
bool file_read_small(const char *path, char *out, size_t size);

/* Writes PATH.new and renames it, so a reader sees the whole of the old file or of the new one, and other hard
 * links keep the old one. One writer at a time. ERR_IO: the old file is intact, unless it was the folder that
 * could not be synced. */
enum error_code file_replace(const char *path, const struct file_order *order, struct error *err);

/* A new file in `folder` that has no name, open for reading and writing. -1: it failed. */
int file_open_scratch(const char *folder);

/* Synced. It replaces what is at `to`. If only a sync fails, the file has its new name. */
bool file_rename(const char *from, const char *to);
/* Synced, even if it is missing: an earlier attempt may have ended between the removal and the sync. */
bool file_remove(const char *path);
/* Syncs only if the file was there. For one that is usually missing, where a sync would delay others. */
bool file_remove_if_present(const char *path);
/* For a name that was made or removed in another way. */
bool file_sync_folder_of(const char *path);

/* Synced, and with `mode` whatever the umask. `owner` may be NULL. Whatever has that name already is left as it
 * is, and counts as success. */
bool file_make_folder(const char *path, mode_t mode, const struct file_owner *owner);
/* Also makes the folders above it. */
bool file_make_folders(const char *path, mode_t mode);

/* Removes a file, or a folder with all that is in it; it may be missing. It never enters a mount point, which
 * fails with EBUSY. After a failure it still removes what it can. Nothing is synced. */
bool file_remove_tree(const char *path);
/* Likewise, but the folder stays, and so does its entry `spared`. The folder may be a mount point. */
bool file_empty_folder(const char *path, const char *spared);

#define FILE_MOUNT_LEFTOVER "lost+found"
/* Whether the open folder holds nothing but that. false also if it cannot be read. */
bool file_folder_is_empty(int fd);

#endif
