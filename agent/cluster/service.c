/* service.c - since when nobody serves: how long an outage was, as the history keeps it.
 *
 * Nothing here is decided by. Each instant is one of this host's clock. What another host knows comes as
 * "so long ago" (NodeReport.unserved_us), and counts from the arrival of its report. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/policy_internal.h"

/* Whose word counts: the one that was opened last. */
static const struct policy_node *last_served(const struct policy_input *input)
{
    const struct cluster_state *state = input->state;
    uint64_t id = state->primary.node;

    if (!state->primary.opened && state->history_count)
        id = state->history[state->history_count - 1].from;
    return id ? policy_find_node(input, id) : NULL;
}

static bool own_server_serves(const struct policy_input *input)
{
    const Mha__DbObservation *db = input->db;

    return db && db->state == MHA__DB_STATE__DB_UP && db->open && !db->foreign &&
           (!input->settings.has_vip || !input->vip || input->vip->held);
}

/* The own server does not serve now, and did at the last turn. */
static uint64_t own_service_end_us(const struct policy_tracker *tracker, const struct policy_input *input)
{
    const struct policy_service *service = &tracker->service;
    const Mha__DbObservation *db = input->db;
    uint64_t ended_us = input->now_us;

    if (db->state == MHA__DB_STATE__DB_HUNG)
        ended_us = db->silent_ms ? db->observed_us - (db->silent_ms - 1) * 1000 : service->answered_us;
    else if (db->state == MHA__DB_STATE__DB_UP && !db->open && tracker->closed_since_us)
        ended_us = tracker->closed_since_us;
    else if (!db->open && tracker->restore.closing_us)
        ended_us = tracker->restore.closing_us;
    else if (db->state == MHA__DB_STATE__DB_DOWN || !db->open)
        ended_us = db->observed_us;
    /* Cut off, it stays open until its lease ends, but nobody is left to acknowledge a commit. */
    if (input->state->sync.acks && service->quorum_us &&
        ended_us > service->quorum_us + input->settings.election_us / 2)
        ended_us = service->quorum_us;
    return ended_us < input->now_us ? ended_us : input->now_us;
}

static void track_own_service(struct policy_tracker *tracker, const struct policy_input *input)
{
    struct policy_service *service = &tracker->service;
    uint64_t epoch = input->state->primary.epoch;

    if (input->raft->round_sent_us)
        service->quorum_us = input->raft->round_sent_us;
    else if (policy_paused_here(input))
        service->quorum_us = 0;
    if (own_server_serves(input) && input->state->primary.opened) {
        if (service->epoch != epoch)
            service->before_us = service->until_us;
        service->epoch = epoch;
        service->here = true;
        service->until_us = input->now_us;
        service->answered_us = input->db->observed_us;
    } else if (service->here && input->db && input->db->state != MHA__DB_STATE__DB_UNKNOWN &&
               input->db->state != MHA__DB_STATE__DB_REFUSED) {
        service->here = false;
        service->until_us = own_service_end_us(tracker, input);
    }
}

/* When nobody served any more, as that node knows it. 0: it does not. */
static uint64_t reported_end_us(const struct policy_node *node)
{
    const Mha__NodeReport *report = node->report;
    const Mha__DbObservation *db = report ? report->database : NULL;

    if (!report || node->self || node->arbiter)
        return 0;
    if (report->unserved_us)
        return node->reported_us > report->unserved_us ? node->reported_us - report->unserved_us + 1 : 1;
    if (report->feature_level < LEVEL_HISTORY && db && db->state == MHA__DB_STATE__DB_UP && db->open)
        return node->reported_us - report->observed_ms * 1000;
    return 0;
}

void policy_track_service(struct policy_tracker *tracker, const struct policy_input *input)
{
    struct policy_service *service = &tracker->service;
    const struct policy_node *last = last_served(input);
    uint64_t until_us;

    service->elsewhere = last && !last->self && policy_node_reachable(input, last) && last->report &&
                         last->report->unserved_us == 1;
    if (input->state->primary.node == input->self->id || (last && last->self)) {
        track_own_service(tracker, input);
    } else {
        service->here = false;
        until_us = last ? reported_end_us(last) : 0;
        if (until_us)
            service->until_us = until_us;
    }
    /* An agent that has restarted asks the others. */
    for (unsigned i = 0; i < input->node_count && service->until_us == 0 && last; i++)
        service->until_us = reported_end_us(&input->nodes[i]);
}

uint64_t policy_unserved_us(const struct policy_tracker *tracker, const Mha__DbObservation *db,
                            uint64_t now_us)
{
    uint64_t until_us = tracker->service.until_us;

    if (until_us == 0 || tracker->service.elsewhere)
        return 0;
    if (tracker->service.here && db && db->open)
        return 1;
    return now_us > until_us ? now_us - until_us + 1 : 1;
}

/* Each begins where the one before it ended; what came before `mark_us` takes no time. */
static uint64_t phase_until(uint64_t *mark_us, uint64_t end_us)
{
    uint64_t took_us = end_us > *mark_us ? end_us - *mark_us : 0;

    *mark_us += took_us;
    return took_us;
}

void policy_measure_change(const struct policy_tracker *tracker, const struct policy_input *input,
                           struct cluster_command *command)
{
    const struct policy_service *service = &tracker->service;
    const struct raft_status *raft = input->raft;
    const struct cluster_change *change = &input->state->history[input->state->history_count - 1];
    struct cluster_phases *phases = &command->phases;
    uint64_t campaign_us = raft->campaign_us && raft->campaign_us < raft->leader_since_us
                               ? raft->campaign_us
                               : raft->leader_since_us;
    uint64_t before_us = service->epoch == raft->term ? service->before_us : 0;
    uint64_t mark_us = before_us ? before_us : campaign_us;

    phases->detected_us = phase_until(&mark_us, campaign_us);
    phases->elected_us = phase_until(&mark_us, raft->leader_since_us);
    phases->frozen_us = phase_until(&mark_us, tracker->frozen_us);
    phases->drained_us = phase_until(&mark_us, tracker->drained_us);
    phases->promoted_us = phase_until(&mark_us, tracker->open_us);
    phases->announced_us = phase_until(&mark_us, tracker->announced_us);
    if (before_us)
        command->outage_us = tracker->announced_us > before_us ? tracker->announced_us - before_us : 1;
    /* Committed under an earlier feature level, which does not record who asked. For a first start, only the reason in the log shows that an operator did. */
    if (!change->at_us) {
        bool requested = change->kind == MHA__CHANGE_KIND__CHANGE_FIRST_START
                             ? strcmp(change->reason, CLUSTER_FIRST_START_CHOSEN) == 0
                             : change->kind == MHA__CHANGE_KIND__CHANGE_SWITCHOVER ||
                                   change->kind == MHA__CHANGE_KIND__CHANGE_FORCED;
        command->at_us = tracker->open_us;
        snprintf(command->by, sizeof command->by, "%s", requested ? "" : CLUSTER_BY_ITSELF);
    }
}

const char *policy_asked_by(const struct cluster_state *state, Mha__ChangeKind kind)
{
    switch (kind) {
    case MHA__CHANGE_KIND__CHANGE_SWITCHOVER:
        return state->switchover.by;
    case MHA__CHANGE_KIND__CHANGE_FORCED:
        return state->force.by;
    case MHA__CHANGE_KIND__CHANGE_FIRST_START:
        return state->init.id ? state->init.by : CLUSTER_BY_ITSELF;
    default:
        return CLUSTER_BY_ITSELF;
    }
}
