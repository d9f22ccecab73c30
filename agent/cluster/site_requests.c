#include "agent/cluster/site_requests.h"

#include "agent/cluster/mode.h"
#include "agent/cluster/policy_internal.h"

static bool is_host_in(const struct policy_input *input, const struct policy_node *node, const char *site)
{
    return !node->arbiter && site[0] && strcmp(policy_site(input, node)->name, site) == 0;
}

static bool has_site(const struct policy_input *input, const char *site, char *error, size_t size)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (is_host_in(input, &input->nodes[i], site))
            return true;
    return policy_has_level(input, LEVEL_DOUBT, error, size) &&
           text_refuse(error, size, "no database host is in a site called \"%s\"; see mhactl status", site);
}

/* Of equal ranks, a member of the sync set need not join first. */
static bool is_better_target(const struct policy_input *input, const struct policy_node *node,
                             const struct policy_node *best)
{
    if (policy_rank(input, node) != policy_rank(input, best))
        return policy_rank(input, node) > policy_rank(input, best);
    return policy_mode(input)->in_sync(input, node) && !policy_mode(input)->in_sync(input, best);
}

bool policy_choose_in_site(const struct policy_input *input, const char *site, uint64_t *node, char *error,
                           size_t size)
{
    const struct policy_node *best = NULL;
    struct cluster_command command;
    char why[POLICY_WHY_BYTES];

    if (!policy_may_switch_over(input, error, size) || !has_site(input, site, error, size))
        return false;
    if (is_host_in(input, input->self, site))
        return text_refuse(error, size, "the primary, %s, is in %s already", input->self->name, site);
    snprintf(error, size, "no host in %s can become the primary now", site);
    for (const struct policy_node *host = input->nodes; host < input->nodes + input->node_count; host++) {
        if (!is_host_in(input, host, site))
            continue;
        if (!policy_mode(input)->request_switchover(input, host->id, 0, &command, why, sizeof why))
            text_append(error, size, "\n  %s", why);
        else if (!best || is_better_target(input, host, best))
            best = host;
    }
    if (!best)
        return false;
    error[0] = '\0';
    *node = best->id;
    return true;
}
