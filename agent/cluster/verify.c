#include "agent/cluster/verify.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/policy_internal.h"

/* ---- the note ---- */

static bool forget_note(struct verify_note *note)
{
    bool had = note->epoch != 0;

    note->epoch = note->numbers_since_us = 0;
    note->position[0] = '\0';
    return had;
}

/* A primary that takes a new epoch is still bound by the promotion that made it one. Its own position is not
 * noted: PostgreSQL's may end inside a record, which a restart drops. */
bool verify_update(struct verify_note *note, const struct policy_input *input,
                   const struct cluster_command *proposed)
{
    if (policy_serving_here(input) && input->state->primary.opened && input->db && input->db->open &&
        !input->self->report->shortfall[0])
        return forget_note(note);
    if (!proposed || proposed->kind != COMMAND_PROMOTE ||
        proposed->change == MHA__CHANGE_KIND__CHANGE_RESTART)
        return false;
    if (input->state->primary.node == 0 || input->state->primary.node == input->self->id ||
        strlen(input->db->executed) >= sizeof note->position)
        return forget_note(note);
    note->epoch = proposed->epoch;
    note->numbers_since_us = input->db->numbers_since_us;
    snprintf(note->position, sizeof note->position, "%s", input->db->executed);
    return true;
}

/* Its proposal was committed, and only new epochs of the same node have followed. */
static bool is_binding(const struct verify_note *note, const struct cluster_state *state, uint64_t self)
{
    if (note->epoch == 0 || state->primary.node != self)
        return false;
    for (unsigned i = state->history_count; i-- > 0;) {
        if (state->history[i].epoch <= note->epoch)
            return state->history[i].epoch == note->epoch;
        if (state->history[i].kind != MHA__CHANGE_KIND__CHANGE_RESTART)
            return false;
    }
    return true;
}

const char *verify_shortfall(const struct verify_note *note, const struct cluster_state *state, uint64_t self,
                             const Mha__DbObservation *db)
{
    struct position counted, applied;

    if (!db || db->state != MHA__DB_STATE__DB_UP || !db->version[0] || !is_binding(note, state, self) ||
        !position_parse(note->position, &counted))
        return "";
    /* A reset of GTIDs takes no data away; another system identifier means other data. */
    if (db->numbers_since_us > note->numbers_since_us && counted.kind != POSITION_TIMELINE)
        return "";
    return db->numbers_since_us == note->numbers_since_us && position_parse(db->executed, &applied) &&
                   position_contains(&applied, &counted)
               ? ""
               : note->position;
}

void verify_write(const struct verify_note *note, char text[VERIFY_TEXT_BYTES])
{
    snprintf(text, VERIFY_TEXT_BYTES, "%" PRIu64 " %" PRIu64 "\n%s", note->epoch, note->numbers_since_us,
             note->position);
}

void verify_read(const char *text, struct verify_note *note)
{
    int length = 0;

    if (sscanf(text, "%" SCNu64 " %" SCNu64 "%n", &note->epoch, &note->numbers_since_us, &length) != 2 ||
        text[length] != '\n' || strlen(text + length + 1) >= sizeof note->position)
        forget_note(note);
    else
        snprintf(note->position, sizeof note->position, "%s", text + length + 1);
}

/* ---- a skipped transaction ---- */

/* Since the newest epoch record only the node that wrote it has had reason to write. */
static bool follows_record_of_another(const struct policy_input *input, const char *gtids)
{
    for (unsigned i = input->state->history_count; i-- > 0;) {
        const struct cluster_change *change = &input->state->history[i];
        if (change->position[0])
            return change->to != input->self->id && policy_has_other_of_number(gtids, change->position);
    }
    return false;
}

void verify_skip_update(struct verify_skip *skip, const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db, *primary = policy_last_of_primary(input);

    if (!db || db->state != MHA__DB_STATE__DB_UP || !db->version[0])
        return;
    if (strcmp(skip->gtids, db->own_passed) != 0) {
        snprintf(skip->gtids, sizeof skip->gtids, "%s", db->own_passed);
        skip->verdict = SKIP_UNKNOWN;
    }
    if (!skip->gtids[0] || policy_gtid_resets_differ(input, db))
        skip->verdict = SKIP_UNKNOWN;
    else if (primary && policy_holds(primary->executed, skip->gtids))
        skip->verdict = SKIP_CLEARED;
    else if (skip->verdict == SKIP_UNKNOWN &&
             (policy_has_skipped(input, db) || follows_record_of_another(input, skip->gtids)))
        skip->verdict = SKIP_SUSPECTED;
}

const char *verify_skipped(const struct verify_skip *skip)
{
    return skip->verdict == SKIP_SUSPECTED ? skip->gtids : "";
}

/* ---- what the policy makes of it ---- */

const char *policy_shortfall(const struct policy_node *node)
{
    return node->report && node->report->shortfall[0] ? node->report->shortfall : NULL;
}

/* Every timeline of the cluster follows a committed promotion, so none is later than the open epoch's. One
 * that is was begun by a recovery target or by hand, anywhere before the end of what had been acknowledged.
 * (A leader may have committed a promotion of which this node has not heard yet.) */
static bool left_the_history(const struct policy_input *input, const struct policy_node *node,
                             const Mha__DbObservation *db, struct position_timeline *own)
{
    struct position position, record;

    if (!policy_rule_names(input) || !input->state->primary.opened || !input->raft->current ||
        (node->id == input->raft->leader && !node->self && input->raft->term > input->state->primary.epoch) ||
        policy_gtid_resets_differ(input, db) || !position_parse(db->received, &position) ||
        !position_parse(input->state->primary.epoch_position, &record) ||
        position.kind != POSITION_TIMELINE || record.kind != POSITION_TIMELINE || position.count == 0 ||
        record.count == 0)
        return false;
    *own = position.timelines[position.count - 1];
    return own->timeline > record.timelines[record.count - 1].timeline;
}

bool policy_is_suspect(const struct policy_input *input, const struct policy_node *node, char *why,
                       size_t why_size)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    struct position_timeline own;

    if (!db || db->state != MHA__DB_STATE__DB_UP)
        return false;
    if (policy_restore_trouble(input, node)) {
        snprintf(why, why_size, "%s", policy_restore_trouble(input, node));
        return true;
    }
    if (policy_shortfall(node)) {
        snprintf(why, why_size, "its promotion counted on position %.70s, but the server is at %.70s",
                 policy_shortfall(node), db->executed[0] ? db->executed : "none");
        return true;
    }
    if (node->report && node->report->skipped[0]) {
        snprintf(why, why_size,
                 "it has the errant transaction %.47s, and may have skipped the primary's transaction of "
                 "that number",
                 node->report->skipped);
        return true;
    }
    if (!left_the_history(input, node, db, &own))
        return false;
    snprintf(why, why_size, "its server is on timeline %" PRIu32 ", which no agent began", own.timeline);
    return true;
}
