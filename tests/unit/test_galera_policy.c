/* Galera's policy, one decision at a time. Whole runs are in tests/sim/test_galera_random.c. */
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
static char why[POLICY_WHY_BYTES];

/* ---- situations ---- */

/* `names`: a letter each; x has no agent. */
static void saw_view(unsigned id, uint64_t seqno, const char *names)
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

static void waits_at(unsigned id, const char *uuid, uint64_t seqno)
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

static void is_synced(unsigned id, const char *members)
{
    waits_at(id, OURS, SEQNO);
    servers[id].phase = MHA__GALERA_PHASE__GALERA_RUNNING;
    servers[id].primary = servers[id].ready = true;
    servers[id].local_state = WSREP_SYNCED;
    saw_view(id, VIEW_SEQNO, members);
    w.db[id].state = MHA__DB_STATE__DB_UP;
    w.db[id].written_epoch = RECORD.epoch;
}

static void is_gone(unsigned id)
{
    w.nodes[id - 1].report = NULL;
    w.nodes[id - 1].heard_us = 0;
}

static void has_fork(unsigned id, uint64_t seqno, bool forced)
{
    RECORD.forks[RECORD.fork_count++] = (struct galera_fork){{w.nodes[id - 1].name[0]}, seqno, forced};
}

static void is_to_be_rebuilt(unsigned id)
{
    w.state.exclusions[w.state.exclusion_count++] =
        (struct cluster_exclusion){.id = 9, .node = id, .kind = MHA__ASIDE_KIND__ASIDE_REBUILD};
}

/* Three nodes wait at SEQNO. A was the writer, and leads a later term. */
static void all_stopped(const char *members)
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
static void a_serves(const char *members)
{
    all_stopped(members);
    w.state.primary.epoch = RECORD.epoch = TERM;
    for (unsigned i = 0; i < RECORD.member_count; i++)
        is_synced((unsigned)RECORD.members[i], members);
    w.db[A].open = true;
    w.db[A].read_only = w.db[A].fenced = false;
}

static void never_started(void)
{
    all_stopped("");
    cluster_state_init(&w.state);
    w.state.level = LEVEL_NEWEST;
    for (unsigned id = A; id <= C; id++)
        waits_at(id, "", 0);
}

/* ---- decisions ---- */

static void turn_of(unsigned id)
{
    if (w.input.self->id != id) {
        seen_from(id);
        memset(&w.tracker, 0, sizeof w.tracker);
    }
    w.raft.role = w.raft.leader == id ? RAFT_LEADER : RAFT_FOLLOWER;
    policy_track(&w.tracker, &w.input);
    galera_mode.decide(&w.tracker, &w.input, &w.out);
}

static bool orders(unsigned id, Mha__GaleraAction action)
{
    turn_of(id);
    return w.out.order.op == DB_OP_GALERA && ORDER.action == action;
}

#define joins(id) orders(id, MHA__GALERA_ACTION__GALERA_JOIN)
#define bootstraps(id) orders(id, MHA__GALERA_ACTION__GALERA_BOOTSTRAP)
#define stops(id) orders(id, MHA__GALERA_ACTION__GALERA_STOP)

static bool proposes(unsigned id, enum cluster_command_kind kind)
{
    turn_of(id);
    return w.out.propose && w.out.command.kind == kind;
}

static void commits(unsigned id, enum cluster_command_kind kind)
{
    CU_ASSERT_FATAL(proposes(id, kind));
    applied();
}

static uint64_t chosen(void)
{
    const struct policy_node *node = galera_choose(&w.input, why, sizeof why);

    return node ? node->id : 0;
}

static bool none_is_chosen(const char *because)
{
    return !chosen() && strstr(why, because);
}

static bool may_force(unsigned id, bool off)
{
    w.out.propose = galera_request_failover(&w.input, id, off, &w.out.command, why, sizeof why);
    return w.out.propose;
}

static bool may_init(unsigned id, bool discard_others)
{
    w.out.propose = galera_request_init(&w.input, id, discard_others, &w.out.command, why, sizeof why);
    return w.out.propose;
}

/* ---- the bootstrap rule ---- */

static void test_a_running_node_may_leave(void)
{
    a_serves("abc");
    w.db[A].acknowledgers_known = false;
    w.db[B].source = (char *)"galera";
    CU_ASSERT(policy_may_leave(&w.input, B, why, sizeof why));
}

static void test_no_restore_beside_unmanaged(void)
{
    struct cluster_command command;

    a_serves("abc");
    CU_ASSERT(policy_request_restore(&w.input, B, false, false, &command, why, sizeof why));
    RECORD.unmanaged = 1;
    CU_ASSERT(!policy_request_restore(&w.input, B, false, true, &command, why, sizeof why));
    all_stopped("abc");
    RECORD.unmanaged = 1;
    CU_ASSERT(!policy_request_restore(&w.input, B, true, false, &command, why, sizeof why));
    CU_ASSERT(policy_request_restore(&w.input, B, true, true, &command, why, sizeof why));
}

static void test_health_names_what_blocks_a_recovery(void)
{
    all_stopped("abc");
    servers[B].phase = MHA__GALERA_PHASE__GALERA_RECOVERING;
    servers[B].error = (char *)"another server is using it";
    CU_ASSERT(strstr(galera_health(&w.input, &w.nodes[B - 1]).text, servers[B].error) != NULL);
}

static void test_a_joiner_adds_no_redundancy(void)
{
    a_serves("abc");
    servers[A].cluster_size = 3;
    CU_ASSERT_PTR_NULL(galera_stops_without(&w.input, node_set_of(&w.input, &w.nodes[A - 1])));
    waits_at(C, OURS, SEQNO);
    servers[C].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    CU_ASSERT_PTR_NOT_NULL(galera_stops_without(&w.input, node_set_of(&w.input, &w.nodes[A - 1])));
    CU_ASSERT_PTR_NOT_NULL(galera_stops_without(&w.input, node_set_of(&w.input, &w.nodes[B - 1])));
    CU_ASSERT_PTR_NULL(galera_stops_without(&w.input, node_set_of(&w.input, &w.nodes[C - 1])));
}

