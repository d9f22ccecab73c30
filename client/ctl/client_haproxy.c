/* haproxy.cfg. Its times are chosen against those of a failover with the profile `lan`:
 *
 *   a new primary is used     within `downinter`
 *   a 503 takes a server out  after 200 to 400 ms, which is before pooler_resume_ms
 *   so does a silent host     after 0.8 to 1 s, since `inter` also limits a check's connect: just before the failover
 *
 * With HTTPS the handshake must fit into `inter` too, and needs the gate's processor, so that is longer. */
#include <string.h>

#include "client/ctl/client_config.h"
#include "common/base/ip_address.h"

#define JOBS_ACCESS                                                                                    \
    "    # The queue has no login, and sees only this host's address: add the applications' networks " \
    "here.\n"                                                                                          \
    "    tcp-request connection reject unless { src 127.0.0.0/8 ::1 }\n"

static void add_defaults(const struct client_cluster *cluster, struct text *out)
{
    text_add(
        out,
        "# HAProxy for the cluster %s, from `mhactl client-config haproxy`. Print it again when the hosts "
        "change.\n"
        "global\n"
        "    user haproxy\n"
        "    group haproxy\n"
        "    log stderr format short daemon notice\n"
        "\n"
        "defaults\n"
        "    mode tcp\n"
        "    log global\n"
        "    option tcpka\n"
        "    # For sessions from before a reload, whose servers are no longer checked.\n"
        "    srvtcpka-idle 5s\n"
        "    srvtcpka-intvl 2s\n"
        "    srvtcpka-cnt 3\n"
        "    # A retry would wait a second for a dead server; the client's own is quicker.\n"
        "    retries 0\n"
        "    timeout connect 2s\n"
        "    timeout check 1s\n"
        "    # Idle sessions and long queries may last. They end when their server loses its role.\n"
        "    timeout client 24d\n"
        "    timeout server 24d\n"
        "    timeout client-fin 10s\n"
        "    timeout server-fin 10s\n",
        CLIENT_WORD(cluster->name));
}

static void begin_section(const struct client_cluster *cluster, const struct client_wishes *wishes,
                          const char *purpose, unsigned port, struct text *out)
{
    bool ipv6 = strchr(cluster->vip, ':') != NULL;

    for (unsigned i = 0; i < cluster->server_count; i++)
        ipv6 |= strchr(cluster->servers[i].place.host, ':') != NULL;
    text_add(out, "\nlisten %s-%s\n", CLIENT_WORD(cluster->name), purpose);
    if (wishes->listen.host[0])
        text_add(out, "    bind %s\n", IP_HOST_PORT(wishes->listen.host, port));
    else
        text_add(out, ipv6 ? "    bind [::]:%u v4v6\n" : "    bind *:%u\n", port);
}

static void add_checked_servers(const struct client_cluster *cluster, const struct client_wishes *wishes,
                                const char *route, const char *while_down, struct text *out)
{
    text_add(out,
             "    option httpchk HEAD %s\n"
             "    http-check expect status 200\n"
             "    default-server check port %u inter %ums fastinter 100ms%s fall 3 rise 1 "
             "on-marked-down shutdown-sessions",
             route, wishes->gate_port, wishes->gate_ca[0] ? 500 : 200, while_down);
    if (wishes->gate_ca[0])
        text_add(out, " check-ssl verify required ca-file %s", wishes->gate_ca);
    text_add(out, "\n");
    for (const struct client_server *it = cluster->servers; it < cluster->servers + cluster->server_count;
         it++)
        text_add(out, "    server %s %s\n", CLIENT_WORD(it->name),
                 IP_HOST_PORT(it->place.host, it->place.port));
}

/* Every host serves the queue, but only the primary is known to have a majority. */
static void add_jobs(const struct client_cluster *cluster, const struct client_wishes *wishes, unsigned port,
                     struct text *out)
{
    begin_section(cluster, wishes, "jobs", port, out);
    text_add(out, JOBS_ACCESS "    default-server on-marked-down shutdown-sessions\n");
    for (const struct client_server *it = cluster->servers; it < cluster->servers + cluster->server_count;
         it++)
        text_add(out, "    server %s %s track %s-writes/%s\n", CLIENT_WORD(it->name),
                 IP_HOST_PORT(it->place.host, cluster->jobs_port), CLIENT_WORD(cluster->name),
                 CLIENT_WORD(it->name));
}

enum error_code client_haproxy_render(const struct client_cluster *cluster,
                                      const struct client_wishes *wishes, struct text *out, struct error *err)
{
    const char *name = CLIENT_WORD(cluster->name);
    unsigned port = wishes->listen.port ?: cluster->port;
    /* On a database host the queue's own port is taken, like the server's. */
    unsigned jobs_port = wishes->listen.port && cluster->jobs_port ? port + 2 : cluster->jobs_port;

    if (cluster->protocol == CLIENT_QUEUE_ONLY) {
        add_defaults(cluster, out);
        begin_section(cluster, wishes, "jobs", port, out);
        text_add(out, JOBS_ACCESS);
        add_checked_servers(cluster, wishes, "/primary", " downinter 50ms", out);
        return ERR_OK;
    }
    if (jobs_port > 65535)
        return error_set(err, ERR_INVALID,
                         "--listen: writes, reads and jobs need three ports in a row; give a lower one");
    if (port == 65535 || jobs_port == port || jobs_port == port + 1)
        return error_set(
            err, ERR_INVALID,
            "writes and reads need the ports %u and %u, which are not both free; choose others with "
            "--listen",
            port, port + 1);
    add_defaults(cluster, out);
    begin_section(cluster, wishes, "writes", port, out);
    add_checked_servers(cluster, wishes, "/primary", " downinter 50ms", out);
    begin_section(cluster, wishes, "reads", port + 1, out);
    text_add(out, "    balance roundrobin\n    use_backend %s-writes if { nbsrv(%s-reads) eq 0 }\n", name,
             name);
    add_checked_servers(cluster, wishes, "/replica?lag=5s", "", out);
    if (jobs_port)
        add_jobs(cluster, wishes, jobs_port, out);
    return ERR_OK;
}
