#include "common/group/settings.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/group/membership.h"

static const struct {
    const char *name;
    unsigned heartbeat_ms;
    unsigned election_ms;
} profiles[] = {
    {"lan", 100, 1000},
    {"fast", 20, 150},
    {"wan", 500, 5000},
};

#define HEARTBEAT_MIN_MS 1
#define ELECTION_MIN_MS 30
#define ELECTION_MAX_MS 60000

static void read_name(struct config_file *file, const config_setting_t *group, const char *key,
                      char out[GROUP_NAME_BYTES])
{
    config_get_string(file, group, key, NULL, out, GROUP_NAME_BYTES);
    if (!file->failed && !group_name_valid(out))
        config_fail(file, config_place(group, key),
                    "\"%s\" is \"%s\"; use letters, digits, \"_\", \".\" and \"-\" only", key, out);
}

/* A profile, or its two times, or a profile with one or both replaced. */
static void read_times(struct config_file *file, const config_setting_t *group, struct group_settings *out)
{
    char profile[16] = "";
    long long heartbeat_ms = 0;
    long long election_ms = 0;
    unsigned i = 0;

    config_get_string(file, group, "profile", "lan", profile, sizeof profile);
    while (i < sizeof profiles / sizeof profiles[0] && strcmp(profile, profiles[i].name) != 0)
        i++;
    if (file->failed)
        return;
    if (i == sizeof profiles / sizeof profiles[0]) {
        config_fail(file, config_place(group, "profile"),
                    "\"profile\" is \"%s\"; choose \"lan\", \"fast\" or \"wan\"", profile);
        return;
    }
    config_get_int(file, group, "heartbeat_ms", false, profiles[i].heartbeat_ms, HEARTBEAT_MIN_MS,
                   ELECTION_MAX_MS / 3, &heartbeat_ms);
    config_get_int(file, group, "election_ms", false, profiles[i].election_ms, ELECTION_MIN_MS,
                   ELECTION_MAX_MS, &election_ms);
    if (!file->failed && heartbeat_ms * 3 > election_ms)
        config_fail(
            file,
            config_place(group,
                         config_setting_get_member(group, "heartbeat_ms") ? "heartbeat_ms" : "election_ms"),
            "the heartbeat of %lld ms is more than a third of the election timeout of %lld ms; shorten the "
            "first or "
            "lengthen the second",
            heartbeat_ms, election_ms);
    out->heartbeat_us = MS_TO_US(heartbeat_ms);
    out->election_us = MS_TO_US(election_ms);
}

const char *group_profile_name(uint64_t heartbeat_us, uint64_t election_us)
{
    for (unsigned i = 0; i < sizeof profiles / sizeof profiles[0]; i++)
        if (heartbeat_us == MS_TO_US(profiles[i].heartbeat_ms) &&
            election_us == MS_TO_US(profiles[i].election_ms))
            return profiles[i].name;
    return NULL;
}

static void read_node(struct config_file *file, const config_setting_t *setting, struct group_settings *out)
{
    static const char *const known[] = {"name", "address", "arbiter", "joins", NULL};
    struct group_node *node = &out->nodes[out->node_count];
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    if (!config_setting_is_group(setting)) {
        config_fail(file, setting,
                    "an element of \"nodes\" must be a group; write { name = \"...\"; address = \"...\"; }");
        return;
    }
    read_name(file, setting, "name", node->name);
    config_get_string(file, setting, "address", NULL, node->address, sizeof node->address);
    config_get_bool(file, setting, "arbiter", false, &node->arbiter);
    config_get_bool(file, setting, "joins", false, &node->joins);
    config_finish_group(file, setting, known);
    if (file->failed)
        return;
    if (!config_parse_address(node->address, host, sizeof host, &port) || port == 0) {
        config_fail(file, config_place(setting, "address"),
                    "\"%s\" is not an address; write host:port or [v6]:port", node->address);
        return;
    }
    config_check_address(file, config_place(setting, "address"), node->address);
    for (unsigned i = 0; i < out->node_count; i++) {
        if (strcmp(out->nodes[i].name, node->name) == 0)
            config_fail(file, config_place(setting, "name"),
                        "node \"%s\" is named twice; give each node its own name", node->name);
        if (strcmp(out->nodes[i].address, node->address) == 0)
            config_fail(file, config_place(setting, "address"),
                        "address \"%s\" is given to two nodes; give each its own", node->address);
    }
    out->node_count++;
}

