/* partners - one database host's member of each cluster in an arbiter's file: Raft, TLS and the log as in an
 * agent, but no database, so that one machine can run hundreds.
 *
 *     partners ARBITER_CONF NODE ADDRESS DIR */
#include <stdio.h>
#include <stdlib.h>

#include "arbiter/settings.h"

static void fail(void *context, const char *why)
{
    (void)context;
    fprintf(stderr, "partners: %s\n", why);
    exit(1);
}

int main(int argc, char **argv)
{
    static const struct group_callbacks callbacks = {.fatal = fail};
    struct event_base *base = event_base_new();
    struct arbiter_settings settings;
    struct error err;
    struct net *net;

    if (argc != 5)
        fail(NULL, "usage: partners ARBITER_CONF NODE ADDRESS DIR");
    log_open(argv[2], LOG_LEVEL_WARNING);
    if (arbiter_settings_read(argv[1], &settings, &err) || net_new(base, &net, &err) ||
        net_listen(net, argv[3], &err))
        fail(NULL, err.text);
    for (unsigned i = 0; i < settings.cluster_count; i++) {
        const struct group_settings *cluster = &settings.clusters[i];
        char dir[GROUP_PATH_BYTES];
        const struct group_config config = {.cluster = cluster->cluster,
                                            .name = argv[2],
                                            .keyring = &cluster->keyring,
                                            .data_dir = dir,
                                            .heartbeat_us = cluster->heartbeat_us,
                                            .election_us = cluster->election_us,
                                            .node_count = cluster->node_count,
                                            .nodes = cluster->nodes,
                                            .small = true};
        struct raft_group *group;

        snprintf(dir, sizeof dir, "%s/%s-%s", argv[4], argv[2], cluster->cluster);
        if (group_open(base, net, &config, &callbacks, NULL, &group, &err))
            fail(NULL, err.text);
    }
    return event_base_dispatch(base);
}
