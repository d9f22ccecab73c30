#include <stdio.h>
#include <stdlib.h>

#include "agent/api/api.h"
#include "agent/api/check/lasting.h"
#include "agent/api/links/backups.h"
#include "agent/api/links/jobs.h"
#include "agent/api/requests/config.h"
#include "agent/cluster/doubt.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/vip.h"
#include "common/group/facts.h"
#include "common/group/generation.h"
#include "common/status/finding.h"
#include "common/status/status.h"

/* Asked seldom: some file systems take their time over that, and heartbeats wait. */
#define DISK_PROBE_US 60000000u
#define TRIES_SHOWN_MAX 128

struct status_storage {
    Mha__StatusReply reply; /* first: api_status_free casts back */
    Mha__NodeStatus nodes[POLICY_NODES_MAX];
    Mha__NodeStatus *pointers[POLICY_NODES_MAX];
    struct group_non_member_list non_members;
    struct config_status config;
    char changing[256];
    char summary[512];
    char upgrade[512];
    struct verdict verdict;
    Mha__Verdict verdict_message;
    Mha__SiteVerdict sites[POLICY_NODES_MAX], *site_pointers[POLICY_NODES_MAX];
    Mha__Finding *findings[LASTING_MAX]; /* those of one node stand together */
    Mha__BackupState backups[POLICY_NODES_MAX], second_backups[POLICY_NODES_MAX];
    struct doubt_words doubt_words[POLICY_NODES_MAX];
    Mha__Finding doubts[POLICY_NODES_MAX];
    char settled[VERIFY_POSITION_BYTES];
    Mha__TryResult tries[TRIES_SHOWN_MAX];
    Mha__TryResult *try_pointers[TRIES_SHOWN_MAX];
};

/* Everything but `state` points into the agent, which lives longer than the packing of the reply. */
static void fill_node(const struct policy_input *input, const struct policy_node *node, Mha__NodeStatus *out)
{
    const Mha__NodeReport *report = node->report;
    bool reachable = policy_node_reachable(input, node);

    mha__node_status__init(out);
    out->id = node->id;
    out->name = (char *)node->name;
    out->kind = node->arbiter ? MHA__MEMBER_KIND__MEMBER_ARBITER : MHA__MEMBER_KIND__MEMBER_DATA;
    out->self = node->self;
    out->reachable = reachable;
    out->heard_ms_ago = node->heard_us ? (input->now_us - node->heard_us) / 1000 : 0;
    out->role = (char *)policy_node_role(input, node);
    out->leader = node->id != 0 && node->id == input->raft->leader;
    out->in_sync = policy_mode(input)->in_sync(input, node);
    if (!report)
        return;
    out->database = report->database;
    out->vip = report->vip;
    if (report->readers)
        out->reader_obstacle = report->readers->obstacle;
    out->promotable = report->promotable;
    out->waiting_for = report->waiting_for;
    out->program_version = report->program_version;
    out->rebuild = report->rebuild;
    out->set_aside = report->set_aside;
    out->kept = report->kept;
    out->n_kept = report->n_kept;
    out->database_host = report->database_host;
    out->database_port = report->database_port;
    if (reachable)
        out->failing = report->failing;
}

static void fill_sites(struct status_storage *storage)
{
    Mha__Verdict *message = &storage->verdict_message;

    message->in_two_sites = storage->verdict.spread == SPREAD_TWO_SITES;
    message->in_one_site = storage->verdict.spread == SPREAD_ONE_SITE;
    message->sites = storage->site_pointers;
    message->n_sites = storage->verdict.site_count;
    for (size_t i = 0; i < message->n_sites; i++) {
        struct site_verdict *site = &storage->verdict.sites[i];
        Mha__SiteVerdict *out = message->sites[i] = &storage->sites[i];

        mha__site_verdict__init(out);
        out->name = (char *)site->name;
        out->survivable = site->survivable;
        out->lacks = site->lag_text;
        out->lag_is_known = site->lag.bound == FAR_LOSS_AT_MOST;
        out->lag_ms = site->lag.lag_us / 1000;
        out->unseen_ms = site->lag.unseen_us / 1000;
        out->missing_transactions = site->lag.transactions;
        out->missing_bytes = site->lag.bytes;
    }
}

