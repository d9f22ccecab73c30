#include "kube/reporter/report.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/text.h"
#include "common/status/backup.h"
#include "common/status/drained.h"
#include "common/status/galera.h"
#include "common/status/json.h"
#include "common/status/node_health.h"
#include "common/status/node_site.h"
#include "kube/api/object.h"

#define READER_LAG_MAX_MS 30000

bool report_is_reader(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    const Mha__DbObservation *database = node->database;

    return (node->self || node->reachable) && strcmp(node->role, "replica") == 0 && database &&
           database->state == MHA__DB_STATE__DB_UP && database->receiving && database->applying &&
           !galera_not_ready(status, node, false) && database->lag_ms <= READER_LAG_MAX_MS &&
           !node_is_drained(status, node);
}

static bool is_leader(const Mha__StatusReply *status)
{
    return status->has_quorum && strcmp(status->leader, status->self) == 0;
}

/* NULL: it is no Galera node, or is not heard. */
static const Mha__GaleraState *galera_of(const Mha__NodeStatus *node)
{
    return node->self || node->reachable ? node_galera(node) : NULL;
}

/* NULL: the group has had a primary, a position is still unknown, or no node has a Galera history. */
static const Mha__NodeStatus *find_most_advanced(const Mha__StatusReply *status)
{
    const Mha__NodeStatus *best = NULL;

    for (size_t i = 0; i < status->n_nodes && !status_epoch(status); i++) {
        const Mha__GaleraState *galera = galera_of(status->nodes[i]);

        if (!galera || galera->phase != MHA__GALERA_PHASE__GALERA_WAITING)
            return NULL;
        if (galera->uuid[0] && (!best || galera->seqno > galera_of(best)->seqno))
            best = status->nodes[i];
    }
    return best;
}

static bool has_outsiders(const Mha__StatusReply *status)
{
    const Mha__NodeStatus *primary = status_primary(status);

    return primary && galera_of(primary) && galera_of(primary)->cluster_size > status->n_nodes;
}

/* In a row. */
static unsigned failed_copies(const Mha__NodeStatus *node)
{
    const Mha__GaleraState *galera = galera_of(node);

    if (galera)
        return galera->has_data ? 0 : galera->failed_starts;
    return node->rebuild ? node->rebuild->failures : 0;
}

static bool is_between_copies(const Mha__NodeStatus *node)
{
    return galera_of(node) ? galera_of(node)->phase == MHA__GALERA_PHASE__GALERA_WAITING
                           : !node->rebuild->phase[0];
}

static void explain_member(const Mha__NodeStatus *node, json_t *member)
{
    char rebuild[STATUS_WHY_BYTES];

    if (!node->self && !node->reachable) {
        object_put(member, "unreachable", json_true());
        return;
    }
    rebuild_describe(node, rebuild, sizeof rebuild);
    if (rebuild[0] || node->waiting_for[0])
        object_put(member, "doing", text_to_json(rebuild[0] ? rebuild : node->waiting_for));
    if (!rebuild[0] && node->database && node->database->state == MHA__DB_STATE__DB_UP &&
        !node->database->receiving)
        object_put(member, "disconnected", json_true());
    /* One failure may be a restart's doing. */
    if (failed_copies(node) < 2)
        return;
    object_put(member, "copiesFail", json_true());
    if (!is_between_copies(node))
        object_put(member, "copying", json_true());
}

static json_t *list_members(const Mha__StatusReply *status)
{
    json_t *members = json_array();

    for (size_t i = 0; status->formed && i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        bool votes = node->voter && (node->self || node->reachable);
        bool reader = report_is_reader(status, node);
        bool works =
            reader || node == status_primary(status) || node->kind == MHA__MEMBER_KIND__MEMBER_ARBITER;
        json_t *member =
            json_pack("{s:b s:o s:o s:b s:b}", "votes", votes, "name", text_to_json(node->name), "health",
                      text_to_json(node->health), "reader", reader, "well", works && votes);
        const Mha__GaleraState *galera = galera_of(node);
        const struct site site = node_site(status, node);

        if (!works || !votes)
            explain_member(node, member);
        if (health_level_of(node_health_cause(node)) == HEALTH_LEVEL_NOTE)
            object_put(member, "onlyNoted", json_true());
        if (site.name[0])
            object_put(member, "zone", text_to_json(site.name));
        if (galera)
            object_put(member, "inComponent",
                       json_boolean(galera->primary || galera->phase == MHA__GALERA_PHASE__GALERA_STARTING));
        json_array_append_new(members, member);
    }
    return members;
}

static json_t *list_joiners(const Mha__StatusReply *status)
{
    json_t *joiners = json_array();

    for (size_t i = 0; i < status->n_strangers; i++)
        json_array_append_new(joiners,
                              json_pack("{s:o s:o}", "name", text_to_json(status->strangers[i]->name), "id",
                                        json_sprintf("%016" PRIx64, status->strangers[i]->id)));
    return joiners;
}

