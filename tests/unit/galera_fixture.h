/* galera_fixture.h - the cluster of site_fixture.h as Galera, one decision at a time. Whole runs are in
 * tests/sim/test_galera_random.c. */
#ifndef MHA_TESTS_GALERA_FIXTURE_H
#define MHA_TESTS_GALERA_FIXTURE_H

#include "agent/cluster/mode.h"
#include "agent/cluster/restore.h"
#include "agent/cluster/verdict.h"
#include "agent/galera/galera.h"
#include "tests/unit/site_fixture.h"

#define OURS "ours"
#define VIEW_SEQNO 10u
#define SEQNO 20u
#define RECORD (w.state.galera)
#define ORDER (w.out.order.galera)

static Mha__GaleraState servers[NODES];
static struct {
    Mha__GaleraView view;
    Mha__GaleraMember members[NODES], *pointers[NODES];
    char names[NODES][2];
} views[NODES];
HELPER char why[POLICY_WHY_BYTES];

/* ---- situations ---- */

/* `names`: a letter each; x has no agent. */
HELPER void saw_view(unsigned id, uint64_t seqno, const char *names)
{
    Mha__GaleraView *view = servers[id].view = &views[id].view;

    mha__galera_view__init(view);
    view->uuid = (char *)OURS;
    view->seqno = seqno;
    view->members = views[id].pointers;
    for (unsigned i = 0; names[i]; i++) {
        Mha__GaleraMember *member = view->members[view->n_members++] = &views[id].members[i];
        mha__galera_member__init(member);
        member->name = views[id].names[i];
        member->name[0] = names[i];
    }
}

HELPER void waits_at(unsigned id, const char *uuid, uint64_t seqno)
{
    mha__galera_state__init(&servers[id]);
    servers[id].phase = MHA__GALERA_PHASE__GALERA_WAITING;
    servers[id].name = w.report[id].database_host = (char *)w.nodes[id - 1].name;
    servers[id].uuid = (char *)uuid;
    servers[id].seqno = seqno;
    servers[id].has_data = uuid[0] != '\0';
    usable(&w.db[id], 100 + id);
    w.db[id].state = MHA__DB_STATE__DB_DOWN;
    w.db[id].galera = &servers[id];
}

HELPER void is_synced(unsigned id, const char *members)
{
    waits_at(id, OURS, SEQNO);
    servers[id].phase = MHA__GALERA_PHASE__GALERA_RUNNING;
    servers[id].primary = servers[id].ready = true;
    servers[id].local_state = WSREP_SYNCED;
    saw_view(id, VIEW_SEQNO, members);
    w.db[id].state = MHA__DB_STATE__DB_UP;
    w.db[id].written_epoch = RECORD.epoch;
}

HELPER void is_gone(unsigned id)
{
    w.nodes[id - 1].report = NULL;
    w.nodes[id - 1].heard_us = 0;
}

HELPER void has_fork(unsigned id, uint64_t seqno, bool forced)
{
    RECORD.forks[RECORD.fork_count++] = (struct galera_fork){{w.nodes[id - 1].name[0]}, seqno, forced};
}

HELPER void is_to_be_rebuilt(unsigned id)
{
    w.state.exclusions[w.state.exclusion_count++] = (struct cluster_exclusion){
        .id = 9, .node = id, .kind = MHA__ASIDE_KIND__ASIDE_REBUILD, .by_operator = true};
}

/* Three nodes wait at SEQNO. A was the writer, and leads a later term. */
HELPER void all_stopped(const char *members)
{
    group_is_well(3, DB_WAITS_ONE);
    sync_is(1, 0);
    w.input.settings.kind = db_kind_find("galera");
    w.input.settings.rejoin_auto = true;
    w.state.level = LEVEL_NEWEST;
    w.state.primary.epoch = TERM - 1;
    RECORD = (struct galera_record){
        .version = 1, .uuid = OURS, .seqno = VIEW_SEQNO, .keeper = A, .epoch = TERM - 1};
    for (; *members; members++)
        RECORD.members[RECORD.member_count++] = (uint64_t)(A + *members - 'a');
    for (unsigned id = A; id <= C; id++)
        waits_at(id, OURS, SEQNO);
}

/* The nodes that are not named wait. */
HELPER void a_serves(const char *members)
{
    all_stopped(members);
    w.state.primary.epoch = RECORD.epoch = TERM;
    for (unsigned i = 0; i < RECORD.member_count; i++)
        is_synced((unsigned)RECORD.members[i], members);
    w.db[A].open = true;
    w.db[A].read_only = w.db[A].fenced = false;
}

HELPER void never_started(void)
{
    all_stopped("");
    cluster_state_init(&w.state);
    w.state.level = LEVEL_NEWEST;
    for (unsigned id = A; id <= C; id++)
        waits_at(id, "", 0);
}

/* ---- decisions ---- */

HELPER void turn_of(unsigned id)
{
    if (w.input.self->id != id) {
        seen_from(id);
        memset(&w.tracker, 0, sizeof w.tracker);
    }
    w.raft.role = w.raft.leader == id ? RAFT_LEADER : RAFT_FOLLOWER;
    policy_track(&w.tracker, &w.input);
    galera_mode.decide(&w.tracker, &w.input, &w.out);
}

HELPER bool orders(unsigned id, Mha__GaleraAction action)
{
    turn_of(id);
    return w.out.order.op == DB_OP_GALERA && ORDER.action == action;
}

#define joins(id) orders(id, MHA__GALERA_ACTION__GALERA_JOIN)
#define bootstraps(id) orders(id, MHA__GALERA_ACTION__GALERA_BOOTSTRAP)
#define stops(id) orders(id, MHA__GALERA_ACTION__GALERA_STOP)

HELPER bool proposes(unsigned id, enum cluster_command_kind kind)
{
    turn_of(id);
    return w.out.propose && w.out.command.kind == kind;
}

HELPER void commits(unsigned id, enum cluster_command_kind kind)
{
    CU_ASSERT_FATAL(proposes(id, kind));
    applied();
}

HELPER uint64_t chosen(void)
{
    const struct policy_node *node = galera_choose(&w.input, why, sizeof why);

    return node ? node->id : 0;
}

HELPER bool none_is_chosen(const char *because)
{
    return !chosen() && strstr(why, because);
}

HELPER bool may_force(unsigned id, bool off)
{
    w.out.propose = galera_request_failover(&w.input, id, off, &w.out.command, why, sizeof why);
    return w.out.propose;
}

HELPER bool may_init(unsigned id, bool discard_others)
{
    w.out.propose = galera_request_init(&w.input, id, discard_others, &w.out.command, why, sizeof why);
    return w.out.propose;
}

#endif
