#include "agent/api/requester.h"

#include "agent/api/forward.h"
#include "common/base/log.h"

/* The second line about a command (audit.h). */
static void log_outcome(const char *command, const Mha__ControlReply *reply)
{
    if (!command[0])
        return;
    if (reply->error[0])
        log_notice("%s: not done: %s", command, reply->error);
    else
        log_notice("%s: done%s%s", command, reply->message[0] ? ": " : "", reply->message);
}

void requester_reply(struct agent *agent, const struct requester *requester, Mha__ControlReply *reply)
{
    if (!requester->request) {
        forward_reply(agent, requester->node, requester->id, reply);
        return;
    }
    log_outcome(control_request_note(requester->request), reply);
    control_reply_message(requester->request, &reply->base);
}

void requester_reply_text(struct agent *agent, const struct requester *requester, const char *error,
                          const char *message)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.error = (char *)error;
    reply.message = (char *)message;
    requester_reply(agent, requester, &reply);
}
