/* verify.h - mhactl backup verify: reads the newest copy and its log, restores them if it can, and records the result. */
#ifndef MHA_BACKUP_VERIFY_H
#define MHA_BACKUP_VERIFY_H

#include "backup/base/command.h"

command_run backup_verify;

#endif
