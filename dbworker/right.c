#include "dbworker/right.h"

/* ---- what happens to the right ---- */

static void keep_pause(struct right *right, uint64_t now_us)
{
    bool paused = lease_is_paused(&right->lease, now_us);

    right->pause_epoch = paused ? right->lease.epoch : 0;
    right->pause_deadline_us = paused ? right->lease.deadline_us : 0;
}

bool right_renew(struct right *right, uint64_t now_us, uint64_t epoch, uint64_t deadline_us, bool paused)
{
    bool taken = lease_renew(&right->lease, now_us, epoch, deadline_us, paused);

    keep_pause(right, now_us);
    return taken;
}

void right_agent_gone(struct right *right)
{
    right->ending = true;
}

void right_stop(struct right *right)
{
    right->ending = right->told_to_stop = true;
}

bool right_look(struct right *right, const struct right_seen *seen, uint64_t began_us, bool first,
                bool read_only)
{
    /* Read-only from its start, or made so by an earlier worker's fence: nothing that was open remains. */
    if (first && read_only)
        right->fenced_incarnation = seen->incarnation;
    if (began_us < right->settled_us || right_changes_writability(seen->running) || right->fencing)
        return false;
    right->writable = read_only ? WRITABLE_NO : WRITABLE_YES;
    if (read_only)
        lease_close(&right->lease);
    else
        right->fenced_incarnation = 0;
    return read_only;
}

bool right_is_unseen(const struct right *right, const struct right_seen *seen)
{
    return !seen->looked && right->writable == WRITABLE_UNKNOWN && !right->fencing &&
           !right_changes_writability(seen->running);
}

void right_presume(struct right *right, uint64_t incarnation, bool open)
{
    right->writable = open ? WRITABLE_YES : WRITABLE_NO;
    if (!open)
        right->fenced_incarnation = incarnation;
}

void right_server_gone(struct right *right)
{
    right->writable = WRITABLE_NO;
    lease_close(&right->lease);
}

void right_server_replaced(struct right *right)
{
    right->writable = WRITABLE_UNKNOWN;
    lease_close(&right->lease);
}

/* ---- operations ---- */

static const struct {
    bool changes_writability;
    bool names_epoch; /* refused if a higher one was seen */
} operations[DB_OPS] = {
    [DB_OP_CLOSE] = {true, false},           [DB_OP_FOLLOW] = {true, true},
    [DB_OP_PROMOTE] = {false, true},         [DB_OP_OPEN] = {true, true},
    [DB_OP_SET_COMMIT_RULE] = {false, true}, [DB_OP_SET_ACKNOWLEDGING] = {false, true},
};

bool right_changes_writability(enum db_op op)
{
    return operations[op].changes_writability;
}

enum right_refusal right_refuses(struct right *right, uint64_t now_us, enum db_op op, uint64_t epoch,
                                 uint64_t frozen_term)
{
    if (operations[op].names_epoch && !lease_see_epoch(&right->lease, epoch))
        return RIGHT_SAW_NEWER;
    if (op == DB_OP_FOLLOW && epoch < frozen_term)
        return RIGHT_IS_FROZEN;
    if (op == DB_OP_OPEN && !lease_lives(&right->lease, now_us, epoch))
        return RIGHT_NO_LEASE;
    return RIGHT_GRANTS;
}

void right_operation_begins(struct right *right, uint64_t now_us, enum db_op op, uint64_t epoch)
{
    if (op != DB_OP_OPEN)
        return;
    /* From here on it may be open: the lease's end counts, whatever becomes of the operation. */
    right->fenced_incarnation = 0;
    right->writable = WRITABLE_YES;
    lease_open(&right->lease, now_us, epoch);
}

void right_operation_ended(struct right *right, uint64_t incarnation, uint64_t now_us, enum db_op op,
                           uint64_t epoch, bool done)
{
    if (op == DB_OP_CLOSE && done) {
        lease_close(&right->lease);
        right->writable = WRITABLE_NO;
        right->fenced_incarnation = incarnation;
    }
    if (op == DB_OP_OPEN && !done) {
        /* The next look tells whether it is open after all: then without a right. */
        lease_close(&right->lease);
        right->writable = WRITABLE_UNKNOWN;
    }
    if (op == DB_OP_PROMOTE && done)
        right->record_epoch = epoch;
    if (right_changes_writability(op))
        right->settled_us = now_us;
}

