/* turn.h - MariaDB and MySQL give one copy at a time, so a host's two repositories take turns. The first has the right of
 * way: the second waits for it, or stops, and later goes on from its parts. */
#ifndef MHA_BACKUP_ARCHIVE_TURN_H
#define MHA_BACKUP_ARCHIVE_TURN_H

#include "backup/base/settings.h"

struct turn {
    bool second;
    int server, wish; /* locks; -1: none */
};

#define TURN_NONE ((struct turn){.server = -1, .wish = -1})

/* Waits for it. Call turn_end in every case. */
enum error_code turn_take(struct turn *turn, const struct backup_settings *settings, struct error *err);
/* ERR_BUSY: it must be given up. */
enum error_code turn_check(const struct turn *turn, struct error *err);
void turn_end(struct turn *turn);

#endif
