/* `mhactl certificate`: this host's certificate, and the CAs that it trusts. */
#include <string.h>

#include "client/ctl/verbs.h"
#include "client/setup/tls/member.h"
#include "common/net/x509.h"

typedef enum error_code (*member_action)(struct ctl *ctl, const struct command_line *line,
                                         const struct tls_options *options, struct tls_member *member,
                                         struct error *err);

static enum ctl_exit exit_by_code(const struct ctl *ctl, const struct command_line *line,
                                  enum error_code code, const struct error *err)
{
    if (code == ERR_OK)
        return CTL_OK;
    return ctl_fail(ctl, code == ERR_INVALID ? CTL_USAGE : CTL_REFUSED, "mhactl %s: %s\n", line->usage->name,
                    err->text);
}

static enum ctl_exit act_on_member(struct ctl *ctl, const struct command_line *line, member_action action)
{
    struct tls_member *member = NULL;
    struct tls_options options;
    struct error err;
    enum error_code code = tls_read_options(line, &options, &err);

    if (code == ERR_OK)
        code = tls_member_open(&options, &member, &err);
    if (code == ERR_OK)
        code = action(ctl, line, &options, member, &err);
    tls_member_free(member);
    return exit_by_code(ctl, line, code, &err);
}

/* ---- show ---- */

static json_t *facts_to_json(const struct x509_facts *facts)
{
    json_t *names = json_array();

    for (const char *at = facts->names; *at; at += strspn(at, " ")) {
        json_array_append_new(names, json_stringn(at, strcspn(at, " ")));
        at += strcspn(at, " ");
    }
    return json_pack("{ss ss so ss ss ss}", "subject", facts->subject, "issuer", facts->issuer, "names",
                     names, "valid_from", facts->from, "valid_until", facts->until, "sha256",
                     facts->fingerprint);
}

static void print_json(struct ctl *ctl, const struct tls_member *member, const struct x509_facts *own,
                       const char *problem)
{
    json_t *all = json_array();
    struct x509_facts facts;

    for (unsigned i = 0; x509_describe(member->spec.tls.ca, i, &facts); i++)
        json_array_append_new(all, facts_to_json(&facts));
    ctl_print_json(ctl, json_pack("{ss so ss so sb sb ss?}", "file", member->use.paths.certificate,
                                  "certificate", facts_to_json(own), "ca_file", member->ca_file, "cas", all,
                                  "can_issue", member->spec.tls.ca_key[0] != 0, "verifies", member->verifies,
                                  "problem", problem));
}

static void print_text(FILE *out, const struct tls_member *member, const struct x509_facts *own)
{
    struct x509_facts facts;

    fprintf(out, "file:     %s\nsubject:  %s\nissuer:   %s\nnames:    %s\nvalid:    %s to %s\nsha256:   %s\n",
            member->use.paths.certificate[0] ? member->use.paths.certificate : "none", own->subject,
            own->issuer, own->names, own->from, own->until, own->fingerprint);
    for (unsigned i = 0; x509_describe(member->spec.tls.ca, i, &facts); i++)
        fprintf(out, "trusts:   %s, until %s\n", facts.subject, facts.until);
    if (member->verifies)
        fprintf(out, "This host verifies the other servers with %s, which applications can use too.\n",
                member->ca_file);
    else
        fprintf(out, "This host does not verify the other servers: agent.conf has no replication_ca_file.\n");
}

/* That of a running server as it presents it, which may not be what its file holds by now. */
static enum error_code show_member(struct ctl *ctl, const struct command_line *line,
                                   const struct tls_options *options, struct tls_member *member,
                                   struct error *err)
{
    struct text presented = {0};
    struct x509_facts facts;
    enum error_code code =
        member->host.runs ? tls_member_fetch(member, member->host.address, &presented, err) : ERR_OK;
    const char *pem = member->host.runs ? presented.data : member->use.pem.data;

    (void)line, (void)options;
    if (code == ERR_OK && !x509_describe(pem, 0, &facts))
        code = error_set(err, ERR_REFUSED, "the server is stopped, and has no certificate that can be read");
    if (code == ERR_OK) {
        if (member->verifies || member->spec.tls.ca[0])
            code = tls_check(&member->spec, &member->host, pem, "the certificate", err);
        if (ctl->json)
            print_json(ctl, member, &facts, code == ERR_OK ? NULL : err->text);
        else
            print_text(ctl->out, member, &facts);
        if (code != ERR_OK)
            text_append(err->text, sizeof err->text, "; run: mhactl certificate renew");
    }
    text_free(&presented);
    return code;
}

