/* What the backup service does when, and on which host. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <time.h>

#include "backup/archive/next.h"
#include "backup/base/version.h"

#pragma GCC diagnostic ignored "-Wdiscarded-qualifiers" /* protobuf-c has no const */

#define NOON SECONDS(1798286400) /* 2026-12-26T12:00:00Z */
#define EPOCH 7

enum { DB1, DB2, DB3, NODES };

static struct backup_settings settings;
static Mha__NodeStatus nodes[NODES], *node_list[NODES];
static Mha__DbObservation databases[NODES];
static Mha__BackupState backups[NODES];
static Mha__Primary primary;
static Mha__SyncSet sync_set;
static Mha__ClusterState state;
static Mha__StatusReply status;
static struct status_view view;
static struct next next;
static struct survey survey;

/* db1 is the primary, and last night's copy is verified. */
static void begin(unsigned self)
{
    static char *const names[] = {"db1", "db2", "db3"};

    settings = (struct backup_settings){
        .repository = "rclone:s3:b", .identity = "us", .interval_s = 10, .verify_days = 7};
    for (unsigned i = 0; i < NODES; i++) {
        databases[i] =
            (Mha__DbObservation){.state = MHA__DB_STATE__DB_UP, .open = !i, .receiving = i, .applying = i};
        mha__backup_state__init(&backups[i]);
        backups[i].repository = settings.repository;
        backups[i].identity = "us";
        backups[i].line = 1;
        nodes[i] = (Mha__NodeStatus){.id = i + 1,
                                     .name = names[i],
                                     .self = i == self,
                                     .reachable = true,
                                     .leader = !i,
                                     .role = i ? "replica" : "primary",
                                     .database = &databases[i],
                                     .backup = &backups[i]};
        node_list[i] = &nodes[i];
    }
    backups[DB1].archived_us = NOON;
    primary = (Mha__Primary){.node = 1, .epoch = EPOCH, .opened = true};
    sync_set = (Mha__SyncSet){.acks = 1};
    state = (Mha__ClusterState){.primary = &primary, .sync = &sync_set};
    status = (Mha__StatusReply){.state = &state,
                                .nodes = node_list,
                                .n_nodes = NODES,
                                .has_quorum = true,
                                .primary_until_us = self == DB1 ? UINT64_MAX : 0};
    view = (struct status_view){.status = &status, .now_us = 1, .heard_us = 1, .wall_us = NOON};
    next = (struct next){.settings = &settings, .copy_at_us = NOON - HOURS(10)};
    survey = (struct survey){.line = 1, .copied_us = NOON - HOURS(9), .verified_us = NOON - HOURS(8)};
}

static void run(enum duty duty, const char *error)
{
    next_began(&next, duty, view.now_us);
    CU_ASSERT(!next_is_due(&next, &view, duty));
    next_ended(&next, duty, error, view.now_us);
}

/* After a survey, and so many seconds. */
static bool due(enum duty duty, double seconds)
{
    next_surveyed(&next, &survey);
    next_observe(&next, &view);
    run(DUTY_SURVEY, "");
    view.heard_us = view.now_us += (uint64_t)(seconds * 1e6);
    view.wall_us += (uint64_t)(seconds * 1e6);
    next_observe(&next, &view);
    return next_is_due(&next, &view, duty);
}

static void test_the_primary_archives(void)
{
    begin(DB2);
    CU_ASSERT(!due(DUTY_ARCHIVE, 60) && !due(DUTY_PRUNE, 0));
    begin(DB1);
    CU_ASSERT(due(DUTY_ARCHIVE, 0));
    run(DUTY_ARCHIVE, "");
    CU_ASSERT(!due(DUTY_ARCHIVE, 9) && due(DUTY_ARCHIVE, 1));
    run(DUTY_ARCHIVE, "");
    backups[DB2].phase = next_awaiting_log;
    CU_ASSERT(due(DUTY_ARCHIVE, 0.25));
    backups[DB2].phase = "";
    sync_set.acks = 0;
    CU_ASSERT(!due(DUTY_ARCHIVE, 1));
    nodes[DB2].reachable = nodes[DB3].reachable = false;
    CU_ASSERT(due(DUTY_ARCHIVE, 0));
    for (unsigned i = 0; i < 100; i++)
        run(DUTY_ARCHIVE, "full");
    CU_ASSERT(!due(DUTY_ARCHIVE, 9) && due(DUTY_ARCHIVE, 1));
    CU_ASSERT_STRING_EQUAL(next_archive_error(&next), "full");

    run(DUTY_ARCHIVE, "full");
    databases[DB1].open = false;
    status.primary_until_us = 0;
    CU_ASSERT(due(DUTY_ARCHIVE, 0.25));
    status.has_quorum = false;
    CU_ASSERT(!due(DUTY_ARCHIVE, 60));
    CU_ASSERT_STRING_EQUAL(next_archive_error(&next), "");
}

