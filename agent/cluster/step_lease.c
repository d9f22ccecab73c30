/* step_lease.c - how long this node's leases last, and where they are sent. */
#include "agent/cluster/additional.h"
#include "agent/cluster/step.h"

/* The lease of raft, or that of a pause which this agent proposed: from the moment before its proposal. */
static uint64_t lease_until(const struct step *step)
{
    const struct cluster_pause *pause = &step->input.state->pause;
    uint64_t until_us = step->input.raft->lease_until_us;

    if (pause->id && step->pause_proposed_us && !step->resuming && pause->epoch == step->input.raft->term &&
        step->pause_proposed_us + pause->length_us > until_us)
        until_us = step->pause_proposed_us + pause->length_us;
    return until_us;
}

static void lease_address(struct step *step, uint64_t until_us)
{
    const struct policy_output *output = &step->output;
    const Mha__VipState *vip = step->facts.vip;
    struct step_action *action;

    if (output->vip_hold && until_us) {
        action = step_add(step, STEP_VIP_LEASE);
        action->epoch = output->lease_epoch;
        action->until_us = until_us;
        if (until_us > step->vip_until_us)
            step->vip_until_us = until_us;
    } else if (!output->vip_leave &&
               (policy_vip_any_held(vip) || policy_vip_leased_until_us(vip) ||
                /* a lease that is not answered yet, too, and one that an earlier agent gave for a pause */
                step->input.now_us < step->vip_until_us || step->input.state->pause.id)) {
        action = step_add(step, STEP_VIP_RELEASE);
        action->epoch = step->input.raft->term;
    }
}

/* A database's lease is not taken back: what was given runs out by itself, and the dbworker fences in time
 * (worker_judge), as vipd removes the address (lease_next). To end both earlier the policy fences and
 * releases the address. */
void step_give_leases(struct step *step)
{
    const struct policy_output *output = &step->output;
    uint64_t until_us = output->lease_epoch ? lease_until(step) : 0;
    bool news = output->lease_epoch != step->leased_epoch || until_us != step->leased_until_us;

    if (until_us == 0) {
        step->leased_epoch = 0;
        step->leased_until_us = 0;
    } else if (news && step->facts.has_worker) {
        struct step_action *action = step_add(step, STEP_LEASE);
        action->epoch = output->lease_epoch;
        action->until_us = until_us;
        action->paused = step->input.state->pause.id && !step->resuming;
    }
    if (step->facts.vip)
        lease_address(step, until_us);
}

void step_lease_readers(struct step *step)
{
    uint64_t term = step->input.raft->term;

    readers_decide(&step->readers, &step->facts.readers, &step->input);
    for (unsigned i = 0; i < step->facts.readers.count; i++) {
        const struct reader_lease *lease = &step->readers.leases[i];
        struct step_action *action;

        if (!lease->known)
            continue;
        action = step_add(step, STEP_READER_LEASE);
        action->reader = i;
        action->epoch = lease->until_us ? lease->epoch : term;
        action->until_us = lease->until_us;
    }
    if (step->readers.news)
        step_add(step, STEP_REPORT);
}

bool step_adopt(const struct step *step, struct step_action *lease)
{
    *lease = (struct step_action){.act = STEP_LEASE,
                                  .epoch = step->leased_epoch,
                                  .until_us = step->leased_until_us,
                                  .paused = step->leased_epoch && step->input.state->pause.id};
    return step->leased_epoch != 0;
}

/* ---- a pause ---- */

void step_pause(struct step *step)
{
    step->pause_proposed_us = step->input.now_us;
}

void step_resume(struct step *step)
{
    step->resuming = true;
}

/* It ends first at the enforcers, then in the log. */
void step_end_pause(struct step *step)
{
    const struct raft_status *raft = step->input.raft;
    const struct cluster_pause *pause = &step->input.state->pause;
    uint64_t now_us = step->input.now_us;
    uint64_t since_us = step->pause_proposed_us ? step->pause_proposed_us : raft->leader_since_us;

    if (!pause->id) {
        step->resuming = false;
        if (!step->proposed_index && !step->output.propose) /* it may still be on its way */
            step->pause_proposed_us = 0;
        return;
    }
    if (pause->holder != step->facts.id || raft->role != RAFT_LEADER || !raft->ready)
        return;
    if (now_us >= since_us + pause->length_us)
        step->resuming = true;
    if (!step->resuming || step->proposed_index || step->output.propose)
        return;
    if (step->facts.vip &&
        policy_vip_leased_until_us(step->facts.vip) > now_us + step->input.settings.election_us)
        return; /* not shortened yet */
    step->resume = (struct cluster_command){.kind = COMMAND_RESUME, .id = pause->id};
    step_add(step, STEP_PROPOSE)->command = &step->resume;
}
