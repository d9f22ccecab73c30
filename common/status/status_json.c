#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/moment.h"
#include "common/status/addresses.h"
#include "common/status/galera.h"
#include "common/status/jobs_verdict.h"
#include "common/status/json.h"
#include "common/status/priority.h"
#include "common/status/status.h"

/* The field names are part of mhactl's interface, documented in mhactl(1): they are added to, never changed.
 * A value that is not known or does not apply is null. Identities are 64 bits wide, more than many readers of
 * JSON keep in a number: they are text. */

static json_t *identity_json(uint64_t id)
{
    char hex[17];

    if (id == 0)
        return json_null();
    snprintf(hex, sizeof hex, "%016" PRIx64, id);
    return json_string(hex);
}

static json_t *number_json(uint64_t value)
{
    return json_integer((json_int_t)value);
}

static json_t *lines_json(const char *value)
{
    json_t *array = json_array();

    while (*value) {
        size_t length = strcspn(value, "\n");
        if (length > 0) {
            char *line = strndup(value, length);
            json_array_append_new(array, line ? text_to_json(line) : NULL);
            free(line);
        }
        value += length + (value[length] == '\n');
    }
    return array;
}

/* null: this server does not tell. */
static json_t *acknowledgers_to_json(const Mha__DbObservation *database)
{
    json_t *array;

    if (!database->acknowledgers_known)
        return json_null();
    array = json_array();
    for (size_t i = 0; i < database->n_acknowledgers; i++)
        json_array_append_new(array, text_to_json(database->acknowledgers[i]));
    return array;
}

static json_t *database_to_json(const Mha__DbObservation *database)
{
    if (!database)
        return json_null();
    /* "o" with a NULL value fails the whole pack: no half-filled object leaves here. */
    return json_pack(
        "{s:s s:o s:o s:o s:o s:b s:b s:b s:b s:b s:b s:o s:o s:i s:b s:o s:i s:i s:o s:o s:b s:b s:b s:o "
        "s:o s:b "
        "s:o "
        "s:b s:b s:b "
        "s:o s:o s:o}",
        "state", status_database_name(database->state), "trouble", text_or_null(database->trouble),
        "trouble_kind", text_or_null(status_trouble_name(database->trouble_kind)), "version",
        text_or_null(database->version), "incarnation", identity_json(database->incarnation), "read_only",
        database->read_only, "fenced", database->fenced, "empty", database->empty, "foreign",
        database->foreign, "started_to_follow", database->started_to_follow, "open", database->open,
        "written_epoch", number_json(database->written_epoch), "written_epoch_position",
        text_or_null(database->written_epoch_position), "acks", (int)database->acks, "acks_enforced",
        database->acks_enforced, "acknowledgers", acknowledgers_to_json(database), "acknowledging_clients",
        (int)database->acknowledging_clients, "waiting_commits", (int)database->waiting_commits,
        "acknowledgement_wait_ms", number_json(database->acknowledgement_wait_ms), "commit_us",
        number_json(database->commit_us), "receiving", database->receiving, "receiver_stopped",
        database->receiver_stopped, "applying", database->applying, "source", text_or_null(database->source),
        "source_epoch", number_json(database->source_epoch), "drained", database->drained, "lag_ms",
        number_json(database->lag_ms), "acknowledging", database->acknowledging, "standing_by",
        database->standing_by, "received_is_durable", database->received_is_durable, "executed",
        text_or_null(database->executed), "received", text_or_null(database->received), "fence_cost_us",
        number_json(database->fence_cost_us));
}

static json_t *vip_to_json(const Mha__VipState *vip)
{
    if (!vip)
        return json_null();
    return json_pack("{s:o s:o s:o s:b s:o s:b s:b s:o}", "address", text_or_null(vip->address),
                     "prefix_length", number_or_null(vip->prefix_length), "interface",
                     text_or_null(vip->interface), "held", vip->held, "epoch", number_json(vip->epoch),
                     "link_up", vip->link_up, "conflict", vip->conflict, "trouble",
                     text_or_null(vip->trouble));
}

static json_t *vips_to_json(Mha__VipState *const *states, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(array, vip_to_json(states[i]));
    return array;
}

