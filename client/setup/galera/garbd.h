/* garbd.h - Galera's arbitrator beside ours, so that Galera has the same voters as the agents.
 *
 * Each cluster gets an instance of mha4rdb-garbd@.service, with CLUSTER.garbd and perhaps CLUSTER.garbd.pem in
 * /etc/mha4rdb. The unit asks the arbiter for the members whenever it starts. */
#ifndef MHA_CLIENT_SETUP_GALERA_GARBD_H
#define MHA_CLIENT_SETUP_GALERA_GARBD_H

#include "client/setup/setup.h"
#include "common/base/text.h"

struct garbd_host {
    bool installed;
    bool ours;     /* this cluster has our unit here already */
    bool replaces; /* another member, whose garbd goes with it */
};

/* *wanted: this host is to run our unit. ERR_REFUSED: it would have to, and cannot. Pure. */
enum error_code garbd_decide(const struct setup_galera *galera, const struct garbd_host *host, bool *wanted,
                             struct error *err);
/* The unit's environment file. `port`: where garbd listens. Pure. */
void garbd_render(const struct setup_spec *spec, unsigned port, struct text *out);

/* garbd_decide for this host; changes nothing. */
enum error_code garbd_check(const struct setup_spec *spec, bool replaces, bool *wanted, struct error *err);
/* These two print each step, and may be repeated. ERR_IO, ERR_REFUSED. */
enum error_code garbd_add(const struct setup_spec *spec, bool dry_run, FILE *out, struct error *err);
enum error_code garbd_remove(const char *cluster, bool dry_run, FILE *out, struct error *err);
/* Until it votes, if the cluster has two database hosts by now. ERR_REFUSED: it does not. */
enum error_code garbd_wait(const struct setup_spec *spec, struct error *err);

#endif
