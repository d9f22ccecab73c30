/* What a replica had received and its server dropped: seen from one observation to the next. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "agent/cluster/received.h"

#define START 1000u /* the server's incarnation */
#define U "00000000-0000-0000-0000-000000000001"

static struct received_memory memory;
static Mha__DbObservation db;
static struct sync_member member;

/* A MariaDB replica, applying; its threads are numbers 10 and 11. */
static void replica(void)
{
    memory = (struct received_memory){.note = {.dropped = 0}};
    member = (struct sync_member){.node = 2, .incarnation = START};
    mha__db_observation__init(&db);
    db.state = MHA__DB_STATE__DB_UP;
    db.version = (char *)"10.11.14-MariaDB";
    db.source = (char *)"192.0.2.1:3306";
    db.received = (char *)"0-1-10";
    db.received_is_durable = true;
}

/* What everybody else is told. */
static uint64_t look(enum db_op op, uint64_t receiver, uint64_t applier)
{
    db.incarnation = START;
    db.receiver_thread = receiver;
    db.applier_thread = applier;
    received_update(&memory, op, &member, &db);
    return db.incarnation;
}

static void test_both_stopped(void)
{
    replica();
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 10, 11), START);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 10, 11), START);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START + 1); /* STOP SLAVE; START SLAVE between two looks */
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START + 1);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START + 1); /* it is all there still */
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START + 1);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 0),
                    START + 2); /* but whatever is started next begins a new relay log */
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 15), START + 2);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START + 2);
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 0, 0), START + 2);
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 16, 17), START + 3); /* whoever starts it */
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 0, 0), START + 3);   /* its own doing */
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 18, 19), START + 3);
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 0, 0), START + 3);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 20, 21), START + 3);
}

/* Who has applied everything loses nothing when replication is started anew. */
static void test_stopped_when_drained(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    db.drained = db.receiver_stopped = true;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START);
    CU_ASSERT_EQUAL(look(DB_OP_FREEZE, 0, 15), START);
    replica();
    look(DB_OP_NONE, 10, 11);
    db.drained = db.receiving = db.applying = true; /* then it received more, and was stopped */
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START);
    db.drained = db.receiving = db.applying = false;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START + 1);
}

/* Both were stopped by hand, or its owner's delay ends: the applier goes on in the relay log. */
static void test_goes_on_in_the_relay_log(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    look(DB_OP_NONE, 0, 0);
    CU_ASSERT_EQUAL(look(DB_OP_FREEZE, 0, 12), START);
    CU_ASSERT_EQUAL(look(DB_OP_DRAIN, 0, 0), START);
    CU_ASSERT_EQUAL(look(DB_OP_DRAIN, 0, 13), START);
    CU_ASSERT_EQUAL(look(DB_OP_DRAIN, 0, 14), START);
    db.received = (char *)"0-1-9"; /* somebody has started it by hand */
    CU_ASSERT_EQUAL(look(DB_OP_DRAIN, 0, 15), START + 1);
    replica();
    look(DB_OP_NONE, 10, 11);
    look(DB_OP_FREEZE, 0, 11);
    look(DB_OP_DRAIN, 0, 0); /* it fails, and all that is left goes */
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 12, 13), START + 1);
}

/* Its applier fails once more when it is frozen: what it has received is still there, and counts for others.
 */
static void test_applier_that_fails(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    look(DB_OP_NONE, 10, 0);
    CU_ASSERT_EQUAL(look(DB_OP_FREEZE, 0, 0), START);
    CU_ASSERT_EQUAL(look(DB_OP_DRAIN, 0, 0), START);
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 12, 13), START + 1);
    replica();
    look(DB_OP_NONE, 10, 11);
    look(DB_OP_FREEZE, 0, 11);
    look(DB_OP_DRAIN, 0, 0); /* as the server says while it cannot look */
    CU_ASSERT_EQUAL(look(DB_OP_DRAIN, 0, 11), START);
}

static void test_one_runs_on(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 11), START);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 13), START);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 13), START);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 0), START);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 15), START);
}

static void test_own_operations(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 12, 13), START);
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 12, 0), START);
    CU_ASSERT_EQUAL(look(DB_OP_FREEZE, 0, 14), START); /* starts the applier, then stops the receiver */
    CU_ASSERT_EQUAL(look(DB_OP_DRAIN, 0, 14), START);
    CU_ASSERT_EQUAL(look(DB_OP_PROMOTE, 0, 0), START);
    replica();
    look(DB_OP_NONE, 10, 11);
    CU_ASSERT_EQUAL(look(DB_OP_FREEZE, 15, 16), START + 1); /* by hand during one */
}

