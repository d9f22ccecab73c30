/* step.c - the turn: from the policy's output to actions, and what became of them. */
#include "agent/cluster/step.h"

#include <stdio.h>
#include <string.h>

#include "agent/cluster/additional.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/policy_internal.h"

/* The worker bounds each operation itself; beyond this the agent no longer waits for its answer. */
#define OP_TIMEOUT_US 30000000u
#define FOLLOW_MORE_US 20000000u  /* it may first apply what was received from the former source */
#define DRAIN_MORE_US 3600000000u /* a backlog takes what it takes; the worker can be interrupted in it */
#define FENCE_PACE_US 100000u
#define WATCH_INTERVAL_US 5000u
#define WATCH_US 500000u
#define SERVER_QUIET_US 1000000u
#define REBUILD_AGAIN_US 1000000u /* after a program that could not be started */
#define WORKER_RETRY_MIN_US 20000u
#define WORKER_RETRY_MAX_US 1000000u
#define STOP_US 5000000u
#define BUSY_US 1000u /* what was due by the end of a turn */

void step_init(struct step *step)
{
    memset(step, 0, sizeof *step);
    mha__db_observation__init(&step->no_observation);
    step->worker_retry_us = WORKER_RETRY_MIN_US;
}

/* ---- the database ---- */

/* A worker reports at least as often as it probes, even if the database hangs. One that does not
 * hangs itself; the next one takes over the database as it is. */
static void end_hung_worker(struct step *step)
{
    const struct step_facts *facts = &step->facts;
    uint64_t timeout_us = step->input.settings.probe_timeout_us * 3;

    /* There is a step with every heartbeat, at least: this program stood still, and the worker perhaps with
     * it. */
    if (facts->now_us > step->decided_us + facts->settings.heartbeat_us + timeout_us / 3)
        step->worker_heard_us = facts->now_us;
    step->decided_us = facts->now_us;
    if (facts->has_worker && facts->db && facts->now_us > step->worker_heard_us + timeout_us)
        step_add(step, STEP_KILL_WORKER);
}

/* How long a request may take on top of what any may. */
static uint64_t more_us(const struct db_order *order)
{
    switch (order->op) {
    case DB_OP_CLOSE:
        return order->timeout_us;
    case DB_OP_DRAIN:
        return DRAIN_MORE_US;
    case DB_OP_FOLLOW:
        return FOLLOW_MORE_US;
    default:
        return 0;
    }
}

static void give_order(struct step *step)
{
    const struct db_order *order = &step->output.order;
    uint64_t now_us = step->input.now_us;

    if (order->op == DB_OP_FENCE) {
        if (step->facts.fencing || now_us < step->fence_again_us)
            return;
        step->fence_again_us = now_us + FENCE_PACE_US;
        step_add(step, STEP_FENCE)->until_us = now_us + OP_TIMEOUT_US;
    } else if (order->op != DB_OP_NONE) {
        received_complete_order(&step->received, &step->output.order);
        step_add(step, STEP_ORDER)->until_us = now_us + OP_TIMEOUT_US + more_us(order);
    }
}

static void watch_database(struct step *step)
{
    struct step_action *action;

    if (!step->output.db_watch || step->input.now_us + WATCH_US / 2 < step->watched_until_us)
        return;
    action = step_add(step, STEP_WATCH);
    action->interval_us = WATCH_INTERVAL_US;
    action->length_us = WATCH_US;
}

static void add_rebuild_action(struct step *step)
{
    const struct policy_input *input = &step->input;
    const struct policy_node *donor = policy_find_node(input, step->output.rebuild_from);
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__NodeReport *known = primary ? primary->report : NULL;
    const struct cluster_exclusion *exclusion;
    struct step_action *action;

    if (step->output.rebuild_cancel)
        step_add(step, STEP_CANCEL_REBUILD);
    if (!donor || !donor->report || step->stopping || step->facts.rebuilding ||
        input->now_us < step->rebuild_again_us ||
        !readers_are_gone(&step->readers, &step->facts.readers, input->now_us))
        return;
    action = step_add(step, STEP_REBUILD);
    action->donor = donor;
    action->primary = known;
    action->known = known && known->database ? known->database->executed : "";
    exclusion = cluster_exclusion_find(input->state, input->self->id);
    action->discard =
        (input->state->init.id && input->state->init.discard_others) || (exclusion && exclusion->discard);
}

/* A forced failover can adopt the data of a restore that was given up. */
static void adopt_restored(struct step *step)
{
    const struct policy_input *input = &step->input;

    if (step->facts.restored && !policy_is_being_restored(input, input->self) &&
        (!step->report.restored || step->output.rebuilt ||
         (policy_serving_here(input) && input->db && input->db->open)))
        step_add(step, STEP_ADOPT_RESTORED);
}

/* ---- raft ---- */

static void move_leadership(struct step *step)
{
    const struct policy_output *output = &step->output;

    if (step->input.raft->role != RAFT_LEADER)
        return;
    if (output->end_lease && !step->input.raft->lease_ended)
        step_add(step, STEP_END_LEASE);
    if (output->released)
        step_add(step, STEP_RELEASED);
    if (output->transfer_to)
        step_add(step, STEP_TRANSFER);
    else if (output->renew_term)
        step_add(step, STEP_RENEW_TERM);
}

/* ---- a turn ---- */

