/* serve.c - the leader whose database is the primary of this term: the epoch record, the opening, serving,
 * and when another one does better. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/policy_internal.h"
#include "agent/cluster/restore.h"
#include "agent/cluster/site_vip.h"
#include "agent/cluster/vip.h"

/* What leads to the opening failed: it is begun again after this. */
#define OPEN_AGAIN_US 200000u

/* "its position is committed in the replicated state, and no session is admitted until k members of M hold
 * it", and all that clients can read after it: a fence may have released commits waiting for
 * acknowledgements, before the same epoch is opened again. What a fence reports itself still shows the log as
 * it was before. */
static bool epoch_record_held(const struct policy_tracker *tracker, const struct policy_input *input)
{
    const struct cluster_state *state = input->state;
    unsigned holders = 0;

    if (state->sync.acks > 0 && input->db->observed_us <= tracker->closed_us)
        return false;
    for (unsigned i = 0; i < state->sync.count; i++) {
        const struct policy_node *node = policy_find_node(input, state->sync.members[i].node);
        const Mha__DbObservation *db = node && !node->self ? policy_fresh_db(input, node) : NULL;
        if (db && db->state == MHA__DB_STATE__DB_UP && db->source_epoch == state->primary.epoch &&
            db->incarnation == state->sync.members[i].incarnation &&
            policy_holds(db->received, state->primary.epoch_position) &&
            policy_has_all_of(db, input->db, input->db->executed))
            holders++;
    }
    return holders >= state->sync.acks;
}

static void write_epoch_record(const struct policy_tracker *tracker, const struct policy_input *input,
                               struct policy_output *output)
{
    struct acknowledgers who;
    const Mha__DbObservation *db = input->db;

    output->vip_leave = policy_paused_here(input);
    if (db->open && !policy_adopts_foreign(input)) {
        /* Taken over open in a pause: the record is written while it is closed, as at every opening. */
        policy_db_op(input, output, DB_OP_CLOSE);
        output->order.timeout_us = input->settings.election_us;
        return;
    }
    if (db->written_epoch != input->raft->term || db->written_epoch_position[0] == '\0' ||
        db->acks != input->state->sync.acks) {
        policy_acknowledgers(tracker, input, &who);
        policy_set_rule(input, output, DB_OP_PROMOTE, input->state->sync.acks, &who);
        snprintf(output->order.node, sizeof output->order.node, "%s", input->self->name);
        return;
    }
    if (strlen(db->written_epoch_position) >= CLUSTER_POSITION_BYTES) {
        policy_set_reason(output,
                          "the position of the epoch record is too long: %.80s...; use one GTID domain",
                          db->written_epoch_position);
        return;
    }
    output->propose = true;
    output->command = (struct cluster_command){
        .kind = COMMAND_OPENED, .epoch = input->raft->term, .incarnation = db->incarnation};
    snprintf(output->command.position, sizeof output->command.position, "%s", db->written_epoch_position);
}

void policy_report_phases(const struct policy_tracker *tracker, const struct policy_input *input,
                          struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    const struct cluster_change *change;

    if (!tracker->announced_us || output->propose || state->history_count == 0)
        return;
    change = &state->history[state->history_count - 1];
    if (change->epoch != input->raft->term ||
        (change->complete && (change->at_us || state->level < LEVEL_HISTORY)))
        return;
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_PHASES, .epoch = input->raft->term};
    policy_measure_change(tracker, input, &output->command);
}

/* The same GTIDs may name different transactions on another data node. */
static bool gtids_mislead(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__DbObservation *db = node->report ? node->report->database : NULL;
        if (!node->arbiter && !node->self &&
            (db && db->version[0] ? policy_is_other_history(db, input->db)
                                  : input->db->numbers_since_us != 0))
            return true;
    }
    return false;
}

/* "" where it has no one writer, or its transactions too many gaps, or where the GTIDs would mislead. */
static void own_transactions(const struct policy_input *input, char text[CLUSTER_POSITION_BYTES])
{
    struct position executed, record, own;

    if (gtids_mislead(input) || !position_parse(input->db->executed, &executed) ||
        !position_parse(input->state->primary.epoch_position, &record) ||
        !position_of_writer(&executed, &record, &own) || !position_format(&own, text, CLUSTER_POSITION_BYTES))
        text[0] = '\0';
}

