#include "agent/api/check/server_places.h"

#include <stdio.h>
#include <string.h>

#include "db/own_address.h"
#include "db/server_place.h"

static const Mha__NodeReport *report_of(const struct agent *agent, uint64_t id)
{
    const struct policy_input *input = &agent->step.input;

    for (unsigned i = 0; id && i < input->node_count; i++)
        if (input->nodes[i].id == id)
            return input->nodes[i].report;
    return NULL;
}

/* By an address of this host that no file need name. */
static bool leads_to_own_server(const struct agent *agent, const struct server_place *place)
{
    return place->host[0] && place->port == agent->settings->database.port &&
           strcmp(place->node, agent->settings->group.node) != 0 && own_address(place->host);
}

void server_places_check(const struct agent *agent, uint64_t only, struct findings *out)
{
    struct server_place places[GROUP_TOLD_MAX];
    uint64_t ids[GROUP_TOLD_MAX];
    unsigned count = 0, told = group_member_count(agent->group);

    for (unsigned i = 0; i < told && count < GROUP_TOLD_MAX; i++) {
        struct group_member member;
        const Mha__NodeReport *report;
        group_member_at(agent->group, i, &member);
        report = member.arbiter ? NULL : report_of(agent, member.id);
        ids[count] = member.id;
        places[count++] = (struct server_place){.node = member.name,
                                                .address = member.address,
                                                .host = report ? report->database_host : "",
                                                .port = report ? report->database_port : 0};
    }
    for (unsigned i = 0; i < count; i++) {
        struct server_place_trouble trouble;
        const char *vip;
        char remedy[REMEDY_BYTES];
        if (only && ids[i] != only)
            continue;
        vip = vip_settings_key_of(&agent->settings->vips, places[i].host) ? places[i].host
                                                                          : agent->settings->vip_address;
        if (!server_place_is_wrong(places, count, i, vip, &trouble)) {
            if (!leads_to_own_server(agent, &places[i]))
                continue;
            server_place_explain(&places[i], agent->settings->group.node, &trouble);
        }
        snprintf(
            remedy, sizeof remedy,
            "in agent.conf, database: host = \"%s\";   (and a restart of mha4rdb-agent, in mhactl pause)",
            trouble.host[0] ? trouble.host : "the address of its host");
        finding_add(out, FOUND(FINDING_SERVER_PLACE, .node = places[i].node), remedy, "%s", trouble.problem);
    }
}
