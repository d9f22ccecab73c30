/* sync_set.c - the leader maintains the sync set, one member or one step of k at a time: "weaken = commit
 * first, strengthen = database first". Every step is derived afresh from the committed state, the server's
 * rule and the replicas' reports; what an earlier leader or agent left half done is carried on or taken back.
 *
 * WHICH SET IS RIGHT, by the kind of server (N = voting data nodes):
 *
 *   DB_WAITS_COUNT, DB_WAITS_NAMED: M = all healthy data nodes, k = N/2. A promotion needs |M \ {old}| - k +
 *   1 frozen positions: with the primary gone, N/2 - 1 further nodes may be silent at the same moment, as
 *   many as the quorum allows.
 *
 *   DB_WAITS_ONE: the server waits for one acknowledgement, so k <= 1, and a promotion needs frozen positions
 *   of all of M \ {old}: any of them may be the one that acknowledged. Each further member would be one more
 *   whose silence stops a promotion, and give nothing in return. So M = {primary, one replica}; the others
 *   receive, their acknowledgements do not count, and they stand by. When the primary dies, the one position
 *   that is needed is its successor's own; a standby that happens to have received more takes its place
 *   (promotion.c, policy_ahead_outside). When the replica dies, a standby that is near joins first,
 *   {p,r,s},1, and writes go on as soon as it may acknowledge, after one detection time; then the dead one is
 *   dropped. Without a standby it is {p},0, as with two data nodes. The price: primary and replica gone
 *   within one detection time need an operator, or one of them back, even if the others live. M = all would
 *   need it whenever the primary and any other one are.
 *
 * Priorities: the highest joins first, and where one replica counts it replaces a lower one. A node that is
 * never promoted is a member only while no other replica is, even if k must be lower for that.
 *
 * Sites come before priorities: in the same way, the primary's neighbour is a member only while no replica of
 * another site is. Any k acknowledgements then put a commit in two sites. A new primary takes these steps before it
 * opens, if that is soon (sites.h).
 *
 * A replica that the server counts syncs each event that it receives (MySQL): so one that lags behind while
 * nothing waits for it stands by until it has caught up. So does one that its source has not let connect.
 *
 * An acknowledgement is an acknowledgement to the server, whoever gives it. Where a replica outside the
 * cluster keeps giving them, k is 0 until it stops: a commit may have been answered by that one only, and the
 * candidate would lack it.
 *
 * k is lowered when fewer than k members are sound and nobody can join, and raised again as soon as k + 1
 * hold everything. While k can be raised nobody else joins: at k acknowledgements each member more is one
 * more position that a promotion needs. */
#include <string.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"

#define RAISE_TIMEOUT_US 2000000u
#define RAISE_AGAIN_US 5000000u
/* A replica that has received for so long and was not near may not get near as one that acknowledges. */
#define LAGGARD_US 3000000u
/* And what keeps who acknowledges from connecting comes again meanwhile. */
#define LOCKED_OUT_US 30000000u
/* After a move to a distant site, its replicas have so long to take the place of those that are now far. */
#define FAR_MEMBERS_US 10000000u
/* A replica that reconnects is counted twice for a moment. */
#define FOREIGN_ACKS_US 10000000u
/* While nothing waits for it yet, who is allowed to acknowledge has so long to change over. */
#define PREPARE_TIMEOUT_US 10000000u

/* All zero for one that is not tracked. */
static struct policy_near nearness_of(const struct policy_tracker *tracker, uint64_t id)
{
    for (unsigned i = 0; i < tracker->near_count; i++)
        if (tracker->near[i].id == id)
            return tracker->near[i];
    return (struct policy_near){.id = 0};
}

static bool is_recent(const struct policy_input *input, uint64_t when_us)
{
    return when_us && input->now_us - when_us <= POLICY_NEAR_US;
}

static bool was_near(const struct policy_tracker *tracker, const struct policy_input *input, uint64_t id)
{
    return is_recent(input, nearness_of(tracker, id).near_us);
}

