/* explain.c - what a forced failover, or one with durability = "available", would lose, as far as is known.
 */
#include <stdarg.h>
#include <stdio.h>

#include "agent/cluster/policy_internal.h"

struct text_room {
    char *text;
    size_t size, used;
};

__attribute__((format(printf, 2, 3))) static void add_text(struct text_room *room, const char *format, ...)
{
    va_list args;
    int length;

    va_start(args, format);
    length = vsnprintf(room->text + room->used, room->size - room->used, format, args);
    va_end(args);
    if (length > 0)
        room->used += (size_t)length;
    if (room->used >= room->size)
        room->used = room->size - 1;
}

static void add_missing(const struct position *target, const struct position *theirs, const char *later,
                        struct text_room *room)
{
    struct position_missing missing;

    if (!position_missing(target, theirs, &missing))
        add_text(room, ": %s%snothing is missing.\n", later, later[0] ? " may be lost; up to then, " : "");
    else if (missing.counted)
        add_text(room, ": %llu transaction%s missing: %s%s%s.\n", (unsigned long long)missing.count,
                 missing.count == 1 ? " is" : "s are", missing.ranges, later[0] ? ", and " : "", later);
    else
        add_text(room, ": something is missing: %s.\n", missing.ranges);
}

/* The primary had no replica, and this agent has not heard it since starting. */
static void compare_written(const struct policy_input *input, const struct policy_node *node,
                            const struct position *target, const char *role, struct text_room *room)
{
    const struct cluster_primary *primary = &input->state->primary;
    struct position theirs;

    add_text(room, "%s %s", role, node->name);
    if (node->id != primary->node || !primary->written[0] || !position_parse(primary->written, &theirs)) {
        add_text(room, ": what it held is unknown.\n");
        return;
    }
    add_text(room, ", as last recorded (every %u s while it had no replica)", POLICY_WRITTEN_US / 1000000);
    add_missing(target, &theirs, "what it wrote after that", room);
}

/* What `node` said last, however long ago, against what the target holds. */
static void compare_with_target(const struct policy_input *input, const struct policy_node *node,
                                const Mha__DbObservation *of, const struct position *target, const char *role,
                                struct text_room *room)
{
    const Mha__DbObservation *db = node->report ? node->report->database : NULL;
    bool fresh = db && policy_fresh_db(input, node) == db && policy_node_reachable(input, node);
    const char *position = db && db->received[0] ? db->received : db ? db->executed : "";
    struct position theirs;

    if (!db || !db->observed_us || !position[0] || !position_parse(position, &theirs)) {
        compare_written(input, node, target, role, room);
        return;
    }
    add_text(room, "%s %s", role, node->name);
    if (policy_is_other_history(db, of)) {
        add_text(
            room,
            ": GTIDs were reset by hand there or on the target, so what is missing cannot be determined: "
            "%s.\n",
            db->numbers_since_us > of->numbers_since_us ? "at least all that was written since the reset"
                                                        : "perhaps nothing");
        return;
    }
    if (!fresh)
        add_text(room, ", as last reported %llu s ago",
                 (unsigned long long)((input->now_us - node->reported_us) / 1000000));
    add_missing(target, &theirs, fresh ? "" : "what it wrote after that", room);
}

void policy_explain_force(const struct policy_input *input, uint64_t to, char *text, size_t size)
{
    const struct policy_node *target = policy_find_node(input, to);
    const struct policy_node *old = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = target ? policy_fresh_db(input, target) : NULL;
    struct text_room room = {text, size, 0};
    struct position position;

    text[0] = '\0';
    if (!db || db->state != MHA__DB_STATE__DB_UP || !position_parse(db->received, &position)) {
        add_text(&room, "The position of %s is unknown now, so the loss cannot be determined.\n",
                 policy_node_name(input, to));
        return;
    }
    add_text(&room, "What %s lacks (it holds %s):\n", target->name,
             db->received[0] ? db->received : "nothing");
    if (old && old != target)
        compare_with_target(input, old, db, &position, "  of the last primary", &room);
    else if (!old)
        add_text(&room, "  The last primary is no longer a member of the group.\n");
    for (unsigned i = 0; i < input->state->sync.count; i++) {
        const struct policy_node *member = policy_find_node(input, input->state->sync.members[i].node);
        if (member && member != old && member != target)
            compare_with_target(input, member, db, &position, "  of the sync member", &room);
    }
    if (cluster_sync_find(&input->state->sync, to) && input->state->sync.acks > 0)
        add_text(
            &room,
            "%s is in the sync set, but that alone does not prove that it has every acknowledged write.\n",
            target->name);
    else
        add_text(
            &room,
            "%s is not in the sync set: the missing transactions may have been acknowledged to clients.\n",
            target->name);
}
