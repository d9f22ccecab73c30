/* pgbouncer.ini, and the connection strings. */
#include "client/ctl/client_config.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "common/base/quote.h"
#include "common/status/no_database.h"
#include "db/kind.h"
#include "db/pooler_list.h"

#define PGBOUNCER_PORT 6432

/* Where clients connect. */
struct route {
    unsigned count; /* of several, the driver takes one that fits */
    struct client_place places[CLIENT_CONFIG_SERVERS_MAX];
    bool all_servers;
};

static bool needs_no_escape(const char *text, const char *further)
{
    for (const unsigned char *at = (const unsigned char *)text; *at; at++)
        if (!isalnum(*at) && !strchr(further, *at))
            return false;
    return true;
}

/* Each of these programs has its own way to quote, and some have none. */
static enum error_code check_path(const char *option, const char *path, struct error *err)
{
    if (!path[0] || (path[0] == '/' && needs_no_escape(path, "/._-")))
        return ERR_OK;
    return error_set(
        err, ERR_INVALID,
        "--%s: give the file's absolute path on the host that will use it, of letters, digits and / . _ -",
        option);
}

static void add_address(struct route *route, const char *address, unsigned port)
{
    struct client_place *place = &route->places[route->count++];

    snprintf(place->host, sizeof place->host, "%s", address);
    place->port = port;
}

/* `chooser`: who would have to tell the primary from a replica, and cannot; NULL: it can. */
static enum error_code find_route(const struct client_cluster *cluster, const struct client_wishes *wishes,
                                  const char *chooser, struct route *out, struct text *notes,
                                  struct error *err)
{
    const char *address = wishes->readers ? cluster->reader_vip : cluster->vip;

    *out = (struct route){0};
    if (wishes->balancer.host[0]) {
        add_address(out, wishes->balancer.host, wishes->balancer.port ?: cluster->port + wishes->readers);
        if (wishes->ca[0])
            text_add(notes,
                     "the servers' certificates must name the balancer; if they do not, run on each database "
                     "host, with any other names too: mhactl certificate renew --tls-name %s\n",
                     wishes->balancer.host);
    } else if (cluster->site_vip_count && !wishes->readers) {
        for (unsigned i = 0; i < cluster->site_vip_count; i++)
            add_address(out, cluster->site_vips[i], cluster->port);
    } else if (ip_host_is_plain(address)) {
        add_address(out, address, cluster->port);
    } else if (chooser) {
        return error_set(
            err, ERR_REFUSED,
            "the cluster has no %s, and %s cannot tell the primary from a replica; set HAProxy up "
            "with `mhactl client-config haproxy`, and give its address with --balancer",
            wishes->readers ? "reader address" : "virtual IP", chooser);
    } else {
        out->all_servers = true;
        for (unsigned i = 0; i < cluster->server_count; i++)
            out->places[out->count++] = cluster->servers[i].place;
    }
    return ERR_OK;
}

/* ---- PgBouncer ---- */

static void add_pgbouncer(const struct client_cluster *cluster, const struct client_wishes *wishes,
                          const struct route *route, struct text *out)
{
    text_add(
        out,
        "; PgBouncer for the cluster %s, from `mhactl client-config pgbouncer`.\n"
        "[databases]\n"
        "* = host=%s port=%u\n"
        "\n"
        "[pgbouncer]\n"
        "listen_addr = %s\n"
        "listen_port = %u\n"
        "unix_socket_dir =\n"
        "auth_type = scram-sha-256\n"
        "auth_file = /etc/pgbouncer/userlist.txt\n"
        "pool_mode = transaction\n"
        "; Clients pile up during a switchover. For more than this, raise the unit's LimitNOFILE first.\n"
        "max_client_conn = 800\n"
        "ignore_startup_parameters = extra_float_digits\n",
        CLIENT_WORD(cluster->name), route->places[0].host, route->places[0].port,
        wishes->listen.host[0] ? wishes->listen.host : "*", wishes->listen.port ?: PGBOUNCER_PORT);
    if (wishes->ca[0])
        text_add(out,
                 "; Only the way to the servers. To encrypt the clients' way here, set client_tls_sslmode,\n"
                 "; client_tls_cert_file and client_tls_key_file.\n"
                 "server_tls_sslmode = verify-full\nserver_tls_ca_file = %s\n",
                 wishes->ca);
    else
        text_add(out, "server_tls_sslmode = prefer\n");
    if (!wishes->readers)
        text_add(out, "; Pauses it during a switchover, if it is one of the `poolers` in agent.conf.\n"
                      "admin_users = " POOLER_USER "\n");
    text_add(
        out,
        "; A failover refuses a login or two, or leaves one unanswered. By default each costs 15 seconds.\n"
        "server_login_retry = 0\n"
        "server_connect_timeout = 2\n"
        "; These end the wait for a host that is gone.\n"
        "tcp_keepidle = 10\n"
        "tcp_keepintvl = 3\n"
        "tcp_user_timeout = 10000\n");
}

/* ---- connection strings ---- */

/* PostgreSQL's JDBC driver compares an address with a certificate's as text, and Java writes all eight groups. */
static void add_place(const struct client_place *place, bool for_java, struct text *out)
{
    struct ip_address address;

    if (!for_java || !ip_address_parse(place->host, &address) || address.family != AF_INET6) {
        text_add(out, "%s", IP_HOST_PORT(place->host, place->port));
        return;
    }
    for (unsigned i = 0; i < sizeof address.bytes; i += 2)
        text_add(out, "%c%x", i ? ':' : '[', address.bytes[i] * 256u + address.bytes[i + 1]);
    text_add(out, "]:%u", place->port);
}

