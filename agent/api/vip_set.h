/* vip_set.h - `mhactl vip set`: the leader has every reachable database host judge the address before it
 * proposes anything, and the agent that was asked reports the outcome. */
#ifndef MHA_API_VIP_SET_H
#define MHA_API_VIP_SET_H

#include "agent/api/forward.h"
#include "agent/api/requester.h"

/* From the proposal until the replicas, and then the primary, have succeeded or failed. */
#define VIP_SET_OUTCOME_US (3 * VIP_CHANGE_EDITOR_US + 2 * VIP_CHANGE_VIPD_US)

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

void vip_set_check(struct vip_set *set, const struct requester *requester, const Mha__ControlRequest *asked);
void vip_set_step(struct vip_set *set); /* after each step of the agent */
void vip_set_stop(struct vip_set *set);

/* How things stood when `address` was asked for. */
struct vip_watch {
    char address[VIP_ADDRESS_BYTES];
    uint64_t id_before; /* of the state's change */
    bool had_primary;   /* if not, the command does not wait for a holder */
};

void vip_watch_begin(const struct agent *agent, const char *address, struct vip_watch *out);
/* As outcome_seen. */
bool vip_set_seen(const struct agent *agent, const struct vip_watch *watch, char *error, size_t error_size,
                  char *message, size_t message_size);

#endif
