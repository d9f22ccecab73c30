/* vip.h - the model of mha4rdb-vipd (around the real vipd/lease.c), of the kernel's address with its own
 * lifetime, and of the agent's client of vipd (after agent/vip/vip.c). */
#ifndef MHA_SIM_VIP_H
#define MHA_SIM_VIP_H

#include "tests/sim/cluster.h"

/* `which` address: 0 is the virtual IP, and the only one of most runs. */
#define VIP_ADDITIONAL 1
#define VIP_FIRST_READER 2
#define VIP_MODELS 5

/* What the agent knows; as struct vip_state of agent/vip/vip.h. */
struct vip_known {
    bool connected, held, link_up, conflict;
    uint64_t epoch, deadline_us, released_epoch;
    const char *trouble;
};

struct vip_model *vip_model_new(void);
void vip_model_free(struct vip_model *vip);

void vip_daemon_start(struct cluster *cluster, unsigned host); /* removes what an earlier run left */
void vip_daemon_gone(struct cluster *cluster, unsigned host);  /* its connection breaks */
void vip_host_down(struct cluster *cluster, unsigned host);    /* power: the address is gone */
bool vip_is_here(const struct cluster *cluster, unsigned host, unsigned which);   /* in its kernel */
bool vip_is_leased(const struct cluster *cluster, unsigned host, unsigned which); /* at its vipd */
/* One of the primary's addresses, a lease, or a lease on its way. */
bool vip_may_hold(const struct cluster *cluster, unsigned host);
/* World time: not later than this the kernel itself removes the address. */
uint64_t vip_kernel_until_us(const struct cluster *cluster, unsigned host, unsigned which);

static inline bool vip_address_is_here(const struct cluster *cluster, unsigned host)
{
    return vip_is_here(cluster, host, 0);
}

/* ---- the agent's client ---- */
void vip_client_start(struct cluster *cluster, unsigned host);
void vip_client_lease(struct cluster *cluster, unsigned host, unsigned which, uint64_t epoch,
                      uint64_t deadline_us);
void vip_client_release(struct cluster *cluster, unsigned host, unsigned which, uint64_t epoch);
/* The last lease that an agent before this one sent is read only now, from the socket that it left. false:
 * there is none, or no vipd. */
bool vip_deliver_late(struct cluster *cluster, unsigned host, unsigned which);
const struct vip_known *vip_client_state(const struct cluster *cluster, unsigned host, unsigned which);

#endif
