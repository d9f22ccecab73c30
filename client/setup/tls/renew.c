/* Another certificate for a member's server. Connections that exist keep the old one. */
#include <string.h>
#include <unistd.h>

#include "client/setup/galera/galera.h"
#include "client/setup/host/certificate.h"
#include "client/setup/tls/member.h"
#include "client/setup/tls/presented.h"
#include "common/base/clock.h"
#include "common/base/quote.h"
#include "common/net/control_client.h"
#include "common/net/x509.h"

#define PRESENTS_US MS_TO_US(10000)
#define TRUSTS_MS 30000
#define POLL_US 200000

struct renewal {
    struct tls_member *member;
    struct setup_plan *forward, *back;
    struct x509_facts facts; /* of the new certificate */
    bool moves;              /* the server is to use another file than so far */
    bool loads;              /* it can do so while it runs */
    bool galera_loads;       /* Galera runs with that file */
};

static enum error_code choose_renewed(struct tls_member *member, const struct tls_options *options,
                                      struct error *err)
{
    struct setup_spec *spec = &member->spec;
    const struct tls_use *use = &member->use;
    struct x509_facts facts;

    if (!spec->tls.ca[0])
        return error_set(err, ERR_REFUSED,
                         "there is no %s: copy it from another database host, or give the cluster a CA; see "
                         "`mhactl help certificate`",
                         member->ca_file);
    if (options->certificate)
        return tls_import(spec, &member->host, options->certificate, options->key, err);
    if (!member->host.runs && !use->paths.certificate[0] && !options->issue &&
        access(CERTIFICATE_FILE, F_OK) != 0)
        return error_set(
            err, ERR_REFUSED,
            "the server is stopped, and may have a certificate of yours: start it, or add --issue");
    if (use->own && !options->issue) {
        spec->tls.paths = use->paths;
        if (tls_check(spec, &member->host, use->pem.data, use->paths.certificate, err) == ERR_OK)
            return ERR_OK;
        text_append(err->text, sizeof err->text, ". Replace that file, or add --tls-cert and --tls-key%s",
                    spec->tls.ca_key[0] ? ", or --issue" : "");
        return ERR_REFUSED;
    }
    if (!options->issue && spec->tls.ca_key[0] && x509_describe(use->pem.data, 0, &facts) &&
        x509_check(use->pem.data, spec->tls.ca, "", false, time(NULL), NULL) == ERR_OK &&
        !x509_is_signed_by(use->pem.data, spec->tls.ca_key))
        return error_set(err, ERR_REFUSED,
                         "the server's certificate is from your CA %s: give its successor with --tls-cert "
                         "and --tls-key, or add --issue for one from the cluster's CA",
                         facts.issuer);
    return tls_issue(spec, &member->host, err);
}

static const char *renewed_pem(const struct tls_member *member)
{
    return member->spec.tls.server[0] ? member->spec.tls.server : member->use.pem.data;
}

/* ---- whether the others would accept it ---- */

/* By what the server presents: the operator's file may have been replaced already. */
static bool keeps_issuer(const struct renewal *renewal)
{
    const struct tls_member *member = renewal->member;
    const char *ca = member->spec.tls.ca, *old = member->spec.tls.server[0] ? member->use.pem.data : NULL;
    struct text presented = {0}, before = {0}, after = {0};
    bool same;

    if (member->host.runs)
        tls_member_fetch(member, member->host.address, &presented, NULL);
    if (presented.data)
        old = presented.data;
    same = old && x509_add_issuers(old, ca, time(NULL), &before, NULL) == ERR_OK &&
           x509_add_issuers(renewed_pem(member), ca, time(NULL), &after, NULL) == ERR_OK && before.data &&
           after.data && strcmp(before.data, after.data) == 0;
    text_free(&presented);
    text_free(&before);
    text_free(&after);
    return same;
}

static enum error_code check_trust(const struct renewal *renewal, const Mha__MemberTrust *trust,
                                   struct error *err)
{
    const struct tls_member *member = renewal->member;
    bool with_key = member->spec.tls.ca_key[0];

    if (trust->trouble[0])
        return error_set(err, ERR_REFUSED,
                         "%s cannot be asked whether it trusts the new CA (%.200s): try again once `mhactl "
                         "status` shows it, or add --force",
                         trust->name, trust->trouble);
    if ((!trust->verifies && !member->spec.galera.encrypted) ||
        x509_check(renewed_pem(member), trust->ca, "", false, time(NULL), NULL) == ERR_OK)
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "%s does not trust the new certificate's CA, and could not connect to this server. Copy "
                     "%s%s into root's folder there, and run there: mhactl certificate trust --tls-ca %s%s",
                     trust->name, member->ca_file, with_key ? " and " TLS_CA_KEY_FILE : "",
                     PASTED(SHELL, strrchr(member->ca_file, '/') + 1),
                     with_key ? " --tls-ca-key ca.key" : "");
}

