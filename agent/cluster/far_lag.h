/* far_lag.h - how much the hosts that are far from the primary lack, as this agent sees it. Pure: no clock, no I/O.
 *
 * A server's own lag is 0 or unknown just when replication is broken. So each agent notes where the primary's log
 * ended, and when: a host that holds such a mark lacks at most what was written after it. The marks stay when the
 * primary falls silent. The policy decides nothing by them. */
#ifndef MHA_CLUSTER_FAR_LAG_H
#define MHA_CLUSTER_FAR_LAG_H

#include "agent/cluster/node_set.h"

#define FAR_LAG_MARKS 32
#define FAR_LAG_TEXT_BYTES 256
#define FAR_LAG_STALL_S 30u

struct far_mark {
    uint64_t at_us; /* the last time that the log was seen to end there */
    char *end;      /* from malloc */
};

/* Zeroed at first. */
struct far_lag {
    uint64_t epoch, tracked_us;
    unsigned count;
    struct far_mark marks[FAR_LAG_MARKS]; /* the newest last; the older, the further apart */
    struct far_host {
        uint64_t id;               /* 0: the slot is free */
        struct far_mark held;      /* the newest that it was seen to hold; all 0: none */
        uint64_t received_log;     /* as it said last */
        uint64_t stalled_since_us; /* it is up, lacks a mark, and receives nothing; 0: not so */
    } hosts[POLICY_NODES_MAX];
};

struct far_loss {
    enum { FAR_LOSS_UNKNOWN, FAR_LOSS_AT_LEAST, FAR_LOSS_AT_MOST } bound;
    uint64_t lag_us;              /* the writes of so long, up to when the primary was last seen */
    uint64_t unseen_us;           /* since then; 0: it is seen now */
    uint64_t transactions, bytes; /* by the last reports; 0: none, or not known */
    bool down;                    /* none of the servers is seen now */
};

/* It has a database that replicates from a primary, and is far from that. */
bool far_lag_concerns(const struct policy_input *input, const struct policy_node *node);
/* After every step. */
void far_lag_track(struct far_lag *lag, const struct policy_input *input);
void far_lag_free(struct far_lag *lag); /* it can be used again */
/* Of the best of those hosts; one whose server is up goes first. `lag` may be NULL. */
struct far_loss far_lag_judge(const struct far_lag *lag, const struct policy_input *input, node_set hosts);
/* Whatever its server says: it is behind, and has received nothing for FAR_LAG_STALL_S in which the primary was seen.
 * `lag` may be NULL. */
bool far_lag_has_stalled(const struct far_lag *lag, const struct policy_node *node);
/* To follow the site's name: "lacks ...". */
void far_lag_describe(const struct far_loss *loss, const char *primary, char *text, size_t size);

#endif
