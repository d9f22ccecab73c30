/* list.h - mhactl backup list: the lines, their copies, and what can be restored. */
#ifndef MHA_BACKUP_LIST_H
#define MHA_BACKUP_LIST_H

#include "backup/base/command.h"

command_run backup_list;

#endif
