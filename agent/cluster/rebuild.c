/* rebuild.c - rebuilding databases and draining nodes.
 *
 * "Nothing is cut, rewound, cloned or rebuilt on a member of M: its removal is committed first." Who is to be
 * rebuilt stands in the replicated state (cluster_exclusion). While it stands there no command takes the node
 * into the sync set, so a node that sees in its own copy of the state that it is excluded and is no member
 * may begin: whatever its copy lacks, it is no member before the end is committed. And that is proposed only
 * once the node itself has said that nothing of it is under way any more.
 *
 * Without a primary nothing is saved or copied, and any leader ends what is over: whose data an operator
 * wants to go on with is cancelled first, and must not wait for a primary.
 *
 * The leader whose database is the open primary excludes a node that has errant transactions, one whose
 * source has purged the log that it needs, and one whose last rebuild did not finish. The node does the
 * work, and retries a failure at increasing intervals.
 *
 * A copy can end well and leave the node as it was: the source's log cannot be read, or is purged sooner than
 * the copy is made; the account is refused. The next one that nobody asked for waits, for longer each time
 * and never for less than the copy took, until one has helped. */
#include <stdio.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"

#define AGAIN_MIN_US 10000000u
#define AGAIN_DOUBLINGS 6
/* After a rebuild that ended well and did not help. */
#define IN_VAIN_MIN_US 60000000u
/* A node that replicates for so long is helped, though it is in no sync set. */
#define HELPED_US 60000000u
/* The receiver may come back by itself. */
#define RECEIVER_FAILS_US 5000000u
/* The lag limit for a donor replica. */
#define DONOR_LAG_MS 10000u
/* Drained for a removal that does not come. */
#define DRAINED_US 120000000u

/* ---- the node itself ---- */

static bool follows_primary(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);

    return db && !node->self && policy_node_reachable(input, node) && db->state == MHA__DB_STATE__DB_UP &&
           db->receiving && db->applying && db->source_epoch == input->state->primary.epoch &&
           !policy_has_trouble(db) && db->lag_ms <= DONOR_LAG_MS && !policy_other_history(input, db) &&
           !policy_gtid_resets_differ(input, db) && !policy_has_skipped(input, db) &&
           !(policy_open_primary(input) && policy_lacks_earlier_gtid(db, policy_open_primary(input))) &&
           !cluster_exclusion_find(input->state, node->id) && !policy_restore_trouble(input, node) &&
           !policy_doubt(input, node);
}

/* The copy would lack the same row, and its position need not show that. */
static bool donor_may_lack_rows(const struct policy_input *input)
{
    const Mha__RebuildState *rebuild = input->self->report ? input->self->report->rebuild : NULL;
    const struct policy_node *donor = rebuild ? policy_find_named(input, rebuild->donor) : NULL;

    return donor && (policy_has_skipped(input, policy_fresh_db(input, donor)) ||
                     (donor->id != input->state->primary.node && policy_doubt(input, donor)));
}

/* The lower the better: the own site first, a far one last; within each a replica, as the primary has enough to do. */
static unsigned donor_tier(const struct policy_input *input, const struct policy_node *node)
{
    const struct site *here = policy_site(input, input->self), *there = policy_site(input, node);
    unsigned distance = site_is_shared(here, there) ? 0 : site_is_far(here, there) ? 2 : 1;

    return 2 * distance + (node->id == input->state->primary.node);
}

static bool is_better_donor(const struct policy_input *input, const struct policy_node *one,
                            const struct policy_node *other)
{
    unsigned tier = donor_tier(input, one), other_tier = donor_tier(input, other);

    if (tier != other_tier)
        return tier < other_tier;
    return policy_fresh_db(input, one)->lag_ms < policy_fresh_db(input, other)->lag_ms;
}

static bool may_donate(const struct policy_input *input, const struct policy_node *node)
{
    return node->id == input->state->primary.node || follows_primary(input, node);
}