static void test_a_long_ist_is_left_alone(void)
{
    a_serves("ab");
    servers[B].primary = servers[B].ready = false;
    servers[B].local_state = WSREP_JOINING;
    CU_ASSERT_STRING_EQUAL(galera_health(&w.input, &w.nodes[B - 1]).text,
                           "joining Galera's Primary component");
    CU_ASSERT(!orders(C, MHA__GALERA_ACTION__GALERA_JOIN));
    turn_of(B);
    CU_ASSERT_EQUAL(w.tracker.galera.outside_us, 0);
    saw_view(A, VIEW_SEQNO, "a");
    turn_of(B);
    CU_ASSERT_NOT_EQUAL(w.tracker.galera.outside_us, 0);
}

static void test_highest(void)
{
    all_stopped("abc");
    CU_ASSERT_EQUAL(chosen(), A);
    servers[C].seqno++;
    CU_ASSERT_FALSE(proposes(A, COMMAND_GALERA));
    CU_ASSERT_EQUAL(w.out.transfer_to, C);
}

static void test_recorded_view(void)
{
    all_stopped("ab");
    is_gone(C);
    CU_ASSERT_EQUAL(chosen(), A);
    w.report[B].term--;
    CU_ASSERT(none_is_chosen("position of b"));
    is_gone(B);
    CU_ASSERT(none_is_chosen("b (unreachable)"));
}

static void test_later_view(void)
{
    all_stopped("ab");
    is_gone(C);
    saw_view(B, VIEW_SEQNO - 1, "abc");
    CU_ASSERT_EQUAL(chosen(), A);
    saw_view(B, VIEW_SEQNO + 1, "abc");
    CU_ASSERT(none_is_chosen("c (unreachable)"));
}

static void test_keeper(void)
{
    all_stopped("ab");
    RECORD.keeper = C;
    servers[C].seqno++;
    w.report[C].leaving = true;
    CU_ASSERT(none_is_chosen("c has the last writes"));
    waits_at(C, "", 0);
    CU_ASSERT(none_is_chosen("it has no data"));
    is_gone(C);
    CU_ASSERT(none_is_chosen("c (unreachable)"));
    RECORD.keeper = D;
    CU_ASSERT(none_is_chosen("no longer a member"));
}

static void test_several_writers(void)
{
    a_serves("ab");
    servers[B].several_writers = true;
    commits(A, COMMAND_GALERA);
    waits_at(A, OURS, SEQNO);
    waits_at(B, OURS, SEQNO);
    is_gone(C);
    CU_ASSERT(none_is_chosen("c (unreachable)"));
}

static void test_old_disks(void)
{
    all_stopped("abc");
    RECORD.seqno = SEQNO + 1;
    CU_ASSERT(none_is_chosen("had reached seqno 21"));
}

static void test_lazy_commits(void)
{
    a_serves("ab");
    servers[A].lazy_commits = true;
    commits(A, COMMAND_GALERA);
    waits_at(A, OURS, SEQNO);
    waits_at(B, OURS, SEQNO);
    CU_ASSERT(none_is_chosen("not synced to disk"));
    servers[B].clean = true;
    CU_ASSERT_EQUAL(chosen(), A);
    servers[A].seqno++;
    CU_ASSERT(none_is_chosen("not synced to disk"));
}

static void test_unmanaged(void)
{
    all_stopped("abc");
    saw_view(B, VIEW_SEQNO + 1, "abcx");
    CU_ASSERT(none_is_chosen("1 server without an agent"));
    CU_ASSERT_FALSE(may_force(A, false));
    CU_ASSERT_FALSE(joins(A));
    later(3 * E_US);
    CU_ASSERT(joins(A) && !ORDER.peers[0]);
}

static void test_bootstrap(void)
{
    all_stopped("abc");
    CU_ASSERT_FALSE(bootstraps(A));
    applied();
    CU_ASSERT(bootstraps(A) && ORDER.seqno == SEQNO && !ORDER.afresh);
    w.raft.lease_until_us = NOW_US;
    CU_ASSERT_FALSE(bootstraps(A));
    later(1);
    w.raft.term = ++w.report[A].term;
    CU_ASSERT_FALSE(bootstraps(A));
}

static void test_bootstrap_stays(void)
{
    all_stopped("b");
    RECORD.keeper = B;
    RECORD.bootstrap_term = TERM - 1;
    CU_ASSERT_EQUAL(chosen(), B);
    servers[B].failed_starts = 3;
    CU_ASSERT_EQUAL(chosen(), A);
}

static void test_force(void)
{
    all_stopped("abc");
    w.state.primary.node = RECORD.keeper = C;
    is_gone(C);
    CU_ASSERT_FALSE(may_force(A, false));
    CU_ASSERT(may_force(A, true));
    is_synced(B, "b");
    CU_ASSERT_FALSE(may_force(A, true));
}

static void test_force_ends_rebuilds(void)
{
    all_stopped("abc");
    is_to_be_rebuilt(C);
    CU_ASSERT(may_force(A, false));
    applied();
    commits(A, COMMAND_EXCLUSION_END);
    CU_ASSERT(proposes(A, COMMAND_GALERA));
}

static void test_the_last_node_is_to_be_rebuilt(void)
{
    all_stopped("abc");
    w.state.primary.node = w.state.sync.members[0].node = RECORD.keeper = B;
    is_gone(B);
    is_gone(C);
    is_synced(A, "ax");
    saw_view(A, ++servers[A].seqno, "ax");
    is_to_be_rebuilt(A);
    w.state.exclusions[0].by_operator = true;
    commits(A, COMMAND_GALERA);
    turn_of(A);
    CU_ASSERT(!w.out.propose && strstr(w.out.waiting_for, "run: mhactl rebuild --node a --cancel"));
    w.state.exclusion_count = 0;
    CU_ASSERT(proposes(A, COMMAND_PROMOTE));
}

