#include "kube/reporter/strays.h"

#include "common/base/clock.h"

/* For a proxy that follows at once, one that has just applied another change, and one in a large cluster. */
static const unsigned sweeps_ms[] = {200, 1300, 3000};
#define SWEEPS (sizeof sweeps_ms / sizeof sweeps_ms[0])

void strays_see_slice(struct strays *strays, bool targeted, uint64_t now_us)
{
    if (targeted != strays->targeted)
        *strays = (struct strays){targeted, targeted ? 0 : SWEEPS, now_us};
}

bool strays_take_sweep(struct strays *strays, uint64_t now_us)
{
    if (!strays->sweeps_left || now_us < strays->left_us + MS_TO_US(sweeps_ms[SWEEPS - strays->sweeps_left]))
        return false;
    strays->sweeps_left--;
    return true;
}
