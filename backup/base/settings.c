#include "backup/base/settings.h"

#include <errno.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/net/control_client.h"

void backup_settings_beside(const struct backup_settings *settings, const char *name,
                            char out[BACKUP_PATH_BYTES])
{
    int folder = (int)(basename(settings->path) - settings->path);

    snprintf(out, BACKUP_PATH_BYTES, "%.*s%s", folder, settings->path, name);
}

static const char *repository_problem(const char *repository)
{
    const char *remote, *end;

    if (repository[0] == '/')
        return NULL;
    if (strncmp(repository, BACKUP_RCLONE, strlen(BACKUP_RCLONE)) != 0)
        return "give an absolute directory, or rclone:REMOTE:BUCKET with a remote from `rclone config`";
    remote = repository + strlen(BACKUP_RCLONE);
    end = remote +
          strcspn(remote, ":,"); /* options after a comma could be secrets, and the status shows this */
    if (end == remote || *end != ':' || remote[0] == '-')
        return "give rclone:REMOTE:BUCKET, and keep the remote's options in rclone's configuration file";
    return NULL;
}

static enum error_code join(const char *folder, const char *typed, char out[BACKUP_PATH_BYTES],
                            struct error *err)
{
    int length = snprintf(out, BACKUP_PATH_BYTES, "%s%s%s", folder, folder[0] ? "/" : "", typed);

    if (length >= BACKUP_PATH_BYTES)
        return error_set(err, ERR_INVALID, "a path can have at most %d bytes: %s", BACKUP_PATH_BYTES - 1,
                         typed);
    while (length > 1 && out[length - 1] == '/' && out[length - 2] != ':')
        out[--length] = '\0';
    return ERR_OK;
}

enum error_code backup_absolute_path(const char *typed, char out[BACKUP_PATH_BYTES], struct error *err)
{
    char folder[BACKUP_PATH_BYTES] = "";

    if (typed[0] != '/' && !getcwd(folder, sizeof folder))
        return error_set(err, ERR_INVALID, "%s: %s; give an absolute path", typed, strerror(errno));
    return join(folder, typed, out, err);
}

enum error_code backup_settings_set_repository(struct backup_settings *settings, const char *typed,
                                               struct error *err)
{
    const char *problem = repository_problem(typed);

    return problem ? error_set(err, ERR_INVALID, "%s is not a repository; %s", typed, problem)
                   : join("", typed, settings->repository, err);
}

static bool exists(const char *path)
{
    return access(path, F_OK) == 0 || errno != ENOENT;
}

/* `value` has the default. */
static void read_text(struct config_file *file, const char *key, char *value, size_t size)
{
    char fallback[DB_COMMAND_BYTES];

    snprintf(fallback, sizeof fallback, "%s", value);
    config_get_string(file, config_root_setting(&file->config), key, fallback, value, size);
}

static void read_path(struct config_file *file, const char *key, char value[BACKUP_PATH_BYTES])
{
    bool optional = !value[0];

    read_text(file, key, value, BACKUP_PATH_BYTES);
    if (value[0] != '/' && (value[0] || !optional))
        config_fail(file, config_place(config_root_setting(&file->config), key),
                    "%s must be an absolute path", key);
}

static void read_copy_at(struct config_file *file, const config_setting_t *root, struct backup_settings *out)
{
    char text[sizeof out->copy_at_text];
    struct error why;
    struct tm parts = {0};
    const char *rest;

    read_text(file, "copy_at", out->copy_at_text, sizeof out->copy_at_text);
    strcpy(text, out->copy_at_text);
    rest = strptime(text, "%H:%M", &parts);
    if (rest && !rest[0])
        snprintf(text, sizeof text, "%d %d * * *", parts.tm_min, parts.tm_hour);
    if (!strpbrk(text, " \t@"))
        config_fail(file, config_place(root, "copy_at"),
                    "copy_at is not a time of day; write it like \"02:00\"");
    else if (cron_parse(text, &out->copy_at, &why) != ERR_OK)
        config_fail(file, config_place(root, "copy_at"), "copy_at: %s", why.text);
}

