/* gather.c - what is: raft, the worker, vipd and the others' reports, as the step's facts. */
#include <stdlib.h>
#include <string.h>

#include "agent/agent.h"
#include "agent/rebuild/restore_files.h"
#include "common/base/clock.h"
#include "common/base/message_texts.h"
#include "common/base/private.h"

static struct agent_node *find_node(struct agent *agent, uint64_t id) /* made when new; NULL: too many */
{
    for (unsigned i = 0; i < agent->node_count; i++)
        if (agent->nodes[i].id == id)
            return &agent->nodes[i];
    if (agent->node_count == POLICY_NODES_MAX)
        return NULL;
    agent->nodes[agent->node_count] = (struct agent_node){.id = id};
    return &agent->nodes[agent->node_count++];
}

void agent_take_report(struct agent *agent, uint64_t from, Mha__AgentMessage *message)
{
    struct agent_node *node = find_node(agent, from);

    if (!node || !message->report->database) {
        mha__agent_message__free_unpacked(message, NULL);
        return;
    }
    mha__agent_message__free_unpacked(node->message, NULL);
    node->message = message;
    node->reported_us = clock_now_us();
    agent_gather(agent);
}

static void gather_local(struct agent *agent)
{
    struct step_facts *facts = &agent->step.facts;

    group_status(agent->group, &agent->raft);
    facts->now_us = clock_now_us();
    facts->id = group_id(agent->group);
    facts->raft = &agent->raft;
    facts->state = &agent->state;
    facts->applied_index = agent->applied_index;
    facts->cannot_apply = group_cannot_apply(agent->group);
    facts->has_worker = agent->worker != NULL;
    facts->fencing = agent->worker && dbworker_fencing(agent->worker);
    facts->db = agent->worker ? dbworker_observation(agent->worker) : NULL;
    facts->server_command = agent->server_command.run.child.pid != 0;
    agent_gather_addresses(agent);
    facts->restoring = restore_files_locked(agent->settings->data_dir);
    if (agent->settings->database.kind->galera && !facts->restoring &&
        rebuild_child_unfinished(agent->rebuild))
        restore_files_abandon(agent->settings->data_dir);
    facts->restored = restore_files_read_note(agent->settings->data_dir);
    restore_files_read_kept(agent->settings->data_dir, facts->restored != 0, &agent->kept);
    facts->kept = agent->kept.list;
    facts->kept_count = agent->kept.count;
    facts->rebuilding = rebuild_child_running(agent->rebuild);
    facts->rebuild_unfinished = rebuild_child_unfinished(agent->rebuild);
    facts->rebuild = rebuild_child_state(agent->rebuild);
    facts->archived = agent->archived;
    facts->archive_error = agent->archive_error;
    facts->set_aside = agent->set_aside;
}

/* Reports of former members make room for those of new ones. */
static void forget_former(struct agent *agent)
{
    unsigned members = group_member_count(agent->group);

    for (unsigned i = agent->node_count; i-- > 0;) {
        struct group_member member;
        bool is_member = false;
        for (unsigned k = 0; k < members && !is_member; k++) {
            group_member_at(agent->group, k, &member);
            is_member = member.id == agent->nodes[i].id;
        }
        if (is_member)
            continue;
        mha__agent_message__free_unpacked(agent->nodes[i].message, NULL);
        agent->nodes[i] = agent->nodes[--agent->node_count];
    }
}

static void gather_members(struct agent *agent)
{
    struct step_facts *facts = &agent->step.facts;
    unsigned members = group_member_count(agent->group);

    forget_former(agent);
    facts->member_count = 0;
    for (unsigned i = 0; i < members && facts->member_count < POLICY_NODES_MAX; i++) {
        struct step_member *told = &facts->members[facts->member_count++];
        struct group_member member;
        const struct agent_node *heard;
        group_member_at(agent->group, i, &member);
        *told = (struct step_member){.node = {.id = member.id,
                                              .name = member.name,
                                              .arbiter = member.arbiter,
                                              .learner = !member.voter,
                                              .self = member.self,
                                              .outside = member.self && member.outside,
                                              .tells_site = member.site != NULL,
                                              .site = member.site ? member.site->name : "",
                                              .distant = member.site && member.site->distant,
                                              .heard_us = member.heard_us},
                                     .connected = member.connected};
        if (!member.self && member.id && (heard = find_node(agent, member.id)) && heard->message) {
            told->node.report = heard->message->report;
            told->node.reported_us = heard->reported_us;
        }
    }
}

