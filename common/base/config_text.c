#include "common/base/config_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/config_token.h"
#include "common/base/text.h"

#define DEPTH_MAX 16
#define SHOWN_MAX 60 /* of what stands in the file */

__attribute__((format(printf, 3, 4))) static void set_trouble(struct config_trouble *out, int line,
                                                              const char *format, ...)
{
    va_list args;

    out->line = line;
    va_start(args, format);
    vsnprintf(out->text, sizeof out->text, format, args);
    va_end(args);
}

/* ---- the encoding ---- */

bool config_text_check_encoding(const char *text, size_t size, struct config_trouble *out)
{
    const char *zero = memchr(text, '\0', size);
    int line = 1;

    if (size >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0)) {
        set_trouble(
            out, 0,
            "is in UTF-16, as Notepad and PowerShell save files; save it as UTF-8, or convert it: iconv "
            "-f UTF-16 -t UTF-8");
        return true;
    }
    if (zero) {
        for (const char *at = text; at < zero; at++)
            line += *at == '\n';
        set_trouble(out, line, "it contains a zero byte; restore a good copy of the file");
        return true;
    }
    if (strchr(text, '\r') && !strchr(text, '\n')) {
        set_trouble(out, 0, "its lines end in CR alone; save it with Unix or Windows line endings");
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
    struct token_scan scan = {text, 1};
    char *out, *to;

    text += text_mark_size(text);
    scan.at = text;
    out = to = malloc(strlen(text) * 2 + 2); /* at most one more byte for each number, and a line end */
    if (!out)
        return NULL;
    for (;;) {
        struct token token = token_next(&scan);
        struct token_scan ahead = scan;
        struct token after = token.kind == TOKEN_END ? token : token_next(&ahead);
        bool ends_nothing = (token_is_mark(&token, ",") && token_is_mark(&after, ")]")) ||
                            (token_is_mark(&token, ";") && token_is_mark(&before, ";"));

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
static struct token next_token_in_line(struct token_scan *scan)
{
    struct token token = token_next(scan);

    if (token.kind == TOKEN_STRING && (!token.closed || token.last_line > token.line)) {
        token.kind = TOKEN_OTHER_QUOTES;
        *scan = (struct token_scan){token.start + strcspn(token.start, "\n"), token.line};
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
    struct token_scan scan = {text + text_mark_size(text), 1};
    struct token name = {0}, before = {0}, token;
    int depth = 0, wanted_depth = group[0] ? -1 : 0;

    for (; (token = next_token_in_line(&scan)).kind != TOKEN_END; name = before, before = token) {
        bool is_value = token_is_mark(&before, "=:");

        if (token_is_mark(&token, "{(")) {
            depth++;
            if (is_value && is_word(&name, group))
                wanted_depth = depth;
        } else if (token_is_mark(&token, "})") && depth > 0) {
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

bool config_text_find_duplicate(const char *text, struct config_trouble *out)
{
    struct token open[256], before = {0}, token; /* each open brace, followed by the names in it */
    struct token_scan scan = {text, 1};
    unsigned count = 0;

    for (; count < sizeof open / sizeof open[0] && (token = token_next(&scan)).kind != TOKEN_END;
         before = token) {
        if (token_is_mark(&token, "{"))
            open[count++] = token;
        while (token_is_mark(&token, "}") && count > 0 && open[--count].kind == TOKEN_WORD)
            continue;
        if (!token_is_mark(&token, "=:") || before.kind != TOKEN_WORD)
            continue;
        for (unsigned i = count; i-- > 0 && open[i].kind == TOKEN_WORD;)
            if (open[i].length == before.length && memcmp(open[i].start, before.start, before.length) == 0) {
                set_trouble(out, before.line, "duplicate setting \"%.*s\": line %d sets it too; remove one",
                            (int)before.length, before.start, open[i].line);
                return true;
            }
        open[count++] = before;
    }
    return false;
}

bool config_text_is_padded(const char *value)
{
    const char *word = value + strspn(value, TOKEN_BLANKS), *end = word + strcspn(word, TOKEN_BLANKS);

    return (word > value || *end) && end[strspn(end, TOKEN_BLANKS)] == '\0';
}

/* Where the reading stands: within brackets, and what belongs there next. */
struct reading {
    struct token_scan scan;
    struct config_trouble *out;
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

static struct token take_token(struct reading *reading)
{
    struct token token = token_next(&reading->scan);

    if (token.kind == TOKEN_STRING && !reading->long_string &&
        (!token.closed || token.last_line > token.line))
        reading->long_string = token.line;
    return token;
}

static int shown_length(const struct token *token)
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
    size_t quote = token_other_quote(token->start);

    if (token->kind == TOKEN_INVISIBLE) {
        set_trouble(reading->out, token->line,
                    "there is an invisible character here, as in text copied from a web page; remove it, or "
                    "type a space%s%.*s%s",
                    reading->name.length ? " (at \"" : "", shown_length(&reading->name), reading->name.start,
                    reading->name.length ? "\")" : "");
    } else if (token->kind == TOKEN_OTHER_QUOTES) {
        size_t inner = token->length - quote;
        for (size_t i = quote; i < token->length; i++)
            if (token_other_quote(token->start + i)) {
                inner = i - quote;
                break;
            }
        set_trouble(reading->out, token->line,
                    "%.*s is in the wrong kind of quotes; use plain double quotes: \"%.*s\"",
                    shown_length(token), token->start, inner > SHOWN_MAX ? SHOWN_MAX : (int)inner,
                    token->start + quote);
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
            set_trouble(reading->out, word->line, "\"%.*s\" is %.*s; write true or false: %.*s = %s;",
                        shown_length(name), name->start, shown_length(word), word->start, shown_length(name),
                        name->start, switches[i][1]);
            return;
        }
    if (digits && digits < word->length &&
        strspn(word->start + digits, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLM"
                                     "NOPQRSTUVWXYZ%") == word->length - digits)
        set_trouble(reading->out, word->line,
                    "\"%.*s\" is %.*s; write a number without a unit: the setting's name gives the unit",
                    shown_length(name), name->start, shown_length(word), word->start);
    else
        set_trouble(reading->out, word->line, "%.*s needs double quotes; write \"%.*s\"",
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
    if (token->kind == TOKEN_END || token_is_mark(token, ";,})]=:") ||
        (!in_list(reading) && token->kind == TOKEN_WORD && token->line > name->last_line)) {
        set_trouble(reading->out, name->line, "\"%.*s\" has no value%s; give it one, or remove it",
                    shown_length(name), name->start, token_is_mark(token, "=:") ? " after its first =" : "");
        return false;
    }
    if (token->kind == TOKEN_WORD && !is_value(token)) {
        explain_word(reading, token);
        return false;
    }
    if (token_is_mark(token, "{([")) {
        if (reading->depth == DEPTH_MAX)
            return false;
        reading->open[reading->depth].bracket = *token->start;
        reading->open[reading->depth].line = token->line;
        reading->open[reading->depth++].name = *name;
        *token = take_token(reading);
        return true;
    }
    *token = take_token(reading);
    while (token->kind == TOKEN_STRING) /* strings side by side are one */
        *token = take_token(reading);
    return true;
}

static bool read_close(struct reading *reading, struct token *token)
{
    static const char pairs[] = "{}()[]";
    char expected = reading->depth ? strchr(pairs, reading->open[reading->depth - 1].bracket)[1] : '\0';

    if (expected != *token->start) {
        if (reading->depth)
            set_trouble(reading->out, token->line,
                        "found %c, but the %c of line %d is still open; close it with %c first",
                        *token->start, reading->open[reading->depth - 1].bracket,
                        reading->open[reading->depth - 1].line, expected);
        else
            set_trouble(reading->out, token->line, "%c closes nothing that is open; remove it",
                        *token->start);
        return false;
    }
    reading->name = reading->open[--reading->depth].name;
    *token = take_token(reading);
    return true;
}

/* name = */
static bool read_name(struct reading *reading, struct token *token)
{
    bool section = token_is_mark(token, "[");
    struct token word = *token;

    if (explain_odd(reading, token))
        return false;
    if (section)
        word = take_token(reading);
    if (section && word.kind == TOKEN_WORD) {
        set_trouble(reading->out, token->line, "there are no sections here; write a group: %.*s = { ... };",
                    shown_length(&word), word.start);
        return false;
    }
    if (token->kind != TOKEN_WORD) {
        set_trouble(reading->out, token->line,
                    "found %.*s where a setting should begin; write name = value;%s", shown_length(token),
                    token->start, token->kind == TOKEN_STRING ? " without quotes around the name" : "");
        return false;
    }
    reading->name = *token;
    *token = take_token(reading);
    if (token_is_mark(token, "=:")) {
        *token = take_token(reading);
        return true;
    }
    if (!explain_odd(reading, token))
        set_trouble(reading->out, word.line,
                    "%.*s is not followed by =; write name = value; or make it a comment with #",
                    shown_length(&word), word.start);
    return false;
}

static bool read_next_item(struct reading *reading, struct token *token)
{
    if (token_is_mark(token, "})]"))
        return read_close(reading, token);
    if (!in_list(reading))
        return read_name(reading, token) && read_value(reading, token);
    return read_value(reading, token);
}

/* Behind a value. */
static bool read_separator(struct reading *reading, struct token *token)
{
    if (!in_list(reading)) {
        if (token_is_mark(token, ";,"))
            *token = take_token(reading);
        return true;
    }
    if (token_is_mark(token, ",")) {
        *token = take_token(reading);
        return true;
    }
    if (token_is_mark(token, "})]") || token->kind == TOKEN_END || explain_odd(reading, token))
        return !reading->out->text[0];
    set_trouble(reading->out, token->line, "a comma belongs between the elements of a list; write one %s",
                token_is_mark(token, ";") ? "instead of the semicolon" : "before this one");
    return false;
}

bool config_text_explain(const char *text, struct config_trouble *out)
{
    struct reading reading = {.scan = {text, 1}, .out = out, .name = {.start = ""}};
    struct token token = take_token(&reading);
    unsigned depth;

    *out = (struct config_trouble){0};
    while (token.kind != TOKEN_END) {
        depth = reading.depth;
        if (!read_next_item(&reading, &token))
            break;
        if (reading.depth <= depth && !read_separator(&reading, &token))
            break;
    }
    if (reading.long_string)
        set_trouble(out, reading.long_string,
                    "the string that begins on this line has no closing quote; write one");
    else if (!out->text[0] && token.kind == TOKEN_END && reading.depth)
        set_trouble(out, reading.open[reading.depth - 1].line,
                    "the %c of this line is never closed; \"%.*s\" ends "
                    "with %c;",
                    reading.open[reading.depth - 1].bracket,
                    shown_length(&reading.open[reading.depth - 1].name),
                    reading.open[reading.depth - 1].name.start,
                    strchr("{}()[]", reading.open[reading.depth - 1].bracket)[1]);
    return out->text[0] != '\0';
}
