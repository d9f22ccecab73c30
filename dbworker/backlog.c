#include "dbworker/backlog.h"

#define ALIKE 2.5          /* a factor */
#define BULK_BYTES 1000000 /* between two regular probes */
#define HEAD_BYTES 1000    /* of a transaction: they may arrive before the rest */
#define STILL_US 200000    /* about one regular probe */
/* MySQL updates its applier's position every 300 ms, so it may be late by as much. */
#define LATE_US 300000
#define LATE_BYTES 100000
#define WORKING_ROWS_PER_S 200 /* a few are changed by others, such as this worker */
#define ORIGIN (1ull << 60)    /* bytes are counted from here, so that earlier files have room below */

static double larger(double a, double b)
{
    return a > b ? a : b;
}

static uint64_t file_of(uint64_t place)
{
    return place >> PROBE_LOG_FILE_SHIFT;
}

static uint64_t offset_of(uint64_t place)
{
    return place - (file_of(place) << PROBE_LOG_FILE_SHIFT);
}

static bool is_known(const struct backlog *backlog, uint64_t place)
{
    return file_of(place) >= backlog->first_file && file_of(place) <= backlog->last_file;
}

/* Of a place that is known. */
static uint64_t bytes_at(const struct backlog *backlog, uint64_t place)
{
    uint64_t file = file_of(place), bytes = backlog->begins[file % BACKLOG_FILES] + offset_of(place);
    uint64_t end = file < backlog->last_file ? backlog->begins[(file + 1) % BACKLOG_FILES] : bytes;
    return bytes < end ? bytes : end;
}

/* Overestimates if relay logs older than the applier's remain. */
static uint64_t unread_relay_log(const struct probe_result *probed)
{
    return probed->relay_log_bytes > probed->relay_log_applied
               ? probed->relay_log_bytes - probed->relay_log_applied
               : 0;
}

/* Of a file that is known, whatever is believed about its end. */
static uint64_t applier_at(const struct backlog *backlog, const struct probe_result *probed)
{
    return backlog->begins[file_of(probed->applied_log) % BACKLOG_FILES] + offset_of(probed->applied_log);
}

/* Where the receiver's file begins, if the relay logs before the applier's have been deleted. */
static uint64_t begin_by_unread(const struct backlog *backlog, const struct probe_result *probed)
{
    return applier_at(backlog, probed) + unread_relay_log(probed) - offset_of(probed->received_log);
}

/* No server tells where a file of its source ended, and it is often a large transaction that ends one. So the
 * rest of it is what the relay logs have grown by, less what has arrived of the new file. If that is negative, old
 * ones were deleted meanwhile. */
static uint64_t find_begin(const struct backlog *backlog, const struct probe_result *probed)
{
    uint64_t begin = backlog->received + probed->relay_log_bytes - backlog->relay_log_bytes -
                     offset_of(probed->received_log);

    if (begin < backlog->received && probed->relay_log_bytes && is_known(backlog, probed->applied_log))
        begin = begin_by_unread(backlog, probed);
    return begin > backlog->received ? begin : backlog->received;
}

/* A MySQL that keeps up deletes old relay logs just when such a transaction arrives, which hides that much of it.
 * It has done so by the time that its applier stands still in the part of the file that no probe saw arrive. */
static void correct_begin(struct backlog *backlog, const struct probe_result *probed)
{
    uint64_t *begin = &backlog->begins[backlog->last_file % BACKLOG_FILES], found;

    if (!probed->relay_log_bytes || !is_known(backlog, probed->applied_log) ||
        file_of(probed->applied_log) + 1 != backlog->last_file ||
        probed->applied_log != backlog->applied_log || backlog->busy_us < STILL_US ||
        applier_at(backlog, probed) + HEAD_BYTES < backlog->seen_end)
        return;
    found = begin_by_unread(backlog, probed);
    if (found > *begin + BULK_BYTES) {
        backlog->first_ends = found;
        *begin = found;
    }
}

/* false: it is another log. */
static bool follow_files(struct backlog *backlog, const struct probe_result *probed)
{
    uint64_t place = probed->received_log, file = file_of(place), begin;

    if (!backlog->probed_us || file < backlog->last_file || file - backlog->last_file >= BACKLOG_FILES ||
        (file == backlog->last_file && bytes_at(backlog, place) < backlog->received)) {
        backlog->first_file = backlog->last_file = file;
        backlog->begins[file % BACKLOG_FILES] = ORIGIN;
        return false;
    }
    if (file == backlog->last_file) {
        correct_begin(backlog, probed);
        return true;
    }
    begin = find_begin(backlog, probed);
    backlog->seen_end = backlog->received - backlog->applied < BULK_BYTES ? backlog->received : UINT64_MAX;
    while (backlog->last_file < file)
        backlog->begins[++backlog->last_file % BACKLOG_FILES] = begin;
    if (backlog->last_file - backlog->first_file >= BACKLOG_FILES)
        backlog->first_file = backlog->last_file - BACKLOG_FILES + 1;
    return true;
}

/* In a file from before this worker's time, the applier has all of the relay log before it that it has not passed.
 * That is too much where applied relay logs are kept, so it is only used there. */
static uint64_t find_applier(const struct backlog *backlog, const struct probe_result *probed, bool goes_on,
                             uint64_t received)
{
    uint64_t unread = unread_relay_log(probed);
    uint64_t latest = backlog->begins[backlog->first_file % BACKLOG_FILES];

    if (is_known(backlog, probed->applied_log))
        return bytes_at(backlog, probed->applied_log);
    if (goes_on && file_of(probed->applied_log) == file_of(backlog->applied_log) &&
        probed->applied_log >= backlog->applied_log)
        return backlog->applied + (probed->applied_log - backlog->applied_log);
    return received - unread < latest ? received - unread : latest;
}

