/* What is known of a server that lets nobody in. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/base/note.h"
#include "dbworker/start_note.h"

static char dir[] = "/tmp/mha-test-start-XXXXXX";

static void test_verdicts(void)
{
    struct start_note note = {.incarnation = 7, .epoch = 3};

    CU_ASSERT_EQUAL(start_note_judge(&note, 0), START_UNKNOWN);
    CU_ASSERT_EQUAL(start_note_judge(&note, 8), START_UNKNOWN); /* who knows what an older worker did */
    CU_ASSERT_EQUAL(start_note_judge(&note, 7), START_OPENED);
    note.epoch = 0;
    CU_ASSERT_EQUAL(start_note_judge(&note, 7), START_CLOSED);
    note.complete = true;
    CU_ASSERT_EQUAL(start_note_judge(&note, 8), START_CLOSED);
    note.boots = BOOTS_OPEN;
    CU_ASSERT_EQUAL(start_note_judge(&note, 8), START_BOOTS_OPEN);
    CU_ASSERT_EQUAL(start_note_judge(&note, 7), START_CLOSED);
}

static void test_over_a_restart(void)
{
    char lock[64], path[80];
    struct start_note note, later;

    snprintf(lock, sizeof lock, "%s/lock", dir);
    snprintf(path, sizeof path, "%s.start", lock);
    CU_ASSERT_FALSE(start_note_open(&note, lock));
    CU_ASSERT_FALSE(note.complete || note.ours);
    CU_ASSERT_TRUE(start_note_save(&note, true));
    CU_ASSERT_TRUE(start_note_open(&later, lock));
    CU_ASSERT_FALSE(later.complete || later.ours); /* it claims no more than it knows */
    note.incarnation = 0xfedcba9876543210u;
    note.epoch = 12;
    note.boots = BOOTS_CLOSED;
    note.complete = note.killed = note.ours = true;
    CU_ASSERT_TRUE(start_note_save(&note, false));
    start_note_open(&later, lock);
    CU_ASSERT_TRUE(later.complete && later.killed && later.ours);
    CU_ASSERT_EQUAL(later.incarnation, note.incarnation);
    CU_ASSERT_EQUAL(later.epoch, 12);
    CU_ASSERT_EQUAL(later.boots, BOOTS_CLOSED);
    unlink(path);
    start_note_open(&later, NULL);
    CU_ASSERT_FALSE(later.complete || start_note_save(&later, true));
}

/* Or else the next worker would take an open server for a closed one. */
static void test_a_late_thread_does_not_undo_an_opening(void)
{
    char lock[64];
    struct start_note note, closed, opened, later;

    snprintf(lock, sizeof lock, "%s/lock", dir);
    start_note_open(&note, lock);
    note.ours = note.complete = true;
    closed = start_note_copy(&note);
    note.incarnation = 7;
    note.epoch = 3;
    opened = start_note_copy(&note);
    CU_ASSERT_TRUE(start_note_save(&opened, true));
    CU_ASSERT_TRUE(start_note_save(&closed, true));
    start_note_open(&later, lock);
    CU_ASSERT_EQUAL(start_note_judge(&later, 7), START_OPENED);

    opened = start_note_copy(&note);
    note.epoch = 0;
    CU_ASSERT_TRUE(start_note_save(&note, false)); /* as at the worker's exit */
    CU_ASSERT_TRUE(start_note_save(&opened, true));
    start_note_open(&later, lock);
    CU_ASSERT_EQUAL(start_note_judge(&later, 7), START_CLOSED);
    unlink(note.path);
}

/* An earlier release left no note, or another one; its agent's own tells whether the server has let it in. */
static void test_whose_it_was_before(void)
{
    static const struct {
        const char *start, *received;
        bool ours;
    } rows[] = {
        {"", "", false},
        {"", "0 0 0 0 0 0 0\n", false},
        {"", "77 12 13 0 0 0 0\n0-1-5", true},
        {"fedc 12 1 0\n", "77 0 0 0 0 0 0\n", true},
        {"v2 something", "77 0 0 0 0 0 0\n", true},
        {"v1 0 0 0 0 0 0\n", "77 0 0 0 0 0 0\n", false},
        {"v1 1 0 0 0 0 0\n", "", true},
    };
    char lock[64], start[80], received[80];
    struct start_note note;

    snprintf(lock, sizeof lock, "%s/lock", dir);
    snprintf(start, sizeof start, "%s.start", lock);
    snprintf(received, sizeof received, "%s/received", dir);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        CU_ASSERT_TRUE(note_write(start, rows[i].start) && note_write(received, rows[i].received));
        start_note_open(&note, lock);
        CU_ASSERT_EQUAL(note.ours, rows[i].ours);
        CU_ASSERT_FALSE(note.complete);
    }
    unlink(start);
    unlink(received);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (!mkdtemp(dir) || CU_initialize_registry() != CUE_SUCCESS)
        return 2;
    suite = CU_add_suite("db: start note", NULL, NULL);
    CU_add_test(suite, "verdicts", test_verdicts);
    CU_add_test(suite, "over a restart", test_over_a_restart);
    CU_add_test(suite, "a late thread does not undo an opening", test_a_late_thread_does_not_undo_an_opening);
    CU_add_test(suite, "whose it was before", test_whose_it_was_before);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    rmdir(dir);
    return failures != 0;
}
