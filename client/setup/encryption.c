#include "client/setup/encryption.h"

#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/host/certificate.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/notice.h"
#include "client/setup/tls/tls.h"
#include "common/base/edit.h"
#include "common/base/text.h"

#define SETTING "database.replication_tls"

/* ---- what the server has ---- */

static bool generates_certificate(const struct setup_host *host)
{
    return host->server == &db_mysql || db_profile_number(host->version) >= 110400;
}

static bool option_is(const char *help, const char *name, const char *expected)
{
    char value[16];

    return find_setting(help, name, value, sizeof value) && strcmp(value, expected) == 0;
}

static bool read_path(const char *help, const char *name, char path[SETUP_PATH_BYTES])
{
    if (!find_setting(help, name, path, SETUP_PATH_BYTES) || path[0] == '(') /* (No default) */
        path[0] = '\0';
    return path[0];
}

void encryption_read_options(const char *help, struct setup_host *host)
{
    const struct passwd *owner = NULL;
    struct stat facts;

    host->tls.configured = read_path(help, "ssl-cert", host->tls.paths.certificate);
    host->tls.configured |= read_path(help, "ssl-key", host->tls.paths.key);
    read_path(help, "ssl-ca", host->tls.paths.ca);
    /* An older MariaDB says ssl = FALSE by default, until it is given a certificate. */
    host->tls.turned_off =
        (option_is(help, "ssl", "FALSE") && (host->tls.configured || generates_certificate(host))) ||
        (host->server == &db_mysql && option_is(help, "tls-version", ""));
    if (read_path(help, "datadir", host->tls.datadir) && stat(host->tls.datadir, &facts) == 0 &&
        facts.st_uid != 0)
        owner = getpwuid(facts.st_uid);
    snprintf(host->tls.user, sizeof host->tls.user, "%s", owner ? owner->pw_name : "mysql");
}

static bool offers_tls(const struct setup_host *host, const struct server_facts *facts)
{
    bool certificate = server_has_value(facts, "ssl_cert") || server_has_value(facts, "ssl_key");

    /* MySQL 8.4 has dropped have_ssl. */
    if (server_has_value(facts, "have_ssl") && !server_variable_is(facts, "have_ssl", "YES"))
        return false;
    if (host->server == &db_mysql)
        return certificate && server_has_value(facts, "tls_version");
    return certificate || generates_certificate(host);
}

enum encryption_state encryption_state(const struct setup_host *host, const struct server_facts *facts)
{
    if (host->tls.turned_off)
        return ENCRYPTION_TURNED_OFF;
    if (facts->asked ? offers_tls(host, facts) : host->tls.configured || generates_certificate(host))
        return ENCRYPTION_OFFERED;
    if (server_has_value(facts, "ssl_cert")) /* it has read the certificate, and does not use it */
        return ENCRYPTION_TURNED_OFF;
    if (host->tls.configured)
        return ENCRYPTION_AFTER_RESTART;
    return generates_certificate(host) ? ENCRYPTION_TURNED_OFF : ENCRYPTION_NO_CERTIFICATE;
}

/* ---- what the cluster wants ---- */

static bool agent_has_run(const struct setup_host *host)
{
    return host->agent_configured && access(SETUP_IDENTITY, F_OK) == 0;
}

static bool is_possible(const struct setup_host *host)
{
    struct server_facts facts = {0};
    struct error ignored; /* the plan asks again, and reports it */
    bool possible;

    if (host->server == &db_postgresql)
        return true;
    facts.asked =
        host->runs && server_ask(host, "SHOW GLOBAL VARIABLES;", &facts.variables, &ignored) == ERR_OK;
    possible = encryption_state(host, &facts) != ENCRYPTION_TURNED_OFF;
    server_facts_free(&facts);
    return possible;
}

enum error_code encryption_choose(struct setup_spec *spec, const struct setup_host *host, bool declined,
                                  struct error *err)
{
    static const struct setup_setting on = {SETTING, "true"}, off = {SETTING, "false"};

    if (host->agent_configured && !file_agent_has(SETTING, "true"))
        return ERR_OK;
    if (declined && agent_has_run(host))
        return error_set(err, ERR_REFUSED,
                         "this cluster already encrypts replication, and --no-tls applies only to a new one: "
                         "change replication_tls in %s on all database hosts",
                         FILES_AGENT);
    spec->settings[spec->setting_count++] =
        !declined && (host->agent_configured || is_possible(host)) ? on : off;
    return ERR_OK;
}

bool encryption_is_wanted(const struct setup_spec *spec)
{
    for (unsigned i = 0; i < spec->setting_count; i++)
        if (strcmp(spec->settings[i].name, SETTING) == 0)
            return strcmp(spec->settings[i].value, "true") == 0;
    return false;
}

