#include "dbworker/backlog/backlog.h"

#include <math.h>

#include "dbworker/backlog/backlog_files.h"

/* MySQL updates its applier's position every 300 ms, so it may be late by about this much. */
#define LATE_US 300000
#define LATE_BYTES 100000
#define BULK_BYTES_PER_US 4
#define ONSET 10               /* times the bytes of the interval before */
#define WORKING_ROWS_PER_S 200 /* a few are changed by others, such as this worker */

static void measure_apply_rate(struct backlog *backlog, uint64_t applied, uint64_t passed_us)
{
    /* It had something to do all the time if it has not reached what was there at the last probe. */
    if (applied < backlog->received)
        backlog->busy_us += passed_us;
    else if (backlog->busy_us)
        backlog->busy_us += passed_us / 2;
    else
        apply_rate_pass_time(&backlog->rate, passed_us);
    if (applied > backlog->applied && backlog->busy_us) {
        apply_rate_measure(&backlog->rate, backlog->applied, applied, backlog->busy_us);
        backlog->busy_us = 0;
    }
}

/* Whether it arrives in bulk. Probes cut a burst into pieces: it begins in the interval in which far more came than
 * before, and lasts while the speed is that of a bulk change. */
static bool follow_arrival(struct backlog *backlog, uint64_t received, uint64_t passed_us)
{
    uint64_t bytes = received - backlog->received;
    bool fast = bytes > BACKLOG_BULK_BYTES || bytes > passed_us * BULK_BYTES_PER_US;

    if (!fast)
        backlog->burst_begins = bytes > ONSET * backlog->arrived ? backlog->received : received;
    backlog->arrived = bytes;
    if (!fast || received - backlog->burst_begins <= BACKLOG_BULK_BYTES)
        return false;
    apply_rate_note_bulk(&backlog->rate, backlog->burst_begins, received);
    return true;
}

/* Near what was measured for docs/figures.md. */
static struct apply_assumed assumed_rates(const struct probe_result *probed)
{
    if (!probed->relay_log_bytes) /* PostgreSQL replays pages, and a commit costs it nothing */
        return (struct apply_assumed){.small = 20e6, .bulk = 20e6, .rows = 80e3, .commit = 250e6};
    if (probed->log_is_compressed)
        return (struct apply_assumed){.small = 0.2e6, .bulk = 4e6, .rows = 50e3, .commit = 50e6};
    return (struct apply_assumed){.small = 1e6, .bulk = 20e6, .rows = 80e3, .commit = 250e6};
}

static void estimate_drain(struct backlog *backlog, struct apply_assumed assumed)
{
    double left_ms = large_needed_ms(&backlog->large, &backlog->rate, assumed, backlog->applied,
                                     backlog->received, backlog->work);
    double first_ms = apply_rate_needed_ms(&backlog->rate, assumed, backlog->applied, backlog->first_ends);
    double worked_ms = (double)backlog->work.us / 1000;
    uint64_t large_rows = large_rows_at(&backlog->large, backlog->applied);
    /* A transaction can take far longer than its size says, as ALTER TABLE does. */
    double overrun_ms = (double)backlog->busy_us / 1000 - first_ms;

    /* Without its rows, it is counted down only to a third, for it may well be slower than assumed. */
    if (!large_rows)
        left_ms -= fmin(worked_ms, fmin(first_ms, left_ms) * 2 / 3);
    else /* the time for any more rows than were reported is an overrun too */
        overrun_ms -= worked_ms * (double)large_rows / fmax((double)large_rows, (double)backlog->work.rows);
    backlog->drain_ms = 1 + (uint64_t)fmax(left_ms, overrun_ms / 2);
    backlog->overrun_ms = (uint64_t)fmax(overrun_ms, 0);
    backlog->unmeasured =
        large_is_unmeasured(&backlog->large, assumed, backlog->applied, backlog->work, backlog->probed_us);
}

/* The applier's place stands still both within a large transaction and at a lock. Only the first shortens the
 * backlog, and by no more than had arrived when the applier began with it. */
static void follow_first_transaction(struct backlog *backlog, const struct probe_result *probed, bool goes_on,
                                     uint64_t received, uint64_t applied, uint64_t passed_us)
{
    if (!goes_on || applied != backlog->applied) {
        backlog->work = (struct apply_work){0};
    } else if (backlog->rows_changed &&
               probed->rows_changed > backlog->rows_changed + passed_us * WORKING_ROWS_PER_S / 1000000) {
        backlog->work.us += backlog->work.rows ? passed_us : passed_us / 2; /* it began in between */
        backlog->work.rows += probed->rows_changed - backlog->rows_changed;
        backlog->work.still_us = 0;
    } else {
        backlog->work.still_us += passed_us;
    }
    if (!goes_on || applied != backlog->applied || backlog->none_whole || backlog->busy_us < LATE_US)
        backlog->first_ends = received;
    backlog->none_whole = probed->drained;
    backlog->rows_changed = probed->rows_changed;
}

void backlog_update(struct backlog *backlog, const struct probe_result *probed, uint64_t now_us)
{
    bool goes_on, in_bulk, drained;
    uint64_t received, applied;

    backlog->drain_ms = backlog->overrun_ms = 0;
    backlog->unmeasured = false;
    if (!probed->received_log || (!probed->applied_log && !probed->drained)) {
        backlog->probed_us = 0;
        return;
    }
    goes_on = backlog_follow_files(backlog, probed);
    received = backlog_bytes_at(backlog, probed->received_log);
    in_bulk = goes_on && follow_arrival(backlog, received, now_us - backlog->probed_us);
    if (!goes_on) {
        apply_rate_restart(&backlog->rate, received);
        backlog->burst_begins = received;
        backlog->large.count = 0;
    }
    large_note_burst(&backlog->large, backlog->burst_begins, received, now_us);
    /* A server does not count a transaction that is still arriving, but it is there in a moment. */
    drained = probed->drained && !(in_bulk && probed->applied_log);
    applied = drained ? received : backlog_find_applier(backlog, probed, goes_on, received);
    applied = applied < received ? applied : received;
    if (goes_on && applied < backlog->applied && backlog->applied - applied < LATE_BYTES)
        applied = backlog->applied;
    /* A late place may still move up to a large transaction, whose time is not that of the small ones before it. */
    if (large_is_under_way(&backlog->large, applied, backlog->work))
        applied = backlog->applied;
    drained = drained || (probed->drained && applied == received);
    /* An applier that is stopped, or waits on purpose, says nothing of its speed. */
    if (goes_on && probed->applying && !probed->applier_delay_s && !backlog_applier_jumps(backlog, probed))
        measure_apply_rate(backlog, applied, now_us - backlog->probed_us);
    else
        backlog->busy_us = 0;
    large_note_applied(&backlog->large, assumed_rates(probed), applied, backlog->work);
    follow_first_transaction(backlog, probed, goes_on, received, applied, now_us - backlog->probed_us);
    apply_rate_forget(&backlog->rate, applied);
    backlog->probed_us = now_us;
    backlog->applied_log = probed->applied_log;
    backlog->relay_log_bytes = probed->relay_log_bytes;
    backlog->received = received;
    backlog->applied = applied;
    if (drained)
        backlog->busy_us = 0;
    else
        estimate_drain(backlog, assumed_rates(probed));
}

void backlog_note_source_rows(struct backlog *backlog, uint64_t rows, uint64_t now_us)
{
    large_note_open(&backlog->large, rows, now_us);
}

void backlog_restart(struct backlog *backlog)
{
    backlog->probed_us = 0;
}
