/* internal.h - what net.c, conn.c and link.c share; nothing outside this folder includes it. */
#ifndef MHA_NET_INTERNAL_H
#define MHA_NET_INTERNAL_H

#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/listener.h>
#include <sys/queue.h>

#include "common/base/loop.h"
#include "common/net/memory_budget.h"
#include "common/net/names.h"
#include "common/net/net.h"
#include "common/net/refusals.h"
#include "common/net/sockets.h"
#include "common/net/tls.h"

/* Frames taken from one connection before the others get their turn. */
#define NET_FRAMES_PER_TURN 64
#define NET_LEFT_UNKNOWN "it closed the connection before identifying itself (a port scan or a health check?)"

TAILQ_HEAD(net_conn_list, net_conn);
LIST_HEAD(net_link_list, net_link);
LIST_HEAD(net_group_list, net_group);

struct net {
    struct event_base *base;
    SSL_CTX *tls;
    struct evconnlistener *listener; /* NULL: only dials */
    struct event *accept_again;      /* after a rest */
    unsigned accepted;
    unsigned port;
    struct refusals refusals;
    struct net_group_list groups;
    unsigned group_count;
    struct net_group *derived;            /* NULL: none */
    void *by_name;                        /* tsearch(3): `cluster` of each group that has keys of its own */
    struct net_conn_list unauthenticated; /* accepted, not authenticated; the oldest first */
    unsigned unauthenticated_count;
    struct net_conn_list closing; /* only flush what was sent */
    /* All NULL without net_limit_memory. */
    struct memory_budget *handshakes, *queues;
    struct event *trim; /* of `queues` */
};

struct net_group {
    LIST_ENTRY(net_group) entry;
    struct net *net;
    char cluster[NET_IDENTITY_BYTES];   /* "": all whose keys are derived */
    struct tls_keys keys;               /* none then */
    char arbiter_of[NET_CLUSTER_BYTES]; /* net_group_admit_arbiter; "": none is admitted */
    net_derive derive;                  /* NULL: keys of its own */
    const struct net_callbacks *callbacks;
    void *context;
    struct net_conn_list conns; /* authenticated */
    unsigned conn_count;
    unsigned silence_ms;
    struct net_link_list links;
};

enum net_conn_state { CONN_UNAUTHENTICATED, CONN_OPEN, CONN_CLOSING };

struct net_conn {
    TAILQ_ENTRY(net_conn) entry; /* in the list that `state` says */
    struct net *net;
    enum net_conn_state state;
    struct tls_peer peer;
    struct bufferevent *bev; /* NULL: see `hello` */
    struct event *hello;     /* has the socket until its handshake may begin */
    size_t hello_seen;
    struct budget_slot handshake, queue;
    struct event *deadline; /* for the handshake and the first frame; for the last flush */
    bool revoked;           /* its key is gone: nothing more is read, and it ends in the next turn */
    bool busy;              /* inside a callback of the owner */
    bool closed;            /* by the owner, inside that callback */
    char address[SOCKETS_ADDRESS_BYTES];
    void *user;
};

enum net_link_state { LINK_WAITING, LINK_RESOLVING, LINK_CONNECTING, LINK_HANDSHAKE, LINK_UP };

struct net_link {
    LIST_ENTRY(net_link) entry;
    struct net_group *group;
    enum net_link_state state;
    struct tls_peer peer;
    char *address; /* as configured */
    char *host;    /* its name to resolve; NULL: numeric */
    char port[8];
    struct evutil_addrinfo *addresses; /* the last known; NULL: none yet */
    unsigned turn;                     /* which of them is next */
    struct names_question *question;   /* for the present ones; NULL: not under way */
    char unresolved[TLS_WHY_BYTES];    /* why the last question found none */
    struct event *timer;               /* the next dial, or the deadline of the present step */
    struct event *writable;            /* the connect under way */
    int fd;                            /* its socket; -1: none */
    struct bufferevent *bev;
    uint64_t backoff_us;
    uint64_t up_us; /* when it came up */
    bool busy;      /* inside a callback of the owner */
    bool freed;     /* by the owner, inside that callback */
    char trouble[TLS_WHY_BYTES];
    bool other_key;             /* `trouble` is that the peer rejected all our keys */
    char logged[TLS_WHY_BYTES]; /* the trouble that was logged last since it was up */
    uint64_t logged_us;
    void *user;
};

/* net.c */
/* A bufferevent that speaks TLS on `fd`, with the callbacks that are given; takes `fd` only when it succeeds.
 * NULL: no memory. */
struct bufferevent *net_bufferevent_new(struct net *net, int fd, struct tls_peer *peer, bool dialled,
                                        bufferevent_data_cb readable, bufferevent_event_cb event,
                                        void *context);
/* Why a bufferevent's event callback was called with `what`, in words. true: the peer rejected our key. */
bool net_explain(struct bufferevent *bev, short what, const struct tls_peer *peer, bool handshake,
                 char why[TLS_WHY_BYTES]);

/* conn.c */
void net_conn_accept(struct net *net, int fd, const struct sockaddr *address, socklen_t size);
void net_conn_destroy(struct net_conn *conn); /* no callback */
/* After a group's keys have changed: ends an open connection whose key is no longer among them. */
void net_conn_check_key(struct net_conn *conn);

/* link.c */
/* Drops what it has, and dials again in the next turn with the key in force. No link_down follows. */
void net_link_redial(struct net_link *link);

#endif
