/* addresses.c - the agent's clients of vipd, one for each address, and what they know as the step's facts. */
#include <string.h>
#include <sys/random.h>

#include "agent/agent.h"
#include "common/base/clock.h"
#include "common/base/log.h"

static void on_changed(void *context, const struct vip_state *state)
{
    struct agent_address *address = context;

    if (state->trouble[0] && address == &address->agent->addresses[0])
        log_warning("virtual IP: %s", state->trouble);
    else if (state->trouble[0])
        log_warning("virtual IP %s: %s", address->text, state->trouble);
    address->agent->report_due = true; /* one for all that change together */
    agent_wake(address->agent);
}

static void add_address(struct agent *agent, const char *text)
{
    struct agent_address *address = &agent->addresses[agent->address_count];

    address->agent = agent;
    address->text = text;
    agent->vip_pointers[agent->address_count++] = &address->state;
}

static unsigned first_reader(const struct agent *agent)
{
    return agent->address_count - agent->settings->vips.readers.count;
}

enum error_code agent_open_addresses(struct agent *agent, struct error *err)
{
    static const struct vip_callbacks callbacks = {.changed = on_changed};
    const struct vip_settings *vips = &agent->settings->vips;
    struct reader_facts *readers = &agent->step.facts.readers;
    enum error_code code = ERR_OK;

    if (!agent->vip_address[0])
        return ERR_OK;
    add_address(agent, agent->vip_address);
    for (unsigned i = 0; i < vips->additional.count; i++)
        add_address(agent, vips->additional.addresses[i]);
    for (unsigned i = 0; i < vips->readers.count; i++)
        add_address(agent, vips->readers.addresses[i]);
    *readers = (struct reader_facts){.lag_most_us = MS_TO_US(vips->reader_lag_most_ms),
                                     .fall_back = vips->readers_fall_back,
                                     .count = vips->readers.count};
    if (readers->count && getrandom(&readers->run, sizeof readers->run, 0) != sizeof readers->run)
        return error_set(err, ERR_IO, "the kernel gives no random numbers");
    readers->run |= 1;
    for (unsigned i = 0; i < agent->address_count && code == ERR_OK; i++) {
        struct agent_address *address = &agent->addresses[i];
        code = vip_new(agent->base, agent->settings->vip_socket, address->text, &callbacks, address,
                       &address->vip, err);
    }
    agent->vip = agent->addresses[0].vip;
    return code;
}

void agent_close_addresses(struct agent *agent)
{
    for (unsigned i = 0; i < agent->address_count; i++)
        vip_free(agent->addresses[i].vip);
}

/* ---- facts ---- */

static const struct vip_state *gather_address(struct agent_address *address)
{
    const struct vip_state *vip = vip_get_state(address->vip);
    Mha__VipState *state = &address->state;

    mha__vip_state__init(state);
    state->address = (char *)address->text;
    state->held = vip->held;
    state->epoch = vip->epoch;
    state->deadline_us = vip->deadline_us;
    state->link_up = vip->link_up;
    state->conflict = vip->conflict;
    state->helper_lost = vip->connected && vip->helper_lost;
    state->interface = (char *)vip->interface;
    state->prefix_length = vip->prefix_length;
    state->trouble = (char *)(vip->connected ? vip->trouble : vip->reason);
    if (!state->trouble[0] && !state->held)
        state->trouble = address->refusal;
    return vip;
}

void agent_gather_addresses(struct agent *agent)
{
    struct step_facts *facts = &agent->step.facts;
    Mha__VipState *first = &agent->addresses[0].state;

    if (!agent->vip)
        return;
    facts->vip_released_epoch = UINT64_MAX;
    for (unsigned i = 0; i < agent->address_count; i++) {
        const struct vip_state *vip = gather_address(&agent->addresses[i]);

        if (i >= first_reader(agent))
            facts->readers.addresses[i - first_reader(agent)] =
                (struct reader_fact){&agent->addresses[i].state, vip->connected, vip->released_epoch,
                                     agent->addresses[i].turns_away};
        else if (vip->released_epoch < facts->vip_released_epoch)
            facts->vip_released_epoch = vip->released_epoch;
    }
    facts->vip = first;
    facts->vip_connected = vip_get_state(agent->vip)->connected;
    first->additional = agent->vip_pointers + 1;
    first->n_additional = first_reader(agent) - 1;
    first->readers = agent->vip_pointers + first_reader(agent);
    first->n_readers = facts->readers.count;
    first->change = agent->vip_change.id;
    first->progress = vip_change_progress(&agent->vip_change);
    if (first->progress == MHA__VIP_PROGRESS__VIP_FAILED && facts->vip_connected)
        first->trouble = agent->vip_change.trouble;
}

/* ---- actions ---- */

/* Only the leader hears the arbiter all the time. */
static unsigned members_heard(const struct policy_input *input)
{
    unsigned count = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        count += policy_node_reachable(input, &input->nodes[i]) &&
                 (!input->nodes[i].arbiter || input->raft->leader == input->self->id);
    return count;
}

static void lease_or_release(const struct agent *agent, struct vip *vip, const struct step_action *action)
{
    vip_set_members_heard(vip, members_heard(&agent->step.input));
    if (action->until_us)
        vip_lease(vip, action->epoch, action->until_us);
    else
        vip_release(vip, action->epoch);
}

void agent_lease_primary(struct agent *agent, const struct step_action *action)
{
    bool between_two = action->until_us && vip_change_releases(&agent->vip_change);

    for (unsigned i = between_two ? 1 : 0; i < first_reader(agent); i++)
        lease_or_release(agent, agent->addresses[i].vip, action);
}

void agent_lease_reader(struct agent *agent, const struct step_action *action)
{
    lease_or_release(agent, agent->addresses[first_reader(agent) + action->reader].vip, action);
}

void agent_log_readers(struct agent *agent)
{
    const char *why_not = agent->step.readers.fitness.why_not;

    if (!why_not || (agent->why_no_reader && strcmp(why_not, agent->why_no_reader) == 0))
        return;
    agent->why_no_reader = why_not;
    if (why_not[0])
        log_info("this node takes no reader address: %s", why_not);
    else
        log_info("this node can take reader addresses");
}
