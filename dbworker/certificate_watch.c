#include "dbworker/certificate_watch.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/digest.h"
#include "common/base/ip_address.h"
#include "common/net/x509.h"
#include "db/peer_tls.h"

#define WELL_US 3600000000u
#define WARNED_US 60000000u
#define HANDSHAKES_US 4000000u

/* One check. */
struct round {
    const struct db_settings *settings;
    const struct adapter_call *call;
    bool afresh;
    uint64_t until_us;
    struct findings *out;
};

void watch_order_take(struct watch_order *out, const Mha__DbCheck *asked)
{
    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < asked->n_servers && i < WATCHED_MAX; i++) {
        struct watched_server *server = &out->servers[out->server_count++];

        snprintf(server->node, sizeof server->node, "%s", asked->servers[i]->node);
        snprintf(server->host, sizeof server->host, "%s", asked->servers[i]->host);
        server->port = asked->servers[i]->port;
    }
    for (size_t i = 0; i < asked->n_addresses && i < WATCHED_MAX; i++)
        snprintf(out->addresses[out->address_count++], sizeof out->addresses[0], "%s", asked->addresses[i]);
}

/* ---- findings ---- */

static enum x509_urgency urgency_of_expiry(const struct certificate_seen *seen)
{
    return seen->expires_s ? x509_urgency_of(seen->expires_s - time(NULL), seen->expires_s - seen->begins_s)
                           : X509_IN_TIME;
}

static const char *describe_expiry(const struct certificate_seen *seen, char text[96])
{
    time_t when = (time_t)seen->expires_s;
    struct tm parts;
    char date[32];

    strftime(date, sizeof date, "%F %R UTC", gmtime_r(&when, &parts));
    snprintf(text, 96, "%s %s %s", seen->authority_expires ? "the certificate of its CA" : "it",
             when <= time(NULL) ? "expired on" : "expires on", date);
    return text;
}

static void report_invalid(const struct round *round, const char *node, const char *subject,
                           const char *where, const struct certificate_seen *seen)
{
    char expiry[96];

    finding_add(round->out, FOUND(FINDING_CERTIFICATE_INVALID, .node = node, .subject = subject),
                PEER_TLS_RENEW(node), "%s does not accept the one %s: %s", round->settings->node, where,
                seen->expired ? describe_expiry(seen, expiry) : seen->trouble);
}

static void report_own(const struct round *round, const char *subject, const char *where, const char *then,
                       const struct certificate_seen *seen)
{
    const char *node = round->settings->node, *remedy = PEER_TLS_RENEW(node);
    enum x509_urgency urgency = urgency_of_expiry(seen);
    char expiry[96];

    if (seen->trouble[0]) {
        report_invalid(round, node, subject, where, seen);
        return;
    }
    if (urgency != X509_IN_TIME)
        finding_add(round->out,
                    FOUND(FINDING_CERTIFICATE_EXPIRES, .subject = subject, .fatal = urgency == X509_FATAL),
                    remedy, "%s; after that %s", describe_expiry(seen, expiry), then);
    if (seen->lacks[0])
        finding_add(
            round->out, FOUND(FINDING_CERTIFICATE_LACKS_ADDRESS), remedy,
            "it does not name the virtual IP %s: clients that verify it cannot connect through that address",
            seen->lacks);
}

/* ---- handshakes ---- */

static bool is_due(const struct round *round, const struct watched *watched, bool own)
{
    const struct certificate_seen *seen = &watched->seen;
    enum x509_urgency urgency = own ? urgency_of_expiry(seen) : X509_IN_TIME;
    bool warned = urgency == X509_WARNING || seen->lacks[0] || watched->unanswered;

    return round->afresh || !watched->asked_us || seen->trouble[0] || urgency == X509_FATAL ||
           clock_now_us() >= watched->asked_us + (warned ? WARNED_US : WELL_US);
}

/* A server that does not answer has other findings, and what it showed last still holds. */
static void look_at_server(const struct round *round, struct watched *watched, const char *const *addresses)
{
    const struct certificate_wanted wanted = {.name = watched->server.host, .addresses = addresses};
    struct certificate_seen seen;
    struct error ignored;

    if (!is_due(round, watched, addresses != NULL))
        return;
    watched->asked_us = 0;
    if (atomic_load(&round->call->stop) != STOP_NONE || clock_now_us() >= round->until_us)
        return;
    watched->unanswered = certificate_fetch(round->settings, watched->server.host, watched->server.port,
                                            &wanted, &seen, &ignored) != ERR_OK;
    if (!watched->unanswered)
        watched->seen = seen;
    watched->asked_us = clock_now_us();
}

static void watch_own(const struct round *round, struct watched *own, const struct watch_order *order)
{
    const struct db_settings *settings = round->settings;
    const char *addresses[WATCHED_MAX + 1] = {0};

    for (unsigned i = 0; i < order->address_count; i++)
        addresses[i] = order->addresses[i];
    snprintf(own->server.host, sizeof own->server.host, "%s", settings->host);
    own->server.port = settings->port;
    look_at_server(round, own, addresses);
    report_own(round, "certificate", SPRINTF("at %s", IP_HOST_PORT(settings->host, settings->port)),
               "nobody who verifies it can connect to this server", &own->seen);
}

