#include "kube/operator/standing.h"

#include "common/base/moment.h"
#include "common/base/text.h"
#include "common/status/node_health.h"
#include "kube/operator/encryption.h"

bool standing_has_fault(const struct instance *instance)
{
    return instance->member && !object_flag(instance->member, "onlyNoted") &&
           health_cause_of_text(object_text(instance->member, "health")) != HEALTH_OK;
}

static bool refuses_login(const struct instance *instance)
{
    return object_at(instance->report, "notes.application") != NULL;
}

bool standing_is_troubled(const struct instance *instance)
{
    return standing_has_fault(instance) || refuses_login(instance);
}

/* Before the agent runs, the note tells of progress; afterwards, of a failure. */
static bool cannot_start(const struct instance *instance)
{
    return instance_failed_container(instance) ||
           (instance_is_running(instance) && object_at(instance->report, "member") &&
            object_at(instance->report, "notes.start"));
}

static enum standing judge_primary(const struct cluster *cluster, const struct instance *primary)
{
    bool alone = true, followed = false;

    EACH_INSTANCE (instance, cluster) {
        if (instance != primary && instance->member && !instance->arbiter) {
            alone = false;
            followed = followed || instance_is_well(instance);
        }
    }
    if (refuses_login(primary))
        return STANDING_UNFIT;
    return alone || followed ? STANDING_WORKS : STANDING_UNDECIDED;
}

static enum standing judge_replica(const struct instance *replica, const struct instance *primary)
{
    bool is_old = !object_at(replica->report, "volume"); /* the programs of 0.3.0 do not say "disconnected" */

    if (!instance_is_well(replica))
        return object_flag(replica->member, "disconnected") ||
                       (is_old && standing_has_fault(replica) && standing_has_fault(primary))
                   ? STANDING_DISCONNECTED
                   : STANDING_UNDECIDED;
    /* What the primary suffers from as well, such as a locked account, is not this pod's doing. */
    if ((refuses_login(replica) && !refuses_login(primary)) ||
        (standing_has_fault(replica) && !standing_has_fault(primary)) ||
        (encryption_is_ignored(replica) && object_at(primary->report, "tls")))
        return STANDING_UNFIT;
    return STANDING_WORKS;
}

enum standing standing_of(const struct cluster *cluster, const struct instance *instance)
{
    const struct instance *primary = cluster_primary(cluster);

    if (!instance_is_planned(instance, cluster->plan))
        return STANDING_UNDECIDED;
    if (!instance->pod)
        return STANDING_MISSING;
    if (object_is_terminating(instance->pod))
        return STANDING_TERMINATING;
    if (object_is(object_condition(instance->pod, "PodScheduled"), "status", "False"))
        return STANDING_UNSCHEDULED;
    if (cannot_start(instance))
        return STANDING_CANNOT_START;
    if (!primary || object_is_terminating(primary->pod) || !object_flag(instance->report, "member"))
        return STANDING_UNDECIDED;
    return instance == primary ? judge_primary(cluster, primary) : judge_replica(instance, primary);
}

unsigned standing_age_of(const struct cluster *cluster, const char *key, json_t *state)
{
    json_auto_t *taken = state;
    const char *path = SPRINTF("ages.%s", key);

    if (!json_equal(object_at(object_at(cluster->memory, path), "0"), taken))
        object_put(cluster->memory, path, json_pack("[O I]", taken, (json_int_t)cluster->now_us));
    return (unsigned)((cluster->now_us - (uint64_t)object_number(object_at(cluster->memory, path), "1")) /
                      SECOND_US);
}

unsigned standing_age_s(const struct cluster *cluster, const struct instance *instance)
{
    return standing_age_of(
        cluster, instance->name,
        json_sprintf("%d %s", standing_of(cluster, instance), object_text(instance->pod, "metadata.uid")));
}
