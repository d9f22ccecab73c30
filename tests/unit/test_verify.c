/* How mhactl verify judges a range, and its tuples. */
#include <CUnit/Basic.h>
#include <stdlib.h>

#include "client/ctl/verify_tally.h"
#include "db/tuple.h"

/* `digest` gives that of the one bucket that is in use, for each reading. */
static enum tally_verdict judge_range(uint64_t (*digest)(unsigned round, bool on_replica),
                                      uint32_t replicas_shape)
{
    static struct tally tally;
    enum tally_verdict verdict = TALLY_OPEN;

    tally = (struct tally){0};
    for (unsigned round = 0; verdict == TALLY_OPEN; round++) {
        Mha__VerifyAnswer primary = {
            .shape = 1, .n_buckets = 1, .buckets = &(uint64_t){digest(round, false)}};
        Mha__VerifyAnswer replica = {
            .shape = replicas_shape, .n_buckets = 1, .buckets = &(uint64_t){digest(round, true)}};

        CU_ASSERT_FATAL(round < TALLY_QUICK_ROUNDS + TALLY_VOTING_ROUNDS);
        verdict = tally_add(&tally, &primary, &replica);
    }
    return verdict;
}

static uint64_t equal_at_last(unsigned round, bool on_replica)
{
    return on_replica && round < TALLY_QUICK_ROUNDS + TALLY_VOTES - 1;
}

static uint64_t ever_growing(unsigned round, bool on_replica)
{
    return (round + on_replica) * (round + on_replica);
}

static uint64_t wrong_among_writes(unsigned round, bool on_replica)
{
    return round + (on_replica ? 7 + (round % 8 == 0) * round : 0);
}

/* The replica is always ahead by one change, until it is read at random times. */
static uint64_t back_and_forth(unsigned round, bool on_replica)
{
    return round < TALLY_QUICK_ROUNDS ? on_replica : (uint64_t)random() % 2;
}

static void test_verdicts(void)
{
    CU_ASSERT_EQUAL(judge_range(equal_at_last, 1), TALLY_EQUAL);
    CU_ASSERT_EQUAL(judge_range(ever_growing, 1), TALLY_RESTLESS);
    CU_ASSERT_EQUAL(judge_range(wrong_among_writes, 1), TALLY_OTHER_ROWS);
    CU_ASSERT_EQUAL(judge_range(wrong_among_writes, 0), TALLY_OTHER_SHAPE);
    for (unsigned i = 0; i < 500; i++)
        CU_ASSERT_EQUAL(judge_range(back_and_forth, 1), TALLY_EQUAL);
}

static void test_tuples(void)
{
    struct text tuple = {0}, value = {0};
    const char *at;
    char words[32];

    tuple_add(&tuple, "a'.", 3);
    tuple_add(&tuple, "", 0);
    tuple_add(&tuple, "\0\xff", 2);
    CU_ASSERT_STRING_EQUAL(tuple.data, ".61272e..00ff");
    tuple_describe(tuple.data, false, words, sizeof words);
    CU_ASSERT_STRING_EQUAL(words, "a'., , 0x00ff");
    tuple_describe(".61.620a", true, words, sizeof words);
    CU_ASSERT_STRING_EQUAL(words, "a.b?");
    at = ".00ff.6";
    CU_ASSERT(tuple_take(&at, &value) && value.size == 2 && value.data[1] == '\xff');
    CU_ASSERT(tuple_take(&at, &value) && value.size == 0 && !tuple_take(&at, &value));
    text_free(&tuple);
    text_free(&value);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("verify", NULL, NULL);
    CU_ADD_TEST(suite, test_verdicts);
    CU_ADD_TEST(suite, test_tuples);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
