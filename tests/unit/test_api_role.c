/* Who may ask what, and under which name it is kept. */
#include <CUnit/Basic.h>
#include <string.h>

#include "agent/api/access/audit.h"
#include "agent/api/access/role.h"
#include "agent/api/requests/table.h"

static enum role needed(Mha__ControlRequest__BodyCase what)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;

    request.body_case = what;
    return role_needed(&request);
}

/* The table of mhactl(1), and every request of the protocol has its place in it. */
static void test_needed(void)
{
    static const Mha__ControlRequest__BodyCase seeing[] = {
        MHA__CONTROL_REQUEST__BODY_STATUS, MHA__CONTROL_REQUEST__BODY_WATCH, MHA__CONTROL_REQUEST__BODY_CHECK,
        MHA__CONTROL_REQUEST__BODY_VERSION};
    static const Mha__ControlRequest__BodyCase operating[] = {
        MHA__CONTROL_REQUEST__BODY_SWITCHOVER,  MHA__CONTROL_REQUEST__BODY_PAUSE,
        MHA__CONTROL_REQUEST__BODY_RESUME,      MHA__CONTROL_REQUEST__BODY_REBUILD,
        MHA__CONTROL_REQUEST__BODY_MAINTENANCE, MHA__CONTROL_REQUEST__BODY_PRIORITY};
    const ProtobufCMessageDescriptor *message = &mha__control_request__descriptor;
    unsigned admins = 0, asked = 0;

    for (unsigned i = 0; i < sizeof seeing / sizeof seeing[0]; i++)
        CU_ASSERT_EQUAL(needed(seeing[i]), ROLE_OBSERVER);
    for (unsigned i = 0; i < sizeof operating / sizeof operating[0]; i++)
        CU_ASSERT_EQUAL(needed(operating[i]), ROLE_OPERATOR);
    for (unsigned i = 0; i < message->n_fields; i++) {
        if (!(message->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
            continue;
        asked++;
        admins += needed((Mha__ControlRequest__BodyCase)message->fields[i].id) == ROLE_ADMIN;
    }
    CU_ASSERT_EQUAL(admins,
                    asked - sizeof seeing / sizeof seeing[0] - sizeof operating / sizeof operating[0]);
    CU_ASSERT_EQUAL(needed(MHA__CONTROL_REQUEST__BODY__NOT_SET), ROLE_ADMIN);
}

static void test_keys(void)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__KeyRequest key = MHA__KEY_REQUEST__INIT;

    request.body_case = MHA__CONTROL_REQUEST__BODY_KEY;
    request.key = &key;
    CU_ASSERT_EQUAL(role_needed(&request), ROLE_OBSERVER);
    key.reload = true;
    CU_ASSERT_EQUAL(role_needed(&request), ROLE_ADMIN);
}

static void test_jobs(void)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__JobsRequest jobs = MHA__JOBS_REQUEST__INIT;
    Mha__JobOrder order = MHA__JOB_ORDER__INIT;

    request.body_case = MHA__CONTROL_REQUEST__BODY_JOBS;
    request.jobs = &jobs;
    CU_ASSERT_EQUAL(role_needed(&request), ROLE_OBSERVER);
    jobs.action = MHA__JOBS_ACTION__JOBS_ADD;
    jobs.orders = &(Mha__JobOrder *){&order};
    jobs.n_orders = 1;
    CU_ASSERT_EQUAL(role_needed(&request), ROLE_OPERATOR);
    order.verb = (char *)"script";
    CU_ASSERT_EQUAL(role_needed(&request), ROLE_ADMIN);
}

static void test_names(void)
{
    enum role role;

    for (enum role each = ROLE_OBSERVER; each <= ROLE_ADMIN; each++) {
        CU_ASSERT_TRUE(role_parse(role_name(each), &role));
        CU_ASSERT_EQUAL(role, each);
    }
    CU_ASSERT_FALSE(role_parse("", &role));
    CU_ASSERT_FALSE(role_parse("operators", &role));
}

static void check_refusal(Mha__ControlRequest__BodyCase what, enum role role, bool remote, const char *remedy)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    char why[512];

    request.body_case = what;
    role_explain(&request, role, remote, why, sizeof why);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, remedy));
}

static void test_refusals_say_what_to_do(void)
{
    check_refusal(MHA__CONTROL_REQUEST__BODY_PAUSE, ROLE_OBSERVER, false, "usermod -aG mha4rdb-operator");
    check_refusal(MHA__CONTROL_REQUEST__BODY_PAUSE, ROLE_OBSERVER, true, "mhactl key derive --role operator");
    check_refusal(MHA__CONTROL_REQUEST__BODY_INIT, ROLE_OPERATOR, false, "become root");
    check_refusal(MHA__CONTROL_REQUEST__BODY_INIT, ROLE_OPERATOR, true, "as root on a database host");
    check_refusal(MHA__CONTROL_REQUEST__BODY__NOT_SET, ROLE_OBSERVER, false, "the same version");
}

static void check_name(long uid, const char *known, const char *claimed, const char *expected)
{
    char name[AUDIT_NAME_BYTES];

    audit_name(uid, known, claimed, name);
    CU_ASSERT_STRING_EQUAL(name, expected);
}

/* Nobody but root is believed to be somebody else. */
static void test_authors(void)
{
    check_name(0, "root", "", "root");
    check_name(0, "root", "jane", "jane");
    check_name(1000, "joe", "jane", "joe");
    check_name(1000, "joe", "", "joe");
    check_name(70000, "", "jane", "uid 70000, \"jane\"");
    check_name(70000, "", "", "uid 70000");
    check_name(0, "root", "a\nb\x7f", "a?b?");
}

static void test_commands_in_words(void)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__SwitchoverRequest switchover = MHA__SWITCHOVER_REQUEST__INIT;
    Mha__MemberRequest member = MHA__MEMBER_REQUEST__INIT;
    char text[64];

    request.body_case = MHA__CONTROL_REQUEST__BODY_SWITCHOVER;
    request.switchover = &switchover;
    request_describe(&request, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "a switchover");
    switchover.to = (char *)"db2\n<6>forged";
    request_describe(&request, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "a switchover to db2?<6>forged");
    request.body_case = MHA__CONTROL_REQUEST__BODY_MEMBER;
    request.member = &member;
    member.name = (char *)"db3";
    member.change = MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE;
    request_describe(&request, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "the removal of member db3");
    member.change = 77;
    request_describe(&request, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "a change of member db3");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("roles", NULL, NULL);
    CU_ADD_TEST(suite, test_needed);
    CU_ADD_TEST(suite, test_keys);
    CU_ADD_TEST(suite, test_jobs);
    CU_ADD_TEST(suite, test_names);
    CU_ADD_TEST(suite, test_refusals_say_what_to_do);
    CU_ADD_TEST(suite, test_authors);
    CU_ADD_TEST(suite, test_commands_in_words);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