static json_t *node_vip_to_json(const Mha__NodeStatus *node)
{
    json_t *json = vip_to_json(node->vip);

    if (node->vip && node->vip->n_additional)
        json_object_set_new(json, "additional", vips_to_json(node->vip->additional, node->vip->n_additional));
    if (node->vip && node->vip->n_readers) {
        json_object_set_new(json, "readers", vips_to_json(node->vip->readers, node->vip->n_readers));
        json_object_set_new(json, "reader_obstacle", text_or_null(node->reader_obstacle));
    }
    return json;
}

static json_t *rebuild_to_json(const Mha__RebuildState *rebuild)
{
    if (!rebuild || (rebuild->phase[0] == '\0' && rebuild->failed[0] == '\0'))
        return json_null();
    return json_pack("{s:o s:o s:o s:o s:o}", "phase", text_or_null(rebuild->phase), "donor",
                     text_or_null(rebuild->donor), "done_bytes", number_json(rebuild->done_bytes),
                     "total_bytes", number_or_null(rebuild->total_bytes), "failed",
                     text_or_null(rebuild->failed));
}

static json_t *last_rebuild_to_json(const Mha__RebuildState *rebuild)
{
    if (!rebuild || rebuild->done_ms_ago == 0)
        return json_null();
    return json_pack("{s:o s:o}", "done_ms_ago", number_json(rebuild->done_ms_ago), "reason",
                     text_or_null(rebuild->reason));
}

static json_t *findings_to_json(const Mha__NodeStatus *node)
{
    json_t *array = json_array();

    for (size_t i = 0; node_finding_at(node, i); i++)
        json_array_append_new(array, finding_to_json(node_finding_at(node, i)));
    return array;
}

/* NULL: there is none. */
static json_t *kept_to_json(const Mha__NodeStatus *node)
{
    json_t *array = node->n_kept ? json_array() : NULL;

    for (size_t i = 0; i < node->n_kept; i++) {
        const Mha__KeptData *kept = node->kept[i];
        json_array_append_new(array,
                              json_pack("{s:o s:o s:o s:s s:b s:b}", "number", number_json(kept->number),
                                        "path", text_to_json(kept->path), "bytes", number_json(kept->bytes),
                                        "at", moment_format(kept->time_us).text, "usable", kept->usable,
                                        "in_place", kept->in_place));
    }
    return array;
}

static json_t *node_to_json(const Mha__NodeStatus *node)
{
    return json_pack(
        "{s:o s:o s:s s:o s:b s:b s:b s:o s:o s:b s:b s:o s:o s:o s:b s:o s:o s:o s:o s:o s:o s:o s:o*}",
        "name", text_to_json(node->name), "id", identity_json(node->id), "kind", status_kind_name(node->kind),
        "address", text_or_null(node->address), "voter", node->voter, "self", node->self, "reachable",
        node->self || node->reachable, "heard_ms_ago", number_json(node->heard_ms_ago), "role",
        text_or_null(node->role), "leader", node->leader, "in_sync", node->in_sync, "health",
        text_or_null(node->health), "findings", findings_to_json(node), "failing",
        text_or_null(node->failing), "promotable", node->promotable, "waiting_for",
        text_or_null(node->waiting_for), "program_version", text_or_null(node->program_version), "database",
        database_to_json(node->database), "vip", node_vip_to_json(node), "rebuild",
        rebuild_to_json(node->rebuild), "last_rebuild", last_rebuild_to_json(node->rebuild), "set_aside",
        text_or_null(node->set_aside), "kept", kept_to_json(node));
}

static json_t *galera_to_json(const Mha__GaleraState *state)
{
    return json_pack(
        "{s:s s:o s:o s:o s:o s:o s:o s:o s:o}", "state", galera_state_name(state), "uuid",
        text_or_null(state->uuid), "seqno", state->uuid[0] ? number_json(state->seqno) : json_null(),
        "cluster_size", number_json(state->cluster_size), "receive_queue", number_json(state->receive_queue),
        "transfer_bytes", state->full_transfer ? number_json(state->transfer_bytes) : json_null(),
        "failed_starts", number_json(state->failed_starts), "error", text_or_null(state->error),
        "donor_error", text_or_null(state->donor_error));
}