bool policy_is_near(const struct policy_tracker *tracker, const struct policy_input *input,
                    const struct policy_node *node)
{
    return !cluster_sync_find(&input->state->sync, node->id) && policy_eligible_replica(input, node) &&
           was_near(tracker, input, node->id) && input->now_us >= policy_calm_until_us(tracker, node->id);
}

/* The sync set holds replicas of one class only: the lowest that it can get. */
static unsigned class_of(const struct policy_input *input, const struct policy_node *node)
{
    return 2 * policy_separation(input, node) + policy_never_promoted(input, node);
}

/* `other` is as good, and its applier does not stay behind on purpose. */
static bool delays_less(const struct policy_input *input, const struct policy_node *node,
                        const struct policy_node *other)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node), *theirs = policy_fresh_db(input, other);

    return db && theirs && db->applier_delay_s && !theirs->applier_delay_s &&
           !policy_never_promoted(input, other) &&
           policy_separation(input, other) <= policy_separation(input, node);
}

static bool is_due(const struct policy_input *input, const struct policy_member *member)
{
    return member->trouble_since_us && input->now_us >= member->due_us;
}

/* A replica of a lower class is a member, and is not due to be dropped. */
static bool has_better_member(const struct policy_tracker *tracker, const struct policy_input *input,
                              const struct policy_node *node)
{
    for (unsigned i = 0; i < tracker->node_count; i++) {
        const struct policy_member *member = &tracker->nodes[i];
        if (class_of(input, policy_find_node(input, member->id)) < class_of(input, node) &&
            !is_due(input, member))
            return true;
    }
    return false;
}

/* `other` would be the better member: by its class, or by its priority unless it has much more to apply. */
static bool is_outranked(const struct policy_input *input, const struct policy_node *node,
                         const struct policy_node *other)
{
    if (class_of(input, other) != class_of(input, node))
        return class_of(input, other) < class_of(input, node);
    return policy_priority(input, other) > policy_priority(input, node) && !delays_less(input, other, node);
}

/* Preferably not the last that failed, nor one that would have much to apply before it could take over; of those, the
 * one with the highest priority. A failure to raise k is no reason to give up the second site at the same k. */
static bool joins_before(const struct policy_tracker *tracker, const struct policy_input *input,
                         const struct policy_node *node, const struct policy_node *other)
{
    if (input->state->sync.acks > 0 && policy_separation(input, node) != policy_separation(input, other))
        return policy_separation(input, node) < policy_separation(input, other);
    return other->id == tracker->failed_node || delays_less(input, other, node) ||
           (node->id != tracker->failed_node && is_outranked(input, other, node));
}

/* Of those that are near. NULL: nobody. */
static const struct policy_node *next_to_join(const struct policy_tracker *tracker,
                                              const struct policy_input *input)
{
    const struct policy_node *next = NULL;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!policy_is_near(tracker, input, node) || has_better_member(tracker, input, node) ||
            (policy_separation(input, node) == SEPARATION_FAR && node->id != input->state->switchover.to))
            continue;
        if (!next || joins_before(tracker, input, node, next))
            next = node;
    }
    return next;
}

/* ---- who is gone ---- */

/* A member whose account is locked, and cannot be unlocked now: commits would wait for it in vain. While the
 * accounts cannot even be read, that is any member in trouble. */
static bool is_shut_out(const struct policy_input *input, const struct policy_member *member)
{
    return policy_accounts_are_locked(input) &&
           (input->db->acknowledgers_known
                ? !policy_counts_there(input->db, policy_node_name(input, member->id))
                : member->trouble_since_us != 0);
}

/* It may be fetching a long backlog again (follow.c). It is given the time, but no commit is to wait for it. */
static bool is_far_behind(const struct policy_input *input, const struct policy_member *member)
{
    return member->behind_since_us && input->now_us >= member->behind_since_us + POLICY_CHANGE_OVER_US &&
           policy_one_replica_counts(input) &&
           policy_separation(input, policy_find_node(input, member->id)) == SEPARATION_OTHER_SITE;
}

