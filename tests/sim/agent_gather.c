#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/agent_internal.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/dbworker.h"
#include "tests/sim/vip.h"
#include "tests/unit/kind_that_waits.h"

void agent_forget_worker(struct cluster *cluster, struct agent_model *agent)
{
    arena_release(&cluster->arenas, agent->newest_arena);
    agent->newest_arena = NULL;
    agent->newest = NULL;
}

/* ---- facts ---- */

void agent_read_raft(struct cluster *cluster, unsigned host)
{
    struct world_node *node = &cluster->world->nodes[host];

    raft_trace_status(&node->tracer, node->raft, cluster_clock_us(cluster, host),
                      &agent_of(cluster, host)->raft);
    /* as group_status */
    if (agent_of(cluster, host)->too_old || node->applied_index < agent_of(cluster, host)->raft.current_index)
        agent_of(cluster, host)->raft.ready = agent_of(cluster, host)->raft.current = false;
}

static const enum db_waits waits[SERVER_KINDS] = {
    [SERVER_ONE_WAIT] = DB_WAITS_ONE, [SERVER_K_WAIT] = DB_WAITS_COUNT, [SERVER_NAMED_WAIT] = DB_WAITS_NAMED};

void agent_tell_settings(struct cluster *cluster, unsigned host)
{
    const struct cluster_config *config = &cluster->config;
    struct step *step = &agent_of(cluster, host)->step;

    step_init(step);
    step->facts.settings = (struct policy_settings){.heartbeat_us = config->world.heartbeat_us,
                                                    .election_us = config->world.election_us,
                                                    .probe_timeout_us = config->probe_timeout_us,
                                                    .standstill_timeout_us = config->standstill_timeout_us,
                                                    .has_vip = config->has_vip,
                                                    .rejoin_auto = config->rejoin_auto,
                                                    .durability_available = config->available,
                                                    .lag_most_us = config->lag_most_us,
                                                    .kind = db_kind_that_waits(waits[config->kind])};
    if (config->galera)
        step->facts.settings.kind = db_kind_find("galera");
    step->facts.readers = (struct reader_facts){.run = ++cluster->agent_runs,
                                                .lag_most_us = config->reader_lag_most_us,
                                                .fall_back = config->readers_fall_back,
                                                .count = config->reader_count};
    step->facts.database_host = cluster_host_name(cluster, host);
    step->facts.database_port = 3306;
    step->facts.program_version = "";
    step->facts.feature_level = cluster->hosts[host].program_level;
}

static const struct vip_known *gather_address(struct cluster *cluster, unsigned host, unsigned which)
{
    static const char *const addresses[VIP_MODELS] = {"", "additional", "reader0", "reader1", "reader2"};
    const struct vip_known *vip = vip_client_state(cluster, host, which);
    Mha__VipState *state = &agent_of(cluster, host)->vip_states[which];

    mha__vip_state__init(state);
    state->address = (char *)addresses[which];
    state->held = vip->held;
    state->epoch = vip->epoch;
    state->deadline_us = vip->deadline_us;
    state->link_up = vip->link_up;
    state->conflict = vip->conflict;
    return vip;
}

static void gather_vip(struct cluster *cluster, unsigned host)
{
    const struct vip_known *vip = gather_address(cluster, host, 0);
    struct agent_model *agent = agent_of(cluster, host);
    struct step_facts *facts = &agent->step.facts;

    facts->vip = &agent->vip_states[0];
    facts->vip_connected = vip->connected;
    facts->vip_released_epoch = vip->released_epoch;
    if (cluster->config.has_additional) {
        vip = gather_address(cluster, host, VIP_ADDITIONAL);
        if (vip->released_epoch < facts->vip_released_epoch)
            facts->vip_released_epoch = vip->released_epoch;
        agent->additional = &agent->vip_states[VIP_ADDITIONAL];
        agent->vip_states[0].additional = &agent->additional;
        agent->vip_states[0].n_additional = 1;
    }
    for (unsigned i = 0; i < facts->readers.count; i++) {
        vip = gather_address(cluster, host, VIP_FIRST_READER + i);
        facts->readers.addresses[i] =
            (struct reader_fact){&agent->vip_states[VIP_FIRST_READER + i], vip->connected,
                                 vip->released_epoch, vip->held && cluster->faults.turns_readers_away[host]};
    }
}

static void gather_local(struct cluster *cluster, unsigned host)
{
    const struct rebuild_model *rebuild = &cluster->hosts[host].rebuild;
    struct agent_model *agent = agent_of(cluster, host);
    struct step_facts *facts = &agent->step.facts;

    agent_read_raft(cluster, host);
    facts->now_us = cluster_clock_us(cluster, host);
    facts->id = cluster->world->nodes[host].id;
    facts->raft = &agent->raft;
    facts->state = &agent->state;
    facts->applied_index = agent->applied_index;
    facts->cannot_apply = agent->too_old ? "its program is too old" : "";
    facts->has_worker = agent->worker;
    facts->fencing = agent->fence_id != 0;
    facts->db = agent->newest ? agent->newest->observation : NULL;
    facts->server_command = agent->server_command;
    if (cluster->config.has_vip)
        gather_vip(cluster, host);
    if (cluster->galera && rebuild->unfinished &&
        !cluster->hosts[host].restore.locked) { /* restore_files_abandon */
        if (cluster->hosts[host].restore.note)
            cluster->hosts[host].restore.note = UINT64_MAX;
        cluster->hosts[host].rebuild.unfinished = false;
        agent_database_returned(cluster, host);
    }
    mha__rebuild_state__init(&agent->rebuild_state);
    agent->rebuild_state.phase = (char *)(rebuild->running ? "copying" : "");
    agent->rebuild_state.failed = agent->rebuild_error;
    facts->rebuilding = rebuild->running;
    facts->rebuild_unfinished = rebuild->unfinished;
    facts->rebuild = &agent->rebuild_state;
    facts->set_aside = "";
    facts->restoring = cluster->hosts[host].restore.locked;
    facts->restored = cluster->hosts[host].restore.note;
    facts->archived = cluster->archiving ? cluster->hosts[host].restore.archived : NULL;
}

