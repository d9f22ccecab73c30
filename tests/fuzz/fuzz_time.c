/* Cron lines, time zones, times as people type them, and a restore's targets. fuzz: runs=8000 max_len=120
 *
 * The input's first line is the text, and its second the zone. */
#include <string.h>

#include "backup/restore/target.h"
#include "common/base/cron.h"
#include "common/base/moment.h"
#include "jobs/run/calendar.h"
#include "tests/fuzz/fuzz.h"

#define NOW_S 1774745400 /* ten minutes before Europe's clocks change */

static void check_schedule(const char *text, const char *zone)
{
    struct cron cron;
    struct error err;
    uint64_t next_ms;
    time_t next;

    cron_check(text, &err);
    if (cron_parse(text, &cron, &err) != ERR_OK)
        return;
    next = cron_next(&cron, NOW_S);
    FUZZ_CHECK(next > NOW_S && cron_last(&cron, next) == next && cron_last(&cron, next - 1) <= NOW_S,
               "the next time is the first one");
    if (calendar_next(text, zone, NOW_S * UINT64_C(1000), &next_ms, &err) == ERR_OK)
        FUZZ_CHECK(next_ms > NOW_S * UINT64_C(1000), "a schedule moves on in every zone");
}

static void check_time(const char *text)
{
    struct error err;
    uint64_t us, again;

    if (moment_parse(text, &us, &err) == ERR_OK)
        FUZZ_CHECK(moment_parse(moment_format(us).text, &again, &err) == ERR_OK && again == us,
                   "a time is printed as it is read");
    if (moment_parse_future(text, NOW_S * SECOND_US, &us, &err) == ERR_OK)
        FUZZ_CHECK(us >= NOW_S * SECOND_US || us == 0, "the future is not past");
    moment_parse_span(text, &us);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct log_kind *const logs[] = {&log_mariadb, &log_mysql, &log_galera};
    char *text = fuzz_string(data, size), *zone = text;
    struct target target;
    struct error err;

    strsep(&zone, "\n");
    setenv("TZ", "UTC0", 1);
    tzset();
    check_schedule(text, zone ?: "UTC");
    check_time(text);
    for (unsigned i = 0; i < sizeof logs / sizeof logs[0]; i++)
        target_parse(logs[i], text, &target, &err);
    free(text);
    return 0;
}
