/* check.c - `mhactl check`, and the members' questions for their own checks. */
#include "agent/api/check/certificate_check.h"
#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "agent/api/tries/addresses.h"

static void answer_check(struct api_parts *parts, const struct requester *requester,
                         const Mha__ControlRequest *asked)
{
    if (requester->role == ROLE_OBSERVER)
        checks_observe(parts->checks, requester);
    else if (asked->check->trust)
        checks_gather_trust(parts->checks, requester);
    else if (asked->check->local)
        checks_local(parts->checks, requester, asked->check->switchover);
    else
        checks_all(parts->checks, requester);
}

static void answer_agents_check(struct api_parts *parts, const struct requester *requester,
                                const Mha__ControlRequest *asked)
{
    if (asked->check->visit)
        visits_serve(address_tries_visits(parts->agent->address_tries), requester, asked->check->visit);
    else if (asked->check->configuration)
        checks_give_configuration(parts->checks, requester);
    else if (asked->check->trust)
        certificate_check_give_trust(parts->agent, requester);
    else if (asked->check->regular)
        checks_kept(parts->checks, requester);
    else
        checks_local(parts->checks, requester, asked->check->switchover);
}

const struct request_kind request_check = {
    .role = ROLE_OBSERVER,
    .answer = answer_check,
    .answer_agent = answer_agents_check,
};
