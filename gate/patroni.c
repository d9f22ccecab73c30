#include "gate/patroni.h"

#include <string.h>

#include "common/base/ip_address.h"
#include "common/status/json.h"
#include "common/status/place.h"
#include "common/status/priority.h"
#include "common/status/status.h"

static bool is_replica(const Mha__NodeStatus *node)
{
    return strcmp(node->role, "replica") == 0;
}

static bool is_streaming(const Mha__NodeStatus *node)
{
    return is_replica(node) && node->database && node->database->receiving;
}

static const char *state_of(const Mha__NodeStatus *node)
{
    if (!node || (!node->self && !node->reachable))
        return "unknown";
    if (node->rebuild && node->rebuild->phase[0])
        return "creating replica";
    if (!node->database)
        return "unknown";
    if (node->database->state == MHA__DB_STATE__DB_DOWN)
        return "stopped";
    return node->database->state == MHA__DB_STATE__DB_UP ? "running" : "unknown";
}

/* The epoch plays the part of the timeline: another one after each promotion. */
static json_t *timeline_of(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    uint64_t epoch = is_replica(node) && node->database ? node->database->source_epoch : status_epoch(status);

    return json_integer((json_int_t)epoch);
}

#define POSTGRESQL "PostgreSQL "

/* "10.11.6-MariaDB" -> 101106, "PostgreSQL 15.4" -> 150004 */
static json_int_t version_number(const char *version)
{
    unsigned major = 0, minor = 0, patch = 0;

    if (sscanf(version, POSTGRESQL "%3u.%4u", &major, &minor) > 0)
        return (json_int_t)major * 10000 + minor;
    if (sscanf(version, "%3u.%2u.%2u", &major, &minor, &patch) < 2)
        return 0;
    return (json_int_t)major * 10000 + minor * 100 + patch;
}

/* The end of "1@0/3000148,2@0/5000060" in bytes; null for GTIDs, and where it is not known. */
static json_t *location_of(const char *position)
{
    const char *last = strrchr(position, '@');
    unsigned high, low;

    if (!last || sscanf(last, "@%8x/%8x", &high, &low) != 2)
        return json_null();
    return json_integer((json_int_t)((uint64_t)high << 32 | low));
}

static json_t *xlog_to_json(const Mha__DbObservation *database, bool primary)
{
    if (primary)
        return json_pack("{s:o}", "location", location_of(database->executed));
    return json_pack("{s:o s:o s:n s:b}", "received_location", location_of(database->received),
                     "replayed_location", location_of(database->executed), "replayed_timestamp", "paused",
                     !database->applying);
}

/* Those of gate.conf are known for this node only. */
static void add_tags(json_t *json, const struct status_view *view, const Mha__NodeStatus *node)
{
    unsigned priority = node_priority(view->status, node);
    json_t *tags = json_object();

    for (const char *const *tag = view->tags; node->self && tag && *tag; tag++) {
        const char *value = strchr(*tag, '=');
        char name[128];
        if (!value)
            continue;
        snprintf(name, sizeof name, "%.*s", (int)(value - *tag), *tag);
        value++;
        json_object_set_new(tags, name,
                            strcmp(value, "true") == 0    ? json_true()
                            : strcmp(value, "false") == 0 ? json_false()
                                                          : text_to_json(value));
    }
    if (priority != PRIORITY_DEFAULT)
        json_object_set_new(tags, "failover_priority", json_integer(priority));
    if (priority == PRIORITY_NEVER)
        json_object_set_new(tags, "nofailover", json_true());
    if (json_object_size(tags) > 0)
        json_object_set(json, "tags", tags);
    json_decref(tags);
}

static json_t *replication_to_json(const Mha__StatusReply *status)
{
    json_t *array = json_array();

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        char host[PLACE_HOST_BYTES];
        if (node->self || !node->reachable || !is_streaming(node))
            continue;
        place_of_node(node, host, sizeof host);
        json_array_append_new(array,
                              json_pack("{s:o s:o s:s s:s}", "application_name", text_to_json(node->name),
                                        "client_addr", text_to_json(host), "state", "streaming", "sync_state",
                                        node->in_sync ? "sync" : "async"));
    }
    return array;
}

/* For how long no majority was heard; UINT64_MAX: none ever was. */
static uint64_t majority_ms_ago(const Mha__StatusReply *status)
{
    uint64_t best = UINT64_MAX;
    unsigned voters = 0;

    for (size_t i = 0; i < status->n_nodes; i++)
        voters += status->nodes[i]->voter;
    for (size_t i = 0; i < status->n_nodes; i++) {
        uint64_t ms = status->nodes[i]->self ? 0 : status->nodes[i]->heard_ms_ago;
        unsigned heard = 0;
        for (size_t j = 0; j < status->n_nodes; j++) {
            const Mha__NodeStatus *node = status->nodes[j];
            bool ever = node->self || node->reachable || node->heard_ms_ago;
            heard += node->voter && ever && (node->self || node->heard_ms_ago <= ms);
        }
        if (heard > voters / 2 && ms < best)
            best = ms;
    }
    return best;
}

static json_t *majority_seen(const struct status_view *view)
{
    uint64_t ms = majority_ms_ago(view->status);
    uint64_t ago_us = ms == UINT64_MAX ? UINT64_MAX : view->now_us - view->heard_us + ms * 1000;

    return json_integer(ago_us < view->wall_us ? (json_int_t)((view->wall_us - ago_us) / 1000000) : 0);
}

