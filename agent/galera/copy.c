/* copy.c - whole copies (SST): who needs one, who can give one, and whose data one may replace. */
#include <string.h>

#include "agent/galera/galera.h"

bool galera_can_donate(const struct policy_input *input, const struct policy_node *node)
{
    return galera_is_synced(input, node) &&
           (!policy_doubt(input, node) || node->id == input->state->primary.node);
}

bool galera_is_nearby(const struct policy_input *input, const struct policy_node *node)
{
    return node->tells_site && input->self->tells_site && node->site[0] &&
           strcmp(node->site, input->self->site) == 0;
}

bool galera_has_donor(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (galera_can_donate(input, &input->nodes[i]))
            return true;
    return false;
}

/* A cache holds the group's write sets, whatever has become of them on that node: so one in doubt will do if there is
 * no other. An agent of an older release does not tell what the cache holds. */
bool galera_can_catch_up(const struct policy_input *input, const struct policy_node *joiner,
                         const struct policy_node *donor)
{
    return (galera_has_donor(input) ? galera_can_donate(input, donor) : galera_is_synced(input, donor)) &&
           galera_state(input, donor)->cached_from <= galera_state(input, joiner)->seqno + 1;
}

const char *galera_why_copy(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);
    bool donors = false, cached = false;

    if (state->unsafe)
        return "grastate.dat does not vouch for its position, as after a crash during DDL";
    for (unsigned i = 0; i < input->node_count; i++) {
        donors = donors || galera_is_synced(input, &input->nodes[i]);
        cached = cached || galera_can_catch_up(input, node, &input->nodes[i]);
    }
    return state->copy_refused || (donors && !cached) ? "no donor's gcache has all that it has missed" : NULL;
}

bool galera_may_overwrite(const struct policy_input *input, const struct policy_node *node)
{
    return input->settings.rejoin_auto && !galera_state(input, node)->own_table[0] &&
           policy_doubts_allow_rebuild(input, node) &&
           (galera_has_donor(input) || !galera_has_component(input));
}

bool galera_is_rebuilt_unasked(const struct policy_input *input, const struct policy_node *node)
{
    enum galera_data data = galera_data_of(input, node);
    const struct galera_fork *fork = galera_fork_of(input, node);

    if (data == GALERA_DATA_OURS || policy_is_being_restored(input, node) || policy_kept_in_place(node))
        return false;
    if (data == GALERA_DATA_NONE) /* only a rebuild ends the doubt about what it had, or its fork */
        return policy_doubt(input, node) || (fork && (fork->seqno || fork->forced));
    if (input->state->init.discard_others)
        return true;
    if (data ==
        GALERA_DATA_ABANDONED) /* a restore keeps one node's data, and the others never had these rows */
        return !galera_state(input, node)->own_table[0];
    if (data == GALERA_DATA_SPLIT && (!fork || galera_may_have_written(galera_state(input, node))))
        return false;
    return (data == GALERA_DATA_DIVERGED || data == GALERA_DATA_SPLIT) && !fork->forced &&
           galera_may_overwrite(input, node);
}

bool galera_rebuild_is_outdated(const struct policy_input *input, const struct policy_node *node)
{
    const struct cluster_exclusion *rebuild = galera_rebuild_of(input, node);

    return rebuild && strcmp(rebuild->reason, galera_data_words(GALERA_DATA_NONE)) == 0 &&
           galera_waiting(input, node) && galera_data_of(input, node) != GALERA_DATA_NONE &&
           !galera_is_rebuilt_unasked(input, node);
}

void galera_end_outdated_rebuilds(const struct policy_input *input, struct policy_output *output)
{
    for (unsigned i = 0; i < input->node_count && !output->propose; i++) {
        if (!galera_rebuild_is_outdated(input, &input->nodes[i]))
            continue;
        output->propose = true;
        output->command =
            (struct cluster_command){.kind = COMMAND_EXCLUSION_END,
                                     .id = galera_rebuild_of(input, &input->nodes[i])->id,
                                     .text = "failed: it has data that is not replaced unasked"};
    }
}

enum galera_join galera_join_of(const struct policy_input *input, const struct policy_node *node)
{
    enum galera_data data = galera_data_of(input, node);

    if (galera_rebuild_of(input, node) || data == GALERA_DATA_NONE)
        return GALERA_JOIN_AFRESH;
    if (data != GALERA_DATA_OURS)
        return GALERA_JOIN_NONE;
    if (galera_may_overwrite(input, node) || input->state->init.discard_others)
        return galera_state(input, node)->unsafe ? GALERA_JOIN_AFRESH : GALERA_JOIN_EITHER_WAY;
    return galera_why_copy(input, node) ? GALERA_JOIN_NONE : GALERA_JOIN_INCREMENTAL;
}
