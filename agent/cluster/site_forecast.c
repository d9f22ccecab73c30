/* site_forecast.c - what the loss of each site would do, by the rules that verdict.c applies to one host.
 *
 * A member without a site may stand in any. So each site is judged without such members and with them, and the line
 * gives the second outcome too where it is worse. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/assessment.h"
#include "agent/cluster/policy_internal.h"

#define LINE_BYTES 1536

enum harm { HARM_NONE, HARM_WAIT, HARM_TAKEOVER, HARM_LOSSY_TAKEOVER, HARM_STOP };

struct forecast {
    enum harm harm;
    char text[LINE_BYTES];
};

/* ---- sets ---- */

/* "": those without a site. */
static node_set members_of_site(const struct policy_input *input, const char *name)
{
    node_set set = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        if (strcmp(policy_site(input, &input->nodes[i])->name, name) == 0)
            set |= 1u << i;
    return set;
}

static node_set select_nodes(const struct policy_input *input,
                             bool (*fits)(const struct policy_input *, const struct policy_node *))
{
    node_set set = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        if (fits(input, &input->nodes[i]))
            set |= 1u << i;
    return set;
}

static bool has_data(const struct policy_input *input, const struct policy_node *node)
{
    (void)input;
    return !node->arbiter;
}

static bool votes_now(const struct policy_input *input, const struct policy_node *node)
{
    return !node->learner && policy_node_reachable(input, node);
}

static bool is_sync_replica(const struct policy_input *input, const struct policy_node *node)
{
    return node->id != input->state->primary.node && cluster_sync_find(&input->state->sync, node->id);
}

/* As the promotion rule counts a member's position. */
static bool would_tell_position(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    char why[POLICY_WHY_BYTES];

    return is_sync_replica(input, node) && db && db->state == MHA__DB_STATE__DB_UP &&
           !policy_is_suspect(input, node, why, sizeof why) &&
           (db->received_is_durable ||
            db->incarnation == cluster_sync_find(&input->state->sync, node->id)->incarnation);
}

/* "a, b or c" */
static void append_names(const struct policy_input *input, node_set set, const char *last, char *text,
                         size_t size)
{
    unsigned left = node_set_count(set);

    for (unsigned i = 0; i < input->node_count; i++) {
        if (!node_set_has(set, i))
            continue;
        left--;
        text_append(text, size, "%s%s", input->nodes[i].name, left > 1 ? ", " : left ? last : "");
    }
}

/* ---- where the commits are ---- */

static enum site_spread judge_spread(const struct assessment *all)
{
    const struct policy_input *input = all->input;
    node_set elsewhere = select_nodes(input, policy_is_second_site);
    bool spans = all->mode->compares_positions ? policy_commits_span_sites(input)
                                               : elsewhere & select_nodes(input, all->mode->in_sync);

    if (input->settings.kind->queue_only)
        return SPREAD_NOT_PROMISED;
    if (spans)
        return SPREAD_TWO_SITES;
    return elsewhere && !input->settings.durability_available ? SPREAD_ONE_SITE : SPREAD_NOT_PROMISED;
}

/* `lost` has the primary. The queue's copies are its majority, which `stops_without` judges. */
static bool may_have_only_copies(const struct assessment *all, node_set lost)
{
    const struct policy_input *input = all->input;

    if (!all->mode->compares_positions)
        return !input->settings.kind->queue_only && !(select_nodes(input, all->mode->in_sync) & ~lost);
    return node_set_count(select_nodes(input, is_sync_replica) & lost) >= input->state->sync.acks;
}

/* ---- one loss ---- */

static void foresee_outcome(struct forecast *out, enum harm harm, const char *text)
{
    out->harm = harm;
    snprintf(out->text, sizeof out->text, "%s", text);
}

static void append_why_not(const struct assessment *all, node_set lost, struct forecast *out)
{
    for (unsigned i = 0; i < all->input->node_count; i++)
        if (!node_set_has(lost, i) && all->why_not[i] && !all->input->nodes[i].learner)
            text_append(out->text, sizeof out->text, "; %s: %.200s", all->input->nodes[i].name,
                        all->why_not[i]);
}

