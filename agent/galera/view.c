/* view.c - Galera's Primary views, and recording them in the log. */
#include <stdio.h>
#include <string.h>

#include "agent/galera/galera.h"

bool galera_is_replaying(const struct policy_input *input, const struct policy_node *node)
{
    const struct policy_node *leader = policy_find_node(input, input->raft->leader);
    const Mha__GaleraState *state = galera_state(input, node);

    return state && state->phase == MHA__GALERA_PHASE__GALERA_RUNNING && !state->primary &&
           galera_in_component(input, leader) && galera_view_has(galera_state(input, leader)->view, node);
}

static unsigned count_unmanaged(const struct policy_input *input, const Mha__GaleraView *view)
{
    unsigned servers = 0, managed = 0;

    for (size_t i = 0; i < view->n_members; i++)
        servers += !view->members[i]->garbd;
    for (unsigned i = 0; i < input->node_count; i++)
        managed += galera_view_has(view, &input->nodes[i]);
    return servers > managed ? servers - managed : 0;
}

const Mha__GaleraView *galera_recent_view(const struct policy_input *input, const struct policy_node *node)
{
    const struct galera_record *record = &input->state->galera;
    const Mha__GaleraState *state = galera_state(input, node);

    if (!state || !state->view || record->bootstrap_term || galera_fork_of(input, node))
        return NULL;
    return strcmp(state->view->uuid, record->uuid) == 0 && state->view->seqno >= record->seqno ? state->view
                                                                                               : NULL;
}

unsigned galera_unmanaged(const struct policy_input *input)
{
    uint64_t seqno = input->state->galera.seqno;
    unsigned unmanaged = input->state->galera.unmanaged;

    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__GaleraView *view = galera_recent_view(input, &input->nodes[i]);
        if (view &&
            (view->seqno > seqno || (view->seqno == seqno && count_unmanaged(input, view) < unmanaged))) {
            seqno = view->seqno;
            unmanaged = count_unmanaged(input, view);
        }
    }
    return unmanaged;
}

void galera_propose(const struct policy_input *input, struct policy_output *output,
                    const struct galera_record *record)
{
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_GALERA, .galera = *record};
    output->command.galera.version = input->state->galera.version + 1;
}

static bool has_lost_member(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->state->galera.member_count; i++)
        if (!policy_find_node(input, input->state->galera.members[i]))
            return true;
    return false;
}

/* The same view is recorded again when one of its servers gains or loses its agent. */
static bool take_view(const struct policy_input *input, const Mha__GaleraView *view,
                      struct galera_record *record)
{
    unsigned unmanaged = count_unmanaged(input, view);

    if (view->seqno < record->seqno || (view->seqno == record->seqno && record->version &&
                                        unmanaged >= record->unmanaged && !has_lost_member(input)))
        return false;
    snprintf(record->uuid, sizeof record->uuid, "%s", view->uuid);
    record->conf_id = view->conf_id;
    record->seqno = view->seqno;
    record->unmanaged = unmanaged;
    record->bootstrap_term = 0;
    record->member_count = 0;
    for (unsigned i = 0; i < input->node_count && record->member_count < GALERA_NODES_MAX; i++)
        if (input->nodes[i].id && galera_view_has(view, &input->nodes[i]))
            record->members[record->member_count++] = input->nodes[i].id;
    if (!record->keeper)
        record->keeper = input->self->id;
    return true;
}

static bool take_settings(const struct policy_input *input, struct galera_record *record)
{
    const struct galera_record *before = &input->state->galera;
    bool several = false, lazy = false, all_heard = true;

    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__GaleraState *state = galera_state(input, &input->nodes[i]);
        all_heard = all_heard && (state || input->nodes[i].arbiter);
        several = several || (state && state->several_writers);
        lazy = lazy || (state && state->lazy_commits && (state->several_writers || input->nodes[i].self));
    }
    record->several_writers = several || (before->several_writers && !all_heard);
    record->lazy_commits = lazy || (before->lazy_commits && record->keeper != input->self->id);
    return record->several_writers != before->several_writers || record->lazy_commits != before->lazy_commits;
}

static bool is_rebuilt(const struct policy_input *input, const struct policy_node *node)
{
    const struct cluster_exclusion *rebuild = galera_rebuild_of(input, node);

    return rebuild && node->report && node->report->term == input->raft->term &&
           node->report->aside_over == rebuild->id;
}

/* It has stopped short of its fork, or has been rebuilt. An empty node's disk may only be mounted late, so it keeps
 * a fork in this history for a rebuild to end, unless this leader never serves, and so orders none. */
static bool fork_is_over(const struct policy_input *input, const struct policy_node *node)
{
    char ignored[POLICY_WHY_BYTES];

    if (!galera_waiting(input, node))
        return is_rebuilt(input, node);
    if (galera_data_of(input, node) != GALERA_DATA_NONE)
        return galera_data_of(input, node) == GALERA_DATA_OURS;
    return !galera_is_rebuilt_unasked(input, node) ||
           !galera_is_eligible(input, input->self, ignored, sizeof ignored);
}

static bool end_forks(const struct policy_input *input, struct galera_record *record)
{
    const struct galera_record *before = &input->state->galera;

    record->fork_count = 0;
    for (unsigned i = 0; i < before->fork_count; i++) {
        const struct policy_node *node = policy_find_named(input, before->forks[i].name);
        if (!node || !fork_is_over(input, node))
            record->forks[record->fork_count++] = before->forks[i];
    }
    return record->fork_count != before->fork_count;
}

bool galera_record_view(const struct policy_input *input, struct policy_output *output)
{
    const Mha__GaleraState *own = input->db->galera;
    struct galera_record record = input->state->galera;
    bool changed =
        own->view && strcmp(own->view->uuid, own->uuid) == 0 && take_view(input, own->view, &record);

    if (!record.keeper || record.bootstrap_term) {
        output->db_watch = true;
        policy_set_reason(output, "waiting for the server to report its Primary view");
        return true;
    }
    changed |= take_settings(input, &record);
    changed |= end_forks(input, &record);
    if (changed)
        galera_propose(input, output, &record);
    return changed;
}

void galera_record_splits(const struct policy_input *input, struct policy_output *output)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const struct galera_fork *earlier = galera_fork_of(input, node);
        struct galera_record record;
        struct galera_fork *fork;

        if ((earlier && !earlier->seqno) || !galera_has_split(input, node) ||
            (!earlier && input->state->galera.fork_count == GALERA_NODES_MAX))
            continue;
        record = input->state->galera;
        fork =
            &record.forks[earlier ? (unsigned)(earlier - input->state->galera.forks) : record.fork_count++];
        /* Where it has parted is not known. With several writers, its clients can write until it has stopped. */
        *fork = (struct galera_fork){.forced = (earlier && earlier->forced) || record.several_writers ||
                                               galera_may_have_written(galera_state(input, node))};
        snprintf(fork->name, sizeof fork->name, "%s", node->name);
        galera_propose(input, output, &record);
        return;
    }
}

void galera_end_rebuilt_forks(const struct policy_input *input, struct policy_output *output)
{
    for (unsigned i = 0; i < input->node_count && !output->propose && !input->state->galera.bootstrap_term;
         i++) {
        struct galera_record record;

        if (!galera_fork_of(input, &input->nodes[i]) || !is_rebuilt(input, &input->nodes[i]))
            continue;
        record = input->state->galera;
        if (end_forks(input, &record))
            galera_propose(input, output, &record);
    }
}
