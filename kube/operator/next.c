#include "kube/operator/next.h"

#include <stdarg.h>

#include "common/status/node_health.h"
#include "kube/operator/render.h"

__attribute__((format(printf, 5, 6))) static bool choose_step(struct next *out, enum next_verb verb,
                                                              const struct seat *seat, const char *reason,
                                                              const char *format, ...)
{
    va_list arguments;

    *out = (struct next){.verb = verb, .seat = seat, .reason = reason};
    va_start(arguments, format);
    vsnprintf(out->message, sizeof out->message, format, arguments);
    va_end(arguments);
    return true;
}

/* Without a leader, they can only be ready to. */
static bool all_others_vote(const struct cluster *cluster, const struct seat *except)
{
    FOR_SEATS (seat, cluster) {
        bool runs = seat_is_running(seat) && !object_is_terminating(seat->pod) &&
                    (seat->arbiter || object_flag(seat->report, "member"));

        if (seat != except && (seat->listed || seat_has_joined(seat)) &&
            (!runs || (seat->member && !object_flag(seat->member, "votes"))))
            return false;
    }
    return true;
}

/* Whether a restart can harm nobody. Waiting for such a pod's health would keep a wrong spec in force. */
static bool is_idle(const struct cluster *cluster, const json_t *plan, const struct seat *seat)
{
    if (!object_flag(plan, "formed") || !seat_is_running(seat))
        return true;
    if (cluster->led && object_number(cluster->report, "epoch") == 0) /* it has never served */
        return true;
    if (cluster->led && !seat->member)
        return !object_text(cluster->report, "changing")[0];
    /* Without a primary, a running server may hold the only copy of acknowledged writes in its relay log. */
    return !cluster->warming && !cluster_primary(cluster) && !seat_is_ready(seat) &&
           object_at(seat->report, "notes.start") && all_others_vote(cluster, seat);
}

static bool is_to_restart(const struct cluster *cluster, const json_t *plan, const struct seat *seat)
{
    return render_is_outdated(cluster, plan, seat) && !object_is_terminating(seat->pod);
}

static bool restart_idle(const struct cluster *cluster, const json_t *plan, struct next *out)
{
    bool alone = object_number(plan, "size") == 1 && !object_flag(plan, "arbiter");

    FOR_SEATS (seat, cluster)
        if (is_to_restart(cluster, plan, seat) && (alone || is_idle(cluster, plan, seat)))
            return choose_step(out, NEXT_RESTART, seat, "Updating", "restarting %s", seat->name);
    return false;
}

/* A new group does not bootstrap an old Galera history by itself, because other servers may have more of it. By
 * having the group formed again, the user has said that those are gone. */
static bool initialise_galera(const struct cluster *cluster, const json_t *plan, struct next *out)
{
    FOR_SEATS (seat, cluster)
        if (object_number(plan, "formation") > 1 && object_is(cluster->report, "mostAdvanced", seat->name))
            return choose_step(out, NEXT_INIT, seat, "Reforming", "bootstrapping Galera from %s", seat->name);
    return false;
}

static bool admit_member(const struct cluster *cluster, struct next *out)
{
    /* An old claim that shows up empty may be a disk that failed to mount: that is for the user to judge. */
    FOR_SEATS (seat, cluster)
        if (seat_is_wanted(seat, cluster) && seat->joiner && seat->member && !seat_has_joined(seat))
            return choose_step(out, NEXT_REPLACE, seat, "Replacing", "admitting %s with its new volume",
                               seat->name);
    FOR_SEATS (seat, cluster)
        if (seat_is_wanted(seat, cluster) && seat->joiner && !seat->member)
            return choose_step(out, NEXT_ADD, seat, "Scaling", "adding %s", seat->name);
    FOR_SEATS (seat, cluster)
        if (seat_is_wanted(seat, cluster) && !seat->member)
            return choose_step(out, NEXT_WAIT, NULL, "Scaling", "waiting for %s to join", seat->name);
    return false;
}

static const struct seat *find_unwell(const struct cluster *cluster, const struct seat *except)
{
    FOR_SEATS (seat, cluster)
        if (seat_is_wanted(seat, cluster) && !seat_is_well(seat) && (!except || seat != except))
            return seat;
    return NULL;
}

static bool wait_for_others(const struct cluster *cluster, const char *reason, struct next *out)
{
    const struct seat *unwell = find_unwell(cluster, NULL);

    if (!cluster_primary(cluster))
        return choose_step(out, NEXT_WAIT, NULL, reason, "waiting for a primary");
    if (unwell)
        return choose_step(out, NEXT_WAIT, NULL, reason, "waiting for %s to be ready", unwell->name);
    return choose_step(out, NEXT_WAIT, NULL, reason, "waiting for the cluster to be redundant and settled");
}

static bool may_act(const struct cluster *cluster, const struct seat *on)
{
    return cluster_primary(cluster) && object_flag(cluster->report, "quiet") && !find_unwell(cluster, on);
}

/* A removed member's server counts for Galera's quorum until its pod has ended. */
static bool wait_for_removed(const struct cluster *cluster, const json_t *plan, struct next *out)
{
    FOR_SEATS (seat, cluster)
        if (seat->pod && !seat->member &&
            (!seat_is_planned(seat, plan) || object_text(cluster->report, "changing")[0]) &&
            object_flag(cluster->report, "outsiders"))
            return choose_step(out, NEXT_WAIT, NULL, "Scaling", "waiting for %s to end", seat->name);
    return false;
}

