#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "tests/sim/agent_internal.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/dbworker.h"
#include "tests/sim/rebuild.h"
#include "tests/sim/vip.h"

/* ---- requests to the worker, as agent/dbworker.c keeps them ---- */

void agent_answered(struct cluster *cluster, unsigned host, uint64_t id, const char *error)
{
    struct agent_model *agent = agent_of(cluster, host);

    if (id != 0 && id == agent->fence_id)
        agent->fence_id = 0;
    if (id == 0 || id != agent->order_id)
        return;
    agent->order_id = 0;
    step_answered(&agent->step, cluster_clock_us(cluster, host), error[0] ? error : NULL);
    agent_wake(cluster, host);
}

static void on_timeout(struct cluster *cluster, unsigned host, const void *data)
{
    agent_answered(cluster, host, *(const uint64_t *)data, "the dbworker has not answered in time");
}

static void send_fence(struct cluster *cluster, unsigned host, uint64_t deadline_us)
{
    struct agent_model *agent = agent_of(cluster, host);

    agent->fence_id = ++agent->next_id;
    worker_send_fence(cluster, host, agent->fence_id);
    cluster_after(cluster, host, PROCESS_AGENT, deadline_us - cluster_clock_us(cluster, host), on_timeout,
                  &agent->fence_id, sizeof agent->fence_id);
}

static unsigned host_by_name(const struct cluster *cluster, const char *name)
{
    unsigned host = 0;

    while (host < cluster->data_count && strcmp(cluster_host_name(cluster, host), name) != 0)
        host++;
    assert(host < cluster->data_count);
    return host;
}

static void send_order(struct cluster *cluster, unsigned host, uint64_t deadline_us)
{
    struct agent_model *agent = agent_of(cluster, host);
    const struct db_order *order = &agent->step.output.order;
    struct worker_request request = {
        .op = order->op, .epoch = order->epoch, .acks = order->acks, .timeout_us = order->timeout_us};

    for (unsigned i = 0; i < order->name_count; i++)
        request.names |= 1u << host_by_name(cluster, order->names[i]);
    if (order->op == DB_OP_SET_ACKNOWLEDGING) {
        request.source = host_by_name(cluster, order->node);
        request.allowed = order->allowed;
    }
    if (order->op == DB_OP_CLOSE && order->target[0]) {
        request.has_target = true;
        request.source = host_by_name(cluster, order->target);
    }
    if (order->op == DB_OP_FOLLOW) {
        request.source = host_by_name(cluster, order->host);
        request.standing_by = order->standing_by;
        request.counted_on = order->counted_on;
        request.fetch_again = order->fetch_again;
        request.unsynced = order->unsynced;
        request.may_be_torn = order->may_be_torn;
    }
    request.galera = order->galera;
    request.id = agent->order_id = ++agent->next_id;
    worker_send_request(cluster, host, &request);
    cluster_after(cluster, host, PROCESS_AGENT, deadline_us - cluster_clock_us(cluster, host), on_timeout,
                  &request.id, sizeof request.id);
    cluster_trace(cluster, host, "agent: operation %d, epoch %" PRIu64 ", acks %u", request.op, request.epoch,
                  request.acks);
}

/* ---- the server, and its data ---- */

static void start_server(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);

    agent->server_command = true;
    cluster_start_server(cluster, host, agent->step.output.server_op == SERVER_OP_START_TO_FOLLOW);
}

void agent_server_started(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);

    agent->server_command = false;
    step_server_command_ended(&agent->step, cluster_clock_us(cluster, host));
    agent_wake(cluster, host);
}

static void start_rebuild(struct cluster *cluster, unsigned host, uint64_t donor)
{
    struct agent_model *agent = agent_of(cluster, host);

    agent->rebuild_error[0] = '\0';
    rebuild_start(cluster, host, cluster_host_of(donor));
    if (agent->worker)
        worker_send_stop(cluster, host);
}

/* ---- raft ---- */

enum raft_code agent_propose(struct cluster *cluster, unsigned host, const struct cluster_command *command)
{
    struct agent_model *agent = agent_of(cluster, host);
    uint8_t bytes[CLUSTER_COMMAND_BYTES_MAX];
    size_t size = cluster_command_pack(command, agent->state.level, bytes, sizeof bytes);
    uint64_t index = 0;
    enum raft_code code;

    assert(size != 0);
    /* It may be committed within the call: a group of one. */
    code = world_propose(cluster->world, host, bytes, size, &index);
    if (code == RAFT_OK && agent_is_up(cluster, host))
        step_proposed(&agent->step, index);
    return code;
}

