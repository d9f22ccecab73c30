/* follow.c - what a node does that does not lead: close, start its server, freeze, follow. */

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"
#include "agent/cluster/restore.h"
#include "common/base/ip_address.h"
#include "common/status/place.h"

/* A receiver that has given up is told to follow again after so long, then after twice as long each time. */
#define FOLLOW_PAUSE_US 2000000u
#define FOLLOW_PAUSE_MAX_US 16000000u
/* The last of so many is a start in place. */
#define STARTS_TO_FOLLOW 3u
/* MariaDB counts a transaction as executed when it writes it to its log, a moment before it shows. */
#define OTHER_HISTORY_US 2000000u

/* The committed primary is the leader of this very term: our copy of the state is at least as new as its
 * promotion. */
static bool primary_of_this_term(const struct policy_input *input)
{
    return input->raft->leader != 0 && input->state->primary.node == input->raft->leader &&
           input->state->primary.epoch == input->raft->term;
}

/* A tail with a change of tables cannot be cut off: a MariaDB that is to do so ends at once ("Cannot truncate
 * the binary log", tried on 10.11). After some tries it is started with all that it has, which is then
 * compared and saved like any other errant transaction. What fails for another reason, a full disk
 * say, goes on being tried in both ways. */
static void start_to_follow(struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output)
{
    if (!policy_can_start(input))
        return;
    if (!policy_others_have_all(input, input->self->id)) {
        output->server_op = SERVER_OP_START_IN_PLACE;
        return;
    }
    tracker->starts_to_follow++;
    output->server_op = tracker->starts_to_follow % STARTS_TO_FOLLOW == 0 ? SERVER_OP_START_IN_PLACE
                                                                          : SERVER_OP_START_TO_FOLLOW;
}

/* Whether a server that may have a tail is needed as it is: no other node can be promoted, or the leader lets
 * this one go before it (lead.c). Where a later start could have cut the tail off, a mistake costs a rebuild,
 * so that must have been true for E: a leader that cannot be promoted may be about to hand over, and what
 * arrives after a partition, or after a standstill here, was sent long ago. A leader with a long backlog is about
 * to do nothing of the kind. */
static bool is_needed_in_place(struct policy_tracker *tracker, const struct policy_input *input,
                               struct policy_output *output)
{
    const struct policy_node *leader = policy_find_node(input, input->raft->leader);
    char why[POLICY_WHY_BYTES];

    if (!leader || leader->arbiter || !policy_fresh_db(input, leader) ||
        leader->report->term != input->raft->term ||
        (leader->report->promotable && policy_promotable(input, leader, why, sizeof why))) {
        tracker->needed_from_us = 0;
        return false;
    }
    if (tracker->needed_from_us == 0)
        tracker->needed_from_us = input->now_us + input->settings.election_us;
    if (!input->settings.kind->cuts_unacknowledged || input->now_us >= tracker->needed_from_us ||
        policy_has_long_backlog(input, leader))
        return true;
    policy_wake_at(output, tracker->needed_from_us);
    return false;
}

