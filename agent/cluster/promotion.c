/* promotion.c - the promotion rule (design, section 5), the same on every node.
 *
 * "A leader may promote node n for epoch e only if n is in M, and it has heard frozen positions of enough
 * members that every possible set of k acknowledgers is represented (|M \ {old}| - k + 1 of them, or the old
 * primary itself, fenced), and none is ahead of n's or diverged from it."
 *
 * Of |M \ {old}| members k hold any acknowledged write, so at most |M \ {old}| - k lack it: of one more than
 * that at least one holds it, and a node that is behind none of them holds it, too. A member counts only with
 * the start of its database that is a member, unless what it receives is durable: another one may have lost
 * it.
 *
 * That n is in M is needed where n's own position is one of those that are counted. A node that is not in M,
 * or that restarted, may be promoted all the same once so many others are heard, none of them ahead of it: it
 * holds all that they represent. Where one replica counts that matters: most replicas receive without being
 * members, and one of them often has received more of a dead primary's last writes than the one member has.
 * Passed over, it would have diverged and need a rebuild.
 *
 * Where so many are heard, the old primary's own tail binds nobody: what none of them has was never
 * acknowledged. Where fewer are, the old primary stands for all of them, and nothing that it has may be
 * missing: which of it was acknowledged is not known. (With two data nodes one position is enough, the
 * member's own.) The old primary itself has all that it acknowledged. For one that was never opened,
 * see failback.c. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"

/* In probe_timeouts: paths to a disk array are changed, and virtual machines moved, in less. */
#define HANG_TIMEOUT_FACTOR 15u
/* In probe_timeouts, for a hung server whose commits must wait for a replica that has since been dropped.
 * On MySQL a GRANT among them locks the agent out for good, so it cannot lower the rule. */
#define OLD_RULE_TIMEOUT_FACTOR 5u

static bool is_suspect(const struct policy_input *input, const struct policy_node *node)
{
    char why[POLICY_WHY_BYTES];

    return policy_is_suspect(input, node, why, sizeof why);
}

static const Mha__DbObservation *old_primary_heard(const struct policy_input *input)
{
    const struct policy_node *old = policy_find_node(input, input->state->primary.node);

    return old ? policy_fresh_db(input, old) : NULL;
}

/* The old primary, heard in this term, fenced and frozen; NULL otherwise. */
static const Mha__DbObservation *old_primary_fenced(const struct policy_input *input)
{
    const Mha__DbObservation *db = old_primary_heard(input);

    if (!db || db->state != MHA__DB_STATE__DB_UP || !db->fenced || db->frozen_term != input->raft->term)
        return NULL;
    return db;
}

/* The fenced old primary, unless it is suspect: it holds every write that it ever acknowledged. */
static const Mha__DbObservation *old_primary_whole(const struct policy_input *input)
{
    const Mha__DbObservation *db = old_primary_fenced(input);

    return db && !is_suspect(input, policy_find_node(input, input->state->primary.node)) ? db : NULL;
}

bool policy_start_loses_nothing(const struct policy_input *input)
{
    return input->state->primary.node == input->self->id || input->db->received_is_durable;
}

/* This start of its database holds what it acknowledged as a member. */
static bool counts_as_member(const struct sync_member *member, const Mha__DbObservation *db)
{
    return db->incarnation == member->incarnation || db->received_is_durable;
}

/* Whether `theirs` has writes that the node lacks and that bind it. The old primary itself lacks nothing that
 * it acknowledged, unless its data went back (a backup restored): then the others have more of its own
 * server's transactions, the one that wrote the epoch's record. Anything else that only they have is
 * errant. */
static bool has_more_than_candidate(const struct policy_input *input, const struct policy_node *node,
                                    const Mha__DbObservation *theirs)
{
    const struct cluster_primary *primary = &input->state->primary;
    struct position mine, other, record, own;

    /* The GTIDs tell nothing then; and that the primary's data went back, its table of epochs does. */
    if (policy_is_other_history(policy_fresh_db(input, node), theirs))
        return node->id != primary->node || !primary->opened ||
               policy_fresh_db(input, node)->written_epoch < primary->epoch;
    if (!position_parse(policy_fresh_db(input, node)->received, &mine) ||
        !position_parse(theirs->received, &other))
        return true;
    if (position_contains(&mine, &other))
        return false;
    if (node->id != primary->node || !primary->opened || !position_parse(primary->epoch_position, &record) ||
        !position_of_writer(&other, &record, &own))
        return true;
    return !position_contains(&mine, &own);
}