static void foresee_takeover(const struct assessment *all, node_set lost, struct forecast *out)
{
    const struct policy_input *input = all->input;
    const struct sync_set *sync = &input->state->sync;
    struct outcome outcome = assessment_without_primary(all, lost);
    node_set candidates = (all->successors | all->standbys) & ~lost;

    if (input->state->pause.id) {
        foresee_outcome(out, HARM_STOP, "no node takes over until the pause ends");
        return;
    }
    if (sync->acks > 0 &&
        node_set_count(select_nodes(input, would_tell_position) & ~lost) + sync->acks < sync->count) {
        foresee_outcome(
            out, HARM_STOP,
            may_have_only_copies(all, lost)
                ? "no node may be promoted until it is back, or an operator accepts the loss of data"
                : "no node may be promoted until more of the sync set is back");
        return;
    }
    foresee_outcome(out,
                    !outcome.harmless        ? HARM_STOP
                    : policy_may_lose(input) ? HARM_LOSSY_TAKEOVER
                                             : HARM_TAKEOVER,
                    outcome.then);
    if (out->harm == HARM_TAKEOVER) {
        out->text[0] = '\0';
        append_names(input, candidates, " or ", out->text, sizeof out->text);
        text_append(out->text, sizeof out->text, "%s", strstr(outcome.then, " takes over"));
    }
    if (outcome.harmless)
        assessment_describe_outage(all, candidates, NULL, out->text, sizeof out->text);
    else if (!(all->successors & ~lost))
        append_why_not(all, lost, out);
}

/* The primary and a quorum remain. */
static void foresee_service(const struct assessment *all, node_set lost, struct forecast *out)
{
    const struct policy_input *input = all->input;
    node_set members = select_nodes(input, is_sync_replica);
    node_set elsewhere = select_nodes(input, policy_is_second_site) & all->sound;

    if (all->mode->stops_without(input, lost)) {
        foresee_outcome(out, HARM_STOP, all->mode->stops_without(input, lost));
        return;
    }
    if (members & lost && all->endangers & ~lost) {
        foresee_outcome(out, HARM_STOP, "writes may hang");
        return;
    }
    if (all->mode->stalls_without)
        foresee_outcome(out, HARM_WAIT, all->mode->stalls_without(input, lost));
    else if (members & lost && node_set_count(members & all->sound & ~lost) < input->state->sync.acks)
        foresee_outcome(out, HARM_WAIT, "writes wait until its hosts have left the sync set, then continue");
    else
        foresee_outcome(out, HARM_NONE,
                        all->readers & lost ? "nothing changes for writers" : "nothing changes for clients");
    if (!(elsewhere & ~lost) && judge_spread(all) == SPREAD_TWO_SITES)
        text_append(out->text, sizeof out->text, "; commits are then in %s only",
                    policy_site(input, all->primary)->name);
}

static void foresee_loss(const struct assessment *all, node_set lost, struct forecast *out)
{
    const struct policy_input *input = all->input;
    bool takes_primary = lost & node_set_of(input, all->primary);

    if (!(select_nodes(input, has_data) & ~lost)) {
        foresee_outcome(out, HARM_STOP, "the service stops until it is back, and no other site has the data");
        return;
    }
    if (node_set_count(select_nodes(input, votes_now) & ~lost) <= all->voters / 2)
        foresee_outcome(out, HARM_STOP, "no quorum: everything is fenced until a member is back");
    else if (takes_primary)
        foresee_takeover(all, lost, out);
    else
        foresee_service(all, lost, out);
    if (out->harm == HARM_STOP && takes_primary && may_have_only_copies(all, lost))
        text_append(out->text, sizeof out->text, "; the latest commits may be in no other site");
    if (out->harm != HARM_STOP && all->readers & lost)
        text_append(out->text, sizeof out->text, "; its readers are disconnected");
}

/* ---- all sites ---- */

static bool awaits_rebuild(const struct policy_input *input, const struct policy_node *node)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node->id);

    return (exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD) ||
           policy_needs_rebuild(input, node) != NEED_NONE;
}

