#include "hooks/next.h"

#include <string.h>

#include "common/status/status.h"

/* The inputs and the result of next_decide. */
struct decision {
    const struct hook_told *told;
    const struct status_view *view;
    const Mha__StatusReply *status;
    const Mha__NodeStatus *self;
    const Mha__Primary *primary;
    struct next_wait before, after;
    struct next next;
};

static const Mha__Primary *primary_of(const Mha__StatusReply *status)
{
    static const Mha__Primary none = MHA__PRIMARY__INIT;

    return status && status->state && status->state->primary ? status->state->primary : &none;
}

static void fire_event(struct decision *decision, enum hook_kind kind, uint64_t epoch)
{
    decision->next = (struct next){.kind = kind, .epoch = epoch};
}

/* Tells it once it has been seen for `length_us`. Not: once it has been so for that long, as the last
 * snapshot is old when this program, or the machine, has stood still, and a newer one is about to be read. */
static void fire_if_it_lasts(struct decision *decision, enum hook_kind kind, uint64_t epoch,
                             uint64_t length_us)
{
    bool known = decision->before.kind == kind && decision->before.epoch == epoch;

    decision->after = (struct next_wait){
        .kind = kind, .epoch = epoch, .since_us = known ? decision->before.since_us : decision->view->now_us};
    if (decision->view->now_us >= decision->after.since_us + length_us)
        fire_event(decision, kind, epoch);
    else
        decision->next.again_us = decision->after.since_us + length_us;
}

/* ---- the new primary ---- */

/* The epoch that `change` ended, where this node took over from another one without being asked; else 0. */
static uint64_t failed_over_from(const struct decision *decision, size_t change)
{
    const Mha__ClusterState *state = decision->status->state;
    const Mha__Change *it = state->history[change];

    if (change == 0 || it->from == it->to || it->kind == MHA__CHANGE_KIND__CHANGE_SWITCHOVER)
        return 0;
    return state->history[change - 1]->epoch;
}

/* Its beginning is reported first, though it may have been over before anybody saw it. */
static void detect_promotion(struct decision *decision)
{
    const Mha__ClusterState *state = decision->status->state;
    const Mha__Change *change = state->n_history ? state->history[state->n_history - 1] : NULL;
    uint64_t epoch = decision->primary->epoch;

    if (!change || change->epoch != epoch) {
        fire_event(decision, HOOK_PROMOTED, epoch);
        return;
    }
    if (failed_over_from(decision, state->n_history - 1) > decision->told->begun)
        fire_event(decision, HOOK_FAILOVER_BEGUN, failed_over_from(decision, state->n_history - 1));
    else
        fire_if_it_lasts(decision, HOOK_PROMOTED, epoch, change->complete ? 0 : NEXT_ANNOUNCED_US);
}

/* ---- the old one ---- */

static bool is_closed(const struct decision *decision)
{
    const Mha__DbObservation *database = decision->self->database;

    return database && (database->state == MHA__DB_STATE__DB_DOWN || !database->open);
}

static void detect_loss(struct decision *decision)
{
    const Mha__Switchover *switchover = status_switchover(decision->status);
    uint64_t until_us = decision->status->primary_until_us;

    if (decision->primary->node != decision->self->id) {
        if (decision->primary->epoch > decision->told->epoch && is_closed(decision))
            fire_event(decision, HOOK_DEMOTED, decision->primary->epoch);
        return;
    }
    if (decision->told->role == HOOK_FENCED || (switchover && switchover->from == decision->self->id))
        return;
    if (until_us > decision->view->now_us) /* its server is being started again, in a pause, say */
        decision->next.again_us = until_us;
    else
        fire_if_it_lasts(decision, HOOK_FENCED, decision->told->epoch, NEXT_FENCED_US);
}

/* ---- the leader, while nobody serves ---- */

static bool has_serving_primary(const struct decision *decision)
{
    const Mha__NodeStatus *primary = status_primary(decision->status);

    return primary && (primary->self || primary->reachable) && strcmp(primary->role, "primary") == 0;
}

static void detect_failover(struct decision *decision)
{
    const Mha__StatusReply *status = decision->status;
    uint64_t epoch = decision->primary->epoch;

    if (!decision->primary->node || !decision->self->leader || !status_view_is_fresh(decision->view) ||
        status_switchover(status) || status_pause(status))
        return;
    if (decision->primary->node != decision->self->id && decision->self->promotable &&
        decision->told->begun < epoch)
        fire_event(decision, HOOK_FAILOVER_BEGUN, epoch);
    else if (!has_serving_primary(decision) && decision->told->failed < epoch)
        fire_if_it_lasts(decision, HOOK_FAILOVER_FAILED, epoch, NEXT_FAILED_US);
}

/* ---- all of it ---- */

bool next_begin(struct hook_told *told, const struct status_view *view)
{
    const Mha__NodeStatus *self = status_view_self(view);
    uint64_t epoch = primary_of(view->status)->epoch;
    bool primary = !status_view_not_primary(view);

    if (!self || !self->id || told->member == self->id)
        return false;
    *told = (struct hook_told){.member = self->id,
                               .role = primary ? HOOK_PROMOTED : HOOK_DEMOTED,
                               .epoch = epoch,
                               .begun = primary ? epoch : 0,
                               .count = told->count};
    return true;
}

struct next next_decide(const struct hook_told *told, struct next_wait *wait, const struct status_view *view)
{
    struct decision decision = {.told = told,
                                .view = view,
                                .status = view->status,
                                .self = status_view_self(view),
                                .primary = primary_of(view->status),
                                .before = *wait};

    /* An agent that has just been started may still be reading what had been agreed on. */
    if (decision.self && decision.self->id == told->member && decision.primary->epoch >= told->epoch) {
        if (!status_view_not_primary(view)) {
            if (told->role != HOOK_PROMOTED || told->epoch != decision.primary->epoch)
                detect_promotion(&decision);
            else /* its lease may expire without a new status */
                decision.next.again_us = view->status->primary_until_us;
        } else {
            if (told->role != HOOK_DEMOTED)
                detect_loss(&decision);
            if (!decision.next.kind && !decision.next.again_us)
                detect_failover(&decision);
        }
    }
    *wait = decision.after;
    return decision.next;
}

bool next_begun(struct hook_told *told, const struct next *next)
{
    /* After HOOK_DEMOTED the node is the primary again only in a new epoch, which is reported anyway. */
    if (next->kind != HOOK_PROMOTED && next->kind != HOOK_FENCED)
        return false;
    told->role = HOOK_NONE;
    told->epoch = next->epoch;
    return true;
}

void next_done(struct hook_told *told, const struct next *next)
{
    told->count++;
    switch (next->kind) {
    case HOOK_PROMOTED:
    case HOOK_DEMOTED:
        told->role = next->kind;
        told->epoch = next->epoch;
        break;
    case HOOK_FENCED:
        told->role = next->kind;
        break;
    case HOOK_FAILOVER_BEGUN:
        told->begun = next->epoch;
        break;
    case HOOK_FAILOVER_FAILED:
        told->failed = next->epoch;
        break;
    default:
        break;
    }
}
