#include "common/base/edit.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- both ---- */

struct span {
    size_t begin, end;
};

static void put(struct text *text, struct span span, const char *value)
{
    struct text all = {0};

    text_add_bytes(&all, text->data, span.begin);
    text_add(&all, "%s", value);
    text_add(&all, "%s", text->data + span.end);
    all.failed = all.failed || text->failed;
    free(text->data);
    *text = all;
}

void text_replace(struct text *text, const char *from, const char *to)
{
    size_t at = 0;
    const char *found;

    while (text->data && (found = strstr(text->data + at, from))) {
        at = (size_t)(found - text->data);
        put(text, (struct span){at, at + strlen(from)}, to);
        at += strlen(to);
    }
}

/* The comment behind a value stays in its column where there is room. */
static void put_aligned(struct text *text, struct span span, const char *value)
{
    size_t behind = span.end, blanks, length = strlen(value), before = span.end - span.begin;

    while (text->data[behind] == ';' || text->data[behind] == ',')
        behind++;
    blanks = strspn(text->data + behind, " ");
    if (text->data[behind + blanks] == '#' && blanks >= 1 && !strchr(value, '\n')) {
        size_t column = blanks + before;
        char gap[160];

        snprintf(gap, sizeof gap, "%*s", (int)(column > length + 1 ? column - length : 1), "");
        put(text, (struct span){behind, behind + blanks}, gap);
    }
    put(text, span, value);
}

/* ---- libconfig ---- */

/* Behind blanks and comments. */
static size_t skip_blanks(const char *text, size_t at)
{
    for (;;) {
        const char *end;

        at += strspn(text + at, " \t\r\n\f");
        if (text[at] == '#' || strncmp(text + at, "//", 2) == 0) {
            at += strcspn(text + at, "\n");
        } else if (strncmp(text + at, "/*", 2) == 0) {
            end = strstr(text + at + 2, "*/");
            at = end ? (size_t)(end - text) + 2 : at + strlen(text + at);
        } else {
            return at;
        }
    }
}

static size_t skip_string(const char *text, size_t at)
{
    for (at++; text[at] && text[at] != '"'; at++)
        if (text[at] == '\\' && text[at + 1])
            at++;
    return text[at] ? at + 1 : at;
}

/* Behind a value: a scalar, strings that stand side by side, or all that is in a pair of brackets. */
static size_t skip_value(const char *text, size_t at)
{
    size_t end = at, depth = 0;

    while (text[at]) {
        if (text[at] == '"') {
            at = skip_string(text, at);
        } else if (strchr("{([", text[at])) {
            depth++;
            at++;
        } else if (strchr("})]", text[at])) {
            if (depth == 0)
                return end;
            depth--;
            at++;
            if (depth == 0)
                return at;
        } else if (depth == 0 && (text[at] == ';' || text[at] == ',')) {
            return end;
        } else {
            at++;
        }
        end = at;
        at = skip_blanks(text, at);
        if (depth == 0 && text[end - 1] != '"' && at != end)
            return end;
        if (depth == 0 && text[end - 1] == '"' && text[at] != '"')
            return end;
    }
    return end;
}

static bool is_name(char c)
{
    return isalnum((unsigned char)c) || strchr("_-*", c) != NULL;
}

struct found {
    struct span setting; /* from its name to behind its value */
    struct span value;
    size_t group_end; /* where the group ends that would have it */
    bool read;        /* the whole group was understood: it is not there */
};

/* An element of the list that begins at `at`, "(". */
static bool find_element(const char *text, size_t at, unsigned number, struct span *out)
{
    at = skip_blanks(text, at + 1);
    while (text[at] && text[at] != ')') {
        size_t end = skip_value(text, at);

        if (number-- == 0) {
            *out = (struct span){at, end};
            return true;
        }
        at = skip_blanks(text, end);
        if (text[at] == ',')
            at = skip_blanks(text, at + 1);
        else if (at == end)
            return false;
    }
    return false;
}

