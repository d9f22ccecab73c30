/* input.h - the plan, the passwords and the scripts, as the API server has them now.
 *
 * They are not mounted, because a pod's volumes cannot change while it runs, and a copy that lags could revoke a new grant.
 * The pods' Role names each object. */
#ifndef MHA_KUBE_DECLARED_INPUT_H
#define MHA_KUBE_DECLARED_INPUT_H

#include "kube/api/client.h"
#include "kube/declared/state.h"

#define INPUT_PASSWORD_BYTES 256

/* Pure. The password under that key of a Secret. ERR_INVALID: no client could log in with it. */
enum error_code input_take_password(const json_t *secret, const char *key, char out[INPUT_PASSWORD_BYTES],
                                    struct error *err);
/* Pure. Appends a ConfigMap's scripts to `scripts` as {name, sql}, in the order of their keys. ERR_INVALID: one is no text. */
enum error_code input_take_scripts(const json_t *config_map, json_t *scripts, struct error *err);

/* *plan is new, and NULL after an error. */
enum error_code input_fetch_plan(struct api_client *api, const struct kube_pod *pod, json_t **plan,
                                 struct error *err);
/* New, as steps.h takes them. Why one is missing is appended to `troubles`. */
json_t *input_fetch_passwords(struct api_client *api, const struct kube_pod *pod, const json_t *declared,
                              char troubles[DECLARED_TROUBLES_BYTES]);
/* Appends those of the plan's `initSQL`. */
enum error_code input_fetch_scripts(struct api_client *api, const struct kube_pod *pod, const json_t *section,
                                    json_t *scripts, struct error *err);

#endif
