#include "galera/options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "common/base/text.h"

#define SCHEME "gcomm://"
#define GROUP_PORT 4567

static bool skip_prefix(const char **text, const char *prefix)
{
    if (strncmp(*text, prefix, strlen(prefix)) != 0)
        return false;
    *text += strlen(prefix);
    return true;
}

static char *text_option(struct server_options *options, const char *name)
{
    const struct {
        const char *name;
        char *value;
    } known[] = {
        {"datadir", options->datadir},
        {"socket", options->socket},
        {"log-error", options->log_error},
        {"log-basename", options->log_basename},
        {"pid-file", options->pid_file},
        {"innodb-data-home-dir", options->innodb_data_dir},
        {"innodb-log-group-home-dir", options->innodb_log_dir},
        {"innodb-undo-directory", options->innodb_undo_dir},
        {"aria-log-dir-path", options->aria_log_dir},
        {"wsrep-data-home-dir", options->galera_dir},
        {"wsrep-provider", options->provider},
        {"wsrep-provider-options", options->provider_options},
        {"wsrep-cluster-address", options->cluster_address},
        {"wsrep-node-address", options->node_address},
        {"wsrep-sst-method", options->sst_method},
    };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (strcasecmp(name, known[i].name) == 0)
            return known[i].value;
    return NULL;
}

void server_options_take(struct server_options *options, const char *argument)
{
    char spelt[64], *field;
    const char *name = spelt, *value = strchr(argument, '=');
    bool off;

    if (!skip_prefix(&argument, "--"))
        return;
    snprintf(spelt, sizeof spelt, "%.*s", (int)strcspn(argument, "="), argument);
    for (char *c = spelt; (c = strchr(c, '_'));)
        *c = '-';
    skip_prefix(&name, "loose-");
    skip_prefix(&name, "enable-");
    off = skip_prefix(&name, "skip-") || skip_prefix(&name, "disable-");
    value = value ? value + 1 : "";
    if (strcasecmp(name, "wsrep-on") == 0)
        options->wsrep_on = !off && (!value[0] || strcmp(value, "1") == 0 || strcasecmp(value, "on") == 0 ||
                                     strcasecmp(value, "true") == 0);
    field = text_option(options, name);
    if (field)
        snprintf(field, OPTION_BYTES, "%s", value);
    if (field == options->log_error)
        options->logs_to_file = !off;
}

static void trim_end(char *text, const char *these)
{
    for (size_t size = strlen(text); size && strchr(these, text[size - 1]); size--)
        text[size - 1] = '\0';
}

bool server_options_take_printed(struct server_options *options, char *printed)
{
    static const char heading[] = "with the following arguments:\n";
    char *argument = strstr(printed, heading), *next;

    if (!argument)
        return false;
    /* Values are not quoted, and may contain spaces. */
    for (argument += strlen(heading); argument; argument = next) {
        next = strstr(argument, " --");
        if (next)
            *next++ = '\0';
        trim_end(argument, " \n");
        server_options_take(options, argument);
    }
    return true;
}

static void take_row(char out[OPTION_BYTES], const char *help, const char *label)
{
    const char *row = strstr(help, label);

    if (out[0] || !row)
        return;
    row += strlen(label);
    row += strspn(row, " ");
    snprintf(out, OPTION_BYTES, "%.*s", (int)strcspn(row, "\n"), row);
}

void server_options_take_built_in(struct server_options *options, const char *help)
{
    take_row(options->datadir, help, "\ndatadir  ");
    take_row(options->socket, help, "\nsocket  ");
}

/* Leaves `out` alone if wsrep_provider_options does not set `name`. */
static void provider_option(const struct server_options *options, const char *name, char out[OPTION_BYTES])
{
    for (const char *at = options->provider_options; *at; at += strcspn(at, ";")) {
        at += strspn(at, "; \t");
        if (!skip_prefix(&at, name) || at[strspn(at, " \t")] != '=')
            continue;
        at += strspn(at, "= \t");
        snprintf(out, OPTION_BYTES, "%.*s", (int)strcspn(at, ";"), at);
        trim_end(out, " \t");
    }
}

static void make_absolute(char path[OPTION_BYTES], const char *folder)
{
    char whole[OPTION_BYTES];

    if (path[0] == '/')
        return;
    snprintf(whole, sizeof whole, "%s%s%s", folder, path[0] ? "/" : "", path);
    strcpy(path, whole);
}

static void complete_log(struct server_options *options, const char *host_name)
{
    const char *base = options->log_basename[0] ? options->log_basename : host_name;
    bool named = options->log_error[0] != '\0';
    char *extension;

    if (!named && options->pid_file[0])
        strcpy(options->log_error, options->pid_file);
    else if (!named)
        snprintf(options->log_error, OPTION_BYTES, "%s", base);
    make_absolute(options->log_error, options->datadir);
    extension = strrchr(strrchr(options->log_error, '/'), '.');
    if (extension && !named)
        *extension = '\0';
    if (!extension || !named)
        text_append(options->log_error, OPTION_BYTES, ".err");
}

enum error_code server_options_complete(struct server_options *options, const char *host_name,
                                        struct error *err)
{
    char gcache_dir[OPTION_BYTES] = "", recovery[OPTION_BYTES] = "on";

