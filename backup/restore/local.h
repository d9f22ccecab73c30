/* local.h - what swap.h needs to know about each kind of server. */
#ifndef MHA_BACKUP_RESTORE_LOCAL_H
#define MHA_BACKUP_RESTORE_LOCAL_H

#include "backup/base/settings.h"

struct local_places {
    char datadir[BACKUP_PATH_BYTES];
    /* "": none, or not known */
    char binlog_base[BACKUP_PATH_BYTES], binlog_index[BACKUP_PATH_BYTES], relay_index[BACKUP_PATH_BYTES];
};

struct local_kind {
    const char *script; /* in libexec */
    const char *option; /* for the script; may be NULL */
    bool has_launcher;  /* which locks the data directory while it runs */
    /* With the agent's account. ERR_IO: the server is down, or still starting. */
    enum error_code (*ask)(const struct db_settings *settings, struct local_places *out, struct error *err);
};

extern const struct local_kind local_mariadb, local_mysql, local_galera, local_postgresql;

#endif
