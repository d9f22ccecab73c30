/* listeners.h - the agent's sockets: the one that a client used decides what it may ask (role.h).
 *
 *   control_socket   admin: root and the group mha4rdb
 *   operate_socket   operator: a group of its own, which may read no secret of the cluster
 *   observe_socket   observer: every user of this host
 *   remote_socket    the listener for other machines, which says for whom it asks (Visitor of control.proto);
 *                    its directory admits no other user, and no other socket trusts that field
 *
 * Only the first one is required. Every command is logged with its requester and outcome, even if refused
 * (audit.h); of many refusals only the first ones, as any user can cause them. */
#ifndef MHA_API_ACCESS_LISTENERS_H
#define MHA_API_ACCESS_LISTENERS_H

#include "agent/api/requester.h"

struct listeners;

/* A request that the requester may ask. It is to be answered once; both are valid until this returns. */
typedef void (*listeners_handler)(void *context, const struct requester *requester,
                                  Mha__ControlRequest *asked);

enum error_code listeners_new(struct agent *agent, listeners_handler handler, void *context,
                              struct listeners **out, struct error *err);
void listeners_free(struct listeners *listeners); /* NULL is allowed */

#endif
