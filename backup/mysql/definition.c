#include "backup/mysql/definition.h"

#include <ctype.h>
#include <string.h>

static bool is_in_word(char byte)
{
    return isalnum((unsigned char)byte) || byte == '_' || byte == '$' || (unsigned char)byte >= 0x80;
}

/* A doubled quote reads as two quoted texts in a row, which comes to the same. */
static const char *skip_token(const char *at)
{
    char first = *at++;

    if (strchr("`'\"", first)) {
        while (*at && *at != first)
            at += 1 + (*at == '\\' && first == '\'' && at[1]);
        return at + (*at != '\0');
    }
    while (is_in_word(first) && is_in_word(*at))
        at++;
    return at;
}

/* The first of `ends` that is outside quotes and further brackets, or the end of the text. */
static const char *find_end(const char *at, const char *ends)
{
    for (unsigned depth = 0; *at && (depth || !strchr(ends, *at)); at = skip_token(at))
        if (*at == '(')
            depth++;
        else if (*at == ')' && depth)
            depth--;
    return at;
}

const char *definition_split(const char *create, struct name_list *items)
{
    const char *at = find_end(create, "(");
    struct text item = {0};

    while (*at && *at != ')') {
        const char *start = at + 1 + strspn(at + 1, " \n");
        size_t length;

        at = find_end(start, ",)");
        length = (size_t)(at - start);
        text_clear(&item);
        text_add_bytes(&item, start, length - (length && at[-1] == '\n'));
        items->failed |= item.failed;
        name_list_add(items, item.data ?: "");
    }
    text_free(&item);
    return *at ? at + 1 : NULL;
}

/* Returns what follows it. NULL: there is none, or `at` is NULL. */
static const char *read_name(const char *at, char name[TABLE_NAME_BYTES])
{
    size_t length = 0;

    if (!at || *at++ != '`')
        return NULL;
    for (; *at && length < TABLE_NAME_BYTES; at++) {
        if (*at == '`' && *++at != '`') {
            name[length] = '\0';
            return at;
        }
        name[length++] = *at;
    }
    return NULL;
}

const char *definition_read_constraint(const char *item, char name[TABLE_NAME_BYTES])
{
    return text_after(read_name(text_after(item, "CONSTRAINT "), name), " ");
}

bool definition_read_key(const char *item, struct definition_key *out)
{
    const char *at;

    memset(out, 0, sizeof *out);
    if (!(out->columns = text_after(definition_read_constraint(item, out->name), "FOREIGN KEY (")))
        return false;
    at = find_end(out->columns, ")");
    out->columns_length = (int)(at - out->columns);
    at = read_name(text_after(at, ") REFERENCES "), out->parent.table);
    if (at && *at == '.') {
        strcpy(out->parent.database, out->parent.table);
        at = read_name(at + 1, out->parent.table);
    }
    if (!(out->parent_columns = text_after(at, " (")))
        return false;
    at = find_end(out->parent_columns, ")");
    out->parent_columns_length = (int)(at - out->parent_columns);
    out->actions = text_after(at, ")");
    return out->actions != NULL;
}

const char *definition_find_word(const char *statement, const char *word)
{
    for (const char *at = statement, *next; *at; at = next) {
        if (text_after(at, "/*"))
            next = text_after(strstr(at + 2, "*/"), "*/") ?: at + strlen(at);
        else if (*at == '#' || (text_after(at, "--") && isspace((unsigned char)at[2])))
            next = text_next_line(at);
        else
            next = skip_token(at);
        if ((size_t)(next - at) == strlen(word) && strncasecmp(at, word, strlen(word)) == 0)
            return at;
    }
    return NULL;
}

void definition_add_replacing(struct text *out, const char *text, const char *from, const char *to)
{
    for (const char *at = text, *next; *at; at = next)
        if ((next = text_after(at, from))) {
            text_add(out, "%s", to);
        } else {
            next = skip_token(at);
            text_add_bytes(out, at, (size_t)(next - at));
        }
}