/* With the same issuer nobody is asked: a certificate that expires must not wait for a host that is away. */
static enum error_code check_others(const struct renewal *renewal, const char *socket, struct error *err)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__CheckRequest check = MHA__CHECK_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    enum error_code code;

    if (keeps_issuer(renewal))
        return ERR_OK;
    check.trust = true;
    request.body_case = MHA__CONTROL_REQUEST__BODY_CHECK;
    request.check = &check;
    code = control_client_ask_once(socket, &request, TRUSTS_MS, &reply, err);
    /* Only the agent knows of a second member: the file lists them from three on. */
    if (code == ERR_OK && !reply->n_trusts && !reply->error[0] &&
        setup_count_servers(&renewal->member->spec) < 2) {
        control_client_reply_free(reply);
        return ERR_OK;
    }
    if (code == ERR_OK && !reply->n_trusts)
        code = error_set(err, ERR_REFUSED, "%s",
                         reply->error[0] ? reply->error
                                         : "this host's agent knows of none, or is of an earlier release");
    if (code != ERR_OK)
        error_prefix(err, "the other database hosts cannot be asked whether they trust the new CA; if they "
                          "do, add --force");
    for (size_t i = 0; code == ERR_OK && i < reply->n_trusts; i++)
        code = check_trust(renewal, reply->trusts[i], err);
    control_client_reply_free(reply);
    return code;
}

/* ---- the steps ---- */

static bool galera_runs_with(const struct setup_host *host, const char *path)
{
    struct text rows = {0};
    bool found =
        host->galera.runs &&
        server_ask(host, "SHOW GLOBAL VARIABLES LIKE 'wsrep_provider_options';", &rows, NULL) == ERR_OK &&
        rows.data && strstr(rows.data, SPRINTF("socket.ssl_cert = %s;", path));

    text_free(&rows);
    return found;
}

static enum error_code plan_options(struct renewal *renewal, struct error *err)
{
    const struct tls_member *member = renewal->member;
    const char *path = member->host.options_file;
    struct text options = {0}, old = {0};
    bool galera = member->spec.galera.encrypted;

    if (!renewal->moves && !galera)
        return ERR_OK;
    if (plan_read(renewal->forward, path, &old, err) != ERR_OK) {
        text_free(&old);
        return error_prefix(err, "give the server " CERTIFICATE_FILE " by an option file of that name, which "
                                 "may be empty, and which it must read last");
    }
    text_add(&options, "%s", old.data);
    if (renewal->moves)
        tls_render_options(&member->host, member->ca_file, &options);
    if (galera)
        galera_render_certificate(&member->spec.tls.paths, member->ca_file, &options);
    if (options.failed || strcmp(options.data, old.data) != 0) {
        plan_write(renewal->forward, "the server's options", path, &options);
        plan_add(renewal->back, STEP_FILE, "as it was before", path, &old);
    }
    text_free(&options);
    text_free(&old);
    return ERR_OK;
}

static void plan_reload(struct setup_plan *plan, const struct tls_paths *paths)
{
    struct text statements = {0};

    tls_kind_of(&plan->host)->render_reload(&plan->host, paths, &statements);
    plan_add(plan, STEP_STATEMENTS, "have the server load it", "", &statements);
}

static enum error_code plan_renewal(struct renewal *renewal, struct error *err)
{
    const struct tls_member *member = renewal->member;
    const struct setup_tls *tls = &member->spec.tls;
    const struct setup_host *host = &member->host;
    const struct tls_paths paths = tls_with_ca(host, &tls->paths, member->ca_file);
    struct text old = {0};

    x509_describe(renewed_pem(member), 0, &renewal->facts);
    renewal->moves = strcmp(tls->paths.certificate, member->use.paths.certificate) != 0 ||
                     strcmp(tls->paths.key, member->use.paths.key) != 0;
    renewal->loads =
        host->runs && (tls_kind_of(host)->changes_files || (member->use.loaded && !renewal->moves));
    renewal->galera_loads = galera_runs_with(host, tls->paths.certificate);
    if (tls->server[0] && file_read(CERTIFICATE_FILE, &old, NULL) == ERR_OK) {
        plan_add(renewal->back, STEP_KEY, "as it was before", CERTIFICATE_FILE, &old);
        renewal->back->steps[0].reader = tls_server_user(&renewal->back->host);
    }
    x509_forget(&old);
    tls_plan_certificate(renewal->forward, tls);
    tls_plan_reading(renewal->forward, member->ca_file, &tls->paths);
    TRY(plan_options(renewal, err));
    if (renewal->loads)
        plan_reload(renewal->forward, &paths);
    return ERR_OK;
}

/* ---- from outside ---- */

