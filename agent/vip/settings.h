/* settings.h - the addresses that the group "vip" of agent.conf names beside `address`. */
#ifndef MHA_VIP_SETTINGS_H
#define MHA_VIP_SETTINGS_H

#include "common/base/ip_address.h"
#include "common/base/setting.h"

#define VIP_ADDRESS_BYTES 64
/* With the first address, as many as one vipd holds. */
#define VIP_ADDITIONAL_MAX 7
#define VIP_READERS_MAX 8
#define VIP_ADDRESSES_MAX (1 + VIP_ADDITIONAL_MAX + VIP_READERS_MAX)

/* As ip_address_print writes them, so that equal texts are equal addresses. */
struct vip_list {
    unsigned count;
    char addresses[VIP_READERS_MAX][VIP_ADDRESS_BYTES];
};

struct vip_settings {
    struct vip_list additional; /* the primary's */
    struct vip_list readers;
    unsigned reader_lag_most_ms;
    bool readers_fall_back; /* to the primary, when no replica is left */
    bool bgp;               /* this host announces its addresses by BGP, so it needs a session */
};

/* The keys of the group; their record is struct agent_settings. No address may be named twice. */
extern const struct setting vip_setting_rows[];
/* The key of the list that has `host`, in any spelling; NULL: neither has. */
const char *vip_settings_key_of(const struct vip_settings *settings, const char *host);
/* Of that record: what must be the same on all database hosts, as a group, or "none". */
void vip_settings_print(const void *record, struct text *out);

#endif
