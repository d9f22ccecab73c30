/* verify_tally.h - whether a replica's rows in one range are the primary's, while clients write. Pure.
 *
 * Neither server is stopped, so the two are never read at quite the same position, and unequal digests show
 * nothing by themselves. The range is read again, in rounds, and each bucket is judged alone:
 *
 *   equal       in any one round, the two had the same digest
 *   different   they never had, and were apart by the same amount in TALLY_VOTES more voting rounds than not
 *
 * In a voting round the replica is read at a random time after it has applied all that the primary showed. A row
 * that changes back and forth is then seen as A on the primary and B on the replica once in four at most, so
 * writes alone win the vote less than once in 10^10 ranges that have such a row. */
#ifndef MHA_CLIENT_CTL_VERIFY_TALLY_H
#define MHA_CLIENT_CTL_VERIFY_TALLY_H

#include <stdbool.h>

#include "verify.pb-c.h"

#define TALLY_BUCKETS_MAX 1024
#define TALLY_QUICK_ROUNDS 8 /* they come first, without any pause, and do not vote */
#define TALLY_VOTING_ROUNDS 40
#define TALLY_VOTES 24

/* Zeroed at first. */
struct tally {
    unsigned rounds;
    struct tally_bucket {
        bool equal;
        unsigned votes;
        uint64_t apart;
    } shape, buckets[TALLY_BUCKETS_MAX];
};

enum tally_verdict {
    TALLY_OPEN, /* another round is needed */
    TALLY_EQUAL,
    TALLY_OTHER_SHAPE,
    TALLY_OTHER_ROWS,
    TALLY_RESTLESS, /* some rows never stood still */
};

enum tally_verdict tally_add(struct tally *tally, const Mha__VerifyAnswer *primary,
                             const Mha__VerifyAnswer *replica);

#endif
