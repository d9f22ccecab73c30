#include "agent/api/accept.h"
#include "agent/api/audit.h"
#include "agent/api/config.h"
#include "agent/cluster/vip.h"

#include <stdio.h>
#include <string.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/priority.h"
#include "agent/cluster/restore.h"
#include "common/base/clock.h"

static bool accept_to(struct agent *agent, const char *name, uint64_t *id, char *error, size_t size)
{
    const struct policy_node *node = name[0] ? policy_find_named(&agent->step.input, name) : NULL;

    *id = node ? node->id : 0;
    if (name[0] && !node)
        snprintf(error, size, "no node is called \"%s\"; see mhactl status", name);
    return !name[0] || node;
}

/* A node that holds something the cluster needs must stay. */
static bool may_leave(const struct agent *agent, const char *name, Mha__MemberChange change, char *error,
                      size_t size)
{
    const struct policy_node *node = policy_find_named(&agent->step.input, name);

    if (!node) /* of a name that nobody has the group itself tells */
        return true;
    return change == MHA__MEMBER_CHANGE__MEMBER_CHANGE_REPLACE
               ? policy_may_be_replaced(&agent->step.input, node->id, error, size)
               : policy_may_leave(&agent->step.input, node->id, error, size);
}

static bool may_join(const struct agent *agent, const char *name, char *error, size_t size)
{
    struct group_non_member non_members[GROUP_NON_MEMBERS_MAX];
    unsigned count = group_non_members(agent->group, non_members, GROUP_NON_MEMBERS_MAX);
    unsigned data = 0, arbiters = 0;

    for (unsigned i = 0; i < agent->step.input.node_count; i++) {
        data += !agent->step.input.nodes[i].arbiter;
        arbiters += agent->step.input.nodes[i].arbiter;
    }
    for (unsigned i = 0; i < count; i++) {
        if (strcmp(non_members[i].name, name) != 0)
            continue;
        if (non_members[i].arbiter ? arbiters >= 1 : data >= AGENT_DATA_NODES_MAX) {
            snprintf(error, size, "%s would be one %s too many: a cluster has at most %u of them", name,
                     non_members[i].arbiter ? "arbiter" : "data node",
                     non_members[i].arbiter ? 1 : AGENT_DATA_NODES_MAX);
            return false;
        }
        if (!non_members[i].arbiter && data >= 2 && !db_distinguishes_nodes(&agent->settings->database)) {
            snprintf(error, size,
                     "%s would be the third data node, but all nodes replicate with one account, \"%s\", so "
                     "their acknowledgements could not be told apart. First create an account for each node, "
                     "put %%n for the node's name in replication_user everywhere, and restart the agents "
                     "(during mhactl pause)",
                     name, agent->settings->database.replication_user);
            return false;
        }
    }
    return true;
}

static bool find_change(Mha__MemberChange asked, enum group_change *change)
{
    static const enum group_change changes[] = {[MHA__MEMBER_CHANGE__MEMBER_CHANGE_ADD] = GROUP_ADD,
                                                [MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE] = GROUP_REMOVE,
                                                [MHA__MEMBER_CHANGE__MEMBER_CHANGE_REPLACE] = GROUP_REPLACE};

    if (asked <= MHA__MEMBER_CHANGE__MEMBER_CHANGE_NONE ||
        (size_t)asked >= sizeof changes / sizeof changes[0])
        return false;
    *change = changes[asked];
    return true;
}

/* true: `command` drains the node, and the change is for later (api_accept_drained). */
static bool accept_member(struct agent *agent, const Mha__MemberRequest *asked,
                          struct policy_request *request, struct cluster_command *command, char *error,
                          size_t size)
{
    const struct policy_node *node = policy_find_named(&agent->step.input, asked->name);
    char stays[ERROR_TEXT_BYTES];
    enum group_change change;
    struct error err;

    if (!find_change(asked->change, &change)) {
        snprintf(error, size, "this version does not know the change; install the same version everywhere");
        return false;
    }
    if (change == GROUP_ADD && !may_join(agent, asked->name, error, size))
        return false;
    if (change != GROUP_ADD && !may_leave(agent, asked->name, asked->change, stays, sizeof stays)) {
        if (!asked->drain || !node || node->arbiter) {
            snprintf(error, size, "%s", stays);
            return false;
        }
        const struct cluster_exclusion *exclusion = cluster_exclusion_find(&agent->state, node->id);
        if (exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN && !exclusion->cancelled)
            return false; /* it is on its way out of the sync set already */
        *request = (struct policy_request){.kind = POLICY_REQUEST_DRAIN, .node = node->id};
        return policy_request_drain(&agent->step.input, node->id, command, error, size);
    }
    if (group_change_member(agent->group, change, asked->name, &err) != ERR_OK)
        snprintf(error, size, "%s", err.text);
    return false;
}

