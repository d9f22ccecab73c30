/* `mhactl check`: what the arbiter finds wrong with itself, and what an agent asks it about its version,
 * clock, settings and disk. */
#include <stdlib.h>
#include <string.h>

#include "agent.pb-c.h"
#include "arbiter/arbiter.h"
#include "common/base/clock.h"
#include "common/base/message.h"
#include "common/base/text.h"
#include "common/group/facts.h"
#include "common/status/arbiter_remedies.h"
#include "common/status/finding.h"

#define CLUSTERS_NAMED_MAX 20
#define DESCRIPTORS_OF_PROCESS 128 /* sockets to listen on, their clients, files that are being read */
#define DESCRIPTORS_OF_CLUSTER 5   /* its log, and two connections with each database host */

static void put_findings(Mha__ControlReply *reply, const struct findings *found)
{
    reply->n_findings = found->count;
    reply->findings = found->items;
    if (found->incomplete)
        reply->error = (char *)"the arbiter is out of memory, so the findings are incomplete; try again";
}

/* What concerns all of its clusters. */
static void check_process(const struct arbiter *arbiter, struct findings *out)
{
    unsigned needed = DESCRIPTORS_OF_PROCESS + DESCRIPTORS_OF_CLUSTER * arbiter->cluster_count;

    if (arbiter->trouble.code)
        finding_add(out, FOUND(FINDING_ARBITER_FILE), ARBITER_REMEDY_CORRECT(NULL),
                    "the arbiter runs with its earlier settings, and cannot reload: %s",
                    arbiter->trouble.text);
    if (needed > arbiter_descriptors_max())
        finding_add(out, FOUND(FINDING_ARBITER_LIMIT), ARBITER_REMEDY_LIMIT(NULL),
                    "the arbiter may open %llu files, and needs %u when all its clusters are connected",
                    (unsigned long long)arbiter_descriptors_max(), needed);
}

/* ---- on the control socket ---- */

/* Returns how many are connected. */
static unsigned check_clusters(const struct arbiter *arbiter, struct findings *out)
{
    const struct arbiter_cluster *cluster;
    unsigned failed = 0, connected = 0;

    TAILQ_FOREACH(cluster, &arbiter->clusters, entry)
    {
        connected += cluster->group && group_is_connected(cluster->group);
        if (cluster->trouble[0] && failed++ < CLUSTERS_NAMED_MAX)
            finding_add(out, FOUND(FINDING_ARBITER_CLUSTER), ARBITER_REMEDY_CORRECT(NULL),
                        "the arbiter does not vote in \"%s\": %s", cluster->settings.cluster,
                        cluster->trouble);
    }
    if (failed > CLUSTERS_NAMED_MAX)
        finding_add(out, FOUND(FINDING_ARBITER_CLUSTER),
                    REMEDY(REMEDY_READ_LOG, "journalctl -u mha4rdb-arbiter -p err"), "nor in %u more",
                    failed - CLUSTERS_NAMED_MAX);
    return connected;
}

void arbiter_answer_request(struct arbiter *arbiter, const struct arbiter_question *question)
{
    const char *outdated =
        arbiter->trouble.code || question->reloads ? NULL : clusters_find_outdated(arbiter);
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    struct findings found = {0};
    unsigned connected = check_clusters(arbiter, &found);
    char message[160];

    check_process(arbiter, &found);
    if (outdated)
        finding_add(&found, FOUND(FINDING_ARBITER_FILE), ARBITER_REMEDY_RELOAD(NULL, NULL),
                    "%s has changes for cluster \"%s\" that are not in force", arbiter->settings->path,
                    outdated);
    for (size_t i = 0; i < found.count; i++)
        found.items[i]->node = (char *)"the arbiter";
    snprintf(message, sizeof message, "Clusters: %u configured, %u running, %u connected.%s",
             arbiter->cluster_count, arbiter->running_count, connected,
             question->reloads ? "" : " To check one, run this on one of its database hosts.");
    reply.message = message;
    reply.error = (char *)question->refusal.text;
    reply.version = (char *)MHA_VERSION;
    put_findings(&reply, &found);
    control_reply_message(question->request, &reply.base);
    findings_free(&found);
}

