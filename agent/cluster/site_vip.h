/* site_vip.h - each site may have addresses of its own, which other sites need not reach. Pure. */
#ifndef MHA_CLUSTER_SITE_VIP_H
#define MHA_CLUSTER_SITE_VIP_H

#include "agent/cluster/sites.h"

/* Both have a virtual IP, their sites differ, and so do those addresses. Either may be NULL. */
static inline bool policy_vips_are_apart(const struct policy_input *input, const struct policy_node *one,
                                         const struct policy_node *other)
{
    const Mha__VipState *ones = one && one->report ? one->report->vip : NULL;
    const Mha__VipState *others = other && other->report ? other->report->vip : NULL;

    return ones && others && strcmp(ones->address, others->address) != 0 &&
           site_is_apart(policy_site(input, one), policy_site(input, other));
}

#endif
