#include "kube/operator/rotation.h"

#include "common/base/text.h"
#include "kube/operator/secrets.h"

/* Each is the first pod of its kind, or NULL. */
struct survey {
    char proof[KUBE_PROOF_BYTES];
    const struct instance *lacking;   /* its copy of the Secret is another */
    const struct instance *noted;     /* it has said what is wrong */
    const struct instance *pending;   /* its server has other passwords */
    const struct instance *following; /* the same, and it would get what the primary sets */
    const struct instance *unsettled; /* it has not looked yet, or has the old key too */
    const struct instance *primary;
};

static bool has_passwords(const struct instance *instance, const char *state)
{
    return instance && object_is(instance->report, "secret.passwords", state);
}

static void count_pod(const struct instance *instance, struct survey *survey)
{
    const json_t *report = instance->report;

    if (object_at(report, "secret.proof") && !object_is(report, "secret.proof", survey->proof)) {
        survey->lacking = survey->lacking ?: instance;
        return;
    }
    if (object_at(report, "notes.secret"))
        survey->noted = survey->noted ?: instance;
    if (has_passwords(instance, KUBE_PASSWORDS_PENDING))
        survey->pending = survey->pending ?: instance;
    if (has_passwords(instance, KUBE_PASSWORDS_PENDING) && object_flag(instance->member, "well"))
        survey->following = survey->following ?: instance;
    if (!has_passwords(instance, KUBE_PASSWORDS_SET) || object_flag(report, "secret.oldKey"))
        survey->unsettled = survey->unsettled ?: instance;
}

/* false: a pod has old programs. One on a lost node would hold everything up; if it comes back, it catches up. */
static bool survey_pods(const struct cluster *cluster, struct survey *out)
{
    const json_t *secret = cluster_object(cluster, "Secret", "-mha4rdb");
    char values[KUBE_SECRET_VALUES][KUBE_SECRET_BYTES];

    *out = (struct survey){.primary = cluster_primary(cluster)};
    for (unsigned i = 0; i < KUBE_SECRET_VALUES; i++)
        secrets_decode(secret, kube_secret_names[i], values[i]);
    kube_secret_proof(values, out->proof);
    EACH_INSTANCE (instance, cluster) {
        if (instance->arbiter || !instance->report || !instance_is_running(instance) ||
            object_is_terminating(instance->pod) || object_flag(instance->member, "unreachable"))
            continue;
        if (!object_at(instance->report, "secret"))
            return false;
        count_pod(instance, out);
    }
    return true;
}

enum rotation rotation_judge(const struct cluster *cluster, char text[SENTENCE_BYTES], bool *refused)
{
    struct survey survey;

    *refused = false;
    if (!survey_pods(cluster, &survey) || !(survey.lacking || survey.noted || survey.unsettled))
        return ROTATION_DONE;
    *refused = survey.noted != NULL;
    if (survey.noted)
        snprintf(text, SENTENCE_BYTES, "%s", object_text(survey.noted->report, "notes.secret"));
    else if (survey.lacking)
        snprintf(
            text, SENTENCE_BYTES,
            "%s does not have the new values of the Secret %s-mha4rdb yet; the kubelet can take two minutes "
            "to update a pod's copy",
            survey.lacking->name, cluster->name);
    else if (survey.pending || !object_flag(survey.unsettled->report, "secret.oldKey"))
        snprintf(text, SENTENCE_BYTES,
                 "waiting until the server of %s has the passwords of the Secret %s-mha4rdb",
                 (survey.pending ?: survey.unsettled)->name, cluster->name);
    else
        snprintf(text, SENTENCE_BYTES, "%s keeps the old cluster.key until all members have the new one",
                 survey.unsettled->name);
    return survey.lacking || has_passwords(survey.primary, KUBE_PASSWORDS_PENDING) ? ROTATION_BEGUN
                                                                                   : ROTATION_ENDING;
}

json_t *rotation_plan(const struct cluster *cluster)
{
    struct survey survey;
    bool on_primary, to_set;

    if (!survey_pods(cluster, &survey) || !survey.pending || !survey.primary)
        return NULL;
    on_primary = object_is(survey.primary->report, "secret.proof", survey.proof) &&
                 has_passwords(survey.primary, KUBE_PASSWORDS_SET);
    to_set = survey.following && !survey.lacking;
    if (!on_primary && !to_set)
        return NULL;
    return json_pack("{s:s s:s* s:b}", "proof", survey.proof, "setBy", to_set ? survey.primary->name : NULL,
                     "onPrimary", on_primary);
}
