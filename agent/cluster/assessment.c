/* assessment.c - what the loss of the primary would do, alone or with its site. */
#include "agent/cluster/assessment.h"

#include "agent/cluster/policy_internal.h"

bool assessment_has_fault(const struct assessment *all)
{
    for (unsigned i = 0; i < all->input->node_count; i++)
        if (all->fault[i][0])
            return true;
    return false;
}

/* The primary's own faults count too: it may be acknowledging what no replica has. And the policy may promote
 * a member with a fault though another has none. */
struct outcome assessment_without_primary(const struct assessment *all, node_set lost)
{
    const struct policy_input *input = all->input;

    if (input->state->pause.id)
        return (struct outcome){"it restarts in place, or no node takes over until the pause ends", false};
    if (all->mode->stops_without(input, lost))
        return (struct outcome){all->mode->stops_without(input, lost), false};
    if (!(all->successors & ~lost))
        return (struct outcome){"no other node is fit to take over", false};
    if (policy_never_promoted_member(input))
        return (struct outcome){"the latest writes may be only on a node that is never promoted, which has "
                                "yet to leave the sync set",
                                false};
    if (all->endangers & (~lost | node_set_of(input, all->primary)))
        return (struct outcome){"a safe takeover is not assured", false};
    if (assessment_has_fault(all))
        return (struct outcome){"another node takes over, but a rebuild afterwards may fail", false};
    if (policy_may_lose(input))
        return (struct outcome){"the node that lags least takes over, and acknowledged writes may be lost",
                                true};
    return (struct outcome){all->mode->takeover, true};
}

void assessment_describe_outage(const struct assessment *all, node_set candidates, struct takeover_time *out,
                                char *text, size_t size)
{
    struct takeover_time takeover = {0};

    if (candidates && !all->input->state->pause.id && !all->input->settings.kind->galera)
        takeover_time_predict(all->input, candidates, all->asked_us, &takeover);
    if (takeover.ms)
        text_append(text, size, "; writes stop for about %.*f s", takeover.ms < 9950,
                    (double)takeover.ms / 1000);
    if (takeover.why_uncertain[0])
        text_append(text, size, " (uncertain: %s)", takeover.why_uncertain);
    if (out)
        *out = takeover;
}
