#include "kube/operator/trial.h"

#include "kube/operator/render.h"
#include "kube/operator/standing.h"

#define WORKING_S 10  /* a pod tries the login, and reports a failure, within that time */
#define PATIENCE_S 15 /* a trouble that is shorter may be part of a restart */

json_t *trial_name(const struct cluster *cluster, const json_t *plan)
{
    json_auto_t *choices = render_choices(cluster, plan);

    return object_digest(choices);
}

bool trial_is_open(const struct cluster *cluster, const json_t *plan)
{
    json_auto_t *choices = render_choices(cluster, plan);

    return object_at(plan, "proven") && !json_equal(object_at(plan, "proven"), choices);
}

static bool has_new_spec(const struct cluster *cluster, const json_t *plan, const struct instance *instance)
{
    return instance->pod && instance_is_planned(instance, plan) && !object_is_terminating(instance->pod) &&
           !render_is_outdated(cluster, plan, instance);
}

static bool has_proven_spec(const json_t *plan, const struct instance *instance)
{
    return render_has_choices(object_at(plan, "proven"), plan, instance);
}

static bool is_being_replaced(enum standing standing)
{
    return standing == STANDING_TERMINATING || standing == STANDING_MISSING;
}

static bool is_failing(enum standing standing)
{
    return standing == STANDING_UNSCHEDULED || standing == STANDING_CANNOT_START;
}

/* Such a pod would be created from the template that is meant for `except`. */
static bool another_is_coming(const struct cluster *cluster, const struct instance *except)
{
    EACH_INSTANCE (instance, cluster)
        if (instance != except && is_being_replaced(standing_of(cluster, instance)) &&
            standing_age_s(cluster, instance) < PATIENCE_S)
            return true;
    return false;
}

const struct instance *trial_subject(const struct cluster *cluster, const json_t *plan)
{
    if (!trial_is_open(cluster, plan))
        return NULL;
    EACH_INSTANCE (instance, cluster)
        if (object_is(plan, "trying", instance->name) ||
            (!instance->arbiter && has_new_spec(cluster, plan, instance)))
            return instance;
    return NULL;
}

static bool has_passed(const struct cluster *cluster, const json_t *plan)
{
    json_auto_t *name = trial_name(cluster, plan);
    unsigned needed_s = 0; /* for the first one, if every pod has it */

    EACH_INSTANCE (instance, cluster)
        if (object_at(plan, "proven") ||
            (instance_is_planned(instance, plan) && !has_new_spec(cluster, plan, instance)))
            needed_s = WORKING_S;
    EACH_INSTANCE (instance, cluster)
        if (!instance->arbiter && has_new_spec(cluster, plan, instance) &&
            standing_of(cluster, instance) == STANDING_WORKS && standing_age_s(cluster, instance) >= needed_s)
            return true;
    return object_is(name, "", object_annotation(cluster->resource, KUBE_SKIP_TRIAL));
}

/* Without a quorum no trial can pass, and the new spec may be the cure, unless that is failing too. */
static bool proven_has_stopped_working(const struct cluster *cluster, const json_t *plan)
{
    int balance = 0;

    EACH_INSTANCE (instance, cluster) {
        enum standing standing = standing_of(cluster, instance);
        bool fails = is_failing(standing) || standing == STANDING_MISSING;

        if (fails &&
            (has_new_spec(cluster, plan, instance) || object_is(cluster->plan, "trying", instance->name)))
            return false;
        fails = fails && (!instance->pod || has_proven_spec(plan, instance));
        if (instance_is_planned(instance, plan))
            balance += fails && standing_age_s(cluster, instance) >= PATIENCE_S ? -1 : 1;
    }
    return balance <= 0;
}

static void recall_proven(const struct cluster *cluster, json_t *plan)
{
    json_t *proven = cluster_proven(cluster);

    object_put(plan, "proven", json_incref(proven));
    object_put(plan, "provenBefore", json_incref(object_at(cluster->plan, "provenBefore")));
    if (!object_at(cluster->spec, "programsImage")) /* removing that field takes a failed one back */
        object_put(plan, "programsImage", json_incref(object_at(proven, "programsImage")));
}

/* A pod that cannot be created with the proven spec is the obvious one to try. */
static void keep_trying(const struct cluster *cluster, json_t *plan)
{
    const struct instance *chosen = NULL;

    EACH_INSTANCE (instance, cluster) {
        enum standing standing = standing_of(cluster, instance);

        if (object_is(cluster->plan, "trying", instance->name)
                ? is_being_replaced(standing) ||
                      cluster->warming /* the last operator may have stopped half way */
                : !chosen && standing == STANDING_MISSING &&
                      standing_age_s(cluster, instance) >= PATIENCE_S && !trial_subject(cluster, plan))
            chosen = instance;
    }
    if (chosen && !another_is_coming(cluster, chosen))
        object_put(plan, "trying", json_string(chosen->name));
}

