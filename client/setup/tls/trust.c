/* Which CAs a member trusts. A replica reads the file for each connection, and Galera on a reload. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/galera/galera.h"
#include "client/setup/tls/member.h"
#include "common/base/config.h"
#include "common/net/control_client.h"
#include "common/net/x509.h"

#define STATUS_MS 10000

static enum error_code write_galera_key(const char *path, const char *ca, struct error *err)
{
    char bundle[GALERA_CERTIFICATE_BYTES];
    struct text old = {0};
    enum error_code code = file_read(path, &old, err);

    if (code == ERR_OK)
        code = tls_bundle_galera(old.data, ca, bundle, err);
    if (code == ERR_OK)
        code = file_write(path, bundle, FILE_SECRET, err);
    x509_forget(&old);
    explicit_bzero(bundle, sizeof bundle);
    return code;
}

static enum error_code write_ca(struct tls_member *member, const struct text *ca, FILE *out,
                                struct error *err)
{
    struct setup_tls *tls = &member->spec.tls;
    struct setup_plan *plan;

    TRY(tls_store(tls->ca, sizeof tls->ca, ca, member->ca_file, err));
    if (member->spec.galera.encrypted)
        TRY(write_galera_key(GALERA_CERTIFICATE_FILE, tls->ca, err));
    if ((plan = tls_member_plan(member))) {
        tls_plan_ca(plan, tls, member->ca_file);
        tls_plan_reading(plan, member->ca_file, NULL);
    }
    if (plan && member->spec.galera.encrypted && member->host.galera.runs)
        plan_add_command(plan, STEP_STATEMENTS, "have Galera load them", GALERA_RELOAD_TLS);
    return tls_member_do(plan, false, out, err);
}

static void print_next_steps(const struct tls_member *member, bool made, FILE *out)
{
    if (made)
        fprintf(out,
                "Copy %s and " TLS_CA_KEY_FILE " into root's folder on each other database host, and run "
                "there:\n    mhactl certificate trust --tls-ca %s --tls-ca-key ca.key\n",
                member->ca_file, strrchr(member->ca_file, '/') + 1);
    if (made && member->spec.galera.encrypted)
        fprintf(out,
                "On the arbiter's host, if there is one, which must not get the key:\n"
                "    mhactl certificate trust --tls-ca %s --cluster %s\n",
                strrchr(member->ca_file, '/') + 1, member->spec.cluster);
    fprintf(out, "Only once all members and applications trust this CA, run on each database host:\n"
                 "    mhactl certificate renew\n");
}

/* The newest first, as tls_retire relies on it. CAs that are all known already are not new. */
static enum error_code merge_cas(const char *added, const char *old, struct text *out, struct error *err)
{
    if (!old[0] || !x509_holds_all(old, added))
        TRY(x509_add_certificates(added, X509_ALL, out, err));
    return old[0] ? x509_add_certificates(old, X509_ALL, out, err) : ERR_OK;
}

enum error_code tls_trust(struct tls_member *member, const struct tls_options *options, FILE *out,
                          struct error *err)
{
    const struct setup_tls *old = &member->spec.tls;
    struct setup_tls added = {0};
    struct text ca = {0}, keys = {0};
    enum error_code code = options->ca ? tls_load_ca(options->ca, options->ca_key, &added, err)
                                       : tls_make_ca(member->spec.cluster, &added, err);

    if (code == ERR_OK && added.ca_key[0] && !old->ca_key[0] && access(TLS_CA_KEY_FILE, F_OK) == 0)
        code = error_set(err, ERR_REFUSED,
                         TLS_CA_KEY_FILE " is the key of none of the CAs in %s: move it away, after checking "
                                         "that key_file does not name it",
                         member->ca_file);
    if (code == ERR_OK)
        code = merge_cas(added.ca, old->ca, &ca, err);
    if (code == ERR_OK && added.ca_key[0])
        code = x509_add_keys(added.ca_key, ca.data, X509_ALL, &keys, err);
    if (code == ERR_OK && old->ca_key[0])
        code = x509_add_keys(old->ca_key, ca.data, X509_ALL, &keys, err);
    if (code == ERR_OK)
        code =
            tls_store(member->spec.tls.ca_key, sizeof member->spec.tls.ca_key, &keys, TLS_CA_KEY_FILE, err);
    if (code == ERR_OK)
        code = write_ca(member, &ca, out, err);
    if (code == ERR_OK)
        print_next_steps(member, !options->ca, out);
    explicit_bzero(&added, sizeof added);
    text_free(&ca);
    x509_forget(&keys);
    return code;
}

/* ---- retiring ---- */

