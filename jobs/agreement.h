/* agreement.h - the queue's wall clock, which no single host can set (I21). Pure.
 *
 * A clock that is ahead would end delays early. One that is behind would begin them early, which comes to the same.
 * So each member carries the time forward by itself, and moves it only as far as most clocks that it hears of, and
 * at least two, are later or earlier. With three that is the one in the middle. Of two that disagree, neither
 * moves it.
 *
 * A member that starts takes the time from clocks that agree, or else from a member that has it. If there is
 * neither, it goes by the earliest clock that is not before the log's last entry. */
#ifndef MHA_JOBS_AGREEMENT_H
#define MHA_JOBS_AGREEMENT_H

#include "jobs/gauges.h"

/* Zeroed at first. Others only read it. */
struct agreement {
    bool anchored;         /* the time comes from clocks that agreed */
    bool disputed;         /* no two clocks vouch for it now */
    struct member_time at; /* the queue's time, as of the last call; wall_us 0: not known */
    uint64_t own_us;       /* this host's clock then */
    uint64_t jumped_us; /* since when it waits for new readings, as some clock has jumped; 0: it does not */
};

struct agreement_input {
    struct member_time time;
    uint64_t logged_us; /* the time of the last entry */
    uint64_t wait_us;   /* for new readings, at most */
    bool alone;         /* no reading is to be expected from any other member */
};

/* Clocks agree if they differ by no more than gauges->prompt_us. Readings that are overtaken by a jump are dropped. */
void agreement_follow(struct agreement *agreement, struct gauges *gauges, struct agreement_input input);
/* By how much that member's clock was ahead at the last call; negative: behind. 0: it agrees, or is not known. */
int64_t agreement_error_us(const struct agreement *agreement, const struct gauges *gauges, uint64_t id);

#endif