static bool shrink_cluster(const struct cluster *cluster, struct next *out)
{
    const struct seat *primary = cluster_primary(cluster), *leaving = NULL;

    /* One that is down goes first, which keeps the quorum. */
    FOR_SEATS (seat, cluster)
        if (seat->member && !seat_is_wanted(seat, cluster) && (!leaving || seat_is_well(leaving)))
            leaving = seat;
    if (!leaving)
        return false;
    if (!may_act(cluster, NULL))
        return wait_for_others(cluster, "Scaling", out);
    if (!seat_is_wanted(primary, cluster))
        return choose_step(out, NEXT_SWITCHOVER, cluster->seats, "Scaling",
                           "moving the primary from %s to %s", primary->name, cluster->seats[0].name);
    return choose_step(out, NEXT_REMOVE, leaving, "Scaling", "removing %s", leaving->name);
}

/* Every pod must say so, because the leader's report may be older than the last restart. */
static bool is_redundant(const struct cluster *cluster)
{
    FOR_SEATS (seat, cluster)
        if (seat->member && !seat->arbiter && !object_flag(seat->report, "redundant"))
            return false;
    return true;
}

/* A pod has the new spec and is not well, so that spec may break the next one too. */
static bool is_stalled(const struct cluster *cluster, const json_t *plan)
{
    FOR_SEATS (seat, cluster)
        if (seat->member && !seat->arbiter && !render_is_outdated(cluster, plan, seat) && !seat_is_well(seat))
            return true;
    return false;
}

/* Galera has a quorum of its own, in which a donor or a joiner counts though it is not ready. */
static bool component_needs(const struct cluster *cluster, const struct seat *leaving)
{
    int balance = 0;

    FOR_SEATS (seat, cluster)
        if (seat->member)
            balance += seat != leaving && seat_is_well(seat) ? 1 : -1;
    return object_flag(leaving->member, "inComponent") && balance <= 0;
}

/* The update may be the cure for what keeps the cluster from being redundant. But a replica that only lags still
 * acknowledges. */
static bool may_update(const struct cluster *cluster, const json_t *plan, const struct seat *seat)
{
    if (component_needs(cluster, seat))
        return false;
    if (!seat_is_ready(seat) && !object_flag(seat->member, "well"))
        return cluster_primary(cluster) && all_others_vote(cluster, seat) && !is_stalled(cluster, plan);
    return may_act(cluster, seat) &&
           (is_redundant(cluster) || health_cause_of_text(object_text(seat->member, "health")) != HEALTH_OK);
}

static bool update_pods(const struct cluster *cluster, const json_t *plan, struct next *out)
{
    const struct seat *primary = cluster_primary(cluster);
    unsigned outdated = 0;

    FOR_SEATS (seat, cluster) {
        outdated += render_is_outdated(cluster, plan, seat);
        if (seat != primary && is_to_restart(cluster, plan, seat) && may_update(cluster, plan, seat))
            return choose_step(out, NEXT_RESTART, seat, "Updating", "restarting %s", seat->name);
    }
    if (outdated == 1 && primary && is_to_restart(cluster, plan, primary) &&
        may_update(cluster, plan, primary))
        return choose_step(out, NEXT_SWITCHOVER, NULL, "Updating", "moving the primary away from %s",
                           primary->name);
    return outdated && wait_for_others(cluster, "Updating", out);
}

static bool wait_for_rest(const struct cluster *cluster, struct next *out)
{
    double size = object_quantity(cluster->spec, "storage.size");

    FOR_SEATS (seat, cluster) {
        if (!seat_is_wanted(seat, cluster)) {
            if (seat->pod)
                return choose_step(out, NEXT_WAIT, NULL, "Scaling", "waiting for %s to end", seat->name);
        } else if (!seat_is_well(seat) || object_is_terminating(seat->claim)) {
            return wait_for_others(cluster, "PodNotReady", out);
        } else if (!seat->arbiter && object_quantity(seat->claim, "status.capacity.storage") < size) {
            return choose_step(out, NEXT_WAIT, NULL, "GrowingVolumes",
                               "the volume of %s has not grown yet; see kubectl describe pvc data-%s",
                               seat->name, seat->name);
        }
    }
    return false;
}

void next_choose(const struct cluster *cluster, const json_t *plan, struct next *out)
{
    *out = (struct next){0};
    if (restart_idle(cluster, plan, out))
        return;
    if (!object_flag(plan, "formed"))
        choose_step(out, NEXT_WAIT, NULL, "Starting", "waiting for all pods, to form the cluster");
    else if (!cluster->led)
        choose_step(out, NEXT_WAIT, NULL, "NoLeader", "waiting for a leader's report");
    else if (!initialise_galera(cluster, plan, out) && !admit_member(cluster, out) &&
             !wait_for_removed(cluster, plan, out) && !shrink_cluster(cluster, out) &&
             !update_pods(cluster, plan, out))
        wait_for_rest(cluster, out);
}

json_t *next_order(const struct cluster *cluster, const struct next *next)
{
    static const char *const verbs[] = {[NEXT_ADD] = "add",
                                        [NEXT_REPLACE] = "replace",
                                        [NEXT_REMOVE] = "remove",
                                        [NEXT_SWITCHOVER] = "switchover",
                                        [NEXT_INIT] = "init"};

    if (!verbs[next->verb])
        return NULL;
    return json_pack("{s:s s:s s:s s:I}", "verb", verbs[next->verb], "node",
                     next->seat ? next->seat->name : "", "id",
                     next->seat ? object_text(next->seat->joiner, "id") : "", "term",
                     object_number(cluster->report, "term"));
}
