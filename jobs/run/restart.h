/* restart.h - one host's step of a rolling restart, as a program under a supervisor. It says on standard output
 * what it is doing, and its last line is the outcome.
 *
 * It waits until no other host is in trouble, moves the primary away, and restarts the server under
 * maintenance. It ends well only once the server is back in service. It can be killed at any point: the next try
 * recognises its own maintenance. */
#ifndef MHA_JOBS_RUN_RESTART_H
#define MHA_JOBS_RUN_RESTART_H

#include "jobs/settings.h"

/* `in_place`: a primary is restarted under a pause, and stays the primary; a lone one always is. Returns the
 * exit status. */
int restart_server(const struct jobs_settings *settings, bool in_place);

#endif
