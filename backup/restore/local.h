/* local.h - what swap.h, kept.h and table.h need to know about each kind of server. */
#ifndef MHA_BACKUP_RESTORE_LOCAL_H
#define MHA_BACKUP_RESTORE_LOCAL_H

#include <sys/stat.h>

#include "backup/base/settings.h"

struct restore_order;
struct table_kind;
struct text;

struct local_places {
    char datadir[BACKUP_PATH_BYTES];
    /* "": none, or not known */
    char binlog_base[BACKUP_PATH_BYTES], binlog_index[BACKUP_PATH_BYTES], relay_index[BACKUP_PATH_BYTES];
    bool copy_wipes; /* its way of taking a copy writes into existing files, and spares no folder */
};

enum local_keep {
    KEEP_NOT,
    KEEP_IT,
    KEEP_TABLESPACE, /* a folder that may be elsewhere */
    KEEP_LOG_FOLDER, /* likewise, and the script takes its restored files from inside it */
    KEEP_POINTER,    /* a file that holds the path of another */
};

struct local_kind {
    const char *script; /* in libexec */
    const char *option; /* for the script; may be NULL */
    bool has_launcher;  /* which locks the data directory while it runs */
    /* With the agent's account. ERR_IO: the server is down, or still starting. */
    enum error_code (*ask)(const struct db_settings *settings, struct local_places *out, struct error *err);
    /* MariaDB's GTID state is a file of the restored directory, which the server reads only if it is named after
     * its binary log and no old log is left. `settle` gives its text to a running server. NULL: no such file. */
    const char *state_file;
    enum error_code (*settle)(const struct db_settings *settings, char *state, struct error *err);
    const struct table_kind *table; /* table_job.h */

    /* ---- keeping the old data ---- */

    const char *key;    /* a file without which the server refuses to start */
    const char *shelf;  /* a folder that the server's own ways of copying neither send nor remove */
    bool confined;      /* its packages let the server use nothing beside its data directory */
    const char *unkept; /* for the question: what its server forgets when it stops */
    /* `relative` is a path in `datadir`. All that the script replaces is kept, but for what a restore leaves out. */
    enum local_keep (*keep)(const char *datadir, const char *relative, const struct stat *facts);
    /* These run as the server's user, on order->directory, whose server had reached order->until. Of the manifest
     * they get the version and the detail.
     *
     * `prove` starts a server there. The data directory, which has the same files, stays usable. */
    enum error_code (*prove)(const struct restore_order *order, struct error *err);
    /* Makes of it what backup_kind.restore would. It can be repeated. `proved` false: it may be from a crash. */
    enum error_code (*revive)(const struct restore_order *order, bool proved, struct text *advice,
                              struct error *err);
};

extern const struct local_kind local_mariadb, local_mysql, local_galera, local_postgresql;

#endif
