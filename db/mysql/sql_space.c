/* Whether there is room where the server writes, and whether it is written to. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include "common/base/file.h"
#include "db/mysql/sql.h"
#include "db/space.h"

/* The log first. */
static void learn_folders(struct adapter *adapter, struct session *session)
{
    static const enum statement statements[DIAGNOSE_FOLDERS] = {STATEMENT_LOG_FOLDER, STATEMENT_DATA_FOLDER};
    struct error ignored;

    for (int i = 0; i < DIAGNOSE_FOLDERS; i++) {
        char *folder = adapter->folders[i], *slash;
        if (session_ask_text(session, statements[i], NO_ARGUMENTS, folder, DB_PATH_BYTES, &ignored) != ERR_OK)
            folder[0] = '\0';
        /* of log_bin_basename the last part is a file's name; statvfs needs no right to the folder itself */
        slash = strrchr(folder, '/');
        if (slash)
            *slash = '\0';
    }
}

/* InnoDB's log may have a device of its own, and each commit waits for that one. Its folder is given as
 * configured: "./", or nothing, is where the data are. */
static void learn_disks(struct adapter *adapter, struct session *session)
{
    char redo[DB_PATH_BYTES];
    const char *paths[DB_DISKS_MAX] = {adapter->folders[0], adapter->folders[1], redo};
    struct stat status;
    struct error ignored;

    if (session_ask_text(session, STATEMENT_REDO_FOLDER, NO_ARGUMENTS, redo, sizeof redo, &ignored) !=
            ERR_OK ||
        redo[0] != '/')
        paths[2] = adapter->folders[1];
    for (int i = 0; i < DB_DISKS_MAX; i++) {
        if (!paths[i][0] || stat(paths[i], &status) != 0) {
            memset(adapter->disks, 0, sizeof adapter->disks);
            return;
        }
        adapter->disks[i] = status.st_dev;
    }
}

enum error_code sql_diagnose_connect(struct adapter *adapter, struct session *session, struct error *err)
{
    bool connected = session_connected(session);

    TRY(session_connect(session, err));
    if (!connected) {
        learn_folders(adapter, session);
        learn_disks(adapter, session);
        atomic_store(&adapter->was_full, false); /* it may be another server than then */
    }
    return ERR_OK;
}

const char *sql_full_folder(const struct adapter *adapter, bool *has_room)
{
    const char *full = NULL;

    *has_room = true;
    for (int i = 0; i < DIAGNOSE_FOLDERS; i++) {
        enum space space = space_in(adapter->folders[i]);
        if (space == SPACE_FULL && !full)
            full = adapter->folders[i];
        *has_room = *has_room && space == SPACE_ROOM;
    }
    return full;
}

/* The servers' own EE_FILENOTFOUND is for whatever keeps them from opening one. A disk that has died says EIO
 * there, and a new file could not be made either: MariaDB would go on without a log (tried on 10.11). */
bool sql_file_is_gone(MYSQL *mysql)
{
    const char *text = mysql_error(mysql);

    return mysql_errno(mysql) == 29 && (strstr(text, "(Errcode: 2 ") || strstr(text, "(OS errno 2 "));
}

enum error_code sql_begin_log_file(struct session *session, struct error *err)
{
    char folder[DB_PATH_BYTES], *slash;

    TRY(session_ask_text(session, STATEMENT_LOG_FOLDER, NO_ARGUMENTS, folder, sizeof folder, err));
    slash = strrchr(folder, '/');
    if (slash)
        *slash = '\0';
    if (space_in(folder) != SPACE_ROOM)
        return error_set(err, ERR_BUSY, "there is no space for a new binary log file in %s", folder);
    return session_run(session, STATEMENT_LOG_FLUSH, NO_ARGUMENTS, err);
}

/* What the device has completed (kernel: Documentation/block/stat.rst); 0 for file systems without one. */
static uint64_t device_bytes(const char *folder)
{
    char text[512];
    struct stat status;
    uint64_t sectors;

    if (stat(folder, &status) != 0)
        return 0;
    file_read_small(SPRINTF("/sys/dev/block/%u:%u/stat", major(status.st_dev), minor(status.st_dev)), text,
                    sizeof text);
    return sscanf(text, "%*s %*s %*s %*s %*s %*s %" SCNu64, &sectors) == 1 ? sectors * 512 : 0;
}

void sql_diagnose_disks(const struct adapter *adapter, struct diagnosis *out)
{
    const char *folder = adapter->folders[0];
    struct statvfs status;

    memcpy(out->disks, adapter->disks, sizeof out->disks);
    /* First a transaction takes room, in the cache, then the device writes it. */
    if (folder[0] && statvfs(folder, &status) == 0)
        out->log_bytes =
            (uint64_t)(status.f_blocks - status.f_bfree) * status.f_frsize + device_bytes(folder);
}
