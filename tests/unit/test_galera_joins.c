/* Galera's policy: who joins when, and from which donor. */
#include "tests/unit/galera_fixture.h"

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
    CU_ASSERT(stops(C));
    w.state.exclusions[0].by_operator = false;
    w.raft.current = false;
    CU_ASSERT(!stops(C) && !w.out.rebuilt);
    w.raft.current = true;
    CU_ASSERT(!stops(C) && w.out.aside_over == w.state.exclusions[0].id);
}

static void test_disk_mounted_late(void)
{
    a_serves("ab");
    has_fork(C, SEQNO - 1, true);
    waits_at(C, "", 0);
    CU_ASSERT_FALSE(joins(C));
    commits(A, COMMAND_EXCLUSION);
    CU_ASSERT(RECORD.fork_count == 1 && joins(C) && ORDER.afresh);
    waits_at(C, OURS, SEQNO);
    CU_ASSERT_FALSE(joins(C));
    commits(A, COMMAND_EXCLUSION_END);
    CU_ASSERT(!joins(C) && health_has(C, "mhactl rebuild --node"));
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

static void test_dropped_joiner(void)
{
    a_serves("abc");
    servers[C].ready = false;
    servers[C].local_state = WSREP_JOINING;
    CU_ASSERT_FALSE(stops(C));
    later(30 * E_US);
    CU_ASSERT_FALSE(stops(C));
    saw_view(A, VIEW_SEQNO, "ab");
    CU_ASSERT_FALSE(stops(C));
    later(30 * E_US);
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

int main(void)
{
    static const struct policy_test tests[] = {
        {"foreign data, and a node that is ahead, are left alone", test_foreign},
        {"the keeper joins once it is evicted and replaced", test_keeper_joins},
        {"a node whose log may lack its fork does not join", test_lagging_log},
        {"the writer donates last, and a forked node never", test_donors},
        {"a site has one segment of its own, whoever is up", test_segments},
        {"segments are in the snapshot", test_segments_are_in_the_snapshot},
        {"a donor in the own site comes first", test_a_donor_nearby},
        {"the writer stays in its site, if a node there is as good", test_the_writer_stays_in_its_site},
        {"with rejoin = manual no whole copy replaces data", test_rejoin_is_honoured},
        {"nor does one replace rows that Galera does not replicate", test_rows_of_its_own},
        {"a server that is alone after two restores stops", test_alone_after_two_restores},
        {"no empty bootstrap after a forced choice", test_no_empty_bootstrap_after_a_forced_choice},
        {"an inconsistent node neither joins nor bootstraps unasked", test_inconsistent},
        {"a node in doubt is neither writer, donor nor bootstrapped", test_doubt},
        {"a node that waits for a rebuild holds nobody up", test_a_waiting_copy_holds_nobody_up},
        {"nodes join one at a time, but do not wait for ever", test_one_join},
        {"a whole copy goes last, and holds up only other copies", test_one_copy},
        {"a restarted agent lets a rebuild's copy go on", test_copy_goes_on},
        {"a copy that ended while no agent ran is not taken again", test_copy_ended_unseen},
        {"a disk that is mounted late is neither joined nor replaced", test_disk_mounted_late},
        {"a joiner that applies nothing is stopped", test_dead_applier},
        {"so is one that the others have dropped, whatever it says", test_dropped_joiner},
        {"servers that lack only garbd do not wait for it", test_garbd_lost},
        {"after a bootstrap garbd joins first", test_garbd_joins_first},
        {"a launcher gets time to listen", test_slow_launcher},
        {"a restore on a writer that is lost is given up", test_restore_lost},
    };

    return run_policy_tests("policy: Galera, joins", tests, sizeof tests / sizeof tests[0]);
}
