#include "kube/reporter/reporter.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/note.h"
#include "common/base/program.h"
#include "common/base/run.h"
#include "common/net/control_client.h"
#include "kube/api/cache.h"
#include "kube/api/object.h"
#include "kube/declared/state.h"
#include "kube/pod/pod.h"
#include "kube/reporter/publisher.h"
#include "kube/reporter/report.h"
#include "kube/reporter/slice.h"
#include "kube/reporter/strays.h"
#include "kube/tls.h"

#define TARGETED_FILE KUBE_RUN "/targeted"
#define MHACTL KUBE_PROGRAMS "/bin/mhactl"
#define ORDER_RETRY_MS 2000u
#define WATCH_RETRY_MAX_MS 2000 /* pods that were replaced cannot be found meanwhile */

struct orders {
    json_t *order; /* the plan's; NULL: none */
    struct run mhactl;
    unsigned failures;
    uint64_t retry_us;
};

/* A reader must never find it empty, so it is overwritten first and cut afterwards. */
static void write_hosts(const struct kube_pod *pod, json_t *members)
{
    int fd = open(KUBE_HOSTS_FILE, O_WRONLY | O_CLOEXEC);
    struct text text = {0};

    slice_hosts(pod, members, &text);
    if (fd < 0 || write(fd, text.data, text.size) != (ssize_t)text.size ||
        ftruncate(fd, (off_t)text.size) != 0)
        log_warning("cannot write " KUBE_HOSTS_FILE ": %s", strerror(errno));
    text_free(&text);
    io_close(&fd);
}

/* Only once: a new label on the nodes would otherwise restart all agents together. */
static void write_zone(const struct kube_pod *pod, json_t *slices)
{
    char site[SITE_NAME_BYTES];

    if (access(KUBE_ZONE_FILE, F_OK) != 0 && slice_own_zone(pod, slices, site) &&
        !note_write(KUBE_ZONE_FILE, site))
        log_warning("cannot write " KUBE_ZONE_FILE ": %s", strerror(errno));
}

static bool is_due(const json_t *order)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    struct error err;
    bool due;

    request.body_case = MHA__CONTROL_REQUEST__BODY_STATUS;
    request.status = &status;
    if (control_client_ask_once(KUBE_OBSERVE_SOCKET, &request, 1000, &reply, &err) != ERR_OK ||
        !reply->status)
        kube_note_write(KUBE_NOTE_ORDER, reply ? reply->error : err.text);
    due = reply && reply->status && report_order_is_due(reply->status, order);
    control_client_reply_free(reply);
    return due;
}

/* A switchover that fails may have stopped writes for seconds, so it is tried ever more rarely. */
static void end_order(struct orders *orders, const char *failure)
{
    unsigned doublings = object_is(orders->order, "verb", "switchover") ? 8 : 2;

    run_stop(&orders->mhactl);
    kube_note_write(KUBE_NOTE_ORDER, orders->order ? failure : "");
    orders->retry_us = clock_now_us() + MS_TO_US(ORDER_RETRY_MS << MIN(orders->failures, doublings));
    orders->failures += failure[0] != '\0';
}

static void begin_order(struct orders *orders)
{
    const char *verb = object_text(orders->order, "verb"), *node = object_text(orders->order, "node");
    const char *switchover[] = {MHACTL, verb, node[0] ? "--to" : NULL, node, NULL};
    const char *member[] = {MHACTL, "member", verb, node, strcmp(verb, "add") != 0 ? "--drain" : NULL, NULL};
    const char *init[] = {MHACTL, verb, "--primary", node, NULL};
    struct run_order start = {.argv = member, .err = RUN_KEPT};
    struct error err;

    if (strcmp(verb, "switchover") == 0)
        start.argv = switchover;
    else if (strcmp(verb, "init") == 0)
        start.argv = init;
    log_info("the operator asks for: %s %s", verb, node);
    if (run_start(&orders->mhactl, &start, &err) != ERR_OK)
        end_order(orders, err.text);
}

static void follow_order(struct orders *orders, bool current)
{
    const struct run_result *result = &orders->mhactl.result;

    if (orders->mhactl.child.pid && run_poll(&orders->mhactl, 0))
        end_order(orders, result->status == 0 ? "" : result->cause[0] ? result->cause : result->how);
    if (current && orders->order && !orders->mhactl.child.pid && clock_now_us() >= orders->retry_us &&
        is_due(orders->order))
        begin_order(orders);
}

/* To process 1, whose own copy of the plan can be a minute old. */
static void announce_declared(const json_t *plan)
{
    char digest[DECLARED_DIGEST_BYTES];

    declared_digest(object_at(plan, "declared"), digest);
    note_write(DECLARED_WANTED_FILE, digest);
}

