/* hint.h - advice that fits where the program runs.
 *
 * A message gives the fact and then the command, and is written for a host with systemd. In the operator's pods
 * (MHA4RDB_POD and MHA4RDB_NAMESPACE are set) that command becomes kubectl's. Errors, log lines and findings pass
 * through here by themselves. */
#ifndef MHA_BASE_HINT_H
#define MHA_BASE_HINT_H

#include <stddef.h>

/* Replaces the end of `text`, from its first systemctl or journalctl command on. `node` is the member that it is
 * about; "": this one. */
void hint_adapt(char *text, size_t size, const char *node);

#endif