static bool find(const char *text, const char *path, struct found *out)
{
    size_t at = skip_blanks(text, text_mark_size(text));

    *out = (struct found){0};
    while (text[at] && text[at] != '}') {
        size_t begin = at, length = 0, wanted = strcspn(path, ".");
        struct span value;

        while (text[at + length] && is_name(text[at + length]))
            length++;
        at = skip_blanks(text, at + length);
        if (length == 0 || (text[at] != '=' && text[at] != ':'))
            return false; /* not a file that the programs accept */
        value.begin = skip_blanks(text, at + 1);
        value.end = skip_value(text, value.begin);
        if (length == wanted && strncmp(text + begin, path, length) == 0) {
            path += length;
            while (path[0] == '.' && isdigit((unsigned char)path[1])) {
                char *end;
                unsigned long number = strtoul(path + 1, &end, 10);
                if (text[value.begin] != '(' || !find_element(text, value.begin, (unsigned)number, &value))
                    return false;
                path = end;
            }
            if (path[0] == '\0') {
                out->setting = (struct span){begin, value.end};
                out->value = value;
                return true;
            }
            if (text[value.begin] != '{')
                return false;
            path++;
            at = skip_blanks(text, value.begin + 1);
            continue;
        }
        at = skip_blanks(text, value.end);
        while (text[at] == ';' || text[at] == ',') /* the programs overlook a second one */
            at = skip_blanks(text, at + 1);
    }
    out->read = true;
    if (!strchr(path, '.'))
        out->group_end = at;
    return false;
}

bool conf_get(const char *text, const char *name, char *value, size_t size)
{
    struct found found;
    struct span span;

    if (!find(text, name, &found))
        return false;
    span = found.value;
    if (text[span.begin] == '"' && skip_string(text, span.begin) == span.end)
        span = (struct span){span.begin + 1, span.end - 1};
    return snprintf(value, size, "%.*s", (int)(span.end - span.begin), text + span.begin) < (int)size;
}

/* Equal except for blanks and comments, and for what may stand behind the last element. */
static bool is_same(const char *a, struct span span, const char *b)
{
    size_t i = span.begin, k = 0;

    for (;;) {
        i = skip_blanks(a, i);
        k = skip_blanks(b, k);
        if (i >= span.end || !b[k])
            return i >= span.end && !b[k];
        if (a[i] == '"' && b[k] == '"') {
            size_t end = skip_string(a, i), other = skip_string(b, k);
            if (end - i != other - k || strncmp(a + i, b + k, end - i) != 0)
                return false;
            i = end;
            k = other;
        } else if (a[i++] != b[k++]) {
            return false;
        }
    }
}

/* A new setting as the last one of its group. */
static void add(struct text *text, const char *name, const char *value, size_t group_end)
{
    const char *last = strrchr(name, '.');
    struct text line = {0};
    size_t at = group_end;

    if (!last) {
        text_add(text, "%s%s = %s;\n", text->size && text->data[text->size - 1] != '\n' ? "\n" : "", name,
                 value);
        return;
    }
    while (at > 0 && strchr(" \t", text->data[at - 1]))
        at--;
    if (at > 0 && text->data[at - 1] == '\n')
        text_add(&line, "%.*s    %s = %s;\n", (int)(group_end - at), text->data + at, last + 1, value);
    else
        text_add(&line, " %s = %s; ", last + 1, value);
    put(text, (struct span){at, at}, line.data ? line.data : "");
    text->failed = text->failed || line.failed;
    text_free(&line);
}

void conf_set(struct text *text, const char *name, const char *value)
{
    struct found found;

    if (!text->data)
        text_add(text, "%s", "");
    if (text->failed)
        return;
    if (!find(text->data, name, &found)) {
        if (found.read && (found.group_end || !strchr(name, '.')))
            add(text, name, value, found.group_end);
    } else if (!is_same(text->data, found.value, value)) {
        put_aligned(text, found.value, value);
    }
}

