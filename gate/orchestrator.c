#include "gate/orchestrator.h"

#include <string.h>

#include "common/base/ip_address.h"
#include "common/status/drained.h"
#include "common/status/json.h"
#include "common/status/node_health.h"
#include "common/status/place.h"
#include "common/status/priority.h"
#include "common/status/status.h"
#include "gate/query.h"

#define PLACE_BYTES (PLACE_HOST_BYTES + 16) /* a mark, host and port */

static json_t *key_json(const char *host, unsigned port)
{
    return json_pack("{s:o s:i}", "Hostname", text_to_json(host), "Port", (int)port);
}

static void name_place(const Mha__NodeStatus *node, const char *before, char out[PLACE_BYTES])
{
    char host[PLACE_HOST_BYTES];
    unsigned port = place_of_node(node, host, sizeof host);

    snprintf(out, PLACE_BYTES, "%s%s", before, IP_HOST_PORT(host, port));
}

/* orchestrator names a cluster by its primary's host:port, and calls what people call it the alias. */
static json_t *cluster_name(const Mha__StatusReply *status)
{
    const Mha__NodeStatus *primary = status_primary(status);
    char name[PLACE_BYTES];

    if (!primary)
        return text_to_json(status->cluster);
    name_place(primary, "", name);
    return text_to_json(name);
}

static json_t *cluster_info(const Mha__StatusReply *status)
{
    return json_pack("{s:o s:o}", "ClusterName", cluster_name(status), "ClusterAlias",
                     text_to_json(status->cluster));
}

/* 1 runs, 0 is stopped, -1: there is none. */
static int thread_state(const Mha__DbObservation *database, bool runs)
{
    return !database || !database->source[0] ? -1 : runs;
}

/* Scripts pass over a replica with an error, and this is none. */
static bool is_housekeeping(const Mha__DbObservation *database)
{
    return database->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING;
}

static bool is_up(const Mha__NodeStatus *node)
{
    return (node->self || node->reachable) && node->database && node->database->state == MHA__DB_STATE__DB_UP;
}

static bool is_replicating(const Mha__NodeStatus *node)
{
    const Mha__DbObservation *database = node->database;

    return is_up(node) && database->source[0] && database->receiving && database->applying;
}

/* A server with transactions of its own is taken out of replication, so one that replicates has none. Of
 * any other it is not known here, and scripts take null for a reason to keep away. */
static json_t *errant_transactions(const Mha__NodeStatus *node)
{
    bool none =
        strcmp(node->role, "primary") == 0 || (strcmp(node->role, "replica") == 0 && is_replicating(node));

    return none ? json_string("") : json_null();
}

static const char *promotion_rule(unsigned priority)
{
    return priority == PRIORITY_NEVER ? "must_not" : priority == PRIORITY_DEFAULT ? "neutral" : "prefer";
}

static json_t *instance_json(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    static const Mha__DbObservation nothing = MHA__DB_OBSERVATION__INIT;
    const Mha__DbObservation *database = node->database ? node->database : &nothing;
    int receiver = thread_state(node->database, database->receiving);
    int applier = thread_state(node->database, database->applying);
    char host[PLACE_HOST_BYTES], source[PLACE_HOST_BYTES];
    unsigned port = place_of_node(node, host, sizeof host);
    unsigned source_port = place_split(database->source, source, sizeof source);

    return json_pack(
        "{s:o s:o s:o s:o s:o s:b s:o s:i s:i s:b s:b s:{s:I s:b} s:s s:o s:b s:b s:o s:s s:s}", "Key",
        key_json(host, port), "InstanceAlias", text_to_json(node->name), "MasterKey",
        key_json(source, source_port), "ClusterName", cluster_name(status), "SuggestedClusterAlias",
        text_to_json(status->cluster), "ReadOnly", !database->open, "Version",
        text_to_json(database->version), "ReplicationIOThreadState", receiver, "ReplicationSQLThreadState",
        applier, "ReplicationIOThreadRuning", receiver == 1, "ReplicationSQLThreadRuning", applier == 1,
        "ReplicationLagSeconds", "Int64", (json_int_t)(database->lag_ms / 1000), "Valid",
        receiver == 1 && applier == 1, "LastIOError", "", "LastSQLError",
        text_to_json(is_housekeeping(database) ? "" : database->trouble), "IsLastCheckValid", is_up(node),
        "IsDowntimed", node_is_in_maintenance(status, node), "GtidErrant", errant_transactions(node),
        "DataCenter", "", "PromotionRule", promotion_rule(node_priority(status, node)));
}

