/* init.h - mhactl backup init: the key, the repository, backup.conf and the service of one host. */
#ifndef MHA_BACKUP_INIT_H
#define MHA_BACKUP_INIT_H

#include "backup/base/command.h"

command_run backup_init;
/* For `mhactl service on`, which sees to the other hosts. */
command_run backup_init_for_cluster;
/* With another host's repository and key: it only joins backups that are there, and root creates nothing in them. */
command_run backup_init_for_member;

#endif
