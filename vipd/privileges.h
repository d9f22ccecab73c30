/* privileges.h - vipd's processes, and what each of them may do (capabilities(7), seccomp(2)).
 *
 *   mha4rdb-vipd   CAP_NET_ADMIN   the keeper: the leases and their addresses (main.c)
 *   vipd-reset     CAP_NET_ADMIN   ends connections (connections.h)
 *   vipd-agent     none            the agent's socket (unprivileged/server.h)
 *   vipd-clients   none            lists, refuses and notifies clients (unprivileged/clients.h)
 *
 * Sockets that need CAP_NET_RAW are opened first. From then on a process has a short list of system calls,
 * with which it cannot open a file, start a program, connect or send a signal; others fail with EPERM. The
 * configuration is read by a fifth process, which has ended by then (unprivileged/settings.h).
 *
 * The files of this folder run with a capability; those of unprivileged/ never do. */
#ifndef MHA_VIPD_PRIVILEGES_H
#define MHA_VIPD_PRIVILEGES_H

#include "common/base/error.h"
#include "vipd/settings.h"

enum role { ROLE_KEEPER, ROLE_RESET, ROLE_AGENT, ROLE_CLIENTS };

/* Has the command line and the configuration read by a process that may read files and has no other
 * capability. false: all is done, or wrong and said so; the program ends with `exit_status`. */
bool privileges_read_settings(int argc, char **argv, struct vipd_settings *out, int *exit_status);

/* ERR_REFUSED with the remedy: CAP_NET_ADMIN or CAP_NET_RAW is missing. */
enum error_code privileges_check(struct error *err);
/* Started as root: changes to the run_as user, without supplementary groups and with an empty bounding set.
 * Started as another user, as by the unit: keeps that user. Locks its memory and takes a real-time priority,
 * where it may: the keeper the higher one, so that no other can hold it up. ERR_REFUSED with the remedy. */
enum error_code privileges_drop(const struct vipd_settings *settings, enum role role, struct error *err);
/* The last step of that. 0 or an errno. */
int privileges_filter(enum role role);

/* Forks; the child calls `run` once it has dropped its privileges, with its end of a socket to the keeper,
 * and ends with the keeper at the latest. Returns the keeper's end; -1: it could not start, which is
 * logged. */
int privileges_start(const struct vipd_settings *settings, enum role role,
                     void (*run)(int keeper, void *context), void *context);

#endif
