/* kube_fixture.h - a cluster that is written down as the operator's cache would hold it, and the operator's turns. */
#ifndef MHA_TESTS_KUBE_FIXTURE_H
#define MHA_TESTS_KUBE_FIXTURE_H

#include <CUnit/Basic.h>

#include "common/base/text.h"
#include "kube/api/client.h"
#include "kube/operator/changes.h"
#include "kube/operator/conditions.h"
#include "kube/operator/plan.h"
#include "kube/operator/refusal.h"
#include "kube/operator/render.h"
#include "kube/operator/secrets.h"

#define ARBITER KUBE_PODS_MAX
#define EXPECT(text) expect(text, __LINE__)

static const char *const names[INSTANCES_MAX] = {"shop-0", "shop-1", "shop-2", "shop-3",
                                                 "shop-4", "shop-5", "shop-6", "shop-arbiter-0"};
static struct cluster cluster;
static json_t *reports, *leader, *plan, *changes; /* `leader`: what the primary adds to its report */
static int primary;                               /* -1: no pod writes any more */

/* JSON with single quotes. */
static inline json_t *parse(const char *text)
{
    char copy[1024];

    snprintf(copy, sizeof copy, "%s", text);
    for (char *quote; (quote = strchr(copy, '\''));)
        *quote = '"';
    return json_loads(copy, JSON_DECODE_ANY, NULL);
}

static inline void set(json_t *object, const char *path, const char *text)
{
    json_t *value = parse(text);

    CU_ASSERT_FATAL(object && value);
    object_put(object, path, value);
}

static inline json_t *stored(const char *kind, const char *name)
{
    return object_at(object_at(cluster.objects, kind), name);
}

static inline void store(const char *kind, const char *name, json_t *object)
{
    char path[128];

    snprintf(path, sizeof path, "%s.%s", kind, name);
    object_put(object, "kind", json_string(kind));
    object_put(object, "metadata.name", json_string(name));
    object_put(cluster.objects, path, object);
}

static inline void forget(const char *kind, const char *name)
{
    CU_ASSERT(json_object_del(object_at(cluster.objects, kind), name) == 0);
}

static inline void write_reports(void)
{
    json_t *data = json_object(), *own;
    const char *name;

    json_object_foreach (reports, name, own) {
        json_auto_t *report = json_copy(own);

        object_put(report, "sequence", json_integer((json_int_t)cluster.now_us));
        if (strcmp(name, names[primary]) == 0)
            json_object_update(report, leader);
        object_put(data, name, object_dump(report));
    }
    object_put(stored("ConfigMap", "shop-reports"), "data", data);
}

static inline void carry_out(const json_t *change)
{
    const char *kind = object_text(change, "kind"), *name = object_text(change, "name");
    json_t *body = object_at(change, "body");

    if (object_number(change, "verb") == API_APPLY)
        store(kind, name, json_deep_copy(body));
    else if (object_number(change, "verb") == API_MERGE)
        json_object_update_recursive(strstr(kind, "Cluster") ? cluster.resource : stored(kind, name), body);
    else if (object_number(change, "verb") == API_DELETE && strcmp(kind, "Pod") != 0)
        forget(kind, name);
    if (strcmp(kind, "Secret") == 0 && strcmp(name, "shop-mha4rdb") == 0) /* each value is "key" */
        set(stored(kind, name), "data",
            "{'cluster.key': 'a2V5', 'db.password': 'a2V5', 'replication.password': 'a2V5',"
            " 'root.password': 'a2V5', 'backup.key': 'a2V5'}");
}

static inline void turn(void)
{
    json_auto_t *status = NULL;
    struct next next;

    cluster.now_us += 1000000;
    if (primary >= 0 && stored("ConfigMap", "shop-reports"))
        write_reports();
    json_decref(plan);
    json_decref(changes);
    cluster_read(&cluster);
    plan = plan_make(&cluster);
    next_choose(&cluster, plan, &next);
    object_put(plan, "order", next_order(&cluster, &next));
    changes = changes_list(&cluster, plan, &next, false);
    status = conditions_status(&cluster, plan, &next, "");
    if (!cluster.warming)
        object_put(cluster.resource, "status", json_incref(status));
    cluster_free(&cluster);
    for (size_t i = 0; i < json_array_size(changes); i++)
        carry_out(json_array_get(changes, i));
}