/* No connection free: the worker tells what it saw before an operation, after it. */
static void test_an_old_view(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    look(DB_OP_FOLLOW, 10, 11);
    db.view_is_old = true;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 10, 11), START);
    db.view_is_old = false;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START);
    db.view_is_old = true;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 10, 11), START);
    look(DB_OP_FOLLOW, 12, 13); /* nor during the next one */
    db.view_is_old = false;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 15), START);
    look(DB_OP_FOLLOW, 14, 15);
    db.view_is_old = true;
    look(DB_OP_FREEZE, 14, 15);
    db.view_is_old = false;
    CU_ASSERT_EQUAL(look(DB_OP_FREEZE, 0, 17), START);
    db.view_is_old = true;
    memory.note.dropped = 2;
    memory.note.lost_by_start = true;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 10, 11), START + 2);
    CU_ASSERT_FALSE(db.received_is_durable);
}

/* The dbworker ended in the middle: what it did is seen by the next one. */
static void test_an_operation_cut_off(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    look(DB_OP_FOLLOW, 10, 11);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 15), START + 1);
}

/* An operator's import, over the connection that a replica would use. */
static void test_an_open_primary(void)
{
    replica();
    db.open = true;
    look(DB_OP_NONE, 0, 0);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 10, 11), START);
    db.received = (char *)"0-1-5";
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START);
}

static void test_another_start(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START + 1);
    db.incarnation = 5000;
    db.receiver_thread = 5;
    db.applier_thread = 6;
    received_update(&memory, DB_OP_NONE, &member, &db);
    CU_ASSERT_EQUAL(db.incarnation, 5000);
}

static void test_not_seen(void)
{
    replica();
    look(DB_OP_NONE, 10, 11);
    look(DB_OP_NONE, 12, 13);
    db.state = MHA__DB_STATE__DB_HUNG;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START + 1);
    db.state = MHA__DB_STATE__DB_UP;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START + 1);
    db.state = MHA__DB_STATE__DB_DOWN;
    db.incarnation = 0;
    received_update(&memory, DB_OP_NONE, &member, &db);
    CU_ASSERT_EQUAL(db.incarnation, 0);
}

/* RESET SLAVE ALL after both were stopped, or a restart of both under an operation of our own. */
static void test_gtid_list_goes_back(void)
{
    replica();
    db.received = (char *)"0-1-20,1-1-3";
    look(DB_OP_NONE, 10, 11);
    db.received = (char *)"0-1-10,0-2-21,1-1-3"; /* from another primary */
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 12, 13), START);
    db.received = (char *)"0-1-10,0-2-15,1-1-3";
    CU_ASSERT_EQUAL(look(DB_OP_FOLLOW, 14, 15), START + 1);
    db.received = (char *)"0-1-10,0-2-15";
    db.source = (char *)"";
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 15), START + 2);
}

/* MySQL: its threads are not told. */
static void test_gtid_set_goes_back(void)
{
    replica();
    db.received = (char *)U ":1-20";
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START);
    db.received = (char *)U ":1-30";
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START);
    db.received = (char *)U ":1-25"; /* RESET REPLICA */
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START + 1);
    CU_ASSERT_FALSE(db.received_is_durable);
    db.received = (char *)U ":1-40";
    db.received_is_durable = true;
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 0, 0), START + 1);
    CU_ASSERT_FALSE(db.received_is_durable); /* its place in the sync set is still the former one's */
    member.incarnation = START + 1;
    db.received_is_durable = true;
    look(DB_OP_NONE, 0, 0);
    CU_ASSERT_TRUE(db.received_is_durable);
}

static void starts_anew(uint64_t incarnation, bool durable)
{
    db.incarnation = incarnation;
    db.received_is_durable = durable;
    received_update(&memory, DB_OP_NONE, &member, &db);
}

/* relay_log_recovery = ON dropped what it had; a later start without it does not bring that back. */
static void test_start_that_was_not_durable(void)
{
    replica();
    starts_anew(START, true);
    CU_ASSERT_TRUE(db.received_is_durable);
    starts_anew(2000, false);
    CU_ASSERT_FALSE(db.received_is_durable);
    starts_anew(3000, true);
    CU_ASSERT_FALSE(db.received_is_durable);
    starts_anew(4000, true);
    CU_ASSERT_FALSE(db.received_is_durable);
    member.incarnation = 4000;
    starts_anew(4000, true);
    CU_ASSERT_TRUE(db.received_is_durable);
    starts_anew(5000, true);
    CU_ASSERT_TRUE(db.received_is_durable);
}

