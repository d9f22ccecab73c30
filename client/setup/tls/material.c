/* CAs, certificates and names, from the operator's files or newly made. Nothing is written here. */
#include <string.h>
#include <unistd.h>

#include "client/setup/host/certificate.h"
#include "client/setup/tls/tls.h"
#include "common/base/config.h"
#include "common/base/edit.h"
#include "common/base/ip_address.h"
#include "common/net/x509.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
#define NAME_LENGTH_MAX 253
#define BLANKS " \t\r\n"

static const char *value_if_taken(const struct command_line *line, const char *name)
{
    return command_line_takes(line, name) ? option_value(line, name) : NULL;
}

enum error_code tls_read_options(const struct command_line *line, struct tls_options *options,
                                 struct error *err)
{
    *options = (struct tls_options){.ca = value_if_taken(line, "tls-ca"),
                                    .ca_key = value_if_taken(line, "tls-ca-key"),
                                    .certificate = value_if_taken(line, "tls-cert"),
                                    .key = value_if_taken(line, "tls-key"),
                                    .no_verify = value_if_taken(line, "no-verify") != NULL,
                                    .issue = value_if_taken(line, "issue") != NULL,
                                    .force = value_if_taken(line, "force") != NULL};
    if (command_line_takes(line, "tls-name"))
        options->names = *option_values(line, "tls-name");
    if (options->key && !options->certificate)
        return error_set(err, ERR_INVALID, "--tls-key needs its certificate: add --tls-cert FILE");
    if (!options->ca && (options->ca_key || (options->certificate && command_line_takes(line, "tls-ca"))))
        return error_set(err, ERR_INVALID, "%s needs the CA's certificate: add --tls-ca FILE",
                         options->ca_key ? "--tls-ca-key" : "--tls-cert");
    if ((options->ca || options->names.count) && (options->no_verify || value_if_taken(line, "no-tls")))
        return error_set(err, ERR_INVALID, "--%s and the --tls- options exclude each other",
                         options->no_verify ? "no-verify" : "no-tls");
    if (options->issue && options->certificate)
        return error_set(err, ERR_INVALID, "--issue and --tls-cert exclude each other");
    if (!options->key)
        options->key = options->certificate;
    return ERR_OK;
}

enum error_code tls_store(char *out, size_t size, const struct text *pem, const char *what, struct error *err)
{
    if (pem->failed)
        return error_set(err, ERR_NO_MEMORY, "out of memory for %s", what);
    if (pem->size >= size)
        return error_set(err, ERR_REFUSED, "%s: more than %zu bytes; give only what this cluster needs", what,
                         size - 1);
    snprintf(out, size, "%s", pem->data ?: "");
    return ERR_OK;
}

/* Adds the file's certificates to `out`; or, with `owners`, its keys for the first `count` of those. */
static enum error_code add_file(const char *path, const char *owners, unsigned count, struct text *out,
                                struct error *err)
{
    struct text file = {0};
    enum error_code code = file_read(path, &file, err);

    if (code == ERR_OK) {
        code = owners ? x509_add_keys(file.data, owners, count, out, err)
                      : x509_add_certificates(file.data, count, out, err);
        if (code != ERR_OK)
            error_prefix(err, "%s", path);
    }
    x509_forget(&file);
    return code == ERR_IO ? err->code = ERR_INVALID : code; /* a wrong argument */
}

/* ---- the CA ---- */

static enum error_code store_ca(enum error_code code, struct text *ca, struct text *key, const char *what,
                                struct setup_tls *tls, struct error *err)
{
    if (code == ERR_OK)
        code = tls_store(tls->ca, sizeof tls->ca, ca, what, err);
    if (code == ERR_OK)
        code = tls_store(tls->ca_key, sizeof tls->ca_key, key, what, err);
    text_free(ca);
    x509_forget(key);
    return code;
}

enum error_code tls_load_ca(const char *ca, const char *key, struct setup_tls *tls, struct error *err)
{
    struct text certificates = {0}, keys = {0};
    enum error_code code = add_file(ca, NULL, X509_ALL, &certificates, err);

    if (code == ERR_OK && key)
        code = add_file(key, certificates.data, X509_ALL, &keys, err);
    return store_ca(code, &certificates, &keys, ca, tls, err);
}

enum error_code tls_make_ca(const char *cluster, struct setup_tls *tls, struct error *err)
{
    struct text ca = {0}, key = {0};

    return store_ca(x509_make_ca(&x509_for_hosts, cluster, time(NULL), &ca, &key, err), &ca, &key,
                    "the new CA", tls, err);
}

enum error_code tls_bundle_galera(const char *old, const char *ca, char out[GALERA_CERTIFICATE_BYTES],
                                  struct error *err)
{
    struct text bundle = {0};
    enum error_code code = x509_add_certificates(old, 1, &bundle, err);

    if (code == ERR_OK)
        code = x509_add_keys(old, old, 1, &bundle, err);
    if (code == ERR_OK)
        code = x509_add_certificates(ca, X509_ALL, &bundle, err);
    if (code == ERR_OK)
        code = tls_store(out, GALERA_CERTIFICATE_BYTES, &bundle, "with the CAs", err);
    x509_forget(&bundle);
    return code == ERR_OK ? ERR_OK : error_prefix(err, "Galera's key");
}

/* ---- names ---- */

static void add_name(struct text *names, const char *name)
{
    char usual[IP_ADDRESS_TEXT_BYTES];
    struct ip_address address;

    if (ip_address_parse(name, &address))
        name = ip_address_print(&address, usual);
    for (const char *line = names->data; line && *line; line = text_next_line(line))
        if (strcspn(line, "\n") == strlen(name) && strncasecmp(line, name, strlen(name)) == 0)
            return;
    if (name[0])
        text_add(names, "%s\n", name);
}

