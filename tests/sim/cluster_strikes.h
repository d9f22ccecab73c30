/* cluster_strikes.h - what can happen to a cluster, and how often it does. */
#ifndef MHA_SIM_CLUSTER_STRIKES_H
#define MHA_SIM_CLUSTER_STRIKES_H

#include "tests/sim/cluster.h"

#define CLUSTER_PAUSE_LONGEST_US 4000000u /* mhactl pause */

struct cluster_strike {
    const char *what;
    void (*strike)(struct cluster *cluster, struct dice *dice);
    unsigned weight;
    bool calm; /* a long time follows */
};

const struct cluster_strike *cluster_strike_choose(struct dice *dice);
const struct cluster_strike *cluster_strike_among(const struct cluster_strike *list, size_t count,
                                                  struct dice *dice);
/* What cannot happen to the cluster's kind of server gives way to something that can. */
const struct cluster_strike *cluster_strike_for(const struct cluster *cluster,
                                                const struct cluster_strike *strike, struct dice *dice);
/* postgres_strikes.c */
const struct cluster_strike *postgres_strike_choose(struct dice *dice);
/* site_faults.c */
const struct cluster_strike *site_strike_choose(struct dice *dice);
/* On a cluster that is calm and redundant: the sync set stays as it is, and one more fault has the promised outcome. */
void site_try_a_promise(struct cluster *cluster);
void cluster_chaos_repair(struct cluster *cluster);

static inline unsigned cluster_strike_any_host(const struct cluster *cluster, struct dice *dice)
{
    return (unsigned)dice_between(dice, 0, cluster->world->node_count - 1);
}

#endif
