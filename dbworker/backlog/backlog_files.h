/* backlog_files.h - counts bytes through the files of a source's log, whose sizes a replica does not know. Pure.
 *
 * For backlog_update, which calls these before it stores the new probe: `backlog` still has the last one. */
#ifndef MHA_DBWORKER_BACKLOG_FILES_H
#define MHA_DBWORKER_BACKLOG_FILES_H

#include "dbworker/backlog/backlog.h"

#define BACKLOG_BULK_BYTES 1000000 /* between two regular probes */

/* First of all. false: it is another log, or the count has proved too high, and counting starts over. */
bool backlog_follow_files(struct backlog *backlog, const struct probe_result *probed);
/* Of a place in a file that has been followed, such as the receiver's. */
uint64_t backlog_bytes_at(const struct backlog *backlog, uint64_t place);
/* `goes_on`: the result of backlog_follow_files. */
uint64_t backlog_find_applier(const struct backlog *backlog, const struct probe_result *probed, bool goes_on,
                              uint64_t received);
/* The applier has left a file from before this worker's time, so its progress since the last probe is a guess. */
bool backlog_applier_jumps(const struct backlog *backlog, const struct probe_result *probed);

#endif