/* A node that cannot donate does not say so beforehand, so each failure moves on to the next best, and from the last
 * to the first. NULL: there is none now. */
static const struct policy_node *choose_donor(const struct policy_input *input,
                                              const struct cluster_exclusion *exclusion)
{
    const struct policy_node *donors[POLICY_NODES_MAX];
    unsigned count = 0;

    if (exclusion->donor) {
        const struct policy_node *asked = policy_find_node(input, exclusion->donor);
        return asked && may_donate(input, asked) ? asked : NULL;
    }
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        unsigned place = count;

        if (!may_donate(input, node))
            continue;
        for (; place > 0 && is_better_donor(input, node, donors[place - 1]); place--)
            donors[place] = donors[place - 1];
        donors[place] = node;
        count++;
    }
    return count ? donors[input->rebuild_failures % count] : NULL;
}

/* A donor sends one copy at a time. NULL: no other node is being rebuilt from it. */
static const struct policy_node *recipient_of(const struct policy_input *input,
                                              const struct policy_node *donor)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__RebuildState *rebuild = node->report ? node->report->rebuild : NULL;

        if (!node->self && rebuild && rebuild->phase[0] && policy_node_reachable(input, node) &&
            policy_find_named(input, rebuild->donor) == donor)
            return node;
    }
    return NULL;
}

/* What was asked for by the state is over here, and nothing of it is under way. */
static bool is_exclusion_over(const struct policy_input *input, const struct cluster_exclusion *exclusion)
{
    if (exclusion->cancelled)
        return true;
    if (exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN || input->rebuild_unfinished)
        return false;
    if (input->rebuild_id == exclusion->id && (input->rebuild_failed_us == 0 || exclusion->by_operator))
        return true;
    /* An earlier agent has done it, or it has recovered: after a failed try, it receives again. That
     * would end a doubt without a copy. */
    return !exclusion->by_operator && !policy_doubt(input, input->self) && policy_open_primary(input) &&
           policy_fresh_db(input, input->self) && input->db->state == MHA__DB_STATE__DB_UP &&
           input->db->version[0] && !input->db->open &&
           (input->rebuild_id != exclusion->id || input->db->receiving) &&
           policy_holds(policy_open_primary(input)->executed, input->db->received) &&
           policy_needs_rebuild(input, input->self) == NEED_NONE;
}

/* `times`: from 1 */
static uint64_t growing_us(uint64_t least_us, unsigned times)
{
    unsigned doublings = times > 0 ? times - 1 : 0;

    return least_us << (doublings < AGAIN_DOUBLINGS ? doublings : AGAIN_DOUBLINGS);
}

/* An operator's new request begins at once. */
static uint64_t again_at_us(const struct policy_input *input, const struct cluster_exclusion *exclusion)
{
    if (input->rebuild_failed_us == 0 || input->rebuild_id != exclusion->id)
        return 0;
    return input->rebuild_failed_us + growing_us(AGAIN_MIN_US, input->rebuild_failures);
}

/* 0: at any time */
static uint64_t after_vain_us(const struct policy_tracker *tracker, const struct policy_input *input,
                              const struct cluster_exclusion *exclusion)
{
    uint64_t least_us = input->rebuild_took_us > IN_VAIN_MIN_US ? input->rebuild_took_us : IN_VAIN_MIN_US;

    if (exclusion->by_operator || input->rebuild_unfinished || tracker->rebuilds_in_vain == 0)
        return 0;
    return input->rebuild_done_us + growing_us(least_us, tracker->rebuilds_in_vain);
}

static void wait_after_vain(const struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output, uint64_t at_us)
{
    char times[32] = "", reason[176];

    if (tracker->rebuilds_in_vain > 1)
        snprintf(times, sizeof times, " %u times in a row", tracker->rebuilds_in_vain);
    policy_rebuild_reason(input, reason, sizeof reason);
    policy_set_reason(
        output, "its database was rebuilt%s and needs another rebuild: %s; the next rebuild is in %llu s",
        times, reason, (unsigned long long)((at_us - input->now_us) / 1000000 + 1));
    policy_wake_at(output, at_us);
}

