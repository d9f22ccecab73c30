#include "agent/api/links/donor.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/clock.h"

/* The donor's child starts, listens and says where: a matter of a moment, but its host may be busy. */
#define DONATE_US 20000000u
/* The node that asks may have applied its rebuild before this one has. */
#define CATCH_UP_US 5000000u

struct donor {
    struct agent *agent;
    struct forwards *forwards;
    bool answering;
    struct requester requester; /* of the donation that is being prepared here */
    unsigned rate_mb;
    uint64_t wait_until_us; /* for its rebuild to be in the log; 0: it does not wait */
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

void donor_step(struct donor *donor)
{
    const struct cluster_exclusion *exclusion;
    const char *name;
    struct error err;

    if (!donor->wait_until_us)
        return;
    exclusion = cluster_exclusion_find(&donor->agent->state, donor->requester.node);
    name = agent_node_name(donor->agent, donor->requester.node);
    if (exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD && !exclusion->cancelled) {
        donor->wait_until_us = 0;
        if (rebuild_child_donate(donor->agent->rebuild, name, donor->rate_mb, on_donating, donor, &err) !=
            ERR_OK)
            on_donating(donor, NULL, err.text);
    } else if (clock_now_us() >= donor->wait_until_us) {
        donor->wait_until_us = 0;
        error_set(&err, ERR_REFUSED, "the donor knows of no rebuild of %s, and gives no copy", name);
        on_donating(donor, NULL, err.text);
    }
}

void donor_answer(struct donor *donor, const struct requester *requester, const Mha__DonateRequest *asked)
{
    if (donor->answering) {
        requester_reply_text(donor->agent, requester, "this node is already preparing to be a donor", "");
        return;
    }
    donor->requester = *requester;
    donor->rate_mb = asked->rate_mb;
    donor->answering = true;
    donor->wait_until_us = clock_now_us() + CATCH_UP_US;
    donor_step(donor);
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
