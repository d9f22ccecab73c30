/* large_transactions.h - the transactions of very many rows in a replica's backlog, and the time left for them. Pure.
 *
 * Their bytes say little about that time: a row takes from one byte of a compressed log up to thousands. Nor does
 * a replica report how far it has got with one. But the source reports the rows of its largest open transaction, and
 * the burst that arrives next is taken to be that one. The rows that the replica changes then show its progress
 * and its speed. Stretches are counted as in backlog.h, from `begin` up to `end`. */
#ifndef MHA_DBWORKER_LARGE_TRANSACTIONS_H
#define MHA_DBWORKER_LARGE_TRANSACTIONS_H

#include "dbworker/backlog/apply_rate.h"

#define LARGE_TRANSACTIONS 64

/* What the applier has done since its place last moved. */
struct apply_work {
    uint64_t rows;
    uint64_t us;       /* in which rows were changed */
    uint64_t still_us; /* since they last were */
};

struct large_size {
    uint64_t number; /* tells one of the source's transactions from the next */
    uint64_t rows;
    double source_rows_per_s; /* 0: not seen */
};

/* Zeroed at first. */
struct large_transactions {
    struct large_size open;        /* as the source last reported */
    struct large_size most;        /* that it has reported since the last probe */
    uint64_t first_rows, first_us; /* of its first report of that transaction */
    struct large_measured {
        double rows, took_s, expected_s;
    } measured; /* of those that were applied since none was waiting, the older ones faded */
    unsigned count;
    struct large_transaction {
        uint64_t begin, end, arrived_us;
        struct large_size size;
    } waiting[LARGE_TRANSACTIONS]; /* in order; any more are estimated by their bytes */
};

/* The rows of the source's largest open transaction have changed; 0: none is large. */
void large_note_open(struct large_transactions *large, uint64_t rows, uint64_t now_us);
/* At each probe, with the burst that is arriving. That may be empty, or an earlier one that has grown. */
void large_note_burst(struct large_transactions *large, uint64_t begin, uint64_t end, uint64_t now_us);
/* After that, with the applier's place, and the work that it has done at its last place. */
void large_note_applied(struct large_transactions *large, struct apply_assumed assumed, uint64_t applied,
                        struct apply_work work);
/* The rows of the one that the applier is at; 0: it is at none. */
uint64_t large_rows_at(const struct large_transactions *large, uint64_t applied);
/* Whether one is waiting whose time rests mainly on the source's speed, which can be far from the replica's. */
bool large_is_unmeasured(const struct large_transactions *large, struct apply_assumed assumed,
                         uint64_t applied, struct apply_work work, uint64_t now_us);
/* Whether that work was on a large one which `applied` has not passed. */
bool large_is_under_way(const struct large_transactions *large, uint64_t applied, struct apply_work work);
/* For all that is waiting between those two places, whether it is large or not. */
double large_needed_ms(const struct large_transactions *large, const struct apply_rate *rate,
                       struct apply_assumed assumed, uint64_t applied, uint64_t received,
                       struct apply_work work);

#endif
