/* Who may come in with a code: one host, for a time, as what the code says, into a place that is free. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/level.h"
#include "agent/join/steps.h"

#define NOW_US 5000000000ull

static struct group_member members[8];
static struct admission_cluster cluster;
static Mha__JoinRequest request;
static char error[ADMISSION_TEXT_BYTES];

static void add(const char *name, const char *address, bool arbiter)
{
    unsigned i = cluster.count++;

    members[i] = (struct group_member){
        .id = i + 1, .name = name, .address = address, .arbiter = arbiter, .self = i == 0};
}

static struct admission begin(bool arbiter)
{
    cluster = (struct admission_cluster){.self = "db1",
                                         .server_kind = "mariadb",
                                         .accounts_per_node = true,
                                         .data_max = 7,
                                         .members = members};
    add("db1", "192.0.2.11:7420", false);
    mha__join_request__init(&request);
    request.version = ADMISSION_VERSION;
    request.step = MHA__JOIN_STEP__JOIN_STEP_SETTINGS;
    request.name = (char *)"db2";
    request.address = (char *)"192.0.2.12:7420";
    request.server_kind = (char *)(arbiter ? "" : "mariadb");
    request.arbiter = arbiter;
    request.takes_over = request.knows_arbiter_key = true;
    return (struct admission){.arbiter = arbiter, .begun_us = NOW_US};
}

static bool comes(struct admission *admission, const char *from, uint64_t after_us)
{
    error[0] = '\0';
    return admission_judge(admission, &cluster, &request, from, NOW_US + after_us, error);
}

/* Refused for that reason, and the code is nobody's by it. */
static void is_refused(struct admission *admission, const char *why)
{
    struct admission before = *admission;

    CU_ASSERT(!comes(admission, "192.0.2.12:40000", 1000));
    if (!strstr(error, why))
        printf("\n    %s\n", error);
    CU_ASSERT_PTR_NOT_NULL(strstr(error, why));
    CU_ASSERT_EQUAL(memcmp(&before, admission, sizeof before), 0);
}

static void an_older_version(void)
{
    struct admission admission = begin(false);

    request.takes_over = false;
    cluster.level = LEVEL_FIRST; /* just after setup */
    is_refused(&admission, "too old");
    add("arb", "192.0.2.13:7420", true);
    is_refused(&admission, "too old");
    add("db3", "192.0.2.14:7420", false);
    cluster.level = LEVEL_OPERATIONS;
    is_refused(&admission, "too old");
    cluster.level = LEVEL_SETTINGS; /* half upgraded */
    CU_ASSERT(comes(&admission, "192.0.2.12:40000", 0));

    admission = begin(true);
    request.takes_over = false;
    cluster.level = LEVEL_NEWEST;
    cluster.verifies = true; /* an arbiter needs no certificate */
    CU_ASSERT(comes(&admission, "192.0.2.12:40000", 0));

    admission = begin(false);
    cluster.verifies = true;
    is_refused(&admission, "too old");
    request.knows_ca = true;
    CU_ASSERT(comes(&admission, "192.0.2.12:40000", 0));
}

static void one_host_for_a_time(void)
{
    struct admission admission = begin(false);

    CU_ASSERT(comes(&admission, "192.0.2.12:40000", 0));
    CU_ASSERT(comes(&admission, "192.0.2.12:40001", ADMISSION_VALID_US - 1));
    CU_ASSERT(!comes(&admission, "192.0.2.14:40001", 1000));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "has been used by db2 (192.0.2.12)"));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "on db1: mhactl invite"));
    CU_ASSERT(!comes(&admission, "192.0.2.12:40001", ADMISSION_VALID_US));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "was valid for 15 minutes"));
    /* what it has begun it may end */
    request.step = MHA__JOIN_STEP__JOIN_STEP_ENTER;
    CU_ASSERT(comes(&admission, "192.0.2.12:40001", ADMISSION_VALID_US));
    CU_ASSERT_EQUAL(admission_end_us(&admission), NOW_US + ADMISSION_VALID_US + ADMISSION_REMEMBERED_US);
}