static enum error_code check_presented(const struct renewal *renewal, bool galera, struct error *err)
{
    const struct setup_host *host = &renewal->member->host;
    struct x509_facts facts = {0};
    struct text pem = {0};
    enum error_code code = galera
                               ? presented_fetch(STARTTLS_GALERA, host->address, host->galera.port, &pem, err)
                               : tls_member_fetch(renewal->member, host->address, &pem, err);

    x509_describe(pem.data, 0, &facts);
    if (code == ERR_OK && strcmp(facts.fingerprint, renewal->facts.fingerprint) != 0)
        code = error_set(err, ERR_REFUSED,
                         "%s still presents another certificate, %s; see its log, and check that no other "
                         "option names one",
                         galera ? "Galera" : "the server", facts.subject);
    if (code == ERR_OK) /* some servers leave the intermediate certificates out */
        code = tls_check(&renewal->member->spec, host, pem.data, "what the server presents", err);
    text_free(&pem);
    return code;
}

static enum error_code await_presented(const struct renewal *renewal, struct error *err)
{
    uint64_t deadline_us = clock_now_us() + PRESENTS_US;
    enum error_code code;

    while ((code = check_presented(renewal, false, err)) != ERR_OK && clock_now_us() < deadline_us &&
           tls_kind_of(&renewal->member->host)->reloads_later)
        usleep(POLL_US);
    return code == ERR_OK && renewal->galera_loads ? check_presented(renewal, true, err) : code;
}

static enum error_code put_back(struct renewal *renewal, bool loaded, struct error *err)
{
    struct error second;

    if (loaded && renewal->member->spec.tls.server[0])
        plan_reload(renewal->back, &renewal->member->use.paths);
    if (setup_do(renewal->back, NULL, &second) != ERR_OK)
        return error_prefix(err, "the old certificate could not be put back (%.200s). The first failure",
                            second.text);
    return error_prefix(err, renewal->back->count ? "the old certificate stays" : "the renewal failed");
}

/* Applications that verify the server by one of them would be refused. */
static void print_dropped_names(const struct renewal *renewal, FILE *out)
{
    struct text dropped = {0};
    struct x509_facts old = {0};

    x509_describe(renewal->member->use.pem.data, 0, &old);
    for (char *rest, *name = strtok_r(old.names, " ", &rest); name; name = strtok_r(NULL, " ", &rest))
        if (!text_has_word(renewal->facts.names, name))
            text_add(&dropped, " %s", name);
    if (dropped.size)
        fprintf(out,
                "It no longer names%s; if applications connect that way, renew again with all names "
                "(--tls-name replaces the list).\n",
                dropped.data);
    text_free(&dropped);
}

static enum error_code carry_out(struct renewal *renewal, FILE *out, struct error *err)
{
    const struct tls_member *member = renewal->member;
    struct setup_plan *names;

    if (setup_do(renewal->forward, out, err) != ERR_OK)
        return put_back(renewal, renewal->loads, err);
    if (renewal->loads && await_presented(renewal, err) != ERR_OK)
        return put_back(renewal, true, err);
    if ((names = tls_member_plan(member)))
        tls_plan_names(names, &member->spec.tls);
    TRY(tls_member_do(names, false, NULL, err));
    fprintf(out, "The server %s a certificate for %s, valid until %s.\n",
            renewal->loads ? "presents" : "will present", renewal->facts.names, renewal->facts.until);
    if (member->spec.tls.server[0])
        print_dropped_names(renewal, out);
    if (member->host.runs && (!renewal->loads || (member->spec.galera.encrypted && !renewal->galera_loads)))
        fprintf(out,
                "%s takes another file only when it starts. Once all database hosts have got this far, "
                "restart the servers one by one.\n",
                renewal->loads ? "Galera" : "MariaDB");
    return ERR_OK;
}

enum error_code tls_renew(struct tls_member *member, const struct tls_options *options, const char *socket,
                          bool dry_run, FILE *out, struct error *err)
{
    struct renewal renewal = {
        .member = member, .forward = tls_member_plan(member), .back = tls_member_plan(member)};
    enum error_code code = renewal.forward && renewal.back ? choose_renewed(member, options, err)
                                                           : error_set(err, ERR_NO_MEMORY, "out of memory");

    if (code == ERR_OK)
        code = plan_renewal(&renewal, err);
    if (code == ERR_OK && (renewal.forward->failed || renewal.back->failed))
        code = error_set(err, ERR_NO_MEMORY, "no memory for a plan");
    if (code == ERR_OK && !options->force)
        code = check_others(&renewal, socket, err);
    if (code == ERR_OK && dry_run)
        setup_print(renewal.forward, out);
    else if (code == ERR_OK)
        code = carry_out(&renewal, out, err);
    setup_plan_free(renewal.forward);
    setup_plan_free(renewal.back);
    return code;
}
