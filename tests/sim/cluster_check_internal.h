/* What the files of the checkers share: cluster_check.c (rows, rules, the replicated state), check_leases.c
 * (who may do what, and when it must have ended), check_calm.c (what must come once the faults are over). */
#ifndef MHA_SIM_CLUSTER_CHECK_INTERNAL_H
#define MHA_SIM_CLUSTER_CHECK_INTERNAL_H

#include "tests/sim/cluster_check.h"

enum row { ROW_NONE, ROW_COUNTS /* a client was told it, or could read it */, ROW_MARKED, ROW_GIVEN_UP };

struct settled_row {
    uint64_t uid, epoch;
};

struct host_check {
    struct settled_row settled; /* the last that its agent called so */
    unsigned turns;
    uint64_t no_lease_since_us;          /* 0: has one */
    uint64_t probed_us;                  /* when that was last looked at */
    uint64_t answers;                    /* since the mark */
    uint64_t answered_us;                /* its last answered commit */
    uint64_t hands_off;                  /* the newest maintenance that its agent has confirmed */
    uint64_t calm_incarnation;           /* of its server when the faults ended; 0: not running then */
    uint64_t disturbed_us;               /* with sites: when something was wrong with it last */
    uint64_t parted_us[WORLD_NODES_MAX]; /* ... or with its link to that host */
    unsigned drops;                      /* from the sync set */
};

struct begun_timeline {
    uint64_t numbers_since_us; /* the server's system identifier */
    uint32_t timeline;
    unsigned host;
};

struct cluster_check {
    struct cluster_state state; /* all that anybody applied */
    uint64_t index;
    unsigned sync_acks_before; /* the command that is applied */
    unsigned char *rows;       /* by uid: enum row */
    uint64_t *row_us;          /* since when */
    uint64_t rows_size;
    struct log archive; /* as last stored */
    uint64_t answered_epoch;
    uint64_t opened_epoch;
    uint64_t loss_epoch; /* of the last promotion that was allowed to lose something */
    unsigned opened_host;
    struct begun_timeline *timelines;
    unsigned timeline_count;
    struct host_check hosts[WORLD_NODES_MAX];
    uint64_t calm_us;
    uint64_t gap_us, gap_since_us; /* since the mark */
    unsigned changes;
    bool two_sites_demanded;
    uint64_t sites_seen_us;
    struct cluster_totals totals;
};

/* check_settled.c: it is about to open. */
void check_holds_settled(struct cluster *cluster, unsigned host);
void check_sites_step(struct cluster *cluster);
/* Before the command is applied. */
void check_sites_command(struct cluster *cluster, const struct cluster_command *command);
/* The transaction at `index` of its log is acknowledged. */
void check_two_sites(struct cluster *cluster, unsigned host, unsigned index);
bool check_log_has(const struct log *log, uint64_t uid);
void check_readers_step(struct cluster *cluster);
/* It replicates from the primary. */
bool check_follows(const struct cluster *cluster, unsigned host);
/* It takes writes from whoever may. */
bool check_is_writable(const struct cluster *cluster, unsigned host);
/* A commit there would be answered now. */
bool check_can_answer(const struct cluster *cluster, unsigned host);

#endif
