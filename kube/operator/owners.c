#include "kube/operator/owners.h"

#include <string.h>

#include "common/base/clock.h"
#include "common/base/text.h"

#define READ_AGAIN_MS 10000
#define VALUE_BYTES_MAX 65536

static bool is_made_by_us(const json_t *object)
{
    return strcmp(object_label(object, KUBE_MANAGER_LABEL), "mha4rdb") == 0;
}

/* NULL: it has none, or the cluster of that name is one. Users may tie what we made to an object of theirs. */
static const json_t *find_other_owner(const json_t *object, const char *cluster)
{
    bool controlled = !is_made_by_us(object);
    json_t *owner;
    size_t i;

    json_array_foreach (object_at(object, "metadata.ownerReferences"), i, owner) {
        if (text_after(object_text(owner, "apiVersion"), KUBE_GROUP "/") && object_is(owner, "name", cluster))
            return NULL;
        controlled = controlled || object_flag(owner, "controller");
    }
    return controlled ? object_at(object, "metadata.ownerReferences.0") : NULL;
}

static bool is_instances_name(const char *name, const char *cluster)
{
    const char *suffix = text_after(name, cluster) ?: "";

    return strcmp(suffix, KUBE_ARBITER_SUFFIX) == 0 ||
           (suffix[0] == '-' && suffix[1] >= '0' && suffix[1] < '0' + KUBE_PODS_MAX && !suffix[2]);
}

bool owners_is_needed(const json_t *object)
{
    const char *cluster = object_label(object, KUBE_CLUSTER_LABEL);
    const json_t *owner = find_other_owner(object, cluster);
    bool written = object_annotation(object, KUBE_DIGEST)[0] || is_made_by_us(object);

    if (object_is(object, "kind", "Pod"))
        return is_instances_name(object_name(object), cluster) &&
               (!owner ||
                object_find(object_at(object, "metadata.ownerReferences"), "kind", "StatefulSet") != NULL);
    if (object_is(object, "kind", "PersistentVolumeClaim"))
        return is_instances_name(text_after(object_name(object), "data-"), cluster);
    /* Kubernetes' own slices can lead our Services astray. */
    return object_is(object, "kind", "EndpointSlice") ||
           (written && !owner && !object_flag(object, "immutable"));
}

/* New; NULL: we may write it. A copy that the user made under a new name still has the original's label. */
static json_t *say_why_borrowed(const struct cluster *cluster, const json_t *secret)
{
    const json_t *owner = find_other_owner(secret, cluster->name);
    const char *label = object_label(secret, KUBE_CLUSTER_LABEL);

    if (owner)
        return json_sprintf("it belongs to the %.63s %.253s", object_text(owner, "kind"),
                            object_text(owner, "name"));
    if (strcmp(label, cluster->name) != 0 && text_after(object_name(secret), SPRINTF("%s-", label)))
        return json_sprintf("it belongs to the cluster %s", label);
    return object_flag(secret, "immutable") ? json_string("it is immutable") : NULL;
}

static void add_secret(const struct cluster *cluster, const char *name, json_t *secret)
{
    if (!json_is_object(object_at(cluster->objects, "Secret")))
        object_put(cluster->objects, "Secret", json_object());
    json_object_set(object_at(cluster->objects, "Secret"), name, secret);
}

/* It must have each value that we would generate. Then it gets our digest, so that it counts as written. */
static enum error_code borrow_secret(const struct cluster *cluster, const json_t *wanted,
                                     const json_t *existing, json_t *why, struct error *err)
{
    json_t *secret = json_pack("{s:s s:{s:s} s:{} s:O s:I}", "kind", "Secret", "metadata", "name",
                               object_name(wanted), "data", OWNERS_BORROWED, why, "until",
                               (json_int_t)(cluster->now_us + MS_TO_US(READ_AGAIN_MS)));
    const char *key, *missing = NULL;
    json_t *ours;

    json_object_foreach (object_at(wanted, "stringData"), key, ours) {
        json_t *theirs = json_object_get(object_at(existing, "data"), key);

        if (json_string_length(theirs) > 0 && json_string_length(theirs) <= VALUE_BYTES_MAX)
            json_object_set(object_at(secret, "data"), key, theirs);
        else if (json_string_length(ours) == 0 && !missing)
            missing = key;
    }
    if (!object_at(cluster->memory, OWNERS_BORROWED))
        object_put(cluster->memory, OWNERS_BORROWED, json_object());
    json_object_set_new(object_at(cluster->memory, OWNERS_BORROWED), object_name(wanted), secret);
    add_secret(cluster, object_name(wanted), secret);
    if (missing)
        return error_set(
            err, ERR_REFUSED,
            "%s, so the operator only reads it, and it has no usable %s; add that where the Secret "
            "comes from, or choose another name for the cluster",
            json_string_value(why), missing);
    object_put(secret, "metadata.annotations",
               json_pack("{s:s}", KUBE_DIGEST, object_annotation(wanted, KUBE_DIGEST)));
    return ERR_OK;
}

enum error_code owners_check(const struct cluster *cluster, const json_t *wanted, const json_t *existing,
                             bool *borrowed, struct error *err)
{
    const json_t *owner = object_at(existing, "metadata.ownerReferences.0");
    json_auto_t *why = object_is(wanted, "kind", "Secret") ? say_why_borrowed(cluster, existing) : NULL;

    *borrowed = why != NULL;
    if (why)
        return borrow_secret(cluster, wanted, existing, why, err);
    if (object_is(wanted, "kind", "Secret")) {
        json_object_del(object_at(cluster->memory, OWNERS_BORROWED), object_name(wanted));
        return ERR_OK;
    }
    if (owner && !cluster_owns(cluster, existing))
        return error_set(err, ERR_REFUSED, "it belongs to another resource, the %s %s; choose another name",
                         object_text(owner, "kind"), object_text(owner, "name"));
    if (existing && !owner && strcmp(object_label(existing, KUBE_CLUSTER_LABEL), cluster->name) != 0)
        return error_set(err, ERR_REFUSED,
                         "it exists and is not this cluster's; delete it, or choose another name");
    return ERR_OK;
}

static bool is_due(const struct cluster *cluster, const json_t *secret)
{
    return (long long)cluster->now_us >= object_number(secret, "until");
}

void owners_add_borrowed(const struct cluster *cluster)
{
    const char *name;
    json_t *secret;

    json_object_foreach (object_at(cluster->memory, OWNERS_BORROWED), name, secret) {
        if (is_due(cluster, secret))
            json_object_del(object_at(secret, "metadata"), "annotations");
        add_secret(cluster, name, secret);
    }
}

void owners_forget_unwanted(const struct cluster *cluster, const json_t *changes)
{
    json_t *borrowed = object_at(cluster->memory, OWNERS_BORROWED), *secret;
    const char *name;
    void *next;

    json_object_foreach_safe (borrowed, next, name, secret)
        if (is_due(cluster, secret) && !object_find(changes, "name", name))
            json_object_del(borrowed, name);
}
