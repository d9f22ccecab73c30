#include "common/base/config_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/text.h"

#define BLANKS " \t\r\n\f"
#define WORD_END BLANKS "{}()[]=:;,\"'#"
#define DEPTH_MAX 16
#define SHOWN_MAX 60 /* of what stands in the file */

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
    const char *start;
    size_t length;
    int line, last_line;
    bool closed; /* a string */
};

struct scan {
    const char *at;
    int line;
};

/* Bytes of a character that looks like a space, or like nothing, and is no blank; 0: it is another one. */
static size_t invisible(const char *at)
{
    static const char *const characters[] = {
        "\xc2\xa0",     /* no-break space */
        "\xe2\x80\xaf", /* narrow no-break space */
        "\xe2\x80\x8b", /* zero-width space */
        "\xe2\x80\x89", /* thin space */
        "\xe3\x80\x80", /* ideographic space */
        "\xef\xbb\xbf", /* byte-order mark, or zero-width no-break space */
    };

    for (unsigned i = 0; i < sizeof characters / sizeof characters[0]; i++)
        if (strncmp(at, characters[i], strlen(characters[i])) == 0)
            return strlen(characters[i]);
    return *at > '\0' && (*at < ' ' || *at == '\x7f') && !strchr(BLANKS, *at);
}

/* Bytes of a quotation mark that is none here. */
static size_t other_quote(const char *at)
{
    unsigned char last = at[0] && at[1] ? (unsigned char)at[2] : 0;

    if (*at == '\'')
        return 1;
    if (strncmp(at, "\xe2\x80", 2) == 0 && last >= 0x98 && last <= 0x9f) /* U+2018 to U+201F */
        return 3;
    if (strncmp(at, "\xc2\xab", 2) == 0 || strncmp(at, "\xc2\xbb", 2) == 0)
        return 2;
    return strncmp(at, "\xef\xbc\x82", 3) == 0 ? 3 : 0;
}