/* As by its greeting. */
static void tell_site(const struct cluster *cluster, unsigned host, struct policy_node *node)
{
    unsigned site = cluster->hosts[host].told_site;

    node->tells_site = node->self || node->heard_us != 0;
    node->site = world_site_name(node->tells_site ? site : 0);
    node->distant = node->site[0] && site == cluster->config.world.distant_site;
}

static void gather_members(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);
    struct step_facts *facts = &agent->step.facts;
    const struct world *world = cluster->world;
    const struct raft_membership *membership = raft_membership(world->nodes[host].raft);

    bool is_member = false;

    facts->member_count = 0;
    for (unsigned m = 0; m < membership->count && facts->member_count < POLICY_NODES_MAX; m++) {
        const struct raft_member *member = &membership->members[m];
        unsigned i = cluster_host_of(member->id);
        const struct heard *heard = &agent->heard[i];
        struct policy_node *node = &facts->members[facts->member_count].node;
        facts->members[facts->member_count++].connected =
            cluster_linked(cluster, host, i) && cluster_linked(cluster, i, host) && world->nodes[i].up;
        *node = (struct policy_node){.id = member->id,
                                     .name = world->nodes[i].name,
                                     .arbiter = member->kind == RAFT_ARBITER,
                                     .learner = !member->voter,
                                     .self = member->id == world->nodes[host].id};
        is_member |= node->self;
        if (!node->self && member->id == world->nodes[i].id) /* not the one before its disk was lost */
            node->heard_us = world->nodes[host].heard_us[i];
        tell_site(cluster, i, node);
        if (!node->self && member->id == world->nodes[i].id && heard->message && heard->id == member->id) {
            node->report = heard->message->report;
            node->reported_us = heard->reported_us;
        }
    }
    if (!is_member && facts->member_count < POLICY_NODES_MAX) {
        facts->members[facts->member_count].node = (struct policy_node){
            .id = facts->id, .name = world->nodes[host].name, .learner = true, .self = true, .outside = true};
        tell_site(cluster, host, &facts->members[facts->member_count++].node);
    }
}

void agent_gather(struct cluster *cluster, unsigned host)
{
    gather_local(cluster, host);
    gather_members(cluster, host);
    step_gather(&agent_of(cluster, host)->step);
}

/* ---- reports ---- */

struct report { /* on its way */
    unsigned from;
    uint64_t id;
    struct arena *arena;
    Mha__AgentMessage *message; /* in there */
};

static void on_report(struct cluster *cluster, unsigned host, const void *data)
{
    const struct report *report = data;
    struct heard *heard = &agent_of(cluster, host)->heard[report->from];

    arena_release(&cluster->arenas, heard->arena);
    heard->id = report->id;
    heard->arena = report->arena;
    heard->message = report->message;
    heard->reported_us = cluster_clock_us(cluster, host);
    cluster->world->nodes[host].heard_us[report->from] = heard->reported_us;
    agent_wake(cluster, host);
}

/* Packed and unpacked as on the wire, once for all who get it. */
static void fill_report(struct cluster *cluster, unsigned host, struct report *report)
{
    Mha__AgentMessage message = MHA__AGENT_MESSAGE__INIT;
    uint8_t bytes[2048];
    size_t size;

    message.body_case = MHA__AGENT_MESSAGE__BODY_REPORT;
    message.report = &agent_of(cluster, host)->step.report;
    size = mha__agent_message__get_packed_size(&message);
    assert(size <= sizeof bytes);
    mha__agent_message__pack(&message, bytes);
    report->from = host;
    report->id = cluster->world->nodes[host].id;
    report->arena = arena_take(&cluster->arenas);
    report->message = mha__agent_message__unpack(&report->arena->allocator, size, bytes);
    assert(report->message != NULL);
}

void agent_send_report(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);
    struct report report;

    gather_local(cluster, host);
    step_report(&agent->step);
    fill_report(cluster, host, &report);
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (i != host && cluster_linked(cluster, host, i) &&
            !world_chance(cluster->world, cluster->config.world.loss_permille)) {
            arena_hold(report.arena);
            cluster_after(cluster, i, PROCESS_AGENT, cluster_net_delay_us(cluster, host, i), on_report,
                          &report, sizeof report);
        }
    arena_release(&cluster->arenas, report.arena);
    agent->report_term = agent->raft.term;
}

static void on_report_timer(struct cluster *cluster, unsigned host, const void *data)
{
    agent_send_report(cluster, host);
    cluster_after(cluster, host, PROCESS_AGENT, cluster->world->config.heartbeat_us, on_report_timer, data,
                  0);
}

void agent_start_reporting(struct cluster *cluster, unsigned host)
{
    cluster_after(cluster, host, PROCESS_AGENT, cluster->world->config.heartbeat_us, on_report_timer, NULL,
                  0);
}
