/* scan.h - reading an unpacked piece of a binary log. */
#ifndef MHA_BACKUP_MYSQL_SCAN_H
#define MHA_BACKUP_MYSQL_SCAN_H

#include "backup/kind.h"

/* log_kind's `scan`. */
enum error_code scan_binlog(const struct piece_head *head, int plain, bool describe, log_visit *visit,
                            void *context, struct error *err);

#endif
