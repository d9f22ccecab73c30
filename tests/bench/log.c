/* log - how many commands a second a group of three commits, how long each takes, and the longest standstill.
 *
 *     log DIR SECONDS IN_FLIGHT
 *
 * Three members on loopback, each a process with a store of its own under DIR, which must be empty. The
 * leader keeps IN_FLIGHT commands open; each holds the time at which it was proposed. The state that goes
 * into snapshots is the largest that the agent can have. The first tenth of the time is not counted. Prints
 * one line of name=value: members, in_flight, per_second, p50_us, stall_ms (the longest time without a
 * commit).
 *
 * The first release is measured with this very file, compiled in its own tree. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/cluster/state.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/group/group.h"

#define MEMBERS 3
#define PORT 7421
#define HEARTBEAT_US MS_TO_US(100) /* the profile "lan" */
#define ELECTION_US MS_TO_US(1000)
#define IN_FLIGHT_MAX 1024
#define START_SECONDS 30

struct member {
    char name[8];
    struct event_base *base;
    struct raft_group *group;
    struct cluster_state state;

    /* of the leader */
    uint64_t term; /* 0: does not measure */
    uint64_t count_from_us, end_us;
    uint64_t last_commit_us, longest_us;
    uint32_t *took_us;
    size_t commits, room;
    bool finished;
};

static double seconds;
static unsigned in_flight;

static void fail(const char *what, const char *why)
{
    fprintf(stderr, "log: %s%s%s\n", what, why[0] ? ": " : "", why);
    exit(1);
}

/* ---- the state ---- */

static void fill(char *text, size_t size)
{
    memset(text, 'x', size - 1);
    text[size - 1] = '\0';
}

static void fill_state(struct cluster_state *state)
{
    cluster_state_init(state);
    state->sync.count = CLUSTER_SYNC_MAX;
    for (unsigned i = 0; i < CLUSTER_SYNC_MAX; i++)
        state->sync.members[i] = (struct sync_member){UINT64_MAX - i, UINT64_MAX};
    state->primary.node = state->primary.incarnation = UINT64_MAX;
    fill(state->primary.epoch_position, sizeof state->primary.epoch_position);
    fill(state->primary.written, sizeof state->primary.written);
    state->exclusion_count = CLUSTER_EXCLUSIONS_MAX;
    for (unsigned i = 0; i < CLUSTER_EXCLUSIONS_MAX; i++) {
        state->exclusions[i] =
            (struct cluster_exclusion){.id = UINT32_MAX, .node = UINT64_MAX, .donor = UINT64_MAX};
#ifdef LEVEL_EXCLUSION_REASON /* the first release has none */
        fill(state->exclusions[i].reason, sizeof state->exclusions[i].reason);
#endif
    }
    state->history_count = CLUSTER_HISTORY_MAX;
    for (unsigned i = 0; i < CLUSTER_HISTORY_MAX; i++) {
        struct cluster_change *change = &state->history[i];
        *change = (struct cluster_change){
            .id = UINT32_MAX, .from = UINT64_MAX, .to = UINT64_MAX, .epoch = UINT32_MAX};
        change->phases =
            (struct cluster_phases){UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX};
        fill(change->reason, sizeof change->reason);
        fill(change->position, sizeof change->position);
    }
    fill(state->last_request_outcome, sizeof state->last_request_outcome);
}

/* As the agent does. */
static bool on_pack_state(void *context, uint8_t **out, size_t *size)
{
    const struct member *member = context;
    Mha__ClusterState *message = cluster_state_to_message(&member->state);

    if (!message)
        return false;
    *size = mha__cluster_state__get_packed_size(message);
    *out = malloc(*size);
    if (*out)
        mha__cluster_state__pack(message, *out);
    mha__cluster_state__free_unpacked(message, NULL);
    return *out != NULL;
}

static enum error_code on_restore_state(void *context, uint64_t index, const void *state, size_t size,
                                        struct error *err)
{
    (void)context;
    (void)index;
    (void)state;
    (void)size;
    (void)err;
    return ERR_OK;
}

/* ---- the load ---- */

static void propose(struct member *member)
{
    uint64_t now_us = clock_now_us(), index;
    struct error err;

    if (group_propose(member->group, &now_us, sizeof now_us, &index, &err) != ERR_OK)
        fail("a command is refused", err.text);
}

static int compare(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;

    return (left > right) - (left < right);
}

static void finish(struct member *member)
{
    member->finished = true;
    if (member->commits == 0)
        fail("nothing was committed in the time that counts", "");
    qsort(member->took_us, member->commits, sizeof *member->took_us, compare);
    printf("members=%d in_flight=%u per_second=%.0f p50_us=%" PRIu32 " stall_ms=%.1f\n", MEMBERS, in_flight,
           (double)member->commits * 1e6 / (double)(member->end_us - member->count_from_us),
           member->took_us[member->commits / 2], (double)member->longest_us / 1000);
    event_base_loopbreak(member->base);
}

static void count(struct member *member, uint64_t proposed_us, uint64_t now_us)
{
    if (member->commits == member->room) {
        member->room = member->room ? 2 * member->room : 1 << 16;
        member->took_us = realloc(member->took_us, member->room * sizeof *member->took_us);
        if (!member->took_us)
            fail("no memory", "");
    }
    member->took_us[member->commits++] = (uint32_t)(now_us - proposed_us);
    if (now_us - member->last_commit_us > member->longest_us)
        member->longest_us = now_us - member->last_commit_us;
}