static json_t *success_json(const char *message, const char *details)
{
    return json_pack("{s:s s:o s:o}", "Code", "OK", "Message", text_to_json(message), "Details",
                     text_to_json(details));
}

static json_t *refusal_json(int *code, const char *message)
{
    *code = 500;
    return json_pack("{s:s s:o s:n}", "Code", "ERROR", "Message", text_to_json(message), "Details");
}

/* ---- whom a request names ---- */

/* By its database's host and port, or by its name as a node. */
static bool is_called(const Mha__NodeStatus *node, const char *host, unsigned port)
{
    char own[PLACE_HOST_BYTES];
    unsigned own_port = place_of_node(node, own, sizeof own);

    return node->kind != MHA__MEMBER_KIND__MEMBER_ARBITER && (!port || port == own_port) &&
           (ip_host_equal(host, own) || strcmp(host, node->name) == 0);
}

/* "HOST/PORT" */
static const Mha__NodeStatus *find_instance(const Mha__StatusReply *status, const char *place)
{
    const char *slash = strrchr(place, '/');
    char address[PLACE_HOST_BYTES + 8], host[PLACE_HOST_BYTES];
    unsigned port;

    if (!slash)
        return NULL;
    snprintf(address, sizeof address, "%.*s:%s", (int)(slash - place), place, slash + 1);
    port = place_split(address, host, sizeof host);
    for (size_t i = 0; port && i < status->n_nodes; i++)
        if (is_called(status->nodes[i], host, port))
            return status->nodes[i];
    return NULL;
}

/* The cluster's name, or a member's host or host:port. */
static bool means_this_cluster(const Mha__StatusReply *status, const char *hint)
{
    char host[PLACE_HOST_BYTES];
    unsigned port = place_split(hint, host, sizeof host);

    if (strcmp(hint, status->cluster) == 0)
        return true;
    for (size_t i = 0; i < status->n_nodes; i++)
        if (is_called(status->nodes[i], hint, 0) || (port && is_called(status->nodes[i], host, port)))
            return true;
    return false;
}

/* ---- the primary ---- */

/* A primary that clients can write to. Of itself this node says so only while it has the permit to write. */
static const Mha__NodeStatus *writable_primary(const struct status_view *view)
{
    const Mha__NodeStatus *primary =
        status_has_open_primary(view->status) ? status_primary(view->status) : NULL;

    return primary && primary->self && status_view_not_primary(view) ? NULL : primary;
}

static json_t *masters_json(const struct status_view *view)
{
    json_t *array = json_array();

    if (writable_primary(view))
        json_array_append_new(array, instance_json(view->status, writable_primary(view)));
    return array;
}

/* ---- lists of instances: each of these tells whether a node belongs in one ---- */

typedef bool chooser(const Mha__StatusReply *status, const Mha__NodeStatus *node, const void *by);

/* `by`: a node. */
static bool follows_node(const Mha__StatusReply *status, const Mha__NodeStatus *node, const void *by)
{
    char host[PLACE_HOST_BYTES];
    unsigned port = place_split(node->database ? node->database->source : "", host, sizeof host);

    (void)status;
    return node != by && host[0] && is_called(by, host, port);
}

/* Those whose lag an online change of a table should watch. */
static bool can_be_watched(const Mha__StatusReply *status, const Mha__NodeStatus *node, const void *by)
{
    (void)status;
    (void)by;
    return is_up(node) && strcmp(node->role, "replica") == 0;
}

static bool is_downtimed(const Mha__StatusReply *status, const Mha__NodeStatus *node, const void *by)
{
    (void)by;
    return node_is_in_maintenance(status, node);
}

