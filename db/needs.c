#include "db/needs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/quote.h"
#include "common/base/secret.h"

#define FIELD_BYTES 400 /* of a state or a trouble */
#define WANTED 'w'
#define BARS_SWITCHOVER 'b'

static void add_field(struct text *list, const char *value, bool may_have_secrets)
{
    char field[FIELD_BYTES];

    snprintf(field, sizeof field, "%s", value ? value : "");
    if (may_have_secrets)
        secret_hide(field, strlen(field) == sizeof field - 1);
    text_make_printable(field, '?');
    text_add(list, "%s\t", field);
}

/* Cut, two names could be the same, and a remedy another statement. */
static void add_whole(struct text *list, const char *value)
{
    size_t start = list->size;

    text_add(list, "%s", value ? value : "");
    if (!list->failed)
        text_make_printable(list->data + start, '?');
    text_add(list, "\t");
}

void needs_add(struct text *list, const struct need *need)
{
    if (list->size >= NEEDS_BYTES_MAX)
        return;
    add_field(list, need->kind, false);
    add_whole(list, need->name);
    add_field(list, need->state, false);
    add_field(list, need->trouble, true);
    add_whole(list, quote_can_be_pasted(need->remedy ?: "") ? need->remedy : QUOTE_UNPRINTABLE ")");
    text_add(list, "%c%c\n", need->wanted ? WANTED : '-', need->bars_switchover ? BARS_SWITCHOVER : '-');
}

void needs_append(struct text *list, const struct text *more)
{
    list->failed |= more->failed;
    for (const char *line = more->data; line && *line && list->size < NEEDS_BYTES_MAX;
         line = text_next_line(line))
        text_add_bytes(list, line, (size_t)(text_next_line(line) - line));
}

static bool read_entry(char *line, struct need *out)
{
    const char **texts[] = {&out->kind, &out->name, &out->state, &out->trouble, &out->remedy};
    const char *flags;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        *texts[i] = strsep(&line, "\t");
    if (!(flags = strsep(&line, "\t")))
        return false;
    out->wanted = strchr(flags, WANTED) != NULL;
    out->bars_switchover = strchr(flags, BARS_SWITCHOVER) != NULL;
    return true;
}

bool needs_read(struct needs *needs, const char *list)
{
    size_t lines = 1;
    char *rest;

    for (const char *at = list; (at = strchr(at, '\n')); at++)
        lines++;
    *needs = (struct needs){.text = strdup(list), .items = calloc(lines, sizeof *needs->items)};
    if (!needs->text || !needs->items)
        return false;
    for (rest = needs->text; rest;)
        needs->count += read_entry(strsep(&rest, "\n"), &needs->items[needs->count]);
    return true;
}

void needs_free(struct needs *needs)
{
    free(needs->text);
    free(needs->items);
    *needs = (struct needs){0};
}

const struct need *needs_find(const struct needs *needs, const char *kind, const char *name)
{
    for (size_t i = 0; i < needs->count; i++)
        if (strcmp(needs->items[i].name, name) == 0 && strcmp(needs->items[i].kind, kind) == 0)
            return &needs->items[i];
    return NULL;
}