static void begin_rebuild(const struct policy_tracker *tracker, const struct policy_input *input,
                          struct policy_output *output, const struct cluster_exclusion *exclusion)
{
    const struct policy_node *donor = choose_donor(input, exclusion);
    uint64_t at_us = again_at_us(input, exclusion), after_us = after_vain_us(tracker, input, exclusion);

    if (!exclusion->by_operator && !policy_doubts_allow_rebuild(input, input->self)) {
        policy_set_reason(
            output,
            "it may have rows that the primary lacks, so it is not rebuilt automatically: dump what "
            "you need, then run: mhactl rebuild --node %s",
            input->self->name);
    } else if (!donor) {
        policy_set_reason(output, "to be rebuilt; waiting for its donor %s",
                          policy_node_name(input, exclusion->donor));
    } else if (input->server_busy) {
        policy_set_reason(output, "to be rebuilt; a command that starts its server is still running");
    } else if (at_us && recipient_of(input, donor)) {
        /* Each refusal would double the pause. The first attempt goes ahead, as a rewind needs no copy. */
        policy_set_reason(output, "to be rebuilt; waiting for its donor %s, from which %s is being rebuilt",
                          donor->name, recipient_of(input, donor)->name);
    } else if (input->now_us < at_us) {
        policy_set_reason(output, "to be rebuilt; the last attempt failed, the next one is in %llu s",
                          (unsigned long long)((at_us - input->now_us) / 1000000 + 1));
        policy_wake_at(output, at_us);
    } else if (input->now_us < after_us) {
        wait_after_vain(tracker, input, output, after_us);
    } else {
        output->rebuild_from = donor->id;
        output->rebuild_id = exclusion->id;
        output->rebuild_rate_mb = exclusion->rate_mb;
        output->rebuild_abandoned = policy_needs_rebuild(input, input->self) == NEED_ABANDONED;
        output->rebuild_unsaved = policy_others_have_all(input, input->self->id);
        policy_set_reason(output, "its database is being rebuilt from %s", donor->name);
    }
}

/* What runs here and is not asked for any more is ended; what is over here the leader hears of. Whether a
 * rebuild is still asked for. */
static bool track_own_rebuild(const struct policy_input *input, struct policy_output *output,
                              const struct cluster_exclusion *exclusion)
{
    bool wanted = exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD && !exclusion->cancelled;

    if (input->rebuilding) {
        output->rebuild_cancel = !wanted || exclusion->id != input->rebuild_id || donor_may_lack_rows(input);
    } else if (exclusion && is_exclusion_over(input, exclusion)) {
        output->aside_over = exclusion->id;
        return false;
    }
    return wanted;
}

void policy_track_rebuilds(struct policy_tracker *tracker, const struct policy_input *input)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *db = input->db;
    bool follows = db && db->state == MHA__DB_STATE__DB_UP && db->receiving && db->applying &&
                   db->source_epoch == state->primary.epoch && !policy_has_trouble(db);

    if (input->rebuild_done_us != tracker->rebuild_seen_us) {
        tracker->rebuild_seen_us = input->rebuild_done_us;
        tracker->rebuilds_in_vain++;
        follows = false;
    }
    if (state->restored_id > tracker->restored_id) { /* no earlier rebuild could have helped against that */
        tracker->restored_id = state->restored_id;
        tracker->rebuilds_in_vain = 0;
    }
    if (!follows || tracker->follows_since_us == 0)
        tracker->follows_since_us = follows ? input->now_us : 0;
    if (cluster_sync_find(&state->sync, input->self->id) ||
        (follows && input->now_us - tracker->follows_since_us >= HELPED_US))
        tracker->rebuilds_in_vain = 0;
}

