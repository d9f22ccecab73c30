#include "kube/operator/changes.h"

#include <stdlib.h>
#include <string.h>

#include "common/status/json.h"
#include "kube/api/client.h"
#include "kube/operator/plan.h"
#include "kube/operator/render.h"
#include "kube/operator/secrets.h"

#define MEBIBYTE 1048576

json_t *changes_event(bool warning, const char *reason, const char *message)
{
    return json_pack("{s:s s:s s:o}", "type", warning ? "Warning" : "Normal", "reason", reason, "message",
                     text_to_json(message));
}

/* Takes `body`, and returns the change. */
static json_t *add_change(json_t *changes, enum api_verb verb, const json_t *object, json_t *body)
{
    json_t *change = json_pack("{s:i s:s s:s s:o}", "verb", (int)verb, "kind", object_text(object, "kind"),
                               "name", object_name(object), "body", body);

    json_array_append_new(changes, change);
    return change;
}

static json_t *add_patch(json_t *changes, const json_t *object, const char *path, json_t *value)
{
    json_t *patch = object_pick(object, "metadata.resourceVersion");

    object_put(patch, path, value);
    return add_change(changes, API_MERGE, object, patch);
}

static json_t *delete_options(const json_t *object, const char *propagation)
{
    return json_pack("{s:{s:s} s:s}", "preconditions", "uid", object_text(object, "metadata.uid"),
                     "propagationPolicy", propagation);
}

/* It goes before anything is done, and also if it is refused: it must not lie in wait for a later accident. */
static void consume_reform(const struct cluster *cluster, json_t *changes)
{
    const char *why_not = plan_why_no_reform(cluster);
    char text[SENTENCE_BYTES];
    json_t *change;

    if (!object_annotation(cluster->resource, KUBE_REFORM)[0] || cluster->warming)
        return;
    change = add_patch(changes, cluster->resource, "metadata.annotations", json_pack("{s:n}", KUBE_REFORM));
    if (!why_not)
        return;
    snprintf(text, sizeof text, "the annotation " KUBE_REFORM " was ignored: %s", why_not);
    object_put(change, "event", changes_event(true, "ReformRefused", text));
}

static void mark_claim(const struct cluster *cluster, const struct instance *instance, json_t *changes)
{
    long long formation = object_number(cluster->plan, "formation");
    bool follows = !instance->arbiter && object_at(instance->report, "secret");
    bool marked = instance_has_joined(instance) && instance_follows_secret(instance) == follows &&
                  atoll(object_annotation(instance->claim, KUBE_FORMATION)) == formation;
    bool joined = instance->member && !instance->joiner && !object_is_terminating(instance->pod) &&
                  (instance->arbiter ? instance_is_well(instance) : object_flag(instance->report, "member"));
    bool left = cluster->led && !instance->member && !object_text(cluster->report, "changing")[0];

    if (instance->claim && !object_is_terminating(instance->claim) &&
        (joined ? !marked : left && instance_has_joined(instance)))
        add_patch(changes, instance->claim, "metadata.annotations",
                  json_pack("{s:o s:o s:s s:s}", KUBE_FORMATION, json_sprintf("%lld", formation),
                            KUBE_DEFAULTS, json_sprintf("%lld", object_number(cluster->plan, "defaults")),
                            KUBE_JOINED, joined ? "true" : "false", KUBE_FOLLOWS,
                            follows ? "true" : "false"));
}

/* One that the user made beforehand lacks the label by which it is watched. */
static void label_claim(const struct cluster *cluster, const struct instance *instance, json_t *changes)
{
    json_auto_t *claim = NULL;

    if (instance->claim || !instance->report || object_is_terminating(instance->pod))
        return;
    claim = json_pack("{s:s s:{s:s+}}", "kind", "PersistentVolumeClaim", "metadata", "name", "data-",
                      instance->name);
    add_patch(changes, claim, "metadata.labels", json_pack("{s:s}", KUBE_CLUSTER_LABEL, cluster->name));
}