/* Checks the nodes that form the group. */
static void check_nodes(struct config_file *file, const config_setting_t *nodes,
                        const struct group_settings *out)
{
    unsigned arbiters = 0, count = 0;

    for (unsigned i = 0; i < out->node_count; i++) {
        count += !out->nodes[i].joins;
        arbiters += out->nodes[i].arbiter && !out->nodes[i].joins;
    }
    if (count == 0 && out->node_count > 0) /* it can only be let in */
        return;
    if (count == arbiters)
        config_fail(file, nodes, "\"nodes\" has no data node; name at least one node that is not an arbiter");
    else if (arbiters > 1)
        config_fail(file, nodes, "\"nodes\" has %u arbiters; one is enough, and more are not possible",
                    arbiters);
    else if (count == 2)
        config_fail(file, nodes,
                    "\"nodes\" has 2 members, so neither is a majority on its own; add an arbiter (arbiter = "
                    "true) or a third data node");
    else if (count % 2 == 0)
        config_fail(file, nodes,
                    "\"nodes\" has %u members, and an even number tolerates no more failures than one member "
                    "fewer; %s",
                    count, arbiters ? "leave the arbiter out" : "add an arbiter or leave one out");
}

static void read_nodes(struct config_file *file, const config_setting_t *group, struct group_settings *out)
{
    const config_setting_t *nodes = config_get_list(file, group, "nodes", true);
    bool found = false;

    for (int i = 0; nodes && i < config_setting_length(nodes) && !file->failed; i++) {
        const config_setting_t *setting = config_setting_get_elem(nodes, (unsigned)i);
        if (out->node_count == GROUP_NODES_MAX) {
            config_fail(file, setting, "\"nodes\" has more than 7 members; a group has 1, 3, 5 or 7");
            return;
        }
        read_node(file, setting, out);
    }
    if (file->failed)
        return;
    for (unsigned i = 0; i < out->node_count; i++)
        found = found || strcmp(out->nodes[i].name, out->node) == 0;
    check_nodes(file, nodes, out);
    if (!found)
        config_fail(file, config_place(group, "node"),
                    "\"node\" is \"%s\", which is not in \"nodes\"; give this host's name there", out->node);
}

void group_settings_read(struct config_file *file, const config_setting_t *group, struct group_settings *out)
{
    struct error err;

    memset(out, 0, sizeof *out);
    read_name(file, group, "cluster", out->cluster);
    read_name(file, group, "node", out->node);
    config_get_string(file, group, "key_file", NULL, out->key_file, sizeof out->key_file);
    read_times(file, group, out);
    read_nodes(file, group, out);
    if (!file->failed && keyring_read(out->key_file, &out->keyring, &err) != ERR_OK) {
        if (out->keyring.count == 0)
            config_fail(file, config_place(group, "key_file"), "%s", err.text);
        else /* the key in force will do for all members that have not dropped it */
            log_warning("the next key is not used: %s", err.text);
    }
}

static int by_name(const void *a, const void *b)
{
    const struct group_node *const *left = a, *const *right = b;

    return strcmp((*left)->name, (*right)->name);
}

void group_settings_describe(const struct group_settings *settings, struct text *out)
{
    const struct group_node *nodes[GROUP_NODES_MAX];
    unsigned count = 0;

    for (unsigned i = 0; i < settings->node_count; i++)
        if (!settings->nodes[i].joins) /* what a host says of itself for the time of its coming */
            nodes[count++] = &settings->nodes[i];
    qsort(nodes, count, sizeof nodes[0], by_name);
    text_add(out, "heartbeat_ms=%llu\nelection_ms=%llu\n", (unsigned long long)settings->heartbeat_us / 1000,
             (unsigned long long)settings->election_us / 1000);
    if (count == 0) /* it cannot form a second group, whatever the others' files say */
        return;
    text_add(out, "nodes=(");
    for (unsigned i = 0; i < count; i++)
        text_add(out, "%s%s %s%s", i ? ", " : "", nodes[i]->name, nodes[i]->address,
                 nodes[i]->arbiter ? " arbiter" : "");
    text_add(out, ")\n");
}

void trace_settings_read(struct config_file *file, const config_setting_t *root, struct trace_settings *out)
{
    config_get_string(file, root, "trace", "", out->path, sizeof out->path);
    if (!file->failed && out->path[0] && out->path[0] != '/')
        config_fail(file, config_setting_get_member(root, "trace"),
                    "trace \"%s\" is not an absolute path; begin it with /", out->path);
    out->bytes_max = (uint64_t)config_get_unsigned(file, root, "trace_mb", 256, 1, 65536) * 1024 * 1024;
}
