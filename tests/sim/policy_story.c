#include "tests/sim/policy_story.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/agent.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/database.h"
#include "tests/sim/policy_story_expect.h"
#include "tests/sim/restore.h"

bool policy_story_host(struct policy_story *story, const char *name, unsigned *host)
{
    if (!story_node(&story->base, name, host))
        return false;
    return *host < story->cluster->data_count || story_fail(&story->base, "%s has no database", name);
}

unsigned policy_story_site(const char *name, size_t length)
{
    for (unsigned site = 1; site <= WORLD_SITES; site++)
        if (strlen(world_site_name(site)) == length && strncmp(world_site_name(site), name, length) == 0)
            return site;
    return 0;
}

/* ---- the cluster ---- */

static bool place_hosts(struct policy_story *story, unsigned site, const char *names,
                        struct cluster_config *config)
{
    for (; *names; names++) {
        unsigned host =
            *names >= 'X' ? config->world.data_nodes + (unsigned)(*names - 'X') : (unsigned)(*names - 'A');
        if (host >= config->world.data_nodes + config->world.arbiters || host >= WORLD_NODES_MAX)
            return story_fail(&story->base, "'%c' is not a node", *names);
        config->world.site_of[host] = site;
    }
    config->program_level = LEVEL_NEWEST;
    return true;
}

static bool option(struct policy_story *story, const char *word, struct cluster_config *config)
{
    const char *value = strchr(word, '=');
    uint64_t us = 0;

    static const char *const kinds[SERVER_KINDS] = {"mariadb", "mysql", "postgresql"};

    if (strcmp(word, "rejoin-auto") == 0) {
        config->rejoin_auto = true;
        return true;
    }
    if (value && strncmp(word, "available=", 10) == 0) {
        config->available = story_time(value + 1, &config->lag_most_us);
        return config->available;
    }
    if (strcmp(word, "unsynced") == 0) {
        config->unsynced = true;
        return true;
    }
    if (strcmp(word, "shared-account") == 0) {
        config->shared_account = true;
        return true;
    }
    if (strcmp(word, "tables-change") == 0) {
        config->tables_every = 1;
        return true;
    }
    if (strcmp(word, "no-vip") == 0) {
        config->has_vip = false;
        return true;
    }
    for (unsigned i = 0; i < SERVER_KINDS; i++)
        if (strcmp(word, kinds[i]) == 0) {
            config->kind = (enum server_kind)i;
            return true;
        }
    if (value && policy_story_site(word, (size_t)(value - word)))
        return place_hosts(story, policy_story_site(word, (size_t)(value - word)), value + 1, config);
    if (value && strncmp(word, "distant=", 8) == 0) {
        config->world.distant_site = policy_story_site(value + 1, strlen(value + 1));
        return config->world.distant_site != 0;
    }
    if (value && strncmp(word, "seed=", 5) == 0) {
        config->world.seed = strtoull(value + 1, NULL, 10);
        return true;
    }
    if (!value || !story_time(value + 1, &us))
        return story_fail(&story->base, "unknown option '%s'", word);
    if (strncmp(word, "E=", 2) == 0)
        config->world.election_us = us;
    else if (strncmp(word, "H=", 2) == 0)
        config->world.heartbeat_us = us;
    else if (strncmp(word, "net=", 4) == 0)
        config->world.net_min_us = config->world.net_max_us = us;
    else if (strncmp(word, "apart=", 6) == 0)
        config->world.apart_us = us;
    else if (strncmp(word, "far=", 4) == 0)
        config->world.far_us = us;
    else if (strncmp(word, "probe-timeout=", 14) == 0)
        config->probe_timeout_us = config->standstill_timeout_us = us;
    else if (strncmp(word, "start=", 6) == 0)
        config->start_min_us = config->start_max_us = us;
    else if (strncmp(word, "copy=", 5) == 0)
        config->copy_min_us = config->copy_max_us = us;
    else if (strncmp(word, "write=", 6) == 0)
        config->write_every_us = us;
    else
        return story_fail(&story->base, "unknown option '%s'", word);
    return true;
}

