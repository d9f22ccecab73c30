/* Where the members stand: what the layout could survive if all were well, and whether the timeouts allow for the
 * distances. What the loss of a site would do now is in the status. All are warnings, so none becomes a fault. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/api/compare/compare_parts.h"
#include "common/base/text.h"

/* An election takes three round trips, and a lease is renewed one late; a lost packet doubles either. */
#define ELECTION_ROUND_TRIPS 10u

static const char *in_file_of(const struct compare_node *node)
{
    return node->arbiter ? "in arbiter.conf, clusters" : "in agent.conf";
}

static const char *restart_of(const struct compare_node *node)
{
    return node->arbiter ? "a restart of mha4rdb-arbiter" : "a restart of mha4rdb-agent, in mhactl pause";
}

static void check_missing_site(const struct compare_node *node, struct findings *out)
{
    finding_add(out, FOUND(FINDING_SITE_MISSING, .node = node->name),
                SPRINTF("%s: site = \"NAME\";   (and %s)", in_file_of(node), restart_of(node)),
                "it has none, unlike other members, so it must be taken to fail with any site");
}

/* The minority is named. Of two halves the primary's is right; in another site, the key was more likely forgotten. */
static void check_distant(const struct compare_input *input, const struct compare_node *node,
                          struct findings *out)
{
    const struct compare_node *primary = node_named(input, input->primary), *other = NULL;
    bool likelier = primary && site_is_shared(&primary->site, &node->site) ? primary->site.distant : true;
    unsigned same = 0, others = 0;

    for (const struct compare_node *it = input->nodes; it < input->nodes + input->count; it++) {
        if (!site_is_shared(&it->site, &node->site))
            continue;
        same += it->site.distant == node->site.distant;
        others += it->site.distant != node->site.distant;
        if (!other && it->site.distant != node->site.distant)
            other = it;
    }
    if (other && (others > same || (others == same && node->site.distant != likelier)))
        finding_add(out, FOUND(FINDING_SITE_DIFFERS, .node = node->name),
                    SPRINTF("%s: distant = %s;   (and %s)", in_file_of(node),
                            other->site.distant ? "true" : "false", restart_of(node)),
                    "it is %s, and %s on %s, which is in %s too: who votes and acknowledges would depend "
                    "on which of them is the primary",
                    node->site.distant ? "true" : "false", other->site.distant ? "true" : "false",
                    other->name, node->site.name);
}

/* One site and a distant one is a layout that was chosen. true: something was found. */
static bool check_second_site(const struct compare_input *input, const struct compare_node *primary,
                              struct findings *out)
{
    const struct compare_node *barred = NULL;
    unsigned hosts = 0;

    for (const struct compare_node *node = input->nodes; node < input->nodes + input->count; node++) {
        hosts += !node->arbiter;
        if (node->arbiter || site_is_shared(&node->site, &primary->site))
            continue;
        if (!node->site.name[0] || !node->never_promoted)
            return false;
        barred = node;
    }
    if (barred)
        finding_add(out, FOUND(FINDING_SITE_LAYOUT), SPRINTF("mhactl priority %s 1", barred->name),
                    "no host outside %s is ever promoted: if that site fails, none takes over",
                    primary->site.name);
    else if (hosts > 1)
        finding_add(
            out, FOUND(FINDING_SITE_LAYOUT),
            remedy_is_for_pod() ? "give the cluster nodes in three zones, and spread its pods over them"
                                : "mhactl invite   (for a host in another site, which joins with --site)",
            "all hosts with data are in %s: if that site fails, the service stops and the data may be "
            "lost",
            primary->site.name);
    return hosts > 1;
}

