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

#define ELECTION_MAX_MS 60000
#define TIMES_DIFFER "how quickly a failure is noticed depends on which node is the leader"

static void check_name(const struct setting_reading *at)
{
    if (!group_name_valid(at->text))
        setting_fail(at, "\"%s\" is \"%s\"; use letters, digits, \"_\", \".\" and \"-\" only", at->row->key,
                     at->text);
}

static void check_site(const struct setting_reading *at)
{
    if (at->text[0])
        check_name(at);
}

static void check_distant(const struct setting_reading *at)
{
    const struct group_settings *out = at->record;

    if (out->site.distant && !out->site.name[0])
        setting_fail(at, "\"distant\" describes a site; name it with site = \"...\"");
}

/* It gives the two times their defaults. */
static void take_profile(const struct setting_reading *at)
{
    struct group_settings *out = at->record;

    for (unsigned i = 0; i < sizeof profiles / sizeof profiles[0]; i++)
        if (strcmp(at->text, profiles[i].name) == 0) {
            out->heartbeat_us = MS_TO_US(profiles[i].heartbeat_ms);
            out->election_us = MS_TO_US(profiles[i].election_ms);
            return;
        }
    setting_fail(at, "\"profile\" is \"%s\"; choose \"lan\", \"fast\" or \"wan\"", at->text);
}

static void check_times(const struct setting_reading *at)
{
    const struct group_settings *out = at->record;

    if (out->heartbeat_us * 3 > out->election_us)
        setting_fail_at(at,
                        config_setting_get_member(at->group, "heartbeat_ms") ? "heartbeat_ms" : "election_ms",
                        "the heartbeat of %u ms is more than a third of the election timeout of %u ms; "
                        "shorten the first or lengthen the second",
                        (unsigned)(out->heartbeat_us / 1000), (unsigned)(out->election_us / 1000));
}

const char *group_profile_name(uint64_t heartbeat_us, uint64_t election_us)
{
    for (unsigned i = 0; i < sizeof profiles / sizeof profiles[0]; i++)
        if (heartbeat_us == MS_TO_US(profiles[i].heartbeat_ms) &&
            election_us == MS_TO_US(profiles[i].election_ms))
            return profiles[i].name;
    return NULL;
}

#define NODE(member) SETTING_FIELD(struct group_node, member)
static const struct setting node_rows[] = {
    {"name", SETTING_TEXT, NODE(name), .flags = SETTING_REQUIRED, .check = check_name},
    {"address", SETTING_TEXT, NODE(address), .flags = SETTING_REQUIRED},
    {"arbiter", SETTING_BOOL, NODE(arbiter)},
    {"joins", SETTING_BOOL, NODE(joins)},
    {0},
};

