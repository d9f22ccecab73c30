#include "agent/cluster/patience.h"

static unsigned failures_at(const struct patience *patience, uint64_t now_us)
{
    uint64_t forgotten = (now_us - patience->needed_us) / PATIENCE_FORGOTTEN_US;

    return forgotten < patience->failures ? patience->failures - (unsigned)forgotten : 0;
}

unsigned patience_factor(const struct patience *patience, uint64_t now_us)
{
    unsigned failures = failures_at(patience, now_us);

    return failures > 1 ? 1u << (failures - 1) : 1;
}

void patience_keep(struct patience *patience, uint64_t now_us)
{
    *patience = (struct patience){failures_at(patience, now_us), now_us};
}

void patience_fail(struct patience *patience, uint64_t now_us)
{
    patience_keep(patience, now_us);
    if (patience_factor(patience, now_us) < PATIENCE_FACTOR_MAX)
        patience->failures++;
}
