/* state.h - the keeper's facts about an address, in words for the agent and for the log. */
#ifndef MHA_VIPD_STATE_H
#define MHA_VIPD_STATE_H

#include "vipd/keeper.h"

#define ADDRESS_TROUBLE_BYTES 200

/* What is reported to the agent (VipState of vipd.proto). */
struct address_state {
    bool held;
    bool link_up;
    bool conflict;
    bool helper_lost;
    uint64_t epoch;
    uint64_t deadline_us;
    char trouble[ADDRESS_TROUBLE_BYTES];
    char interface[IFNAMSIZ]; /* as configured, and the prefix length, too */
    unsigned prefix_length;
    bool last; /* vipd's last message: it is gone, and no request is read any more */
};

/* Sets every byte of `out`, so that two can be compared. */
void state_describe(const struct vipd_address_settings *address, const struct keeper_facts *facts,
                    struct address_state *out);
/* If `request` was refused, says why in place of any other trouble. */
void state_add_refusal(const struct keeper_request *request, const struct keeper_facts *facts,
                       uint64_t now_us, struct address_state *state);
void state_log_changes(const struct vipd_address_settings *address, const struct keeper_facts *before,
                       const struct keeper_facts *now);

#endif
