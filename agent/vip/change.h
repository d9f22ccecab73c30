/* change.h - how one host follows a change of the virtual IP (design, section 7). Pure.
 *
 *   checking    root's editor (editor.h) judges the new address; the old one is still in service
 *   releasing   vipd gives the old one up, which resets its clients' connections
 *   saving      the editor rewrites the files and restarts vipd
 *   returning   the agent leases the new address from now on, and waits for vipd to know it
 *
 * The old address is gone before the files change, so none is left behind that no program would remove. After
 * a failure the host keeps the address that it has, and starts again later. Every step can be repeated, so an
 * agent that restarts need not remember anything. */
#ifndef MHA_VIP_CHANGE_H
#define MHA_VIP_CHANGE_H

#include "agent/vip/vip.h"
#include "vipd.pb-c.h"

#define VIP_CHANGE_EDITOR_US 12000000u /* for each of its answers */
#define VIP_CHANGE_VIPD_US 3000000u
#define VIP_CHANGE_RETRY_US 2000000u /* doubles up to ... */
#define VIP_CHANGE_RETRY_MAX_US 60000000u

enum vip_phase { VIP_IDLE, VIP_CHECKING, VIP_RELEASING, VIP_SAVING, VIP_RETURNING };

/* Zeroed at first. */
struct vip_change {
    uint64_t id; /* of the change that the rest is about; 0: none */
    char address[VIP_ADDRESS_BYTES], previous[VIP_ADDRESS_BYTES];
    enum vip_phase phase;
    bool switches; /* this attempt has released the old address; false where only files are saved */
    bool done;
    uint64_t until_us; /* the phase's deadline; idle: the next attempt */
    uint64_t retry_us;
    char trouble[2 * VIP_TEXT_BYTES]; /* why the last attempt failed; "": none has */
};

struct vip_change_facts {
    uint64_t now_us;
    uint64_t id;         /* of the change that this host has yet to follow; 0: none */
    const char *address; /* its address */
    bool may_begin;
    const char *leased; /* the address that the agent leases now */
    const struct vip_state *vipd;
    uint64_t term;      /* releases are made for it */
    const char *answer; /* of the editor, to the last request. NULL: none yet; "": yes; else why not */
};

enum vip_change_action {
    VIP_DO_NOTHING,
    VIP_DO_CHECK,  /* connect to the editor */
    VIP_DO_SAVE,   /* with a restart of vipd if `switches` */
    VIP_DO_ADOPT,  /* lease `address` from now on */
    VIP_DO_REVERT, /* lease `previous` again */
};

/* With each turn of the agent. The connection to the editor is to be closed whenever the phase is idle. */
enum vip_change_action vip_change_next(struct vip_change *change, const struct vip_change_facts *facts);
/* vipd is to be sent a release, and no lease. */
bool vip_change_releases(const struct vip_change *change);
Mha__VipProgress vip_change_progress(const struct vip_change *change);

#endif