void agent_observed(struct cluster *cluster, unsigned host, const struct raft_status *status)
{
    const struct agent_model *agent = agent_of(cluster, host);
    bool news = status->role != agent->raft.role || status->term != agent->raft.term ||
                status->commit_index != agent->raft.commit_index || status->ready != agent->raft.ready;

    if (news || !agent->own_input)
        agent_wake(cluster, host);
}

static void command_raft(struct cluster *cluster, unsigned host, const struct step_action *action)
{
    struct agent_model *agent = agent_of(cluster, host);

    agent->own_input = true;
    if (action->act == STEP_END_LEASE) {
        world_end_lease(cluster->world, host);
    } else if (action->act == STEP_RELEASED) {
        cluster_check_released(cluster, host);
        world_release(cluster->world, host);
    } else if (action->act == STEP_TRANSFER) {
        world_transfer(cluster->world, host, cluster_host_of(agent->step.output.transfer_to));
    } else if (action->act == STEP_RENEW_TERM) {
        world_renew_term(cluster->world, host);
    } else if (cluster->world->nodes[host].campaign_delay_us != action->length_us) {
        world_set_campaign_delay(cluster->world, host, action->length_us);
    }
    agent->own_input = false;
}

/* ---- all of it ---- */

static void lease_or_release(struct cluster *cluster, unsigned host, unsigned which,
                             const struct step_action *action)
{
    if (action->until_us)
        vip_client_lease(cluster, host, which, action->epoch, action->until_us);
    else
        vip_client_release(cluster, host, which, action->epoch);
}

static bool carry_out(struct cluster *cluster, unsigned host, const struct step_action *action)
{
    switch (action->act) {
    case STEP_KILL_WORKER:
        if (agent_of(cluster, host)->worker_life == cluster->hosts[host].processes[PROCESS_WORKER].life)
            cluster_kill(cluster, host, PROCESS_WORKER);
        break;
    case STEP_LEASE:
        /* Published with that, also if the agent crashes before its turn is over. */
        if (!action->paused && action->until_us > cluster->world->nodes[host].lease_until_us)
            cluster->world->nodes[host].lease_until_us = action->until_us;
        worker_send_lease(cluster, host, action->epoch, action->until_us, action->paused);
        break;
    case STEP_VIP_LEASE:
    case STEP_VIP_RELEASE:
        lease_or_release(cluster, host, 0, action);
        if (cluster->config.has_additional)
            lease_or_release(cluster, host, VIP_ADDITIONAL, action);
        break;
    case STEP_READER_LEASE:
        lease_or_release(cluster, host, VIP_FIRST_READER + action->reader, action);
        break;
    case STEP_REPORT:
        agent_send_report(cluster, host);
        break;
    case STEP_FENCE:
        send_fence(cluster, host, action->until_us);
        break;
    case STEP_ORDER:
        send_order(cluster, host, action->until_us);
        break;
    case STEP_WATCH:
        worker_send_watch(cluster, host, action->interval_us, action->length_us);
        break;
    case STEP_START_SERVER:
        start_server(cluster, host);
        break;
    case STEP_CANCEL_REBUILD:
        rebuild_cancel(cluster, host);
        break;
    case STEP_REBUILD:
        start_rebuild(cluster, host, action->donor->id);
        break;
    case STEP_ADOPT_RESTORED:
        cluster->hosts[host].restore.note = 0;
        break;
    case STEP_NOTE_PROMOTION:
        verify_write(&cluster->hosts[host].agent->step.promotion, cluster->hosts[host].promotion);
        break;
    case STEP_NOTE_EVIDENCE:
        evidence_write(&cluster->hosts[host].agent->step.evidence, cluster->hosts[host].evidence);
        break;
    case STEP_PROPOSE:
        return agent_propose(cluster, host, action->command) == RAFT_OK;
    case STEP_END_LEASE:
    case STEP_RELEASED:
    case STEP_TRANSFER:
    case STEP_RENEW_TERM:
    case STEP_CAMPAIGN_DELAY:
        command_raft(cluster, host, action);
        break;
    }
    return true;
}

void agent_carry_out(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);
    const struct step *step = &agent->step;

    for (unsigned i = 0; i < step->actions.count && agent_is_up(cluster, host); i++) {
        bool done = carry_out(cluster, host, &step->actions.list[i]);
        if (agent_is_up(cluster, host))
            step_took(&agent->step, &step->actions.list[i], done);
    }
    if (agent_is_up(cluster, host) && strcmp(agent->last_waiting_for, step->output.waiting_for) != 0) {
        memcpy(agent->last_waiting_for, step->output.waiting_for, sizeof agent->last_waiting_for);
        if (step->output.waiting_for[0])
            cluster_trace(cluster, host, "agent: waiting: %s", step->output.waiting_for);
    }
}