static void test_force_outlasts_its_request(void)
{
    all_stopped("abc");
    w.state.primary.node = RECORD.keeper = B;
    servers[B].seqno++;
    CU_ASSERT_FATAL(may_force(A, true));
    applied();
    commits(A, COMMAND_GALERA);
    servers[A].phase = MHA__GALERA_PHASE__GALERA_STOPPED;
    turn_of(A);
    later(5 * w.input.settings.election_us);
    commits(A, COMMAND_FORCE_END);
    CU_ASSERT(strstr(w.state.last_request_outcome, "failed: a may yet become the primary") != NULL);

    waits_at(A, OURS, SEQNO);
    RECORD.bootstrap_term--; /* it returns in a later term */
    commits(A, COMMAND_GALERA);
    is_synced(A, "a");
    saw_view(A, ++servers[A].seqno, "a");
    commits(A, COMMAND_GALERA);
    commits(A, COMMAND_PROMOTE);
    CU_ASSERT_EQUAL(w.out.command.change, MHA__CHANGE_KIND__CHANGE_FORCED);
    w.db[A].written_epoch = TERM;
    w.db[A].written_epoch_position = (char *)"1-1-20";
    commits(A, COMMAND_OPENED);
    policy_promotion_reason(&w.input, &w.out.command);
    CU_ASSERT_EQUAL(w.out.command.change, MHA__CHANGE_KIND__CHANGE_RESTART);
}

/* ---- forks ---- */

static void test_forks_stay(void)
{
    all_stopped("ab");
    has_fork(C, 5, true);
    commits(A, COMMAND_GALERA);
    CU_ASSERT(RECORD.forks[0].seqno == SEQNO && !RECORD.forks[0].forced);
    CU_ASSERT(RECORD.forks[1].seqno == 5 && RECORD.forks[1].forced);
}

static void test_forked_component(void)
{
    all_stopped("ab");
    has_fork(C, 5, false);
    is_synced(C, "c");
    CU_ASSERT_FALSE(galera_has_component(&w.input));
    CU_ASSERT(stops(C));
}

static void test_old_component(void)
{
    all_stopped("a");
    RECORD.keeper = C;
    is_synced(A, "a");
    CU_ASSERT(proposes(A, COMMAND_PROMOTE));
    servers[C].seqno++;
    CU_ASSERT_FALSE(proposes(A, COMMAND_PROMOTE));
    is_gone(C);
    w.db[A].written_epoch--;
    CU_ASSERT_FALSE(proposes(A, COMMAND_PROMOTE));
}

static void test_epoch_record(void)
{
    a_serves("abc");
    is_synced(A, "abc");
    w.state.primary.opened = false;
    w.db[A].written_epoch--;
    CU_ASSERT(!proposes(A, COMMAND_OPENED) && w.out.order.op == DB_OP_PROMOTE);
    w.db[A].written_epoch++;
    w.db[A].written_epoch_position = (char *)"1-1-20";
    CU_ASSERT(proposes(A, COMMAND_OPENED) && w.out.order.op == DB_OP_NONE);
}

/* ---- the first start ---- */

static void test_first_start(void)
{
    never_started();
    CU_ASSERT_EQUAL(chosen(), A);
    servers[B].has_data = true;
    CU_ASSERT_EQUAL(chosen(), B);
    servers[C].has_data = true;
    CU_ASSERT(none_is_chosen("both b and c have data"));
    waits_at(C, OURS, SEQNO);
    CU_ASSERT(none_is_chosen("mhactl init --primary c"));
    is_gone(C);
    CU_ASSERT(none_is_chosen("c (unreachable)"));
}

static void test_init(void)
{
    never_started();
    waits_at(A, OURS, SEQNO);
    waits_at(B, OURS, SEQNO + 1);
    CU_ASSERT(may_init(B, false));
    CU_ASSERT_FALSE(may_init(A, false));
    CU_ASSERT(may_init(A, true));
    applied();
    commits(A, COMMAND_GALERA);
    CU_ASSERT(bootstraps(A) && !ORDER.afresh);
    CU_ASSERT(galera_is_rebuilt_unasked(&w.input, &w.nodes[B - 1]));
}

static void test_takeover(void)
{
    never_started();
    is_synced(A, "ax");
    w.db[A].open = w.db[A].foreign = true;
    commits(A, COMMAND_GALERA);
    CU_ASSERT(RECORD.unmanaged == 1 && RECORD.keeper == A && !RECORD.bootstrap_term);
    CU_ASSERT(proposes(A, COMMAND_PROMOTE) && w.out.order.op == DB_OP_NONE);
}

/* ---- joining ---- */

static void test_foreign(void)
{
    a_serves("ab");
    CU_ASSERT(joins(C) && !ORDER.afresh);
    servers[C].seqno++;
    CU_ASSERT_FALSE(joins(C));
    waits_at(C, "other", 3);
    CU_ASSERT_FALSE(joins(C));
    CU_ASSERT_FALSE(proposes(A, COMMAND_EXCLUSION));
    is_to_be_rebuilt(C);
    CU_ASSERT(joins(C) && ORDER.afresh);
}

static void test_keeper_joins(void)
{
    a_serves("ab");
    saw_view(A, VIEW_SEQNO, "abc");
    CU_ASSERT_FALSE(joins(C));
    a_serves("ab");
    RECORD.keeper = C;
    CU_ASSERT_FALSE(joins(C));
}

