/* The settings that the adapter needs, and the preflight. It changes nothing. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "common/base/quote.h"
#include "db/opengauss/gauss.h"
#include "db/postgres/check_parts.h"

#define CHANNELS "SELECT setting FROM pg_settings WHERE name LIKE 'replconninfo%'"

enum need {
    NEED_ALWAYS,
    NEED_IF_KNOWN, /* older versions lack it */
    NEED_MANAGED,  /* the agent sets it when it promotes */
    NEED_ADVISED,
};

/* Names and values: guc.cpp, guc_storage.cpp, guc_security.cpp. `value` NULL: the node's name. */
static const struct wanted {
    const char *name, *value;
    enum need need;
    const char *otherwise;
} wanted[] = {
    {"application_name", NULL, NEED_ALWAYS, "its acknowledgements count for another node, or for none"},
    {"synchronous_commit", "on", NEED_ALWAYS, "commits do not wait until a standby has flushed them"},
    {"fsync", "on", NEED_ALWAYS, "what it has acknowledged may not be on its disk"},
    {"enable_stream_replication", "on", NEED_ALWAYS, "commits do not wait for any standby"},
    {"most_available_sync", "off", NEED_MANAGED, "commits stop waiting when the standbys are gone"},
    {"sync_config_strategy", "none_node", NEED_ALWAYS, "the primary's commit rule is copied to its standbys"},
    {"replication_type", "1", NEED_ALWAYS, "it replicates in a mode that is not supported"},
    {"hot_standby", "on", NEED_ALWAYS, "the agent cannot probe a standby"},
    {"track_activities", "on", NEED_ALWAYS, "the agent cannot see that commits wait"},
    {"enable_thread_pool", "off", NEED_ALWAYS, "it is not known when a session has read a new commit rule"},
    {"recovery_max_workers", "1", NEED_ALWAYS, "it is not known when a standby has replayed everything"},
    {"recovery_parse_workers", "1", NEED_IF_KNOWN, "it is not known when a standby has replayed everything"},
    {"recovery_min_apply_delay", "0", NEED_IF_KNOWN, "a failover waits that long"},
    {"enable_dcf", "off", NEED_IF_KNOWN, "the servers elect a primary of their own"},
    {"ss_enable_dms", "off", NEED_IF_KNOWN, "the servers share their storage, which is not supported"},
    {"password_effect_time", "0", NEED_ADVISED, "the agent's password expires"},
};

static const char *value_of(const PGresult *rows, const char *name)
{
    for (int i = 0; i < PQntuples(rows); i++)
        if (strcmp(PQgetvalue(rows, i, 0), name) == 0)
            return PQgetvalue(rows, i, 1);
    return NULL;
}

/* Each probe of a standby calls read_disable_conn_file(), which reads these two words (postmaster.cpp). */
static void check_first_channel(struct pg_check *check, const char *channel)
{
    int matched = 0;

    if (channel && sscanf(channel, " localhost=%*s localport=%n", &matched) != EOF && matched > 0)
        return;
    finding_add(
        check->out, FOUND(FINDING_SETTING, .subject = "replconninfo1", .fatal = true),
        "replconninfo1 = 'localhost=... localport=... remotehost=... remoteport=...'   (in "
        "postgresql.conf, "
        "in that order; then restart the server)",
        "it is '%.150s', and does not begin with localhost= and localport=: the agent cannot probe a standby",
        channel ? channel : "");
}

/* By a new session that sets nothing itself. A receiver goes by application_name of postgresql.conf
 * (libpqwalreceiver.cpp, libpqrcv_connect), which only a session without a name shows. */
static enum error_code find_settings(struct pg_check *check, bool all)
{
    const struct db_settings *settings = check->session->settings;
    PGresult *rows;

    TRY(pg_query(check->session, "SELECT name, setting FROM pg_settings", NULL, &rows, check->err));
    for (size_t i = 0; i < sizeof wanted / sizeof wanted[0]; i++) {
        const struct wanted *it = &wanted[i];
        const char *value = it->value ? it->value : settings->node, *present = value_of(rows, it->name);
        char remedy[REMEDY_BYTES];

        if ((present ? strcmp(present, value) == 0 : it->need != NEED_ALWAYS) ||
            (!all && it->need >= NEED_MANAGED))
            continue;
        snprintf(remedy, sizeof remedy, "%s = %s   (in postgresql.conf; then restart the server)", it->name,
                 PASTED(PG_SETTING, value));
        finding_add(check->out,
                    FOUND(FINDING_SETTING, .subject = it->name, .fatal = it->need != NEED_ADVISED), remedy,
                    "it is '%s', not '%s': %s", present ? present : "unknown", value, it->otherwise);
    }
    check_first_channel(check, value_of(rows, "replconninfo1"));
    PQclear(rows);
    return ERR_OK;
}

