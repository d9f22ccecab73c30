#include "dbworker/write_permit.h"

/* ---- what happens to the permit ---- */

static void keep_pause(struct write_permit *permit, uint64_t now_us)
{
    bool paused = lease_is_paused(&permit->lease, now_us);

    permit->pause_epoch = paused ? permit->lease.epoch : 0;
    permit->pause_deadline_us = paused ? permit->lease.deadline_us : 0;
}

bool permit_renew(struct write_permit *permit, uint64_t now_us, uint64_t epoch, uint64_t deadline_us,
                  bool paused)
{
    bool taken = lease_renew(&permit->lease, now_us, epoch, deadline_us, paused);

    keep_pause(permit, now_us);
    return taken;
}

void permit_agent_gone(struct write_permit *permit)
{
    permit->ending = true;
}

void permit_stop(struct write_permit *permit)
{
    permit->ending = permit->told_to_stop = true;
}

bool permit_probe(struct write_permit *permit, const struct permit_facts *seen, uint64_t began_us, bool first,
                  bool read_only)
{
    if (began_us >= permit->record_us)
        permit->record_us = 0;
    /* Read-only from its start, or made so by an earlier worker's fence: nothing that was open remains. */
    if (first && read_only)
        permit->fenced_incarnation = seen->incarnation;
    if (began_us < permit->settled_us || permit_changes_writability(seen->running) || permit->fencing)
        return false;
    permit->writable = read_only ? WRITABLE_NO : WRITABLE_YES;
    if (read_only)
        lease_close(&permit->lease);
    else
        permit->fenced_incarnation = 0;
    return read_only;
}

bool permit_is_unseen(const struct write_permit *permit, const struct permit_facts *seen)
{
    return !seen->was_probed && permit->writable == WRITABLE_UNKNOWN && !permit->fencing &&
           !permit_changes_writability(seen->running);
}

void permit_presume(struct write_permit *permit, uint64_t incarnation, bool open)
{
    permit->writable = open ? WRITABLE_YES : WRITABLE_NO;
    if (!open)
        permit->fenced_incarnation = incarnation;
}

void permit_server_gone(struct write_permit *permit)
{
    permit->writable = WRITABLE_NO;
    lease_close(&permit->lease);
}

