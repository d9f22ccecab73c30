#include "agent/agent.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/links/jobs.h"
#include "agent/cluster/stalls.h"
#include "agent/cluster/votes.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/note.h"

/* ---- events of raft, vipd, peers ---- */

static void on_read_done(void *context, uint64_t read, bool done)
{
    struct agent *agent = context;

    if (agent->read_done)
        agent->read_done(agent->stepped_context, read, done);
}

/* The nodes that get the list of the VIP's clients. */
static void reach_others(struct agent *agent)
{
    uint64_t nodes[GROUP_TOLD_MAX];
    unsigned count = 0;

    for (unsigned i = 0; i < group_member_count(agent->group); i++) {
        struct group_member member;

        group_member_at(agent->group, i, &member);
        if (member.connected && !member.self && !member.arbiter && member.id != 0)
            nodes[count++] = member.id;
    }
    vip_clients_reach(agent->vip_clients, nodes, count);
}

static void on_changed(void *context)
{
    struct agent *agent = context;

    if (agent->vip_clients)
        reach_others(agent);
    group_note_members(agent->group, agent->settings->control_socket);
    agent_wake(agent);
}

static bool pass_clients(void *context, uint64_t node, Mha__VipClients *part)
{
    struct agent *agent = context;
    Mha__AgentMessage message = MHA__AGENT_MESSAGE__INIT;
    uint8_t bytes[4096];

    message.body_case = MHA__AGENT_MESSAGE__BODY_CLIENTS;
    message.clients = part;
    return mha__agent_message__get_packed_size(&message) <= sizeof bytes &&
           group_send_spare(agent->group, node, bytes, mha__agent_message__pack(&message, bytes));
}

static void on_message(void *context, uint64_t from, const void *data, size_t size)
{
    struct agent *agent = context;
    Mha__AgentMessage *message = mha__agent_message__unpack(NULL, size, data);

    if (!message) {
        log_warning("dropped an unreadable message from a member");
        return;
    }
    if (message->body_case == MHA__AGENT_MESSAGE__BODY_REPORT) {
        agent_take_report(agent, from, message);
        agent_wake(agent);
        return;
    }
    if (message->body_case == MHA__AGENT_MESSAGE__BODY_CLIENTS) {
        if (agent->vip_clients)
            vip_clients_heard(agent->vip_clients, message->clients);
    } else if (agent->request) {
        agent->request(agent->stepped_context, from, message);
    }
    mha__agent_message__free_unpacked(message, NULL);
}

/* An arbiter only answers. */
static void on_arbiter_message(void *context, uint64_t from, const void *data, size_t size)
{
    struct agent *agent = context;
    Mha__AgentMessage *message = mha__agent_message__unpack(NULL, size, data);

    if (message && message->body_case == MHA__AGENT_MESSAGE__BODY_REPLY && agent->arbiter_reply)
        agent->arbiter_reply(agent->stepped_context, from, message->reply);
    mha__agent_message__free_unpacked(message, NULL);
}

static void ask_jobs_about_keys(void *context, uint64_t key, char *why, size_t size)
{
    const struct agent *agent = context;
    const Mha__JobsSummary *jobs = agent->jobs ? jobs_link_summary(agent->jobs) : NULL;

    if (jobs && jobs->newest_key != key)
        snprintf(why, size, "mha4rdb-jobs on %s %s", agent->settings->group.node,
                 jobs->silent[0] ? "does not respond" : "has not loaded the new key");
    else if (jobs && jobs->needs_old_key[0])
        snprintf(why, size, "in the job queue, %s", jobs->needs_old_key);
}

static void on_fatal(void *context, const char *why)
{
    struct agent *agent = context;

    log_error("cannot continue: %s", why);
    agent->exit_status = 1;
    event_base_loopbreak(agent->base);
}

static void on_report_timer(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    agent_send_report(context);
}

/* ---- a step ---- */

static void read_evidence(struct agent *agent)
{
    char text[EVIDENCE_TEXT_BYTES];

    snprintf(agent->evidence_path, sizeof agent->evidence_path, "%s/" EVIDENCE_FILE,
             agent->settings->data_dir);
    note_read(agent->evidence_path, text, sizeof text);
    evidence_read(text, &agent->step.evidence);
}