bool policy_rebuild_self(const struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, input->self->id);
    bool wanted = track_own_rebuild(input, output, exclusion);

    if (input->rebuilding) {
        policy_set_reason(output, output->rebuild_cancel ? "ending the rebuild of its database"
                                                         : "its database is being rebuilt");
        return true;
    }
    if (wanted && input->raft->current && policy_open_primary(input) &&
        !cluster_sync_find(&input->state->sync, input->self->id) && !(input->db && input->db->open)) {
        begin_rebuild(tracker, input, output, exclusion);
        if (output->rebuild_from)
            return true;
    }
    if (!input->rebuild_unfinished)
        return false;
    if (!wanted)
        policy_set_reason(
            output,
            "a rebuild of its database did not finish, so its data may be incomplete; run: mhactl "
            "rebuild --node %s",
            input->self->name);
    return true;
}

/* ---- the leader ---- */

static void propose_end(struct policy_output *output, const struct cluster_exclusion *exclusion,
                        const char *outcome, const char *detail)
{
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_EXCLUSION_END, .id = exclusion->id};
    snprintf(output->command.text, sizeof output->command.text, "%s%s", outcome, detail);
}

static void end_exclusion_if_over(struct policy_tracker *tracker, const struct policy_input *input,
                                  struct policy_output *output, const struct cluster_exclusion *exclusion)
{
    const struct policy_node *node = policy_find_node(input, exclusion->node);
    const Mha__NodeReport *report = node ? node->report : NULL;
    bool drained = exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN;
    const char *failed;

    if (!node) {
        tracker->drained_since_us = 0;
        propose_end(output, exclusion,
                    drained ? "done: it has left the group" : "failed: it has left the group", "");
        return;
    }
    if (drained && !exclusion->reason[0] && !tracker->drained_since_us)
        tracker->drained_since_us = input->now_us;
    if (drained && (exclusion->cancelled ||
                    (!exclusion->reason[0] && input->now_us - tracker->drained_since_us > DRAINED_US))) {
        propose_end(output, exclusion,
                    exclusion->cancelled ? "done: no longer drained" : "failed: it has not left the group",
                    "");
        tracker->drained_since_us = 0;
        return;
    }
    if (!report || report->term != input->raft->term || report->aside_over != exclusion->id)
        return;
    failed = report->rebuild ? report->rebuild->failed : "";
    if (exclusion->cancelled)
        propose_end(output, exclusion, "failed: cancelled", "");
    else if (failed[0])
        propose_end(output, exclusion, "failed: ", failed);
    else
        propose_end(output, exclusion, "done: rebuilt", "");
}

/* Since when each has been in need. */
static uint64_t in_need_since(struct policy_tracker *tracker, const struct policy_input *input, unsigned i,
                              enum policy_need need)
{
    struct policy_ailing *ailing = &tracker->ailing[i];

    if (ailing->id != input->nodes[i].id || ailing->need != need)
        *ailing = (struct policy_ailing){input->nodes[i].id, need, input->now_us};
    return ailing->since_us;
}

/* There is no other way for it to begin, nothing to lose, and nothing to wait for. */
static bool awaits_first_copy(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);

    return input->settings.kind->begins_as_copy && db && db->empty;
}

/* Data that were never this cluster's, on a host that has just come, say, are given up only by an operator's
 * word: where the primary has all that is there nothing is. */
static bool may_rebuild_automatically(const struct policy_input *input, const struct policy_node *node,
                                      enum policy_need need)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);

    if (input->settings.kind->words.rebuild_by_hand)
        return false;
    if (input->state->init.id && input->state->init.discard_others)
        return true;
    if (need == NEED_ABANDONED || awaits_first_copy(input, node))
        return true;
    if (!policy_doubts_allow_rebuild(input, node))
        return false;
    if ((need == NEED_DIVERGED || need == NEED_OTHER_GTID_RESET) && db && db->foreign && !db->empty)
        return false;
    return input->settings.rejoin_auto;
}

