/* placements.h - the members' sites, as the replicated state holds them. Pure.
 *
 * Each host's own file names its site. The leader commits that (sites.h), so that it is known while the host is away. */
#ifndef MHA_CLUSTER_PLACEMENTS_H
#define MHA_CLUSTER_PLACEMENTS_H

#include "cluster.pb-c.h"
#include "common/base/site.h"

#define PLACEMENTS_MAX 16

struct placement {
    char name[64]; /* the node's */
    struct site site;
    /* The site's, for Galera's segment. placements_set chooses it, and it stays while the site has a node. */
    uint8_t number;
};

struct placements {
    unsigned count;
    struct placement list[PLACEMENTS_MAX]; /* only nodes that have a site */
};

/* Never NULL. */
const struct site *placements_find(const struct placements *placements, const char *name);
/* That of the node's site: the same within a site, and different between sites. 0: it has none. */
unsigned placements_number(const struct placements *placements, const char *name);
/* A site without a name takes the node off the list. NULL, or why nothing was changed. */
const char *placements_set(struct placements *placements, const struct placement *placement);

/* `out` points into `placement`. */
void placement_to_message(const struct placement *placement, Mha__Placement *out);
/* false: not one that this program knows. */
bool placement_from_message(const Mha__Placement *message, struct placement *out);

#endif
