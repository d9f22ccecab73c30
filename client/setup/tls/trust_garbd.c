/* Which CAs garbd trusts, on an arbiter's host. It reads its file only when it starts. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/arbiter.h"
#include "client/setup/galera/galera.h"
#include "client/setup/host/units.h"
#include "client/setup/tls/member.h"
#include "common/base/config.h"
#include "common/base/quote.h"
#include "common/base/run.h"
#include "common/net/x509.h"

#define GARBD_MS 60000

static enum error_code read_galera_nodes(const char *cluster, struct setup_spec *spec, struct error *err)
{
    struct text conf = {0}, own = {0};
    struct arbiter_entry entry;
    enum error_code code = file_read(FILES_ARBITER, &conf, err);
    const char *port;

    if (code == ERR_OK && arbiter_conf_find(conf.data, cluster, &entry)) {
        conf.data[entry.element.end - 1] = '\0';
        setup_read_nodes(conf.data + entry.element.begin + 1, spec);
    }
    if (code == ERR_OK && !spec->node_count)
        code = error_set(err, ERR_REFUSED, FILES_ARBITER " lists no nodes of the cluster %s", cluster);
    if (code == ERR_OK)
        code = file_read(SPRINTF(FILES_CONFIGURATION "/%s.garbd", cluster), &own, err);
    port = own.data ? text_after(strstr(own.data, "\nSERVER_PORT="), "\nSERVER_PORT=") : NULL;
    spec->galera.port = port ? (unsigned)strtoul(port, NULL, 10) : GALERA_PORT;
    text_free(&conf);
    text_free(&own);
    return code;
}

/* A server that does not answer matters only if garbd is to lose a CA. */
static enum error_code check_galera_nodes(const struct setup_spec *spec, const char *old, struct error *err)
{
    const char *bundle = spec->galera.certificate;
    enum error_code code = ERR_OK;

    for (unsigned i = 0; i < spec->node_count && code == ERR_OK; i++) {
        const struct setup_node *node = &spec->nodes[i];
        char address[SETUP_ADDRESS_BYTES] = "";
        struct text pem = {0};
        unsigned port;

        if (node->arbiter)
            continue;
        config_parse_address(node->address, address, sizeof address, &port);
        if (presented_fetch(STARTTLS_GALERA, address, spec->galera.port, &pem, err) != ERR_OK)
            code = x509_holds_all(bundle, old)
                       ? ERR_OK
                       : error_prefix(err, "%s may still need a CA that this file lacks; start its server",
                                      node->name);
        else if (x509_check(pem.data, bundle, "", false, time(NULL), err) != ERR_OK)
            code = error_prefix(err, "garbd would not accept %s, so give it the " TLS_CA_FILE " of that host",
                                node->name);
        text_free(&pem);
    }
    return code;
}

static enum error_code write_garbd_key(const char *cluster, const char *path, const char *ca,
                                       struct error *err)
{
    struct setup_spec spec = {0};
    struct text old = {0};
    enum error_code code;

    TRY(tls_load_ca(ca, NULL, &spec.tls, err));
    TRY(read_galera_nodes(cluster, &spec, err));
    code = file_read(path, &old, err);
    if (code == ERR_OK)
        code = tls_bundle_galera(old.data, spec.tls.ca, spec.galera.certificate, err);
    if (code == ERR_OK)
        code = check_galera_nodes(&spec, old.data, err);
    if (code == ERR_OK)
        code = file_write(path, spec.galera.certificate, FILE_SECRET, err);
    x509_forget(&old);
    explicit_bzero(&spec.galera, sizeof spec.galera);
    return code;
}

enum error_code tls_trust_garbd(const char *cluster, const char *ca, FILE *out, struct error *err)
{
    const char *path = SPRINTF(FILES_CONFIGURATION "/%s.garbd.pem", cluster);
    const char *unit = SPRINTF("mha4rdb-garbd@%s.service", cluster);

    if (strchr(cluster, '/') || access(path, F_OK) != 0)
        return error_set(err, ERR_REFUSED,
                         "there is no %s: only an arbiter's host that runs garbd with TLS needs the CA",
                         path);
    TRY(write_garbd_key(cluster, path, ca, err));
    TRY(run_capture(ARGV("systemctl", "try-restart", unit), NULL, GARBD_MS, NULL, err));
    if (unit_is(unit, "ActiveState", "active"))
        fprintf(out, "garbd trusts the CAs of %s, and has been restarted.\n", ca);
    else
        fprintf(out, "garbd will trust the CAs of %s. It is not running; start it:\n    systemctl start %s\n",
                ca, PASTED(SHELL, unit));
    return ERR_OK;
}
