#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/cluster/mode.h"
#include "agent/cluster/priority.h"
#include "agent/cluster/verdict.h"
#include "tests/sim/agent_internal.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/dbworker.h"
#include "tests/sim/rebuild.h"
#include "tests/sim/vip.h"

#define TURN_US 20u /* until the loop comes round */

struct agent_model *agent_model_new(void)
{
    struct agent_model *agent = calloc(1, sizeof *agent);

    assert(agent != NULL);
    return agent;
}

static void forget(struct cluster *cluster, struct agent_model *agent)
{
    for (unsigned i = 0; i < WORLD_NODES_MAX; i++)
        arena_release(&cluster->arenas, agent->heard[i].arena);
    agent_forget_worker(cluster, agent);
    policy_tracer_end(&agent->tracer);
    free(agent->restored);
    memset(agent, 0, sizeof *agent);
}

void agent_model_free(struct cluster *cluster, struct agent_model *agent)
{
    forget(cluster, agent);
    free(agent);
}

const struct cluster_state *agent_state(const struct cluster *cluster, unsigned host)
{
    return &agent_of(cluster, host)->state;
}

const char *agent_waiting_for(const struct cluster *cluster, unsigned host)
{
    return agent_of(cluster, host)->step.output.waiting_for;
}

void agent_summary(struct cluster *cluster, unsigned host, char *summary, size_t summary_size,
                   char *if_one_fails, size_t if_one_fails_size)
{
    const struct policy_input *input = &agent_of(cluster, host)->step.input;
    struct verdict verdict;

    agent_gather(cluster, host);
    policy_mode(input)->summary(input, summary, summary_size);
    verdict_make(input, NULL, 0, &verdict);
    snprintf(if_one_fails, if_one_fails_size, "%.*s", (int)if_one_fails_size - 1, verdict.if_one_fails);
}

uint64_t agent_applied_index(const struct cluster *cluster, unsigned host)
{
    return agent_of(cluster, host)->applied_index;
}

/* ---- a step ---- */

static void on_timer(struct cluster *cluster, unsigned host, const void *data);

static void step(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);
    uint64_t now_us;

    agent_gather(cluster, host);
    cluster_check_archivable(cluster, host, &agent->step);
    step_decide(&agent->step, &agent->tracer);
    cluster_check_hands_off(cluster, host, &agent->step);
    cluster_check_readers_left(cluster, host, &agent->step);
    agent_carry_out(cluster, host);
    if (!agent_is_up(cluster, host))
        return;
    if (agent->raft.term != agent->report_term)
        agent_send_report(cluster, host);
    now_us = cluster_clock_us(cluster, host);
    if (step_has_stopped(&agent->step, now_us, true)) {
        cluster_agent_stop(cluster, host);
        return;
    }
    cluster_set_timer(cluster, host, PROCESS_AGENT, &agent->timer, step_again_us(&agent->step, now_us),
                      on_timer);
}

static void on_timer(struct cluster *cluster, unsigned host, const void *data)
{
    struct agent_model *agent = agent_of(cluster, host);

    if (cluster_timer_is_due(cluster, host, PROCESS_AGENT, &agent->timer, on_timer, data) &&
        !agent_of(cluster, host)->step_due)
        step(cluster, host);
}

static void on_turn(struct cluster *cluster, unsigned host, const void *data)
{
    (void)data;
    agent_of(cluster, host)->step_due = false;
    step(cluster, host);
}

void agent_wake(struct cluster *cluster, unsigned host)
{
    if (agent_of(cluster, host)->step_due)
        return;
    agent_of(cluster, host)->step_due = true;
    cluster_after(cluster, host, PROCESS_AGENT, TURN_US, on_turn, NULL, 0);
}

/* ---- the worker ---- */