static void test_a_stop_has_a_last_round(void)
{
    begin(DB1);
    CU_ASSERT(due(DUTY_ARCHIVE, 0) && due(DUTY_PRUNE, 900));
    run(DUTY_ARCHIVE, "full");
    next.stop_us = view.now_us;
    CU_ASSERT(!due(DUTY_ARCHIVE, 0.5) && next_delays_stop(&next, &view, view.wall_us));
    CU_ASSERT(due(DUTY_ARCHIVE, 0.5) && !due(DUTY_PRUNE, 0));
    next_began(&next, DUTY_ARCHIVE, view.now_us);
    CU_ASSERT(next_delays_stop(&next, &view, NOON));
    next_ended(&next, DUTY_ARCHIVE, "full", view.now_us);
    CU_ASSERT(!next_delays_stop(&next, &view, NOON));
    run(DUTY_ARCHIVE, "");
    CU_ASSERT(!next_delays_stop(&next, &view, view.wall_us));

    /* With a backlog. */
    CU_ASSERT(due(DUTY_ARCHIVE, 2) && next_delays_stop(&next, &view, NOON));
    CU_ASSERT(due(DUTY_ARCHIVE, 1) && !next_delays_stop(&next, &view, NOON));
}

static void test_a_replica_waits_for_the_last_round(void)
{
    begin(DB2);
    backups[DB1].archiving = true;
    next.stop_us = view.now_us;
    CU_ASSERT(!due(DUTY_ARCHIVE, 2) && next_delays_stop(&next, &view, 0));
    backups[DB1].archived_us = NOON + SECONDS(1);
    CU_ASSERT(!next_delays_stop(&next, &view, 0));
    backups[DB1].archived_us = NOON;
    nodes[DB1].reachable = false;
    CU_ASSERT(!next_delays_stop(&next, &view, 0));
    view.status = NULL;
    CU_ASSERT(!next_delays_stop(&next, &view, 0));
}

static void test_without_an_agent_only_the_survey_runs(void)
{
    begin(DB1);
    view.status = NULL;
    survey.copied_us = 0;
    for (enum duty duty = 0; duty < DUTY_COUNT; duty++)
        CU_ASSERT_EQUAL(due(duty, 300), duty == DUTY_SURVEY);
}

static void test_the_repository_is_read_seldom(void)
{
    begin(DB3);
    CU_ASSERT(!due(DUTY_SURVEY, 299) && due(DUTY_SURVEY, 300));
    survey.copied_us = 0;
    nodes[DB2].reachable = false;
    CU_ASSERT(due(DUTY_COPY, 0));
    backups[DB1].copied_us = NOON;
    next_observe(&next, &view);
    CU_ASSERT(next_is_due(&next, &view, DUTY_SURVEY) && !next_is_due(&next, &view, DUTY_COPY));
    run(DUTY_SURVEY, "not mounted");
    CU_ASSERT_STRING_EQUAL(next_archive_error(&next), "not mounted");
}

static void test_the_first_replica_copies(void)
{
    for (unsigned self = 0; self < NODES; self++) {
        begin(self);
        CU_ASSERT(!due(DUTY_COPY, 100) && !due(DUTY_VERIFY, 100));
        survey.copied_us -= HOURS(24);
        CU_ASSERT_EQUAL(due(DUTY_COPY, 100), self == DB2);
        CU_ASSERT_EQUAL(due(DUTY_COPY, 600), self != DB1);
        backups[(self + 1) % NODES].phase = "copying";
        CU_ASSERT(!due(DUTY_COPY, 6000));
    }
}

static void test_a_gap_starts_a_copy(void)
{
    begin(DB2);
    strcpy(survey.newest.gap, "IMPORT TABLESPACE");
    survey.copied_us = NOON - HOURS(1);
    survey.verified_us = 0;
    CU_ASSERT(due(DUTY_COPY, 0) && !due(DUTY_VERIFY, 0));
    survey.recent = 6;
    CU_ASSERT(!due(DUTY_COPY, 2 * 3600) && due(DUTY_COPY, 3600));
}