static enum error_code read_backup_file(struct backup_settings *out, struct error *err)
{
    static const char *const keys[] = {
        "repository", "key_file",     "rclone_config",   "identity",    "interval_s", "copy_at",
        "keep_days",  "keep_monthly", "verify_days",     "timeout_s",   "state_dir",  "verify_dir",
        "clone_dir",  "donate",       "server_programs", "server_user", "ca_file",    NULL};
    struct config_file file;

    if (config_file_open(&file, out->path, err) == ERR_OK) {
        const config_setting_t *root = config_root_setting(&file.config);
        const char *problem;

        read_text(&file, "repository", out->repository, sizeof out->repository);
        out->configured = out->repository[0];
        if (out->configured && (problem = repository_problem(out->repository)))
            config_fail(&file, config_place(root, "repository"), "repository: %s", problem);
        read_text(&file, "identity", out->identity, sizeof out->identity);
        read_path(&file, "key_file", out->key_file);
        read_path(&file, "rclone_config", out->rclone_config);
        read_path(&file, "ca_file", out->ca_file);
        read_copy_at(&file, root, out);
        out->interval_s = config_get_unsigned(&file, root, "interval_s", out->interval_s, 1, 3600);
        out->keep_days = config_get_unsigned(&file, root, "keep_days", out->keep_days, 1, 3660);
        out->keep_monthly = config_get_unsigned(&file, root, "keep_monthly", out->keep_monthly, 0, 1200);
        out->verify_days = config_get_unsigned(&file, root, "verify_days", out->verify_days, 0, 366);
        out->timeout_s = config_get_unsigned(&file, root, "timeout_s", out->timeout_s, 1, 86400);
        read_path(&file, "state_dir", out->state_dir);
        read_path(&file, "verify_dir", out->verify_dir);
        read_path(&file, "clone_dir", out->clone_dir);
        read_path(&file, "server_programs", out->server_programs);
        read_text(&file, "donate", out->donate, sizeof out->donate);
        read_text(&file, "server_user", out->server_user, sizeof out->server_user);
        config_finish_group(&file, root, keys);
    }
    return config_file_close(&file);
}

static enum error_code read_agent_file(struct backup_settings *out, struct error *err)
{
    struct config_file file;

    if (config_file_open(&file, out->agent_path, err) == ERR_OK) {
        const config_setting_t *root = config_root_setting(&file.config);
        const config_setting_t *database = config_get_group(&file, root, "database", true);

        if (database)
            db_settings_read(&file, database, &out->database);
        config_get_string(&file, root, "cluster", NULL, out->cluster, sizeof out->cluster);
        config_get_string(&file, root, "node", NULL, out->database.node, sizeof out->database.node);
        read_text(&file, "data_dir", out->data_dir, sizeof out->data_dir);
        read_text(&file, "control_socket", out->control_socket, sizeof out->control_socket);
        read_text(&file, "observe_socket", out->observe_socket, sizeof out->observe_socket);
        if (!out->observe_socket[0]) /* switched off */
            memcpy(out->observe_socket, out->control_socket, sizeof out->observe_socket);
        config_get_log_level(&file, root, &out->log_level);
        rebuild_settings_read(&file, root, &out->rebuild);
    }
    return config_file_close(&file);
}

enum error_code backup_settings_read(const char *path, struct backup_settings *out, struct error *err)
{
    enum error_code code = ERR_OK;

    *out = (struct backup_settings){
        .interval_s = 10,
        .copy_at_text = "02:00",
        .keep_days = 14,
        .verify_days = 7,
        .timeout_s = 60,
        .state_dir = "/var/lib/mha4rdb/backup",
        .data_dir = AGENT_DATA_DIR,
        .control_socket = CONTROL_SOCKET,
        .observe_socket = "/run/mha4rdb-observe/observe.sock",
        .log_level = LOG_LEVEL_INFO,
    };
    snprintf(out->path, sizeof out->path, "%s", path);
    backup_settings_beside(out, "agent.conf", out->agent_path);
    backup_settings_beside(out, "backup.key", out->key_file);
    backup_settings_beside(out, "rclone.conf", out->rclone_config);
    if (exists(path))
        code = read_backup_file(out, err);
    config_show(NULL); /* -T is about backup.conf */
    out->member = exists(out->agent_path);
    return code == ERR_OK && out->member ? read_agent_file(out, err) : code;
}
