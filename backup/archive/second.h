/* second.h - the service for the second repository, which is another process with backup-second.conf.
 *
 * The two share nothing but the server, so a repository that hangs holds up only its own. */
#ifndef MHA_BACKUP_ARCHIVE_SECOND_H
#define MHA_BACKUP_ARCHIVE_SECOND_H

#include "backup/base/settings.h"
#include "common/base/repeat.h"
#include "common/base/run.h"

/* Zeroed at first. */
struct second_service {
    struct run run;
    uint64_t looked_us;
    struct repeat complaint;
};

/* Call it often. It starts that process whenever the file is there and none runs. */
void second_supervise(struct second_service *second, const struct backup_settings *settings, uint64_t now_us);
/* Asks it to archive the last writes, and to end. */
void second_ask_to_stop(const struct second_service *second);
/* Waits a few seconds for that, then kills it. */
void second_stop(struct second_service *second);

#endif
