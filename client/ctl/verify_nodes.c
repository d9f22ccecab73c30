#include "client/ctl/verify_nodes.h"

#include "common/base/message.h"

static Mha__VerifyOutcome blame_node(struct verify_nodes *nodes, struct verify_node *node,
                                     Mha__VerifyOutcome outcome, const char *why)
{
    nodes->culprit = node;
    snprintf(nodes->why, sizeof nodes->why, "%s", why);
    return outcome;
}

/* Unlike ctl_ask it prints nothing, since an agent that restarts is waited for. NULL: `node` is blamed. */
static Mha__ControlReply *ask_agent(struct verify_nodes *nodes, struct verify_node *node,
                                    const ProtobufCMessage *body)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    struct error err;

    message_set_body(&request.base, body);
    if (control_client_ask_once(nodes->ctl->socket, &request, nodes->ctl->timeout_ms ?: CTL_TIMEOUT_MS,
                                &reply, &err) != ERR_OK) {
        blame_node(nodes, NULL, OUTCOME(TROUBLE), err.text);
        return NULL;
    }
    if (!reply->error[0])
        return reply;
    blame_node(nodes, node, OUTCOME(TROUBLE), reply->error);
    control_client_reply_free(reply);
    return NULL;
}

/* ---- who takes part ---- */

/* NULL: it is compared. */
static const char *why_left_out(const Mha__ClusterState *state, const Mha__NodeStatus *node)
{
    for (size_t i = 0; i < state->n_asides; i++)
        if (state->asides[i]->node == node->id)
            return state->asides[i]->kind == MHA__ASIDE_KIND__ASIDE_REBUILD ? "it is being rebuilt"
                                                                            : "it is out of service";
    if (node->database && node->database->applier_delay_s)
        return "it is a delayed replica";
    if (node->doubt && node->database && node->database->applier_failed)
        return "it is in doubt, and does not replicate";
    return NULL;
}

void verify_free_nodes(struct verify_nodes *nodes)
{
    for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++)
        mha__verify_answer__free_unpacked(nodes->list[i].answer, NULL);
    memset(nodes->list, 0, sizeof nodes->list);
    nodes->count = 0;
}

Mha__VerifyOutcome verify_find_nodes(struct verify_nodes *nodes,
                                     void (*left_out)(void *context, const char *node, const char *why),
                                     void *context)
{
    Mha__StatusRequest asked = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = ask_agent(nodes, NULL, &asked.base);
    const Mha__StatusReply *status = reply ? reply->status : NULL;
    const Mha__Primary *primary = status && status->state ? status->state->primary : NULL;
    unsigned hosts = 0;

    verify_free_nodes(nodes);
    if (!reply)
        return OUTCOME(TROUBLE);
    nodes->count = 1;
    nodes->members = 0;
    nodes->epoch = primary ? primary->epoch : 0;
    for (size_t i = 0; primary && i < status->n_nodes && nodes->count < RAFT_MEMBERS_MAX; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        const char *why = why_left_out(status->state, node);

        if (node->kind == MHA__MEMBER_KIND__MEMBER_ARBITER)
            continue;
        hosts++;
        nodes->members += node->id;
        if (why && node->id != primary->node)
            left_out(context, node->name, why);
        else
            snprintf(nodes->list[node->id == primary->node ? 0 : nodes->count++].name,
                     sizeof nodes->list[0].name, "%s", node->name);
    }
    control_client_reply_free(reply);
    if (!nodes->list[0].name[0])
        return blame_node(nodes, NULL, OUTCOME(TROUBLE), "there is no primary; see mhactl status");
    if (nodes->count == 1)
        return blame_node(nodes, NULL, hosts > 1 ? OUTCOME(TROUBLE) : OUTCOME(FAILED),
                          "there is no replica to compare with the primary; see mhactl status");
    return OUTCOME(DONE);
}

Mha__VerifyOutcome verify_is_primary_in_doubt(struct verify_nodes *nodes, bool *out)
{
    Mha__StatusRequest asked = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = ask_agent(nodes, NULL, &asked.base);
    const Mha__NodeStatus *primary;

    if (!reply)
        return OUTCOME(TROUBLE);
    primary = reply->status ? status_find_name(reply->status, nodes->list[0].name) : NULL;
    *out = !primary || primary->doubt;
    control_client_reply_free(reply);
    return OUTCOME(DONE);
}

/* ---- asking ---- */

