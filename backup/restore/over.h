/* over.h - mhactl restore --over: a backup takes the place of the cluster's data.
 *
 * The command only builds the data and puts it in place on this host. The agents do the rest, also if it dies
 * (agent/cluster/restore.h). Only the closed primary has every acknowledged write, so to keep the old data for an undo
 * (kept.h) this node becomes the primary first. */
#ifndef MHA_BACKUP_RESTORE_OVER_H
#define MHA_BACKUP_RESTORE_OVER_H

#include "backup/restore/kept.h"
#include "backup/restore/restore.h"

command_run restore_over;
/* mhactl backup release */
command_run over_release;

/* ---- between its files ---- */

struct over {
    const struct command *command;
    struct repository *repository;
    struct restore_plan plan;
    struct swap swap;
    struct shelf *shelf; /* owns the next two */
    struct kept *source; /* it takes the place of a backup; NULL: none does */
    struct kept *kept;   /* what is replaced; NULL: not yet, or it is not kept */
    bool keeps;
    unsigned line;                  /* that `kept` is the end of; 0: not known */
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
/* RESTORE_LOCK_FILE, until *fd is closed. */
enum error_code over_take_lock(const struct over *over, int *fd, struct error *err);
/* From the staged files until the restored data serves. The error says what the cluster is left with. */
enum error_code over_switch(struct over *over, struct error *err);

/* over_loss.c: prints what the cluster will no longer have. */
enum error_code over_print_loss(const struct over *over, struct error *err);

/* over_keep.c. Adds `kept`, once the writes have stopped. */
void over_describe_data(struct over *over);
/* Links and proves `kept`. The server is down. */
enum error_code over_keep(struct over *over, struct error *err);
/* From the staged files, which are those of `source` unless that is NULL, until the server runs on them. */
enum error_code over_install(struct over *over, struct kept *source, struct error *err);
/* For the question; after a restore that has succeeded; and after one that has left this node without its data. */
void over_print_keeping(const struct over *over);
void over_record_success(struct over *over);
void over_print_failure(const struct over *over);

#endif