/* Nobody else is sure to hold what is acknowledged now. If this node is lost with it, an operator is to know
 * how much it was (explain.c), and the others' agents may have restarted by then. */
static void publish_written(struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output)
{
    char text[CLUSTER_POSITION_BYTES];

    if (!tracker->written_told_us) /* a replica usually joins soon after the opening */
        tracker->written_told_us = input->now_us - POLICY_WRITTEN_US + 2 * input->settings.election_us;
    if (input->state->sync.acks > 0 || policy_databases(input) < 2 || output->propose ||
        input->proposal_pending ||
        (input->now_us < tracker->written_told_us + POLICY_WRITTEN_US &&
         !(input->state->primary.written[0] && gtids_mislead(input))))
        return;
    tracker->written_told_us = input->now_us;
    own_transactions(input, text);
    if (strcmp(text, input->state->primary.written) == 0)
        return;
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_WRITTEN, .epoch = input->raft->term};
    memcpy(output->command.position, text, sizeof text);
}

/* What leads to the opening fails again and again: another node may do better; if there is none it goes on
 * trying. */
bool policy_opening_fails(const struct policy_tracker *tracker, const struct policy_input *input)
{
    return tracker->opening_fails_since_us &&
           tracker->opening_failed_us >= tracker->opening_fails_since_us + input->settings.election_us;
}

/* Moving helps only where the address can be held: not while a foreign host has it, nor where the network is
 * down for all. */
bool policy_could_hold_address(const struct policy_input *input, const struct policy_node *other)
{
    const Mha__VipState *theirs = other && other->report ? other->report->vip : NULL;
    bool alike = !policy_vips_are_apart(input, input->self, other);

    /* One that still serves gives way only to one that has the new address, and a link for each of the others. */
    if (theirs && input->vip && input->vip->held && input->vip->link_up &&
        (policy_vip_progress(input, other) != MHA__VIP_PROGRESS__VIP_DONE ||
         (alike && policy_vip_lacking(theirs, input->vip)) || policy_vip_without_link(theirs)))
        return false;
    return theirs && theirs->link_up && !theirs->conflict && theirs->trouble[0] == '\0' &&
           !(alike && input->vip && input->vip->conflict);
}

/* A server that closes by stopping is a standby again after that. Promoted twice for one epoch it would take
 * the timeline of the next (db/postgres/timeline.h). */
static bool restarted_since_promotion(const struct policy_input *input)
{
    const struct sync_member *self = cluster_sync_find(&input->state->sync, input->self->id);

    return input->settings.kind->closes_by_stopping && self && input->db->incarnation &&
           input->db->incarnation != self->incarnation;
}

/* NULL: the database that this term opened is still there and usable. */
static const char *primary_trouble(const struct policy_input *input)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *db = input->db;

    if (!db)
        return NULL;
    if (db->state == MHA__DB_STATE__DB_DOWN)
        return "its database is down";
    if (policy_shortfall(input->self))
        return "its database has lost transactions that its promotion counted on";
    /* Where a full disk is all that is wrong, killing it helps only if another node takes over. */
    if (db->state == MHA__DB_STATE__DB_HUNG && !policy_is_held_up(db) &&
        (policy_disk_trouble(db) ? policy_best_other(input) != NULL : policy_ends_hung(input)))
        return policy_disk_trouble(db) ? policy_disk_trouble(db) : "its database hangs";
    if (state->primary.opened && db->incarnation && db->incarnation != state->primary.incarnation)
        return "its database has restarted";
    return restarted_since_promotion(input) ? "its database has restarted" : NULL;
}

/* It may pass in a moment; another node does better only if there is one. */
static const char *disk_trouble(struct policy_tracker *tracker, const struct policy_input *input)
{
    const char *trouble = policy_disk_trouble(input->db);

    if (!trouble)
        tracker->disk_trouble_since_us = 0;
    else if (tracker->disk_trouble_since_us == 0)
        tracker->disk_trouble_since_us = input->now_us;
    if (!trouble || input->now_us - tracker->disk_trouble_since_us < input->settings.election_us ||
        !policy_best_other(input))
        return NULL;
    return trouble;
}

/* The address is refused or vipd is gone for longer than E: another node may do better; if there is none we
 * go on without. Of an additional address only the link counts: a refusal shows only where it is tried, so the
 * primary could go back and forth, at the cost of the clients of the other addresses. */
