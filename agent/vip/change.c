#include "agent/vip/change.h"

#include <stdio.h>
#include <string.h>

static void enter_phase(struct vip_change *change, enum vip_phase phase, uint64_t until_us)
{
    change->phase = phase;
    change->until_us = until_us;
    change->switches = phase == VIP_RELEASING || (change->switches && phase != VIP_IDLE);
}

static enum vip_change_action fail_change(struct vip_change *change, uint64_t now_us, const char *why)
{
    snprintf(change->trouble, sizeof change->trouble, "cannot change to %s: %s", change->address, why);
    change->retry_us = change->retry_us ? 2 * change->retry_us : VIP_CHANGE_RETRY_US;
    if (change->retry_us > VIP_CHANGE_RETRY_MAX_US)
        change->retry_us = VIP_CHANGE_RETRY_MAX_US;
    enter_phase(change, VIP_IDLE, now_us + change->retry_us);
    return VIP_DO_NOTHING;
}

static enum vip_change_action complete_change(struct vip_change *change)
{
    change->done = true;
    change->trouble[0] = '\0';
    enter_phase(change, VIP_IDLE, 0);
    return VIP_DO_NOTHING;
}

/* vipd names no interface for an address that is not in its file. */
static bool is_in_force(const struct vip_change *change, const struct vip_change_facts *facts)
{
    return strcmp(facts->leased, change->address) == 0 && facts->vipd->connected && facts->vipd->interface[0];
}

static enum vip_change_action begin_change(struct vip_change *change, const struct vip_change_facts *facts)
{
    if (facts->id != change->id) {
        *change = (struct vip_change){.id = facts->id};
        snprintf(change->address, sizeof change->address, "%s", facts->address);
        snprintf(change->previous, sizeof change->previous, "%s", facts->leased);
    }
    if (!change->id || change->done || !facts->may_begin || facts->now_us < change->until_us)
        return VIP_DO_NOTHING;
    if (!facts->vipd->connected)
        return fail_change(change, facts->now_us, facts->vipd->reason);
    enter_phase(change, VIP_CHECKING, facts->now_us + VIP_CHANGE_EDITOR_US);
    return VIP_DO_CHECK;
}

static enum vip_change_action save_address(struct vip_change *change, uint64_t now_us)
{
    enter_phase(change, VIP_SAVING, now_us + VIP_CHANGE_EDITOR_US);
    return VIP_DO_SAVE;
}

static enum vip_change_action hear_editor(struct vip_change *change, const struct vip_change_facts *facts)
{
    uint64_t now_us = facts->now_us;

    if (!facts->answer)
        return now_us < change->until_us
                   ? VIP_DO_NOTHING
                   : fail_change(change, now_us, "mha4rdb-vip@.service does not respond");
    if (facts->answer[0])
        return fail_change(change, now_us, facts->answer);
    if (change->phase == VIP_SAVING) {
        enter_phase(change, VIP_RETURNING, now_us + VIP_CHANGE_VIPD_US);
        return change->switches ? VIP_DO_ADOPT : VIP_DO_NOTHING;
    }
    if (facts->id != change->id || !facts->may_begin)
        enter_phase(change, VIP_IDLE, now_us);
    else if (is_in_force(change, facts))
        return save_address(change, now_us);
    else
        enter_phase(change, VIP_RELEASING, now_us + VIP_CHANGE_VIPD_US);
    return VIP_DO_NOTHING;
}

static enum vip_change_action advance_change(struct vip_change *change, const struct vip_change_facts *facts)
{
    const struct vip_state *vipd = facts->vipd;

    switch (change->phase) {
    case VIP_IDLE:
        return begin_change(change, facts);
    case VIP_CHECKING:
    case VIP_SAVING:
        return hear_editor(change, facts);
    case VIP_RELEASING:
        if (vipd->released_epoch >= facts->term && !vipd->held)
            return save_address(change, facts->now_us);
        break;
    case VIP_RETURNING:
        if (!vipd->connected)
            break;
        if (is_in_force(change, facts))
            return complete_change(change);
        fail_change(
            change, facts->now_us,
            "it is in vipd.conf, but the running mha4rdb-vipd does not know it; restart vipd with that file");
        return VIP_DO_REVERT;
    }
    if (facts->now_us < change->until_us)
        return VIP_DO_NOTHING;
    return fail_change(change, facts->now_us,
                       !vipd->connected   ? vipd->reason
                       : vipd->trouble[0] ? vipd->trouble
                                          : "mha4rdb-vipd has not released the old address");
}

enum vip_change_action vip_change_next(struct vip_change *change, const struct vip_change_facts *facts)
{
    enum vip_change_action action = advance_change(change, facts);

    /* Whatever failed, the host has the address: its files were edited by hand, or vipd was only slow. */
    if (change->phase == VIP_IDLE && change->trouble[0] && is_in_force(change, facts))
        return complete_change(change);
    return action;
}

bool vip_change_releases(const struct vip_change *change)
{
    return change->switches && change->phase != VIP_RETURNING;
}

Mha__VipProgress vip_change_progress(const struct vip_change *change)
{
    return change->done         ? MHA__VIP_PROGRESS__VIP_DONE
           : change->switches   ? MHA__VIP_PROGRESS__VIP_SWITCHING
           : change->trouble[0] ? MHA__VIP_PROGRESS__VIP_FAILED
                                : MHA__VIP_PROGRESS__VIP_PENDING;
}
