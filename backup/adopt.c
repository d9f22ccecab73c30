#include "backup/adopt.h"

#include <stdlib.h>
#include <sys/param.h>

#include "common/base/edit.h"

static enum error_code read_line(struct repository *repository, struct line_name name, struct keeping *out,
                                 struct error *err)
{
    struct line line = {0};
    struct manifest manifest;
    enum error_code code = repository_read_line(repository, name, true, &line, err);

    for (size_t i = line.copy_count; code == ERR_OK && !out->days && i-- > 0;) {
        if (!line.copies[i].whole)
            continue;
        code = repository_read_manifest(repository, name, line.copies[i].name, &manifest, err);
        if (code == ERR_OK)
            *out = (struct keeping){manifest.keep_days, manifest.keep_monthly};
        else if (code == ERR_CORRUPT)
            code = ERR_OK;
    }
    line_free(&line);
    return code;
}

enum error_code adopt_from_repository(struct repository *repository, struct keeping *out, struct error *err)
{
    struct line_name *names = NULL;
    size_t count = 0;
    enum error_code code = repository_list_lines(repository, &names, &count, err);

    *out = (struct keeping){0};
    while (code == ERR_OK && !out->days && count-- > 0)
        code = read_line(repository, names[count], out, err);
    free(names);
    return code;
}

void adopt_from_cluster(const Mha__StatusReply *status, struct keeping *keeping)
{
    struct keeping longest = {0};

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__BackupState *state = status->nodes[i]->backup;

        if (state && !status->nodes[i]->self)
            longest = (struct keeping){MAX(longest.days, state->keep_days),
                                       MAX(longest.monthly, state->keep_monthly)};
    }
    if (longest.days)
        *keeping = longest;
}

static void set_unless_given(struct text *text, const char *name, unsigned value, unsigned *setting)
{
    char number[32];

    if (text->failed || conf_get(text->data, name, number, sizeof number))
        return;
    snprintf(number, sizeof number, "%u", value);
    conf_set(text, name, number);
    *setting = value;
}

void adopt_settings(struct text *text, struct backup_settings *settings, struct keeping keeping)
{
    if (!text->size)
        text_add(text, "# See mha4rdb.conf(5). Keep this file the same on all database hosts.\n"
                       "# After a change: systemctl restart mha4rdb-backup\n"
                       "copy_at = \"02:00\";\n");
    if (!keeping.days)
        keeping = (struct keeping){settings->keep_days, settings->keep_monthly};
    set_unless_given(text, "keep_days", keeping.days, &settings->keep_days);
    set_unless_given(text, "keep_monthly", keeping.monthly, &settings->keep_monthly);
    if (settings->add_only)
        conf_set(text, "add_only", "true");
    conf_set_string(text, "repository", settings->repository);
    conf_set_string(text, "identity", settings->identity);
}

void adopt_from_second(struct text *text, struct backup_settings *settings,
                       const struct backup_settings *second)
{
    settings->keep_days = MAX(settings->keep_days, second->keep_days);
    settings->keep_monthly = MAX(settings->keep_monthly, second->keep_monthly);
    conf_set(text, "keep_days", SPRINTF("%u", settings->keep_days));
    conf_set(text, "keep_monthly", SPRINTF("%u", settings->keep_monthly));
    if (second->ca_file[0])
        conf_set_string(text, "ca_file", second->ca_file);
    else
        conf_remove(text, "ca_file");
}
