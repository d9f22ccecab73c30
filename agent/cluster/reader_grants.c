/* reader_grants.c - the leader gives each reader address to one node. */
#include <string.h>

#include "agent/cluster/policy_internal.h"
#include "agent/cluster/readers.h"

const Mha__ReaderClaim *readers_claim_of(const struct policy_node *node, const char *address)
{
    const Mha__ReaderReport *report = node && node->report ? node->report->readers : NULL;

    for (size_t i = 0; report && i < report->n_claims; i++)
        if (strcmp(report->claims[i]->address, address) == 0)
            return report->claims[i];
    return NULL;
}

/* Only from a report that was made after this leader's election: no earlier leader has granted anything since,
 * and the node refuses what one did. */
static const Mha__ReaderClaim *current_claim(const struct policy_input *input, const struct policy_node *node,
                                             const char *address)
{
    const Mha__ReaderClaim *claim = readers_claim_of(node, address);

    return claim && node->report->term == input->raft->term &&
                   node->report->readers->leader == input->self->id
               ? claim
               : NULL;
}

/* Nobody else can have been elected yet. The lease of raft would not do: it ends whenever the primary does. */
static bool is_confirmed(const struct policy_input *input)
{
    uint64_t election_us = input->settings.election_us;

    return input->raft->round_sent_us &&
           input->now_us < input->raft->round_sent_us + election_us - election_us / 10;
}

/* Whoever leads next waits by its own election time. */
static uint64_t lease_length_us(const struct policy_input *input)
{
    uint64_t election_us = input->settings.election_us;

    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__ReaderReport *report = input->nodes[i].report ? input->nodes[i].report->readers : NULL;
        if (report && report->election_us && report->election_us < election_us)
            election_us = report->election_us;
    }
    return READERS_LEASE_ELECTIONS * election_us;
}

/* ---- who has it ---- */

static void inherit_grant(struct readers *readers, struct reader_grant *grant,
                          const struct policy_input *input, const char *address)
{
    /* A node that was removed a moment ago may still have it, and is not asked. */
    bool all_free =
        input->now_us >= readers->members_changed_us + READERS_LEASE_ELECTIONS * input->settings.election_us;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__ReaderClaim *claim = current_claim(input, node, address);

        if (claim && claim->leased) {
            grant->inherited = false;
            grant->node = node->id;
            grant->run = node->report->readers->run;
            return;
        }
        all_free = all_free && (node->arbiter || (claim && claim->free_us));
    }
    if (all_free)
        *grant = (struct reader_grant){0};
}

static bool is_released(const struct reader_grant *grant, const struct policy_input *input,
                        const char *address)
{
    const struct policy_node *node = policy_find_node(input, grant->node);
    const Mha__ReaderClaim *claim = current_claim(input, node, address);

    return claim && node->report->readers->run == grant->run && claim->free_us > grant->stamp_us &&
           input->now_us >= grant->floor_us;
}

/* Where one network spans both, readers are not sent to a distant site. */
static bool is_too_far(const struct policy_input *input, const struct policy_node *node, const char *address)
{
    return policy_separation(input, node) == SEPARATION_FAR &&
           readers_claim_of(policy_find_node(input, input->state->primary.node), address);
}

static bool can_hold(const struct policy_input *input, const struct policy_node *node, const char *address)
{
    const Mha__ReaderClaim *claim = current_claim(input, node, address);

    return claim && (claim->able || claim->leased) && !node->report->readers->obstacle[0] &&
           !is_too_far(input, node, address) &&
           input->now_us - node->reported_us <= input->settings.election_us;
}

static void renew_grant(struct reader_grant *grant, const struct policy_input *input,
                        const struct policy_node *node)
{
    const Mha__ReaderReport *report = node->report->readers;

    if (grant->run != report->run) {
        grant->floor_us = grant->until_us;
        grant->run = report->run;
    } else if (report->stamp_us <= grant->stamp_us) {
        return;
    }
    grant->stamp_us = report->stamp_us;
    grant->length_us = lease_length_us(input);
    if (grant->until_us < node->reported_us + grant->length_us)
        grant->until_us = node->reported_us + grant->length_us;
}

/* ---- who should have it ---- */

static unsigned load_of(const struct readers *readers, uint64_t node)
{
    unsigned count = 0;

    for (unsigned i = 0; i < READERS_GRANTS_MAX; i++)
        count += readers->grants[i].node == node;
    return count;
}

/* Lower is better: a replica before the primary, then the fewest addresses, then one that has proved itself. Last
 * comes a node that has lately failed to take this address. */
static unsigned cost_of(const struct readers *readers, const struct policy_input *input,
                        const struct policy_node *node, const char *address)
{
    unsigned of_primary = 2 * VIP_READERS_MAX + 2;
    unsigned cost = node->id == input->state->primary.node
                        ? of_primary
                        : 2 * load_of(readers, node->id) + !node->report->readers->steady;

    return readers_claim_of(node, address)->failed ? of_primary + 1 + cost : cost;
}

