/* keeper.h - what passes between the keeper, the process that enforces the leases (main.c), and the one that
 * serves the agent (unprivileged/server.h).
 *
 * The keeper does not trust it. A packet of requests has a fixed size and a place for each configured
 * address, so it can name no other, and each request is judged by the lease (lease.h). The keeper never waits
 * for it: a report that finds no room is sent later, in its newest form, and no requests are read
 * meanwhile. */
#ifndef MHA_VIPD_KEEPER_H
#define MHA_VIPD_KEEPER_H

#include "common/net/announce.h"
#include "vipd/lease.h"
#include "vipd/settings.h"

enum keeper_kind { KEEPER_NOTHING, KEEPER_LEASE, KEEPER_RELEASE };

/* They are carried out side by side, and answered by one report. */
struct keeper_requests {
    struct keeper_request {
        uint64_t kind; /* enum keeper_kind */
        uint64_t epoch, deadline_us, members_heard;
    } of[VIPD_ADDRESSES_MAX];
};

struct keeper_facts {
    uint64_t epoch, deadline_us;
    bool held, there, link_up, conflict; /* as in struct vip_lease */
    bool own;                            /* the host depends on it: it is left alone, and no lease is taken */
    bool gone;                           /* in the last report: the kernel confirms it */
    bool helper_lost;                    /* vipd-reset or vipd-clients does not run */
    uint8_t other_mac[MAC_BYTES];        /* of the conflict */
    enum lease_action failed_action;     /* with `failed_errno` != 0: what the kernel refused last, and why */
    int failed_errno;
    enum lease_verdict verdict; /* on the last request */
};

/* Sent in answer, and whenever it would be another one. */
struct keeper_report {
    bool answer;
    bool last; /* the keeper ends, and has read its last request */
    struct keeper_facts of[VIPD_ADDRESSES_MAX];
};

#endif