/* sync_received was false, and is true again. */
static void test_unsynced(void)
{
    replica();
    db.executed = (char *)U ":1-10";
    db.received = (char *)U ":1-10";
    memory.unsynced.wanted = memory.unsynced.noted = true;
    starts_anew(START, true);
    CU_ASSERT_FALSE(db.received_is_durable); /* it may be told to stop syncing at any moment */
    memory.unsynced.wanted = false;
    starts_anew(START, false);
    CU_ASSERT_TRUE(memory.unsynced.noted);
    starts_anew(0, true);
    CU_ASSERT_FALSE(db.received_is_durable);
    starts_anew(2000, true);
    CU_ASSERT_FALSE(db.received_is_durable); /* the member is an earlier start */
    member.incarnation = 2000;
    db.received = (char *)U ":1-20";
    starts_anew(2000, true);
    CU_ASSERT_FALSE(db.received_is_durable); /* 11 to 20 may be in a file that was not synced */
    db.executed = (char *)U ":1-20";
    db.received = (char *)U ":1-30";
    starts_anew(2000, true);
    CU_ASSERT_TRUE(db.received_is_durable);
    CU_ASSERT_FALSE(memory.unsynced.noted);
}

/* The next agent goes on where this one was. */
static void test_note(void)
{
    char text[RECEIVED_TEXT_BYTES];

    replica();
    db.incarnation = START;
    db.receiver_thread = 10;
    db.applier_thread = 11;
    CU_ASSERT_TRUE(received_update(&memory, DB_OP_NONE, &member, &db));
    db.incarnation = START;
    db.received = (char *)"0-1-11";
    CU_ASSERT_FALSE(received_update(&memory, DB_OP_NONE, &member, &db)); /* not for each transaction */
    look(DB_OP_NONE, 12, 13);
    received_write(&memory, text);
    CU_ASSERT_STRING_EQUAL(text, "1000 12 13 0 1 0 0\n0-1-11");
    received_read(text, &memory);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START + 1);
    received_read(text, &memory);
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 14, 15), START + 2); /* while no agent ran */
    received_read(text, &memory);
    db.received = (char *)"0-1-10";
    CU_ASSERT_EQUAL(look(DB_OP_NONE, 12, 13), START + 2);
    received_read("1000 12 13 0 1 7 0\n0-1-11", &memory);
    CU_ASSERT_EQUAL(memory.note.incarnation, 0);
    received_read("1000 12 13 0 1 0 0", &memory);
    CU_ASSERT_EQUAL(memory.note.incarnation, 0);
    received_read("1000 12 13 0 1 0 0\nx", &memory);
    CU_ASSERT_EQUAL(memory.note.incarnation, 0);
    received_read("", &memory);
    CU_ASSERT_EQUAL(memory.note.incarnation, 0);
}

int main(void)
{
    unsigned failures;
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("received", NULL, NULL);
    CU_add_test(suite, "both threads stopped", test_both_stopped);
    CU_add_test(suite, "stopped when it is drained", test_stopped_when_drained);
    CU_add_test(suite, "an applier that fails", test_applier_that_fails);
    CU_add_test(suite, "goes on in the relay log", test_goes_on_in_the_relay_log);
    CU_add_test(suite, "one of them runs on", test_one_runs_on);
    CU_add_test(suite, "own operations", test_own_operations);
    CU_add_test(suite, "an old view", test_an_old_view);
    CU_add_test(suite, "an operation cut off", test_an_operation_cut_off);
    CU_add_test(suite, "an open primary", test_an_open_primary);
    CU_add_test(suite, "another start", test_another_start);
    CU_add_test(suite, "down, or hung", test_not_seen);
    CU_add_test(suite, "a GTID list goes back", test_gtid_list_goes_back);
    CU_add_test(suite, "a GTID set goes back", test_gtid_set_goes_back);
    CU_add_test(suite, "a start that was not durable", test_start_that_was_not_durable);
    CU_add_test(suite, "unsynced", test_unsynced);
    CU_add_test(suite, "note", test_note);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? EXIT_FAILURE : EXIT_SUCCESS;
}
