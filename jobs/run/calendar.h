/* calendar.h - the instants of a cron schedule in a time zone. It sets TZ, so the process must have one thread.
 *
 * A local time that does not exist is at the end of the gap, and one that comes twice counts the first time.
 * A schedule for every hour of the day follows real time instead, as it does under cron. */
#ifndef MHA_JOBS_RUN_CALENDAR_H
#define MHA_JOBS_RUN_CALENDAR_H

#include <stdint.h>

#include "common/base/error.h"

/* The first one after `after_ms`. ERR_INVALID: the schedule is wrong, or this host does not have the zone. */
enum error_code calendar_next(const char *cron, const char *zone, uint64_t after_ms, uint64_t *next_ms,
                              struct error *err);

#endif