static void as_what_the_code_says(void)
{
    struct admission admission = begin(false);

    request.arbiter = true;
    is_refused(&admission, "is for a database host");
    cluster.queue_only = true;
    is_refused(&admission, "is for a queue host");
    admission = begin(true);
    request.arbiter = false;
    is_refused(&admission, "is for an arbiter");
    request.arbiter = true;
    CU_ASSERT(comes(&admission, "192.0.2.13:40000", 0));
}

static void what_cannot_be_a_member(void)
{
    struct admission admission = begin(false);

    request.version = 9;
    is_refused(&admission, "install the same version");
    admission = begin(false);
    request.name = (char *)"db 2";
    is_refused(&admission, "cannot be a node's name");
    admission = begin(false);
    request.address = (char *)"192.0.2.12";
    is_refused(&admission, "is not an address");
    admission = begin(false);
    request.server_kind = (char *)"mysql";
    is_refused(&admission, "has \"mysql\"");
    request.server_kind = (char *)"";
    is_refused(&admission, "has none");
    request.server_kind = (char *)"none";
    is_refused(&admission, "leave out --no-database");
    cluster.server_kind = "none";
    cluster.queue_only = true;
    request.server_kind = (char *)"mariadb";
    is_refused(&admission, "add --no-database");
    for (unsigned arbiter = 0; arbiter < 2; arbiter++) {
        admission = begin(arbiter);
        cluster.queue_only = true;
        request.knows_arbiter_key = false;
        is_refused(&admission, "too old");
    }
}

static void a_place_that_is_free(void)
{
    struct admission admission = begin(false);

    request.name = (char *)"db1";
    is_refused(&admission, "another name with --node");
    admission = begin(false);
    request.address = (char *)"192.0.2.11:7420";
    is_refused(&admission, "is the address of node \"db1\"");
    /* the same one again, with or without its disk */
    admission = begin(false);
    add("db2", "192.0.2.12:7420", false);
    CU_ASSERT(comes(&admission, "192.0.2.12:40000", 0));
    admission = begin(true);
    add("arb", "192.0.2.13:7420", true);
    is_refused(&admission, "one arbiter too many");
    admission = begin(false);
    cluster.data_max = 1;
    is_refused(&admission, "one database host too many");
    admission = begin(false);
    add("db3", "192.0.2.13:7420", false);
    cluster.accounts_per_node = false;
    is_refused(&admission, "a replication account of its own");
}

/* ---- replacing ---- */

/* db1 is the primary; db2 and the arbiter run. The host that comes is at 192.0.2.20. */
static struct admission begin_with_three(const char *name, bool arbiter)
{
    struct admission admission = begin(arbiter);

    add("db2", "192.0.2.12:7420", false);
    add("arb", "192.0.2.13:7420", true);
    members[1].connected = members[2].connected = true;
    cluster.primary = 1;
    request.name = (char *)name;
    request.address = (char *)"192.0.2.20:7420";
    return admission;
}

static void enters_by(const struct admission *admission, Mha__MemberChange change, const char *name)
{
    struct join_next next;

    join_next_to_enter(admission, &cluster, &request, false, NOW_US, &next);
    CU_ASSERT_EQUAL(next.what, JOIN_NEXT_WAIT); /* nobody is removed for a host that does not run */
    join_next_to_enter(admission, &cluster, &request, true, NOW_US, &next);
    CU_ASSERT_EQUAL_FATAL(next.what, JOIN_NEXT_CHANGE);
    CU_ASSERT_EQUAL(next.change.change, change);
    CU_ASSERT_STRING_EQUAL(next.change.name, name);
}

static void cannot_replace(struct admission *admission, const char *name, const char *why)
{
    CU_ASSERT(!admission_replace(admission, &cluster, name, error));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, why));
}