void conf_set_string(struct text *text, const char *name, const char *value)
{
    struct text quoted = {0};

    text_add(&quoted, "\"");
    for (; *value; value++)
        text_add(&quoted, *value == '"' || *value == '\\' ? "\\%c" : "%c", *value);
    text_add(&quoted, "\"");
    if (!quoted.failed)
        conf_set(text, name, quoted.data);
    text->failed = text->failed || quoted.failed;
    text_free(&quoted);
}

void conf_remove(struct text *text, const char *name)
{
    struct found found;
    struct span span;

    if (!text->data || !find(text->data, name, &found))
        return;
    span = found.setting;
    if (text->data[span.end] == ';' || text->data[span.end] == ',')
        span.end++;
    while (span.begin > 0 && strchr(" \t", text->data[span.begin - 1]))
        span.begin--;
    if (span.begin == 0 || text->data[span.begin - 1] == '\n') {
        size_t blanks = strspn(text->data + span.end, " \t");
        if (strchr("#\n", text->data[span.end + blanks]))
            span.end += strcspn(text->data + span.end, "\n") + 1;
        if (span.end > text->size)
            span.end = text->size;
    }
    put(text, span, "");
}

bool conf_next_element(const char *text, const char *list, struct conf_element *element)
{
    size_t mark = skip_blanks(text, element->end), at;
    struct found found;

    if (element->end == 0 && find(text, list, &found))
        mark = found.value.begin;
    if (text[mark] != (element->end ? ',' : '('))
        return false;
    at = skip_blanks(text, mark + 1);
    if (text[at] != '{')
        return false;
    *element = (struct conf_element){at, skip_value(text, at), element->end ? mark : 0};
    return true;
}

void conf_set_element(struct text *text, const struct conf_element *element, const char *value)
{
    struct span span = {element->begin, element->end};
    size_t next = skip_blanks(text->data, span.end), indent = span.begin, rest;
    bool last = text->data[next] != ',';

    if (value) {
        put(text, span, value);
        return;
    }
    if (!last)
        put(text, (struct span){next, next + 1}, "");
    if (text->failed)
        return;
    while (strchr(" \t", text->data[indent - 1]))
        indent--;
    rest = span.end + strspn(text->data + span.end, " \t\r");
    if (text->data[indent - 1] == '\n' && text->data[rest] == '\n')
        span = (struct span){indent, rest + 1};
    put(text, span, "");
    if (last && element->comma && !text->failed)
        put(text, (struct span){element->comma, element->comma + 1}, "");
}

/* ---- option files ---- */

static char underscored(char c)
{
    return c == '-' ? '_' : c;
}

static bool is_option(const char *line, const char *name)
{
    if (strncmp(line, "loose", 5) == 0 && underscored(line[5]) == '_')
        line += 6;
    for (; *name && underscored(*line) == underscored(*name); name++)
        line++;
    return !*name && strchr(" \t=\n", *line); /* or the end of the text */
}

static bool find_option(const char *text, const char *name, struct span *value)
{
    bool found = false;

    for (size_t at = 0; text[at]; at += text[at] == '\n') {
        size_t end = at + strcspn(text + at, "\n");
        size_t begin = at + strspn(text + at, " \t");

        if (is_option(text + begin, name)) {
            size_t equals = begin + strcspn(text + begin, "=\n");
            if (text[equals] == '=') {
                value->begin = equals + 1 + strspn(text + equals + 1, " \t");
                value->end = value->begin + strcspn(text + value->begin, "#\n");
                while (value->end > value->begin && strchr(" \t\r", text[value->end - 1]))
                    value->end--;
                found = true;
            }
        }
        at = end;
    }
    return found;
}

bool option_get(const char *text, const char *name, char *value, size_t size)
{
    struct span span;

    return find_option(text, name, &span) &&
           snprintf(value, size, "%.*s", (int)(span.end - span.begin), text + span.begin) < (int)size;
}

bool option_set(struct text *text, const char *name, const char *value)
{
    struct span span;

    if (!text->data || !find_option(text->data, name, &span))
        return false;
    if (strlen(value) != span.end - span.begin || strncmp(text->data + span.begin, value, strlen(value)) != 0)
        put_aligned(text, span, value);
    return true;
}
