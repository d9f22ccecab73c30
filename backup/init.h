/* init.h - mhactl backup init: the key, the repository, backup.conf and the service of one host. */
#ifndef MHA_BACKUP_INIT_H
#define MHA_BACKUP_INIT_H

#include "backup/base/command.h"

command_run backup_init;

#endif
