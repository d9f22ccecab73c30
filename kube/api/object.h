/* object.h - reading Kubernetes objects. Pure.
 *
 * A path is keys or indexes with dots between them: "spec.containers.0.image". NULL is allowed for any
 * object, and what is missing reads as NULL, "", 0 or false. Results are borrowed unless they are called new.
 * main.c ends the program when jansson runs out of memory, so nobody checks for that. */
#ifndef MHA_KUBE_API_OBJECT_H
#define MHA_KUBE_API_OBJECT_H

#include <jansson.h>
#include <stdbool.h>

json_t *object_at(const json_t *object, const char *path);
const char *object_text(const json_t *object, const char *path);
long long object_number(const json_t *object, const char *path);
bool object_flag(const json_t *object, const char *path);
bool object_is(const json_t *object, const char *path, const char *text);
/* Takes `value`, and creates the objects on the way. NULL sets nothing. */
void object_put(json_t *object, const char *path, json_t *value);
/* A new object with only these paths, which are separated by spaces. It shares their values. */
json_t *object_pick(const json_t *object, const char *paths);
/* The first element of `array` that has `text` at `path`. */
json_t *object_find(const json_t *array, const char *path, const char *text);

const char *object_name(const json_t *object);
const char *object_label(const json_t *object, const char *key);
const char *object_annotation(const json_t *object, const char *key);
json_t *object_condition(const json_t *object, const char *type);
bool object_is_terminating(const json_t *object);

/* New strings: the value as JSON with sorted keys, and 16 hexadecimal digits of its digest. */
json_t *object_dump(const json_t *value);
json_t *object_digest(const json_t *value);

/* A new string: the bytes under that key of a Secret's `data`, which need not be text. Empty if it has none. */
json_t *object_decode(const json_t *secret, const char *key);

/* A quantity such as "10Gi", "1.5G" or 1000. 0: it is none. */
double object_quantity(const json_t *object, const char *path);

#endif
