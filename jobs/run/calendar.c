#include "jobs/run/calendar.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/cron.h"

#define ZONES "/usr/share/zoneinfo/"
#define DAY_S 86400
#define ALL_HOURS ((1u << 24) - 1)

/* libc would take an unknown name for UTC. */
static bool use_zone(const char *zone)
{
    char path[256] = "UTC0", magic[4] = "";
    FILE *file;

    if (strcmp(zone, "UTC") != 0) {
        snprintf(path, sizeof path, ":" ZONES "%s", zone);
        if (strstr(zone, "..") || !(file = fopen(path + 1, "re")))
            return false;
        if (fread(magic, sizeof magic, 1, file) != 1)
            magic[0] = '\0';
        fclose(file);
        if (memcmp(magic, "TZif", sizeof magic) != 0)
            return false;
    }
    setenv("TZ", path, 1);
    tzset();
    return true;
}

static time_t offset_at(time_t time)
{
    struct tm parts = {0};

    localtime_r(&time, &parts);
    return parts.tm_gmtoff;
}

/* The first second with another offset than `before`; `after` has one. */
static time_t change_between(time_t before, time_t after)
{
    time_t offset = offset_at(before);

    while (after - before > 1) {
        time_t middle = before + (after - before) / 2;

        *(offset_at(middle) == offset ? &before : &after) = middle;
    }
    return after;
}

/* When clocks first show `local`, or jump over it. */
static time_t instant_of(time_t local)
{
    time_t before = offset_at(local - DAY_S), after = offset_at(local + DAY_S);

    if (offset_at(local - before) == before)
        return local - before;
    return offset_at(local - after) == after ? local - after : change_between(local - after, local - before);
}

static time_t next_by_the_clock(const struct cron *cron, time_t after)
{
    time_t local = after + offset_at(after);

    do
        local = cron_next(cron, local);
    while (instant_of(local) <= after);
    return instant_of(local);
}

static time_t next_by_real_time(const struct cron *cron, time_t after)
{
    for (time_t from = after;; after = from - 1) {
        time_t offset = offset_at(from), next = cron_next(cron, after + offset) - offset;

        if (offset_at(next) == offset)
            return next;
        from = change_between(from, next);
    }
}

enum error_code calendar_next(const char *text, const char *zone, uint64_t after_ms, uint64_t *next_ms,
                              struct error *err)
{
    time_t after = (time_t)(after_ms / 1000);
    struct cron cron;

    if (cron_parse(text, &cron, err) != ERR_OK)
        return ERR_INVALID;
    if (!use_zone(zone))
        return error_set(
            err, ERR_INVALID,
            "this host has no time zone \"%.100s\"; give a name such as Europe/Berlin, or install tzdata "
            "(for an older name such as US/Eastern, tzdata-legacy where there is one)",
            zone);
    *next_ms = 1000 * (uint64_t)(cron.values[CRON_HOUR] == ALL_HOURS ? next_by_real_time(&cron, after)
                                                                     : next_by_the_clock(&cron, after));
    return ERR_OK;
}