/* Somebody has reset the binary log and GTIDs of `it` by hand, since both were alike. */
static bool was_reset_since(const Mha__DbObservation *it, const Mha__DbObservation *both)
{
    return policy_is_other_history(it, both) && it->numbers_since_us > both->numbers_since_us;
}

/* The members of M \ {old}, as far as their frozen positions are heard in this term. One that was reset by
 * hand represents nothing: what it holds cannot be compared, and matters only where the others do not
 * suffice. */
struct represented {
    unsigned others, heard, needed;
    const struct policy_node *more; /* one that has more than the candidate; NULL: none */
};

static struct represented count_represented(const struct policy_input *input,
                                            const struct policy_node *candidate)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *own = policy_fresh_db(input, candidate);
    const struct policy_node *reset = NULL;
    struct represented r = {0};

    for (unsigned i = 0; i < state->sync.count; i++) {
        const struct sync_member *member = &state->sync.members[i];
        const struct policy_node *node = policy_find_node(input, member->node);
        const Mha__DbObservation *db = policy_frozen_db(input, node);
        if (member->node == state->primary.node)
            continue;
        r.others++;
        if (!db || is_suspect(input, node))
            continue;
        if (node != candidate && own && was_reset_since(db, own)) {
            reset = has_more_than_candidate(input, candidate, db) ? node : reset;
            continue;
        }
        r.heard += counts_as_member(member, db);
        if (node != candidate && !r.more && has_more_than_candidate(input, candidate, db))
            r.more = node;
    }
    r.needed = r.others >= state->sync.acks ? r.others - state->sync.acks + 1 : 1;
    if (!r.more && r.heard < r.needed)
        r.more = reset;
    return r;
}

bool policy_old_primary_suffices(const struct policy_input *input, const struct policy_node *old)
{
    return !has_more_than_candidate(input, old, input->db) && !count_represented(input, old).more;
}

/* Not a member, or not as it was: others represent all acknowledged writes, and it has all that they have. */
static bool holds_what_others_represent(const struct policy_input *input, const struct policy_node *node)
{
    struct represented r;

    if (input->state->sync.acks == 0 || node->learner || node->id == input->state->primary.node ||
        !policy_frozen_db(input, node) || policy_fresh_db(input, node)->incarnation == 0)
        return false;
    r = count_represented(input, node);
    return r.heard >= r.needed && !r.more;
}

bool policy_kept_out(const struct policy_input *input, const struct policy_node *node, char *why,
                     size_t why_size)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node->id);

    if (!exclusion || cluster_sync_find(&input->state->sync, node->id))
        return false;
    if (cluster_exclusion_maintained(exclusion))
        snprintf(why, why_size, "it is in maintenance; to end that, run: mhactl maintenance %s off",
                 node->name);
    else if (exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN)
        snprintf(why, why_size, "it is drained; to end that, run: mhactl rebuild --node %s --cancel",
                 node->name);
    else
        snprintf(why, why_size, "it is being rebuilt; cancelling that can leave it without usable data");
    return true;
}

static bool refuse_suspect(const struct policy_input *input, const struct policy_node *node, char *why,
                           size_t why_size, const char *seen)
{
    if (node->id != input->state->primary.node)
        return policy_refuse_to_lose(input, node, why, why_size, seen);
    return text_refuse(
        why, why_size,
        "%s; fenced: it may lack acknowledged writes. Run mhactl failover --to NODE to see the loss "
        "before adding --accept-data-loss",
        seen);
}

