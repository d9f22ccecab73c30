#include "dbworker/backlog/large_transactions.h"

#include <math.h>
#include <string.h>

/* Outside these, the burst is another transaction, or its bytes matter more than its rows. */
#define ROW_BYTES_MIN 0.5
#define ROW_BYTES_MAX 4000.0
#define NEAR_BYTES 1000000  /* a burst may begin with small transactions, and MySQL's place is late */
#define REPORTED_US 2000000 /* by then the source has reported that a transaction has ended */
#define SOURCE_SLOWEST 5    /* times slower than assumed */
#define EXPECTED_S 0.5      /* the weight of the expected speed, as an applier's first second is erratic */
#define NEAR_MEASURED 1.6   /* times the measured speed */

void large_note_open(struct large_transactions *large, uint64_t rows, uint64_t now_us)
{
    bool grows = large->open.rows && rows > large->open.rows && now_us > large->first_us;

    large->open = (struct large_size){.number = large->open.number + !grows, .rows = rows};
    if (grows) {
        large->open.source_rows_per_s =
            1e6 * (double)(rows - large->first_rows) / (double)(now_us - large->first_us);
    } else {
        large->first_rows = rows;
        large->first_us = now_us;
    }
    if (rows > large->most.rows)
        large->most = large->open;
}

static bool rows_fit_bytes(const struct large_transaction *one)
{
    double bytes = (double)(one->end - one->begin), rows = (double)one->size.rows;

    return rows && bytes >= rows * ROW_BYTES_MIN && bytes <= rows * ROW_BYTES_MAX;
}

/* Other bursts can arrive while a large transaction is open. Its rows are given to one at a time, the largest, and
 * taken back if it stays open. */
void large_note_burst(struct large_transactions *large, uint64_t begin, uint64_t end, uint64_t now_us)
{
    struct large_transaction burst = {begin, end, now_us, large->most};
    const struct large_transaction *last = large->count ? &large->waiting[large->count - 1] : NULL;

    large->most = large->open;
    if (last && last->begin == begin) {
        if (last->size.rows > burst.size.rows)
            burst.size = last->size;
        large->count--;
    } else if (last && last->size.number == burst.size.number) {
        bool stays_open = last->size.number == large->open.number && now_us > last->arrived_us + REPORTED_US;

        if (!stays_open && end - begin <= last->end - last->begin)
            return;
        large->count--;
    }
    if (rows_fit_bytes(&burst) && large->count < LARGE_TRANSACTIONS)
        large->waiting[large->count++] = burst;
}

/* The source's speed reflects the table, its indexes and the hardware, but also work that a replica is spared, such
 * as searching and waiting for the client. So it counts for two thirds, and within limits. */
static double expected_rows_per_s(const struct large_transaction *one, struct apply_assumed assumed)
{
    double source = one->size.source_rows_per_s ? one->size.source_rows_per_s : assumed.rows;

    source = fmax(source, assumed.rows / SOURCE_SLOWEST);
    return cbrt(source * source * assumed.rows);
}

static void add_work(struct large_measured *measured, const struct large_transaction *one,
                     struct apply_assumed assumed, struct apply_work work)
{
    measured->rows += (double)work.rows;
    measured->took_s += (double)work.us / 1e6;
    measured->expected_s += (double)work.rows / expected_rows_per_s(one, assumed);
}

/* What is expected, corrected by as much as the measured ones have differed from that, but not beyond their speed. */
static double rows_per_s(const struct large_transaction *one, struct apply_assumed assumed,
                         const struct large_measured *measured)
{
    double expected = expected_rows_per_s(one, assumed);
    double corrected = expected * (EXPECTED_S + measured->expected_s) / (EXPECTED_S + measured->took_s);
    double seen = measured->took_s ? measured->rows / measured->took_s : expected;

    return fmax(fmin(corrected, fmax(expected, seen)), fmin(apply_rate_expect(seen, expected), expected));
}

static double transaction_left_s(const struct large_transaction *one, struct apply_assumed assumed,
                                 const struct large_measured *measured, struct apply_work work)
{
    double rows = fmax((double)one->size.rows - (double)work.rows, 0);
    double commit_s = (double)(one->end - one->begin) / assumed.commit;

    /* With most of its rows done, it stands still for its commit rather than at a lock. */
    if (work.rows > one->size.rows * 3 / 4)
        commit_s = fmax(commit_s - (double)work.still_us / 1e6, 0);
    return rows / rows_per_s(one, assumed, measured) + commit_s;
}

/* A place within a burst shows that it was not one transaction. */
static bool transaction_is_passed(const struct large_transaction *one, uint64_t applied)
{
    return applied > one->begin + NEAR_BYTES || applied > one->begin + (one->end - one->begin) / 2;
}

void large_note_applied(struct large_transactions *large, struct apply_assumed assumed, uint64_t applied,
                        struct apply_work work)
{
    struct large_measured *measured = &large->measured;

    if (large->count && transaction_is_passed(large->waiting, applied)) {
        *measured =
            (struct large_measured){measured->rows / 2, measured->took_s / 2, measured->expected_s / 2};
        add_work(measured, large->waiting, assumed, work);
    }
    while (large->count && transaction_is_passed(large->waiting, applied))
        memmove(&large->waiting[0], &large->waiting[1], --large->count * sizeof large->waiting[0]);
    if (!large->count)
        *measured = (struct large_measured){0};
}

uint64_t large_rows_at(const struct large_transactions *large, uint64_t applied)
{
    return large->count && large->waiting[0].begin <= applied + NEAR_BYTES ? large->waiting[0].size.rows : 0;
}

/* Once the measurement outweighs the expectation, the time cannot be more than twice too long. It can still be too
 * short, until the speed has come down to near the measured one. MariaDB begins to apply while it is still receiving,
 * but is slower then. */
bool large_is_unmeasured(const struct large_transactions *large, struct apply_assumed assumed,
                         uint64_t applied, struct apply_work work, uint64_t now_us)
{
    struct large_measured measured = large->measured;
    double worked_us = 0;

    if (!large->count)
        return false;
    if (large_rows_at(large, applied)) {
        add_work(&measured, large->waiting, assumed, work);
        worked_us = fmin((double)work.us, (double)(now_us - large->waiting[0].arrived_us));
    }
    return large->measured.took_s + worked_us / 1e6 < EXPECTED_S ||
           rows_per_s(large->waiting, assumed, &measured) > NEAR_MEASURED * measured.rows / measured.took_s;
}

bool large_is_under_way(const struct large_transactions *large, uint64_t applied, struct apply_work work)
{
    uint64_t rows = large_rows_at(large, applied);

    return rows && work.rows > rows / 10 && !transaction_is_passed(large->waiting, applied);
}

double large_needed_ms(const struct large_transactions *large, const struct apply_rate *rate,
                       struct apply_assumed assumed, uint64_t applied, uint64_t received,
                       struct apply_work work)
{
    struct large_measured measured = large->measured;
    uint64_t place = applied;
    double needed_ms = 0;

    if (large_rows_at(large, applied))
        add_work(&measured, large->waiting, assumed, work);
    else
        work = (struct apply_work){0};
    for (const struct large_transaction *one = large->waiting; one < large->waiting + large->count; one++) {
        if (one->begin > place)
            needed_ms += apply_rate_needed_ms(rate, assumed, place, one->begin);
        needed_ms += 1000 * transaction_left_s(one, assumed, &measured, work);
        place = one->end;
        work = (struct apply_work){0};
    }
    return needed_ms + apply_rate_needed_ms(rate, assumed, place, received);
}
