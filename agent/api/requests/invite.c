/* invite.c - `mhactl invite`. */
#include <stdio.h>

#include "agent/api/parts.h"
#include "agent/api/requests/table.h"

static void describe_invite(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "a code for a new %s%s%s%.64s", asked->invite->arbiter ? "arbiter" : "host",
             asked->invite->full_key ? " that may have the cluster's key" : "",
             asked->invite->replace[0] ? " to replace " : "", asked->invite->replace);
}

static void answer_invite(struct api_parts *parts, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    join_invite(parts->join, requester, asked->invite);
}

const struct request_kind request_invite = {
    .role = ROLE_ADMIN, .words_of = describe_invite, .answer = answer_invite};