    trim_end(options->datadir, "/");
    if (options->datadir[0] != '/' || !options->socket[0])
        return error_set(err, ERR_INVALID,
                         "the server's datadir is \"%s\" and its socket \"%s\"; set both to absolute paths",
                         options->datadir, options->socket);
    make_absolute(options->socket, options->datadir);
    make_absolute(options->innodb_data_dir, options->datadir);
    make_absolute(options->innodb_log_dir, options->datadir);
    make_absolute(options->innodb_undo_dir, options->datadir);
    make_absolute(options->aria_log_dir, options->datadir);
    provider_option(options, "base_dir", options->galera_dir);
    make_absolute(options->galera_dir, options->datadir);
    provider_option(options, "gcache.dir", gcache_dir);
    make_absolute(gcache_dir, gcache_dir[0] ? options->datadir : options->galera_dir);
    strcpy(options->gcache, "galera.cache");
    provider_option(options, "gcache.name", options->gcache);
    make_absolute(options->gcache, gcache_dir);
    provider_option(options, "pc.recovery", recovery);
    options->saves_view = strchr("1yYtT", recovery[0]) || strcasecmp(recovery, "on") == 0;
    if (options->logs_to_file)
        complete_log(options, host_name);
    return ERR_OK;
}

static bool is_bare_ipv6(const char *host)
{
    return host[0] != '[' && strchr(host, ':') != strrchr(host, ':');
}

void server_options_append_host(char out[OPTION_BYTES], const char *host)
{
    text_append(out, OPTION_BYTES, is_bare_ipv6(host) ? "[%s]" : "%s", host);
}

/* 0: it names none. */
static int port_of(const char *address)
{
    const char *scheme = strstr(address, "://"), *host = scheme ? scheme + 3 : address;
    const char *colon = strrchr(host, ':');

    return colon && !is_bare_ipv6(host) && !strchr(colon, ']') ? atoi(colon + 1) : 0;
}

/* 0: Galera's default. */
static int own_port(const struct server_options *options)
{
    char listens[OPTION_BYTES] = "", base[OPTION_BYTES] = "";

    provider_option(options, "gmcast.listen_addr", listens);
    provider_option(options, "base_port", base);
    if (port_of(listens))
        return port_of(listens);
    return base[0] ? atoi(base) : port_of(options->node_address);
}

/* The port that `listed` gives `host`, or else this server's own. */
static int peer_port(const struct server_options *options, const char *listed, const char *host)
{
    for (const char *at = listed; *at; at += strcspn(at, ",")) {
        char entry[OPTION_BYTES];
        int port;

        at += strspn(at, ", ");
        snprintf(entry, sizeof entry, "%.*s", (int)strcspn(at, ", ?"), at);
        if (!(port = port_of(entry)))
            continue;
        *strrchr(entry, ':') = '\0';
        if (ip_host_equal(entry, host))
            return port;
    }
    return own_port(options);
}

/* false: the server's own options set it, and stay as they are. */
static bool add_provider_option(const struct server_options *options, const char *name, const char *value,
                                char out[OPTION_BYTES])
{
    char own[OPTION_BYTES] = "";

    provider_option(options, name, own);
    if (!own[0])
        text_append(out, OPTION_BYTES, "%s%s=%s", out[0] ? ";" : "", name, value);
    return !own[0];
}

bool server_options_for_provider(const struct server_options *options, const char *host, unsigned segment,
                                 char out[OPTION_BYTES])
{
    const char *own = options->node_address[0] ? options->node_address : host;
    bool added = false;

    snprintf(out, OPTION_BYTES, "%s", options->provider_options);
    trim_end(out, "; \t");
    if (strchr(own, ':') != strrchr(own, ':'))
        added = add_provider_option(options, "gmcast.listen_addr",
                                    SPRINTF("tcp://[::]:%d", own_port(options) ?: GROUP_PORT), out);
    if (segment)
        added |= add_provider_option(options, "gmcast.segment", SPRINTF("%u", segment), out);
    return added;
}

enum error_code server_options_join_address(const struct server_options *options, const char *peers,
                                            char out[OPTION_BYTES], struct error *err)
{
    char hosts[OPTION_BYTES], *rest;
    const char *listed = options->cluster_address;
    unsigned count = 0;

    if (!skip_prefix(&listed, SCHEME))
        listed = "";
    snprintf(hosts, sizeof hosts, "%s", peers[0] ? peers : listed);
    hosts[strcspn(hosts, "?")] = '\0';
    strcpy(out, SCHEME);
    for (const char *peer = strtok_r(hosts, ", ", &rest); peer; peer = strtok_r(NULL, ", ", &rest)) {
        char host[OPTION_BYTES] = "";
        int port;

        server_options_append_host(host, peer);
        if (strncmp(host, "0.0.0.0", 7) == 0 || strncmp(host, "[::]", 4) == 0 || host[0] == ':')
            continue; /* these mean a bootstrap too */
        port = port_of(host) ? 0 : peer_port(options, listed, host);
        text_append(out, OPTION_BYTES, "%s%s", count++ ? "," : "", host);
        if (port)
            text_append(out, OPTION_BYTES, ":%d", port);
    }
    if (!count)
        return error_set(err, ERR_INVALID,
                         "no host to join is known; list the nodes in wsrep_cluster_address");
    text_append(out, OPTION_BYTES, "%s", listed + strcspn(listed, "?"));
    return ERR_OK;
}
