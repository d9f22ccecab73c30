#include "agent/cluster/evidence.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/policy_internal.h"
#include "common/status/finding.h"

enum harm {
    HARMS_DATA,         /* whatever the server's role */
    HARMS_WHAT_IT_GETS, /* while it applies another server's log */
    HARMS_WHAT_IT_SENDS /* while it is the primary */
};

/* Findings under which data goes missing without an error, and without a trace in the position. */
static const struct {
    enum finding_id finding;
    const char *subject; /* NULL: any */
    enum harm harm;
    const char *reason;
} harmful[] = {
    {FINDING_REPLICATION_FILTER, NULL, HARMS_WHAT_IT_GETS, "it has replicated with a filter"},
    {FINDING_SETTING, "slave_skip_errors", HARMS_WHAT_IT_GETS, "it has replicated while skipping errors"},
    {FINDING_SETTING, "replica_skip_errors", HARMS_WHAT_IT_GETS, "it has replicated while skipping errors"},
    {FINDING_SETTING, "slave_exec_mode", HARMS_WHAT_IT_GETS, "it has replicated while ignoring conflicts"},
    {FINDING_SETTING, "replica_exec_mode", HARMS_WHAT_IT_GETS, "it has replicated while ignoring conflicts"},
    {FINDING_SETTING, "slave_type_conversions", HARMS_WHAT_IT_GETS,
     "it has replicated while truncating values"},
    {FINDING_SETTING, "replica_type_conversions", HARMS_WHAT_IT_GETS,
     "it has replicated while truncating values"},
    {FINDING_SETTING, "gtid_ignore_duplicates", HARMS_WHAT_IT_GETS,
     "it has replicated while skipping known GTIDs"},
    {FINDING_SETTING, "ignore_invalid_pages", HARMS_WHAT_IT_GETS,
     "it has replayed WAL while skipping errors"},
    {FINDING_SETTING, "ignore_checksum_failure", HARMS_DATA, "it has run while accepting damaged pages"},
    {FINDING_SETTING, "zero_damaged_pages", HARMS_DATA, "it has run while emptying damaged pages"},
    {FINDING_PAGES_DAMAGED, NULL, HARMS_DATA, "its server has found damaged pages"},
    {FINDING_BINLOG_FILTER, NULL, HARMS_WHAT_IT_SENDS, "the primary has filtered its binary log"},
};

/* Whether the replicated state has all that a note with this scope would say. */
static bool is_recorded(const struct policy_input *input, enum evidence_scope scope, uint64_t epoch)
{
    const struct doubt_record *record = &input->state->doubts;
    struct doubt own = {.node = input->self->id, .only_copy = scope != EVIDENCE_OWN, .epoch = epoch};

    if (!input->raft->current) /* an old state may list what has ended since */
        return false;
    if (scope != EVIDENCE_REPLICAS || input->state->primary.node != input->self->id)
        return doubt_record_covers(record, &own);
    for (unsigned i = 0; i < input->node_count; i++)
        if (!input->nodes[i].self && !input->nodes[i].arbiter &&
            !doubt_record_find(record, input->nodes[i].id))
            return false;
    return true;
}

/* The end of a rebuild takes the node off the list, but what is noted meanwhile may be about the new data. */
static bool can_leave_to_state(const struct policy_input *input, enum evidence_scope scope, uint64_t epoch)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, input->self->id);

    return is_recorded(input, scope, epoch) &&
           !(exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD);
}

static void note_evidence(struct evidence *evidence, const struct policy_input *input,
                          enum evidence_scope scope, uint64_t epoch, const char *reason)
{
    if ((scope <= evidence->scope && epoch <= evidence->epoch) || can_leave_to_state(input, scope, epoch))
        return;
    evidence->scope = scope;
    evidence->epoch = epoch;
    snprintf(evidence->reason, sizeof evidence->reason, "%s", reason);
    for (char *c = evidence->reason; *c; c++) /* it is one line of the file */
        if ((unsigned char)*c < ' ')
            *c = ' ';
    evidence->unwritten = true;
}

static void drop_note(struct evidence *evidence)
{
    evidence->unwritten = evidence->unwritten || evidence->scope != EVIDENCE_NONE;
    evidence->scope = EVIDENCE_NONE;
    evidence->epoch = 0;
    evidence->reason[0] = '\0';
}

static void drop_breach(struct evidence *evidence)
{
    evidence->unwritten = evidence->unwritten || evidence->breach_epoch;
    evidence->breach_epoch = 0;
    evidence->breach_position[0] = '\0';
}

void evidence_forget(struct evidence *evidence)
{
    drop_note(evidence);
    drop_breach(evidence);
}

static void take_finding(struct evidence *evidence, const struct policy_input *input,
                         const Mha__Finding *finding)
{
    const Mha__DbObservation *db = input->db;

    for (size_t i = 0; db && i < sizeof harmful / sizeof harmful[0]; i++) {
        enum harm harm = harmful[i].harm;
        if (!finding_is(finding->name, harmful[i].finding) ||
            (harmful[i].subject && strcmp(finding->subject, harmful[i].subject) != 0) ||
            (harm == HARMS_WHAT_IT_GETS && (db->open || !db->source[0])) ||
            (harm == HARMS_WHAT_IT_SENDS && !(db->open && policy_serving_here(input))))
            continue;
        evidence->found = harm == HARMS_WHAT_IT_SENDS ? EVIDENCE_REPLICAS : EVIDENCE_OWN;
        snprintf(evidence->found_reason, sizeof evidence->found_reason, "%s (%.64s)", harmful[i].reason,
                 finding->subject);
        note_evidence(evidence, input, evidence->found, 0, evidence->found_reason);
    }
}

