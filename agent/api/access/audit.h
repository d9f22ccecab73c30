/* audit.h - who asked for what, as the journal and the history keep it.
 *
 * A command is noted twice: when it comes, and with its outcome, whatever that is (requester.c). */
#ifndef MHA_API_ACCESS_AUDIT_H
#define MHA_API_ACCESS_AUDIT_H

#include "agent/agent.h"
#include "agent/api/access/role.h"
#include "common/net/control.h"

#define AUDIT_NAME_BYTES 48

/* Pure. Names a user of this host in a way that no other user can claim: `known` is the name of `uid` here,
 * "" if the host's own list has none (a directory service's user). `claimed` is what mhactl says; it is
 * trusted only for root, who may be anybody by way of sudo. */
void audit_name(long uid, const char *known, const char *claimed, char name[AUDIT_NAME_BYTES]);

/* Signs a command from one of this agent's sockets: `by` becomes user@host, or key@address for a remote
 * requester, followed by the reason. Writes the first of the two lines, and gives the request the beginning
 * of the second one as its note; `what` is the command in a few words, or NULL for neither line.
 * false: no memory. */
bool audit_sign(const struct agent *agent, struct control_request *request, enum role role, const char *what,
                Mha__ControlRequest *asked);
/* An operator's --reason as one line. One that does not fit is cut between UTF-8 characters, and ends with
 * "...". `size` is at least 4. */
void audit_reason(const char *reason, char *text, size_t size);

#endif
