#include "gate/query.h"

#include <string.h>
#include <strings.h>

#include "common/base/text.h"

/* In place. A "+" means a space after the "?" alone. */
static const char *percent_decode(char *text, bool plus_is_space)
{
    char *to = text;

    for (const char *from = text; *from; from++, to++) {
        unsigned char c = (unsigned char)*from;
        if (c == '+' && plus_is_space) {
            c = ' ';
        } else if (c == '%') {
            int high = text_hex_digit(from[1]), low = high < 0 ? -1 : text_hex_digit(from[2]);
            if (low < 0)
                return "a % must be followed by two hexadecimal digits";
            c = (unsigned char)(high << 4 | low);
            from += 2;
        }
        if (c < 0x20 || c == 0x7f)
            return "control characters are not allowed";
        *to = (char)c;
    }
    *to = '\0';
    return NULL;
}

static const char *read_parameters(char *text, struct query *out)
{
    char *rest = text, *item;

    while ((item = strsep(&rest, "&"))) {
        char *value = strchr(item, '=');
        const char *wrong;
        if (!item[0])
            continue;
        if (out->count == QUERY_PARAMETERS_MAX)
            return "there are too many parameters";
        if (value)
            *value++ = '\0';
        else
            value = item + strlen(item);
        if ((wrong = percent_decode(item, true)) || (wrong = percent_decode(value, true)))
            return wrong;
        out->parameters[out->count].name = item;
        out->parameters[out->count++].value = value;
    }
    return NULL;
}

const char *query_skip_host(const char *target)
{
    const char *host;

    if (strncasecmp(target, "http://", 7) != 0 && strncasecmp(target, "https://", 8) != 0)
        return target;
    host = strstr(target, "//") + 2;
    target = strchr(host, '/');
    return target ? target : "/";
}

const char *query_parse(const char *target, struct query *out)
{
    char *parameters;
    const char *wrong;
    size_t length;

    out->count = 0;
    out->path = "";
    target = query_skip_host(target);
    length = strlen(target);
    if (length > GATE_TARGET_BYTES_MAX)
        return "the URL is too long";
    if (target[0] != '/')
        return "the path must begin with /";
    memcpy(out->text, target, length + 1);
    parameters = strchr(out->text, '?');
    if (parameters)
        *parameters++ = '\0';
    if ((wrong = percent_decode(out->text, false)) ||
        (parameters && (wrong = read_parameters(parameters, out))))
        return wrong;
    for (length = strlen(out->text); length > 1 && out->text[length - 1] == '/'; length--)
        out->text[length - 1] = '\0';
    out->path = out->text;
    return NULL;
}
