#include "kube/operator/reconcile.h"

#include <sys/param.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "kube/api/sieve.h"
#include "kube/operator/certificate_store.h"
#include "kube/operator/changes.h"
#include "kube/operator/conditions.h"
#include "kube/operator/owners.h"
#include "kube/operator/plan.h"
#include "kube/operator/refusal.h"
#include "kube/operator/secrets.h"

#define SETTLE_MS 200 /* for the cache to hear of what was written */
#define RETRY_MS 2000u
#define TOO_LARGE_MS 15000 /* each try reads those objects again */

static void send_event(struct api_client *api, const struct cluster *cluster, json_t *event)
{
    json_t *about = object_pick(object_at(cluster->resource, "metadata"), "name namespace uid");
    char path[API_PATH_BYTES];
    struct error err;

    log_info("%s/%s: %s", cluster->namespace, cluster->name, object_text(event, "message"));
    object_put(about, "apiVersion", json_string(KUBE_GROUP "/v1"));
    object_put(about, "kind", json_incref(object_at(cluster->resource, "kind")));
    object_put(event, "involvedObject", about);
    object_put(event, "metadata.generateName", json_sprintf("%s-", cluster->name));
    object_put(event, "source.component", json_string("mha4rdb"));
    object_put(event, "firstTimestamp", json_string(cluster->wall_time));
    object_put(event, "lastTimestamp", json_string(cluster->wall_time));
    api_path("Event", cluster->namespace, "", path);
    if (api_call(api, API_CREATE, path, event, NULL, &err) != ERR_OK)
        log_warning("%s/%s: cannot write an Event: %s", cluster->namespace, cluster->name, err.text);
}

static enum error_code write_secret(struct api_client *api, const struct cluster *cluster, json_t *secret,
                                    const json_t *existing, struct error *err)
{
    char path[API_PATH_BYTES];

    TRY(secrets_complete(cluster, secret, existing, err));
    object_put(secret, "metadata.resourceVersion",
               json_incref(object_at(existing, "metadata.resourceVersion")));
    api_path("Secret", cluster->namespace, existing ? object_name(secret) : "", path);
    TRY(api_call(api, existing ? API_MERGE : API_CREATE, path, secret, NULL, err));
    /* For a new cluster too: no pod has told yet whether the volumes are old. */
    if (json_object_get(object_at(secret, "stringData"), "backup.key")) {
        json_auto_t *event =
            changes_event(false, "NewBackupKey",
                          SPRINTF("generated backup.key in the Secret %s; keep a copy outside Kubernetes. It "
                                  "cannot read backups "
                                  "that were made before: for those, put their key in its place",
                                  object_name(secret)));

        send_event(api, cluster, event);
    }
    return ERR_OK;
}

/* Replaces the whole spec, because applying it would keep the fields that others have added. */
static enum error_code write_set(struct api_client *api, const struct cluster *cluster, const char *path,
                                 json_t *set, json_t *existing, struct error *err)
{
    bool strict = existing && object_at(cluster->spec, "podTemplate"); /* or a misspelt field is dropped */
    json_auto_t *stored = NULL;

    if (existing) {
        json_object_del(existing, "spec");
        json_object_update_recursive(existing, set);
    }
    TRY(api_call(api, existing ? API_REPLACE : API_APPLY,
                 strict ? SPRINTF("%s?fieldValidation=Strict", path) : path, existing ? existing : set,
                 &stored, err));
    object_put(cluster->memory, SPRINTF("written.%s", object_name(set)),
               json_incref(object_at(stored, "metadata.generation")));
    return ERR_OK;
}

/* Looks first, because the cache has only objects with our label. */
static enum error_code apply_object(struct api_client *api, const struct cluster *cluster, const char *path,
                                    json_t *object, struct error *err)
{
    json_auto_t *existing = NULL;
    bool borrowed;
    enum error_code code = api_call(api, API_GET, path, NULL, &existing, err);

    if (code != ERR_OK && api->status != 404)
        return code;
    TRY(owners_check(cluster, object, existing, &borrowed, err));
    if (borrowed)
        return ERR_OK;
    if (object_is(object, "kind", "Secret"))
        return write_secret(api, cluster, object, existing, err);
    if (object_is(object, "kind", "StatefulSet"))
        return write_set(api, cluster, path, object, existing, err);
    return api_call(api, API_APPLY, path, object, NULL, err);
}

static enum error_code send_change(struct api_client *api, const struct cluster *cluster,
                                   const json_t *change, struct error *err)
{
    enum api_verb verb = (enum api_verb)object_number(change, "verb");
    const char *kind = object_text(change, "kind"), *name = object_text(change, "name");
    json_t *body = object_at(change, "body");
    char path[API_PATH_BYTES];

    api_path(kind, cluster->namespace, name, path);
    if ((verb == API_APPLY ? apply_object(api, cluster, path, body, err)
                           : api_call(api, verb, path, body, NULL, err)) != ERR_OK) {
        if (verb != API_APPLY && api->status == 404) /* the cache lags */
            err->code = ERR_BUSY;
        return error_prefix(err, "%s %s", kind, name);
    }
    if (object_at(change, "event"))
        send_event(api, cluster, object_at(change, "event"));
    return ERR_OK;
}