/* The first member to be dropped, as an index into tracker->nodes; node_count: none. A member that is in
 * trouble but not due yet is sound. "A drop is proposed only after a quorum has answered a round that was
 * sent after the member was found gone": a leader that is cut off itself must not shrink the set to itself.
 */
static unsigned first_gone(const struct policy_tracker *tracker, const struct policy_input *input,
                           struct policy_output *output, unsigned *sound)
{
    unsigned gone = tracker->node_count;

    *sound = 0;
    for (unsigned i = 0; i < tracker->node_count; i++) {
        uint64_t since_us = tracker->nodes[i].trouble_since_us;
        uint64_t due_us = tracker->nodes[i].due_us;
        if (since_us)
            output->db_watch = true;
        if (!since_us || input->now_us < due_us) {
            *sound += !is_shut_out(input, &tracker->nodes[i]) && !is_far_behind(input, &tracker->nodes[i]);
            if (since_us)
                policy_wake_at(output, due_us);
        } else if (input->raft->round_sent_us > since_us && gone == tracker->node_count) {
            gone = i;
        }
    }
    return gone;
}

/* It has just come in, and lacks what it missed while it changed over. */
static bool is_catching_up(const struct policy_input *input, const struct policy_member *member)
{
    return member->lacks_since_us && input->now_us < member->free_us + 2 * POLICY_CHANGE_OVER_US;
}

/* The leaving node is needed while too few others acknowledge: commits would wait for the newcomer. */
static bool is_needed_yet(const struct policy_tracker *tracker, const struct policy_input *input,
                          uint64_t node)
{
    const struct policy_node *leaving = policy_find_node(input, node);
    const Mha__DbObservation *db = leaving ? policy_fresh_db(input, leaving) : NULL;
    bool leaves = tracker->change == RULE_CHANGE_DROP && tracker->change_node == node;
    unsigned others = 0;

    if (!db || db->state != MHA__DB_STATE__DB_UP || !db->receiving || !db->acknowledging ||
        db->source_epoch != input->state->primary.epoch)
        return false;
    for (unsigned i = 0; i < tracker->node_count; i++)
        others += tracker->nodes[i].id != node && tracker->nodes[i].trouble_since_us == 0 &&
                  !is_far_behind(input, &tracker->nodes[i]) &&
                  (leaves || !is_catching_up(input, &tracker->nodes[i]));
    return others < input->state->sync.acks;
}

/* "drop a member at k >= 1: withdraw its acknowledgement at the primary (seen done), take P = the end of the
 * log, wait until k of the remaining members hold P, then commit" */
static void drop_member(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output, uint64_t node, const char *why)
{
    const struct sync_set *sync = &input->state->sync;
    struct acknowledgers who;

    if (input->proposal_pending || input->db_busy || output->order.op != DB_OP_NONE ||
        input->db->written_epoch != input->raft->term)
        return; /* the rule in the server is not this epoch's yet, or may be changing */
    if (is_needed_yet(tracker, input, node)) {
        output->db_watch = true;
        who.count = 0;
        for (unsigned i = 0; i < tracker->node_count; i++)
            if (policy_find_node(input, tracker->nodes[i].id))
                who.names[who.count++] = policy_node_name(input, tracker->nodes[i].id);
        policy_rule_is(input, output, sync->acks, &who);
        return;
    }
    policy_begin_change(tracker, input, RULE_CHANGE_DROP, node);
    policy_acknowledgers(tracker, input, &who);
    if (policy_end_of_log(tracker, input, output, sync->acks, &who) &&
        policy_holders(tracker, input, node) >= sync->acks)
        policy_propose_leave(input, output, node, why);
}

/* Too few are sound for k acknowledgements. Commit first: a standby joins at the same k, or k goes down by
 * one; with k = 0 the primary is the only member, whatever the others were. So it is where no standby can
 * be let in before k is lower. */
