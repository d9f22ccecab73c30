/* site_fixture.h - the cluster of policy_fixture.h, in sites. */
#ifndef MHA_TESTS_SITE_FIXTURE_H
#define MHA_TESTS_SITE_FIXTURE_H

#include "tests/unit/policy_fixture.h"

/* A letter for each node: east, west, north, far (distant, and without a vote), or - for none. */
HELPER void place_nodes(const char *sites)
{
    w.state.placements.count = 0;
    for (unsigned i = 0; sites[i]; i++) {
        struct placement placement = {.site.distant = sites[i] == 'f'};

        snprintf(placement.name, sizeof placement.name, "%s", w.nodes[i].name);
        strcpy(placement.site.name, sites[i] == 'e'   ? "east"
                                    : sites[i] == 'w' ? "west"
                                    : sites[i] == 'n' ? "north"
                                    : sites[i] == 'f' ? "far"
                                                      : "");
        placements_set(&w.state.placements, &placement);
        w.nodes[i].learner = placement.site.distant;
    }
}

/* The replicas in the sync set: "cd". The others stand by. */
HELPER void acknowledged_by(const char *replicas, unsigned acks)
{
    sync_is(1, acks);
    for (unsigned id = B; id <= w.count; id++) {
        bool member = strchr(replicas, 'a' + (int)id - A);

        if (member)
            w.state.sync.members[w.state.sync.count++] = (struct sync_member){id, 100 + id};
        w.report[id].promotable = w.db[id].acknowledging = member;
        w.db[id].standing_by = !member;
    }
}

/* `sites` as for place_nodes; one more than `hosts` is the arbiter's. There is no virtual IP. */
HELPER void sites_are_well(unsigned hosts, const char *sites, const char *replicas, unsigned acks)
{
    group_is_well(hosts, strlen(replicas) > 1 ? DB_WAITS_COUNT : DB_WAITS_ONE);
    if (strlen(sites) > hosts)
        w.nodes[w.input.node_count++] =
            (struct policy_node){.id = hosts + 1, .name = "arb", .arbiter = true, .heard_us = NOW_US};
    w.input.settings.has_vip = false;
    w.report[B].vip = NULL;
    place_nodes(sites);
    acknowledged_by(replicas, acks);
}

HELPER void falls_silent(uint64_t id)
{
    w.nodes[id - 1].heard_us = w.nodes[id - 1].reported_us = 1;
}

#endif
