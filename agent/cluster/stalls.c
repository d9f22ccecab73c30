#include "agent/cluster/stalls.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/cluster/mode.h"
#include "agent/cluster/policy_internal.h"
#include "agent/cluster/recurrence.h"
#include "agent/cluster/relapse.h"

/* Less than that is a slow moment of a disk or a network. */
#define COMMIT_WAIT_MIN_MS 500u
#define CAUSE_BYTES 256

/* Causes before their effects: of several, the first is reported. */
enum stall {
    STALL_UNWELL,
    STALL_LATE,
    STALL_REPLICATION,
    STALL_LEAVES,
    STALL_COMMITS,
    STALL_ELECTION,
    STALLS
};

static const char *const stall_words[STALLS] = {
    [STALL_UNWELL] = "it keeps failing and recovering",
    [STALL_LATE] = "its server keeps responding late",
    [STALL_REPLICATION] = "its replication keeps breaking off",
    [STALL_LEAVES] = "it keeps falling out of sync",
    [STALL_COMMITS] = "its commits keep waiting for other nodes",
    [STALL_ELECTION] = "the cluster keeps losing its primary or its leader",
};

struct stalls_member {
    uint64_t id; /* 0: the place is free */
    uint64_t excused_until_us;
    bool in_sync, hung;
    struct recurrence stalls[STALLS]; /* STALL_ELECTION is the cluster's */
    char cause[CAUSE_BYTES];          /* of the last STALL_UNWELL */
    struct relapse relapse;
};

struct stalls {
    uint64_t excused_until_us; /* 0: nothing was tracked yet */
    uint64_t term;
    struct recurrence elections;
    struct backoff hangs;
    struct stalls_member members[POLICY_NODES_MAX];
};

struct stalls *stalls_new(void)
{
    return calloc(1, sizeof(struct stalls));
}

void stalls_free(struct stalls *stalls)
{
    free(stalls);
}

/* ---- what is planned ---- */

static bool is_cluster_at_work(const struct policy_input *input)
{
    const struct cluster_state *state = input->state;

    for (unsigned i = 0; i < input->node_count; i++)
        if (policy_is_leaving(&input->nodes[i]) && policy_node_reachable(input, &input->nodes[i]))
            return true;
    return !state->primary.node || state->switchover.id || state->pause.id || state->restore.id;
}

static bool is_set_aside(const struct policy_input *input, const struct policy_node *node)
{
    return node->learner || cluster_exclusion_find(input->state, node->id) ||
           policy_restore_trouble(input, node);
}

bool stalls_are_excused(const struct stalls *stalls, uint64_t now_us)
{
    return now_us < stalls->excused_until_us;
}

/* ---- tracking ---- */

static bool is_term_open(const struct policy_input *input)
{
    return input->state->primary.opened && input->state->primary.epoch == input->raft->term;
}

static bool has_primary(const struct policy_input *input)
{
    return input->raft->leader && is_term_open(input);
}

/* POLICY_NODES_MAX: it has no place. */
static unsigned place_of(const struct stalls *stalls, uint64_t id)
{
    unsigned place = 0;

    while (place < POLICY_NODES_MAX && stalls->members[place].id != id)
        place++;
    return place;
}

/* A stopped process or a stalled disk is found sooner, by a timeout that does not grow. */
static void track_hang(struct stalls *stalls, const struct policy_input *input,
                       const struct policy_node *node, struct stalls_member *member)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    uint64_t timeout_ms = input->settings.probe_timeout_us / 1000;
    bool was_hung = member->hung;

    if (!db)
        return;
    member->hung = db->state == MHA__DB_STATE__DB_HUNG;
    if (!node->self && node->id != input->state->primary.node)
        return;
    if (member->hung && !was_hung && db->silent_ms >= timeout_ms)
        backoff_fail(&stalls->hangs, input->now_us);
    else if (db->state == MHA__DB_STATE__DB_UP && db->late_ms >= timeout_ms)
        backoff_keep(&stalls->hangs, input->now_us);
}

static void track_stalls(const struct policy_input *input, const struct policy_node *node, bool excused,
                         struct stalls_member *member)
{
    const struct policy_mode *mode = policy_mode(input);
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    struct node_health health = mode->node_health(input, node);
    bool up = db && db->state == MHA__DB_STATE__DB_UP, in_sync = mode->in_sync(input, node);
    /* Under load, Galera's queue grows and shrinks all the time. */
    bool unwell = health_level_of(health.cause) == HEALTH_LEVEL_FAULT &&
                  !(up && health.cause == HEALTH_GALERA_NOT_READY);
    bool follows = up && in_sync && node->id != input->state->primary.node;
    /* Galera's commits also wait behind ordinary DDL; a node that holds them up is judged by its own progress. */
    uint64_t wait_ms = up && !db->galera && db->acknowledgement_wait_ms >= COMMIT_WAIT_MIN_MS
                           ? db->acknowledgement_wait_ms
                           : 0;
    uint64_t now_us = input->now_us;