static void replace_or_lower_acks(struct policy_tracker *tracker, const struct policy_input *input,
                                  struct policy_output *output, uint64_t node, const char *why)
{
    const struct policy_node *standby =
        policy_accounts_are_locked(input) ? NULL : next_to_join(tracker, input);

    if (standby && input->state->sync.count < CLUSTER_SYNC_MAX) {
        policy_propose_join(input, output, standby, ": it replaces another member");
        return;
    }
    if (input->state->sync.acks == 1)
        policy_propose_lower(input, output, "%s left the sync set: %s", policy_node_name(input, node), why);
    else
        policy_propose_lower(input, output, "fewer acknowledgements: %s: %s", policy_node_name(input, node),
                             why);
}

/* true: somebody is gone, and that comes first. */
static bool deal_with_gone(struct policy_tracker *tracker, const struct policy_input *input,
                           struct policy_output *output)
{
    unsigned sound, gone = first_gone(tracker, input, output, &sound);

    if (gone == tracker->node_count)
        return false;
    if (sound >= input->state->sync.acks)
        drop_member(tracker, input, output, tracker->nodes[gone].id, tracker->nodes[gone].trouble);
    else
        replace_or_lower_acks(tracker, input, output, tracker->nodes[gone].id, tracker->nodes[gone].trouble);
    return true;
}

/* ---- strengthening ---- */

/* Commits waited in vain for as long as the stronger rule was in force: the pause before the next try is some
 * times that, so that most of the time they do not. One that a replica's stumble ended is tried again soon.
 */
static void give_up_change(struct policy_tracker *tracker, const struct policy_input *input, bool timed_out)
{
    uint64_t strained_us = tracker->strained_us ? input->now_us - tracker->strained_us : 0;
    uint64_t pause_us = strained_us * 5 / 2;

    if (timed_out || pause_us > RAISE_AGAIN_US)
        pause_us = RAISE_AGAIN_US;
    if (timed_out)
        backoff_fail(&tracker->raising, input->now_us);
    tracker->failed_node = tracker->change_node;
    tracker->raise_again_us = input->now_us + pause_us;
    policy_end_change(tracker);
}

/* On overloaded hosts the reports that confirm a stronger rule come late. They are waited for longer and longer,
 * but only while no commit is held up for that. */
static uint64_t raise_timeout_us(const struct policy_tracker *tracker, const struct policy_input *input)
{
    if (input->db->acknowledgement_wait_ms * 1000 >= RAISE_TIMEOUT_US)
        return RAISE_TIMEOUT_US;
    return (uint64_t)RAISE_TIMEOUT_US * backoff_factor(&tracker->raising, input->now_us);
}

static bool took_too_long(const struct policy_tracker *tracker, const struct policy_input *input)
{
    if (tracker->change == RULE_CHANGE_FIRST && !tracker->strained_us && input->db->acks == 0)
        return input->now_us - tracker->change_since_us > PREPARE_TIMEOUT_US;
    return input->now_us - (tracker->strained_us ? tracker->strained_us : tracker->change_since_us) >
           raise_timeout_us(tracker, input);
}

/* It is allowed to acknowledge while no commit waits for it, and changes over: once it is seen to do so, and
 * to hold what was the end of the log a moment ago, commits can wait for it without a stall. true: they can.
 */
static bool prepare_standby(const struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output, const struct policy_node *node,
                            const struct acknowledgers *who)
{
    const Mha__DbObservation *replica = policy_fresh_db(input, node);

    if (input->db->acks > 0 && replica && policy_holds_durably(input, replica))
        return true; /* they do already */
    output->db_watch = true;
    if (policy_distinguishes_nodes(input, input->db)) {
        if (!policy_acknowledgers_are(input, output, who))
            return false;
        /* A receiver says so from its login on. Until its source counts it, it can still be held up there by
         * a CREATE USER, which would then wait for it in turn. */
        if (!policy_acknowledges(input, node) || input->db->acknowledging_clients == 0) {
            policy_set_reason(output, "waiting until %s acknowledges", node->name);
            return false;
        }
    }
    return was_near(tracker, input, node->id) && !policy_foreign_replicas_acknowledge(input, output, who);
}

