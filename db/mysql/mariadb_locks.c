/* Locks of a backup, found by trying.
 *
 * Tried on 10.11: FLUSH TABLES WITH READ LOCK of another session lets SET GLOBAL read_only = 1 and BACKUP
 * STAGE START pass, and holds up any ALTER TABLE; so does BACKUP STAGE from BLOCK_DDL on. BACKUP STAGE START
 * waits for the whole of another session's, and for LOCK TABLES ... WRITE and DDL, as read_only does. Nothing
 * that is always there shows their holder: the plugin metadata_lock_info and the performance schema are off
 * by default. */
#include <pthread.h>
#include <time.h>

#include "db/mysql/mariadb.h"

/* A try holds for a moment the locks that it looks for, so a check and a close would take each other for a
 * backup. */
static pthread_mutex_t trying = PTHREAD_MUTEX_INITIALIZER;
#define TURN_S 1 /* the other one may hang with the disk */

static enum error_code try_each_lock(struct session *session, bool closed, const char **lock,
                                     struct error *err)
{
    enum error_code code = session_run(session, STATEMENT_TRY_DDL, NO_ARGUMENTS, err);
    bool ddl_held = code == ERR_TIMEOUT;

    *lock = NULL;
    if (code == ERR_IO)
        return code;
    /* Not while clients wait, for it writes a file (ddl.log). */
    if (closed && !ddl_held)
        return ERR_OK;
    code = session_run(session, STATEMENT_TRY_BACKUP, NO_ARGUMENTS, err);
    if (code == ERR_TIMEOUT)
        *lock = ddl_held ? "BACKUP STAGE" : "BACKUP STAGE, LOCK TABLES or DDL";
    else if (ddl_held)
        *lock = "FLUSH TABLES WITH READ LOCK";
    if (code == ERR_OK)
        return session_run(session, STATEMENT_END_TRY, NO_ARGUMENTS, err);
    return code == ERR_IO ? code : ERR_OK; /* refused: without RELOAD it cannot be told */
}

enum error_code mariadb_try_locks(struct session *session, bool closed, const char **lock, struct error *err)
{
    struct timespec until;

    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += TURN_S;
    bool has_turn = pthread_mutex_timedlock(&trying, &until) == 0;
    enum error_code code = try_each_lock(session, closed, lock, err);

    if (has_turn)
        pthread_mutex_unlock(&trying);
    return code;
}
