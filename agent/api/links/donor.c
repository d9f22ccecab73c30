#include "agent/api/links/donor.h"

#include <stdio.h>
#include <stdlib.h>

/* The donor's child starts, listens and says where: a matter of a moment, but its host may be busy. */
#define DONATE_US 20000000u

struct donor {
    struct agent *agent;
    struct forwards *forwards;
    bool answering;
    struct requester requester; /* of the donation that is being prepared here */
};

static void on_answered(void *context, const Mha__ControlReply *reply)
{
    struct donor *donor = context;

    if (!reply)
        rebuild_child_offer(donor->agent->rebuild, "",
                            "the donor's agent did not respond; is it the same version?");
    else
        rebuild_child_offer(donor->agent->rebuild, reply->message, reply->error);
}

void donor_ask(struct donor *donor, const char *name, unsigned rate_mb)
{
    struct agent *agent = donor->agent;
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__DonateRequest donate = MHA__DONATE_REQUEST__INIT;
    struct group_member member;
    char why[256];

    if (!agent_member_named(agent, name, &member))
        member = (struct group_member){0};
    donate.to = (char *)agent->settings->group.node;
    donate.rate_mb = rate_mb;
    request.body_case = MHA__CONTROL_REQUEST__BODY_DONATE;
    request.donate = &donate;
    if (!member.id || !member.connected)
        snprintf(why, sizeof why, "%s, the donor, is not connected: %s", name,
                 member.id ? member.trouble : "it is not a member");
    else if (!forward_send(donor->forwards, member.id, &request, DONATE_US, on_answered, donor))
        snprintf(why, sizeof why, "%s, the donor, could not be contacted: too many requests are in progress",
                 name);
    else
        return;
    rebuild_child_offer(agent->rebuild, "", why);
}

static void on_donating(void *context, const char *message, const char *error)
{
    struct donor *donor = context;

    donor->answering = false;
    requester_reply_text(donor->agent, &donor->requester, error ? error : "", error ? "" : message);
}

void donor_answer(struct donor *donor, const struct requester *requester, const Mha__DonateRequest *asked)
{
    struct error err;

    if (donor->answering) {
        requester_reply_text(donor->agent, requester, "this node is already preparing to be a donor", "");
        return;
    }
    donor->requester = *requester;
    donor->answering = true;
    if (rebuild_child_donate(donor->agent->rebuild, asked->to, asked->rate_mb, on_donating, donor, &err) ==
        ERR_OK)
        return;
    donor->answering = false;
    requester_reply_text(donor->agent, requester, err.text, "");
}

struct donor *donor_new(struct agent *agent, struct forwards *forwards)
{
    struct donor *donor = calloc(1, sizeof *donor);

    if (donor)
        *donor = (struct donor){.agent = agent, .forwards = forwards};
    return donor;
}

void donor_free(struct donor *donor)
{
    free(donor);
}
