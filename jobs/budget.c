#include "jobs/budget.h"

#include <sys/param.h>

#define ON_THEIR_WAY_BYTES_MAX (1024 * 1024)
#define UNASKED_BYTES (2 * 1024 * 1024) /* for what nobody can refuse: results, clients and their tubes */

static void include_gauge(struct budget *budget, const struct gauge *gauge, uint64_t queue_bytes)
{
    const struct gauge_room *room = &gauge->room;
    uint64_t bytes_max = room->stuck ? 0 : room->bytes_max;

    if (!budget->tightest || bytes_max < budget->bytes_max) {
        budget->bytes_max = bytes_max;
        budget->tightest = gauge;
    }
    if (room->reserved_bytes >=
        queue_bytes) /* otherwise refusing a backup or a switchover would not help it */
        budget->operators_bytes_max =
            MIN(budget->operators_bytes_max,
                MAX(room->bytes_max, room->reserved_bytes - MIN(room->reserved_bytes, UNASKED_BYTES)));
}

struct budget budget_make(const struct gauges *gauges, const struct gauge *own, uint64_t queue_bytes,
                          uint64_t outbox_bytes, uint64_t crowded_us, uint64_t now_us)
{
    struct budget budget = {.bytes = queue_bytes + outbox_bytes,
                            .waits = own->room.crowded || outbox_bytes >= ON_THEIR_WAY_BYTES_MAX,
                            .operators_bytes_max = UINT64_MAX};

    include_gauge(&budget, own, queue_bytes);
    for (const struct gauge *gauge = gauges->others; gauge < gauges->others + gauges->count; gauge++) {
        if (!gauges_are_valid(gauges, gauge->heard_us, now_us))
            continue;
        include_gauge(&budget, gauge, queue_bytes);
        budget.waits |= gauge->room.crowded && now_us < gauge->heard_us + crowded_us;
    }
    return budget;
}
