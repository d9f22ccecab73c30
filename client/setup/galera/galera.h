/* galera.h - setup, join and leave for MariaDB with Galera.
 *
 * A plain server gets the sample's options and is stopped; its agent then bootstraps it, or lets it join. A
 * server that runs Galera already keeps running, with its operator's settings, and our option file only makes
 * it start read-only. Leaving undoes just that much: the first becomes standalone, the second stays a node. */
#ifndef MHA_CLIENT_SETUP_GALERA_GALERA_H
#define MHA_CLIENT_SETUP_GALERA_GALERA_H

#include "client/setup/plan.h"
#include "client/setup/render.h"

#define GALERA_PORT 4567

/* ---- what is there (find.c) ---- */

/* Fills in host->galera as far as files tell. `help`: the output of the server's --verbose --help. */
void galera_find(const char *help, struct setup_host *host);
/* Adds what only a running server tells. ERR_REFUSED: it cannot be asked. */
enum error_code galera_ask(struct setup_host *host, struct error *err);
/* Its answers, as "name\tvalue" lines. Pure. */
void galera_read_answers(const char *rows, struct setup_galera_host *galera);

/* ---- the cluster ---- */

struct galera_choices {
    bool galera, several_writers, no_tls; /* the options of `mhactl setup` */
};

/* For the first host: fills in spec->galera, which stays off for another kind of cluster. ERR_INVALID,
 * ERR_REFUSED: the options do not fit this host. */
enum error_code galera_apply_choices(struct setup_spec *spec, const struct setup_host *host,
                                     const struct galera_choices *choices, struct error *err);
/* GALERA_DESCRIPTION_FILE. Pure. */
void galera_read_description(const char *line, struct setup_galera *galera);
void galera_write_description(const struct setup_galera *galera, struct text *line);

/* ---- certificates (tls.c; pure) ---- */

#define GALERA_RELOAD_TLS "SET GLOBAL wsrep_provider_options = 'socket.ssl_reload=1';\n"

const char *galera_why_no_ca(const struct setup_spec *spec); /* kind.h */
/* Makes our options for an encrypted Galera use that certificate. */
void galera_render_certificate(const struct tls_paths *paths, const char *ca_file, struct text *options);

/* ---- the plan (plan.c) ---- */

/* ERR_REFUSED: this server cannot become a node of that cluster. Pure. */
enum error_code galera_check_host(const struct rendering *rendering, struct error *err);

struct galera_samples {
    const char *options, *accounts;
};
/* The steps and notices for a server that has passed galera_check_host, and that no agent has run yet. */
void galera_plan_server(struct setup_plan *plan, const struct rendering *rendering,
                        const struct galera_samples *samples);
/* All steps for its server, with the installed samples (kind.h). */
enum error_code galera_plan(struct setup_plan *plan, const struct rendering *rendering, struct error *err);
/* For a server that runs without Galera. With an earlier SST's marks, the launcher would take its data for the
 * remains of that copy, and wipe them. */
void galera_plan_forget_copy(struct setup_plan *plan);

/* ---- the way back (undo.c; kind.h) ---- */

enum error_code galera_plan_close(struct setup_plan *plan, struct server_facts *facts, struct error *err);
enum error_code galera_plan_release(struct setup_plan *plan, const char *agent_conf, struct error *err);
void galera_plan_open(struct setup_plan *plan, const struct server_facts *facts);
/* The first part of that. Returns whether the server is standalone then, and still has to be opened. */
bool galera_plan_return(struct setup_plan *plan);

#endif