static json_t *galera_record_to_json(const Mha__StatusReply *status)
{
    const Mha__GaleraRecord *record = status->state->galera;
    json_t *members = json_array();

    for (size_t i = 0; i < record->n_members; i++)
        json_array_append_new(members, text_to_json(status_node_name(status, record->members[i])));
    return json_pack("{s:o s:o s:o s:o s:o s:o s:b}", "uuid", text_or_null(record->uuid), "conf_id",
                     number_json(record->conf_id), "seqno", number_json(record->seqno), "members", members,
                     "unmanaged", number_json(record->unmanaged), "keeper",
                     text_or_null(status_node_name(status, record->keeper)), "bootstrapping",
                     record->bootstrap_term != 0);
}

static json_t *nodes_to_json(const Mha__StatusReply *status)
{
    json_t *array = json_array();

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        json_t *json = node_to_json(node);
        bool known = node->kind == MHA__MEMBER_KIND__MEMBER_DATA && !status_is_arbiters(status);

        json_object_set_new(json, "priority", known ? number_json(node_priority(status, node)) : json_null());
        site_add_to_json(status, node, json);
        if (node_galera(node))
            json_object_set_new(json, "galera", galera_to_json(node_galera(node)));
        json_array_append_new(array, json);
    }
    return array;
}

static json_t *non_members_to_json(const Mha__StatusReply *status)
{
    json_t *array = json_array();

    for (size_t i = 0; i < status->n_strangers; i++) {
        const Mha__Stranger *non_member = status->strangers[i];
        json_array_append_new(
            array,
            json_pack("{s:o s:o s:s s:o s:o s:s}", "name", text_to_json(non_member->name), "id",
                      identity_json(non_member->id), "kind", status_kind_name(non_member->kind), "address",
                      text_or_null(non_member->address), "seen_ms_ago", number_json(non_member->seen_ms_ago),
                      "let_in_by", non_member->replaces ? "replace" : "add"));
    }
    return array;
}

json_t *members_to_json(const Mha__StatusReply *status)
{
    json_t *array = json_array();

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        json_array_append_new(array,
                              json_pack("{s:o s:o s:s s:b s:o s:b s:b}", "name", text_to_json(node->name),
                                        "id", identity_json(node->id), "kind", status_kind_name(node->kind),
                                        "voter", node->voter, "address", text_or_null(node->address), "self",
                                        node->self, "reachable", node->self || node->reachable));
        site_add_to_json(status, node, json_array_get(array, i));
    }
    return json_pack("{s:o s:o s:o s:o}", "members", array, "strangers", non_members_to_json(status),
                     "changing", text_or_null(status->changing), "removed", text_or_null(status->removed));
}

static json_t *primary_to_json(const Mha__StatusReply *status)
{
    const Mha__Primary *primary = status->state ? status->state->primary : NULL;

    if (!primary || primary->node == 0)
        return json_null();
    return json_pack("{s:o s:o s:b s:o s:o}", "node", text_to_json(status_node_name(status, primary->node)),
                     "epoch", number_json(primary->epoch), "open", primary->opened, "epoch_position",
                     text_or_null(primary->epoch_position), "incarnation",
                     identity_json(primary->incarnation));
}

static json_t *sync_to_json(const Mha__StatusReply *status)
{
    const Mha__SyncSet *sync = status->state ? status->state->sync : NULL;
    json_t *members;

    if (!sync || sync->n_members == 0)
        return json_null();
    members = json_array();
    for (size_t i = 0; i < sync->n_members; i++)
        json_array_append_new(members, text_to_json(status_node_name(status, sync->members[i]->node)));
    return json_pack("{s:o s:o s:i}", "version", number_json(sync->version), "members", members, "acks",
                     (int)sync->acks);
}

static json_t *switchover_to_json(const Mha__StatusReply *status)
{
    const Mha__Switchover *switchover = status_switchover(status);

    if (!switchover)
        return json_null();
    return json_pack("{s:o s:o s:o s:o s:o}", "id", number_json(switchover->id), "from",
                     text_or_null(status_node_name(status, switchover->from)), "to",
                     text_or_null(status_node_name(status, switchover->to)), "epoch",
                     number_json(switchover->epoch), "timeout_ms",
                     number_json(switchover->timeout_us / 1000));
}

static json_t *pause_to_json(const Mha__StatusReply *status)
{
    const Mha__Pause *pause = status_pause(status);

    if (!pause)
        return json_null();
    return json_pack("{s:o s:o s:o s:o}", "id", number_json(pause->id), "holder",
                     text_or_null(status_node_name(status, pause->holder)), "epoch",
                     number_json(pause->epoch), "length_ms", number_json(pause->length_us / 1000));
}

