/* writer.h - the primary's right to write to the repository, by the rules of rival.h. Calls block.
 *
 * `status` is this node's, as the primary. ERR_REFUSED: the repository has another owner, or a clone was there first. */
#ifndef MHA_BACKUP_ARCHIVE_WRITER_H
#define MHA_BACKUP_ARCHIVE_WRITER_H

#include "backup/archive/rival.h"
#include "backup/base/command.h"

/* Reads the owner and the claims. With `claims`, makes sure that ours is among them, as it must be before a piece is
 * stored. ERR_BUSY: a rival has just been locked out, so the line has ended. */
enum error_code writer_check(const struct command *command, struct repository *repository,
                             const Mha__StatusReply *status, bool claims, struct error *err);
/* Records that this cluster may not write, because the log shows another writer. Never ERR_OK. */
enum error_code writer_withdraw(const struct command *command, struct repository *repository,
                                const Mha__StatusReply *status, struct error *err);

#endif
