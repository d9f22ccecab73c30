#include "backup/base/settings.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/foreign.h"
#include "common/base/quote.h"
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

static enum error_code join_path(const char *folder, const char *typed, char out[BACKUP_PATH_BYTES],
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
    return join_path(folder, typed, out, err);
}

enum error_code backup_settings_set_repository(struct backup_settings *settings, const char *typed,
                                               struct error *err)
{
    const char *problem = repository_problem(typed);

    return problem ? error_set(err, ERR_INVALID, "%s is not a repository; %s", typed, problem)
                   : join_path("", typed, settings->repository, err);
}

static bool path_may_exist(const char *path)
{
    return access(path, F_OK) == 0 || errno != ENOENT;
}

static void check_repository(const struct setting_reading *at)
{
    struct backup_settings *out = at->record;
    const char *problem = repository_problem(at->text);

    out->configured = at->text[0];
    if (out->configured && problem)
        setting_fail(at, "repository: %s", problem);
}

static void check_path(const struct setting_reading *at)
{
    if (at->text[0] != '/')
        setting_fail(at, "%s must be an absolute path", at->row->key);
}

static void check_optional_path(const struct setting_reading *at)
{
    if (at->text[0])
        check_path(at);
}

static void check_verify_dir(const struct setting_reading *at)
{
    if (strcmp(at->text, BACKUP_VERIFY_AUTO) != 0)
        check_optional_path(at);
}

static void take_copy_at(const struct setting_reading *at)
{
    struct backup_settings *out = at->record;
    char text[sizeof out->copy_at_text];
    struct error why;
    struct tm parts = {0};
    const char *rest;

    strcpy(text, out->copy_at_text);
    rest = strptime(text, "%H:%M", &parts);
    if (rest && !rest[0])
        snprintf(text, sizeof text, "%d %d * * *", parts.tm_min, parts.tm_hour);
    if (!strpbrk(text, " \t@"))
        setting_fail(at, "copy_at is not a time of day; write it like \"02:00\"");
    else if (cron_parse(text, &out->copy_at, &why) != ERR_OK)
        setting_fail(at, "copy_at: %s", why.text);
    else if (cron_check(text, &why) != ERR_OK)
        config_flag(at->file, at->given ?: at->group, "copy_at: %s", why.text);
}

#define AT(member) SETTING_FIELD(struct backup_settings, member)
static const struct setting rows[] = {
    {"repository", SETTING_TEXT, AT(repository), .check = check_repository},
    {"identity", SETTING_TEXT, AT(identity)},
    {"key_file", SETTING_TEXT, AT(key_file), .check = check_path},
    {"rclone_config", SETTING_TEXT, AT(rclone_config), .check = check_path},
    {"ca_file", SETTING_TEXT, AT(ca_file), .check = check_optional_path},
    {"copy_at", SETTING_TEXT, AT(copy_at_text), .text = "02:00", .check = take_copy_at},
    {"interval_s", SETTING_NUMBER, AT(interval_s), .fallback = 10, .min = 1, .max = 3600},
    {"keep_days", SETTING_NUMBER, AT(keep_days), .fallback = 14, .min = 1, .max = KEEP_DAYS_MAX},
    {"keep_monthly", SETTING_NUMBER, AT(keep_monthly), .max = KEEP_MONTHLY_MAX},
    {"full_days", SETTING_NUMBER, AT(full_days), .fallback = 7, .max = 366},
    {"threads", SETTING_NUMBER, AT(threads), .fallback = 2, .min = 1, .max = BACKUP_THREADS_MAX},
    {"copy_rate_mb", SETTING_NUMBER, AT(copy_rate_mb), .max = 100000},
    {"add_only", SETTING_BOOL, AT(add_only)},
    {"verify_days", SETTING_NUMBER, AT(verify_days), .fallback = 7, .max = 366},
    {"timeout_s", SETTING_NUMBER, AT(timeout_s), .fallback = 60, .min = 1, .max = 86400},
    {"state_dir", SETTING_TEXT, AT(state_dir), .text = "/var/lib/mha4rdb/backup", .check = check_path},
    {"verify_dir", SETTING_TEXT, AT(verify_dir), .text = BACKUP_VERIFY_AUTO, .check = check_verify_dir},
    {"clone_dir", SETTING_TEXT, AT(clone_dir), .check = check_optional_path},
    {"server_programs", SETTING_TEXT, AT(server_programs), .check = check_optional_path},
    {"donate", SETTING_TEXT, AT(donate)},
    {"server_user", SETTING_TEXT, AT(server_user)},
    {0},
};

