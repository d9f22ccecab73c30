#include "agent/cluster/received.h"

/* Replication was started while neither of its threads ran. Between two probes both were replaced, or the
 * last ones showed neither; with its own operations the agent has applied first what counts. */
static bool replication_restarted(struct received_note *note, enum db_op op, const Mha__DbObservation *db)
{
    bool own = op == DB_OP_FOLLOW || op == DB_OP_PROMOTE, stopped = note->stopped;
    bool receiver = note->receiver && note->receiver == db->receiver_thread;
    bool applier = note->applier && note->applier == db->applier_thread;

    if (!db->receiver_thread && !db->applier_thread) {
        bool ended = !db->applying && (db->receiver_stopped || !db->source[0]);
        /* There is nothing to drop. That all was applied had been seen a moment before the threads were. */
        if ((own && !stopped) || (db->drained && ended))
            note->receiver = note->applier = 0;
        note->stopped = note->receiver || note->applier;
        return false;
    }
    note->stopped = false;
    if ((!note->receiver && !note->applier) || receiver || applier)
        return false;
    /* What these start goes on in the relay log. Should somebody else have thrown that away meanwhile, the
     * position shows it: it no longer grew when it was seen last. */
    if (!db->receiver_thread && (op == DB_OP_DRAIN || (op == DB_OP_FREEZE && stopped)))
        return false;
    /* a freeze starts an applier that had stopped, and only then stops the receiver */
    if (op == DB_OP_FREEZE && !stopped)
        return note->applier || !db->applier_thread || db->receiver_thread;
    return stopped || !own;
}

/* The servers of a list's domain write one after the other, under growing numbers. */
static bool has_number(const struct position *position, const struct position_item *item)
{
    for (unsigned i = 0; i < position->count; i++)
        if (position->items[i].domain == item->domain && position->items[i].sequence >= item->sequence)
            return true;
    return false;
}

static bool position_went_back(const struct position *before, const struct position *now)
{
    if (before->kind != POSITION_GTID_LIST)
        return before->kind == POSITION_GTID_SET && !position_contains(now, before);
    for (unsigned i = 0; i < before->count; i++)
        if (!has_number(now, &before->items[i]))
            return true;
    return false;
}

/* As a replica: a primary's own writes are none of it, nor what that replicates from elsewhere. */
static void read_received(const Mha__DbObservation *db, struct position *out)
{
    if (db->open || !db->source[0] || !position_parse(db->received, out))
        *out = (struct position){.count = 0};
}

static void update_replica(struct received_memory *memory, enum db_op op, const Mha__DbObservation *db)
{
    bool restarted = replication_restarted(&memory->note, op, db);
    bool may_go_back = op == DB_OP_PROMOTE || (op == DB_OP_FOLLOW && memory->fetches_again);
    struct position received;

    if (!may_go_back && position_parse(db->received, &received) &&
        position_went_back(&memory->received, &received)) {
        memory->note.dropped++;
        memory->note.lost_by_start = true;
    } else if (restarted) {
        memory->note.dropped++;
    }
}

/* Those that stop or start a thread. */
static enum db_op op_to_note(enum db_op op)
{
    return op == DB_OP_FREEZE || op == DB_OP_DRAIN || op == DB_OP_FOLLOW || op == DB_OP_PROMOTE ? op
                                                                                                : DB_OP_NONE;
}

/* What an earlier one did may show only now. */
static enum db_op under_way(const struct received_note *note, enum db_op op)
{
    return note->op == DB_OP_FOLLOW || note->op == DB_OP_PROMOTE || !op_to_note(op) ? note->op : op;
}

static bool notes_equal(const struct received_note *a, const struct received_note *b)
{
    return a->incarnation == b->incarnation && a->receiver == b->receiver && a->applier == b->applier &&
           a->stopped == b->stopped && a->dropped == b->dropped && a->lost_by_start == b->lost_by_start &&
           a->op == b->op;
}

/* `is_member`: as this start of the server, which therefore holds all that the node has acknowledged. */
static void end_unsynced(struct received_unsynced *unsynced, bool is_member, const Mha__DbObservation *db)
{
    struct position executed;

    if (!unsynced->noted || unsynced->wanted || !is_member || !db->received_is_durable) {
        unsynced->ending = false;
        return;
    }
    if (!unsynced->ending)
        unsynced->ending = position_parse(db->received, &unsynced->end);
    if (unsynced->ending && position_parse(db->executed, &executed) &&
        position_contains(&executed, &unsynced->end))
        unsynced->noted = false;
}

static bool is_durable(const struct received_memory *memory, const Mha__DbObservation *db)
{
    return db->received_is_durable && !memory->note.lost_by_start && !memory->unsynced.noted;
}

bool received_update(struct received_memory *memory, enum db_op op, const struct sync_member *member,
                     Mha__DbObservation *db)
{
    struct received_note *note = &memory->note, before = *note;

    if (memory->unsynced.noted && db->incarnation == 0)
        db->received_is_durable = false;
    if (db->incarnation == 0)
        return false;
    if (db->state != MHA__DB_STATE__DB_UP || !db->version[0] || db->view_is_old) { /* nothing new is told */
        if (db->incarnation == note->incarnation)
            db->incarnation += note->dropped;
        db->received_is_durable = is_durable(memory, db);
        note->op = under_way(note, op);
        return !notes_equal(&before, note);
    }
    if (db->incarnation != note->incarnation) {
        note->incarnation = db->incarnation;
        note->dropped = 0;
        note->stopped = false;
        note->lost_by_start = note->lost_by_start || !db->received_is_durable;
    } else if (db->open) {
        note->stopped = false;
    } else {
        update_replica(memory, under_way(note, op), db);
    }
    read_received(db, &memory->received);
    if (!note->stopped) {
        note->receiver = db->receiver_thread;
        note->applier = db->applier_thread;
    }
    note->op = op_to_note(op);
    db->incarnation += note->dropped;
    if (member && member->incarnation == db->incarnation)
        note->lost_by_start = false;
    end_unsynced(&memory->unsynced, member && member->incarnation == db->incarnation, db);
    db->received_is_durable = is_durable(memory, db);
    return !notes_equal(&before, note);
}

void received_complete_order(struct received_memory *memory, struct db_order *order)
{
    if (order->op != DB_OP_FOLLOW)
        return;
    memory->fetches_again = order->fetch_again;
    order->unsynced = memory->unsynced.wanted;
    order->may_be_torn = memory->unsynced.noted;
}
