#include "rebuild/settings.h"

#include <stdio.h>
#include <string.h>

enum error_code run_settings_read(const char *path, struct run_settings *out, struct error *err)
{
    struct config_file file;

    memset(out, 0, sizeof *out);
    if (config_file_open(&file, path, err) == ERR_OK) {
        const config_setting_t *root = config_root_setting(&file.config);
        const config_setting_t *database = config_get_group(&file, root, "database", true);

        group_settings_read(&file, root, &out->group);
        config_get_string(&file, root, "data_dir", AGENT_DATA_DIR, out->data_dir, sizeof out->data_dir);
        config_get_log_level(&file, root, &out->log_level);
        rebuild_settings_read(&file, root, &out->rebuild);
        if (database)
            db_settings_read(&file, database, &out->database);
        snprintf(out->database.node, sizeof out->database.node, "%s", out->group.node);
    }
    return config_file_close(&file);
}
