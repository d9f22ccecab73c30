/* Doubts about a node's data: the evidence on the node, the record in the state, and what the policy makes of both. */
#include "agent/cluster/doubt.h"
#include "agent/cluster/evidence.h"
#include "agent/cluster/restore.h"
#include "tests/unit/policy_fixture.h"

static struct evidence evidence;
static char error[POLICY_WHY_BYTES];

static void begin(void)
{
    all_well();
    w.state.level = w.report[A].feature_level = w.report[B].feature_level = LEVEL_DOUBT;
    w.state.history[0].at_us = 1;
    evidence_read("", &evidence);
}

/* A turn of node `id`'s agent, as far as its evidence goes; it restarts every time. */
static void turn_of(uint64_t id, bool breached)
{
    static char text[EVIDENCE_TEXT_BYTES];
    uint64_t before = w.input.self->id;

    seen_from(id);
    evidence_update(&evidence, &w.input, breached);
    evidence_write(&evidence, text);
    evidence_read(text, &evidence);
    w.report[id].doubt = evidence_claim(&evidence, &w.db[id]);
    w.report[id].breach_epoch = evidence.breach_epoch;
    seen_from(before);
    w.vip.held = before == A;
}

static void settle(void)
{
    for (unsigned i = 0; i < 10; i++) {
        later(100000);
        decide();
        if (w.out.propose)
            applied();
        w.db[A].acks = w.state.sync.acks;
    }
}

static void b_filters_for_a_moment(void)
{
    w.db[B].doubt = (char *)"it has replicated with a filter";
    turn_of(B, false);
    w.db[B].doubt = (char *)"";
    turn_of(B, false);
}

static bool b_is_promotable(void)
{
    return policy_promotable(&w.input, &w.nodes[B - 1], error, sizeof error);
}

static bool trust(uint64_t node)
{
    struct cluster_command command;

    return policy_request_trust(&w.input, node, &command, error, sizeof error) &&
           !cluster_state_apply(&w.state, &command);
}

static void test_a_doubt_outlives_its_cause(void)
{
    begin();
    b_filters_for_a_moment();
    CU_ASSERT_FALSE(b_is_promotable());
    settle();
    turn_of(B, false);
    CU_ASSERT_PTR_NULL(w.report[B].doubt); /* the state has it now */
    settle();
    CU_ASSERT_EQUAL(w.state.doubts.count, 1);
    CU_ASSERT_EQUAL(w.state.sync.acks, 0);
    CU_ASSERT_PTR_NULL(policy_eligible_replica(&w.input, &w.nodes[B - 1]));
    CU_ASSERT_TRUE(trust(B));
    CU_ASSERT_PTR_NOT_NULL(policy_eligible_replica(&w.input, &w.nodes[B - 1]));
}

static void test_before_the_level_the_node_keeps_it(void)
{
    begin();
    w.state.level = w.report[A].feature_level = LEVEL_OPERATIONS;
    b_filters_for_a_moment();
    settle();
    turn_of(B, false);
    CU_ASSERT_EQUAL(w.state.doubts.count, 0);
    CU_ASSERT_PTR_NOT_NULL(policy_doubt(&w.input, &w.nodes[B - 1]));
    CU_ASSERT_FALSE(trust(B));
}

static void test_trust_needs_the_cause_gone(void)
{
    begin();
    w.db[B].doubt = (char *)"it has replicated with a filter";
    turn_of(B, false);
    settle();
    turn_of(B, false);
    CU_ASSERT_FALSE(trust(B));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "with a filter"));
}

static void test_a_member_in_doubt_is_promoted_only_by_force(void)
{
    begin();
    b_filters_for_a_moment();
    b_leads_the_next_term();
    w.db[B].frozen_term = TERM + 1;
    decide();
    CU_ASSERT_EQUAL(w.out.command.kind, COMMAND_DOUBT);
    applied();
    turn_of(B, false);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.state.force = (struct cluster_force){.id = 9, .node = B, .old_primary_is_off = true};
    decide();
    CU_ASSERT_EQUAL(w.out.command.kind, COMMAND_PROMOTE);
    applied();
    CU_ASSERT_FALSE(policy_doubts_allow_rebuild(&w.input, &w.nodes[A - 1])); /* A has what B dropped */
}