const char *policy_address_trouble(struct policy_tracker *tracker, const struct policy_input *input)
{
    const Mha__VipState *own = input->self->report ? input->self->report->vip : NULL;
    bool outdated = policy_vip_progress(input, input->self) == MHA__VIP_PROGRESS__VIP_FAILED;

    if (!input->settings.has_vip || (own && own->progress == MHA__VIP_PROGRESS__VIP_SWITCHING) ||
        (input->vip && input->vip->held && input->vip->link_up && !outdated &&
         !policy_vip_without_link(input->vip))) {
        tracker->vip_trouble_since_us = 0;
        return NULL;
    }
    if (!tracker->vip_trouble_since_us)
        tracker->vip_trouble_since_us = input->now_us;
    if (input->now_us - tracker->vip_trouble_since_us < input->settings.election_us)
        return NULL;
    if (!input->vip)
        return "its vipd is not running";
    if (outdated)
        return "it cannot change to the new virtual IP";
    if (input->vip->conflict)
        return "another host responds to the virtual IP";
    if (input->vip->held && input->vip->link_up)
        return "an additional virtual IP has no link";
    return input->vip->link_up ? "the virtual IP cannot be added" : "the link of the virtual IP is down";
}

/* Neither its own worker nor a new one gets an answer: whether it serves is not known. */
bool policy_unseen_too_long(struct policy_tracker *tracker, const struct policy_input *input)
{
    if (input->db && (input->db->state == MHA__DB_STATE__DB_UP || input->db->answers_again ||
                      policy_is_held_up(input->db)))
        tracker->unseen_since_us = 0;
    else if (tracker->unseen_since_us == 0)
        tracker->unseen_since_us = input->now_us;
    return tracker->unseen_since_us && input->now_us - tracker->unseen_since_us >=
                                           2 * input->settings.probe_timeout_us + input->settings.election_us;
}

/* The rule of the committed set is in force, with nobody else's acknowledgements; the epoch record is where
 * it must be; and nothing else may be committed meanwhile: then it opens. */
static void open_database(struct policy_tracker *tracker, const struct policy_input *input,
                          struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *awaited = policy_awaited_elsewhere(tracker, input);
    unsigned acks = state->sync.acks;
    struct acknowledgers who;

    policy_acknowledgers(tracker, input, &who);
    output->db_watch = true;
    if (tracker->opening_fails_since_us && input->now_us < tracker->opening_failed_us + OPEN_AGAIN_US) {
        policy_set_reason(output, "enabling writes failed; trying again");
        policy_wake_at(output, tracker->opening_failed_us + OPEN_AGAIN_US);
    } else if (awaited) {
        policy_set_reason(output, "not enabling writes until %s, in another site, has caught up",
                          awaited->name);
    } else if (input->raft->lease_until_us < input->now_us + input->settings.election_us / 4) {
        policy_set_reason(output, "waiting for lease renewal before enabling writes");
    } else if (input->proposal_pending)
        policy_set_reason(output, "not enabling writes yet: a pending proposal may change the commit rule");
    else if (!policy_rule_is(input, output, acks, &who))
        return;
    else if (!input->db_settled) /* nor may a late statement of an earlier worker undo it */
        policy_set_rule(input, output, DB_OP_SET_COMMIT_RULE, acks, &who);
    else if (acks > 0 && !input->db->acks_enforced)
        policy_set_reason(output,
                          "not enabling writes until the server's commits wait for %u acknowledgement%s",
                          acks, acks == 1 ? "" : "s");
    else if (!epoch_record_held(tracker, input))
        policy_set_reason(output, "waiting until %u member%s of the sync set hold%s the record of epoch %llu",
                          acks, acks == 1 ? "" : "s", acks == 1 ? "s" : "",
                          (unsigned long long)state->primary.epoch);
    else {
        policy_db_op(input, output, DB_OP_OPEN);
        output->order.epoch = input->raft->term;
        tracker->opens = tracker->opens || output->order.op == DB_OP_OPEN;
    }
}

/* Clients may log in while it opens, if their commits wait for that. Not where an opening has failed before:
 * they would be let in and thrown out repeatedly. */
