#include "db/rebuild_settings.h"

#include <unistd.h>

#include "common/base/program_path.h"

bool rebuild_reads_log_files(const struct rebuild_settings *settings)
{
    return access(settings->binlog_dir, R_OK | X_OK) == 0 &&
           !program_path_find(NULL, settings->mysqlbinlog[0] ? settings->mysqlbinlog : "mysqlbinlog", NULL);
}

#define AT(member) SETTING_FIELD(struct rebuild_settings, member)
const struct setting rebuild_setting_rows[] = {
    {"donate", SETTING_TEXT, AT(donate)},
    {"receive", SETTING_TEXT, AT(receive)},
    {"mysqlbinlog", SETTING_TEXT, AT(mysqlbinlog)},
    {"binlog_dir", SETTING_TEXT, AT(binlog_dir)},
    {"port", SETTING_NUMBER, AT(port), .fallback = 7421, .min = 1, .max = 65535},
    {"rate_mb", SETTING_NUMBER, AT(rate_mb), .max = 100000},
    {"timeout_s", SETTING_NUMBER, AT(timeout_s), .fallback = 300, .min = 10, .max = 86400},
    {0},
};