/* "Nothing is cut, rewound, cloned or rebuilt on a member of M: its removal is committed first." */
static void start_server(struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output)
{
    const struct cluster_state *state = input->state;

    if (policy_maintenance(state, input->self->id)) {
        policy_set_reason(output,
                          "its database stays stopped until you start it, or run: mhactl maintenance %s off",
                          input->self->name);
        return;
    }
    if (!input->raft->current) {
        /* The log as far as it is known here may be old, even empty: it does not tell whether the tail may be
         * cut. */
        policy_set_reason(output, "the database is down; waiting for a leader to determine how to start it");
        return;
    }
    if (state->primary.node == input->self->id ||
        (state->primary.node != 0 && !cluster_sync_find(&state->sync, input->self->id) &&
         !primary_of_this_term(input))) {
        /* It may hold writes that nobody acknowledged: they stay (in place) only if it is needed, or in a
         * pause. Who is no member may have what was acknowledged all the same, and nobody else may have it
         * any more. */
        if (!policy_paused_here(input) && !is_needed_in_place(tracker, input, output)) {
            policy_set_reason(output,
                              "the database is down; waiting to see whether another node is promoted");
            return;
        }
        output->server_op = SERVER_OP_START_IN_PLACE;
    } else if (state->primary.node == 0 || cluster_sync_find(&state->sync, input->self->id)) {
        output->server_op = SERVER_OP_START_IN_PLACE;
    } else {
        /* Its removal is committed, and while it is down it is not taken in again. */
        start_to_follow(tracker, input, output);
    }
    policy_set_reason(output, "starting the database");
    if (input->db->log_lost && input->settings.kind->copies_itself)
        policy_set_reason(output, "%s; see `mhactl check`", input->db->trouble);
    else if (input->db->log_lost)
        policy_set_reason(output, "%s; mhactl rebuild --node %s", input->db->trouble, input->self->name);
    if (!policy_can_start(input))
        output->server_op = SERVER_OP_NONE;
}

/* "add a member at the same k: commit first, then let it acknowledge". Where each node has an account of its
 * own, who is not counted by the primary's server stands by, and changes over when that changes. Who is
 * counted there, but by the committed rule is no member, is withdrawn there any moment, or its copy of the
 * rule is old: until that is settled it stands by, too. (With named waits it is enough not to be named.) */
static bool should_stand_by(const struct policy_input *input, const Mha__DbObservation *primary)
{
    if (!policy_distinguishes_nodes(input, primary))
        return false;
    if (cluster_exclusion_find(input->state, input->self->id) &&
        !cluster_sync_find(&input->state->sync, input->self->id))
        return true;
    return !policy_counts_there(primary, input->self->name) ||
           (input->state->sync.acks > 0 && !cluster_sync_find(&input->state->sync, input->self->id));
}

/* Where the accounts are not one per node, whoever follows may acknowledge: with a third database no newcomer
 * follows while commits wait for a replica. */
static bool would_be_counted(const struct policy_input *input, const Mha__DbObservation *primary)
{
    return !policy_rule_names(input) && !primary->acknowledgers_known && policy_databases(input) > 2 &&
           !cluster_sync_find(&input->state->sync, input->self->id) &&
           (primary->acks > 0 || input->state->sync.acks > 0);
}

/* It was told to follow, and its receiver has given up: a password that was wrong or had expired, a limit of
 * tries, a log that was not there. The server does not try again by itself. With a stopped applier it is left
 * alone, for a start with both stopped may throw away what was received; and one that a person stopped shows
 * no error. One with an old password, or that a person started without any, would try in vain for ever. */
static bool receiver_has_failed(const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db;
    bool refused = db->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED;

    return (db->receiver_stopped || (refused && input->settings.kind->keeps_password)) && !db->receiving &&
           db->applying &&
           (refused || db->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS ||
            policy_cannot_go_on(db));
}

/* Somebody has switched its acknowledgements off, say: it could never join the sync set. */
static bool is_mute(const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db;

    return db->receiving && db->applying && !db->acknowledging && !db->standing_by &&
           !input->settings.durability_available;
}

/* The pause before the next try, which grows with each. */
static bool is_due_again(struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output)
{
    if (tracker->follow_again_us == 0) {
        tracker->follow_pause_us = FOLLOW_PAUSE_US;
        tracker->follow_again_us = input->now_us + FOLLOW_PAUSE_US;
    }
    if (input->now_us >= tracker->follow_again_us)
        return true;
    policy_wake_at(output, tracker->follow_again_us);
    return false;
}

static void wait_longer(struct policy_tracker *tracker, const struct policy_input *input)
{
    if (tracker->follow_pause_us < FOLLOW_PAUSE_MAX_US)
        tracker->follow_pause_us *= 2;
    tracker->follow_again_us = input->now_us + tracker->follow_pause_us;
}

/* Whether to repeat the order to follow. It is repeated at growing intervals, until the server receives as
 * ordered and applies. That includes an applier that stopped on a temporary error: with the same source, the
 * order restarts only the applier, and loses nothing. */