static Mha__VerifyRequest request_for(const struct verify_nodes *nodes, struct verify_node *node)
{
    Mha__VerifyRequest request = MHA__VERIFY_REQUEST__INIT;

    request.node = node->name;
    request.run = nodes->run;
    request.step = nodes->step;
    request.epoch = nodes->epoch;
    return request;
}

/* Sets node->answer, unless it is still working. */
static Mha__VerifyOutcome poll_node(struct verify_nodes *nodes, struct verify_node *node,
                                    Mha__VerifyQuestion *question, bool wait)
{
    Mha__VerifyRequest request = request_for(nodes, node);
    Mha__ControlReply *reply;
    bool working;

    question->primary = node == nodes->list;
    request.wait = wait;
    request.question.data = message_pack(&question->base, &request.question.len);
    reply = request.question.data ? ask_agent(nodes, node, &request.base) : NULL;
    free(request.question.data);
    if (!reply)
        return OUTCOME(TROUBLE);
    working = reply->verify && reply->verify->working;
    if (reply->verify && !working)
        node->answer =
            mha__verify_answer__unpack(NULL, reply->verify->answer.len, reply->verify->answer.data);
    control_client_reply_free(reply);
    if (!working && !node->answer)
        return blame_node(nodes, node, OUTCOME(TROUBLE),
                          "its answer cannot be read; is it the same version?");
    if (node->answer && node->answer->outcome >= OUTCOME(TROUBLE))
        return blame_node(nodes, node, OUTCOME(TROUBLE), node->answer->why);
    return OUTCOME(DONE);
}

Mha__VerifyOutcome verify_ask(struct verify_nodes *nodes, Mha__VerifyQuestion question)
{
    struct verify_node *end = nodes->list + nodes->count, *node;
    bool working = true;

    nodes->step++;
    for (node = nodes->list; node < end; node++) {
        mha__verify_answer__free_unpacked(node->answer, NULL);
        node->answer = NULL;
    }
    for (bool wait = false; working; wait = true) {
        working = false;
        /* The primary comes last: its snapshot is taken already, and the replicas move on. */
        for (node = end; node-- > nodes->list;) {
            if (node->asked && !node->answer && poll_node(nodes, node, &question, wait) != OUTCOME(DONE))
                return OUTCOME(TROUBLE);
            working = working || (node->asked && !node->answer);
        }
    }
    for (node = nodes->list; node < end; node++)
        if (node->answer && node->answer->outcome != OUTCOME(DONE))
            return blame_node(nodes, node, node->answer->outcome, node->answer->why);
    return OUTCOME(DONE);
}

Mha__VerifyOutcome verify_ask_primary(struct verify_nodes *nodes, Mha__VerifyQuestion question,
                                      Mha__VerifyAnswer **answer)
{
    Mha__VerifyAnswer *last = nodes->list[0].answer;
    unsigned count = nodes->count;
    Mha__VerifyOutcome outcome;

    nodes->list[0].answer = *answer;
    nodes->count = 1;
    outcome = verify_ask(nodes, question);
    nodes->count = count;
    *answer = nodes->list[0].answer;
    nodes->list[0].answer = last;
    return outcome;
}

Mha__VerifyOutcome verify_mark(struct verify_nodes *nodes, struct verify_node *node, const char *reason)
{
    Mha__VerifyRequest request = request_for(nodes, node);
    Mha__ControlReply *reply;

    request.doubt = (char *)reason;
    reply = ask_agent(nodes, node, &request.base);
    if (!reply)
        return OUTCOME(TROUBLE);
    control_client_reply_free(reply);
    return OUTCOME(DONE);
}

Mha__VerifyRecord *verify_exchange_record(struct verify_nodes *nodes, const Mha__VerifyRecord *record)
{
    Mha__VerifyRequest request = MHA__VERIFY_REQUEST__INIT;
    Mha__VerifyRecord *kept = NULL;
    Mha__ControlReply *reply;

    if (record)
        request.record.data = message_pack(&record->base, &request.record.len);
    reply = ask_agent(nodes, NULL, &request.base);
    free(request.record.data);
    if (!reply)
        return NULL;
    if (reply->verify)
        kept = mha__verify_record__unpack(NULL, reply->verify->answer.len, reply->verify->answer.data);
    if (!kept)
        blame_node(nodes, NULL, OUTCOME(TROUBLE),
                   "the agent's answer cannot be read; is it the same version?");
    control_client_reply_free(reply);
    return kept;
}