static void check_votes(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *largest = NULL, *arbiter = NULL;
    unsigned voters = 0, most = 0, elsewhere = 0;

    for (const struct compare_node *node = input->nodes; node < input->nodes + input->count; node++) {
        unsigned votes = 0;

        voters += node->voter;
        for (unsigned k = 0; k < input->count; k++)
            votes += input->nodes[k].voter && site_is_shared(&input->nodes[k].site, &node->site);
        if (votes > most) {
            most = votes;
            largest = node;
        }
    }
    if (voters < 3 || voters - most > voters / 2)
        return;
    for (const struct compare_node *node = input->nodes; node < input->nodes + input->count; node++) {
        bool there = site_is_shared(&node->site, &largest->site);

        elsewhere += node->voter && !node->arbiter && !there;
        if (node->voter && node->arbiter && there && voters - most + 1 > voters / 2)
            arbiter = node;
    }
    if (elsewhere) /* or no quorum would be of use */
        finding_add(out, FOUND(FINDING_SITE_LAYOUT),
                    remedy_is_for_pod() ? "spread the pods over three zones, so that none has half of them"
                    : arbiter
                        ? SPRINTF("mhactl invite --arbiter --replace %s   (for a host in a third site, "
                                  "which joins with --site)",
                                  arbiter->name)
                        : "mhactl invite --replace NODE   (for a member of that site, to be replaced by "
                          "a host in a third one, until no site has half of the votes)",
                    "%s has %u of the %u votes: if that site fails, the others have no quorum, and no server "
                    "accepts writes",
                    largest->site.name, most, voters);
}

/* 0: not told. */
static unsigned long election_ms_of(const struct compare_node *node)
{
    char value[32];

    return facts_of(node) &&
                   text_find_value(facts_of(node)->settings, "election_ms", '=', value, sizeof value)
               ? strtoul(value, NULL, 10)
               : 0;
}

/* One finding, of the longest way and the shortest timeout, since all members are to have the same. */
static void check_round_trips(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *from = NULL;
    const Mha__RoundTrip *longest = NULL;
    unsigned long election_ms = 0, needed_ms;

    for (const struct compare_node *node = input->nodes; node < input->nodes + input->count; node++) {
        const Mha__CheckFacts *facts = node->voter ? facts_of(node) : NULL;

        if (facts && election_ms_of(node) && (!election_ms || election_ms_of(node) < election_ms))
            election_ms = election_ms_of(node);
        for (size_t i = 0; facts && i < facts->n_round_trips; i++) {
            const struct compare_node *to = node_named(input, facts->round_trips[i]->name);
            if (to && to->voter && (!longest || facts->round_trips[i]->us > longest->us)) {
                longest = facts->round_trips[i];
                from = node;
            }
        }
    }
    needed_ms = longest ? (unsigned long)longest->us * ELECTION_ROUND_TRIPS / 1000 : 0;
    if (!election_ms || election_ms >= needed_ms)
        return;
    finding_add(
        out, FOUND(FINDING_TIMEOUT_SHORT),
        SPRINTF("in agent.conf: election_ms = %lu;   (on every member, the arbiter too, and a restart "
                "of each, in mhactl pause; or make the farthest site a distant one)",
                (needed_ms * 3 / 2 + 99) / 100 * 100),
        "it is %lu, less than %u round trips between %s and %s, of %u ms each: a few lost packets "
        "can cause a failover",
        election_ms, ELECTION_ROUND_TRIPS, from->name, longest->name, (longest->us + 500) / 1000);
}

void compare_sites(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *primary = node_named(input, input->primary);
    bool any = false;

    for (unsigned i = 0; i < input->count; i++)
        any |= input->nodes[i].site.name[0] != '\0';
    if (!any)
        return;
    for (const struct compare_node *node = input->nodes; node < input->nodes + input->count; node++)
        if (node->site.name[0])
            check_distant(input, node, out);
        else if (node->reply) /* one that has never been heard may have one */
            check_missing_site(node, out);
    if (!primary || !primary->site.name[0] || !check_second_site(input, primary, out))
        check_votes(input, out);
    check_round_trips(input, out);
}