static enum ctl_exit show_certificate(struct ctl *ctl, const struct command_line *line)
{
    return act_on_member(ctl, line, show_member);
}

static const struct usage show_usage = {
    .name = "certificate show",
    .purpose = "show and check the server's certificate; this is the default",
    .examples = {"certificate show"},
};
static const struct ctl_verb show_command = {&show_usage, VERB_LOCAL, .run = show_certificate};

/* ---- renew ---- */

static enum error_code renew_member(struct ctl *ctl, const struct command_line *line,
                                    const struct tls_options *options, struct tls_member *member,
                                    struct error *err)
{
    return tls_renew(member, options, ctl->socket, option_is_given(line, "dry-run"), ctl->out, err);
}

static enum ctl_exit renew_certificate(struct ctl *ctl, const struct command_line *line)
{
    return act_on_member(ctl, line, renew_member);
}

static const struct usage_option renew_options[] = {
    TLS_HOST_OPTIONS,
    TLS_NAME_OPTION,
    {"issue", .help = "replace a certificate of your own by one from the cluster's CA"},
    {"force", .help = "do not ask whether the other database hosts trust its CA"},
    {"dry-run", .help = "print every step, and change nothing"},
    {0}};

static const struct usage renew_usage = {
    .name = "certificate renew",
    .purpose = "give this host's server a new certificate while it runs",
    .options = renew_options,
    .examples = {"certificate renew", "certificate renew --tls-cert db1.crt --tls-key db1.key"},
};
static const struct ctl_verb renew_command = {&renew_usage, VERB_LOCAL, .run = renew_certificate};

/* ---- trust and retire ---- */

static enum error_code trust_on_member(struct ctl *ctl, const struct command_line *line,
                                       const struct tls_options *options, struct tls_member *member,
                                       struct error *err)
{
    (void)line;
    return tls_trust(member, options, ctl->out, err);
}

static enum ctl_exit trust_ca(struct ctl *ctl, const struct command_line *line)
{
    const char *ca = option_value(line, "tls-ca"), *cluster = option_value(line, "cluster");
    struct error err;

    if (option_is_given(line, "new") == (ca != NULL))
        return ctl_fail(ctl, CTL_USAGE, "mhactl certificate trust: give either --new or --tls-ca FILE\n");
    if (!cluster)
        return act_on_member(ctl, line, trust_on_member);
    if (!ca || option_is_given(line, "tls-ca-key"))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl certificate trust: an arbiter's host must not have the CA's key; with "
                        "--cluster, give only --tls-ca\n");
    return exit_by_code(ctl, line, tls_trust_garbd(cluster, ca, ctl->out, &err), &err);
}

static const struct usage_option trust_options[] = {
    {"new", .help = "create the CA here, and print what to run on the other hosts"},
    TLS_CA_OPTIONS,
    {"cluster", "NAME", .help = "on an arbiter's host: that cluster's garbd trusts these CAs, and no others"},
    {0}};

static const struct usage trust_usage = {
    .name = "certificate trust",
    .purpose = "add a CA to those that this host trusts",
    .options = trust_options,
    .examples = {"certificate trust --new", "certificate trust --tls-ca ca.pem --tls-ca-key ca.key"},
};
static const struct ctl_verb trust_command = {&trust_usage, VERB_LOCAL, .run = trust_ca};

static enum error_code retire_on_member(struct ctl *ctl, const struct command_line *line,
                                        const struct tls_options *options, struct tls_member *member,
                                        struct error *err)
{
    (void)line, (void)options;
    return tls_retire(member, ctl->socket, ctl->out, err);
}

static enum ctl_exit retire_cas(struct ctl *ctl, const struct command_line *line)
{
    return act_on_member(ctl, line, retire_on_member);
}

static const struct usage retire_usage = {
    .name = "certificate retire",
    .purpose = "stop trusting the old CA here, once all servers have certificates from the new",
    .examples = {"certificate retire"},
};
static const struct ctl_verb retire_command = {&retire_usage, VERB_LOCAL, .run = retire_cas};

static const struct ctl_verb *const commands[] = {&show_command, &renew_command, &trust_command,
                                                  &retire_command, NULL};
static const struct usage usage = {
    .name = "certificate", .purpose = "show or renew this host's certificate; replace the CA; as root"};
const struct ctl_verb ctl_certificate = {&usage, VERB_LOCAL, .run = show_certificate, .commands = commands};