static void choose_observe_socket(const struct setting_reading *at)
{
    struct backup_settings *out = at->record;

    if (!out->observe_socket[0]) /* switched off */
        memcpy(out->observe_socket, out->control_socket, sizeof out->observe_socket);
}

static const struct setting agent_rows[] = {
    DB_SETTINGS(offsetof(struct backup_settings, database)),
    {"cluster", SETTING_TEXT, AT(cluster), .flags = SETTING_REQUIRED},
    {"node", SETTING_TEXT, AT(database.node), .flags = SETTING_REQUIRED},
    {"data_dir", SETTING_TEXT, AT(data_dir), .text = AGENT_DATA_DIR},
    {"control_socket", SETTING_TEXT, AT(control_socket), .text = CONTROL_SOCKET},
    {"observe_socket", SETTING_TEXT, AT(observe_socket), .text = "/run/mha4rdb-observe/observe.sock",
     .check = choose_observe_socket},
    SETTING_LOG_LEVEL(struct backup_settings),
    REBUILD_SETTINGS(offsetof(struct backup_settings, rebuild)),
    {.flags = SETTING_PARTIAL},
};

enum error_code backup_settings_check_owner(const char *path, struct error *err)
{
    struct file_owner owner;
    struct stat facts;

    if (geteuid() != 0 || (foreign_find_owner(path, &owner) && owner.uid == 0 && stat(path, &facts) == 0 &&
                           !(facts.st_mode & (S_IWGRP | S_IWOTH))))
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "a user other than root can change %s, whose commands root would run; check them, then "
                     "give the file and its folder to root, and run: chmod go-w %s",
                     path, PASTED(SHELL, path));
}

enum error_code backup_settings_read_other(const struct backup_settings *settings, const char *suffix,
                                           struct backup_settings *out, struct error *err)
{
    char path[BACKUP_PATH_BYTES];

    backup_settings_beside(
        settings, SPRINTF("%s%s", settings->second ? "backup.conf" : BACKUP_SECOND_NAME, suffix), path);
    return backup_settings_read(path, out, err);
}

/* What describes the host, and not a repository, is said once. */
static enum error_code inherit_from_first(struct backup_settings *out, struct error *err)
{
    struct backup_settings first;

    TRY(backup_settings_read_other(out, "", &first, err));
    if (strcmp(out->verify_dir, BACKUP_VERIFY_AUTO) == 0)
        strcpy(out->verify_dir, first.verify_dir);
    strcpy(out->host_dir, first.state_dir);
    strcpy(out->clone_dir, first.clone_dir);
    strcpy(out->donate, first.donate);
    strcpy(out->server_programs, first.server_programs);
    strcpy(out->server_user, first.server_user);
    return join_path(first.state_dir, "second", out->state_dir, err);
}

enum error_code backup_settings_read(const char *path, struct backup_settings *out, struct error *err)
{
    enum error_code code = ERR_OK;

    *out = (struct backup_settings){.log_level = LOG_LEVEL_INFO};
    settings_default(rows, out);
    settings_default(agent_rows, out);
    snprintf(out->path, sizeof out->path, "%s", path);
    backup_settings_beside(out, "agent.conf", out->agent_path);
    out->second = text_after(basename(path), BACKUP_SECOND_NAME);
    backup_settings_beside(out, out->second ? "backup-second.key" : "backup.key", out->key_file);
    backup_settings_beside(out, out->second ? "rclone-second.conf" : "rclone.conf", out->rclone_config);
    if (path_may_exist(path)) {
        TRY(backup_settings_check_owner(path, err));
        code = settings_read_file(path, rows, out, err);
    }
    config_show(NULL); /* -T is about backup.conf */
    strcpy(out->host_dir, out->state_dir);
    if (code == ERR_OK && out->second)
        code = inherit_from_first(out, err);
    if (strcmp(out->verify_dir, BACKUP_VERIFY_AUTO) == 0) /* not state_dir itself, which a copy may lock */
        snprintf(out->verify_in, sizeof out->verify_in, "%s/verify", out->state_dir);
    else
        strcpy(out->verify_in, out->verify_dir);
    out->member = path_may_exist(out->agent_path);
    if (code == ERR_OK && out->member)
        code = settings_read_file(out->agent_path, agent_rows, out, err);
    return code;
}