static void only_a_dead_namesake_is_displaced(void)
{
    struct admission admission = begin_with_three("db2", false);
    struct join_next next;

    is_refused(&admission, "running at 192.0.2.12");
    members[1].connected = false;
    members[1].calls = true;
    is_refused(&admission, "running at 192.0.2.12");
    members[1].calls = false;
    is_refused(&admission, "If that host is off for good, run on db1: mhactl invite --replace db2");
    CU_ASSERT(admission_replace(&admission, &cluster, "db2", error));
    CU_ASSERT(comes(&admission, "192.0.2.20:40000", 0));
    CU_ASSERT_STRING_EQUAL(admission.replaces, "db2");
    enters_by(&admission, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REPLACE, "db2");

    admission = begin_with_three("arb", true); /* it acknowledges nothing, so any code will do */
    members[2].connected = false;
    CU_ASSERT(comes(&admission, "192.0.2.20:40000", 0));
    enters_by(&admission, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REPLACE, "arb");
    members[2].heard_us = NOW_US - JOIN_SILENT_US + 1;
    join_next_to_enter(&admission, &cluster, &request, true, NOW_US, &next);
    CU_ASSERT_EQUAL(next.what, JOIN_NEXT_WAIT);
}

static void the_primary_stays(void)
{
    struct admission admission = begin_with_three("db2", false);
    struct join_next next;

    cannot_replace(&admission, "db1", "mhactl switchover");
    cluster.primary = 2;
    members[1].connected = false;
    cannot_replace(&admission, "db2", "only copy of acknowledged writes");
    is_refused(&admission, "only copy of acknowledged writes");
    request.address = (char *)members[1].address;
    join_next_to_enter(&admission, &cluster, &request, true, NOW_US, &next);
    CU_ASSERT_EQUAL(next.what, JOIN_NEXT_REFUSE);
}

static void mistakes_in_replacing(void)
{
    struct admission admission = begin_with_three("arb2", true);

    cannot_replace(&admission, "db9", "no member is called");
    cannot_replace(&admission, "db2", "one arbiter too many");
    cluster.primary = 2;
    cannot_replace(&admission, "db1", "a database host that stays");
    admission = begin_with_three("db2", false);
    CU_ASSERT(admission_replace(&admission, &cluster, "arb", error));
    request.address = (char *)members[1].address;
    is_refused(&admission, "run this on the new host");
    request.takes_over = false;
    is_refused(&admission, "cannot replace a member");
    CU_ASSERT(!comes(&admission, "192.0.2.20:40000", ADMISSION_VALID_US));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "mhactl invite --replace arb"));
}

static void the_dead_go_first_and_the_living_last(void)
{
    struct admission admission = begin_with_three("db3", false);
    Mha__StatusReply status = MHA__STATUS_REPLY__INIT;
    struct join_next next;

    CU_ASSERT(admission_replace(&admission, &cluster, "db2", error));
    members[1].connected = false;
    enters_by(&admission, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE, "db2");
    members[1].connected = true;
    enters_by(&admission, MHA__MEMBER_CHANGE__MEMBER_CHANGE_ADD, "db3");
    add("db3", request.address, false);
    members[3].connected = true;
    join_next_to_take_over(&admission, &cluster, &request, &status, &next);
    CU_ASSERT_EQUAL(next.what, JOIN_NEXT_WAIT);
    CU_ASSERT_STRING_EQUAL(next.text, "db2 stays until another replica has caught up");

    admission = begin_with_three("arb2", true);
    CU_ASSERT(admission_replace(&admission, &cluster, "arb", error));
    enters_by(&admission, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE, "arb");
}