static void test_an_upgrade_starts_a_copy(void)
{
    begin(DB2);
    survey.newest.version = version_number("15.9");
    databases[DB1].version = "PostgreSQL 15.9";
    databases[DB2].version = "PostgreSQL 15.20";
    CU_ASSERT(!due(DUTY_COPY, 0));
    databases[DB1].version = databases[DB2].version;
    CU_ASSERT(due(DUTY_COPY, 0));

    for (unsigned self = 0; self < NODES; self++) {
        begin(self);
        strcpy(survey.newest.gap, "upgraded");
        databases[DB1].version = "11.8.2-MariaDB";
        databases[DB2].version = databases[DB3].version = "10.11.19-MariaDB-log";
        CU_ASSERT_EQUAL(due(DUTY_COPY, 60), self == DB1);
        CU_ASSERT_EQUAL(next_why_no_copy(&view) == NULL, self == DB1);
    }
}

static void test_the_next_replica_stands_in(void)
{
    for (unsigned fault = 0; fault < 8; fault++) {
        begin(DB3);
        survey.copied_us = 0;
        nodes[DB2].reachable = fault != 0;
        nodes[DB2].backup = fault == 1 ? NULL : &backups[DB2];
        backups[DB2].silent_s = fault == 2 ? 15 : 0;
        backups[DB2].copy_error = fault == 3 ? "no room" : "";
        backups[DB2].archive_error = fault == 4 ? "not mounted" : "";
        backups[DB2].identity = fault == 5 ? "them" : "us";
        databases[DB2].applying = fault != 6;
        databases[DB2].applier_delay_s = fault == 7;
        CU_ASSERT(due(DUTY_COPY, 0));
        backups[DB1].line = 2;
        CU_ASSERT(!due(DUTY_COPY, 0));
    }
}

static void test_a_lone_primary_copies_only_if_it_must(void)
{
    begin(DB1);
    nodes[DB2].reachable = nodes[DB3].reachable = false;
    survey.copied_us = next.overdue_us = NOON - HOURS(34);
    CU_ASSERT(!due(DUTY_COPY, 3000));
    status.n_nodes = 1;
    CU_ASSERT(due(DUTY_COPY, 3));
    status.n_nodes = NODES;
    next.overdue_us += HOURS(24);
    CU_ASSERT(due(DUTY_COPY, 3));
    survey = (struct survey){.line = backups[DB1].line = 2};
    CU_ASSERT(!due(DUTY_COPY, 0) && due(DUTY_COPY, 3));
}

static void test_failed_copies_back_off(void)
{
    begin(DB2);
    status.n_nodes = 2;
    survey.copied_us = 0;
    CU_ASSERT(due(DUTY_COPY, 0));
    run(DUTY_COPY, NULL);
    CU_ASSERT(due(DUTY_COPY, 0));
    for (unsigned wait_s = 20; wait_s < 20000; wait_s *= 2) {
        run(DUTY_COPY, "no room");
        CU_ASSERT(!due(DUTY_COPY, (wait_s < 3600 ? wait_s : 3600) - 1) && due(DUTY_COPY, 1));
    }
    survey.copied_us = view.wall_us;
    CU_ASSERT(!due(DUTY_COPY, 0));
    CU_ASSERT_STRING_EQUAL(next.duties[DUTY_COPY].error, "");
}