/* ---- the fence ---- */

static bool is_gone(const struct right_seen *seen)
{
    return seen->state == MHA__DB_STATE__DB_DOWN && !seen->attached;
}

/* The time until SIGKILL: what the lease leaves, for a fence that is asked for too, or as long as such a one
 * may take. Too late already (a paused machine, a stopped worker): still give the gentle rung a moment. */
static uint64_t gentle_us(const struct right *right, const struct right_seen *seen, uint64_t now_us)
{
    uint64_t deadline_us = lease_open_until_us(&right->lease);
    uint64_t reserve_us = lease_kill_cost_us(&right->lease);
    uint64_t left_us = deadline_us > now_us ? deadline_us - now_us : 0;
    uint64_t time_us = seen->state == MHA__DB_STATE__DB_HUNG ? RIGHT_HUNG_US : RIGHT_ASKED_US;

    if (deadline_us) {
        if (reserve_us > left_us / 2)
            reserve_us = left_us / 2;
        if (time_us > left_us - reserve_us)
            time_us = left_us - reserve_us;
    }
    return time_us > LEASE_FENCE_LEAST_US / 2 ? time_us : LEASE_FENCE_LEAST_US / 2;
}

/* Somebody has started it again, to mend the account. */
static bool was_ended_once(const struct right *right, const struct right_seen *seen)
{
    return seen->state == MHA__DB_STATE__DB_REFUSED && seen->incarnation && seen->ended_once &&
           right->writable == WRITABLE_UNKNOWN;
}

struct right_step right_fence(struct right *right, const struct right_seen *seen, uint64_t now_us,
                              const char *reason)
{
    if (right->fencing)
        return (struct right_step){.action = RIGHT_IS_FENCING};
    if (!is_gone(seen) && right_leaves_alone(right, seen))
        return (struct right_step){.action = RIGHT_SPARES_FOREIGN};
    if (seen->state == MHA__DB_STATE__DB_REFUSED && right_is_fenced(right, seen->incarnation))
        return (struct right_step){.action = RIGHT_SPARES_CLOSED};
    if (was_ended_once(right, seen))
        return (struct right_step){.action = RIGHT_SPARES_ENDED};
    right->fencing = true;
    right->killing = false;
    right->fence_number++;
    right->fence_began_us = now_us;
    if (right->writable == WRITABLE_NO && right->fenced_incarnation != seen->incarnation)
        right->writable = WRITABLE_UNKNOWN;
    return (struct right_step){
        .action = RIGHT_FENCES, .at_us = now_us + gentle_us(right, seen, now_us), .reason = reason};
}

struct right_step right_kill(struct right *right, uint64_t now_us)
{
    struct right_step step = {.action = RIGHT_IS_FENCING,
                              .at_us = now_us + RIGHT_KILL_AGAIN_US,
                              .gentle_until_us = now_us + RIGHT_KILL_AGAIN_US / 2};

    if (!right->killing || now_us >= right->kill_began_us + RIGHT_KILL_AGAIN_US) {
        right->killing = true;
        right->kill_began_us = now_us;
        step.action = RIGHT_KILLS;
    }
    return step;
}

static void end_fence(struct right *right, uint64_t now_us)
{
    right->fencing = right->killing = false;
    right->settled_us = now_us;
    right->pause_epoch = right->pause_deadline_us = 0; /* what it kept open is closed */
    lease_close(&right->lease);
}

void right_closed(struct right *right, uint64_t incarnation, uint64_t now_us)
{
    lease_measured_us(&right->lease, now_us - right->fence_began_us);
    right->fenced_incarnation = incarnation;
    right->writable = WRITABLE_NO;
    end_fence(right, now_us);
}

/* ---- who may write ---- */

/* A database that this worker finds open at its own first look: an earlier worker opened it. It stays open
 * under a live lease of the very epoch that its newest record names. */
