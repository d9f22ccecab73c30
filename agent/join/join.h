/* join.h - new hosts that come with a code: what `mhactl join` asks this agent for.
 *
 * Each code that `mhactl invite` has from here is a TLS identity of its own on the members' port
 * (common/net/invitation.h), and a host that presents it reaches this file and nothing else. It gets the key
 * and the settings, sets itself up and presents itself to the members as any new host does; then it asks to
 * be let in, which is `mhactl member add` in its name, and at last to take over from the member that it replaces (steps.h). One request per connection; see join.proto.
 *
 * The codes are in this process only: with a new start of the agent they are gone. */
#ifndef MHA_JOIN_JOIN_H
#define MHA_JOIN_JOIN_H

#include "agent/api/check/check.h"
#include "agent/api/forward.h"
#include "agent/api/requester.h"
#include "agent/join/admission.h"

#define JOIN_CODES_MAX 16
#define JOIN_REQUEST_BYTES_MAX 4096

struct join;

/* NULL: no memory. */
struct join *join_new(struct agent *agent, struct forwards *forwards, struct checks *checks);
void join_free(struct join *join);
/* Answers with a new code. */
void join_invite(struct join *join, const struct requester *requester, const Mha__InviteRequest *asked);

/* ---- settings.c ---- */

/* What a new host is to be set up with. In memory of its own, with secrets: join_settings_free. */
struct join_settings;
struct join_settings *join_settings_new(struct agent *agent, const struct admission *admission,
                                        const struct admission_cluster *cluster,
                                        const Mha__JoinRequest *asked, Mha__JoinReply *reply);
void join_settings_free(struct join_settings *settings);

#endif