static void test_verifications(void)
{
    struct copy_entry copies[] = {{.began_us = NOON - 2, .whole = true},
                                  {.began_us = NOON - 1},
                                  {.began_us = NOON + HOURS(9000), .whole = true}};
    struct line line = {.name.number = 1, .copies = copies, .copy_count = 3};

    begin(DB2);
    CU_ASSERT_PTR_NULL(next_summarise(&line, NOON, &survey));
    CU_ASSERT(survey.copied_us == NOON - 2 && due(DUTY_VERIFY, 0));
    copies[0].failed_us = NOON;
    CU_ASSERT_PTR_EQUAL(next_summarise(&line, NOON, &survey), &copies[0]);
    CU_ASSERT(!due(DUTY_COPY, 0) && due(DUTY_VERIFY, 0));
    copies[0].log_damaged = true;
    CU_ASSERT_PTR_EQUAL(next_summarise(&line, NOON, &survey), &copies[0]);
    CU_ASSERT(due(DUTY_COPY, 0) && !due(DUTY_VERIFY, 0));
    copies[1].whole = true;
    next_summarise(&line, NOON, &survey);
    CU_ASSERT(!due(DUTY_COPY, 0) && due(DUTY_VERIFY, 0));
    copies[1].damaged = true;
    next_summarise(&line, NOON, &survey);
    CU_ASSERT(!due(DUTY_COPY, 5 * 3600) && due(DUTY_COPY, 3600));
    copies[1].damaged = false;
    copies[1].verified_us = view.wall_us;
    CU_ASSERT_PTR_NULL(next_summarise(&line, NOON, &survey));
    CU_ASSERT(!due(DUTY_VERIFY, 6 * 86400) && due(DUTY_VERIFY, 86400));
    settings.verify_days = 0;
    CU_ASSERT(!due(DUTY_VERIFY, 0));
}

static void test_missing_files(void)
{
    struct copy_entry copies[] = {{.began_us = NOON - 2, .whole = true}, {.began_us = NOON - 1}};
    struct piece_name pieces[] = {
        {.number = 1}, {.number = 5, .time_us = NOON}, {.number = 6, .time_us = NOON}};
    struct line line = {{.number = 1}, pieces, 3, copies, 2};

    begin(DB1);
    next_summarise(&line, NOON, &survey);
    CU_ASSERT_PTR_EQUAL(next_copy_to_count(&settings, &line, &survey, 1), &copies[0]);
    survey.counted_us = 1;
    CU_ASSERT_PTR_NULL(next_copy_to_count(&settings, &line, &survey, HOURS(1)));
    CU_ASSERT_PTR_NOT_NULL(next_copy_to_count(&settings, &line, &survey, HOURS(1) + 1));
    pieces[2].number++;
    CU_ASSERT_PTR_NOT_NULL(next_copy_to_count(&settings, &line, &survey, 1));

    copies[0].log_damaged = true;
    next_summarise(&line, NOON, &next.survey);
    next_observe(&next, &view);
    CU_ASSERT_PTR_NULL(next_copy_to_count(&settings, &line, &next.survey, 1));
    CU_ASSERT_EQUAL(next_broken_line(&next, &view), 0);
    backups[DB2].copy_error = "it lacks the log";
    CU_ASSERT_EQUAL(next_broken_line(&next, &view), 1);
    copies[1].whole = true;
    next_summarise(&line, NOON, &next.survey);
    CU_ASSERT_EQUAL(next_broken_line(&next, &view), 0);
}

static void test_pruning_is_daily_and_follows_a_copy(void)
{
    begin(DB1);
    CU_ASSERT(!due(DUTY_PRUNE, 899) && due(DUTY_PRUNE, 1));
    survey.contested = true;
    CU_ASSERT(!due(DUTY_PRUNE, 0));
    survey.contested = false;
    run(DUTY_PRUNE, "");
    CU_ASSERT(!due(DUTY_PRUNE, 86399) && due(DUTY_PRUNE, 1));
    run(DUTY_PRUNE, "");
    survey.copied_us = view.wall_us;
    CU_ASSERT(due(DUTY_PRUNE, 0));
}

static void test_a_copy_gives_way(void)
{
    Mha__RebuildState rebuild = {.phase = "copying", .donor = "db1"};
    Mha__Switchover switchover = {.id = 1, .from = 1, .to = 3};

    for (unsigned self = 0; self < NODES; self++) {
        uint64_t epoch = self == DB1 ? EPOCH : 0;

        begin(self);
        CU_ASSERT_PTR_NULL(next_why_give_way(&view, epoch));
        state.switchover = &switchover;
        CU_ASSERT_EQUAL(!next_why_give_way(&view, epoch), self == DB2);
        begin(self);
        nodes[DB3].rebuild = &rebuild;
        CU_ASSERT_EQUAL(!next_why_give_way(&view, epoch), self == DB2);
        begin(self);
        nodes[DB1].leader = false;
        nodes[DB3].leader = true;
        status.primary_until_us = 0;
        CU_ASSERT_EQUAL(!next_why_give_way(&view, epoch), self == DB2);
    }
}

