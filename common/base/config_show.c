#include "common/base/config_show.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define REMARK_COLUMN 56

/* The entries of a group hang on its hook, so that a file of thousands of groups needs no search. */
struct entry {
    struct entry *next;  /* of its group, as they were asked for */
    struct entry *older; /* of all */
    const config_setting_t *setting;
    char *value;
    char key[];
};

struct config_shown {
    struct entry *newest;
    bool incomplete; /* no memory */
};

struct config_shown *config_shown_new(void)
{
    return calloc(1, sizeof(struct config_shown));
}

void config_shown_free(struct config_shown *shown)
{
    while (shown && shown->newest) {
        struct entry *entry = shown->newest;

        shown->newest = entry->older;
        free(entry->value);
        free(entry);
    }
    free(shown);
}

static struct entry *find_or_add(struct config_shown *shown, const config_setting_t *group, const char *key)
{
    struct entry *entry, *last = NULL;

    for (entry = config_setting_get_hook(group); entry; last = entry, entry = entry->next)
        if (strcmp(entry->key, key) == 0)
            return entry;
    entry = calloc(1, sizeof *entry + strlen(key) + 1);
    if (!entry)
        return NULL;
    strcpy(entry->key, key);
    entry->older = shown->newest;
    shown->newest = entry;
    if (last)
        last->next = entry;
    else
        config_setting_set_hook((config_setting_t *)group, entry);
    return entry;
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

static void print_group(const config_setting_t *group, int indent, FILE *out);

static void print_list(const struct entry *entry, int indent, FILE *out)
{
    int count = config_setting_length(entry->setting);

    fprintf(out, "%*s%s = (\n", indent, "", entry->key);
    for (int i = 0; i < count; i++) {
        const char *name = config_setting_get_string_elem(entry->setting, i);

        if (name) {
            fprintf(out, "%*s\"%s\"%s\n", indent + 4, "", name, i + 1 < count ? "," : "");
            continue;
        }
        fprintf(out, "%*s{\n", indent + 4, "");
        print_group(config_setting_get_elem(entry->setting, (unsigned)i), indent + 8, out);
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

static void print_group(const config_setting_t *group, int indent, FILE *out)
{
    for (const struct entry *entry = config_setting_get_hook(group); entry; entry = entry->next) {
        if (entry->value) {
            print_value(entry, indent, out);
        } else if (!entry->setting) {
            fprintf(out, "%*s# %s is not there\n", indent, "", entry->key);
        } else if (config_setting_is_group(entry->setting)) {
            fprintf(out, "%*s%s = {\n", indent, "", entry->key);
            print_group(entry->setting, indent + 4, out);
            fprintf(out, "%*s};\n", indent, "");
        } else {
            print_list(entry, indent, out);
        }
    }
}

void config_shown_print(const struct config_shown *shown, const config_setting_t *root, FILE *out)
{
    print_group(root, 0, out);
    if (shown->incomplete)
        fputs("# incomplete: out of memory\n", out);
}
