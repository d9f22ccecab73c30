/* server_kind.h - how each kind of server is given a certificate. The functions are pure. */
#ifndef MHA_CLIENT_SETUP_TLS_SERVER_KIND_H
#define MHA_CLIENT_SETUP_TLS_SERVER_KIND_H

#include "client/setup/setup.h"
#include "client/setup/tls/presented.h"

struct tls_kind {
    const char *question; /* its rows have ssl_cert and ssl_key; none, or have_ssl DISABLED: TLS is off */
    enum starttls_protocol protocol;
    bool changes_files; /* while it runs; otherwise it only reads the same ones again */
    bool reloads_later; /* after the statement has returned */
    /* It loads a certificate only if that verifies by its own ssl_ca, without the intermediate ones beside it. */
    bool verifies_itself;

    /* In our option file: what precedes the two options, their names, and the value for CERTIFICATE_FILE. */
    const char *heading, *certificate_option, *key_option, *value;

    const char *(*user)(const struct setup_host *host);   /* who reads the key */
    const char *(*folder)(const struct setup_host *host); /* where relative paths begin */
    /* Statements by which it loads that certificate. */
    void (*render_reload)(const struct setup_host *host, const struct tls_paths *paths,
                          struct text *statements);
};

extern const struct tls_kind tls_mariadb, tls_mysql, tls_postgresql;

const struct tls_kind *tls_kind_of(const struct setup_host *host);

#endif