static bool has_address(const struct cluster *cluster, const char *address)
{
    EACH_INSTANCE (instance, cluster)
        if (instance_has_address(instance, address))
            return true;
    return false;
}

/* Without a primary nobody else takes a deleted pod's address out, and Kubernetes will give it to another pod.
 * This waits until no pod is ready, so that it never gets in the way of a failover. */
static void clear_slice(const struct cluster *cluster, const json_t *slice, json_t *changes)
{
    json_auto_t *kept = json_array();
    json_t *endpoint;
    size_t i;

    EACH_INSTANCE (instance, cluster)
        if (!instance->arbiter && instance_is_ready(instance))
            return;
    json_array_foreach (object_at(slice, "endpoints"), i, endpoint)
        if (has_address(cluster, object_text(endpoint, "addresses.0")))
            json_array_append(kept, endpoint);
    if (!cluster_primary(cluster) && cluster_owns(cluster, slice) &&
        json_array_size(kept) < json_array_size(object_at(slice, "endpoints")))
        add_patch(changes, slice, "endpoints", json_incref(kept));
}

static json_t *find_existing(const struct cluster *cluster, const json_t *object)
{
    return json_object_get(object_at(cluster->objects, object_text(object, "kind")), object_name(object));
}

/* Defaults and webhooks change what is stored, so an edit shows only as a generation that is not ours. */
static bool object_differs(const struct cluster *cluster, const json_t *existing, const json_t *wanted)
{
    if (object_is(wanted, "kind", "StatefulSet") &&
        object_number(existing, "metadata.generation") !=
            object_number(object_at(cluster->memory, "written"), object_name(wanted)))
        return true;
    return secrets_lack_value(existing, wanted) ||
           strcmp(object_annotation(existing, KUBE_DIGEST), object_annotation(wanted, KUBE_DIGEST)) != 0;
}

static void write_objects(const struct cluster *cluster, const json_t *wanted, json_t *event, bool refresh,
                          json_t *changes)
{
    json_t *object;
    size_t i;

    json_array_foreach (wanted, i, object) {
        const json_t *existing = find_existing(cluster, object);
        json_t *change;

        if (object_is_terminating(existing) || (!refresh && !object_differs(cluster, existing, object)))
            continue;
        change = add_change(changes, API_APPLY, object, json_incref(object));
        if (object_at(object, "data.plan") || object_is(object, "kind", "StatefulSet"))
            object_put(object, "metadata.resourceVersion",
                       json_incref(object_at(existing, "metadata.resourceVersion")));
        if (object_at(object, "data.plan"))
            object_put(change, "event", json_incref(event));
        else if (cluster_owns(cluster, existing))
            object_put(change, "alone", json_true());
    }
}

static bool is_wanted(const struct cluster *cluster, const json_t *wanted, const json_t *existing)
{
    for (size_t i = 0; i < json_array_size(wanted); i++)
        if (find_existing(cluster, json_array_get(wanted, i)) == existing)
            return true;
    return false;
}

static void delete_objects(const struct cluster *cluster, const json_t *wanted, json_t *changes)
{
    const char *kind, *name;
    json_t *objects, *object;

    json_object_foreach (cluster->objects, kind, objects)
        json_object_foreach (objects, name, object)
            if (cluster_owns(cluster, object) && object_annotation(object, KUBE_DIGEST)[0] &&
                !object_is_terminating(object) && !is_wanted(cluster, wanted, object))
                add_change(changes, API_DELETE, object, delete_options(object, "Background"));
}

static bool is_settled(const json_t *set)
{
    return set && !object_is_terminating(set) &&
           object_number(set, "status.observedGeneration") == object_number(set, "metadata.generation");
}

/* An eviction respects the disruption budget, so it never coincides with a drain. The budget would keep
 * several broken pods forever, so one that it already counts as missing is deleted, if it is still as we saw it. */