static bool do_cluster(struct policy_story *story, unsigned count, char **words)
{
    struct cluster_config config = cluster_default_config(0, 0);

    config.world.net_max_us = config.world.net_min_us =
        300; /* what is not told in a story is not by chance */
    config.world.disk_max_us = config.world.disk_min_us = 1000;
    config.world.apart_us = 10000;
    config.world.far_us = 50000;
    config.op_max_us = config.op_min_us = 500;
    config.apply_max_us = config.apply_min_us = 500;
    config.start_max_us = config.start_min_us = 400000;
    config.copy_max_us = config.copy_min_us = 500000;
    for (unsigned i = 1; i < count; i++) {
        bool name = words[i][1] == '\0';
        if (name && words[i][0] >= 'X')
            config.world.arbiters++;
        else if (name)
            config.world.data_nodes++;
        else if (!option(story, words[i], &config))
            return false;
    }
    if (story->cluster || config.world.data_nodes + config.world.arbiters > WORLD_NODES_MAX)
        return story_fail(&story->base, "one cluster, of at most %d nodes", WORLD_NODES_MAX);
    story->cluster = cluster_new(&config);
    story->base.world = story->cluster->world;
    story->base.begun_us = story->base.world->now_us;
    return true;
}

/* ---- requests ---- */

static bool ask(struct policy_story *story, enum agent_request request, unsigned to, uint64_t us,
                bool refused)
{
    unsigned leader = world_leader(story->base.world);
    char error[512] = "";
    bool accepted;

    if (leader >= story->cluster->data_count)
        return story_fail(&story->base, "nobody leads");
    accepted = agent_request(story->cluster, leader, request, to, us, error, sizeof error);
    if (accepted == refused)
        return story_fail(&story->base, "the request is %s%s", accepted ? "accepted" : "refused: ", error);
    return true;
}

static bool do_request(struct policy_story *story, unsigned count, char **words)
{
    enum agent_request request = strcmp(words[0], "switchover") == 0 ? REQUEST_SWITCHOVER : REQUEST_FAILOVER;
    bool refused = strcmp(words[count - 1], "refused") == 0;
    uint64_t us = 10000000;
    unsigned to;

    if (count < 3 || !policy_story_host(story, words[2], &to))
        return false;
    for (unsigned i = 3; i < count; i++) {
        if (strcmp(words[i], "old-primary-is-off") == 0)
            request = REQUEST_FAILOVER_OFF;
        else if (strncmp(words[i], "timeout=", 8) == 0 && !story_time(words[i] + 8, &us))
            return false;
    }
    return ask(story, request, to, us, refused);
}

static bool do_had_data(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    if (count != 3 || !policy_story_host(story, words[1], &host))
        return false;
    server_had_data(story->cluster, host, (unsigned)strtoul(words[2], NULL, 10));
    return true;
}

static bool do_runs_already(struct policy_story *story, unsigned count, char **words)
{
    unsigned host, source;

    if (!policy_story_host(story, words[1], &host))
        return false;
    source = host;
    if (count == 4 && !policy_story_host(story, words[3], &source))
        return false;
    server_runs_already(story->cluster, host, count == 3 && strcmp(words[2], "writable") == 0, source);
    return true;
}

static bool do_init(struct policy_story *story, unsigned count, char **words)
{
    bool refused = strcmp(words[count - 1], "refused") == 0;
    bool discard = count > 2 && strcmp(words[2], "discard-others") == 0;
    unsigned host;

    return policy_story_host(story, words[1], &host) &&
           ask(story, discard ? REQUEST_INIT_DISCARD : REQUEST_INIT, host, 0, refused);
}

static bool do_aside(struct policy_story *story, unsigned count, char **words)
{
    static const enum agent_request requests[] = {REQUEST_REBUILD, REQUEST_CANCEL, REQUEST_DRAIN};
    static const char *const names[] = {"rebuild", "cancel", "drain"};
    unsigned host, i = 0;

    while (strcmp(names[i], words[0]) != 0)
        i++;
    return policy_story_host(story, words[1], &host) &&
           ask(story, requests[i], host, 0, count == 3 && strcmp(words[2], "refused") == 0);
}

static bool do_rebuilds(struct policy_story *story, unsigned count, char **words)
{
    (void)count;
    story->cluster->faults.rebuild_fails_permille = strcmp(words[1], "fail") == 0 ? 1000 : 0;
    return true;
}

static bool do_maintenance(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    return policy_story_host(story, words[1], &host) &&
           ask(story, strcmp(words[2], "on") == 0 ? REQUEST_MAINTENANCE : REQUEST_MAINTENANCE_OFF, host, 0,
               strcmp(words[count - 1], "refused") == 0);
}

static bool do_priority(struct policy_story *story, unsigned count, char **words)
{
    unsigned host;

    return policy_story_host(story, words[1], &host) &&
           ask(story, REQUEST_PRIORITY, host, strtoul(words[2], NULL, 10),
               strcmp(words[count - 1], "refused") == 0);
}

