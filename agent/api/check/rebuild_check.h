/* rebuild_check.h - what a rebuild of this node needs on its host: the sockets that rebuild.donate and
 * rebuild.receive connect to, the program that reads a binary log, PostgreSQL's tools. Nothing is started.
 * MariaDB's backup programs are the dbworker's to find, for the server says where it is installed. */
#ifndef MHA_API_CHECK_REBUILD_CHECK_H
#define MHA_API_CHECK_REBUILD_CHECK_H

#include "agent/settings.h"
#include "common/status/finding.h"

/* Adds warnings, without a node's name. `version`: the server's, as in DbObservation; "": not known. */
void rebuild_check(const struct agent_settings *settings, const char *version, struct findings *out);

#endif
