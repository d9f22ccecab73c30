/* Sites in mhactl's tables, in JSON and in the metrics. */
#include "tests/unit/gate_fixture.h"

static Mha__Verdict verdict = MHA__VERDICT__INIT;

/* db1 is in east, db2 far from it, and the arbiter has no site. */
static void place_members(void)
{
    static Mha__Placement east = MHA__PLACEMENT__INIT, far = MHA__PLACEMENT__INIT,
                          *placements[] = {&east, &far};
    static Mha__SiteVerdict near = MHA__SITE_VERDICT__INIT, away = MHA__SITE_VERDICT__INIT,
                            *sites[] = {&near, &away};

    stand_beside(0);
    east.name = s("db1");
    east.site = near.name = s("east");
    far.name = s("db2");
    far.site = away.name = s("north");
    far.distant = away.survivable = away.lag_is_known = true;
    away.lacks = s("lacks up to 0.3 s of writes (7 transactions)");
    away.lag_ms = 250;
    away.missing_transactions = 7;
    it.state.placements = placements;
    verdict.sites = sites;
    it.state.n_placements = verdict.n_sites = 2;
    it.status.verdict = &verdict;
    it.node[1].voter = it.node[1].in_sync = false;
    it.node[1].voteless = it.database[1].standing_by = true;
    it.sync.n_members = 1;
    it.sync.acks = 0;
    it.status.summary = it.status.if_one_fails = s("");
}

static void print_all(const struct ctl *ctl, const void *status)
{
    json_t *json = status_to_json(status), *members = members_to_json(status);
    struct gate_answer answer;
    char *rest;

    status_print(ctl, status);
    members_print(ctl, status);
    json_dumpf(json_object_get(json, "sites"), ctl->out, STATUS_JSON_FLAGS);
    json_dumpf(json_array_get(json_object_get(members, "members"), 1), ctl->out, STATUS_JSON_FLAGS);
    fputc('\n', ctl->out);
    CU_ASSERT(json_is_null(json_object_get(json, "commits_in_two_sites")));
    CU_ASSERT(json_is_null(json_object_get(json_array_get(json_object_get(json, "nodes"), 2), "site")));
    gate_answer(&view, "/metrics", &answer);
    for (char *line = strtok_r(answer.body, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (strstr(line, "site"))
            fprintf(ctl->out, "%s\n", line);
    free(answer.body);
    json_decref(members);
    json_decref(json);
}

static void test_a_distant_site(void)
{
    place_members();
    golden("sites.txt", print_all, &it.status);
}

static void test_commits_in_one_site(void)
{
    struct gate_answer answer;

    place_members();
    verdict.in_one_site = true;
    gate_answer(&view, "/metrics", &answer);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(answer.body, "\nmha4rdb_commits_in_two_sites{scope=\"shop\",name=\"db1\"} 0\n"));
    free(answer.body);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("sites in the status", NULL, NULL);
    CU_ADD_TEST(suite, test_a_distant_site);
    CU_ADD_TEST(suite, test_commits_in_one_site);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
