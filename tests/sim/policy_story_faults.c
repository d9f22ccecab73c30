/* The commands of a story that break or mend something. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/agent.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/database.h"
#include "tests/sim/policy_story_expect.h"
#include "tests/sim/vip.h"

static const char *const op_names[] = {
    [DB_OP_FENCE] = "fence", [DB_OP_CLOSE] = "close",         [DB_OP_FREEZE] = "freeze",
    [DB_OP_DRAIN] = "drain", [DB_OP_FOLLOW] = "follow",       [DB_OP_PROMOTE] = "promote",
    [DB_OP_OPEN] = "open",   [DB_OP_SET_COMMIT_RULE] = "rule"};

static const struct {
    const char *name;
    enum process process;
} processes[] = {{"server", PROCESS_SERVER},
                 {"agent", PROCESS_AGENT},
                 {"worker", PROCESS_WORKER},
                 {"vipd", PROCESS_VIPD},
                 {"host", PROCESS_KERNEL}};

static bool find_process(struct policy_story *story, const char *name, enum process *process)
{
    for (size_t i = 0; i < sizeof processes / sizeof processes[0]; i++) {
        *process = processes[i].process;
        if (strcmp(processes[i].name, name) == 0)
            return true;
    }
    return story_fail(&story->base, "'%s' is not a process", name);
}

static bool do_power(struct policy_story *story, unsigned count, char **words)
{
    for (unsigned i = 1; i < count; i++) {
        unsigned host;
        if (!story_node(&story->base, words[i], &host))
            return false;
        if (strcmp(words[0], "on") == 0)
            cluster_power_on(story->cluster, host);
        else
            cluster_power_off(story->cluster, host);
    }
    return true;
}

static bool do_kill(struct policy_story *story, unsigned count, char **words)
{
    enum process process;
    unsigned host;

    if (count != 3 || !find_process(story, words[1], &process) || !story_node(&story->base, words[2], &host))
        return false;
    cluster_kill(story->cluster, host, process);
    return true;
}

static bool do_compact(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    world_compact(story->cluster->world, host);
    return true;
}

static bool do_restart(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    cluster_restart_server(story->cluster, host);
    return true;
}

static bool do_stop(struct policy_story *story, unsigned count, char **words)
{
    enum process process;
    unsigned host;
    uint64_t us;

    if (count != 4 || !find_process(story, words[1], &process) ||
        !story_node(&story->base, words[2], &host) || !story_time(words[3], &us))
        return false;
    if (process == PROCESS_KERNEL)
        cluster_stop_host(story->cluster, host, us);
    else
        cluster_stop(story->cluster, host, process, us);
    return true;
}

static bool do_stays_down(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !story_node(&story->base, words[1], &host))
        return false;
    story->cluster->faults.agent_stays_down[host] = true;
    return true;
}

static bool do_crash(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 5 || strcmp(words[2], "after") != 0 || !story_node(&story->base, words[1], &host))
        return false;
    world_crash_after(story->base.world, host, strtoull(words[3], NULL, 10), 500);
    return true;
}

static bool do_told_to_stop(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    agent_tell_to_stop(story->cluster, host);
    return true;
}

static bool do_install(struct policy_story *story, unsigned count, char **words)
{
    for (unsigned i = 1; i < count; i++) {
        unsigned host;
        if (!policy_story_host(story, words[i], &host))
            return false;
        story->cluster->hosts[host].installed_level = LEVEL_NEWEST;
    }
    return true;
}

static bool do_site(struct policy_story *story, unsigned count, char **words)
{
    unsigned host, site = policy_story_site(words[2], strlen(words[2]));

    if (count != 3 || !story_node(&story->base, words[1], &host) || (!site && strcmp(words[2], "none") != 0))
        return false;
    story->cluster->hosts[host].site_in_file = site;
    return true;
}

static bool do_syncs_again(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    story->cluster->hosts[host].unsynced = false;
    return true;
}

static bool do_put_back(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    story->cluster->hosts[host].installed_level = LEVEL_FIRST;
    return true;
}

static bool do_late_lease(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    return vip_deliver_late(story->cluster, host, 0) ||
           story_fail(&story->base, "no earlier agent of %s has sent a lease", words[1]);
}

static bool do_cut(struct policy_story *story, unsigned count, char **words)
{
    unsigned middle = 1;

    while (middle < count && words[middle][0] != '|' && words[middle][0] != '>')
        middle++;
    if (middle == 1 || middle + 1 >= count)
        return story_fail(&story->base, "cut NODES | NODES, or cut NODES > NODES");
    for (unsigned a = 1; a < middle; a++) {
        for (unsigned b = middle + 1; b < count; b++) {
            unsigned from, to;
            if (!story_node(&story->base, words[a], &from) || !story_node(&story->base, words[b], &to))
                return false;
            world_cut(story->base.world, from, to, true);
            if (words[middle][0] == '|')
                world_cut(story->base.world, to, from, true);
        }
    }
    return true;
}

static bool do_rule(struct policy_story *story, unsigned count, char **words)
{
    struct world_rule rule = {.action = strcmp(words[0], "drop") == 0 ? WORLD_DROP : WORLD_DELAY};

    if (count < 5 || !story_kind(&story->base, words[1], &rule.kind) ||
        !story_node(&story->base, words[2], &rule.from) || !story_node(&story->base, words[4], &rule.to) ||
        (rule.action == WORLD_DELAY && (count != 6 || !story_time(words[5], &rule.delay_us))))
        return false;
    return world_add_rule(story->base.world, &rule);
}

static bool do_heal(struct policy_story *story, unsigned count, char **words)
{
    (void)count, (void)words;
    world_heal(story->base.world);
    return true;
}

static bool do_applier(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;
    uint64_t us;

    if (count != 4 || !policy_story_host(story, words[1], &host) || !story_time(words[3], &us))
        return false;
    story->cluster->hosts[host].server->applier_held_until_us = story->base.world->now_us + us;
    story->cluster->config.tells_backlog |= strcmp(words[2], "busy") == 0;
    return true;
}

static bool do_replication(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    return count == 4 && policy_story_host(story, words[2], &host) &&
           story_time(words[3], &story->cluster->faults.replication_delay_us[host]);
}

/* Two words of which the second says whether it is the fault or its end. */
static bool do_switch(struct policy_story *story, unsigned count, char **words)
{
    struct cluster_faults *faults = &story->cluster->faults;
    unsigned host;
    bool fault;

    if (count != 3 || !policy_story_host(story, words[1], &host))
        return false;
    fault = strcmp(words[2], "works") != 0 && strcmp(words[2], "accepted") != 0;
    if (strcmp(words[0], "disk") == 0)
        story->cluster->hosts[host].server->disk_hangs = fault;
    else if (strcmp(words[0], "log") == 0)
        story->cluster->hosts[host].server->log_lost = fault;
    else if (strcmp(words[0], "address") == 0)
        faults->vip_refused[host] = fault;
    else if (strcmp(words[0], "account") == 0)
        faults->account_refused[host] = fault;
    else
        faults->start_fails[host] = fault;
    return true;
}

