/* cron.h - schedules in the five fields of a crontab: minute, hour, day of the month, month, weekday. Pure.
 *
 * A field is a list of values, ranges and stars, each with an optional /STEP. Months and weekdays may be
 * three-letter names, and Sunday is 0 or 7. If neither field for the day is a plain star, a day matches when
 * either does. @hourly, @daily, @midnight, @weekly, @monthly, @yearly and @annually are whole schedules.
 *
 * Times are UTC. For another zone, add its offset before a call and subtract it from the result. */
#ifndef MHA_BASE_CRON_H
#define MHA_BASE_CRON_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#include "common/base/error.h"

enum { CRON_MINUTE, CRON_HOUR, CRON_DAY, CRON_MONTH, CRON_WEEKDAY, CRON_FIELDS };

struct cron {
    uint64_t values[CRON_FIELDS]; /* bit N: N matches */
    bool either_day;
    bool star_day, ends_on_sunday; /* for cron_check */
};

/* ERR_INVALID, also for a date that never comes. */
enum error_code cron_parse(const char *text, struct cron *out, struct error *err);
/* For a new schedule. ERR_INVALID also if cron would run it on other days. Releases up to 0.3.0 accepted those, so
 * cron_parse still does. */
enum error_code cron_check(const char *text, struct error *err);
/* The first scheduled time after `time`, and the last one at or before it. -1 for a zeroed schedule. */
time_t cron_next(const struct cron *cron, time_t time);
time_t cron_last(const struct cron *cron, time_t time);

#endif
