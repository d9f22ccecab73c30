/* changes.h - the requests that carry out a plan and the next step. Pure.
 *
 * The cache may lag and two operators may overlap, so each request names the version or the UID that it is
 * for, or does no harm when repeated. None deletes a claim or a Secret. */
#ifndef MHA_KUBE_OPERATOR_CHANGES_H
#define MHA_KUBE_OPERATOR_CHANGES_H

#include "kube/operator/next.h"

/* A new array of {verb (enum api_verb), kind, name, body, event?, alone?}, to be sent in order up to the first failure.
 * If one that is `alone` is refused, the rest goes on: its object stays as it was. The Event follows a success.
 * `refresh` also writes the objects that look unchanged, to undo edits. */
json_t *changes_list(const struct cluster *cluster, json_t *plan, const struct next *next, bool refresh);
/* New: {type, reason, message}. */
json_t *changes_event(bool warning, const char *reason, const char *message);

#endif