static enum error_code on_apply(void *context, uint64_t index, uint64_t term, const void *data, size_t size,
                                struct error *err)
{
    struct member *member = context;
    uint64_t now_us = clock_now_us(), proposed_us;

    (void)index;
    (void)err;
    if (term != member->term || member->finished)
        return ERR_OK;
    memcpy(&proposed_us, data, size);
    if (now_us >= member->end_us) {
        finish(member);
        return ERR_OK;
    }
    if (now_us >= member->count_from_us)
        count(member, proposed_us, now_us);
    member->last_commit_us = now_us;
    propose(member);
    return ERR_OK;
}

static bool all_connected(const struct member *member)
{
    struct group_member other;

    for (unsigned i = 0; i < group_member_count(member->group); i++) {
        group_member_at(member->group, i, &other);
        if (!other.connected)
            return false;
    }
    return true;
}

static void on_changed(void *context)
{
    struct member *member = context;
    struct raft_status status;

    group_status(member->group, &status);
    if (member->term != 0 && !member->finished && (status.role != RAFT_LEADER || status.term != member->term))
        fail("the leadership moved while it was measured", "the machine is too busy");
    if (member->term != 0 || !status.ready || !all_connected(member))
        return;
    member->term = status.term;
    member->last_commit_us = clock_now_us();
    member->count_from_us = member->last_commit_us + (uint64_t)(seconds * 1e5);
    member->end_us = member->last_commit_us + (uint64_t)(seconds * 1e6);
    for (unsigned i = 0; i < in_flight; i++)
        propose(member);
}

static void on_message(void *context, uint64_t from, const void *data, size_t size)
{
    (void)context;
    (void)from;
    (void)data;
    (void)size;
}

static void on_fatal(void *context, const char *why)
{
    (void)context;
    fail("a member cannot go on", why);
}

/* ---- the members ---- */

/* On an address of 127.0.0.0/8 that nobody else has. */
static void run_member(const char *dir, pid_t parent, unsigned own)
{
    static const struct group_callbacks callbacks = {.apply = on_apply,
                                                     .changed = on_changed,
                                                     .message = on_message,
                                                     .fatal = on_fatal,
                                                     .pack_state = on_pack_state,
                                                     .restore_state = on_restore_state};
    static const struct keyring keyring = {.count = 1, .keys = {{7}}};
    static struct member member;
    struct group_node nodes[MEMBERS];
    char path[4096];
    struct net *net;
    struct error err;

    memset(nodes, 0, sizeof nodes);
    for (unsigned i = 0; i < MEMBERS; i++) {
        snprintf(nodes[i].name, sizeof nodes[i].name, "db%u", i + 1);
        snprintf(nodes[i].address, sizeof nodes[i].address, "127.%u.%u.%u:%u",
                 64 + ((unsigned)parent >> 16 & 63), (unsigned)parent >> 8 & 255, (unsigned)parent & 255,
                 PORT + i);
    }
    snprintf(path, sizeof path, "%s/%s", dir, nodes[own].name);
    log_open(nodes[own].name, LOG_LEVEL_WARNING);
    fill_state(&member.state);
    member.base = event_base_new();
    if (!member.base || net_new(member.base, &net, &err) != ERR_OK)
        fail("no memory", "");
    if (net_listen(net, nodes[own].address, &err) != ERR_OK)
        fail("cannot listen", err.text);
    const struct group_config config = {.cluster = "bench",
                                        .name = nodes[own].name,
                                        .keyring = &keyring,
                                        .data_dir = path,
                                        .heartbeat_us = HEARTBEAT_US,
                                        .election_us = ELECTION_US,
                                        .node_count = MEMBERS,
                                        .nodes = nodes};
    if (group_open(member.base, net, &config, &callbacks, &member, &member.group, &err) != ERR_OK)
        fail("a member does not start", err.text);
    event_base_dispatch(member.base);
    exit(member.finished ? 0 : 1);
}

int main(int argc, char **argv)
{
    pid_t members[MEMBERS], parent = getpid(), ended;
    int status = 1;

    if (argc == 4) {
        seconds = atof(argv[2]);
        in_flight = (unsigned)atoi(argv[3]);
    }
    if (seconds <= 0 || in_flight < 1 || in_flight > IN_FLIGHT_MAX) {
        fprintf(stderr, "usage: log DIR SECONDS IN_FLIGHT (1 to %d)\n", IN_FLIGHT_MAX);
        return 2;
    }
    for (unsigned i = 0; i < MEMBERS; i++) {
        members[i] = fork();
        if (members[i] == 0) {
            alarm(START_SECONDS + 2 * (unsigned)seconds); /* without a leader, or a parent */
            run_member(argv[1], parent, i);
        }
        if (members[i] < 0)
            fail("no process", strerror(errno));
    }
    ended = wait(&status); /* the one that measured, or one that failed */
    for (unsigned i = 0; i < MEMBERS; i++)
        if (members[i] != ended) {
            kill(members[i], SIGKILL);
            waitpid(members[i], NULL, 0);
        }
    if (WIFSIGNALED(status))
        fprintf(stderr, "log: a member was ended by signal %d\n", WTERMSIG(status));
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
