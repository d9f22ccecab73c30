#include "kube/operator/render.h"

#include <assert.h>
#include <string.h>

#include "common/base/text.h"
#include "db/kind.h"
#include "kube/api/client.h"
#include "kube/operator/declarations.h"
#include "kube/operator/egress.h"
#include "kube/operator/extension.h"
#include "kube/operator/plan.h"
#include "kube/operator/template.h"
#include "kube/pod/engine.h"
#include "kube/tls.h"

/* The fields of the spec that restart pods. One that is added here must have no default in the schema. */
#define TIMING "electionTimeout heartbeatInterval probeTimeout"
#define RESTART_ALL                                                                                      \
    "raftConfig.electionTimeout raftConfig.heartbeatInterval imagePullSecrets nodeSelector tolerations " \
    "affinity antiAffinity priorityClassName podLabels podAnnotations podSecurityContext podTemplate"
#define RESTART_DATABASES \
    RESTART_ALL " raftConfig.probeTimeout image resources settings backup serviceAccountAnnotations"

static const char objects_text[] = {
#embed "objects.json" suffix(, )
    0};

static json_t *fill_template(const char *name, const json_t *values)
{
    static json_t *templates;

    if (!templates)
        templates = json_loads(objects_text, 0, NULL);
    assert(templates);
    return template_fill(object_at(templates, name), values);
}

json_t *render_choices(const struct cluster *cluster, const json_t *plan)
{
    json_t *choices = object_pick(cluster->spec, RESTART_DATABASES);

    object_put(choices, "programsImage", json_incref(object_at(plan, "programsImage")));
    object_put(choices, KUBE_TLS_STAGE, json_incref(object_at(plan, KUBE_TLS_STAGE)));
    return choices;
}

static json_t *make_revision(const json_t *choices, const json_t *plan, bool arbiter)
{
    json_auto_t *own = arbiter ? object_pick(choices, RESTART_ALL " programsImage") : json_deep_copy(choices);

    object_put(own, "restarted", json_incref(object_at(plan, PLAN_RESTARTED(arbiter))));
    return object_digest(own);
}

bool render_has_choices(const json_t *choices, const json_t *plan, const struct instance *instance)
{
    json_auto_t *revision = make_revision(choices, plan, instance->arbiter);

    return object_is(revision, "", object_annotation(instance->pod, KUBE_REVISION));
}

static json_t *make_founding(const struct cluster *cluster, const json_t *plan)
{
    json_auto_t *choices = object_pick(plan, "formation size arbiter");

    if (object_flag(plan, "restore"))
        object_put(choices, "restore", json_incref(object_at(cluster->spec, "restore")));
    return object_flag(plan, "formed") ? NULL : object_digest(choices);
}

bool render_is_outdated(const struct cluster *cluster, const json_t *plan, const struct instance *instance)
{
    json_auto_t *choices = render_choices(cluster, plan);
    json_auto_t *founding = make_founding(cluster, plan);

    if (!instance->pod || !instance_is_planned(instance, plan))
        return false;
    if (instance->report && object_number(instance->report, "formation") < object_number(plan, "formation"))
        return true;
    return !render_has_choices(choices, plan, instance) ||
           (founding && !object_is(founding, "", object_annotation(instance->pod, KUBE_FOUNDING)));
}

/* Later pods must start though the source's claim is gone, so only the first ones know of it. */
static void add_restore(json_t *values, const json_t *spec)
{
    json_t *restore = json_copy(object_at(spec, "restore"));
    /* A pod with two volumes of one claim never starts. */
    bool shared = object_is(restore, "claimName", object_text(spec, "backup.claimName"));

    if (!object_at(restore, "keySecretName"))
        object_put(restore, "keySecretName", json_sprintf("%s-mha4rdb", object_text(restore, "cluster")));
    object_put(values, "restore", restore);
    object_put(values, "restoreVolume", json_string(shared ? "backups" : "restore"));
}

static void add_families(json_t *values, const struct cluster *cluster)
{
    json_t *chosen = object_at(cluster->spec, "ipFamilies");
    const char *first = chosen ? object_text(chosen, "0") : cluster->family,
               *second = object_text(chosen, "1");

    object_put(values, "family", json_string(first));
    object_put(values, "familiesText", json_sprintf("%s%s%s", first, second[0] ? "," : "", second));
    if (chosen)
        object_put(values, "serviceFamilies",
                   json_pack("{s:O s:s}", "ipFamilies", chosen, "ipFamilyPolicy",
                             second[0] ? "RequireDualStack" : "SingleStack"));
}

static json_t *describe_engine(const struct db_profile *engine, const json_t *plan)
{
    const char *image;
    int port;

    if (!engine)
        return NULL;
    port = (int)db_kind_find(engine->name)->port;
    image = engine->first_image && !object_number(plan, "defaults") ? engine->first_image : engine->image;
    return json_pack("{s:s s:i s:o s:{s:b}}", "image", image, "port", port, "portText",
                     json_sprintf("%d", port), "client", engine->client, true);
}

