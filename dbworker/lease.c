#include "dbworker/lease.h"

bool lease_see_epoch(struct write_lease *lease, uint64_t epoch)
{
    if (epoch < lease->epoch_seen)
        return false;
    lease->epoch_seen = epoch;
    return true;
}

bool lease_renew(struct write_lease *lease, uint64_t now_us, uint64_t epoch, uint64_t deadline_us,
                 bool paused)
{
    if (epoch == 0 || !lease_see_epoch(lease, epoch))
        return false;
    lease->epoch = epoch;
    lease->deadline_us = deadline_us;
    lease->window_us = deadline_us > now_us ? deadline_us - now_us : 0;
    lease->paused = paused;
    if (lease->open_epoch == epoch) {
        lease->open_until_us = lease->deadline_us;
        lease->open_window_us = lease->window_us;
    }
    return true;
}

bool lease_lives(const struct write_lease *lease, uint64_t now_us, uint64_t epoch)
{
    return epoch != 0 && lease->epoch == epoch && now_us < lease->deadline_us;
}

bool lease_is_paused(const struct write_lease *lease, uint64_t now_us)
{
    return lease->paused && now_us < lease->deadline_us;
}

bool lease_open(struct write_lease *lease, uint64_t now_us, uint64_t epoch)
{
    if (!lease_lives(lease, now_us, epoch))
        return false;
    lease->open_epoch = epoch;
    lease->open_until_us = lease->deadline_us;
    lease->open_window_us = lease->window_us;
    return true;
}

void lease_close(struct write_lease *lease)
{
    lease->open_epoch = 0;
    lease->open_until_us = 0;
    lease->open_window_us = 0;
}

uint64_t lease_open_until_us(const struct write_lease *lease)
{
    return lease->open_until_us;
}

static uint64_t largest_cost_us(const struct lease_costs *costs)
{
    unsigned known = costs->count < LEASE_COSTS ? costs->count : LEASE_COSTS;
    uint64_t largest = 0;

    for (unsigned i = 0; i < known; i++)
        if (costs->us[i] > largest)
            largest = costs->us[i];
    return largest;
}

static void record_cost(struct lease_costs *costs, uint64_t cost_us)
{
    costs->us[costs->count++ % LEASE_COSTS] = cost_us;
}

uint64_t lease_kill_cost_us(const struct write_lease *lease)
{
    return lease->kills.count ? largest_cost_us(&lease->kills) : LEASE_KILL_FIRST_US;
}

uint64_t lease_fence_cost_us(const struct write_lease *lease)
{
    uint64_t gentle_us = lease->fences.count ? largest_cost_us(&lease->fences) * 3 / 2 : LEASE_FENCE_FIRST_US;
    uint64_t min_us = lease->kill_is_costly ? LEASE_FENCE_COSTLY_US : LEASE_FENCE_MIN_US;

    return (gentle_us > min_us ? gentle_us : min_us) + lease_kill_cost_us(lease);
}

void lease_measured_us(struct write_lease *lease, uint64_t cost_us)
{
    record_cost(&lease->fences, cost_us);
}

void lease_measured_kill_us(struct write_lease *lease, uint64_t cost_us)
{
    record_cost(&lease->kills, cost_us);
}

uint64_t lease_fence_at_us(const struct write_lease *lease)
{
    uint64_t ahead_us = lease_fence_cost_us(lease);

    if (lease->open_until_us == 0)
        return 0;
    if (ahead_us > lease->open_window_us / 3)
        ahead_us = lease->open_window_us / 3;
    return lease->open_until_us - ahead_us;
}