static void fill_verdict(const struct agent *agent, const struct policy_input *input, uint64_t asked_us,
                         struct status_storage *storage)
{
    size_t used = 0;

    verdict_make(input, &agent->findings, asked_us, &storage->verdict);
    mha__verdict__init(&storage->verdict_message);
    storage->verdict_message.successors = storage->verdict.successors;
    storage->verdict_message.takeover_ms = storage->verdict.takeover.ms;
    storage->verdict_message.takeover_doubt = storage->verdict.takeover.why_uncertain;
    storage->verdict_message.redundancy_lost = storage->verdict.redundancy_lost;
    storage->verdict_message.promises_broken = storage->verdict.promises_broken;
    fill_sites(storage);
    storage->reply.verdict = &storage->verdict_message;
    storage->reply.if_one_fails = storage->verdict.if_one_fails;
    for (unsigned i = 0; i < input->node_count; i++) {
        Mha__NodeStatus *node = &storage->nodes[i];
        const struct node_health *health = &storage->verdict.health[i];
        struct group_member member;
        group_member_at(agent->group, i, &member);
        node_set_health(node, health->cause,
                        !node->self && !node->reachable && member.trouble[0] ? member.trouble : health->text);
        node->findings = &storage->findings[used];
        for (size_t k = 0; k < agent->findings.count && used < LASTING_MAX; k++)
            if (verdict_counts(input, &input->nodes[i], agent->findings.items[k])) {
                storage->findings[used++] = agent->findings.items[k];
                node->n_findings++;
            }
    }
}

static void fill_doubts(const struct policy_input *input, struct status_storage *storage)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        Mha__Finding *doubt = &storage->doubts[i];
        if (!policy_describe_doubt(input, &input->nodes[i], &storage->doubt_words[i]))
            continue;
        mha__finding__init(doubt);
        doubt->name = (char *)finding_name(FINDING_DATA_IN_DOUBT);
        doubt->subject = (char *)finding_subject(FINDING_DATA_IN_DOUBT);
        doubt->node = (char *)input->nodes[i].name;
        doubt->problem = storage->doubt_words[i].problem;
        doubt->remedy = storage->doubt_words[i].remedy;
        doubt->fatal = true;
        storage->nodes[i].doubt = doubt;
    }
}

static void fill_tries(const struct agent *agent, struct status_storage *storage)
{
    uint64_t now_us = agent->step.input.now_us;
    uint64_t age_ms = now_us > agent->tries_us ? (now_us - agent->tries_us) / 1000 : 0;

    storage->reply.tries = storage->try_pointers;
    for (size_t i = 0; i < agent->tries.count && i < TRIES_SHOWN_MAX; i++) {
        storage->tries[i] = *agent->tries.items[i];
        storage->tries[i].unproven_ms += age_ms;
        storage->try_pointers[storage->reply.n_tries++] = &storage->tries[i];
    }
}

/* The policy's summary goes by what the primary says of itself. */
static void correct_summary(struct status_storage *storage)
{
    const Mha__Finding *failed = status_why_unwritable(&storage->reply);

    if (failed)
        snprintf(storage->summary, sizeof storage->summary, "%s is open, but clients cannot write: %s",
                 failed->node, failed->problem);
}

static void fill_members(struct agent *agent, struct status_storage *storage)
{
    group_fill_non_members(agent->group, agent->step.input.now_us, &storage->non_members, &storage->reply);
    storage->reply.changing =
        (char *)group_changing(agent->group, storage->changing, sizeof storage->changing);
    storage->reply.removed = (char *)group_removed(agent->group);
    storage->reply.generation_s = group_generation_s(agent->group);
}

static void fill_backups(struct agent *agent, struct status_storage *storage)
{
    const struct policy_input *input = &agent->step.input;

    settled_update(&agent->settled, &agent->step.tracker, input);
    if (position_format(&agent->settled.position, storage->settled, sizeof storage->settled))
        storage->reply.settled = storage->settled;
    for (unsigned i = 0; i < input->node_count; i++) {
        if (backups_state(agent->backups, &input->nodes[i], &storage->backups[i]))
            storage->nodes[i].backup = &storage->backups[i];
        if (backups_second_state(agent->backups, &input->nodes[i], &storage->second_backups[i]))
            storage->nodes[i].second_backup = &storage->second_backups[i];
    }
}