static void measure(struct backlog *backlog, uint64_t applied, uint64_t passed_us)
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

/* Between closer probes less will do, at the same speed. */
static bool is_bulk(uint64_t bytes, uint64_t passed_us)
{
    return bytes > BULK_BYTES || (bytes > BULK_BYTES / 10 && bytes > 4 * passed_us);
}

/* Near what was measured for docs/figures.md. */
static struct apply_assumed assume(const struct probe_result *probed)
{
    if (!probed->relay_log_bytes) /* PostgreSQL replays pages, and a commit costs it nothing */
        return (struct apply_assumed){20e6, 20e6};
    return probed->log_is_compressed ? (struct apply_assumed){0.2e6, 4e6} : (struct apply_assumed){1e6, 20e6};
}

/* What is left of the transaction that is being applied, for which its size suggests `first_ms`. No server says,
 * but its rows do, if it has as many for its size as the last long one. Their speed shows whether it has. */
static double first_left_ms(const struct backlog *backlog, double first_ms)
{
    double rows = backlog->rows_per_byte * (double)(backlog->first_ends - backlog->applied);
    double done = rows ? (double)backlog->worked_rows / rows : 0,
           worked_ms = (double)backlog->worked_us / 1000;

    if (done < 1.1 && worked_ms > done * first_ms / ALIKE && worked_ms < done * first_ms * ALIKE)
        return larger(first_ms * (1 - done), 0);
    return larger(first_ms - worked_ms, first_ms / 3); /* it may well be slower than assumed */
}

static uint64_t estimate_ms(const struct backlog *backlog, struct apply_assumed assumed)
{
    double whole_ms = apply_rate_needed_ms(&backlog->rate, assumed, backlog->applied, backlog->received);
    double first_ms = apply_rate_needed_ms(&backlog->rate, assumed, backlog->applied, backlog->first_ends);
    /* A transaction can take far longer than its size says, as ALTER TABLE does. */
    double overrun_ms = (double)backlog->busy_us / 1000 - first_ms;

    return 1 + (uint64_t)larger(whole_ms - first_ms + first_left_ms(backlog, first_ms), overrun_ms / 2);
}

/* The rows before the first probe and after the last one were not counted: one interval's worth in all. */
static void learn_rows(struct backlog *backlog, uint64_t bytes, uint64_t passed_us)
{
    if (bytes > BULK_BYTES && backlog->worked_us > 3 * passed_us)
        backlog->rows_per_byte = (double)backlog->worked_rows *
                                 (1 + (double)passed_us / (double)backlog->worked_us) / (double)bytes;
}

/* The applier's place stands still both within a large transaction and at a lock. Only the first shortens the
 * backlog, and by no more than had arrived when the applier began with it. */
static void follow_first(struct backlog *backlog, const struct probe_result *probed, bool goes_on,
                         uint64_t received, uint64_t applied, uint64_t passed_us)
{
    if (goes_on && applied > backlog->applied)
        learn_rows(backlog, applied - backlog->applied, passed_us);
    if (!goes_on || applied != backlog->applied) {
        backlog->worked_us = backlog->worked_rows = 0;
    } else if (backlog->rows_changed &&
               probed->rows_changed > backlog->rows_changed + passed_us * WORKING_ROWS_PER_S / 1000000) {
        backlog->worked_us += passed_us;
        backlog->worked_rows += probed->rows_changed - backlog->rows_changed;
    }
    if (!goes_on || applied != backlog->applied || backlog->none_whole || backlog->busy_us < LATE_US)
        backlog->first_ends = received;
    backlog->none_whole = probed->drained;
    backlog->rows_changed = probed->rows_changed;
}

void backlog_update(struct backlog *backlog, const struct probe_result *probed, uint64_t now_us)
{
    bool goes_on, in_bulk, drained, jumps;
    uint64_t received, applied;

    backlog->drain_ms = 0;
    if (!probed->received_log || (!probed->applied_log && !probed->drained)) {
        backlog->probed_us = 0;
        return;
    }
    goes_on = follow_files(backlog, probed);
    received = bytes_at(backlog, probed->received_log);
    in_bulk = goes_on && is_bulk(received - backlog->received, now_us - backlog->probed_us);
    if (!goes_on)
        apply_rate_restart(&backlog->rate, received);
    else if (in_bulk)
        apply_rate_note_bulk(&backlog->rate, backlog->received, received);
    /* A server does not count a transaction that is still arriving, but it is there in a moment. */
    drained = probed->drained && !(in_bulk && probed->applied_log);
    applied = drained ? received : find_applier(backlog, probed, goes_on, received);
    applied = applied < received ? applied : received;
    if (goes_on && applied < backlog->applied && backlog->applied - applied < LATE_BYTES)
        applied = backlog->applied;
    drained = drained || (probed->drained && applied == received);
    /* From one way of finding the applier to the other. */
    jumps = !is_known(backlog, backlog->applied_log) &&
            file_of(probed->applied_log) != file_of(backlog->applied_log);
    /* An applier that is stopped, or waits on purpose, says nothing of its speed. */
    if (goes_on && probed->applying && !probed->applier_delay_s && !jumps)
        measure(backlog, applied, now_us - backlog->probed_us);
    else
        backlog->busy_us = 0;
    follow_first(backlog, probed, goes_on, received, applied, now_us - backlog->probed_us);
    apply_rate_forget(&backlog->rate, applied);
    backlog->probed_us = now_us;
    backlog->applied_log = probed->applied_log;
    backlog->relay_log_bytes = probed->relay_log_bytes;
    backlog->received = received;
    backlog->applied = applied;
    if (drained)
        backlog->busy_us = 0;
    else
        backlog->drain_ms = estimate_ms(backlog, assume(probed));
}
