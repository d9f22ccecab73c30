#include "kube/backup/render.h"

#include <string.h>

#include "common/base/cron.h"
#include "common/base/edit.h"
#include "kube/api/object.h"
#include "kube/pod/pod.h"

#define BLANKS " \t\r\n"
#define DONATE KUBE_PROGRAMS "/libexec/mysql-donate"
#define DONATE_MARIADB "env MYSQL_HOME=" KUBE_ETC " " DONATE " --user=" POD_COPY_USER

void render_repository(const json_t *section, const char *mount, char *out, size_t size)
{
    const char *path = object_text(section, "bucket.path");

    if (object_at(section, "bucket"))
        snprintf(out, size, "rclone:s3:%s/%s", object_text(section, "bucket.name"), path + strspn(path, "/"));
    else
        snprintf(out, size, "%s", mount);
    for (size_t length = strlen(out); length > 1 && out[length - 1] == '/';)
        out[--length] = '\0';
}

enum error_code render_remote(const json_t *section, const char *key_id, const char *key, struct text *out,
                              struct error *err)
{
    const char *endpoint = object_text(section, "bucket.endpoint");
    const struct {
        const char *option, *name, *value;
        bool required;
    } lines[] = {{"access_key_id", BUCKET_KEY_ID, key_id, true},
                 {"secret_access_key", BUCKET_KEY, key, true},
                 {"endpoint", "bucket.endpoint", endpoint, false},
                 {"region", "bucket.region", object_text(section, "bucket.region"), false}};

    text_add(out, "[s3]\ntype = s3\nprovider = %s\nenv_auth = false\n", endpoint[0] ? "Other" : "AWS");
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        const char *value = lines[i].value + text_mark_size(lines[i].value);
        size_t length;

        value += strspn(value, BLANKS);
        length = strcspn(value, BLANKS);
        if (!length && lines[i].required)
            return error_set(err, ERR_INVALID, "the Secret %s is missing, or has no %s",
                             object_text(section, "bucket.secretName"), lines[i].name);
        if (value[length + strspn(value + length, BLANKS)])
            return error_set(err, ERR_INVALID, "%s contains a space or a line break", lines[i].name);
        if (length)
            text_add(out, "%s = %.*s\n", lines[i].option, (int)length, value);
    }
    return ERR_OK;
}

enum error_code render_backup_settings(const json_t *section, const char *engine, struct text *conf,
                                       struct error *err)
{
    bool mariadb = strcmp(engine, "mariadb") == 0 || strcmp(engine, "galera") == 0;
    struct cron schedule;

    text_add(conf, "keep_days = %lld;\n", object_number(section, "keep"));
    conf_set_string(conf, "donate", mariadb ? DONATE_MARIADB : DONATE);
    if (cron_parse(object_text(section, "schedule"), &schedule, err) != ERR_OK)
        return error_prefix(err, "copies are made daily at 02:00 UTC, because spec.backup.schedule is wrong");
    conf_set_string(conf, "copy_at", object_text(section, "schedule"));
    if (cron_check(object_text(section, "schedule"), err) != ERR_OK)
        return error_prefix(err, "copies are made as before, but spec.backup.schedule should be changed");
    return ERR_OK;
}