    if (unwell && !member->stalls[STALL_UNWELL].waited_us && !excused)
        snprintf(member->cause, sizeof member->cause, "%.*s", CAUSE_BYTES - 1, health.text);
    recurrence_note_event(&member->stalls[STALL_UNWELL], unwell, excused, now_us);
    recurrence_note_wait(&member->stalls[STALL_LATE], db ? db->late_ms * 1000 : 0, excused, now_us);
    recurrence_note_event(&member->stalls[STALL_REPLICATION], follows && !(db->receiving && db->applying),
                          excused, now_us);
    recurrence_note_event(&member->stalls[STALL_LEAVES], member->in_sync && !in_sync, excused, now_us);
    recurrence_note_wait(&member->stalls[STALL_COMMITS], wait_ms * 1000, excused, now_us);
    member->in_sync = in_sync;
}

static void track_member(struct stalls *stalls, const struct policy_input *input,
                         const struct policy_node *node, struct stalls_member *member)
{
    uint64_t now_us = input->now_us;

    if (!member->id || is_set_aside(input, node) || policy_is_leaving(node))
        member->excused_until_us = now_us + STALLS_SETTLE_US;
    member->id = node->id;
    /* Without a primary, no replica is well. */
    track_stalls(input, node,
                 stalls_are_excused(stalls, now_us) || now_us < member->excused_until_us ||
                     (!has_primary(input) && node->id != input->state->primary.node),
                 member);
    track_hang(stalls, input, node, member);
    relapse_track(&member->relapse, input, node);
}

void stalls_track(struct stalls *stalls, const struct policy_input *input)
{
    if (!stalls->excused_until_us || is_cluster_at_work(input))
        stalls->excused_until_us = input->now_us + STALLS_SETTLE_US;
    /* That this member does not hear the leader may be its own trouble. A lost leader shows in the next term. */
    recurrence_note_event(&stalls->elections, !is_term_open(input) || stalls->term != input->raft->term,
                          stalls_are_excused(stalls, input->now_us), input->now_us);
    stalls->term = input->raft->term;
    for (unsigned i = 0; i < POLICY_NODES_MAX; i++)
        if (stalls->members[i].id && !policy_find_node(input, stalls->members[i].id))
            stalls->members[i] = (struct stalls_member){0};
    for (unsigned i = 0; i < input->node_count; i++) {
        unsigned place = place_of(stalls, input->nodes[i].id);
        if (place == POLICY_NODES_MAX)
            place = place_of(stalls, 0);
        if (input->nodes[i].id && place < POLICY_NODES_MAX)
            track_member(stalls, input, &input->nodes[i], &stalls->members[place]);
    }
}

unsigned stalls_probe_factor(const struct stalls *stalls, uint64_t now_us)
{
    return backoff_factor(&stalls->hangs, now_us);
}

/* ---- findings ---- */

static void find_stall(const struct stalls *stalls, const struct policy_input *input,
                       const struct policy_node *node, const struct stalls_member *member,
                       struct findings *out)
{
    for (enum stall stall = 0; stall < STALLS; stall++) {
        bool is_clusters = stall == STALL_ELECTION && node->id == input->state->primary.node;
        const struct recurrence *recurrence = is_clusters ? &stalls->elections : &member->stalls[stall];
        char often[RECURRENCE_WORDS_BYTES];

        if (!recurrence_is_fault(recurrence, input->now_us))
            continue;
        recurrence_describe(recurrence, often);
        finding_add(out, FOUND(FINDING_STALLS_RECUR, .node = node->name),
                    REMEDY(REMEDY_READ_LOG, "journalctl -u 'mha4rdb-*'", node->name,
                           "on that host; also look at its load, its disks and the network"),
                    "%s: %s%s%s", stall_words[stall], often, stall == STALL_UNWELL ? ", most recently: " : "",
                    stall == STALL_UNWELL ? member->cause : "");
        return;
    }
}

void stalls_find(const struct stalls *stalls, const struct policy_input *input, struct findings *out)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        unsigned place = place_of(stalls, node->id);

        if (!node->id || place == POLICY_NODES_MAX || policy_maintenance(input->state, node->id))
            continue;
        find_stall(stalls, input, node, &stalls->members[place], out);
        relapse_find(&stalls->members[place].relapse, input, node, out);
    }
}