static void take_plan(struct orders *orders, json_t *config_maps)
{
    const json_t *config_map = json_object_iter_value(json_object_iter(config_maps));
    json_auto_t *plan = json_loads(object_text(config_map, "data.plan"), 0, NULL);
    json_auto_t *passwords = object_dump(object_at(plan, "passwords") ?: json_null());

    if (plan)
        announce_declared(plan);
    kube_tls_note_plan(plan);
    note_write(KUBE_PASSWORDS_FILE, object_text(passwords, ""));
    if (json_equal(object_at(plan, "order"), orders->order))
        return;
    json_decref(orders->order);
    orders->order = json_incref(object_at(plan, "order"));
    orders->retry_us = orders->failures = 0;
    kube_note_write(KUBE_NOTE_ORDER, "");
}

/* The slice may leave this pod while no reporter runs, or while it cannot reach the API server. */
static void remember_strays(const struct strays *strays)
{
    if (!strays->targeted && !strays->sweeps_left)
        unlink(TARGETED_FILE);
    else if (access(TARGETED_FILE, F_OK) != 0)
        note_write(TARGETED_FILE, "");
}

static void sweep_strays(struct strays *strays, struct run *sweeper)
{
    struct error err;

    if (!run_poll(sweeper, 0))
        return;
    run_stop(sweeper);
    if (strays_take_sweep(strays, clock_now_us()) &&
        run_start(sweeper, &(struct run_order){.argv = ARGV(POD_SELF, "disconnect")}, &err) != ERR_OK)
        log_warning("cannot disconnect the clients: %s", err.text);
}

static _Noreturn void follow_cluster(const struct kube_pod *pod)
{
    char slices[128], plan[128], writers[128], group[2 * KUBE_NAME_BYTES];
    struct cache_kind kinds[] = {{.kind = "EndpointSlice", .selector = slices, .fields = "endpoints"},
                                 {.kind = "ConfigMap", .selector = plan, .fields = "data"}};
    struct api_client api = {.timeout_ms = 10000};
    struct cache cache = {.client = &api,
                          .namespace = pod->namespace,
                          .kinds = kinds,
                          .count = pod->arbiter ? 1 : 2,
                          .retry_max_ms = WATCH_RETRY_MAX_MS};
    /* One that has gone keeps its address: a receiver that waits for DNS cannot be stopped for a failover. */
    json_t *members = json_object();
    struct orders orders = {0};
    struct run sweeper = {0};
    bool was_locked_out = false;
    struct strays strays = {.targeted = access(TARGETED_FILE, F_OK) == 0};

    snprintf(slices, sizeof slices, "labelSelector=" KUBE_CLUSTER_LABEL "%%3D%s", pod->cluster);
    snprintf(writers, sizeof writers, "EndpointSlice.%s-primary.endpoints", pod->cluster);
    snprintf(plan, sizeof plan, "fieldSelector=metadata.name%%3D%s-plan", pod->cluster);
    snprintf(group, sizeof group, "%s/%s", pod->namespace, pod->cluster);
    for (;;) {
        bool current = cache_wait(&cache, strays.sweeps_left ? 50 : 1000);
        bool locked_out = kinds[0].refusal == 401;

        /* With a revoked token we would never hear of the pods that replace the others. DNS is slow, but knows them. */
        if (locked_out && !was_locked_out)
            write_hosts(pod, NULL);
        else if (was_locked_out && !locked_out)
            json_object_set_new(cache.changed, group, json_true());
        was_locked_out = locked_out;
        /* Until the first list, the addresses that an earlier container wrote are the best there are. */
        if (kinds[0].groups && json_object_del(cache.changed, group) == 0) {
            json_auto_t *objects = cache_group(&cache, group);

            json_object_update_new(members, slice_member_addresses(pod, object_at(objects, "EndpointSlice")));
            write_hosts(pod, locked_out ? NULL : members);
            write_zone(pod, object_at(objects, "EndpointSlice"));
            publisher_check_slices();
            publisher_set_addresses(json_deep_copy(members),
                                    slice_pair_addresses(pod, object_at(objects, "EndpointSlice")));
            take_plan(&orders, object_at(objects, "ConfigMap"));
            strays_see_slice(&strays,
                             !pod->arbiter && slice_has_address(object_at(objects, writers), pod->address),
                             clock_now_us());
        }
        sweep_strays(&strays, &sweeper);
        remember_strays(&strays);
        follow_order(&orders, current);
    }
}

int reporter_main(void)
{
    static struct kube_pod pod;
    pthread_t publisher;
    struct error err;

    if (kube_pod_read(&pod, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK ||
        pthread_create(&publisher, NULL, publisher_run, &pod) != 0) {
        log_error("cannot start libcurl or a thread");
        return PROGRAM_EXIT_FATAL;
    }
    follow_cluster(&pod);
}
