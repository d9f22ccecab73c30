#include "kube/reporter/slice.h"

#include <stdlib.h>
#include <string.h>

#include "common/group/membership.h"
#include "kube/api/object.h"
#include "kube/reporter/report.h"

static json_t *make_endpoint(const struct kube_pod *pod, const char *name, const char *address)
{
    return json_pack("{s:[s] s:{s:b} s:{s:s s:s s:s}}", "addresses", address, "conditions", "ready", true,
                     "targetRef", "kind", "Pod", "namespace", pod->namespace, "name", name);
}

json_t *slice_writers(const struct kube_pod *pod)
{
    json_t *endpoint = make_endpoint(pod, pod->name, pod->address);

    object_put(endpoint, "nodeName", json_string(pod->node));
    return json_pack("[o]", endpoint);
}

json_t *slice_readers(const struct kube_pod *pod, const Mha__StatusReply *status, const json_t *members)
{
    json_auto_t *endpoints = json_array();

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        const char *address =
            kube_family_of(node->database_host)[0] ? node->database_host : object_text(members, node->name);

        if (report_is_reader(status, node) && node->database_host[0] && address[0])
            json_array_append_new(endpoints, make_endpoint(pod, node->name, address));
    }
    return json_array_size(endpoints) ? json_incref(endpoints) : slice_writers(pod);
}

static bool is_members_family(const struct kube_pod *pod, const json_t *endpoint)
{
    return strcmp(kube_family_of(object_text(endpoint, "addresses.0")), kube_family_of(pod->address)) == 0;
}

/* By the pod's UID: one family's slice may still have an earlier pod of that name. */
json_t *slice_pair_addresses(const struct kube_pod *pod, json_t *slices)
{
    json_auto_t *firsts = json_object();
    json_auto_t *seconds = json_object();
    json_t *pairs = json_object(), *slice, *endpoint, *first;
    const char *key;
    size_t i;

    json_object_foreach (slices, key, slice)
        json_array_foreach (object_at(slice, "endpoints"), i, endpoint)
            if (object_at(endpoint, "hostname"))
                json_object_set_new(is_members_family(pod, endpoint) ? firsts : seconds,
                                    object_text(endpoint, "targetRef.uid"),
                                    json_string(object_text(endpoint, "addresses.0")));
    json_object_foreach (firsts, key, first)
        json_object_set(pairs, json_string_value(first), json_object_get(seconds, key));
    return pairs;
}

/* By the pod's UID: an earlier pod of that name may have been in another zone. */
bool slice_own_zone(const struct kube_pod *pod, json_t *slices, char site[SITE_NAME_BYTES])
{
    const char *key;
    json_t *slice;

    json_object_foreach (slices, key, slice) {
        const json_t *endpoint = object_find(object_at(slice, "endpoints"), "targetRef.uid", pod->uid);

        if (!endpoint)
            continue;
        /* A label's value is a valid name, but a slice may hold any text. */
        snprintf(site, SITE_NAME_BYTES, "%s", object_text(endpoint, "zone"));
        for (char *at = site; *at; at++)
            if (!group_name_valid((char[]){*at, '\0'}))
                *at = '_';
        return true;
    }
    return false;
}

static json_t *with_address(const json_t *endpoint, const char *address)
{
    json_t *copy = json_deep_copy(endpoint);

    object_put(copy, "addresses", json_pack("[s]", address));
    return copy;
}

json_t *slice_in_second_family(const struct kube_pod *pod, const json_t *endpoints, const json_t *pairs)
{
    json_auto_t *writers = slice_writers(pod);
    json_t *result = json_array(), *endpoint;
    size_t i;

    json_array_foreach (endpoints, i, endpoint) {
        const char *first = object_text(endpoint, "addresses.0");
        const char *second = json_string_value(json_object_get(pairs, first));

        if (second && strcmp(first, pod->address) != 0)
            json_array_append_new(result, with_address(endpoint, second));
    }
    if (!json_array_size(result))
        json_array_append_new(result, with_address(json_array_get(writers, 0), pod->second_address));
    return result;
}

bool slice_has_address(const json_t *endpoints, const char *address)
{
    return object_find(endpoints, "addresses.0", address) != NULL;
}

bool slice_is_foreign(const json_t *slice)
{
    return !object_label(slice, KUBE_CLUSTER_LABEL)[0] && !object_annotation(slice, KUBE_EPOCH)[0];
}

json_t *slice_patch(const json_t *slice, json_t *endpoints, long long formation, long long epoch)
{
    long long ahead = formation - atoll(object_annotation(slice, KUBE_FORMATION));
    json_t *patch;

    if (ahead == 0)
        ahead = epoch - atoll(object_annotation(slice, KUBE_EPOCH));
    if (ahead < 0 || (ahead == 0 && json_equal(object_at(slice, "endpoints"), endpoints)))
        return NULL;
    patch = object_pick(slice, "metadata.resourceVersion");
    object_put(patch, "metadata.annotations",
               json_pack("{s:o s:o}", KUBE_FORMATION, json_sprintf("%lld", formation), KUBE_EPOCH,
                         json_sprintf("%lld", epoch)));
    object_put(patch, "endpoints", json_incref(endpoints));
    return patch;
}

static void add_host(const struct kube_pod *pod, const char *name, const char *address, struct text *out)
{
    text_add(out, "%s " KUBE_MEMBER_HOST " %s\n", address, name, pod->cluster, pod->namespace, name);
}

json_t *slice_member_addresses(const struct kube_pod *pod, json_t *slices)
{
    json_t *members = json_object(), *slice, *endpoint;
    const char *key;
    size_t i;

    json_object_foreach (slices, key, slice)
        json_array_foreach (object_at(slice, "endpoints"), i, endpoint) {
            const char *name = object_text(endpoint, "hostname");

            if (name[0] && strcmp(name, pod->name) != 0 && is_members_family(pod, endpoint) &&
                !json_object_get(members, name))
                json_object_set_new(members, name, json_string(object_text(endpoint, "addresses.0")));
        }
    return members;
}

void slice_hosts(const struct kube_pod *pod, json_t *members, struct text *out)
{
    const char *name;
    json_t *address;

    text_add(out, "127.0.0.1 localhost\n::1 localhost\n");
    add_host(pod, pod->name, pod->address, out);
    json_object_foreach (members, name, address)
        add_host(pod, name, json_string_value(address), out);
}