static void name_former_members(struct agent *agent)
{
    struct cluster_command command;
    struct error err;

    if (former_names_step(&agent->former, &agent->step.input, &command) && !agent->step.proposed_index)
        agent_propose(agent, &command, &err); /* or in a later step */
}

static void pass_votes(struct agent *agent)
{
    const struct policy_input *input = &agent->step.input;

    for (const struct policy_node *node = input->nodes; node < input->nodes + input->node_count; node++)
        group_wish_vote(agent->group, node->name, policy_wish_vote(input, &agent->step.output, node));
}

static void run_step(evutil_socket_t fd, short what, void *context)
{
    struct agent *agent = context;

    (void)fd;
    (void)what;
    agent_gather(agent);
    if (agent->worker && agent->step.facts.rebuild_unfinished) /* a restore wants the database */
        dbworker_stop(agent->worker);
    agent_pass_timeouts(agent);
    agent_pass_members(agent);
    agent_pass_brake(agent);
    agent_pass_source_rows(agent);
    step_decide(&agent->step, &agent->tracer);
    pass_votes(agent);
    agent_carry_out(agent);
    if (agent->vip)
        agent_follow_vip(agent);
    agent_log_readers(agent);
    stalls_track(agent->stalls, &agent->step.input);
    far_lag_track(&agent->far_lag, &agent->step.input);
    name_former_members(agent);
    trace_flush(agent->trace);
    if (agent->report_due || agent->raft.term != agent->report_term)
        agent_send_report(agent);
    if (agent->stepped)
        agent->stepped(agent->stepped_context);
    timer_set(agent->timer, step_again_us(&agent->step, clock_now_us()));
    if (step_has_stopped(&agent->step, clock_now_us(), group_sent(agent->group)))
        event_base_loopexit(agent->base, NULL);
}

static void on_due(void *context)
{
    agent_wake(context);
}

static void on_worker_timer(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    agent_spawn_worker(context);
}

/* ---- life ---- */

static enum error_code make_events(struct agent *agent, struct error *err)
{
    agent->turn = event_new(agent->base, -1, 0, run_step, agent);
    agent->timer = timer_new(agent->base, on_due, agent);
    agent->worker_timer = event_new(agent->base, -1, 0, on_worker_timer, agent);
    agent->report_timer = event_new(agent->base, -1, EV_PERSIST, on_report_timer, agent);
    if (!agent->turn || !agent->timer || !agent->worker_timer || !agent->report_timer ||
        loop_add_after(agent->report_timer, agent->settings->group.heartbeat_us) != 0)
        return error_set(err, ERR_NO_MEMORY, "no memory for the agent's timers");
    return ERR_OK;
}

static void on_trace_line(void *context, uint64_t now_us, const char *text)
{
    const struct agent *agent = context;
    char name[2 * GROUP_NAME_BYTES];

    snprintf(name, sizeof name, "%s/%s", agent->settings->group.cluster, agent->settings->group.node);
    trace_line(agent->trace, now_us, name, text);
}

static enum error_code open_trace(struct agent *agent, struct error *err)
{
    const struct trace_settings *settings = &agent->settings->trace;
    enum error_code code = trace_open(settings->path, settings->bytes_max, &agent->trace, err);

    agent->tracer = (struct policy_tracer){.line = on_trace_line, .context = agent};
    if (code == ERR_OK)
        policy_trace_new(&agent->tracer, clock_now_us());
    return code;
}

/* What of the settings the step wants to know. */
static void pass_settings(struct agent *agent)
{
    const struct agent_settings *settings = agent->settings;
    struct step_facts *facts = &agent->step.facts;

    facts->settings = (struct policy_settings){.heartbeat_us = settings->group.heartbeat_us,
                                               .election_us = settings->group.election_us,
                                               .has_vip = settings->vip_address[0] != '\0',
                                               .kind = settings->database.kind};
    dynamic_from_file(settings, &facts->settings);
    facts->database_host = settings->database.host;
    facts->database_port = settings->database.port;
    facts->program_version = MHA_VERSION;
    facts->feature_level = LEVEL_NEWEST;
}

