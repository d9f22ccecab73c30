/* swap.h - puts a directory that was restored in place (restore.h) where the local server's files are.
 *
 * For root. The files are moved by the receive scripts, as the server's user. A member calls, in this order:
 *
 *     swap_open, restore_build(swap.staged), swap_check, [the node leaves the sync set],
 *     swap_stop, swap_files, swap_start, swap_release, swap_close
 *
 * From swap_stop to swap_release, rebuild.unfinished keeps the agent away from the server, even if this process
 * is killed. Starting again from swap_open repairs that, and so does a rebuild. */
#ifndef MHA_BACKUP_RESTORE_SWAP_H
#define MHA_BACKUP_RESTORE_SWAP_H

#include "backup/base/command.h"
#include "backup/restore/local.h"
#include "common/base/text.h"

struct swap {
    const struct command *command;
    struct local_places places;
    char staged[BACKUP_PATH_BYTES + 16]; /* DATADIR/.mha4rdb-new */
    int lock;                            /* no other restore or rebuild works in DATADIR */
    bool was_unfinished;                 /* the marker was there before swap_stop */
    struct text state;                   /* local_kind.state_file, if the server may not find it */
};

/* Finds the data directory (from the server, --datadir or an earlier attempt), locks it, and checks that its
 * files can be replaced. ERR_BUSY: it is locked. Call swap_close in every case. */
enum error_code swap_open(const struct command *command, struct swap *swap, struct error *err);
/* Whether hard links to the server's files stay as they are when it takes a copy. */
enum error_code swap_check_sharing(const struct swap *swap, struct error *err);
/* Whether what is staged can take the old files' place. */
enum error_code swap_check(const struct swap *swap, struct error *err);
/* Writes the marker, waits until the agent's worker has gone, and stops the server. `cleanly`: its shutdown may take
 * rebuild.timeout_s before it is killed. */
enum error_code swap_stop(struct swap *swap, bool cleanly, struct error *err);
/* The server is down. `as_replica` is as it was for restore_build. */
enum error_code swap_files(struct swap *swap, bool as_replica, struct error *err);
/* Starts the server, which is closed as after any start, and waits until the agent's account gets in. */
enum error_code swap_start(struct swap *swap, struct error *err);
/* Removes the marker. After a failure, call it only before swap_files, and not if `was_unfinished`. */
enum error_code swap_release(const struct swap *swap, struct error *err);
/* Removes whatever is still staged, and unlocks. */
void swap_close(struct swap *swap);

/* A file in the agent's data_dir: whole, synced, and the agent's own. */
enum error_code swap_write_note(const struct swap *swap, const char *name, const char *text,
                                struct error *err);
bool swap_has_note(const struct swap *swap, const char *name);
enum error_code swap_remove_note(const struct swap *swap, const char *name, struct error *err);

#endif
