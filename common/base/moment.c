#include "common/base/moment.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/text.h"

struct moment_text moment_format(uint64_t wall_us)
{
    struct moment_text out = {""};
    time_t seconds = (time_t)(wall_us / SECOND_US);
    struct tm parts;

    strftime(out.text, sizeof out.text, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &parts));
    if (wall_us % SECOND_US)
        text_append(out.text, sizeof out.text, ".%06u", (unsigned)(wall_us % SECOND_US));
    text_append(out.text, sizeof out.text, "Z");
    return out;
}

/* Returns what follows the date and the time of day; NULL: there are none. */
static const char *read_clock(const char *text, struct tm *parts, unsigned *fraction_us)
{
    static const char *const forms[] = {" %Y-%m-%dT%H:%M:%S", " %Y-%m-%d %H:%M:%S", " %Y%m%dT%H%M%S",
                                        " %Y-%m-%dT%H:%M", " %Y-%m-%d %H:%M"};

    for (unsigned i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        const char *rest;

        *parts = (struct tm){0};
        if (!(rest = strptime(text, forms[i], parts)))
            continue;
        if (strchr(forms[i], 'S') && (*rest == '.' || *rest == ','))
            for (unsigned unit = SECOND_US / 10; isdigit((unsigned char)*++rest); unit /= 10)
                *fraction_us += unit * (unsigned)(*rest - '0');
        return rest + strspn(rest, " ");
    }
    return NULL;
}

/* A fixed example would be copied, and the restore would end hours away from the target. */
static enum error_code ask_for_zone(const char *text, struct tm parts, struct error *err)
{
    char offset[8] = "";

    parts.tm_isdst = -1;
    mktime(&parts);
    strftime(offset, sizeof offset, "%z", &parts);
    return error_set(
        err, ERR_INVALID,
        "\"%s\" needs a time zone; end it with Z for UTC, or with an offset (this host's is %.3s:%s)", text,
        offset, offset + 3);
}

enum error_code moment_parse(const char *text, uint64_t *wall_us, struct error *err)
{
    struct tm parts, zone = {0};
    unsigned fraction_us = 0;
    const char *rest = read_clock(text, &parts, &fraction_us);
    int day = parts.tm_mday;
    time_t seconds = timegm(&parts);

    if (!rest || parts.tm_mday != day || parts.tm_year <= 70)
        return error_set(err, ERR_INVALID, "\"%s\" is not a time; write it like 2026-12-26T14:15:00+01:00",
                         text);
    rest = strncasecmp(rest, "UTC", 3) == 0 || strncasecmp(rest, "GMT", 3) == 0 ? rest + 3
                                                                                : strptime(rest, "%z", &zone);
    if (!rest || rest[strspn(rest, " \r\n")])
        return ask_for_zone(text, parts, err);
    *wall_us = (uint64_t)(seconds - zone.tm_gmtoff) * SECOND_US + fraction_us;
    return ERR_OK;
}

bool moment_parse_span(const char *text, uint64_t *us)
{
    static const struct {
        const char *name;
        unsigned seconds;
    } units[] = {{"seconds", 1}, {"minutes", 60}, {"hours", 3600}, {"days", 86400}, {"weeks", 604800}};
    char *unit;
    uint64_t count = strtoull(text, &unit, 10);

    unit += strspn(unit, " ");
    if (!isdigit((unsigned char)text[0]) || count > 10000000 || !unit[0])
        return false;
    for (unsigned i = 0; i < sizeof units / sizeof units[0]; i++)
        if (strncmp(units[i].name, unit, strlen(unit)) == 0) {
            *us = count * units[i].seconds * SECOND_US;
            return true;
        }
    return false;
}