static void spawn(struct cluster *cluster, unsigned host, const void *data)
{
    struct agent_model *agent = agent_of(cluster, host);
    struct step_action lease;

    if (agent->worker || !step_wants_worker(&agent->step, cluster->hosts[host].rebuild.running ||
                                                              cluster->hosts[host].rebuild.unfinished))
        return;
    if (cluster_up(cluster, host, PROCESS_WORKER)) { /* waits for the lock of an earlier agent's worker */
        cluster_after(cluster, host, PROCESS_AGENT, 1000, spawn, data, 0);
        return;
    }
    worker_spawn(cluster, host);
    agent->worker = true;
    agent->worker_life = cluster->hosts[host].processes[PROCESS_WORKER].life;
    if (step_adopt(&agent->step, &lease))
        worker_send_lease(cluster, host, lease.epoch, lease.until_us, lease.paused);
    agent_wake(cluster, host);
}

struct reply {
    uint64_t worker_life;
    size_t size;
    uint8_t bytes[4096];
};

static void on_reply(struct cluster *cluster, unsigned host, const void *data)
{
    struct agent_model *agent = agent_of(cluster, host);
    const struct reply *message = data;
    struct arena *arena;
    Mha__DbReply *reply;

    if (!agent->worker || agent->worker_life != message->worker_life)
        return;
    arena = arena_take(&cluster->arenas);
    reply = mha__db_reply__unpack(&arena->allocator, message->size, message->bytes);
    assert(reply != NULL && reply->observation != NULL);
    agent_forget_worker(cluster, agent);
    if (step_observed(&agent->step, cluster_clock_us(cluster, host),
                      cluster_sync_find(&agent->state.sync, cluster->world->nodes[host].id),
                      reply->observation))
        received_write(&agent->step.received, cluster->hosts[host].received);
    cluster->hosts[host].unsynced_noted = agent->step.received.unsynced.noted;
    agent->newest = reply;
    agent->newest_arena = arena;
    agent_wake(cluster, host);
    agent_send_report(cluster, host);
    agent_answered(cluster, host, reply->id, reply->error);
}

void agent_deliver_reply(struct cluster *cluster, unsigned host, const void *bytes, size_t size,
                         uint64_t delay_us)
{
    struct reply reply = {.worker_life = cluster->hosts[host].processes[PROCESS_WORKER].life, .size = size};

    memcpy(reply.bytes, bytes, size);
    cluster_after(cluster, host, PROCESS_AGENT, delay_us, on_reply, &reply,
                  offsetof(struct reply, bytes) + size);
}

static void on_worker_gone(struct cluster *cluster, unsigned host, const void *data)
{
    struct agent_model *agent = agent_of(cluster, host);

    if (!agent->worker || agent->worker_life != *(const uint64_t *)data)
        return;
    agent_answered(cluster, host, agent->order_id, "the dbworker has ended");
    agent->fence_id = 0;
    agent->worker = false;
    agent_forget_worker(cluster, agent);
    cluster_after(cluster, host, PROCESS_AGENT, step_worker_gone(&agent->step), spawn, NULL, 0);
    agent_wake(cluster, host);
}

void agent_worker_gone(struct cluster *cluster, unsigned host, uint64_t delay_us)
{
    uint64_t life = agent_of(cluster, host)->worker_life;

    if (agent_of(cluster, host)->worker)
        cluster_after(cluster, host, PROCESS_AGENT, delay_us, on_worker_gone, &life, sizeof life);
}

void agent_vip_changed(struct cluster *cluster, unsigned host)
{
    agent_wake(cluster, host);
    agent_send_report(cluster, host);
}

void agent_rebuild_done(struct cluster *cluster, unsigned host, const char *error)
{
    struct agent_model *agent = agent_of(cluster, host);

    counts_add(&cluster->world->counts, COUNT_REBUILD_FAILED, error[0] != '\0');
    snprintf(agent->rebuild_error, sizeof agent->rebuild_error, "%s", error);
    step_rebuild_ended(&agent->step, cluster_clock_us(cluster, host), error[0] == '\0');
    spawn(cluster, host, NULL);
    agent_wake(cluster, host);
}

