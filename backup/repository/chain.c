#include "backup/repository/chain.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/repository/names.h"

#define USUAL_STEP_US (600 * SECOND_US) /* even an idle archive stores pieces more often */

static int by_epoch(const void *left, const void *right)
{
    const struct piece_name *a = left, *b = right;

    return COMPARE(a->epoch, b->epoch) ?: COMPARE(a->number, b->number) ?: COMPARE(a->time_us, b->time_us) ?: COMPARE(a->previous_epoch, b->previous_epoch);
}

static bool may_precede(const struct piece_name *piece, const struct piece_name *next)
{
    if (piece->number + 1 == next->number)
        return piece->epoch == next->previous_epoch;
    return piece->number < next->number && piece->epoch <= next->previous_epoch;
}

void chain_sort(struct piece_name *pieces, size_t count)
{
    qsort(pieces, count, sizeof *pieces, by_epoch);
}

size_t chain_select(struct piece_name *pieces, size_t count)
{
    size_t first = count - 1;

    if (count == 0)
        return 0;
    chain_sort(pieces, count);
    for (size_t i = first; i-- > 0;)
        if (may_precede(&pieces[i], &pieces[first]))
            pieces[--first] = pieces[i];
    memmove(pieces, pieces + first, (count - first) * sizeof *pieces);
    return count - first;
}

bool chain_follows_gap(const struct piece_name *chain, size_t index)
{
    return index == 0 || chain[index - 1].number + 1 != chain[index].number;
}

struct piece_range chain_run(const struct piece_name *chain, size_t count, size_t index)
{
    struct piece_range run = {index, index};

    while (!chain_follows_gap(chain, run.first))
        run.first--;
    while (run.last + 1 < count && !chain_follows_gap(chain, run.last + 1))
        run.last++;
    return run;
}

size_t chain_at_time(const struct piece_name *chain, size_t count, uint64_t time_us)
{
    uint64_t least_us = UINT64_MAX;
    size_t index = 0;

    time_us -= time_us % SECOND_US;
    for (size_t i = 0; i <= count && least_us > USUAL_STEP_US; i++) {
        uint64_t from_us = i > 0 ? chain[i - 1].time_us : time_us;
        uint64_t to_us = i < count ? chain[i].time_us : time_us;

        if ((i == 0 || from_us < time_us) && time_us <= to_us && to_us - from_us < least_us) {
            least_us = to_us - from_us;
            index = MIN(i, count - 1);
        }
    }
    return index;
}

size_t chain_find(const struct piece_name *chain, size_t count, const struct piece_name *piece)
{
    const struct piece_name *found = count ? bsearch(piece, chain, count, sizeof *chain, by_epoch) : NULL;

    return found ? (size_t)(found - chain) : count;
}
