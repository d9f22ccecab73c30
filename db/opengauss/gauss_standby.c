/* A standby: freeze, drain, follow. */
#include <stdio.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "common/base/quote.h"
#include "db/opengauss/gauss.h"

#define CONNECT_TO_NONE "SELECT disable_conn('prohibit_connection', '', 0)"
/* Only addresses of replconninfo are ever dialled, and none has this port. */
#define CONNECT_TO_NOWHERE "SELECT disable_conn('specify_connection', '127.0.0.1', 0)"

static enum error_code kill_for_restart(struct adapter *adapter, const char *why, struct error *err)
{
    TRY(gauss_end_server(adapter, adapter->settings->kill, err));
    return error_set(err, ERR_BUSY, "the server was killed: %s", why);
}

/* Were it promoted while it follows, it would write WAL of its own and report that as its source's. */
static enum error_code rule_out_promotion(struct adapter *adapter, const struct gauss_probe *probe,
                                          struct error *err)
{
    if (!gauss_recall(adapter, probe).promoting && strcmp(probe->state, "Promoting") != 0)
        return ERR_OK;
    return kill_for_restart(adapter, "a promotion may have been pending, and had to be cancelled", err);
}

/* ---- freeze ---- */

/* The server refuses to prohibit connections until it has replayed everything without a receiver
 * (postmaster.cpp, disable_conn), which never happens while its source lives. But a receiver leaves when
 * another source is named (walreceiver.cpp, RefuseConnect). */
enum error_code gauss_stop_receiving(struct adapter *adapter, struct adapter_call *call,
                                     struct gauss_probe *probe, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    enum error_code code = ERR_OK;

    while (code == ERR_OK && probe->standby && !probe->frozen) {
        if (probe->connects == CONNECTS_TO_ANY || (probe->connects == CONNECTS_TO_ONE && probe->port != 0))
            code = pg_run(session, CONNECT_TO_NOWHERE, NULL, err);
        else if (probe->connects == CONNECTS_TO_ONE && !probe->has_receiver &&
                 (code = pg_run(session, CONNECT_TO_NONE, NULL, err)) == ERR_REFUSED &&
                 strstr(err->text, "redo all xlog"))
            code = ERR_OK;
        if (code == ERR_OK)
            code = gauss_probe_again(adapter, call, probe, err);
    }
    return code == ERR_TIMEOUT ? error_set(err, code, "the standby has not yet replayed all that it received")
                               : code;
}

enum error_code gauss_freeze(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct gauss_probe probe;
    enum error_code code = gauss_begin(adapter, call, &probe, err);

    if (code != ERR_OK || !probe.standby || (code = rule_out_promotion(adapter, &probe, err)) != ERR_OK)
        return code;
    return gauss_stop_receiving(adapter, call, &probe, err);
}

/* ---- drain ---- */

enum error_code gauss_drain(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct gauss_probe probe;

    TRY(gauss_begin(adapter, call, &probe, err));
    while (probe.standby && !probe.frozen && !(probe.streams && probe.end >= probe.received))
        TRY(gauss_probe_again(adapter, call, &probe, err));
    return ERR_OK;
}

/* ---- follow ---- */

/* Host and port must be those of a replconninfo (walreceiverfuncs.cpp, SetWalRcvConninfo): both are taken from there. */
enum error_code gauss_follow(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    const char *host = call->order->host;
    char statement[DB_TEXT_BYTES + 64];
    struct gauss_probe probe;
    struct gauss_channel channel = {0};
    enum error_code code = ERR_OK;

    TRY(gauss_begin(adapter, call, &probe, err));
    if (!ip_address_parse(host, &(struct ip_address){0}))
        return error_set(err, ERR_INVALID, "%.100s is not an IP address", host);
    if (!probe.standby) /* not by `stop`: its last checkpoint would be WAL that the source lacks */
        return kill_for_restart(adapter, "it can only become a standby through a restart", err);
    TRY(rule_out_promotion(adapter, &probe, err));
    TRY(gauss_require_settings(adapter, err));
    TRY(gauss_find_channel(session, host, &channel, err));
    if (!pg_rule_is_closed(probe.rule))
        code = gauss_set(session, "synchronous_standby_names", RULE_CLOSED, err);
    snprintf(statement, sizeof statement, "SELECT disable_conn('specify_connection', %s, %u)",
             QUOTED(PG_STRING, channel.host), channel.port);
    return code == ERR_OK ? pg_run(session, statement, NULL, err) : code;
}
