#include "agent/api/check/arbiter_reply.h"

#include <stdio.h>
#include <string.h>

#include "common/net/service_call.h"
#include "common/status/arbiter_remedies.h"
#include "common/status/finding.h"

#define FINDINGS_MAX 8

static void take_finding(const char *node, const Mha__Finding *said, struct findings *out)
{
    bool unlisted = strcmp(said->remedy, ARBITER_REMEDY_LIST) == 0;

    if (finding_is(said->name, FINDING_ARBITER_FILE))
        finding_add(out, FOUND(FINDING_ARBITER_FILE, .node = node),
                    unlisted ? ARBITER_REMEDY_LIST : ARBITER_REMEDY_CORRECT(node), "%s", said->problem);
    else if (finding_is(said->name, FINDING_ARBITER_LIMIT))
        finding_add(out, FOUND(FINDING_ARBITER_LIMIT, .node = node), ARBITER_REMEDY_LIMIT(node), "%s",
                    said->problem);
}

/* `out` points into `said`. */
static void take_facts(const char *node, const Mha__CheckFacts *said, Mha__CheckFacts *out)
{
    out->node = (char *)node;
    out->program_version = said->program_version;
    out->wall_clock_us = said->wall_clock_us;
    out->took_us = said->took_us;
    out->settings = said->settings;
    out->n_peers = said->n_peers;
    out->peers = said->peers;
    out->data_dir = said->data_dir;
    out->disk_free_mb = said->disk_free_mb;
}

/* Of a service that it was offered: whether it took it, and one line that is marked as its own word. */
static void take_outcome(struct forwards *forwards, uint64_t from, const Mha__ForwardedReply *reply)
{
    Mha__ForwardedReply taken = MHA__FORWARDED_REPLY__INIT;
    Mha__ControlReply answer = MHA__CONTROL_REPLY__INIT;
    char error[ERROR_TEXT_BYTES];

    snprintf(error, sizeof error, "the arbiter says: %s", reply->reply->error);
    text_make_printable(error, ' ');
    if (reply->reply->error[0])
        answer.error = error;
    else
        answer.message = (char *)(strcmp(reply->reply->message, SERVICE_CHANGED) == 0 ? SERVICE_CHANGED
                                                                                      : SERVICE_UNCHANGED);
    taken.id = reply->id;
    taken.reply = &answer;
    forward_take(forwards, from, &taken);
}

void arbiter_reply_take(struct forwards *forwards, uint64_t from, const Mha__ForwardedReply *reply)
{
    const Mha__ControlReply *said = reply->reply;
    const char *node = agent_node_name(forwards->agent, from);
    Mha__ForwardedReply taken = MHA__FORWARDED_REPLY__INIT;
    Mha__ControlReply answer = MHA__CONTROL_REPLY__INIT;
    Mha__CheckFacts facts = MHA__CHECK_FACTS__INIT;
    struct findings found = {0};

    if (said && forward_body(forwards, reply->id) == MHA__CONTROL_REQUEST__BODY_SERVICES)
        take_outcome(forwards, from, reply);
    if (!said || !said->facts || forward_body(forwards, reply->id) != MHA__CONTROL_REQUEST__BODY_CHECK)
        return;
    take_facts(node, said->facts, &facts);
    for (size_t i = 0; i < said->n_findings && i < FINDINGS_MAX; i++)
        take_finding(node, said->findings[i], &found);
    answer.error = said->error;
    answer.facts = &facts;
    answer.n_findings = found.count;
    answer.findings = found.items;
    taken.id = reply->id;
    taken.reply = &answer;
    forward_take(forwards, from, &taken);
    findings_free(&found);
}
