/* arbiter_host.h - `mhactl join --arbiter` and `mhactl leave`: one cluster more or less for this host's arbiter.
 *
 * Under the lock of the configuration folder the file is changed and the arbiter reloaded; one that is too old
 * for that is restarted. If it refuses the new file, the old one is put back. Each step is printed to `out`.
 * The same call finishes what an interrupted one began. */
#ifndef MHA_CLIENT_CTL_ARBITER_HOST_H
#define MHA_CLIENT_CTL_ARBITER_HOST_H

#include "client/setup/setup.h"

/* ERR_OK: the arbiter runs that cluster. `spec` is completed. */
enum error_code arbiter_host_add(const struct setup_spec *spec, bool dry_run, FILE *out, struct error *err);
/* Also deletes the cluster's log and key, and with the last cluster stops the arbiter. */
enum error_code arbiter_host_remove(const char *cluster, bool dry_run, FILE *out, struct error *err);
/* The control socket that arbiter.conf names; valid until the next call. */
const char *arbiter_host_socket(void);
/* Does arbiter.conf list that cluster? */
bool arbiter_host_lists(const char *cluster);

#endif
