#include "db/order.h"

#include <stdio.h>
#include <string.h>

#include "common/base/message.h"

static size_t pack_names(const struct db_order *order, struct db_order_request *out)
{
    for (unsigned i = 0; i < order->name_count; i++)
        out->names[i] = (char *)order->names[i];
    return order->name_count;
}

void db_order_pack(const struct db_order *order, struct db_order_request *out)
{
    mha__db_request__init(&out->request);
    switch (order->op) {
    case DB_OP_NONE:
        return;
    case DB_OP_FENCE:
        mha__db_fence__init(&out->body.fence);
        out->body.fence.reason = (char *)order->reason;
        break;
    case DB_OP_CLOSE:
        mha__db_close__init(&out->body.close);
        out->body.close.timeout_us = order->timeout_us;
        out->body.close.spare_backups = order->spare_backups;
        out->body.close.target = (char *)order->target;
        break;
    case DB_OP_FREEZE:
        mha__db_freeze__init(&out->body.freeze);
        out->body.freeze.term = order->epoch;
        out->body.freeze.was_chosen = order->was_chosen;
        break;
    case DB_OP_DRAIN:
        mha__db_drain__init(&out->body.drain);
        break;
    case DB_OP_FOLLOW:
        mha__db_follow__init(&out->body.follow);
        out->body.follow.host = (char *)order->host;
        out->body.follow.port = order->port;
        out->body.follow.epoch = order->epoch;
        out->body.follow.standing_by = order->standing_by;
        out->body.follow.counted_on = order->counted_on;
        out->body.follow.fetch_again = order->fetch_again;
        out->body.follow.unsynced = order->unsynced;
        out->body.follow.may_be_torn = order->may_be_torn;
        break;
    case DB_OP_PROMOTE:
        mha__db_promote__init(&out->body.promote);
        out->body.promote.epoch = order->epoch;
        out->body.promote.acks = order->acks;
        out->body.promote.node = (char *)order->node;
        out->body.promote.n_names = pack_names(order, out);
        out->body.promote.names = out->names;
        break;
    case DB_OP_OPEN:
        mha__db_open__init(&out->body.open);
        out->body.open.epoch = order->epoch;
        break;
    case DB_OP_SET_COMMIT_RULE:
        mha__db_set_commit_rule__init(&out->body.rule);
        out->body.rule.epoch = order->epoch;
        out->body.rule.acks = order->acks;
        out->body.rule.n_names = pack_names(order, out);
        out->body.rule.names = out->names;
        break;
    case DB_OP_GALERA:
        mha__galera_order__init(&out->body.galera);
        out->body.galera.action = order->galera.action;
        out->body.galera.uuid = (char *)order->galera.uuid;
        out->body.galera.seqno = order->galera.seqno;
        out->body.galera.afresh = order->galera.afresh;
        out->body.galera.keep_data = order->galera.keep_data;
        out->body.galera.segment = order->galera.segment;
        out->body.galera.peers = (char *)order->galera.peers;
        out->body.galera.donors = (char *)order->galera.donors;
        break;
    case DB_OP_SET_ACKNOWLEDGING:
        mha__db_set_acknowledging__init(&out->body.acknowledging);
        out->body.acknowledging.epoch = order->epoch;
        out->body.acknowledging.node = (char *)order->node;
        out->body.acknowledging.allowed = order->allowed;
        break;
    }
    message_set_body(&out->request.base, (const ProtobufCMessage *)&out->body);
}

/* false: it does not fit, and half of a name is another one. */
static bool take_text(char *out, size_t size, const char *text)
{
    return (size_t)snprintf(out, size, "%s", text ? text : "") < size;
}

static bool take_names(char **names, size_t count, struct db_order *out)
{
    if (count > DB_ORDER_NAMES_MAX)
        return false;
    for (size_t i = 0; i < count; i++)
        if (!take_text(out->names[i], sizeof out->names[i], names[i]))
            return false;
    out->name_count = (unsigned)count;
    return true;
}

bool galera_order_unpack(const Mha__GaleraOrder *message, struct galera_order *out)
{
    *out = (struct galera_order){.action = message->action,
                                 .seqno = message->seqno,
                                 .afresh = message->afresh,
                                 .keep_data = message->keep_data,
                                 .segment = message->segment};
    return (unsigned)out->action <= MHA__GALERA_ACTION__GALERA_EVICT && out->segment <= UINT8_MAX &&
           take_text(out->uuid, sizeof out->uuid, message->uuid) &&
           take_text(out->peers, sizeof out->peers, message->peers) &&
           take_text(out->donors, sizeof out->donors, message->donors);
}

bool db_order_unpack(const Mha__DbRequest *request, struct db_order *out)
{
    memset(out, 0, sizeof *out);
    switch (request->body_case) {
    case MHA__DB_REQUEST__BODY_FENCE:
        out->op = DB_OP_FENCE;
        out->reason = request->fence->reason;
        return true;
    case MHA__DB_REQUEST__BODY_CLOSE:
        out->op = DB_OP_CLOSE;
        out->timeout_us = request->close->timeout_us;
        out->spare_backups = request->close->spare_backups;
        return (size_t)snprintf(out->target, sizeof out->target, "%s", request->close->target) <
               sizeof out->target;
    case MHA__DB_REQUEST__BODY_FREEZE:
        out->op = DB_OP_FREEZE;
        out->epoch = request->freeze->term;
        out->was_chosen = request->freeze->was_chosen;
        return true;
    case MHA__DB_REQUEST__BODY_DRAIN:
        out->op = DB_OP_DRAIN;
        return true;
    case MHA__DB_REQUEST__BODY_FOLLOW:
        out->op = DB_OP_FOLLOW;
        out->epoch = request->follow->epoch;
        out->port = request->follow->port;
        out->standing_by = request->follow->standing_by;
        out->counted_on = request->follow->counted_on;
        out->fetch_again = request->follow->fetch_again;
        out->unsynced = request->follow->unsynced;
        out->may_be_torn = request->follow->may_be_torn;
        return take_text(out->host, sizeof out->host, request->follow->host) && out->host[0] && out->port &&
               out->port < 65536;
    case MHA__DB_REQUEST__BODY_PROMOTE:
        out->op = DB_OP_PROMOTE;
        out->epoch = request->promote->epoch;
        out->acks = request->promote->acks;
        return out->epoch != 0 && take_text(out->node, sizeof out->node, request->promote->node) &&
               take_names(request->promote->names, request->promote->n_names, out);
    case MHA__DB_REQUEST__BODY_OPEN:
        out->op = DB_OP_OPEN;
        out->epoch = request->open->epoch;
        return out->epoch != 0;
    case MHA__DB_REQUEST__BODY_SET_COMMIT_RULE:
        out->op = DB_OP_SET_COMMIT_RULE;
        out->epoch = request->set_commit_rule->epoch;
        out->acks = request->set_commit_rule->acks;
        return take_names(request->set_commit_rule->names, request->set_commit_rule->n_names, out);
    case MHA__DB_REQUEST__BODY_GALERA:
        out->op = DB_OP_GALERA;
        return galera_order_unpack(request->galera, &out->galera);
    case MHA__DB_REQUEST__BODY_SET_ACKNOWLEDGING:
        out->op = DB_OP_SET_ACKNOWLEDGING;
        out->epoch = request->set_acknowledging->epoch;
        out->allowed = request->set_acknowledging->allowed;
        return take_text(out->node, sizeof out->node, request->set_acknowledging->node) && out->node[0];
    default:
        return false;
    }
}