/* It may come back to what it is prepared for. */
static bool is_lost(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = node ? policy_fresh_db(input, node) : NULL;

    return !db || db->state != MHA__DB_STATE__DB_UP || cluster_exclusion_find(input->state, node->id) ||
           policy_restore_trouble(input, node) || policy_doubt(input, node);
}

static bool lags_behind(const struct policy_tracker *tracker, const struct policy_input *input,
                        const char *name)
{
    for (unsigned i = 0; i < tracker->near_count; i++) {
        const struct policy_near *near = &tracker->near[i];
        uint64_t since_us = near->near_us > near->since_us ? near->near_us : near->since_us;
        if (strcmp(policy_node_name(input, near->id), name) == 0)
            return input->now_us - since_us > LAGGARD_US;
    }
    return false;
}

/* With k = 0, and nobody joining. true: they do. Who stands by can be sent what has been written, or be told
 * why it cannot, though the server's bug keeps those who acknowledge from connecting. */
static bool laggards_stand_by(const struct policy_tracker *tracker, const struct policy_input *input,
                              struct policy_output *output)
{
    const Mha__DbObservation *db = input->db;
    struct acknowledgers who = {.count = 0};
    bool locked_out = tracker->locked_out_us && input->now_us < tracker->locked_out_us + LOCKED_OUT_US;

    if ((policy_one_replica_counts(input) && !locked_out) || policy_rule_names(input) ||
        !db->acknowledgers_known || db->n_acknowledgers > CLUSTER_SYNC_MAX)
        return true;
    for (size_t i = 0; i < db->n_acknowledgers; i++)
        if (!lags_behind(tracker, input, db->acknowledgers[i]))
            who.names[who.count++] = db->acknowledgers[i];
    return who.count == db->n_acknowledgers || policy_acknowledgers_are(input, output, &who);
}

/* true: a replica that is none of the cluster's acknowledges, and not for a moment only. */
static bool foreign_acks_persist(const struct policy_tracker *tracker, const struct policy_input *input,
                                 struct policy_output *output)
{
    struct acknowledgers who = {.count = policy_acknowledgers_max(input)};

    if (!tracker->foreign_acks_since_us)
        return false;
    if (input->now_us - tracker->foreign_acks_since_us >= FOREIGN_ACKS_US / 4)
        policy_foreign_replicas_acknowledge(input, output, &who);
    if (input->now_us - tracker->foreign_acks_since_us >= FOREIGN_ACKS_US)
        return true;
    policy_wake_at(output, tracker->foreign_acks_since_us + FOREIGN_ACKS_US);
    return false;
}

/* {A},0 -> {A,B},1: "tell the database first, wait until k members hold the end of the log of that moment,
 * then commit" */
static void raise_first(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    bool under_way = tracker->change == RULE_CHANGE_FIRST;
    const struct policy_node *node =
        under_way ? policy_find_node(input, tracker->change_node) : next_to_join(tracker, input);
    const Mha__DbObservation *replica = node ? policy_eligible_replica(input, node) : NULL;
    bool gone = (input->db->acks > 0 || !under_way ? !replica : is_lost(input, node)) ||
                (!under_way && policy_accounts_are_locked(input)) ||
                foreign_acks_persist(tracker, input, output);
    struct acknowledgers who = {.count = 1};
    struct position received;

    if (gone || (under_way && took_too_long(tracker, input))) {
        if (under_way)
            give_up_change(tracker, input, !gone);
        if (input->db->acks != 0)
            policy_set_rule(input, output, DB_OP_SET_COMMIT_RULE, 0, &who);
        return;
    }
    /* A rule that is in force already is an earlier agent's of ours: it is carried on from here. */
    if (!under_way && input->db->acks == 0 && input->now_us < tracker->raise_again_us)
        return;
    policy_begin_change(tracker, input, RULE_CHANGE_FIRST, node->id);
    who.names[0] = node->name;
    if (!prepare_standby(tracker, input, output, node, &who) || !replica)
        return;
    /* The rule is in force before it is committed: an earlier start of its database may have acknowledged
     * what this one has lost. All that lies before an end of the log that is seen later than this start. */
    if (tracker->change_start != replica->incarnation) {
        tracker->change_start = replica->incarnation;
        tracker->in_force_us = input->now_us;
        tracker->end_us = 0;
    }
    if (policy_end_of_log(tracker, input, output, 1, &who) && position_parse(replica->received, &received) &&
        position_contains(&received, &tracker->end))
        policy_propose_join(input, output, node, "");
}