void agent_database_returned(struct cluster *cluster, unsigned host)
{
    cluster_after(cluster, host, PROCESS_AGENT, TURN_US, spawn, NULL, 0);
}

/* ---- life ---- */

/* Into the trace: the state is that of a snapshot. */
static void tell_restored(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);
    size_t size;
    void *state;

    if (!agent->tracer.line)
        return;
    state = agent_save(cluster, host, &size);
    policy_trace_restored(&agent->tracer, cluster_clock_us(cluster, host), agent->applied_index, state, size,
                          &agent->state);
    free(state);
}

static void note_unsynced(struct cluster *cluster, unsigned host)
{
    struct received_unsynced *unsynced = &agent_of(cluster, host)->step.received.unsynced;
    struct host *h = &cluster->hosts[host];
    unsigned permille = cluster->config.switches_sync_permille;

    if (permille && world_chance(cluster->world, permille))
        h->unsynced = !h->unsynced;
    unsynced->wanted = h->unsynced;
    unsynced->noted = h->unsynced_noted = h->unsynced_noted || h->unsynced;
}

void agent_started(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);
    struct cluster_state *restored = agent->restored;
    uint64_t index = agent->restored_index;

    agent->restored = NULL;
    cluster->hosts[host].program_level = cluster->hosts[host].installed_level;
    forget(cluster, agent);
    agent_tell_settings(cluster, host);
    received_read(cluster->hosts[host].received, &agent->step.received);
    note_unsynced(cluster, host);
    evidence_read(cluster->hosts[host].evidence, &agent->step.evidence);
    verify_read(cluster->hosts[host].promotion, &agent->step.promotion);
    cluster_state_init(&agent->state);
    if (cluster->world->trace_file)
        agent->tracer =
            (struct policy_tracer){.line = world_trace_line, .context = &cluster->world->nodes[host]};
    policy_trace_new(&agent->tracer, cluster_clock_us(cluster, host));
    if (restored) {
        agent->state = *restored;
        agent->applied_index = index;
        tell_restored(cluster, host);
        free(restored);
    }
    agent_read_raft(cluster, host);
    if (cluster->config.has_vip)
        vip_client_start(cluster, host);
    spawn(cluster, host, NULL);
    agent_wake(cluster, host);
    agent_start_reporting(cluster, host);
}

void agent_stopped(struct cluster *cluster, unsigned host)
{
    agent_of(cluster, host)->worker = false;
    worker_agent_gone(cluster, host);
    rebuild_gone(cluster, host); /* end of file */
}

void agent_applied(struct cluster *cluster, unsigned host, const struct raft_entry *entry)
{
    struct agent_model *agent = agent_of(cluster, host);
    struct cluster_command command;
    const char *void_because;

    if (entry->kind != RAFT_ENTRY_COMMAND || agent->too_old)
        return;
    if (!cluster_command_unpack(entry->data, entry->size, &command)) {
        world_violate(cluster->world, "%s cannot read the committed entry %" PRIu64,
                      cluster_host_name(cluster, host), entry->index);
        return;
    }
    if (command.kind == COMMAND_LEVEL && command.level > cluster->hosts[host].program_level) {
        agent->too_old = true; /* all that it does not know comes after this */
        agent_wake(cluster, host);
        return;
    }
    agent->applied_index = entry->index;
    void_because = cluster_state_apply(&agent->state, &command);
    policy_trace_applied(&agent->tracer, cluster_clock_us(cluster, host), entry->index, entry->data,
                         entry->size, void_because, &agent->state);
    cluster_trace(
        cluster, host,
        "applies %" PRIu64 ": kind %d node %" PRIu64 " epoch %" PRIu64 " {%u members, acks %u} %s%s%s",
        entry->index, command.kind, command.node, command.epoch, command.sync.count, command.sync.acks,
        command.text, void_because ? "; void: " : "", void_because ? void_because : "");
    cluster_check_applied(cluster, entry->index, &command);
    agent_wake(cluster, host);
}

