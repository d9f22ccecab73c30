/* choice.c - the bootstrap rule (design, section 14): who must be heard, and who is chosen. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "agent/galera/galera.h"
#include "common/base/text.h"

#define FAILING_STARTS 3u
#define ACCEPT_LOSS "To see what a bootstrap may lose, run: mhactl failover --to NODE"

/* It may be the only node whose disk has some acknowledged write. */
static bool has_acknowledged(const struct policy_input *input, const struct policy_node *node)
{
    const struct galera_record *record = &input->state->galera;

    return !node->arbiter &&
           (node->id == record->keeper || (record->several_writers && !record->bootstrap_term));
}

static bool is_recorded(const struct galera_record *record, const struct policy_node *node)
{
    for (unsigned i = 0; i < record->member_count; i++)
        if (record->members[i] == node->id)
            return true;
    return false;
}

/* All that it has acknowledged came before the recorded view. */
static bool has_split_without_a_write(const struct policy_input *input, const struct policy_node *node)
{
    return galera_data_of(input, node) == GALERA_DATA_SPLIT && !is_recorded(&input->state->galera, node) &&
           !galera_may_have_written(galera_state(input, node));
}

bool galera_must_be_heard(const struct policy_input *input, const struct policy_node *node)
{
    const struct galera_record *record = &input->state->galera;

    if (!record->version)
        return !node->arbiter;
    if (is_recorded(record, node))
        return true;
    for (unsigned i = 0; i < input->node_count; i++)
        if (galera_view_has(galera_recent_view(input, &input->nodes[i]), node))
            return true;
    return has_acknowledged(input, node);
}

static const char *why_unheard(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);

    if (!policy_node_reachable(input, node))
        return "unreachable";
    if (!state)
        return "its server has not been seen";
    if (policy_maintenance(input->state, node->id))
        return "in maintenance";
    if (galera_runs(state))
        return "its server is still running";
    return state->phase == MHA__GALERA_PHASE__GALERA_STOPPED ? "its launcher is not running" : "recovering";
}

static bool all_are_heard(const struct policy_input *input, char *why, size_t size)
{
    bool gone = false;

    why[0] = '\0';
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!galera_must_be_heard(input, node) || galera_waiting(input, node))
            continue;
        text_append(why, size, "%s%s (%s)", why[0] ? ", " : "waiting for the position of ", node->name,
                    why_unheard(input, node));
        gone = gone || !policy_node_reachable(input, node);
    }
    if (gone && input->state->galera.version)
        text_append(
            why, size,
            ". If a host is lost for good, see what going on without it may lose: mhactl failover --to NODE");
    return why[0] == '\0';
}

/* Of nodes at the same position: one whose server starts; the one chosen before, as its order may still take effect;
 * one that can then be the writer, rather in the last one's site, and rather without a handover. */
static unsigned node_preference(const struct policy_input *input, const struct policy_node *node)
{
    char why[POLICY_WHY_BYTES];

    if (galera_state(input, node)->failed_starts >= FAILING_STARTS)
        return node->id == input->raft->leader;
    if (input->state->galera.bootstrap_term && node->id == input->state->galera.keeper)
        return UINT_MAX;
    return 2 + 4 * (galera_is_eligible(input, node, why, sizeof why) ? policy_priority(input, node) : 0) +
           2 * policy_in_primarys_site(input, node) + (node->id == input->raft->leader);
}

static bool is_fit_to_bootstrap(const struct policy_input *input, const struct policy_node *node)
{
    return galera_data_of(input, node) == GALERA_DATA_OURS && galera_can_lead(input, node);
}

static const struct policy_node *most_advanced_node(const struct policy_input *input)
{
    const struct policy_node *best = NULL;
    uint64_t seqno = 0;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__GaleraState *state = galera_waiting(input, node);
        if (!state || !is_fit_to_bootstrap(input, node) ||
            ((galera_rebuild_of(input, node) || policy_doubt(input, node)) && !has_acknowledged(input, node)))
            continue;
        if (!best || state->seqno > seqno ||
            (state->seqno == seqno && node_preference(input, node) > node_preference(input, best))) {
            best = node;
            seqno = state->seqno;
        }
    }
    return best;
}

