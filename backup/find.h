/* find.h - mhactl backup find: the transactions that somebody may want to undo. */
#ifndef MHA_BACKUP_FIND_H
#define MHA_BACKUP_FIND_H

#include "backup/base/command.h"

command_run backup_find;

#endif