static inline void pass_seconds(unsigned seconds)
{
    while (seconds--)
        turn();
}

/* The order, and the requests that are left once the objects are written. */
static inline void expect(const char *wanted, int line)
{
    char text[512] = "";

    for (int i = 0; i < 3; i++)
        turn();
    if (object_at(plan, "order"))
        text_append(text, sizeof text, "%s %s", object_text(plan, "order.verb"),
                    object_text(plan, "order.node"));
    for (size_t i = 0; i < json_array_size(changes); i++)
        text_append(text, sizeof text, "%s", object_text(json_array_get(changes, i), "name"));
    CU_assertImplementation(strcmp(text, wanted) == 0, (unsigned)line, text, __FILE__, "", CU_FALSE);
}

static inline bool says(const char *type, const char *reason, const char *words)
{
    const json_t *condition = object_condition(cluster.resource, type);

    return object_is(condition, "reason", reason) && strstr(object_text(condition, "message"), words);
}

static inline bool holds(const char *type)
{
    return object_is(object_condition(cluster.resource, type), "status", "True");
}

static inline void start_pod(int instance)
{
    json_t *pod = json_deep_copy(
        object_at(stored("StatefulSet", instance == ARBITER ? "shop-arbiter" : "shop"), "spec.template"));
    char claim[64];

    set(pod, "metadata.uid", "'p'");
    set(pod, "status",
        "{'podIP': '10.0.0.1', 'conditions': [{'type': 'Ready', 'status': 'True'}],"
        " 'containerStatuses': [{'name': 'database', 'state': {'running': {}}}]}");
    store("Pod", names[instance], pod);
    snprintf(claim, sizeof claim, "data-%s", names[instance]);
    if (!stored("PersistentVolumeClaim", claim))
        store("PersistentVolumeClaim", claim,
              parse("{'status': {'phase': 'Bound', 'capacity': {'storage': '1Gi'}}}"));
}

static inline void join(int instance)
{
    start_pod(instance);
    set(reports, names[instance], "{'uid': 'p', 'formation': 1, 'member': true, 'redundant': true}");
    json_array_append_new(
        object_at(leader, "members"),
        json_pack("{s:b s:s s:s s:b}", "votes", true, "name", names[instance], "health", "ok", "well", true));
    set(leader, "joiners", "[]");
}

static inline void lose_volume(int instance)
{
    char claim[64];

    snprintf(claim, sizeof claim, "data-%s", names[instance]);
    forget("PersistentVolumeClaim", claim);
    set(object_at(reports, names[instance]), "member", "false");
    start_pod(instance);
}

static inline void end(void)
{
    json_t **all[] = {&cluster.resource, &cluster.objects, &cluster.memory, &reports, &leader, &plan,
                      &changes};

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        json_decrefp(all[i]);
}

static inline void begin(int replicas)
{
    cluster = (struct cluster){.objects = json_object(),
                               .memory = json_object(),
                               .programs_image = "mha4rdb:1",
                               .family = "IPv4",
                               .wall_time = "now"};
    cluster.resource =
        parse("{'kind': 'MysqlCluster', 'metadata': {'name': 'shop', 'namespace': 'db', 'uid': 'r'},"
              " 'spec': {'engine': 'mysql', 'storage': {'size': '1Gi'}, 'tls': {'enabled': false}}}");
    object_put(cluster.resource, "spec.replicas", json_integer(replicas));
    leader = parse("{'term': 2, 'epoch': 2, 'leads': true, 'serving': true, 'quiet': true, 'summary': 'it "
                   "serves', 'members': []}");
    reports = json_object();
    primary = 0;
    EXPECT("");
    CU_ASSERT(!object_flag(plan, "formed") && says("Ready", "Starting", "shop-0: the pod does not exist"));
    for (int i = 0; i < replicas; i++)
        join(i);
    if (replicas == 2)
        join(ARBITER);
    set(stored("EndpointSlice", "shop-primary"), "endpoints", "[{'addresses': ['10.0.0.1']}]");
    EXPECT("");
    CU_ASSERT(object_flag(plan, "formed") && says("Ready", "Serving", "") &&
              says("UpToDate", "UpToDate", ""));
}

#endif
