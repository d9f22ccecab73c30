/* The CA and the certificate of a host that begins or joins a cluster. */
#include <string.h>
#include <unistd.h>

#include "client/setup/host/certificate.h"
#include "client/setup/kind.h"
#include "client/setup/notice.h"
#include "client/setup/tls/tls.h"
#include "common/base/edit.h"
#include "common/net/x509.h"

/* false: agent.conf has none. */
static bool find_ca_file(char path[SETUP_PATH_BYTES])
{
    struct text conf = {0};
    bool found = file_read(FILES_AGENT, &conf, NULL) == ERR_OK &&
                 conf_get(conf.data, TLS_CA_SETTING, path, SETUP_PATH_BYTES) && path[0];

    text_free(&conf);
    return found;
}

bool tls_agent_verifies(void)
{
    return find_ca_file((char[SETUP_PATH_BYTES]){0});
}

static bool asks_for_certificates(const struct tls_options *options)
{
    return options->ca || options->certificate || options->names.count;
}

/* The same command may be run again. */
static enum error_code leave_member_alone(const struct tls_options *options, struct error *err)
{
    if (tls_agent_verifies() ? options->no_verify : asks_for_certificates(options))
        return error_set(err, ERR_REFUSED,
                         "this host is a member already, and these options apply only to a new one: see "
                         "`mhactl help certificate`");
    return ERR_OK;
}

/* NULL: there is no reason. */
static const char *why_not_verified(const struct setup_spec *spec, const struct setup_host *host)
{
    const char *why_not = setup_kind_of(setup_profile(spec, host))->why_no_ca(spec);

    if (spec->role != SETUP_FIRST)
        return spec->tls.ca[0] ? NULL : "this cluster does not verify certificates";
    if (why_not)
        return why_not;
    if (host->galera.options == GALERA_OPTIONS_OURS && !tls_agent_verifies())
        return "Galera's options here are written already, without a CA";
    return host->tls.turned_off ? "this server has TLS turned off" : NULL;
}

/* Files that are there, of a setup that was interrupted, stay. */
static enum error_code choose_ca(struct setup_spec *spec, const struct tls_options *options,
                                 struct error *err)
{
    TRY(tls_load_names(options, &spec->tls, err));
    if (options->ca)
        return tls_load_ca(options->ca, options->ca_key, &spec->tls, err);
    if (access(TLS_CA_FILE, F_OK) == 0)
        return tls_load_ca(TLS_CA_FILE, access(TLS_CA_KEY_FILE, F_OK) == 0 ? TLS_CA_KEY_FILE : NULL,
                           &spec->tls, err);
    return tls_make_ca(spec->cluster, &spec->tls, err);
}

static enum error_code choose_certificate(struct setup_spec *spec, const struct setup_host *host,
                                          const struct tls_options *options, const struct tls_use *use,
                                          struct error *err)
{
    struct error ignored;
    enum error_code code;

    if (options->certificate)
        return tls_import(spec, host, options->certificate, options->key, err);
    if (!use->own)
        return tls_import(spec, host, CERTIFICATE_FILE, CERTIFICATE_FILE, &ignored) == ERR_OK
                   ? ERR_OK
                   : tls_issue(spec, host, err);
    spec->tls.paths = use->paths;
    code = tls_check(spec, host, use->pem.data, use->paths.certificate, err);
    if (code != ERR_OK)
        text_append(err->text, sizeof err->text, ". Give another with --tls-cert and --tls-key%s",
                    spec->tls.ca_key[0] ? ", or restart the server without it to have one issued" : "");
    return code;
}

/* garbd's certificate is not the CA's, so neither a member nor an application takes it for a server's. */
static enum error_code make_galera_key(struct setup_spec *spec, struct error *err)
{
    struct text lone = {0};
    enum error_code code = x509_make_lone("garbd", time(NULL), &lone, err);

    if (code == ERR_OK)
        code = tls_bundle_galera(lone.data, spec->tls.ca, spec->galera.certificate, err);
    x509_forget(&lone);
    return code;
}

