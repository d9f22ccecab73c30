/* reader_leases.c - this node's leases on reader addresses, and its report. */
#include <string.h>

#include "agent/cluster/readers.h"

/* After an address could not be taken, others get their turn for so many E. If one of them holds it, it is taken
 * from there for another try only after the second time, which doubles with each failure. */
#define TRY_AGAIN_ELECTIONS 2
#define TAKE_BACK_ELECTIONS 20
#define DOUBLINGS_MAX 7
/* Only taking the address shows whether a server still turns readers away, and each move ends their sessions. So that
 * counts as so many failures at once. A server that was full passes at first, so they are forgotten only so many E
 * after the address could return. */
#define TURNED_AWAY_FAILURES 5
#define PROBATION_ELECTIONS 3600

static uint64_t take_back_us(const struct reader_lease *lease, uint64_t election_us)
{
    return (TAKE_BACK_ELECTIONS * election_us << lease->failures) / 2;
}

static bool failed_within(const struct reader_lease *lease, uint64_t now_us, uint64_t length_us)
{
    return lease->failures && now_us < lease->failed_us + length_us;
}

static bool is_able(const struct reader_lease *lease, const struct reader_fact *fact, uint64_t now_us,
                    uint64_t election_us)
{
    return fact->connected && fact->vip->link_up &&
           !failed_within(lease, now_us, TRY_AGAIN_ELECTIONS * election_us);
}

static bool is_gone(const struct reader_lease *lease, const struct reader_fact *fact, uint64_t now_us)
{
    return !lease->until_us && !(fact->connected && fact->vip->held) &&
           (now_us >= lease->given_us || fact->released_epoch >= lease->epoch);
}

bool readers_are_gone(const struct readers *readers, const struct reader_facts *facts, uint64_t now_us)
{
    for (unsigned i = 0; i < facts->count; i++)
        if (!is_gone(&readers->leases[i], &facts->addresses[i], now_us))
            return false;
    return true;
}

bool readers_turned_away(const struct readers *readers, const char *address)
{
    for (size_t i = 0; i < readers->report.n_claims; i++)
        if (strcmp(readers->claims[i].address, address) == 0)
            return readers->leases[i].probation_us && readers->claims[i].failed;
    return false;
}

/* ---- the report ---- */

static void report_claim(struct readers *readers, const struct reader_fact *fact, unsigned i, uint64_t now_us)
{
    const struct reader_lease *lease = &readers->leases[i];
    Mha__ReaderClaim *claim = &readers->claims[i];
    uint64_t election_us = readers->report.election_us;

    mha__reader_claim__init(claim);
    claim->address = fact->vip->address;
    claim->able = is_able(lease, fact, now_us, election_us);
    claim->failed = failed_within(lease, now_us, take_back_us(lease, election_us));
    claim->leased = lease->until_us > now_us;
    /* vipd may yet read a lease from the socket of an earlier agent, whatever it has confirmed to this one. */
    if (readers->inherited_us && now_us >= readers->inherited_us && is_gone(lease, fact, now_us))
        claim->free_us = lease->void_us;
    readers->claim_pointers[readers->report.n_claims++] = claim;
}

static void report_grant(struct readers *readers, unsigned i)
{
    const struct reader_grant *grant = &readers->grants[i];
    Mha__ReaderGrant *sent = &readers->sent[i];

    mha__reader_grant__init(sent);
    sent->address = readers->granted[i];
    sent->node = grant->node;
    sent->run = grant->run;
    sent->stamp_us = grant->stamp_us;
    sent->length_us = grant->revoked ? 0 : grant->length_us;
    readers->sent_pointers[readers->report.n_grants++] = sent;
}

Mha__ReaderReport *readers_report(struct readers *readers, const struct reader_facts *facts,
                                  const struct raft_status *raft, uint64_t election_us, uint64_t now_us)
{
    const struct reader_fitness *fitness = &readers->fitness;
    Mha__ReaderReport *report = &readers->report;

    if (!facts->count && !readers->for_other_sites)
        return NULL;
    mha__reader_report__init(report);
    report->run = facts->run;
    report->stamp_us = now_us;
    report->leader = raft->leader;
    report->election_us = election_us;
    if (facts->count)
        report->obstacle = (char *)(fitness->why_not ? fitness->why_not : "its agent has just started");
    report->steady =
        fitness->steady_us && now_us >= fitness->steady_us + READERS_STEADY_ELECTIONS * election_us;
    report->claims = readers->claim_pointers;
    report->grants = readers->sent_pointers;
    for (unsigned i = 0; i < facts->count; i++)
        report_claim(readers, &facts->addresses[i], i, now_us);
    for (unsigned i = 0; i < READERS_GRANTS_MAX && readers->granted[i][0]; i++)
        if (readers->term && readers->term == raft->term)
            report_grant(readers, i);
    return report;
}

/* ---- the leases ---- */

/* What this term's leader says to this run of the agent; NULL: nothing. */
static const Mha__ReaderGrant *grant_for(const struct reader_facts *facts, const struct policy_input *input,
                                         const char *address)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__NodeReport *report = input->nodes[i].report;

        if (!report || !report->readers || report->term != input->raft->term)
            continue;
        for (size_t k = 0; k < report->readers->n_grants; k++) {
            const Mha__ReaderGrant *grant = report->readers->grants[k];
            if (grant->node == input->self->id && grant->run == facts->run &&
                strcmp(grant->address, address) == 0)
                return grant;
        }
    }
    return NULL;
}

