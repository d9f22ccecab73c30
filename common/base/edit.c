#include "common/base/edit.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/config_token.h"
#include "common/base/quote.h"

/* ---- both ---- */

struct span {
    size_t begin, end;
};

static void replace_span(struct text *text, struct span span, const char *value)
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
        replace_span(text, (struct span){at, at + strlen(from)}, to);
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
        replace_span(text, (struct span){behind, behind + blanks}, gap);
    }
    replace_span(text, span, value);
}

/* ---- libconfig ---- */

static struct token token_at(const char *at)
{
    return token_next(&(struct token_scan){.at = at});
}

static struct token token_after(struct token token)
{
    return token_at(token.start + token.length);
}

/* The value that begins with `token`: a scalar, strings that stand side by side, or all that is in a pair of
 * brackets. */
static struct span value_at(const char *text, struct token token)
{
    struct span span = {(size_t)(token.start - text), (size_t)(token.start - text)};
    int depth = 0;

    while (token.kind != TOKEN_END && (depth > 0 || !token_is_mark(&token, ";,})]"))) {
        bool is_string = token.kind == TOKEN_STRING;

        depth += token_is_mark(&token, "{([") - token_is_mark(&token, "})]");
        span.end = (size_t)(token.start - text) + token.length;
        token = token_after(token);
        if (depth == 0 && !(is_string && token.kind == TOKEN_STRING))
            break;
    }
    return span;
}

struct found {
    struct span setting; /* from its name to behind its value */
    struct span value;
    size_t group_end; /* where the group ends that would have it */
    bool read;        /* the whole group was understood: it is not there */
};

/* `value` is a list, and becomes its element. */
static bool find_element(const char *text, unsigned long number, struct span *value)
{
    struct token mark = token_at(text + value->begin);

    for (const char *before = "("; token_is_mark(&mark, before); before = ",") {
        *value = value_at(text, token_after(mark));
        if (number-- == 0)
            return value->end > value->begin;
        mark = token_at(text + value->end);
    }
    return false;
}

static bool find_setting(const char *text, const char *path, struct found *out)
{
    struct token name = token_at(text + text_mark_size(text));
    bool in_group = false;

    *out = (struct found){0};
    while (name.kind != TOKEN_END && !token_is_mark(&name, "}")) {
        struct token equals = token_after(name);
        struct span value;

        if (name.kind != TOKEN_WORD || !token_is_mark(&equals, "=:"))
            return false; /* not a file that the programs accept */
        value = value_at(text, token_after(equals));
        if (name.length != strcspn(path, ".") || strncmp(name.start, path, name.length) != 0) {
            name = token_at(text + value.end);
            while (token_is_mark(&name, ";,")) /* the programs overlook a second one */
                name = token_after(name);
            continue;
        }
        path += name.length;
        for (char *end; path[0] == '.' && isdigit((unsigned char)path[1]); path = end)
            if (!find_element(text, strtoul(path + 1, &end, 10), &value))
                return false;
        if (path[0] == '\0') {
            out->setting = (struct span){(size_t)(name.start - text), value.end};
            out->value = value;
            return true;
        }
        if (text[value.begin] != '{')
            return false;
        path++;
        in_group = true;
        name = token_at(text + value.begin + 1);
    }
    out->read = in_group == token_is_mark(&name, "}"); /* else a brace is missing, or is one too many */
    if (!strchr(path, '.'))
        out->group_end = (size_t)(name.start - text);
    return false;
}

bool conf_get(const char *text, const char *name, char *value, size_t size)
{
    struct found found;
    struct token first;
    struct span span;

    if (!find_setting(text, name, &found))
        return false;
    span = found.value;
    first = token_at(text + span.begin);
    if (first.kind == TOKEN_STRING && first.closed && first.length == span.end - span.begin)
        span = (struct span){span.begin + 1, span.end - 1};
    return snprintf(value, size, "%.*s", (int)(span.end - span.begin), text + span.begin) < (int)size;
}

/* Equal except for blanks and comments. */
static bool is_same_value(const char *text, struct span span, const char *value)
{
    struct token old = token_at(text + span.begin), new = token_at(value);

    for (; old.start < text + span.end; old = token_after(old), new = token_after(new))
        if (old.length != new.length || memcmp(old.start, new.start, old.length) != 0)
            return false;
    return new.kind == TOKEN_END;
}

/* A new setting as the last one of its group. */
static void add_setting(struct text *text, const char *name, const char *value, size_t group_end)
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
    replace_span(text, (struct span){at, at}, line.data ? line.data : "");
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
    if (!find_setting(text->data, name, &found)) {
        if (found.read && (found.group_end || !strchr(name, '.')))
            add_setting(text, name, value, found.group_end);
    } else if (!is_same_value(text->data, found.value, value)) {
        put_aligned(text, found.value, value);
    }
}

void conf_set_string(struct text *text, const char *name, const char *value)
{
    struct text quoted = {0};

    quote_add(&quoted, QUOTE_CONFIG, value);
    if (!quoted.failed)
        conf_set(text, name, quoted.data);
    text->failed = text->failed || quoted.failed;
    text_free(&quoted);
}

void conf_remove(struct text *text, const char *name)
{
    struct found found;
    struct span span;

    if (!text->data || !find_setting(text->data, name, &found))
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
    replace_span(text, span, "");
}

bool conf_next_element(const char *text, const char *list, struct conf_element *element)
{
    struct token mark = token_at(text + element->end), first;
    struct found found;
    struct span span;

    if (element->end == 0 && find_setting(text, list, &found))
        mark = token_at(text + found.value.begin);
    first = token_after(mark);
    if (!token_is_mark(&mark, element->end ? "," : "(") || !token_is_mark(&first, "{"))
        return false;
    span = value_at(text, first);
    *element = (struct conf_element){span.begin, span.end, element->end ? (size_t)(mark.start - text) : 0};
    return true;
}

void conf_set_element(struct text *text, const struct conf_element *element, const char *value)
{
    struct span span = {element->begin, element->end};
    size_t next = (size_t)(token_at(text->data + span.end).start - text->data), indent = span.begin, rest;
    bool last = text->data[next] != ',';

    if (value) {
        replace_span(text, span, value);
        return;
    }
    if (!last)
        replace_span(text, (struct span){next, next + 1}, "");
    if (text->failed)
        return;
    while (strchr(" \t", text->data[indent - 1]))
        indent--;
    rest = span.end + strspn(text->data + span.end, " \t\r");
    if (text->data[indent - 1] == '\n' && text->data[rest] == '\n')
        span = (struct span){indent, rest + 1};
    replace_span(text, span, "");
    if (last && element->comma && !text->failed)
        replace_span(text, (struct span){element->comma, element->comma + 1}, "");
}

/* ---- option files ---- */

static char dash_to_underscore(char c)
{
    return c == '-' ? '_' : c;
}

static bool is_option(const char *line, const char *name)
{
    if (strncmp(line, "loose", 5) == 0 && dash_to_underscore(line[5]) == '_')
        line += 6;
    for (; *name && dash_to_underscore(*line) == dash_to_underscore(*name); name++)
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
