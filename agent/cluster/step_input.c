/* step_input.c - what counts of the facts. */
#include "agent/cluster/step.h"

static struct policy_settings step_settings(const struct step_facts *facts)
{
    struct policy_settings settings = facts->settings;

    dynamic_override(&facts->state->settings, &settings);
    return settings;
}

/* An observation that is older than the probe's deadline says nothing any more: the worker itself hangs.
 * Under a deadline that has grown (stalls.h), the worker repeats it meanwhile, and says how late the probe is. */
static const Mha__DbObservation *own_observation(const struct step_facts *facts,
                                                 const struct policy_settings *settings)
{
    const Mha__DbObservation *db = facts->has_worker ? facts->db : NULL;
    uint64_t max_us =
        settings->probe_timeout_us * 2 + (db && db->state == MHA__DB_STATE__DB_UP ? db->late_ms * 1000 : 0);

    if (!db || (facts->now_us > db->observed_us && facts->now_us - db->observed_us > max_us))
        return NULL;
    return db;
}

static void report_rebuild(struct step *step)
{
    const struct step_facts *facts = &step->facts;

    step->report_rebuild = *facts->rebuild;
    step->report_rebuild.reason = step->rebuild_reason;
    step->report_rebuild.failures = step->rebuild_failures;
    if (step->rebuild_done_us)
        step->report_rebuild.done_ms_ago = (facts->now_us - step->rebuild_done_us) / 1000 + 1;
    step->report.rebuild = &step->report_rebuild;
    step->report.set_aside = (char *)facts->set_aside;
    step->report.rebuild_unfinished = facts->rebuild_unfinished;
    step->report.aside_over = step->output.aside_over;
    step->report.kept = facts->kept;
    step->report.n_kept = facts->kept_count;
    step->report.restoring = facts->restoring;
    step->report.restored = facts->restored == facts->state->restored_id ? 0 : facts->restored;
}

void step_report(struct step *step)
{
    const struct step_facts *facts = &step->facts;
    const struct policy_settings settings = step_settings(facts);
    const Mha__DbObservation *db = own_observation(facts, &settings);
    uint64_t now_us = facts->now_us, held_until_us = facts->raft->held_until_us;
    Mha__NodeReport *report = &step->report;

    mha__node_report__init(report);
    report->term = facts->raft->term;
    report->hears_leader = facts->raft->leader != 0;
    report->database = (Mha__DbObservation *)(db ? db : &step->no_observation);
    report->database_host = (char *)facts->database_host;
    report->database_port = facts->database_port;
    report->promotable = step->output.promotable;
    report->stays_out = step->output.stays_out;
    report->waiting_for = step->output.waiting_for;
    report->program_version = (char *)facts->program_version;
    report->held_ms = held_until_us > now_us ? (held_until_us - now_us + 999) / 1000 : 0;
    report_rebuild(step);
    report->durability_available = settings.durability_available;
    report->durability_available_in_file = facts->settings.durability_available;
    if (!facts->server_command && !facts->fencing &&
        readers_are_gone(&step->readers, &facts->readers, now_us))
        report->hands_off = policy_maintenance(facts->state, facts->id);
    report->leaving = step->stopping;
    report->feature_level = facts->feature_level;
    report->cannot_apply = facts->cannot_apply[0] != '\0';
    report->observed_ms = db && now_us > db->observed_us ? (now_us - db->observed_us) / 1000 : 0;
    report->unserved_us = policy_unserved_us(&step->tracker, db, now_us);
    report->shortfall = (char *)verify_shortfall(&step->promotion, facts->state, facts->id, db);
    report->skipped = (char *)verify_skipped(&step->skip);
    report->doubt = evidence_claim(&step->evidence, db);
    report->breach_epoch = step->evidence.breach_epoch;
    report->vip = (Mha__VipState *)facts->vip;
    report->readers =
        readers_report(&step->readers, &facts->readers, facts->raft, settings.election_us, now_us);
    step->input.db = db;
    step->input.vip = facts->vip_connected ? facts->vip : NULL;
    if (facts->vip) {
        step->input.vip_released_epoch = facts->vip_released_epoch;
        step->input.vip_until_us = step->vip_until_us;
    }
}

static void gather_members(struct step *step)
{
    const struct step_facts *facts = &step->facts;
    struct policy_input *input = &step->input;

    for (unsigned i = 0; i < facts->member_count; i++) {
        const struct step_member *member = &facts->members[i];
        struct policy_node *node = &step->nodes[i];

        *node = member->node;
        /* Only the leader hears from an arbiter all the time; for the others its connection must do. */
        if (node->arbiter && member->connected && facts->raft->role != RAFT_LEADER)
            node->heard_us = facts->now_us;
        if (node->self) {
            input->self = node;
            node->report = &step->report;
            node->heard_us = node->reported_us = facts->now_us;
        }
    }
    input->nodes = step->nodes;
    input->node_count = facts->member_count;
}

/* What is remembered of operations, proposals and rebuilds, as far as it still counts. */
static void gather_memory(struct step *step)
{
    const struct step_facts *facts = &step->facts;
    struct policy_input *input = &step->input;

    if (facts->applied_index >= step->proposed_index || step->proposed_term != facts->raft->term)
        step->proposed_index = 0;
    if (step->failed_term != facts->raft->term)
        step->failed_op = DB_OP_NONE;
    input->db_busy = step->running_op != DB_OP_NONE || !facts->has_worker;
    input->db_settled = step->db_settled;
    input->failed_op = step->failed_op;
    input->failed_us = step->failed_us;
    input->failed_error = step->failed_error;
    input->rebuilding = facts->rebuilding;
    input->rebuild_unfinished = facts->rebuild_unfinished;
    input->rebuild_id = step->rebuild_id;
    input->rebuild_failed_us = step->rebuild_failed_us;
    input->rebuild_failures = step->rebuild_failures;
    input->rebuild_done_us = step->rebuild_done_us;
    input->rebuild_took_us = step->rebuild_took_us;
    input->server_busy = facts->server_command || facts->now_us < step->server_quiet_until_us;
    input->proposal_pending = step->proposed_index != 0;
}

void step_gather(struct step *step)
{
    const struct step_facts *facts = &step->facts;

    step->input = (struct policy_input){.now_us = facts->now_us,
                                        .settings = step_settings(facts),
                                        .raft = facts->raft,
                                        .state = facts->state,
                                        .marks = &step->tracker.marks,
                                        .cannot_apply = facts->cannot_apply[0] ? facts->cannot_apply : NULL,
                                        .archived = facts->archived,
                                        .archive_error = facts->archive_error,
                                        .stopping = step->stopping};
    step_report(step);
    gather_members(step);
    gather_memory(step);
    verify_skip_update(&step->skip, &step->input);
    step->report.skipped = (char *)verify_skipped(&step->skip);
}
