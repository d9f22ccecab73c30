#include "gate/request.h"

#include <string.h>
#include <strings.h>

#include "gate/query.h"

/* RFC 9110, 5.6.2 */
static bool is_token(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (text[i] <= ' ' || text[i] >= 0x7f || strchr("\"(),/:;<=>?@[\\]{}", text[i]))
            return false;
    return size > 0;
}

static bool is_word(const char *text, size_t size, const char *word)
{
    return size == strlen(word) && strncasecmp(text, word, size) == 0;
}

/* In a list as "keep-alive, Upgrade" or "text/html;q=0.9, text/plain"; parameters are not looked at. */
static bool has_word(const char *value, size_t size, const char *word)
{
    const char *end = value + size;

    while (value < end) {
        const char *comma = memchr(value, ',', (size_t)(end - value));
        const char *item_end = comma ? comma : end;
        const char *semicolon = memchr(value, ';', (size_t)(item_end - value));
        const char *last = semicolon ? semicolon : item_end;
        const char *first = value;

        value = comma ? comma + 1 : end;
        while (first < last && (*first == ' ' || *first == '\t'))
            first++;
        while (first < last && (last[-1] == ' ' || last[-1] == '\t'))
            last--;
        if (is_word(first, (size_t)(last - first), word))
            return true;
    }
    return false;
}

static int read_first_line(const char *line, size_t size, struct request *out)
{
    const char *end = line + size;
    const char *target = memchr(line, ' ', size);
    const char *version = target ? memchr(target + 1, ' ', (size_t)(end - target - 1)) : NULL;
    const char *path;
    size_t method = target ? (size_t)(target - line) : 0;

    if (!version || !is_token(line, method) || end - version != 9 || memcmp(version, " HTTP/", 6) != 0)
        return 400;
    if (version[6] != '1' || version[7] != '.' || version[8] < '0' || version[8] > '9')
        return 505;
    out->head = method == 4 && memcmp(line, "HEAD", 4) == 0;
    if (!out->head && !(method == 3 && memcmp(line, "GET", 3) == 0) &&
        !(method == 7 && memcmp(line, "OPTIONS", 7) == 0))
        return 405;
    target++;
    for (const char *at = target; at < version; at++)
        if (*at <= ' ' || *at >= 0x7f)
            return 400;
    memcpy(out->target, target, (size_t)(version - target));
    out->target[version - target] = '\0';
    path = query_skip_host(out->target);
    memmove(out->target, path, strlen(path) + 1);
    if (!out->target[0] || strcmp(out->target, "*") == 0) /* OPTIONS * asks the server as a whole */
        strcpy(out->target, "/");
    out->stays = version[8] != '0'; /* HTTP/1.0 ends with its answer */
    return out->target[0] == '/' ? 0 : 400;
}

static int read_field(const char *line, size_t size, struct request *out)
{
    const char *colon = memchr(line, ':', size);
    const char *value;
    size_t left;

    if (!colon || !is_token(line, (size_t)(colon - line)) || memchr(line, '\0', size))
        return 400;
    value = colon + 1;
    left = size - (size_t)(value - line);
    if (is_word(line, (size_t)(colon - line), "connection") && has_word(value, left, "close"))
        out->stays = false;
    else if (is_word(line, (size_t)(colon - line), "transfer-encoding") ||
             (is_word(line, (size_t)(colon - line), "content-length") && !has_word(value, left, "0")))
        out->stays = false; /* its body is not read */
    else if (is_word(line, (size_t)(colon - line), "accept") && has_word(value, left, "text/html"))
        out->wants_page = true;
    return 0;
}

/* `size`: without the end of line. */
static size_t take_line(const char *data, size_t left, size_t *size)
{
    const char *end = memchr(data, '\n', left);

    if (!end)
        return 0;
    *size = (size_t)(end - data);
    if (*size && end[-1] == '\r')
        --*size;
    return (size_t)(end - data) + 1;
}

size_t request_read(const char *data, size_t size, struct request *out)
{
    size_t most = size < REQUEST_HEAD_BYTES_MAX ? size : REQUEST_HEAD_BYTES_MAX;
    size_t at = 0, line, taken;
    bool first = true;

    out->refused = 0;
    out->head = out->stays = out->wants_page = false;
    out->target[0] = '\0';
    while ((taken = take_line(data + at, most - at, &line)) != 0) {
        const char *text = data + at;

        at += taken;
        if (line == 0 && !first)
            break;
        if (line == 0)
            continue; /* an empty line before a request is allowed */
        if (!out->refused)
            out->refused = first ? read_first_line(text, line, out) : read_field(text, line, out);
        first = false;
    }
    if (taken == 0 && most < REQUEST_HEAD_BYTES_MAX)
        return 0;
    if (taken == 0)
        out->refused = 431;
    if (out->refused)
        out->stays = false;
    return taken == 0 ? size : at;
}
