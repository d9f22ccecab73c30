/* worker.c - a dbworker for as long as the agent lives: another one when it ends, and its observations. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "agent/agent.h"
#include "agent/cluster/stalls.h"
#include "agent/cluster/takeover_time.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/note.h"

/* After a failure. */
#define RECHECK_US 1000000u
#define RESTORED_US 50000u /* writes may be waiting for a restore to hand the database back */

enum error_code agent_note_unsynced(struct agent *agent, struct error *err)
{
    struct received_unsynced *unsynced = &agent->step.received.unsynced;
    char *path = agent->unsynced_path;

    snprintf(path, sizeof agent->unsynced_path, "%s/" UNSYNCED_FILE, agent->settings->data_dir);
    unsynced->wanted = agent->settings->database.unsynced;
    unsynced->noted = access(path, F_OK) == 0 || errno != ENOENT;
    if (!unsynced->wanted)
        return ERR_OK;
    if (!note_mark(path, "sync_received = false\n", 0644))
        return error_set(err, ERR_IO, "cannot write %s, which sync_received = false needs: %s", path,
                         strerror(errno));
    unsynced->noted = true;
    return ERR_OK;
}

static void forget_unsynced(const struct agent *agent)
{
    log_notice("the database syncs what it receives again: that counts after a restart too");
    if (unlink(agent->unsynced_path) != 0)
        log_warning("cannot remove %s: %s", agent->unsynced_path, strerror(errno));
}

static void track_received(struct agent *agent, Mha__DbObservation *observation)
{
    const struct received_memory *received = &agent->step.received;
    const struct sync_member *self = cluster_sync_find(&agent->state.sync, group_id(agent->group));
    uint64_t dropped = received->note.dropped;
    bool failed_before = agent->received_unwritten;
    bool unsynced = received->unsynced.noted;
    bool changed = step_observed(&agent->step, clock_now_us(), self, observation);
    char text[RECEIVED_TEXT_BYTES];

    if (unsynced && !received->unsynced.noted)
        forget_unsynced(agent);
    if (!changed && !failed_before)
        return;
    /* The dbworker says so itself when it fetches an unsynced relay log again. */
    if (received->note.dropped > dropped && !(unsynced && agent->step.running_op == DB_OP_FOLLOW))
        log_notice("replication was stopped or reset by hand: the server may have dropped what it had "
                   "received, so this node must catch up and join the sync set again");
    received_write(received, text);
    agent->received_unwritten = !note_write(agent->received_path, text);
    if (agent->received_unwritten && !failed_before)
        log_warning("%s cannot be written: %s; if the agent restarts, it does not know whether the database "
                    "has dropped what it had received",
                    agent->received_path, strerror(errno));
}

static void on_observation(void *context, Mha__DbObservation *observation)
{
    struct agent *agent = context;

    track_received(agent, observation);
    agent_gather(agent);
    agent_wake(agent);
    agent_send_report(agent);
}

static bool wants_worker(const struct agent *agent)
{
    return step_wants_worker(&agent->step, rebuild_child_has_database(agent->rebuild));
}

static void on_exited(void *context, const char *how)
{
    struct agent *agent = context;

    if (wants_worker(agent))
        log_warning("the dbworker %s; starting another", how);
    else
        log_info("the dbworker %s", how);
    dbworker_free(agent->worker);
    agent->worker = NULL;
    agent->worker_killed = false;
    agent->worker_probe_ms = agent->worker_standstill_ms = 0;
    loop_add_after(agent->worker_timer, step_worker_gone(&agent->step));
    agent_gather(agent);
    agent_wake(agent);
}

void agent_spawn_worker(struct agent *agent)
{
    static const struct dbworker_callbacks callbacks = {.observation = on_observation, .exited = on_exited};
    struct dbworker_config config = {agent->dbworker_program, agent->config_path, agent->dbworker_lock};
    struct step_action lease;
    struct error err;

    if (agent->worker || agent->step.stopping)
        return;
    if (!wants_worker(agent)) {
        loop_add_after(agent->worker_timer, RESTORED_US);
        return;
    }
    if (dbworker_spawn(agent->base, &config, &callbacks, agent, &agent->worker, &err) != ERR_OK) {
        log_error("%s", err.text);
        agent->worker = NULL;
        loop_add_after(agent->worker_timer, RECHECK_US);
        return;
    }
    if (step_adopt(&agent->step, &lease))
        dbworker_lease(agent->worker, lease.epoch, lease.until_us, lease.paused);
}

void agent_probe_now(struct agent *agent)
{
    if (agent->worker)
        dbworker_probe(agent->worker);
}

void agent_pass_members(struct agent *agent)
{
    const struct policy_input *input = &agent->step.input;
    const char *names[POLICY_NODES_MAX];
    size_t count = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        if (input->nodes[i].id && !input->nodes[i].arbiter && !input->nodes[i].outside)
            names[count++] = input->nodes[i].name;
    if (agent->worker)
        dbworker_members(agent->worker, names, count);
}

void agent_pass_brake(struct agent *agent)
{
    unsigned delay_us = brake_update(&agent->brake, &agent->step.input, agent->settings->takeover_most_ms);

    if (agent->worker)
        dbworker_brake(agent->worker, delay_us);
}

void agent_pass_source_rows(struct agent *agent)
{
    if (agent->worker)
        dbworker_source_rows(agent->worker, takeover_time_source_rows(&agent->step.input));
}

void agent_pass_timeouts(struct agent *agent)
{
    const struct policy_settings *in_force = &agent->step.input.settings;
    unsigned factor = stalls_probe_factor(agent->stalls, agent->step.input.now_us);
    unsigned probe_ms = MIN(factor * dynamic_value(in_force, DYNAMIC_PROBE_TIMEOUT_MS), DB_TIMEOUT_MAX_MS);
    unsigned standstill_ms = dynamic_value(in_force, DYNAMIC_STANDSTILL_TIMEOUT_MS);

    if (!agent->worker ||
        (probe_ms == agent->worker_probe_ms && standstill_ms == agent->worker_standstill_ms))
        return;
    if (!dbworker_timeouts(agent->worker, probe_ms, standstill_ms))
        return;
    if (factor > 1)
        log_warning(
            "servers keep responding too late, so a busy one now gets %u ms: %u times probe_timeout_ms",
            probe_ms, factor);
    agent->worker_probe_ms = probe_ms;
    agent->worker_standstill_ms = standstill_ms;
}