/* An agent that was killed leaves its lease with vipd. The next one carries on, so the address need not move. */
static void adopt_lease(struct readers *readers, struct reader_lease *lease, const struct reader_fact *fact,
                        uint64_t now_us)
{
    if (lease->known || !fact->connected)
        return;
    lease->known = true;
    if (fact->vip->deadline_us <= now_us)
        return;
    lease->until_us = lease->given_us = fact->vip->deadline_us;
    lease->epoch = fact->vip->epoch;
    readers->fitness.current = true;
}

static void give_up_lease(struct reader_lease *lease, uint64_t now_us)
{
    lease->until_us = 0;
    lease->void_us = now_us;
}

static void take_grant(struct reader_lease *lease, const Mha__ReaderGrant *grant, uint64_t term)
{
    uint64_t until_us = grant->stamp_us + grant->length_us - grant->length_us / 10;

    if (until_us > lease->until_us)
        lease->until_us = until_us;
    if (until_us > lease->given_us)
        lease->given_us = until_us;
    lease->epoch = term;
}

static void forget_failures(struct reader_lease *lease)
{
    lease->failures = 0;
    lease->turned_away_by = lease->probation_us = 0;
}

static void note_failure(struct reader_lease *lease, uint64_t now_us)
{
    lease->failed_us = now_us;
    lease->failures += lease->failures <= DOUBLINGS_MAX;
}

/* Otherwise a move would only end the sessions that readers still have. */
static bool could_fare_better(const struct policy_input *input, const char *address)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__ReaderClaim *claim = readers_claim_of(node, address);

        if (!node->self && claim && claim->able && !claim->failed && !node->report->readers->obstacle[0] &&
            policy_node_reachable(input, node))
            return true;
    }
    return false;
}

static void note_turning_away(struct reader_lease *lease, const struct policy_input *input)
{
    uint64_t election_us = input->settings.election_us;

    note_failure(lease, input->now_us);
    if (lease->failures < TURNED_AWAY_FAILURES)
        lease->failures = TURNED_AWAY_FAILURES;
    lease->turned_away_by = input->db ? input->db->incarnation : 0;
    lease->probation_us =
        input->now_us + take_back_us(lease, election_us) + PROBATION_ELECTIONS * election_us;
}

/* It is leased, and has not been in service for E. */
static bool keeps_failing(struct reader_lease *lease, const struct reader_fact *fact,
                          const struct policy_input *input)
{
    bool serves = fact->connected && fact->vip->held && fact->vip->link_up;

    if (lease->until_us && serves && input->now_us >= lease->probation_us)
        forget_failures(lease);
    if (!lease->until_us || serves)
        lease->failing_us = 0;
    else if (!lease->failing_us)
        lease->failing_us = input->now_us;
    return lease->failing_us && input->now_us >= lease->failing_us + input->settings.election_us;
}

static void follow_grant(struct readers *readers, const struct reader_facts *facts, unsigned i,
                         const struct policy_input *input)
{
    const struct reader_fact *fact = &facts->addresses[i];
    const Mha__ReaderGrant *grant = grant_for(facts, input, fact->vip->address);
    struct reader_lease *lease = &readers->leases[i];
    uint64_t now_us = input->now_us;

    if (grant && (grant->stamp_us < lease->void_us || grant->stamp_us > now_us))
        grant = NULL;
    if (lease->turned_away_by && input->db && input->db->incarnation &&
        input->db->incarnation != lease->turned_away_by)
        forget_failures(lease); /* it may have other settings now */
    if (keeps_failing(lease, fact, input)) {
        note_failure(lease, now_us);
        give_up_lease(lease, now_us);
    } else if (lease->until_us && fact->turns_away && could_fare_better(input, fact->vip->address)) {
        note_turning_away(lease, input);
        give_up_lease(lease, now_us);
    } else if (readers->fitness.why_not[0] || (grant && !grant->length_us) ||
               (!lease->until_us && !is_able(lease, fact, now_us, input->settings.election_us))) {
        give_up_lease(lease, now_us);
    } else if (grant) {
        take_grant(lease, grant, input->raft->term);
    }
    /* vipd removes the address a little before the end. What is left then is not worth taking it again. */
    if (lease->until_us <= now_us + (fact->vip->held ? 0 : input->settings.election_us / 4))
        lease->until_us = 0;
}

void readers_decide(struct readers *readers, const struct reader_facts *facts,
                    const struct policy_input *input)
{
    uint64_t election_us = input->settings.election_us, now_us = input->now_us;
    bool was_fit = readers->fitness.why_not && !readers->fitness.why_not[0], leased = false;

    readers->news = false;
    for (unsigned i = 0; i < input->node_count; i++)
        readers->for_other_sites |= readers_of_other_site(input, &input->nodes[i]) != NULL;
    if (!facts->count) {
        if (readers->for_other_sites)
            readers_grant(readers, facts, input);
        readers_report(readers, facts, input->raft, election_us, now_us);
        return;
    }
    if (!readers->inherited_us) {
        readers->inherited_us = now_us + READERS_LEASE_ELECTIONS * election_us;
        for (unsigned i = 0; i < facts->count; i++)
            give_up_lease(&readers->leases[i], now_us);
    }
    for (unsigned i = 0; i < facts->count; i++) {
        adopt_lease(readers, &readers->leases[i], &facts->addresses[i], now_us);
        leased = leased || readers->leases[i].until_us > now_us;
    }
    readers_judge(&readers->fitness, facts, input, leased);
    readers->news = was_fit != !readers->fitness.why_not[0];
    /* A leader hears its own report like any other, and then its own grants. */
    readers_report(readers, facts, input->raft, election_us, now_us);
    readers_grant(readers, facts, input);
    readers_report(readers, facts, input->raft, election_us, now_us);
    for (unsigned i = 0; i < facts->count; i++)
        follow_grant(readers, facts, i, input);
}
