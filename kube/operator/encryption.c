#include "kube/operator/encryption.h"

#include <sys/param.h>

#include "common/base/text.h"
#include "kube/operator/render.h"

static enum tls_stage stage_of_pod(const struct instance *instance)
{
    return kube_tls_stage(object_annotation(instance->pod, KUBE_TLS_ANNOTATION));
}

static bool has_old_programs(const struct instance *instance)
{
    return instance->report && !object_at(instance->report, "tls");
}

enum tls_stage encryption_wanted(const struct cluster *cluster, const json_t *plan)
{
    const json_t *tls = object_at(cluster->spec, "tls");
    bool implied = object_number(plan, "defaults") >= ENCRYPTION_DEFAULTS || object_flag(tls, "required") ||
                   object_at(tls, "secretName") || object_at(tls, "names.0");

    if (object_at(tls, "enabled") ? !object_flag(tls, "enabled") : !implied)
        return TLS_OFF;
    return object_flag(tls, "required") || kube_tls_is_required_by_settings(cluster->spec) ? TLS_REQUIRED
                                                                                           : TLS_VERIFIED;
}

enum error_code encryption_check(const struct cluster *cluster, const json_t *plan, struct error *err)
{
    const char *clash = kube_tls_clashing_setting(cluster->spec);

    if (!clash || encryption_wanted(cluster, plan) == TLS_OFF)
        return ERR_OK;
    return error_set(
        err, ERR_INVALID,
        "spec.settings.%s clashes with the operator's TLS; remove it and use spec.tls.secretName, "
        "or set spec.tls.enabled to false",
        clash);
}

/* The stages that pods have, or would get if they were replaced now. */
struct spread {
    int lowest, highest; /* highest -1: there are none */
    bool old, able;      /* some pod's programs do not know TLS; some pod's do */
    bool unheard;        /* some pod's are not known */
};

static void widen_spread(struct spread *spread, enum tls_stage stage)
{
    spread->lowest = MIN(spread->lowest, (int)stage);
    spread->highest = MAX(spread->highest, (int)stage);
}

/* A Galera server with socket.dynamic cannot join peers of which some have that and some only TLS: it reaches one of
 * them as tcp:// and as ssl://, and is refused as a duplicate. Only the way down would ask for that. */
static bool must_stay_on(const struct cluster *cluster, const json_t *plan)
{
    return object_is(cluster->spec, "engine", "galera") && object_number(plan, "size") > 1 &&
           kube_tls_stage_in(cluster_proven(cluster)) >= TLS_VERIFIED;
}

static struct spread find_spread(const struct cluster *cluster, const json_t *plan)
{
    const json_t *proven = cluster_proven(cluster);
    struct spread spread = {.lowest = TLS_REQUIRED, .highest = -1};

    if (cluster->plan)
        widen_spread(&spread, kube_tls_stage_in(cluster->plan));
    if (proven)
        widen_spread(&spread, kube_tls_stage_in(proven));
    EACH_INSTANCE (instance, cluster) {
        if (instance->arbiter)
            continue;
        if (instance->pod)
            widen_spread(&spread, stage_of_pod(instance));
        spread.old |= has_old_programs(instance);
        spread.able |= object_at(instance->report, "tls") != NULL;
        spread.unheard |= !instance->report && instance_is_planned(instance, plan);
    }
    return spread;
}

static enum tls_stage find_next_stage(const struct cluster *cluster, const json_t *plan)
{
    const struct spread spread = find_spread(cluster, plan);
    int wanted = (int)encryption_wanted(cluster, plan);

    if (must_stay_on(cluster, plan))
        wanted = MAX(wanted, TLS_VERIFIED);
    if (spread.highest < 0)
        return (enum tls_stage)wanted;
    if (spread.old && !spread.able)
        return TLS_OFF;
    if (spread.highest == TLS_OFF && (spread.unheard || !object_at(cluster->memory, "tls.certificate")))
        return TLS_OFF;
    if (spread.old)
        wanted = MIN(wanted, cluster->plan ? (int)kube_tls_stage_in(cluster->plan) : spread.highest);
    if (!object_flag(plan, "formed") ||
        MAX(object_number(plan, "size"), object_number(cluster->plan, "size")) == 1)
        return (enum tls_stage)wanted;
    return (enum tls_stage)MIN(MAX(wanted, spread.highest - 1), spread.lowest + 1);
}

