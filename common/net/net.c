#include "common/net/net.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <search.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/config.h"
#include "common/base/log.h"
#include "common/net/frames.h"
#include "common/net/internal.h"
#include "common/net/own_name.h"

#define LISTEN_BACKLOG 128
#define ACCEPT_AGAIN_MS 100
/* libevent accepts until nobody waits: where new connections come faster than that goes, the loop would come
 * to nothing else. So after a few there is a rest. */
#define ACCEPT_IN_A_ROW 8
#define ACCEPT_REST_MS 5

/* ---- what conn.c and link.c use ---- */

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

struct net_group *net_find_group(struct net *net, const char *identity, size_t size)
{
    char name[NET_IDENTITY_BYTES] = "", **found;

    if (size >= sizeof name || memchr(identity, '\0', size))
        return NULL;
    memcpy(name, identity, size);
    found = tfind(name, &net->by_name, compare_names);
    return found ? (void *)(*found - offsetof(struct net_group, cluster)) : NULL;
}

struct net_group *net_derive_key(struct net *net, const char *identity, SSL_SESSION **session)
{
    struct net_group *group = net->derived;
    uint8_t key[NET_KEY_BYTES];

    if (!group || !group->derive(group->context, identity, key))
        return NULL;
    *session = tls_psk_new(net->tls, key);
    OPENSSL_cleanse(key, sizeof key);
    return *session ? group : NULL;
}

const struct tls_keys *net_group_keys(const struct net_group *group)
{
    return &group->keys;
}

const char *net_group_cluster(const struct net_group *group)
{
    return group->cluster;
}

