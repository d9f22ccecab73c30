/* settings.h - what vipd.conf says (unprivileged/settings.h reads it). */
#ifndef MHA_VIPD_SETTINGS_H
#define MHA_VIPD_SETTINGS_H

#include <net/if.h>
#include <stdbool.h>
#include <sys/types.h>

#include "common/base/error.h"
#include "common/base/ip_address.h"
#include "common/base/log.h"

#define VIPD_ADDRESSES_MAX 16
#define VIPD_SOCKET_BYTES 108 /* sun_path of unix(7) */

typedef uint32_t vipd_set; /* of addresses: a bit for each, by its place in the file */

struct vipd_address_settings {
    char text[IP_ADDRESS_TEXT_BYTES]; /* without the prefix length, as requests name it */
    struct ip_address address;
    unsigned prefix_length;
    char interface[IFNAMSIZ]; /* need not exist yet */
    unsigned line;            /* where the address stands in the file */
};

struct vipd_settings {
    char socket[VIPD_SOCKET_BYTES];
    uid_t peer_uid; /* whose agent may ask */
    enum log_level log_level;
    bool change_user; /* run_as is set, or the user mha4rdb-vipd exists */
    bool run_as_named;
    uid_t run_as_uid;
    gid_t run_as_gid;
    struct vipd_address_settings addresses[VIPD_ADDRESSES_MAX];
    unsigned address_count;
};

#endif