static void restart_pod(const struct cluster *cluster, const struct next *next, json_t *changes)
{
    const struct instance *instance = next->instance;
    json_t *change;

    if (!is_settled(cluster_object(cluster, "StatefulSet", instance->arbiter ? "-arbiter" : "")))
        return;
    if (instance_is_ready(instance) && !next->despite_budget) {
        change = add_change(changes, API_CREATE, instance->pod,
                            json_pack("{s:s s:s s:{s:s} s:o}", "apiVersion", "policy/v1", "kind", "Eviction",
                                      "metadata", "name", instance->name, "deleteOptions",
                                      delete_options(instance->pod, "Background")));
        object_put(change, "name", json_sprintf("%s/eviction", instance->name));
    } else {
        change = add_change(changes, API_DELETE, instance->pod, delete_options(instance->pod, "Background"));
        object_put(change, "body.preconditions.resourceVersion",
                   json_incref(object_at(instance->pod, "metadata.resourceVersion")));
    }
    object_put(change, "event", changes_event(false, next->reason, next->message));
}

/* The API server rounds fractions. */
static bool size_differs(const json_t *object, const char *path, double size)
{
    return object_quantity(object, path) < size - 1 || object_quantity(object, path) > size + 1;
}

/* A size may have been taken back. Kubernetes lets a claim's request fall, but not as far as its capacity. */
static void grow_volumes(const struct cluster *cluster, json_t *changes)
{
    static const char request[] = "spec.resources.requests.storage";
    const json_t *set = cluster_object(cluster, "StatefulSet", "");
    double size = object_quantity(cluster->spec, "storage.size");

    /* Its template for claims cannot be changed, so it is made again around its running pods. */
    if (json_array_size(changes) == 0 && is_settled(set) && size_differs(set, SET_VOLUME_SIZE, size))
        object_put(add_change(changes, API_DELETE, set, delete_options(set, "Orphan")), "event",
                   changes_event(false, "GrowingVolumes", "asking for volumes of the new size"));
    EACH_INSTANCE (instance, cluster) {
        double capacity = object_quantity(instance->claim, "status.capacity.storage"),
               least = capacity + MEBIBYTE;

        if (instance->arbiter || !instance_is_wanted(instance, cluster) ||
            !object_is(instance->claim, "status.phase", "Bound"))
            continue;
        if (capacity < size - 1 && size_differs(instance->claim, request, size))
            add_patch(changes, instance->claim, request,
                      json_incref(object_at(cluster->spec, "storage.size")));
        else if (capacity >= size - 1 && object_quantity(instance->claim, request) > least + 1)
            add_patch(changes, instance->claim, request, json_sprintf("%.0f", least));
    }
}

json_t *changes_list(const struct cluster *cluster, json_t *plan, const struct next *next, bool refresh)
{
    const json_t *order = object_at(plan, "order");
    json_auto_t *wanted = render_objects(cluster, plan);
    json_auto_t *event = NULL;
    json_t *changes = json_array();

    if (order && !json_equal(order, object_at(cluster->plan, "order")))
        event = changes_event(false, next->reason, next->message);
    else if (!plan_why_no_reform(cluster))
        event = changes_event(true, "Reforming", "forming the cluster again from the volumes that are left");
    secrets_remember(cluster);
    consume_reform(cluster, changes);
    EACH_INSTANCE (instance, cluster)
        mark_claim(cluster, instance, changes);
    write_objects(cluster, wanted, event, refresh, changes);
    delete_objects(cluster, wanted, changes);
    for (unsigned family = 0; family < cluster_family_count(cluster); family++) {
        clear_slice(cluster, cluster_slice(cluster, true, family), changes);
        clear_slice(cluster, cluster_slice(cluster, false, family), changes);
    }
    /* Only once all that the new pod needs is in place. */
    if (next->verb == NEXT_RESTART && json_array_size(changes) == 0)
        restart_pod(cluster, next, changes);
    grow_volumes(cluster, changes);
    EACH_INSTANCE (instance, cluster)
        label_claim(cluster, instance, changes);
    return changes;
}
