/* site.h - the site of a spec: from the command line, and against this host's files. */
#ifndef MHA_CLIENT_SETUP_SITE_H
#define MHA_CLIENT_SETUP_SITE_H

#include "client/setup/setup.h"

/* What `mhactl invite` prints where the operator has to name the site. */
#define SITE_PLACEHOLDER "NAME"

/* `name`: the value of --site; NULL: not given. ERR_INVALID. */
enum error_code setup_site_read(const char *name, bool distant, struct site *out, struct error *err);
/* For a host that is set up: `site` becomes what `conf` says, which is the text of agent.conf or of a cluster's entry in
 * arbiter.conf. ERR_REFUSED: it asks for something else. */
enum error_code setup_site_take_own(struct site *site, const char *conf, bool arbiter, struct error *err);

#endif