static bool should_repeat_follow(struct policy_tracker *tracker, const struct policy_input *input,
                                 struct policy_output *output)
{
    if (is_mute(input))
        return is_due_again(tracker, input, output);
    if (input->db->receiving && !input->db->applier_may_go_on && !policy_cannot_go_on(input->db))
        tracker->follow_again_us = tracker->follow_pause_us = 0;
    if (!receiver_has_failed(input) && !input->db->applier_may_go_on)
        return false;
    return is_due_again(tracker, input, output);
}

static void was_told_again(struct policy_tracker *tracker, const struct policy_input *input,
                           const struct policy_output *output)
{
    if (output->order.op == DB_OP_FOLLOW && tracker->follow_again_us != 0)
        wait_longer(tracker, input);
}

/* The applier stopped on a conflicting row, say, and somebody removes that while there is no primary: it is
 * then restarted. On MariaDB a manual start would discard the relay log. */
void policy_apply_again(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    if (!input->db || input->db->state != MHA__DB_STATE__DB_UP || !policy_stopped_short(input, input->db))
        return;
    if (!is_due_again(tracker, input, output))
        return;
    policy_db_op(input, output, DB_OP_FREEZE);
    output->order.epoch = input->raft->term;
    wait_longer(tracker, input);
}

static void order_follow(const struct policy_input *input, struct policy_output *output,
                         const struct policy_node *primary, bool standing_by)
{
    policy_db_op(input, output, DB_OP_FOLLOW);
    snprintf(output->order.host, sizeof output->order.host, "%s", primary->report->database_host);
    output->order.port = primary->report->database_port;
    output->order.epoch = input->raft->term;
    output->order.standing_by = standing_by;
    /* A state that may be old does not tell that it is no member. */
    output->order.counted_on =
        !input->raft->current || cluster_sync_find(&input->state->sync, input->self->id) != NULL;
}

/* Trying again seldom helps. Positions need not show why: on MariaDB the tail of a server that is the primary
 * once more has lower numbers than what it writes now. */
static void name_rebuild(const struct policy_input *input, struct policy_output *output,
                         const struct policy_node *primary, const Mha__DbObservation *theirs)
{
    if (input->settings.rejoin_auto || input->settings.kind->words.rebuild_by_hand ||
        cluster_exclusion_find(input->state, input->self->id))
        return;
    if (policy_cannot_go_on(input->db))
        policy_set_reason(output,
                          "the log of %s does not continue from its position; if that lasts, run: mhactl "
                          "rebuild --node %s",
                          primary->name, input->self->name);
    else if (policy_lacks_earlier_gtid(input->db, theirs))
        policy_set_reason(
            output,
            "it lacks an earlier primary's GTID that %s has, as after loading a dump, so it cannot get in "
            "sync; to copy it, run: mhactl rebuild --node %s",
            primary->name, input->self->name);
}

/* It has joined the sync set to put commits in a second site. MariaDB would first apply its backlog, for however long,
 * and receive nothing meanwhile. It may fetch that again instead: the replica that has been a member for longest holds all
 * that was acknowledged, and stays until this one does (policy_member_holds). */
static bool may_fetch_again(const struct policy_input *input)
{
    const struct sync_set *sync = &input->state->sync;
    const struct policy_node *first = sync->count > 2 ? policy_find_node(input, sync->members[1].node) : NULL;

    return first && policy_one_replica_counts(input) && input->raft->current && input->db->standing_by &&
           policy_separation(input, input->self) == SEPARATION_OTHER_SITE &&
           policy_member_holds(input, &sync->members[1]) && policy_acknowledges(input, first);
}

/* It follows the primary of this term, and only how is to be changed, or its receiver has failed: in both
 * ways it keeps all that it is counted on for. */
