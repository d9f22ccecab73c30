/* settings.h - the settings that the agent's and the arbiter's files share: cluster, node, site, nodes, profile. */
#ifndef MHA_GROUP_SETTINGS_H
#define MHA_GROUP_SETTINGS_H

#include "common/base/setting.h"
#include "common/base/text.h"
#include "common/group/group.h"
#include "common/net/net.h"

#define GROUP_NODES_MAX 8
#define GROUP_PATH_BYTES 512

struct group_settings {
    char cluster[GROUP_NAME_BYTES];
    char node[GROUP_NAME_BYTES];
    struct site site;
    char key_file[GROUP_PATH_BYTES];
    struct keyring keyring; /* as the files were when they were read: group_keyring has what counts now */
    uint64_t heartbeat_us;
    uint64_t election_us;
    unsigned node_count;
    struct group_node nodes[GROUP_NODES_MAX];
};

/* "trace" and "trace_mb": common/base/trace.h. Of the whole file, not of one cluster. */
struct trace_settings {
    char path[GROUP_PATH_BYTES]; /* "": none */
    uint64_t bytes_max;
};

extern const struct setting trace_setting_rows[];

/* Checks: names are [A-Za-z0-9_.-], each once; addresses parse, each once; `node` is one of `nodes`; an odd
 * number of voters of 1, 3, 5, 7 (two data nodes need an arbiter); the key file is readable and sound. */
extern const struct setting group_setting_rows[];
/* Reads those rows from `group`, whatever other keys it has; problems go into `file`. */
void group_settings_read(struct config_file *file, const config_setting_t *group, struct group_settings *out);

/* The element of `nodes` that `node` names; never NULL once they were read without a problem. */
const struct group_node *group_settings_self(const struct group_settings *settings);

/* For keyring_read. */
const char *group_settings_arbiter_of(const struct group_settings *settings);

/* The profile that has these times; NULL: none. */
const char *group_profile_name(uint64_t heartbeat_us, uint64_t election_us);

#endif