static void rebuild_ends(Mha__AsideKind kind, const char *outcome)
{
    struct cluster_command command = {.kind = COMMAND_EXCLUSION, .node = B, .aside = kind};

    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
    command = (struct cluster_command){.kind = COMMAND_EXCLUSION_END, .id = w.state.exclusions[0].id};
    snprintf(command.text, sizeof command.text, "%s", outcome);
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
}

static void test_only_a_finished_rebuild_ends_it(void)
{
    begin();
    b_filters_for_a_moment();
    settle();
    rebuild_ends(MHA__ASIDE_KIND__ASIDE_REBUILD, "failed: cancelled");
    rebuild_ends(MHA__ASIDE_KIND__ASIDE_DRAIN, "done: no longer drained");
    CU_ASSERT_EQUAL(w.state.doubts.count, 1);
    rebuild_ends(MHA__ASIDE_KIND__ASIDE_REBUILD, "done: rebuilt");
    CU_ASSERT_EQUAL(w.state.doubts.count, 0);
}

/* The member that was in doubt has left, and B is a new one of its name. */
static void b_is_a_successor(void)
{
    begin();
    b_filters_for_a_moment();
    settle();
    turn_of(B, false);
    w.state.doubts.list[0].node = 99;
}

static void test_a_successor_inherits_it(void)
{
    b_is_a_successor();
    CU_ASSERT_FALSE(b_is_promotable());
    settle();
    CU_ASSERT(w.state.doubts.count == 1 && w.state.doubts.list[0].node == B && w.state.sync.acks == 0);
    rebuild_ends(MHA__ASIDE_KIND__ASIDE_REBUILD, "done: rebuilt");
    CU_ASSERT_EQUAL(w.state.doubts.count, 0);

    b_is_a_successor();
    w.db[B].state = MHA__DB_STATE__DB_DOWN; /* it may turn out to be empty */
    settle();
    CU_ASSERT_EQUAL(w.state.doubts.list[0].node, 99);
    CU_ASSERT(trust(B) && w.state.doubts.count == 0);
}

static void test_an_empty_successor_does_not(void)
{
    b_is_a_successor();
    usable(&w.db[B], 77);
    w.db[B].empty = true;
    w.db[B].executed = w.db[B].received = (char *)"";
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    decide();
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "seen that its database is empty"));

    b_is_a_successor();
    w.db[B].empty = true;
    settle();
    CU_ASSERT_EQUAL(w.state.doubts.count, 0);
}

static void test_former_members_make_room(void)
{
    begin();
    for (unsigned i = 0; i < DOUBTS_MAX; i++) {
        struct doubt former = {.node = 100 + i, .reason = "a filter", .name = {'x', (char)('a' + i)}};
        CU_ASSERT_PTR_NULL(doubt_record_add(&w.state.doubts, &former));
    }
    b_filters_for_a_moment();
    settle();
    CU_ASSERT_PTR_NOT_NULL(doubt_record_find(&w.state.doubts, B));
}

static bool restores_on(uint64_t node)
{
    struct cluster_command command;

    return policy_request_restore(&w.input, node, false, false, &command, error, sizeof error);
}

static void test_a_restore_erases_no_only_copy(void)
{
    begin();
    doubt_record_add(&w.state.doubts, &(struct doubt){.node = B, .reason = "a filter"});
    CU_ASSERT(restores_on(A));
    doubt_record_add(&w.state.doubts, &(struct doubt){.node = B, .only_copy = true, .reason = "a breach"});
    CU_ASSERT(!restores_on(A) && strstr(error, "mhactl rebuild --node b"));

    begin();
    doubt_record_add(&w.state.doubts, &(struct doubt){.node = A, .reason = "a filter"});
    CU_ASSERT(!restores_on(A) && strstr(error, "b may have") && strstr(error, "mhactl trust a"));
    CU_ASSERT(trust(A) && restores_on(A));
}