json_t *patroni_node(const struct status_view *view)
{
    const Mha__StatusReply *status = view->status;
    const Mha__NodeStatus *self = status_view_self(view);
    bool primary = !status_view_not_primary(view);
    json_t *json;

    if (!status || !self)
        return json_pack("{s:s s:s}", "state", "unknown", "role", "replica");
    json = json_pack("{s:s s:s s:o s:o s:{s:o s:o s:o}}", "state",
                     primary || status_view_is_fresh(view) ? state_of(self) : "unknown", "role",
                     primary ? "primary" : "replica", "timeline", timeline_of(status, self), "dcs_last_seen",
                     majority_seen(view), "patroni", "version", text_to_json(self->program_version), "scope",
                     text_to_json(status->cluster), "name", text_to_json(self->name));
    if (self->database && version_number(self->database->version))
        json_object_set_new(json, "server_version", json_integer(version_number(self->database->version)));
    if (self->database && strchr(self->database->executed, '@'))
        json_object_set_new(json, "xlog", xlog_to_json(self->database, primary));
    if (!status_view_not_replica(view) && self->in_sync)
        json_object_set_new(json, "sync_standby", json_true());
    if (primary)
        json_object_set_new(json, "replication", replication_to_json(status));
    else if (!status_view_not_replica(view))
        json_object_set_new(json, "replication_state", json_string("streaming"));
    add_tags(json, view, self);
    if (status_pause(status))
        json_object_set_new(json, "pause", json_true());
    if (!status_has_open_primary(status))
        json_object_set_new(json, "cluster_unlocked", json_true());
    return json;
}

/* No member knows where another one's gate listens: it is taken to be configured as this one is. */
static json_t *api_url(const struct status_view *view, const char *host)
{
    char place[PLACE_HOST_BYTES + 8], url[sizeof place + 32];

    snprintf(url, sizeof url, "%s://%s/patroni", view->is_https ? "https" : "http",
             ip_host_print_port(host, view->port, place, sizeof place));
    return text_to_json(url);
}

static json_t *member_to_json(const struct status_view *view, const Mha__NodeStatus *node)
{
    bool leader = strcmp(node->role, "primary") == 0 && !(node->self && status_view_not_primary(view));
    const char *role = leader ? "leader" : is_replica(node) && node->in_sync ? "sync_standby" : "replica";
    const char *state = state_of(node);
    char host[PLACE_HOST_BYTES];
    json_t *json;

    if (strcmp(state, "running") == 0 && is_streaming(node))
        state = "streaming";
    place_of_node(node, host, sizeof host);
    json = json_pack("{s:o s:s s:s s:o s:o}", "name", text_to_json(node->name), "role", role, "state", state,
                     "host", text_to_json(host), "timeline", timeline_of(view->status, node));
    if (node->database_port)
        json_object_set_new(json, "port", json_integer(node->database_port));
    if (view->port)
        json_object_set_new(json, "api_url", api_url(view, host));
    if (!leader) {
        json_object_set_new(json, "lag", json_string("unknown"));
        json_object_set_new(json, "lag_ms",
                            strcmp(state, "streaming") == 0 ? json_integer((json_int_t)node->database->lag_ms)
                                                            : json_null());
    }
    add_tags(json, view, node);
    return json;
}

json_t *patroni_cluster(const struct status_view *view)
{
    json_t *members = json_array(), *json;

    for (size_t i = 0; i < view->status->n_nodes; i++)
        if (view->status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER)
            json_array_append_new(members, member_to_json(view, view->status->nodes[i]));
    json = json_pack("{s:o s:o}", "members", members, "scope", text_to_json(view->status->cluster));
    if (status_pause(view->status))
        json_object_set_new(json, "pause", json_true());
    return json;
}

json_t *patroni_history(const struct status_view *view)
{
    const Mha__ClusterState *state = view->status->state;
    json_t *array = json_array();

    for (size_t i = 0; state && i < state->n_history; i++) {
        const Mha__Change *change = state->history[i];
        char at[STATUS_TIME_BYTES], iso[STATUS_TIME_BYTES + 8];
        status_wall_time(change->at_us, at);
        /* Patroni's own form of UTC: older Pythons cannot read the "Z" */
        snprintf(iso, sizeof iso, "%.*s+00:00", (int)strcspn(at, "Z"), at);
        json_array_append_new(array,
                              json_pack("[o i o o o]", json_integer((json_int_t)change->epoch), 0,
                                        text_to_json(change->reason), at[0] ? json_string(iso) : json_null(),
                                        text_to_json(status_node_name(view->status, change->to))));
    }
    return array;
}

json_t *patroni_config(const struct status_view *view)
{
    const Mha__StatusReply *status = view->status;
    const Mha__SyncSet *sync = status->state ? status->state->sync : NULL;

    json_t *config = json_pack(
        "{s:b s:b s:i s:s s:o s:s s:o s:o}", "pause", status_pause(status) != NULL, "synchronous_mode",
        !status->durability_available, "synchronous_node_count", sync ? (int)sync->acks : 0, "durability",
        status->durability_available ? "available" : "quorum", "lag_most_ms",
        status->durability_available ? json_integer((json_int_t)status->lag_most_ms) : json_null(), "rejoin",
        status->rejoin_auto ? "auto" : "manual", "vip", text_or_null(status->vip), "feature_level",
        number_or_null(status->feature_level));

    for (size_t i = 0; i < status->n_settings; i++)
        if (!json_object_get(config, status->settings[i]->name))
            json_object_set_new(config, status->settings[i]->name,
                                setting_value_json(status->settings[i]->value));
    return config;
}