static void test_lagging_log(void)
{
    a_serves("ab");
    saw_view(A, VIEW_SEQNO + 5, "a");
    CU_ASSERT_FALSE(joins(C));
    commits(A, COMMAND_GALERA);
    is_gone(B);
    CU_ASSERT(joins(C));
}

static void test_donors(void)
{
    a_serves("ab");
    CU_ASSERT(joins(C));
    CU_ASSERT_STRING_EQUAL(ORDER.peers, "a,b");
    CU_ASSERT_STRING_EQUAL(ORDER.donors, "b,");
    servers[C].failed_starts = 3;
    CU_ASSERT_FALSE(joins(C));
    later(8 * E_US);
    CU_ASSERT(joins(C));
    CU_ASSERT_STRING_EQUAL(ORDER.donors, "a,b,");
    has_fork(B, 5, false);
    CU_ASSERT(joins(C));
    CU_ASSERT_STRING_EQUAL(ORDER.donors, "a");
}

/* One for each node, from A on. */
static void sites_are_told(const char *const *sites)
{
    for (unsigned i = 0; i < w.input.node_count; i++) {
        w.nodes[i].tells_site = true;
        w.nodes[i].site = sites[i];
    }
}

static void sites_are_committed(void)
{
    struct policy_output output;

    do {
        output = (struct policy_output){0};
        policy_record_sites(&w.input, &output);
    } while (output.propose && !placements_set(&w.state.placements, &output.command.placement));
}

static unsigned segment_of(unsigned id)
{
    seen_from(id);
    return galera_segment(&w.input);
}

/* Another name whose site would have the same number as "east", if each were alone. */
static const char *name_like_east(void)
{
    static struct placement other = {.name = "x"};
    struct placements east = {0}, alone;

    placements_set(&east, &(struct placement){.name = "x", .site.name = "east"});
    for (unsigned i = 0;; i++) {
        alone = (struct placements){0};
        snprintf(other.site.name, sizeof other.site.name, "room%u", i);
        placements_set(&alone, &other);
        if (placements_number(&alone, "x") == placements_number(&east, "x"))
            return other.site.name;
    }
}

static void test_segments(void)
{
    unsigned east, other;

    a_serves("ab");
    CU_ASSERT(joins(C) && ORDER.segment == 0);
    sites_are_told((const char *[]){"east", name_like_east(), "east"});
    east = segment_of(A);
    other = segment_of(B);
    CU_ASSERT(east && other && east != other);
    CU_ASSERT(joins(C) && ORDER.segment == east);
    sites_are_committed();
    CU_ASSERT(segment_of(A) == east && segment_of(B) == other && segment_of(C) == east);
    w.nodes[A - 1].tells_site = w.nodes[C - 1].tells_site = false; /* B starts while they are away */
    CU_ASSERT_EQUAL(segment_of(B), other);
    sites_are_told((const char *[]){"", name_like_east(), name_like_east()});
    CU_ASSERT(segment_of(A) == 0 && segment_of(B) == other && segment_of(C) == other);
    sites_are_committed();
    CU_ASSERT(segment_of(A) == 0 && segment_of(B) == other && segment_of(C) == other);
}

static void test_segments_are_in_the_snapshot(void)
{
    struct placements placements = {0};
    struct placement read;
    Mha__Placement message;

    placements_set(&placements, &(struct placement){.name = "a", .site.name = "east"});
    placement_to_message(&placements.list[0], &message);
    CU_ASSERT(placement_from_message(&message, &read) && read.number == placements_number(&placements, "a"));
    message.number = 256;
    CU_ASSERT_FALSE(placement_from_message(&message, &read));
}

/* Galera's own choice can wait for a donor in the segment for ever: https://github.com/mariadb-corporation/galera/issues/29.
 * For a whole copy it keeps to the list's order: https://github.com/mariadb-corporation/codership-documentation/issues/167. */
static void test_a_donor_nearby(void)
{
    a_serves("ab");
    w.input.node_count = w.count = D;
    w.nodes[D - 1] = (struct policy_node){.id = D, .name = "d"};
    make_report(D);
    RECORD.members[RECORD.member_count++] = D;
    saw_view(A, VIEW_SEQNO, "abd");
    saw_view(B, VIEW_SEQNO, "abd");
    is_synced(D, "abd");
    CU_ASSERT(joins(C) && strcmp(ORDER.donors, "b,d,") == 0);
    sites_are_told((const char *[]){"east", "east", "west", "west"});
    CU_ASSERT(joins(C) && strcmp(ORDER.donors, "d,b,") == 0);
    sites_are_told((const char *[]){"west", "east", "west", "east"}); /* the writer is spared all the same */
    CU_ASSERT(joins(C) && strcmp(ORDER.donors, "b,d,") == 0);
    sites_are_told((const char *[]){"east", "east", "west", "west"});
    servers[C].failed_starts = 1;
    later(2 * E_US);
    CU_ASSERT(joins(C) && strcmp(ORDER.donors, "b,d,") == 0);
}

static void test_the_writer_stays_in_its_site(void)
{
    a_serves("abc");
    w.report[C].vip = &w.vip_b;
    CU_ASSERT_EQUAL(galera_best_other(&w.input, galera_promotable)->id, B);
    sites_are_told((const char *[]){"east", "west", "east"});
    sites_are_committed();
    CU_ASSERT_EQUAL(galera_best_other(&w.input, galera_promotable)->id, C);
    servers[C].receive_queue = 100000;
    CU_ASSERT_EQUAL(galera_best_other(&w.input, galera_promotable)->id, B);

    all_stopped("abc");
    sites_are_told((const char *[]){"east", "west", "east"});
    sites_are_committed();
    w.raft.leader = B;
    CU_ASSERT_EQUAL(chosen(), A);
    servers[B].seqno++;
    CU_ASSERT_EQUAL(chosen(), B);
}

static bool health_has(unsigned id, const char *words)
{
    return strstr(galera_health(&w.input, &w.nodes[id - 1]).text, words) != NULL;
}

