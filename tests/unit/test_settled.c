/* How far a backup may read the primary's log. The simulator checks the promise itself (I12). */
#include "agent/cluster/settled.h"
#include "tests/unit/policy_fixture.h"

#define U "3e11fa47-71ca-11e1-9e33-c80aa9429562"
#define V "4e11fa47-71ca-11e1-9e33-c80aa9429562"
#define SETTLED(expected) CU_ASSERT_STRING_EQUAL(look(), expected)

static struct settled settled;

static const char *look(void)
{
    static char text[256];

    settled_update(&settled, &w.tracker, &w.input);
    CU_ASSERT_TRUE(position_format(&settled.position, text, sizeof text));
    return text;
}

static void has(uint64_t node, const char *position)
{
    w.db[node].executed = w.db[node].received = (char *)position;
}

/* The primary is at 20, all others at 10. */
static void begin(unsigned nodes, unsigned acks)
{
    group_is_well(nodes, DB_WAITS_COUNT);
    sync_is(acks ? nodes : 1, acks);
    w.db[A].acks = acks;
    has(A, "0-1-20");
    memset(&settled, 0, sizeof settled);
}

static void test_k_members(void)
{
    begin(5, 2);
    has(B, "0-1-19");
    SETTLED("0-1-10");
    has(E, "0-1-15");
    SETTLED("0-1-15");
    has(C, "0-1-25");
    has(D, "0-1-25");
    w.db[C].incarnation++;
    w.db[D].source_epoch++;
    w.nodes[B - 1].reported_us -= 2 * E_US;
    SETTLED("0-1-15");
    w.db[C].incarnation--;
    w.db[D].source_epoch--;
    SETTLED("0-1-20");
}

static void test_alone(void)
{
    begin(2, 0);
    w.tracker.change = RULE_CHANGE_FIRST;
    SETTLED("0-1-20");
    has(A, "0-1-21");
    w.db[A].acks = 1;
    SETTLED("0-1-20");
    /* PostgreSQL stops writes with a rule that nobody answers. */
    w.tracker.change = RULE_CHANGE_NONE;
    w.db[A].open = false;
    SETTLED("0-1-21");
}

static void test_changing_rule(void)
{
    begin(5, 1);
    has(B, "0-1-20");
    w.tracker.change = RULE_CHANGE_DROP;
    w.tracker.change_node = B;
    SETTLED("0-1-10");
    w.tracker.change = RULE_CHANGE_RAISE;
    w.db[A].acks = 2;
    SETTLED("0-1-10");
    w.tracker.change = RULE_CHANGE_NONE;
    w.input.proposal_pending = true;
    SETTLED("0-1-10");
    w.input.proposal_pending = false;
    has(A, "0-1-30");
    w.db[A].acks = 0; /* a breach */
    SETTLED("0-1-20");
}

static void test_forgotten(void)
{
    begin(2, 1);
    SETTLED("0-1-10");
    w.input.db = NULL;
    SETTLED("0-1-10");
    w.input.db = &w.db[A];
    w.db[A].numbers_since_us = 5;
    SETTLED("");
    sync_is(1, 0);
    SETTLED("0-1-20");
    w.raft.term++;
    SETTLED("");
    w.state.primary.epoch++;
    w.state.primary.opened = false;
    SETTLED("");
}

static void test_kinds(void)
{
    static const char *const cases[][3] = {
        /* the primary, the member, settled */
        {"0-1-20,0-2-4,7-1-3", "0-1-18,0-2-19,7-1-4,9-2-1", "0-1-18,0-2-4,7-1-3"},
        {U ":1-20:30", U ":1-5:7-25," V ":1", U ":1-5:7-20"},
        {U ":1-9:tag:1-3", U ":1-12:tag:1", U ":1-9:tag:1"},
        {"1@0/100,2@0/300", "1@0/100,2@0/250", "1@0/100,2@0/250"},
        {"1@0/100,2@0/300", "1@0/100,2@0/350", "1@0/100,2@0/300"},
        {"1@0/100,2@0/300", "1@0/90", ""},
        {"1@0/100,2@0/300", "1@0/100,2@0/250,3@0/400", ""},
        {"0-1-20", "nonsense", ""},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin(2, 1);
        strcpy(w.state.primary.epoch_position, "2@0/200");
        has(A, cases[i][0]);
        has(B, cases[i][1]);
        SETTLED(cases[i][2]);
    }
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"what k members hold", test_k_members},
        {"the whole log where k is 0", test_alone},
        {"the stronger rule counts during a change", test_changing_rule},
        {"forgotten with the epoch and the GTIDs", test_forgotten},
        {"several writers, errant transactions and timelines", test_kinds},
    };

    return run_policy_tests("settled", tests, sizeof tests / sizeof tests[0]);
}