void encryption_choose_stage(const struct cluster *cluster, json_t *plan)
{
    enum tls_stage stage = find_next_stage(cluster, plan);

    if (stage != TLS_OFF)
        object_put(plan, KUBE_TLS_STAGE, json_string(kube_tls_stage_name(stage)));
}

bool encryption_is_used(const struct cluster *cluster, const json_t *plan)
{
    return encryption_wanted(cluster, plan) != TLS_OFF || find_spread(cluster, plan).highest > TLS_OFF;
}

bool encryption_is_ignored(const struct instance *instance)
{
    return stage_of_pod(instance) != TLS_OFF && has_old_programs(instance);
}

const char *encryption_stored_authorities(const struct cluster *cluster)
{
    const json_t *data = object_at(cluster_object(cluster, "ConfigMap", "-ca"), "data");

    return json_string_value(json_object_get(data, "ca.crt")) ?: "";
}

/* A container that does not run reads the Secret when it starts. */
const struct instance *encryption_find_behind(const struct cluster *cluster, const char *field,
                                              const json_t *mark)
{
    EACH_INSTANCE (instance, cluster)
        if (stage_of_pod(instance) != TLS_OFF && instance_is_running(instance) &&
            !object_is_terminating(instance->pod) && !has_old_programs(instance) &&
            !json_equal(object_at(object_at(instance->report, "tls"), field), mark))
            return instance;
    return NULL;
}

const char *encryption_why_stuck(const struct cluster *cluster, char message[SENTENCE_BYTES])
{
    const json_t *trouble = object_at(cluster->memory, "tls.trouble");

    if (!cluster->plan)
        return NULL;
    if (encryption_wanted(cluster, cluster->plan) == TLS_OFF) {
        if (!must_stay_on(cluster, cluster->plan))
            return NULL;
        snprintf(message, SENTENCE_BYTES,
                 "a running Galera cluster cannot give up TLS; set spec.tls.enabled to true again, or delete "
                 "the resource, which keeps its volumes, and create it again once its pods have ended");
        return "TlsStaysOn";
    }
    EACH_INSTANCE (instance, cluster)
        if (has_old_programs(instance) && instance_is_planned(instance, cluster->plan) &&
            !render_is_outdated(cluster, cluster->plan, instance)) {
            snprintf(message, SENTENCE_BYTES,
                     "the programs of %s are too old for TLS; set spec.programsImage to %s, or else "
                     "spec.tls.enabled to false",
                     instance->name, cluster->programs_image);
            return "ProgramsTooOld";
        }
    EACH_INSTANCE (instance, cluster)
        if (!trouble && object_at(instance->report, "tls.failure") &&
            !render_is_outdated(cluster, cluster->plan, instance)) {
            snprintf(message, SENTENCE_BYTES, "%s has not loaded the new certificate: %s", instance->name,
                     object_text(instance->report, "tls.failure"));
            return "CertificateNotLoaded";
        }
    if (!trouble)
        return NULL;
    snprintf(message, SENTENCE_BYTES, "%s", object_text(trouble, "message"));
    return object_text(trouble, "reason");
}

const char *encryption_why_pending(const struct cluster *cluster, char message[SENTENCE_BYTES])
{
    const json_t *state = object_at(cluster->memory, "tls");
    bool trusting = object_flag(state, "waits");
    const char *field = trusting ? "trusted" : "certificate";
    const struct instance *behind =
        state ? encryption_find_behind(cluster, field, object_at(state, field)) : NULL;

    if (kube_tls_stage_in(cluster->plan) != encryption_wanted(cluster, cluster->plan)) {
        snprintf(message, SENTENCE_BYTES, "waiting for all pods to report, before the next stage of TLS");
        return "Updating";
    }
    if (!behind && !trusting)
        return NULL;
    if (!behind)
        snprintf(message, SENTENCE_BYTES, "waiting for the ConfigMap %s-ca to get the new CA", cluster->name);
    else
        snprintf(message, SENTENCE_BYTES,
                 "waiting for %s to %s; the kubelet can take two minutes to update a pod's copy",
                 behind->name, trusting ? "trust the new CA" : "load the new certificate");
    return "RenewingCertificate";
}

const char *encryption_warning(const struct cluster *cluster)
{
    return object_text(cluster->memory, "tls.warning");
}