static bool adopt(struct right *right, const struct right_seen *seen, uint64_t now_us)
{
    /* one that lets nobody in any more is open under what the earlier worker noted */
    uint64_t epoch = seen->looked ? seen->written_epoch : seen->noted_epoch;

    if (right->adopted_once)
        return false;
    right->adopted_once = true;
    return lease_open(&right->lease, now_us, epoch);
}

/* An open database whose newest epoch record is this worker's own, of a later epoch than it was opened under
 * (a pause that a new leadership of the same node takes over): it goes over to that epoch with its first live
 * lease. */
static void take_over(struct right *right, uint64_t now_us)
{
    if (right->lease.open_epoch != 0 && right->record_epoch > right->lease.open_epoch)
        lease_open(&right->lease, now_us, right->record_epoch);
}

bool right_leaves_alone(const struct right *right, const struct right_seen *seen)
{
    /* an opening is never of such a server, but its record may be younger than the last look */
    if (right->lease.open_epoch != 0 || seen->running == DB_OP_OPEN || seen->opened_here)
        return false; /* somebody may have dropped the record of one that is open */
    return seen->looked ? seen->foreign : !seen->ours;
}

static struct right_step wait_until(uint64_t at_us)
{
    return (struct right_step){.action = RIGHT_WAITS, .at_us = at_us};
}

struct right_step right_next(struct right *right, const struct right_seen *seen, uint64_t now_us)
{
    bool changes = right_changes_writability(seen->running);

    if (right->fencing) {
        if (!is_gone(seen))
            return (struct right_step){.action = RIGHT_IS_FENCING};
        if (right->killing)
            lease_measured_kill_us(&right->lease, now_us - right->kill_began_us);
        end_fence(right, now_us);
        return (struct right_step){.action = RIGHT_IS_FENCED};
    }
    if (is_gone(seen))
        return wait_until(0);
    if (seen->looked && right->writable == WRITABLE_NO)
        right->adopted_once = true;
    take_over(right, now_us);
    right->writable_until_us = lease_fence_at_us(&right->lease);
    if (right->writable == WRITABLE_NO && !changes)
        return wait_until(0);
    if (right_leaves_alone(right, seen))
        return wait_until(0);
    if (right->told_to_stop && !lease_is_paused(&right->lease, now_us) &&
        seen->state != MHA__DB_STATE__DB_UNKNOWN)
        return right_fence(right, seen, now_us, "the agent is stopping");
    if (lease_open_until_us(&right->lease) == 0 && right->writable == WRITABLE_YES && !changes &&
        !adopt(right, seen, now_us))
        return right_fence(right, seen, now_us, "it is writable without a lease");
    if (lease_open_until_us(&right->lease)) {
        /* Renewals may have arrived since: the timer, which is then due, has them read first. */
        if (seen->listened_us >= lease_fence_at_us(&right->lease))
            return right_fence(right, seen, now_us, "the lease is expiring");
        return wait_until(lease_fence_at_us(&right->lease));
    }
    /* Not known whether it is open, though it was looked at: it hangs, or refuses us. While the agent lives
     * it decides; without it nobody else will. */
    if (right->ending && seen->state != MHA__DB_STATE__DB_UNKNOWN) {
        if (right->lease.deadline_us > now_us + LEASE_FENCE_FIRST_US)
            return wait_until(right->lease.deadline_us - LEASE_FENCE_FIRST_US);
        return right_fence(right, seen, now_us, "the agent is gone and the lease has expired");
    }
    return wait_until(0);
}

bool right_is_fenced(const struct right *right, uint64_t incarnation)
{
    return right->writable == WRITABLE_NO && incarnation != 0 && right->fenced_incarnation == incarnation;
}

const char *right_is_over(const struct right *right, const struct right_seen *seen, uint64_t now_us)
{
    if (!right->ending || right->fencing)
        return NULL;
    if (right->writable == WRITABLE_NO)
        return "the database is not writable";
    if (right_leaves_alone(right, seen))
        return "this cluster never made the database writable, so it is left as it is";
    if (lease_is_paused(&right->lease, now_us))
        return "the cluster is paused, so the database stays writable";
    if (was_ended_once(right, seen))
        return "the database refuses the agent's account, and was already killed once for that";
    return NULL;
}