void evidence_take_check(struct evidence *evidence, const struct policy_input *input,
                         Mha__Finding *const *findings, size_t count)
{
    evidence->found = EVIDENCE_NONE;
    for (size_t i = 0; i < count; i++)
        take_finding(evidence, input, findings[i]);
}

void evidence_take_difference(struct evidence *evidence, const struct policy_input *input, const char *reason)
{
    note_evidence(evidence, input, EVIDENCE_OWN, 0, reason);
}

static const char *own_position(const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db;

    return db && db->version[0] && db->executed[0] ? db->executed : NULL;
}

/* Another node was promoted in ignorance of the breach. The noted position is enough to show a loss, but only
 * the own server can show that there was none. */
static void judge_breach(struct evidence *evidence, const struct policy_input *input)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *theirs = primary ? policy_fresh_db(input, primary) : NULL;
    const char *own = own_position(input);
    struct position there, here;
    struct position_missing missing;
    char reason[DOUBT_REASON_BYTES];

    if (!theirs || !theirs->open || !position_parse(theirs->executed, &there) ||
        !position_parse(own ? own : evidence->breach_position, &here))
        return;
    if (position_missing(&there, &here, &missing)) {
        snprintf(reason, sizeof reason,
                 "%.40s reported commits as done that no replica had acknowledged, and %.40s lacks %.100s",
                 input->self->name, primary->name, missing.ranges);
        note_evidence(evidence, input, EVIDENCE_ONLY_COPY, evidence->breach_epoch, reason);
    } else if (!own) {
        return;
    }
    drop_breach(evidence);
}

static void track_breach(struct evidence *evidence, const struct policy_input *input, bool breached)
{
    const struct cluster_state *state = input->state;

    if (breached) {
        evidence->unwritten = evidence->unwritten || evidence->breach_epoch != state->primary.epoch;
        evidence->breach_epoch = state->primary.epoch;
        if (own_position(input))
            snprintf(evidence->breach_position, sizeof evidence->breach_position, "%s", own_position(input));
        return;
    }
    if (!evidence->breach_epoch || !input->raft->current || state->primary.epoch < evidence->breach_epoch)
        return;
    if (state->restored_epoch > evidence->breach_epoch)
        drop_breach(evidence);
    else if (state->primary.node != input->self->id)
        judge_breach(evidence, input);
    else if (state->sync.acks == 0 ||
             (state->primary.epoch > evidence->breach_epoch && input->db && input->db->open))
        drop_breach(
            evidence); /* nobody else may be promoted, or k members held its whole log at the opening */
}

void evidence_update(struct evidence *evidence, const struct policy_input *input, bool breached)
{
    const Mha__DbObservation *db = input->db;

    if (!input->self || !input->self->id)
        return;
    track_breach(evidence, input, breached);
    if (policy_dead(db) || input->rebuilding) /* it may start with other settings */
        evidence->found = EVIDENCE_NONE;
    if (db && db->doubt[0] && !input->rebuilding)
        note_evidence(evidence, input, db->holds_unsent ? EVIDENCE_ONLY_COPY : EVIDENCE_OWN, 0, db->doubt);
    if (evidence->scope != EVIDENCE_NONE && can_leave_to_state(input, evidence->scope, evidence->epoch))
        drop_note(evidence);
}

Mha__DoubtClaim *evidence_claim(struct evidence *evidence, const Mha__DbObservation *db)
{
    Mha__DoubtClaim *claim = &evidence->claim;

    mha__doubt_claim__init(claim);
    if (evidence->scope != EVIDENCE_NONE) {
        claim->reason = evidence->reason;
        claim->only_copy = evidence->scope == EVIDENCE_ONLY_COPY;
        claim->of_replicas = evidence->scope == EVIDENCE_REPLICAS;
        claim->epoch = evidence->epoch;
    } else if (evidence->found != EVIDENCE_NONE) {
        claim->reason = evidence->found_reason;
        claim->of_replicas = evidence->found == EVIDENCE_REPLICAS;
    } else if (db) {
        claim->reason = db->doubt;
        claim->only_copy = db->holds_unsent;
    }
    return claim->reason[0] ? claim : NULL;
}

void evidence_write(const struct evidence *evidence, char text[EVIDENCE_TEXT_BYTES])
{
    text[0] = '\0';
    if (evidence->scope != EVIDENCE_NONE || evidence->breach_epoch)
        snprintf(text, EVIDENCE_TEXT_BYTES, "%u %" PRIu64 " %" PRIu64 "\n%s\n%s", (unsigned)evidence->scope,
                 evidence->epoch, evidence->breach_epoch, evidence->reason, evidence->breach_position);
}

void evidence_read(const char *text, struct evidence *evidence)
{
    const char *end = NULL;
    unsigned scope;
    int length = 0;

    memset(evidence, 0, sizeof *evidence);
    if (!text[0])
        return;
    if (sscanf(text, "%u %" SCNu64 " %" SCNu64 "%n", &scope, &evidence->epoch, &evidence->breach_epoch,
               &length) == 3 &&
        scope <= EVIDENCE_ONLY_COPY && text[length++] == '\n')
        end = strchr(text + length, '\n');
    if (!end) {
        *evidence = (struct evidence){.scope = EVIDENCE_ONLY_COPY,
                                      .reason = "its agent had noted a doubt, and cannot read the note"};
        return;
    }
    evidence->scope = (enum evidence_scope)scope;
    snprintf(evidence->reason, sizeof evidence->reason, "%.*s", (int)(end - text - length), text + length);
    snprintf(evidence->breach_position, sizeof evidence->breach_position, "%s", end + 1);
}