static void adjust_following(struct policy_tracker *tracker, const struct policy_input *input,
                             struct policy_output *output, const struct policy_node *primary,
                             const Mha__DbObservation *theirs)
{
    const Mha__DbObservation *db = input->db;
    bool standing_by = should_stand_by(input, theirs);
    bool again = should_repeat_follow(tracker, input, output);

    name_rebuild(input, output, primary, theirs);
    /* One that is not connected tells only by which account it is to be: the server itself retries a lost
     * connection. */
    if (!again && (!policy_distinguishes_nodes(input, theirs) ||
                   (db->receiving ? db->standing_by : db->standby_account) == standing_by))
        return;
    order_follow(input, output, primary, standing_by);
    if (output->order.op == DB_OP_FOLLOW)
        output->order.fetch_again = !standing_by && may_fetch_again(input);
    if (again) {
        was_told_again(tracker, input, output);
        policy_set_reason(output, "restarting replication from %s: %s", primary->name,
                          is_mute(input)          ? "it sent no acknowledgements"
                          : db->applier_may_go_on ? "the applier had stopped"
                          : db->receiver_stopped  ? "the receiver had stopped"
                                                  : "its login was refused");
        return;
    }
    policy_set_reason(output, "%s",
                      standing_by ? "standing by: commits do not wait for this node"
                                  : "beginning to acknowledge commits");
}

/* For an operator, where rebuilds do not begin by themselves. */
static void wait_for_rebuild(const struct policy_input *input, struct policy_output *output,
                             const struct policy_node *primary, const Mha__DbObservation *theirs)
{
    struct position there, here;
    struct position_missing missing = {.some = false};

    if (input->settings.kind->words.rebuild_by_hand) {
        policy_set_reason(output, "it holds WAL that the primary %s lacks: %s", primary->name,
                          input->settings.kind->words.rebuild_by_hand);
        return;
    }
    if (position_parse(theirs->executed, &there) && position_parse(input->db->received, &here))
        position_missing(&there, &here, &missing);
    policy_set_reason(
        output,
        "it holds transactions that the primary %s lacks and is excluded; mhactl rebuild --node %s "
        "saves them and rebuilds it: %s",
        primary->name, input->self->name, missing.ranges);
}

/* What it received last may be newer than the primary's report. true: a later one may still show it. */
static bool awaits_later_report(struct policy_tracker *tracker, const struct policy_input *input,
                                struct policy_output *output, const Mha__DbObservation *theirs)
{
    if (!policy_holds(input->db->received, theirs->executed))
        return false;
    if (!tracker->ahead_since_us)
        tracker->ahead_since_us = input->now_us;
    if (input->now_us - tracker->ahead_since_us >= input->settings.election_us)
        return false;
    policy_wake_at(output, tracker->ahead_since_us + input->settings.election_us);
    return true;
}

/* true: it is to receive nothing: with the primary's newest record it could not be told from one that has
 * all. Its errant transactions cannot be identified or saved: an operator decides. */
static bool has_other_history(struct policy_tracker *tracker, const struct policy_input *input,
                              struct policy_output *output, const struct policy_node *primary)
{
    const struct cluster_change *other = policy_other_history(input, input->db);

    if (!other || tracker->other_since_us == 0)
        tracker->other_since_us = other ? input->now_us : 0;
    if (!other)
        return false;
    if (input->now_us - tracker->other_since_us < OTHER_HISTORY_US) {
        policy_wake_at(output, tracker->other_since_us + OTHER_HISTORY_US);
        return !input->db->receiving;
    }
    if (policy_freeze(input, output))
        policy_set_reason(
            output,
            "it has diverged from %s (same GTIDs, different transactions): it holds %s without the "
            "record of epoch %llu; save what you need, then run: mhactl rebuild --node %s",
            primary->name, other->position, (unsigned long long)other->epoch, input->self->name);
    return true;
}