static bool do_reset(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    server_reset_numbers(story->cluster, host);
    return true;
}

static bool do_errant(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count > 3 || !policy_story_host(story, words[1], &host))
        return false;
    for (unsigned long left = count == 3 ? strtoul(words[2], NULL, 10) : 1; left > 0; left--)
        server_write_errant(story->cluster, host);
    return true;
}

static bool do_skips(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    story->cluster->hosts[host].server->skips = true;
    return true;
}

static bool do_goes_back(struct policy_story *story, unsigned count, char **words)
{
    unsigned host, lost;
    struct log *log;

    if (count != 3 || !policy_story_host(story, words[1], &host))
        return false;
    log = &story->cluster->hosts[host].server->log;
    lost = (unsigned)strtoul(words[2], NULL, 10);
    if (lost > log->count)
        return story_fail(&story->base, "%s has only %u transactions", words[1], log->count);
    log_cut(log, log->count - lost);
    return true;
}

static bool do_loses(struct policy_story *story, unsigned count, char **words)
{
    unsigned host, lost = (unsigned)strtoul(words[2], NULL, 10);

    if (count != 3 || !policy_story_host(story, words[1], &host))
        return false;
    if (strcmp(words[0], "promotion-loses") == 0) {
        story->cluster->faults.promotion_loses[host] = lost;
        return true;
    }
    server_receiver_stop(story->cluster, host);
    server_lose_tail(story->cluster->hosts[host].server, lost);
    postgres_promote(story->cluster, host);
    return true;
}