/* Returns the first failure. */
static enum error_code send_changes(struct api_client *api, const struct cluster *cluster,
                                    const json_t *changes, struct error *err)
{
    json_t *change;
    size_t i;

    err->code = ERR_OK;
    json_array_foreach (changes, i, change) {
        struct error failure;

        if (send_change(api, cluster, change, &failure) == ERR_OK)
            continue;
        if (err->code == ERR_OK)
            *err = failure;
        if (failure.code != ERR_REFUSED || !object_flag(change, "alone"))
            break;
    }
    return err->code;
}

static enum error_code write_status(struct api_client *api, const struct cluster *cluster, json_t *status,
                                    struct error *err)
{
    json_auto_t *events = conditions_events(cluster, status);
    json_auto_t *body = json_copy(cluster->resource);
    char path[API_PATH_BYTES];

    if (cluster->warming || json_equal(status, object_at(cluster->resource, "status")))
        return ERR_OK;
    json_object_del(body, SIEVE_WEIGHT);
    object_put(body, "apiVersion", json_string(KUBE_GROUP "/v1"));
    object_put(body, "status", json_incref(status));
    api_path(object_text(body, "kind"), cluster->namespace, cluster->name, path);
    text_append(path, sizeof path, "/status");
    TRY(api_call(api, API_REPLACE, path, body, NULL, err));
    for (size_t i = 0; i < json_array_size(events); i++)
        send_event(api, cluster, json_array_get(events, i));
    return ERR_OK;
}

/* `pause_ms`, unless it has failed. */
static unsigned end_turn(struct api_client *api, const struct cluster *cluster, json_t *status,
                         unsigned pause_ms)
{
    struct error err;

    if (write_status(api, cluster, status, &err) == ERR_OK || (err.code == ERR_BUSY && api->status != 429))
        return pause_ms;
    log_warning("%s/%s: cannot write the status: %s", cluster->namespace, cluster->name, err.text);
    return MAX(MAX(pause_ms, RETRY_MS), api->retry_after_ms);
}

unsigned reconcile_unread(struct api_client *api, struct cluster *cluster, const struct error *why)
{
    json_auto_t *status = NULL;

    cluster->name = object_name(cluster->resource);
    cluster->namespace = object_text(cluster->resource, "metadata.namespace");
    if (why->code != ERR_INVALID) {
        log_warning("%s/%s: cannot list its objects: %s", cluster->namespace, cluster->name, why->text);
        return MAX(RETRY_MS, api->retry_after_ms);
    }
    status = conditions_status_unread(cluster, why->text);
    return end_turn(api, cluster, status, TOO_LARGE_MS);
}

/* `refusal`: what is wrong with the user's spec, or "". Unless this one is `usable`, only the status is written. */
static unsigned reconcile_spec(struct api_client *api, const struct cluster *cluster, json_t *plan,
                               bool refresh, bool usable, const char *refusal)
{
    json_auto_t *changes = NULL;
    json_auto_t *status = NULL;
    enum error_code code;
    struct error err;
    struct next next;

    code = certificate_store_update(api, cluster, plan, &err);
    next_choose(cluster, plan, &next);
    object_put(plan, "order", next_order(cluster, &next));
    changes = changes_list(cluster, plan, &next, refresh);
    owners_forget_unwanted(cluster, changes);
    if (code == ERR_OK && usable)
        code = send_changes(api, cluster, changes, &err);
    if (code == ERR_BUSY && api->status != 429)
        return SETTLE_MS;
    if (code == ERR_BUSY && next.reason)
        text_append(next.message, sizeof next.message, "; %s", err.text);
    status = conditions_status(cluster, plan, &next,
                               refusal[0] || code == ERR_OK || (code == ERR_BUSY && next.reason) ? refusal
                                                                                                 : err.text);
    return end_turn(api, cluster, status, code == ERR_OK ? SETTLE_MS : MAX(RETRY_MS, api->retry_after_ms));
}

/* A spec that is refused must not stop repairs. */
unsigned reconcile(struct api_client *api, const struct cluster *cluster, bool refresh)
{
    json_auto_t *plan = plan_make(cluster), *spec = NULL, *former_plan = NULL;
    struct cluster former = *cluster;
    struct error refusal;

    if (refusal_check(cluster, plan, &refusal) == ERR_OK)
        return reconcile_spec(api, cluster, plan, refresh, true, "");
    if (!(former.spec = spec = refusal_stand_in(cluster)))
        return reconcile_spec(api, cluster, plan, refresh, false, refusal.text);
    former_plan = plan_make(&former);
    return reconcile_spec(api, &former, former_plan, refresh, true, refusal.text);
}