/* true: the same, and known for certain. An empty server is no matter of history: it needs a copy. */
static bool has_other_gtid_reset(const struct policy_input *input, struct policy_output *output,
                                 const struct policy_node *primary, const Mha__DbObservation *theirs)
{
    const Mha__DbObservation *db = input->db;

    if (!policy_is_other_history(db, theirs) || policy_needs_copy(db, theirs))
        return false;
    if (!policy_freeze(input, output))
        return true;
    if (input->settings.kind->words.rebuild_by_hand)
        policy_set_reason(output, "its data is not a copy of the data on %s: %s", primary->name,
                          input->settings.kind->words.rebuild_by_hand);
    else if (input->settings.kind->begins_as_copy)
        policy_set_reason(
            output,
            "its data is not a copy of the data on %s; dump what you need, then replace it with a "
            "newly initialised server that has the accounts: it then receives a copy",
            primary->name);
    else if (theirs->tells_numbers)
        policy_set_reason(
            output,
            "the binary log and GTIDs of %s were reset by hand: the same GTIDs name different transactions "
            "here and on %s. A rebuild replaces this node's data with the primary's: dump anything that "
            "exists only here, then run: mhactl rebuild --node %s",
            db->numbers_since_us > theirs->numbers_since_us ? input->self->name : primary->name,
            primary->name, input->self->name);
    else
        policy_set_reason(
            output,
            "GTIDs were reset by hand, and mha4rdb on %s is too old to check whether this node has "
            "diverged: upgrade mha4rdb there",
            primary->name);
    return true;
}

/* A receiver that is still dialling may be connected by the time that it is told to follow another. Where no
 * source refuses a replica that has diverged, nobody would notice. */
static bool may_receive(const struct policy_input *input)
{
    return input->db->receiving || (input->settings.kind->begins_as_copy && input->db->source[0]);
}

/* Its agent has restarted, and its server never stopped following: it is the member that it was, and has the
 * record of this epoch. After an order that failed, as beside another connection, only a freeze helps. */
static bool still_follows(const struct policy_input *input, const struct policy_node *primary)
{
    const struct sync_member *self = cluster_sync_find(&input->state->sync, input->self->id);
    const Mha__DbObservation *db = input->db;
    char host[DB_TEXT_BYTES];
    unsigned port = place_split(db->source, host, sizeof host);

    return input->raft->current && input->failed_op != DB_OP_FOLLOW && self &&
           self->incarnation == db->incarnation && db->receiving && db->applying &&
           db->written_epoch == input->state->primary.epoch &&
           ip_host_equal(host, primary->report->database_host) && port == primary->report->database_port;
}

/* Somebody may have written on it while its agent was away. Commits would wait if it were frozen for the
 * comparison, so what it held at the first probe is compared with the primary's next reports. false: they
 * lack some of it, or it does not follow any more. */
static bool follows_while_comparing(struct policy_tracker *tracker, const struct policy_input *input,
                                    struct policy_output *output, const struct policy_node *primary,
                                    const Mha__DbObservation *theirs)
{
    struct position there;
    uint64_t until_us;

    if (!still_follows(input, primary) || !position_parse(theirs->executed, &there)) {
        tracker->own_mark_us = 0;
        return false;
    }
    if (!tracker->own_mark_us && !position_parse(input->db->received, &tracker->own_mark))
        return false;
    if (!tracker->own_mark_us)
        tracker->own_mark_us = input->now_us;
    if (position_contains(&there, &tracker->own_mark)) {
        order_follow(input, output, primary, should_stand_by(input, theirs));
        return true;
    }
    until_us = tracker->own_mark_us + input->settings.election_us / 2;
    if (input->now_us >= until_us)
        return false;
    policy_set_reason(output, "comparing its transactions with those of %s", primary->name);
    policy_wake_at(output, until_us);
    return true;
}

static void follow_primary(struct policy_tracker *tracker, const struct policy_input *input,
                           struct policy_output *output)
{
    const Mha__DbObservation *db = input->db;
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *theirs = primary ? policy_fresh_db(input, primary) : NULL;
    bool told = db->source_epoch == input->raft->term && db->source[0];

