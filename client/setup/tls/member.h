/* member.h - what `mhactl certificate` does on a host that is set up. Each action prints its steps and its result
 * on `out`. Errors as in tls.h. */
#ifndef MHA_CLIENT_SETUP_TLS_MEMBER_H
#define MHA_CLIENT_SETUP_TLS_MEMBER_H

#include "client/setup/tls/tls.h"

/* Large, and holds keys. */
struct tls_member {
    struct setup_spec spec; /* cluster, node, nodes, vips, tls.ca, tls.ca_key, tls.names and galera's flags */
    struct setup_host host;
    struct tls_use use;
    char ca_file[SETUP_PATH_BYTES];
    bool verifies; /* agent.conf has replication_ca_file */
};

/* ---- member.c ---- */

/* Needs root. *out is the caller's, even after an error. */
enum error_code tls_member_open(const struct tls_options *options, struct tls_member **out,
                                struct error *err);
void tls_member_free(struct tls_member *member);
/* As presented_fetch, for the database port at `address`. */
enum error_code tls_member_fetch(const struct tls_member *member, const char *address, struct text *pem,
                                 struct error *err);
/* An empty plan for this host. NULL: no memory. */
struct setup_plan *tls_member_plan(const struct tls_member *member);
/* Carries it out, or only prints it, and frees it. */
enum error_code tls_member_do(struct setup_plan *plan, bool dry_run, FILE *out, struct error *err);

/* ---- renew.c ---- */

/* Gives the server the options' certificate, or a newly issued one; or has it read the operator's file again. If a
 * running server does not present it then, all is put back. A different issuer must be
 * trusted by the other database hosts, which the agent at `socket` asks. */
enum error_code tls_renew(struct tls_member *member, const struct tls_options *options, const char *socket,
                          bool dry_run, FILE *out, struct error *err);

/* ---- trust.c, trust_garbd.c ---- */

/* Adds the options' CA, or a new one if they have none. One that comes with its key issues from now on. */
enum error_code tls_trust(struct tls_member *member, const struct tls_options *options, FILE *out,
                          struct error *err);
/* On an arbiter's host: the cluster's garbd trusts the CAs of that file and no others, and is restarted if it
 * runs. Refused if it would not accept a server then. */
enum error_code tls_trust_garbd(const char *cluster, const char *ca, FILE *out, struct error *err);
/* Drops the CAs that this server's certificate does not need, with their keys, once all members' servers have shown
 * that they do without. Refused if a CA that was added later would go with its key. */
enum error_code tls_retire(struct tls_member *member, const char *socket, FILE *out, struct error *err);

#endif
