/* The options and accounts of one host's MariaDB or MySQL server. */
#include <stdlib.h>
#include <string.h>

#include "client/setup/carry/carry.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/server.h"
#include "client/setup/vip/vips.h"
#include "common/base/config.h"
#include "common/base/edit.h"
#include "common/base/quote.h"
#include "db/accounts.h"

#define SERVER_ID_MAX 131071u /* MariaDB's limit for a node that may stand by */

/* The length of the subnet that all database hosts are in, later ones too; 0: they may be anywhere. */
static unsigned shared_prefix(const struct rendering *rendering)
{
    return vips_allow_any_subnet(rendering->spec) ? 0 : rendering->host->prefix;
}

static unsigned group_at(const struct ip_address *address, unsigned number)
{
    return (unsigned)address->bytes[2 * number] << 8 | address->bytes[2 * number + 1];
}

/* ---- the server's options ---- */

/* Of 16 bits. With IPv6, or in several subnets, hosts may differ in any group, as 10.128.0.2 and 10.132.0.2 do;
 * if they differ in only one, so do their numbers. */
static unsigned number_of_host(const struct rendering *rendering)
{
    unsigned prefix = shared_prefix(rendering), number = 0;
    struct ip_address address;

    ip_address_parse(rendering->host->address, &address);
    if (address.family != AF_INET6 && !vips_allow_any_subnet(rendering->spec))
        return group_at(&address, 1) & (prefix > 16 && prefix < 32 ? ~0u >> prefix : 0xffffu);
    for (unsigned i = 0; i < ip_address_size(&address) / 2; i++)
        number = (number * 40503u + group_at(&address, i)) & 0xffffu;
    return number;
}

/* The number that the server has, where it may stay; else that of the host in its subnet. One that comes to a
 * cluster may be a copy of another member's host, number and all, unless it replicates already. Servers that
 * replicate have different ones, the default among them, and another server may have this host's. */
static unsigned long choose_server_id(const struct rendering *rendering)
{
    const struct setup_host *host = rendering->host;
    char value[32];
    bool differs = rendering->facts->replicas || rendering->facts->replicates;
    bool copied =
        rendering->spec->role == SETUP_DATABASE && !host->agent_configured && !rendering->facts->replicates;
    unsigned long number;

    server_variable(rendering->facts, "server_id", value, sizeof value);
    number = strtoul(value, NULL, 10);
    if (number > (differs ? 0u : 1u) && !copied && (host->server == &db_mysql || number <= SERVER_ID_MAX))
        return number;
    number = number_of_host(rendering);
    return number > 1 ? number : number | 0x10000u;
}

/* A server that has a log goes on with it: under another name it would begin without its history. */
static void keep_log(const struct server_facts *facts, struct text *text)
{
    char value[SETUP_PATH_BYTES], folder[SETUP_PATH_BYTES];
    size_t length;

    if (!server_variable_is(facts, "log_bin", "ON"))
        return;
    server_variable(facts, "log_bin_basename", value, sizeof value);
    server_variable(facts, "datadir", folder, sizeof folder);
    length = strlen(folder);
    if (length && strncmp(value, folder, length) == 0 && !strchr(value + length, '/'))
        option_set(text, "log_bin", value + length);
    else if (value[0])
        option_set(text, "log_bin", value);
}

/* The sample's number is a minimum: a server that has more keeps that. */
static void keep_larger(const struct server_facts *facts, const char *name, struct text *text)
{
    char value[32], sample[32];

    server_variable(facts, name, value, sizeof value);
    if (option_get(text->data, name, sample, sizeof sample) &&
        strtoull(value, NULL, 10) > strtoull(sample, NULL, 10))
        option_set(text, name, value);
}

/* Logs that it has kept so far may be part of somebody's backups. 0 keeps them for ever. */
static void keep_expiry(const struct server_facts *facts, struct text *text)
{
    static const char name[] = "binlog_expire_logs_seconds";

    if (server_variable_is(facts, "log_bin", "ON") && server_variable_is(facts, name, "0"))
        option_set(text, name, "0");
    else
        keep_larger(facts, name, text);
}

/* Such a server may get no restart, and its logins must not change at some later one. */
static bool goes_on_resolving(const struct server_facts *facts)
{
    return facts->listens_everywhere && server_variable_is(facts, "log_bin", "ON") &&
           server_variable_is(facts, "skip_name_resolve", "OFF");
}

