/* The clusters that run, brought into line with the file. Opening one waits for the disk several times, so
 * they queue, and votes are served in between. */
#include <fcntl.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/arbiter.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/loop.h"

#define SLICE_MIN_US MS_TO_US(5)
#define SLICE_MAX_US MS_TO_US(20) /* one heartbeat of the profile "fast" */
#define DESCRIPTORS_KEPT 4096     /* or a third of all */
#define RETRY_US MS_TO_US(5000)

static void enqueue_cluster(struct arbiter_cluster *cluster)
{
    if (!cluster->queued)
        TAILQ_INSERT_TAIL(&cluster->arbiter->queue, cluster, turn);
    cluster->queued = true;
    loop_add_after(cluster->arbiter->work, 0);
}

/* ---- one cluster ---- */

static const char *member_name(const struct raft_group *group, uint64_t id)
{
    struct group_member member;

    for (unsigned i = 0; i < group_member_count(group); i++) {
        group_member_at(group, i, &member);
        if (member.id == id)
            return member.name;
    }
    return "";
}

/* The log tells of every change of leader, and of nothing that comes with every heartbeat. */
static void on_changed(void *context)
{
    struct arbiter_cluster *cluster = context;
    struct raft_status status;

    group_note_members(cluster->group, cluster->arbiter->settings->control_socket);
    group_status(cluster->group, &status);
    if (status.leader == cluster->leader && (status.term == cluster->term || status.leader == 0))
        return;
    cluster->leader = status.leader;
    cluster->term = status.term;
    if (status.leader == 0)
        log_notice("cluster \"%s\": no leader in term %llu", cluster->settings.cluster,
                   (unsigned long long)status.term);
    else
        log_notice("cluster \"%s\": %s leads in term %llu", cluster->settings.cluster,
                   member_name(cluster->group, status.leader), (unsigned long long)status.term);
}

static void set_trouble(struct arbiter_cluster *cluster, const char *why)
{
    if (strcmp(cluster->trouble, why) != 0)
        log_error("cluster \"%s\": %s; the arbiter does not vote in it", cluster->settings.cluster, why);
    snprintf(cluster->trouble, sizeof cluster->trouble, "%s", why);
}

/* Opening a store again does all that a new process would do for it (store.h). */
static void on_fatal(void *context, const char *why)
{
    struct arbiter_cluster *cluster = context;

    set_trouble(cluster, why);
    if (cluster->arbiter->cluster_count > 1) {
        enqueue_cluster(cluster);
        return;
    }
    cluster->arbiter->failed = true;
    event_base_loopbreak(cluster->arbiter->base);
}

/* Some are kept for connections and reloads. How many a store takes depends on its file system (files.h:
 * pin), so the kernel is asked: it hands out the lowest free number. */
static bool has_descriptors(void)
{
    uint64_t most = arbiter_descriptors_max();
    int fd = open("/", O_PATH | O_CLOEXEC);
    bool has = fd >= 0 && ((uint64_t)fd + DESCRIPTORS_KEPT < most || (uint64_t)fd < most / 3 * 2);

    io_close(&fd);
    return has;
}

static enum error_code open_group(struct arbiter_cluster *cluster, struct error *err)
{
    static const struct group_callbacks callbacks = {
        .changed = on_changed, .fatal = on_fatal, .message = arbiter_on_message};
    const struct arbiter *arbiter = cluster->arbiter;
    struct group_settings *settings = &cluster->settings;
    char dir[GROUP_PATH_BYTES + GROUP_NAME_BYTES];
    struct group_config config = {.cluster = settings->cluster,
                                  .name = settings->node,
                                  .keyring = &settings->keyring,
                                  .data_dir = dir,
                                  .site = settings->site,
                                  .heartbeat_us = settings->heartbeat_us,
                                  .election_us = settings->election_us,
                                  .node_count = settings->node_count,
                                  .nodes = settings->nodes,
                                  .trace = arbiter->trace,
                                  .small = true};
    enum error_code code;

    if (!has_descriptors())
        return error_set(err, ERR_BUSY,
                         "the limit of %llu open files leaves no room for it; raise LimitNOFILE",
                         (unsigned long long)arbiter_descriptors_max());
    /* The key may have been rotated since the file was read. */
    code = keyring_read(settings->key_file, settings->cluster, &settings->keyring, err);
    if (code != ERR_OK && settings->keyring.count == 0)
        return code;
    snprintf(dir, sizeof dir, "%s/%s", arbiter->settings->data_dir, settings->cluster);
    return group_open(arbiter->base, arbiter->net, &config, &callbacks, cluster, &cluster->group, err);
}

