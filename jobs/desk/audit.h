/* audit.h - audit.jsonl: a line of JSON for each result (queue/queue.h), on every database host.
 *
 * Results are numbered, so those that a restart applies again are not written twice. A member that catches up by
 * a snapshot lacks the lines in between. The file is not synced. At AUDIT_BYTES_MAX, or a fortieth of
 * the disk, it becomes audit.jsonl.1. It takes none of the room that the queue's log must leave free. */
#ifndef MHA_JOBS_DESK_AUDIT_H
#define MHA_JOBS_DESK_AUDIT_H

#include <limits.h>

#include "common/group/group.h"
#include "jobs_control.pb-c.h"

#define AUDIT_BYTES_MAX (64 * 1024 * 1024)

struct audit_file {
    char path[PATH_MAX];
    uint64_t last_number;
    char trouble[ERROR_TEXT_BYTES]; /* why the last line was not written; "": it was */
};

void audit_file_open(struct audit_file *file, const char *directory);
void audit_file_add(struct audit_file *file, const Mha__JobInfo *result, struct group_room room);

#endif
