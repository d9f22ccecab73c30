#include "kube/operator/tokens.h"

#include <string.h>

#include "common/base/moment.h"
#include "common/base/text.h"
#include "kube/operator/plan.h"
#include "kube/operator/standing.h"

#define REASON "TokensRevoked"
#define RENEWED_S 3600  /* the kubelet renews a token after 48 minutes */
#define REMEMBERED_S 15 /* the API server accepts a token for 10 s after it has checked it */
#define SILENT_S 45     /* a follower reports every 30 s */
#define STRANDED_S 15

static const json_t *account_of(const struct cluster *cluster)
{
    const json_t *account = cluster_object(cluster, "ServiceAccount", "-mha4rdb");

    return object_is_terminating(account) ? NULL : account;
}

/* 0: it is no time. */
static uint64_t time_s(const char *text)
{
    struct error ignored;
    uint64_t wall_us;

    return moment_parse(text, &wall_us, &ignored) == ERR_OK ? wall_us / SECOND_US : 0;
}

static unsigned silence_s(const struct cluster *cluster, const struct instance *instance)
{
    return standing_age_of(cluster, SPRINTF("silence of %s", instance->name),
                           json_pack("[s I]", object_text(instance->pod, "metadata.uid"),
                                     object_number(instance->report, "sequence")));
}

static bool is_locked_out(const struct cluster *cluster, const struct instance *instance)
{
    const json_t *account = account_of(cluster);
    uint64_t created = time_s(object_text(account, "metadata.creationTimestamp"));
    unsigned silent_s = silence_s(cluster, instance);
    unsigned known_s = standing_age_of(cluster, "account", json_string(object_text(account, "metadata.uid")));

    if (!instance->pod || object_is_terminating(instance->pod) ||
        !instance_is_planned(instance, cluster->plan))
        return false;
    if (instance->report && silent_s < SILENT_S && silent_s + REMEMBERED_S <= known_s)
        return false;
    return !account || (time_s(object_text(instance->pod, "metadata.creationTimestamp")) < created &&
                        time_s(cluster->wall_time) < created + RENEWED_S);
}

static bool gets_the_writers(const struct cluster *cluster, const struct instance *instance)
{
    return instance_has_address(instance,
                                object_text(cluster_slice(cluster, true, 0), "endpoints.0.addresses.0"));
}

/* Normally all pods must be ready. But if most are, there is a primary; and if the Service does not lead to any of
 * them, that primary is locked out, and the application has nothing left to lose. */
bool tokens_choose_restart(const struct cluster *cluster, struct next *out)
{
    const struct instance *chosen = NULL;
    bool settled = true, served = false, stranded;
    int balance = 0;

    EACH_INSTANCE (instance, cluster) {
        bool locked_out = is_locked_out(cluster, instance), ready = instance_is_ready(instance);

        if (!instance_is_planned(instance, cluster->plan))
            continue;
        balance += ready ? 1 : -1;
        served = served || (ready && gets_the_writers(cluster, instance));
        settled = settled && ready &&
                  (locked_out || instance->arbiter || object_flag(instance->report, "redundant"));
        if (locked_out && ready && (!chosen || gets_the_writers(cluster, chosen)))
            chosen = instance;
    }
    stranded = !served && balance > 0;
    stranded = standing_age_of(cluster, "stranded", json_boolean(stranded)) >= STRANDED_S && stranded;
    if (!chosen || !account_of(cluster) || plan_has_one_pod(cluster->plan) || !(settled || stranded))
        return false;
    *out =
        (struct next){.verb = NEXT_RESTART, .instance = chosen, .reason = REASON, .despite_budget = !settled};
    snprintf(out->message, sizeof out->message,
             "restarting %s, whose token ended with the ServiceAccount that was deleted", chosen->name);
    return true;
}

static bool explain_lockout(const struct cluster *cluster, const char *status, struct verdict *verdict)
{
    char names[INSTANCES_MAX * KUBE_NAME_BYTES] = "";
    struct verdict old = *verdict;

    EACH_INSTANCE (instance, cluster)
        if (is_locked_out(cluster, instance))
            text_append(names, sizeof names, " %s", instance->name);
    if (!names[0] || old.needs_user)
        return false;
    *verdict =
        (struct verdict){.status = status, .reason = REASON, .needs_user = plan_has_one_pod(cluster->plan)};
    text_append(
        verdict->message, sizeof verdict->message,
        "the ServiceAccount %s-mha4rdb was deleted, so pods that are older can neither report nor move "
        "the Service until the kubelet renews their tokens, within an hour.%s To replace them at once, "
        "which stops writes meanwhile, run: kubectl delete -n %s pod%s",
        cluster->name,
        plan_has_one_pod(cluster->plan) ? ""
                                        : " The operator replaces them in turn, while all pods are ready.",
        cluster->namespace, names);
    if (strcmp(old.status, "False") == 0) {
        verdict->status = old.status;
        sentence_append(verdict->message, old.message);
    }
    return true;
}

void tokens_judge_ready(const struct cluster *cluster, struct verdict *verdict)
{
    explain_lockout(cluster, "Unknown", verdict);
}

void tokens_judge_up_to_date(const struct cluster *cluster, struct verdict *verdict)
{
    explain_lockout(cluster, "False", verdict);
}

void tokens_judge_redundant(const struct cluster *cluster, struct verdict *verdict)
{
    if (explain_lockout(cluster, "False", verdict) || strcmp(verdict->status, "True") != 0)
        return;
    EACH_INSTANCE (instance, cluster) {
        if (!instance->member || instance->arbiter || silence_s(cluster, instance) < SILENT_S)
            continue;
        *verdict = (struct verdict){.status = "False", .reason = "NoReport"};
        snprintf(
            verdict->message, sizeof verdict->message,
            "%s has not reported for %d s, so after a failover it might not move the Service; to see why, "
            "run: kubectl logs -n %s %s",
            instance->name, SILENT_S, cluster->namespace, instance->name);
        return;
    }
}
