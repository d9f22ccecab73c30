/* settings.h - the part of agent.conf that a rebuild uses. The agent has checked the whole file. */
#ifndef MHA_REBUILD_SETTINGS_H
#define MHA_REBUILD_SETTINGS_H

#include "common/base/log.h"
#include "common/group/settings.h"
#include "db/rebuild_settings.h"

struct rebuild_run_settings {
    struct group_settings group;
    char data_dir[GROUP_PATH_BYTES];
    enum log_level log_level;
    struct db_settings database;
    struct rebuild_settings rebuild;
};

/* ERR_INVALID or ERR_IO with "file:line: problem; remedy". */
enum error_code rebuild_run_settings_read(const char *path, struct rebuild_run_settings *out,
                                          struct error *err);

#endif