/* When it expires is for its own host to say. */
static void watch_other(const struct round *round, struct watched *other, const struct watched_server *server)
{
    if (memcmp(&other->server, server, sizeof *server) != 0) {
        memset(other, 0, sizeof *other);
        memcpy(&other->server, server, sizeof *server);
    }
    look_at_server(round, other, NULL);
    if (other->seen.trouble[0])
        report_invalid(round, server->node, "certificate",
                       SPRINTF("at %s", IP_HOST_PORT(server->host, server->port)), &other->seen);
}

/* Another start of the server, another CA file, or other virtual IPs. */
static uint64_t digest_world(const struct db_settings *settings, const struct watch_order *order,
                             pid_t server)
{
    struct stat status = {0};
    uint64_t digest = digest_number(DIGEST_BEGIN, (uint64_t)server);

    (void)stat(settings->replication_ca_file, &status);
    digest = digest_bytes(digest, &status.st_ctim, sizeof status.st_ctim);
    for (unsigned i = 0; i < order->address_count; i++)
        digest = digest_text(digest, order->addresses[i]);
    return digest;
}

static bool is_forbidden(const char *file)
{
    return access(file, R_OK) != 0 && errno == EACCES;
}

/* A file that we may not read is most likely in order, and so is one that the server seeks in its own folder. */
static bool can_read_galeras(const struct round *round, const char *option, const char *file)
{
    struct error err;

    if (file[0] != '/')
        finding_add(round->out, FOUND(FINDING_CERTIFICATE_UNREADABLE, .subject = option),
                    SPRINTF("give %s an absolute path in wsrep_provider_options   (and a restart)", option),
                    "nothing warns before Galera's certificate expires: %s is a relative path", file);
    else if (is_forbidden(file))
        finding_add(round->out, FOUND(FINDING_CERTIFICATE_UNREADABLE, .subject = option),
                    "let the user mha4rdb read that file   (the key can be in one of its own); or, if it is "
                    "the server's ssl_cert too, set replication_ca_file",
                    "nothing warns before Galera's certificate expires: the agent may not read %s", file);
    else if (certificate_check_file(file, &err) != ERR_OK)
        finding_add(round->out, FOUND(FINDING_CERTIFICATE_UNREADABLE, .subject = option, .fatal = true),
                    "put that file back, or correct the option", "the server would not start again: %s",
                    err.text);
    else
        return true;
    return false;
}

/* Reads the files, since only Galera's members should connect to its port. */
static void watch_galera(const struct round *round, const struct check_facts *facts,
                         struct certificate_seen *seen)
{
    const char *file = facts->galera_certificate;
    const char *authorities = facts->galera_authorities[0] ? facts->galera_authorities : file;

    *seen = (struct certificate_seen){0};
    if (!file[0])
        return;
    if (facts->galera_shares_certificate && is_forbidden(file) && peer_tls_verifies(round->settings)) {
        if (strcmp(authorities, file) != 0) /* watch_own sees the certificate */
            can_read_galeras(round, "socket.ssl_ca", authorities);
        return;
    }
    if (!can_read_galeras(round, "socket.ssl_cert", file) ||
        !can_read_galeras(round, "socket.ssl_ca", authorities))
        return;
    if (!certificate_load(file, authorities, seen))
        snprintf(seen->trouble, sizeof seen->trouble, "it cannot be read");
    report_own(round, "Galera's certificate", SPRINTF("in %s", file),
               "this node cannot rejoin the others once it is cut off or restarted", seen);
}

void certificate_watch_check(struct certificate_watch *watch, const struct db_settings *settings,
                             const struct watch_order *order, const struct check_request *request,
                             const struct adapter_call *call, struct findings *out)
{
    struct round round = {
        .settings = settings, .call = call, .until_us = clock_now_us() + HANDSHAKES_US, .out = out};
    struct error err;
    uint64_t world;

    watch_galera(&round, request->facts, &watch->galera);
    if (!peer_tls_verifies(settings))
        return;
    if (certificate_check_file(settings->replication_ca_file, &err) != ERR_OK) {
        finding_add(
            out, FOUND(FINDING_CA_UNREADABLE),
            SPRINTF("copy %s from another database host   (with mode 0644)", settings->replication_ca_file),
            "this host can verify no server: %s", err.text);
        return;
    }
    world = digest_world(settings, order, request->server);
    round.afresh = !request->regular || world != watch->world || findings_have(out, FINDING_REPLICATION_TLS);
    watch->world = world;
    watch_own(&round, &watch->own, order);
    for (unsigned i = 0; i < WATCHED_MAX; i++)
        if (i < order->server_count)
            watch_other(&round, &watch->others[i], &order->servers[i]);
        else /* a server that comes back may have another certificate */
            memset(&watch->others[i], 0, sizeof watch->others[i]);
}