static void test_new_lines(void)
{
    Mha__Change first = {.epoch = 2}, middle = {.epoch = 4},
                last = {.epoch = EPOCH, .kind = MHA__CHANGE_KIND__CHANGE_FAILOVER};
    Mha__Change *history[] = {&first, &middle, &last};

    begin(DB1);
    state.history = history;
    state.n_history = 3;
    for (unsigned kind = 0; kind < mha__change_kind__descriptor.n_values; kind++) {
        middle.kind = kind;
        CU_ASSERT_EQUAL(!next_why_new_line(&status, 2), kind >= MHA__CHANGE_KIND__CHANGE_FAILOVER &&
                                                            kind <= MHA__CHANGE_KIND__CHANGE_RESTART);
        CU_ASSERT(!next_why_new_line(&status, 4) && !next_why_new_line(&status, EPOCH));
        CU_ASSERT(next_why_new_line(&status, 1) && next_why_new_line(&status, 5));
    }
}

static const struct cron *schedule(const char *text)
{
    CU_ASSERT_EQUAL(cron_parse(text, &settings.copy_at, NULL), ERR_OK);
    return &settings.copy_at;
}

static void test_times(void)
{
    CU_ASSERT_EQUAL(next_piece_time(NOON - 9, NOON - 5, NOON, true), NOON);
    CU_ASSERT_EQUAL(next_piece_time(NOON - 9, NOON - 5, NOON, false), NOON - 5);
    CU_ASSERT_EQUAL(next_piece_time(NOON - 9, 0, NOON, false), NOON - 9);
    CU_ASSERT_EQUAL(next_piece_time(NOON + 9, 0, NOON, true), NOON + 9);
    CU_ASSERT_EQUAL(next_piece_time(NOON + HOURS(1), 0, NOON, true), NOON);

    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    CU_ASSERT_EQUAL(next_last_scheduled_us(schedule("0 13 * * *"), NOON), NOON);
    CU_ASSERT_EQUAL(next_last_scheduled_us(schedule("0 13 * * *"), NOON - 1), NOON - HOURS(24));
    CU_ASSERT_EQUAL(next_last_scheduled_us(schedule("0 13 26 sep *"), NOON), NOON - HOURS(91 * 24 + 1));
    CU_ASSERT_EQUAL(next_scheduled_gap_s(schedule("0 13 * * mon-sat"), NOON - 1), 24 * 3600);
    CU_ASSERT_EQUAL(next_scheduled_gap_s(schedule("0 13 * * mon-sat"), NOON), 48 * 3600);
}

/* 02:30 is skipped on one night of the year, and repeated on another. */
static void test_one_copy_a_day(void)
{
    uint64_t copied_us = NOON;
    unsigned copies = 0;

    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    for (uint64_t at_us = NOON; at_us < NOON + HOURS(365 * 24); at_us += HOURS(1) / 2)
        if (copied_us < next_last_scheduled_us(schedule("30 2 * * *"), at_us)) {
            copied_us = at_us;
            copies++;
        }
    CU_ASSERT_EQUAL(copies, 365);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("backup next", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_the_primary_archives) || !CU_ADD_TEST(suite, test_a_stop_has_a_last_round) ||
        !CU_ADD_TEST(suite, test_a_replica_waits_for_the_last_round) ||
        !CU_ADD_TEST(suite, test_without_an_agent_only_the_survey_runs) ||
        !CU_ADD_TEST(suite, test_the_repository_is_read_seldom) ||
        !CU_ADD_TEST(suite, test_the_first_replica_copies) || !CU_ADD_TEST(suite, test_a_gap_starts_a_copy) ||
        !CU_ADD_TEST(suite, test_an_upgrade_starts_a_copy) ||
        !CU_ADD_TEST(suite, test_the_next_replica_stands_in) ||
        !CU_ADD_TEST(suite, test_a_lone_primary_copies_only_if_it_must) ||
        !CU_ADD_TEST(suite, test_failed_copies_back_off) || !CU_ADD_TEST(suite, test_verifications) ||
        !CU_ADD_TEST(suite, test_missing_files) ||
        !CU_ADD_TEST(suite, test_pruning_is_daily_and_follows_a_copy) ||
        !CU_ADD_TEST(suite, test_a_copy_gives_way) || !CU_ADD_TEST(suite, test_new_lines) ||
        !CU_ADD_TEST(suite, test_times) || !CU_ADD_TEST(suite, test_one_copy_a_day))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
