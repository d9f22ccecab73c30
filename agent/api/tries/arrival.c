#include "agent/api/tries/arrival.h"

#include <stdio.h>
#include <stdlib.h>

#define PATIENCE_US 8000000u
#define AGAIN_US 100000u

struct arrival {
    const struct policy_input *input;
    struct visits *visits;
    uint64_t primary;
    unsigned passed; /* so many addresses */
    bool awaited;
    uint64_t next_us, deadline_us;
    struct approach approach;
    char why_not[TRY_TEXT_BYTES + 2 * REMEDY_BYTES];
};

/* By the primary's own list. NULL: there is no more. */
static const Mha__VipState *next_address(const struct arrival *arrival, const Mha__NodeReport *primary)
{
    const Mha__VipState *vip = primary->vip;

    if (!vip || arrival->passed > vip->n_additional)
        return NULL;
    return arrival->passed ? vip->additional[arrival->passed - 1] : vip;
}

/* An address that nobody could try has failed too, unless the primary is of a release that cannot. */
static bool has_failed(struct arrival *arrival, const Mha__NodeReport *primary)
{
    const struct approach *approach = &arrival->approach;

    if (approach->failure[0])
        snprintf(arrival->why_not, sizeof arrival->why_not, "clients cannot reach it: %s (tried from %s); %s",
                 approach->failure, approach->by, approach->remedy);
    else if (!approach->made && (!primary->database || primary->database->makes_visits))
        snprintf(arrival->why_not, sizeof arrival->why_not,
                 "no member could try whether clients reach it at %s; see mhactl status", approach->address);
    else
        return false;
    return true;
}

const char *arrival_step(struct arrival *arrival)
{
    const struct policy_input *input = arrival->input;
    struct visits *visits = arrival->visits;
    struct approach *approach = &arrival->approach;
    const struct policy_node *node = policy_find_node(input, arrival->primary);
    const Mha__NodeReport *primary = node ? node->report : NULL;

    if (input->state->primary.node != arrival->primary)
        return "another node has taken over since; see mhactl history";
    if (!primary)
        return input->now_us >= arrival->deadline_us ? "it does not report; see mhactl status" : NULL;
    approach_step(approach, visits, input);
    while (!approach->runs && input->now_us >= arrival->next_us) {
        const Mha__VipState *address;

        if (arrival->awaited && has_failed(arrival, primary)) {
            arrival->awaited = false;
            arrival->next_us = input->now_us + AGAIN_US;
            return input->now_us >= arrival->deadline_us ? arrival->why_not : NULL;
        }
        arrival->passed += arrival->awaited;
        address = next_address(arrival, primary);
        if (!address)
            return "";
        arrival->awaited = address->held;
        if (!address->held) {
            snprintf(arrival->why_not, sizeof arrival->why_not,
                     "clients cannot reach it: %s is not on that host%s%s; see mhactl status",
                     address->address, address->trouble[0] ? ": " : "", address->trouble);
            return input->now_us >= arrival->deadline_us ? arrival->why_not : NULL;
        }
        approach_begin(approach, visits, input, address->address, arrival->primary);
    }
    return NULL;
}

struct arrival *arrival_new(const struct policy_input *input, struct visits *visits, uint64_t primary)
{
    struct arrival *arrival = calloc(1, sizeof *arrival);

    if (!arrival)
        return NULL;
    *arrival = (struct arrival){input, visits, primary, .deadline_us = input->now_us + PATIENCE_US};
    return arrival;
}

void arrival_free(struct arrival *arrival)
{
    if (arrival)
        approach_cancel(&arrival->approach, arrival->visits);
    free(arrival);
}