static enum error_code check_node(const struct tls_member *member, const Mha__NodeStatus *node,
                                  const char *ca, struct error *err)
{
    char address[SETUP_ADDRESS_BYTES] = "";
    struct text pem = {0};
    enum error_code code;
    unsigned port;

    config_parse_address(node->address, address, sizeof address, &port);
    code = tls_member_fetch(member, address, &pem, err);
    if (code == ERR_OK && (code = x509_check(pem.data, ca, "", false, time(NULL), err)) != ERR_OK)
        error_set(err, code,
                  "its certificate is not from the same CA as this host's; run `mhactl "
                  "certificate renew` on the one that has the old");
    text_free(&pem);
    return code == ERR_OK ? ERR_OK : error_prefix(err, "%s may still need another CA", node->name);
}

/* The agent names them, since agent.conf lists no second member. */
static enum error_code check_nodes(const struct tls_member *member, const char *socket, const char *ca,
                                   struct error *err)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    enum error_code code;

    request.body_case = MHA__CONTROL_REQUEST__BODY_STATUS;
    request.status = &status;
    code = control_client_ask_once(socket, &request, STATUS_MS, &reply, err);
    if (code == ERR_OK && !(reply->status && reply->status->formed))
        code = error_set(err, ERR_REFUSED, "this host is not a member yet; see mhactl status");
    if (code != ERR_OK)
        error_prefix(err, "the servers that may still need a CA are not known");
    for (size_t i = 0; code == ERR_OK && i < reply->status->n_nodes; i++)
        if (reply->status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER)
            code = check_node(member, reply->status->nodes[i], ca, err);
    control_client_reply_free(reply);
    return code;
}

static bool has_newest_ca(const char *issuers, const char *ca)
{
    struct x509_facts newest, one;

    for (unsigned i = 0; x509_describe(ca, 0, &newest) && x509_describe(issuers, i, &one); i++)
        if (strcmp(one.fingerprint, newest.fingerprint) == 0)
            return true;
    return false;
}

/* Before this host has renewed, the CA that it does not need is the new one, whose key may be nowhere else. */
static enum error_code check_renewed(const struct tls_member *member, const char *issuers, struct error *err)
{
    const struct setup_tls *tls = &member->spec.tls;
    bool ours = !member->use.own && x509_is_signed_by(member->use.pem.data, tls->ca_key);

    if (x509_has_newer_key(tls->ca, tls->ca_key, issuers))
        return error_set(err, ERR_REFUSED,
                         "this server's certificate is still from the old CA: first run `mhactl "
                         "certificate renew%s` on each database host",
                         ours ? "" : " --issue");
    if (ours && !has_newest_ca(issuers, tls->ca))
        return error_set(err, ERR_REFUSED,
                         "this server's certificate is still from the old CA, and this host lacks the new "
                         "one's key: repeat `mhactl certificate trust` with --tls-ca-key and renew, or renew "
                         "with --tls-cert and --tls-key");
    return ERR_OK;
}

static enum error_code choose_remaining(const struct tls_member *member, const char *socket, struct text *ca,
                                        struct error *err)
{
    const struct setup_spec *spec = &member->spec;

    if (x509_add_issuers(member->use.pem.data, spec->tls.ca, time(NULL), ca, err) != ERR_OK)
        return error_prefix(
            err, "first run `mhactl certificate renew`, as this server's certificate does not fit");
    TRY(check_renewed(member, ca->data, err));
    return check_nodes(member, socket, ca->data, err);
}

static enum error_code drop_unused_keys(struct tls_member *member, FILE *out, struct error *err)
{
    struct setup_tls *tls = &member->spec.tls;
    struct text keys = {0};
    struct setup_plan *plan;
    enum error_code code = x509_add_keys(tls->ca_key, tls->ca, X509_ALL, &keys, err);
    bool none_stays = code == ERR_REFUSED;

    if (code == ERR_OK)
        code = tls_store(tls->ca_key, sizeof tls->ca_key, &keys, TLS_CA_KEY_FILE, err);
    x509_forget(&keys);
    if (none_stays)
        return file_remove(TLS_CA_KEY_FILE)
                   ? ERR_OK
                   : error_set(err, ERR_IO, TLS_CA_KEY_FILE " cannot be removed: %s", strerror(errno));
    TRY(code);
    if ((plan = tls_member_plan(member)))
        tls_plan_ca(plan, tls, member->ca_file);
    return tls_member_do(plan, false, out, err);
}

enum error_code tls_retire(struct tls_member *member, const char *socket, FILE *out, struct error *err)
{
    struct text ca = {0};
    enum error_code code = choose_remaining(member, socket, &ca, err);

    if (code == ERR_OK)
        code = write_ca(member, &ca, out, err);
    if (code == ERR_OK && member->spec.tls.ca_key[0]) /* only now, as their CAs are no longer trusted */
        code = drop_unused_keys(member, out, err);
    if (code == ERR_OK)
        fprintf(out, "This host trusts only the CA of its own certificate.\n");
    text_free(&ca);
    return code;
}
