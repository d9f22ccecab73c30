/* Requests that name a site, and the votes of distant hosts. */
#include "agent/cluster/site_requests.h"
#include "tests/unit/policy_fixture.h"

static char error[1024];

/* A letter for each node: e is east, w is west, and f is the distant site "far". */
static void sites_are(const char *letters)
{
    w.state.level = LEVEL_DOUBT;
    for (unsigned i = 0; letters[i]; i++) {
        struct placement placement = {.site.distant = letters[i] == 'f'};

        w.nodes[i].site = letters[i] == 'e' ? "east" : letters[i] == 'w' ? "west" : "far";
        w.nodes[i].distant = placement.site.distant;
        w.nodes[i].tells_site = true;
        snprintf(placement.name, sizeof placement.name, "%s", w.nodes[i].name);
        snprintf(placement.site.name, sizeof placement.site.name, "%s", w.nodes[i].site);
        placements_set(&w.state.placements, &placement);
    }
}

static uint64_t chosen_in(const char *site)
{
    uint64_t node = 0;

    return policy_choose_in_site(&w.input, site, &node, error, sizeof error) ? node : 0;
}

static void test_switchover_to_a_site(void)
{
    group_is_well(4, DB_WAITS_ONE);
    sites_are("ewew");
    w.report[D].vip = &w.vip_b;
    sync_is(2, 1);
    CU_ASSERT_EQUAL(chosen_in("west"), B);
    w.state.priorities[w.state.priority_count++] = (struct cluster_priority){"d", 5};
    CU_ASSERT_EQUAL(chosen_in("west"), D);
    w.nodes[D - 1].heard_us = 0;
    CU_ASSERT_EQUAL(chosen_in("west"), B);
    CU_ASSERT_STRING_EQUAL(error, "");
    w.nodes[B - 1].heard_us = 0;
    CU_ASSERT_EQUAL(chosen_in("west"), 0);
    CU_ASSERT(strstr(error, "b is unreachable") && strstr(error, "d is unreachable"));
    CU_ASSERT_EQUAL(chosen_in("east"), 0);
    CU_ASSERT_STRING_EQUAL(error, "the primary, a, is in east already");
    CU_ASSERT_EQUAL(chosen_in("north"), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "a site called \"north\""));
    all_well();
    w.state.level = LEVEL_DOUBT;
    CU_ASSERT_EQUAL(chosen_in(""), 0); /* hosts without a site are in none */
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a switchover to a site", test_switchover_to_a_site},
    };

    return run_policy_tests("policy: requests for sites", tests, sizeof tests / sizeof tests[0]);
}
