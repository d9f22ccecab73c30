/* Evicting a dead member, which Galera by itself does only after evs.suspect_timeout.
 *
 * evs.evict on one server makes all of them drop that member, and changes no option. But they keep it in a list for
 * a day, and while any list is not empty, most changes of view take evs.suspect_timeout longer: a server that has
 * been told of a listed member passes it on without the mark, and the first one then waits for it to answer
 * (populate_node_list in Galera's gcomm/src/evs_proto.cpp). So every probe empties the list once the view is in
 * place, whoever has filled it. Nothing is lost by that, as each start of a server has a new id. */
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "db/galera/galera.h"

enum error_code galera_evict(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    const struct galera_order *order = &call->order->galera;
    char option[sizeof "evs.evict=" + GALERA_UUID_BYTES];
    struct galera_status status;
    struct session *session;

    if (!order->uuid[0] || order->uuid[strspn(order->uuid, "0123456789abcdef-")])
        return error_set(err, ERR_INVALID, "\"%s\" is not the id of a Galera member", order->uuid);
    TRY(sql_ops(adapter, &session, err));
    TRY(galera_ask_status(session, &status, err));
    if (!status.node.primary || status.conf_id != order->seqno)
        return ERR_OK;
    log_notice("evicting Galera's member %s, whose server has ended", order->uuid);
    snprintf(option, sizeof option, "evs.evict=%s", order->uuid);
    return session_run(session, STATEMENT_GALERA_OPTION, ARGUMENTS(option), err);
}

enum error_code galera_forget_evicted(struct session *session, const struct galera_status *status,
                                      struct error *err)
{
    enum error_code code;

    if (!status->lists_evicted || status->changes_view)
        return ERR_OK;
    code = session_run(session, STATEMENT_GALERA_OPTION, ARGUMENTS("evs.evict="), err);
    return code == ERR_IO ? code : ERR_OK;
}
