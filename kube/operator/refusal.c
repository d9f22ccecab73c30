#include "kube/operator/refusal.h"

#include "common/group/settings.h"
#include "kube/api/sieve.h"
#include "kube/operator/declarations.h"
#include "kube/operator/encryption.h"
#include "kube/operator/plan.h"
#include "kube/operator/render.h"
#include "kube/pod/configure.h"

#define PLAN_WEIGHT_MAX (SIEVE_FIELD_MAX - 32 * 1024) /* the rest is for what a turn adds */

/* A plan that the cache cannot read would never be replaced. It will hold the proven choices, old and then new. */
static enum error_code check_plan(const struct cluster *cluster, const json_t *bare, struct error *err)
{
    json_auto_t *plan = json_deep_copy(bare);
    json_auto_t *text = NULL;
    json_auto_t *field = NULL;
    size_t weight;

    declarations_plan(cluster, plan);
    TRY(declarations_check(cluster, plan, err));
    object_put(plan, "proven", json_pack("[O? o?]", cluster_proven(cluster), render_choices(cluster, plan)));
    text = object_dump(plan);
    field = object_dump(text);
    weight = sieve_weigh(object_text(field, ""));
    if (weight <= PLAN_WEIGHT_MAX)
        return ERR_OK;
    return error_set(
        err, ERR_INVALID,
        "the spec is %zu%% too large for the cluster's plan, which holds about 1,000 grants; declare "
        "fewer in spec.accounts, or shorten spec.initSQL.text or spec.podTemplate",
        weight * 100 / PLAN_WEIGHT_MAX - 99);
}

enum error_code refusal_check(const struct cluster *cluster, json_t *plan, struct error *err)
{
    if (snprintf(NULL, 0, KUBE_MEMBER_HOST ":7420", cluster->instances[INSTANCES_MAX - 1].name, cluster->name,
                 cluster->namespace) >= GROUP_ADDRESS_BYTES)
        return error_set(
            err, ERR_INVALID,
            "the name and the namespace together are too long for a member's address; choose a shorter name");
    TRY(check_plan(cluster, plan, err));
    TRY(encryption_check(cluster, plan, err));
    TRY(render_check_templates(cluster, plan, err));
    return configure_check(cluster->spec, err);
}

/* Of a Service's template only the refused part is left out, so it plays no part in the check. */
json_t *refusal_stand_in(const struct cluster *cluster)
{
    const json_t *proven = cluster_proven(cluster);
    struct cluster former = *cluster;
    json_auto_t *spec = NULL, *plan = NULL;
    struct error err;

    if (!proven)
        return NULL;
    former.spec = spec = render_spec_with(cluster->spec, proven);
    if (kube_tls_stage_in(proven) == TLS_OFF)
        object_put(spec, "tls.enabled", json_false());
    declarations_keep_planned(cluster, spec);
    json_object_del(spec, "serviceTemplates");
    plan = plan_make(&former);
    if (refusal_check(&former, plan, &err) != ERR_OK)
        return NULL;
    object_put(spec, "serviceTemplates", json_incref(object_at(cluster->spec, "serviceTemplates")));
    return json_incref(spec);
}