static void fill_host(struct agent *agent, Mha__StatusReply *out)
{
    struct group_stalls stalls = group_stalls(agent->group);
    uint64_t now_us = agent->step.input.now_us;

    if (!agent->disk_probed_us || now_us >= agent->disk_probed_us + DISK_PROBE_US) {
        agent->disk_probed_us = now_us;
        agent->disk_known = group_disk_free(agent->settings->data_dir, &agent->disk_free_mb);
    }
    out->machine_stalls = stalls.machine;
    out->disk_stalls = stalls.disk;
    out->tells_host = agent->disk_known;
    out->disk_free_mb = agent->disk_free_mb;
    out->jobs = agent->jobs ? jobs_link_summary(agent->jobs) : NULL;
}

Mha__StatusReply *api_status_make(struct agent *agent, uint64_t asked_us)
{
    struct status_storage *storage = calloc(1, sizeof *storage);
    const struct policy_input *input = &agent->step.input;
    struct policy_input for_status;
    unsigned reachable = 0, voters = 0;

    if (!storage)
        return NULL;
    agent_gather(agent);
    mha__status_reply__init(&storage->reply);
    storage->reply.cluster = (char *)agent->settings->group.cluster;
    storage->reply.self = (char *)agent->settings->group.node;
    storage->reply.no_database = agent->settings->database.kind->queue_only;
    storage->reply.term = agent->raft.term;
    storage->reply.leader = (char *)"";
    storage->reply.formed = group_formed(agent->group);
    storage->reply.vip = (char *)policy_vip_in_service(input);
    storage->reply.vip_holder = (char *)(policy_vip_holder(input) ? policy_vip_holder(input)->name : "");
    storage->reply.applied_index = agent->applied_index;
    storage->reply.state = cluster_state_to_message(&agent->state);
    if (agent->raft.lease_until_us > input->now_us)
        storage->reply.lease_ms = (agent->raft.lease_until_us - input->now_us) / 1000;
    storage->reply.primary_until_us = agent->step.leased_epoch ? agent->step.leased_until_us : 0;
    api_config_status(agent, &storage->config, &storage->reply);
    storage->reply.feature_level = agent->state.level;
    policy_explain_level(input, storage->upgrade, sizeof storage->upgrade);
    storage->reply.upgrade = storage->upgrade;
    storage->reply.n_nodes = input->node_count;
    storage->reply.nodes = storage->pointers;
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        struct group_member member;
        fill_node(input, node, &storage->nodes[i]);
        storage->pointers[i] = &storage->nodes[i];
        group_member_at(agent->group, i, &member);
        storage->nodes[i].address = (char *)member.address;
        storage->nodes[i].voter = member.voter;
        storage->nodes[i].voteless = member.voteless;
        voters += member.voter;
        reachable += member.voter && storage->nodes[i].reachable;
        if (storage->nodes[i].leader)
            storage->reply.leader = (char *)node->name;
    }
    storage->reply.has_quorum = reachable > voters / 2;
    fill_host(agent, &storage->reply);
    for_status = *input;
    for_status.jobs = storage->reply.jobs;
    for_status.far_lag = &agent->far_lag;
    fill_verdict(agent, &for_status, asked_us, storage);
    fill_doubts(input, storage);
    fill_tries(agent, storage);
    fill_members(agent, storage);
    fill_backups(agent, storage);
    policy_mode(input)->summary(&for_status, storage->summary, sizeof storage->summary);
    correct_summary(storage);
    if (group_is_unreachable(agent->group, storage->summary, sizeof storage->summary) ||
        group_removed(agent->group)[0])
        storage->upgrade[0] = '\0'; /* the level in force is not known here */
    storage->reply.summary = (char *)(!storage->reply.formed      ? group_forming(agent->group)
                                      : storage->reply.removed[0] ? storage->reply.removed
                                                                  : storage->summary);
    if (!storage->reply.state) {
        free(storage);
        return NULL;
    }
    return &storage->reply;
}

void api_status_free(Mha__StatusReply *status)
{
    mha__cluster_state__free_unpacked(status->state, NULL);
    free(status);
}