/* Kubernetes demands a limit for them. */
static bool has_huge_pages(const json_t *spec)
{
    const char *name;
    json_t *amount;

    json_object_foreach (object_at(spec, "resources.limits"), name, amount)
        if (strstr(name, "hugepages-") == name && object_quantity(amount, "") > 0)
            return true;
    return false;
}

static json_t *make_values(const struct cluster *cluster, json_t *plan)
{
    json_t *spec = json_copy(cluster->spec), *clients = object_at(spec, "networkPolicy.clients");
    json_t *values =
        json_pack("{s:s s:s s:o s:O s:{s:{s:s}}}", "name", cluster->name, "namespace", cluster->namespace,
                  "spec", spec, "plan", plan, "selector", "matchLabels", KUBE_CLUSTER_LABEL, cluster->name);
    char name[SERVICE_NAME_BYTES];

    object_put(values, "engine", describe_engine(engine_of(spec), plan));
    object_put(values, "defaultImage", object_at(spec, "image") ? NULL : json_true());
    object_put(values, "hugePages", has_huge_pages(spec) ? json_true() : NULL);
    object_put(values, "planText", object_dump(plan));
    object_put(values, "passwordSecrets", declarations_secret_names(plan));
    object_put(values, "founding", make_founding(cluster, plan));
    object_put(values, "figures", json_incref(object_at(cluster->memory, "figures")));
    object_put(values, "authorities", json_incref(object_at(cluster->memory, "tls.published")));
    object_put(values, "restricted", fill_template("restricted", values));
    object_put(values, "timing", object_pick(object_at(spec, "raftConfig"), TIMING));
    object_put(values, "apart", json_boolean(object_is(spec, "antiAffinity", "required")));
    object_put(values, "several", json_boolean(object_number(plan, "size") > 1));
    /* To Kubernetes an empty list means everybody. */
    object_put(values, "clients",
               json_array_size(clients) ? json_incref(clients) : json_pack("[{s:{}}]", "podSelector"));
    object_put(values, "storageClass", json_incref(object_at(spec, "storage.storageClass")));
    object_put(values, "storageClass", json_incref(object_at(spec, "storage.storageClassName")));
    object_put(values, "openPorts", egress_open_ports(cluster, (int)object_number(values, "engine.port")));
    object_put(values, "egress", fill_template("egress", values));
    object_put(values, "egressType", object_at(values, "egress") ? json_string("Egress") : NULL);
    add_families(values, cluster);
    if (object_flag(plan, "restore"))
        add_restore(values, spec);
    object_put(spec, "masterService", json_string(cluster_service_name(cluster, true, name)));
    object_put(spec, "slaveService", json_string(cluster_service_name(cluster, false, name)));
    json_object_update_missing_new(spec, fill_template("defaults", values));
    return values;
}

/* Returns `set`. */
static json_t *extend_set(const struct cluster *cluster, json_t *set, bool arbiter, struct error *refusal)
{
    json_t *all = object_at(cluster->spec, "podTemplate");
    json_auto_t *extension = arbiter ? extension_for_arbiter(all) : json_incref(all);

    extension_apply(object_at(set, "spec.template"), extension, "spec.podTemplate", refusal);
    return set;
}

static json_t *fill_set(const struct cluster *cluster, json_t *plan, bool arbiter, struct error *refusal)
{
    json_auto_t *values = make_values(cluster, plan);
    json_auto_t *choices = render_choices(cluster, plan);
    const json_t *existing = cluster_object(cluster, "StatefulSet", arbiter ? "-arbiter" : "");
    json_t *set = fill_template(arbiter ? "arbiter" : "database", values), *annotations;

    if (!set)
        return NULL;
    annotations = json_object();
    json_object_update(annotations, object_at(set, "annotations"));
    json_object_update(annotations, object_at(cluster->spec, "podAnnotations"));
    json_object_del(annotations, KUBE_RESTARTED); /* one from podAnnotations would read as a new request */
    json_object_set(annotations, KUBE_RESTARTED, object_at(plan, PLAN_RESTARTED(arbiter)));
    object_put(set, "annotations", annotations);
    object_put(set, "size", json_incref(object_at(existing, SET_VOLUME_SIZE)));
    object_put(set, "specText", object_dump(object_at(set, "spec")));
    object_put(set, "choices", object_digest(choices));
    object_put(set, "revision", make_revision(choices, plan, arbiter));
    object_put(set, "restoreClaim",
               json_boolean(object_at(set, "spec.restore.claimName") &&
                            object_is(values, "restoreVolume", "restore")));
    if (object_at(set, "spec.backup.bucket") || object_at(set, "spec.restore.bucket"))
        object_put(set, "rclone", json_string("--rclone"));
    if (!arbiter && object_is(cluster->resource, "kind", "MysqlCluster"))
        object_put(set, "app", json_string("mysql-cluster"));
    object_put(values, "set", set);
    return extend_set(cluster, fill_template("set", values), arbiter, refusal);
}

