/* bootstrap.c - the leader, when there is no Primary component. The chosen node commits its own bootstrap, and
 * server.c carries it out only within that term: so none is left over for a node that returns late. */
#include <stdio.h>
#include <string.h>

#include "agent/galera/galera.h"

bool galera_bootstraps_here(const struct policy_input *input)
{
    const struct galera_record *record = &input->state->galera;

    return input->raft->role == RAFT_LEADER && record->bootstrap_term == input->raft->term &&
           record->keeper == input->self->id;
}

static void add_fork(struct galera_record *record, const char *name, const struct galera_fork *earlier,
                     uint64_t seqno, bool forced)
{
    struct galera_fork *fork;

    if (record->fork_count == GALERA_NODES_MAX)
        return; /* members come first, and fit */
    fork = &record->forks[record->fork_count++];
    snprintf(fork->name, sizeof fork->name, "%s", name);
    fork->seqno = earlier && earlier->seqno < seqno ? earlier->seqno : seqno;
    fork->forced = forced || (earlier && earlier->forced);
}

/* Up to where this node's data are those that the cluster has had so far. */
static uint64_t shared_seqno(const struct policy_input *input)
{
    switch (galera_data_of(input, input->self)) {
    case GALERA_DATA_OURS:
        return input->db->galera->seqno;
    case GALERA_DATA_DIVERGED:
        return galera_fork_of(input, input->self)->seqno;
    default:
        return 0;
    }
}

/* Every other node gets a fork. It ends once that node is seen waiting short of it (view.c). */
static void propose_bootstrap(const struct policy_input *input, struct policy_output *output, bool forced)
{
    const struct galera_record *before = &input->state->galera;
    const Mha__GaleraState *own = input->db->galera;
    uint64_t shared = shared_seqno(input);
    struct galera_record record = {.member_count = 1,
                                   .members = {input->self->id},
                                   .keeper = input->self->id,
                                   .epoch = forced ? 0 : before->epoch,
                                   .bootstrap_term = input->raft->term,
                                   .forced = forced || before->forced};

    memcpy(record.abandoned_uuid, before->abandoned_uuid, sizeof record.abandoned_uuid);
    if (shared && (before->uuid[0] || !before->version)) {
        snprintf(record.uuid, sizeof record.uuid, "%s", own->uuid);
        record.seqno = own->seqno;
    }
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!node->self && !node->arbiter)
            add_fork(&record, node->name, galera_fork_of(input, node), shared, forced);
    }
    for (unsigned i = 0; i < before->fork_count; i++)
        if (!policy_find_named(input, before->forks[i].name))
            add_fork(&record, before->forks[i].name, &before->forks[i], shared, forced);
    galera_propose(input, output, &record);
}

/* A rebuild from before a forced bootstrap could discard what that leaves behind. true: the end of one is proposed. */
static bool end_rebuilds(const struct policy_input *input, struct policy_output *output)
{
    for (unsigned i = 0; i < input->node_count && input->state->force.id; i++) {
        const struct cluster_exclusion *rebuild = galera_rebuild_of(input, &input->nodes[i]);
        if (!rebuild)
            continue;
        output->propose = true;
        output->command = (struct cluster_command){.kind = COMMAND_EXCLUSION_END,
                                                   .id = rebuild->id,
                                                   .text = "failed: an operator forced a failover"};
        return true;
    }
    return false;
}

void galera_bootstrap(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    uint64_t named = state->force.id ? state->force.node : state->primary.node ? 0 : state->init.node;
    char why[POLICY_WHY_BYTES];
    const struct policy_node *chosen =
        named ? policy_find_node(input, named) : galera_choose(input, why, sizeof why);

    output->db_watch = galera_bootstraps_here(input);
    if (galera_bootstraps_here(input) && !input->raft->lease_ended &&
        galera_runs(galera_state(input, input->self)))
        policy_set_reason(output, "bootstrapping Galera");
    else if (named && !(galera_waiting(input, chosen) && policy_awaits_start(policy_fresh_db(input, chosen))))
        policy_set_reason(output, "waiting for the position of %s, which an operator chose",
                          policy_node_name(input, named));
    else if (!chosen)
        policy_set_reason(output, "%s", why);
    else if (!chosen->self)
        galera_yield(input, output, chosen);
    else if (input->raft->lease_ended)
        output->renew_term = true;
    else if (!input->db_busy && !end_rebuilds(input, output) &&
             (!galera_bootstraps_here(input) || galera_data_of(input, chosen) != GALERA_DATA_OURS ||
              input->db->galera->seqno < state->galera.seqno))
        propose_bootstrap(input, output, state->force.id != 0);
}
