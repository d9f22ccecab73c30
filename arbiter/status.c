/* What the arbiter answers on its control socket: the group as it sees it. It knows no database and no
 * address. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "arbiter/arbiter.h"
#include "common/base/clock.h"
#include "common/group/facts.h"
#include "common/group/keys.h"
#include "common/status/node_health.h"
#include "control.pb-c.h"

#define SENTENCE_BYTES 1024

struct status_memory {
    Mha__NodeStatus nodes[GROUP_TOLD_MAX];
    Mha__NodeStatus *node_pointers[GROUP_TOLD_MAX];
    struct group_non_member_list non_members;
    char changing[SENTENCE_BYTES];
    char summary[SENTENCE_BYTES];
    char if_one_fails[SENTENCE_BYTES];
};

static void reply_error(struct control_request *request, const char *text)
{
    Mha__ControlReply answer = MHA__CONTROL_REPLY__INIT;

    answer.error = (char *)text;
    control_reply_message(request, &answer.base);
}

static void describe_member(const struct arbiter_cluster *cluster, const struct raft_status *raft, unsigned i,
                            Mha__NodeStatus *node)
{
    uint64_t now_us = clock_now_us();
    struct group_member member;

    mha__node_status__init(node);
    group_member_at(cluster->group, i, &member);
    node->id = member.id;
    node->name = (char *)member.name;
    node->kind = member.arbiter ? MHA__MEMBER_KIND__MEMBER_ARBITER : MHA__MEMBER_KIND__MEMBER_DATA;
    node->address = (char *)member.address;
    node->self = member.self;
    node->voter = member.voter;
    node->voteless = member.voteless;
    node->reachable = member.connected;
    node->heard_ms_ago = !member.self && member.heard_us ? (now_us - member.heard_us) / 1000 : 0;
    node->role = member.arbiter ? (char *)"arbiter" : (char *)"unknown";
    node->leader = member.id != 0 && member.id == raft->leader;
    if (member.trouble[0])
        node_set_health(node, HEALTH_UNREACHABLE, member.trouble);
    else
        node_set_health(node, HEALTH_OK, NULL);
    if (member.self)
        node->program_version = (char *)MHA_VERSION;
}

static void summarise_cluster(const struct arbiter_cluster *cluster, Mha__StatusReply *status,
                              struct status_memory *memory)
{
    unsigned voters = 0, reachable = 0, majority;

    for (unsigned i = 0; i < status->n_nodes; i++) {
        voters += status->nodes[i]->voter;
        reachable += status->nodes[i]->voter && status->nodes[i]->reachable;
    }
    majority = voters / 2 + 1;
    status->has_quorum = status->formed && reachable >= majority;
    if (!status->formed)
        snprintf(memory->summary, sizeof memory->summary, "%s", group_forming(cluster->group));
    else if (status->removed[0])
        snprintf(memory->summary, sizeof memory->summary, "%s", status->removed);
    else if (!status->has_quorum)
        snprintf(memory->summary, sizeof memory->summary,
                 "no quorum: %u of %u members are reachable, %u are needed", reachable, voters, majority);
    else if (status->leader[0] == '\0')
        snprintf(memory->summary, sizeof memory->summary,
                 "%u of %u members are reachable, but there is no leader yet", reachable, voters);
    else
        snprintf(memory->summary, sizeof memory->summary, "%s leads, %u of %u members are reachable",
                 status->leader, reachable, voters);
    if (status->has_quorum)
        snprintf(memory->if_one_fails, sizeof memory->if_one_fails,
                 reachable > majority
                     ? "the group tolerates the loss of any one member"
                     : "no further member may fail: the cluster would stop until one is back");
    group_is_unreachable(cluster->group, memory->summary, sizeof memory->summary);
    status->summary = memory->summary;
    status->if_one_fails = memory->if_one_fails;
}

static void reply_status(struct control_request *request, const struct arbiter_cluster *cluster)
{
    struct status_memory *memory = calloc(1, sizeof *memory);
    Mha__ControlReply answer = MHA__CONTROL_REPLY__INIT;
    Mha__StatusReply status = MHA__STATUS_REPLY__INIT;
    struct raft_status raft;

    if (!memory) {
        reply_error(request, "no memory for the status; try again");
        return;
    }
    group_status(cluster->group, &raft);
    status.cluster = (char *)cluster->settings.cluster;
    status.self = (char *)cluster->settings.node;
    status.term = raft.term;
    status.formed = group_formed(cluster->group);
    status.applied_index = raft.commit_index;
    status.n_nodes = group_member_count(cluster->group);
    status.nodes = memory->node_pointers;
    for (unsigned i = 0; i < status.n_nodes; i++) {
        describe_member(cluster, &raft, i, &memory->nodes[i]);
        memory->node_pointers[i] = &memory->nodes[i];
        if (memory->nodes[i].leader)
            status.leader = memory->nodes[i].name;
    }
    status.removed = (char *)group_removed(cluster->group);
    status.changing = (char *)group_changing(cluster->group, memory->changing, sizeof memory->changing);
    group_fill_non_members(cluster->group, clock_now_us(), &memory->non_members, &status);
    summarise_cluster(cluster, &status, memory);
    answer.status = &status;
    control_reply_message(request, &answer.base);
    free(memory);
}

static void describe_absence(const struct arbiter *arbiter, const char *name, char text[SENTENCE_BYTES])
{
    const struct arbiter_cluster *cluster;
    unsigned named = 0;

    snprintf(text, SENTENCE_BYTES, "there is no cluster \"%.64s\" here; there %s", name,
             arbiter->cluster_count == 1 ? "is" : "are");
    TAILQ_FOREACH(cluster, &arbiter->clusters, entry)
    {
        if (strlen(text) > SENTENCE_BYTES - 2 * GROUP_NAME_BYTES) {
            text_append(text, SENTENCE_BYTES, ", and %u more: see arbiter.conf",
                        arbiter->cluster_count - named);
            return;
        }
        text_append(text, SENTENCE_BYTES, "%s \"%s\"", named++ ? "," : "", cluster->settings.cluster);
    }
}

/* `name` "": the first one. NULL: it is not running, and the request is answered. */
static const struct arbiter_cluster *find_cluster(const struct arbiter *arbiter,
                                                  struct control_request *request, const char *name)
{
    const struct arbiter_cluster *cluster =
        name[0] ? clusters_find(arbiter, name) : TAILQ_FIRST(&arbiter->clusters);
    char text[SENTENCE_BYTES];

