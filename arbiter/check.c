/* A data node's agent asks what this arbiter knows of itself, for `mhactl check`: version, clock, settings,
 * room on its disk. */
#include <stdlib.h>
#include <string.h>

#include "agent.pb-c.h"
#include "arbiter/arbiter.h"
#include "common/base/message.h"
#include "common/base/text.h"
#include "common/group/facts.h"

static void send_answer(const struct arbiter_cluster *cluster, uint64_t to, uint64_t id,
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
    struct group_settings told = *cluster->settings;
    struct arbiter_settings now;
    struct error err;

    if (arbiter_settings_read(cluster->arbiter->settings->path, &now, &err) == ERR_OK)
        for (unsigned i = 0; i < now.cluster_count; i++)
            if (strcmp(now.clusters[i].cluster, told.cluster) == 0) {
                told.node_count = now.clusters[i].node_count;
                memcpy(told.nodes, now.clusters[i].nodes, sizeof told.nodes);
            }
    group_settings_describe(&told, out);
    arbiter_settings_free(&now);
    explicit_bzero(&told, sizeof told);
}

static void answer_check(const struct arbiter_cluster *cluster, uint64_t to, uint64_t id, bool regular)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    Mha__CheckFacts facts = MHA__CHECK_FACTS__INIT;
    struct group_facts told = {0};
    struct text settings = {0};

    group_report_facts(cluster->group, regular ? NULL : cluster->arbiter->settings->data_dir, &told, &facts);
    pass_settings(cluster, &settings);
    facts.node = (char *)cluster->settings->node;
    if (settings.data)
        facts.settings = settings.data;
    reply.facts = &facts;
    send_answer(cluster, to, id, &reply);
    text_free(&settings);
}

void arbiter_on_message(void *context, uint64_t from, const void *data, size_t size)
{
    const struct arbiter_cluster *cluster = context;
    Mha__AgentMessage *message = mha__agent_message__unpack(NULL, size, data);

    if (message && message->body_case == MHA__AGENT_MESSAGE__BODY_REQUEST && message->request->request &&
        message->request->request->body_case == MHA__CONTROL_REQUEST__BODY_CHECK)
        answer_check(cluster, from, message->request->id, message->request->request->check->regular);
    mha__agent_message__free_unpacked(message, NULL);
}