void *agent_save(struct cluster *cluster, unsigned host, size_t *size)
{
    Mha__ClusterState *message = cluster_state_to_message(&agent_of(cluster, host)->state);
    uint8_t *bytes;

    assert(message != NULL);
    assert(!agent_of(cluster, host)->too_old); /* the world applied more than this state has */
    *size = mha__cluster_state__get_packed_size(message);
    bytes = malloc(*size + 1);
    assert(bytes != NULL);
    mha__cluster_state__pack(message, bytes);
    mha__cluster_state__free_unpacked(message, NULL);
    return bytes;
}

void agent_wiped(struct cluster *cluster, unsigned host)
{
    free(agent_of(cluster, host)->restored);
    agent_of(cluster, host)->restored = NULL;
}

void agent_restored(struct cluster *cluster, unsigned host, uint64_t index, const void *state, size_t size)
{
    struct agent_model *agent = agent_of(cluster, host);
    Mha__ClusterState *message = mha__cluster_state__unpack(NULL, size, state);
    struct cluster_state *restored = malloc(sizeof *restored);

    assert(restored != NULL);
    if (!message || !cluster_state_from_message(message, restored))
        world_violate(cluster->world, "I7: %s cannot read the state in a snapshot",
                      cluster_host_name(cluster, host));
    else
        cluster_trace(cluster, host, "has the state of a snapshot up to %" PRIu64, index);
    if (message)
        mha__cluster_state__free_unpacked(message, NULL);
    free(agent->restored);
    agent->restored = restored;
    agent->restored_index = index;
    if (!agent_is_up(cluster, host))
        return;
    agent->state = *restored;
    agent->applied_index = index;
    tell_restored(cluster, host);
    agent->restored = NULL;
    free(restored);
    agent_wake(cluster, host);
}

void agent_tell_to_stop(struct cluster *cluster, unsigned host)
{
    struct agent_model *agent = agent_of(cluster, host);

    if (agent->step.stopping)
        return;
    step_stop(&agent->step, cluster_clock_us(cluster, host));
    agent_wake(cluster, host);
}

bool agent_request_setting(struct cluster *cluster, unsigned host, const char *name, const char *value,
                           char *error, size_t error_size)
{
    struct step *step = &agent_of(cluster, host)->step;
    struct dynamic_change change = {0};
    struct cluster_command command;

    agent_gather(cluster, host);
    if (!dynamic_parse(&change, name, value, error, error_size) ||
        !policy_request_settings(&step->input, &step->facts.settings, &change, true, &command, error,
                                 error_size))
        return false;
    snprintf(error, error_size, "not accepted now");
    return agent_propose(cluster, host, &command) == RAFT_OK;
}

bool agent_may_leave(struct cluster *cluster, unsigned host, uint64_t id)
{
    char error[256];
    bool may;

    agent_gather(cluster, host);
    error[0] = '\0';
    may = policy_may_leave(&agent_of(cluster, host)->step.input, id, error, sizeof error);
    policy_trace_request(&agent_of(cluster, host)->tracer, &agent_of(cluster, host)->step.input,
                         &(struct policy_request){.kind = POLICY_REQUEST_LEAVE, .node = id}, NULL, error);
    if (!may)
        cluster_trace(cluster, host, "operator: refused: %s", error);
    return may;
}

