/* A member's certificates, as its files and its server have them. */
#include "client/setup/tls/member.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/galera/galera.h"
#include "client/setup/tls/presented.h"
#include "client/setup/vip/vips.h"
#include "common/base/config.h"
#include "common/base/edit.h"
#include "common/base/note.h"
#include "common/status/no_database.h"
#include "db/host_name.h"
#include "db/kind.h"

/* If `database.host` is a name, the other members dial and verify the address that it resolves to. */
static enum error_code resolve_host(char address[DB_TEXT_BYTES], struct error *err)
{
    struct config_file file;

    if (config_file_open(&file, FILES_AGENT, err) == ERR_OK)
        db_resolve_host(&file, config_lookup(&file.config, "database.host"), address);
    return config_file_close(&file);
}

static enum error_code read_agent(const char *conf, struct tls_member *member, struct error *err)
{
    struct setup_spec *spec = &member->spec;
    char *address = member->host.address, vip[SETUP_NAME_BYTES], host[DB_TEXT_BYTES];
    unsigned port;

    conf_get(conf, "cluster", spec->cluster, sizeof spec->cluster);
    conf_get(conf, "node", spec->node, sizeof spec->node);
    setup_read_nodes(conf, spec);
    if (conf_get(conf, "database.host", host, sizeof host) && host[0]) {
        TRY(resolve_host(host, err));
        snprintf(address, sizeof member->host.address, "%s", host);
    }
    for (unsigned i = 0; i < spec->node_count && !address[0]; i++)
        if (strcmp(spec->nodes[i].name, spec->node) == 0)
            config_parse_address(spec->nodes[i].address, address, sizeof member->host.address, &port);
    member->verifies =
        conf_get(conf, TLS_CA_SETTING, member->ca_file, sizeof member->ca_file) && member->ca_file[0];
    if (!member->verifies)
        strcpy(member->ca_file, TLS_CA_FILE);
    if (!conf_get(conf, "vip.address", vip, sizeof vip) || !vip[0])
        return ERR_OK;
    TRY(vips_add(spec, vip, false, err));
    return vips_take_own(spec, conf, NULL, err);
}

/* A key of no CA here is of one that was retired or replaced by hand. */
static enum error_code read_ca(struct tls_member *member, struct error *err)
{
    struct error ignored;

    if (access(member->ca_file, F_OK) != 0 ||
        tls_load_ca(member->ca_file, TLS_CA_KEY_FILE, &member->spec.tls, &ignored) == ERR_OK)
        return ERR_OK;
    return tls_load_ca(member->ca_file, NULL, &member->spec.tls, err);
}

enum error_code tls_member_open(const struct tls_options *options, struct tls_member **out, struct error *err)
{
    struct tls_member *member = *out = calloc(1, sizeof *member);
    char description[GALERA_DESCRIPTION_BYTES];
    struct text conf = {0};
    enum error_code code;

    if (!member)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    if (geteuid() != 0)
        return error_set(err, ERR_REFUSED, "only root can read the server's certificate: run this as root");
    if (access(FILES_AGENT, F_OK) != 0)
        return error_set(err, ERR_REFUSED, "there is no " FILES_AGENT ": run this on a database host");
    TRY(setup_find(SETUP_DATABASE, "", "", "", &member->host, err));
    if (member->host.server->queue_only)
        return error_set(err, ERR_REFUSED, NO_DATABASE);
    TRY(galera_ask(&member->host, err));
    note_read(GALERA_DESCRIPTION_FILE, description, sizeof description);
    galera_read_description(description, &member->spec.galera);
    /* The operator's own Galera options name certificates of their own. */
    member->spec.galera.encrypted &= member->host.galera.options == GALERA_OPTIONS_OURS;
    code = file_read(FILES_AGENT, &conf, err);
    if (code == ERR_OK)
        code = read_agent(conf.data, member, err);
    text_free(&conf);
    TRY(code);
    TRY(read_ca(member, err));
    TRY(tls_load_names(options, &member->spec.tls, err));
    return tls_find_use(&member->host, &member->use, err);
}

void tls_member_free(struct tls_member *member)
{
    if (!member)
        return;
    text_free(&member->use.pem);
    explicit_bzero(member, sizeof *member);
    free(member);
}

enum error_code tls_member_fetch(const struct tls_member *member, const char *address, struct text *pem,
                                 struct error *err)
{
    return presented_fetch(tls_kind_of(&member->host)->protocol, address, member->host.port, pem, err);
}

struct setup_plan *tls_member_plan(const struct tls_member *member)
{
    struct setup_plan *plan = calloc(1, sizeof *plan);

    if (plan)
        plan->host = member->host;
    return plan;
}

enum error_code tls_member_do(struct setup_plan *plan, bool dry_run, FILE *out, struct error *err)
{
    enum error_code code = ERR_OK;

    if (!plan || plan->failed)
        code = error_set(err, ERR_NO_MEMORY, "no memory for a plan");
    else if (dry_run)
        setup_print(plan, out);
    else
        code = setup_do(plan, out, err);
    setup_plan_free(plan);
    return code;
}