bool policy_promotable(const struct policy_input *input, const struct policy_node *node, char *why,
                       size_t why_size)
{
    const struct cluster_state *state = input->state;
    const struct sync_member *member = cluster_sync_find(&state->sync, node->id);
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    char seen[POLICY_WHY_BYTES];

    why[0] = '\0';
    if (node->arbiter)
        return text_refuse(why, why_size, "an arbiter hosts no database");
    if (!db || db->state == MHA__DB_STATE__DB_UNKNOWN)
        return text_refuse(why, why_size, "its database has not been seen yet");
    if (db->state != MHA__DB_STATE__DB_UP)
        return text_refuse(why, why_size, "its database is not usable: %s",
                           db->trouble[0] ? db->trouble : "down");
    if (state->primary.node == 0)
        return text_refuse(why, why_size, "the cluster has no primary yet: the first start chooses one");
    if (policy_is_leaving(node))
        return text_refuse(why, why_size, "its agent is being stopped");
    if (policy_is_too_old(node))
        return text_refuse(
            why, why_size,
            "its mha4rdb is older than the cluster's: install the version that the others run");
    if (policy_disk_trouble(db) && !(state->force.id && state->force.node == node->id))
        return text_refuse(why, why_size, "%s", policy_disk_trouble(db));
    if (policy_stopped_short(input, db))
        return text_refuse(why, why_size, "what it received cannot be applied: %.120s",
                           db->trouble[0] ? db->trouble : "its applier is stopped");
    if (policy_kept_out(input, node, why, why_size) || policy_priority_forbids(input, node, why, why_size))
        return false;
    if (state->restore.stopped && policy_restore_is_ready(input, node))
        return true;
    if (state->restore.stopped || policy_is_being_restored(input, node))
        return text_refuse(why, why_size, "a backup is being restored");
    if (state->force.id && state->force.node == node->id)
        return true;
    if (policy_is_suspect(input, node, seen, sizeof seen))
        return refuse_suspect(input, node, why, why_size, seen);
    if (policy_doubt_forbids(input, node, why, why_size))
        return false;
    if (input->settings.kind->begins_as_copy &&
        (db->empty || (node->id != state->primary.node && policy_gtid_resets_differ(input, db))) &&
        state->primary.opened)
        return policy_refuse_to_lose(input, node, why, why_size, "its data is not a copy of the cluster's");
    /* A node that was reset itself has all that it acknowledged; if the primary was, it lacks later
     * writes. */
    if (node->id != state->primary.node && policy_gtid_resets_differ(input, db) &&
        db->numbers_since_us < policy_last_of_primary(input)->numbers_since_us) {
        char missing[160];
        snprintf(missing, sizeof missing,
                 "the GTIDs of %s were reset by hand, and it lacks what was written there since",
                 policy_node_name(input, state->primary.node));
        return policy_refuse_to_lose(input, node, why, why_size, missing);
    }
    if (!member && !node->learner && node->id != state->primary.node && policy_may_lose(input))
        return policy_lags_little(input, node, why, why_size);
    if (!member && !holds_what_others_represent(input, node) &&
        !policy_may_fail_back(input, node, old_primary_heard(input)))
        return policy_refuse_to_lose(input, node, why, why_size,
                                     "it is not in the sync set, so it may lack acknowledged writes");
    if (node->id == state->primary.node) {
        /* Its data went back. (Of others it is not asked: where so many lack the record that one of them may
         * be promoted, fewer than k hold it, and no session was ever admitted under it.) */
        if (!state->primary.opened || policy_holds(db->received, state->primary.epoch_position) ||
            (db->numbers_since_us && db->written_epoch == state->primary.epoch)) /* its GTIDs were reset */
            return true;
        snprintf(why, why_size, "it lacks the record of epoch %llu at %s",
                 (unsigned long long)state->primary.epoch, state->primary.epoch_position);
        return false;
    }
    if (!member || counts_as_member(member, db) || holds_what_others_represent(input, node))
        return true;
    const Mha__DbObservation *old = old_primary_whole(input);
    if (old && policy_has_all_of(db, old, old->executed))
        return true;
    return text_refuse(
        why, why_size,
        "its database or replication has restarted, and may have lost acknowledged writes that it had "
        "not applied: the data on %s is needed",
        policy_node_name(input, state->primary.node));
}

/* Prefers a node that may campaign now to one just restarted; then the higher rank; then the one that holds more. */
static bool is_better(const struct policy_input *input, const struct policy_node *node,
                      const struct policy_node *best)
{
    bool held = policy_held_until_us(input, node) != 0, best_held = policy_held_until_us(input, best) != 0;

    if (held != best_held)
        return best_held;
    if (policy_rank(input, node) != policy_rank(input, best))
        return policy_rank(input, node) > policy_rank(input, best);
    return policy_holds(policy_fresh_db(input, node)->received, policy_fresh_db(input, best)->received);
}

