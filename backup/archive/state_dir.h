/* state_dir.h - this host's own files: locks, and a spool of one piece.
 *
 * An upload that fails may still arrive. So a name, once tried, is only ever sent with the same content. */
#ifndef MHA_BACKUP_ARCHIVE_STATE_DIR_H
#define MHA_BACKUP_ARCHIVE_STATE_DIR_H

#include <sys/types.h>

#include <limits.h>

#include "backup/repository/repository.h"

#define LOCK_OF_SERVICE "service.lock"
#define LOCK_OF_COPY "copy.lock"
#define LOCK_OF_WAIT "wait.lock" /* tells the service that the copy only lacks its log */

/* Held until this process ends, and not by its children. ERR_BUSY: another has it. */
enum error_code state_dir_lock(const struct backup_settings *settings, const char *lock, struct error *err);
/* 0: nobody; HOLDER_UNSEEN: a process of another PID namespace. The holder must not ask, as that would release it. */
#define HOLDER_UNSEEN INT_MAX /* no process has that number, so a signal to it reaches nobody */
pid_t state_dir_holder(const struct backup_settings *settings, const char *lock);
/* An empty file without a name, for the caller to close. */
enum error_code state_dir_scratch(const struct backup_settings *settings, int *fd, struct error *err);

/* Packs `plain` into the spool, in place of what was there. */
enum error_code spool_fill(const struct backup_settings *settings, struct repository *repository,
                           struct line_name line, const struct piece_name *name,
                           const struct piece_head *head, int plain, struct error *err);
/* Stores the piece, if there is one of this epoch and owner; the spool is empty after ERR_OK.
 * Call writer_check first. */
enum error_code spool_send(const struct backup_settings *settings, struct repository *repository,
                           uint64_t epoch, struct error *err);

#endif
