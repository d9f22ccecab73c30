/* outcome.h - what became of a command, as the replicated state shows it: so any agent can tell, though the
 * leadership moved meanwhile. */
#ifndef MHA_API_OUTCOME_H
#define MHA_API_OUTCOME_H

#include "agent/api/accept.h"
#include "agent/api/config.h"
#include "agent/api/vip_set.h"

struct outcome {
    Mha__ControlRequest__BodyCase what;
    uint64_t id;           /* of the request in the replicated state; 0: not seen there yet */
    uint64_t ended_before; /* last_request_id when it was asked for */
    uint64_t epoch_before;
    uint64_t pause_before;
    uint64_t restore_before;
    struct vip_watch vip;
    struct member_watch member;
    struct cluster_priority priority;
    struct config_watch config;
    uint64_t node; /* rebuild, maintenance, trust: whose */
    bool cancels;  /* it */
};

/* Before it is asked for; after agent_gather. */
void outcome_begin(const struct agent *agent, const Mha__ControlRequest *asked, struct outcome *out);
/* After each step of the agent. true: it is over, and one of the two texts says how. */
bool outcome_seen(const struct agent *agent, struct outcome *outcome, char *error, size_t error_size,
                  char *message, size_t message_size);
/* What it promised is a primary behind the virtual IP: that is to be tried from here before it is said. */
bool outcome_is_at_address(const struct agent *agent, const struct outcome *outcome);
/* How long it may take. */
uint64_t outcome_timeout_us(const struct agent *agent, const Mha__ControlRequest *asked);

#endif