const struct policy_node *policy_best_other(const struct policy_input *input)
{
    const struct policy_node *best = NULL;
    char why[POLICY_WHY_BYTES];

    if (policy_paused_here(input))
        return NULL; /* its holder restarts in place and hands nothing over */
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->self || node->id == 0 || !policy_node_reachable(input, node) ||
            !policy_promotable(input, node, why, sizeof why))
            continue;
        if (input->state->force.id && input->state->force.node != node->id)
            continue;
        /* Outside the sync set its own word is needed: it must hear what makes it promotable. */
        if (!cluster_sync_find(&input->state->sync, node->id) && !node->report->promotable)
            continue;
        if (!best || is_better(input, node, best))
            best = node;
    }
    return best;
}

/* This node was reset by hand; who was not, and needs nothing of it, is to lead instead. */
static const struct policy_node *who_was_not_reset(const struct policy_input *input)
{
    char why[POLICY_WHY_BYTES];

    for (unsigned i = 0; i < input->state->sync.count; i++) {
        const struct policy_node *node = policy_find_node(input, input->state->sync.members[i].node);
        const Mha__DbObservation *db = policy_frozen_db(input, node);
        struct represented r;
        if (!db || node->self || !policy_node_reachable(input, node) || !was_reset_since(input->db, db) ||
            !policy_promotable(input, node, why, sizeof why))
            continue;
        r = count_represented(input, node);
        if (!r.more && r.heard >= r.needed)
            return node;
    }
    return NULL;
}

bool policy_positions_heard(const struct policy_input *input, const struct policy_node **better, char *why,
                            size_t why_size)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *old = old_primary_whole(input);
    struct represented r;
    char unused[POLICY_WHY_BYTES];

    *better = NULL;
    if (state->force.id && state->force.node == input->self->id)
        return true;
    if (policy_may_lose(input) && !cluster_sync_find(&state->sync, input->self->id))
        return true; /* nobody represents anything; who holds more is preferred all the same */
    r = count_represented(input, input->self);
    if (r.more) {
        snprintf(why, why_size, "%s holds writes that this node lacks%s", r.more->name,
                 policy_is_other_history(input->db, policy_fresh_db(input, r.more))
                     ? ", perhaps: GTIDs were reset by hand"
                     : "");
        if (policy_is_ahead(input, r.more) && policy_promotable(input, r.more, unused, sizeof unused))
            *better = r.more;
        else
            *better = who_was_not_reset(input);
        return false;
    }
    if (r.heard >= r.needed || input->self->id == state->primary.node)
        return true;
    if (old && policy_has_all_of(input->db, old, old->executed))
        return true;
    if (policy_may_fail_back(input, input->self, old_primary_fenced(input)))
        return true;
    return text_refuse(why, why_size,
                       "positions of %u of the %u other sync members are needed, %u reported%s", r.needed,
                       r.others, r.heard, old ? "; the old primary holds writes that this node lacks" : "");
}

/* Its own word is needed, too: it must hear what makes it promotable, or the leadership would come back. */
const struct policy_node *policy_ahead_outside(const struct policy_input *input)
{
    const struct policy_node *best = NULL;
    char why[POLICY_WHY_BYTES];

    if (input->state->primary.node == input->self->id || input->state->force.id)
        return NULL;
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->self || cluster_sync_find(&input->state->sync, node->id) ||
            !policy_frozen_db(input, node) || !policy_is_ahead(input, node) || !node->report->promotable ||
            !policy_promotable(input, node, why, sizeof why))
            continue;
        if (!best ||
            policy_holds(policy_fresh_db(input, node)->received, policy_fresh_db(input, best)->received))
            best = node;
    }
    return best;
}

/* With two data nodes nothing that the other one could say is needed for a promotion. But in a switchover the
 * old primary keeps its place in the sync set if it is heard in time: the new one then never commits without
 * a replica. */
static bool is_worth_a_moment(const struct policy_input *input, const struct policy_node *node)
{
    if (policy_never_promoted(input, node) && !cluster_sync_find(&input->state->sync, node->id))
        return false;
    return policy_data_nodes(input) > 2 || (input->state->switchover.id && input->state->sync.acks > 0 &&
                                            node->report && node->report->term == input->raft->term);
}