static void read_node(const struct setting_reading *at, const config_setting_t *setting)
{
    struct config_file *file = at->file;
    struct group_settings *out = at->record;
    struct group_node *node = &out->nodes[out->node_count];
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    if (out->node_count == GROUP_NODES_MAX)
        config_fail(file, setting, "\"nodes\" has more than 7 members; a group has 1, 3, 5 or 7");
    else if (!config_setting_is_group(setting))
        config_fail(file, setting,
                    "an element of \"nodes\" must be a group; write { name = \"...\"; address = \"...\"; }");
    else
        settings_read(file, setting, node_rows, node);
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

/* Of the nodes that form the group. With sites, the list does not say how many will vote: some may be distant. */
static void check_founders(const struct setting_reading *at, unsigned count, unsigned arbiters)
{
    const struct group_settings *out = at->record;

    if (count == arbiters)
        setting_fail(at, "\"nodes\" has no data node; name at least one node that is not an arbiter");
    else if (arbiters > 1)
        setting_fail(at, "\"nodes\" has %u arbiters; one is enough, and more are not possible", arbiters);
    else if (count == 2)
        setting_fail(at, "\"nodes\" has 2 members, so neither is a majority on its own; add an arbiter "
                         "(arbiter = true) or a third data node");
    else if (count % 2 == 0 && !out->site.name[0])
        setting_fail(
            at,
            "\"nodes\" has %u members, and an even number tolerates no more failures than one member "
            "fewer; %s",
            count, arbiters ? "leave the arbiter out" : "add an arbiter or leave one out");
}

static void check_nodes(const struct setting_reading *at)
{
    const struct group_settings *out = at->record;
    unsigned arbiters = 0, count = 0;

    for (unsigned i = 0; i < out->node_count; i++) {
        count += !out->nodes[i].joins;
        arbiters += out->nodes[i].arbiter && !out->nodes[i].joins;
    }
    if (count > 0 || out->node_count == 0) /* else it can only be let in */
        check_founders(at, count, arbiters);
    if (!group_settings_self(out))
        setting_fail_at(at, "node",
                        "\"node\" is \"%s\", which is not in \"nodes\"; give this host's name there",
                        out->node);
    else if (out->site.distant && group_settings_self(out)->arbiter)
        setting_fail_at(at, "distant",
                        "an arbiter cannot be distant: it votes for whichever site has the primary; remove "
                        "\"distant\"");
}

const struct group_node *group_settings_self(const struct group_settings *settings)
{
    for (unsigned i = 0; i < settings->node_count; i++)
        if (strcmp(settings->nodes[i].name, settings->node) == 0)
            return &settings->nodes[i];
    return NULL;
}

const char *group_settings_arbiter_of(const struct group_settings *settings)
{
    const struct group_node *self = group_settings_self(settings);

    return self && self->arbiter ? settings->cluster : NULL;
}

/* Without any it cannot form a second group, whatever the others' files say. */
static bool has_founders(const void *record)
{
    const struct group_settings *settings = record;

    for (unsigned i = 0; i < settings->node_count; i++)
        if (!settings->nodes[i].joins)
            return true;
    return false;
}

static int compare_node_names(const void *a, const void *b)
{
    const struct group_node *const *left = a, *const *right = b;

    return strcmp((*left)->name, (*right)->name);
}

static void print_founders(const void *record, struct text *out)
{
    const struct group_settings *settings = record;
    const struct group_node *nodes[GROUP_NODES_MAX];
    unsigned count = 0;

    for (unsigned i = 0; i < settings->node_count; i++)
        if (!settings->nodes[i].joins) /* what a host says of itself for the time of its coming */
            nodes[count++] = &settings->nodes[i];
    qsort(nodes, count, sizeof nodes[0], compare_node_names);
    text_add(out, "(");
    for (unsigned i = 0; i < count; i++)
        text_add(out, "%s%s %s%s", i ? ", " : "", nodes[i]->name, nodes[i]->address,
                 nodes[i]->arbiter ? " arbiter" : "");
    text_add(out, ")");
}

static void read_keyring(const struct setting_reading *at)
{
    struct group_settings *out = at->record;
    struct error err;

    if (keyring_read(out->key_file, group_settings_arbiter_of(out), &out->keyring, &err) == ERR_OK)
        return;
    if (out->keyring.count == 0)
        setting_fail_at(at, "key_file", "%s", err.text);
    else /* the key in force will do for all members that have not dropped it */
        log_warning("the next key is not used: %s", err.text);
}

#define AT(member) SETTING_FIELD(struct group_settings, member)
const struct setting group_setting_rows[] = {
    {"cluster", SETTING_TEXT, AT(cluster), .flags = SETTING_REQUIRED, .check = check_name},
    {"node", SETTING_TEXT, AT(node), .flags = SETTING_REQUIRED, .check = check_name},
    {"site", SETTING_TEXT, AT(site.name), .check = check_site},
    {"distant", SETTING_BOOL, AT(site.distant), .check = check_distant},
    {"key_file", SETTING_TEXT, AT(key_file), .flags = SETTING_REQUIRED},
    {"profile", SETTING_WORD, .size = 16, .text = "lan", .check = take_profile},
    {"heartbeat_ms", SETTING_NUMBER, AT(heartbeat_us), .unit = 1000, .min = 1, .max = ELECTION_MAX_MS / 3,
     .differs = TIMES_DIFFER},
    {"election_ms", SETTING_NUMBER, AT(election_us), .unit = 1000, .min = 30, .max = ELECTION_MAX_MS,
     .check = check_times, .differs = TIMES_DIFFER},
    {"nodes", SETTING_LIST, .flags = SETTING_REQUIRED | SETTING_FATAL, .each = read_node,
     .check = check_nodes, .applies = has_founders, .print = print_founders,
     .differs = "a member that starts with an empty data directory could form a second group"},
    {.check = read_keyring},
};

void group_settings_read(struct config_file *file, const config_setting_t *group, struct group_settings *out)
{
    memset(out, 0, sizeof *out);
    setting_read(file, group, &(struct setting){.type = SETTING_PART, .rows = group_setting_rows}, out);
}

static void check_trace_path(const struct setting_reading *at)
{
    if (at->text[0] && at->text[0] != '/')
        setting_fail(at, "trace \"%s\" is not an absolute path; begin it with /", at->text);
}

const struct setting trace_setting_rows[] = {
    {"trace", SETTING_TEXT, SETTING_FIELD(struct trace_settings, path), .check = check_trace_path},
    {"trace_mb", SETTING_NUMBER, SETTING_FIELD(struct trace_settings, bytes_max), .unit = 1024 * 1024,
     .fallback = 256, .min = 1, .max = 65536},
    {0},
};
