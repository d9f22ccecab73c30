/* client_config.h - what leads clients to the primary: a file for HAProxy or PgBouncer, or a connection string.
 * Pure. */
#ifndef MHA_CLIENT_CTL_CLIENT_CONFIG_H
#define MHA_CLIENT_CTL_CLIENT_CONFIG_H

#include "common/base/error.h"
#include "common/base/text.h"
#include "common/status/place.h"

#define CLIENT_CONFIG_SERVERS_MAX 16
#define CLIENT_CONFIG_KINDS "haproxy pgbouncer libpq jdbc"

struct client_place {
    char host[PLACE_HOST_BYTES]; /* needs no quotes; "": not given */
    unsigned port;               /* 0: not given */
};

enum client_protocol { CLIENT_POSTGRESQL, CLIENT_MARIADB, CLIENT_MYSQL, CLIENT_QUEUE_ONLY };

/* What a status says. The texts point into it. */
struct client_cluster {
    const char *name;
    enum client_protocol protocol;
    unsigned port; /* of the servers; the primary's, if they differ */
    unsigned server_count;
    struct client_server {
        const char *name;
        struct client_place place;
        bool reachable;
    } servers[CLIENT_CONFIG_SERVERS_MAX];
    const char *vip, *reader_vip; /* "": none */
    unsigned site_vip_count;      /* 0, unless the sites have different ones; only the primary's is up */
    const char *site_vips[CLIENT_CONFIG_SERVERS_MAX];
    unsigned jobs_port; /* 0: closed, or not at the hosts' own addresses */
};

/* The options of the command; a text that was not given is "". */
struct client_wishes {
    const char *kind; /* one of CLIENT_CONFIG_KINDS */
    struct client_place listen, balancer;
    const char *database, *ca, *gate_ca, *driver;
    unsigned gate_port;
    bool readers;
};

/* "host", "host:port", ":port", or an IPv6 address, in brackets if a port follows. false: none of these. */
bool client_place_parse(const char *text, struct client_place *out);
/* `notes` gets a line for each thing that a person should know. ERR_REFUSED: the status does not say enough. */
enum error_code client_cluster_read(const Mha__StatusReply *status, struct client_cluster *out,
                                    struct text *notes, struct error *err);
/* ERR_INVALID: a wish that cannot be written down. ERR_REFUSED: this cluster has nothing of the kind. */
enum error_code client_config_render(const struct client_cluster *cluster, const struct client_wishes *wishes,
                                     struct text *out, struct text *notes, struct error *err);

/* client_haproxy.c, for the above. */
enum error_code client_haproxy_render(const struct client_cluster *cluster,
                                      const struct client_wishes *wishes, struct text *out,
                                      struct error *err);
/* A cluster's or a node's name, as a word in any of these files. `out` takes CLIENT_WORD_BYTES. */
#define CLIENT_WORD_BYTES 200
const char *client_config_word(const char *name, char *out);
#define CLIENT_WORD(name) client_config_word(name, (char[CLIENT_WORD_BYTES]){0})

#endif
