#include "client/ctl/verify_tally.h"

/* Boyer and Moore's majority vote. */
static void count_bucket(struct tally_bucket *bucket, uint64_t apart, bool voting)
{
    bucket->equal = bucket->equal || apart == 0;
    if (!voting)
        return;
    if (bucket->votes == 0)
        bucket->apart = apart;
    bucket->votes = bucket->apart == apart ? bucket->votes + 1 : bucket->votes - 1;
}

static uint64_t bucket_of(const Mha__VerifyAnswer *answer, size_t index)
{
    return index < answer->n_buckets ? answer->buckets[index] : 0;
}

enum tally_verdict tally_add(struct tally *tally, const Mha__VerifyAnswer *primary,
                             const Mha__VerifyAnswer *replica)
{
    bool voting = ++tally->rounds > TALLY_QUICK_ROUNDS, all_equal = true;
    unsigned rounds_left = TALLY_QUICK_ROUNDS + TALLY_VOTING_ROUNDS - tally->rounds, votes = 0;

    for (size_t i = 0; i <= TALLY_BUCKETS_MAX; i++) {
        struct tally_bucket *bucket = i ? &tally->buckets[i - 1] : &tally->shape;

        count_bucket(bucket,
                     i ? bucket_of(primary, i - 1) - bucket_of(replica, i - 1)
                       : primary->shape - replica->shape,
                     voting);
        if (bucket->equal)
            continue;
        if (bucket->votes >= TALLY_VOTES)
            return i ? TALLY_OTHER_ROWS : TALLY_OTHER_SHAPE;
        all_equal = false;
        votes = bucket->votes > votes ? bucket->votes : votes;
    }
    return all_equal ? TALLY_EQUAL : votes + rounds_left < TALLY_VOTES ? TALLY_RESTLESS : TALLY_OPEN;
}
