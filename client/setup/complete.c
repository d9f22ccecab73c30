/* What a spec left open, and whether it makes sense. */
#include <ctype.h>
#include <net/if.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "client/setup/host/files.h"
#include "client/setup/site.h"
#include "client/setup/vip/vips.h"
#include "common/base/edit.h"
#include "common/base/secret.h"

#define PASSWORD_CHARACTERS 32 /* the most that a replica of MySQL takes */
#define MYSQL_ACCOUNT_MAX 32

/* ---- secrets ---- */

/* The beginning has one of each kind, as servers may demand it; the rest, 28 letters and digits, is the
 * secret. */
static enum error_code make_password(char out[SETUP_SECRET_BYTES], struct error *err)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    unsigned used = (unsigned)snprintf(out, SETUP_SECRET_BYTES, "Aa1-");

    while (used < PASSWORD_CHARACTERS) {
        unsigned char byte;
        if (getrandom(&byte, 1, 0) != 1)
            return error_set(err, ERR_IO, "cannot get random bytes from the kernel");
        if (byte < 4 * (sizeof letters - 1)) /* each letter as likely as the others */
            out[used++] = letters[byte % (sizeof letters - 1)];
    }
    out[used] = '\0';
    return ERR_OK;
}

/* One that is there already, of a setup that was interrupted or of an operator's, stays. */
static enum error_code find_password(const char *path, char out[SETUP_SECRET_BYTES], struct error *err)
{
    if (access(path, F_OK) == 0)
        TRY(file_read_line(path, out, SETUP_SECRET_BYTES, err));
    return !out[0] ? make_password(out, err) : ERR_OK;
}

static enum error_code make_secrets(struct setup_spec *spec, struct error *err)
{
    char key[KEY_TEXT_BYTES];

    if (!spec->key[0]) {
        TRY(key_generate(key, err));
        snprintf(spec->key, sizeof spec->key, "%.*s", (int)strcspn(key, "\n"), key);
    }
    if (!spec->agent_password[0])
        TRY(find_password(FILES_PASSWORD, spec->agent_password, err));
    if (!spec->replication_password[0])
        TRY(find_password(FILES_REPLICATION_PASSWORD, spec->replication_password, err));
    return ERR_OK;
}

/* ---- a host that has its files ---- */

static enum error_code read_secret(const char *conf, const char *key, char out[SETUP_SECRET_BYTES],
                                   struct error *err)
{
    char path[SETUP_PATH_BYTES];

    if (!conf_get(conf, key, path, sizeof path))
        return error_set(err, ERR_INVALID, "%s: %s is missing", FILES_AGENT, key);
    return file_read_line(path, out, SETUP_SECRET_BYTES, err);
}

static enum error_code same_or_fill(const char *conf, const char *key, char *out, size_t size,
                                    struct error *err)
{
    char value[SETUP_PATH_BYTES];

    if (!conf_get(conf, key, value, sizeof value))
        return error_set(err, ERR_INVALID, "%s: %s is missing", FILES_AGENT, key);
    if (out[0] && !ip_host_equal(out, value))
        return error_set(err, ERR_REFUSED, "this host is already set up, with %s = \"%s\" in %s: %s", key,
                         value, FILES_AGENT,
                         strcmp(key, "vip.address") == 0 ? "to change the address, run `mhactl vip set`"
                                                         : "change it there, or run `mhactl leave` first");
    if (!out[0])
        snprintf(out, size, "%s", value);
    return ERR_OK;
}

void setup_read_nodes(const char *conf, struct setup_spec *spec)
{
    char key[32], value[16];

    for (unsigned i = 0; i < SETUP_NODES_MAX; i++) {
        struct setup_node *node = &spec->nodes[i];
        snprintf(key, sizeof key, "nodes.%u.name", i);
        if (!conf_get(conf, key, node->name, sizeof node->name))
            return;
        snprintf(key, sizeof key, "nodes.%u.address", i);
        conf_get(conf, key, node->address, sizeof node->address);
        snprintf(key, sizeof key, "nodes.%u.arbiter", i);
        node->arbiter = conf_get(conf, key, value, sizeof value) && strcasecmp(value, "true") == 0;
        snprintf(key, sizeof key, "nodes.%u.joins", i);
        node->joins = conf_get(conf, key, value, sizeof value) && strcasecmp(value, "true") == 0;
        spec->node_count = i + 1;
    }
}