static void exclude_for_rebuild(struct policy_tracker *tracker, const struct policy_input *input,
                                struct policy_output *output)
{
    for (unsigned i = 0; i < input->node_count && !output->propose; i++) {
        const struct policy_node *node = &input->nodes[i];
        enum policy_need need = node->self ? NEED_NONE : policy_needs_rebuild(input, node);
        uint64_t since_us = in_need_since(tracker, input, i, need);
        uint64_t least_us = need == NEED_PURGED ? RECEIVER_FAILS_US : input->settings.election_us;
        if (need == NEED_NONE || cluster_exclusion_find(input->state, node->id) ||
            !may_rebuild_automatically(input, node, need))
            continue;
        if (need == NEED_DIVERGED && input->db->observed_us <= since_us)
            continue; /* this probe is older than what the node received last */
        if (input->now_us - since_us < least_us && !awaits_first_copy(input, node)) {
            policy_wake_at(output, since_us + least_us);
            continue;
        }
        output->propose = true;
        output->command = (struct cluster_command){
            .kind = COMMAND_EXCLUSION, .node = node->id, .aside = MHA__ASIDE_KIND__ASIDE_REBUILD};
        snprintf(output->command.text, sizeof output->command.text, "%s",
                 policy_need_words(need, policy_fresh_db(input, node)));
    }
}

static bool everybody_follows(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__DbObservation *db = policy_fresh_db(input, &input->nodes[i]);
        if (!input->nodes[i].arbiter && !input->nodes[i].self &&
            !(db && db->receiving && db->source_epoch == input->state->primary.epoch))
            return false;
    }
    return true;
}

/* The first start that an operator chose is complete once everybody follows, or another node is the primary:
 * what is found later on a host that was away is no part of that choice. */
void policy_end_init(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_init *init = &input->state->init;

    if (!init->id || output->propose ||
        (input->state->primary.node == init->node && !everybody_follows(input)))
        return;
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_INIT_END, .id = init->id};
}

void policy_end_exclusions(struct policy_tracker *tracker, const struct policy_input *input,
                           struct policy_output *output)
{
    track_own_rebuild(input, output, cluster_exclusion_find(input->state, input->self->id));
    if (input->proposal_pending)
        return;
    for (unsigned i = 0; i < input->state->exclusion_count && !output->propose; i++)
        end_exclusion_if_over(tracker, input, output, &input->state->exclusions[i]);
}

void policy_keep_exclusions(struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output)
{
    if (input->proposal_pending || output->propose)
        return;
    policy_end_exclusions(tracker, input, output);
    exclude_for_rebuild(tracker, input, output);
    policy_end_init(input, output);
}

/* ---- what operators ask for ---- */

static bool is_open_primary(const struct policy_input *input, char *error, size_t size)
{
    if (input->raft->role != RAFT_LEADER)
        return text_refuse(error, size, "%s is not the leader now; try again", input->self->name);
    if (!policy_serving_here(input) || !input->state->primary.opened || !input->db || !input->db->open)
        return text_refuse(error, size,
                           "there is no writable primary now, and a rebuild needs one; see mhactl status");
    return true;
}

