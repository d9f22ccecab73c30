/* extension.h - adds a user's template (podTemplate, serviceTemplates) to an object of ours. Pure.
 *
 * Fields are added. A list's element joins ours of the same mountPath or name, or else is appended. Only a few of
 * our values may be replaced, and nothing may be added that reaches beyond the namespace or hinders a failover. */
#ifndef MHA_KUBE_OPERATOR_EXTENSION_H
#define MHA_KUBE_OPERATOR_EXTENSION_H

#include <jansson.h>

#include "common/base/error.h"

/* `extension` may be NULL, and shares nothing with `object` afterwards. `field` is its place in the resource.
 * ERR_INVALID names a part that was left out; all others are added all the same. */
enum error_code extension_apply(json_t *object, json_t *extension, const char *field, struct error *err);
/* New: the part of a podTemplate that is for an arbiter too. NULL: there is none. */
json_t *extension_for_arbiter(const json_t *pod_template);

#endif
