#include "rebuild/settings.h"

#include <stdio.h>
#include <string.h>

#define AT(member) SETTING_FIELD(struct rebuild_run_settings, member)
static const struct setting rows[] = {
    {NULL, SETTING_PART, AT(group), .rows = group_setting_rows},
    {"data_dir", SETTING_TEXT, AT(data_dir), .text = AGENT_DATA_DIR},
    SETTING_LOG_LEVEL(struct rebuild_run_settings),
    REBUILD_SETTINGS(offsetof(struct rebuild_run_settings, rebuild)),
    DB_SETTINGS(offsetof(struct rebuild_run_settings, database)),
    {.flags = SETTING_PARTIAL},
};

enum error_code rebuild_run_settings_read(const char *path, struct rebuild_run_settings *out,
                                          struct error *err)
{
    enum error_code code;

    memset(out, 0, sizeof *out);
    code = settings_read_file(path, rows, out, err);
    snprintf(out->database.node, sizeof out->database.node, "%s", out->group.node);
    return code;
}