/* It would take this node's place, if it could be promoted. */
static bool would_go_before(const struct policy_input *input, const struct policy_node *node)
{
    return policy_is_ahead(input, node) ||
           (policy_in_primarys_site(input, node) && node->id != input->state->primary.node &&
            input->state->switchover.to != input->self->id &&
            policy_rank(input, node) > policy_rank(input, input->self) &&
            policy_has_all_of(policy_fresh_db(input, node), input->db, input->db->received));
}

const struct policy_node *policy_awaited(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__DbObservation *db = node->self || node->arbiter || !is_worth_a_moment(input, node)
                                           ? NULL
                                           : policy_fresh_db(input, node);
        if (!db || db->state != MHA__DB_STATE__DB_UP || !policy_node_reachable(input, node) ||
            policy_is_leaving(node))
            continue;
        if (!policy_frozen_db(input, node) ||
            ((input->state->sync.acks > 0 || policy_may_lose(input)) &&
             input->state->primary.node != input->self->id &&
             !cluster_sync_find(&input->state->sync, node->id) && input->db && would_go_before(input, node) &&
             !node->report->promotable && (db->drained || db->applying)))
            return node;
    }
    return NULL;
}

/* How many of `set` other than this node, its first member, hold every acknowledged write, at least. */
static unsigned sure_holders(const struct policy_input *input, const struct sync_set *set)
{
    const struct cluster_state *state = input->state;
    unsigned equal = 0, by_rule = state->sync.acks;

    for (unsigned i = 1; i < set->count; i++) {
        const struct policy_node *node = policy_find_node(input, set->members[i].node);
        equal += policy_has_all_of(policy_fresh_db(input, node), input->db, input->db->received);
    }
    if (state->primary.node != input->self->id)
        by_rule += cluster_sync_find(set, state->primary.node) != NULL;
    for (unsigned i = 0; i < state->sync.count && by_rule > 0; i++) {
        uint64_t id = state->sync.members[i].node;
        if (id != state->primary.node && (id == input->self->id || !cluster_sync_find(set, id)))
            by_rule--;
    }
    return equal > by_rule ? equal : by_rule;
}

/* Its frozen observation, if it could acknowledge as soon as it follows this node. */
static const Mha__DbObservation *able_to_follow(const struct policy_input *input,
                                                const struct policy_node *node)
{
    const Mha__DbObservation *db = policy_frozen_db(input, node);

    if (!db || node->self || policy_is_leaving(node) || policy_is_too_old(node) || is_suspect(input, node) ||
        policy_doubt(input, node) ||
        (!db->drained && !db->applying) || /* told to follow it may drop what it cannot apply */
        /* It is no replaying standby; if it was promoted, no freeze keeps its log from growing. */
        (input->settings.kind->holds_commits && !db->applying) || policy_is_other_history(db, input->db) ||
        !policy_holds(input->db->received, db->executed) || !policy_holds(input->db->received, db->received))
        return NULL;
    return db;
}

/* It is no member, but durably holds all that this node holds. */
static bool could_step_in(const struct policy_input *input, const struct policy_node *node,
                          const Mha__DbObservation *db)
{
    return !node->learner && !cluster_exclusion_find(input->state, node->id) && db->incarnation &&
           !db->filtered && !policy_disk_trouble(db) && !policy_never_promoted(input, node) &&
           !policy_restore_trouble(input, node) && !policy_has_skipped(input, db) &&
           policy_holds_durably(input, db) && policy_has_all_of(db, input->db, input->db->received);
}

/* With `other_sites`, only of replicas that are not in this node's site, and then a standby will do too. */
static void gather_sync_set(const struct policy_input *input, bool other_sites, struct sync_set *out)
{
    const struct cluster_state *state = input->state;
    const struct site *here = policy_site(input, input->self);
    bool forced = state->force.id && state->force.node == input->self->id;

    memset(out, 0, sizeof *out);
    out->version = state->sync.version + 1;
    out->members[out->count++] = (struct sync_member){input->self->id, input->db->incarnation};
    for (unsigned i = 0; i < state->sync.count && !forced; i++) {
        const struct sync_member *member = &state->sync.members[i];
        const struct policy_node *node = policy_find_node(input, member->node);
        const Mha__DbObservation *db = able_to_follow(input, node);
        if (db && counts_as_member(member, db) && out->count < CLUSTER_SYNC_MAX &&
            (!other_sites || site_is_apart(here, policy_site(input, node))))
            out->members[out->count++] = (struct sync_member){member->node, db->incarnation};
    }
    for (unsigned i = 0; i < input->node_count && other_sites && !forced && out->count == 1; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__DbObservation *db = able_to_follow(input, node);
        if (db && !cluster_sync_find(&state->sync, node->id) && could_step_in(input, node, db) &&
            policy_separation_from(input, input->self, node) == SEPARATION_OTHER_SITE)
            out->members[out->count++] = (struct sync_member){node->id, db->incarnation};
    }
    out->acks = sure_holders(input, out);
    if (out->acks > state->sync.acks)
        out->acks = state->sync.acks;
}