bool api_accept_drained(struct agent *agent, const char *name, Mha__MemberChange asked)
{
    char why[ERROR_TEXT_BYTES];
    enum group_change change;
    struct error err;

    agent_gather(agent);
    if (!policy_find_named(&agent->step.input, name))
        return true; /* by a repeated request; a new member of that name is not meant */
    if (!find_change(asked, &change) || !may_leave(agent, name, asked, why, sizeof why))
        return false;
    if (group_change_member(agent->group, change, name, &err) == ERR_OK)
        return true;
    return false;
}

bool api_waits_for_drain(struct agent *agent, const Mha__ControlRequest *asked)
{
    char why[ERROR_TEXT_BYTES];

    agent_gather(agent);
    return asked->body_case == MHA__CONTROL_REQUEST__BODY_MEMBER && asked->member->drain &&
           !may_leave(agent, asked->member->name, asked->member->change, why, sizeof why);
}

static bool accept_rebuild(struct agent *agent, const Mha__RebuildRequest *asked,
                           struct policy_request *request, struct cluster_command *command, char *error,
                           size_t size)
{
    uint64_t node, donor;

    if (!accept_to(agent, asked->node, &node, error, size) ||
        !accept_to(agent, asked->donor, &donor, error, size))
        return false;
    if (asked->action == MHA__REBUILD_ACTION__REBUILD_CANCEL) {
        *request = (struct policy_request){.kind = POLICY_REQUEST_CANCEL, .node = node};
        return policy_request_cancel(&agent->step.input, node, command, error, size);
    }
    *request = (struct policy_request){
        .kind = POLICY_REQUEST_REBUILD, .node = node, .donor = donor, .rate_mb = asked->rate_mb};
    return policy_request_rebuild(&agent->step.input, node, donor, asked->rate_mb, command, error, size) &&
           (!asked->discard || policy_allow_discarding(&agent->step.input, command, error, size));
}

static bool accept_restore(struct agent *agent, const Mha__RestoreRequest *asked,
                           struct cluster_command *command, char *error, size_t size)
{
    char target[CLUSTER_TEXT_BYTES - 16];
    uint64_t node;

    if (!accept_to(agent, asked->node, &node, error, size))
        return false;
    if (asked->cancel)
        return policy_request_restore_cancel(&agent->step.input, node, command, error, size);
    if (!policy_request_restore(&agent->step.input, node, asked->without_primary, asked->old_primary_is_off,
                                command, error, size))
        return false;
    audit_reason(asked->target, target, sizeof target);
    snprintf(command->text, sizeof command->text, "restored to %s", target);
    return true;
}

bool api_switchover_target(struct agent *agent, const Mha__SwitchoverRequest *asked, uint64_t *target,
                           char *error, size_t size)
{
    struct cluster_command command;
    uint64_t to;

    error[0] = '\0';
    agent_gather(agent);
    if (!accept_to(agent, asked->to, &to, error, size) ||
        !policy_mode(&agent->step.input)
             ->request_switchover(&agent->step.input, to, agent->step.input.settings.switchover_timeout_us,
                                  &command, error, size))
        return false;
    *target = command.node;
    return true;
}

