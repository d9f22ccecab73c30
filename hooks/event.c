#include "hooks/event.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "common/status/drained.h"
#include "common/status/json.h"
#include "common/status/status.h"
#include "common/status/view.h"

#define COPY(out, text) snprintf(out, sizeof(out), "%s", text)

static const Mha__ClusterState *state_of(const Mha__StatusReply *status)
{
    static const Mha__ClusterState none = MHA__CLUSTER_STATE__INIT;

    return status->state ? status->state : &none;
}

static void fill_place(const Mha__StatusReply *status, uint64_t id, struct event_place *out)
{
    const Mha__NodeStatus *node = status_find_node(status, id);

    if (!node)
        return;
    COPY(out->name, node->name);
    out->in_maintenance = node_is_drained(status, node);
    out->port = place_of_node(node, out->host, sizeof out->host);
    ip_host_print_port(out->host, out->port, out->address, sizeof out->address);
}

static void add_host(char *list, size_t size, const char *text)
{
    text_append(list, size, "%s%s", list[0] ? "," : "", text);
}

static void list_hosts(struct hook_event *event, const Mha__StatusReply *status)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        bool heard = node->self || node->reachable;
        struct event_place it = {0};

        if (node->kind == MHA__MEMBER_KIND__MEMBER_ARBITER)
            continue;
        fill_place(status, node->id, &it);
        if (heard && strcmp(it.name, event->new.name) != 0)
            add_host(event->new_replicas, sizeof event->new_replicas, it.host);
        if (strcmp(it.name, event->old.name) == 0)
            continue;
        event->replica_count++;
        add_host(event->replicas, sizeof event->replicas, it.address);
        if (!heard)
            add_host(event->lost, sizeof event->lost, it.address);
    }
}

/* The change that made the primary of `epoch`; NULL: it is none, or forgotten. */
static const Mha__Change *find_change(const Mha__StatusReply *status, uint64_t epoch, size_t *index)
{
    const Mha__ClusterState *state = state_of(status);

    for (size_t i = state->n_history; i-- > 0;)
        if (state->history[i]->epoch == epoch) {
            *index = i;
            return state->history[i];
        }
    return NULL;
}

static void take_change(struct hook_event *event, const Mha__Change *change)
{
    event->change = status_change_name(change->kind);
    COPY(event->reason, change->reason);
    COPY(event->by, change->by);
    if (change->at_us)
        status_wall_time(change->at_us, event->at);
    event->outage_us = change->outage_us;
    event->may_lose = change->kind == MHA__CHANGE_KIND__CHANGE_FORCED ||
                      change->kind == MHA__CHANGE_KIND__CHANGE_RESTORE ||
                      change->kind == MHA__CHANGE_KIND__CHANGE_LOSSY_FAILOVER;
}

static json_t *place_to_json(const struct event_place *place)
{
    return place->name[0] ? json_pack("{s:o s:o s:i}", "name", text_to_json(place->name), "host",
                                      text_to_json(place->host), "port", (int)place->port)
                          : json_null();
}

/* `change`: its index in the history, if it is `known` there. */
static char *make_json(const struct hook_event *event, const Mha__StatusReply *status, bool known,
                       size_t change)
{
    json_t *history = known ? history_to_json(status) : NULL;
    json_t *found = history ? json_incref(json_array_get(history, change)) : json_null();
    json_t *json =
        json_pack("{s:s s:o s:o s:o s:s s:I s:o s:o s:o s:o s:o}", "event", hook_names[event->kind],
                  "event_id", text_to_json(event->id), "cluster", text_to_json(event->cluster), "node",
                  text_to_json(event->node), "role", event->role, "epoch", (json_int_t)event->epoch, "reason",
                  text_to_json(event->reason), "by", text_to_json(event->by), "old_primary",
                  place_to_json(&event->old), "new_primary", place_to_json(&event->new), "change", found);
    char *text = json ? json_dumps(json, STATUS_JSON_FLAGS) : NULL;

    json_decref(history);
    json_decref(json);
    return text;
}

