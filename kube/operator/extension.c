#include "kube/operator/extension.h"

#include <fnmatch.h>
#include <string.h>

#include "common/base/text.h"
#include "kube/api/object.h"

#define PATH_BYTES 512
#define DATABASE "spec.containers.database"

/* Paths name a list's element by its key. The patterns are fnmatch's, with its extensions. */
static const char replaceable[] = "@(spec.type|spec.terminationGracePeriodSeconds|" DATABASE
                                  ".readinessProbe.@(timeoutSeconds|periodSeconds|failureThreshold))";

static const struct {
    const char *pattern, *reason;
} refusals[] = {
    {"metadata.*.@(mha4rdb.io/*|kubectl.kubernetes.io/restartedAt)", "it is reserved for the operator"},
    {"spec.@(hostNetwork|hostPID|hostIPC|nodeName|externalIPs|externalName|volumes.*.hostPath)",
     "it reaches beyond the namespace"},
    {"spec.*ontainers.*.@(ports.*.hostPort|securityContext.@(privileged|capabilities.add))",
     "it reaches beyond the namespace"},
    {"spec.@(selector|ports.!(sql|sql.*))",
     "the primary sets the Service's endpoints, for the port sql alone"},
    {DATABASE ".@(livenessProbe|startupProbe|lifecycle|args)",
     "only the agent may stop or restart the server"},
    {"spec.@(shareProcessNamespace|automountServiceAccountToken|serviceAccount|restartPolicy|hostAliases|"
     "dnsPolicy|hostname|"
     "subdomain)",
     "the pods depend on its default"},
    {DATABASE ".volumeMounts.@(/var|)/run/secrets/kubernetes.io*",
     "the primary needs its token to move the Services"},
    {DATABASE ".resources", "spec.resources is the place for it"},
};

struct walk {
    const char *field;
    struct error *err;
    enum error_code code;
};

static void leave_out(struct walk *walk, const char *path, const char *reason)
{
    if (walk->code == ERR_OK)
        walk->code = error_set(walk->err, ERR_INVALID, "remove %s from %s: %s", path, walk->field, reason);
}

static bool is_refused(struct walk *walk, const char *path, const json_t *value)
{
    /* As manifests that were read back from Kubernetes have them. */
    bool is_default = json_is_false(value) != (strcmp(path, "spec.automountServiceAccountToken") == 0) &&
                      json_is_boolean(value);

    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0] && !is_default; i++) {
        if (fnmatch(refusals[i].pattern, path, FNM_EXTMATCH) == 0) {
            leave_out(walk, path, refusals[i].reason);
            return true;
        }
    }
    return false;
}

static json_t *extend_value(struct walk *walk, const char *path, json_t *ours, json_t *theirs);

static void extend_fields(struct walk *walk, const char *path, json_t *ours, json_t *theirs)
{
    const char *key;
    json_t *value;

    json_object_foreach (theirs, key, value) {
        char inner[PATH_BYTES];

        snprintf(inner, sizeof inner, "%s%s%s", path, path[0] ? "." : "", key);
        if (!json_is_null(value) && !is_refused(walk, inner, value))
            json_object_set_new(ours, key, extend_value(walk, inner, json_object_get(ours, key), value));
    }
}

static void extend_list(struct walk *walk, const char *path, json_t *ours, json_t *theirs)
{
    json_t *element;
    size_t i;

    json_array_foreach (theirs, i, element) {
        const char *by = object_at(element, "mountPath") ? "mountPath" : "name",
                   *key = object_text(element, by);
        json_t *same = key[0] ? object_find(ours, by, key) : NULL, *extended;
        char inner[PATH_BYTES];

        snprintf(inner, sizeof inner, "%s.%s", path, key[0] ? key : SPRINTF("%zu", i));
        if (is_refused(walk, inner, element))
            continue;
        extended = extend_value(walk, inner, same, element);
        if (same)
            json_decref(extended);
        else
            json_array_append_new(ours, extended);
    }
}

/* A new reference to what is to stand there. `ours` may be NULL; an object or a list is extended in place. */
static json_t *extend_value(struct walk *walk, const char *path, json_t *ours, json_t *theirs)
{
    json_t *result;

    if (json_is_object(theirs) && (!ours || json_is_object(ours))) {
        extend_fields(walk, path, result = json_incref(ours) ?: json_object(), theirs);
        return result;
    }
    /* A list of plain values, such as a command, is one value. */
    if (json_is_object(json_array_get(theirs, 0)) && (!ours || json_is_array(ours))) {
        extend_list(walk, path, result = json_incref(ours) ?: json_array(), theirs);
        return result;
    }
    if (!ours || fnmatch(replaceable, path, FNM_EXTMATCH) == 0)
        return json_deep_copy(theirs);
    if (!json_equal(ours, theirs) && !(json_is_array(theirs) && json_array_size(theirs) == 0))
        leave_out(walk, path, "the operator or another field sets it");
    return json_incref(ours);
}

enum error_code extension_apply(json_t *object, json_t *extension, const char *field, struct error *err)
{
    struct walk walk = {.field = field, .err = err, .code = ERR_OK};

    extend_fields(&walk, "", object, extension);
    return walk.code;
}

json_t *extension_for_arbiter(const json_t *pod_template)
{
    json_t *part = json_deep_copy(pod_template), *spec = object_at(part, "spec");
    json_t *database =
        object_pick(object_find(object_at(spec, "containers"), "name", "database"), "name readinessProbe");

    json_object_del(spec, "initContainers");
    json_object_del(spec, "volumes");
    json_object_set_new(spec, "containers",
                        json_object_size(database) ? json_pack("[O]", database) : json_array());
    json_decref(database);
    return part;
}
