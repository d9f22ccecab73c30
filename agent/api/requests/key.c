/* key.c - which of the cluster's keys the members have, and reading them again. */
#include <string.h>

#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "common/group/keys.h"

static enum role key_role(const Mha__ControlRequest *asked)
{
    return asked->key && !asked->key->reload ? ROLE_OBSERVER : ROLE_ADMIN;
}

static void answer_key(struct api_parts *parts, const struct requester *requester,
                       const Mha__ControlRequest *asked)
{
    const struct group_settings *group = &parts->agent->settings->group;
    const char *cluster = asked->key->cluster;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    struct group_keys keys;

    if (cluster[0] && strcmp(cluster, group->cluster) != 0) {
        error_set(&keys.err, ERR_INVALID, "there is no cluster \"%.64s\" here; there is \"%s\"", cluster,
                  group->cluster);
        reply.error = keys.err.text;
    } else {
        group_answer_keys(parts->agent->group, group, asked->key->reload, &keys, &reply);
    }
    requester_reply(parts->agent, requester, &reply);
}

const struct request_kind request_key = {
    .role_of = key_role,
    .words = "a change of the cluster's keys",
    .answer = answer_key,
};