/* ... and a rebuild gives it a whole copy. */
static bool waits_for_rebuild(unsigned id, const char *cause)
{
    bool waits = !proposes(A, COMMAND_EXCLUSION) && !joins(id) && health_has(id, cause) &&
                 health_has(id, "mhactl rebuild --node");

    is_to_be_rebuilt(id);
    waits = waits && joins(id) && ORDER.afresh && !ORDER.keep_data;
    w.state.exclusion_count = 0;
    return waits;
}

static void test_rejoin_is_honoured(void)
{
    a_serves("ab");
    servers[A].cached_from = servers[B].cached_from = SEQNO + 2;
    CU_ASSERT(joins(C) && !ORDER.afresh && !ORDER.keep_data);
    servers[C].unsafe = true;
    CU_ASSERT(joins(C) && ORDER.afresh);
    w.input.settings.rejoin_auto = false;
    CU_ASSERT(waits_for_rebuild(C, "grastate.dat"));
    servers[C].unsafe = false;
    CU_ASSERT(waits_for_rebuild(C, "gcache"));
    servers[A].cached_from = SEQNO + 1;
    CU_ASSERT(joins(C) && !ORDER.afresh && ORDER.keep_data);
    CU_ASSERT_STRING_EQUAL(ORDER.donors, "a");
    servers[C].copy_refused = true;
    CU_ASSERT(waits_for_rebuild(C, "gcache"));
    waits_at(C, "", 0);
    CU_ASSERT(joins(C) && ORDER.afresh);
}

static void test_rows_of_its_own(void)
{
    a_serves("ab");
    servers[C].own_table = (char *)"shop/t.MYD";
    CU_ASSERT(joins(C) && ORDER.keep_data);
    servers[C].unsafe = true;
    CU_ASSERT(waits_for_rebuild(C, "shop/t.MYD"));
    servers[C].unsafe = false;
    has_fork(C, SEQNO - 1, false);
    CU_ASSERT(waits_for_rebuild(C, "shop/t.MYD"));

    strcpy(RECORD.abandoned_uuid, servers[C].uuid); /* as after a restore */
    CU_ASSERT_FALSE(galera_is_rebuilt_unasked(&w.input, &w.nodes[C - 1]));
    servers[C].own_table = (char *)"";
    CU_ASSERT(galera_is_rebuilt_unasked(&w.input, &w.nodes[C - 1]));
}

static void test_alone_after_two_restores(void)
{
    a_serves("abc");
    servers[C].uuid = (char *)"another";
    servers[C].cluster_size = 1;
    w.db[C].written_epoch = 0;
    CU_ASSERT_FALSE(stops(C));
    w.state.restored_epoch = w.state.primary.epoch;
    CU_ASSERT(stops(C));
    servers[C].cluster_size = 2; /* somebody else's cluster */
    CU_ASSERT_FALSE(stops(C));
}

static void test_no_empty_bootstrap_after_a_forced_choice(void)
{
    all_stopped("abc");
    RECORD.uuid[0] = '\0';
    RECORD.keeper = A;
    RECORD.bootstrap_term = w.raft.term;
    CU_ASSERT_EQUAL(galera_data_of(&w.input, &w.nodes[A - 1]), GALERA_DATA_OURS);
    waits_at(A, "", 0);
    CU_ASSERT_EQUAL(galera_data_of(&w.input, &w.nodes[A - 1]), GALERA_DATA_NONE);
}

static void test_inconsistent(void)
{
    a_serves("ab");
    servers[C].unsafe = servers[C].inconsistent = true;
    CU_ASSERT(waits_for_rebuild(C, "inconsistent"));
    a_serves("abc");
    servers[C].inconsistent = true;
    CU_ASSERT(!galera_is_synced(&w.input, &w.nodes[C - 1]) && health_has(C, "inconsistent"));
    all_stopped("abc");
    servers[C].inconsistent = true;
    servers[C].seqno++;
    CU_ASSERT_EQUAL(chosen(), A);
    servers[A].inconsistent = true;
    CU_ASSERT(none_is_chosen("inconsistent"));
    CU_ASSERT_FATAL(may_force(A, true));
    applied();
    commits(A, COMMAND_GALERA);
    CU_ASSERT(bootstraps(A) && ORDER.afresh);
}

static void is_in_doubt(unsigned id, bool only_copy)
{
    CU_ASSERT_PTR_NULL(doubt_record_add(
        &w.state.doubts, &(struct doubt){.node = id, .reason = "odd", .only_copy = only_copy}));
}

static void test_doubt(void)
{
    a_serves("ab");
    is_in_doubt(B, false);
    CU_ASSERT_FALSE(galera_promotable(&w.input, &w.nodes[B - 1], why, sizeof why));
    CU_ASSERT(joins(C));
    CU_ASSERT_STRING_EQUAL(ORDER.donors, "a");
    is_in_doubt(C, true);
    CU_ASSERT(waits_for_rebuild(C, "odd"));
    waits_at(C, "", 0);
    CU_ASSERT(proposes(A, COMMAND_EXCLUSION));

    a_serves("ab");
    is_in_doubt(A, false);
    CU_ASSERT(joins(C) && ORDER.keep_data);

    all_stopped("abc");
    is_in_doubt(B, false);
    servers[B].seqno++;
    CU_ASSERT_EQUAL(chosen(), A);
    CU_ASSERT(may_force(B, true));
}

static void test_a_waiting_copy_holds_nobody_up(void)
{
    a_serves("a");
    w.input.settings.rejoin_auto = false;
    servers[B].unsafe = true;
    CU_ASSERT(joins(C));
}