static void take_finding(uint64_t id, const char *name, const char *subject)
{
    Mha__Finding finding = MHA__FINDING__INIT;

    finding.name = (char *)name;
    finding.subject = (char *)subject;
    seen_from(id);
    evidence_take_check(&evidence, &w.input, (Mha__Finding *[]){&finding}, 1);
    seen_from(A);
    turn_of(id, false);
}

static void test_findings_count_by_role(void)
{
    begin();
    take_finding(A, "setting", "slave_skip_errors");
    take_finding(B, "binlog-filter", "binlog_ignore_db");
    take_finding(B, "setting", "sync_binlog");
    CU_ASSERT_EQUAL(evidence.scope, EVIDENCE_NONE);
    take_finding(B, "setting", "slave_skip_errors");
    CU_ASSERT_PTR_NOT_NULL(policy_doubt(&w.input, &w.nodes[B - 1]));

    begin();
    take_finding(B, "setting", "replica_type_conversions");
    CU_ASSERT_PTR_NOT_NULL(policy_doubt(&w.input, &w.nodes[B - 1]));

    begin();
    take_finding(A, "binlog-filter", "binlog_ignore_db");
    settle();
    turn_of(A, false);
    CU_ASSERT_PTR_NULL(w.report[A].doubt);
    CU_ASSERT_PTR_NULL(policy_doubt(&w.input, &w.nodes[A - 1]));
    CU_ASSERT_PTR_NOT_NULL(policy_doubt(&w.input, &w.nodes[B - 1]));
}

/* A was cut off and killed at 0-1-12; B has opened the next epoch after `shared`. */
static void b_took_over_after_a_breach(const char *shared)
{
    static char executed[32];

    begin();
    w.db[A].executed = (char *)"0-1-12";
    turn_of(A, true);
    mha__db_observation__init(&w.db[A]);
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    b_leads_the_next_term();
    w.db[B].frozen_term = TERM + 1;
    decide();
    applied();
    snprintf(executed, sizeof executed, "%s,0-2-13", shared);
    w.db[B].executed = executed;
    w.db[B].open = w.state.primary.opened = true;
    later(1000);
    CU_ASSERT_FALSE(policy_others_have_all(&w.input, A)); /* its tail is not cut off */
    turn_of(A, false);
}

static void test_the_history_names_what_a_breach_lost(void)
{
    b_took_over_after_a_breach("0-1-10");
    w.out = (struct policy_output){.propose = false};
    policy_record_doubts(&w.input, &w.out);
    applied();
    turn_of(A, false);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.state.history[1].may_have_lost, "b lacks 0-1-11 to 0-1-12"));
    CU_ASSERT_FALSE(policy_doubts_allow_rebuild(&w.input, &w.nodes[A - 1]));
    CU_ASSERT_TRUE(trust(A));
    CU_ASSERT_TRUE(policy_doubts_allow_rebuild(&w.input, &w.nodes[A - 1]));
    CU_ASSERT_NOT_EQUAL(w.state.history[1].may_have_lost[0], '\0');
}

static void test_a_breach_that_lost_nothing(void)
{
    b_took_over_after_a_breach("0-1-12");
    CU_ASSERT_NOT_EQUAL(evidence.breach_epoch, 0); /* its server may have got further than was seen */
    usable(&w.db[A], 7);
    w.db[A].executed = (char *)"0-1-12";
    turn_of(A, false);
    CU_ASSERT_EQUAL(evidence.breach_epoch, 0);
    CU_ASSERT_PTR_NULL(w.report[A].doubt);
}

