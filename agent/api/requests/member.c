/* member.c - `mhactl member add`, `remove` and `replace`. */
#include <stdio.h>
#include <string.h>

#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "common/base/clock.h"

static const struct member_change {
    enum group_change change;
    const char *words;
} changes[] = {
    [MHA__MEMBER_CHANGE__MEMBER_CHANGE_ADD] = {GROUP_ADD, "the addition"},
    [MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE] = {GROUP_REMOVE, "the removal"},
    [MHA__MEMBER_CHANGE__MEMBER_CHANGE_REPLACE] = {GROUP_REPLACE, "the replacement"},
};

/* NULL: this version does not know it. */
static const struct member_change *find_change(Mha__MemberChange asked)
{
    return (size_t)asked < sizeof changes / sizeof changes[0] && changes[asked].words ? &changes[asked]
                                                                                      : NULL;
}

static void describe_member(const Mha__ControlRequest *asked, char *text, size_t size)
{
    const struct member_change *known = find_change(asked->member->change);

    snprintf(text, size, "%s of member %s", known ? known->words : "a change", asked->member->name);
}

/* A node that holds something the cluster needs must stay. */
static bool may_leave(const struct agent *agent, const char *name, enum group_change change,
                      char why[ERROR_TEXT_BYTES])
{
    const struct policy_input *input = &agent->step.input;
    const struct policy_node *node = policy_find_named(input, name);

    if (!node) /* the group itself refuses a name that nobody has */
        return true;
    return change == GROUP_REPLACE ? policy_may_be_replaced(input, node->id, why, ERROR_TEXT_BYTES)
                                   : policy_may_leave(input, node->id, why, ERROR_TEXT_BYTES);
}

static bool may_join(const struct agent *agent, const char *name, struct proposal *out)
{
    struct group_non_member non_members[GROUP_NON_MEMBERS_MAX];
    unsigned count = group_non_members(agent->group, non_members, GROUP_NON_MEMBERS_MAX);
    unsigned data = 0, arbiters = 0;

    for (unsigned i = 0; i < agent->step.input.node_count; i++) {
        data += !agent->step.input.nodes[i].arbiter;
        arbiters += agent->step.input.nodes[i].arbiter;
    }
    for (unsigned i = 0; i < count; i++) {
        bool arbiter = non_members[i].arbiter;

        if (strcmp(non_members[i].name, name) != 0)
            continue;
        if (arbiter ? arbiters >= 1 : data >= AGENT_DATA_NODES_MAX)
            return proposal_refuse(out, "%s would be one %s too many: a cluster has at most %u of them", name,
                                   arbiter ? "arbiter" : "data node", arbiter ? 1 : AGENT_DATA_NODES_MAX);
        if (!arbiter && data >= 2 && !db_distinguishes_nodes(&agent->settings->database))
            return proposal_refuse(
                out,
                "%s would be the third data node, but all nodes replicate with one account, \"%s\", so "
                "their acknowledgements could not be told apart. First create an account for each node, "
                "put %%n for the node's name in replication_user everywhere, and restart the agents "
                "(during mhactl pause)",
                name, agent->settings->database.replication_user);
    }
    return true;
}

/* The only command that it proposes drains the node; the change is then left to leaving_step. */
static bool accept_member(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    const char *name = asked->member->name;
    const struct policy_node *node = policy_find_named(&agent->step.input, name);
    const struct member_change *known = find_change(asked->member->change);
    char stays[ERROR_TEXT_BYTES];
    struct error err;

    if (!known)
        return proposal_refuse(out,
                               "this version does not know the change; install the same version everywhere");
    if (known->change == GROUP_ADD && !may_join(agent, name, out))
        return false;
    if (known->change != GROUP_ADD && !may_leave(agent, name, known->change, stays)) {
        if (!asked->member->drain || !node || node->arbiter)
            return proposal_refuse(out, "%s", stays);
        const struct cluster_exclusion *exclusion = cluster_exclusion_find(&agent->state, node->id);
        if (exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN && !exclusion->cancelled)
            return false; /* it is on its way out of the sync set already */
        out->traced = (struct policy_request){.kind = POLICY_REQUEST_DRAIN, .node = node->id};
        return policy_request_drain(&agent->step.input, node->id, &out->command, out->error,
                                    sizeof out->error);
    }
    if (group_change_member(agent->group, known->change, name, &err) != ERR_OK)
        proposal_refuse(out, "%s", err.text);
    return false;
}

static void note_leaving(struct api_parts *parts, const Mha__ControlRequest *asked)
{
    struct leaving *leaving = &parts->leaving;
    enum group_change change = changes[asked->member->change].change;
    char why[ERROR_TEXT_BYTES];

    agent_gather(parts->agent);
    if (!asked->member->drain || may_leave(parts->agent, asked->member->name, change, why))
        return;
    snprintf(leaving->name, sizeof leaving->name, "%s", asked->member->name);
    leaving->change = change;
    leaving->until_us = clock_now_us() + request_timeout_us(&request_member, parts->agent, asked);
}

/* false: not yet. */
static bool let_leave(struct agent *agent, const struct leaving *leaving)
{
    char why[ERROR_TEXT_BYTES];
    struct error err;

    agent_gather(agent);
    if (!policy_find_named(&agent->step.input, leaving->name))
        return true; /* by a repeated request; a new member of that name is not meant */
    return may_leave(agent, leaving->name, leaving->change, why) &&
           group_change_member(agent->group, leaving->change, leaving->name, &err) == ERR_OK;
}

void leaving_step(struct leaving *leaving, struct agent *agent)
{
    if (leaving->name[0] &&
        (agent->raft.role != RAFT_LEADER || clock_now_us() > leaving->until_us || let_leave(agent, leaving)))
        leaving->name[0] = '\0';
}

static void note_namesake(const struct agent *agent, struct outcome *outcome)
{
    struct group_member member;

    if (agent_member_named(agent, outcome->asked->member->name, &member))
        outcome->id = member.id;
}

static bool member_seen(const struct agent *agent, struct outcome *outcome)
{
    const char *name = outcome->asked->member->name;
    struct group_member member;
    /* This node is always found, though it may be the one that was removed. */
    bool there = agent_member_named(agent, name, &member) && !member.outside;

    if (!group_settled(agent->group))
        return false;
    if (outcome->asked->member->change == MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE)
        return !there &&
               outcome_done(outcome,
                            "%s is no longer a member; if its host still exists, run `mhactl leave` there",
                            name);
    if (there && member.id != outcome->id && member.voteless)
        return outcome_done(outcome, "%s is a member, without a vote", name);
    return there && member.id != outcome->id &&
           outcome_done(
               outcome, "%s is a member, and votes%s", name,
               member.voter ? "" : " once there is a third member: two voters are less available than one");
}

const struct request_kind request_member = {
    .role = ROLE_ADMIN,
    .words_of = describe_member,
    .accept = accept_member,
    .follow_up = note_leaving,
    .outcome_begin = note_namesake,
    .outcome_seen = member_seen,
};