static void start_cluster(struct arbiter_cluster *cluster)
{
    struct error err;

    if (open_group(cluster, &err) != ERR_OK) {
        set_trouble(cluster, err.text);
        return;
    }
    cluster->trouble[0] = '\0';
    cluster->arbiter->running_count++;
    if (cluster->arbiter->started)
        log_notice("cluster \"%s\": started", cluster->settings.cluster);
}

static void stop_cluster(struct arbiter_cluster *cluster)
{
    cluster->arbiter->running_count -= cluster->group != NULL;
    group_close(cluster->group);
    cluster->group = NULL;
}

static struct arbiter_cluster *add_cluster(struct arbiter *arbiter, const struct group_settings *settings)
{
    struct arbiter_cluster *cluster = malloc(sizeof *cluster);

    if (cluster)
        *cluster = (struct arbiter_cluster){.settings = *settings, .arbiter = arbiter};
    if (!cluster || !tsearch(cluster, &arbiter->by_name, arbiter_compare_names)) {
        free(cluster);
        return NULL;
    }
    TAILQ_INSERT_TAIL(&arbiter->clusters, cluster, entry);
    arbiter->cluster_count++;
    return cluster;
}

static void drop_cluster(struct arbiter_cluster *cluster)
{
    struct arbiter *arbiter = cluster->arbiter;

    stop_cluster(cluster);
    tdelete(cluster, &arbiter->by_name, arbiter_compare_names);
    TAILQ_REMOVE(&arbiter->clusters, cluster, entry);
    arbiter->cluster_count--;
    explicit_bzero(&cluster->settings.keyring, sizeof cluster->settings.keyring);
    free(cluster);
}

struct arbiter_cluster *clusters_find(const struct arbiter *arbiter, const char *name)
{
    struct arbiter_cluster *const *found = tfind(name, &arbiter->by_name, arbiter_compare_names);

    return found ? *found : NULL;
}

/* ---- what differs from the file ---- */

static bool shares_a_key(const struct arbiter_cluster *cluster, const struct keyring *wanted)
{
    const struct keyring *present = group_keyring(cluster->group);

    for (unsigned i = 0; i < present->count; i++)
        for (unsigned k = 0; k < wanted->count; k++)
            if (memcmp(present->keys[i], wanted->keys[k], NET_KEY_BYTES) == 0)
                return true;
    return false;
}

static bool knows_node(const struct arbiter_cluster *cluster, const struct group_node *node)
{
    struct group_member member;

    for (unsigned i = 0; i < cluster->settings.node_count; i++)
        if (memcmp(&cluster->settings.nodes[i], node, sizeof *node) == 0)
            return true;
    for (unsigned i = 0; i < group_member_count(cluster->group); i++) {
        group_member_at(cluster->group, i, &member);
        if (strcmp(member.name, node->name) == 0)
            return strcmp(member.address, node->address) == 0;
    }
    return false;
}

/* Not for `nodes` that have only caught up with the group, as `mhactl member save` writes them. */
static bool needs_restart(const struct arbiter_cluster *cluster, const struct group_settings *wanted)
{
    const struct group_settings *present = &cluster->settings;

    if (present->heartbeat_us != wanted->heartbeat_us || present->election_us != wanted->election_us ||
        strcmp(present->node, wanted->node) != 0 || !shares_a_key(cluster, &wanted->keyring))
        return true;
    if (!group_formed(cluster->group))
        return memcmp(present->nodes, wanted->nodes, sizeof wanted->nodes) != 0;
    for (unsigned i = 0; i < wanted->node_count; i++)
        if (!knows_node(cluster, &wanted->nodes[i]))
            return true;
    return false;
}

enum error_code clusters_compare(struct arbiter *arbiter, const struct group_settings *wanted,
                                 struct error *err)
{
    const struct arbiter_cluster *cluster = clusters_find(arbiter, wanted->cluster);

    if (cluster && (!cluster->group || !needs_restart(cluster, wanted)))
        return ERR_OK;
    if (!arbiter->outdated[0])
        memcpy(arbiter->outdated, wanted->cluster, sizeof arbiter->outdated);
    if (cluster && !shares_a_key(cluster, &wanted->keyring) && group_is_connected(cluster->group))
        return error_set(err, ERR_REFUSED,
                         "%s does not hold the key that cluster \"%s\" is using; `mhactl key arbiter` on a "
                         "database host prints it",
                         wanted->key_file, wanted->cluster);
    return ERR_OK;
}

const char *clusters_find_outdated(const struct arbiter *arbiter)
{
    const struct arbiter_settings *settings = arbiter->settings;
    const struct arbiter_cluster *cluster;

    if (arbiter->outdated[0])
        return arbiter->outdated;
    if (arbiter->cluster_count == settings->cluster_count)
        return NULL;
    TAILQ_FOREACH(cluster, &arbiter->clusters, entry)
    {
        if (!cluster->unwanted && !arbiter_settings_find(settings, cluster->settings.cluster))
            return cluster->settings.cluster;
    }
    return NULL;
}