    if (!theirs || primary->report->term != input->raft->term) {
        if (told)
            return;
        policy_set_reason(output, "waiting for a report from %s",
                          policy_node_name(input, input->state->primary.node));
        return;
    }
    if (policy_restore_trouble(input, input->self) && !policy_is_being_restored(input, input->self)) {
        if (policy_freeze(input, output))
            policy_set_reason(output, "%s%s", policy_restore_trouble(input, input->self),
                              policy_kept_in_place(input->self) ? ""
                                                                : ", and will be replaced automatically");
        return;
    }
    if (has_other_gtid_reset(input, output, primary, theirs) ||
        has_other_history(tracker, input, output, primary))
        return;
    if (told)
        tracker->own_mark_us = 0;
    else if (follows_while_comparing(tracker, input, output, primary, theirs))
        return;
    /* It still receives from whom it was told before, or from whom it was before it was ours: only what no
     * longer grows can be compared. */
    if (!told && may_receive(input) && db->frozen_term != input->raft->term) {
        policy_freeze(input, output);
        return;
    }
    if (policy_has_skipped(input, db) && !policy_freeze(input, output))
        return;
    if (told && db->frozen_term == input->raft->term)
        told = false; /* it was drained where the nodes are not told apart */
    if (!policy_distinguishes_nodes(input, theirs) && cluster_exclusion_find(input->state, input->self->id) &&
        !cluster_sync_find(&input->state->sync, input->self->id)) {
        /* policy_rebuild_self has said what a rebuild waits for. */
        if (policy_freeze(input, output) &&
            cluster_exclusion_find(input->state, input->self->id)->kind == MHA__ASIDE_KIND__ASIDE_DRAIN)
            policy_set_reason(output, "drained: it no longer replicates");
        return;
    }
    if (told) {
        adjust_following(tracker, input, output, primary, theirs);
        return;
    }
    /* What the end of a fence reports still shows the log as it was before. */
    if (db->observed_us <= tracker->fenced_us) {
        output->db_watch = true;
        policy_set_reason(output, "waiting for the log position after the fence");
        return;
    }
    if (!db->version[0]) {
        policy_set_reason(output, "the position of its database is not known yet");
        return;
    }
    if (policy_needs_copy(db, theirs) && input->settings.kind->begins_as_copy) {
        policy_set_reason(output, "it is empty, and gets a copy of the data on %s", primary->name);
        return;
    }
    if (policy_needs_copy(db, theirs)) {
        policy_set_reason(
            output,
            "it is empty, and %s had data before it was prepared for the cluster, which its log may "
            "not have; to copy it, run: mhactl rebuild --node %s",
            primary->name, input->self->name);
        return;
    }
    if (policy_is_foreign(db)) {
        policy_set_reason(output,
                          "it has databases of its own (%s) and no GTIDs to show their origin: dump what you "
                          "need, then drop them here after SET sql_log_bin = 0 (a logged DROP is an errant "
                          "transaction); it then starts replicating",
                          input->settings.kind->words.list_databases);
        return;
    }
    if (!policy_holds(theirs->executed, db->received)) {
        if (theirs->state != MHA__DB_STATE__DB_UP || !theirs->version[0]) /* its position is unknown or old */
            policy_set_reason(output, "waiting until the database of %s is up", primary->name);
        else if (awaits_later_report(tracker, input, output, theirs))
            policy_set_reason(output, "comparing its transactions with those of %s", primary->name);
        else
            wait_for_rebuild(input, output, primary, theirs);
        return;
    }
    tracker->ahead_since_us = 0;
    if (policy_stands_before_log(db, theirs)) {
        policy_set_reason(
            output,
            "its last transaction is not in the binary log of %s, so replication could skip some; "
            "to copy it, run: mhactl rebuild --node %s",
            primary->name, input->self->name);
        return;
    }
    const struct sync_member *self = cluster_sync_find(&input->state->sync, input->self->id);
    if (self && self->incarnation != db->incarnation) {
        /* Its acknowledgements would be taken for those of the member that it was. */
        policy_set_reason(
            output, "the database has restarted since it was in sync: %s drops it from the sync set first",
            primary->name);
        return;
    }
    if (self && !db->drained && !db->applying) {
        policy_set_reason(output, "what it received cannot be applied: %s drops it from the sync set first",
                          primary->name);
        return;
    }
    if (would_be_counted(input, theirs)) {
        policy_set_reason(output,
                          "not in the sync set, and the server of %s cannot tell its acknowledgements from a "
                          "member's: give "
                          "each node a replication account of its own",
                          primary->name);
        return;
    }
    order_follow(input, output, primary, should_stand_by(input, theirs));
}

