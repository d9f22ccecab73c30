/* site_requests.h - requests that name a site in place of a node (design, section 15). Pure. */
#ifndef MHA_CLUSTER_SITE_REQUESTS_H
#define MHA_CLUSTER_SITE_REQUESTS_H

#include "agent/cluster/policy.h"

/* On the leader: the host of that site which a switchover should go to. false: `error` says why there is none. */
bool policy_choose_in_site(const struct policy_input *input, const char *site, uint64_t *node, char *error,
                           size_t size);

#endif
