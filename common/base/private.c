#include "common/base/private.h"

#include <stdio.h>
#include <string.h>

#include "common/base/quote.h"

#define COUNT(list) (sizeof(list) / sizeof(list)[0])
#define OPEN "<private>"
#define CLOSE "</private>"
#define HIDDEN "(for admins only)"
#define CAUSE_AND_HIDDEN "(%s; more for admins)" /* adds no more than the marks take */

/* Today's messages must not use the older releases' words. */
static const char *const signs[] = {
    OPEN,
    CLOSE,
    "the applier stopped: ",
    "its applier is stopped: ",
    "transactions cannot be applied: ",
    "the replay stopped: ",
    "the restored server failed: ",
    "which a switchover ends: ",
    "all writes until it ends: ",
    "or allow more time: ",
};

/* Only these very words are shown, so nothing of a row can come with them. */
static const char *const causes[] = {
    "Access denied",
    "Address already in use",
    "Cannot allocate memory",
    "Can't find record",
    "Connection refused",
    "Connection reset by peer",
    "Deadlock found",
    "Disk full",
    "Disk quota exceeded",
    "Duplicate entry",
    "Input/output error",
    "Interactive authentication required",
    "Lock wait timeout exceeded",
    "No space left on device",
    "No such file or directory",
    "Operation not permitted",
    "Out of memory",
    "Permission denied",
    "Read-only file system",
    "Relay log read failure",
    "Too many open files",
    "Unknown column",
    "Unknown database",
    "already exists",
    "command denied",
    "doesn't exist",
    "is full",
    "is masked",
    "not found",
    "out-of-order sequence number",
    "permission denied",
};

/* ---- marking ---- */

static size_t without_mark(const char *text, size_t size, const char *mark)
{
    size_t length = strlen(mark);

    return size >= length && memcmp(text + size - length, mark, length) == 0 ? size - length : size;
}

const char *private_mark(char out[PRIVATE_BYTES], const char *text)
{
    char inner[PRIVATE_BYTES - sizeof OPEN CLOSE + 1];
    size_t used = 0, size;

    for (; *text; text += size ? size : 1) {
        size = quote_printable_size(text);
        if (used + size + 1 >= sizeof inner)
            break;
        memcpy(inner + used, size ? text : strchr("\t\n\r", *text) ? " " : "?", size ? size : 1);
        /* Marks of its own go as soon as they are complete, so that what is around them cannot form another. */
        used = without_mark(inner, without_mark(inner, used + (size ? size : 1), OPEN), CLOSE);
    }
    inner[used] = '\0';
    snprintf(out, PRIVATE_BYTES, "%s%s%s", used ? OPEN : "", inner, used ? CLOSE : "");
    return out;
}

const char *private_mark_log(char out[PRIVATE_BYTES], const char *text)
{
    static const char *const of_settings[] = {"unknown variable '",
                                              "unknown option '",
                                              "Unknown suffix '",
                                              "Unknown parameter '",
                                              "Error while setting value '",
                                              "invalid value for parameter \"",
                                              "unrecognized configuration parameter \"",
                                              "is outside the valid range for parameter \"",
                                              NULL};
    /* The complaint repeats the value. The name may be misspelt. */
    static const char *const of_secrets[] = {"pass",   "pasw",  "pwd",      "auth",
                                             "secret", "token", "conninfo", NULL};

    if (!text_has_any(text, of_settings) || text_has_any(text, of_secrets))
        return private_mark(out, text);
    snprintf(out, PRIVATE_BYTES, "%s", text);
    text_make_printable(out, ' ');
    return out;
}

/* ---- hiding ---- */

static const char *sign_at(const char *at)
{
    for (size_t i = 0; i < COUNT(signs); i++)
        if (*at == signs[i][0] && text_after(at, signs[i]))
            return signs[i];
    return NULL;
}

bool private_begins_here(const char *at)
{
    return sign_at(at) != NULL;
}

bool private_is_in(const void *bytes, size_t size)
{
    for (size_t i = 0; size && i < COUNT(signs); i++)
        if (memmem(bytes, size, signs[i], strlen(signs[i])))
            return true;
    return false;
}

/* The first: a server names the cause before it quotes. NULL: none. */
static const char *cause_in(const char *from, const char *to)
{
    const char *cause = NULL, *first = to;

    for (size_t i = 0; i < COUNT(causes); i++) {
        const char *at = memmem(from, (size_t)(to - from), causes[i], strlen(causes[i]));

        if (at && at < first) {
            first = at;
            cause = causes[i];
        }
    }
    return cause;
}

/* Returns where the text goes on. */
static char *hide_span(char *from, const char *to)
{
    const char *cause = cause_in(from, to);
    size_t room = (size_t)(to - from), length = 0;
    char words[80];

    if (cause)
        length = (size_t)snprintf(words, sizeof words, CAUSE_AND_HIDDEN, cause);
    if (!cause || length > room)
        length = (size_t)snprintf(words, sizeof words, "%s", room >= strlen(HIDDEN) ? HIDDEN : "");
    memcpy(from, words, length);
    memmove(from + length, to, strlen(to) + 1);
    return from + length;
}

/* An older release's text goes to the end of the line, but for the error's number there: " (1062)". */
static const char *before_number(const char *from, const char *end)
{
    for (size_t digits = 4; digits <= 5; digits++)
        if ((size_t)(end - from) >= digits + 3 && end[-1] == ')' && text_after(end - digits - 3, " (") &&
            strspn(end - digits - 1, "0123456789") == digits)
            return end - digits - 3;
    return end;
}

void private_hide(char *text)
{
    for (char *at = text, *line = text; *at;) {
        const char *sign = sign_at(at), *end, *close;

        if (!sign) {
            line = *at++ == '\n' ? at : line;
            continue;
        }
        end = strchrnul(at, '\n');
        close = memmem(at, (size_t)(end - at), CLOSE, strlen(CLOSE));
        if (sign[0] == '<')
            at = hide_span(close == at ? line : at, close ? close + strlen(CLOSE) : end);
        else
            at = hide_span(at + strlen(sign), before_number(at + strlen(sign), end));
    }
}
