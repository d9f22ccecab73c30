/* vip.h - `mhactl vip set`: the leader has every reachable host that is to change judge the address before it
 * proposes anything, and the agent that was asked reports the outcome. */
#ifndef MHA_API_REQUESTS_VIP_H
#define MHA_API_REQUESTS_VIP_H

#include "agent/api/forward.h"
#include "agent/api/requester.h"

struct vip_vote {
    char node[GROUP_NAME_BYTES];
    bool over;
    char refusal[ERROR_TEXT_BYTES]; /* "": none */
};

/* One request at a time. Zeroed at first but for the first four. */
struct vip_set {
    struct agent *agent;
    struct forwards *forwards;
    /* Called once for each request that is not `local`, and answers it. `refusal` "": no host objects. */
    void (*checked)(void *context, const struct requester *requester, const Mha__ControlRequest *asked,
                    const char *refusal);
    void *context;

    Mha__ControlRequest *asked; /* a copy; NULL: idle */
    struct requester requester;
    struct vip_editor editor;
    uint64_t until_us;
    unsigned count;
    struct vip_vote votes[POLICY_NODES_MAX]; /* the first is this host's */
};

void vip_set_step(struct vip_set *set); /* after each step of the agent */
void vip_set_stop(struct vip_set *set);

#endif