unsigned setup_count_servers(const struct setup_spec *spec)
{
    unsigned count = 0;

    for (unsigned i = 0; i < spec->node_count; i++)
        count += !spec->nodes[i].arbiter;
    return count;
}

enum error_code setup_read_vips(const char *conf, struct setup_spec *spec, struct error *err)
{
    struct setup_vip *first = &spec->vips[0];
    struct text vipd = {0};
    char own[SETUP_NAME_BYTES];
    bool has_vip = conf_get(conf, "vip.address", own, sizeof own) && own[0];
    enum error_code code;

    if (has_vip == spec->no_vip)
        return error_set(err, ERR_REFUSED,
                         "this host is already set up, %s%s: to change that, see \"%s\" in operations.md",
                         has_vip ? "with the virtual IP " : "without a virtual IP", has_vip ? own : "",
                         has_vip ? "Giving up the virtual IP" : "Adding a virtual IP");
    if (!has_vip)
        return ERR_OK;
    code = same_or_fill(conf, "vip.address", first->address, sizeof first->address, err);
    if (code == ERR_OK)
        code =
            vips_take_own(spec, conf, file_read(FILES_VIPD, &vipd, NULL) == ERR_OK ? vipd.data : NULL, err);
    text_free(&vipd);
    return code;
}

static enum error_code read_own_configuration(struct setup_spec *spec, const struct db_profile *profile,
                                              struct error *err)
{
    char theirs[sizeof spec->key]; /* the key of the cluster that this host is to join; "": none */
    struct text conf = {0};
    enum error_code code = file_read(FILES_AGENT, &conf, err);

    memcpy(theirs, spec->key, sizeof theirs);
    if (code == ERR_OK)
        code = same_or_fill(conf.data, "cluster", spec->cluster, sizeof spec->cluster, err);
    if (code == ERR_OK)
        code = same_or_fill(conf.data, "node", spec->node, sizeof spec->node, err);
    if (code == ERR_OK)
        code = setup_site_take_own(&spec->site, conf.data, false, err);
    if (code == ERR_OK)
        code = setup_read_vips(conf.data, spec, err);
    if (code == ERR_OK)
        code = read_secret(conf.data, "key_file", spec->key, err);
    if (code == ERR_OK && strncasecmp(theirs, spec->key, strlen(theirs)) != 0)
        code = error_set(err, ERR_REFUSED,
                         "this host is already set up, for another cluster \"%s\" with another key: run "
                         "`mhactl leave` first",
                         spec->cluster);
    if (code == ERR_OK && profile->accounts_sample)
        code = read_secret(conf.data, "database.password_file", spec->agent_password, err);
    if (code == ERR_OK && profile->replication_user)
        code = read_secret(conf.data, "database.replication_password_file", spec->replication_password, err);
    if (code == ERR_OK && spec->node_count == 0)
        setup_read_nodes(conf.data, spec);
    explicit_bzero(theirs, sizeof theirs);
    text_free(&conf);
    return code;
}

/* ---- checks ---- */

static enum error_code check_name(const char *what, const char *name, struct error *err)
{
    size_t good = 0;

    if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        return error_set(err, ERR_INVALID, "%s \"%s\" cannot be a directory's name; choose another", what,
                         name);
    while (isalnum((unsigned char)name[good]) || (name[good] && strchr("_.-", name[good])))
        good++;
    return name[0] && !name[good]
               ? ERR_OK
               : error_set(err, ERR_INVALID,
                           "%s \"%s\": names consist of letters, digits, \"_\", \".\" and \"-\"", what, name);
}