void step_decide(struct step *step, struct policy_tracer *tracer)
{
    struct policy_output *output = &step->output;
    const struct cluster_command *proposed;

    step->actions.count = 0;
    end_hung_worker(step);
    policy_trace_decide(tracer, &step->tracker, &step->input, output);
    step_give_leases(step);
    step_lease_readers(step);
    if (step->facts.has_worker) {
        give_order(step);
        watch_database(step);
    }
    if (output->server_op != SERVER_OP_NONE && !step->facts.server_command && !step->stopping)
        step_add(step, STEP_START_SERVER);
    add_rebuild_action(step);
    adopt_restored(step);
    proposed = output->propose && !step->proposed_index ? &output->command : NULL;
    if (policy_mode(&step->input)->compares_positions &&
        verify_update(&step->promotion, &step->input, proposed))
        step_add(step, STEP_NOTE_PROMOTION);
    if (step->input.settings.kind->galera &&
        step->output.rebuilt) /* no child does that, to say that it has ended */
        evidence_forget(&step->evidence);
    evidence_update(&step->evidence, &step->input, step->tracker.breached);
    if (step->evidence.unwritten)
        step_add(step, STEP_NOTE_EVIDENCE);
    if (proposed)
        step_add(step, STEP_PROPOSE)->command = proposed;
    move_leadership(step);
    step_end_pause(step);
    step_add(step, STEP_CAMPAIGN_DELAY)->length_us = output->campaign_delay_us;
}

void step_took(struct step *step, const struct step_action *action, bool done)
{
    uint64_t now_us = step->input.now_us;

    switch (action->act) {
    case STEP_LEASE:
        if (done) {
            step->leased_epoch = action->epoch;
            step->leased_until_us = action->until_us;
        }
        break;
    case STEP_ORDER:
        if (done)
            step->running_op = step->output.order.op;
        break;
    case STEP_WATCH:
        if (done)
            step->watched_until_us = now_us + action->length_us;
        break;
    case STEP_NOTE_EVIDENCE:
        step->evidence.unwritten = !done;
        break;
    case STEP_START_SERVER:
        if (!done)
            step->server_quiet_until_us = now_us + SERVER_QUIET_US;
        break;
    case STEP_REBUILD:
        if (!done) {
            step->rebuild_again_us = now_us + REBUILD_AGAIN_US;
            break;
        }
        /* Another attempt has the first one's reason, which the data no longer shows. */
        if (step->rebuild_id != step->output.rebuild_id || !step->facts.rebuild_unfinished)
            policy_rebuild_reason(&step->input, step->rebuild_reason, sizeof step->rebuild_reason);
        step->rebuild_id = step->output.rebuild_id;
        step->rebuild_began_us = now_us;
        step->rebuild_failed_us = 0;
        break;
    default:
        break;
    }
}

uint64_t step_again_us(const struct step *step, uint64_t now_us)
{
    return step->output.again_us > now_us ? step->output.again_us : now_us + BUSY_US;
}

/* ---- what comes back ---- */

bool step_observed(struct step *step, uint64_t now_us, const struct sync_member *self,
                   Mha__DbObservation *observation)
{
    step->worker_heard_us = now_us;
    step->worker_retry_us = WORKER_RETRY_MIN_US;
    return received_update(&step->received, step->running_op, self, observation);
}

void step_answered(struct step *step, uint64_t now_us, const char *error)
{
    step->failed_op = error ? step->running_op : DB_OP_NONE;
    step->running_op = DB_OP_NONE;
    step->db_settled = !error;
    if (!error)
        return;
    step->failed_term = step->input.raft->term;
    step->failed_us = now_us;
    snprintf(step->failed_error, sizeof step->failed_error, "%s", error);
}

void step_server_command_ended(struct step *step, uint64_t now_us)
{
    step->server_quiet_until_us = now_us + SERVER_QUIET_US;
}

void step_proposed(struct step *step, uint64_t index)
{
    step->proposed_index = index;
    step->proposed_term = step->input.raft->term;
}

void step_rebuild_ended(struct step *step, uint64_t now_us, bool well)
{
    step->rebuild_failures = well ? 0 : step->rebuild_failures + 1;
    step->rebuild_failed_us = well ? 0 : now_us;
    if (well) {
        evidence_forget(&step->evidence);
        step->rebuild_done_us = now_us;
        step->rebuild_took_us = now_us - step->rebuild_began_us;
    }
}

/* ---- the dbworker's life ---- */

uint64_t step_worker_gone(struct step *step)
{
    uint64_t retry_us = step->worker_retry_us;

    step->db_settled = false;
    step->running_op = DB_OP_NONE; /* what was leased stays so: the next worker is told as it starts */
    if (step->worker_retry_us < WORKER_RETRY_MAX_US)
        step->worker_retry_us *= 2;
    return retry_us;
}

bool step_wants_worker(const struct step *step, bool rebuild_has_database)
{
    return !step->stopping && !rebuild_has_database;
}

/* ---- the end ---- */

void step_stop(struct step *step, uint64_t now_us)
{
    step->stopping = true;
    step->stop_by_us = now_us + STOP_US;
}

bool step_has_stopped(struct step *step, uint64_t now_us, bool sent)
{
    const struct policy_input *input = &step->input;
    const struct cluster_pause *pause = &input->state->pause;
    bool address_gone = !policy_vip_any_held(step->facts.vip) &&
                        readers_are_gone(&step->readers, &step->facts.readers, now_us);

    if (!step->stopping)
        return false;
    if (now_us >= step->stop_by_us || (pause->id && pause->holder == step->facts.id))
        return true;
    /* What is open here is so under an earlier agent's lease. */
    if (input->cannot_apply && input->raft->role != RAFT_LEADER)
        return sent;
    if (input->raft->role == RAFT_LEADER && policy_mode(input)->has_successor(input)) {
        step->hands_over = true;
        return false;
    }
    /* The last message may still be on its way out: until the successor leads, or this node again, because
     * the successor is gone. */
    if (step->hands_over && !input->raft->leader)
        return false;
    /* That it leaves was told last: the primary need not wait for a member that said so. */
    return address_gone && (!input->db || !input->db->open) && sent;
}
