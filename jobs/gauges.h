/* gauges.h - what each member tells all others several times in an election timeout: its clock, and its room for
 * jobs. None of that is in the log, so members that know nothing of it compute the same replies. Pure.
 *
 * A gauge returns the time at which its receiver last sent one. So the receiver knows between which two moments
 * of its own the clock was read, however long the gauge was on its way. */
#ifndef MHA_JOBS_GAUGES_H
#define MHA_JOBS_GAUGES_H

#include "common/raft/raft.h"
#include "jobs.pb-c.h"

#define GAUGE_BYTES_MAX 160

struct member_time {
    uint64_t now_us;  /* never goes back */
    uint64_t wall_us; /* may jump */
};

/* Sizes of the queue are by queue_bytes. */
struct gauge_room {
    uint64_t bytes_max;      /* of a queue that leaves its disk's floor free */
    uint64_t reserved_bytes; /* of one that needs no more room than it has */
    uint64_t free_bytes, floor_bytes;
    bool crowded, stuck;   /* as in struct group_room */
    uint64_t wanted_index; /* likewise */
};

/* Another member's last. Moments are by this host's member_time.now_us. */
struct gauge {
    uint64_t id;       /* 0: a free place */
    uint64_t heard_us; /* 0: never */
    uint64_t sent_us;  /* by its own clock */
    struct gauge_room room;
    bool wants_one; /* at once */
    /* Its last reading that came promptly, made between these two moments. read_us 0: none. */
    uint64_t asked_us, read_us;
    uint64_t wall_us, agreed_us; /* its host's clock, and the queue's as it knows it; 0: it does not */
};

/* Others set the first three, and only read the rest. */
struct gauges {
    uint64_t id;
    uint64_t valid_us, prompt_us; /* how long a gauge counts; the longest round trip of a reading */
    unsigned count;               /* of the other members */
    struct gauge others[RAFT_MEMBERS_MAX];
};

/* Keeps a place for each of raft's peers. */
void gauges_follow(struct gauges *gauges, const struct raft_status *raft);
/* Ours for that member, from `own`'s room and clocks. `urgent`: it is to answer at once. Returns its size. */
size_t gauges_pack(const struct gauges *gauges, const struct gauge *to, const struct gauge *own, bool urgent,
                   uint64_t now_us, uint8_t out[GAUGE_BYTES_MAX]);
/* false: that is another kind of message. `arbiter`: the sender, if it is one, else 0. It speaks only for itself,
 * and cannot give a member that starts the queue's time. */
bool gauges_take(struct gauges *gauges, uint64_t arbiter, const void *data, size_t size, uint64_t now_us);

static inline bool gauges_are_valid(const struct gauges *gauges, uint64_t since_us, uint64_t now_us)
{
    return since_us && now_us < since_us + gauges->valid_us;
}

#endif