void trial_judge(const struct cluster *cluster, json_t *plan)
{
    bool open;

    EACH_INSTANCE (instance, cluster)
        standing_age_s(cluster, instance);
    if (!object_flag(plan, "formed"))
        return;
    recall_proven(cluster, plan);
    open = trial_is_open(cluster, plan);
    if ((open || !object_at(plan, "proven")) && has_passed(cluster, plan)) {
        object_put(plan, "provenBefore", open ? object_digest(object_at(plan, "proven")) : NULL);
        object_put(plan, "proven", render_choices(cluster, plan));
    } else if (open && proven_has_stopped_working(cluster, plan)) {
        json_object_del(plan, "proven");
    } else if (open) {
        keep_trying(cluster, plan);
    }
}

/* It was created while the template was the subject's, or is left from an earlier trial. A donor that got the spec
 * for the subject's sake keeps it, or it would be given it again and again. */
static bool is_to_go_back(const struct cluster *cluster, const json_t *plan, const struct instance *instance)
{
    const struct instance *subject = trial_subject(cluster, plan);

    return subject && instance != subject && is_failing(standing_of(cluster, instance)) &&
           !has_proven_spec(plan, instance) && !object_flag(subject->member, "copiesFail");
}

/* A replica that is left from an earlier trial goes first, so that only one is ever at risk. */
static bool is_spared(const struct cluster *cluster, const json_t *plan, const struct instance *candidate)
{
    EACH_INSTANCE (instance, cluster)
        if (instance->pod && instance_is_planned(instance, plan) && !instance->arbiter &&
            instance != cluster_primary(cluster) && !has_proven_spec(plan, instance))
            return has_proven_spec(plan, candidate) && instance_is_well(candidate);
    return false;
}

bool trial_wants_restart(const struct cluster *cluster, const json_t *plan, const struct instance *instance)
{
    if (!trial_is_open(cluster, plan))
        return render_is_outdated(cluster, plan, instance);
    if (trial_subject(cluster, plan))
        return is_to_go_back(cluster, plan, instance);
    return render_is_outdated(cluster, plan, instance) && !another_is_coming(cluster, instance) &&
           !is_spared(cluster, plan, instance);
}

void trial_note_restart(const struct cluster *cluster, json_t *plan, const struct instance *instance)
{
    if (is_to_go_back(cluster, plan, instance))
        json_object_del(plan, "trying");
    else if (trial_is_open(cluster, plan))
        object_put(plan, "trying", json_string(instance->name));
}

/* A restart with the same choices cures nothing. The operator of 0.3.0 did not name them on its pods. */
static bool may_be_the_cause(const struct cluster *cluster, const json_t *plan, const struct instance *source)
{
    json_auto_t *name = trial_name(cluster, plan);
    const char *own = object_annotation(source->pod, KUBE_CHOICES);

    return own[0] ? !object_is(name, "", own)
                  : render_is_outdated(cluster, plan, source) && standing_is_troubled(source);
}

static bool is_going_back(const struct cluster *cluster, const json_t *plan)
{
    json_auto_t *name = trial_name(cluster, plan);

    return json_equal(name, object_at(plan, "provenBefore"));
}

/* Or else the new spec may be what keeps the replica away, and would break its source too. */
static bool is_trusted(const struct cluster *cluster, const json_t *plan)
{
    if (!object_at(plan, "proven"))
        return standing_is_troubled(cluster_primary(cluster));
    EACH_INSTANCE (instance, cluster)
        if (standing_of(cluster, instance) == STANDING_DISCONNECTED && has_proven_spec(plan, instance) &&
            standing_is_troubled(cluster_primary(cluster)))
            return true;
    return !trial_is_open(cluster, plan) || is_going_back(cluster, plan);
}

const struct instance *trial_source_to_restart(const struct cluster *cluster, const json_t *plan)
{
    const struct instance *primary = cluster_primary(cluster), *donor = NULL;
    bool followed = false, disconnected = false, uncopied = false, coming = false;

    EACH_INSTANCE (instance, cluster) {
        if (instance == primary || instance->arbiter || !instance_is_planned(instance, plan))
            continue;
        if (instance_is_well(instance) && !object_is_terminating(instance->pod)) {
            followed = true;
            donor = may_be_the_cause(cluster, plan, instance) ? instance : donor;
        } else if (has_new_spec(cluster, plan, instance) && object_flag(instance->member, "copiesFail") &&
                   !object_flag(instance->member, "copying")) {
            uncopied = true;
        } else {
            coming = true; /* it may become a donor that helps */
            disconnected = disconnected || (has_new_spec(cluster, plan, instance) &&
                                            standing_of(cluster, instance) == STANDING_DISCONNECTED &&
                                            standing_age_s(cluster, instance) >= PATIENCE_S);
        }
    }
    /* Copies may fail for the empty pod's own reasons, so only the user's going back puts the blame on a spec. */
    uncopied = uncopied && !coming && is_going_back(cluster, plan);
    if (!primary || !is_trusted(cluster, plan))
        return NULL;
    if (followed)
        return uncopied ? donor : NULL;
    return (disconnected || uncopied) && may_be_the_cause(cluster, plan, primary) ? primary : NULL;
}
