/* template.h - fills a JSON template with values. Pure. It works on parsed JSON, so a value stays a value
 * whatever it contains.
 *
 *   "${path}"          the value at that path (api/object.h); without one, the field or element is left out
 *   "a-${path}-b"      a string, with texts and numbers put in
 *   "$if": "path"      the object is left out if that value is missing or false
 *   "$merge": "path"   the object gets those fields of that value that it lacks
 *   "//": "..."        a comment */
#ifndef MHA_KUBE_OPERATOR_TEMPLATE_H
#define MHA_KUBE_OPERATOR_TEMPLATE_H

#include <jansson.h>

/* New, and shares nothing with its arguments. NULL: it is left out. */
json_t *template_fill(json_t *pattern, const json_t *values);

#endif
