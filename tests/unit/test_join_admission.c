/* Who may come in with a code: one host, for a time, as what the code says, into a place that is free. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "agent/join/admission.h"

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
    CU_ASSERT_EQUAL(admission_end_us(&admission), NOW_US + ADMISSION_REMEMBERED_US);
}

static void as_what_the_code_says(void)
{
    struct admission admission = begin(false);

    request.arbiter = true;
    is_refused(&admission, "is for a database host");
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

int main(void)
{
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("admission", NULL, NULL);
    CU_add_test(suite, "one host, for a time", one_host_for_a_time);
    CU_add_test(suite, "as what the code says", as_what_the_code_says);
    CU_add_test(suite, "what cannot be a member", what_cannot_be_a_member);
    CU_add_test(suite, "a place that is free", a_place_that_is_free);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() ? 1 : 0;
}
