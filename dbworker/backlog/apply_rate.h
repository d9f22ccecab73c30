/* apply_rate.h - how long a replica takes for a stretch of its source's log. Pure.
 *
 * Per byte, a change to a whole table is applied about twenty times as fast as small transactions, which each need
 * a commit. So there are two rates, and the bulk rate is for whatever arrived in bulk.
 * Stretches are counted as in backlog.h, from `begin` up to `end`. */
#ifndef MHA_DBWORKER_APPLY_RATE_H
#define MHA_DBWORKER_APPLY_RATE_H

#include <stdbool.h>
#include <stdint.h>

#define APPLY_BULKS 32

/* Zeroed at first. */
struct apply_rate {
    struct apply_measured {
        double bytes, took_s; /* the older measurements faded */
    } small, bulk;
    unsigned bulk_count;
    struct apply_bulk {
        uint64_t begin, end;
    } bulks[APPLY_BULKS]; /* that are not applied yet, in order; when they are too many, the last one grows */
};

/* For a kind of which there is no recent measurement. */
struct apply_assumed {
    double small, bulk; /* bytes a second */
    double rows;        /* a second, of a large transaction */
    double commit;      /* bytes a second, at which the replica then writes it to its own log */
};

/* Starts over. How the backlog up to `end` arrived is unknown, so it counts as bulk. */
void apply_rate_restart(struct apply_rate *rate, uint64_t end);
void apply_rate_note_bulk(struct apply_rate *rate, uint64_t begin, uint64_t end);
/* The applier was busy with that stretch for so long. */
void apply_rate_measure(struct apply_rate *rate, uint64_t begin, uint64_t end, uint64_t took_us);
/* The applier was idle for so long. */
void apply_rate_pass_time(struct apply_rate *rate, uint64_t for_us);
/* Nothing before `place` is asked about any more. */
void apply_rate_forget(struct apply_rate *rate, uint64_t place);
/* The speed to expect for bulk work after a failover, given the speed measured before it. */
double apply_rate_expect(double measured, double assumed);
double apply_rate_needed_ms(const struct apply_rate *rate, struct apply_assumed assumed, uint64_t begin,
                            uint64_t end);

#endif
