/* follow_vip.c - carries out this host's part in a change of the virtual IP (agent/vip/change.h). */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/agent.h"
#include "agent/cluster/vip.h"
#include "common/base/log.h"

void agent_check_vip(struct agent *agent, struct vip_editor *editor, const char *address, bool in_service)
{
    Mha__VipEdit edit = MHA__VIP_EDIT__INIT;
    char path[PATH_MAX];

    edit.config = realpath(agent->config_path, path) ? path : (char *)agent->config_path;
    edit.address = (char *)address;
    edit.port = agent->settings->database.port;
    edit.in_service = in_service;
    vip_editor_check(editor, agent->settings->vip_change_socket, &edit, agent->turn);
}

static void adopt_address(struct agent *agent, const char *address)
{
    log_notice("the virtual IP of this host is now %s; it was %s", address, agent->vip_address);
    snprintf(agent->vip_address, VIP_ADDRESS_BYTES, "%s", address);
    vip_set_address(agent->vip, address);
    vip_clients_set_address(agent->vip_clients, address);
}

void agent_follow_vip(struct agent *agent)
{
    const struct policy_input *input = &agent->step.input;
    struct vip_change *change = &agent->vip_change, before = *change;
    const struct vip_change_facts facts = {
        .now_us = input->now_us,
        .id = cluster_vip_awaits(&agent->state.vip, input->self->id) ? agent->state.vip.id : 0,
        .address = agent->state.vip.address,
        .may_begin = policy_may_change_vip(input),
        .leased = agent->vip_address,
        .vipd = vip_get_state(agent->vip),
        .term = agent->raft.term,
        .answer = agent->vip_editor.answer};

    switch (vip_change_next(change, &facts)) {
    case VIP_DO_CHECK:
        agent_check_vip(agent, &agent->vip_editor, change->address, true);
        break;
    case VIP_DO_SAVE:
        vip_editor_save(&agent->vip_editor, change->switches);
        break;
    case VIP_DO_ADOPT:
        adopt_address(agent, change->address);
        break;
    case VIP_DO_REVERT:
        adopt_address(agent, change->previous);
        break;
    case VIP_DO_NOTHING:
        break;
    }
    if (change->phase == VIP_IDLE)
        vip_editor_close(&agent->vip_editor);
    if (vip_change_releases(change))
        vip_release(agent->vip, agent->raft.term);
    if (change->trouble[0] && strcmp(change->trouble, before.trouble) != 0)
        log_error("virtual IP: %s", change->trouble);
    if (change->phase != before.phase)
        agent_wake(agent);
}