static void skip_blanks(struct scan *scan)
{
    for (;;) {
        const char *end = scan->at;

        if (*end == '#' || strncmp(end, "//", 2) == 0) {
            end += strcspn(end, "\n");
        } else if (strncmp(end, "/*", 2) == 0) {
            end = strstr(end + 2, "*/");
            end = end ? end + 2 : strchr(scan->at, '\0');
        } else {
            end += strspn(end, BLANKS);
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
    for (at += other_quote(at); *at && *at != '\n' && *at != ';'; at++)
        if (other_quote(at))
            return at + other_quote(at);
    return at;
}

static const char *end_of_word(const char *at)
{
    while (*at && !strchr(WORD_END, *at) && !invisible(at) && !other_quote(at))
        at++;
    return at;
}

static struct token next_token(struct scan *scan)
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
    } else if (invisible(scan->at)) {
        token.kind = TOKEN_INVISIBLE;
        end = scan->at + invisible(scan->at);
    } else if (other_quote(scan->at)) {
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

static bool is_mark(const struct token *token, const char *marks)
{
    return token->kind == TOKEN_MARK && strchr(marks, *token->start);
}

__attribute__((format(printf, 3, 4))) static void set_mistake(struct config_mistake *out, int line,
                                                              const char *format, ...)
{
    va_list args;

    out->line = line;
    va_start(args, format);
    vsnprintf(out->text, sizeof out->text, format, args);
    va_end(args);
}

/* ---- the encoding ---- */

bool config_text_check_encoding(const char *text, size_t size, struct config_mistake *out)
{
    const char *zero = memchr(text, '\0', size);
    int line = 1;

    if (size >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0)) {
        set_mistake(
            out, 0,
            "is in UTF-16, as Notepad and PowerShell save files; save it as UTF-8, or convert it: iconv "
            "-f UTF-16 -t UTF-8");
        return true;
    }
    if (zero) {
        for (const char *at = text; at < zero; at++)
            line += *at == '\n';
        set_mistake(out, line, "it contains a zero byte; restore a good copy of the file");
        return true;
    }
    if (strchr(text, '\r') && !strchr(text, '\n')) {
        set_mistake(out, 0, "its lines end in CR alone; save it with Unix or Windows line endings");
        return true;
    }
    return false;
}

/* ---- what is plain ---- */

/* A whole number that libconfig would cut to 32 bits. */
static bool is_cut(const struct token *token)
{
    char text[64], *end;
    long long value;

    if (token->kind != TOKEN_WORD || token->length >= sizeof text)
        return false;
    memcpy(text, token->start, token->length);
    text[token->length] = '\0';
    if (!strchr("+-0123456789", text[0]))
        return false;
    value = strtoll(text, &end, strncasecmp(text, "0x", 2) == 0 ? 16 : 10);
    return end != text && *end == '\0' && value != (int)value;
}

char *config_text_normalise(const char *text)
{
    struct token before = {.kind = TOKEN_MARK, .start = ";"};
    struct scan scan = {text, 1};
    char *out, *to;

    text += text_mark_size(text);
    scan.at = text;
    out = to = malloc(strlen(text) * 2 + 2); /* at most one more byte for each number, and a line end */
    if (!out)
        return NULL;
    for (;;) {
        struct token token = next_token(&scan);
        struct scan ahead = scan;
        struct token after = token.kind == TOKEN_END ? token : next_token(&ahead);
        bool ends_nothing = (is_mark(&token, ",") && is_mark(&after, ")]")) ||
                            (is_mark(&token, ";") && is_mark(&before, ";"));

        memcpy(to, text, (size_t)(token.start - text)); /* blanks and comments */
        to += token.start - text;
        memcpy(to, ends_nothing ? " " : token.start, token.length);
        to += token.length;
        if (is_cut(&token))
            *to++ = 'L';
        text = scan.at;
        if (token.kind == TOKEN_END)
            break;
        before = token;
    }
    strcpy(to, "\n"); /* libconfig takes a comment in the last line for a mistake without it */
    return out;
}

/* ---- what can still be made out ---- */

/* A quote that is left open spoils only its own line. */
static struct token next_token_in_line(struct scan *scan)
{
    struct token token = next_token(scan);

    if (token.kind == TOKEN_STRING && (!token.closed || token.last_line > token.line)) {
        token.kind = TOKEN_OTHER_QUOTES;
        *scan = (struct scan){token.start + strcspn(token.start, "\n"), token.line};
    }
    return token;
}

static bool is_word(const struct token *token, const char *word)
{
    return token->kind == TOKEN_WORD && token->length == strlen(word) &&
           strncmp(token->start, word, token->length) == 0;
}

/* A group counts at any depth: one above it may never have been closed. */
const char *config_text_find_string(const char *text, const char *group, const char *key, size_t *length)
{
    struct scan scan = {text + text_mark_size(text), 1};
    struct token name = {0}, before = {0}, token;
    int depth = 0, wanted_depth = group[0] ? -1 : 0;

    for (; (token = next_token_in_line(&scan)).kind != TOKEN_END; name = before, before = token) {
        bool is_value = is_mark(&before, "=:");

        if (is_mark(&token, "{(")) {
            depth++;
            if (is_value && is_word(&name, group))
                wanted_depth = depth;
        } else if (is_mark(&token, "})") && depth > 0) {
            if (depth-- == wanted_depth)
                wanted_depth = -1;
        } else if (token.kind == TOKEN_STRING && is_value && depth == wanted_depth && is_word(&name, key)) {
            for (struct token part = token; part.kind == TOKEN_STRING; part = next_token_in_line(&scan))
                *length = (size_t)(part.start + part.length - token.start);
            return token.start;
        }
    }
    return NULL;
}

/* ---- what is wrong ---- */

bool config_text_find_duplicate(const char *text, struct config_mistake *out)
{
    struct token open[256], before = {0}, token; /* each open brace, followed by the names in it */
    struct scan scan = {text, 1};
    unsigned count = 0;

    for (; count < sizeof open / sizeof open[0] && (token = next_token(&scan)).kind != TOKEN_END;
         before = token) {
        if (is_mark(&token, "{"))
            open[count++] = token;
        while (is_mark(&token, "}") && count > 0 && open[--count].kind == TOKEN_WORD)
            continue;
        if (!is_mark(&token, "=:") || before.kind != TOKEN_WORD)
            continue;
        for (unsigned i = count; i-- > 0 && open[i].kind == TOKEN_WORD;)
            if (open[i].length == before.length && memcmp(open[i].start, before.start, before.length) == 0) {
                set_mistake(out, before.line, "duplicate setting \"%.*s\": line %d sets it too; remove one",
                            (int)before.length, before.start, open[i].line);
                return true;
            }
        open[count++] = before;
    }
    return false;
}

bool config_text_is_padded(const char *value)
{
    const char *word = value + strspn(value, BLANKS), *end = word + strcspn(word, BLANKS);

    return (word > value || *end) && end[strspn(end, BLANKS)] == '\0';
}

/* Where the reading stands: within brackets, and what belongs there next. */
struct reading {
    struct scan scan;
    struct config_mistake *out;
    struct {
        char bracket;
        int line;
        struct token name; /* of the setting that it is the value of */
    } open[DEPTH_MAX];
    unsigned depth;
    struct token name; /* of the setting that is read */
    int long_string;   /* the line of the first string that does not end there: a quote was forgotten; 0: none
                        */
};

static struct token take(struct reading *reading)
{
    struct token token = next_token(&reading->scan);

    if (token.kind == TOKEN_STRING && !reading->long_string &&
        (!token.closed || token.last_line > token.line))
        reading->long_string = token.line;
    return token;
}

static int shown(const struct token *token)
{
    return token->length > SHOWN_MAX ? SHOWN_MAX : (int)token->length;
}

static bool in_list(const struct reading *reading)
{
    return reading->depth && reading->open[reading->depth - 1].bracket != '{';
}

/* What can be wrong anywhere. */
static bool explain_odd(struct reading *reading, const struct token *token)
{
    size_t quote = other_quote(token->start);

    if (token->kind == TOKEN_INVISIBLE) {
        set_mistake(reading->out, token->line,
                    "there is an invisible character here, as in text copied from a web page; remove it, or "
                    "type a space%s%.*s%s",
                    reading->name.length ? " (at \"" : "", shown(&reading->name), reading->name.start,
                    reading->name.length ? "\")" : "");
    } else if (token->kind == TOKEN_OTHER_QUOTES) {
        size_t inner = token->length - quote;
        for (size_t i = quote; i < token->length; i++)
            if (other_quote(token->start + i)) {
                inner = i - quote;
                break;
            }
        set_mistake(reading->out, token->line,
                    "%.*s is in the wrong kind of quotes; use plain double quotes: \"%.*s\"", shown(token),
                    token->start, inner > SHOWN_MAX ? SHOWN_MAX : (int)inner, token->start + quote);
    } else {
        return false;
    }
    return true;
}

/* A word where a value belongs, that is neither a number nor true or false. */
static void explain_word(struct reading *reading, const struct token *word)
{
    static const char *const switches[][2] = {{"yes", "true"}, {"on", "true"},   {"enabled", "true"},
                                              {"no", "false"}, {"off", "false"}, {"disabled", "false"}};
    const struct token *name = &reading->name;
    size_t digits = strspn(word->start, "0123456789.");
    size_t whole = strcspn(word->start, " \t\r\n;,(){}[]\"#"); /* with its colons, as in an address */

    for (unsigned i = 0; i < sizeof switches / sizeof switches[0]; i++)
        if (strlen(switches[i][0]) == word->length &&
            strncasecmp(word->start, switches[i][0], word->length) == 0) {
            set_mistake(reading->out, word->line, "\"%.*s\" is %.*s; write true or false: %.*s = %s;",
                        shown(name), name->start, shown(word), word->start, shown(name), name->start,
                        switches[i][1]);
            return;
        }
    if (digits && digits < word->length &&
        strspn(word->start + digits, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLM"
                                     "NOPQRSTUVWXYZ%") == word->length - digits)
        set_mistake(reading->out, word->line,
                    "\"%.*s\" is %.*s; write a number without a unit: the setting's name gives the unit",
                    shown(name), name->start, shown(word), word->start);
    else
        set_mistake(reading->out, word->line, "%.*s needs double quotes; write \"%.*s\"",
                    whole > SHOWN_MAX ? SHOWN_MAX : (int)whole, word->start,
                    whole > SHOWN_MAX ? SHOWN_MAX : (int)whole, word->start);
}

static bool is_value(const struct token *word)
{
    char text[64], *end;

    if (word->length >= sizeof text)
        return false;
    memcpy(text, word->start, word->length);
    text[word->length] = '\0';
    if (strcasecmp(text, "true") == 0 || strcasecmp(text, "false") == 0)
        return true;
    strtod(text, &end); /* 0x1F, too */
    while (*end == 'L')
        end++;
    return strchr("+-.0123456789", text[0]) && end != text && *end == '\0';
}

/* A value, of which brackets only begin here. false: explained. */
static bool read_value(struct reading *reading, struct token *token)
{
    const struct token *name = &reading->name;

    if (explain_odd(reading, token))
        return false;
    if (token->kind == TOKEN_END || is_mark(token, ";,})]=:") ||
        (!in_list(reading) && token->kind == TOKEN_WORD && token->line > name->last_line)) {
        set_mistake(reading->out, name->line, "\"%.*s\" has no value%s; give it one, or remove it",
                    shown(name), name->start, is_mark(token, "=:") ? " after its first =" : "");
        return false;
    }
    if (token->kind == TOKEN_WORD && !is_value(token)) {
        explain_word(reading, token);
        return false;
    }
    if (is_mark(token, "{([")) {
        if (reading->depth == DEPTH_MAX)
            return false;
        reading->open[reading->depth].bracket = *token->start;
        reading->open[reading->depth].line = token->line;
        reading->open[reading->depth++].name = *name;
        *token = take(reading);
        return true;
    }
    *token = take(reading);
    while (token->kind == TOKEN_STRING) /* strings side by side are one */
        *token = take(reading);
    return true;
}

static bool read_close(struct reading *reading, struct token *token)
{
    static const char pairs[] = "{}()[]";
    char expected = reading->depth ? strchr(pairs, reading->open[reading->depth - 1].bracket)[1] : '\0';

    if (expected != *token->start) {
        if (reading->depth)
            set_mistake(reading->out, token->line,
                        "found %c, but the %c of line %d is still open; close it with %c first",
                        *token->start, reading->open[reading->depth - 1].bracket,
                        reading->open[reading->depth - 1].line, expected);
        else
            set_mistake(reading->out, token->line, "%c closes nothing that is open; remove it",
                        *token->start);
        return false;
    }
    reading->name = reading->open[--reading->depth].name;
    *token = take(reading);
    return true;
}

/* name = */
static bool read_name(struct reading *reading, struct token *token)
{
    bool section = is_mark(token, "[");
    struct token word = *token;

    if (explain_odd(reading, token))
        return false;
    if (section)
        word = take(reading);
    if (section && word.kind == TOKEN_WORD) {
        set_mistake(reading->out, token->line, "there are no sections here; write a group: %.*s = { ... };",
                    shown(&word), word.start);
        return false;
    }
    if (token->kind != TOKEN_WORD) {
        set_mistake(reading->out, token->line,
                    "found %.*s where a setting should begin; write name = value;%s", shown(token),
                    token->start, token->kind == TOKEN_STRING ? " without quotes around the name" : "");
        return false;
    }
    reading->name = *token;
    *token = take(reading);
    if (is_mark(token, "=:")) {
        *token = take(reading);
        return true;
    }
    if (!explain_odd(reading, token))
        set_mistake(reading->out, word.line,
                    "%.*s is not followed by =; write name = value; or make it a comment with #",
                    shown(&word), word.start);
    return false;
}

static bool read_next(struct reading *reading, struct token *token)
{
    if (is_mark(token, "})]"))
        return read_close(reading, token);
    if (!in_list(reading))
        return read_name(reading, token) && read_value(reading, token);
    return read_value(reading, token);
}

/* Behind a value. */
static bool read_separator(struct reading *reading, struct token *token)
{
    if (!in_list(reading)) {
        if (is_mark(token, ";,"))
            *token = take(reading);
        return true;
    }
    if (is_mark(token, ",")) {
        *token = take(reading);
        return true;
    }
    if (is_mark(token, "})]") || token->kind == TOKEN_END || explain_odd(reading, token))
        return !reading->out->text[0];
    set_mistake(reading->out, token->line, "a comma belongs between the elements of a list; write one %s",
                is_mark(token, ";") ? "instead of the semicolon" : "before this one");
    return false;
}

bool config_text_explain(const char *text, struct config_mistake *out)
{
    struct reading reading = {.scan = {text, 1}, .out = out, .name = {.start = ""}};
    struct token token = take(&reading);
    unsigned depth;

    *out = (struct config_mistake){0};
    while (token.kind != TOKEN_END) {
        depth = reading.depth;
        if (!read_next(&reading, &token))
            break;
        if (reading.depth <= depth && !read_separator(&reading, &token))
            break;
    }
    if (reading.long_string)
        set_mistake(out, reading.long_string,
                    "the string that begins on this line has no closing quote; write one");
    else if (!out->text[0] && token.kind == TOKEN_END && reading.depth)
        set_mistake(out, reading.open[reading.depth - 1].line,
                    "the %c of this line is never closed; \"%.*s\" ends "
                    "with %c;",
                    reading.open[reading.depth - 1].bracket, shown(&reading.open[reading.depth - 1].name),
                    reading.open[reading.depth - 1].name.start,
                    strchr("{}()[]", reading.open[reading.depth - 1].bracket)[1]);
    return out->text[0] != '\0';
}