static void test_a_finding_is_claimed_until_the_next_check(void)
{
    Mha__Finding finding = MHA__FINDING__INIT;

    begin();
    w.state.doubts = (struct doubt_record){.count = 1, .list = {{.node = B, .reason = "earlier"}}};
    finding.name = (char *)"setting";
    finding.subject = (char *)"slave_exec_mode";
    seen_from(B);
    evidence_take_check(&evidence, &w.input, (Mha__Finding *[]){&finding}, 1);
    evidence_update(&evidence, &w.input, false);
    CU_ASSERT_PTR_NOT_NULL(evidence_claim(&evidence, &w.db[B]));
    evidence_take_check(&evidence, &w.input, NULL, 0);
    CU_ASSERT_PTR_NULL(evidence_claim(&evidence, &w.db[B]));
}

static void test_a_primary_with_unsent_writes_puts_the_others_in_doubt(void)
{
    begin();
    w.state.doubts =
        (struct doubt_record){.count = 1, .list = {{.node = A, .only_copy = true, .reason = "log"}}};
    settle();
    CU_ASSERT_PTR_NULL(policy_doubt(&w.input, &w.nodes[A - 1]));
    CU_ASSERT_PTR_NOT_NULL(policy_doubt(&w.input, &w.nodes[B - 1]));
}

static void test_a_later_doubt_holds_up_an_automatic_rebuild(void)
{
    struct cluster_command command = {.kind = COMMAND_EXCLUSION, .node = B};
    Mha__RebuildState idle = MHA__REBUILD_STATE__INIT;

    begin();
    sync_is(1, 0);
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
    w.state.doubts = (struct doubt_record){.count = 1, .list = {{.node = A, .reason = "pages"}}};
    w.db[B].source_epoch = 0;
    w.db[B].receiving = false;
    w.db[B].executed = w.db[B].received = (char *)"0-1-10,0-2-11";
    w.report[B].rebuild = &idle;
    seen_from(B);
    w.raft.role = RAFT_FOLLOWER;
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, 0);

    seen_from(A);
    w.raft.role = RAFT_LEADER;
    CU_ASSERT_TRUE_FATAL(policy_request_rebuild(&w.input, B, 0, 0, &command, error, sizeof error));
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
    seen_from(B);
    w.raft.role = RAFT_FOLLOWER;
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, A);
}

static void test_a_damaged_note(void)
{
    evidence_read("1 0", &evidence);
    CU_ASSERT_PTR_NOT_NULL(evidence_claim(&evidence, NULL));
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a doubt outlives its cause", test_a_doubt_outlives_its_cause},
        {"before the feature level, the node keeps it", test_before_the_level_the_node_keeps_it},
        {"trust needs the cause to be gone", test_trust_needs_the_cause_gone},
        {"a member in doubt is promoted only by force", test_a_member_in_doubt_is_promoted_only_by_force},
        {"only a finished rebuild ends it", test_only_a_finished_rebuild_ends_it},
        {"a successor inherits it", test_a_successor_inherits_it},
        {"an empty successor does not", test_an_empty_successor_does_not},
        {"former members make room", test_former_members_make_room},
        {"a restore erases no only copy", test_a_restore_erases_no_only_copy},
        {"findings count by the server's role", test_findings_count_by_role},
        {"the history names what a breach lost", test_the_history_names_what_a_breach_lost},
        {"a breach that lost nothing", test_a_breach_that_lost_nothing},
        {"a finding is claimed until the next check", test_a_finding_is_claimed_until_the_next_check},
        {"a primary with unsent writes puts the others in doubt",
         test_a_primary_with_unsent_writes_puts_the_others_in_doubt},
        {"a later doubt holds up an automatic rebuild", test_a_later_doubt_holds_up_an_automatic_rebuild},
        {"a damaged note", test_a_damaged_note},
    };

    return run_policy_tests("policy: doubts", tests, sizeof tests / sizeof tests[0]);
}
