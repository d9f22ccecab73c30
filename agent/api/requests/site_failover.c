#include "agent/api/requests/site_failover.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/cluster/site_requests.h"
#include "common/base/clock.h"
#include "common/base/message.h"
#include "common/base/moment.h"
#include "common/group/generation.h"
#include "common/group/unapplied.h"

struct whole_log {
    struct cluster_state state;
    bool unreadable;
};

static void apply_to_copy(void *context, const void *data, size_t size)
{
    struct whole_log *log = context;
    struct cluster_command command;

    if (cluster_command_unpack(data, size, &command))
        cluster_state_apply(&log->state, &command);
    else
        log->unreadable = true;
}

static void found_generation(struct agent *agent, struct cluster_state *state,
                             const struct site_failover_plan *plan, struct proposal *out)
{
    struct group_founding founding = {.voter_count = plan->voter_count,
                                      .at_s = (uint32_t)(clock_wall_us() / SECOND_US)};
    char names[POLICY_NODES_MAX][GROUP_NAME_BYTES];
    const char *void_because = cluster_state_apply(state, &plan->command);
    Mha__ClusterState *message = cluster_state_to_message(state);
    uint8_t *bytes = message ? message_pack(&message->base, &founding.state_size) : NULL;
    struct error err;

    for (unsigned i = 0; i < plan->voter_count; i++) { /* the plan's point into the group */
        snprintf(names[i], sizeof names[i], "%s", plan->voters[i]);
        founding.voters[i] = names[i];
    }
    founding.state = bytes;
    if (void_because || !bytes)
        proposal_refuse(out, "%s", void_because ? void_because : "the agent is out of memory");
    else if (group_found_generation(agent->group, &founding, &err) != ERR_OK)
        proposal_refuse(out, "%s", err.text);
    free(bytes);
    mha__cluster_state__free_unpacked(message, NULL);
    agent_gather(agent);
}

bool site_failover_accept(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    static struct whole_log log;
    const Mha__FailoverRequest *failover = asked->failover;
    struct site_failover request = {.site = text_after(failover->to, SITE_AS_TARGET),
                                    .old_primary_is_off = failover->old_primary_is_off,
                                    .others_are_off = failover->others_are_off};
    struct policy_input input = agent->step.input;
    struct site_failover_plan plan;
    bool sound;

    if (!agent->raft.leader) {
        log = (struct whole_log){.state = agent->state};
        group_visit_unapplied(agent->group, apply_to_copy, &log);
        if (log.unreadable)
            return proposal_refuse(out,
                                   "this host's log has a newer version's commands; install that version");
        memset(&log.state.force, 0, sizeof log.state.force); /* this one takes its place */
        input.state = &log.state;
    }
    sound = policy_plan_site_failover(&input, &request, &plan, out->error, sizeof out->error);
    out->command = plan.command;
    if (failover->explain)
        snprintf(out->message, sizeof out->message, "%s", plan.loss);
    if (!sound || failover->explain || plan.voter_count == 0)
        return sound;
    snprintf(plan.command.by, sizeof plan.command.by, "%s", asked->by);
    for (unsigned i = 0; i < plan.lift_count; i++)
        cluster_state_apply(&log.state, &plan.lifts[i]);
    found_generation(agent, &log.state, &plan, out);
    return false;
}