/* Up to the question mark. */
static void begin_url(const struct client_wishes *wishes, const struct route *route, const char *scheme,
                      struct text *out)
{
    text_add(out, "%s://", scheme);
    for (unsigned i = 0; i < route->count; i++) {
        text_add(out, "%s", i ? "," : "");
        add_place(&route->places[i], text_after(scheme, "jdbc:") != NULL, out);
    }
    text_add(out, "/");
    quote_add(out, QUOTE_URL, wishes->database);
    text_add(out, "?");
}

static void end_postgresql_url(const struct client_wishes *wishes, struct text *out)
{
    if (wishes->ca[0])
        text_add(out, "&sslmode=verify-full&sslrootcert=%s", wishes->ca);
    text_add(out, "\n");
}

static void add_libpq(const struct client_wishes *wishes, const struct route *route, struct text *out)
{
    begin_url(wishes, route, "postgresql", out);
    if (!wishes->readers)
        text_add(out, "target_session_attrs=read-write&");
    else if (route->all_servers)
        text_add(out, "target_session_attrs=prefer-standby&");
    text_add(out, "connect_timeout=2&tcp_user_timeout=5000&keepalives_idle=2&keepalives_interval=1");
    end_postgresql_url(wishes, out);
}

static void add_postgresql_jdbc(const struct client_wishes *wishes, const struct route *route,
                                struct text *out)
{
    begin_url(wishes, route, "jdbc:postgresql", out);
    if (!wishes->readers)
        text_add(out, "targetServerType=primary&");
    else if (route->all_servers)
        text_add(out, "targetServerType=preferSecondary&loadBalanceHosts=true&");
    /* By default it goes by what a host was ten seconds ago. */
    text_add(out, "%sconnectTimeout=2&tcpKeepAlive=true",
             route->all_servers || route->count > 1 ? "hostRecheckSeconds=1&" : "");
    end_postgresql_url(wishes, out);
}

static enum error_code add_mysql_jdbc(const struct client_cluster *cluster,
                                      const struct client_wishes *wishes, const struct route *route,
                                      struct text *out, struct error *err)
{
    bool is_mariadbs =
        wishes->driver[0] ? strcmp(wishes->driver, "mariadb") == 0 : cluster->protocol == CLIENT_MARIADB;

    if (is_mariadbs && !needs_no_escape(wishes->database, "._-"))
        return error_set(
            err, ERR_INVALID,
            "--database: MariaDB's driver has no escapes in a URL; leave the name out, and choose "
            "the database with setCatalog()");
    begin_url(wishes, route,
              !is_mariadbs       ? "jdbc:mysql"
              : route->count > 1 ? "jdbc:mariadb:sequential"
                                 : "jdbc:mariadb",
              out);
    /* By default it takes all but the first for replicas, and keeps trying to go back. */
    if (!is_mariadbs && route->count > 1)
        text_add(out, "failOverReadOnly=false&secondsBeforeRetrySource=0&queriesBeforeRetrySource=0&");
    text_add(out, "connectTimeout=2000&tcpKeepAlive=true");
    if (wishes->ca[0] && is_mariadbs) /* version 2 ignores sslMode */
        text_add(out, "&sslMode=verify-full&useSsl=true&serverSslCert=%s", wishes->ca);
    else if (wishes->ca[0])
        text_add(out, "&sslMode=VERIFY_IDENTITY&trustCertificateKeyStoreUrl=file:%s", wishes->ca);
    text_add(out, "\n");
    return ERR_OK;
}

enum error_code client_config_render(const struct client_cluster *cluster, const struct client_wishes *wishes,
                                     struct text *out, struct text *notes, struct error *err)
{
    bool is_jdbc = strcmp(wishes->kind, "jdbc") == 0, is_pgbouncer = strcmp(wishes->kind, "pgbouncer") == 0;
    struct route route;

    TRY(check_path("ca", wishes->ca, err));
    TRY(check_path("gate-ca", wishes->gate_ca, err));
    if (strcmp(wishes->kind, "haproxy") == 0)
        return client_haproxy_render(cluster, wishes, out, err);
    if (cluster->protocol == CLIENT_QUEUE_ONLY)
        return error_set(err, ERR_REFUSED, NO_DATABASE "; `mhactl client-config haproxy` leads to that");
    if (cluster->protocol != CLIENT_POSTGRESQL) {
        if (!is_jdbc)
            return error_set(err, ERR_REFUSED, "%s is for PostgreSQL, and this cluster runs %s", wishes->kind,
                             cluster->protocol == CLIENT_MARIADB ? "MariaDB" : "MySQL");
        TRY(find_route(cluster, wishes, "the driver", &route, notes, err));
        return add_mysql_jdbc(cluster, wishes, &route, out, err);
    }
    if (wishes->driver[0])
        return error_set(err, ERR_REFUSED,
                         "this cluster runs PostgreSQL, which has one driver; omit --driver");
    TRY(find_route(cluster, wishes, is_pgbouncer ? "PgBouncer" : NULL, &route, notes, err));
    if (is_pgbouncer && route.count > 1)
        return error_set(
            err, ERR_REFUSED,
            "each site has a virtual IP of its own, and PgBouncer needs one that is always up; set "
            "HAProxy up with `mhactl client-config haproxy`, and give its address with --balancer");
    if (is_pgbouncer)
        add_pgbouncer(cluster, wishes, &route, out);
    else if (is_jdbc)
        add_postgresql_jdbc(wishes, &route, out);
    else
        add_libpq(wishes, &route, out);
    return ERR_OK;
}
