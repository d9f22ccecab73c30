#include "common/base/config_token.h"

#include <string.h>

#define WORD_END TOKEN_BLANKS "{}()[]=:;,\"'#"

/* Bytes of a character that looks like a space, or like nothing, and is no blank; 0: it is another one. */
static size_t invisible_bytes(const char *at)
{
    static const char *const characters[] = {
        "\xc2\xa0",     /* no-break space */
        "\xe2\x80\xaf", /* narrow no-break space */
        "\xe2\x80\x8b", /* zero-width space */
        "\xe2\x80\x89", /* thin space */
        "\xe3\x80\x80", /* ideographic space */
        "\xef\xbb\xbf", /* byte-order mark, or zero-width no-break space */
    };

    if ((unsigned char)*at < 0x80)
        return *at && (*at < ' ' || *at == '\x7f') && !strchr(TOKEN_BLANKS, *at);
    for (unsigned i = 0; i < sizeof characters / sizeof characters[0]; i++)
        if (strncmp(at, characters[i], strlen(characters[i])) == 0)
            return strlen(characters[i]);
    return 0;
}

size_t token_other_quote(const char *at)
{
    unsigned char last = at[0] && at[1] ? (unsigned char)at[2] : 0;

    if ((unsigned char)*at < 0x80)
        return *at == '\'';
    if (strncmp(at, "\xe2\x80", 2) == 0 && last >= 0x98 && last <= 0x9f) /* U+2018 to U+201F */
        return 3;
    if (strncmp(at, "\xc2\xab", 2) == 0 || strncmp(at, "\xc2\xbb", 2) == 0)
        return 2;
    return strncmp(at, "\xef\xbc\x82", 3) == 0 ? 3 : 0;
}

static void skip_blanks(struct token_scan *scan)
{
    for (;;) {
        const char *end = scan->at;

        if (*end == '#' || strncmp(end, "//", 2) == 0) {
            end += strcspn(end, "\n");
        } else if (strncmp(end, "/*", 2) == 0) {
            end = strstr(end + 2, "*/");
            end = end ? end + 2 : strchr(scan->at, '\0');
        } else {
            end += strspn(end, TOKEN_BLANKS);
        }
        if (end == scan->at)
            return;
        for (; scan->at < end; scan->at++)
            scan->line += *scan->at == '\n';
    }
}

static const char *end_of_string(const char *at, bool *closed)
{
    for (at++; *at && *at != '"'; at++)
        if (*at == '\\' && at[1])
            at++;
    *closed = *at == '"';
    return *closed ? at + 1 : at;
}

/* Up to the next such mark on the line, or the line's end. */
static const char *end_of_other_quotes(const char *at)
{
    for (at += token_other_quote(at); *at && *at != '\n' && *at != ';'; at++)
        if (token_other_quote(at))
            return at + token_other_quote(at);
    return at;
}

static const char *end_of_word(const char *at)
{
    while (*at && !strchr(WORD_END, *at) && !invisible_bytes(at) && !token_other_quote(at) &&
           !(at[0] == '/' && (at[1] == '/' || at[1] == '*')))
        at++;
    return at;
}

struct token token_next(struct token_scan *scan)
{
    struct token token = {.closed = true};
    const char *end;

    skip_blanks(scan);
    token.start = scan->at;
    token.line = scan->line;
    end = scan->at + 1;
    if (*scan->at == '\0') {
        end = scan->at;
    } else if (*scan->at == '"') {
        token.kind = TOKEN_STRING;
        end = end_of_string(scan->at, &token.closed);
    } else if (invisible_bytes(scan->at)) {
        token.kind = TOKEN_INVISIBLE;
        end = scan->at + invisible_bytes(scan->at);
    } else if (token_other_quote(scan->at)) {
        token.kind = TOKEN_OTHER_QUOTES;
        end = end_of_other_quotes(scan->at);
    } else if (strchr(WORD_END, *scan->at)) {
        token.kind = TOKEN_MARK;
    } else {
        token.kind = TOKEN_WORD;
        end = end_of_word(scan->at);
    }
    token.length = (size_t)(end - scan->at);
    for (; scan->at < end; scan->at++)
        scan->line += *scan->at == '\n';
    token.last_line = scan->line;
    return token;
}

bool token_is_mark(const struct token *token, const char *marks)
{
    return token->kind == TOKEN_MARK && strchr(marks, *token->start);
}
