/* What the status says of the loss of a site: its words, and that the promotion rule bears them out. */
#include "agent/cluster/verdict.h"
#include "common/base/text.h"
#include "jobs_control.pb-c.h"
#include "tests/unit/golden.h"
#include "tests/unit/site_fixture.h"

static struct verdict verdict;
static char told[32768];

static void judge(void)
{
    verdict_make(&w.input, NULL, 0, &verdict);
}

/* The primary's line and those of the sites. */
static void tell_situation(const char *title)
{
    char summary[512], *rest;

    judge();
    policy_summary(&w.input, summary, sizeof summary);
    text_append(told, sizeof told, "%s\n", title);
    if (!w.input.settings.kind->queue_only)
        text_append(told, sizeof told, "  %s\n", summary);
    for (char *line = strtok_r(verdict.if_one_fails, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (strstr(line, " fails") > line + strlen("If arb") || strstr(line, "If a ") ||
            strstr(line, "If far "))
            text_append(told, sizeof told, "  %s\n", line);
    text_append(told, sizeof told, "  not redundant: %s\n\n",
                verdict.redundancy_lost[0] ? verdict.redundancy_lost : "-");
}

static void tell_layouts(void)
{
    sites_are_well(4, "eewwn", "c", 1);
    tell_situation("2+2, one replica acknowledges");
    sites_are_well(4, "eewwn", "cd", 2);
    tell_situation("2+2, two acknowledge");
    sites_are_well(3, "ewn", "bc", 1);
    tell_situation("1+1+1");
    /* https://github.com/rook/rook/issues/15162, https://github.com/EnterpriseDB/repmgr/issues/497 */
    sites_are_well(4, "eewwe", "c", 1);
    tell_situation("the arbiter beside the primary");
    sites_are_well(4, "eewww", "c", 1);
    tell_situation("the arbiter in the other site");
    sites_are_well(4, "eeww-", "c", 1);
    tell_situation("the arbiter has no site");
    sites_are_well(4, "ee-wn", "c", 1);
    tell_situation("the one that acknowledges has no site");
    sites_are_well(3, "-wn", "b", 1);
    tell_situation("the primary has no site");
    sites_are_well(3, "eee", "b", 1);
    tell_situation("all in one site");
    sites_are_well(4, "eeffe", "b", 1);
    tell_situation("a distant site");
    falls_silent(C);
    w.db[D].state = MHA__DB_STATE__DB_DOWN;
    tell_situation("a distant site that is down");
    sites_are_well(3, "eff", "", 0);
    tell_situation("one host, and a distant site");
}

static void tell_troubles(void)
{
    sites_are_well(4, "eewwn", "b", 1);
    tell_situation("only the neighbour acknowledges");
    w.db[C].state = w.db[D].state = MHA__DB_STATE__DB_DOWN;
    tell_situation("and the other site's servers are down");
    falls_silent(C);
    falls_silent(D);
    tell_situation("the other site is gone");
    sites_are_well(4, "eewwn", "", 0);
    tell_situation("nobody acknowledges");
    sites_are_well(4, "eewwn", "c", 1);
    falls_silent(B);
    tell_situation("the neighbour is gone");
    sites_are_well(4, "eewwn", "cd", 1);
    w.db[D].state = MHA__DB_STATE__DB_DOWN;
    tell_situation("one of two acknowledges, and one of them has just died");
    sites_are_well(4, "eewwn", "c", 1);
    w.state.pause.id = 1;
    tell_situation("a pause");
    sites_are_well(4, "eewwn", "c", 1);
    w.state.priorities[w.state.priority_count++] = (struct cluster_priority){"d", PRIORITY_NEVER};
    w.state.priorities[w.state.priority_count++] = (struct cluster_priority){"c", 5};
    tell_situation("c is preferred, and d is never promoted");
    w.state.priorities[1].value = PRIORITY_NEVER;
    tell_situation("the other site is never promoted");
    sites_are_well(4, "eewwn", "c", 1);
    w.report[C].failing = (char *)"following fails";
    tell_situation("a fault in the other site");
    sites_are_well(4, "eewwn", "", 0);
    w.input.settings.durability_available = true;
    for (unsigned id = A; id <= D; id++)
        w.report[id].durability_available = w.report[id].promotable = true;
    tell_situation("durability = available");
}

static void tell_queue(void)
{
    static Mha__JobsSummary summary = MHA__JOBS_SUMMARY__INIT;
    static Mha__JobsMember members[NODES], *pointers[NODES];

    sites_are_well(4, "eewwn", "bcd", 0);
    sync_is(1, 0);
    w.input.settings.kind = db_kind_find("none");
    for (unsigned i = 0; i < w.input.node_count; i++) {
        mha__jobs_member__init(pointers[i] = &members[i]);
        members[i].name = (char *)w.nodes[i].name;
        members[i].voter = members[i].connected = true;
    }
    summary.members = pointers;
    summary.n_members = w.input.node_count;
    w.input.jobs = &summary;
    tell_situation("no database");
    members[4].connected = false;
    tell_situation("no database, and the arbiter's queue is down");
}

static void test_words(void)
{
    tell_layouts();
    tell_troubles();
    tell_queue();
    golden_compare("tests/unit/client_golden", "site_forecasts.txt", told);
}

/* The fixture is used up. */
static bool promotes_without_east(const char *sites)
{
    const struct policy_node *better;
    unsigned left = 0;
    char why[POLICY_WHY_BYTES];

    w.raft.term = TERM + 1;
    for (unsigned id = A; id <= w.input.node_count; id++) {
        left += sites[id - 1] != 'e';
        w.report[id].term = w.db[id].frozen_term = TERM + 1;
        if (sites[id - 1] == 'e')
            falls_silent(id);
    }
    for (unsigned id = B; id <= w.count && left > w.input.node_count / 2; id++) {
        if (sites[id - 1] == 'e')
            continue;
        seen_from(id);
        if (policy_promotable(&w.input, w.input.self, why, sizeof why) &&
            policy_positions_heard(&w.input, &better, why, sizeof why))
            return true;
    }
    return false;
}

/* Every layout of four hosts and an arbiter, every sync set and k, and any one replica's server down. */
static void test_the_promotion_rule_agrees(void)
{
    unsigned survived = 0, cases = 0;

    for (unsigned number = 0; number < 81 * 8 * 3 * 4; number++) {
        unsigned rest = number, acks, down;
        char sites[6] = "e", replicas[4] = "";

        for (unsigned i = 1; i < 5; i++, rest /= 3)
            sites[i] = "ewn"[rest % 3];
        for (unsigned i = 0; i < 3; i++, rest /= 2)
            if (rest % 2)
                text_append(replicas, sizeof replicas, "%c", 'b' + i);
        acks = rest % 3;
        down = A + rest / 3;
        if (acks > strlen(replicas) || (!acks && replicas[0]))
            continue;
        sites_are_well(4, sites, replicas, acks);
        if (down != A)
            w.db[down].state = MHA__DB_STATE__DB_DOWN;
        judge();
        cases++;
        survived += verdict.sites[0].survivable;
        if (verdict.sites[0].survivable != promotes_without_east(sites)) {
            printf("\n%s, {%s}, k = %u, down %u:\n%s\n", sites, replicas, acks, down, verdict.if_one_fails);
            CU_FAIL_FATAL("the forecast is not what happens");
        }
    }
    CU_ASSERT(survived > cases / 10 && survived < cases / 2);
}

static void test_standing_by_is_no_waiting(void)
{
    sites_are_well(4, "eewfn", "c", 1);
    w.raft.role = RAFT_FOLLOWER;
    for (unsigned id = B; id <= D; id += 2) {
        seen_from(id);
        decide();
        CU_ASSERT_STRING_EQUAL(w.out.waiting_for, "");
    }
    w.state.placements.count = 0;
    seen_from(B);
    decide();
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "not in the sync set"));
}

