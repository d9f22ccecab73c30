#include "agent/cluster/brake.h"

#include "agent/cluster/policy_internal.h"
#include "common/base/text.h"

/* A fence waits for the commits under way, on MySQL for two groups of them. One that is asked for has 250 ms,
 * and one at the lease's end begins a sixth of the lease or more after the brake's release. */
#define LONGEST_US 50000u
#define LONGEST_PER_ELECTION 20

#define STEPS 100
#define FALL_EVERY_US 250000u
#define FALL_BY 4 /* a quarter each time: to half in 0.6 s */

static unsigned longest_us(const struct policy_input *input)
{
    uint64_t share_us = input->settings.election_us / LONGEST_PER_ELECTION;

    return share_us < LONGEST_US ? (unsigned)share_us : LONGEST_US;
}

/* Of the members that could take over, the one that would need longest: a failover chooses by what they have
 * received, not by what they have applied. NULL: there is none. */
static const struct policy_node *slowest_successor(const struct policy_input *input, uint64_t *drain_ms)
{
    const struct policy_node *slowest = NULL;

    *drain_ms = 0;
    for (unsigned i = 0; i < input->state->sync.count; i++) {
        const struct policy_node *node = policy_find_node(input, input->state->sync.members[i].node);
        const Mha__DbObservation *db = node ? policy_fresh_db(input, node) : NULL;

        if (!db || node->id == input->state->primary.node || db->state != MHA__DB_STATE__DB_UP ||
            !db->applying || policy_never_promoted(input, node) || db->drain_ms < *drain_ms)
            continue;
        slowest = node;
        *drain_ms = db->drain_ms;
    }
    return slowest;
}

static unsigned needed_us(const struct policy_input *input, unsigned bound_ms)
{
    uint64_t drain_ms, half_ms = bound_ms / 2;

    slowest_successor(input, &drain_ms);
    if (drain_ms <= half_ms)
        return 0;
    if (drain_ms >= bound_ms)
        return longest_us(input);
    return (unsigned)((drain_ms - half_ms) * STEPS / (bound_ms - half_ms)) * longest_us(input) / STEPS;
}

unsigned brake_update(struct brake *brake, const struct policy_input *input, unsigned bound_ms)
{
    unsigned needed, fallen;

    if (bound_ms == 0 || !policy_serving_here(input)) {
        *brake = (struct brake){0};
        return 0;
    }
    needed = needed_us(input, bound_ms);
    if (needed >= brake->delay_us) {
        *brake = (struct brake){needed, input->now_us};
    } else if (input->now_us >= brake->changed_us + FALL_EVERY_US) {
        fallen = brake->delay_us - brake->delay_us / FALL_BY;
        if (fallen < longest_us(input) / STEPS)
            fallen = 0;
        *brake = (struct brake){fallen > needed ? fallen : needed, input->now_us};
    }
    return brake->delay_us;
}

void brake_describe(const struct policy_input *input, char *text, size_t size)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node), *slowest;
    const Mha__DbObservation *db = primary ? policy_fresh_db(input, primary) : NULL;
    unsigned bound_ms = db && primary->report ? primary->report->takeover_most_ms : 0;
    uint64_t drain_ms;
    bool exceeded;

    if (!db || !db->open)
        return;
    slowest = slowest_successor(input, &drain_ms);
    exceeded = bound_ms && drain_ms > bound_ms;
    if (db->brake_us)
        text_append(text, size, " Writers are slowed by %u.%u ms a commit to keep takeover_most_ms = %u",
                    db->brake_us / 1000, db->brake_us % 1000 / 100, bound_ms);
    else if (exceeded)
        text_append(text, size, " Writers are not slowed for takeover_most_ms = %u", bound_ms);
    if (slowest && (db->brake_us || exceeded))
        text_append(text, size, "%s %s needs %llu ms to apply its backlog.",
                    !exceeded      ? ":"
                    : db->brake_us ? ", which is exceeded all the same:"
                                   : ", which is exceeded:",
                    slowest->name, (unsigned long long)drain_ms);
    else if (db->brake_us)
        text_append(text, size, ".");
    if (db->brake_trouble[0])
        text_append(text, size, " %.250s.", db->brake_trouble);
}
