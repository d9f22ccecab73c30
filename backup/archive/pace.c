#include "backup/archive/pace.h"

#include <stdio.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "backup/archive/next.h"
#include "backup/base/task.h"
#include "common/base/clock.h"
#include "common/base/file.h"

#define STEP_BYTES 1000000u
#define WINDOW_US 1000000u
#define BUSY_SHARE 0.6
#define FULL_SHARE 0.9    /* of the processors, with the copy's own time */
#define CROWDED_SHARE 0.4 /* the programs that read for the copy seldom take more */
#define TRIAL_US 3000000u /* by then those programs have come to rest */
#define ALONE_US 20000000u
#define OWN_SHARE 0.05
#define FREE_US 1000000u          /* of processor time: a small copy is over before anybody would gain */
#define SHARE_PAUSE_MAX_US 200000 /* so it still gets about 5 MB/s */
#define REDO_PAUSE_MAX_US 60000   /* 16 MB/s */
#define SHARE_DEBT_MAX_PAUSES 32  /* a job's time is counted at its end, for a whole part */
#define COMMITS_WAIT_MS 100
#define COMMITS_PAUSE_US 250000u
#define SMALL_BYTES 250000000u /* a server copies that in about a second */
#define SHARE_RATE_MB 8        /* for each processor */

/* On few processors the copy itself keeps the others below BUSY_SHARE, so it also gives way when it crowds them. If they
 * rest soon after, they were the programs that read for it. */
static void judge_load(struct pace *pace, const struct pace_sample *sample)
{
    const struct pace_sample *from = &pace->window;
    double all_us = (double)(sample->all_us - from->all_us),
           busy_us = (double)(sample->busy_us - from->busy_us),
           others_us = busy_us - (double)(sample->own_us - from->own_us);
    bool others_work = others_us > CROWDED_SHARE * all_us, crowded;

    if (sample->now_us < from->now_us + WINDOW_US)
        return;
    if (pace->processors <= 0)
        pace->full_speed_us = sample->now_us;
    else if (!others_work && sample->now_us < pace->full_speed_us + TRIAL_US)
        pace->alone_until_us = sample->now_us + ALONE_US;
    crowded = others_work && busy_us > FULL_SHARE * all_us && sample->now_us >= pace->alone_until_us;
    pace->processors =
        crowded || others_us > BUSY_SHARE * all_us ? all_us / (double)(sample->now_us - from->now_us) : 0;
    pace->window = *sample;
}

uint64_t pace_decide(struct pace *pace, const struct pace_sample *sample)
{
    const struct pace_sample *last = &pace->last;
    int64_t passed_us = (int64_t)(sample->now_us - last->now_us), yield_us;
    int64_t pause_max_us = pace->races_redo ? REDO_PAUSE_MAX_US : SHARE_PAUSE_MAX_US;

    if (!last->now_us) {
        pace->last = pace->window = *sample;
        return 0;
    }
    judge_load(pace, sample);
    /* Time that was not used is not saved up for a burst. */
    if (pace->rate_mb)
        pace->rate_debt_us = MAX(pace->rate_debt_us - passed_us, -(int64_t)WINDOW_US / 10) +
                             (int64_t)((sample->bytes - last->bytes) / pace->rate_mb);
    if (pace->processors > 0 && sample->own_us > FREE_US)
        pace->share_debt_us =
            MIN(MAX(pace->share_debt_us - passed_us +
                        (int64_t)((double)(sample->own_us - last->own_us) / OWN_SHARE / pace->processors),
                    0),
                SHARE_DEBT_MAX_PAUSES * pause_max_us);
    else
        pace->share_debt_us = 0;
    pace->last = *sample;
    yield_us = sample->commits_wait ? COMMITS_PAUSE_US : MIN(pace->share_debt_us, pause_max_us);
    pace->yielded_us += (uint64_t)MAX(yield_us - MAX(pace->rate_debt_us, 0), 0);
    return (uint64_t)MAX(yield_us, pace->rate_debt_us);
}

unsigned pace_decide_rate(struct pace *pace, const struct pace_sample *sample, uint64_t total_bytes)
{
    unsigned yield_mb = 0;

    if (!pace->window.now_us)
        pace->window = *sample;
    judge_load(pace, sample);
    if (sample->commits_wait)
        yield_mb = SECONDS(1) / COMMITS_PAUSE_US;
    else if (total_bytes > SMALL_BYTES)
        yield_mb = (unsigned)(pace->processors + 0.5) * SHARE_RATE_MB;
    return yield_mb && pace->rate_mb ? MIN(yield_mb, pace->rate_mb) : MAX(yield_mb, pace->rate_mb);
}

static uint64_t used_us(int who)
{
    struct rusage usage = {0};

    getrusage(who, &usage);
    return SECONDS(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
           (uint64_t)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
}

static void sample_host(struct pace_sample *sample)
{
    unsigned long long user, nice, system, idle, disk, hard, soft, stolen, tick_us;
    char text[256];

    sample->own_us = used_us(RUSAGE_SELF) + used_us(RUSAGE_CHILDREN);
    if (!file_read_small("/proc/stat", text, sizeof text) ||
        sscanf(text, "cpu %llu %llu %llu %llu %llu %llu %llu %llu", &user, &nice, &system, &idle, &disk,
               &hard, &soft, &stolen) != 8)
        return;
    tick_us = SECONDS(1) / (unsigned long long)sysconf(_SC_CLK_TCK);
    sample->busy_us = (user + nice + system + hard + soft + stolen) * tick_us;
    sample->all_us = sample->busy_us + (idle + disk) * tick_us;
}

static void take_sample(struct pacer *pacer)
{
    if (clock_now_us() >= pacer->asked_us + COMMITS_PAUSE_US) {
        pacer->sample.commits_wait = command_commits_wait_ms(pacer->command) >= COMMITS_WAIT_MS;
        pacer->asked_us = clock_now_us();
    }
    sample_host(&pacer->sample);
    pacer->sample.now_us = clock_now_us();
}

unsigned pacer_rate_mb(struct pacer *pacer, uint64_t total_bytes)
{
    take_sample(pacer);
    return pace_decide_rate(&pacer->pace, &pacer->sample, total_bytes);
}

enum error_code pacer_wait(struct pacer *pacer, size_t bytes, struct error *err)
{
    struct pace_sample *sample = &pacer->sample;
    uint64_t pause_us;

    sample->bytes += bytes;
    if (sample->bytes < pacer->pace.last.bytes + STEP_BYTES)
        return ERR_OK;
    take_sample(pacer);
    pause_us = pace_decide(&pacer->pace, sample);
    return pause_us ? task_pause(pause_us, err) : ERR_OK;
}