/* NULL: none. */
static const char *failing_operation(struct agent *agent)
{
    const struct step *step = &agent->step;
    const char *text = failures_text(&agent->start_failures, step->facts.now_us, step->facts.server_command);
    const char *cause =
        failures_text(&agent->server_failures, step->facts.now_us, step->facts.server_command);

    if (cause)
        text = cause;
    for (enum db_op op = DB_OP_NONE; op < DB_OPS; op++) {
        bool running = op == DB_OP_FENCE ? step->facts.fencing : op == step->running_op;
        const char *failing = failures_text(&agent->op_failures[op], step->facts.now_us, running);
        if (!text)
            text = failing;
    }
    return text;
}

/* The parts of the report that only the status uses. */
static void complete_report(struct agent *agent)
{
    const char *failing = failing_operation(agent);

    agent->step.report.checks_made = agent->checks_made + 1;
    agent->step.report.takeover_most_ms = agent->settings->takeover_most_ms;
    agent->step.report.makes_backups = agent->makes_backups;
    agent->step.report.failing = (char *)(failing ? failing : "");
}

void agent_gather(struct agent *agent)
{
    gather_local(agent);
    gather_members(agent);
    step_gather(&agent->step);
    complete_report(agent);
}

/* An older release would show private text to everybody. */
static bool all_know_private_text(struct agent *agent)
{
    for (unsigned i = 0; agent->state.level < LEVEL_DOUBT && i < group_member_count(agent->group); i++) {
        struct group_member member;
        bool knows = false;

        group_member_at(agent->group, i, &member);
        for (unsigned k = 0; k < agent->node_count; k++)
            knows |= agent->nodes[k].id == member.id && agent->nodes[k].message &&
                     agent->nodes[k].message->report->feature_level >= LEVEL_DOUBT;
        if (!knows && !member.arbiter && member.id != group_id(agent->group))
            return false;
    }
    return true;
}

void agent_send(struct agent *agent, uint64_t to, uint8_t *bytes, size_t size)
{
    if (private_is_in(bytes, size) && !all_know_private_text(agent))
        size = message_hide_private(&mha__agent_message__descriptor, bytes, size);
    group_send(agent->group, to, bytes, size);
}

void agent_send_report(struct agent *agent)
{
    Mha__AgentMessage message = MHA__AGENT_MESSAGE__INIT;
    uint8_t stack[4096];
    uint8_t *bytes = stack;
    size_t size;

    if (!group_formed(agent->group))
        return;
    gather_local(agent);
    step_report(&agent->step);
    complete_report(agent);
    message.body_case = MHA__AGENT_MESSAGE__BODY_REPORT;
    message.report = &agent->step.report;
    size = mha__agent_message__get_packed_size(&message);
    if (size > sizeof stack && !(bytes = malloc(size)))
        return;
    mha__agent_message__pack(&message, bytes);
    agent_send(agent, 0, bytes, size);
    agent->report_term = agent->raft.term;
    agent->report_due = false;
    if (bytes != stack)
        free(bytes);
}

bool agent_member_named(const struct agent *agent, const char *name, struct group_member *out)
{
    unsigned members = group_member_count(agent->group);

    for (unsigned i = 0; i < members; i++) {
        group_member_at(agent->group, i, out);
        if (strcmp(out->name, name) == 0)
            return true;
    }
    return false;
}

const char *agent_node_name(const struct agent *agent, uint64_t id)
{
    for (unsigned i = 0; i < agent->step.input.node_count; i++)
        if (agent->step.input.nodes[i].id == id)
            return agent->step.input.nodes[i].name;
    return "an unknown node";
}