enum error_code clusters_follow(struct arbiter *arbiter, unsigned index, struct error *err)
{
    const struct group_settings *wanted = &arbiter->settings->clusters[index];
    struct arbiter_cluster *previous = index > 0 ? clusters_find(arbiter, wanted[-1].cluster) : NULL;
    struct arbiter_cluster *cluster = clusters_find(arbiter, wanted->cluster);

    if (!cluster && !(cluster = add_cluster(arbiter, wanted)))
        return error_set(err, ERR_NO_MEMORY, "no memory for cluster \"%s\"", wanted->cluster);
    if (!cluster->group || needs_restart(cluster, wanted))
        enqueue_cluster(cluster);
    cluster->settings = *wanted;
    cluster->unwanted = false;
    TAILQ_REMOVE(&arbiter->clusters, cluster, entry);
    if (previous)
        TAILQ_INSERT_AFTER(&arbiter->clusters, previous, cluster, entry);
    else
        TAILQ_INSERT_HEAD(&arbiter->clusters, cluster, entry);
    if (index + 1 < arbiter->settings->cluster_count)
        return ERR_OK;
    while ((cluster = TAILQ_NEXT(cluster, entry))) {
        cluster->unwanted = true;
        enqueue_cluster(cluster);
    }
    arbiter->outdated[0] = '\0';
    loop_add_after(arbiter->work, 0); /* which reports an empty queue, too */
    return ERR_OK;
}

/* ---- the queue ---- */

static void take_turn(struct arbiter_cluster *cluster)
{
    bool has_just_failed = cluster->group && cluster->trouble[0]; /* it might do so again, without end */

    TAILQ_REMOVE(&cluster->arbiter->queue, cluster, turn);
    cluster->queued = false;
    stop_cluster(cluster);
    if (cluster->unwanted) {
        log_notice("cluster \"%s\": stopped, as it is no longer in the file", cluster->settings.cluster);
        drop_cluster(cluster);
    } else if (!has_just_failed) {
        start_cluster(cluster);
    }
}

/* As long as the other events took, so that a busy arbiter still gets through its queue. */
static uint64_t slice_us(uint64_t pause_us)
{
    return pause_us < SLICE_MIN_US ? SLICE_MIN_US : pause_us < SLICE_MAX_US ? pause_us : SLICE_MAX_US;
}

static void on_work(evutil_socket_t fd, short what, void *context)
{
    struct arbiter *arbiter = context;
    uint64_t now_us = clock_now_us(), until_us = now_us + slice_us(now_us - arbiter->paused_us);

    (void)fd;
    (void)what;
    while (!TAILQ_EMPTY(&arbiter->queue) && clock_now_us() < until_us)
        take_turn(TAILQ_FIRST(&arbiter->queue));
    if (!TAILQ_EMPTY(&arbiter->queue)) {
        arbiter->paused_us = clock_now_us();
        loop_add_after(arbiter->work, 0);
        return;
    }
    if (arbiter->running_count < arbiter->cluster_count && !evtimer_pending(arbiter->retry, NULL))
        loop_add_after(arbiter->retry, RETRY_US);
    arbiter_on_settled(arbiter);
}

static void on_retry(evutil_socket_t fd, short what, void *context)
{
    struct arbiter *arbiter = context;
    struct arbiter_cluster *cluster;

    (void)fd;
    (void)what;
    TAILQ_FOREACH(cluster, &arbiter->clusters, entry)
    {
        if (!cluster->group)
            enqueue_cluster(cluster);
    }
}

bool clusters_open(struct arbiter *arbiter)
{
    TAILQ_INIT(&arbiter->clusters);
    TAILQ_INIT(&arbiter->queue);
    arbiter->work = evtimer_new(arbiter->base, on_work, arbiter);
    arbiter->retry = evtimer_new(arbiter->base, on_retry, arbiter);
    if (!arbiter->work || !arbiter->retry)
        return false;
    for (unsigned i = 0; i < arbiter->settings->cluster_count; i++)
        if (clusters_follow(arbiter, i, NULL) != ERR_OK)
            return false;
    /* so that an arbiter's only cluster is there for the first caller */
    take_turn(TAILQ_FIRST(&arbiter->queue));
    return true;
}

void clusters_close(struct arbiter *arbiter)
{
    while (!TAILQ_EMPTY(&arbiter->clusters))
        drop_cluster(TAILQ_FIRST(&arbiter->clusters));
    loop_free_event(&arbiter->work);
    loop_free_event(&arbiter->retry);
}