/* Servers with a history may have peers of which no agent knows, so an operator chooses among those. */
static const struct policy_node *choose_first(const struct policy_input *input, char *why, size_t size)
{
    const struct policy_node *chosen = NULL, *best = most_advanced_node(input);

    if (best) {
        snprintf(why, size,
                 "the servers have run Galera before, and %s has the highest seqno, %" PRIu64
                 ". If no other server of that cluster exists, run: mhactl init --primary %s",
                 best->name, galera_waiting(input, best)->seqno, best->name);
        return NULL;
    }
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->arbiter || galera_data_of(input, node) == GALERA_DATA_NONE)
            continue;
        if (galera_data_of(input, node) != GALERA_DATA_FOREIGN || !galera_can_lead(input, node)) {
            snprintf(why, size, "%s has data, but cannot begin the cluster; see its health", node->name);
            return NULL;
        }
        if (chosen) {
            snprintf(why, size,
                     "both %s and %s have data. Dump what you need, then run: mhactl init --primary NODE "
                     "--discard-others",
                     chosen->name, node->name);
            return NULL;
        }
        chosen = node;
    }
    return chosen ? chosen : input->self;
}

/* A node that has the recorded view, and is passed over only because it is to be rebuilt. NULL: none. */
static const struct policy_node *find_passed_over(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__GaleraState *state = galera_waiting(input, node);
        if (state && state->seqno >= input->state->galera.seqno && galera_rebuild_of(input, node) &&
            is_fit_to_bootstrap(input, node) && !policy_doubt(input, node))
            return node;
    }
    return NULL;
}

static bool refuse_old_disks(const struct policy_input *input, const struct policy_node *best, char *why,
                             size_t size)
{
    const struct policy_node *ahead = find_passed_over(input);
    uint64_t reached = input->state->galera.seqno;

    if (ahead) /* whoever asked for that may know of damage, so it is not ended unasked */
        return text_refuse(
            why, size,
            "the cluster had reached seqno %" PRIu64
            ". %s has that, but is to be rebuilt; to keep its data, run: mhactl rebuild --node %s --cancel",
            reached, ahead->name, ahead->name);
    return text_refuse(why, size,
                       "the cluster had reached seqno %" PRIu64 ", but the highest now is %" PRIu64
                       ", on %s. " ACCEPT_LOSS,
                       reached, galera_waiting(input, best)->seqno, best->name);
}

static bool holds_all_acknowledged(const struct policy_input *input, const struct policy_node *best,
                                   char *why, size_t size)
{
    const struct galera_record *record = &input->state->galera;
    bool flushed = !record->lazy_commits || record->bootstrap_term;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__GaleraState *state = galera_waiting(input, node);
        if (!galera_must_be_heard(input, node))
            continue;
        enum galera_data data = galera_data_of(input, node);
        flushed = flushed || (state->clean && data == GALERA_DATA_OURS && best &&
                              state->seqno >= galera_waiting(input, best)->seqno);
        if (!has_acknowledged(input, node) || has_split_without_a_write(input, node))
            continue;
        if (data != GALERA_DATA_OURS)
            return text_refuse(why, size,
                               "%s may have had the only copy of the last writes, and %s. " ACCEPT_LOSS,
                               node->name, galera_data_words(data));
        if (!best || galera_waiting(input, best)->seqno < state->seqno)
            return text_refuse(why, size, "%s has the last writes, but its agent cannot lead now",
                               node->name);
    }
    if (!best || !policy_find_node(input, record->keeper))
        return text_refuse(why, size, "the last writer is no longer a member. " ACCEPT_LOSS);
    if (galera_waiting(input, best)->seqno < record->seqno)
        return refuse_old_disks(input, best, why, size);
    if (!flushed)
        return text_refuse(why, size,
                           "all servers crashed while commits were not synced to disk (see "
                           "innodb_flush_log_at_trx_commit); %s has the most. " ACCEPT_LOSS,
                           best->name);
    return true;
}

const struct policy_node *galera_choose(const struct policy_input *input, char *why, size_t size)
{
    const struct policy_node *best = most_advanced_node(input);
    unsigned unmanaged = galera_unmanaged(input);

    if (unmanaged) {
        snprintf(why, size,
                 "the last view had %u server%s without an agent, which may be running or ahead. If all are "
                 "stopped, bootstrap the most "
                 "advanced: one of those by hand, or a member with mhactl failover --to NODE",
                 unmanaged, unmanaged == 1 ? "" : "s");
        return NULL;
    }
    if (!all_are_heard(input, why, size))
        return NULL;
    if (!input->state->galera.version)
        return choose_first(input, why, size);
    return holds_all_acknowledged(input, best, why, size) ? best : NULL;
}
