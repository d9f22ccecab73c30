/* backup_promise.h - the try `restore` (tries.h), judged from the state of the backups (backup.h). Pure.
 *
 * It passes with a verification. Between two of them it fails for as long as something that was written could
 * not be got back, or the backups do not work. It is the primary's promise, and its agent judges it. */
#ifndef MHA_STATUS_BACKUP_PROMISE_H
#define MHA_STATUS_BACKUP_PROMISE_H

#include "common/status/tries.h"

/* A new line has no copy yet. That is no failure while one is being made or a node is being rebuilt, up to a day. */
#define BACKUP_FIRST_COPY_IDLE_S 90
#define BACKUP_FIRST_COPY_MAX_S 86400

/* Zeroed at first, and whenever the promise is not made here. Instants are those of clock_now_us; 0: not so. */
struct backup_promise {
    uint32_t copied_line; /* the last that was seen to have a copy */
    uint64_t uncopied_since_us, idle_since_us, failing_since_us;
};

/* Adds nothing if no host makes backups. */
void backup_promise_judge(struct backup_promise *promise, const Mha__StatusReply *status, uint64_t now_us,
                          struct tries *out);

#endif
