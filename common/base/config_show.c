#include "common/base/config_show.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define REMARK_COLUMN 56

struct entry {
    const config_setting_t *group, *setting;
    char *key, *value;
};

struct config_shown {
    struct entry *entries; /* as they were asked for */
    size_t count;
    bool incomplete; /* no memory */
};

struct config_shown *config_shown_new(void)
{
    return calloc(1, sizeof(struct config_shown));
}

void config_shown_free(struct config_shown *shown)
{
    for (size_t i = 0; shown && i < shown->count; i++) {
        free(shown->entries[i].key);
        free(shown->entries[i].value);
    }
    if (shown)
        free(shown->entries);
    free(shown);
}

static struct entry *find_or_add(struct config_shown *shown, const config_setting_t *group, const char *key)
{
    struct entry *entries;

    for (size_t i = 0; i < shown->count; i++)
        if (shown->entries[i].group == group && strcmp(shown->entries[i].key, key) == 0)
            return &shown->entries[i];
    entries = realloc(shown->entries, (shown->count + 1) * sizeof *entries);
    if (!entries)
        return NULL;
    shown->entries = entries;
    entries[shown->count] = (struct entry){.group = group, .key = strdup(key)};
    return entries[shown->count].key ? &entries[shown->count++] : NULL;
}

void config_shown_add(struct config_shown *shown, const config_setting_t *group, const char *key,
                      const config_setting_t *setting, const char *value)
{
    struct entry *entry = find_or_add(shown, group, key);

    if (entry) {
        free(entry->value);
        entry->setting = setting;
        entry->value = value ? strdup(value) : NULL;
    }
    if (!entry || (value && !entry->value))
        shown->incomplete = true;
}

static void print_group(const struct config_shown *shown, const config_setting_t *group, int indent,
                        FILE *out);

static void print_list(const struct config_shown *shown, const struct entry *entry, int indent, FILE *out)
{
    int count = config_setting_length(entry->setting);

    fprintf(out, "%*s%s = (\n", indent, "", entry->key);
    for (int i = 0; i < count; i++) {
        fprintf(out, "%*s{\n", indent + 4, "");
        print_group(shown, config_setting_get_elem(entry->setting, (unsigned)i), indent + 8, out);
        fprintf(out, "%*s}%s\n", indent + 4, "", i + 1 < count ? "," : "");
    }
    fprintf(out, "%*s);\n", indent, "");
}

static void print_value(const struct entry *entry, int indent, FILE *out)
{
    int width = fprintf(out, "%*s%s = %s;", indent, "", entry->key, entry->value);

    if (!entry->setting)
        fprintf(out, "%*s# default", width < REMARK_COLUMN ? REMARK_COLUMN - width : 1, "");
    fputc('\n', out);
}

static void print_group(const struct config_shown *shown, const config_setting_t *group, int indent,
                        FILE *out)
{
    for (size_t i = 0; i < shown->count; i++) {
        const struct entry *entry = &shown->entries[i];

        if (entry->group != group)
            continue;
        if (entry->value) {
            print_value(entry, indent, out);
        } else if (!entry->setting) {
            fprintf(out, "%*s# %s is not there\n", indent, "", entry->key);
        } else if (config_setting_is_group(entry->setting)) {
            fprintf(out, "%*s%s = {\n", indent, "", entry->key);
            print_group(shown, entry->setting, indent + 4, out);
            fprintf(out, "%*s};\n", indent, "");
        } else {
            print_list(shown, entry, indent, out);
        }
    }
}

void config_shown_print(const struct config_shown *shown, const config_setting_t *root, FILE *out)
{
    print_group(shown, root, 0, out);
    if (shown->incomplete)
        fputs("# incomplete: out of memory\n", out);
}
