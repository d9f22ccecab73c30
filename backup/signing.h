/* signing.h - when a cluster's repository stops taking unsigned files (repository/trust.h). */
#ifndef MHA_BACKUP_SIGNING_H
#define MHA_BACKUP_SIGNING_H

#include "backup/base/command.h"
#include "backup/repository/repository.h"

/* Pure. Whether every member signs, now and after any downgrade that is still allowed. `status` may be NULL. */
bool signing_is_general(const Mha__StatusReply *status);
/* The same, from the local agent. false also if that does not answer. */
bool signing_ask_agent(const struct command *command);
/* Demands signatures if that is so. Check the owner first. */
enum error_code signing_conclude(const struct command *command, struct repository *repository,
                                 struct error *err);

#endif
