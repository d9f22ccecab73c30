/* donate.h - the donor of a copy that comes as a stream: that of rebuild.donate, for one recipient with the
 * token. */
#ifndef MHA_REBUILD_DONATE_H
#define MHA_REBUILD_DONATE_H

#include "rebuild/rebuild_run.h"

/* Listens on rebuild.port of this node's own address, sends the offer, and serves the peer that knows the
 * token; others are refused, and it keeps waiting. ERR_TIMEOUT: nobody came. */
enum error_code donate_run(struct rebuild_run *run, struct error *err);

#endif