void policy_follow(struct policy_tracker *tracker, const struct policy_input *input,
                   struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *db = input->db;
    output->db_watch = state->switchover.id != 0; /* the primary waits for what is seen here */
    if ((!policy_is_being_restored(input, input->self) || input->rebuilding) &&
        policy_rebuild_self(tracker, input, output))
        return;
    if (policy_keep_restored(input, output))
        return;
    if (!db || db->state == MHA__DB_STATE__DB_UNKNOWN) {
        output->vip_leave =
            policy_paused_here(input) || !input->raft->current; /* as long as nothing is known */
        return;
    }
    if (policy_dead(db)) {
        start_server(tracker, input, output);
        return;
    }
    if (db->state == MHA__DB_STATE__DB_HUNG && cluster_sync_find(&state->sync, input->self->id) &&
        !(primary_of_this_term(input) && state->primary.opened) &&
        (policy_paused_here(input) || !policy_start_loses_nothing(input))) {
        policy_set_reason(output,
                          "the database hangs, and there is no primary. Do not kill or restart it: it may "
                          "hold the only copy of acknowledged writes. Find what blocks it (see its disk and "
                          "error log), and bring back any database host that is down");
        return;
    }
    if (policy_is_starting(tracker, input)) {
        policy_set_reason(output, "the database was started and does not respond yet");
        return;
    }
    if (db->state == MHA__DB_STATE__DB_HUNG && (db->left_alone || !policy_ends_hung(input))) {
        policy_set_reason(output, "the database hangs: %s", db->trouble);
        return;
    }
    if (db->state == MHA__DB_STATE__DB_HUNG) {
        /* A server that hangs is of no use to anybody; ended, it comes back through start_server. */
        policy_db_op(input, output, DB_OP_FENCE);
        output->order.reason = "the database hangs";
        return;
    }
    if (db->state != MHA__DB_STATE__DB_UP) {
        output->vip_leave = policy_paused_here(input) && policy_may_be_open_unseen(db);
        return;
    }
    if (db->open && (policy_paused_here(input) || !input->raft->current)) {
        /* Open under a lease of its own, which the worker and vipd enforce: that of a pause, or of a term of
         * which this agent, just started, knows nothing yet. */
        output->vip_leave = true;
        return;
    }
    if (db->open && db->foreign && state->primary.node == 0)
        return; /* it serves, and is not ours yet: first_start.c */
    if (db->open && db->foreign && !db->opened_here && !db->empty && !input->state->init.id) {
        policy_set_reason(
            output,
            "its server accepts writes, has data, and never belonged to this cluster: it is left as "
            "it is; %s to make it a replica",
            input->settings.kind->words.close_by_hand);
        return;
    }
    if (db->open) {
        policy_shut(input, output, "this node is not the leader");
        return;
    }
    if (input->self->outside) {
        /* Nobody knows what it holds, and nothing counts it: it acknowledges and follows no more. */
        if (policy_freeze(input, output))
            policy_set_reason(output, "it is not a member of the group");
        return;
    }
    if (state->primary.node == 0)
        return;
    if (primary_of_this_term(input) && db->empty && policy_doubt_of_predecessor(input, input->self))
        policy_set_reason(output, "waiting until the leader has seen that its database is empty");
    else if (primary_of_this_term(input))
        follow_primary(tracker, input, output);
    else if (input->raft->term > state->primary.epoch && policy_freeze(input, output))
        policy_apply_again(tracker, input, output);
}