/* Members stay that are here, and stay here, unchanged since they were in sync, frozen, and hold nothing that
 * the new primary lacks: they can acknowledge as soon as they follow. All others are removed in the same
 * entry, so that their return needs no second detection and they cannot count by mistake.
 *
 * What k they can give. The new rule must hold for all that was ever acknowledged, before the new primary
 * writes anything: should it die at once, the next promotion relies on k members other than it holding every
 * acknowledged write. This node holds all of it (policy_positions_heard); of the others there are two ways to
 * know, and the better one counts:
 *   - who holds all that this node holds;
 *   - by the old rule k of M \ {old} hold each write. Of these, this node is no other member any more, and
 *     some may be gone: k less those. The old primary holds all that it acknowledged, so one more if it
 *     stays.
 * Members that are behind may stay all the same: they are among the |M \ {old}| of which a promotion needs so
 * many that one of the k is there. If the same node leads again and all stay, that is the old rule unchanged;
 * in a planned switchover too, since the old primary stays. With two data nodes and the old one dead it is
 * {n}, 0. From there k is raised step by step, like always (sync_set.c).
 *
 * With sites, a set of replicas in other sites is taken if it gives any k at all, so that the first commit is in
 * two sites like the last.
 *
 * No session is admitted until k members of the new M hold the epoch record (serve.c), and with it all that
 * this node made readable: from then on the commit rule speaks of those k.
 *
 * A database that was taken over open (in a pause) may be acknowledging right now under the old rule, of
 * which the new one must be a part: it stays as it is, or k becomes 0, which asks for nothing. */
void policy_sync_after_promotion(const struct policy_input *input, struct sync_set *out)
{
    const struct cluster_state *state = input->state;

    gather_sync_set(input, true, out);
    if (out->acks == 0)
        gather_sync_set(input, false, out);
    if (out->acks == 0) {
        out->count = 1;
    } else if (policy_adopts_open_database(input)) {
        *out = state->sync;
        out->version++;
    }
}

const struct policy_node *policy_best_writer(const struct policy_input *input)
{
    const struct policy_node *other = policy_best_other(input);
    uint64_t noticed_us = input->settings.standstill_timeout_us ? input->settings.standstill_timeout_us
                                                                : input->settings.probe_timeout_us;
    uint64_t enough_us = noticed_us / 2, well_us, seen_us;

    if (!other)
        return NULL;
    well_us = policy_fresh_db(input, other)->disk_well_ms * 1000;
    seen_us = other->report->observed_ms * 1000 + (input->now_us - other->reported_us);
    return well_us && (well_us < enough_us || seen_us >= enough_us) ? NULL : other;
}

bool policy_ends_hung(const struct policy_input *input)
{
    uint64_t silent_us = input->db->silent_ms * 1000;

    if (input->db->answers_again)
        return false;
    /* A slow shutdown or upgrade looks like a hang. A state that is not current may lack a maintenance. */
    if (!input->db->open && (!input->raft->current || policy_maintenance(input->state, input->self->id)))
        return false;
    /* The first commit that waits may be what blocks the probe, so that none was ever seen. */
    if ((input->db->waiting_commits || input->db->blocked) && input->db->acks > input->state->sync.acks &&
        policy_serving_here(input) && silent_us >= OLD_RULE_TIMEOUT_FACTOR * input->settings.probe_timeout_us)
        return true;
    return silent_us == 0 || silent_us >= HANG_TIMEOUT_FACTOR * input->settings.probe_timeout_us ||
           (policy_serving_here(input) && policy_best_writer(input));
}

bool policy_has_successor(const struct policy_input *input)
{
    return policy_best_other(input) != NULL;
}