static json_t *force_to_json(const Mha__StatusReply *status)
{
    const Mha__Force *force = status_force(status);

    if (!force)
        return json_null();
    return json_pack("{s:o s:o s:b}", "id", number_json(force->id), "node",
                     text_or_null(status_node_name(status, force->node)), "old_primary_is_off",
                     force->old_primary_is_off);
}

static json_t *exclusions_to_json(const Mha__StatusReply *status)
{
    json_t *array = json_array();

    for (size_t i = 0; status->state && i < status->state->n_asides; i++) {
        const Mha__Aside *exclusion = status->state->asides[i];
        json_array_append_new(
            array, json_pack("{s:o s:o s:s s:o s:b s:b s:i s:o s:o}", "id", number_json(exclusion->id),
                             "node", text_or_null(status_node_name(status, exclusion->node)), "kind",
                             exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN ? "drain" : "rebuild", "donor",
                             text_or_null(status_node_name(status, exclusion->donor)), "by_operator",
                             exclusion->by_operator, "cancelled", exclusion->cancelled, "rate_mb",
                             (int)exclusion->rate_mb, "reason", text_or_null(exclusion->reason), "note",
                             text_or_null(exclusion->note)));
    }
    return array;
}

static json_t *init_to_json(const Mha__StatusReply *status)
{
    const Mha__Init *init = status->state ? status->state->init : NULL;

    if (!init || !init->id)
        return json_null();
    return json_pack("{s:o s:o s:b}", "id", number_json(init->id), "node",
                     text_or_null(status_node_name(status, init->node)), "discard_others",
                     init->discard_others);
}

static json_t *durability_to_json(const Mha__StatusReply *status)
{
    return json_pack("{s:s s:o}", "mode", status->durability_available ? "available" : "quorum",
                     "lag_most_ms",
                     status->durability_available ? number_json(status->lag_most_ms) : json_null());
}

static json_t *last_request_to_json(const Mha__StatusReply *status)
{
    if (!status->state || status->state->last_request_id == 0)
        return json_null();
    return json_pack("{s:o s:o}", "id", number_json(status->state->last_request_id), "outcome",
                     text_or_null(status->state->last_request_outcome));
}

static json_t *phases_to_json(const Mha__Phases *phases)
{
    if (!phases)
        return json_null();
    return json_pack("{s:o s:o s:o s:o s:o s:o s:o}", "detected", number_json(phases->detected_us), "elected",
                     number_json(phases->elected_us), "frozen", number_json(phases->frozen_us), "drained",
                     number_json(phases->drained_us), "promoted", number_json(phases->promoted_us),
                     "announced", number_json(phases->announced_us), "total",
                     number_json(status_phases_total_us(phases)));
}

json_t *history_to_json(const Mha__StatusReply *status)
{
    json_t *array = json_array();

    for (size_t i = 0; status->state && i < status->state->n_history; i++) {
        const Mha__Change *change = status->state->history[i];
        char at[STATUS_TIME_BYTES];
        status_wall_time(change->at_us, at);
        json_array_append_new(
            array,
            json_pack("{s:o s:o s:o s:o s:s s:o s:o s:o s:o s:b s:o s:o}", "id", number_json(change->id),
                      "at", text_or_null(at), "by", text_or_null(change->by), "outage_us",
                      number_or_null(change->outage_us), "kind", status_change_name(change->kind), "from",
                      text_or_null(status_node_name(status, change->from)), "to",
                      text_or_null(status_node_name(status, change->to)), "epoch", number_json(change->epoch),
                      "reason", text_or_null(change->reason), "complete", change->complete, "phases_us",
                      phases_to_json(change->phases), "may_have_lost", text_or_null(change->may_have_lost)));
    }
    return array;
}

static json_t *vip_change_to_json(const Mha__StatusReply *status)
{
    const Mha__VipChange *change = status_vip_change(status);
    json_t *names;

    if (!change)
        return json_null();
    names = json_array();
    for (size_t i = 0; i < change->n_awaited; i++)
        json_array_append_new(names, text_to_json(status_node_name(status, change->awaited[i])));
    return json_pack("{s:o s:o}", "address", text_to_json(change->address), "waiting_for", names);
}