void render_options(const struct rendering *rendering, struct text *text)
{
    char number[32];

    snprintf(number, sizeof number, "%lu", choose_server_id(rendering));
    if (!rendering->spec->galera.on) /* whose nodes share one */
        option_set(text, "server_id", number);
    keep_log(rendering->facts, text);
    keep_expiry(rendering->facts, text);
    keep_larger(rendering->facts, "slave_parallel_threads", text);
    keep_larger(rendering->facts, "replica_parallel_workers", text);
    /* Accounts that name hosts would be refused. */
    if (rendering->facts->named.size || goes_on_resolving(rendering->facts))
        option_set(text, "skip_name_resolve", rendering->host->server == &db_mariadb ? "0" : "OFF");
    carry_render_options(rendering->spec, text);
}

/* ---- the accounts ---- */

static bool is_in_subnet(const struct setup_node *node, const struct ip_address *own, unsigned prefix)
{
    char host[SETUP_ADDRESS_BYTES];
    struct ip_address address;
    unsigned port;

    return config_parse_address(node->address, host, sizeof host, &port) &&
           ip_address_parse(host, &address) && ip_address_in_network(&address, own, prefix);
}

/* The servers have no masks for IPv6, and match its text. So the pattern is the prefix's whole groups, up to
 * any zeros that may be written as "::". */
static void add_ipv6_groups(const struct ip_address *own, unsigned prefix, char *out, size_t size)
{
    unsigned whole = prefix / 16;

    for (unsigned i = 0; i < whole && (group_at(own, i) || (i + 1 < whole && group_at(own, i + 1))); i++)
        text_append(out, size, "%x:", group_at(own, i));
}

/* "192.0.2.%": where the replicas' accounts may come from. */
static void render_host_part(const struct rendering *rendering, char *out, size_t size)
{
    const struct setup_spec *spec = rendering->spec;
    const struct ip_address ones = {{255, 255, 255, 255}, AF_INET};
    unsigned prefix = shared_prefix(rendering);
    char texts[2][IP_ADDRESS_TEXT_BYTES];
    struct ip_address own;

    ip_address_parse(rendering->host->address, &own);
    for (unsigned i = 0; i < spec->node_count; i++)
        if (!spec->nodes[i].arbiter && !is_in_subnet(&spec->nodes[i], &own, prefix))
            prefix = 0; /* several subnets, or names */
    if (prefix < 8 || prefix == 8 * ip_address_size(&own))
        prefix = 0;
    out[0] = '\0';
    if (own.family == AF_INET && prefix % 8) {
        struct ip_address network = ip_address_network(&own, prefix),
                          mask = ip_address_network(&ones, prefix);
        snprintf(out, size, "%s/%s", ip_address_print(&network, texts[0]), ip_address_print(&mask, texts[1]));
        return;
    }
    if (own.family == AF_INET6)
        add_ipv6_groups(&own, prefix, out, size);
    for (unsigned i = 0; own.family == AF_INET && i < prefix / 8; i++)
        text_append(out, size, "%u.", own.bytes[i]);
    text_append(out, size, "%%");
}

/* CREATE USER IF NOT EXISTS leaves the password of one that is there. */
static void add_new_passwords(const struct server_facts *facts, const struct db_accounts *accounts,
                              struct text *out)
{
    for (const char *line = facts->accounts.data; line && *line; line += strcspn(line, "\n") + 1) {
        size_t user = strcspn(line, "\t");

        text_add(out, "ALTER USER ");
        server_add_account(out, line);
        text_add(out, " IDENTIFIED BY ");
        quote_add(out, accounts->quoting,
                  user == strlen("mha4rdb") ? accounts->agent_password : accounts->replication_password);
        text_add(out, ";\n");
    }
}

void render_accounts(const struct rendering *rendering, struct text *text)
{
    const struct setup_spec *spec = rendering->spec;
    const char *nodes[SETUP_NODES_MAX + 1] = {0}, **node = nodes;
    char hosts[2 * IP_ADDRESS_TEXT_BYTES];
    const struct db_accounts accounts = {QUOTE_MYSQL_STRING,         spec->agent_password,
                                         spec->replication_password, hosts,
                                         rendering->host->tls.user,  nodes};
    const char *sample = text->data ?: "",
               *logged = strstr(sample, "SET SESSION sql_log_bin = 1;") ?: strchr(sample, '\0');
    struct text out = {.failed = text->failed};

    render_host_part(rendering, hosts, sizeof hosts);
    for (unsigned i = 0; i < spec->node_count; i++)
        if (!spec->nodes[i].arbiter)
            *node++ = spec->nodes[i].name;
    if (strchr(spec->agent_password, '\\') || strchr(spec->replication_password, '\\'))
        text_add(&out, "SET SESSION sql_mode = '';\n"); /* the server's may have NO_BACKSLASH_ESCAPES */
    db_accounts_render(&accounts, sample, (size_t)(logged - sample), &out);
    add_new_passwords(rendering->facts, &accounts, &out);
    db_accounts_render(&accounts, logged, strlen(logged), &out);
    text_free(text);
    *text = out;
}