json_t *render_spec_with(const json_t *spec, const json_t *choices)
{
    json_auto_t *own = object_pick(spec, RESTART_DATABASES);
    json_t *result = json_deep_copy(spec), *value;
    const char *field;

    json_object_foreach (own, field, value)
        json_object_del(result, field);
    json_object_update_new(result, json_deep_copy(choices));
    json_object_del(result, KUBE_TLS_STAGE);
    object_put(result, "raftConfig.enableMonitoring",
               json_incref(object_at(spec, "raftConfig.enableMonitoring")));
    return result;
}

/* Whether the next pod of that StatefulSet is to have the new choices, and not the last that worked (trial.h). */
static bool gets_new_choices(const struct cluster *cluster, const json_t *plan, bool arbiter)
{
    EACH_INSTANCE (instance, cluster)
        if (instance->arbiter == arbiter && object_is(plan, "trying", instance->name))
            return true;
    return !object_at(plan, "proven");
}

static json_t *render_set(const struct cluster *cluster, json_t *plan, bool arbiter, struct error *refusal)
{
    const json_t *proven = object_at(plan, "proven");
    json_auto_t *former_plan = NULL;
    json_auto_t *spec = NULL;
    struct cluster former = *cluster;

    if (gets_new_choices(cluster, plan, arbiter))
        return fill_set(cluster, plan, arbiter, refusal);
    former.spec = spec = render_spec_with(cluster->spec, proven);
    former_plan = json_copy(plan);
    json_object_del(former_plan, KUBE_TLS_STAGE);
    json_object_update_new(former_plan, object_pick(proven, "programsImage " KUBE_TLS_STAGE));
    return fill_set(&former, former_plan, arbiter, refusal);
}

static void add_metadata(const struct cluster *cluster, json_t *object)
{
    json_t *labels = json_pack("{s:s s:s}", KUBE_CLUSTER_LABEL, cluster->name, KUBE_MANAGER_LABEL, "mha4rdb");
    json_t *annotations;

    json_object_update(labels, object_at(object, "metadata.labels"));
    object_put(object, "metadata.labels", labels);
    object_put(object, "apiVersion", json_string(api_version_of(object_text(object, "kind"))));
    if (!object_is(object, "kind", "Secret")) /* the claims outlive the resource, and need their passwords */
        object_put(object, "metadata.ownerReferences",
                   json_pack("[{s:s s:s s:s s:s s:b}]", "apiVersion", KUBE_GROUP "/v1", "kind",
                             object_text(cluster->resource, "kind"), "name", cluster->name, "uid",
                             object_text(cluster->resource, "metadata.uid"), "controller", true));
    annotations = json_pack("{s:o}", KUBE_DIGEST, object_digest(object));
    json_object_update(annotations, object_at(object, "metadata.annotations"));
    object_put(object, "metadata.annotations", annotations);
}

static void extend_service(const json_t *spec, json_t *service, struct error *refusal)
{
    const char *role = object_is(spec, "masterService", object_name(service))  ? "primary"
                       : object_is(spec, "slaveService", object_name(service)) ? "replicas"
                                                                               : NULL;

    if (object_is(spec, "slaveService", object_name(service)) &&
        (object_is(spec, "serviceTemplates.replicas.spec.externalTrafficPolicy", "Local") ||
         object_is(spec, "serviceTemplates.replicas.spec.internalTrafficPolicy", "Local")))
        error_set(refusal, ERR_INVALID,
                  "remove the traffic policy Local from spec.serviceTemplates.replicas: the replicas' "
                  "endpoints name no node");
    else if (role)
        extension_apply(service, json_object_get(object_at(spec, "serviceTemplates"), role),
                        SPRINTF("spec.serviceTemplates.%s", role), refusal);
}

/* `refusal` is written only if a part of the user's templates is left out. */
static json_t *render_all(const struct cluster *cluster, json_t *plan, struct error *refusal)
{
    json_auto_t *values = make_values(cluster, plan);
    json_auto_t *accounts = declarations_generated(cluster);
    const json_t *choices =
        gets_new_choices(cluster, plan, false) ? cluster->spec : object_at(plan, "proven");
    json_t *objects, *object;
    size_t i;

    /* A pod takes its cloud role from the account when it is created. */
    object_put(values, "accountAnnotations", json_incref(object_at(choices, "serviceAccountAnnotations")));
    objects = fill_template("objects", values);
    json_array_append_new(objects, render_set(cluster, plan, false, refusal));
    json_array_append_new(objects, render_set(cluster, plan, true, refusal));
    json_array_foreach (accounts, i, object) {
        json_object_set(values, "account", object);
        json_array_append_new(objects, fill_template("account", values));
    }
    json_array_foreach (objects, i, object) {
        if (object_is(object, "kind", "Service"))
            extend_service(object_at(values, "spec"), object, refusal);
        add_metadata(cluster, object);
    }
    return objects;
}

enum error_code render_check_templates(const struct cluster *cluster, json_t *plan, struct error *err)
{
    err->code = ERR_OK;
    if (object_at(cluster->spec, "podTemplate") || object_at(cluster->spec, "serviceTemplates"))
        json_decref(render_all(cluster, plan, err));
    return err->code;
}

json_t *render_objects(const struct cluster *cluster, json_t *plan)
{
    struct error refusal; /* render_check_templates tells it */

    return render_all(cluster, plan, &refusal);
}
