/* requester.h - the recipient of a reply: a client of this agent's control socket, or another agent. */
#ifndef MHA_API_REQUESTER_H
#define MHA_API_REQUESTER_H

#include "agent/agent.h"
#include "agent/api/access/role.h"
#include "common/net/control.h"

struct requester {
    struct control_request *request; /* NULL: an agent */
    enum role role;                  /* of a client, as its request is handed in */
    uint64_t node;                   /* an agent's member id */
    uint64_t id;                     /* of its ForwardedRequest */
};

/* Each requester is answered exactly once. */
void requester_reply(struct agent *agent, const struct requester *requester, Mha__ControlReply *reply);
void requester_reply_text(struct agent *agent, const struct requester *requester, const char *error,
                          const char *message);

#endif
