/* assessment.h - between the files behind verdict.h: what its sentences are made of. */
#ifndef MHA_CLUSTER_ASSESSMENT_H
#define MHA_CLUSTER_ASSESSMENT_H

#include "agent/cluster/mode.h"
#include "agent/cluster/verdict.h"

/* Arrays are as the input's nodes. */
struct assessment {
    const struct policy_mode *mode;
    const struct policy_input *input;
    const struct policy_node *primary; /* NULL: none */
    uint64_t asked_us;
    unsigned voters, heard;
    node_set successors;
    node_set sound;     /* replicas with a vote that are well and replicate, in the sync set or not */
    node_set standbys;  /* of those, outside the sync set: each may be promoted if it turns out to have all */
    node_set endangers; /* the fault may cost a takeover, and not only a rebuild */
    node_set readers;   /* they hold a reader address */
    char fault[POLICY_NODES_MAX][HEALTH_TEXT_BYTES / 2]; /* "": none that counts */
    const char *why_not[POLICY_NODES_MAX]; /* why it could not take over; NULL: it could, or need not */
};

struct outcome {
    const char *then; /* static */
    bool harmless;
};

/* assessment.c */
bool assessment_has_fault(const struct assessment *all);
/* `lost` has the primary, and a quorum remains. */
struct outcome assessment_without_primary(const struct assessment *all, node_set lost);
/* Appends for how long writes would stop if one of those took over. `out` may be NULL. */
void assessment_describe_outage(const struct assessment *all, node_set candidates, struct takeover_time *out,
                                char *text, size_t size);

/* site_forecast.c */
/* Fills in `sites` and `spread`, and adds a line to `if_one_fails` for each site. */
void assessment_forecast_sites(const struct assessment *all, struct verdict *out);
/* The standby in the primary's site that goes before all successors if it has all; NULL: none. */
const struct policy_node *assessment_find_neighbour(const struct assessment *all);

#endif
