/* tls_options.h - what a pod's stage of TLS (kube/tls.h) adds to its configuration. Pure. */
#ifndef MHA_KUBE_POD_TLS_OPTIONS_H
#define MHA_KUBE_POD_TLS_OPTIONS_H

#include "common/base/text.h"
#include "db/profile.h"
#include "kube/tls.h"

/* The pod's own copies. PostgreSQL would refuse the mode of the Secret's, and that may vanish. */
#define POD_TLS_SERVER KUBE_ETC "/server.pem"
#define POD_TLS_TRUSTED KUBE_ETC "/ca.pem"
#define POD_TLS_OPTIONS KUBE_ETC "/tls.conf"

/* What differs between the servers. Pairs are without TLS and with it. NULL: it has no such thing. */
struct tls_engine {
    const struct db_profile *engine;
    const char *include, *files, *transfers; /* lines of its configuration */
    const char *switches[2];                 /* ... by which the running server turns TLS off and on */
    const char *reload[2]; /* the client's option, and SQL that reads the files again, unlogged */
    const char *logins[2], *ssl_modes[2]; /* for the client: lines of its option file, or PGSSLMODE */
    const char *unready[2]; /* one is in the error of a server that listens, but takes no logins now */
    bool binds_logins;      /* to a hash of the certificate, made with the digest of its signature */
    bool has_provider;      /* Galera's, which does its own TLS */
};

const struct tls_engine *tls_options_of(const json_t *spec);
/* Whether `reload` failed with that error only because the server is starting, recovering or stopping. */
bool tls_options_is_unready(const json_t *spec, const char *error);

/* `host` of agent.conf's group `database`, and how the other servers are verified. */
void tls_options_for_agent(const struct kube_pod *pod, struct text *out);
/* The last line of the server's file, which includes POD_TLS_OPTIONS. */
void tls_options_include(const json_t *spec, struct text *out);
/* POD_TLS_OPTIONS. What all servers must have alike follows the `planned` stage, and needs no restart. */
void tls_options_for_server(const json_t *spec, enum tls_stage planned, struct text *out);
/* To follow other options of Galera's provider. */
const char *tls_options_for_provider(const json_t *spec);
/* The first lines of pg_hba.conf. */
const char *tls_options_for_hba(const json_t *spec);

#endif
