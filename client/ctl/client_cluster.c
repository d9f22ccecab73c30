/* Where a cluster's servers are, by its status; and the places and names that all kinds of output share. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/ctl/client_config.h"
#include "common/base/ip_address.h"
#include "common/status/addresses.h"
#include "common/status/node_site.h"

bool client_place_parse(const char *text, struct client_place *out)
{
    const char *colon = strrchr(text, ':');
    struct ip_address address;
    uint64_t port = 0;

    *out = (struct client_place){0};
    if (ip_address_parse(text, &address)) {
        ip_address_print(&address, out->host);
        return true;
    }
    if (strlen(text) >= sizeof out->host ||
        (colon && (!text_parse_number(colon + 1, 65535, &port) || port == 0)))
        return false;
    place_split(text, out->host, sizeof out->host);
    out->port = (unsigned)port;
    return colon == text || (ip_host_is_plain(out->host) && (text[0] == '[' || !strchr(out->host, ':')));
}

/* Different names stay different, unless one imitates the other's spelling. */
const char *client_config_word(const char *name, char *out)
{
    out[0] = '\0';
    for (const unsigned char *at = (const unsigned char *)name; *at; at++)
        if (isalnum(*at) || strchr("._-", *at))
            text_append(out, CLIENT_WORD_BYTES, "%c", *at);
        else
            text_append(out, CLIENT_WORD_BYTES, ":%02x", *at);
    return out;
}

/* openGauss speaks PostgreSQL's protocol, and like it gives its name first. */
static enum client_protocol protocol_of(const char *version)
{
    if (!isdigit((unsigned char)version[0]))
        return CLIENT_POSTGRESQL;
    return strstr(version, "MariaDB") ? CLIENT_MARIADB : CLIENT_MYSQL;
}

static const char *first_reader_address(const Mha__StatusReply *status)
{
    struct status_address addresses[STATUS_ADDRESSES_MAX];

    for (unsigned i = 0, count = status_addresses(status, addresses); i < count; i++)
        if (addresses[i].reader)
            return addresses[i].address;
    return "";
}

static unsigned find_jobs_port(const Mha__StatusReply *status, struct text *notes)
{
    const Mha__NodeStatus *self = status_find_name(status, status->self);
    char host[PLACE_HOST_BYTES], own[PLACE_HOST_BYTES] = "";
    struct ip_address address;
    unsigned port;

    if (status->jobs && status->jobs->silent[0])
        text_add(notes, "the job queue does not respond on this host, so its port is left out\n");
    if (!status->jobs || !status->jobs->listen[0])
        return 0;
    port = place_split(status->jobs->listen, host, sizeof host);
    if (self)
        place_of_node(self, own, sizeof own);
    if (strcmp(host, "*") == 0 || ip_host_equal(host, own) ||
        (ip_address_parse(host, &address) && ip_address_is_any(&address)))
        return port;
    return 0;
}

static enum error_code add_server(struct client_cluster *cluster, const Mha__NodeStatus *node,
                                  struct text *notes, struct error *err)
{
    struct client_server *server;

    if (cluster->server_count == CLIENT_CONFIG_SERVERS_MAX)
        return error_set(err, ERR_REFUSED, "there are more than %d database hosts",
                         CLIENT_CONFIG_SERVERS_MAX);
    server = &cluster->servers[cluster->server_count++];
    server->name = node->name;
    server->reachable = node->reachable;
    server->place.port = place_of_node(node, server->place.host, sizeof server->place.host);
    if (!ip_host_is_plain(server->place.host))
        return error_set(err, ERR_REFUSED, "the address of %s is not known here; see mhactl status",
                         CLIENT_WORD(node->name));
    if (!server->place.port) {
        server->place.port = cluster->port;
        text_add(notes, "%s has not said where its server is, so %s is assumed\n", CLIENT_WORD(node->name),
                 IP_HOST_PORT(server->place.host, cluster->port));
    }
    return ERR_OK;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct client_server *)a)->name, ((const struct client_server *)b)->name);
}

/* By the first host of the site that has reported; "": none has. */
static const char *find_site_vip(const Mha__StatusReply *status, const struct site *site)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        const struct site its = node_site(status, status->nodes[i]);

        if (site_is_shared(site, &its) && status->nodes[i]->vip &&
            ip_host_is_plain(status->nodes[i]->vip->address))
            return status->nodes[i]->vip->address;
    }
    return "";
}

/* In the order of the servers' names, so that every host prints the same. */
static void add_site_vips(const Mha__StatusReply *status, struct client_cluster *cluster, struct text *notes)
{
    for (unsigned i = 0; i < cluster->server_count && cluster->vip[0]; i++) {
        const struct site site = node_site(status, status_find_name(status, cluster->servers[i].name));
        const char *vip = find_site_vip(status, &site);
        unsigned at = 0;

        while (at < cluster->site_vip_count && strcmp(cluster->site_vips[at], vip) != 0)
            at++;
        if (vip[0] && at == cluster->site_vip_count)
            cluster->site_vips[cluster->site_vip_count++] = vip;
        else if (!vip[0] && site.name[0])
            text_add(notes, "%s has not reported, so the virtual IP of the site %s may be missing\n",
                     CLIENT_WORD(cluster->servers[i].name), CLIENT_WORD(site.name));
    }
    if (cluster->site_vip_count == 1)
        cluster->site_vip_count = 0;
}

enum error_code client_cluster_read(const Mha__StatusReply *status, struct client_cluster *out,
                                    struct text *notes, struct error *err)
{
    *out = (struct client_cluster){.name = status->cluster, .vip = status->vip};
    if (status_is_arbiters(status))
        return error_set(err, ERR_REFUSED, "an arbiter knows no servers; run this on a database host");
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];

        if (node->database && (node->database->version[0] || status->no_database) && node->database_port &&
            (!out->port || node == status_primary(status))) {
            out->protocol = status->no_database ? CLIENT_QUEUE_ONLY : protocol_of(node->database->version);
            out->port = node->database_port;
        }
    }
    if (!out->port)
        return error_set(err, ERR_REFUSED, "no database server has reported; see mhactl status");
    for (size_t i = 0; i < status->n_nodes; i++)
        if (status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER)
            TRY(add_server(out, status->nodes[i], notes, err));
    qsort(out->servers, out->server_count, sizeof out->servers[0], compare_names);
    add_site_vips(status, out, notes);
    out->reader_vip = first_reader_address(status);
    out->jobs_port = find_jobs_port(status, notes);
    return ERR_OK;
}