static void test_one_join(void)
{
    a_serves("a");
    CU_ASSERT(joins(B));
    CU_ASSERT_FALSE(joins(C));
    servers[B].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    CU_ASSERT_FALSE(joins(C));
    is_synced(B, "ab");
    servers[B].ready = false;
    later(29 * E_US);
    CU_ASSERT_FALSE(joins(C));
    later(E_US);
    CU_ASSERT(joins(C));
}

static void test_one_copy(void)
{
    a_serves("a");
    waits_at(B, "", 0);
    CU_ASSERT_FALSE(joins(B));
    servers[B].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    servers[B].full_transfer = true;
    servers[B].donor = (char *)"a";
    CU_ASSERT(joins(C));
    waits_at(C, "", 0);
    CU_ASSERT_FALSE(joins(C));
    later(3600 * E_US);
    CU_ASSERT_FALSE(joins(C));
}

/* ---- the own server ---- */

static void test_copy_goes_on(void)
{
    a_serves("ab");
    is_to_be_rebuilt(C);
    servers[C].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    CU_ASSERT(stops(C));
    servers[C].full_transfer = true;
    CU_ASSERT_FALSE(stops(C));
    is_synced(C, "abc");
    CU_ASSERT(!stops(C) && w.out.aside_over == w.state.exclusions[0].id);
}

static void test_copy_ended_unseen(void)
{
    a_serves("abc");
    is_to_be_rebuilt(C);
    w.state.exclusions[0].by_operator = true;
    CU_ASSERT(stops(C));
    w.state.exclusions[0].by_operator = false;
    w.raft.current = false;
    CU_ASSERT(!stops(C) && !w.out.rebuilt);
    w.raft.current = true;
    CU_ASSERT(!stops(C) && w.out.aside_over == w.state.exclusions[0].id);
}

static void test_dead_applier(void)
{
    a_serves("abc");
    servers[C].ready = false;
    servers[C].local_state = WSREP_JOINED;
    servers[C].receive_queue = 30;
    for (unsigned i = 0; i < 3; i++) {
        servers[C].seqno++;
        CU_ASSERT_FALSE(stops(C));
        later(30 * E_US);
    }
    CU_ASSERT(stops(C));
}

static void test_garbd_lost(void)
{
    all_stopped("ab");
    for (unsigned id = A; id <= B; id++) {
        is_synced(id, "ab");
        servers[id].primary = false;
        servers[id].cluster_size = 1;
    }
    CU_ASSERT_FALSE(stops(A));
    later(10 * E_US);
    CU_ASSERT_FALSE(stops(A));
    servers[A].cluster_size = 2;
    CU_ASSERT_FALSE(stops(A));
    later(2 * E_US);
    CU_ASSERT(stops(A));
}

static void test_garbd_joins_first(void)
{
    for (int arrives = 0; arrives <= 1; arrives++) {
        a_serves("a");
        w.nodes[C - 1] = (struct policy_node){.id = C, .name = "arb", .arbiter = true, .heard_us = NOW_US};
        CU_ASSERT(!joins(B) && strstr(w.out.waiting_for, "garbd"));
        later(2 * E_US);
        CU_ASSERT_FALSE(joins(B));
        if (arrives)
            saw_view(A, VIEW_SEQNO, "ax");
        else
            later(E_US);
        CU_ASSERT(joins(B));
    }
}

static void test_slow_launcher(void)
{
    a_serves("ab");
    servers[C].phase = MHA__GALERA_PHASE__GALERA_STOPPED;
    for (unsigned second = 0; second <= 5; second++) {
        turn_of(C);
        CU_ASSERT_EQUAL(w.out.server_op != SERVER_OP_NONE, second % 5 == 0);
        later(E_US);
    }
}

static void test_restore_lost(void)
{
    all_stopped("abc");
    w.state.primary.node = w.state.sync.members[0].node = RECORD.keeper = C;
    w.state.restore = (struct cluster_restore){.id = 9, .node = C, .stopped = true};
    CU_ASSERT_FALSE(proposes(A, COMMAND_RESTORE_END));
    later(31 * E_US);
    is_gone(C);
    CU_ASSERT(proposes(A, COMMAND_RESTORE_END));
}

/* ---- taking nodes out ---- */

#define kills(id) orders(id, MHA__GALERA_ACTION__GALERA_KILL)
#define evicts(id) orders(id, MHA__GALERA_ACTION__GALERA_EVICT)

static void is_alone(unsigned id, uint64_t seqno)
{
    is_synced(id, w.nodes[id - 1].name);
    servers[id].view->seqno = servers[id].seqno = seqno;
    servers[id].cluster_size = 1;
}

static void holds_up(unsigned id, uint64_t ms)
{
    servers[id].seqno = SEQNO - 5;
    servers[id].receive_queue = 30;
    servers[id].holding_ms = ms;
}

static void test_in_the_way(void)
{
    a_serves("abc");
    holds_up(B, 2000);
    CU_ASSERT_FALSE(kills(B));
    holds_up(B, 3000);
    CU_ASSERT(kills(B));
    CU_ASSERT_FALSE(w.out.promotable);
    servers[A].can_evict = servers[C].can_evict = true;
    CU_ASSERT_FALSE(kills(B));
    holds_up(B, 5000);
    CU_ASSERT(kills(B));
    servers[C].receive_queue = 1;
    CU_ASSERT_FALSE(kills(B));
    servers[C].local_state = WSREP_DONOR;
    CU_ASSERT(kills(B));
    is_gone(C);
    CU_ASSERT_FALSE(kills(B));
}

/* A joiner ends itself if its copy fails, and the writer would then have no majority. */
static void test_in_the_way_beside_a_joiner(void)
{
    a_serves("abc");
    holds_up(B, 60000);
    waits_at(C, "", 0);
    servers[C].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    servers[C].full_transfer = true;
    servers[C].donor = servers[A].name;
    servers[A].local_state = WSREP_DONOR;
    CU_ASSERT_FALSE(kills(B));
    is_synced(C, "abc");
    CU_ASSERT(kills(B));
}

