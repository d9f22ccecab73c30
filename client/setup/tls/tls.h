/* tls.h - the cluster's CA and this host's certificate: where they come from, and how the server gets them.
 *
 * Every database host has the CA's key, and issues its own certificate. So no key of a server travels, and any host
 * can invite or renew when all others are gone. If the CA is the operator's, its key may stay with them, and each
 * host is given a certificate. All errors are ERR_REFUSED, ERR_INVALID or ERR_IO, and name the remedy. */
#ifndef MHA_CLIENT_SETUP_TLS_TLS_H
#define MHA_CLIENT_SETUP_TLS_TLS_H

#include "client/setup/plan.h"
#include "client/setup/tls/server_kind.h"
#include "common/usage/command_line.h"

#define TLS_CA_SETTING "database.replication_ca_file"

/* Rows for a command's options. */
#define TLS_CA_OPTIONS                                                                                    \
    {"tls-ca", "FILE", .help = "the certificates of your own CA, up to its root", .offers = OFFER_FILES}, \
    {                                                                                                     \
        "tls-ca-key", "FILE", .help = "that CA's key, which all database hosts then keep and issue with", \
                              .offers = OFFER_FILES                                                       \
    }
#define TLS_HOST_OPTIONS                                                                                 \
    {"tls-cert", "FILE", .help = "this host's certificate from your own CA, then any intermediate ones", \
     .offers = OFFER_FILES},                                                                             \
    {                                                                                                    \
        "tls-key", "FILE", .help = "its key, unless that is in the same file", .offers = OFFER_FILES     \
    }
#define TLS_NAME_OPTION                                                                                   \
    {                                                                                                     \
        "tls-name", "NAME", .help = "a further name or address at which applications verify the servers", \
                            .repeats = true                                                               \
    }

/* NULL, 0 and false: not given. */
struct tls_options {
    const char *ca, *ca_key, *certificate, *key;
    struct option_values names;
    bool no_verify;
    bool issue; /* even in place of a certificate of the operator's */
    bool force; /* without asking whether the other hosts trust its CA */
};

/* ---- material (material.c) ---- */

/* Those that the command takes. ERR_INVALID: they do not go together. */
enum error_code tls_read_options(const struct command_line *line, struct tls_options *options,
                                 struct error *err);
/* Into a field of struct setup_tls or setup_galera. `what` names it if it is too large. */
enum error_code tls_store(char *out, size_t size, const struct text *pem, const char *what,
                          struct error *err);
/* These replace tls->ca and tls->ca_key. `key` may be NULL. */
enum error_code tls_load_ca(const char *ca, const char *key, struct setup_tls *tls, struct error *err);
enum error_code tls_make_ca(const char *cluster, struct setup_tls *tls, struct error *err);
/* Sets tls->names: to the options' if there are any, else to those of TLS_NAMES_FILE. */
enum error_code tls_load_names(const struct tls_options *options, struct setup_tls *tls, struct error *err);
/* What this host's certificate must name, in lines: its addresses, the virtual IPs and tls.names. */
void tls_list_names(const struct setup_spec *spec, const struct setup_host *host, struct text *names);
/* x509_check for this host, now. `file` is for the message. */
enum error_code tls_check(const struct setup_spec *spec, const struct setup_host *host, const char *pem,
                          const char *file, struct error *err);
/* Each sets the server's part of spec->tls, and checks it. */
enum error_code tls_issue(struct setup_spec *spec, const struct setup_host *host, struct error *err);
enum error_code tls_import(struct setup_spec *spec, const struct setup_host *host, const char *certificate,
                           const char *key, struct error *err);
/* The text of galera.pem: garbd's key and certificate from `old`, then the CAs. */
enum error_code tls_bundle_galera(const char *old, const char *ca, char out[GALERA_CERTIFICATE_BYTES],
                                  struct error *err);

/* ---- the server (use.c) ---- */

struct tls_use {
    struct tls_paths paths; /* absolute; "": it has none, or one that exists only in its memory */
    bool loaded;            /* it runs with them */
    bool own;               /* the operator's: neither ours, nor made by the server or its package */
    struct text pem; /* the certificates of that file, if the server's user can read it; the caller's */
};
enum error_code tls_find_use(const struct setup_host *host, struct tls_use *use, struct error *err);
const char *tls_server_user(const struct setup_host *host);
/* With the ssl_ca of its option files, or else with `ca_file`. Pure. */
struct tls_paths tls_with_ca(const struct setup_host *host, const struct tls_paths *paths,
                             const char *ca_file);
/* Makes our option file, in any server's syntax, name CERTIFICATE_FILE. Pure. */
void tls_render_options(const struct setup_host *host, const char *ca_file, struct text *options);
/* The steps for those files of `tls` that are not empty, and differ from what is there. */
void tls_plan_ca(struct setup_plan *plan, const struct setup_tls *tls, const char *ca_file);
void tls_plan_names(struct setup_plan *plan, const struct setup_tls *tls);
void tls_plan_certificate(struct setup_plan *plan, const struct setup_tls *tls);
/* The check that the server's user can read `ca_file`, and those of `paths` unless that is NULL. */
void tls_plan_reading(struct setup_plan *plan, const char *ca_file, const struct tls_paths *paths);

/* ---- setup and join (choose.c) ---- */

/* Whether agent.conf has replication_ca_file. */
bool tls_agent_verifies(void);
/* Completes spec->tls, which a joining host has from its cluster, and adds replication_ca_file to the settings. It
 * is left empty for a member, and for a cluster that verifies nothing. Changes nothing on the host. */
enum error_code tls_choose(struct setup_spec *spec, const struct setup_host *host,
                           const struct tls_options *options, struct error *err);
/* The notices and files. They come before the configuration that names them, and setup_undo works backwards. */
void tls_plan(struct setup_plan *plan, const struct setup_spec *spec);

#endif