static bool takes_address_early(const struct policy_tracker *tracker, const struct policy_input *input)
{
    return input->settings.kind->holds_commits && tracker->opens && !tracker->opening_fails_since_us;
}

/* An operator would rather lose what only this node has than wait until it can be opened. */
static bool is_passed_over(const struct policy_input *input)
{
    const struct cluster_force *force = &input->state->force;

    return force->id && force->node != input->self->id && input->db && !input->db->open &&
           policy_best_other(input);
}

static bool member_is_leaving(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->state->sync.count; i++) {
        const struct policy_node *node = policy_find_node(input, input->state->sync.members[i].node);
        if (node && policy_is_leaving(node))
            return true;
    }
    return false;
}

void policy_serve(struct policy_tracker *tracker, const struct policy_input *input,
                  struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *db = input->db;
    const char *trouble = primary_trouble(input);

    output->waiting_for[0] = '\0';
    if (policy_stopped_to_close(tracker, input) && policy_switchover_step(tracker, input, output))
        return;
    if (policy_commits_are_stuck(tracker, input))
        trouble = "its commits have waited for too long, and no remedy has helped";
    if (!trouble && input->raft->lease_ended &&
        !(state->switchover.id && state->switchover.to != input->self->id))
        trouble = "its lease was ended";
    if (!trouble)
        trouble = disk_trouble(tracker, input);
    if (!trouble && input->stopping && !policy_paused_here(input))
        trouble = "its agent is being stopped";
    if (!trouble && is_passed_over(input))
        trouble = "an operator is making another node the primary";
    if (trouble) {
        policy_lose_primary(tracker, input, output, trouble);
        return;
    }
    output->lease_epoch = input->raft->term;
    if (policy_unseen_too_long(tracker, input) && policy_best_writer(input)) {
        policy_lose_primary(tracker, input, output, "its database cannot be observed");
        return;
    }
    if (!db || db->state != MHA__DB_STATE__DB_UP) {
        output->vip_hold = input->vip && input->vip->held;
        output->vip_leave =
            output->vip_leave || !input->vip; /* vipd does not answer now, and may hold it all the same */
        policy_set_reason(output, "the database %s%s%s",
                          policy_is_held_up(db) ? "does not accept writes now, and is left alone"
                                                : "cannot be observed",
                          db && db->trouble[0] ? ": " : "", db ? db->trouble : "");
        return;
    }
    if (policy_opening_fails(tracker, input) && !db->open) {
        if (policy_best_other(input)) {
            policy_lose_primary(tracker, input, output, "its database cannot be made writable");
            return;
        }
        if (policy_join_closed(tracker, input, output))
            return;
    }
    if (!state->primary.opened) {
        write_epoch_record(tracker, input, output);
        if (!output->propose)
            policy_keep_sync_set(tracker, input, output);
        return;
    }
    if (policy_stop_for_restore(tracker, input, output))
        return;
    if (policy_switchover_step(tracker, input, output)) {
        /* Commits would wait for a member that is gone, and the stop of the writes for them. */
        if (db->open && !input->db_busy && output->order.op == DB_OP_NONE && !output->propose &&
            !input->raft->lease_ended && output->lease_epoch && !output->transfer_to)
            policy_keep_sync_set(tracker, input, output);
        return;
    }
    if (!db->open) {
        output->vip_leave = policy_paused_here(input);
        output->vip_hold = !db->read_only && input->vip && input->vip->held; /* somebody has half closed it */
        open_database(tracker, input, output);
        output->vip_hold = output->vip_hold || takes_address_early(tracker, input);
    } else {
        output->vip_hold = !db->shuts_down;
        output->vip_leave = false;
        if (member_is_leaving(input))
            output->db_watch = true; /* whether its server goes, too: no commit is to wait */
        trouble = policy_address_trouble(tracker, input);
        if (trouble && policy_could_hold_address(input, policy_best_other(input))) {
            policy_lose_primary(tracker, input, output, trouble);
            return;
        }
    }
    policy_keep_sync_set(tracker, input, output);
    if (db->open)
        policy_keep_exclusions(tracker, input, output);
    if (trouble) /* said last, so that no lesser matter takes its place */
        policy_set_reason(output, "%s, and no other node may be promoted", trouble);
    policy_report_phases(tracker, input, output);
    if (db->open)
        publish_written(tracker, input, output);
}