static enum error_code choose_all(struct setup_spec *spec, const struct setup_host *host,
                                  const struct tls_options *options, const struct tls_use *use,
                                  struct error *err)
{
    static const struct setup_setting setting = {TLS_CA_SETTING, "\"" TLS_CA_FILE "\""};
    bool first = spec->role == SETUP_FIRST;

    if (first && use->own && !asks_for_certificates(options) && !tls_agent_verifies()) {
        spec->tls.paths = use->paths;
        return ERR_OK;
    }
    if (first && use->own && !options->ca && !tls_agent_verifies())
        return error_set(err, ERR_REFUSED, "this server keeps its certificate, %s: add --tls-ca with its CA",
                         use->paths.certificate);
    if (strcmp(spec->cluster, "ca") == 0)
        return error_set(err, ERR_INVALID,
                         "a cluster cannot be called \"ca\", as " TLS_CA_KEY_FILE
                         " is the CA's key: choose another name");
    if (first)
        TRY(choose_ca(spec, options, err));
    if (first && !options->ca && !spec->tls.ca_key[0] && !use->own && !tls_agent_verifies())
        return error_set(err, ERR_REFUSED,
                         TLS_CA_FILE " is there without its key: move it away for a new CA, or add --tls-ca, "
                                     "--tls-cert and --tls-key");
    TRY(choose_certificate(spec, host, options, use, err));
    if (first && spec->galera.encrypted)
        TRY(make_galera_key(spec, err));
    if (spec->setting_count == SETUP_SETTINGS_MAX)
        return error_set(err, ERR_REFUSED, "the cluster has too many settings: set this host up by hand");
    spec->settings[spec->setting_count++] = setting;
    return ERR_OK;
}

enum error_code tls_choose(struct setup_spec *spec, const struct setup_host *host,
                           const struct tls_options *options, struct error *err)
{
    const char *why_not = why_not_verified(spec, host);
    bool member = host->agent_configured && access(SETUP_IDENTITY, F_OK) == 0;
    char path[SETUP_PATH_BYTES];
    /* An agent.conf without our CA is of an earlier release, of --no-verify, or the operator's. */
    bool stays_so = spec->role == SETUP_FIRST && host->agent_configured && !asks_for_certificates(options) &&
                    !(find_ca_file(path) && strcmp(path, TLS_CA_FILE) == 0);
    struct tls_use use;
    enum error_code code;

    if (member || why_not || stays_so || options->no_verify ||
        geteuid() != 0) { /* setup_plan asks for root */
        explicit_bzero(&spec->tls, sizeof spec->tls);
        spec->tls.declined = !member && (why_not || options->no_verify);
        if (member)
            return leave_member_alone(options, err);
        return why_not && asks_for_certificates(options)
                   ? error_set(err, ERR_REFUSED, "%s: leave out the --tls- options", why_not)
                   : ERR_OK;
    }
    code = tls_find_use(host, &use, err);
    if (code == ERR_OK)
        code = choose_all(spec, host, options, &use, err);
    text_free(&use.pem);
    return code;
}

void tls_plan(struct setup_plan *plan, const struct setup_spec *spec)
{
    const struct setup_tls *tls = &spec->tls;
    bool first = spec->role == SETUP_FIRST;

    if (!tls->ca[0] && tls->paths.certificate[0])
        plan_notice(plan,
                    "The server keeps its certificate, %s. Replicas will NOT verify it, unless you add "
                    "--tls-ca with its CA.",
                    tls->paths.certificate);
    if (!tls->ca[0])
        return;
    if (tls->server[0])
        plan_notice(plan,
                    "The server gets a new certificate. Applications that verify it need " TLS_CA_FILE ".");
    if (first && spec->galera.encrypted && !tls->ca_key[0])
        plan_notice(plan, "Galera checks no names: it will admit every certificate of this CA. Use a CA that "
                          "serves only this cluster.");
    tls_plan_ca(plan, tls, TLS_CA_FILE);
    tls_plan_names(plan, tls);
    tls_plan_certificate(plan, tls);
    /* Before it is stopped: it would not start. */
    tls_plan_reading(plan, TLS_CA_FILE, &tls->paths);
}