static void test_only_complete_copy(void)
{
    a_serves("ab");
    saw_view(A, VIEW_SEQNO, "abxyz");
    holds_up(B, 60000);
    CU_ASSERT(kills(B));
    servers[A].seqno = servers[B].seqno;
    CU_ASSERT_FALSE(kills(B));
}

static void test_writer_in_the_way(void)
{
    a_serves("abc");
    holds_up(A, 5000);
    turn_of(A);
    CU_ASSERT(w.out.end_lease && w.out.order.op == DB_OP_FENCE);
}

static void test_pauses_grow(void)
{
    static const unsigned pauses_s[] = {10, 60, 600, 3600, 3600};

    a_serves("abc");
    for (unsigned i = 0; i < sizeof pauses_s / sizeof pauses_s[0]; i++) {
        is_synced(B, "abc");
        holds_up(B, 5000);
        CU_ASSERT(kills(B));
        waits_at(B, OURS, SEQNO - 5);
        saw_view(A, VIEW_SEQNO, "ac");
        later(pauses_s[i] * UINT64_C(1000000) - 1);
        CU_ASSERT(!joins(B) && w.out.stays_out);
        later(1);
        CU_ASSERT(joins(B));
        servers[B].phase = MHA__GALERA_PHASE__GALERA_STARTING;
        turn_of(B);
        saw_view(A, VIEW_SEQNO, "abc");
    }
    later(600 * UINT64_C(1000000));
    turn_of(B);
    CU_ASSERT_EQUAL(w.tracker.galera.taken_out, 0);
}

static void test_eviction(void)
{
    a_serves("abc");
    waits_at(C, OURS, SEQNO);
    servers[C].ended = servers[B].can_evict = true;
    servers[C].id = servers[B].view->members[2]->id = (char *)"c1";
    CU_ASSERT_FALSE(evicts(B));
    servers[A].can_evict = true;
    servers[C].id = (char *)"c0";
    CU_ASSERT_FALSE(evicts(B));
    servers[C].id = (char *)"c1";
    CU_ASSERT(evicts(B) && strcmp(ORDER.uuid, "c1") == 0);
    CU_ASSERT_FALSE(evicts(B));
}

static void test_no_eviction_by_a_minority(void)
{
    a_serves("ab");
    waits_at(A, OURS, SEQNO);
    servers[A].ended = servers[B].can_evict = true;
    CU_ASSERT_FALSE(evicts(B));
}

static void test_split(void)
{
    a_serves("ab");
    is_alone(C, VIEW_SEQNO);
    CU_ASSERT_FALSE(galera_is_synced(&w.input, &w.nodes[C - 1]));
    CU_ASSERT_FALSE(stops(C));
    commits(A, COMMAND_GALERA);
    CU_ASSERT(stops(C));
    waits_at(C, OURS, VIEW_SEQNO + 1);
    saw_view(C, VIEW_SEQNO, "c");
    CU_ASSERT(!joins(C) && !proposes(A, COMMAND_EXCLUSION));
    servers[C].seqno = VIEW_SEQNO;
    CU_ASSERT(!joins(C) && proposes(A, COMMAND_EXCLUSION));
}

static void test_split_before_the_record(void)
{
    a_serves("abc");
    is_alone(C, SEQNO);
    CU_ASSERT(galera_is_synced(&w.input, &w.nodes[C - 1]));
    saw_view(B, SEQNO, "ab");
    CU_ASSERT_FALSE(galera_is_synced(&w.input, &w.nodes[C - 1]));
    CU_ASSERT(galera_is_synced(&w.input, &w.nodes[B - 1]));
}

static void test_unrecorded_join_is_no_split(void)
{
    all_stopped("a");
    is_alone(B, SEQNO + 1);
    CU_ASSERT(galera_has_split(&w.input, &w.nodes[B - 1]));
    saw_view(A, SEQNO, "ab");
    CU_ASSERT(galera_is_synced(&w.input, &w.nodes[B - 1]));
}

static void test_fork_ends_before_its_rebuild(void)
{
    all_stopped("ab");
    is_synced(B, "b");
    has_fork(B, 0, false);
    is_to_be_rebuilt(B);
    w.report[B].aside_over = 9;
    CU_ASSERT(proposes(A, COMMAND_GALERA) && w.out.command.galera.fork_count == 0);
}

static void test_split_without_a_leader(void)
{
    a_serves("abc");
    is_alone(C, SEQNO);
    servers[C].by_hand = true;
    turn_of(C);
    CU_ASSERT(galera_is_synced(&w.input, w.input.self));
    is_gone(A);
    CU_ASSERT_FALSE(galera_is_synced(&w.input, w.input.self));
}

static void test_split_and_bootstrap(void)
{
    all_stopped("ab");
    RECORD.several_writers = true;
    waits_at(C, OURS, SEQNO + 1);
    saw_view(C, SEQNO + 1, "c");
    servers[C].by_hand = true;
    CU_ASSERT_EQUAL(chosen(), A);
}

static void test_donor_of_the_only_copy(void)
{
    a_serves("a");
    w.db[A].state = MHA__DB_STATE__DB_HUNG;
    servers[B].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    servers[B].full_transfer = true;
    servers[B].donor = servers[A].name;
    turn_of(A);
    later(100 * UINT64_C(1000000));
    turn_of(A);
    CU_ASSERT(w.out.lease_epoch && w.out.order.op == DB_OP_NONE);
    waits_at(B, OURS, SEQNO);
    turn_of(A);
    CU_ASSERT(w.out.end_lease);
}

