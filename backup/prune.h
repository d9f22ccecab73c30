/* prune.h - mhactl backup prune: removes what retention no longer needs. */
#ifndef MHA_BACKUP_PRUNE_H
#define MHA_BACKUP_PRUNE_H

#include "backup/base/command.h"

command_run backup_prune;

#endif
