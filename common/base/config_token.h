/* config_token.h - the text of a libconfig file as tokens, including those that only a mistake makes. Pure. */
#ifndef MHA_BASE_CONFIG_TOKEN_H
#define MHA_BASE_CONFIG_TOKEN_H

#include <stdbool.h>
#include <stddef.h>

#define TOKEN_BLANKS " \t\r\n\f"

enum token_kind {
    TOKEN_END,
    TOKEN_WORD, /* a name, a number, true, or what should have been in quotes */
    TOKEN_STRING,
    TOKEN_MARK,         /* one of {}()[]=:;, */
    TOKEN_OTHER_QUOTES, /* '...' or typographic ones */
    TOKEN_INVISIBLE,
};

struct token {
    enum token_kind kind;
    const char *start; /* in the text */
    size_t length;
    int line, last_line;
    bool closed; /* a string */
};

struct token_scan {
    const char *at;
    int line;
};

/* Skips blanks and comments. At the end of the text it returns TOKEN_END, again and again. */
struct token token_next(struct token_scan *scan);
bool token_is_mark(const struct token *token, const char *marks);
/* Bytes of a quotation mark that is none in these files; 0: `at` has another character. */
size_t token_other_quote(const char *at);

#endif
