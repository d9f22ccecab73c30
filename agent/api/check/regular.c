#include "agent/api/check/regular.h"

#include <string.h>

#include "agent/api/tries/takeover.h"
#include "agent/cluster/stalls.h"
#include "common/base/clock.h"
#include "common/base/log.h"

#define ROUND_US 5000000u
#define ROUND_WITH_FINDINGS_US 2000000u

/* It differs whenever a member has a new result. */
static uint64_t news_of(const struct policy_input *input)
{
    uint64_t news = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        news = news * 1000003 + (input->nodes[i].report ? input->nodes[i].report->checks_made : 0);
    return news;
}

bool regular_begin_round(struct regular *regular)
{
    struct agent *agent = regular->agent;
    uint64_t now_us = clock_now_us(), news = news_of(&agent->step.input);
    uint64_t pause_us = regular->lasting.seen_count ? ROUND_WITH_FINDINGS_US : ROUND_US;

    if (!group_formed(agent->group) || agent->step.stopping ||
        (news == regular->news && now_us < regular->began_us + pause_us))
        return false;
    regular->began_us = now_us;
    regular->news = news;
    for (unsigned i = 0; i < agent->address_count; i++)
        vip_ask(agent->addresses[i].vip);
    return true;
}

/* A finding that names nobody is the primary's. NULL: there is no such member. */
static const struct policy_node *node_named(const struct policy_input *input, const char *name)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (name[0] ? strcmp(node->name, name) == 0 : node->id && node->id == input->state->primary.node)
            return node;
    }
    return NULL;
}

bool regular_asks(const struct regular *regular, const char *member)
{
    const struct policy_input *input = &regular->agent->step.input;
    const struct policy_node *node = node_named(input, member);

    return node && policy_node_reachable(input, node) &&
           (node->arbiter || (node->report && node->report->checks_made));
}

static void log_change(const struct regular *regular, size_t shown_before)
{
    const struct lasting *lasting = &regular->lasting;

    if (lasting->shown_count == 0 && shown_before > 0)
        log_notice("the periodic check no longer finds any fault");
    for (size_t i = 0; lasting->shown_count > shown_before && i < lasting->shown_count; i++)
        log_warning("the periodic check found a fault on %s: %s: %s", lasting->shown[i]->node,
                    lasting->shown[i]->subject, lasting->shown[i]->problem);
}

void regular_take(struct regular *regular, const struct findings *found, bool by_operator)
{
    struct agent *agent = regular->agent;
    const struct policy_input *input = &agent->step.input;
    struct findings counted = {.incomplete = found->incomplete};
    size_t shown_before = regular->lasting.shown_count;

    for (size_t i = 0; i < found->count; i++) {
        const struct policy_node *node = node_named(input, found->items[i]->node);
        if (node && (finding_looks_back(found->items[i]->name) ||
                     (verdict_takes_part(input, node) && regular_asks(regular, node->name))))
            findings_take(&counted, node->name, found->items[i]);
    }
    regular->lasting.excused = stalls_are_excused(agent->stalls, clock_now_us());
    if (by_operator)
        lasting_drop_others(&regular->lasting, &counted, clock_now_us());
    else
        lasting_take(&regular->lasting, &counted, clock_now_us());
    findings_free(&counted);
    agent->findings = (struct verdict_findings){regular->lasting.shown_count, regular->lasting.shown};
    takeover_try_blame(&agent->tries, &agent->findings);
    log_change(regular, shown_before);
}

void regular_keep_tries(struct regular *regular, struct tries *tries)
{
    struct agent *agent = regular->agent;

    tries_free(&agent->tries);
    agent->tries = *tries;
    agent->tries_us = clock_now_us();
    *tries = (struct tries){0};
}

void regular_free(struct regular *regular)
{
    tries_free(&regular->agent->tries);
    regular->agent->findings = (struct verdict_findings){0};
    lasting_free(&regular->lasting);
}