const char *encryption_why_no_ca(const struct setup_spec *spec)
{
    return encryption_is_wanted(spec) ? NULL : "this cluster does not encrypt replication";
}

/* ---- the plan ---- */

/* ENCRYPTION_OFFERED also where there is nothing to do: setup does not change a member's TLS. */
static enum encryption_state encryption_need(const struct rendering *rendering)
{
    return encryption_is_wanted(rendering->spec) && !agent_has_run(rendering->host)
               ? encryption_state(rendering->host, rendering->facts)
               : ENCRYPTION_OFFERED;
}

/* True even if the certificate has been deleted since, so that running setup again replaces it. */
static bool uses_ours(const struct setup_host *host)
{
    struct text options = {0};
    char path[SETUP_PATH_BYTES];
    bool used = foreign_read(host->options_file, 0, &options, NULL) == ERR_OK &&
                option_get(options.data, "ssl_cert", path, sizeof path) &&
                strcmp(path, CERTIFICATE_FILE) == 0;

    text_free(&options);
    return used;
}

enum error_code encryption_plan(struct setup_plan *plan, const struct rendering *rendering, struct error *err)
{
    const struct setup_host *host = rendering->host;
    enum encryption_state state = encryption_need(rendering);

    if (state == ENCRYPTION_TURNED_OFF)
        return error_set(err, ERR_REFUSED,
                         "the cluster encrypts replication, but this server offers no TLS: check skip_ssl, "
                         "tls_version and ssl_cert in its options, restart it, and run this again");
    if (rendering->spec->tls.ca[0] || (tls_agent_verifies() && !rendering->spec->tls.declined))
        return ERR_OK; /* a self-signed one would not do */
    if (state == ENCRYPTION_NO_CERTIFICATE || uses_ours(host))
        TRY(plan_certificate(plan, CERTIFICATE_FILE, host->tls.user, err));
    if (state == ENCRYPTION_NO_CERTIFICATE) /* before it is stopped: it would not start */
        plan_add_command(plan, STEP_COMMAND, "check that the server can read the certificate",
                         "runuser -u %s -- head -c 0 " CERTIFICATE_FILE, host->tls.user);
    return ERR_OK;
}

void encryption_render(const struct rendering *rendering, struct text *options)
{
    if (rendering->spec->tls.server[0] || encryption_need(rendering) == ENCRYPTION_NO_CERTIFICATE)
        tls_render_options(rendering->host, TLS_CA_FILE, options);
}

/* MariaDB reads a file again, but takes another one only when it starts. */
static bool loads_while_running(const struct rendering *rendering)
{
    return tls_kind_of(rendering->host)->changes_files ||
           server_variable_is(rendering->facts, "ssl_cert", CERTIFICATE_FILE);
}

void encryption_compare(struct setup_plan *plan, const struct rendering *rendering, struct text *now,
                        struct text *restart)
{
    const struct setup_tls *tls = &rendering->spec->tls;
    bool first = rendering->spec->role == SETUP_FIRST;
    bool offered = encryption_need(rendering) == ENCRYPTION_OFFERED;

    if (first && !encryption_is_wanted(rendering->spec) &&
        encryption_state(rendering->host, rendering->facts) == ENCRYPTION_TURNED_OFF)
        plan_notice(plan, "Replication will NOT be encrypted, because this server has TLS turned off.");
    if (offered && !tls->server[0])
        return;
    if (offered && loads_while_running(rendering)) {
        const struct tls_paths paths = tls_with_ca(rendering->host, &tls->paths, TLS_CA_FILE);
        tls_kind_of(rendering->host)->render_reload(rendering->host, &paths, now);
        return;
    }
    if (!offered)
        plan_notice(plan,
                    "The server will offer TLS. Clients that prefer TLS will start using it; the others "
                    "connect as before.");
    if (first && rendering->facts->asked && !restart->size)
        plan_notice(plan, "Only TLS needs the restart. %s avoids it, and leaves replication %s.",
                    offered ? "--no-verify" : "--no-tls", offered ? "unverified" : "unencrypted");
    text_add(restart, "%sit has not loaded %s TLS certificate", restart->size ? ", " : "",
             offered ? "its new" : "a");
}

void encryption_explain(const struct setup_host *host, struct error *err)
{
    if (strstr(err->text, "SSL") && uses_ours(host))
        text_append(err->text, sizeof err->text,
                    ". If AppArmor, SELinux or its unit confines the server, allow it to read %s, and run "
                    "this again; or create the cluster with --no-tls",
                    CERTIFICATE_FILE);
}
