/* encryption.h - encrypted replication: whether a new cluster gets it, and what MariaDB and MySQL need for it.
 *
 * tls/tls.h supplies the certificates of a cluster that verifies them. Otherwise MySQL, and MariaDB from 11.4,
 * generate one themselves, and an older MariaDB that has none gets one from certificate.h. */
#ifndef MHA_CLIENT_SETUP_ENCRYPTION_H
#define MHA_CLIENT_SETUP_ENCRYPTION_H

#include "client/setup/plan.h"
#include "client/setup/render.h"

enum encryption_state {
    ENCRYPTION_OFFERED,        /* now, or by a stopped server once it starts */
    ENCRYPTION_AFTER_RESTART,  /* its option files name a certificate that it has not read yet */
    ENCRYPTION_NO_CERTIFICATE, /* setup can supply one */
    ENCRYPTION_TURNED_OFF,     /* by its operator; setup does not overrule that */
};

/* Fills host->tls from the output of the server's --verbose --help. */
void encryption_read_options(const char *help, struct setup_host *host);
/* Pure. */
enum encryption_state encryption_state(const struct setup_host *host, const struct server_facts *facts);

/* For `mhactl setup`, on any server: puts replication_tls into the spec. A host that has agent.conf keeps its
 * value. `declined`: --no-tls; ERR_REFUSED if the cluster has already started with encryption. */
enum error_code encryption_choose(struct setup_spec *spec, const struct setup_host *host, bool declined,
                                  struct error *err);
bool encryption_is_wanted(const struct setup_spec *spec);
const char *encryption_why_no_ca(const struct setup_spec *spec); /* kind.h */

/* The steps that come before the option file. ERR_REFUSED: the cluster requires TLS, and this server has it
 * turned off. */
enum error_code encryption_plan(struct setup_plan *plan, const struct rendering *rendering,
                                struct error *err);
/* Adds the certificate to the option file, if the server gets ours. */
void encryption_render(const struct rendering *rendering, struct text *options);
/* Adds to the statements that apply options, or to the reasons for a restart, and announces what TLS changes for applications. */
void encryption_compare(struct setup_plan *plan, const struct rendering *rendering, struct text *now,
                        struct text *restart);
/* `err` says why the server did not start. Adds a remedy if it blames TLS and the certificate is ours. */
void encryption_explain(const struct setup_host *host, struct error *err);

#endif
