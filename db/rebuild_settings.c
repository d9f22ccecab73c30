#include "db/rebuild_settings.h"

#include <unistd.h>

#include "common/base/program_path.h"

bool rebuild_reads_log_files(const struct rebuild_settings *settings)
{
    return access(settings->binlog_dir, R_OK | X_OK) == 0 &&
           !program_path_find(NULL, settings->mysqlbinlog[0] ? settings->mysqlbinlog : "mysqlbinlog", NULL);
}

void rebuild_settings_read(struct config_file *file, const config_setting_t *root,
                           struct rebuild_settings *out)
{
    static const char *const keys[] = {"donate", "receive", "mysqlbinlog", "binlog_dir",
                                       "port",   "rate_mb", "timeout_s",   NULL};
    const config_setting_t *group = config_get_group(file, root, "rebuild", false);

    *out = (struct rebuild_settings){.port = 7421, .timeout_s = 300};
    if (!group)
        return;
    config_get_string(file, group, "donate", "", out->donate, sizeof out->donate);
    config_get_string(file, group, "receive", "", out->receive, sizeof out->receive);
    config_get_string(file, group, "mysqlbinlog", "", out->mysqlbinlog, sizeof out->mysqlbinlog);
    config_get_string(file, group, "binlog_dir", "", out->binlog_dir, sizeof out->binlog_dir);
    out->port = config_get_unsigned(file, group, "port", out->port, 1, 65535);
    out->rate_mb = config_get_unsigned(file, group, "rate_mb", 0, 0, 100000);
    out->timeout_s = config_get_unsigned(file, group, "timeout_s", out->timeout_s, 10, 86400);
    config_finish_group(file, group, keys);
}
