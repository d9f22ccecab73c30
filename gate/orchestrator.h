/* orchestrator.h - the part of orchestrator's API that only reads: the primary, and each replica's source.
 *
 * orchestrator-client and scripts written for it find the primary with these. Its commands are refused, in
 * its own form. */
#ifndef MHA_GATE_ORCHESTRATOR_H
#define MHA_GATE_ORCHESTRATOR_H

#include <jansson.h>

#include "gate/answer.h"

/* `target`, as for gate_answer(), lies below "/api/". */
bool orchestrator_is_asked(const char *target);
/* For such a target, also a malformed one: the client takes whatever is not JSON for a server that is away,
 * and tries again for 11 seconds. Sets *code. NULL: no memory. */
json_t *orchestrator_answer(const struct status_view *view, const char *target, int *code);

#endif