static void append_far_sites(const struct policy_input *input, const struct verdict *verdict, char *text,
                             size_t size)
{
    node_set usable = select_nodes(input, has_data) & ~select_nodes(input, awaits_rebuild);

    for (const struct site_verdict *site = verdict->sites; site < verdict->sites + verdict->site_count;
         site++) {
        if (!site->lag_text[0])
            continue;
        if (usable & members_of_site(input, site->name))
            text_append(text, size, "; %s %s; to let it take over, run there: mhactl failover --to-site %s",
                        site->name, site->lag_text, site->name);
        else
            text_append(text, size, "; %s is no fallback until a host there is rebuilt", site->name);
    }
}

static void describe_site(const struct assessment *all, struct site_verdict *site, struct verdict *out)
{
    const struct policy_input *input = all->input;
    node_set members = members_of_site(input, site->name);
    node_set unplaced = members_of_site(input, "") & select_nodes(input, policy_node_reachable);
    struct forecast sure, worst;
    char line[2 * LINE_BYTES];

    foresee_loss(all, members, &sure);
    foresee_loss(all, members | unplaced, &worst);
    site->survivable = sure.harm != HARM_STOP && worst.harm != HARM_STOP;
    if (!(members & select_nodes(input, policy_node_reachable))) /* it has failed already */
        return;
    snprintf(line, sizeof line, "If %s fails: %s", site->name, sure.text);
    if (sure.harm == HARM_STOP && members & node_set_of(input, all->primary))
        append_far_sites(input, out, line, sizeof line);
    if (worst.harm > sure.harm && worst.harm > HARM_WAIT) {
        text_append(line, sizeof line, ". But ");
        append_names(input, unplaced, " and ", line, sizeof line);
        text_append(line, sizeof line, " %s no site, and may fail with it; then: %s",
                    node_set_count(unplaced) > 1 ? "have" : "has", worst.text);
    }
    text_make_printable(line, ' ');
    text_append(out->if_one_fails, sizeof out->if_one_fails, "\n%s.", line);
}

static void list_sites(const struct policy_input *input, struct verdict *out)
{
    node_set listed = members_of_site(input, "");

    for (unsigned i = 0; i < input->node_count; i++) {
        struct site_verdict *site = &out->sites[out->site_count];
        node_set members, far_hosts = 0;

        if (node_set_has(listed, i))
            continue;
        out->site_count++;
        site->name = policy_site(input, &input->nodes[i])->name;
        listed |= members = members_of_site(input, site->name);
        for (unsigned k = i; k < input->node_count; k++)
            if (node_set_has(members, k) && far_lag_concerns(input, &input->nodes[k]))
                far_hosts |= 1u << k;
        if (!far_hosts)
            continue;
        site->lag = far_lag_judge(input->far_lag, input, far_hosts);
        far_lag_describe(&site->lag, policy_node_name(input, input->state->primary.node), site->lag_text,
                         sizeof site->lag_text);
    }
}

void assessment_forecast_sites(const struct assessment *all, struct verdict *out)
{
    if (!all->input->state->placements.count)
        return;
    list_sites(all->input, out);
    if (!all->primary)
        return;
    out->spread = judge_spread(all);
    for (unsigned i = 0; i < out->site_count && all->heard > all->voters / 2; i++)
        describe_site(all, &out->sites[i], out);
}

const struct policy_node *assessment_find_neighbour(const struct assessment *all)
{
    const struct policy_input *input = all->input;
    const struct policy_node *best = NULL;

    for (unsigned i = 0; i < input->node_count; i++)
        if (node_set_has(all->standbys, i) && policy_in_primarys_site(input, &input->nodes[i]) &&
            (!best || policy_rank(input, &input->nodes[i]) > policy_rank(input, best)))
            best = &input->nodes[i];
    for (unsigned i = 0; i < input->node_count && best; i++)
        if (node_set_has(all->successors, i) &&
            policy_rank(input, &input->nodes[i]) >= policy_rank(input, best))
            best = NULL;
    return best;
}