/* NULL: none. */
static const struct policy_node *best_node(const struct readers *readers, const struct policy_input *input,
                                           const char *address)
{
    const struct policy_node *best = NULL;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (can_hold(input, node, address) &&
            (!best || cost_of(readers, input, node, address) < cost_of(readers, input, best, address)))
            best = node;
    }
    return best;
}

/* A move ends its clients' connections. So a holder that can go on loses the address only if it is the primary,
 * or has two more than another replica. */
static bool should_move(const struct readers *readers, const struct reader_grant *grant,
                        const struct policy_input *input, const char *address)
{
    const struct policy_node *best = grant->node ? best_node(readers, input, address) : NULL;

    return best && best->report->readers->steady && !readers_claim_of(best, address)->failed &&
           best->id != input->state->primary.node &&
           (grant->node == input->state->primary.node ||
            load_of(readers, grant->node) >= load_of(readers, best->id) + 2);
}

/* One at a time, so that each move is chosen by what the last one came to. */
static void spread_addresses(struct readers *readers, const struct policy_input *input)
{
    for (unsigned i = 0; i < READERS_GRANTS_MAX; i++)
        if (readers->granted[i][0] && (readers->grants[i].revoked || readers->grants[i].inherited))
            return;
    for (unsigned i = 0; i < READERS_GRANTS_MAX; i++)
        if (should_move(readers, &readers->grants[i], input, readers->granted[i])) {
            readers->grants[i].revoked = readers->news = true;
            return;
        }
}

static void maintain_grant(struct readers *readers, struct reader_grant *grant,
                           const struct policy_input *input, const char *address)
{
    const struct policy_node *node;

    if (grant->inherited)
        inherit_grant(readers, grant, input, address);
    if (input->now_us >= grant->until_us || is_released(grant, input, address))
        *grant = (struct reader_grant){0};
    if (grant->inherited || grant->revoked)
        return;
    node = grant->node ? policy_find_node(input, grant->node) : best_node(readers, input, address);
    if (!node || !can_hold(input, node, address))
        return;
    readers->news |= !grant->node;
    grant->node = node->id;
    renew_grant(grant, input, node);
}

/* ---- which addresses there are ---- */

const Mha__ReaderReport *readers_of_other_site(const struct policy_input *input,
                                               const struct policy_node *node)
{
    const Mha__ReaderReport *report = node->report ? node->report->readers : NULL;

    return report && report->n_claims &&
                   site_is_apart(policy_site(input, input->self), policy_site(input, node))
               ? report
               : NULL;
}

/* A place is given once in a term, so it still has the wait for an earlier leader's leases. */
static void list_address(struct readers *readers, const char *address)
{
    unsigned i = 0;

    while (i < READERS_GRANTS_MAX && readers->granted[i][0] && strcmp(readers->granted[i], address) != 0)
        i++;
    if (i < READERS_GRANTS_MAX && !readers->granted[i][0] && strlen(address) < sizeof readers->granted[i])
        strcpy(readers->granted[i], address);
}

static void list_addresses(struct readers *readers, const struct reader_facts *facts,
                           const struct policy_input *input)
{
    for (unsigned i = 0; i < facts->count; i++)
        list_address(readers, facts->addresses[i].vip->address);
    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__ReaderReport *report = readers_of_other_site(input, &input->nodes[i]);

        for (size_t k = 0; report && k < report->n_claims; k++)
            list_address(readers, report->claims[k]->address);
    }
}

static void begin_term(struct readers *readers, const struct policy_input *input)
{
    uint64_t until_us = input->raft->leader_since_us + READERS_LEASE_ELECTIONS * input->settings.election_us;

    readers->term = input->raft->term;
    memset(readers->granted, 0, sizeof readers->granted);
    for (unsigned i = 0; i < READERS_GRANTS_MAX; i++)
        readers->grants[i] = (struct reader_grant){.inherited = true, .until_us = until_us};
}

void readers_grant(struct readers *readers, const struct reader_facts *facts,
                   const struct policy_input *input)
{
    if (!readers->members_changed_us || readers->membership_index != input->raft->membership_index) {
        readers->members_changed_us = input->now_us;
        readers->membership_index = input->raft->membership_index;
    }
    if (input->raft->role != RAFT_LEADER || !input->raft->ready) {
        readers->term = 0;
        return;
    }
    if (readers->term != input->raft->term)
        begin_term(readers, input);
    list_addresses(readers, facts, input);
    if (!is_confirmed(input))
        return;
    for (unsigned i = 0; i < READERS_GRANTS_MAX && readers->granted[i][0]; i++)
        maintain_grant(readers, &readers->grants[i], input, readers->granted[i]);
    spread_addresses(readers, input);
}