static bool do_rule_removed(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    story->cluster->faults.rule_removed = true;
    if (story->cluster->config.kind == SERVER_NAMED_WAIT)
        postgres_set_rule(story->cluster, host, (struct named_rule){.acks = 0});
    else
        server_set_rule(story->cluster, host, 0);
    return true;
}

static bool do_replicates_anew(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count > 3 || !policy_story_host(story, words[1], &host))
        return false;
    if (count == 3 && strcmp(words[2], "mute") == 0)
        story->cluster->hosts[host].server->acknowledging = false;
    server_restart_replication(story->cluster, host);
    return true;
}

static bool do_replicates_no_more(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    server_replication_stop(story->cluster, host);
    return true;
}

static bool do_reconnects(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    server_lose_connection(story->cluster, host);
    return true;
}

static bool do_busy_process(struct policy_story *story, unsigned count, char **words)
{
    struct cluster_faults *faults = &story->cluster->faults;
    uint64_t *until_us = strcmp(words[0], "walsender") == 0 ? faults->sender_busy_until_us
                                                            : faults->checkpointer_busy_until_us;
    unsigned host;
    uint64_t us;

    if (!policy_story_host(story, words[count - 3], &host) || !story_time(words[count - 1], &us))
        return false;
    until_us[host] = story->base.world->now_us + us;
    return true;
}

static bool do_applies_late(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    server_delay_applier(story->cluster, host, true);
    return true;
}

static bool do_fails(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 3 || !policy_story_host(story, words[1], &host))
        return false;
    if (strcmp(words[2], "record") == 0) {
        story->cluster->faults.record_refused[host] = true;
        return true;
    }
    for (unsigned op = 1; op <= DB_OP_SET_COMMIT_RULE; op++)
        if (strcmp(op_names[op], words[2]) == 0) {
            story->cluster->faults.op_fails_permille[host][op] = 1000;
            return true;
        }
    return story_fail(&story->base, "'%s' is not an operation", words[2]);
}

static bool do_works(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 2 || !policy_story_host(story, words[1], &host))
        return false;
    story->cluster->faults.record_refused[host] = false;
    memset(story->cluster->faults.op_fails_permille[host], 0,
           sizeof story->cluster->faults.op_fails_permille[host]);
    return true;
}

const struct policy_story_command policy_story_faults[] = {
    {"on", 2, do_power},
    {"off", 2, do_power},
    {"kill", 3, do_kill},
    {"stop", 4, do_stop},
    {"restart", 2, do_restart},
    {"compact", 2, do_compact},
    {"stays-down", 2, do_stays_down},
    {"crash", 5, do_crash},
    {"told-to-stop", 2, do_told_to_stop},
    {"install", 2, do_install},
    {"put-back", 2, do_put_back},
    {"site", 3, do_site},
    {"syncs-again", 2, do_syncs_again},
    {"late-lease", 2, do_late_lease},
    {"cut", 4, do_cut},
    {"heal", 1, do_heal},
    {"drop", 5, do_rule},
    {"delay", 6, do_rule},
    {"replication", 4, do_replication},
    {"applier", 4, do_applier},
    {"disk", 3, do_switch},
    {"log", 3, do_switch},
    {"address", 3, do_switch},
    {"account", 3, do_switch},
    {"start", 3, do_switch},
    {"errant", 2, do_errant},
    {"skips", 2, do_skips},
    {"goes-back", 3, do_goes_back},
    {"promotion-loses", 3, do_loses},
    {"promotes-itself", 3, do_loses},
    {"rule-removed", 2, do_rule_removed},
    {"reset", 2, do_reset},
    {"replicates-anew", 2, do_replicates_anew},
    {"replicates-no-more", 2, do_replicates_no_more},
    {"reconnects", 2, do_reconnects},
    {"checkpointer", 4, do_busy_process},
    {"walsender", 5, do_busy_process},
    {"applies-late", 2, do_applies_late},
    {"fails", 3, do_fails},
    {"works", 2, do_works},
    {0},
};