void api_accept(struct agent *agent, const Mha__ControlRequest *asked, char *error, size_t size,
                char *message, size_t message_size)
{
    struct policy_request request = {.kind = POLICY_REQUEST_NONE};
    struct cluster_command command;
    struct error err;
    uint64_t to;
    bool sound = false;

    error[0] = '\0';
    message[0] = '\0';
    agent_gather(agent);
    switch (asked->body_case) {
    case MHA__CONTROL_REQUEST__BODY_SWITCHOVER: {
        uint64_t timeout_ms = asked->switchover->timeout_ms;
        if (timeout_ms == 0)
            timeout_ms = agent->step.input.settings.switchover_timeout_us / 1000;
        if (!accept_to(agent, asked->switchover->to, &to, error, size))
            break;
        request = (struct policy_request){
            .kind = POLICY_REQUEST_SWITCHOVER, .node = to, .us = MS_TO_US(timeout_ms)};
        sound = policy_mode(&agent->step.input)
                    ->request_switchover(&agent->step.input, to, request.us, &command, error, size);
        break;
    }
    case MHA__CONTROL_REQUEST__BODY_FAILOVER:
        if (!asked->failover->accept_data_loss && !asked->failover->explain) {
            snprintf(error, size,
                     "a forced failover may lose acknowledged writes: confirm with --accept-data-loss, or "
                     "use mhactl switchover");
            break;
        }
        if (!accept_to(agent, asked->failover->to, &to, error, size))
            break;
        request = (struct policy_request){.kind = POLICY_REQUEST_FAILOVER,
                                          .node = to,
                                          .old_primary_is_off = asked->failover->old_primary_is_off};
        sound =
            policy_mode(&agent->step.input)
                ->request_failover(&agent->step.input, to, request.old_primary_is_off, &command, error, size);
        if (asked->failover->explain) { /* nothing is proposed; what is at stake is told in any case */
            policy_mode(&agent->step.input)->explain_force(&agent->step.input, to, message, message_size);
            return;
        }
        break;
    case MHA__CONTROL_REQUEST__BODY_PAUSE: {
        uint64_t length_ms = asked->pause->length_ms ? asked->pause->length_ms
                                                     : agent->step.input.settings.pause_length_us / 1000;
        if (length_ms > 600000) {
            snprintf(error, size, "a pause lasts at most 600000 ms");
            break;
        }
        request = (struct policy_request){.kind = POLICY_REQUEST_PAUSE, .us = MS_TO_US(length_ms)};
        sound = policy_request_pause(&agent->step.input, request.us, &command, error, size);
        if (sound)
            step_pause(&agent->step);
        break;
    }
    case MHA__CONTROL_REQUEST__BODY_RESUME:
        request.kind = POLICY_REQUEST_RESUME;
        sound = policy_request_resume(&agent->step.input, &command, error, size);
        if (sound) {
            policy_trace_request(&agent->tracer, &agent->step.input, &request, &command, "");
            step_resume(&agent->step);
            agent_wake(agent);
            return;
        }
        break;
    case MHA__CONTROL_REQUEST__BODY_VIP:
        sound = policy_request_vip(&agent->step.input, asked->vip->address, &command, error, size);
        break;
    case MHA__CONTROL_REQUEST__BODY_INIT:
        if (!accept_to(agent, asked->init->primary, &to, error, size))
            break;
        request = (struct policy_request){
            .kind = POLICY_REQUEST_INIT, .node = to, .discard_others = asked->init->discard_others};
        sound = policy_mode(&agent->step.input)
                    ->request_init(&agent->step.input, to, request.discard_others, &command, error, size);
        break;
    case MHA__CONTROL_REQUEST__BODY_REBUILD:
        sound = accept_rebuild(agent, asked->rebuild, &request, &command, error, size);
        break;
    case MHA__CONTROL_REQUEST__BODY_RESTORE:
        sound = accept_restore(agent, asked->restore, &command, error, size);
        if (sound && asked->restore->check) {
            snprintf(message, message_size, "nothing is blocking a restore");
            return;
        }
        break;
    case MHA__CONTROL_REQUEST__BODY_PRIORITY:
        request = (struct policy_request){.kind = POLICY_REQUEST_PRIORITY,
                                          .name = asked->priority->node,
                                          .priority = asked->priority->value};
        sound = policy_request_priority(&agent->step.input, request.name, request.priority, &command, error,
                                        size);
        break;
    case MHA__CONTROL_REQUEST__BODY_TRUST:
        if (!accept_to(agent, asked->trust->node, &to, error, size))
            break;
        request = (struct policy_request){.kind = POLICY_REQUEST_TRUST, .node = to};
        sound = policy_request_trust(&agent->step.input, to, &command, error, size);
        break;
    case MHA__CONTROL_REQUEST__BODY_MAINTENANCE:
        if (!accept_to(agent, asked->maintenance->node, &to, error, size))
            break;
        request = (struct policy_request){
            .kind = POLICY_REQUEST_MAINTENANCE, .node = to, .over = asked->maintenance->over};
        sound = policy_request_maintenance(&agent->step.input, to, request.over, &command, error, size);
        audit_reason(asked->reason, command.note, sizeof command.note);
        break;
    case MHA__CONTROL_REQUEST__BODY_CONFIG:
        sound = api_config_accept(agent, asked->config, &command, error, size);
        break;
    case MHA__CONTROL_REQUEST__BODY_MEMBER:
        sound = accept_member(agent, asked->member, &request, &command, error, size);
        break;
    default:
        snprintf(error, size, "this version does not know the request; install the same version everywhere");
    }
    policy_trace_request(&agent->tracer, &agent->step.input, &request, sound ? &command : NULL,
                         sound ? "" : error);
    if (sound)
        audit_copy(asked, command.by);
    if (sound && agent_propose(agent, &command, &err) != ERR_OK)
        snprintf(error, size, "%s", err.text);
    agent_wake(agent);
}

/* ---- a change of the members, from its asking to its end ---- */

void member_watch_begin(const struct agent *agent, const Mha__MemberRequest *asked, struct member_watch *out)
{
    struct group_member member;

    memset(out, 0, sizeof *out);
    snprintf(out->name, sizeof out->name, "%s", asked->name);
    out->change = asked->change;
    if (agent_member_named(agent, out->name, &member))
        out->id_before = member.id;
}

bool member_watch_done(const struct agent *agent, const struct member_watch *watch, char *text, size_t size)
{
    struct group_member member;
    /* This node is always found, though it may be the one that was removed. */
    bool there = agent_member_named(agent, watch->name, &member) && !member.outside;

    if (!group_settled(agent->group))
        return false;
    if (watch->change == MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE) {
        snprintf(text, size, "%s is no longer a member; if its host still exists, run `mhactl leave` there",
                 watch->name);
        return !there;
    }
    snprintf(text, size, "%s is a member, and votes%s", watch->name,
             there && !member.voter ? " once there is a third member: two voters are less available than one"
                                    : "");
    return there && member.id != watch->id_before;
}