/* ---- for an agent ---- */

void arbiter_send_answer(const struct arbiter_cluster *cluster, uint64_t to, uint64_t id,
                         Mha__ControlReply *reply)
{
    Mha__AgentMessage message = MHA__AGENT_MESSAGE__INIT;
    Mha__ForwardedReply back = MHA__FORWARDED_REPLY__INIT;
    uint8_t *bytes;
    size_t size;

    back.id = id;
    back.reply = reply;
    message.body_case = MHA__AGENT_MESSAGE__BODY_REPLY;
    message.reply = &back;
    bytes = message_pack(&message.base, &size);
    if (!bytes)
        return; /* it asks again, or takes this arbiter for silent */
    group_send(cluster->group, to, bytes, size);
    free(bytes);
}

/* With `nodes` as the file has them now: they count at the next start, and are written while this program
 * runs. */
static void pass_settings(const struct arbiter_cluster *cluster, struct text *out)
{
    struct group_settings told = cluster->settings;
    const struct group_settings *now = arbiter_settings_find(cluster->arbiter->settings, told.cluster);

    if (now) {
        told.node_count = now->node_count;
        memcpy(told.nodes, now->nodes, sizeof told.nodes);
    }
    settings_describe(group_setting_rows, &told, out);
    explicit_bzero(&told, sizeof told);
}

static void answer_check(struct arbiter *arbiter, const struct arbiter_question *question)
{
    const struct arbiter_cluster *cluster = clusters_find(arbiter, question->cluster);
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    struct findings found = {0};
    Mha__CheckFacts facts = MHA__CHECK_FACTS__INIT;
    struct group_facts told = {0};
    struct text settings = {0};

    if (!cluster || !cluster->group)
        return;
    check_process(arbiter, &found);
    if (!arbiter_settings_find(arbiter->settings, question->cluster))
        finding_add(&found, FOUND(FINDING_ARBITER_FILE), ARBITER_REMEDY_LIST,
                    "%s no longer lists this cluster: the next reload or restart ends the arbiter's vote",
                    arbiter->settings->path);
    group_report_facts(cluster->group, question->regular ? NULL : arbiter->settings->data_dir, &told, &facts);
    pass_settings(cluster, &settings);
    facts.node = (char *)cluster->settings.node;
    facts.took_us = clock_now_us() - question->asked_us;
    if (settings.data)
        facts.settings = settings.data;
    reply.facts = &facts;
    put_findings(&reply, &found);
    arbiter_send_answer(cluster, question->member, question->id, &reply);
    findings_free(&found);
    text_free(&settings);
}

static void on_check(const struct arbiter_cluster *cluster, uint64_t from, uint64_t id, bool regular)
{
    struct arbiter *arbiter = cluster->arbiter;
    struct arbiter_question question = {
        .answer = answer_check, .member = from, .id = id, .asked_us = clock_now_us(), .regular = regular};

    memcpy(question.cluster, cluster->settings.cluster, sizeof question.cluster);
    if (!regular || reload_file_changed(arbiter)) /* an operator's check covers the key files, too */
        reload_ask(arbiter, question);
    else
        answer_check(arbiter, &question);
}

void arbiter_on_message(void *context, uint64_t from, const void *data, size_t size)
{
    const struct arbiter_cluster *cluster = context;
    Mha__AgentMessage *message = mha__agent_message__unpack(NULL, size, data);
    const Mha__ControlRequest *asked =
        message && message->body_case == MHA__AGENT_MESSAGE__BODY_REQUEST ? message->request->request : NULL;

    if (asked && asked->body_case == MHA__CONTROL_REQUEST__BODY_CHECK)
        on_check(cluster, from, message->request->id, asked->check->regular);
    else if (asked && asked->body_case == MHA__CONTROL_REQUEST__BODY_SERVICES)
        arbiter_take_offer(cluster, from, message->request->id, asked->services->offer);
    mha__agent_message__free_unpacked(message, NULL);
}