enum error_code agent_start(struct agent *agent, struct event_base *base, struct agent_settings *settings,
                            const char *config_path, const char *dbworker_program,
                            const char *rebuild_program, struct error *err)
{
    static const struct group_callbacks callbacks = {.apply = agent_apply,
                                                     .changed = on_changed,
                                                     .message = on_message,
                                                     .arbiter_message = on_arbiter_message,
                                                     .needs_old_key = ask_jobs_about_keys,
                                                     .fatal = on_fatal,
                                                     .pack_state = agent_pack_state,
                                                     .restore_state = agent_restore_state,
                                                     .read_done = on_read_done};
    struct group_config config = {.cluster = settings->group.cluster,
                                  .name = settings->group.node,
                                  .keyring = &settings->group.keyring,
                                  .host_of = settings->group.cluster,
                                  .data_dir = settings->data_dir,
                                  .site = settings->group.site,
                                  .heartbeat_us = settings->group.heartbeat_us,
                                  .election_us = settings->group.election_us,
                                  .node_count = settings->group.node_count,
                                  .nodes = settings->group.nodes};
    char text[RECEIVED_TEXT_BYTES];

    memset(agent, 0, sizeof *agent);
    agent->base = base;
    agent->settings = settings;
    agent->vip_address = settings->vip_address;
    agent->config_path = config_path;
    agent->dbworker_program = dbworker_program;
    step_init(&agent->step);
    pass_settings(agent);
    snprintf(agent->dbworker_lock, sizeof agent->dbworker_lock, "%s/" WORKER_LOCK_FILE, settings->data_dir);
    snprintf(agent->received_path, sizeof agent->received_path, "%s/" RECEIVED_FILE, settings->data_dir);
    note_read(agent->received_path, text, sizeof text);
    received_read(text, &agent->step.received);
    snprintf(agent->promotion_path, sizeof agent->promotion_path, "%s/" VERIFY_FILE, settings->data_dir);
    note_read(agent->promotion_path, text, sizeof text);
    verify_read(text, &agent->step.promotion);
    read_evidence(agent);
    cluster_state_init(&agent->state);
    if (settings->trace.path[0])
        TRY(open_trace(agent, err));
    config.trace = agent->trace;
    if (!(agent->stalls = stalls_new()))
        return error_set(err, ERR_NO_MEMORY, "no memory for the agent's tally of stalls");
    TRY(make_events(agent, err));
    agent->rebuild_program = rebuild_program;
    TRY(agent_open_rebuild(agent, rebuild_program, err));
    TRY(net_new(base, &agent->net, err));
    TRY(group_open(base, agent->net, &config, &callbacks, agent, &agent->group, err));
    TRY(agent_note_unsynced(agent, err));
    TRY(net_listen(agent->net, settings->listen, err));
    group_status(agent->group, &agent->raft);
    agent->known_index = agent->raft.last_index;
    TRY(agent_open_addresses(agent, err));
    if (settings->vip_address[0])
        TRY(vip_clients_new(base, settings->vip_socket, settings->vip_address, &settings->vips, pass_clients,
                            agent, &agent->vip_clients, err));
    agent_spawn_worker(agent);
    agent_wake(agent);
    return ERR_OK;
}

void agent_stop(struct agent *agent)
{
    if (agent->step.stopping)
        return;
    log_notice("stopping%s", agent->state.pause.id ? " during a pause: the database is left as it is" : "");
    step_stop(&agent->step, clock_now_us());
    agent_send_report(agent);
    agent_wake(agent);
}

void agent_free(struct agent *agent)
{
    if (agent->worker) {
        dbworker_stop(agent->worker);
        dbworker_free(agent->worker);
    }
    run_watch_stop(&agent->server_command);
    rebuild_child_free(agent->rebuild);
    vip_editor_close(&agent->vip_editor);
    agent_close_addresses(agent);
    vip_clients_free(agent->vip_clients);
    group_close(agent->group);
    net_free(agent->net);
    timer_free(agent->timer);
    stalls_free(agent->stalls);
    far_lag_free(&agent->far_lag);
    policy_tracer_end(&agent->tracer);
    trace_close(agent->trace);
    for (unsigned i = 0; i < agent->node_count; i++)
        mha__agent_message__free_unpacked(agent->nodes[i].message, NULL);
    loop_free_event(&agent->turn);
    loop_free_event(&agent->worker_timer);
    loop_free_event(&agent->report_timer);
}