static json_t *judge_backups(const Mha__StatusReply *status)
{
    char text[STATUS_WHY_BYTES] = "", copied[STATUS_TIME_BYTES];
    struct backup_summary summary;
    struct findings faults = {0};
    bool ok;

    if (!backup_summarise(status, &summary))
        return NULL;
    backup_find_faults(status, &faults);
    for (size_t i = 0; i < faults.count; i++)
        text_append(text, sizeof text, "%s%s%s%s", i ? "; " : "", faults.items[i]->node,
                    faults.items[i]->node[0] ? ": " : "", faults.items[i]->problem);
    ok = findings_none(&faults) && summary.copied.at_us;
    findings_free(&faults);
    status_wall_time(summary.copied.at_us, copied);
    if (ok)
        snprintf(text, sizeof text, "the log is being archived, and the last full copy is from %s", copied);
    if (ok && summary.verified.at_us)
        text_append(text, sizeof text, "; the last verification %s%s%s",
                    summary.restored ? "restored" : "only read", summary.why_only_read[0] ? ": " : "",
                    summary.why_only_read);
    return json_pack("{s:b s:o}", "ok", ok, "message",
                     text_to_json(text[0] ? text : "there is no full copy yet"));
}

json_t *report_make(const struct status_view *view)
{
    const Mha__StatusReply *status = view->status;
    const Mha__NodeStatus *advanced = status ? find_most_advanced(status) : NULL;
    char lost[STATUS_WHY_BYTES];
    json_t *report = json_object();

    if (!status || status->removed[0])
        return report;
    object_put(report, "member", json_boolean(status->formed));
    object_put(report, "redundant", json_boolean(status_bears_a_failure(status, lost, sizeof lost)));
    if (status->has_quorum && status->leader[0] && !is_leader(status) && status_view_not_primary(view))
        return report;
    object_put(report, "term", json_integer((json_int_t)status->term));
    object_put(report, "leader", text_to_json(status->leader));
    object_put(report, "leads", json_boolean(is_leader(status)));
    object_put(report, "epoch", json_integer((json_int_t)status_epoch(status)));
    object_put(report, "primary", text_to_json(status_primary(status) ? status_primary(status)->name : ""));
    object_put(report, "serving",
               json_boolean(!status_view_not_primary(view) && status_takes_writes(status)));
    object_put(report, "summary", text_to_json(status->summary));
    object_put(report, "redundancyLost", text_to_json(lost));
    if (status_why_unwritable(status))
        object_put(report, "unwritable", json_true());
    if (status->verdict && status->verdict->promises_broken[0])
        object_put(report, "promisesBroken", text_to_json(status->verdict->promises_broken));
    object_put(report, "changing", text_to_json(status->changing));
    object_put(report, "members", list_members(status));
    object_put(report, "joiners", list_joiners(status));
    object_put(report, "mostAdvanced", advanced ? text_to_json(advanced->name) : NULL);
    object_put(report, "outsiders", has_outsiders(status) ? json_true() : NULL);
    object_put(report, "backup", judge_backups(status));
    return report;
}

json_t *report_figures(const Mha__StatusReply *status)
{
    const Mha__NodeStatus *primary = status_primary(status);
    json_t *figures = json_object();
    char readers[STATUS_WHY_BYTES] = "";
    uint64_t lag_ms = 0;
    unsigned active = 0;

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];

        active += node->self || node->reachable;
        if (!report_is_reader(status, node))
            continue;
        text_append(readers, sizeof readers, "%s%s", readers[0] ? "," : "", node->name);
        lag_ms = MAX(lag_ms, node->database->lag_ms);
    }
    object_put(figures, "current_term", json_sprintf("%" PRIu64, status->term));
    object_put(figures, "current_state", json_string(is_leader(status) ? "Leader" : "Follower"));
    object_put(figures, "leader_node_id", text_to_json(status->leader));
    object_put(figures, "election_count", json_sprintf("%" PRIu64, status->term)); /* each begins a term */
    object_put(figures, "log_index", json_sprintf("%" PRIu64, status->applied_index));
    object_put(figures, "active_nodes", json_sprintf("%u", active));
    object_put(figures, "master_node",
               text_to_json(primary && status_has_open_primary(status) ? primary->name : ""));
    object_put(figures, "slave_nodes", text_to_json(readers));
    object_put(figures, "semi_sync_enabled",
               json_string(primary && primary->database && primary->database->acks ? "true" : "false"));
    object_put(figures, "replication_lag", json_sprintf("%" PRIu64, lag_ms / 1000));
    return figures;
}

bool report_order_is_due(const Mha__StatusReply *status, const json_t *order)
{
    json_auto_t *joiners = list_joiners(status);
    const char *node = object_text(order, "node");

    if (!is_leader(status) || (uint64_t)object_number(order, "term") != status->term)
        return false;
    if (object_is(order, "verb", "add") || object_is(order, "verb", "replace"))
        return node[0] && object_is(object_find(joiners, "id", object_text(order, "id")), "name", node);
    if (object_is(order, "verb", "init"))
        return find_most_advanced(status) != NULL;
    if (object_is(order, "verb", "remove"))
        return status_find_name(status, node) != NULL;
    return object_is(order, "verb", "switchover") && status_takes_writes(status) &&
           !status_switchover(status);
}