static json_t *addresses_to_json(const Mha__StatusReply *status, bool readers)
{
    struct status_address addresses[STATUS_ADDRESSES_MAX];
    unsigned count = status_addresses(status, addresses);
    json_t *array = json_array();

    for (const struct status_address *at = addresses; at < addresses + count; at++)
        if (at->reader == readers)
            json_array_append_new(array,
                                  json_pack("{s:o s:o s:b s:o}", "address", text_to_json(at->address),
                                            "holder", text_or_null(at->holder ? at->holder->name : ""),
                                            "in_service", at->in_service, "why", text_or_null(at->why)));
    return array;
}

/* What the agents have seen of mha4rdb-jobs is in each node's health. */
static void leave_out_database(json_t *status)
{
    json_t *nodes = json_object_get(status, "nodes");

    json_object_set_new(status, "no_database", json_true());
    json_object_set_new(status, "sync", json_null());
    json_object_set_new(status, "durability", json_null());
    json_object_set_new(status, "rejoin", json_null());
    for (size_t i = 0; i < json_array_size(nodes); i++)
        json_object_set_new(json_array_get(nodes, i), "database", json_null());
}

json_t *status_to_json(const Mha__StatusReply *status)
{
    json_t *json, *vip = json_null();
    char lost[STATUS_WHY_BYTES];
    bool redundant = status_is_redundant(status, lost, sizeof lost);

    if (status->vip[0])
        vip = json_pack("{s:o s:o s:o s:o s:o}", "address", text_to_json(status->vip), "holder",
                        text_or_null(status->vip_holder), "change", vip_change_to_json(status), "additional",
                        addresses_to_json(status, false), "readers", addresses_to_json(status, true));
    json = json_pack(
        "{s:o s:o s:o s:o s:b s:b s:b s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o "
        "s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o s:o}",
        "cluster", text_to_json(status->cluster), "self", text_to_json(status->self), "serving",
        status_is_arbiters(status) ? json_null() : json_boolean(status_is_serving(status)), "writes_hang",
        status_is_arbiters(status) ? json_null() : json_boolean(status_writes_hang(status)), "formed",
        status->formed, "quorum", status->has_quorum, "confirmed", status->confirmed, "term",
        number_json(status->term), "leader", text_or_null(status->leader), "lease_ms",
        number_json(status->lease_ms), "applied_index", number_json(status->applied_index), "summary",
        text_or_null(status->summary), "if_one_fails", lines_json(status->if_one_fails), "redundant",
        status_is_arbiters(status) ? json_null() : json_boolean(redundant), "redundancy_lost",
        status_is_arbiters(status) ? json_null() : text_or_null(lost), "primary", primary_to_json(status),
        "vip", vip, "sync", sync_to_json(status), "switchover", switchover_to_json(status), "pause",
        pause_to_json(status), "force", force_to_json(status), "durability",
        status_is_arbiters(status) ? json_null() : durability_to_json(status), "rejoin",
        status_is_arbiters(status) ? json_null() : json_string(status->rejoin_auto ? "auto" : "manual"),
        "asides", exclusions_to_json(status), "init", init_to_json(status), "last_request",
        last_request_to_json(status), "nodes", nodes_to_json(status), "strangers",
        non_members_to_json(status), "changing", text_or_null(status->changing), "removed",
        text_or_null(status->removed), "history", history_to_json(status), "feature_level",
        number_or_null(status->feature_level), "upgrade", text_or_null(status->upgrade), "backup",
        backup_to_json(status), "jobs", jobs_summary_to_json(status->jobs));
    json_object_set_new(json, "takeover_ms",
                        number_or_null(status->verdict ? status->verdict->takeover_ms : 0));
    json_object_set_new(json, "takeover_doubt",
                        text_or_null(status->verdict ? status->verdict->takeover_doubt : ""));
    json_object_set_new(json, "tries", tries_to_json(status));
    sites_add_to_json(status, json);
    if (jobs_promise_is_broken(status)) /* also on another host, of which the summary knows nothing */
        json_object_set_new(json_object_get(json, "jobs"), "ok", json_false());
    if (status->no_database)
        leave_out_database(json);
    if (status->state && status->state->galera)
        json_object_set_new(json, "galera", galera_record_to_json(status));
    return json;
}
