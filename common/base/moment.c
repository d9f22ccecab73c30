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

/* false: `text` is not a zone alone. */
static bool read_zone(const char *text, long *offset_s)
{
    struct tm zone = {0};
    const char *rest = strncasecmp(text, "UTC", 3) == 0 || strncasecmp(text, "GMT", 3) == 0
                           ? text + 3
                           : strptime(text, "%z", &zone);

    *offset_s = zone.tm_gmtoff;
    return rest && !rest[strspn(rest, " \r\n")];
}

enum error_code moment_parse(const char *text, uint64_t *wall_us, struct error *err)
{
    struct tm parts;
    long offset_s;
    unsigned fraction_us = 0;
    const char *rest = read_clock(text, &parts, &fraction_us);
    int day = parts.tm_mday;
    time_t seconds = timegm(&parts);

    if (!rest || parts.tm_mday != day || parts.tm_year <= 70)
        return error_set(err, ERR_INVALID, "\"%s\" is not a time; write it like 2026-12-26T14:15:00+01:00",
                         text);
    if (!read_zone(rest, &offset_s))
        return ask_for_zone(text, parts, err);
    *wall_us = (uint64_t)(seconds - offset_s) * SECOND_US + fraction_us;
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

/* How often the local clock shows `shown`, which is counted as if it were UTC; *at is the last time, or
 * about when it would be. */
static unsigned find_local(time_t shown, time_t *at)
{
    time_t around[] = {shown - 86400, shown + 86400};
    unsigned count = 0;

    for (unsigned i = 0; i < 2; i++) {
        struct tm parts;
        time_t guess = shown - localtime_r(&around[i], &parts)->tm_gmtoff;
        bool shows = guess + localtime_r(&guess, &parts)->tm_gmtoff == shown;

        if (shows && (count == 0 || guess != *at))
            count++;
        if (shows || count == 0)
            *at = guess;
    }
    return count;
}

static const char *read_time_of_day(const char *text, struct tm *parts)
{
    const char *rest = strptime(text, " %H:%M:%S", parts);

    if (!rest)
        rest = strptime(text, " %H:%M", parts);
    return rest ? rest + strspn(rest, " ") : NULL;
}

enum error_code moment_parse_future(const char *text, uint64_t now_us, uint64_t *wall_us, struct error *err)
{
    struct tm parts, today;
    unsigned fraction_us = 0, count = 1;
    const char *zone = read_clock(text, &parts, &fraction_us);
    time_t now = (time_t)(now_us / SECOND_US), shown, at = 0;
    bool dated = zone != NULL;
    uint64_t span_us = 0;
    long offset_s;
    int day;

    if (strcmp(text, "now") == 0 || (text[0] == '+' && moment_parse_span(text + 1, &span_us))) {
        *wall_us = now_us + span_us;
        return ERR_OK;
    }
    tzset();
    offset_s = localtime_r(&now, &today)->tm_gmtoff;
    if (!dated) {
        parts = (struct tm){.tm_year = 70, .tm_mday = 1};
        zone = read_time_of_day(text, &parts);
    }
    day = parts.tm_mday;
    shown = timegm(&parts);
    if (!zone || parts.tm_mday != day || (zone[0] && !read_zone(zone, &offset_s)))
        return error_set(err, ERR_INVALID,
                         "\"%s\" is not a time; write it like 02:00, +10m, \"2027-01-03 02:00\" or "
                         "2027-01-03T02:00+01:00",
                         text);
    if (!dated)
        shown += (now + offset_s) / 86400 * 86400;
    do {
        at = shown - offset_s;
        if (!zone[0])
            count = find_local(shown, &at);
        shown += 86400;
    } while (!dated && at <= now);
    if (at < now)
        return error_set(err, ERR_INVALID, "\"%s\" is in the past; it is now %s", text,
                         moment_format((uint64_t)now * SECOND_US).text);
    if (count != 1)
        return error_set(err, ERR_INVALID,
                         "\"%s\" %s here, because the clocks change that day; end it with Z for UTC, or with "
                         "an offset",
                         text, count ? "comes twice" : "does not exist");
    *wall_us = (uint64_t)at * SECOND_US + fraction_us;
    return ERR_OK;
}
