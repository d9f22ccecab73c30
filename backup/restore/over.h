/* over.h - mhactl restore --over: a backup takes the place of the cluster's data.
 *
 * The command only builds the data and puts it in place on this host. The agents do the rest, also if it dies
 * (agent/cluster/restore.h). */
#ifndef MHA_BACKUP_RESTORE_OVER_H
#define MHA_BACKUP_RESTORE_OVER_H

#include "backup/restore/restore.h"
#include "backup/restore/swap.h"

command_run restore_over;

/* ---- between its files ---- */

struct over {
    const struct command *command;
    struct repository *repository;
    struct restore_plan plan;
    struct swap swap;
    bool without_primary;           /* there was none when the operator confirmed */
    uint64_t id;                    /* in the replicated state; 0: not yet */
    Mha__ControlReply *reply;       /* owns the next two */
    const Mha__StatusReply *status; /* the local agent's, with a state */
    const Mha__NodeStatus *self;
};

/* over_switch.c. An error leaves the last status as it was. */
enum error_code over_read_status(struct over *over, struct error *err);
/* Whether the leader would accept the restore now. */
enum error_code over_check(const struct over *over, struct error *err);
/* From the staged files until the restored data serves. The error says what the cluster is left with. */
enum error_code over_switch(struct over *over, struct error *err);

/* over_loss.c: prints what the cluster will no longer have. */
enum error_code over_print_loss(const struct over *over, struct error *err);
/* Prints how to return to the end of the last line that began before `epoch`, or why that is not possible. */
void over_print_undo(const struct over *over, uint64_t epoch);

#endif