static void test_an_address_for_each_site(void)
{
    Mha__VipState vips[NODES];

    sites_are_well(4, "eewwn", "cd", 1);
    for (unsigned id = A; id <= D; id++) {
        mha__vip_state__init(w.report[id].vip = &vips[id]);
        vips[id].address = (char *)(id < C ? "192.0.2.10" : "198.51.100.10");
    }
    vips[A].held = true;
    judge();
    CU_ASSERT_EQUAL(verdict.successors, 2);
    vips[D].address = (char *)"198.51.100.11";
    vips[B].address = vips[C].address;
    judge();
    CU_ASSERT_STRING_EQUAL(verdict.health[B - 1].text,
                           "VIP: it would take 198.51.100.10, but clients use 192.0.2.10");
    CU_ASSERT_STRING_EQUAL(
        verdict.health[D - 1].text,
        "VIP: it would take 198.51.100.11, but c, in the same site, would take 198.51.100.10");
    w.report[C].vip = NULL;
    judge();
    CU_ASSERT_EQUAL(verdict.health[C - 1].cause, HEALTH_VIP_DIFFERS);
}

static bool suggests_takeover(void)
{
    judge();
    return strstr(verdict.if_one_fails, "mhactl failover --to-site far") != NULL;
}

/* As the old site does after a takeover. */
static void test_a_site_that_awaits_rebuilds(void)
{
    sites_are_well(4, "eeffe", "b", 1);
    w.state.exclusions[w.state.exclusion_count++] =
        (struct cluster_exclusion){.node = C, .kind = MHA__ASIDE_KIND__ASIDE_REBUILD};
    CU_ASSERT_TRUE(suggests_takeover());
    usable(&w.db[D], 104);
    w.db[D].received = w.db[D].executed = (char *)"0-1-10,0-4-11";
    CU_ASSERT_FALSE(suggests_takeover());
    CU_ASSERT_PTR_NOT_NULL(
        strstr(verdict.if_one_fails, "; far is no fallback until a host there is rebuilt."));
    w.state.exclusions[0].kind = MHA__ASIDE_KIND__ASIDE_DRAIN; /* a takeover ends that */
    CU_ASSERT_TRUE(suggests_takeover());
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"the words", test_words},
        {"the promotion rule agrees", test_the_promotion_rule_agrees},
        {"standing by is no waiting", test_standing_by_is_no_waiting},
        {"an address for each site", test_an_address_for_each_site},
        {"a site that awaits rebuilds", test_a_site_that_awaits_rebuilds},
    };

    return run_policy_tests("site forecast", tests, sizeof tests / sizeof tests[0]);
}
