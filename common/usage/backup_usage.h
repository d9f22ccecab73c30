/* backup_usage.h - the commands that mha4rdb-backup reads and runs, and that mhactl explains and completes even
 * where that program is not installed. */
#ifndef MHA_USAGE_BACKUP_USAGE_H
#define MHA_USAGE_BACKUP_USAGE_H

#include "common/usage/usage.h"

extern const struct usage backup_init_usage, backup_now_usage, backup_off_usage, backup_list_usage,
    backup_prune_usage, backup_release_usage, backup_verify_usage, backup_find_usage, backup_restore_usage;

/* To read a repository other than this host's. */
extern const struct usage_option backup_source_options[];

#endif
