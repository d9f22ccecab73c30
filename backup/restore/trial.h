/* trial.h - a restore whose result is thrown away, made beside a live server that must not suffer from it.
 *
 * It begins only if the disk and the memory have room, and is watched while it runs, since both are estimates and
 * the live server may grow. It writes in small steps (feed.h), and cannot reach other hosts. */
#ifndef MHA_BACKUP_RESTORE_TRIAL_H
#define MHA_BACKUP_RESTORE_TRIAL_H

#include "backup/restore/restore.h"

struct trial {
    const struct command *command;
    struct repository *repository;
    const struct restore_plan *plan;
    const char *parent; /* it works in a folder of its own there; the caller holds trial_lock */
    /* An operator has named `parent`. It then begins in any case, and ends only for the last of the room. */
    bool demanded;
};

/* ERR_REFUSED: a restoring server would leave the live one too little memory. */
enum error_code trial_check_memory(const struct command *command, struct error *err);
/* *lock stays open even after an error. ERR_BUSY: another has it and not `wait`, or the task was cancelled. */
enum error_code trial_lock(const char *parent, bool wait, int *lock, struct error *err);
/* ERR_OK also if it did not begin or gave way, which says nothing about the backup: `why_not` then has the reason.
 * Otherwise its code is ERR_OK. Other errors are those of restore_build. */
enum error_code trial_run(const struct trial *trial, struct error *why_not, struct error *err);
/* Removes what a trial that was killed has left in `parent`, unless one is running there. */
void trial_tidy(const struct command *command, const char *parent);

#endif
