#include "kube/operator/volumes.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* NULL: its pod has not said. */
static const json_t *volume_of(const struct instance *instance)
{
    return object_at(instance->report, "volume");
}

/* A removed member keeps its Raft state. */
static bool is_given_up(const struct instance *instance)
{
    return object_is_terminating(instance->claim) ||
           (strcmp(object_annotation(instance->claim, KUBE_JOINED), "false") == 0 &&
            !object_flag(instance->report, "member"));
}

static bool says_member(const struct instance *instance)
{
    return object_flag(instance->report, "member") || object_flag(volume_of(instance), "member");
}

bool volumes_holds_member(const struct cluster *cluster, const struct instance *instance)
{
    const json_t *volume = volume_of(instance);

    if (!volume)
        return instance_has_joined(instance);
    return says_member(instance) && !object_at(volume, "owner") && !is_given_up(instance) &&
           object_number(volume, "formation") >= object_number(cluster->plan, "formation");
}

bool volumes_holds_data(const struct cluster *cluster, const struct instance *instance)
{
    if (instance->arbiter)
        return false;
    if (volume_of(instance))
        return object_flag(volume_of(instance), "data") && !is_given_up(instance);
    /* The pods that restore have shown that the marks are wrong. */
    return instance_has_joined(instance) && !object_flag(cluster->plan, "restore");
}

bool volumes_shows_group(const struct instance *instance)
{
    return (says_member(instance) || object_at(volume_of(instance), "owner")) &&
           !object_is_terminating(instance->pod);
}

bool volumes_is_changing(const struct cluster *cluster, const struct instance *instance)
{
    if (!volume_of(instance) || object_is_terminating(instance->claim))
        return object_flag(instance->report, "member") && !instance_has_joined(instance);
    return says_member(instance) && !object_flag(volume_of(instance), "found") &&
           !(instance_has_joined(instance) && atoll(object_annotation(instance->claim, KUBE_FORMATION)) ==
                                                  object_number(cluster->plan, "formation"));
}

const struct instance *volumes_find_untold(const struct cluster *cluster)
{
    /* Of 0.3.0's programs, an agent says whether it is a member, and an arbiter nothing. */
    EACH_INSTANCE (instance, cluster)
        if (instance_is_planned(instance, cluster->plan) && !volume_of(instance) &&
            !object_at(instance->report, "member") && !(instance->arbiter && instance_is_running(instance)))
            return instance;
    return NULL;
}

const struct instance *volumes_find_unknown(const struct cluster *cluster)
{
    EACH_INSTANCE (instance, cluster)
        if (instance_has_joined(instance))
            return NULL;
    return volumes_find_untold(cluster);
}

long long volumes_last_formation(const struct cluster *cluster)
{
    long long formation = 0;

    EACH_INSTANCE (instance, cluster)
        formation = MAX(formation, object_number(volume_of(instance), "formation"));
    return formation;
}
