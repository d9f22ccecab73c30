/* survival.h - the queue after a site has taken over without the old majority (common/group/generation.h).
 *
 * If the queue has had no leader since then, the primary's host founds a generation of it too. Jobs that had not reached
 * that host are lost, and those whose end had not reached it run again. Each host notes on its disk which takeovers the
 * queue has outlived, so that a later outage is not taken for this one. */
#ifndef MHA_JOBS_SURVIVAL_H
#define MHA_JOBS_SURVIVAL_H

#include "jobs/cluster.h"
#include "jobs/queue/queue.h"

/* Zeroed at first. */
struct survival {
    unsigned outlived;      /* the generation_s of the agents' group */
    uint64_t leaderless_us; /* since when this host has been the one to act; 0: it is not */
};

/* In each turn. The group may call `restore_state` afterwards. */
void survival_step(struct survival *survival, const struct jobs_cluster *cluster, const struct queue *queue,
                   const struct raft_status *raft);

#endif