static enum error_code check_node(const struct setup_spec *spec, const struct setup_host *host,
                                  struct error *err)
{
    TRY(check_name("the node's name", spec->node, err));
    if (spec->role == SETUP_ARBITER)
        return ERR_OK;
    if (strcmp(spec->node, "standby") == 0)
        return error_set(err, ERR_INVALID,
                         "this host cannot be called \"standby\": choose another name with --node");
    if (host->server == &db_mysql && strlen("mha4rdb_") + strlen(spec->node) > MYSQL_ACCOUNT_MAX)
        return error_set(err, ERR_INVALID,
                         "the name \"%s\" is too long for MySQL, as part of the account name mha4rdb_%s: "
                         "choose a shorter one with --node",
                         spec->node, spec->node);
    return ERR_OK;
}

/* A cluster that was set up by hand may call its replicas' accounts otherwise than the samples do: without
 * them here nobody could follow this host once it is the primary. */
static enum error_code check_accounts(const struct setup_spec *spec, struct error *err)
{
    char ours[SETUP_NAME_BYTES];

    snprintf(ours, sizeof ours, "\"%s\"", spec->server->replication_user);
    for (unsigned i = 0; i < spec->setting_count; i++)
        if (strcmp(spec->settings[i].name, "database.replication_user") == 0 &&
            strcmp(spec->settings[i].value, ours) != 0)
            return error_set(err, ERR_REFUSED,
                             "the cluster has replication_user = %s, but setup only creates accounts named "
                             "%s: set this host up by hand, see mha4rdb(7)",
                             spec->settings[i].value, ours);
    return ERR_OK;
}

/* It would be set up, and wait for the interface forever. */
static enum error_code check_interface(const struct setup_vip *vip, const struct setup_host *host,
                                       const struct network *network, struct error *err)
{
    const struct own_address *subnet;
    struct ip_address address;

    ip_address_parse(vip->address, &address);
    subnet = network_subnet_of(network, &address);
    if (if_nametoindex(vip->interface) != 0)
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "there is no interface \"%s\" here; the default without --interface is %s, through "
                     "which this host reaches that subnet",
                     vip->interface, subnet ? subnet->interface : host->interface);
}

static enum error_code check_vips(struct setup_spec *spec, const struct setup_host *host, struct error *err)
{
    struct network network;
    enum error_code code = network_read(&network, err);

    if (code == ERR_OK)
        code = vips_place(spec, host, &network, err);
    for (unsigned i = 0; i < spec->vip_count && code == ERR_OK; i++)
        code = check_interface(&spec->vips[i], host, &network, err);
    network_free(&network);
    return code;
}

enum error_code setup_complete(struct setup_spec *spec, const struct setup_host *host, struct error *err)
{
    if (spec->role != SETUP_ARBITER && host->agent_configured)
        TRY(read_own_configuration(spec, setup_profile(spec, host), err));
    else if (spec->role == SETUP_FIRST)
        TRY(make_secrets(spec, err));
    secret_keep(spec->key);
    secret_keep(spec->agent_password);
    secret_keep(spec->replication_password);
    if (!spec->node[0])
        snprintf(spec->node, sizeof spec->node, "%s", host->node);
    spec->ipv6 = strchr(host->address, ':') != NULL;
    if (spec->server && spec->role != SETUP_ARBITER && spec->server != host->server)
        return error_set(err, ERR_REFUSED, "the cluster runs %s, but this host has %s: they must be the same",
                         spec->server->product, host->server->product);
    spec->server = host->server;
    if (spec->node_count == 0) {
        spec->node_count = 1;
        snprintf(spec->nodes[0].name, sizeof spec->nodes[0].name, "%s", spec->node);
        ip_host_print_port(host->address, SETUP_PORT, spec->nodes[0].address, sizeof spec->nodes[0].address);
    }
    TRY(check_name("the cluster's name", spec->cluster, err));
    TRY(check_node(spec, host, err));
    if (spec->server && spec->server->replication_user && !host->agent_configured)
        TRY(check_accounts(spec, err));
    return spec->role != SETUP_ARBITER ? check_vips(spec, host, err) : ERR_OK;
}