static void test_the_loss_of_a_site(void)
{
    static struct verdict verdict;

    a_serves("abc");
    w.input.settings.has_vip = false;
    w.report[B].vip = NULL;
    for (unsigned id = A; id <= C; id++)
        w.db[id].receiving = w.db[id].applying = true;
    servers[A].cluster_size = 3;
    place_nodes("ewn");
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT(verdict.spread == SPREAD_TWO_SITES && !verdict.redundancy_lost[0]);
    CU_ASSERT(strstr(verdict.if_one_fails,
                     "If east fails: b or c takes over once Galera has evicted it, nothing is lost.\n"
                     "If west fails: writes wait until Galera has evicted it, then continue.\n") != NULL);
    /* The agents would keep their quorum. */
    servers[A].cluster_size = 2;
    saw_view(A, VIEW_SEQNO, "ab");
    waits_at(C, OURS, SEQNO);
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT(strstr(verdict.if_one_fails, "If west fails: Galera loses its majority") != NULL);
    place_nodes("eew");
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT(verdict.spread == SPREAD_ONE_SITE && strstr(verdict.if_one_fails, "may be in no other site"));
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"the highest position gets the leadership", test_highest},
        {"a server that is alone after two restores stops", test_alone_after_two_restores},
        {"no empty bootstrap after a forced choice", test_no_empty_bootstrap_after_a_forced_choice},
        {"a long IST is left alone", test_a_long_ist_is_left_alone},
        {"a joiner adds no redundancy", test_a_joiner_adds_no_redundancy},
        {"no restore beside a server without an agent", test_no_restore_beside_unmanaged},
        {"the health names what blocks a recovery", test_health_names_what_blocks_a_recovery},
        {"a running node may leave the group", test_a_running_node_may_leave},
        {"the members of the recorded view are heard in this term", test_recorded_view},
        {"so are those of a later view", test_later_view},
        {"the keeper is heard, and has its data", test_keeper},
        {"with several writers all are heard", test_several_writers},
        {"disks from before the recorded view do not do", test_old_disks},
        {"lazy commits need a clean stop at the highest position", test_lazy_commits},
        {"a server without an agent is joined, and prevents a bootstrap", test_unmanaged},
        {"a bootstrap is committed first, and holds for one lease", test_bootstrap},
        {"a bootstrap stays with its node, unless that keeps failing", test_bootstrap_stays},
        {"a forced bootstrap needs a fence, and no Primary component", test_force},
        {"a forced bootstrap ends all rebuilds first", test_force_ends_rebuilds},
        {"the last synced node, if it is to be rebuilt, names the way out",
         test_the_last_node_is_to_be_rebuilt},
        {"a forced bootstrap that outlasts its request is recorded as forced",
         test_force_outlasts_its_request},
        {"a fork outlives later bootstraps", test_forks_stay},
        {"a component of forked nodes does not count, and is stopped", test_forked_component},
        {"a component that was bootstrapped by hand from old data gets no writer", test_old_component},
        {"the keeper changes only after the epoch record", test_epoch_record},
        {"the first start is automatic only if nothing can be lost", test_first_start},
        {"init discards nothing unasked", test_init},
        {"a running cluster is taken over while it is open", test_takeover},
        {"foreign data, and a node that is ahead, are left alone", test_foreign},
        {"the keeper joins once it is evicted and replaced", test_keeper_joins},
        {"a node whose log may lack its fork does not join", test_lagging_log},
        {"a site has one segment of its own, whoever is up", test_segments},
        {"segments are in the snapshot", test_segments_are_in_the_snapshot},
        {"a donor in the own site comes first", test_a_donor_nearby},
        {"the writer stays in its site, if a node there is as good", test_the_writer_stays_in_its_site},
        {"the writer donates last, and a forked node never", test_donors},
        {"with rejoin = manual no whole copy replaces data", test_rejoin_is_honoured},
        {"nor does one replace rows that Galera does not replicate", test_rows_of_its_own},
        {"an inconsistent node neither joins nor bootstraps unasked", test_inconsistent},
        {"a node in doubt is neither writer, donor nor bootstrapped", test_doubt},
        {"a node that waits for a rebuild holds nobody up", test_a_waiting_copy_holds_nobody_up},
        {"nodes join one at a time, but do not wait for ever", test_one_join},
        {"a whole copy goes last, and holds up only other copies", test_one_copy},
        {"a restarted agent lets a rebuild's copy go on", test_copy_goes_on},
        {"a copy that ended while no agent ran is not taken again", test_copy_ended_unseen},
        {"a joiner that applies nothing is stopped", test_dead_applier},
        {"servers that lack only garbd do not wait for it", test_garbd_lost},
        {"after a bootstrap garbd joins first", test_garbd_joins_first},
        {"a launcher gets time to listen", test_slow_launcher},
        {"a restore on a writer that is lost is given up", test_restore_lost},
        {"a node that applies nothing goes if a majority is through", test_in_the_way},
        {"a joiner does not count until it is synced", test_in_the_way_beside_a_joiner},
        {"the only complete copy is never taken out", test_only_complete_copy},
        {"a writer that applies nothing gives up", test_writer_in_the_way},
        {"a node that is taken out again stays out for longer", test_pauses_grow},
        {"a dead start is evicted once, if all others can forget it", test_eviction},
        {"a minority evicts nobody", test_no_eviction_by_a_minority},
        {"a split node is stopped, and keeps what it has written", test_split},
        {"a split is known before the view is recorded", test_split_before_the_record},
        {"a node that joined in an unrecorded view has not split off", test_unrecorded_join_is_no_split},
        {"a fork ends before its rebuild, whatever the leader's server does",
         test_fork_ends_before_its_rebuild},
        {"a view made by hand does not count without a leader", test_split_without_a_leader},
        {"a split node neither blocks a bootstrap nor is chosen", test_split_and_bootstrap},
        {"the loss of a site", test_the_loss_of_a_site},
        {"a lone donor is not killed as hung", test_donor_of_the_only_copy},
    };

    return run_policy_tests("policy: Galera", tests, sizeof tests / sizeof tests[0]);
}