static enum error_code add_typed_names(struct text *names, const char *words, const char *where,
                                       struct error *err)
{
    for (words += text_mark_size(words); *(words += strspn(words, BLANKS)); words += strcspn(words, BLANKS)) {
        const char *name = SPRINTF("%.*s", (int)strcspn(words, BLANKS), words);
        const char *rest = text_after(name, "*.") ?: name;
        if (!ip_address_parse(name, &(struct ip_address){0}) &&
            (!rest[0] || rest[strspn(rest, NAME_CHARACTERS)] || strlen(name) > NAME_LENGTH_MAX))
            return error_set(err, ERR_INVALID, "%s: \"%.80s\" is neither a host's name nor an address", where,
                             name);
        add_name(names, name);
    }
    return ERR_OK;
}

enum error_code tls_load_names(const struct tls_options *options, struct setup_tls *tls, struct error *err)
{
    struct text names = {0}, file = {0};
    enum error_code code = ERR_OK;

    for (unsigned i = 0; i < options->names.count && code == ERR_OK; i++)
        code = add_typed_names(&names, options->names.values[i], "--tls-name", err);
    if (!options->names.count && access(TLS_NAMES_FILE, F_OK) == 0)
        code = file_read(TLS_NAMES_FILE, &file, err);
    if (code == ERR_OK && file.data)
        code = add_typed_names(&names, file.data, TLS_NAMES_FILE, err);
    if (code == ERR_OK)
        code = tls_store(tls->names, sizeof tls->names, &names, "the further names", err);
    text_free(&names);
    text_free(&file);
    return code;
}

void tls_list_names(const struct setup_spec *spec, const struct setup_host *host, struct text *names)
{
    char dialled[SETUP_ADDRESS_BYTES];
    unsigned port;

    add_name(names, host->address);
    for (unsigned i = 0; i < spec->node_count; i++)
        if (strcmp(spec->nodes[i].name, spec->node) == 0 &&
            config_parse_address(spec->nodes[i].address, dialled, sizeof dialled, &port))
            add_name(names, dialled);
    for (unsigned i = 0; i < spec->vip_count; i++)
        add_name(names, spec->vips[i].address);
    add_typed_names(names, spec->tls.names, "", NULL); /* those of an inviting host may be as it was edited */
}

/* ---- the server's certificate ---- */

enum error_code tls_check(const struct setup_spec *spec, const struct setup_host *host, const char *pem,
                          const char *file, struct error *err)
{
    struct text names = {0}, first = {0};
    enum error_code code;

    tls_list_names(spec, host, &names);
    code = names.failed ? error_set(err, ERR_NO_MEMORY, "out of memory")
                        : x509_check(pem, spec->tls.ca, names.data, spec->galera.encrypted, time(NULL), err);
    if (code == ERR_OK && tls_kind_of(host)->verifies_itself &&
        x509_add_certificates(pem, 1, &first, NULL) == ERR_OK &&
        (code = x509_check(first.data, spec->tls.ca, "", false, time(NULL), err)) != ERR_OK)
        error_prefix(err, "%s needs the intermediate certificates in the CA's file too",
                     host->server->product);
    text_free(&first);
    text_free(&names);
    return code == ERR_OK ? ERR_OK : error_prefix(err, "%s does not fit", file);
}

static enum error_code take_certificate(enum error_code code, struct setup_spec *spec,
                                        const struct setup_host *host, struct text *pem, const char *file,
                                        struct error *err)
{
    if (code == ERR_OK)
        code = tls_check(spec, host, pem->data, file, err);
    /* Unless the chain ends at its root, the clients of MariaDB 11.4 and later refuse a login without a password,
     * such as root's on the socket (MDEV-34730). */
    if (code == ERR_OK)
        code = x509_add_issuers(pem->data, spec->tls.ca, time(NULL), pem, err);
    if (code == ERR_OK)
        code = tls_store(spec->tls.server, sizeof spec->tls.server, pem, file, err);
    if (code == ERR_OK)
        spec->tls.paths = (struct tls_paths){CERTIFICATE_FILE, CERTIFICATE_FILE, ""};
    x509_forget(pem);
    return code;
}

enum error_code tls_issue(struct setup_spec *spec, const struct setup_host *host, struct error *err)
{
    struct text names = {0}, pem = {0};
    enum error_code code;

    tls_list_names(spec, host, &names);
    if (!spec->tls.ca_key[0]) {
        text_replace(&names, "\n", " ");
        code = error_set(err, ERR_REFUSED,
                         "the CA's key is not here, so this host needs a certificate from you: add "
                         "--tls-cert FILE --tls-key FILE. It must name %s",
                         names.data ?: "");
    } else {
        add_name(&names, spec->node);
        code = x509_issue(&x509_for_hosts, spec->tls.ca, spec->tls.ca_key, spec->node, names.data, time(NULL),
                          &pem, err);
        if (code != ERR_OK)
            error_prefix(err, "the CA's key");
    }
    text_free(&names);
    return take_certificate(code, spec, host, &pem, "a new certificate from the cluster's CA", err);
}

enum error_code tls_import(struct setup_spec *spec, const struct setup_host *host, const char *certificate,
                           const char *key, struct error *err)
{
    struct text pem = {0}, keys = {0};
    enum error_code code = add_file(certificate, NULL, X509_ALL, &pem, err);

    if (code == ERR_OK)
        code = add_file(key, pem.data, 1, &keys, err);
    if (code == ERR_OK)
        text_add(&pem, "%s", keys.data);
    x509_forget(&keys);
    return take_certificate(code, spec, host, &pem, certificate, err);
}