/* "raise k: tell the database first, wait until k members hold the end of the log of that moment, then
 * commit". true: that is the step now. */
static bool raise_acks(struct policy_tracker *tracker, const struct policy_input *input,
                       struct policy_output *output)
{
    const struct sync_set *sync = &input->state->sync;
    bool under_way = tracker->change == RULE_CHANGE_RAISE;
    unsigned acks = sync->acks + 1, sound = 0, near = 0;
    struct acknowledgers who;

    for (unsigned i = 0; i < tracker->node_count; i++)
        if (tracker->nodes[i].trouble_since_us == 0) { /* it acknowledges */
            sound++;
            near += was_near(tracker, input, tracker->nodes[i].id);
        }
    policy_acknowledgers(tracker, input, &who);
    /* Commits wait for them from then on, and may not wait for one that is far behind. */
    if (acks > policy_max_acks(input) || sound < acks || (under_way && took_too_long(tracker, input)) ||
        (input->db->acks < acks &&
         (near < acks || policy_foreign_replicas_acknowledge(input, output, &who)))) {
        if (under_way)
            give_up_change(tracker, input, took_too_long(tracker, input));
        return false;
    }
    if (!under_way && input->db->acks != acks && input->now_us < tracker->raise_again_us)
        return false;
    policy_begin_change(tracker, input, RULE_CHANGE_RAISE, 0);
    if (policy_end_of_log(tracker, input, output, acks, &who) && policy_holders(tracker, input, 0) >= acks)
        policy_propose_raise(input, output);
    return true;
}

/* ---- keeping ---- */

/* It acknowledges what it cannot apply, and so cannot be promoted, or what it applies much later; `other` has
 * applied that. Or `other` outranks it. */
static bool is_outdone(const struct policy_input *input, uint64_t member, uint64_t other)
{
    const struct policy_node *node = policy_find_node(input, member), *by = policy_find_node(input, other);
    const Mha__DbObservation *db = node ? policy_fresh_db(input, node) : NULL;
    const Mha__DbObservation *theirs = by ? policy_fresh_db(input, by) : NULL;

    if (db && theirs && !policy_cannot_apply(theirs) && is_outranked(input, node, by))
        return true;
    return theirs && policy_separation(input, by) <= policy_separation(input, node) &&
           (policy_cannot_apply(db) || delays_less(input, node, by)) &&
           !policy_holds(db->executed, theirs->executed);
}

/* Where one replica counts, when a standby has joined: who is no longer needed. Rather whom the new one has
 * outdone, or one in trouble (as the new one may be for a moment, while it changes over), else the new one;
 * 0: nobody. */
static uint64_t surplus_member(const struct policy_tracker *tracker, const struct policy_input *input)
{
    uint64_t last;

    if (!policy_one_replica_counts(input) || tracker->node_count < 2)
        return 0;
    last = tracker->nodes[tracker->node_count - 1].id;
    for (unsigned i = 0; i + 1 < tracker->node_count; i++)
        if (is_outdone(input, tracker->nodes[i].id, last))
            return tracker->nodes[i].id;
    for (unsigned i = 0; i < tracker->node_count; i++)
        if (tracker->nodes[i].trouble_since_us)
            return tracker->nodes[i].id;
    return last;
}

/* Where one replica counts one replica is enough, and another one takes its place if it has outdone that.
 * With more acknowledgements to count, what a broken one has received may be a copy that is needed. */
