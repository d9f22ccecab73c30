/* addresses.h - where the additional and the reader addresses are, and why one is not in service. Pure. */
#ifndef MHA_STATUS_ADDRESSES_H
#define MHA_STATUS_ADDRESSES_H

#include "common/status/status.h"

#define STATUS_ADDRESSES_MAX 31

struct status_address {
    const char *address; /* points into the status */
    bool reader;
    const Mha__NodeStatus *named_by; /* a node whose agent.conf has it */
    const Mha__NodeStatus *holder;   /* a reachable node; NULL: none */
    bool in_service;                 /* it has a link, on a node that may have it */
    bool fallen_back;                /* a reader address on the primary */
    char why[512];                   /* it is not in service, or has fallen back; "": neither, or not known */
};

/* Those of the node that was asked, the additional ones first; returns how many. With sites: the additional ones of the
 * primary's site, and after the own reader addresses those of the others. */
unsigned status_addresses(const Mha__StatusReply *status, struct status_address out[STATUS_ADDRESSES_MAX]);

#endif