bool agent_request(struct cluster *cluster, unsigned host, enum agent_request request, unsigned to,
                   uint64_t time_us, char *error, size_t error_size)
{
    struct agent_model *agent = agent_of(cluster, host);
    uint64_t id = to < cluster->data_count ? cluster->world->nodes[to].id : 0;
    struct cluster_command command;
    static const enum policy_request_kind kinds[] = {[REQUEST_SWITCHOVER] = POLICY_REQUEST_SWITCHOVER,
                                                     [REQUEST_FAILOVER] = POLICY_REQUEST_FAILOVER,
                                                     [REQUEST_FAILOVER_OFF] = POLICY_REQUEST_FAILOVER,
                                                     [REQUEST_PAUSE] = POLICY_REQUEST_PAUSE,
                                                     [REQUEST_RESUME] = POLICY_REQUEST_RESUME,
                                                     [REQUEST_REBUILD] = POLICY_REQUEST_REBUILD,
                                                     [REQUEST_CANCEL] = POLICY_REQUEST_CANCEL,
                                                     [REQUEST_DRAIN] = POLICY_REQUEST_DRAIN,
                                                     [REQUEST_MAINTENANCE] = POLICY_REQUEST_MAINTENANCE,
                                                     [REQUEST_MAINTENANCE_OFF] = POLICY_REQUEST_MAINTENANCE,
                                                     [REQUEST_PRIORITY] = POLICY_REQUEST_PRIORITY,
                                                     [REQUEST_INIT] = POLICY_REQUEST_INIT,
                                                     [REQUEST_INIT_DISCARD] = POLICY_REQUEST_INIT};
    struct policy_request asked = {.kind = kinds[request],
                                   .node = id,
                                   .us = time_us,
                                   .old_primary_is_off = request == REQUEST_FAILOVER_OFF,
                                   .discard_others = request == REQUEST_INIT_DISCARD};
    bool sound = false;

    agent_gather(cluster, host);
    switch (request) {
    case REQUEST_SWITCHOVER:
        sound = policy_mode(&agent->step.input)
                    ->request_switchover(&agent->step.input, id, time_us, &command, error, error_size);
        break;
    case REQUEST_FAILOVER:
    case REQUEST_FAILOVER_OFF:
        sound = policy_mode(&agent->step.input)
                    ->request_failover(&agent->step.input, id, request == REQUEST_FAILOVER_OFF, &command,
                                       error, error_size);
        break;
    case REQUEST_PAUSE:
        sound = policy_request_pause(&agent->step.input, time_us, &command, error, error_size);
        if (sound)
            step_pause(&agent->step);
        break;
    case REQUEST_REBUILD:
        sound = policy_request_rebuild(&agent->step.input, id, 0, 0, &command, error, error_size);
        break;
    case REQUEST_INIT:
    case REQUEST_INIT_DISCARD:
        sound = policy_mode(&agent->step.input)
                    ->request_init(&agent->step.input, id, request == REQUEST_INIT_DISCARD, &command, error,
                                   error_size);
        break;
    case REQUEST_CANCEL:
        sound = policy_request_cancel(&agent->step.input, id, &command, error, error_size);
        break;
    case REQUEST_DRAIN:
        sound = policy_request_drain(&agent->step.input, id, &command, error, error_size);
        break;
    case REQUEST_MAINTENANCE:
    case REQUEST_MAINTENANCE_OFF:
        asked.over = request == REQUEST_MAINTENANCE_OFF;
        sound = policy_request_maintenance(&agent->step.input, id, asked.over, &command, error, error_size);
        snprintf(command.note, sizeof command.note, "new disks");
        break;
    case REQUEST_PRIORITY:
        asked.name = cluster_host_name(cluster, to);
        asked.priority = (unsigned)time_us;
        sound = policy_request_priority(&agent->step.input, asked.name, asked.priority, &command, error,
                                        error_size);
        break;
    case REQUEST_RESUME:
        sound = policy_request_resume(&agent->step.input, &command, error, error_size);
        if (sound) {
            policy_trace_request(&agent->tracer, &agent->step.input, &asked, &command, "");
            step_resume(&agent->step);
            agent_wake(cluster, host);
            return true;
        }
        break;
    }
    policy_trace_request(&agent->tracer, &agent->step.input, &asked, sound ? &command : NULL,
                         sound ? "" : error);
    if (sound && agent_propose(cluster, host, &command) != RAFT_OK) {
        snprintf(error, error_size, "not accepted now");
        sound = false;
    }
    if (agent_is_up(cluster, host))
        agent_wake(cluster, host);
    return sound;
}