static const struct policy_node *wanted_standby(const struct policy_tracker *tracker,
                                                const struct policy_input *input)
{
    const struct policy_node *member = policy_find_node(input, tracker->nodes[0].id);

    if (!policy_one_replica_counts(input))
        return next_to_join(tracker, input);
    for (unsigned i = 0; i < input->node_count && tracker->node_count == 1; i++)
        if (policy_is_near(tracker, input, &input->nodes[i]) &&
            (is_recent(input, nearness_of(tracker, input->nodes[i].id).applied_us) ||
             policy_never_promoted(input, member) || is_due(input, &tracker->nodes[0]) ||
             class_of(input, &input->nodes[i]) < class_of(input, member)) &&
            policy_separation(input, &input->nodes[i]) != SEPARATION_FAR &&
            is_outdone(input, tracker->nodes[0].id, input->nodes[i].id))
            return &input->nodes[i];
    return NULL;
}

/* Static text; NULL: it may stay. */
static const char *why_second_choice(const struct policy_tracker *tracker, const struct policy_input *input,
                                     const struct policy_node *node)
{
    bool has_better = has_better_member(tracker, input, node);

    if (policy_separation(input, node) == SEPARATION_FAR)
        return has_better || (tracker->open_us && input->now_us > tracker->open_us + FAR_MEMBERS_US)
                   ? "its site is distant"
                   : NULL;
    if (!has_better)
        return NULL;
    return policy_never_promoted(input, node) ? "its priority is \"never\""
                                              : "a replica in another site has joined";
}

/* Then k goes down before any neighbour leaves. The other way round, commits would be in two sites, and in one again
 * once k is lower. */
static bool too_few_elsewhere(const struct policy_tracker *tracker, const struct policy_input *input)
{
    unsigned elsewhere = 0;

    for (unsigned i = 0; i < tracker->node_count; i++)
        elsewhere +=
            policy_separation(input, policy_find_node(input, tracker->nodes[i].id)) == SEPARATION_OTHER_SITE;
    return elsewhere > 0 && elsewhere < input->state->sync.acks;
}

/* A member leaves once one of a lower class has joined. true: that is the step now. */
static bool drop_second_choice(struct policy_tracker *tracker, const struct policy_input *input,
                               struct policy_output *output)
{
    for (unsigned i = 0; i < tracker->node_count; i++) {
        const struct policy_node *node = policy_find_node(input, tracker->nodes[i].id);
        const Mha__DbObservation *db = node ? policy_fresh_db(input, node) : NULL;
        const char *why =
            db && db->state == MHA__DB_STATE__DB_UP ? why_second_choice(tracker, input, node) : NULL;

        if (!why)
            continue;
        if (tracker->node_count > input->state->sync.acks && !too_few_elsewhere(tracker, input))
            drop_member(tracker, input, output, node->id, why);
        else
            replace_or_lower_acks(tracker, input, output, node->id, why);
        return true;
    }
    return false;
}

/* All members are sound, k >= 1. */
static void keep_members(struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output)
{
    const struct sync_set *sync = &input->state->sync;
    uint64_t extra = surplus_member(tracker, input);
    const struct policy_node *node;
    struct acknowledgers who;

    if (sync->acks > 1 && sync->acks > policy_max_acks(input)) { /* a node has left the group */
        policy_propose_lower(input, output, "fewer acknowledgements");
        return;
    }
    if (foreign_acks_persist(tracker, input, output)) {
        policy_propose_lower(input, output, "fewer acknowledgements: a non-member is acknowledging");
        return;
    }
    if (extra) {
        drop_member(tracker, input, output, extra, "the set holds only one replica, and another has joined");
        return;
    }
    if (drop_second_choice(tracker, input, output))
        return;
    if (tracker->change == RULE_CHANGE_DROP)
        policy_end_change(tracker); /* it has come back in time */
    if (input->db->open && raise_acks(tracker, input, output))
        return;
    policy_acknowledgers(tracker, input, &who);
    if (!policy_rule_is(input, output, sync->acks, &who))
        return;
    node = wanted_standby(tracker, input);
    if (node)
        policy_propose_join(input, output, node, "");
}