enum error_code gauss_require_settings(struct adapter *adapter, struct error *err)
{
    struct findings found = {0};
    struct pg_check check = {.session = &adapter->conns[CONN_SWEEP], .out = &found, .err = err};
    enum error_code code = gauss_connect(check.session, NULL, err);

    if (code == ERR_OK)
        code = find_settings(&check, false);
    pg_session_close(check.session);
    if (code == ERR_OK && found.count > 0)
        code = error_set(err, ERR_REFUSED, "%s: %s; see mhactl check", found.items[0]->subject,
                         found.items[0]->problem);
    if (code == ERR_OK)
        code = findings_require_complete(&found, err);
    findings_free(&found);
    return code;
}

/* A value from "localhost=192.0.2.11 localport=5433 remotehost=192.0.2.12 remoteport=5433"; "": it has none. */
static void channel_value(const char *channel, const char *key, char out[GAUSS_WORD_BYTES])
{
    const char *at = strstr(channel, key);

    at = at ? at + strlen(key) : "";
    snprintf(out, GAUSS_WORD_BYTES, "%.*s", (int)strcspn(at, " \t"), at);
}

enum error_code gauss_find_channel(struct pg_session *session, const char *host, struct gauss_channel *out,
                                   struct error *err)
{
    PGresult *rows;
    unsigned found = 0;

    TRY(pg_query(session, CHANNELS, NULL, &rows, err));
    for (int i = 0; i < PQntuples(rows); i++) {
        char value[GAUSS_WORD_BYTES];

        channel_value(PQgetvalue(rows, i, 0), "remotehost=", value);
        if (!ip_host_equal(value, host))
            continue;
        memcpy(out->host, value, sizeof value);
        channel_value(PQgetvalue(rows, i, 0), "remoteport=", value);
        out->port = (unsigned)strtoul(value, NULL, 10);
        found += out->port != 0;
    }
    PQclear(rows);
    return found == 1 ? ERR_OK
                      : error_set(err, ERR_REFUSED,
                                  "%u of the server's replconninfo settings have remotehost=%.100s; exactly "
                                  "one must",
                                  found, host);
}

static enum error_code find_in_server(struct pg_check *check)
{
    const char *source = check->request->source_host;
    struct gauss_probe probe;
    struct gauss_channel channel;
    enum error_code code = gauss_probe(check->session, &probe, check->err);

    if (code == ERR_REFUSED && strcmp(check->session->state, GAUSS_STATE_FIRST_CHANNEL) == 0)
        return find_settings(check, !check->request->switchover);
    if (code == ERR_REFUSED)
        finding_add(check->out, FOUND(FINDING_SCHEMA_MISSING, .fatal = true),
                    "see accounts-opengauss.sql among the samples", "%s", check->err->text);
    if (code != ERR_OK)
        return code == ERR_REFUSED ? ERR_OK : code;
    if (strcmp(probe.role, "Primary") != 0 && strcmp(probe.role, "Standby") != 0)
        finding_add(check->out, FOUND(FINDING_BOOTS_WRITABLE, .subject = "role", .fatal = true),
                    "stop the server, so that the agent starts it",
                    "its role is %s: it was not started by opengauss-ctl", probe.role);
    if (source[0] &&
        (code = gauss_find_channel(check->session, source, &channel, check->err)) == ERR_REFUSED) {
        finding_add(check->out, FOUND(FINDING_SETTING, .subject = "replconninfo", .fatal = true),
                    "give it one replconninfo for each other node   (in postgresql.conf)", "%s",
                    check->err->text);
        code = ERR_OK;
    }
    return code == ERR_OK ? find_settings(check, !check->request->switchover) : code;
}

enum error_code gauss_check(struct adapter *adapter, struct adapter_call *call,
                            const struct check_request *request, struct findings *out, struct error *err)
{
    struct pg_check check = {
        .session = &adapter->conns[CONN_CHECK], .request = request, .out = out, .err = err};
    enum error_code code;

    if (!request->switchover)
        finding_add(check.out, FOUND(FINDING_KIND_UNTRIED), NO_REMEDY,
                    "mha4rdb has never been run against a real %s server, only against a stand-in: try every "
                    "kind of failover on data that you can lose",
                    adapter->settings->kind->words.product);
    pg_session_resume(check.session);
    check.session->deadline_us = call->deadline_us;
    code = gauss_connect(check.session, NULL, err);
    if (code == ERR_REFUSED) {
        finding_add(check.out, FOUND(FINDING_ACCOUNT_REFUSED), "see accounts-opengauss.sql among the samples",
                    "%s", err->text);
        return ERR_OK;
    }
    if (code == ERR_OK)
        code = find_in_server(&check);
    pg_session_close(check.session);
    return code;
}