/* `by`: a part of its host:port, its name, its version or its cluster's name. */
static bool matches_search(const Mha__StatusReply *status, const Mha__NodeStatus *node, const void *by)
{
    char place[PLACE_BYTES];

    name_place(node, "", place);
    return strstr(place, by) || strstr(node->name, by) || strstr(status->cluster, by) ||
           (node->database && strstr(node->database->version, by));
}

/* `choose` NULL: all. */
static json_t *instances_json(const Mha__StatusReply *status, chooser *choose, const void *by)
{
    json_t *array = json_array();

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        if (node->kind != MHA__MEMBER_KIND__MEMBER_ARBITER && (!choose || choose(status, node, by)))
            json_array_append_new(array, instance_json(status, node));
    }
    return array;
}

/* ---- the tree, with orchestrator's marks and words ---- */

static const char *branch_mark(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    const Mha__NodeStatus *primary = status_primary(status);

    return !primary || node == primary ? "" : is_replicating(node) ? "+ " : "- ";
}

/* `width`: of a table's first column; 0: it is no table. */
static void draw_node(FILE *out, const Mha__StatusReply *status, const Mha__NodeStatus *node, int width)
{
    const Mha__DbObservation *database = node->database;
    bool stopped = is_up(node) && database->source[0] && !is_replicating(node);
    enum health_cause cause = node_health_cause(node);
    bool well = is_up(node) && (cause == HEALTH_OK || cause == HEALTH_HOUSEKEEPING);
    char place[PLACE_BYTES], lag[32], between = width ? '|' : ',';

    name_place(node, branch_mark(status, node), place);
    if (is_replicating(node))
        snprintf(lag, sizeof lag, "%llus", (unsigned long long)(database->lag_ms / 1000));
    else
        snprintf(lag, sizeof lag, "%s", stopped ? "null" : is_up(node) && database->open ? "0s" : "unknown");
    fprintf(out, "%-*s%s%s%c", width, place, width ? "|" : " [", lag, between);
    fprintf(out, "%s%c", stopped ? "nonreplicating" : well ? "ok" : "invalid", between);
    fprintf(out, "%s%c", database && database->version[0] ? database->version : "unknown", between);
    fprintf(out, "%s%s\n", database && database->open ? "rw" : "ro", width ? "" : "]");
}

static int first_column(const Mha__StatusReply *status)
{
    size_t width = 0;

    for (size_t i = 0; i < status->n_nodes; i++) {
        char place[PLACE_BYTES];
        name_place(status->nodes[i], branch_mark(status, status->nodes[i]), place);
        if (status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER && strlen(place) > width)
            width = strlen(place);
    }
    return (int)width;
}

static json_t *topology_json(const Mha__StatusReply *status, bool tabulated)
{
    const Mha__NodeStatus *primary = status_primary(status);
    int width = tabulated ? first_column(status) : 0;
    char *tree = NULL;
    size_t size;
    FILE *out = open_memstream(&tree, &size);
    json_t *json = NULL;

    if (!out)
        return NULL;
    if (primary)
        draw_node(out, status, primary, width);
    for (size_t i = 0; i < status->n_nodes; i++)
        if (status->nodes[i] != primary && status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER)
            draw_node(out, status, status->nodes[i], width);
    if (fclose(out) == 0) {
        if (size)
            tree[size - 1] = '\0';
        json = success_json(status->cluster, tree);
    }
    free(tree);
    return json;
}

/* ---- the questions ---- */

static json_t *answer_instance(const Mha__StatusReply *status, const char *place, bool replicas, int *code)
{
    const Mha__NodeStatus *node = find_instance(status, place);

    if (!node)
        return refusal_json(code, "no member of this cluster has that host and port");
    return replicas ? instances_json(status, follows_node, node) : instance_json(status, node);
}

