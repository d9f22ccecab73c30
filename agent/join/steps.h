/* steps.h - what the inviting agent does next for a host that admission.h has accepted. Pure. */
#ifndef MHA_JOIN_STEPS_H
#define MHA_JOIN_STEPS_H

#include "agent/join/admission.h"
#include "control.pb-c.h"

/* An agent that restarts is silent for less: a plain invitation does not displace it. */
#define JOIN_SILENT_US 5000000u

struct join_next {
    enum { JOIN_NEXT_DONE, JOIN_NEXT_WAIT, JOIN_NEXT_REFUSE, JOIN_NEXT_CHANGE } what;
    Mha__MemberRequest change;       /* for the leader; its name is the cluster's or the request's */
    char text[ADMISSION_TEXT_BYTES]; /* for the host's operator */
};

/* Until the host is a member and connected. `presented`: it has greeted this node as a non-member. */
void join_next_to_enter(const struct admission *admission, const struct admission_cluster *cluster,
                        const Mha__JoinRequest *asked, bool presented, uint64_t now_us,
                        struct join_next *out);
/* Until its predecessor is gone and the cluster is redundant, if it has the members for that. */
void join_next_to_take_over(const struct admission *admission, const struct admission_cluster *cluster,
                            const Mha__JoinRequest *asked, const Mha__StatusReply *status,
                            struct join_next *out);

#endif