static void begin_event(struct hook_event *event, enum hook_kind kind, uint64_t epoch,
                        const struct hook_told *told, const struct status_view *view)
{
    const Mha__NodeStatus *self = status_view_self(view);

    memset(event, 0, sizeof *event);
    event->kind = kind;
    event->epoch = epoch;
    COPY(event->cluster, view->status->cluster);
    COPY(event->node, self->name);
    COPY(event->vip, view->status->vip);
    event->role = !status_view_not_primary(view)                              ? "primary"
                  : kind == HOOK_FENCED || strcmp(self->role, "primary") == 0 ? "closed"
                                                                              : "replica";
    event->paused = status_pause(view->status) != NULL;
    event->change = "";
    status_wall_time(view->wall_us, event->at);
    snprintf(event->id, sizeof event->id, "%s-%s-%" PRIu64 "-%s-%" PRIu64, event->cluster, event->node, epoch,
             hook_names[kind], told->count + 1);
}

/* `lost`: the epoch that the change ended, or will end. */
static bool finish_event(struct hook_event *event, const struct status_view *view, uint64_t lost, bool known,
                         size_t change)
{
    snprintf(event->recovery, sizeof event->recovery, "%s-%" PRIu64, event->cluster, lost);
    list_hosts(event, view->status);
    event->json = make_json(event, view->status, known, change);
    return event->json != NULL;
}

bool hook_event_make(struct hook_event *event, const struct next *next, const struct hook_told *told,
                     const struct status_view *view)
{
    const Mha__StatusReply *status = view->status;
    const Mha__ClusterState *state = state_of(status);
    const Mha__NodeStatus *self = status_view_self(view);
    bool is_change = next->kind == HOOK_PROMOTED || next->kind == HOOK_DEMOTED;
    size_t index = 0;
    const Mha__Change *change = is_change ? find_change(status, next->epoch, &index) : NULL;
    uint64_t lost = next->epoch, old = 0;

    begin_event(event, next->kind, next->epoch, told, view);
    switch (next->kind) {
    case HOOK_PROMOTED:
        fill_place(status, self->id, &event->new);
        if (change && change->from != change->to)
            old = change->from;
        break;
    case HOOK_DEMOTED:
        fill_place(status, state->primary->node, &event->new);
        old = self->id;
        break;
    case HOOK_FAILOVER_BEGUN:
        fill_place(status, self->id, &event->new);
        /* fall through */
    default: { /* the primary of that epoch */
        const Mha__Change *its = find_change(status, next->epoch, &index);
        old = its ? its->to : next->kind == HOOK_FENCED ? self->id : state->primary->node;
        event->change = "failover";
        COPY(event->reason, status->summary);
        COPY(event->by, "automatic");
    }
    }
    fill_place(status, old, &event->old);
    if (change) {
        take_change(event, change);
        lost = index ? state->history[index - 1]->epoch : 0;
    }
    return finish_event(event, view, lost, change != NULL, index);
}

bool hook_event_make_before(struct hook_event *event, const struct hook_told *told,
                            const struct status_view *view, const char *to, const char *by)
{
    const Mha__StatusReply *status = view->status;
    const Mha__NodeStatus *target = status_find_name(status, to);

    begin_event(event, HOOK_BEFORE_SWITCHOVER, status_epoch(status), told, view);
    event->change = status_change_name(MHA__CHANGE_KIND__CHANGE_SWITCHOVER);
    COPY(event->reason, "an operator asked for it");
    COPY(event->by, by);
    fill_place(status, status_view_self(view)->id, &event->old);
    fill_place(status, target ? target->id : 0, &event->new);
    return finish_event(event, view, event->epoch, false, 0);
}

void hook_event_free(struct hook_event *event)
{
    free(event->json);
    event->json = NULL;
    event->kind = HOOK_NONE;
}
