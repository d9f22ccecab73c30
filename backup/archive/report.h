/* report.h - keeps the local agent told of the BackupState, without ever waiting for it. */
#ifndef MHA_BACKUP_ARCHIVE_REPORT_H
#define MHA_BACKUP_ARCHIVE_REPORT_H

#include <event2/bufferevent.h>

#include "common/base/repeat.h"
#include "control.pb-c.h"

/* Zeroed at first, except for the first two. */
struct report {
    struct event_base *base;
    const char *socket_path;
    struct bufferevent *bev;
    bool awaits_reply;
    uint64_t digest, sent_us;
    struct repeat complaint;
};

/* Call it often: it sends only what is new, or due again. */
void report_offer(struct report *report, Mha__BackupState *state, uint64_t now_us);
void report_close(struct report *report);

#endif