static bool may_exclude(const struct policy_input *input, uint64_t node, char *error, size_t size)
{
    const struct policy_node *found = policy_find_node(input, node);
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node);

    if (!found || found->arbiter)
        return text_refuse(error, size, "no data node of that name; see mhactl status");
    if (node == input->state->primary.node)
        return text_refuse(error, size, "%s is the primary: move it first with mhactl switchover",
                           found->name);
    if (exclusion && cluster_exclusion_maintained(exclusion))
        return text_refuse(error, size, "%s is in maintenance; to end that, run: mhactl maintenance %s off",
                           found->name, found->name);
    if (exclusion)
        return text_refuse(
            error, size, "%s is already %s, run: mhactl rebuild --node NODE --cancel", found->name,
            exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN
                ? "drained; to end that"
                : "being rebuilt: wait for that to finish. Only if it may be left without usable data");
    if (input->state->restore.node == node)
        return text_refuse(error, size, "a restore is under way on %s; wait for its outcome", found->name);
    if (input->state->switchover.id && input->state->switchover.to == node)
        return text_refuse(error, size, "a switchover to %s is under way; wait for its outcome", found->name);
    return true;
}

/* An automatic rebuild that waits or keeps failing may need an operator's word. */
static bool can_take_over(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__RebuildState *rebuild = node && node->report ? node->report->rebuild : NULL;

    return rebuild && !rebuild->phase[0] && cluster_exclusion_yields(input->state, node->id);
}

bool policy_request_rebuild(const struct policy_input *input, uint64_t node, uint64_t donor, uint32_t rate_mb,
                            struct cluster_command *command, char *error, size_t error_size)
{
    const struct policy_node *target = policy_find_node(input, node), *from = policy_find_node(input, donor);

    if (!is_open_primary(input, error, error_size) ||
        (!can_take_over(input, target) && !may_exclude(input, node, error, error_size)))
        return false;
    if (policy_kept_in_place(target))
        return text_refuse(
            error, error_size,
            "%s has the only copy of the kept data, from an undo that was given up; mhactl status "
            "has the remedy",
            target->name);
    if (input->settings.kind->words.rebuild_by_hand)
        return text_refuse(error, error_size, "%s must be rebuilt by hand: %s", target->name,
                           input->settings.kind->words.rebuild_by_hand);
    if (!policy_node_reachable(input, target))
        return text_refuse(error, error_size, "%s is unreachable; is its agent running?", target->name);
    if (policy_is_too_old(target))
        return text_refuse(
            error, error_size,
            "%s cannot do that: its mha4rdb is older than the cluster's; install the version that "
            "the others run",
            target->name);
    if (donor && (!from || from->arbiter || donor == node))
        return text_refuse(error, error_size, "the donor must be another data node");
    if (donor && donor != input->state->primary.node && !follows_primary(input, from))
        return text_refuse(error, error_size, "%s cannot be the donor: %s", from->name,
                           policy_doubt(input, from) ? DOUBT_HEALTH : "it is not caught up with the primary");
    *command = (struct cluster_command){.kind = COMMAND_EXCLUSION,
                                        .node = node,
                                        .aside = MHA__ASIDE_KIND__ASIDE_REBUILD,
                                        .donor = donor,
                                        .rate_mb = rate_mb,
                                        .by_operator = true};
    return true;
}

bool policy_request_cancel(const struct policy_input *input, uint64_t node, struct cluster_command *command,
                           char *error, size_t error_size)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node);

    if (input->raft->role != RAFT_LEADER)
        return text_refuse(error, error_size, "%s is not the leader now; try again", input->self->name);
    if (!exclusion)
        return text_refuse(error, error_size, "no rebuild of %s is under way", policy_node_name(input, node));
    if (exclusion->cancelled)
        return text_refuse(error, error_size, "the rebuild of %s is being cancelled already",
                           policy_node_name(input, node));
    *command = (struct cluster_command){.kind = COMMAND_EXCLUSION_CANCEL, .id = exclusion->id};
    return true;
}

bool policy_request_drain(const struct policy_input *input, uint64_t node, struct cluster_command *command,
                          char *error, size_t error_size)
{
    if (!is_open_primary(input, error, error_size) || !may_exclude(input, node, error, error_size))
        return false;
    *command = (struct cluster_command){
        .kind = COMMAND_EXCLUSION, .node = node, .aside = MHA__ASIDE_KIND__ASIDE_DRAIN, .by_operator = true};
    return true;
}