void permit_server_replaced(struct write_permit *permit)
{
    permit->writable = WRITABLE_UNKNOWN;
    lease_close(&permit->lease);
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

bool permit_changes_writability(enum db_op op)
{
    return operations[op].changes_writability;
}

enum permit_refusal permit_refuses(struct write_permit *permit, uint64_t now_us, enum db_op op,
                                   uint64_t epoch, uint64_t frozen_term)
{
    if (operations[op].names_epoch && !lease_see_epoch(&permit->lease, epoch))
        return PERMIT_SAW_NEWER;
    if (op == DB_OP_FOLLOW && epoch < frozen_term)
        return PERMIT_IS_FROZEN;
    if (op == DB_OP_OPEN && !lease_lives(&permit->lease, now_us, epoch))
        return PERMIT_NO_LEASE;
    return PERMIT_GRANTS;
}

void permit_operation_begins(struct write_permit *permit, uint64_t now_us, enum db_op op, uint64_t epoch)
{
    if (op != DB_OP_OPEN)
        return;
    /* From here on it may be open: the lease's end counts, whatever becomes of the operation. */
    permit->fenced_incarnation = 0;
    permit->writable = WRITABLE_YES;
    lease_open(&permit->lease, now_us, epoch);
}

void permit_operation_ended(struct write_permit *permit, uint64_t incarnation, uint64_t now_us, enum db_op op,
                            uint64_t epoch, bool done)
{
    if (op == DB_OP_CLOSE && done) {
        lease_close(&permit->lease);
        permit->writable = WRITABLE_NO;
        permit->fenced_incarnation = incarnation;
    }
    if (op == DB_OP_OPEN && !done) {
        /* The next probe tells whether it is open after all: then without a permit. */
        lease_close(&permit->lease);
        permit->writable = WRITABLE_UNKNOWN;
    }
    if (op == DB_OP_PROMOTE && done) {
        permit->record_epoch = epoch;
        permit->record_us = now_us;
    }
    if (permit_changes_writability(op))
        permit->settled_us = now_us;
}

/* ---- the fence ---- */

static bool is_gone(const struct permit_facts *seen)
{
    return seen->state == MHA__DB_STATE__DB_DOWN && !seen->attached;
}

/* The time until SIGKILL: what the lease leaves, for a fence that is asked for too, or as long as such a one
 * may take. Too late already (a paused machine, a stopped worker): still give the gentle rung a moment. */
static uint64_t gentle_us(const struct write_permit *permit, const struct permit_facts *seen, uint64_t now_us)
{
    uint64_t deadline_us = lease_open_until_us(&permit->lease);
    uint64_t reserve_us = lease_kill_cost_us(&permit->lease);
    uint64_t left_us = deadline_us > now_us ? deadline_us - now_us : 0;
    uint64_t time_us = seen->state == MHA__DB_STATE__DB_HUNG ? PERMIT_HUNG_US
                       : permit->lease.kill_is_costly        ? PERMIT_ASKED_COSTLY_US
                                                             : PERMIT_ASKED_US;

    if (deadline_us) {
        if (reserve_us > left_us / 2)
            reserve_us = left_us / 2;
        if (time_us > left_us - reserve_us)
            time_us = left_us - reserve_us;
    }
    return time_us > LEASE_FENCE_MIN_US / 2 ? time_us : LEASE_FENCE_MIN_US / 2;
}

/* Somebody has started it again, to correct the account. */
static bool was_ended_once(const struct write_permit *permit, const struct permit_facts *seen)
{
    return seen->state == MHA__DB_STATE__DB_REFUSED && seen->incarnation && seen->ended_once &&
           permit->writable == WRITABLE_UNKNOWN;
}

struct permit_step permit_fence(struct write_permit *permit, const struct permit_facts *seen, uint64_t now_us,
                                const char *reason)
{
    if (permit->fencing)
        return (struct permit_step){.action = PERMIT_IS_FENCING};
    if (!is_gone(seen) && permit_spares_server(permit, seen))
        return (struct permit_step){.action = PERMIT_SPARES_FOREIGN};
    if (seen->state == MHA__DB_STATE__DB_REFUSED && permit_is_fenced(permit, seen->incarnation))
        return (struct permit_step){.action = PERMIT_SPARES_CLOSED};
    if (was_ended_once(permit, seen))
        return (struct permit_step){.action = PERMIT_SPARES_ENDED};
    permit->fencing = true;
    permit->killing = false;
    permit->fence_number++;
    permit->fence_began_us = now_us;
    if (permit->writable == WRITABLE_NO && permit->fenced_incarnation != seen->incarnation)
        permit->writable = WRITABLE_UNKNOWN;
    return (struct permit_step){
        .action = PERMIT_FENCES, .at_us = now_us + gentle_us(permit, seen, now_us), .reason = reason};
}

struct permit_step permit_kill(struct write_permit *permit, uint64_t now_us)
{
    struct permit_step step = {.action = PERMIT_IS_FENCING,
                               .at_us = now_us + PERMIT_KILL_AGAIN_US,
                               .gentle_until_us = now_us + PERMIT_KILL_AGAIN_US / 2};

    if (!permit->killing || now_us >= permit->kill_began_us + PERMIT_KILL_AGAIN_US) {
        permit->killing = true;
        permit->kill_began_us = now_us;
        step.action = PERMIT_KILLS;
    }
    return step;
}

static void end_fence(struct write_permit *permit, uint64_t now_us)
{
    permit->fencing = permit->killing = false;
    permit->settled_us = now_us;
    permit->pause_epoch = permit->pause_deadline_us = 0; /* what it kept open is closed */
    lease_close(&permit->lease);
}

void permit_closed(struct write_permit *permit, uint64_t incarnation, uint64_t now_us)
{
    lease_measured_us(&permit->lease, now_us - permit->fence_began_us);
    permit->fenced_incarnation = incarnation;
    permit->writable = WRITABLE_NO;
    end_fence(permit, now_us);
}

/* ---- who may write ---- */

/* A database that this worker finds open at its own first probe: an earlier worker opened it. It stays open
 * under a live lease of the very epoch that its newest record names. */
static bool adopt_open_database(struct write_permit *permit, const struct permit_facts *seen, uint64_t now_us)
{
    /* one that lets nobody in any more is open under what the earlier worker noted */
    uint64_t epoch = seen->was_probed ? seen->written_epoch : seen->noted_epoch;

    if (permit->record_us) /* no probe has seen the newest one yet */
        epoch = permit->record_epoch;
    if (permit->adopted_once)
        return false;
    permit->adopted_once = true;
    return lease_open(&permit->lease, now_us, epoch);
}

/* An open database whose newest epoch record is this worker's own, of a later epoch than it was opened under
 * (a pause that a new leadership of the same node takes over): it goes over to that epoch with its first live
 * lease. */
static void move_to_record_epoch(struct write_permit *permit, uint64_t now_us)
{
    if (permit->lease.open_epoch != 0 && permit->record_epoch > permit->lease.open_epoch)
        lease_open(&permit->lease, now_us, permit->record_epoch);
}

bool permit_spares_server(const struct write_permit *permit, const struct permit_facts *seen)
{
    /* an opening is never of such a server, but its record may be younger than the last probe */
    if (permit->lease.open_epoch != 0 || permit->record_us || seen->running == DB_OP_OPEN ||
        seen->opened_here)
        return false; /* somebody may have dropped the record of one that is open */
    return seen->was_probed ? seen->foreign : !seen->ours;
}

static struct permit_step wait_until(uint64_t at_us)
{
    return (struct permit_step){.action = PERMIT_WAITS, .at_us = at_us};
}

struct permit_step permit_next(struct write_permit *permit, const struct permit_facts *seen, uint64_t now_us)
{
    bool changes = permit_changes_writability(seen->running);

    if (permit->fencing) {
        if (!is_gone(seen))
            return (struct permit_step){.action = PERMIT_IS_FENCING};
        if (permit->killing)
            lease_measured_kill_us(&permit->lease, now_us - permit->kill_began_us);
        end_fence(permit, now_us);
        return (struct permit_step){.action = PERMIT_IS_FENCED};
    }
    if (is_gone(seen))
        return wait_until(0);
    if (seen->was_probed && permit->writable == WRITABLE_NO)
        permit->adopted_once = true;
    move_to_record_epoch(permit, now_us);
    permit->writable_until_us = lease_fence_at_us(&permit->lease);
    if (permit->writable == WRITABLE_NO && !changes)
        return wait_until(0);
    if (permit_spares_server(permit, seen))
        return wait_until(0);
    if (permit->told_to_stop && !lease_is_paused(&permit->lease, now_us) &&
        seen->state != MHA__DB_STATE__DB_UNKNOWN)
        return permit_fence(permit, seen, now_us, "the agent is stopping");
    if (lease_open_until_us(&permit->lease) == 0 && permit->writable == WRITABLE_YES && !changes &&
        !adopt_open_database(permit, seen, now_us))
        return permit_fence(permit, seen, now_us, "it is writable without a lease");
    if (lease_open_until_us(&permit->lease)) {
        /* Renewals may have arrived since: the timer, which is then due, has them read first. */
        if (seen->listened_us >= lease_fence_at_us(&permit->lease))
            return permit_fence(permit, seen, now_us, "the lease is expiring");
        return wait_until(lease_fence_at_us(&permit->lease));
    }
    /* Not known whether it is open, though it was looked at: it hangs, or refuses us. While the agent lives
     * it decides; without it nobody else will. */
    if (permit->ending && seen->state != MHA__DB_STATE__DB_UNKNOWN) {
        if (permit->lease.deadline_us > now_us + LEASE_FENCE_FIRST_US)
            return wait_until(permit->lease.deadline_us - LEASE_FENCE_FIRST_US);
        return permit_fence(permit, seen, now_us, "the agent is gone and the lease has expired");
    }
    return wait_until(0);
}

bool permit_is_fenced(const struct write_permit *permit, uint64_t incarnation)
{
    return permit->writable == WRITABLE_NO && incarnation != 0 && permit->fenced_incarnation == incarnation;
}

const char *permit_is_over(const struct write_permit *permit, const struct permit_facts *seen,
                           uint64_t now_us)
{
    if (!permit->ending || permit->fencing)
        return NULL;
    if (permit->writable == WRITABLE_NO)
        return "the database is not writable";
    if (permit_spares_server(permit, seen))
        return "this cluster never made the database writable, so it is left as it is";
    if (lease_is_paused(&permit->lease, now_us))
        return "the cluster is paused, so the database stays writable";
    if (was_ended_once(permit, seen))
        return "the database refuses the agent's account, and was already killed once for that";
    return NULL;
}
