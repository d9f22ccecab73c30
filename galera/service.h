/* service.h - the launcher's socket (proto/launcher.proto), and its loop. */
#ifndef MHA_GALERA_SERVICE_H
#define MHA_GALERA_SERVICE_H

#include "galera/launcher.h"

/* Returns when the launcher has stopped. Root and `agent` may give orders; the server's user may only watch.
 * An error: it could not begin. */
enum error_code launcher_serve(struct launcher *launcher, uid_t agent, struct error *err);

#endif
