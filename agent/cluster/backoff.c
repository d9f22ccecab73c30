#include "agent/cluster/backoff.h"

static unsigned failures_at(const struct backoff *backoff, uint64_t now_us)
{
    uint64_t forgotten = (now_us - backoff->needed_us) / BACKOFF_FORGOTTEN_US;

    return forgotten < backoff->failures ? backoff->failures - (unsigned)forgotten : 0;
}

unsigned backoff_factor(const struct backoff *backoff, uint64_t now_us)
{
    unsigned failures = failures_at(backoff, now_us);

    return failures > 1 ? 1u << (failures - 1) : 1;
}

void backoff_keep(struct backoff *backoff, uint64_t now_us)
{
    *backoff = (struct backoff){failures_at(backoff, now_us), now_us};
}

void backoff_fail(struct backoff *backoff, uint64_t now_us)
{
    backoff_keep(backoff, now_us);
    if (backoff_factor(backoff, now_us) < BACKOFF_FACTOR_MAX)
        backoff->failures++;
}
