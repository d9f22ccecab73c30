#include "common/base/cron.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r\n"
#define DAY_S 86400
#define LONGEST_GAP_S (8 * 366 * DAY_S) /* from one 29 February to the next, around 2100 */

static const struct range {
    const char *name;
    unsigned first, last;
    const char *words; /* three letters each, from `first` */
} ranges[CRON_FIELDS] = {
    {"minute", 0, 59, ""},
    {"hour", 0, 23, ""},
    {"day of the month", 1, 31, ""},
    {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    {"weekday", 0, 7, "sunmontuewedthufrisat"},
};

static bool skip_char(const char **at, char sign)
{
    bool found = **at == sign;

    *at += found;
    return found;
}

static bool read_value(const char **at, const struct range *range, unsigned *value)
{
    for (unsigned i = 0; range->words[3 * i]; i++)
        if (strncasecmp(*at, range->words + 3 * i, 3) == 0) {
            *at += 3;
            *value = range->first + i;
            return true;
        }
    if (!isdigit((unsigned char)**at))
        return false;
    for (*value = 0; isdigit((unsigned char)**at) && *value <= range->last; ++*at)
        *value = *value * 10 + (unsigned)(**at - '0');
    return *value >= range->first && *value <= range->last;
}

static bool read_item(const char **at, const struct range *range, struct cron *cron)
{
    /* A longer step would not mean what it seems to, since each hour, day or year starts again. */
    const struct range steps = {"step", 1, range->last - range->first + 1, ""};
    bool weekdays = range == &ranges[CRON_WEEKDAY];
    unsigned from = range->first, to = weekdays ? 6 : range->last, step = 1;

    if (!skip_char(at, '*') && !skip_char(at, '?')) {
        if (!read_value(at, range, &from))
            return false;
        if (**at != '/')
            to = from;
        if (skip_char(at, '-') && !read_value(at, range, &to))
            return false;
    }
    if (weekdays && from && !to) { /* fri-sun */
        cron->ends_on_sunday = true;
        to = 7;
    }
    if (skip_char(at, '/') && !read_value(at, &steps, &step))
        return false;
    for (unsigned value = from; value <= to; value += step)
        cron->values[range - ranges] |= UINT64_C(1) << (weekdays ? value % 7 : value);
    return from <= to;
}

static bool read_field(const char *at, const char *end, const struct range *range, struct cron *cron)
{
    while (read_item(&at, range, cron))
        if (!skip_char(&at, ','))
            return at == end;
    return false;
}

static const char *expand_alias(const char *text)
{
    static const char *const names[][2] = {{"@hourly", "0 * * * *"},   {"@daily", "0 0 * * *"},
                                           {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
                                           {"@monthly", "0 0 1 * *"},  {"@yearly", "0 0 1 1 *"},
                                           {"@annually", "0 0 1 1 *"}};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        size_t length = strlen(names[i][0]);

        if (strncasecmp(text, names[i][0], length) == 0 && !text[length + strspn(text + length, BLANKS)])
            return names[i][1];
    }
    return text;
}

enum error_code cron_parse(const char *text, struct cron *out, struct error *err)
{
    const char *at = expand_alias(text + strspn(text, BLANKS)), *fields[CRON_FIELDS];

    *out = (struct cron){.either_day = true};
    for (unsigned i = 0; i < CRON_FIELDS; i++) {
        fields[i] = at;
        at += strcspn(at, BLANKS);
        at += strspn(at, BLANKS);
    }
    if (*at || !*fields[CRON_WEEKDAY])
        return error_set(
            err, ERR_INVALID,
            "\"%s\" is not a schedule; give the minute, hour, day, month and weekday, as in \"0 2 * * *\"",
            text);
    for (unsigned i = 0; i < CRON_FIELDS; i++) {
        int length = (int)strcspn(fields[i], BLANKS);

        if (!read_field(fields[i], fields[i] + length, &ranges[i], out))
            return error_set(err, ERR_INVALID, "\"%.*s\" is not valid for the %s, which runs from %u to %u",
                             length, fields[i], ranges[i].name, ranges[i].first, ranges[i].last);
        if ((i == CRON_DAY || i == CRON_WEEKDAY) && strchr("*?", fields[i][0]) &&
            (length == 1 || (length == 3 && strncmp(fields[i] + 1, "/1", 2) == 0)))
            out->either_day = false;
        if ((i == CRON_DAY || i == CRON_WEEKDAY) && fields[i][0] == '*')
            out->star_day = true;
    }
    return cron_next(out, 0) < 0
               ? error_set(err, ERR_INVALID, "\"%s\" names a date that does not exist", text)
               : ERR_OK;
}

enum error_code cron_check(const char *text, struct error *err)
{
    struct cron cron;

    TRY(cron_parse(text, &cron, err));
    if (cron.either_day && cron.star_day)
        return error_set(
            err, ERR_INVALID,
            "\"%s\" is ambiguous: cron runs it when both the day and the weekday match, and mha4rdb "
            "when either does; put a plain * in one of them, or write 1-31 or 0-6 for the * if you mean "
            "either",
            text);
    if (cron.ends_on_sunday)
        return error_set(
            err, ERR_INVALID,
            "\"%s\" is ambiguous: for Debian's cron a range that ends in sun or 0 is empty; end it in 7, "
            "as in 5-7",
            text);
    return ERR_OK;
}

static bool has_value(const struct cron *cron, unsigned field, int value)
{
    return cron->values[field] >> value & 1;
}

/* The length in seconds of the day, hour or minute around `time` that does not match; 0: it matches. */
static time_t mismatch_length(const struct cron *cron, time_t time)
{
    struct tm parts;
    bool day, weekday;

    gmtime_r(&time, &parts);
    day = has_value(cron, CRON_DAY, parts.tm_mday);
    weekday = has_value(cron, CRON_WEEKDAY, parts.tm_wday);
    if (!has_value(cron, CRON_MONTH, parts.tm_mon + 1) ||
        !(cron->either_day ? day || weekday : day && weekday))
        return DAY_S;
    if (!has_value(cron, CRON_HOUR, parts.tm_hour))
        return 3600;
    return has_value(cron, CRON_MINUTE, parts.tm_min) ? 0 : 60;
}

static time_t round_down(time_t time, time_t unit)
{
    return time - (time % unit + unit) % unit;
}

static time_t search_for_match(const struct cron *cron, time_t from, bool forwards)
{
    for (time_t at = from, unit; llabs(at - from) <= LONGEST_GAP_S;
         at = round_down(at, unit) + (forwards ? unit : -60))
        if (!(unit = mismatch_length(cron, at)))
            return at;
    return -1;
}

time_t cron_next(const struct cron *cron, time_t time)
{
    return search_for_match(cron, round_down(time, 60) + 60, true);
}

time_t cron_last(const struct cron *cron, time_t time)
{
    return search_for_match(cron, round_down(time, 60), false);
}