static bool do_restore(struct policy_story *story, unsigned count, char **words)
{
    const char *how = words[count - 1];
    char error[512];
    unsigned host;

    if (!policy_story_host(story, words[1], &host))
        return false;
    if (strcmp(words[0], "archive") == 0)
        story->cluster->faults.archive_fails[host] = strcmp(how, "fails") == 0;
    else if (strcmp(how, "killed") == 0)
        restore_kill(story->cluster, host);
    else if (restore_begin(story->cluster, host, error, sizeof error) == (strcmp(how, "refused") == 0))
        return story_fail(&story->base, "the request is %s", count > 2 ? "accepted" : error);
    return true;
}

static bool do_pause(struct policy_story *story, unsigned count, char **words)
{
    uint64_t us = 0;

    if (strcmp(words[0], "pause") == 0 && (count != 2 || !story_time(words[1], &us)))
        return false;
    return ask(story, us ? REQUEST_PAUSE : REQUEST_RESUME, WORLD_NODES_MAX, us, false);
}

static bool do_setting(struct policy_story *story, unsigned count, char **words)
{
    bool unset = strcmp(words[0], "unset") == 0, refused = strcmp(words[count - 1], "refused") == 0;
    unsigned leader = world_leader(story->base.world);
    char error[512] = "";

    if (leader >= story->cluster->data_count)
        return story_fail(&story->base, "nobody leads");
    if (agent_request_setting(story->cluster, leader, words[1], unset ? NULL : words[2], error,
                              sizeof error) == refused)
        return story_fail(&story->base, "the request is %s%s",
                          refused ? "accepted" : "refused: ", refused ? "" : error);
    return true;
}

static bool do_quiet(struct policy_story *story, unsigned count, char **words)
{
    (void)count;
    story->cluster->quiet = strcmp(words[0], "quiet") == 0;
    return true;
}

static bool do_two_sites(struct policy_story *story, unsigned count, char **words)
{
    cluster_check_demand_two_sites(story->cluster, strcmp(words[1], "always") == 0);
    return count == 2;
}

static bool do_mark(struct policy_story *story, unsigned count, char **words)
{
    (void)count, (void)words;
    story->base.marked_term = world_highest_term(story->base.world);
    cluster_check_mark(story->cluster);
    return true;
}

static const struct policy_story_command commands[] = {
    {"cluster", 1, do_cluster},
    {"restore", 2, do_restore},
    {"archive", 3, do_restore},
    {"switchover", 3, do_request},
    {"failover", 3, do_request},
    {"had-data", 3, do_had_data},
    {"runs-already", 2, do_runs_already},
    {"init", 2, do_init},
    {"rebuild", 2, do_aside},
    {"cancel", 2, do_aside},
    {"drain", 2, do_aside},
    {"maintenance", 3, do_maintenance},
    {"priority", 3, do_priority},
    {"rebuilds", 2, do_rebuilds},
    {"pause", 2, do_pause},
    {"resume", 1, do_pause},
    {"set", 3, do_setting},
    {"unset", 2, do_setting},
    {"quiet", 1, do_quiet},
    {"busy", 1, do_quiet},
    {"two-sites", 2, do_two_sites},
    {"mark", 1, do_mark},
    {"expect", 2, policy_story_expect},
    {0},
};

static const struct policy_story_command *find_command(const struct policy_story_command *command,
                                                       const char *name)
{
    while (command->name && strcmp(command->name, name) != 0)
        command++;
    return command->name ? command : NULL;
}

static bool run_command(struct story *base, unsigned count, char **words)
{
    struct policy_story *story = (struct policy_story *)base;
    const struct policy_story_command *command = find_command(commands, words[0]);

    if (!command && !(command = find_command(policy_story_faults, words[0])))
        return story_fail(base, "unknown command '%s'", words[0]);
    if (count < command->words_min)
        return story_fail(base, "too few words for '%s'", words[0]);
    if (!command->run(story, count, words))
        return false;
    cluster_check_step(story->cluster);
    return true;
}

static void look(struct story *base)
{
    policy_watch_look(((struct policy_story *)base)->watch, (struct policy_story *)base);
}

bool policy_story_run(const char *path, char *problem, size_t problem_bytes)
{
    struct policy_story story = {
        .base = {.path = path, .problem = problem, .problem_bytes = problem_bytes, .look = look, .digits = 2},
        .watch = policy_watch_new()};
    bool good = story_run_file(&story.base, run_command);

    policy_watch_free(story.watch);
    if (story.cluster)
        cluster_free(story.cluster);
    return good;
}
