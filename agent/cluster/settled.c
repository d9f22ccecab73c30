#include "agent/cluster/settled.h"

#include "agent/cluster/policy_internal.h"

/* A change of the rule is committed once the new rule holds for an end of the log that was taken earlier
 * (commit_rule.c). So, like the server, we go by the stronger rule from the beginning of the change. */
static unsigned holders_needed(const struct policy_tracker *tracker, const struct policy_input *input)
{
    bool raising = tracker->change == RULE_CHANGE_FIRST || tracker->change == RULE_CHANGE_RAISE;

    return raising && input->db->acks > input->state->sync.acks ? input->db->acks : input->state->sync.acks;
}

/* What a promotion can count on that member to hold; NULL: nothing. */
static const char *position_held_by(const struct policy_tracker *tracker, const struct policy_input *input,
                                    const struct sync_member *member)
{
    if (tracker->change == RULE_CHANGE_DROP && tracker->change_node == member->node)
        return NULL;
    return policy_member_holds(input, member);
}

static unsigned count_holders(const char *const *held, unsigned count, const struct position *part)
{
    unsigned holders = 0;
    struct position whole;

    for (unsigned i = 0; i < count; i++)
        holders += held[i] && position_parse(held[i], &whole) && position_contains(&whole, part);
    return holders;
}

/* Members hold beginnings of one log, so the part that k of them hold is the part of one of them. */
static void add_held(struct position *settled, const struct policy_tracker *tracker,
                     const struct policy_input *input, const struct position *end)
{
    const struct sync_set *sync = &input->state->sync;
    const char *held[CLUSTER_SYNC_MAX];
    struct position part;

    for (unsigned i = 0; i < sync->count; i++)
        held[i] = position_held_by(tracker, input, &sync->members[i]);
    for (unsigned i = 0; i < sync->count; i++) {
        if (!held[i] || !position_parse(held[i], &part) ||
            (part.kind == POSITION_TIMELINE && !policy_holds(held[i], input->state->primary.epoch_position)))
            continue;
        position_intersect(&part, end);
        if (count_holders(held, sync->count, &part) >= holders_needed(tracker, input) &&
            !position_merge(settled, &part))
            *settled = part;
    }
}

void settled_update(struct settled *settled, const struct policy_tracker *tracker,
                    const struct policy_input *input)
{
    const struct cluster_primary *primary = &input->state->primary;
    const Mha__DbObservation *db = input->db;
    bool serves = !input->cannot_apply && policy_serving_here(input) && primary->opened;
    struct position end;

    if (!serves || settled->epoch != primary->epoch ||
        (db && db->version[0] && db->numbers_since_us != settled->numbers_since_us))
        settled->position.count = 0;
    if (!serves || !db || db->incarnation != primary->incarnation ||
        (db->state != MHA__DB_STATE__DB_UP && !policy_is_held_up(db)) || policy_shortfall(input->self) ||
        !position_parse(db->executed, &end))
        return;
    settled->epoch = primary->epoch;
    settled->numbers_since_us = db->numbers_since_us;
    position_intersect(&settled->position, &end); /* MySQL's end has GTIDs that a session may give back */
    if (input->proposal_pending)
        return; /* another rule may be committed already */
    if (holders_needed(tracker, input) == 0)
        settled->position = end;
    else
        add_held(&settled->position, tracker, input, &end);
}
