#include "agent/join/steps.h"

#include <stdio.h>
#include <string.h>

#include "agent/join/site.h"
#include "common/status/status.h"

#define CAUGHT_UP_MS 2000

static void set_member_change(struct join_next *out, Mha__MemberChange kind, const char *name, bool drain)
{
    out->what = JOIN_NEXT_CHANGE;
    mha__member_request__init(&out->change);
    out->change.change = kind;
    out->change.name = (char *)name;
    out->change.drain = drain;
    snprintf(out->text, sizeof out->text, "%s is being %s", name,
             kind == MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE ? "removed" : "added");
}

void join_next_to_enter(const struct admission *admission, const struct admission_cluster *cluster,
                        const Mha__JoinRequest *asked, bool presented, uint64_t now_us, struct join_next *out)
{
    const struct admission_place place = admission_find_place(admission, cluster, asked);
    const struct group_member *old = place.predecessor_first ? place.predecessor : place.itself;
    bool named = old && old->id == admission->replaces_id;

    *out = (struct join_next){.what = JOIN_NEXT_WAIT};
    if (place.itself && place.itself->connected)
        out->what = JOIN_NEXT_DONE;
    else if (!presented && place.itself)
        snprintf(out->text, sizeof out->text, "%s cannot connect to it at %s: %s", cluster->self,
                 place.itself->address, place.itself->trouble);
    else if (!presented)
        snprintf(out->text, sizeof out->text, "its %s has not connected to %s",
                 asked->arbiter ? "arbiter" : "agent", cluster->self);
    else if (!old)
        set_member_change(out, MHA__MEMBER_CHANGE__MEMBER_CHANGE_ADD, asked->name, false);
    else if (!admission_may_displace(cluster, old, out->text))
        out->what = JOIN_NEXT_REFUSE;
    else if (!named && !place.itself && old->heard_us && now_us < old->heard_us + JOIN_SILENT_US)
        snprintf(out->text, sizeof out->text, "%s at %s was running a moment ago", old->name, old->address);
    else if (strcmp(old->name, asked->name) == 0 && old->arbiter == asked->arbiter &&
             !(named && old->arbiter))
        /* Never drained: a server that still acknowledges would go on doing so, with its namesake's account. */
        set_member_change(out, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REPLACE, old->name, false);
    else
        set_member_change(out, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE, old->name, true);
}

/* Without `leaving`, would a replica still have what the primary commits? */
static bool has_other_replica(const Mha__StatusReply *status, uint64_t leaving)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        const Mha__DbObservation *db = node->database;
        if (node->id != leaving && node != status_primary(status) && (node->self || node->reachable) && db &&
            db->receiving && db->applying && (node->in_sync || db->lag_ms <= CAUGHT_UP_MS))
            return true;
    }
    return false;
}

void join_next_to_take_over(const struct admission *admission, const struct admission_cluster *cluster,
                            const Mha__JoinRequest *asked, const Mha__StatusReply *status,
                            struct join_next *out)
{
    const struct admission_place place = admission_find_place(admission, cluster, asked);
    const struct group_member *old = place.predecessor;
    char why[ADMISSION_TEXT_BYTES - 40];

    *out = (struct join_next){.what = JOIN_NEXT_WAIT};
    if (!place.itself || !place.itself->connected)
        snprintf(out->text, sizeof out->text, "%s is not connected to %s", asked->name, cluster->self);
    else if (old && !old->arbiter && !has_other_replica(status, old->id))
        snprintf(out->text, sizeof out->text, "%s stays until another replica has caught up", old->name);
    else if (old)
        set_member_change(out, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE, old->name, true);
    else if (join_count_near(cluster) >= 3 && !status_bears_a_failure(status, why, sizeof why))
        snprintf(out->text, sizeof out->text, "the cluster is not redundant yet: %s", why);
    else
        out->what = JOIN_NEXT_DONE;
}
