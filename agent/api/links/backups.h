/* backups.h - what mha4rdb-backup reports on each database host. The agent only shows it.
 *
 * A host makes backups if backup.conf lies beside agent.conf, or the program says so. NodeReport carries just
 * that flag; the state follows every second in a message of its own, which older agents ignore. */
#ifndef MHA_API_LINKS_BACKUPS_H
#define MHA_API_LINKS_BACKUPS_H

#include "agent/agent.h"
#include "common/status/backup_promise.h"

struct backups *backups_new(struct agent *agent); /* NULL: no memory */
void backups_free(struct backups *backups);

/* Both copy the state. */
void backups_take_own(struct backups *backups, const Mha__BackupState *state);
void backups_take_member(struct backups *backups, uint64_t from, const Mha__BackupState *state);
/* After each step. */
void backups_step(struct backups *backups);
/* NodeStatus.backup, valid until the next of the calls above. false: that host makes no backups. */
bool backups_state(const struct backups *backups, const struct policy_node *node, Mha__BackupState *out);
/* Likewise NodeStatus.second_backup. */
bool backups_second_state(const struct backups *backups, const struct policy_node *node,
                          Mha__BackupState *out);
/* What the try `restore` remembers. */
struct backup_promise *backups_promise(struct backups *backups);

#endif
