/* When `mhactl join` has done what it promised, by the status of the host that joined; and what it makes of a site. */
#include "client/ctl/joining.h"
#include "client_situation.h"

static struct situation it;
static char text[256];

/* Asked at node `i`, with so many members; all but `guest` vote. */
static void ask_at(unsigned i, unsigned members, unsigned guest)
{
    make_healthy(&it);
    for (unsigned k = 0; k < 3; k++) {
        it.node[k].voter = k != guest;
        it.node[k].self = k == i;
    }
    it.status.self = it.node[i].name;
    it.status.n_nodes = members;
}

static void says(enum join_progress progress, const char *what)
{
    CU_ASSERT_EQUAL(join_progress(&it.status, text, sizeof text), progress);
    if (!strstr(text, what))
        printf("\n    %s\n", text);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, what));
}

static void second_database_host(void)
{
    ask_at(1, 2, 1);
    it.node[1].in_sync = false;
    says(JOIN_GOES_ON, "db2: "); /* as it did before it came */
    it.database[1].source_epoch = 7;
    says(JOIN_DONE, "db2 is a member, and its server is replicating");
    it.database[1].receiving = false;
    says(JOIN_GOES_ON, "db2: ");
    it.status.formed = false;
    says(JOIN_GOES_ON, "is waiting for the members");
}

/* It stands by for a moment on its way into the sync set. */
static void only_replica_that_stands_by(void)
{
    ask_at(1, 3, 3);
    it.node[1].in_sync = false;
    it.database[1].standing_by = true;
    says(JOIN_GOES_ON, "db2: ");
    it.status.durability_available = true;
    says(JOIN_DONE, "is a standby");
    it.status.durability_available = false;
    it.node[2].kind = MHA__MEMBER_KIND__MEMBER_DATA;
    it.node[2].in_sync = true;
    says(JOIN_DONE, "is a standby");
}

/* PostgreSQL has no standby account. */
static void outside_the_sync_set_on_postgresql(void)
{
    Mha__Verdict verdict = MHA__VERDICT__INIT;

    ask_at(1, 3, 3);
    it.status.verdict = &verdict;
    it.node[1].in_sync = false;
    it.database[1].source_epoch = 7;
    it.node[2].kind = MHA__MEMBER_KIND__MEMBER_DATA;
    it.node[2].in_sync = true;
    says(JOIN_GOES_ON, "db2: ");
    verdict.in_two_sites = true;
    says(JOIN_DONE, "is a standby");

    Mha__Priority never = MHA__PRIORITY__INIT, *priorities[] = {&never};
    never.name = it.node[1].name;
    it.state.priorities = priorities;
    it.state.n_priorities = 1;
    verdict.in_two_sites = false;
    says(JOIN_DONE, "is a standby");
    verdict.in_two_sites = true;
    it.database[1].receiving = false;
    says(JOIN_GOES_ON, "db2: ");
}

static void database_host_as_the_third(void)
{
    ask_at(1, 3, 1);
    it.node[1].in_sync = false;
    says(JOIN_GOES_ON, "db2: ");
    it.node[1].voter = it.node[1].in_sync = true;
    says(JOIN_DONE, "is in sync");
    it.database[1].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_ACCOUNT_REFUSED;
    it.database[1].trouble = s("db1 refuses the account");
    says(JOIN_IS_REFUSED, "db1 refuses the account");
}

static void empty_server_without_the_logs(void)
{
    ask_at(1, 2, 1);
    it.node[1].in_sync = it.database[1].receiving = false;
    it.database[1].empty = true;
    it.database[1].received = s("");
    says(JOIN_GOES_ON, "db2: ");
    it.database[0].older_data = true;
    says(JOIN_WANTS_COPY, "is receiving a copy");
    it.status.rejoin_auto = true; /* the cluster does that by itself */
    says(JOIN_GOES_ON, "db2: ");
}

static void arbiter(void)
{
    ask_at(2, 3, 2);
    says(JOIN_GOES_ON, "is catching up");
    it.node[2].voter = true;
    says(JOIN_DONE, "arb votes");
    ask_at(2, 2, 2);
    it.nodes[1] = &it.node[2];
    says(JOIN_DONE, "arb is a member");
}

/* `text` is the error, or else what was printed. */
static enum error_code join_older_agents(bool distant, unsigned vip_count)
{
    static struct joining joining;
    struct ctl ctl = {.err = fmemopen(text, sizeof text, "w")};
    Mha__JoinReply reply = MHA__JOIN_REPLY__INIT;
    struct error err;
    enum error_code code;

    joining = (struct joining){.ctl = &ctl, .spec = {.site = {"west", distant}, .vip_count = vip_count}};
    code = join_take_site(&joining, &reply, &err);
    fclose(ctl.err);
    if (code != ERR_OK)
        snprintf(text, sizeof text, "%s", err.text);
    return code;
}

static void site_among_agents_that_know_none(void)
{
    CU_ASSERT_EQUAL(join_older_agents(false, 0), ERR_OK);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "counts only once all are upgraded"));
    CU_ASSERT_EQUAL(join_older_agents(true, 0), ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "would vote and acknowledge like any other; upgrade them first"));
    CU_ASSERT_EQUAL(join_older_agents(false, 1), ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "all hosts need the same virtual IP"));
}

/* The machine that runs the test is in no cluster of that name, so nothing is on here. */
static void services_that_are_not_offered_are_named(void)
{
    static struct joining joining = {
        .host = "db1", .spec.cluster = "made-up", .uses_jobs = true, .backups = "/srv/backups"};
    char said[1024], why[] = "it does not share\nits services";
    struct ctl ctl = {.out = fmemopen(said, sizeof said, "w"), .outcome = json_pack("{s:[]}", "not_brought")};
    Mha__JoinReply refusal = MHA__JOIN_REPLY__INIT;
    const char *first = "", *second = "";

    refusal.error = why;
    joining.ctl = &ctl;
    joining.services = &refusal;
    CU_ASSERT_EQUAL(join_bring_services(&joining, true), CTL_OK);
    fclose(ctl.out);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "No services came along from db1: it does not share its services\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "\n    mhactl backup init /srv/backups --key backup.key "));
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "\n    mhactl job on --cluster made-up\n"));
    json_unpack(ctl.outcome, "{s:[{s:s} {s:s}]}", "not_brought", "service", &first, "service", &second);
    CU_ASSERT_STRING_EQUAL(first, "backups");
    CU_ASSERT_STRING_EQUAL(second, "jobs");
    json_decref(ctl.outcome);
}

int main(void)
{
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("join", NULL, NULL);
    CU_add_test(suite, "the only replica, which stands by", only_replica_that_stands_by);
    CU_add_test(suite, "the primary's neighbour, or a node that is never promoted",
                outside_the_sync_set_on_postgresql);
    CU_add_test(suite, "second database host", second_database_host);
    CU_add_test(suite, "database host as the third", database_host_as_the_third);
    CU_add_test(suite, "empty server without the logs", empty_server_without_the_logs);
    CU_add_test(suite, "arbiter", arbiter);
    CU_add_test(suite, "a site among agents that know none", site_among_agents_that_know_none);
    CU_add_test(suite, "services that are not offered", services_that_are_not_offered_are_named);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() ? 1 : 0;
}
