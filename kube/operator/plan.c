#include "kube/operator/plan.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kube/operator/encryption.h"
#include "kube/operator/volumes.h"

bool plan_has_one_pod(const json_t *plan)
{
    return object_number(plan, "size") == 1 && !object_flag(plan, "arbiter");
}

bool plan_majority_is_lost(const struct cluster *cluster)
{
    bool survivor = false;
    int balance = 0;

    EACH_INSTANCE (instance, cluster) {
        if (volumes_is_changing(cluster, instance))
            return false;
        survivor = survivor || (!instance->arbiter && volumes_holds_member(cluster, instance));
        if (instance->listed)
            balance += volumes_holds_member(cluster, instance) ? 1 : -1;
    }
    if (!object_flag(cluster->plan, "formed") || cluster->led || volumes_find_unknown(cluster))
        return false;
    /* Only a survivor knows who the members were. */
    return !survivor || (object_flag(cluster->report, "member") && balance <= 0);
}

const char *plan_why_no_reform(const struct cluster *cluster)
{
    if (strcmp(object_annotation(cluster->resource, KUBE_REFORM), PLAN_REFORM_WORD) != 0)
        return "its value must be " PLAN_REFORM_WORD;
    if (!cluster->led && volumes_find_unknown(cluster))
        return "a pod has not started yet, and its volume may be a member's; wait until Ready says "
               "MajorityLost";
    if (cluster->warming || !plan_majority_is_lost(cluster))
        return "most members still have their volumes; first delete the claims and pods of those that are "
               "lost";
    EACH_INSTANCE (instance, cluster) {
        if (volumes_holds_data(cluster, instance) && !instance_is_wanted(instance, cluster))
            return "a surviving volume would be left out; raise spec.replicas first";
        if (!instance->arbiter && instance_is_wanted(instance, cluster) &&
            strcmp(object_annotation(instance->claim, KUBE_JOINED), "false") == 0)
            return "a volume that was scaled away has old data; delete the claims annotated " KUBE_JOINED
                   "=false and their pods first";
    }
    return NULL;
}

/* For a spec that names none. A cluster keeps its programs when the operator is upgraded. */
static const char *default_programs(const struct cluster *cluster)
{
    const char *const choices[] = {
        object_text(cluster->plan, "programsBefore"), object_text(cluster->plan, "programsImage"),
        object_annotation(object_at(cluster_object(cluster, "StatefulSet", ""), "spec.template"),
                          KUBE_PINNED)};

    for (size_t i = 0; i < sizeof choices / sizeof choices[0]; i++)
        if (choices[i][0])
            return choices[i];
    return cluster->programs_image;
}

static long long choose_defaults(const struct cluster *cluster)
{
    long long defaults = object_number(cluster->plan, "defaults");
    bool is_new = !cluster->plan;

    EACH_INSTANCE (instance, cluster) {
        if (!instance->arbiter && instance_has_joined(instance)) {
            defaults = MAX(defaults, atoll(object_annotation(instance->claim, KUBE_DEFAULTS)));
            is_new = false;
        }
    }
    return is_new ? PLAN_DEFAULTS_NEWEST : defaults;
}

/* The plan keeps it while the StatefulSet is recreated for larger volumes. NULL: none was asked for. */
static json_t *last_restart(const struct cluster *cluster, bool arbiter)
{
    const json_t *set = cluster_object(cluster, "StatefulSet", arbiter ? "-arbiter" : "");

    return json_object_get(object_at(set, "spec.template.metadata.annotations"), KUBE_RESTARTED)
               ?: object_at(cluster->plan, PLAN_RESTARTED(arbiter));
}

/* The last formation that is known to have succeeded; 0: none. */
static long long last_formed(const struct cluster *cluster)
{
    long long formation =
        object_flag(cluster->plan, "formed") ? object_number(cluster->plan, "formation") : 0;

    EACH_INSTANCE (instance, cluster) {
        if (!object_is_terminating(instance->claim))
            formation = MAX(formation, atoll(object_annotation(instance->claim, KUBE_FORMATION)));
        if (volumes_shows_group(instance))
            formation = MAX(formation, object_number(instance->report, "formation"));
    }
    return formation;
}

/* A pod goes only after the leader has said that it is no member. */
static bool needs_pod(const struct cluster *cluster, const struct instance *instance, bool formed)
{
    if (instance_is_wanted(instance, cluster) || !formed)
        return instance_is_wanted(instance, cluster);
    if (cluster->led && !object_text(cluster->report, "changing")[0])
        return instance->member != NULL;
    return instance->listed || instance_is_planned(instance, cluster->plan) || instance_has_joined(instance);
}

/* The pods restart to form the group, and say nothing meanwhile. */
static bool keeps_data(const struct cluster *cluster)
{
    EACH_INSTANCE (instance, cluster)
        if (volumes_holds_data(cluster, instance))
            return true;
    return object_flag(cluster->plan, "kept") && volumes_find_untold(cluster);
}

json_t *plan_make(const struct cluster *cluster)
{
    long long succeeded = last_formed(cluster);
    long long formation = MAX(MAX(succeeded, 1), object_number(cluster->plan, "formation"));
    bool formed, kept, arbiter = false;
    unsigned size = 0;
    json_t *plan;

    if (!plan_why_no_reform(cluster))
        formation = MAX(formation, volumes_last_formation(cluster)) + 1;
    formed = formation == succeeded;
    kept = !formed && keeps_data(cluster);
    EACH_INSTANCE (instance, cluster) {
        if (instance->arbiter)
            arbiter = needs_pod(cluster, instance, formed);
        else if (needs_pod(cluster, instance, formed))
            size = instance->ordinal + 1;
    }
    plan = json_pack("{s:I s:b s:i s:b s:b s:I s:s s:O* s:O* s:o*}", "formation", formation, "formed", formed,
                     "size", (int)size, "arbiter", arbiter, "restore",
                     !formed && !kept && object_at(cluster->spec, "restore"), "defaults",
                     choose_defaults(cluster), "programsImage", default_programs(cluster),
                     PLAN_RESTARTED(false), last_restart(cluster, false), PLAN_RESTARTED(true),
                     last_restart(cluster, true), "kept", kept ? json_true() : NULL);
    if (object_at(cluster->spec, "programsImage")) {
        object_put(plan, "programsBefore", json_incref(object_at(plan, "programsImage")));
        object_put(plan, "programsImage", json_incref(object_at(cluster->spec, "programsImage")));
    }
    encryption_choose_stage(cluster, plan);
    return plan;
}