static void an_arbiter_gets_the_clusters_key_only_for_an_older_program(void)
{
    struct admission admission = begin(true);

    CU_ASSERT(comes(&admission, "192.0.2.12:1", 0) &&
              !admission_gives_full_key(&admission, &cluster, &request));
    request.knows_arbiter_key = false;
    CU_ASSERT(!comes(&admission, "192.0.2.12:1", 0) && strstr(error, "--arbiter --full-key"));
    add("db3", "192.0.2.13:7420", false);
    members[1].takes_no_arbiter_key = true;
    CU_ASSERT(comes(&admission, "192.0.2.12:1", 0) &&
              admission_gives_full_key(&admission, &cluster, &request));

    admission = begin(false);
    cluster.arbiter_key = true;
    request.knows_arbiter_key = false;
    CU_ASSERT(!comes(&admission, "192.0.2.12:1", 0) && strstr(error, "too old"));
}

static const struct site east = {"east", false}, west = {"west", false}, far = {"far", true};

/* db1 in east, db3 in west, db5 far away. */
static struct admission begin_with_sites(bool arbiter, const char *site, bool distant)
{
    struct admission admission = begin(arbiter);

    add("db3", "192.0.2.13:7420", false);
    add("db5", "192.0.2.15:7420", false);
    members[0].site = &east;
    members[1].site = &west;
    members[2].site = &far;
    cluster.primary = 1;
    request.site = (char *)site;
    request.distant = distant;
    return admission;
}

static void gets_site(struct admission *admission, const struct site *site)
{
    CU_ASSERT(comes(admission, "192.0.2.12:1", 0) && site_equals(&admission->site, site));
}

static void a_host_names_its_site(void)
{
    /* https://github.com/scylladb/scylladb/issues/1760: a node that joined with a default made a site of its own. */
    struct admission admission = begin_with_sites(false, "", false);

    is_refused(&admission, "has sites (east, west, far); add --site");
    request.knows_arbiter_key = false;
    is_refused(&admission, "knows no sites");
    /* https://github.com/scylladb/scylla-go-driver/issues/302: "DC1" passed for "dc1". */
    admission = begin_with_sites(false, "West", false);
    is_refused(&admission, "write --site west");
    admission = begin_with_sites(false, "a\"b", false);
    is_refused(&admission, "cannot be a site's name");
    admission = begin_with_sites(false, "west", true);
    is_refused(&admission, "is not distant");
    admission = begin_with_sites(true, "far", false);
    is_refused(&admission, "an arbiter could not vote there");
    admission = begin_with_sites(false, "moon", true);
    cluster.galera = true;
    request.knows_galera = true;
    is_refused(&admission, "none can be distant");
    cluster.galera = false;
    gets_site(&admission, &(struct site){"moon", true});
    admission = begin_with_sites(false, "far", false);
    gets_site(&admission, &far);
    admission = begin(false);
    gets_site(&admission, &(struct site){0});
}

static void a_successor_has_the_site_of_its_predecessor(void)
{
    struct admission admission = begin_with_sites(false, "", false);

    CU_ASSERT(admission_replace(&admission, &cluster, "db5", error));
    gets_site(&admission, &far);
    cluster.count--; /* which is removed first */
    request.step = MHA__JOIN_STEP__JOIN_STEP_ENTER;
    gets_site(&admission, &far);

    admission = begin_with_sites(false, "east", false);
    CU_ASSERT(admission_replace(&admission, &cluster, "db3", error));
    gets_site(&admission, &east);
    admission = begin_with_sites(true, "", false); /* of another kind */
    CU_ASSERT(admission_replace(&admission, &cluster, "db3", error));
    is_refused(&admission, "add --site");

    admission = begin_with_sites(false, "", false); /* itself, again */
    request.name = (char *)"db3";
    request.address = (char *)"192.0.2.13:7420";
    gets_site(&admission, &west);
    add("arb", "192.0.2.14:7420", true); /* three voters, so no replacement was interrupted */
    CU_ASSERT(admission_replace(&admission, &cluster, "db5", error));
    is_refused(&admission, "is a member already");
}

