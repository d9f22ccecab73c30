/* pod.h - what mha4rdb-kube needs of this program, and what cannot be done in its pods. */
#ifndef MHA_BACKUP_POD_H
#define MHA_BACKUP_POD_H

#include "backup/base/command.h"

#define POD_PROGRAMS "/mha4rdb"
#define POD_NICE \
    17 /* as for the backup service: below the server, with which it shares the container's CPU time */

/* Prints "IDENTITY KIND"; both are empty if there is no repository. */
command_run pod_print_owner;
/* Creates the repository or takes it over, for the identity that is the argument. */
command_run pod_claim;

/* Whether this program runs in a pod, where nobody can become root. */
bool pod_is_here(void);

/* Outside a pod these do nothing. `kubectl exec` brings the image's environment, which lacks our folders. */
void pod_complete_environment(void);
/* ERR_REFUSED, with what to do instead. */
enum error_code pod_check_command(const char *verb, const struct command_options *options, struct error *err);

#endif