struct bufferevent *net_bufferevent_new(struct net *net, int fd, struct tls_peer *peer, bool dialled,
                                        bufferevent_data_cb readable, bufferevent_event_cb event,
                                        void *context)
{
    SSL *ssl = tls_ssl_new(net->tls, peer);
    struct bufferevent *bev;

    if (!ssl)
        return NULL;
    /* Deferred: a callback that sends or closes never finds itself inside libevent's own reading or writing.
     */
    bev = bufferevent_openssl_socket_new(net->base, fd, ssl,
                                         dialled ? BUFFEREVENT_SSL_CONNECTING : BUFFEREVENT_SSL_ACCEPTING,
                                         BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
    if (!bev) {
        SSL_free(ssl);
        return NULL;
    }
    frames_open(bev);
    bufferevent_setcb(bev, readable, NULL, event, context);
    bufferevent_enable(bev, EV_READ | EV_WRITE);
    return bev;
}

bool net_explain(struct bufferevent *bev, short what, const struct tls_peer *peer, bool handshake,
                 char why[TLS_WHY_BYTES])
{
    int os_error = EVUTIL_SOCKET_ERROR();
    unsigned long tls_error = bufferevent_get_openssl_error(bev);

    if (ERR_SYSTEM_ERROR(tls_error)) { /* the socket's, told by way of OpenSSL */
        os_error = ERR_GET_REASON(tls_error);
        tls_error = 0;
    } else if (ERR_GET_LIB(tls_error) <= ERR_LIB_NONE) { /* libevent's own mark for "see errno" */
        tls_error = 0;
    }
    if (tls_error != 0 && handshake)
        tls_explain(peer, tls_error, why);
    else if (tls_error != 0)
        snprintf(why, TLS_WHY_BYTES, "what arrived is damaged or was tampered with (TLS error %lu)",
                 tls_error);
    else if (what & BEV_EVENT_EOF || os_error == 0)
        snprintf(why, TLS_WHY_BYTES,
                 handshake && peer->dialled
                     ? "it closed the connection during the handshake; its log may say why"
                 : handshake ? NET_LEFT_UNKNOWN
                             : "it closed the connection");
    else
        snprintf(why, TLS_WHY_BYTES, "%s", strerror(os_error));
    return handshake && tls_key_rejected(ERR_GET_REASON(tls_error));
}

/* ---- the listener ---- */

static void resume_accepting(evutil_socket_t fd, short what, void *context)
{
    struct net *net = context;

    (void)fd;
    (void)what;
    evconnlistener_enable(net->listener);
}

static void on_accept(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *address, int size,
                      void *context)
{
    struct net *net = context;

    net_conn_accept(net, fd, address, (socklen_t)size);
    if (++net->accepted % ACCEPT_IN_A_ROW == 0) {
        evconnlistener_disable(listener);
        loop_add_after(net->accept_again, MS_TO_US(ACCEPT_REST_MS));
    }
}

/* Out of descriptors, mostly: without a rest the loop would spin on the socket that stays readable. */
static void on_accept_error(struct evconnlistener *listener, void *context)
{
    struct net *net = context;
    struct net_conn *oldest = TAILQ_FIRST(&net->unauthenticated);

    refusals_log(&net->refusals, clock_now_us(), "a peer", strerror(EVUTIL_SOCKET_ERROR()));
    if (oldest)
        net_conn_destroy(oldest);
    evconnlistener_disable(listener);
    loop_add_after(net->accept_again, MS_TO_US(ACCEPT_AGAIN_MS));
}

enum error_code net_listen(struct net *net, const char *address, struct error *err)
{
    char host[256], number[OWN_NAME_BYTES];
    struct error why;
    unsigned port;
    int failed, fd;

    if (net->listener)
        return error_set(err, ERR_INVALID, "already listening on port %u", net->port);
    if (!config_parse_address(address, host, sizeof host, &port))
        return error_set(err, ERR_INVALID,
                         "\"%s\" is not an address to listen on; write host:port or [v6]:port", address);
    if (own_name_resolve(host, number, &why) != ERR_OK)
        return error_set(err, ERR_INVALID, "cannot listen on %s: %s; give one of this host's own addresses",
                         address, why.text);
    if (strcmp(number, OWN_NAME_ANY) == 0 && strcmp(host, number) != 0)
        log_notice("%s resolves to a loopback address here, so port %u is opened on all addresses", host,
                   port);
    if ((failed = sockets_listen(number, port, LISTEN_BACKLOG, &fd)))
        return error_set(err, failed == EADDRINUSE ? ERR_BUSY : ERR_IO, "cannot listen on %s: %s%s", address,
                         strerror(failed),
                         failed == EADDRINUSE      ? "; is another agent or arbiter running?"
                         : failed == EADDRNOTAVAIL ? "; give one of this host's own addresses"
                                                   : "");
    return net_listen_on(net, fd, err);
}

enum error_code net_listen_on(struct net *net, int fd, struct error *err)
{
    net->listener =
        evconnlistener_new(net->base, on_accept, net, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, 0, fd);
    if (!net->listener) {
        close(fd);
        return error_set(err, ERR_NO_MEMORY, "no memory for a listener");
    }
    evconnlistener_set_error_cb(net->listener, on_accept_error);
    net->port = sockets_local_port(fd);
    return ERR_OK;
}

/* ---- the net and its groups ---- */

enum error_code net_new(struct event_base *base, struct net **out, struct error *err)
{
    struct net *net = calloc(1, sizeof *net);
    enum error_code failed;

    if (!net)
        return error_set(err, ERR_NO_MEMORY, "no memory for the network");
    net->base = base;
    LIST_INIT(&net->groups);
    TAILQ_INIT(&net->unauthenticated);
    TAILQ_INIT(&net->closing);
    net->accept_again = evtimer_new(base, resume_accepting, net);
    failed = net->accept_again ? tls_context_new(&net->tls, err)
                               : error_set(err, ERR_NO_MEMORY, "no memory for the network");
    if (failed != ERR_OK) {
        net_free(net);
        return failed;
    }
    signal(SIGPIPE, SIG_IGN);
    *out = net;
    return ERR_OK;
}

void net_free(struct net *net)
{
    if (!net)
        return;
    while (!LIST_EMPTY(&net->groups))
        net_group_free(LIST_FIRST(&net->groups));
    while (!TAILQ_EMPTY(&net->unauthenticated))
        net_conn_destroy(TAILQ_FIRST(&net->unauthenticated));
    while (!TAILQ_EMPTY(&net->closing))
        net_conn_destroy(TAILQ_FIRST(&net->closing));
    if (net->listener)
        evconnlistener_free(net->listener);
    loop_free_event(&net->accept_again);
    memory_budget_free(net->handshakes);
    memory_budget_free(net->queues);
    loop_free_event(&net->trim);
    SSL_CTX_free(net->tls);
    free(net);
}

static struct net_group *group_new(struct net *net, const char *name, const struct net_callbacks *callbacks,
                                   void *context)
{
    struct net_group *group = calloc(1, sizeof *group);

    if (!group)
        return NULL;
    group->net = net;
    memcpy(group->cluster, name, strlen(name) + 1);
    if (name[0] && !tsearch(group->cluster, &net->by_name, compare_names)) {
        free(group);
        return NULL;
    }
    net->group_count++;
    group->silence_ms = NET_SILENCE_MS;
    group->callbacks = callbacks;
    group->context = context;
    TAILQ_INIT(&group->conns);
    LIST_INIT(&group->links);
    LIST_INSERT_HEAD(&net->groups, group, entry);
    return group;
}

enum error_code net_group_new(struct net *net, const char *cluster, const uint8_t key[NET_KEY_BYTES],
                              const struct net_callbacks *callbacks, void *context, struct net_group **out,
                              struct error *err)
{
    struct net_group *group;
    struct keyring keyring = {.count = 1};
    enum error_code code;

    if (cluster[0] == '\0' || strlen(cluster) >= NET_IDENTITY_BYTES)
        return error_set(err, ERR_INVALID, "\"%s\" cannot be a cluster's name; give 1 to %d characters",
                         cluster, NET_CLUSTER_BYTES - 1);
    if (net_find_group(net, cluster, strlen(cluster)))
        return error_set(err, ERR_INVALID, "cluster \"%s\" is served here already; name each cluster once",
                         cluster);
    group = group_new(net, cluster, callbacks, context);
    if (!group)
        return error_set(err, ERR_NO_MEMORY, "no memory for cluster \"%s\"", cluster);
    memcpy(keyring.keys[0], key, NET_KEY_BYTES);
    code = net_group_set_keys(group, &keyring, err);
    OPENSSL_cleanse(&keyring, sizeof keyring);
    if (code != ERR_OK) {
        net_group_free(group);
        return code;
    }
    *out = group;
    return ERR_OK;
}

enum error_code net_group_set_keys(struct net_group *group, const struct keyring *keyring, struct error *err)
{
    struct tls_keys keys;
    struct net_conn *conn;
    struct net_link *link;

    if (!tls_keys_new(group->net->tls, keyring, group->arbiter_of, &keys))
        return error_set(err, ERR_NO_MEMORY, "no memory for the keys of cluster \"%s\"", group->cluster);
    tls_keys_free(&group->keys);
    group->keys = keys;
    TAILQ_FOREACH(conn, &group->conns, entry)
    {
        net_conn_check_key(conn);
    }
    LIST_FOREACH(link, &group->links, entry)
    {
        net_link_redial(link);
    }
    return ERR_OK;
}

enum error_code net_group_new_derived(struct net *net, net_derive derive,
                                      const struct net_callbacks *callbacks, void *context,
                                      struct net_group **out, struct error *err)
{
    struct net_group *group = group_new(net, "", callbacks, context);

    if (!group)
        return error_set(err, ERR_NO_MEMORY, "no memory for remote clients");
    group->derive = derive;
    net->derived = group;
    *out = group;
    return ERR_OK;
}

void net_group_admit_arbiter(struct net_group *group, const char *cluster)
{
    snprintf(group->arbiter_of, sizeof group->arbiter_of, "%s", cluster);
}

void net_group_set_silence(struct net_group *group, uint64_t silence_ms)
{
    if (silence_ms > NET_SILENCE_MS)
        silence_ms = NET_SILENCE_MS;
    if (silence_ms < NET_SILENCE_MIN_MS)
        silence_ms = NET_SILENCE_MIN_MS;
    group->silence_ms = (unsigned)silence_ms;
}

/* Connections in `list` that were to become, or have been, this group's. */
static void destroy_conns_of(struct net_conn_list *list, const struct net_group *group)
{
    struct net_conn *conn = TAILQ_FIRST(list);

    while (conn) {
        struct net_conn *next = TAILQ_NEXT(conn, entry);
        if (conn->peer.group == group)
            net_conn_destroy(conn);
        conn = next;
    }
}

void net_group_free(struct net_group *group)
{
    if (!group)
        return;
    while (!LIST_EMPTY(&group->links))
        net_link_free(LIST_FIRST(&group->links));
    destroy_conns_of(&group->conns, group);
    destroy_conns_of(&group->net->unauthenticated, group);
    destroy_conns_of(&group->net->closing, group);
    LIST_REMOVE(group, entry);
    group->net->group_count--;
    tdelete(group->cluster, &group->net->by_name, compare_names);
    if (group->net->derived == group)
        group->net->derived = NULL;
    tls_keys_free(&group->keys);
    free(group);
}