static json_t *answer_cluster(const struct status_view *view, const char *verb, const char *hint, int *code)
{
    const Mha__StatusReply *status = view->status;

    if (!means_this_cluster(status, hint))
        return refusal_json(code, "no cluster or member of that name is known here");
    if (strcmp(verb, "cluster-info") == 0)
        return cluster_info(status);
    if (strcmp(verb, "cluster") == 0)
        return instances_json(status, NULL, NULL);
    if (strcmp(verb, "cluster-osc-replicas") == 0)
        return instances_json(status, can_be_watched, NULL);
    if (strcmp(verb, "downtimed") == 0)
        return instances_json(status, is_downtimed, NULL);
    if (strcmp(verb, "topology") == 0 || strcmp(verb, "topology-tabulated") == 0)
        return topology_json(status, strcmp(verb, "topology") != 0);
    return writable_primary(view) ? instance_json(status, writable_primary(view))
                                  : refusal_json(code, "no primary takes writes now");
}

static const char *search_term(const struct query *query)
{
    for (unsigned i = 0; i < query->count; i++)
        if (strcmp(query->parameters[i].name, "s") == 0)
            return query->parameters[i].value;
    return "";
}

static json_t *answer_query(const struct status_view *view, const struct query *query, int *code)
{
    static const char *const of_clusters[] = {
        "master",    "cluster-info", "cluster",           "cluster-osc-replicas",
        "downtimed", "topology",     "topology-tabulated"};
    const Mha__StatusReply *status = view->status;
    const char *path = query->path + strlen("/api"), *rest;
    char verb[32];

    path += *path == '/';
    if (strcmp(path, "leader-check") == 0) {
        const char *why = status_view_not_primary(view);
        *code = why ? 404 : 200;
        return json_string(why ? "Not leader" : "OK");
    }
    if (!status_view_is_fresh(view))
        return refusal_json(code, "the agent does not respond");
    if (strcmp(path, "routed-leader-check") == 0) /* without a leader: could this node answer, too? */
        return json_string("OK");
    if (strcmp(path, "masters") == 0)
        return masters_json(view);
    if (strcmp(path, "all-instances") == 0)
        return instances_json(status, NULL, NULL);
    if (strcmp(path, "downtimed") == 0)
        return instances_json(status, is_downtimed, NULL);
    if (strcmp(path, "clusters-info") == 0)
        return json_pack("[o]", cluster_info(status));
    if (strcmp(path, "check-global-recoveries") == 0)
        return status_pause(status) ? success_json("Global recoveries disabled", "disabled")
                                    : success_json("Global recoveries enabled", "enabled");
    rest = path + strcspn(path, "/");
    snprintf(verb, sizeof verb, "%.*s", (int)(rest - path), path);
    rest += *rest == '/';
    if (strcmp(verb, "search") == 0)
        return instances_json(status, matches_search, rest[0] ? rest : search_term(query));
    if (strcmp(verb, "instance") == 0 || strcmp(verb, "instance-replicas") == 0)
        return answer_instance(status, rest, strcmp(verb, "instance") != 0, code);
    for (unsigned i = 0; i < sizeof of_clusters / sizeof of_clusters[0]; i++)
        if (strcmp(verb, of_clusters[i]) == 0)
            return answer_cluster(view, verb, rest, code);
    return refusal_json(code, "mha4rdb answers only questions here, and not this one; commands are mhactl's");
}

bool orchestrator_is_asked(const char *target)
{
    return strncmp(query_skip_host(target), "/api/", strlen("/api/")) == 0;
}

json_t *orchestrator_answer(const struct status_view *view, const char *target, int *code)
{
    char plain[GATE_TARGET_BYTES_MAX + 2]; /* what is too long stays so */
    size_t length = 0;
    struct query query;
    const char *wrong;

    /* orchestrator-client puts a line feed after each argument that it encodes. */
    for (const char *at = query_skip_host(target); *at && length < sizeof plain - 1;) {
        if (strncmp(at, "%0A", 3) == 0)
            at += 3;
        else
            plain[length++] = *at++;
    }
    plain[length] = '\0';
    *code = 200;
    wrong = query_parse(plain, &query);
    return wrong ? refusal_json(code, wrong) : answer_query(view, &query, code);
}