    if (cluster && cluster->group)
        return cluster;
    if (cluster)
        snprintf(text, sizeof text, "the arbiter does not vote in \"%s\": %s", cluster->settings.cluster,
                 cluster->trouble[0] ? cluster->trouble : "it is still starting; try again");
    else
        describe_absence(arbiter, name, text);
    reply_error(request, text);
    return NULL;
}

static void on_status(struct arbiter *arbiter, struct control_request *request, const char *name)
{
    const struct arbiter_cluster *cluster = find_cluster(arbiter, request, name);

    if (cluster)
        reply_status(request, cluster);
}

/* Another cluster that has the same key file; "": none. */
static const char *shares_key_file(const struct arbiter_cluster *cluster)
{
    const struct arbiter_cluster *other;
    struct stat own, its;

    if (stat(cluster->settings.key_file, &own) != 0)
        return "";
    TAILQ_FOREACH(other, &cluster->arbiter->clusters, entry)
    {
        if (other != cluster && stat(other->settings.key_file, &its) == 0 && own.st_dev == its.st_dev &&
            own.st_ino == its.st_ino)
            return other->settings.cluster;
    }
    return "";
}

static void on_key(struct arbiter *arbiter, struct control_request *request, const Mha__KeyRequest *asked)
{
    Mha__ControlReply answer = MHA__CONTROL_REPLY__INIT;
    const struct arbiter_cluster *cluster;
    struct group_keys keys;

    if (asked->cluster[0] == '\0' && arbiter->cluster_count > 1) {
        reply_error(request, "this arbiter serves several clusters; name one with --cluster");
        return;
    }
    if (!(cluster = find_cluster(arbiter, request, asked->cluster)))
        return;
    group_answer_keys(cluster->group, &cluster->settings, asked->reload, &keys, &answer);
    if (answer.keys)
        answer.keys->shared_with = (char *)shares_key_file(cluster);
    control_reply_message(request, &answer.base);
}

void arbiter_on_request(void *context, struct control_request *request, const uint8_t *data, size_t size)
{
    Mha__ControlRequest *asked = mha__control_request__unpack(NULL, size, data);
    Mha__ControlReply answer = MHA__CONTROL_REPLY__INIT;

    if (!asked) {
        reply_error(request, "this request cannot be read; is mhactl the same version?");
        return;
    }
    switch (asked->body_case) {
    case MHA__CONTROL_REQUEST__BODY_STATUS:
        if (asked->status->confirmed)
            reply_error(request, "an arbiter cannot confirm the status; ask the leader's agent");
        else
            on_status(context, request, asked->status->cluster);
        break;
    case MHA__CONTROL_REQUEST__BODY_KEY:
        on_key(context, request, asked->key);
        break;
    case MHA__CONTROL_REQUEST__BODY_CHECK:
    case MHA__CONTROL_REQUEST__BODY_RELOAD:
        reload_ask(context,
                   (struct arbiter_question){.reloads = asked->body_case == MHA__CONTROL_REQUEST__BODY_RELOAD,
                                             .answer = arbiter_answer_request,
                                             .request = request});
        break;
    case MHA__CONTROL_REQUEST__BODY_VERSION:
        answer.version = (char *)MHA_VERSION;
        control_reply_message(request, &answer.base);
        break;
    default:
        reply_error(
            request,
            "an arbiter answers status, check, key and version only; ask the agent of a database host");
    }
    mha__control_request__free_unpacked(asked, NULL);
}
