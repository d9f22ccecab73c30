/* clients.h - the clients connected to each virtual IP, so that its next holder can notify them when the old
 * host is gone and cannot (vipd/unprivileged/clients.h).
 *
 * While an address is here, vipd lists its clients, and each part of the list goes on to the other agents
 * (relay.h); theirs is kept here. Once the address has come here from another host, vipd gets that list, and
 * notifies them. All of it is best effort, on one connection to vipd of its own, and nothing that matters
 * waits for it. */
#ifndef MHA_VIP_CLIENTS_H
#define MHA_VIP_CLIENTS_H

#include <event2/event.h>
#include <stdbool.h>
#include <stdint.h>

#include "agent/vip/settings.h"
#include "common/base/error.h"
#include "vipd.pb-c.h"

struct vip_clients;

/* `pass` sends a part of the list to the agent of a node if that delays nothing else; false: not now. The
 * texts are copied. ERR_INVALID, ERR_NO_MEMORY. That vipd is not there, or too old, is no error. */
enum error_code vip_clients_new(struct event_base *base, const char *socket_path, const char *address,
                                const struct vip_settings *others,
                                bool (*pass)(void *context, uint64_t node, Mha__VipClients *part),
                                void *context, struct vip_clients **out, struct error *err);
void vip_clients_free(struct vip_clients *clients); /* NULL is allowed */

/* The first address is another one now. */
void vip_clients_set_address(struct vip_clients *clients, const char *address);
/* The nodes whose agents can be reached now. */
void vip_clients_reach(struct vip_clients *clients, const uint64_t *nodes, unsigned count);
/* Another agent has passed this on. */
void vip_clients_heard(struct vip_clients *clients, const Mha__VipClients *part);

#endif