/* While nothing can be acknowledged, committing first is safe: an opening waits until proposals are decided
 * and the committed rule is in force. What the closing itself reports still shows the log as it was before.
 */
bool policy_join_closed(const struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    if (input->state->sync.acks > 0 || !policy_closed(input->db) || input->db_busy ||
        input->db->observed_us <= tracker->closed_us)
        return false;
    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__DbObservation *replica = policy_eligible_replica(input, &input->nodes[i]);
        if (!replica || !policy_holds(replica->received, input->db->executed) ||
            policy_separation(input, &input->nodes[i]) == SEPARATION_FAR)
            continue;
        if (!policy_holds_durably(input, replica)) {
            /* It would hold the only copy: first it must sync that to disk, as acknowledgers do. */
            struct acknowledgers who = {.count = 1, .names = {input->nodes[i].name}};
            policy_acknowledgers_are(input, output, &who);
            return output->order.op != DB_OP_NONE; /* the opening is tried on meanwhile */
        }
        policy_propose_join(input, output, &input->nodes[i], ": the primary cannot be made writable");
        return true;
    }
    return false;
}

/* durability = "available": "lower k: commit first, then tell the database" */
static void wait_for_nobody(const struct policy_input *input, struct policy_output *output)
{
    struct acknowledgers who = {.count = 0};

    if (input->state->sync.acks == 0) {
        policy_set_rule(input, output, DB_OP_SET_COMMIT_RULE, 0, &who);
        return;
    }
    policy_propose_lower(input, output, "commits wait for no replica: durability is \"available\"");
}

void policy_keep_sync_set(struct policy_tracker *tracker, const struct policy_input *input,
                          struct policy_output *output)
{
    const struct sync_set *sync = &input->state->sync;
    struct acknowledgers who;

    if (tracker->change != RULE_CHANGE_NONE && tracker->change_version != sync->version)
        policy_end_change(tracker);
    if (deal_with_gone(tracker, input, output))
        return;
    if (!input->state->primary.opened || output->order.op != DB_OP_NONE)
        return;
    /* Somebody has weakened it, or the server has fallen back: until it is as committed, what is acknowledged
     * may exist only here. A larger k that is in the log already may be committed any moment. */
    if (input->db->acks < sync->acks || (sync->acks > 0 && !input->db->acks_enforced)) {
        bool more = input->proposal_pending && input->db->acks > sync->acks;
        policy_acknowledgers(tracker, input, &who);
        policy_set_rule(input, output, DB_OP_SET_COMMIT_RULE, more ? input->db->acks : sync->acks, &who);
        return;
    }
    /* While a change of the set is in the log it may count already: the rule in the server may not be
     * weakened, nor may what was observed during an operation on it count. */
    if ((!input->db->open && !policy_awaited_elsewhere(tracker, input)) || input->proposal_pending ||
        input->db_busy)
        return;
    if (input->state->switchover.id && (sync->acks > 0 || policy_may_lose(input)))
        return; /* otherwise its target has yet to join */
    if (input->settings.durability_available && (sync->acks > 0 || input->db->acks > 0)) {
        wait_for_nobody(input, output);
    } else if (sync->acks > 0) {
        keep_members(tracker, input, output);
    } else if (input->db->replicas_locked_out) {
        policy_set_reason(output, "the server refuses all replicas; setting its commit rule again");
        tracker->locked_out_us = input->now_us;
        who.count = 0;
        policy_set_rule(input, output, DB_OP_SET_COMMIT_RULE, 0, &who);
    } else if (tracker->change == RULE_CHANGE_NONE && !laggards_stand_by(tracker, input, output)) {
        policy_set_reason(output, "a replica lags behind: it stands by until it has caught up");
    } else if (!input->settings.durability_available) {
        raise_first(tracker, input, output);
    }
}