/* The host that has come is the last one, and the status shows no redundancy. */
static bool waits_for_redundancy(uint64_t primary)
{
    Mha__StatusReply status = MHA__STATUS_REPLY__INIT;
    struct group_member *last = &members[cluster.count - 1];
    struct admission admission = {.arbiter = last->arbiter};
    struct join_next next;

    cluster.primary = primary;
    last->connected = true;
    request.name = (char *)last->name;
    request.address = (char *)last->address;
    request.arbiter = last->arbiter;
    join_next_to_take_over(&admission, &cluster, &request, &status, &next);
    CU_ASSERT(next.what == JOIN_NEXT_DONE || strstr(next.text, "not redundant yet"));
    return next.what == JOIN_NEXT_WAIT;
}

static void add_in_site(const char *name, const char *address, bool arbiter, const struct site *site)
{
    add(name, address, arbiter);
    members[cluster.count - 1].site = site;
}

static void redundancy_is_awaited_only_where_it_can_come(void)
{
    begin(false);
    members[0].site = &east;
    add_in_site("db5", "192.0.2.15:7420", false, &far);
    CU_ASSERT_FALSE(waits_for_redundancy(1));
    add_in_site("arb", "192.0.2.13:7420", true, &west);
    CU_ASSERT_FALSE(waits_for_redundancy(1));
    CU_ASSERT_FALSE(waits_for_redundancy(2));
    add_in_site("db6", "192.0.2.16:7420", false, &far);
    CU_ASSERT_FALSE(waits_for_redundancy(1));
    CU_ASSERT_TRUE(waits_for_redundancy(2)); /* the arbiter votes with the primary's side */
}

/* db6 has come for db5, and comes again with a new code. The voters are as many as ever. */
static void a_distant_replacement_can_be_repeated(void)
{
    struct admission admission = begin_with_sites(false, "", false);

    add_in_site("arb", "192.0.2.14:7420", true, &west);
    add_in_site("db6", "192.0.2.16:7420", false, &far);
    members[2].connected = members[4].connected = true;
    request.name = (char *)"db6";
    request.address = (char *)"192.0.2.16:7420";
    CU_ASSERT(admission_replace(&admission, &cluster, "db3", error));
    is_refused(&admission, "is a member already");
    CU_ASSERT(admission_replace(&admission, &cluster, "db5", error));
    gets_site(&admission, &far);

    cluster.data_max = 4; /* db6 has taken the last place */
    admission = (struct admission){.begun_us = NOW_US};
    CU_ASSERT(admission_replace(&admission, &cluster, "db5", error));
    request.name = (char *)"db7";
    request.address = (char *)"192.0.2.17:7420";
    is_refused(&admission, "too many");
}

int main(void)
{
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("admission", NULL, NULL);
    CU_add_test(suite, "one host, for a time", one_host_for_a_time);
    CU_add_test(suite, "as what the code says", as_what_the_code_says);
    CU_add_test(suite, "what cannot be a member", what_cannot_be_a_member);
    CU_add_test(suite, "a place that is free", a_place_that_is_free);
    CU_ADD_TEST(suite, only_a_dead_namesake_is_displaced);
    CU_ADD_TEST(suite, an_older_version);
    CU_ADD_TEST(suite, an_arbiter_gets_the_clusters_key_only_for_an_older_program);
    CU_ADD_TEST(suite, the_primary_stays);
    CU_ADD_TEST(suite, mistakes_in_replacing);
    CU_ADD_TEST(suite, the_dead_go_first_and_the_living_last);
    CU_ADD_TEST(suite, a_host_names_its_site);
    CU_ADD_TEST(suite, a_successor_has_the_site_of_its_predecessor);
    CU_ADD_TEST(suite, redundancy_is_awaited_only_where_it_can_come);
    CU_ADD_TEST(suite, a_distant_replacement_can_be_repeated);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() ? 1 : 0;
}
